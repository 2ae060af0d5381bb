"""How long a student waits for plain pytest, as a ratio to a run of one empty test.

The aims are twice the empty run for one exercise, and four times for a solved lesson. The times are by the clock,
because the tests run in a second process. The runs take turns, so that a busy machine slows all of them alike.
"""

from __future__ import annotations

import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start

ROUNDS = 7
EMPTY = "empty"
EXERCISES = {"01_two_phase_commit": "CountingCoordinator", "03_paxos": "VotingAcceptor", "12_locks": "ExclusiveLock"}
PLUGINS = ("-p", "_hypothesis_pytestplugin", "-p", "consensus_lab.zookeeper.testing.plugin")
"""The plugins of a default installation. Those of our own tests would make the empty run look slower than it is."""


def seconds(arguments: str, folder: Path) -> float:
    environment = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")}
    environment |= {"HOME": str(folder), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-P", "-m", "pytest", *PLUGINS, *arguments.split()]
    began = time.perf_counter()
    subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=True)
    return time.perf_counter() - began


def prepare(folder: Path) -> list[str]:
    """Write the empty test and the solved lessons, and return the arguments of each run."""
    (folder / EMPTY).mkdir()
    (folder / EMPTY / "test_nothing.py").write_text("def test_nothing():\n    pass\n", encoding="utf-8")
    runs = [EMPTY]
    for name, exercise in EXERCISES.items():
        lesson = find_lesson(name)
        book = start(lesson, folder / name)
        shutil.copyfile(lesson.folder / "solution.py", book.exercise)
        runs += [f"{name} -k {exercise}", name]
    return runs


def main() -> None:
    """Print the median time of each run, and its ratio to that of the empty one."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        times: dict[str, list[float]] = {arguments: [] for arguments in prepare(folder)}
        for arguments in times:
            seconds(arguments, folder)  # Python compiles the modules in the first run.
        for _ in range(ROUNDS):
            for arguments, taken in times.items():
                taken.append(seconds(arguments, folder))
    empty = statistics.median(times[EMPTY])
    for arguments, taken in times.items():
        median = statistics.median(taken)
        print(f"pytest {arguments:<45}{median:6.2f} s {median / empty:5.1f} times the empty run")
