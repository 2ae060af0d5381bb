"""The computers of a student and of a teacher. Each has its own home, and each command its own process."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.runner.warm_process import can_fork
from tests.conftest import REPO
from tests.course.work.journeys.forking_python import ForkingPython
from tests.patience import PATIENCE
from tests.shipped_lessons import copy_lessons

NOT_DOWNLOADED = shutil.ignore_patterns(".consensus-lab", ".pytest_cache", ".ruff_cache", ".hypothesis")
INHERITED = ("PATH", "SYSTEMROOT", "TMPDIR", "TEMP", "LD_LIBRARY_PATH")
"""Any other variable could lead a command to the settings of whoever runs the tests."""


class Course:
    """This checkout as a student gets it, without the answers that somebody may have written into its lessons."""

    def __init__(self, folder: Path) -> None:
        self.wheel = folder / "site-packages"
        self.pythons = Pythons()
        self._rest = folder / "repository"  # all but the package
        for name in ("tests", "site/pages"):
            shutil.copytree(REPO / name, self._rest / name, ignore=NOT_DOWNLOADED)
        for name in ("README.md", "Makefile", "pyproject.toml"):
            shutil.copy(REPO / name, self._rest)
        copy_lessons(self._rest / "lessons")
        shutil.copytree(REPO / "consensus_lab", self.wheel / "consensus_lab", ignore=NOT_DOWNLOADED)
        shutil.copytree(self._rest / "lessons", self.wheel / "consensus_lab" / "_lessons")

    def unpack(self, folder: Path) -> None:
        """Make a new repository. What nobody edits is only linked, along with the bytecode of earlier journeys."""
        shutil.copytree(self._rest, folder, copy_function=os.link, ignore=self._lessons_at_top)
        shutil.copytree(self._rest / "lessons", folder / "lessons")
        no_lessons = shutil.ignore_patterns("_lessons")
        package = self.wheel / "consensus_lab"
        shutil.copytree(package, folder / package.name, copy_function=os.link, ignore=no_lessons)

    def _lessons_at_top(self, folder: str, names: list[str]) -> list[str]:
        return ["lessons"] if Path(folder) == self._rest else []


class Output(NamedTuple):
    stdout: str
    stderr: str

    @property
    def text(self) -> str:
        return self.stderr + self.stdout


class Pythons:
    """The first command of each kind gets a new Python. Later ones are forked from one that has done its imports."""

    def __init__(self) -> None:
        self._kinds_seen: set[tuple[str, ...]] = set()
        self._by_installation: dict[str, ForkingPython] = {}

    def run(self, arguments: tuple[str, ...], cwd: Path, variables: dict[str, str]) -> Output:
        kind = kind_of(arguments)
        if kind in self._kinds_seen and can_fork():
            installation = variables["PYTHONPATH"]
            if installation not in self._by_installation:
                self._by_installation[installation] = ForkingPython(variables)
            return Output(*self._by_installation[installation].run(arguments, cwd, variables))

        self._kinds_seen.add(kind)
        done = subprocess.run(
            [sys.executable, "-P", *arguments],
            cwd=cwd,
            env=variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            encoding="utf-8",
            timeout=PATIENCE,
            check=False,
        )
        return Output(done.stdout, done.stderr)

    def end(self) -> None:
        """Call this after each journey, because the next one may install the course at the same path."""
        for python in self._by_installation.values():
            python.end()
        self._by_installation.clear()


def kind_of(arguments: tuple[str, ...]) -> tuple[str, ...]:
    """The name of a script, a module or one of our commands, without its arguments."""
    match arguments:
        case ("-m", "consensus_lab", "learn", subcommand, *_):
            return "learn", subcommand
        case ("-m", "consensus_lab", name, *_) | ("-m", name, *_) | (name, *_):
            return (name,)


class Computer:
    def __init__(self, home: Path, course: Course) -> None:
        home.mkdir(parents=True)
        self.home = home
        self.cwd = home
        self.installation = course.wheel  # the folder from which Python imports the package
        self._pythons = course.pythons

    def python(self, *arguments: str) -> Output:
        """Run Python as an installed script would, without the working folder on the import path."""
        variables = {name: os.environ[name] for name in INHERITED if name in os.environ}
        variables |= dict.fromkeys(("HOME", "USERPROFILE", "WIN_PD_OVERRIDE_LOCAL_APPDATA"), str(self.home))
        variables |= {"PYTHONPATH": str(self.installation), "PYTHONUTF8": "1", "CONSENSUS_LAB_LANG": "en"}
        variables["COLUMNS"] = "1000"  # so that no path is broken in two
        output = self._pythons.run(arguments, self.cwd, variables)
        assert "Traceback" not in output.text, output.text
        return output

    def lab(self, *arguments: str) -> Output:
        return self.python("-m", "consensus_lab", *arguments)

    def typed(self, path: Path) -> str:
        return os.path.relpath(path, self.cwd)

    def shown(self, path: Path) -> str:
        return str("~" / path.relative_to(self.home))


class Marks(NamedTuple):
    """What a teacher has got out of one student's submission."""

    points: dict[tuple[str, str], float]  # by lesson and exercise
    students: set[str]
    said: str


class Teacher(Computer):
    """Has the wheel, and nothing of the student's but the submission."""

    def receive(self, submission: Path) -> None:
        (self.home / "class").mkdir()
        if submission.is_dir():
            shutil.copytree(submission, self.home / "class" / "Ada" / submission.name, copy_function=os.link)
        else:
            shutil.copy(submission, self.home / "class")

    def grade(self) -> Marks:
        said = self.lab("sweep", "submissions", "class", "--workers=1", "--json=marks.json").text
        report = self.home / "marks.json"
        rows = json.loads(report.read_bytes())["rows"] if report.exists() else []
        points = {}
        for row in rows:
            for exercise in row["exercises"]:
                key = row["lesson"], exercise["exercise"]
                points[key] = max(exercise["score"], points.get(key, 0))
        students = {row["student"].partition(" / ")[0] for row in rows}  # The rows of one student are numbered.
        return Marks(points, students, said)
