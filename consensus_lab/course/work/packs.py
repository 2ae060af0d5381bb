"""Writes and reads packs. A pack is the zip file to hand in, with a student's answers and name.

**What is packed is what was graded.** A pack has the answers, and the student's own modules that they import. Whatever
`learn pack` says about the work, it finds out from the pack and not from the folder.

Version 1 has the files of one lesson. Releases before 0.9.0 read only this. Version 2 has any number of lessons, each
in a folder of its name. Both have a file pack.json, and may have the stored progress, which no grader reads.
"""

import io
import json
import re
import zipfile
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from consensus_lab.course.work.ancestry import Fingerprint, fingerprint, with_ancestors
from consensus_lab.course.work.archives import ABOUT, MOST_OF_A_STUDENT
from consensus_lab.grading.code_versions import project_checksum
from consensus_lab.grading.lessons import named_in
from consensus_lab.grading.originals import original_file
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import ORIGIN, PRIVATE, Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.remembered import json_object
from consensus_lab.user_code.user_files import MOST_CHARACTERS, decoded, line_with_stray_byte, read_text, read_whole

FORMAT = "consensus-lab-pack"
ONE_LESSON = 1
SEVERAL_LESSONS = 2
"""The versions of the format."""
ANSWERS = "exercise.py"  # the name of the student's file inside a pack
PROGRESS = f"{PRIVATE}/state.json"
MODULE = re.compile(r"\w+\.py")  # the names that a student's other files may have
LESSON = re.compile(r"\w[\w-]{0,79}")  # the names that a lesson's folder may have
TIME = "%Y-%m-%d %H:%M:%S UTC"

Files = dict[str, bytes]
"""The files of one lesson, by their paths in its folder."""


@dataclass(frozen=True)
class About:
    """What pack.json says. It may also list the passed exercises, but no grader trusts that."""

    student: str
    packed: str  # the time at which the pack was made
    folders: Mapping[str, str]  # by lesson: its folder in the pack
    version: int


def name_of_pack(student: str, contents: str = "consensus-lab") -> str:
    """The name of the file to hand in. Empty if the student's name has no letter."""
    safe_name = "".join(character if character.isalnum() else "-" for character in student).strip("-")
    return f"{safe_name}-{contents}.zip" if safe_name else ""


def name_in_pack(book: Workbook) -> str:
    """The name under which the teacher knows a file's lesson. Raises BadInput.

    After `make`, the lessons are read from lessons/, so a student who renames a folder there renames its lesson.
    """
    if book.is_template and book.lesson.lacks_original:
        return former_name_of(book.exercise.resolve()) or book.lesson.name
    return book.lesson.name


def former_name_of(template: Path) -> str:
    """The lesson that a file in a lessons/ names, if that lesson's own folder is gone. Raises BadInput."""
    name = named_in(template)
    folder = template.parents[1] / name
    return name if name and original_file(folder).is_file() and not folder.exists() else ""


def pack(book: Workbook, student: str) -> bytes:
    """Pack the answers to one lesson, and return the bytes of the zip file. Raises BadInput."""
    about = {"version": ONE_LESSON, "lesson": name_in_pack(book), "passed": sorted(book.passed)}
    return _zipped(files_of(book), student, about)


def pack_lessons(lessons: Mapping[str, Files], student: str) -> bytes:
    """Pack the files of these lessons, and return the bytes of the zip file."""
    files = {f"{lesson}/{name}": data for lesson in lessons for name, data in lessons[lesson].items()}
    return _zipped(files, student, {"version": SEVERAL_LESSONS, "lessons": sorted(lessons)})


