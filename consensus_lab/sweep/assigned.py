"""Adds up a class's results on an assignment. Each file is graded by itself, and here each submission gets a row."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from consensus_lab.classroom.submissions import Submissions
from consensus_lab.language.sentences import tr
from consensus_lab.sweep.kinds import exercises_of
from consensus_lab.sweep.sweep import Sweep
from consensus_lab.sweep.work import Row, Tally
from consensus_lab.work.answers import Answers
from consensus_lab.work.assignments import Assignment, Task, name_of, report_without_work, tasks_of


def by_student(sweep: Sweep, everyone: Submissions, assignment: Assignment) -> Sweep:
    """The same sweep with one row for each submission."""
    results = {row["student"]: row for row in sweep.tally.rows}
    errors = {failure["item"]: failure["what"] for failure in sweep.tally.failures}
    sheet = _MarkSheet(assignment, sweep.tally.rows)

    def result_of(file: str) -> Row:
        # A file has no result if its worker has died, or if the sweep was interrupted.
        result = results.get(file, {"status": "unjudged", "exercises": []})
        return result | {"lesson": everyone.files[file].lesson, "error": errors.get(file, "")}

    tally = Tally(seconds=sweep.tally.seconds)
    for name, (submission, files) in everyone.handed_in.items():
        graded = [everyone.files[file] for file in files]
        times = [each.timestamp for each in graded if isinstance(each, Answers)]
        row: Row = {
            "student": name,
            "file": ", ".join(map(everyone.shown, submission.sources)),
            "timestamp": max(times, default=submission.timestamp),
        }
        marks, first_error = sheet.marks_of([result_of(file) for file in files])
        failures = [] if marks["status"] == "pass" else [{"item": name, "what": first_error}]
        tally.add(Tally(done=1, counters=Counter({marks["status"]: 1}), failures=failures, rows=[row | marks]))
    return replace(sweep, tally=tally)


class _MarkSheet:
    """Knows what each assigned exercise is worth, even if a student has not handed in its lesson."""

    def __init__(self, assignment: Assignment, graded: list[Row]) -> None:
        self._assignment = assignment
        self._exercises = assignment.exercises
        by_lesson = {row["lesson"]: row["exercises"] for row in graded if row["exercises"]}
        for lesson in assignment.lessons:
            if lesson.name not in by_lesson:
                report = report_without_work(lesson, self._exercises[lesson.name])
                by_lesson[lesson.name] = list(exercises_of(report, absent=()))
        self._worth = {
            Task(lesson, exercise["exercise"]): exercise["max_score"]
            for lesson, exercises in by_lesson.items()
            for exercise in exercises
        }

    def marks_of(self, files: list[Row]) -> tuple[Row, str]:
        """The points and the status of a submission with these results, and the first thing that is wrong."""
        exercises = [exercise | {"lesson": file["lesson"]} for file in files for exercise in file["exercises"]]
        earned = {Task(exercise["lesson"], exercise["exercise"]): exercise["score"] for exercise in exercises}
        units = [self._points_of(name_of(unit), tasks_of(unit), earned) for unit in self._assignment.units]
        status, first_error = self._verdict_on(files)
        row: Row = {
            "lesson": self._assignment.name,
            "score": sum(unit["score"] for unit in units),
            "max_score": sum(unit["max_score"] for unit in units),
            "status": status,
            "units": units,
            "exercises": exercises,
        }
        suspicions = [f"{file['lesson']}: {file['suspicious']}" for file in files if "suspicious" in file]
        if suspicions:
            row["suspicious"] = "; ".join(suspicions)
        warnings = [warning for file in files for warning in file.get("warnings", ())]
        warnings += [file["error"] for file in files if not file["lesson"] and file["error"] not in ("", first_error)]
        if warnings:
            row["warnings"] = warnings
        if any(file.get("late") for file in files):
            row["late"] = True
        names_in_packs = {file["name_in_pack"] for file in files if "name_in_pack" in file}
        if names_in_packs:
            row["name_in_pack"] = ", ".join(sorted(names_in_packs))
        row["report"] = self._report_on(files)
        return row, first_error

    def _report_on(self, files: list[Row]) -> str:
        """What the student is told of each lesson."""
        reports = [file["report"] for file in files if "report" in file]
        lessons = {file["lesson"] for file in files}
        if "" not in lessons:  # Otherwise the missing ones may be in a file that cannot be read.
            missing = [lesson for lesson in self._exercises if lesson not in lessons]
            reports += [tr("There is no work on lesson {lesson}.", lesson=lesson) for lesson in missing]
        return "\n\n".join(reports)

    def _points_of(self, unit: str, tasks: list[Task], earned: dict[Task, float]) -> Row:
        score = sum((earned.get(task, 0.0) for task in tasks), 0.0)
        return {"unit": unit, "score": score, "max_score": sum(self._worth.get(task, 0.0) for task in tasks)}

    def _verdict_on(self, files: list[Row]) -> tuple[str, str]:
        """A student's status, and its reason. A mark is not final if a file that may have points was not graded."""
        of_lessons = [file for file in files if file["lesson"]]
        unreadable = [file for file in files if not file["lesson"]]
        missing = [lesson for lesson in self._exercises if all(file["lesson"] != lesson for file in of_lessons)]
        for file in of_lessons:
            if file["status"] == "unjudged" or not file["exercises"]:
                return "unjudged", f"{file['lesson']}: {file['error'] or tr('not judged')}"
        if missing and unreadable:
            return "unjudged", unreadable[0]["error"]
        if missing:
            return "fail", tr("There is no work on lesson {lesson}.", lesson=tr(", ").join(missing))
        for file in of_lessons:
            if file["status"] != "pass":
                return "fail", f"{file['lesson']}: {file['error']}"
        return "pass", ""
