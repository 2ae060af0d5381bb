"""What ``sweep submissions`` does: it grades a class, prints the summary, and writes the files."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Any

import click

from consensus_lab.cli.arguments import (
    students_from,
)
from consensus_lab.cli.sweep.preparing import (
    is_archive,
    lesson_that_counts,
    prepare_feedback,
    refuse_other_assignment,
    show_how_to_replace,
)
from consensus_lab.cli.sweep.running import (
    OUTPUT_OPTIONS,
    exit_code_of,
    outputs_among,
    remove_partial_reports,
    run_sweep,
    write_partial_reports,
    write_reports,
)
from consensus_lab.cli.tests_that_count import HiddenTests
from consensus_lab.course.classroom.class_list import Student, author, identify
from consensus_lab.course.classroom.feedback_archive import order_of_uploads, return_addresses
from consensus_lab.course.classroom.gradebook import Gradebook, Upload
from consensus_lab.course.classroom.submissions import Submissions, downloaded
from consensus_lab.course.sweep import Sweep, Work
from consensus_lab.course.sweep.assigned import by_student
from consensus_lab.course.sweep.class_page import PageInterrupted, class_page
from consensus_lab.course.sweep.class_summary import class_lines
from consensus_lab.course.sweep.feedback import rows_for_wrong_files, write_feedback, write_feedback_archive
from consensus_lab.course.sweep.outputs import CSV_ENCODING, Outputs, name_beside, written_together
from consensus_lab.course.sweep.report import has_score, report_lines
from consensus_lab.course.sweep.resume import KeptResults
from consensus_lab.course.sweep.work import Row
from consensus_lab.course.sweep.written_files import Graded, note_outputs, standing_of
from consensus_lab.course.work.assignments import Assignment, name_of
from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.credit.other_user import warning
from consensus_lab.grading.lessons import Lesson, course
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import in_clauses, language, tr
from consensus_lab.user_code.user_files import read_text

TABLE_OPTIONS = ("csv", "gradebook")
"""The outputs in which a teacher may correct a grade."""


@dataclass(frozen=True)
class Scope:
    """What the teacher has assigned. Without units or a lesson, that is every lesson that was handed in."""

    units: Assignment | None
    lesson: str
    lesson_folder: str  # empty unless the lesson's name would not lead to it
    hidden_tests: HiddenTests

    def lessons_in(self, everyone: Submissions) -> list[Lesson]:
        if self.units:
            return self.units.lessons
        return [lesson for lesson in course() if lesson.name in everyone.lessons]

    def hidden_files(self, everyone: Submissions) -> dict[str, Path]:
        files = {lesson.name: self.hidden_tests.of(lesson) for lesson in self.lessons_in(everyone)}
        return {lesson: file.resolve() for lesson, file in files.items() if file}

    def as_recorded(self, everyone: Submissions) -> Graded:
        hidden_files = self.hidden_files(everyone)
        options = self.units.options if self.units else []
        if self.lesson:
            options += ["--lesson", self.lesson_folder or self.lesson]
        if self.hidden_tests.named:
            options += ["--tests", str(self.hidden_tests.named.resolve())]
        elif not hidden_files:
            options.append("--no-tests")  # The lesson may have some by the time that these options are used.
        return Graded(
            units=[name_of(unit) for unit in self.units.units] if self.units else [],
            lessons=[lesson.name for lesson in self.lessons_in(everyone)],
            tests={lesson: file.name for lesson, file in hidden_files.items()},
            options=options,
        )


def grade_class(paths: Sequence[Path], scope: Scope, options: dict[str, Any]) -> ExitCode:
    units, lesson = scope.units, scope.lesson
    students = students_from(options["class_list"], options["encoding"])
    gradebook = open_gradebook(options["class_list"], options["assignment"], options)
    replaceable = gradebook.accounts_of(options["replace"], students) if gradebook else set()
    assigned = [lesson] if lesson else list(units.exercises if units else ())

    with downloaded(paths, students, assigned) as everyone:
        if lesson and lesson not in everyone.lessons:
            raise BadInput(tr("no submission has the lesson {lesson}", lesson=lesson))
        counted = units.name if units else lesson
        if gradebook and not counted:
            counted = lesson_that_counts(everyone, scope.hidden_tests)
        if not options["overwrite"] and scope.lessons_in(everyone):
            refuse_other_assignment(outputs_among(OUTPUT_OPTIONS, options), scope.as_recorded(everyone))
        if options["feedback"]:
            prepare_feedback(options["feedback"], everyone, students)

        settings = grading_settings(scope, everyone, options)
        by_file = grade_files(everyone, settings, options)
        everyone.annotate(by_file.tally.rows, students)
        sweep = by_student(by_file, everyone, units) if units else by_file
        # Match the results with the class list, to find the students who have no result.
        sweep.missing = identify(sweep.tally.rows, students) if students else None
        if units and students and options["html"]:
            identify(by_file.tally.rows, students)  # The page must know the details that it may not reveal.
        upload = gradebook.filled(sweep.tally.rows, counted, replaceable) if gradebook and sweep.complete else None
        return report_on_class(GradedClass(scope, everyone, students, by_file, sweep, upload), options)


@dataclass(frozen=True)
class GradedClass:
    scope: Scope
    everyone: Submissions
    students: Sequence[Student]  # empty without a class list
    by_file: Sweep  # with a row for each student and lesson
    marks: Sweep  # the same, or with one row for each student if units were assigned
    upload: Upload | None

    @cached_property
    def return_addresses(self) -> dict[str, str]:
        return return_addresses(self.everyone.uploads, self.students)


def grading_settings(scope: Scope, everyone: Submissions, options: dict[str, Any]) -> Row:
    """Return what a worker needs to grade any submission. It may run on another machine, so it gets the tests' text."""
    settings: Row = {"patience": options["timeout"], "strict": options["strict"], "memory": options["memory"]}
    if scope.units:
        settings["assigned"] = scope.units.exercises
    if scope.lesson_folder:
        settings["lesson_folder"] = scope.lesson_folder
    for lesson, file in scope.hidden_files(everyone).items():
        settings.setdefault("hidden_tests", {})[lesson] = {"text": read_text(file, "replace"), "file": str(file)}
    return settings


