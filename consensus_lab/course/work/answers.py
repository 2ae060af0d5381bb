"""Decides which of a student's files counts for a lesson.

Students keep backups, so their work may have several files for one lesson. **Written work counts before an untouched
copy, and otherwise the file in the more usual place counts.** `Precedence` lists those places. If two different files
are level, nothing is guessed: `Work.chosen` refuses them, and in a class each gets a row (`classroom.ownership`).
"""

import hashlib
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from consensus_lab.course.work.exports import Export
from consensus_lab.course.work.packs import SEVERAL_LESSONS, TIME, About
from consensus_lab.course.work.written import is_untouched
from consensus_lab.grading.lessons import Lesson, course, find_lesson, lesson_of
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.migrations.course_files import is_earlier_starting_code
from consensus_lab.user_code.user_files import portable_text, python_name, read_text

AMBIGUOUS = "there are several files for lesson {lesson}, and it is not clear which one counts: {files}"
UNKNOWN_LESSONS = "none of these files says which lesson it belongs to, so it is not clear which one counts: {files}"


class Precedence(NamedTuple):
    """What speaks against a file, with the weightiest reason first. The file with the lowest value counts."""

    is_untouched: bool
    archives_around: int  # An archive is usually an earlier copy of the files beside it.
    has_other_name: bool  # than exercise.py
    is_in_other_folder: bool  # than the one that is named after its lesson
    is_behind_template: bool
    depth: int


@dataclass(frozen=True)
class Archive:
    """The zip or export that a file has come from."""

    shown: Path
    nesting: int = 0  # the number of other archives around it
    export: Export | None = None


@dataclass(frozen=True)
class Pack:
    """The pack that a file belongs to. It may have been unzipped, or zipped again."""

    shown: Path  # the zip or folder that has its pack.json
    about: About


@dataclass(frozen=True)
class Answers:
    """One file of answers."""

    file: Path  # in the scratch folder, if it has come from an archive
    lesson: str  # empty if nothing tells which lesson it answers
    shown: Path  # its name for people, such as ada.zip/03_paxos/exercise.py
    depth: int = 0  # the number of folders above it in the student's work
    archive: Archive | None = None
    pack: Pack | None = None
    is_template: bool = False  # whether it is the exercise.py in a lesson's own folder, such as lessons/03_paxos
    is_behind_template: bool = False  # whether it is a copy in a repository whose template has got further

    @property
    def book(self) -> Workbook:
        """Raises BadInput if its lesson is unknown. The tests inside an archive never count."""
        if self.archive is not None and self.lesson:
            return Workbook(find_lesson(self.lesson), self.file)
        try:
            return Workbook(lesson_of(self.file), self.file)
        except BadInput as error:
            raise BadInput(str(error).replace(str(self.file), str(self.shown))) from None

    @property
    def timestamp(self) -> str:
        if self.pack is not None and self.pack.about.packed:
            return self.pack.about.packed
        return datetime.fromtimestamp(self.file.stat().st_mtime, UTC).strftime(TIME)

    @cached_property
    def is_untouched(self) -> bool:
        """Whether it has nothing but the lesson's blanks and the faulty rules with which its steps begin."""
        try:
            return is_untouched(self.book) or is_earlier_starting_code(read_text(self.file), self.lesson)
        except BadInput:
            return False

    @property
    def is_from_all_lessons(self) -> bool:
        """Whether it comes from a file that has all of a student's lessons: an export, or a pack of version 2."""
        if self.pack is not None:
            return self.pack.about.version == SEVERAL_LESSONS
        return self.archive is not None and self.archive.export is not None

    @cached_property
    def digest(self) -> bytes:
        """The same for all files with this text, whatever their encodings and line ends."""
        return hashlib.sha256(read_text(self.file, "replace").encode(errors="replace")).digest()

    def other_texts(self) -> dict[str, str]:
        """The student's other files that are graded with these answers, by their names."""
        try:
            files = companions(self.book.lesson, self.file)
            return {name: portable_text(file) for name, file in files.items()}
        except BadInput:  # Grading will say what is wrong with the submission.
            return {}

    @property
    def home(self) -> Path:
        """The file or folder that has its student's name in a class, such as ada.py, or ada in ada/03_paxos."""
        if not self.file.name.lower().startswith("exercise"):
            return self.shown
        folder = self.shown if self.archive is not None and self.archive.export is not None else self.shown.parent
        for usual_name in (self.lesson, "lessons"):
            if folder.name == usual_name:
                folder = folder.parent
        return folder

    @property
    def precedence(self) -> Precedence:
        return Precedence(
            is_untouched=self.is_untouched,
            archives_around=self.archive.nesting + 1 if self.archive else 0,
            has_other_name=not is_named_exercise(self.file),
            is_in_other_folder=self.depth > 0 and self.file.parent.name != self.lesson,
            is_behind_template=self.is_behind_template,
            depth=self.depth,
        )


