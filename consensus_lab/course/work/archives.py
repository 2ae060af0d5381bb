"""Extracts the files that matter from a zip, within limits.

Only Python files, archives and stored progress are written, in small pieces and under names that are made here. So a
malicious zip can neither fill the memory nor write outside its folder. The course's own code stays in the zip.
"""

import os
import re
import shutil
import time
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from consensus_lab.course.work.course_files import LANDMARKS, LESSON_FOLDER, Layout, has_name_of_course_file
from consensus_lab.grading.workbook import PRIVATE
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import decoded, python_name

MOST_OF_A_STUDENT = 5_000_000
"""The bytes of Python files that one student's work may have, in whatever form it comes."""
MOST_BESIDES = 100_000_000
"""The bytes that may be unzipped besides: the lessons' tests and solutions, and inner zips, whose files count later."""
MOST_OF_EXPORTS = 40_000_000
"""The bytes of the site's export, which also has all earlier versions. That is more than a browser stores."""
MOST_FILES = 20_000
"""The number of files that one student's folder or zip may have, apart from installed libraries."""
MOST_FILES_WITH_COURSE = 100_000
"""The same for a folder, including the course's own files. These have to be listed before they can be recognized."""
TOO_LARGE = "it is too large when unzipped: the limit is {megabytes} MB of Python files and packs"
TOO_MANY = "it has more than {count:,} files"

EXPORT_FORMAT = "consensus-lab-progress"
HEAD = 400
"""The bytes at the beginning of a file that tell what kind of file it is."""
ABOUT = "pack.json"
"""The file by which a pack is known."""
DAMAGE = (zipfile.BadZipFile, zlib.error, EOFError)
ZIP_ERRORS = (OSError, *DAMAGE, RuntimeError, ValueError, OverflowError)
"""Everything that reading a damaged zip file can raise."""
UTF8_NAME_FLAG = 0x800
"""The bit with which a zip file says that the name of a member is in UTF-8."""
NAMES_NOT_UTF8 = "the names in it are not in UTF-8, and they decide whose work a file is. Unzip it, and pass the folder"
LIBRARY_FOLDERS = frozenset({"site-packages", "node_modules", "__pycache__", "__MACOSX"})


