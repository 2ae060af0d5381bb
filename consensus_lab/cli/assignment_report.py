"""Grades an assignment for `grade` and `learn pack`, and prints its points by unit."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import click

from consensus_lab.cli.grade_report import VERDICTS, indented, not_passed, verdict
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.course.work.assignments import Assignment, name_of, results_by_task, tasks_of
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.written import rule_names
from consensus_lab.grading.grade import grade
from consensus_lab.grading.reports import Report, Result, lending
from consensus_lab.grading.workbook import PRIVATE, Workbook
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr


def grade_assignment(
    assignment: Assignment, books: Mapping[str, Workbook], *, is_lenient: bool = False, **options: Any
) -> list[Report]:
    """Grade the assigned exercises of each lesson with these options of `grade`, and store what has passed."""

    def show_progress(exercise: str = "", *_counts: int) -> None:
        progress.show(f"{lessons[len(reports)].name} {exercise}", len(reports))

    def grade_lesson(book: Workbook, exercises: list[str]) -> Report:
        report = grade(book, assigned=exercises, follow=show_progress, **options)
        report = report if is_lenient else report.own_work()
        Folders.of_user().remember_grading(book, report)
        return report.with_absent_failed()

    reports: list[Report] = []
    lessons = assignment.lessons
    with ProgressLine(total=len(lessons)) as progress:
        coming_reports = assignment.reports(books, grade_lesson)
        for _ in lessons:
            show_progress()
            reports.append(next(coming_reports))
    return reports


def assignment_lines(
    assignment: Assignment,
    reports: Sequence[Report],
    books: Mapping[str, Workbook],
    notes: Sequence[str] = (),
    source: str = "",
) -> Iterator[str]:
    """Yield a line for each unit, a line for each exercise that has not passed, and the total.

    `source` is the argument that has named the work. If that is an archive, the `books` are only hidden copies.
    """
    copies = [book for book in books.values() if PRIVATE in book.exercise.parts]
    for line in _lines(assignment, reports, books, notes):
        named = line
        for copy in copies:
            named = named.replace(str(copy.exercise), f"{copy.lesson.name}/{copy.exercise.name}")
        yield named
    for task, results in results_by_task(reports).items():
        if task.lesson in books and verdict(results) == "fail":
            book = books[task.lesson]
            is_unique = sum(task.exercise == each.name for other in copies for each in other.lesson.exercises) == 1
            typed = shell_word(source) if book in copies and is_unique else book.typed
            yield "  " + tr(
                "To see a failure in full: {command}", command=f"consensus-lab grade {typed} {task.exercise}"
            )
            return


def _lines(
    assignment: Assignment, reports: Sequence[Report], books: Mapping[str, Workbook], notes: Sequence[str]
) -> Iterator[str]:
    by_task = results_by_task(reports)
    whole = assignment.joined(reports, "")
    width = max(columns(name_of(unit)) for unit in assignment.units)
    for unit, row in zip(assignment.units, whole.units, strict=True):
        open_tasks = [task for task in tasks_of(unit) if not_passed(by_task.get(task, ()))]
        style = VERDICTS["fail" if open_tasks else "pass"]
        sign = click.style(style.sign, fg=style.color, bold=True)
        yield f"  {sign} {row['score']:>4g}/{row['max_score']:<4g} {padded(name_of(unit), width)}  {unit.title}"
        for lesson in dict.fromkeys(task.lesson for task in open_tasks if task.lesson not in books):
            yield "      " + tr("There is no work on lesson {lesson}.", lesson=lesson)
        for task in open_tasks:
            if task.lesson in books:
                yield "      " + _exercise_line(books[task.lesson], by_task[task])

    is_final = whole.max_score and whole.status != "unjudged"
    share = f" ({int(100 * whole.score / whole.max_score)}%)" if is_final else ""
    yield "\n  " + click.style(whole.points + share, bold=True)
    yield from indented([*lending(whole), *whole.left_out, *whole.warnings, *notes])


def _exercise_line(book: Workbook, results: tuple[Result, ...]) -> str:
    failure = not_passed(results)[0]
    earned = sum(result.earned for result in results)
    points = sum(result.points for result in results)
    status = verdict(results)
    if failure.exercise in [exercise.name for exercise in book.absent]:
        status = "not begun"
    reason = tr(VERDICTS[status].word) if status in ("not begun", "begun") else failure.shown.headline
    name = rule_names(book.lesson, [failure.exercise])
    return f"{earned:g}/{points:g} " + tr("{name}: {title}", name=name, title=reason)
