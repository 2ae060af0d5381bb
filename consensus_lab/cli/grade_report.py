"""Formats a grade report for the terminal: each exercise with its points and its failures, and what to do next.

A `Workbook` is the student's folder for one lesson, with the stored progress. A project is a larger lesson, whose
exercises are called stages. An extra stage is optional. An exercise is absent if the student's file comes from an
earlier release that did not have it.
"""

# Only some reports need these.
__lazy_modules__ = [
    "consensus_lab.check.lint.processes",
    "consensus_lab.check.lint.source",
    "consensus_lab.check.lint.targets",
    "consensus_lab.course.steps.own_rules",
]

import os
import re
import shutil
import textwrap
from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import click

from consensus_lab.check.lint.processes import CLOCK, RANDOMNESS, SHARED
from consensus_lab.check.lint.source import Finding
from consensus_lab.check.lint.targets import lint_file
from consensus_lab.cli import terminal_width, wrap_line
from consensus_lab.cli.progress_line import ProgressLine
from consensus_lab.course.steps.own_rules import own_boards
from consensus_lab.course.steps.path import lesson_after, path_lessons, system_for
from consensus_lab.course.steps.searchable import can_search
from consensus_lab.course.work.unit_progress import (
    finished_unit_notes,
    in_order_of_steps,
    is_further,
    main_exercises,
    whole_lesson_notes,
)
from consensus_lab.grading.failure import LOOK
from consensus_lab.grading.lessons import Exercise, Lesson, lesson_in
from consensus_lab.grading.pictures.failures import details_beside
from consensus_lab.grading.pictures.files import store_picture
from consensus_lab.grading.reports import Report, Result, lending
from consensus_lab.grading.workbook import PRIVATE, Workbook, lesson_meant_instead
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_line, shell_word
from consensus_lab.language.line_breaks import columns, padded
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.sim.trace_files import command
from consensus_lab.user_code.debugging import unnoticed

if TYPE_CHECKING:
    from consensus_lab.board.terminal import Span


class VerdictStyle(NamedTuple):
    """How the result of an exercise is shown."""

    sign: str
    word: str
    color: str


VERDICTS = {
    "pass": VerdictStyle("✓", "passed", "green"),
    "fail": VerdictStyle("✗", "failed", "red"),
    "error": VerdictStyle("✗", "error", "red"),
    "skip": VerdictStyle("✗", "skipped", "red"),
    "unjudged": VerdictStyle("?", "not judged", "yellow"),
    "absent": VerdictStyle("·", "not judged", "reset"),
    "not begun": VerdictStyle("·", "not begun", "reset"),
    # A further exercise that the student has not touched.
    "untouched": VerdictStyle("·", "skipped", "reset"),
    # One rule of the exercise passes, and another one is not written yet.
    "begun": VerdictStyle("·", "begun", "reset"),
    # An extra stage fails, and nobody can tell whether the student has begun it.
    "still open": VerdictStyle("·", "still open", "reset"),
}
TERMINAL_COLORS = {
    "red": "red",
    "blue": "blue",
    "green": "green",
    "amber": "yellow",
    "teal": "cyan",
    "violet": "magenta",
    "pink": "magenta",
}
"""The terminal's color for each tone of the board."""
MOST_PRINTED = 10
"""The number of lines that a report shows of what a student's rules printed in a test that passed."""
LOWEST_PAGE = 6
"""A page of a project's report needs at least this many rows."""
TRY_AGAIN = (
    "Some tests could not be judged, but your earlier passes still count. Try again: consensus-lab grade {typed}"
)
SIDE_TRIP = "This was the last lesson on the path. A side trip: {way}"
MAIN_STEPS_PASSED = (
    "The main steps are done: {count} of {count} exercises have passed. The rest count only if the whole lesson was "
    "assigned."
)
MAIN_STEPS_PASSED_ALONE = "The main steps are done: {count} of {count} exercises have passed."
ONE_LEFT = "1 further exercise is left, for {points:g} points, which count if the whole lesson was assigned."
SEVERAL_LEFT = (
    "{count} further exercises are left, for {points:g} points, which count if the whole lesson was assigned."
)


# -- the whole report --------------------------------------------------------------------------------------------------


def report_lines(book: Workbook, report: Report, show_all: bool, notes: Iterable[str] = ()) -> Iterator[str]:
    """Yield the whole report, which ends with one command to try next.

    With `show_all` it shows every failure at length. Otherwise it shows the first failure of each exercise, and only
    the exercise to work on next gets the details.
    """
    yield title_line(book)
    in_detail = pending_exercises(book, report)[:1]
    for name, results in report.exercises.items():
        if name in report.skipped:
            yield verdict_line(number_of(book, name), results, report.main, is_skipped=True)
            continue
        at_length = show_all or name in in_detail  # whether a failure also shows the steps that led to it
        yield from exercise_lines(book, results, show_all, at_length=at_length)
    yield from closing_lines(book, report, notes)


