"""Decides in which folder the steps save a learner's work, and creates that folder as `learn start` does."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from itertools import count
from pathlib import Path

from consensus_lab.grading.lessons import DEFINED, HOMES, SOLUTIONS, Lesson
from consensus_lab.grading.workbook import PRIVATE, Workbook, start, workbook_of, writing
from consensus_lab.scenarios.user_files import BadInput, read_text
from consensus_lab.sim.trace_files import write_whole
from consensus_lab.steps.methods import method_in
from consensus_lab.tui.preferences import Preferences

FILE = "exercise.py"
SPARE_HOME = "consensus-lab"
"""The folder in the user's home that takes the work if the working folder cannot."""


class LessonInPlace(Lesson):
    """A lesson that is not installed, so that its only exercise.py is the one in which the learner writes.

    We keep a copy of that file as we first saw it. The blanks are read from the copy, so they can be told from the
    learner's rules, and a half-typed line cannot keep the lesson from opening.
    """

    @property
    def _original(self) -> Path:
        return self.folder / PRIVATE / "original_exercise.py"

    def read(self, file: str) -> str:
        text = super().read(file)
        if file != FILE or not self._original.is_file():
            return text
        original = read_text(self._original)
        new_names = set(DEFINED.findall(text)) - set(DEFINED.findall(original))
        has_new_exercises = any("NotImplementedError" in (method_in(text, name) or "") for name in new_names)
        return text if has_new_exercises else original

    def keep_original(self) -> None:
        with suppress(OSError):
            self._original.parent.mkdir(exist_ok=True)
            write_whole(self._original, self.read(FILE))


def for_learner(lesson: Lesson) -> Lesson:
    """A user's folder that has the solutions is its author's, whose blanks must stay. Any other is worked in."""
    is_in_place = lesson.own and not (lesson.folder / SOLUTIONS).is_file()
    return LessonInPlace(lesson.folder, own=True) if is_in_place else lesson


class Folders:
    """Finds the work on each lesson: in the working folder, as `learn` does, or else where it was saved last."""

    def __init__(self, preferences: Preferences) -> None:
        self._preferences = preferences
        self._chosen: dict[str, Path] = {}  # the files that the user has named in a command, by lesson

    def choose(self, book: Workbook) -> None:
        """Use this copy of its lesson, whatever other copies there are."""
        if book.exercise.resolve() != (book.lesson.folder / FILE).resolve():
            self._chosen[book.lesson.name] = book.exercise

    def find(self, lesson: Lesson) -> Workbook | None:
        """The learner's copy of a lesson. None if there is none yet."""
        files = [file for file in self._candidates(lesson) if os.path.isfile(file)]
        writable = [file for file in files if is_writable(file)]
        return Workbook(lesson, (writable or files)[0]) if files else None

    def open(self, lesson: Lesson) -> Workbook:
        """The learner's copy of a lesson, which is created if necessary. Raises BadInput."""
        book = self.find(lesson)
        if book is None:
            try:
                book = start(lesson, self._usual_folder(lesson))
            except BadInput:
                book = start(lesson, _spare_folder(lesson))
        if isinstance(lesson, LessonInPlace):
            lesson.keep_original()
        self._remember(book)
        return book

    def move(self, book: Workbook) -> Workbook:
        """Copy work that can no longer be saved where it is to a new folder, and go on there. Raises BadInput."""
        moved = start(book.lesson, _spare_folder(book.lesson))
        with writing(moved.exercise):
            if book.exercise.is_file():
                write_whole(moved.exercise, book.exercise.read_bytes())
        moved.remember(**book.progress)
        self._chosen[book.lesson.name] = moved.exercise
        self._remember(moved)
        return moved

    def _candidates(self, lesson: Lesson) -> Iterator[Path]:
        if lesson.name in self._chosen:
            yield self._chosen[lesson.name]
        if isinstance(lesson, LessonInPlace):
            yield lesson.folder / FILE
        elif not lesson.own and workbook_of(lesson).started:
            yield workbook_of(lesson).exercise
        yield self._usual_folder(lesson) / FILE
        remembered = self._remembered.get(lesson.name)
        if isinstance(remembered, str):
            yield Path(remembered)

    def _usual_folder(self, lesson: Lesson) -> Path:
        if lesson.own:
            return lesson.folder.with_name(f"my_{lesson.name}")
        try:
            here = Path.cwd().resolve()
        except OSError:  # The working folder has been deleted.
            return Path.home() / SPARE_HOME / lesson.name
        shipped_folders = (*HOMES, lesson.folder.parent)
        if any(here.is_relative_to(folder.resolve()) for folder in shipped_folders):
            return Path.home() / SPARE_HOME / lesson.name
        is_in_another_lesson = os.path.isfile(FILE) and os.path.isfile("test_exercise.py")
        return here.parent / lesson.name if is_in_another_lesson else Path(lesson.name)

    @property
    def _remembered(self) -> dict[str, object]:
        files = self._preferences.get("work")
        return files if isinstance(files, dict) else {}

    def _remember(self, book: Workbook) -> None:
        self._preferences.remember("work", self._remembered | {book.lesson.name: os.path.abspath(book.exercise)})


def is_writable(file: Path) -> bool:
    """Whether a file may be replaced, which needs a new file beside it."""
    if not file.exists():
        return True  # Only the attempt can tell.
    return os.access(file, os.W_OK) and os.access(file.parent, os.W_OK)


def _spare_folder(lesson: Lesson) -> Path:
    """A folder in the user's home that does not exist yet."""
    home = Path.home() / SPARE_HOME
    names = (lesson.name if number == 1 else f"{lesson.name}-{number}" for number in count(1))
    return next(home / name for name in names if not os.path.lexists(home / name))
