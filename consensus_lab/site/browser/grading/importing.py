"""Lets a page use `course.work.merging`. It translates between the browser's records and the two sides of a merge."""

import tempfile
from base64 import b64decode
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.work.exports import ancestors_in, write_files
from consensus_lab.course.work.merging import Copy, StoredResult, merged
from consensus_lab.course.work.moving_answers import Texts, is_tested_alike
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr

Json = dict[str, Any]


@dataclass(frozen=True)
class DescribedLesson(Lesson):
    """A lesson whose tests this Python does not have. `site.workbench.data` has described it for the page."""

    facts: Json = field(default_factory=dict, compare=False)

    @property
    def is_project(self) -> bool:
        return bool(self.facts["project"])

    @property
    def exercises(self) -> tuple[Exercise, ...]:
        rows = enumerate(self.facts["outline"]["exercises"], start=1)
        bases = self.facts["outline"].get("bases", {})  # A tab that has stayed open may have an older description.
        return tuple(
            Exercise(number, name, rule, "", base=bases.get(name, ""), extra=is_extra)
            for number, (name, rule, is_extra) in rows
        )

    @property
    def modules(self) -> tuple[str, ...]:
        return tuple(self.facts["outline"]["modules"])

    def needed_by_tests(self, exercise: str) -> tuple[str, ...]:
        return tuple(self.facts["outline"]["needed_by_tests"][exercise])


def merged_record(facts: Json, ours: Json, theirs: Json) -> Json:
    """Return the merged files, the marks of either side that hold for them, the hints, and what to tell the student.

    A side from a browser has its "files", its current "marks", "oncePassed", "lastFailed" and "ancestors". One from a
    zip has its "files", and the bytes of its "folder", which include the terminal's progress.
    """
    with tempfile.TemporaryDirectory() as temporary:
        root = Path(temporary)
        lesson = DescribedLesson(root / facts["name"], facts=facts)
        write_files({ANSWERS: facts["shipped"].encode(), "test_exercise.py": b""}, lesson.folder)
        if "folder" in theirs:
            write_files({name: b64decode(data) for name, data in theirs["folder"].items()}, root / "zip")
            theirs = _side_of(Workbook(lesson, root / "zip" / ANSWERS), theirs["files"])
        steps = [CourseStep("", exercise=exercise, start=start) for exercise, start in facts["starts"].items()]
        result = merged(lesson, steps, _copy_of(ours), _copy_of(theirs))

        versions = _versions_of(lesson, result.files, root)
        marks: Json = {}
        for side in (ours, theirs):
            for name, mark in side["marks"].items():
                holds = name in versions and is_tested_alike(lesson, name, side["files"], result.files)
                if holds and (name not in marks or mark["passed"] > marks[name]["passed"]):
                    marks[name] = mark if lesson.is_project else mark | {"version": versions[name]}
        place = tr("its Earlier versions")
        notes = list(result.sentences(lesson, facts["title"], place, place))
    hints = theirs.get("hints", {})
    return {"files": result.files, "marks": marks, "hints": hints, "ancestors": result.ancestors, "notes": notes}


def _side_of(book: Workbook, files: Texts) -> Json:
    """Describe a lesson's folder as the browser would."""
    copy = Copy.of(book)
    versions = book.versions
    marks: Json = {}
    for name, (passed, points) in copy.verdicts.items():
        marks[name] = {"passed": passed, "written": not passed, "earned": points or 0, "version": versions[name]}
        if points is None:
            marks[name]["partial"] = True
    own_files = {name: text for name, text in files.items() if name not in book.lesson.modules}
    history = {"oncePassed": copy.once_passed, "lastFailed": copy.last_failed, "ancestors": copy.ancestors}
    return {"files": own_files, "marks": marks, "hints": book.progress.get("hints", {}), **history}


def _copy_of(side: Json) -> Copy:
    verdicts = {}
    for name, mark in side["marks"].items():
        verdicts[name] = StoredResult(mark["passed"], None if mark.get("partial") else mark["earned"])
    last_failed = frozenset(side.get("lastFailed", ()))
    return Copy(side["files"], verdicts, frozenset(side["oncePassed"]), last_failed, ancestors_in(side))


def _versions_of(lesson: Lesson, files: Texts, scratch: Path) -> dict[str, str]:
    folder = Path(tempfile.mkdtemp(dir=scratch))
    write_files({name: text.encode(errors="replace") for name, text in files.items()}, folder)
    return Workbook(lesson, folder / ANSWERS).versions
