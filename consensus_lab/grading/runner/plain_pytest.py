"""Gives plain `pytest` in a student's folder the verdict of `consensus-lab grade`, by letting `grade` run the tests.

The folder's test_exercise.py is a copy, which may be old or edited, so the lesson's own tests are collected in its
place. Those that pytest selects are graded in another process, with the grader's limits and hash seed, and their
results are reported here. What only the copy has is run in this process, and earns no points.

A debugger must reach the student's code, so with one all tests run in this process, and the summary says so.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING, Any, cast

import pytest

from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.findings import NotJudged, promises_first
from consensus_lab.grading.grade import LESSON_TESTS, GraderFailed, grade, why_not_started
from consensus_lab.grading.lessons import lesson_of
from consensus_lab.grading.reports import Report, Result, lending
from consensus_lab.grading.runner.events import Events
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput, read_text
from consensus_lab.scenarios.user_modules import load_module

if TYPE_CHECKING:
    from consensus_lab.grading.pytest_plugin import Ledger

DIFFERS = (
    "Your test_exercise.py is older than the lesson's, or was changed. The points are those of the lesson's tests, as "
    "with 'consensus-lab grade'. To run a test that you have changed, give it another name."
)
NOT_IN_THE_LESSON = "Tests with points that are not the lesson's have failed, and do not count. 'pytest -rx' shows why."
IN_THIS_PROCESS = "These tests ran in pytest's own process, so 'consensus-lab grade' may give other points."
STOPPED = "pytest has stopped at a failure, so the points of later tests are missing here."
DEBUGS = re.compile(r"^[^#\n]*\b(breakpoint|set_trace)\(", re.MULTILINE)


class PlainRun:
    """One run of pytest, which may cover several folders. The `ledger` adds up the points."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger = ledger
        self._books: dict[Path, Workbook] = {}  # by the copy of the tests; only those that `grade` is to run
        self._copies: dict[Path, str] = {}  # the name of the module, if the copy differs from the lesson's tests
        self._reports: dict[Path, Report | None] = {}
        self._notes: list[str] = []
        self._is_judged = True

    # -- collecting --------------------------------------------------------------------------------------------------

    def pytest_pycollect_makemodule(self, module_path: Path, parent: pytest.Collector) -> pytest.Module | None:
        if module_path.name != LESSON_TESTS:
            return None
        exercise = Path(parent.config.getoption("lab_exercise", None) or module_path.with_name("exercise.py"))
        try:
            book = Workbook(lesson_of(exercise), _near(exercise))
        except BadInput as error:  # `grade` refuses this file
            if not exercise.exists():
                raise parent.CollectError(str(error)) from None
            self._notes += [str(error), tr(IN_THIS_PROCESS)]
            return None
        if _is_debugged(parent.config, exercise):
            self._notes.append(tr(IN_THIS_PROCESS))
        else:
            self._books[module_path] = book
        module: pytest.Module = pytest.Module.from_parent(parent, path=module_path)
        shipped = book.lesson.folder / LESSON_TESTS
        if shipped.resolve() != module_path.resolve():
            module.obj = self._in_place_of(module, book)
        elif isinstance(cause := _loaded(module), str):
            self._not_judged(why_not_started(book.lesson, Events(), cause))
            module.obj = ModuleType(LESSON_TESTS)
        return module

    def _in_place_of(self, copy: pytest.Module, book: Workbook) -> ModuleType:
        """The lesson's tests, and what the copy has besides."""
        try:
            tests = load_module(book.lesson.folder / LESSON_TESTS)
        except BadInput as error:
            self._not_judged(why_not_started(book.lesson, Events(), str(error)))
            return ModuleType(LESSON_TESTS)
        if read_text(copy.path, "replace").splitlines() == book.lesson.read(LESSON_TESTS).splitlines():
            return tests
        self._notes.append(tr(DIFFERS))
        if isinstance(own := _loaded(copy), str):
            self._notes.append(f"{_near(copy.path)}: {own}")
            return tests
        self._copies[copy.path] = own.__name__
        merged = ModuleType(tests.__name__)
        vars(merged).update(vars(own) | vars(tests))
        for name, group in vars(tests).items():
            if name.startswith("Test") and isinstance(group, type) and isinstance(vars(own).get(name), type):
                more = {key: part for key, part in vars(vars(own)[name]).items() if not hasattr(group, key)}
                setattr(merged, name, type(name, (group,), more | {"__doc__": group.__doc__}))
        return merged

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Iterator[None]:
        """The graded tests come first: pytest sets nothing up for them, so it could not tear down what went before."""
        yield
        items[:] = sorted(promises_first(items), key=lambda item: not self._is_graded(item))

    def _is_lessons(self, item: pytest.Item) -> bool:
        """Whether it is one of the tests that `grade` counts."""
        is_counted = item.path.name == LESSON_TESTS and item.nodeid in self._ledger.entries
        return is_counted and not self._is_only_in_copy(item)

    def _is_only_in_copy(self, item: pytest.Item) -> bool:
        return isinstance(item, pytest.Function) and item.function.__module__ == self._copies.get(item.path)

    def _is_graded(self, item: pytest.Item) -> bool:
        return item.path in self._books and self._is_lessons(item)

    # -- running -----------------------------------------------------------------------------------------------------

    def pytest_runtest_protocol(self, item: pytest.Item) -> bool | None:
        if not self._is_graded(item):
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        report = self._graded(item)
        result = next((each for each in report.results if each.id == _id_of(item)), None) if report else None
        for phase in ("setup", "call", "teardown"):
            found = pytest.TestReport(
                item.nodeid, item.location, dict.fromkeys(item.keywords, 1), "passed", None, phase
            )
            if phase == "call":
                _fill(found, item, result, report)
            item.ihook.pytest_runtest_logreport(report=found)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True

    def _graded(self, item: pytest.Item) -> Report | None:
        """The report on all selected tests of this one's folder. None if the grader could not be started."""
        if item.path not in self._reports:
            tests = [_id_of(each) for each in item.session.items if each.path == item.path and self._is_graded(each)]
            try:
                self._reports[item.path] = report = grade(self._books[item.path], selected=tests)
            except BadInput as error:
                pytest.exit(str(error), ExitCode.BAD_INPUT)
            except GraderFailed as error:
                self._reports[item.path] = None
                self._not_judged(str(error))
            else:
                self._notes += [result.message for result in report.results if result.status == "absent"]
                self._notes += [*lending(report), *report.warnings]
                self._not_judged(*(result.message for result in report.results if result.status == "unjudged"))
        return self._reports[item.path]

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> Any:
        """A test with points that only the copy has may be one that the lesson has dropped, because it was wrong."""
        report = yield
        if call.excinfo is not None and call.excinfo.errisinstance(NotJudged):
            self._not_judged(str(call.excinfo.value))
        elif call.excinfo and report.failed and self._is_only_in_copy(item) and item.get_closest_marker("points"):
            report.outcome, report.wasxfail = "skipped", str(call.excinfo.value).partition("\n")[0]
            self._notes.append(tr(NOT_IN_THE_LESSON))
        return report

    def _not_judged(self, *reasons: str) -> None:
        self._notes += reasons
        self._is_judged = self._is_judged and not reasons

    # -- the end -----------------------------------------------------------------------------------------------------

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        is_all_left_out = self._ledger.left_out and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED
        if not self._is_judged or is_all_left_out:
            session.exitstatus = ExitCode.INCONCLUSIVE
        if session.shouldfail:
            self._notes.append(tr(STOPPED))
        counted = filter(self._is_lessons, getattr(session, "items", ()))
        self._ledger.entries = {item.nodeid: self._ledger.entries[item.nodeid] for item in counted}

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        entries, earned = self._ledger.entries.values(), self._ledger.earned
        if entries:
            terminalreporter.section("points")
            for title in dict.fromkeys(entry["title"] for entry in entries):
                tests = [entry for entry in entries if entry["title"] == title]
                got, of = sum(earned.get(each["id"], 0.0) for each in tests), sum(each["points"] for each in tests)
                terminalreporter.write_line(f"{got:>4g} of {of:<4g} {title}")
            required = [entry for entry in entries if not entry["extra"]] or entries
            got, of = sum(earned.get(each["id"], 0.0) for each in required), sum(each["points"] for each in required)
            terminalreporter.write_line(tr("{earned:>4g} of {worth:<4g} in all", earned=got, worth=of))
        if again := [f"  {each}" for report in self._reports.values() if report for each in report.again.values()]:
            self._notes += [tr("Only this case again (--debug stops where it goes wrong):"), *again]
        for sentence in dict.fromkeys([*self._ledger.left_out, *self._notes]):
            terminalreporter.write_line(sentence)


