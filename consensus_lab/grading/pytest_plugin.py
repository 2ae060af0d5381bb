"""The pytest plugin of the lessons. It provides points, the student's classes, time limits, and a log for the grader.

A lesson's conftest.py loads it for plain `pytest`, and `consensus-lab grade` loads it with ``-p``. It is not registered
as an entry point, so no other run of pytest ever meets it. It consists of three classes of hooks:

- `Ledger` limits each test and records its points, in both kinds of run.
- `LoggedRun` is added for `grade`. It writes the log from which `grading.grade` makes the report.
- `PlainRun` is added for plain pytest, and gives it the same verdict as `grade`.
"""

from __future__ import annotations

import gc
import math
import pdb
import re
import sys
import traceback
import zlib
from collections.abc import Callable, Generator, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from itertools import groupby
from pathlib import Path
from types import FrameType, FunctionType, ModuleType
from typing import Any, cast

import pytest

from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.credit.guard import Guard
from consensus_lab.grading.credit.signed_log import Orders, SignedLog, orders_for, take_orders
from consensus_lab.grading.findings import NotJudged, NotWritten, Refuted, headline, is_requirement, is_unsafe, title
from consensus_lab.grading.grade import LESSON_TESTS, GraderFailed, grade, why_not_started
from consensus_lab.grading.judged import notes, tally
from consensus_lab.grading.lessons import SOLUTIONS, WRONG, Lesson, lesson_of
from consensus_lab.grading.pictures.failures import picture_of
from consensus_lab.grading.pictures.files import store_picture
from consensus_lab.grading.predictions import Prediction
from consensus_lab.grading.projects.guards import GUARDS, guarding
from consensus_lab.grading.projects.used_files import handed_in_as, used_file
from consensus_lab.grading.promises import HYPOTHESIS
from consensus_lab.grading.promises.common_errors import missing_rule
from consensus_lab.grading.promises.missing_calls import add_advice
from consensus_lab.grading.reports import Report, Result, command_in, lending, without_repeats
from consensus_lab.grading.runner.child_process import TIME_IS_UP
from consensus_lab.grading.runner.control import suspect_error, typo_in
from consensus_lab.grading.runner.events import CollectedTest, Ending
from consensus_lab.grading.runner.imports import import_ahead, import_from_source
from consensus_lab.grading.runner.process_limits import Watchdog, limit_memory
from consensus_lab.grading.runner.system import has_server
from consensus_lab.grading.schedules import Adversary
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel import Process
from consensus_lab.language.catalogue import choose
from consensus_lab.language.command_lines import is_windows
from consensus_lab.language.line_breaks import summary_line
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.debugging import breakpoints
from consensus_lab.scenarios.time_limit import in_browser, processor_time, rule_limit, time_limit
from consensus_lab.scenarios.user_files import BadInput, read_text
from consensus_lab.scenarios.user_modules import line_of, load_module
from consensus_lab.sim.coverage import Coverage, watcher
from consensus_lab.sim.trace_files import Filing, filing

# The names under which two of the plugins are registered with pytest.
LEDGER = "consensus-lab-ledger"
LOGGED = "consensus-lab-logged-run"

LIMIT = 20.0  # seconds of CPU time for one test, unless its mark says otherwise; a right answer needs about one second
STAGE_LIMIT = 120.0  # the same for a project's tests, which normally end much earlier, after a fixed number of events
NO_SERVER = "Skipped at no cost in points: '{test}'. It needs a real server, which cannot run on this system."
NO_PROGRAM = "Skipped at no cost in points: '{test}'. It needs a program that is not installed."
OTHER_CASES = (
    "hypothesis {version} is installed, and may generate different cases than your teacher's grader does. To get the "
    "same grade: python -m pip install hypothesis=={pinned}"
)
LONGEST_ON_WINDOWS = 70  # characters of a trace's name: a whole path may have only 260 there
MOST_PRINTED = 2_000  # characters of what a test prints that are kept in the log: the last ones

ReportWrapper = Generator[None, pytest.TestReport, pytest.TestReport]
"""A hook that receives pytest's report on one phase of a test at its `yield`, and returns that report."""


# -- what a test is given ----------------------------------------------------------------------------------------------


@pytest.fixture
def exercise(request: pytest.FixtureRequest) -> Iterator[Submission]:
    """The classes of exercise.py: the one being graded, or the one beside the test."""
    path = exercise_beside(request.path, request.config)
    traces_folder = Path(request.config.getoption("lab_traces", None) or path.parent / ".consensus-lab")
    # While the test runs, these context variables tell a failure where to save its trace and what its test is called.
    filing_token = filing.set(Filing(traces_folder, trace_name(request.node)))
    title_token = title.set(describe_test(request.node)["name"])
    logged_run: LoggedRun | None = request.config.pluginmanager.get_plugin(LOGGED)  # None in a plain run of pytest
    try:
        # The orders are the grader's settings for this process, such as the methods that the student must write.
        all_orders = logged_run.orders if logged_run else orders_for(lesson_of(path))
    except BadInput:  # Plain pytest also runs on a file whose lesson is not known.
        all_orders = Orders()
    # The submission can reach this copy of the orders, so it must not contain the key that signs the log.
    orders = Orders(lesson=all_orders.lesson, bases=all_orders.bases, rules=all_orders.rules)
    try:
        module = logged_run.load(path) if logged_run else load(path)
        yield Submission(path, module, orders)
    finally:
        filing.reset(filing_token)
        title.reset(title_token)


def exercise_beside(tests: Path, config: pytest.Config) -> Path:
    """The file to test: the one named by --lab-exercise, or else the exercise.py beside the tests."""
    return Path(config.getoption("lab_exercise", None) or tests.with_name("exercise.py"))


