"""Finds the submissions of a class, in folders or in a download from Moodle or Canvas.

This module only decides whose each file or folder is. `work.reader` finds the answers in it. A *submission* is one
student's file for one lesson, so a student who hands in several lessons has several submissions.
"""

from __future__ import annotations

import re
import shutil
import tempfile
import zipfile
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from consensus_lab.classroom import Row
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import python_name, read_text
from consensus_lab.work.archives import ABOUT, ZIP_ERRORS, Allowance, destination_for, path_of_member, unzip
from consensus_lab.work.reader import Answers, Work, is_named_exercise, may_be_work, read_work

NAME_ENDING = re.compile(r"(\.json)?\.\w+$", re.IGNORECASE)  # Windows may have added .txt to the name of an export.
NO_SUBMISSION = (
    "there is no submission here: expected packs, files named STUDENT.py, or folders that contain STUDENT/exercise.py"
)


@dataclass(frozen=True)
class Unreadable:
    """A file that a student has handed in, and that cannot be read. It gets a result that says why."""

    shown: Path
    reason: str
    lesson: str = ""


@dataclass(frozen=True)
class Submissions:
    """The files of a class, by student. Each is read when its turn comes, so a large class needs no more memory.

    If a student has several, their names are numbered, as in ``ada / 2``.
    """

    files: dict[str, Answers | Unreadable]
    shown: Callable[[Path | str], str] = str  # turns the paths in a text into those that the user knows
    left_out: tuple[Path, ...] = ()  # other versions of a student's answers, which are not graded
    ignored: tuple[Path, ...] = ()  # files and folders that hold no submission
    late: frozenset[str] = frozenset()  # the students whom Canvas marks as late
    without_assigned_work: dict[str, Path] = field(default_factory=dict)  # those who have only done other lessons

    def __len__(self) -> int:
        return len(self.files)

    def __iter__(self) -> Iterator[Row]:
        return (self.of(student) for student in self.files)

    def of(self, student: str) -> Row:
        """Read a submission into a row for a worker. The row's "beside" has the texts of a project's other files."""
        answers = self.files[student]
        row: Row = {"student": student, "file": self.shown(answers.shown), "timestamp": "", "text": ""}
        if isinstance(answers, Unreadable):
            return row | {"unreadable": self.shown(answers.reason)}
        try:
            row |= {"text": read_text(answers.file, "replace"), "timestamp": answers.timestamp}
        except (BadInput, OSError) as error:
            return row | {"unreadable": self.shown(str(error))}
        row["lesson"] = answers.lesson
        other_files = _companions_of(answers, author(student))
        return row | {"beside": other_files} if other_files else row


def _companions_of(answers: Answers, student: str) -> dict[str, str]:
    """Return the texts of the other files that belong to a project, by their names."""
    # Nearby files are surely this student's only in an archive, or inside a folder with the student's name.
    if answers.archive is None and student not in answers.file.parts[:-1]:
        return {}
    try:
        files = companions(answers.book.lesson, answers.file)
        return {name: read_text(file, errors="replace") for name, file in files.items()}
    except BadInput:  # Grading will say what is wrong with the submission.
        return {}


@dataclass
class _Class:
    """Collects the work of each student."""

    scratch: Path
    work: dict[str, Work] = field(default_factory=dict)
    unreadable: dict[str, list[Unreadable]] = field(default_factory=dict)
    ignored: list[Path] = field(default_factory=list)
    _seen: set[Path] = field(default_factory=set)

    def add_path(self, path: Path, *, trusts_packs: bool) -> None:
        """Add a student's file or a class's folder. With `trusts_packs`, a pack counts for the student named in it."""
        if path.is_file():
            self._add(path, trusts_packs=trusts_packs)
            return
        if not path.is_dir():
            raise BadInput(f"there is no file or folder {path}")
        for entry in sorted(path.glob("[!.]*")):
            if entry.name == "__pycache__":
                continue
            if entry.is_dir() or may_be_work(entry):
                self._add(entry, trusts_packs=trusts_packs)
            else:
                self.ignored.append(entry)

    def _add(self, entry: Path, *, trusts_packs: bool) -> None:
        if entry.resolve() in self._seen:  # The paths may overlap.
            return
        self._seen.add(entry.resolve())
        owner = author(_owner_of(entry))
        try:
            found = read_work(entry, self.scratch)
        except BadInput as error:
            found = Work(entry, troubles=[str(error)])
        if not found.answers and not found.troubles:
            self.ignored.append(entry)
        self.unreadable.setdefault(owner, []).extend(Unreadable(entry, reason) for reason in found.troubles)
        names = [answers.archive.student if answers.archive else "" for answers in found.answers]
        for answers, name in zip(found.answers, names, strict=True):
            student = author(name) if trusts_packs and all(names) else owner
            self.work.setdefault(student, Work(entry)).answers.append(answers)


def _owner_of(entry: Path) -> str:
    """The student after whom a file or folder is named. An exercise.py belongs to the owner of its folder."""
    if entry.is_dir():
        return entry.name
    if is_named_exercise(entry):
        return entry.absolute().parent.name
    return python_name(entry) or NAME_ENDING.sub("", entry.name)


