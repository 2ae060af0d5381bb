"""What a long list of known files costs, as a teacher has it who has graded a whole class file by file.

The goal: `learn pack` and `grade` take about as long with 300 known files as with none, whether those are present or
gone.
"""

import os
import shutil
import subprocess
import tempfile
from dataclasses import asdict
from functools import partial
from pathlib import Path
from unittest.mock import patch

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.known_files import SETTING, Entry
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.installation import python_command
from tests.tools.bench.grading import seconds

STUDENTS = 300
REPEATS = 3
COMMANDS = {"learn pack": ("learn", "pack", "--all", "Ada"), "grade": ("grade", "ping", "1")}


def graded_class(folder: Path, students: int, preferences: Preferences) -> list[Path]:
    """Write and list a file for each student, all different, as if each had been graded and had passed."""
    lesson = find_lesson("ping")
    solution = lesson.read("solution.py")
    results = {exercise.name: True for exercise in lesson.exercises}
    files = [folder.resolve() / f"student{number}" / "exercise.py" for number in range(students)]
    for number, file in enumerate(files):
        file.parent.mkdir(parents=True)
        file.write_text(solution.replace("ctx", f"ctx{number}"), "utf-8")
        Workbook(lesson, file).remember(passed=list(results), points=dict.fromkeys(results, 3))
    entry = asdict(Entry(lesson.name, has_had_work=True, results=results))
    preferences.remember(SETTING, preferences.get(SETTING, {}) | dict.fromkeys(map(str, files), entry))
    return files


def run(home: Path, *words: str) -> str:
    command = python_command("-m", "consensus_lab", *words)
    return subprocess.run(command, cwd=home, capture_output=True, text=True, check=True).stdout


def measured(home: Path) -> dict[str, float]:
    """The least CPU time of each command."""
    return {name: min(seconds(partial(run, home, *words)) for _ in range(REPEATS)) for name, words in COMMANDS.items()}


def report(situation: str, home: Path, without_files: dict[str, float]) -> None:
    for name, taken in measured(home).items():
        ratio = taken / without_files[name]
        print(f"{name}, {STUDENTS} known files that are {situation}: {taken:.2f} s, {ratio:.2f} times as long")
    print(f"  learn pack prints {len(run(home, *COMMANDS['learn pack']).splitlines())} lines")


def main() -> None:
    with tempfile.TemporaryDirectory() as scratch:
        home = Path(scratch)
        with patch.dict(os.environ, HOME=scratch, XDG_CONFIG_HOME=scratch, WIN_PD_OVERRIDE_LOCAL_APPDATA=scratch):
            lesson = find_lesson("ping")
            own = start(lesson, home / lesson.name)
            own.write(lesson.read("solution.py"))
            run(home, "grade", "ping")
            without_files = measured(home)
            for name, taken in without_files.items():
                print(f"{name}, no other known file: {taken:.2f} s")

            graded_class(home / "class", STUDENTS, Preferences.of_user())
            report("present", home, without_files)
            shutil.rmtree(home / "class")
            report("gone", home, without_files)