def trace_name(item: pytest.Item) -> str:
    """The name of the trace that a test leaves when it fails.

    For ``TestCountingCoordinator::test_the_last_yes_commits`` it is CountingCoordinator-the-last-yes-commits.
    """
    _file, *parts = item.nodeid.split("::")
    words = "-".join(part.removeprefix("Test").removeprefix("test_") for part in parts).replace("_", "-")
    name = re.sub(r"[^\w.]+", "-", words).strip("-")  # Nothing may remain that a shell would need quoted.
    if is_windows() and len(name) > LONGEST_ON_WINDOWS:
        suffix = f"-{zlib.crc32(name.encode()):08x}"  # The checksum keeps the shortened names distinct.
        return name[: LONGEST_ON_WINDOWS - len(suffix)] + suffix
    return name


# -- the student's file ------------------------------------------------------------------------------------------------
# It is loaded within a time limit, and a test gets its classes as attributes.

LOADING = 2.0  # seconds of CPU time to import the file; less than the watchdog allows (process_limits.SPAN)
NO_CLASS = "{file} has no class {kind}. Was it renamed or deleted?"
NO_FILE = (
    "This stage needs your file from lesson {lesson}. Keep that lesson's folder next to this one, or copy its "
    "exercise.py into this folder as {name}."
)
NO_WORK = 'This stage needs your file from lesson {lesson}. Write it on that lesson\'s page, or "Open" it there.'


class NoClass(AssertionError):
    """A test asks for a class that the file does not have."""

    def __init__(self, path: Path, class_name: str, advice: str = "") -> None:
        super().__init__(tr(NO_CLASS, file=path.name, kind=class_name) + advice)
        self.class_name = class_name


class NoRule(AssertionError):
    """The class of an exercise lacks the method that the student is to write."""


class Unloadable(pytest.fail.Exception):  # type: ignore[name-defined,misc]
    """The file raises an error when it is run."""


@dataclass(frozen=True)
class Submission:
    """The exercise.py being tested: its classes and functions by name, as attributes."""

    path: Path
    module: ModuleType
    orders: Orders = field(default_factory=Orders)

    def __getattr__(self, name: str) -> Any:
        value = getattr(self.module, name, None)
        if isinstance(value, type | FunctionType):
            return value
        raise NoClass(self.path, name, self._how_to_reset(name))

    def require_rules(self, exercise: str) -> None:
        """Raise NoRule unless the student's class itself defines each method that the exercise asks for.

        The class inherits from one of the library, whose method would otherwise pass the tests in the student's place.
        We examine the class object and not its text, so the method may also come from a mixin of the student's.
        """
        __tracebackhide__ = True
        student_class = getattr(self.module, exercise, None)
        if not isinstance(student_class, type) or exercise not in self.orders.bases:
            return  # The test itself will notice that there is nothing to call.
        library_base = self.orders.bases[exercise].partition(":")[2]  # the CLASS of "MODULE:CLASS"
        defined_by_student: set[str] = set()
        for ancestor in student_class.__mro__:
            if ancestor.__name__ == library_base and ancestor.__module__ != self.module.__name__:
                break  # The library's classes begin here.
            defined_by_student.update(vars(ancestor))
        rules = self.orders.rules.get(exercise, [])
        for rule in rules:
            if rule not in defined_by_student:
                other_names = sorted(defined_by_student.difference(rules))  # One of them may be the rule, misspelled.
                raise NoRule(missing_rule(student_class, rule, other_names))

    def _how_to_reset(self, name: str) -> str:
        """The advice on how to restore a missing class, to be appended to a message."""
        if in_browser():
            return " " + tr('"Reset" in the menu puts it back')
        is_single_exercise = bool(self.orders.rules.get(name))
        if not is_single_exercise:
            return ""  # `learn reset` cannot restore any other class alone, such as one of a project.
        number = list(self.orders.rules).index(name) + 1
        command = f"consensus-lab learn reset {Path(self.orders.lesson).name} {number}"
        # The command has a line of its own, so that a narrow terminal does not break it.
        return f"\n  {tr('This command puts it back:')}\n  {command}"

    def of_lesson(self, lesson: str) -> Submission:
        """The student's file of another lesson, which a project names in ``USES``."""
        path = used_file(self.path, lesson)
        if path is None and in_browser():
            raise NotWritten(tr(NO_WORK, lesson=lesson))
        if path is None:
            raise NotWritten(tr(NO_FILE, lesson=lesson, name=handed_in_as(lesson)))
        guards = GUARDS.get()  # They catch code that reads a clock or shares a variable, and must cover this file, too.
        module = load(path)
        guards.watch(module)
        return Submission(path, module)


def load(path: Path) -> ModuleType:
    """Import a student's file. If that raises an error, the test fails with a sentence."""
    error = why_it_does_not_load(path)
    if error:
        raise Unloadable(str(error), pytrace=False) from error
    return load_module(path)


@cache
def why_it_does_not_load(path: Path) -> BadInput | None:
    """Import the file, and return the error or None. This is cached, because an import may take LOADING seconds."""
    try:
        with time_limit(LOADING):
            load_module(path)
    except BadInput as error:
        return error
    return None


# -- the hooks of every run --------------------------------------------------------------------------------------------


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("consensus-lab")
    group.addoption("--lab-exercise", metavar="FILE", help="Test the classes in this file.")
    group.addoption("--lab-traces", metavar="FOLDER", help="Save the traces of failing runs in this folder.")
    group.addoption("--lab-log", metavar="FILE", help="Write the log to this file, with a signed event on each line.")
    group.addoption("--lab-orders", metavar="FILE", help="Read the grader's orders from this file, and delete it.")