def submissions(
    paths: Sequence[Path],
    scratch: Path,
    *,
    several: bool = False,
    uploads: Collection[Path] = (),
    assigned: Collection[str] = (),
) -> Submissions:
    """Find the submissions in these files and folders. Raises BadInput if there is none that can be read.

    - Archives are extracted below `scratch`.
    - With `several`, which is for downloads from Moodle or Canvas, every version of a student's answers is graded.
      Otherwise only the likeliest is, or all that are equally likely.
    - In those of the paths that are `uploads`, a pack counts for its uploader, whatever name is inside it.
    - If any lessons are `assigned`, the others are not graded.
    """
    everyone = _Class(scratch)
    for path in paths:
        everyone.add_path(path, trusts_packs=path not in uploads)
    if not everyone.work:
        reasons = [file.reason for files in everyone.unreadable.values() for file in files]
        raise BadInput(reasons[0] if reasons else NO_SUBMISSION)

    graded: dict[str, Answers | Unreadable] = {}
    left_out: list[Path] = []
    without_assigned_work = {}
    for student in sorted({*everyone.work, *everyone.unreadable}):
        work = everyone.work.get(student, Work(Path()))
        files: list[Answers | Unreadable] = []
        for lesson in [name for name in work.lessons if name in ("", *assigned)] if assigned else work.main_lessons:
            counting = _versions_to_grade(work, lesson, several=several, is_assigned=bool(assigned))
            files += counting
            left_out += [answers.shown for answers in work.versions(lesson) if answers not in counting]
        files += everyone.unreadable.get(student, [])
        if work.answers and not files:
            without_assigned_work[student] = work.source
        for number, file in enumerate(files, start=1):
            graded[student if len(files) == 1 else f"{student} / {number}"] = file
    return Submissions(graded, str, tuple(left_out), tuple(everyone.ignored), frozenset(), without_assigned_work)


def _versions_to_grade(work: Work, lesson: str, *, several: bool, is_assigned: bool) -> list[Answers]:
    if not several:
        return work.likeliest(lesson)
    versions = work.versions(lesson)
    # A pack inside a zipped folder is an earlier submission, and not a second upload.
    versions = [each for each in versions if each.archive is None or each.archive.nesting == 0] or versions
    if is_assigned and len(versions) > 1:
        return [each for each in versions if not each.is_untouched] or versions[:1]
    return versions


def author(name: str) -> str:
    """Remove the number of a submission from a student's name: ``ada / 2`` gives ``ada``. No file name has a slash."""
    return re.sub(r"( / \d+)+$", "", name)


def name_and_number(student: str) -> tuple[str, str]:
    """Split a name from a download: ``Ada (17) / 2`` gives ``("Ada", "17")``. The number is "" if there is none."""
    without_version = author(student)
    match = re.fullmatch(r"(?P<name>.*?) ?\((?P<number>\w+)\)", without_version)
    if not match:
        return without_version, ""
    # In anonymous grading, Canvas puts a random code in place of the number.
    number = match["number"] if match["number"].isdecimal() else ""
    return match["name"], number


# -- downloads from Moodle or Canvas -----------------------------------------------------------------------------------
# "Download all submissions" gives one zip file, in which the name of each file includes the name of its student. We
# sort these files into a folder for each student.

MOODLE_NAME = r"(?P<name>.+?)(?:_(?P<number>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)(?P<end>)"
"""Matches ``Ada_17_assignsubmission_file_exercise.py``. The name and the number are those of a student or of a group,
and the default group has no number. The group "end" is always empty, and exists only because Canvas's names have it."""
CANVAS_ENDING = r"(?:\d{3,}_|(?=(?:text|link)\.html))(?P<file>.+?)(?:-\d+)?(?P<end>\.\w+)"
"""Matches ``9001_exercise-1.py``, which is the number of an upload and its name. Canvas adds the -1 if a file is handed
in again. A text or a link that was entered online has no number."""
CANVAS_NAMES = (
    # Anonymous grading, as in anon_Xy3ab_9001_exercise.py:
    rf"(?P<late>LATE_)?(?P<name>anon)_(?P<number>[A-Za-z\d]{{5}})_{CANVAS_ENDING}",
    # A quiz, as in lovelaceada17_question_5_9001_exercise.py:
    rf"(?P<name>.*?)(?P<number>\d+)_question_\d+_{CANVAS_ENDING}",
    # An assignment, as in lovelaceada_LATE_17_9001_exercise.py:
    rf"(?P<name>.*?)_(?P<late>(?i:late_))?(?P<number>\d+)_{CANVAS_ENDING}",
)
DOWNLOAD_NAMES = [re.compile(pattern) for pattern in (MOODLE_NAME, *CANVAS_NAMES)]
MAX_NAME_LENGTH = 500
"""A longer name is not matched against these patterns, which could take very long on it."""

MOST_OF_A_CLASS = 2_000_000_000
"""The bytes that may be unzipped from a whole download."""
MOST_FILES_OF_A_CLASS = 1_000_000


