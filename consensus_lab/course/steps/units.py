"""A unit is a run of steps with an ending. It gives the steps their order and their numbers.

A step is stored in the lesson that has its exercise, but a chapter may draw on several lessons, and a lesson may serve
several chapters. The files in lessons/units/ therefore list steps in a chapter's order. A lesson that none of these
files mentions is a unit of its own.
"""

from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from consensus_lab.course.steps.files import Arrow, CourseStep, Diagram, steps_of
from consensus_lab.grading.lessons import STEPS, UNITS, Exercise, Lesson, course, lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.descriptor import from_toml
from consensus_lab.plugins.usual_names import protocol_called
from consensus_lab.scenarios.reading_once import once_per_reading
from consensus_lab.user_code.user_files import suggest


class LessonStep(NamedTuple):
    """A step, and the lesson in whose exercise.py the learner's answer is saved."""

    lesson: Lesson
    step: CourseStep

    @property
    def key(self) -> str:
        """How a unit's file and the saved progress name the step, such as "07_znodes/first-znode"."""
        return f"{self.lesson.name}/{self.step.name}"

    @property
    def exercise(self) -> Exercise | None:
        return self.step.exercise_in(self.lesson)


@dataclass(frozen=True)
class UnitFile:
    """The contents of a file in lessons/units/. The texts are in English."""

    title: str
    page: str = ""  # the name of the chapter's page, without .md
    steps: tuple[str, ...] = ()  # their keys
    ending: str = ""


@dataclass(frozen=True)
class Unit:
    """The steps are read when they are first needed, which may raise BadInput."""

    name: str  # of its file, or else of its lesson's folder
    lessons: tuple[Lesson, ...]  # the installed lessons that have its steps, in the order in which it reaches them
    file: UnitFile | None = None  # None if the unit is a whole lesson

    @property
    def title(self) -> str:
        """In the reader's language."""
        return translated(self.file.title) if self.file else self.lessons[0].title

    @property
    def ending(self) -> str:
        """Markdown in English, to be shown through `in_paragraphs`."""
        return self.file.ending if self.file else steps_of(self.lessons[0]).ending

    @property
    def diagram(self) -> Diagram | None:
        """The diagram with which the ending begins."""
        return None if self.file else steps_of(self.lessons[0]).diagram

    @property
    def whole_lesson(self) -> Lesson | None:
        """The lesson that this unit is. None for a unit that a file lists."""
        return None if self.file else self.lessons[0]

    @cached_property
    def all(self) -> tuple[LessonStep, ...]:
        """The main steps, and then those under "Going further". A kit may lack some, which are left out."""
        steps = [LessonStep(lesson, step) for lesson in self.lessons for step in steps_of(lesson).all]
        if self.file:
            by_key = {each.key: each for each in steps}
            steps = [by_key[key] for key in self.file.steps if key in by_key]
        return tuple(sorted(steps, key=lambda each: each.step.further))

    @property
    def main(self) -> tuple[LessonStep, ...]:
        """The steps before the ending."""
        return tuple(each for each in self.all if not each.step.further)

    def label_of(self, step: CourseStep) -> str:
        """Where a step's code runs, for its heading. A listed unit is about either the clients or the server."""
        is_obvious = self.file is not None and step.side in ("client", "server")
        return "" if is_obvious else step.side_in_words


def has_steps(lesson: Lesson) -> bool:
    return (lesson.folder / STEPS).is_file()


def rules_on(arrow: Arrow) -> list[tuple[LessonStep, Exercise]]:
    """The steps and exercises that an arrow names. A kit may lack the lessons of some, which are left out."""
    by_name = {lesson.name: lesson for lesson in course() if has_steps(lesson)}
    found = []
    for key in arrow.rules:
        lesson_name, _, step_name = key.partition("/")
        if lesson_name not in by_name:
            continue
        lesson = by_name[lesson_name]
        placed = LessonStep(lesson, steps_of(lesson).named(step_name))
        if placed.exercise is not None:
            found.append((placed, placed.exercise))
    return found


@once_per_reading
def listed_units() -> list[Unit]:
    """The units that have a file, and of whose lessons at least one is installed."""
    built_in = lessons()
    if not built_in:
        return []
    installed = {lesson.name: lesson for lesson in built_in if has_steps(lesson)}
    found = []
    for path in sorted(built_in[0].folder.with_name(UNITS).glob("[a-z]*.toml")):
        file = from_toml(UnitFile, path)
        names = dict.fromkeys(key.partition("/")[0] for key in file.steps)
        its_lessons = tuple(installed[name] for name in names if name in installed)
        if its_lessons:
            found.append(Unit(path.stem, its_lessons, file))
    return found


@once_per_reading
def units() -> list[Unit]:
    """All units, including the lessons of other packages and of the working folder. `steps.path` has their order."""
    listed = listed_units()
    divided = {lesson for unit in listed for lesson in unit.lessons}
    whole = [Unit(lesson.name, (lesson,)) for lesson in course() if has_steps(lesson) and lesson not in divided]
    return [*whole, *listed]


def unit_named(name: str) -> Unit:
    """A unit that is a whole lesson also answers to that lesson's short name. Raises BadInput."""
    known = units()
    by_name = {unit.whole_lesson.short: unit for unit in reversed(known) if unit.whole_lesson}
    by_name |= {unit.name: unit for unit in known}
    if name not in by_name:
        name = protocol_called(name)
    if name not in by_name:
        raise BadInput(f"there is no unit {name!r}; {suggest(name, by_name)}")
    return by_name[name]


def unit_of(lesson: Lesson, step: str) -> Unit:
    """The unit that has the step of this name."""
    for unit in listed_units():
        if lesson in unit.lessons and unit.file and f"{lesson.name}/{step}" in unit.file.steps:
            return unit
    return Unit(lesson.name, (lesson,))
