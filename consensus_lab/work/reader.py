"""Finds a student's answers in a file, a lesson's folder, a folder of lessons, a pack, or the site's zip or export.

Students hand in all sorts of things, so there may be several files for one lesson. The reader keeps them all. A command
that needs one of them asks `Work.chosen`, which takes the most likely one, or refuses if two are equally likely.
"""

from __future__ import annotations

import hashlib
import os
import re
import tempfile
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path

from consensus_lab.grading.lessons import DEFINED, WRONG, Lesson, course, find_lesson, is_secret, lesson_of, recognized
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import python_name, read_at_most, read_text, read_whole
from consensus_lab.work import archives
from consensus_lab.work.archives import HEAD, LIBRARY_FOLDERS, ZIP_ERRORS, Allowance
from consensus_lab.work.exports import Export, files_of_record, read_export, write_files
from consensus_lab.work.merging import is_untouched
from consensus_lab.work.packs import ANSWERS, SEVERAL_LESSONS, TIME, read_about

DEEPEST_ARCHIVE = 3
"""How many archives may enclose each other, as with a pack in a zipped folder that was uploaded in a zip."""
MENTIONS_COURSE = re.compile(r"consensus_lab|Lesson \d\d_")
TESTS = ("test_exercise.py", "conftest.py")
AMBIGUOUS = "there are several files for lesson {lesson}, and it is not clear which one counts: {files}"


@dataclass(frozen=True)
class Archive:
    """The zip or export that a file has come from."""

    student: str = ""  # the name in a pack
    packed: str = ""  # the time in a pack
    lists_lessons: bool = False  # whether it is a pack of several lessons or an export
    export: Export | None = None
    nesting: int = 0  # the number of other archives around it


@dataclass(frozen=True)
class Answers:
    """One file of answers."""

    file: Path  # in the scratch folder, if it has come from an archive
    lesson: str  # empty if nothing tells which lesson it answers
    shown: Path  # its name for people, such as ada.zip/03_paxos/exercise.py
    depth: int = 0  # the number of folders above it in the student's work
    archive: Archive | None = None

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
        if self.archive is not None and self.archive.packed:
            return self.archive.packed
        return datetime.fromtimestamp(self.file.stat().st_mtime, UTC).strftime(TIME)

    @cached_property
    def is_untouched(self) -> bool:
        """Whether it has nothing but the lesson's blanks and the faulty rules with which its steps begin."""
        try:
            return is_untouched(self.book)
        except BadInput:
            return False

    @property
    def place(self) -> tuple[bool, bool, bool, int]:
        """Sorts the likelier file first. An archive is usually an earlier copy of the files beside it."""
        is_in_usual_folder = self.depth == 0 or self.file.parent.name == self.lesson
        return self.archive is not None, not is_named_exercise(self.file), not is_in_usual_folder, self.depth

    @property
    def rank(self) -> tuple[int, ...]:
        """Like `place`, but written work comes before any untouched copy."""
        return self.is_untouched, *self.place


@dataclass
class Work:
    """All that one student has in a path."""

    source: Path
    answers: list[Answers] = field(default_factory=list)
    troubles: list[str] = field(default_factory=list)  # a sentence on each file in a folder that could not be read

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
        listed = {each.lesson for each in self.answers if each.archive and each.archive.lists_lessons}
        return [name for name in names if name in listed or name not in used]

    def versions(self, lesson: str) -> list[Answers]:
        """The files for a lesson that differ from each other, with the likeliest place first."""
        files = sorted((each for each in self.answers if each.lesson == lesson), key=lambda each: each.place)
        if len(files) < 2:
            return files
        by_text: dict[bytes, Answers] = {}
        for each in files:
            text = read_text(each.file, "replace")
            by_text.setdefault(hashlib.sha256(text.encode(errors="replace")).digest(), each)
        return list(by_text.values())

    def likeliest(self, lesson: str) -> list[Answers]:
        """The one file for a lesson that counts, or all those that are equally likely to. Empty if there is none."""
        versions = self.versions(lesson)
        if len(versions) < 2:
            return versions
        best = min(each.rank for each in versions)
        tied = [each for each in versions if each.rank == best]
        return tied[:1] if tied[0].is_untouched else tied

    def chosen(self, lesson: str) -> Answers | None:
        """The file for a lesson that counts. Raises BadInput if that is not clear."""
        candidates = self.likeliest(lesson)
        if len(candidates) > 1:
            files = tr(", ").join(str(each.shown) for each in candidates[:5])
            raise BadInput(tr(AMBIGUOUS, lesson=lesson or "?", files=files))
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