@contextmanager
def downloaded(paths: Sequence[Path], open_packs: bool, assigned: Collection[str] = ()) -> Iterator[Submissions]:
    """Provide the submissions in these paths. A download from Moodle or Canvas is sorted into a temporary folder first.

    With `open_packs`, a pack in a download counts for its uploader, whatever name is written inside it.
    """
    with tempfile.TemporaryDirectory(prefix="consensus-lab-class-") as scratch:
        folders = [sorted_out(path, Path(scratch, f"{index}.download")) for index, path in enumerate(paths)]
        downloads = {folder: path for folder, path in zip(folders, paths, strict=True) if folder != path}

        def with_original_paths(text: Path | str) -> str:
            for folder, path in downloads.items():
                text = str(text).replace(str(folder), str(path))
            return str(text)

        uploads = list(downloads) if open_packs else []
        try:
            everyone = submissions(folders, Path(scratch), several=bool(downloads), uploads=uploads, assigned=assigned)
        except BadInput as error:
            raise BadInput(with_original_paths(str(error))) from None
        late_students = frozenset(student for path in downloads.values() for student in late_in(path))
        ignored = tuple(Path(with_original_paths(entry)) for entry in everyone.ignored)
        yield replace(everyone, shown=with_original_paths, ignored=ignored, late=late_students)


def sorted_out(path: Path, target: Path) -> Path:
    """Sort a download from Moodle or Canvas into one folder for each student below `target`, and return `target`.

    The download may be zipped or not, and any other zip of a class is unzipped, too. Any other path is returned
    unchanged. Raises BadInput.
    """
    try:
        if _is_unzipped_download(path):
            _copy_sorted(path, target)
        elif _is_zip_of_a_class(path):
            unzip(path, target, Allowance(MOST_OF_A_CLASS, MOST_OF_A_CLASS, MOST_FILES_OF_A_CLASS), _sorted_path)
        else:
            return path
    except UnicodeEncodeError:
        raise BadInput(tr("this locale cannot encode the names in {path}: set PYTHONUTF8=1", path=path)) from None
    except ZIP_ERRORS as error:
        raise BadInput(f"cannot read {path}: {error}") from None
    target.mkdir(exist_ok=True)
    return target


def _is_zip_of_a_class(path: Path) -> bool:
    """False for one student's zip: a pack, or the folder of a lesson as the site downloads it."""
    if not path.is_file():
        return False
    with suppress(*ZIP_ERRORS), zipfile.ZipFile(path) as archive:
        paths = [parts for parts in map(path_of_member, archive.infolist()) if parts]
        top_folders = {parts[0] for parts in paths}
        is_lesson_folder = len(top_folders) == 1 and [*top_folders, "test_exercise.py"] in paths
        is_from_download = any(_sorted_path(parts) != parts for parts in paths)
        return [ABOUT] not in paths and (is_from_download or not is_lesson_folder)
    return False


def _is_unzipped_download(path: Path) -> bool:
    """Whether a path is a folder in which some entry has a name from Moodle or Canvas."""
    # `_sorted_path` changes only such names.
    return path.is_dir() and any(_sorted_path([entry.name]) != [entry.name] for entry in path.iterdir())


def _copy_sorted(download: Path, target: Path) -> None:
    """Copy the files of an unzipped download into the folders of their students."""
    for file in download.rglob("*"):
        if not file.is_file():
            continue
        parts = list(file.relative_to(download).parts)
        destination = destination_for(target, _sorted_path(parts))
        if destination:
            shutil.copy2(file, destination)


def late_in(download: Path) -> set[str]:
    """Return the students whom Canvas marks as late in a download, by the names that `sorted_out` gives them."""
    names: list[str] = []
    if download.is_dir():
        names = [entry.name for entry in download.iterdir()]
    else:
        with zipfile.ZipFile(download) as archive:
            for member in archive.infolist():
                names += path_of_member(member)

    late_students = set()
    for name in names:
        match = _match_download_name(name)
        if match and match.groupdict().get("late"):
            student_folder = _sorted_path([name])[0]
            late_students.add(student_folder)
    return late_students


def _match_download_name(name: str) -> re.Match[str] | None:
    """Match the name of a file or folder against the patterns of Moodle and Canvas."""
    if len(name) > MAX_NAME_LENGTH:
        return None
    for pattern in DOWNLOAD_NAMES:
        match = pattern.fullmatch(name)
        if match:
            return match
    return None


def _sorted_path(parts: list[str]) -> list[str]:
    """Return where a file of a download belongs. A path without a name from Moodle or Canvas stays as it is.

    For example, ``Ada_17_assignsubmission_file_exercise.py`` belongs in ``Ada (17)/exercise.py``. The number keeps two
    students with the same name apart. Both paths are lists of their parts.
    """
    for depth, part in enumerate(parts):
        match = _match_download_name(part)
        if not match:
            continue
        student = f"{match['name']} ({match['number']})" if match["number"] else match["name"]
        student_folder = student.lstrip(". ")  # a leading dot would hide the folder
        new_parts = [student_folder, match["file"] + match["end"], *parts[depth + 1 :]]
        return [new_part for new_part in new_parts if new_part]
    return parts
