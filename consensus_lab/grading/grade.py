"""Grade a student's file with the tests of its lesson.

The tests come from the package, so an edit of the student's copy changes nothing. They run in another process, which
only logs the result of each test. The report is made here, even if that process dies. This is enough for a class, but
it is not a sandbox: a submission can forge its log.
"""

from __future__ import annotations

import importlib.util
import re
import shutil
import sys
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.grading.borrowed import borrowed
from consensus_lab.grading.child_process import ChildProcesses, Start, started
from consensus_lab.grading.events import Ending, Events
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Report
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput, read_text

PLUGIN = "consensus_lab.grading.pytest_plugin"
PATIENCE = 300.0  # seconds of processor time for a whole lesson; each test has a limit of its own
MEMORY = 2_000.0  # megabytes that the tests may hold
ABSENT = "not judged, and no points: the file has no exercise {exercise}"
NO_NAME = re.compile(r"\W")  # signs that the name of a module cannot have


class GraderFailed(RuntimeError):
    """The grader itself could not run. The text says why, and what to do."""


@dataclass(frozen=True)
class Options:
    """How to grade. `briefly`: skip the other tests of an exercise after the first failure. `coverage`: also report
    what the tests reached. `only`: the class of one exercise. `tests`: another file of tests. Each counts, even without
    a mark for points. `own`: run only that file.
    """

    patience: float = PATIENCE
    memory: float = MEMORY
    briefly: bool = False
    coverage: bool = False
    only: str = ""
    tests: Path | None = None
    own: bool = False

    def for_pytest(self) -> list[str]:
        """The options of `pytest_plugin`."""
        flags = {"--lab-briefly": self.briefly, "--lab-coverage": self.coverage, f"--lab-only={self.only}": self.only}
        limits = [f"--lab-seconds={self.patience}", f"--lab-memory={self.memory}"]
        return [*limits, *(flag for flag, wanted in flags.items() if wanted)]


def grade(
    book: Workbook,
    *,
    patience: float = PATIENCE,
    briefly: bool = False,
    coverage: bool = False,
    only: str = "",
    tests: Path | None = None,
    own: bool = False,
    memory: float = MEMORY,
    start: Start = started,
) -> Report:
    """Run the lesson's tests on this workbook's file. See `Options`.

    Raises GraderFailed if they could not be run at all, and BadInput for a mistake in the file `tests`.
    """
    options = Options(patience, memory, briefly, coverage, only, tests, own)
    if importlib.util.find_spec("pytest") is None:
        raise GraderFailed(tr("grading needs pytest: python -m pip install 'pytest>=9'"))
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as folder:
        desk = Path(folder)
        files = put_tests(book, desk, tests)[own:]
        children = ChildProcesses(desk, book.exercise, lambda log: command(book, desk, log, files, options), start)
        events = children.run()
    if tests is not None:
        refuse_mistakes(tests, files[-1].name, events)
    if not events.collected and not events.left_out:
        raise GraderFailed(
            tr(
                "the tests of {name} could not be started: {last_line}",
                name=book.lesson.name,
                last_line=last_line(children.said),
            )
        )
    excuse_absent(book, events)
    results = tuple(events.results(book.lesson))
    errors = tuple(dict.fromkeys(result.message for result in results if result.status == "error"))
    taken = round(time.monotonic() - began, 3)
    absent = {result.exercise for result in results if result.status == "absent"}
    lent = tuple(name for name in borrowed(book) if name not in absent)
    told = tuple(events.coverage), tuple(events.left_out)
    return Report(book.lesson.name, str(book.exercise), results, errors, taken, lent, *told)


def excuse_absent(book: Workbook, events: Events) -> None:
    """Count the tests of exercises that the student never had as absent, and not as failed.

    A test must have missed the class, too: a file can have it from an import that does not name it.
    """
    for name in {exercise.name for exercise in book.absent} & events.missed_classes:
        tests = [entry["id"] for entry in events.collected if entry["exercise"] == name]
        events.end(tests, Ending("absent", tr(ABSENT, exercise=name)))


def put_tests(book: Workbook, desk: Path, more: Path | None) -> list[Path]:
    """Copy the tests to a folder in which nothing of the student's decides."""
    (desk / "pytest.ini").write_text("[pytest]\naddopts = --strict-markers\n", encoding="utf-8")
    files = [Path(shutil.copyfile(book.lesson.folder / "test_exercise.py", desk / "test_exercise.py"))]
    if more is not None:
        files.append(desk / f"test_more_{NO_NAME.sub('_', more.stem)}.py")
        files[-1].write_text(read_text(more, errors="replace"), encoding="utf-8")
    return files


def refuse_mistakes(tests: Path, copy: str, events: Events) -> None:
    """Raise BadInput if this file of tests, which pytest knows by the name `copy`, does not load or has no test."""
    if copy in events.unloaded:
        raise BadInput(f"{tests}{events.unloaded[copy]}")
    if events.files is not None and copy not in events.files:
        raise BadInput(f"{tests} has no test: the name of a test begins with test_, and that of its class with Test")


def try_tests(lesson: Lesson, tests: Path) -> None:
    """Run a file of tests on the exercises as they are shipped. Raises like `grade`."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-") as folder:
        shipped = Path(shutil.copyfile(lesson.folder / "exercise.py", Path(folder) / "exercise.py"))
        grade(Workbook(lesson, shipped), tests=tests, own=True, briefly=True)


def command(book: Workbook, desk: Path, log: Path, files: list[Path], options: Options) -> list[str]:
    """How to start pytest: without any ini file, conftest or plugin of the student's surroundings."""
    named = [f"--lab-exercise={book.exercise}", f"--lab-traces={book.traces}", f"--lab-log={log}"]
    named += [f"--lab-lesson={modules_for(book)}"] if book.lesson.modules else []
    named += [f"--lab-every={files[-1].name}"] if options.tests else []
    quiet = ["-q", "--no-header", "--tb=no", "-p", "no:cacheprovider", "-p", PLUGIN]
    quiet += ["-p", "no:unraisableexception"]  # it collects all garbage five times at the end
    place = ["-c", str(desk / "pytest.ini"), "--rootdir", str(desk), *map(str, files)]
    return [sys.executable, "-P", "-m", "pytest", *quiet, *named, *options.for_pytest(), *place]


def modules_for(book: Workbook) -> Path:
    """The folder with the lesson's own modules: the student's, if they are exact copies, so that traces name those."""
    lesson, own = book.lesson.folder, book.exercise.parent
    copies = [own / name for name in book.lesson.modules]
    exact = all(copy.is_file() and copy.read_bytes() == (lesson / copy.name).read_bytes() for copy in copies)
    return own.resolve() if exact else lesson


def last_line(said: str) -> str:
    lines = [line.strip() for line in said.splitlines() if line.strip()]
    return lines[-1] if lines else tr("pytest printed nothing")
