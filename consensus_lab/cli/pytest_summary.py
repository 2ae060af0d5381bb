"""Ends a plain run of pytest with the points, one failure, and what to do next.

The last screen belongs to the failure. Of the table of points, only the total must stay in sight.

pytest still gets the whole message of every failure, so its reports and an editor's test panel have them all. We only
keep the lessons' tests out of its two lists in the terminal, unless the user has asked for those.
"""

import math
import os
import re
import shutil
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import click
import pytest

from consensus_lab.cli import is_terminal, with_plainer_signs
from consensus_lab.cli.grade_report import indented, rows_of, skipped_lines
from consensus_lab.cli.next_failure import ShownFailure, failure_to_show, lines_after_a_pass
from consensus_lab.cli.other_copies import OtherCopies
from consensus_lab.cli.points_table import PointsTable
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.unit_progress import main_exercises, untouched_further
from consensus_lab.course.work.written import is_blank
from consensus_lab.grading.grade import LESSON_TESTS
from consensus_lab.grading.pytest_plugin.plain_run import PlainRun, TestedLesson
from consensus_lab.grading.reports import lending, without_repeats
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_commands import program_to_type, runnable

SCREEN_ROWS = 30
"""The height that we assume if the window's is unknown."""
ROWS_OF_OTHERS = 2
"""pytest's last line, and the shell's prompt."""
ASKS_FOR_FAILURES = re.compile(r"--tb|--report-chars|-[lqsvx]*r")
"""Matches the beginning of an argument with which a user chooses how pytest shows failures."""
HALVED = "Points are halved while an essential test fails: {exercises}"
ELSEWHERE = "Your answers are not in {here}, but in {there}. To grade them, run:"


