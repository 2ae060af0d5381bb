"""Stores each student's result as soon as it arrives, so that a sweep which was stopped can be resumed.

The file has one JSON object on each line, and lines are only ever added. The first line names the format. Each further
line is an *entry* with these fields:

- "key" is a hash of the submission, the grading options and the lesson's files. An entry is reused only if all of
  these are still the same.
- "row" has the student's result.
- "failure" says what is wrong first, or is null.
- "release" is the release that has graded it. Tests and points change between releases, and a whole class must be
  graded alike, so only the entries of this release are reused.

A damaged line is skipped, so its student is graded again.
"""

import hashlib
import json
import os
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from types import UnionType

from consensus_lab import __version__
from consensus_lab.course.classroom.submissions import Submissions
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Row, Tally
from consensus_lab.grading.exercise_text import imported_names
from consensus_lab.grading.lessons import WRONG, Lesson, find_lesson
from consensus_lab.grading.workbook import writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.decoding import encoding_of
from consensus_lab.scenarios.remembered import json_object
from consensus_lab.user_code.user_files import read_at_most, read_text

FORMAT = "consensus-lab-results"
VERSION = 1
HEADER = json.dumps({"format": FORMAT, "version": VERSION}) + "\n"

Schema = Mapping[str, type | UnionType]
"""The fields that a JSON object must have, each with its type."""
ROW_SCHEMA: Schema = {
    "student": str,
    "file": str,
    "timestamp": str,
    "lesson": str,
    "status": str,
    "score": int | float,
    "max_score": int | float,
    "exercises": list,
}
EXERCISE_SCHEMA: Schema = {"number": int, "exercise": str, "title": str, "status": str, "score": int | float}
FAILURE_SCHEMA: Schema = {"item": str, "what": str}

CODE_AND_STORIES = (".py", ".toml", ".txt")
QUOTED_NAME = re.compile(r"""(?<=["'/])[^"'/\n]+(?=["'/])""")
"""Matches each part of a path in a string, such as data and cases.json in "data/cases.json"."""


class KeptResults:
    """The results that are stored in one file. Raises BadInput if the file has another format or a newer version."""

    def __init__(self, path: Path, common: Row) -> None:
        self.path = path
        self.common = common  # the grading options
        self._entries: dict[str, Row] = {}  # by student
        self._current_keys: dict[str, str] = {}  # by student, for the submissions as they are now
        self._checksums: dict[str, str] = {"": ""}  # by lesson

        text = read_text(path, errors="replace") if os.path.exists(path) else ""
        if HEADER.startswith(text):
            # The file is empty, or has only the header or a part of it. Write whatever is missing of the header.
            self._append(HEADER.removeprefix(text))
            return
        header, *entries = [json_object(line) or {} for line in text.split("\n")]
        if header.get("format") != FORMAT:
            raise BadInput(f"{self.path} is not a results file: --resume creates one")
        if header.get("version") != VERSION:
            raise BadInput(f"{self.path} was written by a newer version of consensus-lab, so it was not changed")
        for entry in entries:
            if _is_complete(entry) and entry.get("release") == __version__:
                self._entries[entry["row"]["student"]] = entry
        if not text.endswith("\n"):  # the last sweep was stopped in the middle of a line
            self._append("\n")

    def left(self, submissions: Submissions) -> Submissions:
        """Forget the stored results that are out of date, and return the submissions that must still be graded."""
        self._current_keys = {}
        for submission in submissions:
            student = submission["student"]
            self._current_keys[student] = self._key_of(submission)
            if student in self._entries:  # The same answers may since have been handed in again, in another file.
                self._entries[student]["row"].update(file=submission["file"], timestamp=submission["timestamp"])
        self._entries = {
            student: entry
            for student, entry in self._entries.items()
            if entry["key"] == self._current_keys.get(student)
        }
        ungraded = {student: file for student, file in submissions.files.items() if student not in self._entries}
        return replace(submissions, files=ungraded)

    def _key_of(self, submission: Row) -> str:
        """Hash everything that determines a grade: the student's files, the grading options, and the lesson."""
        options = sorted(self.common.items())  # the grading options, which all submissions have in common
        other_files = submission.get("beside", {})  # the texts of a project's further files
        text = submission.get("unreadable") or submission["text"]
        lesson = submission.get("lesson", "")
        if lesson not in self._checksums:
            self._checksums[lesson] = _checksum_of(lesson)
        inputs = json.dumps([text, options, lesson, self._checksums[lesson], *other_files.items()])
        return hashlib.sha256(inputs.encode(errors="surrogatepass")).hexdigest()

    def tally(self) -> Tally:
        """Return the stored results in the form in which a sweep adds up its own, so that it can continue from them."""
        rows = [entry["row"] for entry in self._entries.values()]
        failures = [entry["failure"] for entry in self._entries.values() if entry["failure"]]
        status_counts = Counter(row["status"] for row in rows)
        return Tally(done=len(rows), counters=status_counts, failures=failures, rows=rows)

    def add(self, sweep: Sweep) -> None:
        """Store the sweep's new results. A submission that was not judged is not stored, so it is graded again."""
        failures_by_student = {failure["item"]: failure for failure in sweep.tally.failures}
        for row in sweep.tally.rows:
            student = row["student"]
            if student not in self._entries and row["status"] != "unjudged":
                entry = {"key": self._current_keys[student], "row": row, "failure": failures_by_student.get(student)}
                entry["release"] = __version__
                self._entries[student] = entry
                self._append(json.dumps(entry) + "\n")

    def _append(self, text: str) -> None:
        """Append text in the encoding that the file has. An editor on Windows may have saved it as UTF-16."""
        with writing(self.path):
            beginning = read_at_most(self.path, 4) if self.path.exists() else b""
            with self.path.open("a", encoding=encoding_of(beginning), newline="") as file:
                file.write(text)