def title_line(book: Workbook) -> str:
    """A file inside an installed package is not named, because an upgrade would replace whatever is written there."""
    place = tr("not started here") if book.is_inside_package else str(book.exercise)
    return click.style(f"{book.lesson.title}  ", bold=True) + click.style(place, dim=True) + "\n"


def number_of(book: Workbook, exercise_name: str) -> int:
    """Return the number of an exercise, or 0 for a class of tests that is no exercise of the lesson."""
    numbers = {exercise.name: exercise.number for exercise in book.lesson.exercises}
    return numbers.get(exercise_name, 0)


def pending_exercises(book: Workbook, report: Report) -> list[str]:
    """Return the names of the exercises that have not passed and are not skipped, in the order to work on them.

    A rule that is written but wrong comes before those that are still to be written. Otherwise the steps give the
    order. The stages of a project build on each other, so they keep theirs.
    """
    pending = [name for name in report.exercises if name not in (*report.passed, *report.absent, *report.skipped)]
    if book.lesson.is_project or len(pending) < 2:
        return pending
    ranks = {exercise.name: rank for rank, exercise in enumerate(in_order_of_steps(book))}
    pending.sort(key=lambda name: ranks.get(name, len(ranks)))
    return sorted(pending, key=lambda name: not first_failure(book, report.exercises[name]).written)


def closing_lines(book: Workbook, report: Report, notes: Iterable[str]) -> Iterator[str]:
    """Yield what follows the verdicts: the points, some notes, and what to do next."""
    for error in report.errors:
        yield "\n" + textwrap.indent(error, "  ")
    if report.coverage:
        yield ""
        yield from report.coverage

    yield "\n  " + report.points
    if len(report.exercises) >= len(book.lesson.required) > 1:
        yield from indented(whole_lesson_notes(book.lesson))
    borrowed_answers_note = lending(report)  # It names the exercises that only call the library's solution.
    yield from indented([*borrowed_answers_note, *report.notes, *notes])
    for finding in lint_quietly(book):
        yield f"  lint: {finding}".replace("\n", "\n  ")
    if report.absent or not book.absent:
        yield from indented(offer_absent_exercises(book))
    yield from advice(book, report)


def indented(lines: Iterable[str], spaces: int = 2) -> Iterator[str]:
    for line in lines:
        yield " " * spaces + line


def lint_quietly(book: Workbook) -> list[Finding]:
    """Return what the lint finds in the student's file, or nothing if the file is not valid Python."""
    try:
        with unnoticed():  # hides anything that the student's code prints, and ignores its breakpoints
            findings = lint_file(book.exercise)
    except BadInput:
        return []
    if book.lesson.is_project:
        # In a project, the tests detect clocks, randomness and shared state at run time. They are more exact than the
        # lint, which would also complain about a harmless cache or a printed time. So drop these findings.
        return [finding for finding in findings if finding.remedy not in (CLOCK, RANDOMNESS, SHARED)]
    return findings


# -- one exercise ------------------------------------------------------------------------------------------------------


def not_passed(results: tuple[Result, ...]) -> list[Result]:
    """Return the tests that did not pass: first those that failed, then those not judged, and then those skipped."""
    rank = {"unjudged": 1, "skip": 2}
    unsuccessful = [result for result in results if result.status != "pass"]
    return sorted(unsuccessful, key=lambda result: rank.get(result.status, 0))


def first_failure(book: Workbook, results: tuple[Result, ...]) -> Result:
    """Return the test to show for an exercise that has not passed.

    If the exercise has several rules, one that is written comes first. The later parts of a project's stage build on
    the earlier ones, so there the order alone decides.
    """
    unsuccessful = not_passed(results)
    if book.lesson.is_project:
        return unsuccessful[0]
    of_written_rules = [result for result in unsuccessful if result.written and result.status != "skip"]
    return (of_written_rules or unsuccessful)[0]


def verdict(results: tuple[Result, ...]) -> str:
    """Sum up the tests of an exercise as a key of `VERDICTS`."""
    unsuccessful = not_passed(results)
    if not unsuccessful:
        return "pass"
    # `written` is false if the test failed only because the student has not written its rule yet.
    written_code_fails = any(result.written for result in unsuccessful if result.status != "skip")
    if written_code_fails:
        return unsuccessful[0].status
    some_test_passed = len(unsuccessful) < len(results)
    return "begun" if some_test_passed else "not begun"


def verdict_line(
    number: int, results: tuple[Result, ...], main: Collection[str] = (), *, is_skipped: bool = False
) -> str:
    """Return the line with the result of an exercise, its points, its number and its title.

    If the names of the lesson's `main` exercises are given, the line also marks a further exercise.
    """
    status = "untouched" if is_skipped else verdict(results)
    # An optional stage that fails without a violation or an exception may just not be begun. Do not show it as failed.
    if status == "fail" and all(result.is_optional and not result.failure.has_raised for result in results):
        status = "still open"
    style = VERDICTS[status]
    styled_verdict = click.style(f"{style.sign} {padded(tr(style.word), 10)}", fg=style.color, bold=True)

    earned = sum(result.earned for result in results)
    points = sum(result.points for result in results)
    first = results[0]  # Every result carries the name and the title of its exercise.
    label = exercise_label(number, first.exercise, first.title, main, is_extra=first.extra)
    return f"  {styled_verdict} {earned:>4g}/{points:<4g} {label}"


