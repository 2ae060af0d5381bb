"""Reads the site's export, which has the browser's record of each lesson. `site/pages/player/lesson/` writes them."""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from consensus_lab.course.work.ancestry import Fingerprint
from consensus_lab.course.work.archives import EXPORT_FORMAT
from consensus_lab.course.work.packs import ANSWERS, LESSON, MODULE, PROGRESS, Files
from consensus_lab.grading import progress_file
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.migrations.noted_passes import has_note
from consensus_lab.user_code.user_files import decoded

VERSION = 1
LONGEST_NAME = 83
Record = Mapping[str, Any]


@dataclass(frozen=True)
class Export:
    """The contents of a file from "Export all progress"."""

    records: Mapping[str, Record]  # by lesson
    last_work: Mapping[str, Any]  # where the reader was: {"unit": ...}, or {"lesson": ..., "exercise": ...}
    has_appended_code: bool  # Release 0.8.0 took an export for Python, and saved a step's class at its end.

    @property
    def read_steps(self) -> list[str]:
        """The steps that the reader has worked on, such as "07_znodes/first-znode"."""
        keys = []
        for lesson, record in self.records.items():
            if isinstance(record.get("steps"), dict):
                keys += [f"{lesson}/{step}" for step in record["steps"]]
        return keys


def read_export(data: bytes) -> Export:
    """Raises BadInput."""
    text = decoded(data, errors="replace").strip()
    try:
        export, end = json.JSONDecoder().raw_decode(text)
    except ValueError, RecursionError:
        export, end = None, 0
    if not isinstance(export, dict) or export.get("format") != EXPORT_FORMAT:
        raise BadInput(tr("it is neither a Python file nor a complete file from the site's Export all progress"))
    version = export.get("version")
    if isinstance(version, int) and version > VERSION:
        raise BadInput(tr("it was exported by a newer version of the site: upgrade consensus-lab"))
    records = export.get("lessons")
    if not isinstance(records, dict) or not all(
        LESSON.fullmatch(name) and _is_sound(records[name]) for name in records
    ):
        raise BadInput(tr("it is damaged: export your progress again"))
    last_work = export.get("last")
    return Export(records, last_work if isinstance(last_work, dict) else {}, has_appended_code=end < len(text))


def _is_sound(record: object) -> bool:
    match record:
        case {"files": dict(files), "marks": dict(marks)}:
            has_plain_names = all(len(name) <= LONGEST_NAME and MODULE.fullmatch(name) for name in files)
            has_texts = ANSWERS in files and all(isinstance(text, str) for text in files.values())
            return has_plain_names and has_texts and all(isinstance(mark, dict) for mark in marks.values())
    return False


def files_of_record(lesson: str, record: Record) -> Files:
    """The files that the terminal would have for this record: the student's code, and the stored progress."""
    files = {name: text.encode(errors="replace") for name, text in record["files"].items()}
    # A verdict holds only for the code whose checksum it names.
    marks = {name: mark for name, mark in record.get("marks", {}).items() if isinstance(mark.get("version"), str)}
    marks = {name: mark for name, mark in marks.items() if not has_note(mark)}
    passed = [name for name, mark in marks.items() if mark.get("passed")]
    points = {name: mark.get("earned") for name, mark in marks.items() if not mark.get("partial")}
    hints = record.get("hints")
    progress = {
        "version": progress_file.VERSION,
        "lesson": lesson,
        "passed": passed,
        "versions": {name: marks[name]["version"] for name in passed},
        "points": {name: earned for name, earned in points.items() if isinstance(earned, int | float)},
        "failed": {name: mark["version"] for name, mark in marks.items() if name not in passed},
        "ancestors": ancestors_in(record),
        "hints": {name: count for name, count in hints.items() if isinstance(count, int)}
        if isinstance(hints, dict)
        else {},
    }
    return files | {PROGRESS: json.dumps(progress).encode()}


def ancestors_in(record: Record) -> list[Fingerprint]:
    """A record of an earlier release has none, and damaged ones are left out."""
    stored = record.get("ancestors")
    candidates = [each for each in stored if isinstance(each, dict)] if isinstance(stored, list) else []
    return [each for each in candidates if all(isinstance(checksum, int) for checksum in each.values())]


def write_files(files: Files, folder: Path) -> None:
    """Raises OSError."""
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