def pytest_configure(config: pytest.Config) -> None:
    """Register the plugins. Each conftest.py that loads this module calls this again, but they are registered once."""
    keywords = f"rubric='', hidden=False, seconds={LIMIT:g}, programs=False, server=False, available=True"
    config.addinivalue_line("markers", f"points(n, {keywords}): the points of a test")
    if config.pluginmanager.has_plugin(LEDGER) or config.getoption("lab_waits", False):  # see `runner.ready_session`
        return
    if not in_browser():
        choose()  # Choose the language. In a browser, Python has the page's language from its start.
        gc.set_threshold(20_000)  # At Python's usual 700, garbage collection takes a tenth of a grading.
    ledger = Ledger()
    config.pluginmanager.register(ledger, LEDGER)
    if config.getoption("lab_log", None):
        config.pluginmanager.register(LoggedRun(ledger, config), LOGGED)
    else:
        config.pluginmanager.register(PlainRun(ledger))


@dataclass(eq=False)  # pytest before 9.1 puts plugins into a set
class Ledger:
    """The pytest hooks that run each graded test within its time limit, and record the points that it has earned."""

    orders: Orders = field(default_factory=Orders)  # the grader's settings for this process
    on_progress: Callable[[], None] | None = None  # is called regularly while a test makes progress
    graded_tests: dict[str, CollectedTest] = field(default_factory=dict)  # the tests that are worth points, by id
    earned: dict[str, float] = field(default_factory=dict)  # points, by the id of a test
    endless_classes: set[str] = field(default_factory=set)  # the student's classes in which a method never returned
    left_out: list[str] = field(default_factory=list)  # a sentence for each test that cannot be run here

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        """Drop the tests that cannot run on this machine, and list the others that are worth points."""
        self.left_out = []
        runnable = []
        for item in items:
            reason = why_left_out(item)
            if reason:
                self.left_out.append(reason)
            else:
                runnable.append(item)
        items[:] = runnable
        # A lesson's test needs the mark `points`. In an additional file, such as the hidden tests, every test counts.
        graded = [item for item in items if self.orders.is_additional or item.get_closest_marker("points")]
        self.graded_tests = {item.nodeid: describe_test(item) for item in graded}

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Iterator[None]:
        """Run a test under its time limit. If the student's answer is wrong, add advice to the failure's message."""
        if item.nodeid not in self.graded_tests:
            return (yield)  # At each `yield`, pytest runs the test.
        seconds = self._time_limit_of(item)
        submission = _submission_of(item)
        if submission is not None:
            submission.require_rules(exercise_of(item))

        # In a project, guards catch code that reads a clock, floods the network or shares a variable between servers.
        runs_other_programs = points_mark(item).kwargs.get("programs")
        needs_guards = is_stage(item) and not runs_other_programs
        guarded_module = submission.module if submission and needs_guards else None
        # A class that has once looped forever gets less time in later tests. Only a project's stages each start afresh.
        endless_classes = set() if is_stage(item) else self.endless_classes
        timed_classes = (Process, Prediction, Adversary)  # Each call of a method of these has a time limit of its own.
        time_limits = rule_limit(endless_classes, in_all=seconds, roles=timed_classes, ticked=self.on_progress)
        with guarding(guarded_module, seconds), time_limits:
            try:
                return (yield)
            except Refuted as error:
                is_wrong_or_unwritten = type(error) in (Refuted, NotWritten)
                if self.orders.explain and submission is not None and is_wrong_or_unwritten:
                    add_advice(error, submission.path, exercise_of(item), submission.module, self.orders.lesson)
                raise

    def _time_limit_of(self, item: pytest.Item) -> float:
        """The seconds of CPU time that a test may take. The test fails here if the time for all tests is used up."""
        seconds_for_all_tests = self.orders.patience or math.inf  # 0 means no limit
        remaining = seconds_for_all_tests - processor_time()
        if remaining <= 0:
            notes.is_cut_short = True
            pytest.fail(tr(TIME_IS_UP), pytrace=False)
        options = points_mark(item).kwargs
        default = STAGE_LIMIT if is_stage(item) else LIMIT
        seconds = float(options.get("seconds", default))
        if options.get("programs"):
            return math.inf  # Such a test waits for other programs, and limits their time itself.
        return min(seconds, remaining)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Give a test that has passed all its points, unless it has recorded another number under "earned"."""
        if report.nodeid not in self.graded_tests:
            return
        points = self.graded_tests[report.nodeid]["points"]
        if report.when == "call" and report.passed:
            self.earned[report.nodeid] = points
        properties: dict[str, Any] = dict(report.user_properties)
        partial_credit = properties.get("earned")
        if partial_credit is not None:
            self.earned[report.nodeid] = min(max(0.0, float(partial_credit)), points)


def _submission_of(item: pytest.Item) -> Submission | None:
    """The student's file as the fixture `exercise` has given it to this test. None if the test does not use it."""
    fixture_value = item.funcargs.get("exercise") if isinstance(item, pytest.Function) else None
    return fixture_value if isinstance(fixture_value, Submission) else None


def points_mark(item: pytest.Item) -> pytest.Mark:
    """The test's mark ``@pytest.mark.points(...)``, with its options. The default is a mark for one point."""
    return item.get_closest_marker("points") or pytest.mark.points(1).mark


def why_left_out(item: pytest.Item) -> str:
    """Why the test cannot be run here, as a sentence for the report; empty if it can. Such a test costs no points."""
    options = points_mark(item).kwargs
    if options.get("server") and not has_server():
        return tr(NO_SERVER, test=describe_test(item)["name"])
    if not options.get("available", True):
        return tr(NO_PROGRAM, test=describe_test(item)["name"])
    return ""