class PlainRunSummary:
    """The hooks that print the end of a `PlainRun`, and store its verdicts as `grade` does."""

    def __init__(self, run: PlainRun, config: pytest.Config) -> None:
        self._run = run
        self._config = config
        self._shows_everything = _wants_every_failure(config)
        self._last_lines: list[str] = []  # They follow pytest's own last line.
        self._other_copies: dict[Path, OtherCopies] = {}  # by the file of tests
        if not self._shows_everything:
            config.option.no_header = True  # the versions of Python and of the plugins

    @property
    def _lessons(self) -> list[TestedLesson]:
        return [tested for tested in self._run.lessons.values() if tested.tests]

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Tell the run what only the course knows: which exercises to skip, and which are answered in another file."""
        judges_everything = self._config.getoption("strict", False)
        for path, tested in self._run.lessons.items():
            if tested.book is None:
                continue
            self._other_copies[path] = OtherCopies(tested.book)
            tested.instead_of_unwritten = self._other_copies[path].sentence_on
            if not judges_everything:
                tested.main = main_exercises(tested.book.lesson)
                named = self._run.exercises_named_in(path, tested.book.lesson, session)
                tested.untouched = untouched_further(tested.book) - named

    def pytest_sessionfinish(self) -> None:
        """Store what has passed and where, so that `learn list` and `learn pack` count it."""
        for tested in self._run.lessons.values():
            if tested.book is None or self._config.option.collectonly:
                continue
            folders = Folders.of_user()
            report = tested.on_whole_exercises()
            if report is None or not report.results or is_blank(tested.book):
                folders.known.note_grading(tested.book)  # A few of an exercise's tests may have given it points.
                continue
            error = folders.remember_grading(tested.book, report)
            if error:
                self._run.notes.append(tr("Your progress was not saved: {not_kept}", not_kept=error))

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter, exitstatus: int) -> Iterator[None]:
        """pytest prints its lists at the `yield`, and our part follows them."""
        graded = [report for tested in self._lessons for report in tested.outcomes.values()]
        with _left_out_of_lists(terminalreporter, [] if self._shows_everything else graded):
            yield
        if self._config.option.collectonly:
            return
        table = self._table()
        below_table = self._notes()
        was_interrupted = exitstatus == pytest.ExitCode.INTERRUPTED  # Then the points of later tests are unknown.
        if self._lessons and not was_interrupted:
            title = tr("points")
            extra_columns = columns(title) - len(title)  # pytest takes a Chinese character for one column.
            terminalreporter.write_sep("=", title, fullwidth=self._width - extra_columns)
            self._print(table.rows(self._width))
            below_table.insert(0, table.total())
        self._print(self._rows(below_table))

        # A blank file has no next rule to write if the student's answers are elsewhere.
        failed = failure_to_show(tested for tested in self._lessons if not self._work_instead_of(tested.book))
        on_other_files = self._lines_on_other_files()
        if failed is None:
            advice = self._advice_after_a_pass(terminalreporter)
        elif self._shows_everything:
            advice = [*failed.progress_lines(), *failed.way_to_see()]
        elif failed.is_only_an_offer:
            advice = failed.advice(is_abridged=False)
        else:
            advice = self._print_failure(failed, other_rows=self._height([*below_table, *on_other_files]))
        self._last_lines = [*advice, *on_other_files]

    def _print_failure(self, failed: ShownFailure, other_rows: int) -> list[str]:
        """Print as much of a failure as the window has room for, and return the advice that is to follow it."""
        heading = failed.heading(self._width, names_lesson=len(self._lessons) > 1)
        window_rows = shutil.get_terminal_size(fallback=(self._width, SCREEN_ROWS)).lines
        room = window_rows - ROWS_OF_OTHERS - other_rows - self._height(heading)
        advice = failed.advice(is_abridged=False)
        if not failed.fits(self._width, room - self._height(advice)):
            advice = failed.advice(is_abridged=True)
        room -= self._height(advice)
        details = failed.details(self._width, room)
        gap = [""] if len(details) < room else []
        self._print([*gap, *heading, *details])
        return advice

    def pytest_unconfigure(self) -> None:
        """What to do next stands directly above the prompt."""
        if self._last_lines:
            self._print(self._rows(self._last_lines))

    # -- the points ----------------------------------------------------------------------------------------------------

    def _table(self) -> PointsTable:
        lessons = self._run.lessons.items()
        by_folder = {str(relative_to_cwd(path.parent)): tested for path, tested in lessons if tested.tests}
        return PointsTable(by_folder, self._run.ledger.earned)

    def _notes(self) -> list[str]:
        """Why points are missing or uncertain."""
        notes = [*self._run.ledger.left_out, *self._run.notes]
        for report in (tested.report for tested in self._lessons if tested.report):
            notes += [result.message for result in report.results if result.status == "absent"]
            for result in report.results:
                if result.status == "pass" and result.message and result.earned < result.points:
                    notes.append(f"{result.number} {result.name}: {result.message}")
            notes += [*lending(report), *report.warnings]
            if self._shows_everything:  # These sentences name tests, so they need the whole list.
                notes += report.halved
            elif report.halved_exercises:
                notes.append(tr(HALVED, exercises=tr(", ").join(report.halved_exercises)))
        return list(without_repeats(notes))

    # -- what to do next -----------------------------------------------------------------------------------------------

    def _advice_after_a_pass(self, reporter: pytest.TerminalReporter) -> list[str]:
        has_other_trouble = reporter.stats.get("failed") or reporter.stats.get("error")
        if has_other_trouble:
            return []
        if len(self._lessons) != 1:
            return skipped_lines([tested.report for tested in self._lessons if tested.report])
        tested = self._lessons[0]
        report = tested.on_whole_exercises()
        if tested.book is None or report is None or not report.passed:
            return []
        return lines_after_a_pass(tested.book, report)

    def _lines_on_other_files(self) -> list[str]:
        """Say so if the student has other answers than those that were graded."""
        lines = []
        blanks = []
        found = []
        for path, tested in self._run.lessons.items():
            book = tested.book
            if book is None or not tested.tests:
                continue
            work = self._work_instead_of(book)
            if work is not None:
                blanks.append(book)
                found.append(work)
            elif lacking := self._other_copies[path].lines({test["exercise"] for test in tested.tests}):
                lines += lacking
            elif choice := Folders.of_user().notice_of_choice(book):
                lines.append(choice)
        if found:
            lines.append(tr(ELSEWHERE, here=_folders_of(blanks), there=_folders_of(found)))
            lines += indented(_commands_that_grade(found))
        return lines

    def _work_instead_of(self, book: Workbook | None) -> Workbook | None:
        """The student's answers to a lesson, if pytest was given a blank file."""
        if book is None or not is_blank(book):
            return None
        work = Folders.of_user().find_to_grade(book.lesson)
        return None if work is None or is_blank(work) else work

    # -- printing ------------------------------------------------------------------------------------------------------

    @property
    def _width(self) -> int:
        return self._config.get_terminal_writer().fullwidth

    def _rows(self, lines: list[str]) -> list[str]:
        """Wrap lines between their words. A line with a command stays whole, and so does any line for a pipe."""
        if not is_terminal(sys.stdout):
            return "\n".join(lines).splitlines()
        rows = []
        for line in "\n".join(lines).splitlines():
            is_pytest_command = line.lstrip().startswith(f"{program_to_type('pytest')} ")
            rows += [line] if is_pytest_command else rows_of([line], self._width)
        return rows

    def _height(self, lines: list[str]) -> int:
        """The number of rows on the screen, which wraps a long command."""
        widths = [columns(click.unstyle(runnable(row))) for row in self._rows(lines)]
        return sum(max(1, math.ceil(width / self._width)) for width in widths)

    def _print(self, rows: Iterable[str]) -> None:
        writer = self._config.get_terminal_writer()
        # For a row that a pipe on Windows cannot encode, pytest would print escapes.
        encoding = getattr(sys.stdout, "encoding", None) or "utf-8"
        for row in (with_plainer_signs(runnable(row), encoding) for row in rows):
            writer.line(row if writer.hasmarkup else click.unstyle(row))


