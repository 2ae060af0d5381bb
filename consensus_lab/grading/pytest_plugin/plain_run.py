"""Gives plain `pytest` in a student's folder the verdict of `consensus-lab grade`, by letting `grade` run the tests.

The test_exercise.py in a student's folder is a copy, which may be old or edited, so the lesson's original tests are
collected in its place. `grade` runs the selected ones in another process, with its usual limits and hash seed, and
their results are reported here. A project's are reported as they come, and pytest may stop at any of them.
A test that exists only in the copy runs in this process, and earns no points.

The failures of further exercises that the student has not touched are reported as skipped, unless pytest has --strict.

A debugger cannot follow into another process. So under a debugger all tests run here, and the summary says so.
"""

import gc
import re
from collections import defaultdict
from collections.abc import Callable, Generator, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby
from pathlib import Path
from types import ModuleType
from typing import Any, cast

import pytest

from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.findings import NotJudged, is_requirement
from consensus_lab.grading.grade import LESSON_TESTS, GraderFailed, why_not_started
from consensus_lab.grading.lessons import Lesson, lesson_of
from consensus_lab.grading.originals import is_only_reworded
from consensus_lab.grading.pytest_plugin.background_grading import BackgroundGrading
from consensus_lab.grading.pytest_plugin.early_process import is_in_debugger, take_early_process
from consensus_lab.grading.pytest_plugin.items import exercise_of, line_number, why_left_out
from consensus_lab.grading.pytest_plugin.ledger import Ledger, ReportWrapper
from consensus_lab.grading.pytest_plugin.selection import named_exercises, with_exact_names
from consensus_lab.grading.pytest_plugin.submission import exercise_beside
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.runner.events import CollectedTest
from consensus_lab.grading.runner.imports import import_from_source
from consensus_lab.grading.runner.later_release import missing_import
from consensus_lab.grading.runner.launcher import EarlyProcess
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_commands import runnable
from consensus_lab.user_code.user_files import read_text
from consensus_lab.user_code.user_modules import load_module

DIFFERS = (
    "Your test_exercise.py is older than the lesson's, or has been changed. The points come from the lesson's own "
    "tests, as with 'consensus-lab grade'. To run a test that you have changed, rename it."
)
OLD_IMPORT = (
    "{file} imports {name}, which this release lacks. That matters only if you have added tests of your own there, "
    "because they don't run until you correct the import."
)
NOT_IN_THE_LESSON = (
    "Some tests with points failed, but they are not the lesson's own and do not count. Add -rx to see why."
)
IN_THIS_PROCESS = "These tests ran in pytest's own process, so 'consensus-lab grade' may give a different score."
UNTOUCHED = "a further exercise that you have not begun"
STOPPED = "pytest stopped at a failure, so the points for later tests are missing here."
DEBUGS = re.compile(r"^[^#\n]*\b(breakpoint|set_trace)\(", re.MULTILINE)
"""Matches a call of `breakpoint` or `set_trace` that is not commented out."""


@dataclass
class TestedLesson:
    """What a plain run knows about one test_exercise.py. The ids of its tests are those of the grader."""

    book: Workbook | None = None  # None if `grade` refuses the student's file
    uses_grader: bool = False  # Otherwise the tests run in pytest's own process, and there is no report.
    offered: dict[str, str] = field(default_factory=dict)  # the exercise of each test that could have been selected
    tests: list[CollectedTest] = field(default_factory=list)  # the selected tests that earn points
    early: EarlyProcess | None = None  # a process that is getting ready for these tests
    grading: BackgroundGrading | None = None
    report: Report | None = None  # the newest report of that grading
    outcomes: dict[str, pytest.TestReport] = field(default_factory=dict)  # what pytest was told of each test
    # The plugin that prints the summary knows the course and the student's other files, so it sets these three.
    untouched: frozenset[str] = frozenset()  # the further exercises to skip
    main: frozenset[str] = frozenset()  # the exercises of the main steps
    instead_of_unwritten: Callable[[str], str] = lambda exercise: ""  # says where else an exercise is answered

    def take(self, report: Report) -> None:
        """Keep the grader's newest report."""
        results = []
        for result in report.results:
            elsewhere = "" if result.written else self.instead_of_unwritten(result.exercise)
            results.append(replace(result, message=elsewhere, parts=None) if elsewhere else result)
        self.report = replace(report, results=tuple(results)).skipping(self.untouched, self.main)

    def result_of(self, item: pytest.Item) -> Result | None:
        results = self.report.results if self.report else ()
        return next((result for result in results if result.id == _id_in_grader(item)), None)

    def on_whole_exercises(self) -> Report | None:
        """The report without the exercises of which only some tests were selected, since those prove no pass."""
        if self.report is None:
            return None
        graded = {result.id for result in self.report.results}
        partly_graded = {exercise for test, exercise in self.offered.items() if test not in graded}
        results = tuple(result for result in self.report.results if result.exercise not in partly_graded)
        return replace(self.report, results=results)


