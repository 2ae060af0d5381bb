"""Copies the lessons as they are shipped. Whoever runs the tests may have answered in this checkout's lessons/."""

import shutil
from pathlib import Path

from consensus_lab.grading.lessons import Lesson, is_secret
from consensus_lab.grading.originals import ORIGINALS
from tests.conftest import REPO

LESSONS = REPO / "lessons"


def copy_lesson(lesson: Lesson, target: Path) -> Path:
    """Copy a lesson's folder with its solutions, but with its original exercise.py and without anybody's modules."""
    target.mkdir(parents=True, exist_ok=True)
    own_files = lesson.files
    for file in lesson.folder.iterdir():
        if file.name in own_files or is_secret(file.name):
            (target / file.name).write_bytes(lesson.shipped_bytes(file.name))
    return target


def copy_lessons(target: Path) -> Path:
    """Copy all of lessons/ in the same way."""
    left_out = shutil.ignore_patterns("[0-9][0-9]_*", ".*", "__pycache__")
    shutil.copytree(LESSONS, target, ignore=left_out, dirs_exist_ok=True)
    shutil.copytree(LESSONS / ORIGINALS, target / ORIGINALS, dirs_exist_ok=True)
    for original in (LESSONS / ORIGINALS).glob("*.py"):
        copy_lesson(Lesson(LESSONS / original.stem), target / original.stem)
    return target
