"""Finds the submissions of a class, in folders or in a download from Moodle or Canvas.

A submission is a Python file with a student's answers, or a *pack*, which is the zip file that a student makes to hand
in a lesson. The class's folder may hold packs, files named STUDENT.py, and folders named STUDENT.
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import tempfile
import time
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from consensus_lab.classroom import Row
from consensus_lab.grading.lessons import DEFINED, find_lesson, lesson_of, recognized
from consensus_lab.grading.packs import ABOUT, read_pack
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import PRIVATE, Workbook, writing
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import (
    MOST_CHARACTERS,
    BadInput,
    python_name,
    python_text,
    read_text,
    read_whole,
)


@dataclass(frozen=True)
class Submissions:
    """The files of a class, by student. Each is read when its turn comes, so a large class needs no more memory."""

    files: dict[str, Path]
    shown: Callable[[Path], str] = str  # gives the name under which a file appears in reports
    left_out: tuple[Path, ...] = ()  # other versions of a student's answers, which are not graded
    ignored: tuple[Path, ...] = ()  # files and folders that hold no submission
    late: frozenset[str] = frozenset()  # the students whom Canvas marks as late

    def __len__(self) -> int:
        return len(self.files)

    def __iter__(self) -> Iterator[Row]:
        return (self.of(student) for student in self.files)

    def of(self, student: str) -> Row:
        """Read a student's submission. Raises BadInput."""
        file = self.files[student]
        submission = _read_submission(student, file)
        submission["file"] = self.shown(file)
        return submission


def submissions(paths: Sequence[Path], shown: Callable[[Path], str] = str, several: bool = False) -> Submissions:
    """Find the submissions in these files and folders. Raises BadInput if there is none, or if one cannot be read.

    `shown` gives the name under which a file appears in reports. With `several`, which is for downloads from Moodle or
    Canvas, a student may have several submissions. They are then numbered, as in ``ada / 2``. Without it, a student who
    has two submissions causes BadInput.
    """
    files_by_student = _files_by_student(paths)
    if not files_by_student:
        raise BadInput(
            "there is no submission here: expected packs, files named STUDENT.py, or folders that contain "
            "STUDENT/exercise.py"
        )

    graded: dict[str, Path] = {}
    left_out: list[Path] = []
    for student, files in files_by_student.items():
        if several:
            files = files + _other_versions(files, paths)
        else:
            files = _prefer_exercise_py(files)
            left_out += _other_versions(files, paths)
            if len(files) > 1:
                raise BadInput(f"{student} has two submissions, {files[0]} and {files[1]}: name one of them")
        if len(files) == 1:
            graded[student] = files[0]
        else:
            for number, file in enumerate(files, start=1):
                graded[f"{student} / {number}"] = file
    return Submissions(dict(sorted(graded.items())), shown, tuple(left_out))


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


def passed_over(paths: Iterable[Path]) -> list[Path]:
    """List the entries of these folders that hold no submission. Each may be a student who would get no grade."""
    empty_entries = []
    for path in paths:
        if not path.is_dir():
            continue
        for entry in _visible_entries(path):
            if entry.name != "__pycache__" and not _submissions_in(entry):
                empty_entries.append(entry)
    return empty_entries


# -- finding each student's file ---------------------------------------------------------------------------------------


def _files_by_student(paths: Sequence[Path]) -> dict[str, list[Path]]:
    """Collect the files of each student. Raises BadInput if one cannot be read, before any student is graded."""
    named_files: list[tuple[str, Path]] = []
    for path in paths:
        named_files += _named_files_in(path)
    files_by_student: dict[str, list[Path]] = {}
    for student, file in dict.fromkeys(named_files):  # the paths may overlap, so drop duplicates
        _read_submission(student, file)  # called only to raise BadInput early
        files_by_student.setdefault(author(student), []).append(file)  # `author` turns "ada / 2" into "ada"
    return files_by_student


def _named_files_in(path: Path) -> Iterator[tuple[str, Path]]:
    """Yield the student and the file of each submission in a path, which is one submission or a class's folder."""
    if path.is_file():
        yield _student_of_file(path), path
        return
    if not path.is_dir():
        raise BadInput(f"there is no file or folder {path}")
    for entry in _visible_entries(path):
        for file in _submissions_in(entry):
            # A pack is the zip file that a student makes to hand in a lesson. It has the student's name inside.
            if entry.is_dir() and not _is_pack(file):
                yield entry.name, file  # the folder is named after the student
            else:
                yield _student_of_file(file), file


