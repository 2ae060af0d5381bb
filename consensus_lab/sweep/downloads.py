"""Sorts what Moodle or Canvas gives for "download all submissions" into a folder for each student.

Only Python files and packs are written, piece by piece and under names made here, so a zip can neither fill the memory
nor write outside its folder.
"""

from __future__ import annotations

import os
import re
import shutil
import time
import zipfile
import zlib
from contextlib import suppress
from pathlib import Path

from consensus_lab.grading.packs import ABOUT
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput, python_name

MOODLE = re.compile(r"(?P<name>.+)_(?P<number>\d+)_assignsubmission_(?:file|onlinetext)_?(?P<file>.*)(?P<end>)")
CANVAS = re.compile(r"(?P<name>[^_]*)_(?i:late_)?(?P<number>\d+)_\d{3,}_(?P<file>.+?)(?:-\d+)?(?P<end>\.\w+)")
"""Canvas adds -1 to a file that is handed in again."""
MOST_BYTES, MOST_OF_A_STUDENT = 2_000_000_000, 5_000_000
DAMAGED = (OSError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError, OverflowError)
UTF8_NAME = 0x800


def sorted_out(path: Path, target: Path, open_packs: bool) -> Path:
    """The new folder `target` if the path is such a download, zipped or not, and else the path. Raises BadInput.

    With `open_packs`, a pack belongs to the student who uploaded it, whatever name is in it.
    """
    try:
        if path.is_dir() and any(_place([entry.name]) != [entry.name] for entry in path.iterdir()):
            for file in filter(Path.is_file, path.rglob("*")):
                if copy := _prepared(target, _place(list(file.relative_to(path).parts))):
                    shutil.copy2(file, copy)
        elif path.is_file() and zipfile.is_zipfile(path) and not _is_pack(path):
            _unzip(path, target, MOST_BYTES)
        else:
            return path
    except DAMAGED as error:
        raise BadInput(f"cannot read {path}: {error}") from None
    target.mkdir(exist_ok=True)
    for file in list(filter(Path.is_file, target.glob("*/*.[zZ][iI][pP]"))):
        with suppress(*DAMAGED):  # the report names this student, and the others are graded
            if _is_pack(file) and not open_packs:
                continue
            _unzip(file, file.with_name(f"{file.name} unzipped"), MOST_OF_A_STUDENT)
        file.unlink()
    return target


def _is_pack(path: Path) -> bool:
    with zipfile.ZipFile(path) as files:
        return ABOUT in files.namelist()


def _unzip(path: Path, target: Path, room: int) -> None:
    with zipfile.ZipFile(path) as files:
        members = {member: parts for member in files.infolist() if (parts := _parts(member))}
        skipped = len(os.path.commonprefix([parts[:-1] for parts in members.values()]))  # noqa: RUF071 - of lists
        for member, parts in members.items():
            if copy := _prepared(target, _place(parts) if _place(parts) != parts else parts[skipped:]):
                if (room := room - member.file_size) < 0:
                    raise BadInput(tr("it is too large when it is unzipped"))
                with files.open(member) as source, copy.open("wb") as sink:
                    shutil.copyfileobj(source, sink)
                os.utime(copy, (time.time(), time.mktime((*member.date_time, 0, 0, -1))))


def _parts(member: zipfile.ZipInfo) -> list[str]:
    """The path of a file in a zip. macOS and a Chinese Windows do not say how they have encoded it."""
    name = member.filename
    for encoding in () if member.flag_bits & UTF8_NAME else ("gb18030", "utf-8"):
        with suppress(UnicodeError):
            name = member.filename.encode("cp437").decode(encoding)
    return [] if member.is_dir() or name.startswith("__MACOSX") else re.findall(r"[^/\\]+", name)


def _place(parts: list[str]) -> list[str]:
    """``Ada_17_assignsubmission_file_exercise.py`` goes to ``Ada (17)/exercise.py``. Namesakes need the number."""
    for depth, part in enumerate(parts):
        if found := MOODLE.fullmatch(part) or CANVAS.fullmatch(part):
            student = f"{found['name']} ({found['number']})".lstrip(". ")
            return list(filter(None, (student, found["file"] + found["end"], *parts[depth + 1 :])))
    return parts


def _prepared(target: Path, parts: list[str]) -> Path | None:
    """Where to write a file, if it is needed. Of any other an empty folder is left, which the report names."""
    if any(part.strip().startswith(".") or part == "site-packages" for part in parts):
        return None
    parts = [re.sub(r'[\0-\x1f<>:"|?*]', "_", part) for part in parts]
    file = target.joinpath(*parts)
    if file.is_file():  # Canvas lets a student upload two files of one name
        file = file.with_name(file.name.replace(".", f" (file {len(os.listdir(file.parent)) + 1}).", 1))
    is_needed = python_name(file) or file.suffix.lower() == ".zip"
    (file.parent if is_needed else target / parts[0]).mkdir(parents=True, exist_ok=True)
    return file if is_needed else None
