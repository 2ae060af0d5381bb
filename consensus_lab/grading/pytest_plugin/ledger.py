"""Time limits and points, which apply both under `consensus-lab grade` and under plain pytest."""

import math
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import pytest

from consensus_lab.grading.admission import Remedies
from consensus_lab.grading.credit.signed_log import Orders
from consensus_lab.grading.findings import NotJudged, NotWritten, Refuted, is_unsafe, unwritten
from consensus_lab.grading.judged import notes
from consensus_lab.grading.leftover_raise import explain_leftover_raise
from consensus_lab.grading.predictions import Prediction
from consensus_lab.grading.projects.guards import guarding
from consensus_lab.grading.promises.missing_calls import add_advice
from consensus_lab.grading.pytest_plugin.items import describe_test, exercise_of, is_stage, points_mark, why_left_out
from consensus_lab.grading.pytest_plugin.submission import NotAdmitted, Submission
from consensus_lab.grading.runner.child_process import TIME_IS_UP
from consensus_lab.grading.runner.events import CollectedTest
from consensus_lab.grading.schedules import Adversary
from consensus_lab.kernel import Process
from consensus_lab.language.sentences import tr
from consensus_lab.sim import RuleFailed
from consensus_lab.user_code.time_limit import processor_time, rule_limit

LIMIT = 20.0  # seconds of CPU time for one test, unless its mark says otherwise; a right answer needs about one second
STAGE_LIMIT = 120.0  # the same for a project's tests, which normally end much earlier, after a fixed number of events
ReportWrapper = Generator[None, pytest.TestReport, pytest.TestReport]
"""A hook that receives pytest's report on one phase of a test at its `yield`, and returns that report."""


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
        remedies = Remedies()
        if submission is not None:
            submission.require_rules(exercise_of(item))
            remedies = submission.remedies(exercise_of(item))

        # In a project, guards catch code that reads a clock, floods the network or shares a variable between servers.
        runs_other_programs = points_mark(item).kwargs.get("programs")
        needs_guards = is_stage(item) and not runs_other_programs
        guarded_module = submission.module if submission and needs_guards else None
        # A class that has once looped forever gets less time in later tests. Only a project's stages each start afresh.
        endless_classes = set() if is_stage(item) else self.endless_classes
        timed_classes = (Process, Prediction, Adversary)  # Each call of a method of these has a time limit of its own.
        time_limits = rule_limit(endless_classes, in_all=seconds, roles=timed_classes, ticked=self.on_progress)
        with _giving(remedies, item), guarding(guarded_module, seconds), time_limits:
            try:
                with _asking():
                    return (yield)
            except Refuted as error:
                if submission is not None:
                    self._explain(error, submission, exercise_of(item))
                raise

    def _explain(self, error: Refuted, submission: Submission, exercise: str) -> None:
        """Add to the message of a failure what the text of the student's code tells about its cause."""
        if isinstance(error, NotWritten) and _has_rules_to_write(submission, exercise):
            explain_leftover_raise(error, submission.path, submission.orders.given)
        is_wrong_or_unwritten = type(error) in (Refuted, NotWritten)
        if self.orders.explain and is_wrong_or_unwritten:
            add_advice(error, submission.path, exercise, submission.module, self.orders.lesson)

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


@contextmanager
def _asking() -> Iterator[None]:
    """A test with a plain `assert` calls a rule itself, and must show its question as our own checks do."""
    __tracebackhide__ = True
    try:
        yield
    except NotImplementedError as error:
        raise NotWritten(unwritten(error)) from None
    except RuleFailed as error:
        if isinstance(error.__cause__, NotImplementedError):
            raise NotWritten(unwritten(error.__cause__)) from None
        raise


@contextmanager
def _giving(remedies: Remedies, item: pytest.Item) -> Iterator[None]:
    """A test that passes keeps its points, and gets the remedies as warnings.

    If it fails, the cause may be a skipped constructor or a hidden helper, whose symptoms would only mislead.
    """
    __tracebackhide__ = True
    try:
        yield
    except NotWritten, NotJudged:
        raise
    except Exception as error:
        if not remedies.alone:
            raise
        refusal = NotAdmitted(remedies.alone)
        refusal.unsafe = is_unsafe(error, describe_test(item)["rubric"])  # Only the words change, and not the points.
        raise refusal from None
    warning = "As it is, {exercise} won't run on real servers or a free board. {remedy}"
    for remedy in filter(None, remedies):
        notes.warnings.append(tr(warning, exercise=exercise_of(item), remedy=remedy))


def _has_rules_to_write(submission: Submission, exercise: str) -> bool:
    """Whether this is a programming exercise of a known lesson.

    A prediction or a game reaches its raise only if it has no answer for one puzzle, so deleting that would not help.
    """
    student_class = getattr(submission.module, exercise, None)
    is_puzzle = isinstance(student_class, type) and issubclass(student_class, Prediction | Adversary)
    return bool(submission.orders.lesson) and not is_puzzle


def _submission_of(item: pytest.Item) -> Submission | None:
    """The student's file as the fixture `exercise` has given it to this test. None if the test does not use it."""
    fixture_value = item.funcargs.get("exercise") if isinstance(item, pytest.Function) else None
    return fixture_value if isinstance(fixture_value, Submission) else None
