"""What right answers to lessons 00 to 15 take to grade, how soon `learn` has a verdict, and what the fuzzer's engine
saves.

The goals: under 3 s of processor time for an exercise, under 10 s for a lesson, and the verdict within 1 s of a save
for half of the exercises.
"""

import os
import shutil
import statistics
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from unittest.mock import patch

from consensus_lab.cli.learn_session import PAUSE, LearnSession
from consensus_lab.grading import exercise_checks
from consensus_lab.grading.exercise_checks import NeedsSimulator
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson, lessons
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.protocols import paxos, two_phase_commit

EXERCISE, LESSON, VERDICT = 3, 10, 1  # the goals, in seconds
STORMS = {"two-phase commit": two_phase_commit.cast, "Paxos": paxos.cast}


def seconds(work: Callable[[], object]) -> float:
    """Processor time, other processes included."""
    before = sum(os.times()[:4])
    work()
    return sum(os.times()[:4]) - before


def passes(book: Workbook, only: str = "") -> None:
    assert {result.status for result in grade(book, only=only).results} == {"pass"}


def verdicts(book: Workbook) -> list[float]:
    """For each exercise, seconds by the clock from a save to the screen's lines, with the longest wait for a look."""
    taken = []
    with warm_start(book.lesson.folder / "test_exercise.py", 1) as warm:
        for exercise in book.lesson.exercises:
            session = LearnSession(book, exercise, start=warm)
            if not taken:
                session.grade()  # as when `learn` begins
            began = time.perf_counter()
            session.grade()
            list(session.lines())
            taken.append(time.perf_counter() - began + PAUSE)
            assert session.has_passed
    return taken


def measure(lesson: Lesson) -> list[float]:
    """Print the line of a lesson, and return its `verdicts`. A figure that misses its goal has a `!`."""
    with tempfile.TemporaryDirectory() as folder:
        book = start(lesson, Path(folder))
        shutil.copyfile(lesson.folder / "solution.py", book.exercise)
        whole = seconds(partial(passes, book))
        alone = [seconds(partial(passes, book, each.name)) for each in lesson.exercises]
        waits = verdicts(book)
    each = "".join(f"{taken:4.1f}{' !'[taken >= EXERCISE]}" for taken in alone)
    print(f"{lesson.name:<24}{whole:5.1f}{' !'[whole >= LESSON]} {each:<42}", *(f"{wait:4.1f}" for wait in waits))
    return waits


def main() -> None:
    """Print a line for each lesson, and for each storm."""
    print(f"{'processor time of':<23}{'lesson':<9}{'each exercise, in a new process':<43}from a save to the verdict")
    waits = [wait for lesson in lessons() if lesson.name < "16" for wait in measure(lesson)]
    soon, median = sum(wait <= VERDICT for wait in waits), statistics.median(waits)
    print(f"the verdict comes within {VERDICT} s for {soon} of {len(waits)} exercises; the median is {median:.2f} s")
    for name, cast in STORMS.items():
        storm = partial(exercise_checks.storm, cast(), seeds=500)
        fast = seconds(storm)
        with patch.object(exercise_checks, "_on_fuzzers_engine", side_effect=NeedsSimulator):
            slow = seconds(storm)
        print(f"storm of {name}: {slow:.2f} s in the simulator, {fast:.2f} s on the fuzzer's engine: {slow / fast:.1f}")
