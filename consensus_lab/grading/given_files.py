"""The files of a lesson that a student is given, such as its handout and tests, and the lesson's later corrections.

A folder records a checksum of each file as it was given. That tells a teacher's correction from a student's own edit.
"""

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.grading.markdown_comments import bytes_without_comments, is_markdown
from consensus_lab.scenarios import remembered
from consensus_lab.whole_files import write_whole

if TYPE_CHECKING:
    pass
from consensus_lab.grading.code_versions import checksum_of

GIVEN = "given.json"
"""The file in the private folder that has a checksum of each file as the student has got it."""
GIVEN_VERSION = 1


@dataclass(frozen=True)
class GivenFiles:
    """The lesson's files in the folder of a `Workbook`."""

    lesson: Lesson
    exercise: Path  # the student's file, beside which the others are
    private: Path  # the workbook's hidden folder
    is_template: bool  # whether the student's file is the lesson's own exercise.py

    @property
    def outdated(self) -> tuple[str, ...]:
        """The files, other than exercise.py, that the lesson has changed or gained since the student got them.

        In a folder without a record of what was given, any changed file counts. Its tests don't, because students add
        their own there, and are graded by the lesson's anyway.
        """
        given = self._given
        if given:
            return tuple(name for name in self._unlike_lesson if not self._is_current(name, given.get(name)))
        present = [name for name in self._unlike_lesson if os.path.isfile(self.exercise.parent / name)]
        return tuple(name for name in present if name != "test_exercise.py")

    @property
    def outdated_or_missing(self) -> list[str]:
        """The files that an update writes. A file that only the student has changed is not among them."""
        given = self._given
        return [
            name
            for name in self._unlike_lesson
            if not self._is_current(name, given.get(name)) or not os.path.exists(self.exercise.parent / name)
        ]

    def is_as_given(self, name: str) -> bool:
        """Whether the record shows that the student has not changed this file. Raises OSError."""
        return _checksum_of_lines((self.exercise.parent / name).read_bytes()) == self._given.get(name)

    def changed(self, names: Iterable[str]) -> list[Path]:
        """The paths of the named files that exist in the folder but differ from what a student gets."""
        changed = []
        for name in names:
            path = self.exercise.parent / name
            if path.exists() and (
                not path.is_file() or path.read_bytes() not in _forms_for_students(self.lesson, name)
            ):
                changed.append(path)
        return changed

    def receive(self, names: Sequence[str]) -> None:
        """Write these files of the lesson into the student's folder, and record the lesson's state. Raises OSError."""
        for name in names:
            file = self.exercise.parent / name
            file.parent.mkdir(parents=True, exist_ok=True)
            write_whole(file, _for_students(self.lesson, name))
        if names:
            checksums = {name: self._checksum_of_handout(name) for name in self.lesson.files}
            with suppress(OSError):  # The folder works without this record.
                record = {"version": GIVEN_VERSION, "lesson": self.lesson.name, "files": checksums}
                remembered.store(self.private / GIVEN, record)

    @property
    def _given(self) -> dict[str, str]:
        stored = remembered.recall(self.private / GIVEN) or {}
        files = stored.get("files")
        is_usable = stored.get("lesson") == self.lesson.name and not remembered.is_newer(stored, GIVEN_VERSION)
        return files if is_usable and isinstance(files, dict) else {}

    def _checksum_of_handout(self, name: str) -> str:
        return _checksum_of_lines(_for_students(self.lesson, name))

    def _is_current(self, name: str, checksum: str | None) -> bool:
        """Whether a file that was given with this checksum has not changed in the lesson since."""
        return any(checksum == _checksum_of_lines(form) for form in _forms_for_students(self.lesson, name))

    @property
    def _unlike_lesson(self) -> list[str]:
        """The lesson's further files that this folder lacks or has changed. Empty unless it is a student's copy."""
        folder = self.exercise.parent
        is_whole_folder = self.exercise.name == "exercise.py" and os.path.isfile(folder / "test_exercise.py")
        is_authors = os.path.isfile(folder / SOLUTIONS) and not self._given
        if not is_whole_folder or is_authors or self.is_template or folder.resolve() == self.lesson.folder.resolve():
            return []
        names = [name for name in self.lesson.files if os.path.isfile(self.lesson.folder / name)]
        return [name for name in names if name != "exercise.py" and not self._has_current(name)]

    def _has_current(self, name: str) -> bool:
        """A starter repository has a handout as it is shipped, with its links to the chapters. Comments don't count."""
        try:
            data = (self.exercise.parent / name).read_bytes()
        except OSError:
            return False
        checksum = _checksum_of_lines(bytes_without_comments(data) if is_markdown(name) else data)
        return checksum in (self._checksum_of_handout(name), _checksum_of_lines(self.lesson.shipped_bytes(name)))


def _for_students(lesson: Lesson, name: str) -> bytes:
    """A lesson's file as a student gets it."""
    return _without_chapter_links(name, lesson.shipped_bytes(name))


def _forms_for_students(lesson: Lesson, name: str) -> Iterator[bytes]:
    """What an untouched copy of a lesson's file may have. Up to release 0.13.0, Markdown came with its comments."""
    yield _for_students(lesson, name)
    if is_markdown(name):
        yield _without_chapter_links(name, (lesson.folder / name).read_bytes())


def _without_chapter_links(name: str, shipped: bytes) -> bytes:
    """The chapters are not beside a student's folder, so in a handout each link to one becomes its title in italics."""
    if not name.endswith(".md"):
        return shipped
    # This matches [title](../../site/...). In 0.3.0 the chapters were in course/, and a teacher may still link there.
    chapter_link = rb"\[([^]]+)]\(\.\./\.\./(?:site|course)/[^)]+\)"
    return re.sub(chapter_link, rb"*\1*", shipped)


def _checksum_of_lines(data: bytes) -> str:
    """On Windows, git and editors may change the line ends of a file that nobody has edited."""
    return checksum_of(data.replace(b"\r\n", b"\n"))
