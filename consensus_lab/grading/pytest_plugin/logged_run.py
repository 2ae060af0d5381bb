"""Writes the signed log of a run of pytest, from which `consensus-lab grade` makes its report."""

import sys
import traceback
from collections import Counter
from collections.abc import Iterator
from importlib.util import LazyLoader, find_spec, module_from_spec
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any

import pytest

from consensus_lab.grading.credit.guard import Guard
from consensus_lab.grading.credit.signed_log import SignedLog, take_orders
from consensus_lab.grading.findings import (
    NotJudged,
    NotWritten,
    Refuted,
    failure_of,
    headline,
    is_requirement,
    is_unsafe,
)
from consensus_lab.grading.judged import notes, tally
from consensus_lab.grading.lessons import SOLUTIONS, WRONG, Lesson
from consensus_lab.grading.loading import failed_line
from consensus_lab.grading.pictures.failures import picture_of
from consensus_lab.grading.pictures.files import store_picture
from consensus_lab.grading.promises import HYPOTHESIS
from consensus_lab.grading.pytest_plugin.items import describe_test, exercise_of, is_stage, why_left_out
from consensus_lab.grading.pytest_plugin.ledger import Ledger, ReportWrapper
from consensus_lab.grading.pytest_plugin.submission import NoClass, Unloadable, load
from consensus_lab.grading.runner.control import suspect_error, typo_in
from consensus_lab.grading.runner.events import Ending
from consensus_lab.grading.runner.imports import finish_imports, import_ahead, import_from_source
from consensus_lab.grading.runner.process_limits import SPAN_TO_EXPLAIN, Watchdog, limit_memory
from consensus_lab.installation import command_to_install
from consensus_lab.language.sentences import tr
from consensus_lab.sim.coverage import Coverage, watcher
from consensus_lab.user_code.breakpoints import breakpoints
from consensus_lab.user_code.time_limit import in_browser, processor_time
from consensus_lab.user_code.user_modules import line_of

