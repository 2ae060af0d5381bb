"""How long a student waits for plain pytest, as a ratio to a run of one empty test in the same installation.

The aims are twice the empty run for one exercise, and four times for a solved lesson. They are for the time by the
clock. The CPU time beside it includes the second process, in which the tests run. As a student would, we edit the file
before each run. The runs take turns, so that a busy machine slows all of them alike. It needs uv.

On two shared cores of an AMD EPYC, with Python 3.15 and pip, the medians of five runs were 2.4 to 2.8 times the empty
run for one exercise of two-phase commit, Paxos or the election, and 5.6 to 6.7 times for the whole lesson. For locks,
they were 5.2 and 8.1 times.
"""

import resource
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from tests.tools.bench.installations import INSTALLERS, Seconds, installed_by, median_of, users_environment

ROUNDS = 7
EMPTY = "empty"
EXERCISES = {
    "01_two_phase_commit": "CountingCoordinator",
    "03_paxos": "VotingAcceptor",
    "05_election": "JudgingPeer",
    "12_locks": "ExclusiveLock",
}


def cpu_time_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def edit(exercise: Path) -> None:
    """Change the code of a file, so that no verdict that was stored for it holds any longer."""
    with exercise.open("a", encoding="utf-8") as file:
        file.write(f"\nEDITED = {time.time_ns()}\n")


def time_run(python: Path, arguments: str, folder: Path) -> Seconds:
    words = arguments.split()
    if arguments != EMPTY:
        edit(folder / words[0] / "exercise.py")
    command = [python.with_name("pytest"), *words]
    cpu_before = cpu_time_of_children()
    began = time.perf_counter()
    subprocess.run(command, cwd=folder, env=users_environment(folder), capture_output=True, check=True)
    return Seconds(time.perf_counter() - began, cpu_time_of_children() - cpu_before)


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


def time_runs(python: Path) -> dict[str, list[Seconds]]:
    """The times of each run in the installation that has this interpreter."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        times: dict[str, list[Seconds]] = {arguments: [] for arguments in prepare(folder)}
        for arguments in times:
            time_run(python, arguments, folder)  # Python compiles the modules in the first run.
        for _ in range(ROUNDS):
            for arguments, taken in times.items():
                taken.append(time_run(python, arguments, folder))
    return times


def print_times(title: str, times: dict[str, list[Seconds]]) -> None:
    """Print the median times of each run, and their ratios to those of the empty one."""
    print(f"{title:<52}{'clock':>8}{'ratio':>7}{'CPU':>10}{'ratio':>7}")
    empty = median_of(times[EMPTY])
    for arguments, taken in times.items():
        clock, cpu = median_of(taken)
        by_clock = f"{clock:6.2f} s{clock / empty.clock:7.1f}"
        by_cpu = f"{cpu:8.2f} s{cpu / empty.cpu:7.1f}"
        print(f"pytest {arguments:<45}{by_clock}{by_cpu}", flush=True)


def main() -> None:
    for installer in INSTALLERS:
        with installed_by(installer) as python:
            print_times(f"installed by {installer}", time_runs(python))
