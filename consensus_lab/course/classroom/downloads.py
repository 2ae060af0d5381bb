"""Sorts a download from Moodle or Canvas into a folder for each uploader.

"Download all submissions" gives one zip file, in which the name of each file includes the name of its student.

**Canvas's plain pattern is only a guess,** because a name that a teacher prescribes fits it too: HW_1_2027001_Ada.zip
looks like an upload by the user "HW". The guess is dropped if that uploader is no student or group of the class list,
and the rest of the file's name has a listed student. `classroom.ownership` weighs the other evidence.
"""

import re
import shutil
import zipfile
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from pathlib import Path

from consensus_lab.course.classroom.class_list import Student, mentions_in, owners_of
from consensus_lab.course.work.archives import (
    ABOUT,
    ZIP_ERRORS,
    Allowance,
    destination_for,
    path_of_member,
    safe_name,
    shared_depth,
    unzip,
)
from consensus_lab.course.work.course_files import Layout
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

MOODLE_NAME = r"(?P<name>.+?)(?:_(?P<number>\d+))?_assignsubmission_[a-z]+_?(?P<file>.*)(?P<end>)"
"""Matches ``Ada_17_assignsubmission_file_exercise.py``. The name and the number are those of a student or of a group,
and the default group has no number. The group "end" is always empty, and exists only because Canvas's names have it."""
CANVAS_ENDING = r"(?:\d{3,}_|(?=(?:text|link)\.html))(?P<file>.+?)(?:-\d+)?(?P<end>\.\w+)"
"""Matches ``9001_exercise-1.py``, which is the number of an upload and its name. Canvas adds the -1 if a file is handed
in again. A text or a link that was entered online has no number."""
ANONYMOUS_CANVAS_NAME = rf"(?P<late>LATE_)?(?P<name>anon)_(?P<number>[A-Za-z\d]{{5}})_{CANVAS_ENDING}"
"""Matches ``anon_Xy3ab_9001_exercise.py``."""
CANVAS_QUIZ_NAME = rf"(?P<name>.*?)(?P<number>\d+)_question_\d+_{CANVAS_ENDING}"
"""Matches ``lovelaceada17_question_5_9001_exercise.py``."""
CANVAS_NAME = rf"(?P<name>.*?)_(?P<late>(?i:late_))?(?P<number>\d+)_{CANVAS_ENDING}"
"""Matches ``lovelaceada_LATE_17_9001_exercise.py``, which is an upload for an ordinary assignment."""
DOWNLOAD_NAMES = [
    re.compile(pattern) for pattern in (MOODLE_NAME, ANONYMOUS_CANVAS_NAME, CANVAS_QUIZ_NAME, CANVAS_NAME)
]
PLAIN_CANVAS_NAME = DOWNLOAD_NAMES[-1]
MAX_NAME_LENGTH = 500
"""A longer name is not matched against these patterns, which could take very long on it."""

MOST_OF_A_CLASS = 2_000_000_000
"""The bytes that may be unzipped from a whole download."""
MOST_FILES_OF_A_CLASS = 1_000_000


@dataclass(frozen=True)
class Uploader:
    """Whose the files in one folder of a sorted download are."""

    name: str  # such as "Ada (17)"
    is_guess: bool = False  # whether nothing but the pattern of the file names says that there is such an uploader
    named: tuple[Student, ...] = ()  # the listed students in those names, for whom the guess is dropped
    is_clear: bool = False  # whether all that the names say fits one student
    may_be_copy: bool = False  # whether they could still be the names of a classmate's files that were uploaded