def exercise_label(number: int, name: str, title: str, main: Collection[str], *, is_extra: bool) -> str:
    """Return the words for an exercise in a table of points: its number and name, how it counts, and its title."""
    if is_extra and name in main:  # It is a bonus in its lesson, but counts in full if its unit is assigned.
        name = tr("{name} (extra, but a main step)", name=name)
    elif is_extra:
        name = tr("{name} (extra)", name=name)
    elif number and is_further(name, main):  # A teacher's own class of tests has no number, and is no step.
        name = tr("{name} (further)", name=name)
    return f"{number} " + tr("{name}: {title}", name=name, title=title)


def exercise_lines(book: Workbook, results: tuple[Result, ...], show_all: bool, *, at_length: bool) -> Iterator[str]:
    """Yield the verdict on an exercise, and below it the first failure, or all of them with `show_all`.

    With `at_length`, a failure also shows the steps that led to it. An unfinished stage of a project also gets a tick
    for each test that has passed.
    """
    yield verdict_line(number_of(book, results[0].exercise), results, main_exercises(book.lesson))
    status = verdict(results)
    if status in ("error", "absent") or (status == "not begun" and not at_length):
        return
    tick = click.style("✓ ", fg="green") if book.lesson.is_project and status != "pass" else ""
    for result in results:
        if result.status == "pass" and (tick or result.message):
            remark = f": {result.message}" if result.message else ""  # A test that passes may have one.
            yield f"    {tick or '  '}{result.number} {result.name}{remark}"
    yield from printed_lines(results)

    failures = not_passed(results)
    if show_all:
        for failure in failures:
            yield from failure_lines(failure, at_length)
            yield from command_lines(failure, indent=" " * 10)
    elif failures:
        first = first_failure(book, results)
        yield from failure_lines(first, at_length)
        yield from _other_failures([failure for failure in failures if failure is not first])


def _other_failures(failures: list[Result]) -> Iterator[str]:
    """Yield a line that lists further failed tests by their numbers alone.

    One mistake often makes many tests fail before they reach what they are about. Printing their titles would suggest
    mistakes that the student may not have made.
    """
    numbers = tr(", ").join(failure.number for failure in failures if failure.status != "skip")
    if numbers:
        note = tr("Also failing: {tests}. The cause may be the same, so fix this failure first.", tests=numbers)
        yield click.style(f"      {note}", dim=True)


def printed_lines(results: tuple[Result, ...]) -> Iterator[str]:
    """Yield what the student's rules printed in the first passed test that has any output.

    A failed test is not needed here, because its message includes its output.
    """
    with_output = [result for result in results if result.printed.strip()]
    if not with_output:
        return
    result = with_output[0]
    lines = result.printed.splitlines()
    yield "      " + tr("{number} printed:", number=result.number)
    yield from indented(lines[:MOST_PRINTED], 8)
    if len(lines) > MOST_PRINTED:
        yield "        " + tr("... {count} more lines", count=len(lines) - MOST_PRINTED)


def failure_lines(result: Result, at_length: bool) -> Iterator[str]:
    """Yield the name of a failed test, its headline, and its details.

    Only with `at_length` do the details include the steps that led to the failure. They leave out commands, and the
    line that says what the library's solution does, which would reveal the answer.
    """
    yield f"      {result.number} {result.name}"
    failure = result.shown
    yield click.style(f"        {failure.headline}", bold=True)
    if at_length:
        yield from indented(details_beside(failure, result.picture), 8)
    elif failure.printed or failure.run:
        yield from indented([*failure.printed, *failure.difference], 10)
    else:
        yield from indented(failure.details[-1:], 8)
    if at_length and result.picture:
        yield from ("", *picture_lines(result.picture, terminal_width()), "")


NUMBERED_STEP = re.compile(r"\s*(\d+)\. ")


def _step_number(line: str) -> str:
    """The number of a line such as "26. s2 restarts". Empty if the line is not a step."""
    numbered = NUMBERED_STEP.match(line)
    return numbered[1] if numbered else ""


def way_to_see(report: Report, result: Result) -> list[str]:
    """The lines with the command that shows this failure, fitted to the terminal."""
    return command_lines(result) or list(indented(report.way_to_see(result)))


