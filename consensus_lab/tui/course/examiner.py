"""Runs the tests of one exercise, which give a step's only verdict, and sets their report for the screen."""

import os
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.comparison import draw_cause_first
from consensus_lab.course.work.folders import Folders
from consensus_lab.grading.grade import LESSON_TESTS, GraderFailed, grade
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.runner.child_process import Running
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.course.prose import verbatim

MOST_PRINTED = 20
"""The number of lines that are shown of what a rule has printed in a test that passed."""


@dataclass(frozen=True)
class ExerciseResult:
    """What the tests say of one exercise."""

    exercise: str
    report: Report | None = None
    trouble: str = ""  # why there is no report

    @property
    def results(self) -> tuple[Result, ...]:
        return self.report.exercises.get(self.exercise, ()) if self.report else ()

    @property
    def has_passed(self) -> bool:
        return self.report is not None and self.exercise in self.report.passed

    @property
    def failure(self) -> Result | None:
        """The first test that the learner's code has failed."""
        return next((result for result in self.results if result.status in ("fail", "error")), None)

    @property
    def printed(self) -> str:
        """What the rule has printed in the first passed test with any output. A failure's message has its own."""
        return next((result.printed for result in self.results if result.printed.strip()), "")

    @property
    def warnings(self) -> tuple[str, ...]:
        """Such as that the tests ran without a failing import."""
        return self.report.warnings if self.report else ()

    @property
    def headline(self) -> Span:
        if self.has_passed:
            return Span(tr("✓ Your rule passes all of its tests."), "green", bold=True)
        if self.failure is not None:
            return Span(tr("✗ Your rule fails a test."), "red", bold=True)
        return Span(tr("? The tests could not judge your rule. Try again."), "amber", bold=True)

    def store_in(self, book: Workbook, folders: Folders) -> str:
        """Remember this verdict as `grade` would. Returns a sentence if that fails."""
        error = folders.remember_grading(book, self.report) if self.report else ""
        return tr("Your progress was not saved: {not_stored}", not_stored=error) if error else ""


class Examiner:
    """Keeps a process warm while the learner types, so that the tests start at once."""

    def __init__(self, lesson: Lesson) -> None:
        self._resources = ExitStack()
        self._warm_start = self._resources.enter_context(warm_start(lesson.folder / LESSON_TESTS, 1))
        self._is_closed = False

    def judge(self, book: Workbook, exercise: str) -> ExerciseResult:
        """Run the tests of an exercise. This waits for them, so call it in a thread."""
        try:
            return ExerciseResult(exercise, grade(book, only=exercise, briefly=True, start=self._start).own_work())
        except Exception as error:  # Whatever has stopped the grader, the screen must not wait for it forever.
            return ExerciseResult(exercise, trouble=str(error) or type(error).__name__)

    def _start(self, command: list[str], output: Path) -> AbstractContextManager[Running]:
        if self._is_closed:  # The grader would replace the process that `close` has ended.
            raise GraderFailed
        return self._warm_start(command, output)

    def close(self) -> None:
        self._is_closed = True
        self._resources.close()


class ResultPanel(NamedTuple):
    """A report as the screen shows it."""

    sheet: Sheet
    rows_of_cause: int = 0  # These first rows of a failure have its sentence, its inputs and the lines that ran.


def result_panel(verdict: ExerciseResult, book: Workbook, width: int) -> ResultPanel:
    """The first failure with its picture, or else what the rule has printed and the passed tests."""
    sheet = Sheet()
    # A step's editor does not show the imports, and a misspelled one may be the cause of the failure.
    for warning in verdict.warnings:
        sheet.say(without_folder(warning, book), width, "amber")
    if verdict.failure is not None:
        cause, rest = _failure_sheets(verdict.failure, book, width)
        rows_of_cause = len(sheet.add(cause).lines)
        return ResultPanel(sheet.add(rest), rows_of_cause)
    sheet.say(verdict.trouble, width, "amber")
    if verdict.has_passed and verdict.printed:
        lines = verdict.printed.splitlines()
        sheet.say(tr("It printed:"), width, bold=True).add(verbatim("\n".join(lines[:MOST_PRINTED]), width))
        if len(lines) > MOST_PRINTED:
            sheet.say(tr("... {count} more lines", count=len(lines) - MOST_PRINTED), width, "grey")
        sheet.lines.append([])
    for result in verdict.results:
        if result.status == "pass":
            sheet.say(f"✓ {result.name}", width, "green")
        elif result.status != "skip":
            sheet.say(f"? {result.name}", width, "amber").say(result.message, width)
    for note in verdict.report.left_out if verdict.report else ():
        sheet.say(note, width, "amber")
    return ResultPanel(sheet)


def _failure_sheets(failure: Result, book: Workbook, width: int) -> tuple[Sheet, Sheet]:
    """The cause of a failure, and the rest of its report. The library's answer is left to its own panel."""
    parts = failure.shown.beside_board()
    picture = failure.picture
    if picture is not None:
        parts = parts._replace(case="")  # The picture says the same.
    if picture is not None and parts.account and (picture.is_whole_run or picture.path.lines):
        parts = parts._replace(setting="", account=())  # The picture tells the same run, and marks the mistake.
    cause = Sheet().say(without_folder(parts.headline, book), width, bold=True)
    details = "\n".join(line.removeprefix("  ") for line in parts.details)
    cause.add(verbatim(without_folder(details, book), width, "ink"))
    rest = Sheet()
    if picture is not None:
        for sheet, lines in zip((cause, rest), draw_cause_first(picture, width - 2), strict=True):
            sheet.lines += [[Span(" "), *line] for line in lines]
    if failure.status != "error":  # A file that cannot be loaded fails before any test.
        rest.say(tr("Test: {name}", name=failure.name), width, "grey")
    return cause, rest


def without_folder(text: str, book: Workbook) -> str:
    """Name the learner's file without its folder, which the screen shows anyway."""
    for path in (os.path.abspath(book.exercise), str(book.exercise)):
        text = text.replace(path, book.exercise.name)
    return text
