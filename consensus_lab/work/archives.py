"""Extracts the files that matter from a zip, within limits.

Only Python files, archives and stored progress are written, in small pieces and under names that are made here. So a
malicious zip can neither fill the memory nor write outside its folder.
"""

from __future__ import annotations

import os
import re
import shutil
import time
import zipfile
import zlib
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.grading.workbook import PRIVATE
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import decoded, python_name

MOST_OF_A_STUDENT = 5_000_000
"""The bytes of Python files that one student's work may have, in whatever form it comes."""
MOST_OF_EXPORTS = 40_000_000
"""The bytes of the site's export, which also has all earlier versions. That is more than a browser stores."""
MOST_FILES = 20_000
"""The number of files that one student's folder or zip may have, apart from installed libraries."""
TOO_LARGE = "it is too large when unzipped: the limit is {megabytes} MB of Python files and packs"
TOO_MANY = "it has more than {count:,} files"

EXPORT_FORMAT = "consensus-lab-progress"
HEAD = 400
"""The bytes at the beginning of a file that tell what kind of file it is."""
ABOUT = "pack.json"
"""The file by which a pack is known."""
ZIP_ERRORS = (OSError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError, OverflowError)
"""Everything that reading a damaged zip file can raise."""
UTF8_NAME_FLAG = 0x800
"""The bit with which a zip file says that the name of a member is in UTF-8."""
LIBRARY_FOLDERS = frozenset({"site-packages", "node_modules", "__pycache__", "__MACOSX"})


@dataclass
class Allowance:
    """Counts what has been read of one student's work, including archives inside archives."""

    most_code: int = MOST_OF_A_STUDENT
    most_exports: int = MOST_OF_EXPORTS
    most_files: int = MOST_FILES
    _code: int = 0
    _exports: int = 0
    _files: int = 0

    def count_code(self, size: int) -> None:
        """Raises BadInput past the limit, as the other methods do."""
        self._code += size
        if self._code > self.most_code:
            raise BadInput(tr(TOO_LARGE, megabytes=self.most_code // 1_000_000))

    def count_export(self, size: int) -> None:
        self._exports += size
        if self._exports > self.most_exports:
            raise BadInput(tr("it is larger than {megabytes} MB", megabytes=self.most_exports // 1_000_000))

    def count_file(self) -> None:
        self._files += 1
        if self._files > self.most_files:
            raise BadInput(tr(TOO_MANY, count=self.most_files))


def has_zip_name(file: Path) -> bool:
    return file.suffix.lower() == ".zip"


def has_json_name(file: Path) -> bool:
    """Windows may have added .txt to the name."""
    return file.name.lower().endswith((".json", ".json.txt"))


def begins_like_export(head: bytes) -> bool:
    text = decoded(head, errors="replace").lstrip()
    return text.startswith("{") and EXPORT_FORMAT in text


def holds_a_pack(path: Path) -> bool:
    """Whether a zip file was made for handing in, and is not just a zipped folder."""
    with zipfile.ZipFile(path) as archive:
        return ABOUT in archive.namelist()


def unzip(
    path: Path, target: Path, allowance: Allowance, sort: Callable[[list[str]], list[str]] = lambda parts: parts
) -> None:
    """Extract the files that may be a student's work. Raises BadInput past a limit, and any of ZIP_ERRORS.

    `sort` may give a file another path. Of any other file's path, the folders that enclose all files are dropped.
    """
    with zipfile.ZipFile(path) as archive:
        paths = {member: path_of_member(member) for member in archive.infolist()}
        paths = {member: parts for member, parts in paths.items() if parts and LIBRARY_FOLDERS.isdisjoint(parts)}
        enclosing_depth = _shared_depth(parts[:-1] for parts in paths.values())
        for member, parts in paths.items():
            new_parts = sort(parts)
            if new_parts == parts:
                new_parts = parts[enclosing_depth:]
            destination = destination_for(target, new_parts)
            if destination is None:
                continue
            allowance.count_file()
            if has_json_name(destination) and destination.name != ABOUT and PRIVATE not in new_parts:
                with archive.open(member) as source:
                    if not begins_like_export(source.read(HEAD)):
                        continue
                allowance.count_export(member.file_size)
            else:
                allowance.count_code(member.file_size)
            _extract(archive, member, destination)


def destination_for(target: Path, parts: Sequence[str]) -> Path | None:
    """Create the folder for a file from somebody else, and return a safe path for it. Return None to skip the file.

    Of a skipped file, only the topmost folder is created. So a report can name a student who has sent only an essay.
    """
    is_progress = list(parts[-2:]) == [PRIVATE, "state.json"]
    checked_parts = parts[:-2] if is_progress else parts
    is_hidden = any(part.strip().startswith(".") for part in checked_parts)  # This also rejects "..".
    if is_hidden or not LIBRARY_FOLDERS.isdisjoint(parts):
        return None
    safe_parts = [re.sub(r'[\0-\x1f<>:"|?*]', "_", part) for part in parts]  # Windows forbids these characters.
    file = target.joinpath(*safe_parts)
    if file.is_file():
        # Canvas lets a student upload two files with the same name. The second becomes "exercise (file 2).py".
        file_number = len(os.listdir(file.parent)) + 1
        file = file.with_name(file.name.replace(".", f" (file {file_number}).", 1))

    if python_name(file) or has_zip_name(file) or has_json_name(file):
        file.parent.mkdir(parents=True, exist_ok=True)
        return file
    (target / safe_parts[0]).mkdir(parents=True, exist_ok=True)
    return None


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


def path_of_member(member: zipfile.ZipInfo) -> list[str]:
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
