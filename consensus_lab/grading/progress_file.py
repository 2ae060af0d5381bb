"""The file state.json, in which a `Workbook` stores a student's progress in one lesson.

It has these entries, besides its "version" and its "lesson":

    passed       the exercises that passed when they were last graded
    skipped      the warm-ups that the student has skipped
    unsafe       the optional stages of a project that have found a fault in the required work, or were cut short
    reached      by stage of a project: how many of its first tests have ever passed together
    hints        by exercise, or by the number of a stage's part: how many hints were shown
    versions     by exercise: a checksum of the code with which it passed
    points       by exercise: the points that it earned when it was last graded, if all of its tests ran
    failed       by exercise: a checksum of the code with which it failed when it was last graded
    differences  by exercise: the lines that say where it first acted differently from the library's solution
    judged       by exercise: how many runs, cases and faults its tests have played (see `grading.judged`)
    ancestors    the checksums of the copies that this one was continued from (see `course.work.ancestry`)
    origin       a checksum of the path at which the student last began to work in it (`course.work.known_files`)

A file that a newer version has written is left as it is, and so is one that cannot be replaced. If the file is
damaged, its valid entries still count, and a copy is kept when it is replaced.
"""

import os
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any

from consensus_lab.grading.lessons import Lesson
from consensus_lab.migrations.noted_passes import without_noted_passes
from consensus_lab.scenarios import remembered

if TYPE_CHECKING:
    from consensus_lab.grading.reports import Report

VERSION = 1
"""The version of the format of state.json, which records a student's progress."""


@dataclass(frozen=True)
class ProgressFile:
    """The state.json of a lesson. Every call reads the file anew, because another program may have changed it."""

    lesson: Lesson
    private: Path  # the workbook's hidden folder

    @property
    def path(self) -> Path:
        """The file state.json. If another lesson already has the one in `private`, this one is in a subfolder."""
        usual = self.private / "state.json"
        separate = self.private / self.lesson.name / "state.json"
        owner = (remembered.recall(usual) or {}).get("lesson")
        is_taken = isinstance(owner, str) and owner != self.lesson.name
        return separate if is_taken or os.path.isfile(separate) else usual

    @property
    def entries(self) -> dict[str, Any]:
        """The valid entries of state.json. Empty if it is unreadable, or is of a newer version or another lesson."""
        stored = _state_in(self.path)
        if remembered.is_newer(stored, VERSION) or stored.get("lesson") != self.lesson.name:
            return {}
        return {name: value for name, value in stored.items() if _is_valid_entry(name, value)}

    def store(self, **facts: Any) -> str:
        """Write these entries to state.json. Returns "" on success, and otherwise a sentence with the reason."""
        file = self.path
        valid = self.entries
        stored = _state_in(file)
        if remembered.is_newer(stored, VERSION):
            return f"{file} was written by a newer version of consensus-lab, so it was not changed"
        state = {"version": VERSION, "lesson": self.lesson.name} | valid | facts
        try:
            remembered.store(file, state, keep_old=valid != stored)  # Keep a copy if invalid entries would be lost.
        except OSError as error:
            return f"cannot write {error.filename or file}: {error.strerror}"
        return ""

    @property
    def blank(self) -> dict[str, object]:
        """The entries of state.json that erase the student's results, for a lesson that starts over."""
        entries: dict[str, object] = {"passed": []}
        if "reached" in self.entries:
            entries["reached"] = {}
        for name in ("skipped", "unsafe"):
            if name in self.entries:
                entries[name] = []
        return entries