def _student_of_file(file: Path) -> str:
    """Return the student's name: from inside a pack, from the folder of an exercise.py, or else from the file name."""
    if _is_pack(file):
        return read_pack(file).student
    if _is_exercise_py(file):
        return file.parent.name
    return python_name(file) or file.stem


def _submissions_in(entry: Path) -> list[Path]:
    """Return the submissions in one file or folder of the class's folder."""
    if entry.is_dir():
        return _answers_in(entry)
    if _is_pack(entry) or python_name(entry):
        return [entry]
    return []


def _answers_in(folder: Path) -> list[Path]:
    """Find the answers in one student's folder. Students hand in all sorts of things, so try five places in turn.

    At each step, `_without_companions` drops the files of earlier lessons that merely accompany a project.
    """
    entries = _visible_entries(folder)
    python_files = [entry for entry in entries if python_name(entry)]
    subfolders = [entry for entry in entries if entry.is_dir()]

    # 1. Files whose names begin with "exercise".
    answers = _without_companions([file for file in python_files if file.name.lower().startswith("exercise")])
    # 2. Python files that are recognized as a lesson's, or else any Python files.
    if not answers:
        recognized_files = [file for file in python_files if recognized(file)]
        answers = _without_companions(recognized_files or python_files)
    # 3. The exercise.py in a subfolder, which is probably the lesson's folder.
    if not answers:
        exercise_files = []
        for subfolder in subfolders:
            exercise_files += [file for file in _visible_entries(subfolder) if _is_exercise_py(file)]
        answers = _without_companions(exercise_files)
    # 4. Packs, which are the zip files that `learn pack` makes.
    if not answers:
        answers = [entry for entry in entries if _is_pack(entry)]
    # 5. Files at any depth that are recognized as a lesson's.
    if not answers:
        nested_files = []
        for subfolder in subfolders:
            nested_files += [file for file in _answers_in(subfolder) if recognized(file)]
        answers = _without_companions(nested_files)
    return answers


def _without_companions(files: list[Path]) -> list[Path]:
    """Drop the files that only accompany a project among these files, so that they are not graded by themselves.

    A project may build on the student's answers to earlier lessons, which are then handed in with it.
    """
    if len(files) <= 1:
        return files
    used_lessons: set[str] = set()
    for file in files:
        with suppress(BadInput):  # the file belongs to no lesson
            used_lessons.update(lesson_of(file).uses)  # the earlier lessons on which this project builds
    if not used_lessons:
        return files
    # `recognized` names the lesson that a file answers.
    return [file for file in files if recognized(file) not in used_lessons]


def _prefer_exercise_py(files: list[Path]) -> list[Path]:
    """Drop every file that lies beside an exercise.py, such as "exercise (copy).py"."""
    folders_with_exercise_py = {file.parent for file in files if _is_exercise_py(file)}
    return [file for file in files if _is_exercise_py(file) or file.parent not in folders_with_exercise_py]


def _other_versions(chosen: list[Path], class_folders: Sequence[Path]) -> list[Path]:
    """Find further answers of the student whose files were `chosen`, such as final.py beside an untouched exercise.py.

    The search covers the student's whole folder. A file with the same text as an earlier one does not count.
    """
    student_folders: set[Path] = set()
    for file in chosen:
        student_folders.update(folder for folder in file.parents if folder.parent in class_folders)
    files_by_text = {read_text(file, "replace"): file for file in chosen if python_name(file)}

    folders_to_search = sorted(student_folders)
    while folders_to_search:
        for entry in _visible_entries(folders_to_search.pop(0)):
            if entry.is_dir() and not entry.is_symlink() and entry.name != "site-packages":
                folders_to_search.append(entry)
            elif entry not in chosen and python_name(entry) and _has_answers(entry):
                files_by_text.setdefault(read_text(entry, "replace"), entry)
    versions = _without_companions(list(files_by_text.values()))
    return [file for file in versions if file not in chosen]