class PlainRun:
    """The hooks of a plain run of pytest, which may cover several folders. The `ledger` adds up the points."""

    def __init__(self, ledger: Ledger) -> None:
        self.ledger = ledger
        # The keys of these two dictionaries are the paths of the student's copies of test_exercise.py.
        self.lessons: defaultdict[Path, TestedLesson] = defaultdict(TestedLesson)
        self._changed_copies: dict[Path, str] = {}  # the module name of each copy that differs from the original
        self.notes: list[str] = []  # sentences for the summary at the end
        self._is_conclusive = True

    # -- collecting --------------------------------------------------------------------------------------------------

    def pytest_pycollect_makemodule(self, module_path: Path, parent: pytest.Collector) -> pytest.Module | None:
        """Collect the lesson's own tests in place of a student's copy. With None, pytest collects a file as usual."""
        if module_path.name != LESSON_TESTS:
            return None
        exercise = exercise_beside(module_path, parent.config)
        try:
            book = Workbook(lesson_of(exercise), relative_to_cwd(exercise))
        except BadInput as error:  # `grade` refuses this file
            if not exercise.exists():
                raise parent.CollectError(str(error)) from None
            self.notes += [str(error), tr(IN_THIS_PROCESS)]
            return None
        if notice := book.update_notice:
            self.notes.append(notice)
        is_debugged = _is_debugged(parent.config, exercise)
        if is_debugged:
            self.notes.append(tr(IN_THIS_PROCESS))
        early = None if is_debugged else take_early_process()
        if early is not None:
            early.expect(book.lesson.folder.absolute() / LESSON_TESTS)
        self.lessons[module_path] = TestedLesson(book, uses_grader=not is_debugged, early=early)
        module: pytest.Module = pytest.Module.from_parent(parent, path=module_path)
        is_students_copy = (book.lesson.folder / LESSON_TESTS).resolve() != module_path.resolve()
        if not is_students_copy:
            import_from_source(str(book.lesson.folder))  # for the modules beside the tests
        module.obj = self._tests_to_collect(module, book)
        return module

    def _tests_to_collect(self, copy: pytest.Module, book: Workbook) -> ModuleType:
        """The module to collect for a student's copy: the lesson's tests, plus any that only the copy has."""
        try:
            lesson_tests = load_module(book.lesson.folder / LESSON_TESTS)
        except BadInput as error:
            self._note_inconclusive(why_not_started(book.lesson, str(error)))
            return ModuleType(LESSON_TESTS)
        text = read_text(copy.path, "replace")
        original = book.lesson.read(LESSON_TESTS)
        if text.splitlines() == original.splitlines() or is_only_reworded(text, original):
            return lesson_tests
        self.notes.append(tr(DIFFERS))
        module_or_error = _import_tests(copy)
        if isinstance(module_or_error, str):
            file = relative_to_cwd(copy.path)
            missing = missing_import(module_or_error)
            self.notes.append(tr(OLD_IMPORT, file=file, name=missing) if missing else f"{file}: {module_or_error}")
            return lesson_tests
        self._changed_copies[copy.path] = module_or_error.__name__
        return _merged_tests(lesson_tests, module_or_error)

    @pytest.hookimpl(wrapper=True)
    def pytest_pycollect_makeitem(self) -> Generator[None, Any, Any]:
        """Note each test of a lesson, before an argument or an option such as --lf can leave it out."""
        made = yield
        for item in made if isinstance(made, list) else [made]:
            if isinstance(item, pytest.Item) and item.path.name == LESSON_TESTS:
                earns_points = item.get_closest_marker("points") and not self._is_only_in_copy(item)
                if earns_points and not why_left_out(item):
                    self.lessons[item.path].offered[_id_in_grader(item)] = exercise_of(item)
        return made

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> Iterator[None]:
        """Select and reorder the tests. The sorts are stable, so tests of the same kind keep their order."""
        with with_exact_names(config, [item for item in items if item.path in self.lessons]):
            yield
        # In each class, the property-based tests come first, because their failures have the clearest messages.
        reordered: list[pytest.Item] = []
        for _, tests_of_class in groupby(items, key=lambda item: item.parent):
            reordered += sorted(tests_of_class, key=is_requirement, reverse=True)
        # The tests that `grade` runs go to the front. They bypass pytest's setup and teardown, so the fixtures of an
        # ordinary test just before them would not be torn down properly.
        items[:] = sorted(reordered, key=self._counts_for_lesson, reverse=True)

    def pytest_collection_finish(self) -> None:
        """What has been imported is no garbage. pytest and Python would search it several times at their end."""
        gc.freeze()

    def exercises_named_in(self, path: Path, lesson: Lesson, session: pytest.Session) -> set[str]:
        """The exercises of one file of tests that the user has asked for by name."""
        selected = [item for item in session.items if item.path == path and self._counts_for_lesson(item)]
        is_whole_lesson = {exercise.name for exercise in lesson.exercises} <= set(map(exercise_of, selected))
        return named_exercises(session.config, selected, is_whole_lesson=is_whole_lesson)

    def _counts_for_lesson(self, item: pytest.Item) -> bool:
        """Whether this test is worth points and is one of the lesson's originals, and not one that a student added."""
        is_counted = item.path.name == LESSON_TESTS and item.nodeid in self.ledger.graded_tests
        return is_counted and not self._is_only_in_copy(item)

    def _is_only_in_copy(self, item: pytest.Item) -> bool:
        """Whether this test is defined only in the student's copy of test_exercise.py."""
        module_of_copy = self._changed_copies.get(item.path)  # the name of its module, or None if the copy is unchanged
        return isinstance(item, pytest.Function) and item.function.__module__ == module_of_copy

    def _is_run_by_grader(self, item: pytest.Item) -> bool:
        """Whether `grade` runs this test in another process."""
        return self._counts_for_lesson(item) and self.lessons[item.path].uses_grader

    # -- running -----------------------------------------------------------------------------------------------------

    def pytest_runtest_protocol(self, item: pytest.Item) -> bool | None:
        """Report the result that `grade` has found for a test, as if pytest had run it. With None, pytest runs it."""
        if not self._is_run_by_grader(item):
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        tested = self.lessons[item.path]
        if tested.grading is None:  # At the first test of a file, the grading of all its selected tests begins.
            tested.grading = self._begin_grading(item.path, item.session)
        tested.take(self._report_with(item, tested.grading))
        keywords: dict[str, Any] = dict.fromkeys(item.keywords, 1)
        for phase in ("setup", "call", "teardown"):
            test_report = pytest.TestReport(
                item.nodeid, item.location, keywords, outcome="passed", longrepr=None, when=phase
            )
            if phase == "call":
                self._copy_result(test_report, item)
                tested.outcomes[_id_in_grader(item)] = test_report
            item.ihook.pytest_runtest_logreport(report=test_report)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True  # This tells pytest that the test has been dealt with.

    def _begin_grading(self, path: Path, session: pytest.Session) -> BackgroundGrading:
        tested = self.lessons[path]
        assert tested.book is not None
        items = [item for item in session.items if item.path == path and self._is_run_by_grader(item)]
        tests = [self.ledger.graded_tests[item.nodeid] | {"id": _id_in_grader(item)} for item in items]
        grading = BackgroundGrading(tested.book, tests, tested.early)
        session.config.add_cleanup(grading.end)  # in case pytest doesn't get to the end of its session
        return grading

    def _report_with(self, item: pytest.Item, grading: BackgroundGrading) -> Report:
        """Wait for a report that has the result of this test. It is empty if the grader could not be started."""
        try:
            return grading.report_with(_id_in_grader(item))
        except BadInput as error:
            pytest.exit(str(error), ExitCode.BAD_INPUT)
        except GraderFailed as error:
            self._note_inconclusive(str(error))
            return Report(lesson="", submission="", results=())

    def _copy_result(self, test_report: pytest.TestReport, item: pytest.Item) -> None:
        """Copy the result of a test from the grader's report into pytest's `test_report`, which begins as passed."""
        tested = self.lessons[item.path]
        result = tested.result_of(item)
        if result is None:
            _mark_skipped(test_report, item, tr("not judged"))
            return
        if result.status == "unjudged":
            self._note_inconclusive(result.message)
        assert tested.grading is not None
        assert tested.report is not None
        if result.status == "fail" and result.exercise in tested.report.skipped:
            _mark_skipped(test_report, item, tr(UNTOUCHED))
        elif _fails_the_grading(result, tested.report, tested.grading.tests):
            test_report.outcome = "failed"
            test_report.longrepr = runnable(result.message)
        elif result.status != "pass":
            _mark_skipped(test_report, item, result.message)
        test_report.duration = result.duration
        test_report.user_properties = [("earned", result.earned)]
        if result.printed:
            test_report.sections = [("Captured stdout call", result.printed)]

    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """In pytest's own process, an untouched exercise is not run, because a debugger would stop at its failure."""
        if self._counts_for_lesson(item) and exercise_of(item) in self.lessons[item.path].untouched:
            pytest.skip(tr(UNTOUCHED))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> ReportWrapper:
        """Adjust the result of a test that has run in pytest's own process."""
        report = yield
        if call.excinfo is None:
            return report
        if call.excinfo.errisinstance(NotJudged):
            self._note_inconclusive(str(call.excinfo.value))
        elif report.failed and self._is_only_in_copy(item) and item.get_closest_marker("points"):
            # The lesson may have dropped this test because it was wrong, so its failure is reported as expected.
            report.outcome = "skipped"
            report.wasxfail = str(call.excinfo.value).partition("\n")[0]
            self.notes.append(tr(NOT_IN_THE_LESSON))
        return report

    def _note_inconclusive(self, reason: str) -> None:
        """Make the whole run end with the exit code INCONCLUSIVE, and add the reason to the summary."""
        self.notes.append(reason)
        self._is_conclusive = False

    # -- the end -----------------------------------------------------------------------------------------------------

    @pytest.hookimpl(tryfirst=True)
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """End the gradings, sort the selected tests that count by their lessons, and set the exit code."""
        for tested in self.lessons.values():
            _end_grading(tested)
        for item in getattr(session, "items", ()):  # The attribute may be missing if pytest stops early.
            if self._counts_for_lesson(item):
                self.lessons[item.path].tests.append(self.ledger.graded_tests[item.nodeid])
                self._revise_result(item)
        is_all_left_out = self.ledger.left_out and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED
        if not self._is_conclusive or is_all_left_out:
            session.exitstatus = ExitCode.INCONCLUSIVE
        if session.shouldfail:
            self.notes.append(tr(STOPPED))

    def _revise_result(self, item: pytest.Item) -> None:
        """A later test of a project can halve or cancel the points of one that pytest has already printed."""
        tested = self.lessons[item.path]
        test_report = tested.outcomes.get(_id_in_grader(item))
        result = tested.result_of(item)
        if test_report is not None and result is not None:
            self._copy_result(test_report, item)
            self.ledger.earned[item.nodeid] = result.earned