def _wants_every_failure(config: pytest.Config) -> bool:
    """Whether the user has asked for pytest's own lists, or nobody is at a terminal to run it again."""
    arguments = [*config.invocation_params.args, *os.environ.get("PYTEST_ADDOPTS", "").split()]
    if os.environ.get("CI") or any(ASKS_FOR_FAILURES.match(str(argument)) for argument in arguments):
        return True
    # A file of settings may ask for them, too. But the course's own pyproject.toml has -ra, and "fE" is the default.
    has_other_list = config.getoption("reportchars", "fE") not in ("fE", "a")
    return bool(config.getoption("verbose", 0) > 0 or config.getoption("tbstyle", "auto") != "auto" or has_other_list)


@contextmanager
def _left_out_of_lists(reporter: pytest.TerminalReporter, reports: Sequence[pytest.TestReport]) -> Iterator[None]:
    """Hide these results while pytest prints its lists. They are back when it counts them for its last line."""
    hidden = set(map(id, reports))
    complete = {outcome: each for outcome, each in reporter.stats.items() if outcome in ("failed", "skipped")}
    for outcome, its_reports in complete.items():
        reporter.stats[outcome] = [report for report in its_reports if id(report) not in hidden]
    try:
        yield
    finally:
        reporter.stats.update(complete)


def _folders_of(books: Sequence[Workbook]) -> str:
    return tr(", ").join(str(book.exercise.parent) for book in books)


def _commands_that_grade(books: Sequence[Workbook]) -> list[str]:
    if all(book.exercise.with_name(LESSON_TESTS).is_file() for book in books):
        return [" ".join([program_to_type("pytest"), *(book.typed for book in books)])]
    return [f"consensus-lab grade {book.typed}" for book in books]