def command_lines(result: Result, indent: str = "  ") -> list[str]:
    """The lines with the command that opens a failure's trace, if it has one.

    The terminal would wrap a long command in the middle of a word, so that it could not be copied. So we copy the trace
    to a short name, which is the test's number, and print the command for that copy on a line of its own.
    """
    run = result.failure.run
    if run is None:
        return []
    if columns(indent + run.invitation) <= terminal_width():
        return [indent + run.invitation]
    trace = Path(run.trace)
    with suppress(OSError):
        trace = shutil.copyfile(trace, trace.with_name(f"{result.number}.trace"))
        if result.picture:
            store_picture(trace, result.picture)
    return [indent + tr(LOOK, command="").rstrip(), command(trace, run.step)]


# -- the stages of a project, as they end ------------------------------------------------------------------------------


class StagePrinter(AbstractContextManager["StagePrinter"]):
    """Prints the verdict on each stage of a project as soon as it is known, with a progress bar below.

    `only` names the one stage to be graded, if any. `strict` is the choice between --strict and --lenient, or None. A
    printer that `is_silent` shows only the bar.
    """

    def __init__(self, book: Workbook, only: str, show_all: bool, *, strict: bool | None, is_silent: bool) -> None:
        self._book = book
        self._show_all = show_all
        self._strict = strict
        self._is_silent = is_silent
        self._stages = [only] if only else [stage.name for stage in book.lesson.exercises]
        self._printed: dict[str, tuple[Result, ...]] = {}  # the results that were printed, by stage
        self._not_passed: set[str] = set()
        self._ended_count = 0
        self._progress = self._new_bar()

    def __exit__(self, *exception: object) -> None:
        self._erase_progress()

    def _erase_progress(self) -> None:
        self._progress.__exit__()
        self._progress = self._new_bar()

    def _new_bar(self) -> ProgressLine:
        # The stages differ too much in length to estimate the remaining time from their number.
        return ProgressLine(len(self._stages), with_time=False)

    def still_running(self, stages: Sequence[str]) -> None:
        names = [f"{number_of(self._book, stage)} {stage}" for stage in stages]
        self._progress.show(tr(", ").join(names), done=self._ended_count)

    def stage_has_ended(self, report: Report) -> None:
        self._ended_count += 1
        if self._is_silent:
            return
        if self._strict is not False:  # Only --lenient gives points for calling our solution.
            report = report.strict() if self._strict else report.own_work()
        self._erase_progress()
        self._not_passed.update(name for name in report.exercises if name not in report.passed)
        for name, results in report.exercises.items():
            # A failure gets its details, unless an earlier stage is already known to fail.
            earlier_stages = self._stages[: self._stages.index(name)]
            at_length = self._show_all or self._not_passed.isdisjoint(earlier_stages)
            self._print_stage(name, results, at_length=at_length)

    def finish(self, report: Report, notes: Iterable[str]) -> None:
        """Print the rest of the final report: the verdicts that an extra stage has changed, and the points."""
        if not self._printed:  # A lesson is graded in one piece, and so is a project with hidden tests.
            for line in report_lines(self._book, report, self._show_all, notes):
                print_lines(line)  # Each line is printed at once, so that the marks need not wait for the lint.
            return
        in_detail = pending_exercises(self._book, report)[:1]
        for name, results in report.exercises.items():
            if results != self._printed.get(name):
                print_lines("")
                self._print_stage(name, results, at_length=self._show_all or name in in_detail)
        for line in closing_lines(self._book, report, notes):
            print_lines(line)

    def _print_stage(self, name: str, results: tuple[Result, ...], *, at_length: bool) -> None:
        if not self._printed:
            print_lines(title_line(self._book))
        print_lines(*exercise_lines(self._book, results, self._show_all, at_length=at_length))
        self._printed[name] = results


# -- what to do next ---------------------------------------------------------------------------------------------------


def advice(book: Workbook, report: Report) -> Iterator[str]:
    """Tell the student what to do next."""
    # An optional stage becomes required if it has found a fault in the required work, or was cut short.
    # `book.required` knows that only from the stored progress, and storing may have failed. So look at this report too.
    owed = {result.exercise for result in report.results if result.extra and not result.is_optional}
    owed |= {exercise.name for exercise in book.required}
    owed |= main_exercises(book.lesson)  # A unit counts these in full, even one that is extra in its lesson.
    required = {exercise.name: exercise for exercise in in_order_of_steps(book) if exercise.name in owed}
    pending = pending_exercises(book, report)

    if report.status == "unjudged" and pending:
        yield "  " + tr(TRY_AGAIN, typed=book.typed)  # `typed` is how a command names this workbook
        return
    if report.errors:
        return
    for name in pending:
        if name in required:
            failure = first_failure(book, report.exercises[name])
            yield from indented(main_steps_lines(book, report, names_units=not failure.written))
            yield from _after_a_failure(book, report, required[name], failure)
            return
    if book.started and (report.passed or book.lesson.is_project):  # `started`: it is a student's copy
        passed = {*book.once_passed, *report.passed}
        remaining = [each for each in required.values() if each.name not in passed and each not in book.absent]
        yield from indented(_after_a_pass(book, report, remaining))


