"""Adds up a class's results on an assignment. Each file is graded by itself, and here each submission gets a row."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple

from consensus_lab.course.classroom.submissions import Submissions
from consensus_lab.course.steps.units import units
from consensus_lab.course.sweep.kinds import exercises_of
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Row, Tally
from consensus_lab.course.work.answers import Answers
from consensus_lab.course.work.assignments import Assignment, Task, name_of, report_without_work, tasks_of
from consensus_lab.grading.grade import GraderFailed, grade_text
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.reports import Report
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr


class Choice(NamedTuple):
    """Something that a teacher may have assigned: a whole lesson, or the main steps of a unit."""

    name: str
    is_whole_lesson: bool
    points: float

    @property
    def options(self) -> list[str]:
        return ["--lesson" if self.is_whole_lesson else "--unit", self.name]


def choices_among(lessons: Sequence[str]) -> Iterator[Choice]:
    """List what a teacher may have assigned, given the lessons that were handed in. Raises BadInput.

    Each lesson comes after the units that begin in it.
    """

    @cache
    def tests_of(lesson: str) -> Report:
        try:
            return grade_text(find_lesson(lesson), "", collects_only=True)
        except GraderFailed as error:
            raise BadInput(str(error)) from None

    def points_of(task: Task) -> float:
        return sum(result.points for result in tests_of(task.lesson).exercises.get(task.exercise, ()))

    for lesson in lessons:
        for unit in units():
            tasks = tasks_of(unit) if lesson in (each.name for each in unit.lessons) else []
            handed_in = [task.lesson for task in tasks if task.lesson in lessons]
            is_first_lesson_of_unit = handed_in[:1] == [lesson]  # This lists each unit only once.
            if is_first_lesson_of_unit:
                yield Choice(name_of(unit), is_whole_lesson=False, points=sum(map(points_of, tasks)))
        yield Choice(lesson, is_whole_lesson=True, points=tests_of(lesson).max_score)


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
        self._by_lesson = by_lesson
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
        missing = self._missing_lessons(files) if status != "unjudged" else []
        exercises += [exercise for lesson in missing for exercise in self._without_work(lesson)]
        exercises.sort(key=lambda exercise: exercise["lesson"])
        row: Row = {
            "lesson": self._assignment.name,
            "score": sum(unit["score"] for unit in units),
            "max_score": sum(unit["max_score"] for unit in units),
            "status": status,
            "units": units,
            "exercises": exercises,
        }
        absent = [name for file in files for name in file.get("absent", ())]
        if absent:
            row["absent"] = absent
        if missing:
            row["absent_lessons"] = missing
        suspicions = [f"{file['lesson']}: {file['suspicious']}" for file in files if "suspicious" in file]
        if suspicions:
            row["suspicious"] = "; ".join(suspicions)
        warnings = [warning for file in files for warning in file.get("warnings", ())]
        warnings += [file["error"] for file in files if not file["lesson"] and file["error"] not in ("", first_error)]
        if warnings:
            row["warnings"] = warnings
        if any(file.get("late") for file in files):
            row["late"] = True
        drafts = [file["draft"] for file in files if "draft" in file]
        if drafts:
            row["draft"] = drafts[0]
        names_in_packs = {file["name_in_pack"] for file in files if "name_in_pack" in file}
        if names_in_packs:
            row["name_in_pack"] = ", ".join(sorted(names_in_packs))
        row["report"] = self._report_on(files)
        return row, first_error

    def _missing_lessons(self, files: list[Row]) -> list[str]:
        return [lesson for lesson in self._exercises if all(file["lesson"] != lesson for file in files)]

    def _without_work(self, lesson: str) -> Iterator[Row]:
        """The rows for the exercises of a lesson that was not handed in."""
        for exercise in self._by_lesson[lesson]:
            row = {name: exercise[name] for name in ("number", "exercise", "title", "max_score")}
            yield row | {"lesson": lesson, "status": "unwritten", "score": 0.0}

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
        missing = self._missing_lessons(files)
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
