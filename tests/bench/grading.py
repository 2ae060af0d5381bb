"""The processor time that right answers to lessons 01 to 06 take to grade, and what the fuzzer's engine saves of it."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from unittest.mock import patch

from consensus_lab.grading import exercise_checks
from consensus_lab.grading.fast_runs import NotJudged
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.protocols import paxos, two_phase_commit

LESSONS = ("two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "election", "zab")
STORMS = {"two-phase commit": two_phase_commit.cast, "Paxos": paxos.cast}


def seconds(work: Callable[[], object]) -> float:
    """Processor time, other processes included."""
    before = sum(os.times()[:4])
    work()
    return sum(os.times()[:4]) - before


def passes(book: Workbook, only: str = "") -> None:
    assert {result.status for result in grade(book, only=only).results} == {"pass"}


def main() -> None:
    """Print a line for each lesson, and for each storm."""
    print(f"{'seconds of processor time':<26}{'lesson':>7}  its slowest exercise, graded alone")
    for lesson in map(find_lesson, LESSONS):
        with tempfile.TemporaryDirectory() as folder:
            book = Workbook(lesson, Path(shutil.copyfile(lesson.folder / "solution.py", Path(folder) / "exercise.py")))
            whole = seconds(partial(passes, book))
            slowest, name = max((seconds(partial(passes, book, each.name)), each.name) for each in lesson.exercises)
        print(f"{lesson.name:<26}{whole:>7.1f}  {slowest:.1f} {name}", flush=True)
    for name, cast in STORMS.items():
        storm = partial(exercise_checks.storm, cast(), seeds=500)
        fast = seconds(storm)
        with patch.object(exercise_checks, "failing_seed", side_effect=NotJudged):
            slow = seconds(storm)
        print(f"storm of {name}: {slow:.2f} s in the simulator, {fast:.2f} s on the fuzzer's engine: {slow / fast:.1f}")