@dataclass
class Downloads:
    """Sorts downloads into scratch folders, and remembers where each file has come from."""

    students: Sequence[Student] = ()
    uploaders: dict[Path, Uploader] = field(default_factory=dict)  # by their folders
    uploads: dict[str, list[str]] = field(default_factory=dict)  # the names in the download, by the uploader's name
    late: set[Path] = field(default_factory=set)  # the folders of those whom Canvas marks as late
    damaged: list[Path] = field(default_factory=list)  # the files that could not be extracted
    origins: dict[Path, Path] = field(default_factory=dict)  # for each sorted file and folder, the teacher's path
    _folders: dict[tuple[Path, Uploader], Path] = field(default_factory=dict)
    _taken: set[str] = field(default_factory=set)  # the paths that are in use, in lowercase as on macOS and Windows

    def sort(self, path: Path, target: Path) -> Path:
        """Sort a download into one folder for each uploader below `target`, and return `target`. Raises BadInput.

        The download may be zipped or not, and any other zip of a class is unzipped, too. Any other path is returned
        unchanged.
        """
        try:
            if _is_unzipped_download(path):
                self._copy_sorted(path, target)
            elif _is_zip_of_a_class(path):
                allowance = Allowance(MOST_OF_A_CLASS, MOST_OF_A_CLASS, MOST_FILES_OF_A_CLASS, MOST_OF_A_CLASS)
                sort = partial(self._sorted_path, download=path, target=target)
                unzip(path, target, allowance, sort, self.damaged, is_of_class=True)
            else:
                return path
        except UnicodeEncodeError:
            raise BadInput(tr("this locale cannot encode the names in {path}: set PYTHONUTF8=1", path=path)) from None
        except ZIP_ERRORS as error:
            raise BadInput(tr("cannot read {path}: {cause}", path=path, cause=error)) from None
        target.mkdir(parents=True, exist_ok=True)
        self.origins[target] = path
        return target

    def with_real_names(self, text: Path | str) -> str:
        """Turn the sorted paths in a text into those that the teacher knows."""
        text = str(text)
        mentioned = [path for path in self.origins if str(path) in text]
        for path in sorted(mentioned, key=lambda path: len(str(path)), reverse=True):
            text = text.replace(str(path), str(self.origins[path]))
        return text

    def _copy_sorted(self, download: Path, target: Path) -> None:
        files = sorted(filter(Path.is_file, download.rglob("*")))
        paths = {file: list(file.relative_to(download).parts) for file in files}
        layout = Layout(paths.values())
        for file, parts in paths.items():
            if layout.is_course_code(parts):
                continue
            destination = destination_for(target, self._sorted_path(parts, download, target))
            if destination:
                shutil.copy2(file, destination)

    def _sorted_path(self, parts: list[str], download: Path, target: Path) -> list[str]:
        """Return where a file of a download belongs. A path without a name from Moodle or Canvas stays as it is.

        For example, ``Ada_17_assignsubmission_file_exercise.py`` belongs in ``Ada (17)/exercise.py``. Both paths are
        lists of their parts.
        """
        match = next(filter(None, map(_match_download_name, parts)), None)
        if match is None or parts[-1].startswith("._"):  # macOS leaves such files on foreign disks.
            return parts
        depth = parts.index(match.string) + 1
        if any(name.startswith(".") for name in parts[1 : depth - 1]):
            return parts  # It is in a student's .git or .venv, and fits the pattern by chance.
        uploader = _uploader_of(match, self.students)
        folder = self._folder_of(uploader, target)
        uploads = self.uploads.setdefault(uploader.name, [])
        if match.string not in uploads:
            uploads.append(match.string)
        if match.groupdict().get("late"):
            self.late.add(folder)

        upload = folder / safe_name(match["file"] + match["end"])  # Moodle may have a folder for all of them instead.
        if depth == len(parts) and upload != folder:
            upload = self._unused(upload)  # Canvas lets a student upload two files with the same name.
        for path in (folder, upload):
            self.origins.setdefault(path, download.joinpath(*parts[:depth]))
        return [*upload.relative_to(target).parts, *parts[depth:]]

    def _folder_of(self, uploader: Uploader, target: Path) -> Path:
        if (target, uploader) not in self._folders:
            folder = self._unused(target / (uploader.name or "_"))
            self._folders[target, uploader] = folder
            self.uploaders[folder] = uploader
        return self._folders[target, uploader]

    def _unused(self, wanted: Path) -> Path:
        """Reserve this path, or else one such as "exercise (file 2).py"."""
        stem, dot, ending = wanted.name.partition(".")
        numbers = count(2)
        path = wanted
        while str(path).lower() in self._taken:
            path = wanted.with_name(f"{stem} (file {next(numbers)}){dot}{ending}")
        self._taken.add(str(path).lower())
        return path


def sorted_out(path: Path, target: Path) -> Path:
    """Sort a single download without a class list: see `Downloads.sort`."""
    return Downloads().sort(path, target)


def _is_zip_of_a_class(path: Path) -> bool:
    """False for one student's zip: a pack, a repository, or the folder of a lesson as the site downloads it."""
    if not path.is_file():
        return False
    with suppress(*ZIP_ERRORS), zipfile.ZipFile(path) as archive:
        paths = [parts for parts in map(path_of_member, archive.infolist()) if parts]
        visible_paths = [parts for parts in paths if not any(name.startswith(".") for name in parts)]
        for repository in Layout(visible_paths).copies:
            if len(repository) <= shared_depth(parts[:-1] for parts in visible_paths):  # It encloses all files.
                return any(map(_match_download_name, repository))
        top_folders = {parts[0] for parts in paths}
        is_lesson_folder = len(top_folders) == 1 and [*top_folders, "test_exercise.py"] in paths
        is_from_download = any(_match_download_name(part) for parts in paths for part in parts)
        enclosing_depth = shared_depth(parts[:-1] for parts in paths)
        is_pack = any(parts[enclosing_depth:] == [ABOUT] for parts in paths)
        return is_from_download or not (is_pack or is_lesson_folder)
    return False


def _is_unzipped_download(path: Path) -> bool:
    """Whether a path is a folder in which some entry has a name from Moodle or Canvas."""
    return path.is_dir() and any(_match_download_name(entry.name) for entry in path.iterdir())


def _match_download_name(name: str) -> re.Match[str] | None:
    """Match the name of a file or folder against the patterns of Moodle and Canvas."""
    if len(name) > MAX_NAME_LENGTH:
        return None
    for pattern in DOWNLOAD_NAMES:
        match = pattern.fullmatch(name)
        if match:
            return match
    return None


def _uploader_of(match: re.Match[str], students: Sequence[Student]) -> Uploader:
    """The number in the uploader's name keeps two students with the same name apart."""
    name = f"{match['name']} ({match['number']})" if match["number"] else match["name"]
    name = safe_name(name.lstrip(". "))  # a leading dot would hide the folder
    if match.re is not PLAIN_CANVAS_NAME or owners_of(name, students):
        return Uploader(name)
    stem = match.string[: match.end("file")]
    # An uploader who has a student's name but not their number may be a namesake, so then only an ID will do.
    needs_id = bool(mentions_in(match["name"], students))
    mentions = [mention for mention in mentions_in(stem, students) if mention.has_id or not needs_id]
    if not mentions:
        return Uploader(name, is_guess=True)
    fitting = [mention.student for mention in mentions if mention.fits_all]
    named = tuple(fitting or [mention.student for mention in mentions])
    is_sure = len(fitting) == 1 and bool(mentions_in(stem[: match.start("file")], students))
    return Uploader(name, is_guess=True, named=named, is_clear=len(fitting) == 1, may_be_copy=not is_sure)