def passed_now(book: Workbook, report: Report) -> set[str]:
    """Return the exercises that have passed in this report, and any others that have passed as they are now."""
    return {*report.passed, *(name for name in book.passed if name not in report.exercises)}


def has_passed_main_steps(book: Workbook, report: Report) -> bool:
    """Return whether a lesson has main steps, and all of their exercises have passed."""
    main = main_exercises(book.lesson)
    return bool(main) and main <= passed_now(book, report)


def main_steps_lines(book: Workbook, report: Report, *, names_units: bool = True) -> list[str]:
    """Return what comes before the advice on an open exercise, if the student may already have done enough.

    That is so if the main steps have passed. With `names_units`, it is also so if those of one unit have passed.
    """
    if not has_passed_main_steps(book, report):
        return finished_unit_notes(book.lesson, passed_now(book, report)) if names_units else []
    done = MAIN_STEPS_PASSED_ALONE if report.skipped else MAIN_STEPS_PASSED
    lines = [click.style(tr(done, count=len(main_exercises(book.lesson))), fg="green"), *skipped_lines([report])]
    next_lesson = lesson_after(book.lesson)
    if next_lesson is not None:
        sentence = SIDE_TRIP if _leaves_the_path(book.lesson, next_lesson) else "The next lesson: {way}"
        lines.append(tr(sentence, way=_way_to(next_lesson, book)))
    return lines


def skipped_lines(reports: Sequence[Report]) -> list[str]:
    """Return a line that counts the skipped exercises and the points that they can still earn, if there are any."""
    skipped = [report.exercises[name] for report in reports for name in report.skipped if name in report.exercises]
    points = sum(result.points - result.earned for results in skipped for result in results)
    if len(skipped) == 1:
        return [tr(ONE_LEFT, points=points)]
    return [tr(SEVERAL_LEFT, count=len(skipped), points=points)] if skipped else []


def point_out_missing_dot(subcommand: str, typed: str, opened: Workbook) -> None:
    """If a student may have typed ``grade 3`` for ``grade . 3``, say so when the command ends, below all its output."""
    local_lesson = lesson_meant_instead(typed, opened)
    if local_lesson is None:
        return
    what_happened = tr(
        "That was the lesson {opened}, and not your work on {local} in this folder.",
        opened=opened.lesson.name,
        local=local_lesson.name,
    )
    remedy = tr("For your own work, add a dot: {command}", command=f"consensus-lab {subcommand} . {typed}")
    note = f"\n{wrap_line(what_happened, terminal_width())}\n{remedy}"
    click.get_current_context().call_on_close(lambda: click.echo(note, err=True))


def announce_next(book: Workbook, exercise: Exercise) -> str:
    if book.lesson.is_project:
        return tr("Next is stage {number}: {question}", number=exercise.number, question=exercise.question)
    if is_further(exercise.name, main_exercises(book.lesson)):
        sentence = "To go further, work on exercise {number}: {question}"
        return tr(sentence, number=exercise.number, question=exercise.question)
    return tr("Next is exercise {number}: {question}", number=exercise.number, question=exercise.question)


def _after_a_failure(book: Workbook, report: Report, exercise: Exercise, failure: Result) -> Iterator[str]:
    """Name the exercise to work on, and give the command that shows its failure, or else the one for a hint."""
    yield "  " + announce_next(book, exercise)
    failed = [name for name, results in report.exercises.items() if verdict(results) == "fail"]
    if book.lesson.is_project and len(failed) > 1:
        tip = "To see a stage's failure in full, grade it alone, as in grade {typed} {number}."
        yield "  " + tr(tip, typed=book.typed, number=exercise.number)
    # If the student has not written the rule yet, its failing run is not worth opening. The exception is a game, in
    # which the student chooses the faults: there the run shows the starting position.
    is_game = exercise.base == "Adversary"
    how_to_see_it = way_to_see(report, failure) if failure.written or is_game else []
    number = exercise.number
    if how_to_see_it:
        # `book.typed` is the argument with which a command names the student's workbook.
        hint = tr("For a hint, use learn hint {typed} {number}, or press h in learn.", number=number, typed=book.typed)
    else:
        hint = tr("For a hint: consensus-lab learn hint {typed} {number}", number=number, typed=book.typed)
    if failure.picture and failure.picture.is_whole_run:
        yield "  " + tr("This failure is already a whole run with your code, so you can watch it from its start.")
    elif failure.picture and not failure.shown.has_raised and can_search(book.lesson, exercise):
        offer = "For a whole run that shows the harm, use learn harm {typed} {number}, or press b in learn."
        yield "  " + tr(offer, number=number, typed=book.typed)
    yield "  " + hint
    yield from how_to_see_it


