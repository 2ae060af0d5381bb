"""The table of points with which plain pytest ends. It names exercises and adds up their points as `grade` does."""

from collections.abc import Mapping, Sequence

from consensus_lab.cli.grade_report import exercise_label, number_of
from consensus_lab.course.work.unit_progress import main_exercises
from consensus_lab.grading.pytest_plugin.plain_run import TestedLesson
from consensus_lab.grading.runner.events import CollectedTest
from consensus_lab.language.line_breaks import beginning, columns
from consensus_lab.language.sentences import tr


class PointsTable:
    """A row for each exercise of a single lesson, or else for each lesson, and one with the total.

    `lessons` has the lessons by the names of their folders, and `earned` has the points by the id of a test.
    """

    def __init__(self, lessons: Mapping[str, TestedLesson], earned: Mapping[str, float]) -> None:
        self._lessons = lessons
        self._earned = earned

    def rows(self, width: int) -> list[str]:
        """The rows above the total. A long one is cut off."""
        if len(self._lessons) == 1:
            (tested,) = self._lessons.values()
            rows = self._rows_of_exercises(tested)
        else:
            rows = [self._sum_of([tested], folder) for folder, tested in self._lessons.items()]
        return [row if columns(row) <= width else beginning(row, width - 1) + "…" for row in rows]

    def total(self) -> str:
        return self._sum_of(list(self._lessons.values()), tr("in all"))

    def _rows_of_exercises(self, tested: TestedLesson) -> list[str]:
        by_exercise: dict[str, list[CollectedTest]] = {}
        for test in tested.tests:
            by_exercise.setdefault(test["exercise"], []).append(test)
        rows = []
        for name, tests in by_exercise.items():
            label = tests[0]["title"]
            if tested.book is not None and name:
                main = main_exercises(tested.book.lesson)
                label = tested.book.lesson.heading_of_tests(name, label)
                label = exercise_label(number_of(tested.book, name), name, label, main, is_extra=tests[0]["extra"])
            rows.append(self._row(tests, label))
        return rows

    def _sum_of(self, lessons: Sequence[TestedLesson], name: str) -> str:
        """The points of whole lessons. Those of extra exercises come on top, and those of the main steps follow."""
        required = [test for tested in lessons for test in _required(tested.tests)]
        everything = [test for tested in lessons for test in tested.tests]
        row = self._row(required, name)
        extra = self._earned_by(everything) - self._earned_by(required)
        if extra > 0:
            row = tr("{points}, and {extra:g} extra", points=row, extra=extra)
        in_main_steps = _tests_of_main_steps(lessons[0]) if len(lessons) == 1 else []
        have_all_run = all(test["id"] in self._earned for test in in_main_steps)  # pytest may have stopped early.
        if in_main_steps and in_main_steps != required and have_all_run:
            words = "{points} ({earned:g} of {worth:g} if only the main steps count)"
            row = tr(words, points=row, earned=self._earned_by(in_main_steps), worth=_worth_of(in_main_steps))
        return row

    def _row(self, tests: Sequence[CollectedTest], name: str) -> str:
        return tr(
            "{earned:>4g} of {worth:<4g} {name}", earned=self._earned_by(tests), worth=_worth_of(tests), name=name
        )

    def _earned_by(self, tests: Sequence[CollectedTest]) -> float:
        return sum(self._earned.get(test["id"], 0.0) for test in tests)


def _worth_of(tests: Sequence[CollectedTest]) -> float:
    return sum(test["points"] for test in tests)


def _required(tests: list[CollectedTest]) -> list[CollectedTest]:
    """A total leaves out the optional exercises, unless nothing else was run."""
    return [test for test in tests if not test["extra"]] or tests


def _tests_of_main_steps(tested: TestedLesson) -> list[CollectedTest]:
    """Empty unless all of them were selected, because some of them would not give the points of the main steps."""
    if tested.book is None:
        return []
    main = main_exercises(tested.book.lesson)
    selected = [test for test in tested.tests if test["exercise"] in main]
    offered = [exercise for exercise in tested.offered.values() if exercise in main]
    is_whole = len(selected) == len(offered) and main == set(offered)
    return selected if is_whole else []
