"""Sorts a download from Moodle or Canvas into a folder for each uploader.

"Download all submissions" gives one zip file, in which the name of each file includes the name of its student.
"""

from __future__ import annotations

import re
import shutil
import zipfile
from contextlib import suppress
from pathlib import Path

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.work.archives import (
    ABOUT,
    ZIP_ERRORS,
    Allowance,
    destination_for,
    path_of_member,
    safe_name,
    shared_depth,
    unzip,
)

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


def sorted_out(path: Path, target: Path, damaged: list[Path] | None = None) -> Path:
    """Sort a download from Moodle or Canvas into one folder for each student below `target`, and return `target`.

    The download may be zipped or not, and any other zip of a class is unzipped, too. Any other path is returned
    unchanged. The files that cannot be extracted are noted in `damaged`. Raises BadInput.
    """
    try:
        if _is_unzipped_download(path):
            _copy_sorted(path, target)
        elif _is_zip_of_a_class(path):
            allowance = Allowance(MOST_OF_A_CLASS, MOST_OF_A_CLASS, MOST_FILES_OF_A_CLASS)
            unzip(path, target, allowance, _sorted_path, damaged)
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
        enclosing_depth = shared_depth(parts[:-1] for parts in paths)
        is_pack = any(parts[enclosing_depth:] == [ABOUT] for parts in paths)
        return is_from_download or not (is_pack or is_lesson_folder)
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


def uploaders_in(download: Path) -> dict[str, bool]:
    """Return the names of the uploaders' folders, each with whether Canvas marks that student as late."""
    names: list[str] = []
    if download.is_dir():
        names = [entry.name for entry in download.iterdir()]
    else:
        with zipfile.ZipFile(download) as archive:
            for member in archive.infolist():
                names += path_of_member(member)

    is_late: dict[str, bool] = {}
    for name in names:
        match = _match_download_name(name)
        if match:
            folder = safe_name(_sorted_path([name])[0])
            is_late[folder] = is_late.get(folder, False) or bool(match.groupdict().get("late"))
    return is_late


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