def _checksum_of(name: str) -> str:
    """Hash the files that decide the marks in a lesson, and in the lessons that it builds on."""
    checksum = hashlib.sha256()
    try:
        lesson = find_lesson(name)
        for each in (lesson, *map(find_lesson, lesson.uses)):
            for file in _files_that_grade(each):
                # Unlike the file on the disk, this has no answers that the teacher has tried in the template.
                data = each.shipped_bytes(file)
                checksum.update(repr((each.name, file, data)).encode())
    except (BadInput, OSError) as error:  # Grading will report it, and that result holds until the error is gone.
        checksum.update(ascii(error).encode())
    return checksum.hexdigest()


def _files_that_grade(lesson: Lesson) -> Iterator[str]:
    """The code and the stories in a lesson's folder, and the other files and subfolders that its code names.

    A teacher may run the sweep in that folder, so the rest may be the submissions and the sweep's own results.
    """
    entries = [entry for entry in sorted(lesson.folder.glob("[!.]*")) if not entry.name.startswith(Path(WRONG).stem)]
    modules = [entry.name for entry in entries if entry.suffix == ".py" and entry.is_file()]
    code = "\n".join(lesson.shipped_bytes(module).decode(errors="replace") for module in modules)
    named = imported_names(code) | set(QUOTED_NAME.findall(code))
    for entry in entries:
        if entry.suffix in CODE_AND_STORIES or (entry.name in named and entry.suffix != ".md"):
            for file in (entry, *sorted(entry.rglob("[!.]*"))):
                if file.is_file() and file.suffix != ".pyc":
                    yield file.relative_to(lesson.folder).as_posix()


def _is_complete(entry: Row) -> bool:
    """Whether a line holds a whole result."""
    if not isinstance(entry.get("key"), str) or "failure" not in entry:
        return False
    if entry["failure"] is not None and not _matches(entry["failure"], FAILURE_SCHEMA):
        return False
    if not _matches(entry.get("row"), ROW_SCHEMA):
        return False
    return all(_matches(exercise, EXERCISE_SCHEMA) for exercise in entry["row"]["exercises"])


def _matches(value: object, schema: Schema) -> bool:
    """Whether a value is a JSON object that has all fields of the schema, with the right types."""
    if not isinstance(value, dict):
        return False
    return all(isinstance(value.get(name), field_type) for name, field_type in schema.items())