@dataclass
class Allowance:
    """Counts what has been read of one student's work, including archives inside archives."""

    most_code: int = MOST_OF_A_STUDENT
    most_exports: int = MOST_OF_EXPORTS
    most_files: int = MOST_FILES
    most_besides: int = MOST_BESIDES
    _code: int = 0
    _besides: int = 0
    _exports: int = 0
    _files: int = 0

    def count_code(self, size: int) -> None:
        """Raises BadInput past the limit, as the other methods do."""
        self._code += size
        if self._code > self.most_code:
            raise BadInput(tr(TOO_LARGE, megabytes=self.most_code // 1_000_000))

    def count_besides(self, size: int) -> None:
        self._besides += size
        if self._besides > self.most_besides:
            raise BadInput(tr(TOO_LARGE, megabytes=self.most_besides // 1_000_000))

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
    path: Path,
    target: Path,
    allowance: Allowance,
    sort: Callable[[list[str]], list[str]] = lambda parts: parts,
    damaged: list[Path] | None = None,
    *,
    is_of_class: bool = False,
) -> None:
    """Extract the files that may be a student's work. Raises BadInput past a limit, and any of ZIP_ERRORS.

    `sort` may give a file another path. Of any other file's path, the folders that enclose all files are dropped.
    With a list `damaged`, a file that cannot be extracted is noted there, and does not stop the others.
    The names in a zip that `is_of_class` say whose work a file is, so it is refused if we cannot read them.
    """
    with zipfile.ZipFile(path) as archive:
        paths = {member: path_of_member(member) for member in archive.infolist()}
        paths = {member: parts for member, parts in paths.items() if parts and LIBRARY_FOLDERS.isdisjoint(parts)}
        enclosing_depth = shared_depth(parts[:-1] for parts in paths.values())
        layout = Layout(paths.values())
        for member, parts in paths.items():
            if layout.is_course_code(parts):
                continue
            new_parts = sort(parts)
            if new_parts == parts:
                new_parts = parts[enclosing_depth:]
            try:
                destination = destination_for(target, new_parts)
                if destination is not None and _admit(archive, member, new_parts, allowance):
                    if is_of_class and _utf8_name_of(member) is None and not "".join(new_parts).isascii():
                        raise BadInput(tr(NAMES_NOT_UTF8))
                    _extract(archive, member, destination)
            except ZIP_ERRORS as error:
                if damaged is None or isinstance(error, BadInput | UnicodeEncodeError):
                    raise
                damaged.append(target.joinpath(*map(safe_name, new_parts)))


def _admit(archive: zipfile.ZipFile, member: zipfile.ZipInfo, parts: list[str], allowance: Allowance) -> bool:
    """Count a file before it is extracted. Return False for a JSON file that is none of ours."""
    allowance.count_file()
    if has_name_of_course_file(parts[-1]) or has_zip_name(Path(parts[-1])):
        allowance.count_besides(member.file_size)
        return True
    if not has_json_name(Path(parts[-1])) or parts[-1] == ABOUT or PRIVATE in parts:
        allowance.count_code(member.file_size)
        return True
    with _reading(archive, member) as source:
        is_export = begins_like_export(source.read(HEAD))
    if is_export:
        allowance.count_export(member.file_size)
    return is_export


@contextmanager
def _reading(archive: zipfile.ZipFile, member: zipfile.ZipInfo) -> Iterator[IO[bytes]]:
    """LZMA and Zstandard have errors of their own, in modules that a Python may lack. These become BadZipFile."""
    try:
        with archive.open(member) as source:
            yield source
    except ZIP_ERRORS:
        raise
    except Exception as error:
        raise zipfile.BadZipFile(str(error)) from error


def safe_name(name: str) -> str:
    """Replace the characters that Windows forbids in the name of a file."""
    return re.sub(r'[\0-\x1f<>:"|?*]', "_", name)


def destination_for(target: Path, parts: Sequence[str]) -> Path | None:
    """Create the folder for a file from somebody else, and return a safe path for it. Return None to skip the file.

    Of a skipped file, only the topmost folder is created. So a report can name a student who has sent only an essay.
    """
    is_hidden = any(part.strip().startswith(".") for part in _without_progress(parts))  # This also rejects "..".
    if is_hidden or not LIBRARY_FOLDERS.isdisjoint(parts):
        return None
    safe_parts = [safe_name(part) for part in parts]
    file = target.joinpath(*safe_parts)
    if file.is_file():
        # A zip may have two files with the same name. The second becomes "exercise (file 2).py".
        file_number = len(os.listdir(file.parent)) + 1
        file = file.with_name(file.name.replace(".", f" (file {file_number}).", 1))

    if python_name(file) or has_zip_name(file) or has_json_name(file) or file.name in LANDMARKS:
        file.parent.mkdir(parents=True, exist_ok=True)
        return file
    (target / safe_parts[0]).mkdir(parents=True, exist_ok=True)
    return None


def _without_progress(parts: Sequence[str]) -> Sequence[str]:
    """The folder whose stored progress a file is. Any other file's path is returned whole."""
    match parts:
        case [*folder, hidden, "state.json"] if hidden == PRIVATE:
            return folder
        case [*repository, hidden, lesson, "state.json"] if hidden == PRIVATE and LESSON_FOLDER.fullmatch(lesson):
            return repository  # The progress of answers in lessons/ is kept at its top.
    return parts


def _extract(archive: zipfile.ZipFile, member: zipfile.ZipInfo, destination: Path) -> None:
    """Extract one file. It keeps its modification time, because that is the timestamp of the submission."""
    try:
        with _reading(archive, member) as source, destination.open("wb") as sink:
            shutil.copyfileobj(source, sink)
    except ZIP_ERRORS:
        destination.unlink(missing_ok=True)  # Half of a file must not be graded.
        raise
    modification_time = time.mktime((*member.date_time, 0, 0, -1))  # -1 lets the system work out daylight saving time
    os.utime(destination, (time.time(), modification_time))


def shared_depth(folders: Iterable[Sequence[str]]) -> int:
    """The number of names with which all of these paths begin."""
    depth = 0
    for names in zip(*folders, strict=False):
        if len(set(names)) > 1:
            break
        depth += 1
    return depth


def path_of_member(member: zipfile.ZipInfo) -> list[str]:
    """Return the parts of a file's path in a zip file. Return [] for a folder and for the metadata of macOS."""
    name = _utf8_name_of(member) or member.filename  # Any other name is garbled, but still differs from the rest.
    name = name.replace("\\", "/")  # Windows may have written backslashes.
    if name.endswith("/") or name.startswith("__MACOSX"):
        return []
    return re.findall(r"[^/]+", name)


def _utf8_name_of(member: zipfile.ZipInfo) -> str | None:
    """None if the name is not in UTF-8. Finder sets no flag for UTF-8, so Python has decoded the name as DOS would."""
    if member.flag_bits & UTF8_NAME_FLAG:
        return member.filename
    encoded = member.orig_filename.encode("cp437")
    # Some programs add the name in UTF-8, after a checksum of the other name. Python doesn't say if it has used it.
    header = re.search(b"up(..)\x01" + re.escape(zlib.crc32(encoded).to_bytes(4, "little")), member.extra, re.DOTALL)
    if header:
        end = header.end(1) + int.from_bytes(header[1], "little")
        return member.extra[header.end() : end].decode(errors="replace")
    with suppress(UnicodeError):
        return encoded.decode()
    return None