def _loaded(tests: pytest.Module) -> ModuleType | str:
    """The module, or the error that has ended its import."""
    try:
        return cast(ModuleType, tests.obj)
    except Exception as error:
        return f"{type(error.__cause__ or error).__name__}: {error.__cause__ or error}"


def _fill(found: pytest.TestReport, item: pytest.Item, result: Result | None, report: Report | None) -> None:
    """Give pytest's report the result of a test. What does not make `grade` fail is skipped."""
    is_extra = result and report and result.extra and not all(each.extra for each in report.results)
    if result is None or result.status in ("absent", "unjudged") or (is_extra and result.status != "pass"):
        reason = result.message if result else tr("not judged")
        found.outcome, found.longrepr = "skipped", (str(item.path), (item.location[1] or 0) + 1, reason)
    elif result.status != "pass":
        found.outcome, found.longrepr = "failed", result.message
    if result is not None:
        found.duration, found.user_properties = result.duration, [("earned", result.earned)]
        found.sections = [("Captured stdout call", result.printed)] * bool(result.printed)


def _id_of(item: pytest.Item) -> str:
    """The id that the test has in the grader's process."""
    return f"{LESSON_TESTS}::{item.nodeid.partition('::')[2]}"


def _near(path: Path) -> Path:
    """As the student would type it, for messages."""
    with suppress(ValueError):
        return path.relative_to(Path.cwd())
    return path


def _is_debugged(config: pytest.Config, exercise: Path) -> bool:
    """Whether the student wants to stop in a rule, or to see at once what it prints."""
    is_asked = config.getoption("usepdb", False) or config.getoption("trace", False)
    is_traced = sys.gettrace() is not None or "pydevd" in sys.modules
    stops = DEBUGS.search(read_text(exercise, "replace"))
    return bool(is_asked or is_traced or stops or config.getoption("capture", None) == "no")
