"""Writes and reads packs. A pack is a zip file to hand in, with the answers to one lesson and the student's name."""

from __future__ import annotations

import io
import json
import re
import zipfile
import zlib
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from consensus_lab.grading.lessons import named_in
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import Workbook
from consensus_lab.scenarios.remembered import json_object
from consensus_lab.scenarios.user_files import MOST_CHARACTERS, BadInput, decoded, python_text, read_text

FORMAT = "consensus-lab-pack"
VERSION = 1
ANSWERS = "exercise.py"  # the name of the student's file inside a pack
ABOUT = "pack.json"  # the name of the file with the metadata
MODULE = re.compile(r"\w+\.py")  # the names that a project's other files may have
MOST_MODULES = 50
TIME = "%Y-%m-%d %H:%M:%S UTC"


@dataclass(frozen=True)
class Pack:
    """A submission as it was read from a pack. The pack also lists the passed exercises, but no grader trusts that."""

    student: str
    lesson: str
    text: str  # of exercise.py
    packed: str  # the time at which the pack was made
    beside: dict[str, str]  # the texts of a project's other files, by name


def name_of_pack(book: Workbook, student: str) -> str:
    """The name of the file to hand in. Empty if the student's name has no letter."""
    safe_name = "".join(character if character.isalnum() else "-" for character in student).strip("-")
    if not safe_name:
        return ""
    return f"{safe_name}-{book.lesson.name}.zip"


def pack(book: Workbook, student: str) -> bytes:
    """Pack the answers in a workbook, and return the bytes of the zip file."""
    metadata = {
        "format": FORMAT,
        "version": VERSION,
        "student": student,
        "lesson": book.lesson.name,
        "packed": datetime.now(UTC).strftime(TIME),
        "passed": sorted(book.passed),
    }
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        file_names_its_lesson = named_in(book.exercise) == book.lesson.name
        if file_names_its_lesson:
            archive.write(book.exercise, ANSWERS)
        else:
            # The student has removed or changed the lesson's name at the top. Add it, because the grader may need it.
            first_line = f"# Lesson {book.lesson.name}: named by 'learn pack'\n"
            archive.writestr(ANSWERS, first_line + read_text(book.exercise))
        for name, file in companions(book.lesson, book.exercise).items():  # the other files of a project
            archive.write(file, name)
        archive.writestr(ABOUT, json.dumps(metadata, indent=1) + "\n")
    return buffer.getvalue()


def read_pack(path: Path) -> Pack:
    """Read a pack. Raises BadInput, which names the file, if it is not a valid pack."""
    try:
        with zipfile.ZipFile(path) as archive:
            metadata = json_object(_read_member(archive, ABOUT, path))
            text = _read_member(archive, ANSWERS, path)
            modules = [name for name in archive.namelist() if MODULE.fullmatch(name) and name.lower() != ANSWERS]
            # The texts of a project's other files, by name.
            beside = {name: _read_member(archive, name, path) for name in modules[:MOST_MODULES]}
    except BadInput:
        raise  # It already has a more precise message than the one below.
    except (OSError, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, KeyError, ValueError):
        metadata = None
    if metadata is None or metadata.get("format") != FORMAT or not isinstance(metadata.get("student"), str):
        raise BadInput(f"{path} is not a pack: 'consensus-lab learn pack' creates one")
    if metadata.get("version") != VERSION:
        raise BadInput(f"{path} was packed by a newer version of consensus-lab")
    return Pack(metadata["student"], str(metadata.get("lesson")), text, str(metadata.get("packed")), beside)


def _read_member(archive: zipfile.ZipFile, name: str, path: Path) -> str:
    """Read one file of the archive at `path`. Its size is checked first, because a small zip can hold a huge file."""
    if archive.getinfo(name).file_size > MOST_CHARACTERS:
        raise BadInput(f"cannot read {path}: its {name} has more than {MOST_CHARACTERS:,} characters")
    data = archive.read(name)
    return decoded(data, errors="replace") if name == ABOUT else python_text(data)