def _has_answers(file: Path) -> bool:
    """Whether a file defines something that its lesson asks for. A student's tests or notes may name a lesson, too."""
    try:
        template = read_text(lesson_of(file).folder / "exercise.py", "replace")
        defined_names = DEFINED.findall(read_text(file, "replace"))
    except BadInput:
        return False
    required_names = set(DEFINED.findall(template))  # the top-level classes and functions of the blank exercise
    return not required_names.isdisjoint(defined_names)


def _visible_entries(folder: Path) -> list[Path]:
    """Return the files and folders in a folder in alphabetical order, without the hidden ones."""
    return sorted(folder.glob("[!.]*"))


def _is_exercise_py(file: Path) -> bool:
    return python_name(file).lower() == "exercise"


def _is_pack(file: Path) -> bool:
    """Whether a file may be a pack, which is the zip file that `learn pack` makes for handing in a lesson."""
    return file.suffix.lower() == ".zip"


# -- reading a submission ----------------------------------------------------------------------------------------------


def _read_submission(student: str, file: Path) -> Row:
    """Read a submission into a row for a worker. The row's "beside" has the texts of a project's other files."""
    submission: Row = {"student": student, "file": str(file)}
    if _is_pack(file):
        pack = read_pack(file)
        submission["text"] = pack.text
        submission["timestamp"] = pack.packed
        if pack.beside:
            submission["beside"] = pack.beside
        return submission

    try:
        modification_time = datetime.fromtimestamp(os.stat(file).st_mtime, UTC)
    except OSError as error:
        raise BadInput(f"cannot read {file}: {error.strerror}") from None
    submission["text"] = python_text(read_whole(file, MOST_CHARACTERS))  # whatever the name of the file ends with
    submission["timestamp"] = modification_time.strftime("%Y-%m-%d %H:%M:%S UTC")
    # A project may have further files nearby. They are surely this student's only inside a folder with the student's
    # name, as in ada/exercise.py or ada/work/21_log/exercise.py.
    enclosing_folders = file.parts[-4:-1]  # the names of the three folders above the file
    if author(student) in enclosing_folders:
        companion_texts = _read_companions(file)
        if companion_texts:
            submission["beside"] = companion_texts
    return submission


def _read_companions(file: Path) -> dict[str, str]:
    """Return the texts of the other files that belong to a project, by their names."""
    try:
        companion_files = companions(lesson_of(file), file)
    except BadInput:  # grading will say what is wrong with the submission
        return {}
    return {name: read_text(companion, errors="replace") for name, companion in companion_files.items()}


# -- downloads from Moodle or Canvas -----------------------------------------------------------------------------------
# "Download all submissions" gives one zip file, in which the name of each file includes the name of its student. We
# sort these files into a folder for each student. Only Python files and packs are written, in small pieces and under
# names that are made here. So a malicious zip can neither fill the memory nor write outside its folder.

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
MOST_OF_A_STUDENT = 5_000_000
"""The bytes that may be unzipped from one student's zip file."""
ZIP_ERRORS = (OSError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError, OverflowError)
"""Everything that reading a damaged zip file can raise."""
UTF8_NAME_FLAG = 0x800
"""The bit with which a zip file says that the name of a member is in UTF-8."""
TOO_LARGE = "it is too large when unzipped: the limit is {megabytes} MB of Python files and packs"
NOT_ONE = (
    "{path} contains {count} answer files, but grade takes only one. For a whole class, use: consensus-lab sweep "
    "submissions"
)


@contextmanager
def downloaded(paths: Sequence[Path], open_packs: bool) -> Iterator[Submissions]:
    """Provide the submissions in these paths. A download from Moodle or Canvas is sorted into a temporary folder first.

    With `open_packs`, a student's zip file counts for its uploader, whatever name is written inside it.
    """
    with tempfile.TemporaryDirectory(prefix="consensus-lab-class-") as scratch:

        def original_name(file: Path) -> str:
            """Name a file for a report by the path that the user gave: SCRATCH/0/Ada becomes `paths[0]`/Ada."""
            if not file.is_relative_to(scratch):
                return str(file)
            path_index, *rest = file.relative_to(scratch).parts
            return str(paths[int(path_index)].joinpath(*rest))

        folders = [sorted_out(path, Path(scratch, str(index)), open_packs) for index, path in enumerate(paths)]
        downloads = [path for path in paths if path not in folders]  # `sorted_out` returns any other path as it is
        # In a download, a student may have uploaded several submissions.
        class_submissions = submissions(folders, original_name, several=bool(downloads))
        late_students: set[str] = set()
        for download in downloads:
            late_students |= late_in(download)
        ignored = tuple(Path(original_name(entry)) for entry in passed_over(folders))  # entries without a submission
        yield replace(class_submissions, ignored=ignored, late=frozenset(late_students))