MOST_PRINTED = 2_000  # characters of what a test prints that are kept in the log: the last ones
OTHER_CASES = (
    "hypothesis {version} is installed, and may generate different cases than your teacher's grader does. To get the "
    "same grade: {command}"
)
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
        options.usepdb = False  # pytest's support for unittest reads this option of a plugin that we leave out
        if orders.memory:
            limit_memory(orders.memory)
        # The watchdog ends this process if it hangs. Every sign of progress gives it more time.
        self._watchdog = Watchdog(Path(f"{options.lab_log}.stack"))
        ledger.on_progress = self._watchdog.renew
        log_file = Path(options.lab_log).open("ab")  # noqa: SIM115 - it stays open until the process exits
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
        positions = _positions_of(items)
        if orders.only:  # the name of the one exercise to test
            items[:] = [item for item in items if exercise_of(item) == orders.only]
        if orders.assigned:
            items[:] = [item for item in items if exercise_of(item) in orders.assigned]
        if orders.selected:  # the ids of single tests
            items[:] = [item for item in items if item.nodeid in orders.selected]
        # The ledger's hook runs at this `yield`. It must list all selected tests, even those that have already run.
        yield
        items[:] = [] if orders.collects_only else [item for item in items if item.nodeid not in orders.done]
        collected = list(self._ledger.graded_tests.values())
        if orders.assigned:
            collected = [test | {"extra": False} for test in collected]
        left_out = self._ledger.left_out
        of_whole_file = {"has_tests": has_tests, "offered": offered, "positions": positions}
        self._log.write({**of_whole_file, "collected": collected, "left_out": left_out})

        # Another version of hypothesis generates other cases. If these tests have not imported it, it does not matter.
        # HYPOTHESIS is the version that we pin.
        version = getattr(sys.modules.get("hypothesis"), "__version__", HYPOTHESIS)
        if version != HYPOTHESIS:
            command = command_to_install(f"hypothesis=={HYPOTHESIS}")
            self._log.write({"warning": tr(OTHER_CASES, version=version, command=command)})

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Start to watch for cheating. At this point the tests are imported, and the submission is not yet."""
        if self.orders.strict:
            finish_imports()  # The guard protects only the modules that have been loaded.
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
        with breakpoints(self._skip_breakpoint):
            setattr(_lazy_pdb(), "set_trace", sys.breakpointhook)  # noqa: B010 - this does not load the module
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
            result.printed = _last_lines(report.capstdout)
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
            # Each of these has a time limit of its own, but can overshoot it on a run with megabytes of commands.
            # If the watchdog struck here, the real failure would be reported as an endless loop.
            self._watchdog.renew(SPAN_TO_EXPLAIN)
            self._store_case(item, call.excinfo.value)
            self._draw_failure(item, call.excinfo.value)
            self._watchdog.renew()
        return report

    def _note_failure(self, item: pytest.Item, error: BaseException) -> None:
        """Record in the result of the running test what kind of failure this is, and whose fault it may be."""
        result = self._result
        result.parts = failure_of(error)
        is_wrong_answer = type(error) is Refuted  # This excludes subclasses, such as that for an unwritten method.
        # A requirement is a property that a test checks on generated inputs. Its failures have the clearest messages.
        result.broke_requirement = is_wrong_answer and is_requirement(item)
        result.unloadable = isinstance(error, Unloadable)
        result.failed_line = failed_line(error.__cause__, Path(self._exercise_file)) if result.unloadable else 0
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
            result.parts = None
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
        result.written = not isinstance(error, NotWritten) or error.is_begun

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
        if error.failure.run:  # The screen opens the trace with this picture, and has no other verdict beside it.
            store_picture(Path(error.failure.run.trace), picture._replace(reason=error.failure.headline))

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
            for warning in notes.warnings:
                self._log.write({"warning": warning})
        self._log.write({"finished": report.nodeid, "ending": vars(result)})

    def pytest_sessionfinish(self) -> None:
        if self._coverage is not None:
            self._log.write({"coverage": list(self._coverage.lines())})


def _lazy_pdb() -> ModuleType:
    """The module `pdb`, whose code runs only if a submission imports it. That takes as long as several tests do."""
    if "pdb" not in sys.modules:
        spec = find_spec("pdb")
        assert spec is not None
        assert spec.loader is not None
        spec.loader = LazyLoader(spec.loader)
        sys.modules["pdb"] = module_from_spec(spec)
        spec.loader.exec_module(sys.modules["pdb"])
    return sys.modules["pdb"]


def _allow_imports_from_lesson(folder: str) -> None:
    """Let the tests and the exercise import the modules of a lesson, but not its solutions and wrong answers."""
    import_from_source(folder)
    secret_files = [path.name for path in Lesson(Path(folder)).secrets]
    for file in (SOLUTIONS, WRONG, *secret_files):
        # With None in `sys.modules`, an import fails as if the module did not exist.
        sys.modules[file.removesuffix(".py")] = None  # type: ignore[assignment]


def _last_lines(output: str) -> str:
    """Shorten what a test has printed to its last whole lines, and say that the rest is missing."""
    if len(output) <= MOST_PRINTED:
        return output
    end = output[-MOST_PRINTED:]
    whole_lines = end.partition("\n")[2] or end
    notice = tr("... {count} characters before ...", count=len(output) - len(whole_lines))
    return f"{notice}\n{whole_lines}"


def _positions_of(items: list[pytest.Item]) -> dict[str, int]:
    """For each test that can earn points here, return its place among those of its exercise, counted from 1."""
    counts: Counter[str] = Counter()
    positions = {}
    for item in items:
        if item.get_closest_marker("points") and not why_left_out(item):
            counts[exercise_of(item)] += 1
            positions[item.nodeid] = counts[exercise_of(item)]
    return positions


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