def _after_a_pass(book: Workbook, report: Report, remaining: list[Exercise]) -> Iterator[str]:
    """Tell a student whose graded exercises have all passed what to do next.

    That is the first of the `remaining` exercises. If there is none, it is to grade again the exercises whose code has
    changed since they passed (`book.stale`). If there are none of those either, it is the next lesson. A further
    exercise waits for all of the main steps.
    """
    # The `stale` exercises have changed since they passed. `book.typed` is how a command names the student's workbook.
    if not book.lesson.is_project:
        main = main_exercises(book.lesson)
        changed = [exercise for exercise in book.stale if exercise.name not in report.passed]
        remaining = sorted([*remaining, *changed], key=lambda exercise: is_further(exercise.name, main))
    if remaining:
        yield from main_steps_lines(book, report)
        yield announce_next(book, remaining[0])
        yield tr(
            "To grade only this one: consensus-lab grade {typed} {number}", number=remaining[0].number, typed=book.typed
        )
        return
    if any(stage.name not in report.passed and not stage.extra for stage in book.stale):
        sentence = "Your code has changed since the other stages passed. To grade them all: consensus-lab grade {typed}"
        yield tr(sentence, typed=book.typed)
        return

    yield from survived_lines(book, report)
    yield from extra_lines(book, report)
    if not _lacks_required(book, report):
        yield from _own_board_lines(book)
        yield from check_lines(book)
    yield from end_of_lesson(book, report)


def extra_lines(book: Workbook, report: Report) -> Iterator[str]:
    """Name the optional exercises or stages that are still open."""
    for stage in open_extras(book):
        if stage.name not in report.passed:
            if book.lesson.is_project:
                yield tr("Stage {number} is optional, and earns extra points.", number=stage.number)
            else:
                yield tr("Exercise {number} is optional, and earns extra points.", number=stage.number)


def _lacks_required(book: Workbook, report: Report) -> bool:
    """Return whether the student's file lacks an exercise that is not an extra."""
    return any(exercise.name in report.absent for exercise in book.lesson.required)


def _own_board_lines(book: Workbook) -> Iterator[str]:
    """Offer to run the student's own rules. If a lesson has several boards, an exercise's number chooses one."""
    system = system_for(book.lesson)
    if system is not None:
        yield tr("{offer}: press z in learn.", offer=translated(system.offer))
    boards = own_boards(book.lesson)
    if len(boards) == 1:
        yield tr("{offer}: use learn run {typed}, or press m in learn.", offer=boards[0].offer, typed=book.typed)
        return
    absent = {exercise.number for exercise in book.absent}  # A copy from an earlier release may lack an exercise.
    for board in boards:
        if board.number not in absent:
            sentence = "{offer}: use learn run {typed} {number}."
            yield tr(sentence, offer=board.offer, typed=book.typed, number=board.number)


def check_lines(book: Workbook) -> Iterator[str]:
    """Offer the model checker, if a project has a search that suits it, and the student has the project's folder."""
    arguments = book.lesson.check_arguments
    folder = book.exercise.parent
    if not arguments or book.exercise.name != "exercise.py" or lesson_in(folder) is None:
        return
    words = []
    for argument in arguments:
        names_a_file = argument.partition(":")[0] in book.lesson.files
        words.append(os.path.join(folder, argument).removeprefix(os.curdir + os.sep) if names_a_file else argument)
    yield tr("Let the model checker try every run within a small bound. It earns no points:")
    yield "  " + shell_line(["consensus-lab", "check", *words])


def end_of_lesson(book: Workbook, report: Report) -> Iterator[str]:
    """Say that the lesson is done and name the next one, unless the student's file lacks a required exercise."""
    if _lacks_required(book, report):
        return
    next_lesson = lesson_after(book.lesson)
    is_project = book.lesson.is_project
    if next_lesson is None:
        yield tr("The project is done." if is_project else "The lesson is done.")
    elif is_project:
        yield tr("The project is done. The next one: {way}", way=_way_to(next_lesson, book))
    elif _leaves_the_path(book.lesson, next_lesson):
        yield tr("The lesson is done.")
        yield tr(SIDE_TRIP, way=_way_to(next_lesson, book))
    else:
        yield tr("The lesson is done. The next one: {way}", way=_way_to(next_lesson, book))


def _leaves_the_path(lesson: Lesson, next_lesson: Lesson) -> bool:
    on_the_path = path_lessons()
    return lesson in on_the_path and next_lesson not in on_the_path


def _way_to(lesson: Lesson, finished: Workbook) -> str:
    """Return the lesson's folder if it is beside the finished one, as in lessons/, or else a command to copy it."""
    command = f"consensus-lab learn start {lesson.name}"
    folder = finished.exercise.parent
    is_from_archive = PRIVATE in folder.parts
    if finished.exercise.name != "exercise.py" or is_from_archive:
        return command
    beside = Path(os.path.normpath(folder / os.pardir / lesson.name))
    if os.path.isfile(beside / "exercise.py"):
        return shell_word(beside)
    if os.path.samefile(folder, os.curdir):  # Without a folder, the command would put one copy inside the other.
        return f"{command} {shell_word(beside)}"
    return command