def open_gradebook(class_list: Path | None, assignment: str, options: dict[str, Any]) -> Gradebook | None:
    """Read the class list as a gradebook to fill in, or return None if the user has asked for none."""
    output_file = options["gradebook"]
    if (output_file and not class_list) or (assignment and not output_file):
        raise BadInput(tr("--assignment needs --gradebook, and --gradebook needs --class"))
    if options["replace"] and not output_file:
        raise BadInput(tr("--replace needs --gradebook"))
    if class_list and output_file:
        return Gradebook.of(class_list, assignment, options["encoding"] or "")
    return None


def grade_files(everyone: Submissions, settings: Row, options: dict[str, Any]) -> Sweep:
    """Grade each file of a class. With --resume, only those without a stored result are graded."""
    stored_results = KeptResults(options["resume"], settings) if options["resume"] else None
    ungraded = stored_results.left(everyone) if stored_results else everyone
    options["batch"] = options["batch"] or 1  # Grading one submission takes long enough to fill a batch.
    return run_sweep(Work("submissions", settings | {"language": language()}), ungraded, options, stored_results)


def report_on_class(graded: GradedClass, options: dict[str, Any]) -> ExitCode:
    """Print the summary, and write the files. If the grading has not succeeded, the earlier files stay."""
    sweep = graded.marks
    print_summary(graded, options)
    if sweep.complete and not any(map(has_score, graded.by_file.tally.rows)):
        report_on_nobody(sweep, options)
        return ExitCode.INCONCLUSIVE
    edited = [table for table in outputs_among(TABLE_OPTIONS, options) if standing_of(table) == "edited"]
    for table in edited:
        click.echo("\n" + tr("{file} was edited during the grading, so it is not replaced.", file=table), err=True)
    if sweep.complete and not edited:
        try:
            write_class_files(graded, options)
            return exit_code_of(sweep)
        except PageInterrupted:
            sweep.interrupted = True
    write_partial_reports(sweep, options)
    if sweep.interrupted and not options["resume"]:
        click.echo(tr("With --resume FILE, a later run continues where an interrupted one has stopped."), err=True)
    return ExitCode.INCONCLUSIVE