def sorted_out(path: Path, target: Path, open_packs: bool) -> Path:
    """Sort a download from Moodle or Canvas into one folder for each student below `target`, and return `target`.

    The download may be zipped or not. Any other path is returned unchanged. Raises BadInput.

    A pack is the zip file that a student makes to hand in a lesson, and it normally counts for the student named in it.
    With `open_packs` it is unzipped instead, so that it counts for whoever has uploaded it.
    """
    try:
        if _is_unzipped_download(path):
            _copy_sorted(path, target)
        elif path.is_file() and zipfile.is_zipfile(path) and not _holds_a_pack(path):
            _unzip(path, target, max_bytes=MOST_OF_A_CLASS)
        else:
            return path
    except UnicodeEncodeError:
        raise BadInput(tr("this locale cannot encode the names in {path}: set PYTHONUTF8=1", path=path)) from None
    except ZIP_ERRORS as error:
        raise BadInput(f"cannot read {path}: {error}") from None
    target.mkdir(exist_ok=True)
    _unzip_uploads(target, open_packs)
    return target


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
        destination = _prepare_destination(target, _sorted_path(parts))
        if destination:
            shutil.copy2(file, destination)


def _unzip_uploads(class_folder: Path, open_packs: bool) -> None:
    """Replace each zip file that a student has uploaded by a folder with its contents.

    A pack, which is a zip file that our own command has made, is unzipped only with `open_packs`.
    """
    uploads = [file for file in class_folder.glob("*/*.[zZ][iI][pP]") if file.is_file()]
    for upload in uploads:
        # A damaged upload is simply deleted. The report then names its student, and the others are still graded.
        with suppress(*ZIP_ERRORS):
            if _holds_a_pack(upload) and not open_packs:
                continue  # It stays zipped, and is later graded under the student's name inside it.
            _unzip(upload, upload.with_name(f"{upload.name} unzipped"), max_bytes=MOST_OF_A_STUDENT)
        upload.unlink()


def late_in(download: Path) -> set[str]:
    """Return the students whom Canvas marks as late in a download, by the names that `sorted_out` gives them."""
    names: list[str] = []
    if download.is_dir():
        names = [entry.name for entry in download.iterdir()]
    else:
        with zipfile.ZipFile(download) as archive:
            for member in archive.infolist():
                names += _path_of_member(member)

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


def _prepare_destination(target: Path, parts: list[str]) -> Path | None:
    """Create the folder for a file of a download, and return a safe path for the file. Return None to skip the file.

    If a student has uploaded only files of other types, an empty folder remains, which the report then names.
    """
    is_hidden = any(part.strip().startswith(".") for part in parts)  # this also rejects ".."
    if is_hidden or "site-packages" in parts:
        return None
    safe_parts = [re.sub(r'[\0-\x1f<>:"|?*]', "_", part) for part in parts]  # Windows forbids these characters
    file = target.joinpath(*safe_parts)
    if file.is_file():
        # Canvas lets a student upload two files with the same name. The second becomes "exercise (file 2).py".
        file_number = len(os.listdir(file.parent)) + 1
        file = file.with_name(file.name.replace(".", f" (file {file_number}).", 1))

    if python_name(file) or _is_pack(file):
        file.parent.mkdir(parents=True, exist_ok=True)
        return file
    student_folder = target / safe_parts[0]
    student_folder.mkdir(parents=True, exist_ok=True)
    return None


# -- zip files ---------------------------------------------------------------------------------------------------------


