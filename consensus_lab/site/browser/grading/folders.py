"""Exports a student's work from the browser, and imports it again. Only `half_written` runs any of it."""

import io
import json
import os
import re
import tempfile
import zipfile
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from consensus_lab.course.steps.earlier_work import EarlierFile, filler_of
from consensus_lab.course.steps.methods import rule_at
from consensus_lab.course.work.ancestry import Fingerprint
from consensus_lab.course.work.answers import Work
from consensus_lab.course.work.archives import destination_for
from consensus_lab.course.work.course_files import is_course_secret
from consensus_lab.course.work.exports import Record, files_of_record, write_files
from consensus_lab.course.work.loading_check import LoadingCheck, check_by_loading
from consensus_lab.course.work.packs import (
    ANSWERS,
    MODULE,
    PROGRESS,
    ancestors_of_a_copy,
    name_of_pack,
    pack,
    pack_lessons,
)
from consensus_lab.course.work.progress import cost_of_half_written, half_written_notes
from consensus_lab.course.work.reader import chosen_in, read_work
from consensus_lab.grading.exercise_text import Flaw, set_aside_broken
from consensus_lab.grading.lessons import FILES
from consensus_lab.grading.projects.used_files import companions, handed_in_as
from consensus_lab.grading.runner.stray_bytes import encoding_trouble_of
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import shortened
from consensus_lab.language.sentences import tr
from consensus_lab.site.browser.grading.importing import merged_record
from consensus_lab.user_code import time_limit
from consensus_lab.user_code.user_files import python_text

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


def folder(
    workbook: Workbook,
    passed: Sequence[str],
    hints: dict[str, int],
    versions: dict[str, str],
    ancestors: Sequence[Fingerprint] = (),
) -> Json:
    """Return a zip of the student's folder for download, with the progress that the page has stored.

    `passed` names the passed exercises, and `hints` counts the opened hints. `versions` identifies the code with
    which each exercise has passed.
    """
    versions = workbook.versions | versions
    workbook.remember(passed=list(passed), hints=hints, versions=versions, ancestors=ancestors)
    student_folder = workbook.exercise.parent
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for file in sorted(student_folder.rglob("*")):
            if file.is_file():
                archive.write(file, workbook.lesson.name / file.relative_to(student_folder))
    return {"name": f"{workbook.lesson.name}.zip", "bytes": b64encode(buffer.getvalue()).decode()}


def packed(
    workbook: Workbook,
    student: str,
    passed: Sequence[str],
    marks: Json | None = None,
    ancestors: Sequence[Fingerprint] = (),
) -> Json:
    """Return the name and the bytes (in base64) of the zip file that hands in this lesson, which is called a pack."""
    if marks:
        write_files(files_of_record(workbook.lesson.name, {"files": {}, "marks": marks}), workbook.exercise.parent)
    workbook.remember(passed=list(passed), ancestors=ancestors)
    return _download(name_of_pack(student, workbook.lesson.name), pack(workbook, student))


def packed_lessons(workbook: Workbook, student: str, records: Mapping[str, Record]) -> Json:
    """The same for all of these records, which the page has stored for each lesson."""
    lessons = {name: files_of_record(name, record) for name, record in records.items()}
    return _download(name_of_pack(student), pack_lessons(lessons, student))


def _download(name: str, data: bytes) -> Json:
    if not name:
        raise BadInput(tr("Enter your name, so that your teacher knows whose file this is."))
    return {"name": name, "bytes": b64encode(data).decode()}


def half_written(workbook: Workbook, lessons: Mapping[str, Json]) -> list[Json]:
    """Return the warnings for a student who is about to hand in. Each lesson has its "files" and its "shipped" text.

    Each warning has a "sentence". One that is about a line also has the entries of `_place_of`.
    """
    modules = {name: workbook.lesson.read(name) for name in workbook.lesson.modules}
    warnings: list[Json] = []
    for name, lesson in lessons.items():
        text = lesson["files"][ANSWERS]
        notes, remainder = _check(name, modules | lesson["files"])
        if notes and _check(name, modules | {ANSWERS: lesson["shipped"]}).notes:
            # Even the starting file fails, because this Python lacks the modules of a teacher's other lesson.
            remainder = set_aside_broken(text)
            notes = half_written_notes(name, text, remainder)
        if remainder is None:
            warnings += [{"sentence": note} for note in notes]
            continue
        for note, flaw in zip(notes, remainder.flaws, strict=True):
            warnings.append({"sentence": note} | _place_of(flaw, name, text))
    return [*warnings, {"sentence": cost_of_half_written()}] if warnings else []