def report_on_nobody(sweep: Sweep, options: dict[str, Any]) -> None:
    """The cause is usually the machine or the hidden tests. So students get nothing, and earlier results stay."""
    click.echo("\n" + tr("Nobody could be graded, so there is no upload and no report for students."), err=True)
    tables = outputs_among(("json", "csv"), options)
    if any(standing_of(table) != "new" for table in tables):
        write_partial_reports(sweep, options)
        return
    with written_together() as outputs:
        write_reports(sweep, options, outputs)
        note_outputs(outputs, dict.fromkeys(tables))


def print_summary(graded: GradedClass, options: dict[str, Any]) -> None:
    without_feedback = []
    if options["feedback"] and is_archive(options["feedback"]):
        authors = sorted({author(row["student"]) for row in graded.marks.tally.rows})
        without_feedback = [name for name in authors if name not in graded.return_addresses]
    held_back = graded.upload.held_back if graded.upload else []
    details = class_lines(graded.marks, graded.everyone, held_back, without_feedback)
    click.echo("\n".join(in_clauses(line) for line in report_lines(graded.marks, details)))
    for line in graded.scope.hidden_tests.lines(graded.scope.lessons_in(graded.everyone)):
        click.echo(one_line(line))
    if graded.upload:
        show_how_to_replace(graded.upload, graded.students)
    # `warning()` is empty unless the submissions had to run with this user's own rights.
    was_graded_here = graded.by_file.batches and not options["scheduler"]
    if was_graded_here and warning():
        click.echo(warning(), err=True)


def write_class_files(graded: GradedClass, options: dict[str, Any]) -> None:
    """Write all files that the options ask for, and say what the reports and the file for upload contain."""
    rows = graded.marks.tally.rows
    rows = [*rows, *rows_for_wrong_files(rows, graded.everyone, graded.students)]
    page = options["html"]
    feedback = options["feedback"]
    recorded = graded.scope.as_recorded(graded.everyone)
    edited_reports = []
    with written_together() as outputs:
        if page:
            runs_folder = page.with_name(f"{page.stem}-runs")
            outputs.write_text(page, class_page(graded.by_file, graded.everyone, runs_folder, outputs))
        if feedback and is_archive(feedback):
            write_feedback_archive(rows, feedback, graded.return_addresses, outputs, reveals=options["reveal_tests"])
        elif feedback:
            edited_reports = write_feedback(rows, feedback, outputs, reveals=options["reveal_tests"])
        write_reports(graded.marks, options, outputs)  # They name the students' reports.
        if graded.upload:
            outputs.write_text(options["gradebook"], graded.upload.text, CSV_ENCODING)
        notes_on_copies = keep_unknown_tables(outputs_among(TABLE_OPTIONS, options), outputs)
        remove_partial_reports(options, outputs)
        note_outputs(outputs, dict.fromkeys(outputs_among(OUTPUT_OPTIONS, options), recorded))

    for note in notes_on_copies:
        click.echo("\n" + one_line(note))
    print_what_was_written(graded, edited_reports, options)


def print_what_was_written(graded: GradedClass, edited_reports: Sequence[str], options: dict[str, Any]) -> None:
    feedback = options["feedback"]
    if feedback:
        click.echo("\n" + tr("The students' reports are in {folder}", folder=feedback))
    if edited_reports:
        sentence = "These files there were edited, so they were kept, although their points may be outdated: {files}"
        click.echo(one_line(tr(sentence, files=tr(", ").join(edited_reports))))
    if graded.upload:
        click.echo("\n" + "\n".join(f"  {one_line(note)}" for note in graded.upload.notes))
    if feedback and is_archive(feedback):
        steps = order_of_uploads(options["gradebook"], feedback, graded.return_addresses.values())
        if steps:
            click.echo("\n" + "\n".join(steps))


def keep_unknown_tables(tables: Sequence[Path], outputs: Outputs) -> list[str]:
    """Copy each table that the teacher may have edited, and return the sentences that name the copies."""
    notes = []
    for table in tables:
        if standing_of(table) == "unknown" and table.read_bytes() != outputs.content_of(table):
            copy = name_beside(table, "earlier")
            outputs.write_first(copy, table.read_bytes())
            notes.append(
                tr("The earlier {file} may have changes of yours, so it was kept as {copy}.", file=table, copy=copy)
            )
    return notes