def survived_lines(book: Workbook, report: Report | None) -> Iterator[str]:
    """Yield a line that says how many runs and faults the student's passed exercises have survived, if any."""
    summary = book.survived(report)
    if summary:
        yield click.style(summary, fg="green")


def open_extras(book: Workbook) -> list[Exercise]:
    """Return the optional exercises or stages that have not passed yet."""
    return [stage for stage in book.lesson.exercises if stage.extra and stage.name not in book.once_passed]


def offer_absent_exercises(book: Workbook) -> Iterator[str]:
    """Name the exercises or the corrections that the student's copy lacks, and say how to get them."""
    for exercise in book.absent:
        sentence = "The lesson has an exercise that your file does not have: {number} {name}."
        yield tr(sentence, number=exercise.number, name=exercise.name)
    if book.absent:
        yield tr("To add the new material and keep your answers: consensus-lab learn add {typed}", typed=book.typed)
    elif notice := book.update_notice:
        yield notice


def added_lines(book: Workbook, added: tuple[Exercise, ...]) -> Iterator[str]:
    """Tell the student which exercises `Workbook.add_absent` has added to the file."""
    for exercise in added:
        sentence = "Exercise {number}, {name}, is at the end of {file}."
        yield tr(sentence, number=exercise.number, name=exercise.name, file=book.exercise)
    yield tr(
        "Your answers are unchanged. The previous files are backed up in {folder}.", folder=book.private / "backups"
    )


# -- a student's own tests ---------------------------------------------------------------------------------------------


def own_test_lines(report: Report, notes: Iterable[str] = ()) -> Iterator[str]:
    """Report how many known wrong answers a student's own tests refute, and which ones they let pass.

    In this report each result stands for one wrong answer, and its status is "pass" if the tests have refuted it.
    """
    from consensus_lab.grading.authoring.own_tests import NOT_REFUTED  # Other reports need not wait for this import.

    yield click.style(f"{report.submission}\n", bold=True)
    for name, results in report.exercises.items():
        missed = [result for result in results if result.status != "pass"]
        style = VERDICTS["fail" if missed else "pass"]
        caught = len(results) - len(missed)
        score = tr("catches {caught} of {every} wrong answers", caught=caught, every=len(results))
        yield f"  {click.style(style.sign, fg=style.color, bold=True)} {name}: {score}"
        # Any other message than "not refuted" says that something is wrong with the tests themselves.
        if missed and missed[0].message != tr(NOT_REFUTED):
            yield f"      {missed[0].message}"
        else:
            for wrong_answer in missed:
                yield "      " + tr("passes: {name}", name=wrong_answer.name)
    yield "\n  " + report.points
    yield from indented(notes)


# -- printing ----------------------------------------------------------------------------------------------------------


def picture_lines(picture: Comparison, width: int, *, with_speech: bool = True) -> list[str]:
    """Return the three panels of a failure and the path below them, indented, for a terminal of this width."""
    from consensus_lab.board.terminal.comparison import draw_comparison  # The renderer is slow to load.

    lines = draw_comparison(picture, width - 3, with_speech=with_speech)
    return list(indented(styled_line(spans) for spans in lines))


class PictureParts:
    """The lines of a failure's picture in several sizes, of which `learn` shows those that fit."""

    def __init__(self, picture: Comparison, width: int) -> None:
        self.panels = picture_lines(picture.without_path(), width)
        self.without_speech = picture_lines(picture.without_path(), width, with_speech=False)
        self.only_changes = picture_lines(picture.only_changes(), width, with_speech=False)
        self.path = picture_lines(picture, width)[len(self.panels) :]
        self.way_to_path = list(indented([tr("Press v for the lines of your code that ran.")])) if self.path else []

    def pages(self, rows: int, *, has_seen_panels: bool) -> list[list[str]]:
        """The screens that the key `v` shows in turn. The path gets its own if it does not fit below the panels."""
        panels = self.panels if len(self.panels) + len(self.path) <= rows else self.without_speech
        if not self.path or len(panels) + len(self.path) <= rows:
            return [[*panels, *self.path]]
        if has_seen_panels:
            return [self.path]
        panels = self.panels if len(self.panels) < rows else self.without_speech
        return [[*panels, *self.way_to_path], self.path]