def entries_after(report: Report, lesson: Lesson, old: dict[str, Any]) -> dict[str, object]:
    """The entries after a grading. An exercise that was not graded or could not be judged keeps its old result."""
    unjudged = {result.exercise for result in report.results if result.status == "unjudged"}
    failed = {result.exercise for result in report.results if result.status in ("fail", "error")}
    undecided = unjudged - failed  # One failed test decides an exercise, even if another could not be judged.
    decided = report.exercises.keys() - undecided  # the exercises that get a new result

    def old_values(entry: str) -> dict[str, Any]:
        """An entry of state.json, such as "judged", without the exercises that have a new result."""
        return {name: value for name, value in old.get(entry, {}).items() if name not in decided}

    entries: dict[str, object] = {}
    if lesson.is_project or any(exercise.extra for exercise in lesson.exercises):
        # "unsafe" lists the optional (`extra`) stages that must pass after all: see `Result.is_optional`.
        still_unsafe = set(old.get("unsafe", ())) - decided
        newly_unsafe = {result.exercise for result in report.results if result.extra and not result.is_optional}
        entries["unsafe"] = sorted(still_unsafe | newly_unsafe)
    if lesson.is_project:
        entries["reached"] = reached_after(report, old)
    # A version is a checksum of the exercise's code.
    passing_versions = {name: version for name, version in report.versions.items() if name in report.passed}
    entries["versions"] = old.get("versions", {}) | passing_versions
    cut_short = {result.exercise for result in report.results if result.status in ("skip", "unjudged")}
    with_points = sorted((decided - cut_short) | set(report.passed))
    points = {name: sum(result.earned for result in report.exercises[name]) for name in with_points}
    entries["points"] = old_values("points") | points
    # An "error" means that the code did not load, which may be the fault of another exercise.
    refuted = {result.exercise for result in report.results if result.status == "fail"}
    failing_versions = {name: version for name, version in report.versions.items() if name in refuted}
    entries["failed"] = old_values("failed") | failing_versions
    passed = (set(old.get("passed", ())) - decided) | set(report.passed)
    entries["passed"] = [exercise.name for exercise in lesson.exercises if exercise.name in passed]
    entries["differences"] = old_values("differences") | _differences_in(report)
    entries["judged"] = old_values("judged") | report.judged
    return entries


def reached_after(report: Report | None, old: dict[str, Any]) -> dict[str, int]:
    """The entry "reached", with each count raised to what the report shows."""
    counts = dict(old.get("reached", {}))
    for name, results in report.exercises.items() if report else ():
        first_passes = list(takewhile(lambda result: result.status == "pass", results))
        counts[name] = max(counts.get(name, 0), len(first_passes))
    return counts


def _differences_in(report: Report) -> dict[str, list[str]]:
    """For each exercise, the first passage in its messages that compares the student's code with the library's."""
    differences = {}
    for result in reversed(report.results):  # An earlier result overwrites a later one.
        lines = [line.strip() for line in result.failure.difference]
        if lines:
            differences[result.exercise] = lines
    return differences


def _state_in(file: Path) -> dict[str, Any]:
    """The entries of a state.json in today's form. Empty if it is missing or unreadable."""
    return without_noted_passes(remembered.recall(file) or {})


def _is_valid_entry(name: str, value: object) -> bool:
    """Whether an entry of state.json has the right type. An entry that this version does not know counts as valid."""
    match name:
        case "version":
            return value == VERSION
        case "passed" | "skipped" | "unsafe":
            return _is_list_of_strings(value)
        case "points":
            return isinstance(value, dict) and all(isinstance(points, int | float) for points in value.values())
        case "hints" | "reached":
            return _is_dict_of_counts(value)
        case "ancestors":
            return isinstance(value, list) and all(_is_dict_of_counts(checksums) for checksums in value)
        case "judged":
            return isinstance(value, dict) and all(_is_dict_of_counts(counts) for counts in value.values())
        case "versions" | "failed":
            return isinstance(value, dict) and all(isinstance(checksum, str) for checksum in value.values())
        case "differences":
            return isinstance(value, dict) and all(_is_list_of_strings(lines) for lines in value.values())
    return True


def _is_list_of_strings(value: object) -> bool:
    return isinstance(value, list) and all(isinstance(item, str) for item in value)


def _is_dict_of_counts(value: object) -> bool:
    return isinstance(value, dict) and all(isinstance(number, int) and number >= 0 for number in value.values())
