"""Grades a student's file in another thread, so that plain pytest can print a project's results as they come.

pytest asks for one result after another, and may stop at any of them. The grader goes on by itself in the meantime.
"""

import threading
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any

from consensus_lab.check.engine.select_engine import usable_cores
from consensus_lab.grading.grade import grade, grade_stages
from consensus_lab.grading.reports import Report
from consensus_lab.grading.runner.child_process import started
from consensus_lab.grading.runner.events import CollectedTest
from consensus_lab.grading.runner.launcher import EarlyProcess, end_warm_process
from consensus_lab.grading.runner.warm_process import early_start
from consensus_lab.grading.workbook import Workbook

PAUSE = 0.05
"""The seconds between two looks at the interim report. The final one is noticed at once."""


class BackgroundGrading:
    """A grading of these tests, which begins at once. Their ids are those of the grader."""

    def __init__(self, book: Workbook, tests: Sequence[CollectedTest], early: EarlyProcess | None) -> None:
        self._book = book
        self.tests = tests
        self._early = early
        self._interim = Report(lesson="", submission="", results=())
        self._stop = threading.Event()
        self._thread = ThreadPoolExecutor(1)
        self._final = self._thread.submit(self._grade)

    def report_with(self, test: str) -> Report:
        """Wait for the result of this test, and return the newest report. Raises what `grade` raises.

        In an interim report, the tests that have no result yet are "unjudged". The last test gets the final report.
        """
        is_last = test == self.tests[-1]["id"]
        while not self._final.done():
            interim = self._interim
            is_judged = any(result.id == test and result.status != "unjudged" for result in interim.results)
            if is_judged and not is_last:
                return interim
            wait([self._final], timeout=PAUSE)
        return self._final.result()

    def end(self) -> None:
        """End the tests that are still running, and wait until their processes are gone."""
        self._stop.set()
        self._thread.shutdown()

    def _grade(self) -> Report:
        book = self._book
        lesson = book.lesson
        is_untouched = lesson.original is not None and book.text in lesson.blanks
        options: dict[str, Any] = {
            "selected": [test["id"] for test in self.tests],
            "omitted_runs": "all" if is_untouched else "unwritten",
            "stop": self._stop,
            "tell": self._keep if lesson.is_project else None,  # A lesson takes only a moment.
        }
        exercises = list(dict.fromkeys(test["exercise"] for test in self.tests))
        are_stages = lesson.is_project and set(exercises) <= {stage.name for stage in lesson.exercises}
        if are_stages and len(exercises) > 1:
            if self._early is not None:  # Each stage needs a process of its own.
                end_warm_process(self._early.process)
            report = grade_stages(book, workers=usable_cores(None), stages=exercises, **options)
        else:
            report = grade(book, start=early_start(self._early) if self._early else started, **options)
        return report.own_work()  # This removes the points for exercises that the library's code has solved.

    def _keep(self, interim: Report) -> None:
        self._interim = interim.own_work()