def _end_grading(tested: TestedLesson) -> None:
    """If pytest has stopped in a project, how far the later stages have come is a matter of chance. Forget them."""
    if tested.grading is None:
        return
    tested.grading.end()
    if tested.report is not None and tested.book is not None and tested.book.lesson.is_project:
        reached = {result.exercise for result in tested.report.results if result.id in tested.outcomes}
        results = tuple(result for result in tested.report.results if result.exercise in reached)
        tested.report = replace(tested.report, results=results)


def _import_tests(tests: pytest.Module) -> ModuleType | str:
    """Import a file of tests. Returns the module, or a description of the error that ended the import."""
    try:
        return cast(ModuleType, tests.obj)  # Reading this property makes pytest import the file.
    except Exception as error:
        cause = error.__cause__ or error
        return f"{type(cause).__name__}: {cause}"


def _merged_tests(lesson_tests: ModuleType, student_tests: ModuleType) -> ModuleType:
    """A module with all the lesson's tests, and with those of the student's that have other names."""
    merged = ModuleType(lesson_tests.__name__)
    vars(merged).update(vars(student_tests))
    vars(merged).update(vars(lesson_tests))
    for name, lesson_class in vars(lesson_tests).items():
        student_class = vars(student_tests).get(name)
        if name.startswith("Test") and isinstance(lesson_class, type) and isinstance(student_class, type):
            # Both files have this class, so the student's additional methods go into a subclass of the lesson's.
            additions = {key: member for key, member in vars(student_class).items() if not hasattr(lesson_class, key)}
            additions["__doc__"] = lesson_class.__doc__
            setattr(merged, name, type(name, (lesson_class,), additions))
    return merged


