"""An assignment consists of the exercises in the main steps of some units, whichever lessons those belong to.

Each of these exercises counts in full, even one that is extra credit in its lesson. No other exercise counts.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from consensus_lab.course.steps.path import path_units
from consensus_lab.course.steps.units import Unit, unit_named
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.reports import Report, Result, without_repeats
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

PATH = "path"
"""The name of the assignment that has all units of the path."""

GradeLesson = Callable[[Workbook, list[str]], Report]
"""Grades the named exercises of a workbook."""


class Task(NamedTuple):
    """An assigned exercise."""

    lesson: str
    exercise: str


@dataclass(frozen=True)
class Assignment:
    """The units that a teacher has assigned. Their steps are read when they are first needed: see `Unit`."""

    name: str
    units: tuple[Unit, ...]

    @classmethod
    def of(cls, names: Iterable[str], *, with_path: bool = False) -> Assignment:
        """The units of the path, if it is wanted, and then the named ones. Raises BadInput."""
        named = [unit_named(name.strip().lower()) for name in names]
        for unit in named:
            if not tasks_of(unit):
                raise BadInput(tr("the unit {name} has no exercise in its main steps", name=name_of(unit)))
        path = [unit for unit in path_units() if tasks_of(unit)] if with_path else []
        others = [unit for unit in dict.fromkeys(named) if unit not in path]
        if not path and not others:
            raise BadInput(tr("this installation has no path"))
        parts = [PATH] if path else []
        return cls("+".join([*parts, *map(name_of, others)]), (*path, *others))

    @property
    def options(self) -> list[str]:
        """The options of a command that name this assignment."""
        return ["--unit", ",".join(map(name_of, self.units))]

    @property
    def lessons(self) -> list[Lesson]:
        lessons = {each.lesson for unit in self.units for each in unit.main if each.step.exercise}
        return sorted(lessons, key=lambda lesson: lesson.name)

    @property
    def exercises(self) -> dict[str, list[str]]:
        """The names of the assigned exercises, by lesson."""
        tasks = [task for unit in self.units for task in tasks_of(unit)]
        names = [lesson.name for lesson in self.lessons]
        return {name: [task.exercise for task in tasks if task.lesson == name] for name in names}

    def reports(self, books: Mapping[str, Workbook], grade_lesson: GradeLesson) -> Iterator[Report]:
        """Grade each lesson in turn. `books` has the student's work by lesson, and a lesson without any earns 0."""
        exercises = self.exercises
        for lesson in self.lessons:
            if lesson.name in books:
                yield grade_lesson(books[lesson.name], exercises[lesson.name])
            else:
                yield report_without_work(lesson, exercises[lesson.name])

    def joined(self, reports: Sequence[Report], submission: str) -> Report:
        """One report on all lessons. A test's number begins with that of its lesson, as in 03.2.1."""
        results = []
        for report in reports:
            for result in report.results:
                number = f"{report.lesson[:2]}.{result.number}"
                results.append(replace(result, id=f"{report.lesson}/{result.id}", number=number))

        def all_of(texts_of: Callable[[Report], Iterable[str]]) -> tuple[str, ...]:
            return without_repeats(text for report in reports for text in texts_of(report))

        return Report(
            self.name,
            submission,
            tuple(results),
            errors=all_of(lambda report: report.errors),
            execution_time=round(sum(report.execution_time for report in reports), 3),
            borrowed=all_of(lambda report: report.lent),
            left_out=all_of(lambda report: report.left_out),
            suspicious=all_of(lambda report: [f"{report.lesson}: {remark}" for remark in report.suspicious]),
            warnings=all_of(lambda report: report.warnings),
            units=tuple(self._points_of(unit, results_by_task(reports)) for unit in self.units),
        )

    def _points_of(self, unit: Unit, by_task: Mapping[Task, tuple[Result, ...]]) -> dict[str, Any]:
        results = [result for task in tasks_of(unit) for result in by_task.get(task, ())]
        score = sum(result.earned for result in results)
        return {"unit": name_of(unit), "score": score, "max_score": sum(result.points for result in results)}


def results_by_task(reports: Sequence[Report]) -> dict[Task, tuple[Result, ...]]:
    return {Task(report.lesson, name): results for report in reports for name, results in report.exercises.items()}


def name_of(unit: Unit) -> str:
    """The name that a teacher types, and that heads the unit's column, such as paxos or tree-server."""
    return unit.whole_lesson.short if unit.whole_lesson else unit.name


def tasks_of(unit: Unit) -> list[Task]:
    """Raises BadInput."""
    return list(dict.fromkeys(Task(lesson.name, step.exercise) for lesson, step in unit.main if step.exercise))


def report_without_work(lesson: Lesson, exercises: list[str]) -> Report:
    """A report in which all of these exercises have failed. Their tests are collected for their points, but not run."""
    from consensus_lab.grading.grade import grade_text  # Whoever only counts progress need not load the grader.

    report = grade_text(lesson, "", assigned=exercises, collects_only=True)
    message = tr("There is no work on lesson {lesson}.", lesson=lesson.name)
    results = [replace(result, status="fail", written=False, message=message) for result in report.results]
    return Report(lesson.name, "", tuple(results), left_out=report.left_out)
