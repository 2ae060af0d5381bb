"""A grading keeps the installed modules compiled, and never runs an earlier version of a student's file."""

import os
import py_compile
from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook

TESTS = """
import pytest
from kazoo import marker

@pytest.mark.points(1)
def test_it(exercise):
    assert exercise.answer() == 2
"""


@pytest.mark.long
def test_only_installed_modules_are_compiled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """An empty package stands in for kazoo. The student's folder is on the path, because the lesson has a module."""
    files = {
        "installed/kazoo/__init__.py": "marker = 1",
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
    assert {path.parent.parent.name for path in tmp_path.rglob("*.pyc") if path != stale} == {"kazoo"}