def unpacked(path: Path) -> Path:
    """Extract the answers from one student's zip file, and return the path of their exercise.py. Raises BadInput.

    The files stay in a hidden folder, because the commands that show a failure need them after the grading.
    """
    with tempfile.TemporaryDirectory(prefix="consensus-lab-") as scratch:
        try:
            if _holds_a_pack(path):
                read_pack(path)  # this rejects a pack of a newer version
            _unzip(path, Path(scratch), max_bytes=MOST_OF_A_STUDENT)
        except ZIP_ERRORS as error:
            raise BadInput(f"cannot read {path}: {error}") from None
        # `recognized` returns the name of the lesson that a file answers, or "".
        candidates = [file for file in _answers_in(Path(scratch)) if not _is_pack(file) and recognized(file)]
        if len(candidates) != 1:
            raise BadInput(tr(NOT_ONE, path=path, count=len(candidates)))
        answers = candidates[0]
        lesson = find_lesson(recognized(answers))  # the installed lesson, so that tests inside the zip never count
        files = companions(lesson, answers) | {"exercise.py": answers}
        contents = {name: file.read_bytes() for name, file in sorted(files.items())}

    content_hash = hashlib.sha256(repr(contents).encode()).hexdigest()[:8]
    folder = Path(PRIVATE, content_hash, lesson.name)
    with writing(folder):  # turns an error of the file system into BadInput
        folder.mkdir(parents=True, exist_ok=True)
        for name, data in contents.items():
            file = folder / name
            if file.exists() and file.read_bytes() != data:  # somebody has edited the copy from an earlier grading
                Workbook(lesson, folder / "exercise.py").back_up(file)
            file.write_bytes(data)
    return folder / "exercise.py"


def _holds_a_pack(path: Path) -> bool:
    """Whether a zip file was made by `learn pack`, which adds the file ABOUT, and is not just a zipped folder."""
    with zipfile.ZipFile(path) as archive:
        return ABOUT in archive.namelist()


def _unzip(path: Path, target: Path, max_bytes: int) -> None:
    """Extract the Python files and packs from a zip file. Raises BadInput if they have more than `max_bytes`."""
    with zipfile.ZipFile(path) as archive:
        member_paths: dict[zipfile.ZipInfo, list[str]] = {}
        for member in archive.infolist():
            parts = _path_of_member(member)
            if parts:
                member_paths[member] = parts
        # Folders that enclose all files are dropped.
        member_folders = [parts[:-1] for parts in member_paths.values()]
        enclosing_depth = _shared_depth(member_folders)

        total_bytes = 0
        for member, parts in member_paths.items():
            new_parts = _sorted_path(parts)
            if new_parts == parts:  # the file has no name from Moodle or Canvas
                new_parts = parts[enclosing_depth:]
            destination = _prepare_destination(target, new_parts)
            if not destination:
                continue
            total_bytes += member.file_size
            if total_bytes > max_bytes:
                raise BadInput(tr(TOO_LARGE, megabytes=max_bytes // 1_000_000))
            _extract(archive, member, destination)


def _extract(archive: zipfile.ZipFile, member: zipfile.ZipInfo, destination: Path) -> None:
    """Extract one file. It keeps its modification time, because that is the timestamp of the submission."""
    with archive.open(member) as source, destination.open("wb") as sink:
        shutil.copyfileobj(source, sink)
    modification_time = time.mktime((*member.date_time, 0, 0, -1))  # -1 lets the system work out daylight saving time
    os.utime(destination, (time.time(), modification_time))


def _shared_depth(folders: Iterable[Sequence[str]]) -> int:
    """The number of names with which all of these paths begin."""
    depth = 0
    for names in zip(*folders, strict=False):
        if len(set(names)) > 1:
            break
        depth += 1
    return depth


def _path_of_member(member: zipfile.ZipInfo) -> list[str]:
    """Return the parts of a file's path in a zip file. Return [] for a folder and for the metadata of macOS."""
    name = member.filename
    if not member.flag_bits & UTF8_NAME_FLAG:
        # macOS and a Chinese Windows do not say how they have encoded a name, so Python has decoded it as cp437. Undo
        # that and try their encodings. If both of them work, the later one wins.
        for encoding in ("gb18030", "utf-8"):
            with suppress(UnicodeError):
                name = member.filename.encode("cp437").decode(encoding)
    if member.is_dir() or name.startswith("__MACOSX"):
        return []
    return re.findall(r"[^/\\]+", name)  # Windows may have written backslashes
