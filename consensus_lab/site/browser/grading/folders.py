"""Exports a student's work from the browser, and imports it again. None of the student's code runs here."""

from __future__ import annotations

import io
import tempfile
import zipfile
import zlib
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from pathlib import Path, PurePosixPath
from typing import Any

from consensus_lab.grading.lessons import Lesson, is_secret, recognized
from consensus_lab.grading.packs import ABOUT, ANSWERS, name_of_pack, pack, read_pack
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import BadInput, python_name, python_text
from consensus_lab.steps.earlier_work import EarlierFile, filler_of

MOST_MEGABYTES = 20
"""The limit on the unpacked size of the Python files in a zip."""
Json = dict[str, Any]


def update(workbook: Workbook, known: Sequence[str]) -> Json:
    """Add the lesson's new exercises to the student's file, and return their names and the file's new text.

    `known` names the exercises that the file has had before. If one of these is missing, the student has deleted it on
    purpose, so it is not added again.
    """
    # `add_absent` adds only the exercises that it takes for new. It skips those that are recorded as passed, so we
    # record the known ones in that way.
    workbook.remember(passed=list(known))
    # It also skips the exercises that the folder's test file covers. This folder was just created with all of the
    # lesson's tests, so that file must go.
    workbook.exercise.with_name("test_exercise.py").unlink()
    added = [exercise.name for exercise in workbook.add_absent()]
    return {"added": added, "text": workbook.text}


def reset(workbook: Workbook, exercise: str) -> Json:
    """Put one exercise back as the lesson ships it, and return the file's new text."""
    workbook.reset(workbook.lesson.exercise_named(exercise))
    return {"text": workbook.text}


def filled(workbook: Workbook, earlier: dict[str, str]) -> Json:
    """Fill in the blanks that repeat earlier work. `earlier` has the text of exercise.py for each other lesson."""
    filler = filler_of(workbook.lesson)
    assert filler is not None
    files = {name: EarlierFile(f"../{name}", text) for name, text in earlier.items()}
    return filler(workbook.lesson, workbook.text, files)._asdict()


def folder(workbook: Workbook, passed: Sequence[str], hints: dict[str, int], versions: dict[str, str]) -> Json:
    """Return a zip of the student's folder for download, with the progress that the page has stored.

    `passed` names the passed exercises, and `hints` counts the opened hints. `versions` identifies the code with
    which each exercise has passed.
    """
    workbook.remember(passed=list(passed), hints=hints, versions=workbook.versions | versions)
    student_folder = workbook.exercise.parent
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for file in sorted(student_folder.rglob("*")):
            if file.is_file():
                archive.write(file, workbook.lesson.name / file.relative_to(student_folder))
    return {"name": f"{workbook.lesson.name}.zip", "bytes": b64encode(buffer.getvalue()).decode()}


def packed(workbook: Workbook, student: str, passed: Sequence[str]) -> Json:
    """Return the name and the bytes (in base64) of the zip file that the student hands in, which is called a pack."""
    name = name_of_pack(workbook, student)
    if not name:
        raise BadInput(tr("Enter your name, so that your teacher knows whose file this is."))
    workbook.remember(passed=list(passed))
    return {"name": name, "bytes": b64encode(pack(workbook, student)).decode()}


def opened(workbook: Workbook, chosen: dict[str, str]) -> Json:
    """Import the student's work on this lesson from uploaded files. Return its Python texts and its progress.

    `chosen` maps the path of each uploaded file to its content in base64.
    """
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(temporary)
        for name, data in chosen.items():
            if _is_wanted(name):
                _write(root, name, b64decode(data))
        # Unpack zip files only if no Python file was uploaded. A zip in a student's folder is an earlier submission,
        # so it is older than the Python files beside it.
        has_python_file = any(python_name(Path(name)) for name in chosen)
        if not has_python_file:
            zip_names = sorted(name for name in chosen if name.lower().endswith(".zip"))
            scratch_file = root / "pack.zip"
            for number, name in enumerate(zip_names):
                folder_of_zip = root / str(number)  # Each zip gets a folder, because their files may have equal names.
                for member_name, content in _unzipped(name, b64decode(chosen[name]), scratch_file):
                    _write(folder_of_zip, member_name, content)

        uploaded = Workbook(workbook.lesson, _file_of_answers(workbook.lesson, root))
        # ANSWERS is the name exercise.py. Its companions are the student's other modules that it uses.
        files = {ANSWERS: uploaded.exercise} | companions(workbook.lesson, uploaded.exercise)
        texts = {name: _read_text(file) for name, file in files.items()}
        return {"files": texts, "passed": sorted(uploaded.passed), "hints": uploaded.progress.get("hints", {})}