def answers_in(book: Workbook) -> Files:
    """The student's file, and the other files that are graded with it. Raises BadInput."""
    paths = companions(book.lesson, book.exercise) | {ANSWERS: book.exercise}
    files = {name: read_whole(path, MOST_CHARACTERS) for name, path in paths.items()}
    if named_in(book.exercise) != name_in_pack(book):
        # The student has removed or changed the lesson's name at the top. Add it, because the grader may need it.
        first_line = f"# Lesson {book.lesson.name}: named by 'learn pack'\n"
        if line_with_stray_byte(files[ANSWERS]):  # The teacher needs those bytes to convert the file.
            files[ANSWERS] = book.encoded(first_line + book.text)
        else:
            files[ANSWERS] = (first_line + read_text(book.exercise)).encode()
    return files


def files_of(book: Workbook) -> Files:
    """The answers and the stored progress. The folder remembers that it has given this copy away. Raises BadInput."""
    if book.started and book.exercise.name == ANSWERS:  # Any other file has no stored progress of its own.
        book.remember(ancestors=ancestors_of_a_copy(book))
    progress = {name: entry for name, entry in book.progress.items() if name not in ("differences", ORIGIN)}
    files = answers_in(book)
    if book.lesson.is_project:
        progress |= _checksums_as_packed(book, files)
    return files | ({PROGRESS: json.dumps(progress).encode()} if progress else {})


def _checksums_as_packed(book: Workbook, files: Files) -> dict[str, dict[str, str]]:
    """A project's verdicts hold only for the very same bytes, but the line that `answers_in` adds must not end them."""
    packed = project_checksum([files[ANSWERS], *(data for name, data in files.items() if name != ANSWERS)])
    current = book.versions
    entries = {name: dict(entry) for name, entry in book.progress.items() if name in ("versions", "failed")}
    for checksums in entries.values():
        for stage, checksum in checksums.items():
            if checksum == current.get(stage):
                checksums[stage] = packed
    return entries


def ancestors_of_a_copy(book: Workbook) -> list[Fingerprint]:
    """What any copy of this work continues: its own ancestors, and its present files. Raises BadInput."""
    paths = companions(book.lesson, book.exercise) | {ANSWERS: book.exercise}
    present = fingerprint({name: read_text(path, "replace") for name, path in paths.items()})
    return with_ancestors(book.progress.get("ancestors", ()), present)


def _zipped(files: Files, student: str, about: Mapping[str, object]) -> bytes:
    if sum(map(len, files.values())) > MOST_OF_A_STUDENT:
        sentence = "your files are too large to hand in: the limit is {megabytes} MB"
        raise BadInput(tr(sentence, megabytes=MOST_OF_A_STUDENT // 1_000_000))
    metadata = {"format": FORMAT, "student": student, "packed": datetime.now(UTC).strftime(TIME), **about}
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
        archive.writestr(ABOUT, json.dumps(metadata, indent=1) + "\n")
    return buffer.getvalue()


def read_about(folder: Path) -> About:
    """Read pack.json in an extracted pack. Raises BadInput."""
    metadata = json_object(decoded(read_whole(folder / ABOUT, MOST_CHARACTERS), errors="replace")) or {}
    if metadata.get("format") != FORMAT or not isinstance(metadata.get("student"), str):
        raise BadInput(tr("it is not a pack: 'consensus-lab learn pack' creates one"))
    match metadata:
        case {"version": 1}:
            folders = {str(metadata.get("lesson")): ""}
        case {"version": 2, "lessons": list(names)} if all(LESSON.fullmatch(str(name)) for name in names):
            folders = {str(name): str(name) for name in names}
        case {"version": 2}:
            raise BadInput(tr("it is damaged: pack the work again"))
        case _:
            raise BadInput(tr("it was packed by a newer version of consensus-lab"))
    # JSON can spell half of a character, which no report could print.
    student, packed = (str(metadata.get(key, "")).encode(errors="replace").decode() for key in ("student", "packed"))
    return About(student.strip(), packed, folders, metadata["version"])


def require_whole(folder: Path) -> None:
    """Raise BadInput unless an extracted pack has all the lessons that it lists."""
    if not all((folder / name / ANSWERS).is_file() for name in read_about(folder).folders.values()):
        raise BadInput(tr("it is damaged: pack the work again"))