@contextmanager
def opened(path: Path, *, follows_links: bool = True) -> Iterator[Work]:
    """Provide the work in a path, which has at least one file of answers. Raises BadInput, with the cause."""
    with tempfile.TemporaryDirectory(prefix="consensus-lab-", ignore_cleanup_errors=True) as scratch:
        work = read_work(path, Path(scratch), follows_links=follows_links)
        if not work.answers:
            nothing = tr("{path} has no exercise.py, and no other Python file", path=path)
            raise BadInput(work.troubles[0] if work.troubles else nothing)
        yield work


def read_work(path: Path, scratch: Path, *, follows_links: bool = True) -> Work:
    """Find the answers in a path. Archives are extracted below `scratch`. Raises BadInput if the path is unreadable."""
    reader = _Reader(Work(path), scratch, follows_links)
    with _naming(path):
        if os.path.isdir(path):
            reader.read_folder(path, path, archive=None, nesting=0)
        elif is_archive(path):
            reader.read_archive(path, path, nesting=0)
        else:
            reader.read_file(path)
    return reader.work


def is_archive(file: Path) -> bool:
    """Whether a file is a zip or an export, by its name or by its first bytes. Nothing may write into such a file."""
    return archives.has_json_name(file) or _is_zip(file) or _is_export(file)


def may_be_work(file: Path) -> bool:
    """Whether a file in a class's folder is worth reading."""
    return bool(python_name(file)) or _is_packed_work(file)


def is_named_exercise(file: Path) -> bool:
    return python_name(file).lower() == "exercise"


def _is_packed_work(file: Path) -> bool:
    is_export = archives.has_json_name(file) and (archives.EXPORT_FORMAT in file.name or _is_export(file))
    return archives.has_zip_name(file) or is_export


def _head_of(file: Path) -> bytes:
    with suppress(OSError):
        if file.is_file():  # Reading a pipe would wait.
            return read_at_most(file, HEAD)
    return b""


def _is_zip(file: Path) -> bool:
    return archives.has_zip_name(file) or _head_of(file).startswith(b"PK\x03\x04")


def _is_export(file: Path) -> bool:
    return archives.begins_like_export(_head_of(file))


class _Unreadable(BadInput):
    """Its sentence already names the file."""


@contextmanager
def _naming(shown: Path) -> Iterator[None]:
    """Turn whatever goes wrong in reading a file into a sentence with its name and the cause."""
    try:
        yield
    except _Unreadable:
        raise
    except (BadInput, *ZIP_ERRORS) as error:
        if isinstance(error, UnicodeEncodeError):
            cause = tr("this locale cannot encode the names in it: set PYTHONUTF8=1")
        elif isinstance(error, zipfile.BadZipFile | EOFError):
            cause = tr("it is not a complete zip file, and has to be packed and handed in again")
        else:
            cause = getattr(error, "strerror", None) or str(error)
        raise _Unreadable(tr("cannot read {path}: {cause}", path=shown, cause=cause)) from None