def describe_test(item: pytest.Item) -> CollectedTest:
    """Gather what a report shows of a test besides its result, such as its name, its exercise and its points."""
    mark = points_mark(item)
    function = item.function if isinstance(item, pytest.Function) else None
    name = translated(first_line(function) or sentence_of(item.name))
    if hasattr(item, "callspec"):  # The test is parametrized, so the id of its parameters is added to its name.
        name += tr(f": {item.callspec.id}")  # A translation may have another colon.
    return {
        "id": item.nodeid,
        "name": name,
        "exercise": exercise_of(item),
        "title": translated(first_line(_class_of(item))) or item.path.name,  # the heading of its exercise
        "points": float(mark.args[0]) if mark.args else 1.0,
        "rubric": mark.kwargs.get("rubric", ""),
        "hidden": bool(mark.kwargs.get("hidden", False)),
        "extra": is_extra_stage(item),
        "file": item.location[0],
        "line": _line_number(item),
    }


def _line_number(item: pytest.Item) -> int:
    """The line on which a test begins, counted from 1. pytest counts from 0."""
    return (item.location[1] or 0) + 1


def _class_of(item: pytest.Item) -> type | None:
    """The class in which a test is defined, or None if it is in no class."""
    test_class: type | None = item.cls if isinstance(item, pytest.Function) else None
    return test_class


def is_stage(item: pytest.Item) -> bool:
    """Whether a test belongs to a stage of a project. Only the decorator `@stage` gives a class this attribute."""
    return bool(getattr(_class_of(item), "is_stage", False))


def is_extra_stage(item: pytest.Item) -> bool:
    """Whether a test belongs to an extra exercise, or to a stage of a project that has ``@stage(extra=True)``."""
    return bool(getattr(_class_of(item), "is_extra", False))


def exercise_of(item: pytest.Item) -> str:
    """The name of the exercise that a test belongs to: ``TestCountingCoordinator`` tests CountingCoordinator."""
    test_class = _class_of(item)
    return test_class.__name__.removeprefix("Test") if test_class else ""


def sentence_of(name: str) -> str:
    """Turn a name such as ``test_it_commits_after_the_last_yes`` into "It commits after the last yes"."""
    return name.partition("[")[0].removeprefix("test_").replace("_", " ").capitalize()


def first_line(documented: object) -> str:
    """The first line of an object's docstring. For None it is "", because Python 3.14 gives even None a docstring."""
    return "" if documented is None else summary_line(documented.__doc__)


# -- a run for the grader ----------------------------------------------------------------------------------------------

SKIPPED = (
    "Grading skips the breakpoint in {file}, line {line}. To stop there, add --again to grade, or press d in learn."
)
NO_DEBUGGER = "The breakpoint in {file}, line {line}, was skipped: this page has no debugger. Use print() instead."