@dataclass
class Work:
    """All that one student has in a path."""

    source: Path
    answers: list[Answers] = field(default_factory=list)
    unreadable: dict[Path, str] = field(
        default_factory=dict
    )  # by the file's name for people: a sentence with the cause
    repositories: list[Path] = field(default_factory=list)  # by their names for people; a lone lessons/ is one, too
    has_course_files: bool = False

    @property
    def troubles(self) -> list[str]:
        """A sentence on each file in a folder that could not be read."""
        return list(self.unreadable.values())

    @property
    def lessons(self) -> list[str]:
        """The names of the lessons that have answers here. The empty name stands for files of an unknown lesson."""
        return sorted({each.lesson for each in self.answers})

    @property
    def main_lessons(self) -> list[str]:
        """The same, without the lessons that were only handed in because a project builds on them."""
        names = self.lessons
        if len(names) < 2:
            return names
        used = {name for lesson in course() if lesson.name in names for name in lesson.uses}
        listed = {each.lesson for each in self.answers if each.is_from_all_lessons}
        return [name for name in names if name in listed or name not in used]

    @property
    def may_be_of_a_class(self) -> bool:
        """Whether it has the packs of several students, or one lesson in several places side by side.

        A student's own backups and packs lie beside or below the files that the student works in.
        """
        unpacked = [each for each in self.answers if each.pack is None]
        for home in {each.home for each in unpacked}:
            if all(each.shown.is_relative_to(home) for each in self.answers):
                return False
        students = {each.pack.about.student for each in self.answers if each.pack}
        places = {(each.lesson, each.home) for each in unpacked}
        lessons = {each.lesson for each in unpacked}
        return len(students) > 1 or len(places) > len(lessons)

    def repository_of(self, answers: Answers) -> Path | None:
        around = [folder for folder in self.repositories if answers.shown.is_relative_to(folder)]
        return max(around, key=lambda folder: len(folder.parts), default=None)

    def versions(self, lesson: str) -> list[Answers]:
        """The files for a lesson that differ from each other, in the order of their precedence."""
        files = [each for each in self.answers if each.lesson == lesson]
        if len(files) < 2:
            return files
        by_text: dict[bytes, Answers] = {}
        for each in sorted(files, key=lambda each: each.precedence):
            by_text.setdefault(each.digest, each)
        return list(by_text.values())

    def likeliest(self, lesson: str) -> list[Answers]:
        """The one file for a lesson that counts, or all those that are equally likely to. Empty if there is none."""
        versions = self.versions(lesson)
        if len(versions) < 2:
            return versions
        tied = [each for each in versions if each.precedence == versions[0].precedence]
        return tied[:1] if tied[0].is_untouched else tied

    def chosen(self, lesson: str) -> Answers | None:
        """The file for a lesson that counts. Raises BadInput if that is not clear."""
        candidates = self.likeliest(lesson)
        if len(candidates) > 1:
            files = tr(", ").join(str(each.shown) for each in candidates[:5])
            raise BadInput(tr(AMBIGUOUS, lesson=lesson, files=files) if lesson else tr(UNKNOWN_LESSONS, files=files))
        return candidates[0] if candidates else None

    def answers_to(self, lesson: Lesson) -> Answers:
        """Like `chosen`, but a file of an unknown lesson will do, too. Raises BadInput if there is none."""
        answers = self.chosen(lesson.name) or self.chosen("")
        if answers is None:
            others = tr(", ").join(self.lessons)
            raise BadInput(
                tr("there is no work on lesson {lesson}, only on {others}", lesson=lesson.name, others=others)
            )
        return answers

    def notes_on(self, chosen: Answers) -> list[str]:
        """A sentence on each other file for the same lesson, which a user might have expected to count."""
        others = [each for each in self.versions(chosen.lesson) if each != chosen]
        return [tr("Using {file}, and not {other}.", file=chosen.shown, other=each.shown) for each in others]


def is_named_exercise(file: Path) -> bool:
    return python_name(file).lower() == "exercise"