class _Reader:
    """Adds whatever it reads to one `Work`. The methods raise BadInput, and any of ZIP_ERRORS."""

    def __init__(self, work: Work, scratch: Path, follows_links: bool) -> None:
        self.work = work
        self._scratch = scratch
        self._follows_links = follows_links
        self._allowance = Allowance()
        self._allowance_of_folder = Allowance()  # It is separate, so that a huge zip can't hide the files beside it.

    def read_file(self, file: Path) -> None:
        """A file that a user has named may have any name, as long as it has the code of a lesson."""
        self._count(file)
        if not python_name(file) and not _has_answers(file, recognized(file)):
            raise BadInput(tr("it is not a Python file with answers, a zip, or the site's export"))
        self.work.answers.append(Answers(file, recognized(file), file))

    def _count(self, file: Path) -> None:
        size = file.stat().st_size
        if size > self._allowance.most_code:
            raise BadInput(tr("it is larger than {megabytes} MB", megabytes=self._allowance.most_code // 1_000_000))
        self._allowance_of_folder.count_code(size)

    def read_archive(self, file: Path, shown: Path, nesting: int) -> None:
        if nesting >= DEEPEST_ARCHIVE:
            raise BadInput(tr("it is inside too many other zip files"))
        folder = Path(tempfile.mkdtemp(dir=self._scratch))
        if not _is_zip(file):
            self._read_export(file, shown, folder, nesting)
            return
        archives.unzip(file, folder, self._allowance)
        if not archives.holds_a_pack(file):
            self.read_folder(folder, shown, Archive(nesting=nesting), nesting + 1)
            return
        about = read_about(folder)
        archive = Archive(about.student, about.packed, about.version == SEVERAL_LESSONS, nesting=nesting)
        for listed_name, name in about.folders.items():
            answers = folder / name / ANSWERS
            lesson = listed_name if archive.lists_lessons else recognized(answers)
            self.work.answers.append(Answers(answers, lesson, shown / name if name else shown, archive=archive))

    def _read_export(self, file: Path, shown: Path, folder: Path, nesting: int) -> None:
        if nesting == 0:  # Otherwise it was counted when it was unzipped.
            self._allowance.count_export(file.stat().st_size)
        export = read_export(read_whole(file, archives.MOST_OF_EXPORTS))
        lessons = {lesson: files_of_record(lesson, record) for lesson, record in export.records.items()}
        for files in lessons.values():
            for data in files.values():
                self._allowance.count_file()
                self._allowance.count_code(len(data))
        # Only the steps and the place are kept, so that the texts of a whole class are not held in memory.
        steps = {lesson: {"steps": record.get("steps")} for lesson, record in export.records.items()}
        packed = datetime.fromtimestamp(file.stat().st_mtime, UTC).strftime(TIME)
        archive = Archive("", packed, True, Export(steps, export.last_work, export.has_appended_code), nesting)
        for lesson, files in lessons.items():
            write_files(files, folder / lesson)
            self.work.answers.append(Answers(folder / lesson / ANSWERS, lesson, shown / lesson, archive=archive))

    def read_folder(self, root: Path, shown_root: Path, archive: Archive | None, nesting: int) -> None:
        """Take the Python files that look most like answers, and all archives. One bad file does not hide the rest."""
        by_likelihood: dict[int, list[Answers]] = {}
        for file in self._files_below(root, is_counted=archive is not None):
            relative = file.relative_to(root)
            shown = shown_root / relative
            try:
                with _naming(shown):
                    if _is_packed_work(file):
                        self.read_archive(file, shown, nesting)
                    elif python_name(file) and not _is_course_material(file):
                        answers = self._read_python(file, shown, len(relative.parts) - 1, archive)
                        by_likelihood.setdefault(_unlikelihood(answers), []).append(answers)
            except BadInput as error:
                self.work.troubles.append(str(error))
        likely = by_likelihood.get(0, [])
        if by_likelihood and not likely and not self.work.answers:
            likely = by_likelihood[min(by_likelihood)]
        self.work.answers += likely

    def _read_python(self, file: Path, shown: Path, depth: int, archive: Archive | None) -> Answers:
        if file.stat().st_size > self._allowance.most_code:
            self._count(file)  # It refuses the file before anything reads it.
        # Recognizing a file is slow, and a folder may hold thousands that have nothing to do with the course.
        may_be_answers = is_named_exercise(file) or MENTIONS_COURSE.search(read_text(file, "replace"))
        lesson = recognized(file) if may_be_answers else ""
        if lesson and archive is None:
            self._count(file)
        return Answers(file, lesson, shown, depth, archive)

    def _files_below(self, root: Path, *, is_counted: bool) -> list[Path]:
        """The visible files, without installed libraries. Links to folders are not followed."""
        files = []
        for folder, subfolders, names in os.walk(root):
            subfolders[:] = sorted(name for name in subfolders if name[0] != "." and name not in LIBRARY_FOLDERS)
            for name in sorted(names):
                if not is_counted:
                    self._allowance_of_folder.count_file()
                file = Path(folder, name)
                if name[0] != "." and os.path.isfile(file) and (self._follows_links or not file.is_symlink()):
                    files.append(file)
        return files


def _is_course_material(file: Path) -> bool:
    """Whether a file is a lesson's tests, or a solution in the folder of its author."""
    return file.name in TESTS or (is_secret(file.name) and file.with_name(WRONG).exists())


def _unlikelihood(answers: Answers) -> int:
    """0 for a file that surely holds answers. A file with a higher number counts only if there is no better one."""
    has_usual_name = answers.file.name.lower().startswith("exercise")
    if answers.lesson:
        return 0 if has_usual_name or _has_answers(answers.file, answers.lesson) else 2
    return 1 if has_usual_name else 3 + answers.depth


def _has_answers(file: Path, lesson: str) -> bool:
    """Whether a file defines something that its lesson asks for. A student's tests or notes may name a lesson, too."""
    if not lesson:
        return False
    try:
        blank = read_text(lesson_of(file).folder / ANSWERS, "replace")
    except BadInput:
        return False
    text = read_text(file, "replace")
    return "\0" not in text and not set(DEFINED.findall(blank)).isdisjoint(DEFINED.findall(text))