def _fails_the_grading(result: Result, report: Report, selected: Sequence[CollectedTest]) -> bool:
    """Whether this result makes `grade` fail. A project's optional test does so only if no required test was run."""
    if result.status in ("pass", "absent", "unjudged"):
        return False
    ran_only_optional_stages = all(test["extra"] for test in selected)
    return not result.is_optional or result.exercise in report.main or ran_only_optional_stages


def _mark_skipped(test_report: pytest.TestReport, item: pytest.Item, reason: str) -> None:
    test_report.outcome = "skipped"
    test_report.longrepr = (str(item.path), line_number(item), reason)


def _id_in_grader(item: pytest.Item) -> str:
    """The test's id without its folder, as the grader's process has it: ``test_exercise.py::TestVoter::test_yes``."""
    return f"{LESSON_TESTS}::{item.nodeid.partition('::')[2]}"


def _is_debugged(config: pytest.Config, exercise: Path) -> bool:
    """Whether the student wants to stop in a debugger, or to see at once what the code prints (``pytest -s``)."""
    asks_for_pdb = config.getoption("usepdb", False) or config.getoption("trace", False)
    has_breakpoint = DEBUGS.search(read_text(exercise, "replace"))
    shows_output = config.getoption("capture", None) == "no"
    return bool(asks_for_pdb or is_in_debugger() or has_breakpoint or shows_output)