class LoggedRun:
    """The pytest hooks in the child process of `grade`. They watch that process, and log the result of each test.

    The parent process passes its settings in a file of `Orders`, and reads the log with `runner.events`.
    """

    def __init__(self, ledger: Ledger, config: pytest.Config) -> None:
        options = config.option
        orders = take_orders(Path(options.lab_orders))  # the grader's settings for this process
        self.orders = orders
        ledger.orders = orders
        self._ledger = ledger
        self._exercise_file = options.lab_exercise
        self._traces = Path(options.lab_traces)
        self._coverage = Coverage() if orders.coverage else None
        watcher.set(self._coverage)  # The simulator reports to it which rules the tests reach.

        if orders.modules:  # the lesson's folder, if it has modules of its own
            _allow_imports_from_lesson(orders.modules)
        tests_file = Path(config.args[0])
        import_ahead(tests_file)  # imports the libraries that the tests need, while their bytecode may still be cached
        if orders.memory:
            limit_memory(orders.memory)
        # The watchdog ends this process if it hangs. Every sign of progress gives it more time.
        self._watchdog = Watchdog(Path(f"{options.lab_log}.stack"))
        ledger.on_progress = self._watchdog.renew
        log_file = Path(options.lab_log).open("ab", buffering=0)  # noqa: SIM115 - it stays open until the process exits
        self._log = SignedLog(log_file, orders.key)

        self._failed_exercises: set[str] = set()  # the exercises that have failed a test
        self._explained_exercises: set[str] = set()  # those of them for which no later test could give a better message
        self._stored_ranks: dict[str, int] = {}  # by exercise: how good its stored failure is, see `_store_case`
        self._drawn_exercises: set[str] = set()  # those of which a failure has a picture
        self._has_warned_of_breakpoint = False

    # -- collecting --------------------------------------------------------------------------------------------------

    def pytest_exception_interact(self, node: pytest.Item | pytest.Collector, call: pytest.CallInfo[Any]) -> None:
        """Log why a file of tests cannot be loaded. No code of the submission has run yet."""
        if call.when == "collect" and call.excinfo is not None:
            error = call.excinfo.value
            if isinstance(error, pytest.Collector.CollectError):
                error = error.__cause__ or error
            message = str(error).partition("\n")[0]  # A SyntaxError adds its own file and line to this text.
            if isinstance(error, SyntaxError) and error.filename == str(node.path):
                message = error.msg
            self._log.write({"import_error": f"{line_of(error, node.path)}: {type(error).__name__}: {message}"})

    @pytest.hookimpl(wrapper=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Iterator[None]:
        """Keep only the tests that the orders select and that no earlier process has run, and log what was found."""
        orders = self.orders
        has_tests = bool(items)
        offered = _points_offered(items)
        if orders.only:  # the name of the one exercise to test
            items[:] = [item for item in items if exercise_of(item) == orders.only]
        if orders.selected:  # the ids of single tests
            items[:] = [item for item in items if item.nodeid in orders.selected]
        # The ledger's hook runs at this `yield`. It must list all selected tests, even those that have already run.
        yield
        items[:] = [item for item in items if item.nodeid not in orders.done]
        collected = list(self._ledger.graded_tests.values())
        left_out = self._ledger.left_out
        self._log.write({"has_tests": has_tests, "offered": offered, "collected": collected, "left_out": left_out})

        # Another version of hypothesis generates other cases. If these tests have not imported it, it does not matter.
        # HYPOTHESIS is the version that we pin.
        version = getattr(sys.modules.get("hypothesis"), "__version__", HYPOTHESIS)
        if version != HYPOTHESIS:
            self._log.write({"warning": tr(OTHER_CASES, version=version, pinned=HYPOTHESIS)})

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Start to watch for cheating. At this point the tests are imported, and the submission is not yet."""
        submission = Path(self._exercise_file)
        self._guard = Guard(self.orders, self._log, submission, self._traces, tests_folder=session.config.rootpath)

    def load(self, path: Path) -> ModuleType:
        """Import the submission. The guard against cheating inspects the outcome, even if the import fails."""
        module = None
        try:
            module = load(path)
            return module
        finally:
            self._guard.after_loading(module)

    # -- one test ----------------------------------------------------------------------------------------------------

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self) -> Iterator[None]:
        """Disable `breakpoint()` and `pdb.set_trace()` during a test, so that a forgotten one costs no points."""
        with breakpoints(self._skip_breakpoint), pytest.MonkeyPatch.context() as patch:
            patch.setattr(pdb, "set_trace", sys.breakpointhook)
            return (yield)

    def _skip_breakpoint(self, frame: FrameType) -> None:
        """Log a warning about the first breakpoint that is skipped."""
        if self._has_warned_of_breakpoint:
            return
        self._has_warned_of_breakpoint = True
        file = Path(frame.f_code.co_filename).name
        if in_browser():
            warning = tr(NO_DEBUGGER, file=file, line=frame.f_lineno)
        else:
            warning = tr(SKIPPED, file=file, line=frame.f_lineno)
        self._log.write({"warning": warning})

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        """Begin the result of a new test. It counts as passed until one of its phases fails."""
        tally.clear()  # the counts of the runs and cases that the test plays
        notes.clear()
        self._result = Ending(status="pass", message="")
        self._log.write({"started": nodeid})

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """Start the watchdog against hangs and the guard against cheating.

        If the grader wants only a verdict (`orders.briefly`), skip the test once its exercise has failed.
        """
        self._watchdog.renew()
        exercise_name = exercise_of(item)
        self._guard.begin_test(exercise_name)
        if self.orders.explain and is_requirement(item):
            # This is a property-based test, whose minimal failing input explains a mistake better than a scripted run.
            # So it is still worth running after a scripted test has failed.
            is_needless = exercise_name in self._explained_exercises
        else:
            is_needless = exercise_name in self._failed_exercises
        if self.orders.briefly and is_needless:
            pytest.skip(tr("an earlier test has already failed"))

    def pytest_runtest_teardown(self) -> None:
        self._watchdog.rest()  # switches it off until the next test
        self._guard.end_test()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Function, call: pytest.CallInfo[None]) -> ReportWrapper:
        """Update the result of the running test after each of pytest's phases: setup, call and teardown.

        The first phase that does not pass determines the result. A test that is worth no points is ignored here.
        """
        report = yield
        if item.nodeid not in self._ledger.graded_tests:
            return report
        result = self._result
        result.duration = round(result.duration + report.duration, 6)
        if call.when == "call":
            result.printed = report.capstdout[-MOST_PRINTED:]
        if result.status == "pass" and not report.passed:
            if report.skipped:
                result.status = "skip"
            else:
                result.status = "fail" if call.when == "call" else "error"
            # A skip during the setup means that the test was not run, as after an earlier failure of its exercise.
            result.is_skipped = report.skipped and call.when == "setup"
            result.message = headline(call.excinfo.value) if call.excinfo else ""
            if call.excinfo and report.failed:
                self._note_failure(item, call.excinfo.value)
        if call.excinfo and call.when == "call":
            self._store_case(item, call.excinfo.value)
            self._draw_failure(item, call.excinfo.value)
        return report

    def _note_failure(self, item: pytest.Item, error: BaseException) -> None:
        """Record in the result of the running test what kind of failure this is, and whose fault it may be."""
        result = self._result
        is_wrong_answer = type(error) is Refuted  # This excludes subclasses, such as that for an unwritten method.
        # A requirement is a property that a test checks on generated inputs. Its failures have the clearest messages.
        result.broke_requirement = is_wrong_answer and is_requirement(item)
        result.unloadable = isinstance(error, Unloadable)
        result.missing_class = error.class_name if isinstance(error, NoClass) else ""
        self._failed_exercises.add(exercise_of(item))
        # After a scripted test has found a wrong answer, a property-based one may still explain it better. After any
        # other failure, such as a missing method, no later test has more to say.
        if result.broke_requirement or not is_wrong_answer:
            self._explained_exercises.add(exercise_of(item))

        is_students_frame = self._guard.callers.is_submission
        typo_in_tests = typo_in(str(item.path), error)
        if typo_in_tests:
            result.status = "unjudged"
            result.message = typo_in_tests
        elif isinstance(error, NotJudged):
            # A submission must not escape a failure by raising this error itself.
            comes_from_student = any(is_students_frame(frame) for frame, _ in traceback.walk_tb(error.__traceback__))
            if not comes_from_student:
                result.status = "unjudged"
        else:
            # If the error may come from the grader itself, this names its type, so that the grader can look into it.
            result.suspect = suspect_error(error, str(item.path), self._exercise_file, is_students_frame)

        # In a lesson, failing a test of the category (rubric) "safety" is unsafe. In a project the category is ignored,
        # because such a test also fails if the student has not begun its stage.
        rubric = "" if is_stage(item) else describe_test(item)["rubric"]
        result.unsafe = result.status == "fail" and is_unsafe(error, rubric)
        # This is true if an optional stage has found a violation that also occurs without that stage's feature.
        result.without_extra = isinstance(error, Refuted) and error.without_extra
        result.written = not isinstance(error, NotWritten)

    def _store_case(self, item: pytest.Function, error: BaseException) -> None:
        """Save the inputs of an exercise's most instructive failure, so that ``grade --again`` can replay them."""
        orders = self.orders
        # Only a student who practices on their own machine can replay a case. Hidden tests must leave no inputs behind.
        is_practice = orders.explain and not (orders.strict or orders.is_additional or orders.coverage or in_browser())
        if not is_practice or type(error) in (NotWritten, NotJudged):
            return
        # The first failure is kept. Only a wrong answer in a property-based test replaces one of another kind.
        rank = 2 if type(error) is Refuted and is_requirement(item) else 1
        name = exercise_of(item)
        if rank > self._stored_ranks.get(name, 0):
            from consensus_lab.grading.failing_case import store

            self._stored_ranks[name] = rank
            case_file = self._traces / f"{name}.case"
            store(case_file, Path(self._exercise_file), test=item.nodeid, tests=item.module, failure=error)

    def _draw_failure(self, item: pytest.Function, error: BaseException) -> None:
        """Add a picture to the result of the running test, if a student who practices may read this failure first."""
        orders = self.orders
        is_practice = orders.explain and not (orders.strict or orders.is_additional or orders.coverage)
        name = exercise_of(item)
        may_be_read_first = name not in self._drawn_exercises or is_requirement(item)
        if not is_practice or not may_be_read_first or not isinstance(error, Refuted):
            return
        lesson, file = Lesson(Path(orders.lesson)), Path(self._exercise_file)
        picture = picture_of(error, describe_test(item)["name"], orders.rules.get(name, []), lesson, file)
        if picture is None:
            return
        self._result.picture = picture
        self._drawn_exercises.add(name)
        if command_in(str(error)):  # The failure has a trace, which the screen opens with this picture.
            store_picture(filing.get().path, picture)

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Write the result of a test to the log, after its last phase."""
        if report.when != "teardown":
            return
        result = self._result
        result.earned = self._ledger.earned.get(report.nodeid, 0.0)
        result.judged = dict(tally)  # what the test has played, such as {"seeds": 200}
        result.cut_short = notes.is_cut_short
        result.processor_time = processor_time()
        if result.status == "pass":
            properties: dict[str, Any] = dict(report.user_properties)
            result.message = properties.get("remark", " ".join(notes.remarks))
        self._log.write({"finished": report.nodeid, "ending": vars(result)})

    def pytest_sessionfinish(self) -> None:
        if self._coverage is not None:
            self._log.write({"coverage": list(self._coverage.lines())})


def _allow_imports_from_lesson(folder: str) -> None:
    """Let the tests and the exercise import the modules of a lesson, but not its solutions and wrong answers."""
    import_from_source(folder)
    secret_files = [path.name for path in Lesson(Path(folder)).secrets]
    for file in (SOLUTIONS, WRONG, *secret_files):
        # With None in `sys.modules`, an import fails as if the module did not exist.
        sys.modules[file.removesuffix(".py")] = None  # type: ignore[assignment]


def _points_offered(items: list[pytest.Item]) -> dict[str, list[float]]:
    """For each exercise, return [the points that can be earned here, the points of the tests that cannot run here]."""
    offered: dict[str, list[float]] = {}
    for item in items:
        if item.get_closest_marker("points"):
            name = exercise_of(item)
            available, left_out = offered.get(name, [0.0, 0.0])
            if why_left_out(item):
                left_out += describe_test(item)["points"]
            else:
                available += describe_test(item)["points"]
            offered[name] = [available, left_out]
    return offered


# -- plain pytest ------------------------------------------------------------------------------------------------------
# Gives plain `pytest` in a student's folder the verdict of `consensus-lab grade`, by letting `grade` run the tests.
#
# The test_exercise.py in a student's folder is a copy, which may be old or edited, so the lesson's original tests are
# collected in its place. `grade` runs the selected ones in another process, with its usual limits and hash seed, and
# their results are reported here. A test that exists only in the copy runs in this process, and earns no points.
#
# A debugger cannot follow into another process. So under a debugger all tests run here, and the summary says so.

DIFFERS = (
    "Your test_exercise.py is older than the lesson's, or has been changed. The points come from the lesson's own "
    "tests, as with 'consensus-lab grade'. To run a test that you have changed, rename it."
)
NOT_IN_THE_LESSON = (
    "Some tests with points failed, but they are not the lesson's own and do not count. 'pytest -rx' shows why."
)
IN_THIS_PROCESS = "These tests ran in pytest's own process, so 'consensus-lab grade' may give a different score."
STOPPED = "pytest stopped at a failure, so the points for later tests are missing here."
DEBUGS = re.compile(r"^[^#\n]*\b(breakpoint|set_trace)\(", re.MULTILINE)
"""Matches a call of `breakpoint` or `set_trace` that is not commented out."""


class PlainRun:
    """The hooks of a plain run of pytest, which may cover several folders. The `ledger` adds up the points."""

    def __init__(self, ledger: Ledger) -> None:
        self._ledger = ledger
        # The keys of these three dictionaries are the paths of the student's copies of test_exercise.py.
        self._workbooks: dict[Path, Workbook] = {}  # the student's files that `grade` is to test
        self._changed_copies: dict[Path, str] = {}  # the module name of each copy that differs from the original
        self._reports: dict[Path, Report] = {}  # what `grade` has returned
        self._notes: list[str] = []  # sentences for the summary at the end
        self._is_conclusive = True

    # -- collecting --------------------------------------------------------------------------------------------------

    def pytest_pycollect_makemodule(self, module_path: Path, parent: pytest.Collector) -> pytest.Module | None:
        """Collect the lesson's own tests in place of a student's copy. With None, pytest collects a file as usual."""
        if module_path.name != LESSON_TESTS:
            return None
        exercise = exercise_beside(module_path, parent.config)
        try:
            book = Workbook(lesson_of(exercise), _relative_to_cwd(exercise))
        except BadInput as error:  # `grade` refuses this file
            if not exercise.exists():
                raise parent.CollectError(str(error)) from None
            self._notes += [str(error), tr(IN_THIS_PROCESS)]
            return None
        if _is_debugged(parent.config, exercise):
            self._notes.append(tr(IN_THIS_PROCESS))
        else:
            self._workbooks[module_path] = book
        module: pytest.Module = pytest.Module.from_parent(parent, path=module_path)
        is_students_copy = (book.lesson.folder / LESSON_TESTS).resolve() != module_path.resolve()
        if is_students_copy:
            module.obj = self._tests_to_collect(module, book)
            return module
        # The file is the lesson's original. It is imported here, so that an error in it is not blamed on the student.
        module_or_error = _import_tests(module)
        if isinstance(module_or_error, str):
            self._note_inconclusive(why_not_started(book.lesson, module_or_error))
            module.obj = ModuleType(LESSON_TESTS)  # an empty module, so that nothing is collected
        return module

    def _tests_to_collect(self, copy: pytest.Module, book: Workbook) -> ModuleType:
        """The module to collect for a student's copy: the lesson's tests, plus any that only the copy has."""
        try:
            lesson_tests = load_module(book.lesson.folder / LESSON_TESTS)
        except BadInput as error:
            self._note_inconclusive(why_not_started(book.lesson, str(error)))
            return ModuleType(LESSON_TESTS)
        is_unchanged = read_text(copy.path, "replace").splitlines() == book.lesson.read(LESSON_TESTS).splitlines()
        if is_unchanged:
            return lesson_tests
        self._notes.append(tr(DIFFERS))
        module_or_error = _import_tests(copy)
        if isinstance(module_or_error, str):
            self._notes.append(f"{_relative_to_cwd(copy.path)}: {module_or_error}")
            return lesson_tests
        self._changed_copies[copy.path] = module_or_error.__name__
        return _merged_tests(lesson_tests, module_or_error)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Iterator[None]:
        """Reorder the tests. The sorts are stable, so tests of the same kind keep their order."""
        yield
        # In each class, the property-based tests come first, because their failures have the clearest messages.
        reordered: list[pytest.Item] = []
        for _, tests_of_class in groupby(items, key=lambda item: item.parent):
            reordered += sorted(tests_of_class, key=is_requirement, reverse=True)
        # The tests that `grade` runs go to the front. They bypass pytest's setup and teardown, so the fixtures of an
        # ordinary test just before them would not be torn down properly.
        items[:] = sorted(reordered, key=self._counts_for_lesson, reverse=True)

    def _counts_for_lesson(self, item: pytest.Item) -> bool:
        """Whether this test is worth points and is one of the lesson's originals, and not one that a student added."""
        is_counted = item.path.name == LESSON_TESTS and item.nodeid in self._ledger.graded_tests
        return is_counted and not self._is_only_in_copy(item)

    def _is_only_in_copy(self, item: pytest.Item) -> bool:
        """Whether this test is defined only in the student's copy of test_exercise.py."""
        module_of_copy = self._changed_copies.get(item.path)  # the name of its module, or None if the copy is unchanged
        return isinstance(item, pytest.Function) and item.function.__module__ == module_of_copy

    def _is_run_by_grader(self, item: pytest.Item) -> bool:
        """Whether `grade` runs this test in another process."""
        return item.path in self._workbooks and self._counts_for_lesson(item)

    # -- running -----------------------------------------------------------------------------------------------------

    def pytest_runtest_protocol(self, item: pytest.Item) -> bool | None:
        """Report the result that `grade` has found for a test, as if pytest had run it. With None, pytest runs it."""
        if not self._is_run_by_grader(item):
            return None
        item.ihook.pytest_runtest_logstart(nodeid=item.nodeid, location=item.location)
        if item.path not in self._reports:  # At the first test of a file, all its selected tests are graded at once.
            self._reports[item.path] = self._grade_file(item.path, item.session)
        keywords: dict[str, Any] = dict.fromkeys(item.keywords, 1)
        for phase in ("setup", "call", "teardown"):
            test_report = pytest.TestReport(
                item.nodeid, item.location, keywords, outcome="passed", longrepr=None, when=phase
            )
            if phase == "call":
                _copy_result(test_report, item, self._reports[item.path])
            item.ihook.pytest_runtest_logreport(report=test_report)
        item.ihook.pytest_runtest_logfinish(nodeid=item.nodeid, location=item.location)
        return True  # This tells pytest that the test has been dealt with.

    def _grade_file(self, path: Path, session: pytest.Session) -> Report:
        """Grade all selected tests of this file. The report is empty if the grader could not be started."""
        tests = [_id_in_grader(item) for item in session.items if item.path == path and self._is_run_by_grader(item)]
        try:
            # `own_work` removes the points for exercises that the library's code has solved.
            report = grade(self._workbooks[path], selected=tests).own_work()
        except BadInput as error:
            pytest.exit(str(error), ExitCode.BAD_INPUT)
        except GraderFailed as error:
            self._note_inconclusive(str(error))
            return Report(lesson="", submission="", results=())
        # The summary explains lost points: exercises that the file lacks, that the library solved, or that are unsafe.
        self._notes += [result.message for result in report.results if result.status == "absent"]
        self._notes += lending(report)  # the exercises that the library's code has solved
        self._notes += report.halved  # those whose points are halved for a safety violation
        self._notes += report.warnings
        for result in report.results:
            if result.status == "unjudged":
                self._note_inconclusive(result.message)
        return report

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
            self._notes.append(tr(NOT_IN_THE_LESSON))
        return report

    def _note_inconclusive(self, reason: str) -> None:
        """Make the whole run end with the exit code INCONCLUSIVE, and add the reason to the summary."""
        self._notes.append(reason)
        self._is_conclusive = False

    # -- the end -----------------------------------------------------------------------------------------------------

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Set the exit code. Then reduce the ledger to the lesson's selected tests, whose points the summary shows."""
        is_all_left_out = self._ledger.left_out and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED
        if not self._is_conclusive or is_all_left_out:
            session.exitstatus = ExitCode.INCONCLUSIVE
        if session.shouldfail:
            self._notes.append(tr(STOPPED))
        selected = getattr(session, "items", ())  # The attribute may be missing if pytest stops early.
        counted = [item.nodeid for item in selected if self._counts_for_lesson(item)]
        self._ledger.graded_tests = {test: self._ledger.graded_tests[test] for test in counted}

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        """Print the points of each exercise, the total, and the notes."""
        tests = list(self._ledger.graded_tests.values())
        if tests:
            terminalreporter.section("points")
            for heading in without_repeats(test["title"] for test in tests):
                earned, worth = self._points_of([test for test in tests if test["title"] == heading])
                terminalreporter.write_line(f"{earned:>4g} of {worth:<4g} {heading}")
            # The total leaves out a project's optional stages, unless nothing else was run.
            required = [test for test in tests if not test["extra"]]
            earned, worth = self._points_of(required or tests)
            terminalreporter.write_line(tr("{earned:>4g} of {worth:<4g} in all", earned=earned, worth=worth))
        for sentence in without_repeats(self._ledger.left_out + self._notes):
            terminalreporter.write_line(sentence)

    def _points_of(self, tests: list[CollectedTest]) -> tuple[float, float]:
        """Return the points that these tests have earned, and the points that they are worth."""
        earned = sum(self._ledger.earned.get(test["id"], 0.0) for test in tests)
        worth = sum(test["points"] for test in tests)
        return earned, worth

    def pytest_unconfigure(self, config: pytest.Config) -> None:
        """After pytest's own last line, print the command that shows the first failure."""
        if not config.pluginmanager.get_plugin("terminalreporter"):
            return
        for report in self._reports.values():
            for result in report.results:
                if result.can_be_repeated:
                    for line in report.way_to_see(result):
                        config.get_terminal_writer().line(line)
                    return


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


def _copy_result(test_report: pytest.TestReport, item: pytest.Item, report: Report) -> None:
    """Copy the result of a test from the grader's `report` into pytest's `test_report`, which begins as passed."""
    matches = [result for result in report.results if result.id == _id_in_grader(item)]
    if not matches:
        _mark_skipped(test_report, item, tr("not judged"))
        return
    result = matches[0]
    if _fails_the_grading(result, report):
        test_report.outcome = "failed"
        test_report.longrepr = result.message
    elif result.status != "pass":
        _mark_skipped(test_report, item, result.message)
    test_report.duration = result.duration
    test_report.user_properties = [("earned", result.earned)]
    if result.printed:
        test_report.sections = [("Captured stdout call", result.printed)]


def _fails_the_grading(result: Result, report: Report) -> bool:
    """Whether this result makes `grade` fail. A project's optional test does so only if no required test was run."""
    if result.status in ("pass", "absent", "unjudged"):
        return False
    ran_only_optional_stages = all(other.extra for other in report.results)
    return not result.is_optional or ran_only_optional_stages


def _mark_skipped(test_report: pytest.TestReport, item: pytest.Item, reason: str) -> None:
    test_report.outcome = "skipped"
    test_report.longrepr = (str(item.path), _line_number(item), reason)


def _id_in_grader(item: pytest.Item) -> str:
    """The test's id without its folder, as the grader's process has it: ``test_exercise.py::TestVoter::test_yes``."""
    return f"{LESSON_TESTS}::{item.nodeid.partition('::')[2]}"


def _relative_to_cwd(path: Path) -> Path:
    """A path as the student would type it, for messages. It stays as it is if it is outside the working folder."""
    with suppress(ValueError):
        return path.relative_to(Path.cwd())
    return path


def _is_debugged(config: pytest.Config, exercise: Path) -> bool:
    """Whether the student wants to stop in a debugger, or to see at once what the code prints (``pytest -s``)."""
    asks_for_pdb = config.getoption("usepdb", False) or config.getoption("trace", False)
    is_in_debugger = sys.gettrace() is not None or "pydevd" in sys.modules  # pydevd is the debugger of many editors.
    has_breakpoint = DEBUGS.search(read_text(exercise, "replace"))
    shows_output = config.getoption("capture", None) == "no"
    return bool(asks_for_pdb or is_in_debugger or has_breakpoint or shows_output)
