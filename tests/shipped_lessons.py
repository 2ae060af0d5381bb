"""Copies the lessons as they are shipped. Whoever runs the tests may have answered in this checkout's lessons/."""

from functools import cache
from pathlib import Path

from consensus_lab.grading.lessons import UNITS, Lesson, is_secret
from consensus_lab.grading.originals import ORIGINALS
from tests.conftest import REPO

LESSONS = REPO / "lessons"


def copy_lesson(lesson: Lesson, target: Path) -> Path:
    """Copy a lesson's folder with its solutions, but with its original exercise.py and without anybody's modules."""
    _write(_shipped_files(lesson), target)
    return target


def copy_lessons(target: Path) -> Path:
    """Copy all of lessons/ in the same way."""
    for folder, files in _all_lessons().items():
        _write(files, target / folder)
    return target


@cache
def _all_lessons() -> dict[str, dict[str, bytes]]:
    """The files of each folder. Hundreds of tests copy them, and none may change this checkout."""
    folders = {name: _files_in(LESSONS / name) for name in ("", ORIGINALS, UNITS)}
    for original in (LESSONS / ORIGINALS).glob("*.py"):
        folders[original.stem] = _shipped_files(Lesson(LESSONS / original.stem))
    return folders


def _files_in(folder: Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in folder.glob("[!.]*") if file.is_file()}


def _shipped_files(lesson: Lesson) -> dict[str, bytes]:
    own_files = lesson.files
    names = [file.name for file in lesson.folder.iterdir() if file.name in own_files or is_secret(file.name)]
    return {name: lesson.shipped_bytes(name) for name in names}


def _write(files: dict[str, bytes], folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for name, data in files.items():
        (folder / name).write_bytes(data)
