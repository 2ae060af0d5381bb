"""Makes a student's work of mixed quality, and carries it into each form in which it can be handed in."""

import io
import json
import zipfile
from collections.abc import Callable, Mapping
from pathlib import Path
from random import Random
from typing import NamedTuple

from consensus_lab.course.classroom.submissions import downloaded
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.work.archives import EXPORT_FORMAT
from consensus_lab.course.work.assignments import Assignment, Task
from consensus_lab.course.work.exports import files_of_record
from consensus_lab.course.work.packs import files_of, pack, pack_lessons
from consensus_lab.grading.exercise_text import with_exercise_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook, start

QUALITIES = ("right", "wrong", "untouched", "half-written", "changed")
OPEN_BRACKET = "def more(self):\n    return min(\n"
Books = Mapping[str, Workbook]


def answer(book: Workbook, exercise: str, quality: str = "right") -> None:
    """Write an answer. All but a wrong or an untouched one have passed their tests, at least before the last edit."""
    lesson = book.lesson
    if quality == "untouched":
        return
    if quality != "wrong":
        book.write(with_exercise_of(book.text, lesson.read("solution.py"), exercise))
        versions = book.progress.get("versions", {}) | {exercise: book.versions[exercise]}
        book.remember(passed=sorted(book.once_passed | {exercise}), versions=versions)
    if quality == "half-written":
        book.write(with_method(book.text, lesson, exercise, f"{method_in(book.text, exercise)}\n{OPEN_BRACKET}"))
    elif quality != "right":
        book.write(with_method(book.text, lesson, exercise, faulty_rule(lesson, exercise) + "# my attempt\n"))


def faulty_rule(lesson: Lesson, exercise: str) -> str:
    starts = [step.start for step in steps_of(lesson).all if step.exercise == exercise and step.start]
    return starts[0].rstrip() + "\n" if starts else method_in(lesson.read("exercise.py"), exercise)


def mixed_work(assignment: Assignment, folder: Path, chance: Random, weights=None) -> tuple[Books, dict[Task, str]]:
    """The student's lessons, and the quality of each assigned answer."""
    books = {lesson.name: start(lesson, folder / lesson.name) for lesson in assignment.lessons}
    qualities = {}
    for lesson, exercises in assignment.exercises.items():
        for exercise in exercises:
            (quality,) = chance.choices(QUALITIES, weights)
            answer(books[lesson], exercise, quality)
            qualities[Task(lesson, exercise)] = quality
    return books, qualities


# -- the forms -------------------------------------------------------------------------------------------------------


def zipped(files) -> bytes:
    whole = io.BytesIO()
    with zipfile.ZipFile(whole, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return whole.getvalue()


def record_of(book: Workbook) -> dict:
    """What a browser would have stored."""
    versions = book.progress.get("versions", {})
    marks = {name: {"passed": True, "earned": 1, "version": versions[name]} for name in book.once_passed}
    record = {"version": 1, "edition": "0", "known": [], "hints": {}, "writes": {"tab": 1}, "points": 0, "earlier": []}
    return record | {"files": {"exercise.py": book.text}, "marks": marks}


def export_of(books: Books, **more) -> str:
    lessons = {name: record_of(book) for name, book in books.items()}
    return json.dumps({"format": EXPORT_FORMAT, "version": 1, "lessons": lessons, "pages": []} | more)


def _whole_folders(books: Books) -> dict[str, bytes]:
    files = {}
    for name, book in books.items():
        folder = book.exercise.parent
        for file in filter(Path.is_file, folder.rglob("*")):
            files[f"{name}/{file.relative_to(folder).as_posix()}"] = file.read_bytes()
    return files


def _as_pack(books: Books, student: str) -> dict[str, bytes]:
    return {f"{student}.zip": pack_lessons({name: files_of(book) for name, book in books.items()}, student)}


def _as_pack_of_the_site(books: Books, student: str) -> dict[str, bytes]:
    lessons = {name: files_of_record(name, record_of(book)) for name, book in books.items()}
    return {f"{student}.zip": pack_lessons(lessons, student)}


FORMS: dict[str, Callable[[Books, str], dict[str, bytes]]] = {
    "folder": lambda books, student: {f"{student}/{name}": data for name, data in _whole_folders(books).items()},
    "zipped folder": lambda books, student: {f"{student}.zip": zipped(_whole_folders(books))},
    "pack": _as_pack,
    "pack of the site": _as_pack_of_the_site,
    "export": lambda books, student: {f"{student}.json": export_of(books).encode()},
    "export in UTF-16": lambda books, student: {f"{student}.json.txt": export_of(books).encode("utf-16")},
    "a pack for each lesson": lambda books, student: {
        f"{student}/{name}.zip": pack(book, student) for name, book in books.items()
    },
    "loose files": lambda books, student: {
        f"{student}/exercise ({number}).py": book.text.replace("\n", "\r\n").encode("utf-8-sig")
        for number, book in enumerate(books.values())
    },
}
"""Each makes the files of one student in a class's folder."""
WITHOUT_PROGRESS = ("loose files",)


def hand_in(form: str, books: Books, student: str, folder: Path) -> Path:
    """Return the file or folder that the teacher gets."""
    files = FORMS[form](books, student)
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return folder / next(iter(files)).partition("/")[0]


def contents(path: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in (path, *path.rglob("*")) if file.is_file()}


class Found(NamedTuple):
    rows: list[dict]
    ignored: list[str]


def found_in(*paths: Path, students=()) -> Found:
    """What a sweep would grade in these paths, and the names of the entries without a submission."""
    with downloaded(paths, students) as everyone:
        return Found(list(everyone), [entry.name for entry in everyone.ignored])
