"""A grading imports only what it needs, keeps that compiled, and never runs an earlier version of a student's file."""

import os
import py_compile
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.workbook import Workbook, start

TESTS = """
import pytest
from kazoo import marker

@pytest.mark.points(1)
def test_it(exercise):
    import kazoo.late
    assert exercise.answer() == 2
"""


@pytest.mark.long
def test_only_installed_modules_are_compiled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """An empty package stands in for kazoo. The student's folder is on the path, because the lesson has a module."""
    files = {
        "installed/kazoo/__init__.py": "marker = 1",
        "installed/kazoo/late.py": "",
        "lesson/test_exercise.py": TESTS,
        "lesson/exercise.py": "",
        "lesson/protocol.py": "",
        "student/protocol.py": "",
        "student/exercise.py": "from helper import answer",
        "student/helper.py": "def answer(): return 1",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, "utf-8")
    helper = tmp_path / "student" / "helper.py"
    stale, saved = Path(py_compile.compile(str(helper))), helper.stat().st_mtime
    helper.write_text("def answer(): return 2", "utf-8")
    os.utime(helper, (saved, saved))
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "installed"))
    assert grade(Workbook(Lesson(tmp_path / "lesson"), helper.with_name("exercise.py"))).status == "pass"
    compiled = [path for path in tmp_path.rglob("*.pyc") if path != stale]
    assert {path.parent.parent.name for path in compiled} == {"kazoo"}
    assert {path.name.partition(".")[0] for path in compiled} == {"__init__", "late"}


NOTES_IMPORTS = """
import os, sys

role = "tests" if any(word.endswith("warm_process") for word in sys.orig_argv) else "pytest"
notes = open(os.path.join(os.path.dirname(__file__), role), "w", buffering=1)

def note(event, arguments):
    if event == "exec":
        print(getattr(arguments[0], "co_filename", "").replace(os.sep, "/"), file=notes)

sys.addaudithook(note)
"""
"""A sitecustomize.py with which each of the two processes lists the files that it runs."""
NEEDLESS = {
    "pytest": ["grading/pytest_plugin/logged_run.py", "grading/credit/guard.py", "hypothesis/core.py"],
    "tests": [
        "pdb.py",
        "grading/pytest_plugin/plain_run.py",
        "grading/failing_case.py",
        "board/deck.py",
        "hypothesis/core.py",
    ],
}
NEEDLESS_WITH_LAZY_IMPORTS = {
    "pytest": ["check/fuzz/storms.py", "check/lint/targets.py", "check/verdict.py"],
    "tests": ["check/fuzz/report.py", "check/story.py", "check/verdict.py"],
}


def test_plain_pytest_loads_little_for_a_right_answer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """This is no long test, because CI runs only the quick ones on the newest Python."""
    lesson = find_lesson("01")
    book = start(lesson, tmp_path / lesson.name)
    shutil.copyfile(lesson.folder / SOLUTIONS, book.exercise)
    (tmp_path / "sitecustomize.py").write_text(NOTES_IMPORTS, "utf-8")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    command = [sys.executable, "-m", "pytest", "-k", "CountingCoordinator"]
    subprocess.run(command, cwd=book.exercise.parent, capture_output=True, check=True)
    for role, needless in NEEDLESS.items():
        if sys.version_info >= (3, 15):
            needless = [*needless, *NEEDLESS_WITH_LAZY_IMPORTS[role]]
        files = (tmp_path / role).read_text("utf-8").splitlines()
        assert any(file.endswith("/grading/exercise_checks.py") for file in files)
        assert [name for name in needless if any(file.endswith(f"/{name}") for file in files)] == [], role