def _check(lesson: str, texts: Mapping[str, str]) -> LoadingCheck:
    # The page stops a Python that is silent for too long, and a slow computer needs longer than that for all lessons.
    if time_limit.web_worker is not None:
        time_limit.web_worker.tell(json.dumps({"lesson": lesson}))
    with tempfile.TemporaryDirectory() as folder:
        write_files({name: text.encode(errors="replace") for name, text in texts.items()}, Path(folder))
        return check_by_loading(lesson, Path(folder, ANSWERS))


def _place_of(flaw: Flaw, lesson: str, text: str) -> Json:
    """Where a flaw is. The "rule" is empty if the loader's own sentence says more than the place would."""
    rule = "" if flaw.sentence else rule_at(text, flaw)
    return {"lesson": lesson, "exercise": flaw.name, "rule": rule, "line": flaw.line, "code": shortened(flaw.code)}


# -- importing ---------------------------------------------------------------------------------------------------------


def opened(workbook: Workbook, chosen: dict[str, str]) -> Json:
    """Import the student's work on this lesson from uploaded files. Return its Python texts and its progress.

    `chosen` maps the path of each uploaded file to its content in base64.
    """
    with _uploaded(chosen) as work:
        if workbook.lesson.name not in work.lessons and "" not in work.lessons:
            sentence = "This file belongs to lesson {lesson}. Open it on that lesson's page."
            raise BadInput(tr(sentence, lesson=work.lessons[0]))
        uploaded = Workbook(workbook.lesson, work.answers_to(workbook.lesson).file)
        # ANSWERS is the name exercise.py. Its companions are the student's other modules that it uses.
        files = {ANSWERS: uploaded.exercise} | companions(workbook.lesson, uploaded.exercise)
        texts = {name: _read_text(file) for name, file in files.items()}
        progress = {"passed": sorted(uploaded.passed), "hints": uploaded.progress.get("hints", {})}
        return {"files": texts, "ancestors": ancestors_of_a_copy(uploaded), **progress}


def unpacked(workbook: Workbook, chosen: dict[str, str]) -> Json:
    """Return the files of every lesson in an uploaded zip for `merged_with`, with its stored progress, in base64."""
    lessons = {}
    with _uploaded(chosen) as work:
        for answers in filter(None, map(work.chosen, filter(None, work.lessons))):
            folder = answers.file.parent
            modules = [file for file in sorted(folder.glob("*.py")) if file.name not in {answers.file.name, *FILES}]
            modules = [file for file in modules if not is_course_secret(file)]
            files = {ANSWERS: answers.file} | {file.name: file for file in modules if MODULE.fullmatch(file.name)}
            # A copy of another lesson's file would hide later work on that lesson.
            left_out = set(map(handed_in_as, work.lessons))
            texts = {name: _read_text(file) for name, file in files.items() if name not in left_out}
            files[PROGRESS] = folder / PROGRESS
            stored = {name: b64encode(file.read_bytes()).decode() for name, file in files.items() if file.is_file()}
            lessons[answers.lesson] = {"files": texts, "folder": stored}
        return {"lessons": lessons, "troubles": [each.replace(f"{work.source}{os.sep}", "") for each in work.troubles]}


def merged_with(workbook: Workbook, lesson: Json, ours: Json, theirs: Json) -> Json:
    """Merge an imported copy of any lesson into the stored one: see `importing.merged_record`."""
    return merged_record(lesson, ours, theirs)


@contextmanager
def _uploaded(chosen: dict[str, str]) -> Iterator[Work]:
    """Provide the work in uploaded files. Raises BadInput, whose sentence names them as they were uploaded."""
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(temporary)
        for name, data in chosen.items():
            file = destination_for(root, re.findall(r"[^/\\]+", name))
            if file is not None:
                file.write_bytes(b64decode(data))
        try:
            with tempfile.TemporaryDirectory() as scratch:
                work = read_work(chosen_in(root), Path(scratch))
                if not work.answers:
                    nothing = tr("There is no Python file in it. Choose your exercise.py, its folder, or a zip of it.")
                    raise BadInput(work.troubles[0] if work.troubles else nothing)
                yield work
        except BadInput as error:
            raise BadInput(str(error).replace(f"{root}{os.sep}", "")) from None


def _read_text(file: Path) -> str:
    """Return the text of an uploaded file, decoded as `grade` decodes it. Raises BadInput if it is not a text."""
    trouble = encoding_trouble_of(file)
    if trouble:  # The page would keep only the escapes, so the student could no longer convert the file.
        raise BadInput(trouble)
    text = python_text(file.read_bytes())
    if "\0" not in text:
        return text
    raise BadInput(tr("{name} is not UTF-8 text. Save it with the UTF-8 encoding, and open it again.", name=file.name))