def report_pages(
    result: Result, above: Sequence[str], width: int, height: int, *, below: Sequence[str] = ()
) -> list[list[str]]:
    """Divide a project's report, with the lines `above` and `below` it, into the screens that `v` shows in turn.

    If there is hardly any room, as below a long hint, the only page is empty.
    """
    from consensus_lab.board.terminal.comparison import draw_section  # The renderer is slow to load.

    if result.picture is None or height < LOWEST_PAGE:
        return [[]]
    blocks = [[row] for row in rows_of([*above, *details_beside(result.shown, result.picture)], width)]
    for section in result.picture.sections:
        blocks += [list(indented(map(styled_line, block))) for block in draw_section(section, width - 3)]
    blocks += [[row] for row in rows_of(below, width)]
    if sum(map(len, blocks)) <= height:
        return [[row for block in blocks for row in block]]

    room = height - 1  # The last row has the number of the page.
    pages: list[list[str]] = [[]]
    for block in blocks:
        for start in range(0, len(block), room):  # Only a block that is higher than a page is divided.
            rows = block[start : start + room]
            if len(pages[-1]) + len(rows) > room:
                pages.append([])
            pages[-1] += rows
    for number, page in enumerate(pages[:-1], 1):
        page.append(INDENT + tr("Page {number} of {count}. Press v for the next.", number=number, count=len(pages)))
    pages[-1].append(INDENT + tr("Last page. Press v for the first."))
    return pages


def styled_line(spans: Iterable[Span]) -> str:
    """Return a line of a picture in the terminal's colors."""
    return "".join(_styled(span) for span in spans).rstrip()


def _styled(span: Span) -> str:
    """Return a piece of the board's picture in the terminal's colors."""
    if not span.text.strip():
        return span.text
    is_pale = span.tone in ("grey", "faint")
    # For False, click would write an escape sequence that switches the style off. For None it writes nothing.
    return click.style(
        span.text,
        fg=TERMINAL_COLORS.get(span.tone),
        bold=span.bold or None,
        dim=is_pale or None,
        reverse=span.filled or None,
    )


def with_blank_line(lines: Iterable[str]) -> list[str]:
    """Return these lines, followed by an empty one if there are any."""
    block = list(lines)
    if block:
        block.append("")
    return block


def tell(sentence: str) -> None:
    """Say which file a command has taken. That is no part of its output, which may be JSON."""
    click.echo(sentence, err=True)


def print_lines(*lines: str) -> None:
    """Print these lines, wrapped between words if the terminal is too narrow for them."""
    color = False if os.environ.get("NO_COLOR") else None  # With None, click uses colors only on a terminal.
    for line in lines:
        click.echo(wrap_line(line, terminal_width()), color=color)


# -- fitting a failure into the terminal -------------------------------------------------------------------------------
# `learn` shows the cause of a failure, and as much of the rest as it has room for.
#
# The raw steps of a run are left out, because the key o opens the board, which draws them and tells them in plain
# sentences. If a run is already told in sentences, we show its end, because at its beginning all is still well.

INDENT = "  "


def rows_of(lines: Sequence[str], width: int) -> list[str]:
    """Return the rows that these lines take in a terminal of this width."""
    rows = []
    for line in lines:
        rows += wrap_line(line, width).split("\n")
    return rows


def short_failure(result: Result, width: int, height: int) -> list[str]:
    """Describe a failed test in `height` rows. Its name and its first sentence are always whole, even if longer."""
    failure = result.shown.beside_board()
    details = failure.details
    headline = INDENT + click.style(failure.headline, bold=True)
    cause_rows = rows_of([f"{INDENT}{result.number} {result.name}", headline], width)
    key_rows = []
    if result.written and failure.run:
        key_rows = rows_of([INDENT + tr("Press o to watch this run.")], width)

    free_rows = height - len(cause_rows) - len(key_rows)
    detail_rows = rows_of([INDENT + line for line in details], width)
    if free_rows <= 0:
        detail_rows = []
    elif len(detail_rows) > free_rows:
        detail_rows = shortened_details(details, width, free_rows)
    return [*cause_rows, *detail_rows, *key_rows]


def shortened_pass(lines: list[str], width: int, height: int) -> list[str]:
    """Cut the result of a passed exercise down to `height` rows. Its first row, with the verdict, always stays."""
    rows = rows_of([line for line in lines if line], width)
    if len(rows) <= height:
        return [*rows, ""][:height]
    return [*rows[: max(height - 1, 1)], omission_row()]


def omission_row() -> str:
    return click.style(INDENT + tr("... 'consensus-lab grade' shows the rest."), dim=True)


def shortened_details(details: list[str], width: int, height: int) -> list[str]:
    """Cut the details of a failure down to `height` rows, one of which says that something is missing.

    A plain text loses its end. A run of numbered steps loses its first steps instead, because its last steps and the
    states after them show what went wrong.
    """
    omission = omission_row()
    lines = [INDENT + line for line in details]
    end_of_steps = 0
    for index, line in enumerate(details):
        if _step_number(line):
            end_of_steps = index + 1
    step_lines = lines[:end_of_steps]
    rows_after_steps = rows_of(lines[end_of_steps:], width)
    if not step_lines:
        return [*rows_after_steps[: height - 1], omission]

    step_rows = rows_of(step_lines, width)
    while len(step_lines) > 1 and len(step_rows) + len(rows_after_steps) >= height:
        first_line = step_lines.pop(0)
        rows_of_first_line = len(rows_of([first_line], width))
        del step_rows[:rows_of_first_line]
    return [omission, *step_rows, *rows_after_steps][:height]