def _is_wanted(name: str) -> bool:
    """Return whether to import an uploaded file: state.json, which has the progress, or any visible Python file."""
    path = PurePosixPath(name.replace("\\", "/"))
    if path.is_absolute() or ".." in path.parts:
        return False  # It would be written outside the temporary folder.
    is_hidden = any(part.startswith((".", "__")) for part in path.parts)
    is_python = bool(python_name(Path(path.name)))
    return (is_python and not is_hidden) or path.name == "state.json"


def _write(root: Path, name: str, data: bytes) -> None:
    """Write an uploaded file below `root`, under its proper name.

    Windows may have saved exercise.py as Exercise.PY or exercise.py.txt, and may have zipped it with backslashes.
    """
    file = root / name.replace("\\", "/")
    if stem := python_name(file):
        is_file_of_answers = f"{stem.lower()}.py" == ANSWERS
        file = file.with_name(ANSWERS if is_file_of_answers else f"{stem}.py")
    if file.exists() and file.read_bytes() != data:
        raise BadInput(tr("There are several files for this lesson: {names}. Open one of them.", names=file.name))
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(data)


def _unzipped(name: str, data: bytes, scratch_file: Path) -> Iterator[tuple[str, bytes]]:
    """Yield the name and the content of each wanted file in a zip. Raises BadInput if the zip cannot be used."""
    try:
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            wanted = [member for member in archive.infolist() if _is_wanted(member.filename)]
            if sum(member.file_size for member in wanted) > MOST_MEGABYTES * 1024 * 1024:
                raise ValueError(name)  # It is too large. The handler below words the error.
            is_submission = ABOUT in archive.namelist()  # Only a pack, which a student hands in, has this file.
            if is_submission:
                # `read_pack` raises BadInput if a newer version made the pack. It can only read a real file.
                scratch_file.write_bytes(data)
                read_pack(scratch_file)
            for member in wanted:
                yield member.filename, archive.read(member)
    except (BadInput, zipfile.BadZipFile, zlib.error, EOFError, RuntimeError, ValueError):
        why = "{name} cannot be opened: it is damaged, locked, larger than {most} MB, or from a newer version."
        raise BadInput(tr(why, name=name, most=MOST_MEGABYTES)) from None


def _file_of_answers(lesson: Lesson, root: Path) -> Path:
    """Return the one uploaded file that has the student's answers to this lesson. Raises BadInput."""
    files = sorted(root.rglob("*.py"))
    if len(files) > 1:
        files = [file for file in files if not _is_course_material(file, lesson)]
    lesson_of = {file: recognized(file) for file in files}  # the name of the lesson that it is work on, or ""
    recognized_lessons = sorted(set(lesson_of.values()) - {""})

    candidates = [file for file in files if lesson_of[file] == lesson.name]
    if not candidates:
        # Accept an unrecognized file if it is called exercise.py, or if no other lesson's work is among the files.
        unrecognized = [file for file in files if not lesson_of[file]]
        candidates = [file for file in unrecognized if file.name == ANSWERS or not recognized_lessons]
    with_usual_name = [file for file in candidates if file.name == ANSWERS]
    candidates = with_usual_name or candidates

    if len(candidates) > 1:
        names = ", ".join(file.relative_to(root).as_posix() for file in candidates[:5])
        raise BadInput(tr("There are several files for this lesson: {names}. Open one of them.", names=names))
    if candidates:
        return candidates[0]
    if recognized_lessons:
        other = recognized_lessons[0]
        raise BadInput(tr("This file belongs to lesson {lesson}. Open it on that lesson's page.", lesson=other))
    raise BadInput(tr("There is no Python file in it. Choose your exercise.py, its folder, or a zip of it."))


def _is_course_material(file: Path, lesson: Lesson) -> bool:
    """Return whether a file is named like one that the lesson or its teacher provides, such as the tests."""
    return file.name != ANSWERS and (file.name in lesson.files or is_secret(file.name))


def _read_text(file: Path) -> str:
    """Return the text of an uploaded file, decoded as `grade` decodes it. Raises BadInput if it is not a text."""
    text = python_text(file.read_bytes())
    if "\0" not in text:
        return text
    raise BadInput(tr("{name} is not UTF-8 text. Save it with the UTF-8 encoding, and open it again.", name=file.name))
