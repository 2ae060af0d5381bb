"""Remembers which steps a learner has read, and where to continue. What is written, the lesson's own folder says."""

from collections.abc import Sequence
from itertools import compress, dropwhile
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple

from consensus_lab.board.spans import Span
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.methods import is_as_given
from consensus_lab.course.steps.path import lesson_after, path_units, stops, units_with
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import LessonStep, Unit, has_steps, unit_of, units
from consensus_lab.course.work.folders import Folders, for_learner
from consensus_lab.grading.lessons import Lesson, course, lesson_in
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated

if TYPE_CHECKING:
    from consensus_lab.course.work.exports import Export


ENDING = "(ending)"
CONTENTS = "(contents)"
"""The two places of a unit that are no step. No step can have these names."""
Status = Literal["new", "read", "written"]
MARKS: dict[Status, Span] = {"new": Span("·", "grey"), "read": Span("○", "blue"), "written": Span("✓", "green")}


class Place(NamedTuple):
    """Where a learner is."""

    lesson: Lesson
    step: str = CONTENTS  # the name of a step, ENDING or CONTENTS
    is_writing: bool = False  # whether the step's editor is open
    unit_name: str = ""  # for ENDING and CONTENTS, if several units share the lesson; by default, the first of them

    @classmethod
    def of_unit(cls, unit: Unit, page: str = CONTENTS) -> Place:
        return cls(unit.lessons[0], page, unit_name=unit.name if unit.file else "")

    @property
    def unit(self) -> Unit:
        """The lesson must have steps."""
        if self.step not in (ENDING, CONTENTS):
            return unit_of(self.lesson, self.step)
        candidates = units_with(self.lesson)
        named = [unit for unit in candidates if unit.name == self.unit_name]
        # A unit that only borrows a step from this lesson doesn't stand for it.
        beginning_here = [unit for unit in candidates if unit.lessons[0].name == self.lesson.name]
        return (named or beginning_here or candidates)[0]


class Progress:
    """A learner's progress through the steps of all lessons."""

    def __init__(self, preferences: Preferences) -> None:
        self._preferences = preferences
        self.folders = Folders(preferences)

    def passed(self, lesson: Lesson) -> frozenset[str]:
        """The exercises that have passed their tests, and have not changed since."""
        book = self.folders.find(lesson)
        return book.passed if book else frozenset()

    def statuses(self, steps: Sequence[LessonStep]) -> list[Status]:
        written = {lesson: self.passed(lesson) for lesson in {each.lesson for each in steps}}
        read = self._read
        statuses: list[Status] = []
        for each in steps:
            if each.step.exercise in written[each.lesson]:
                statuses.append("written")
            else:
                statuses.append("read" if each.key in read else "new")
        return statuses

    def open_steps(self, main: Sequence[LessonStep]) -> list[LessonStep]:
        """Which of a unit's main steps are still to do. The unit is finished if there are none.

        The steps after the last exercise keep nobody from finishing, so a release can add one and take no mark away.
        The site has the same rule, in `site/pages/player/progress.js`.
        """
        is_open = [
            status != "written" if step.exercise else status == "new"
            for (_, step), status in zip(main, self.statuses(main), strict=True)
        ]
        last_exercise = max((index for index, each in enumerate(main) if each.step.exercise), default=len(main))
        if not any(is_open[: last_exercise + 1]):
            return []
        return list(compress(main, is_open))

    def mark_read(self, lesson: Lesson, step: CourseStep) -> None:
        self._preferences.remember("read", sorted(self._read | {LessonStep(lesson, step).key}))

    @property
    def _read(self) -> set[str]:
        keys = self._preferences.get("read")
        return {key for key in keys if isinstance(key, str)} if isinstance(keys, list) else set()

    def visit(self, place: Place) -> None:
        """Remember this as the place at which to continue."""
        folder = str(place.lesson.folder) if place.lesson.own else ""
        stored = {"lesson": place.lesson.name, "folder": folder, "step": place.step, "writing": place.is_writing}
        if place.unit_name:
            stored["unit"] = place.unit_name
        self._preferences.remember("place", stored)

    @property
    def last_place(self) -> Place | None:
        """The place that was visited last, if its lesson still has it."""
        stored = self._preferences.get("place")
        if not isinstance(stored, dict):
            return None
        lesson = _stored_lesson(stored.get("lesson"), stored.get("folder"))
        if lesson is None:
            return None
        if not has_steps(lesson) or stored.get("step") == CONTENTS:  # The learner has worked on it in `learn`.
            return Place(lesson)
        try:
            names = [step.name for step in steps_of(lesson).all]
        except BadInput:
            return None
        step = str(stored.get("step"))
        if not names or step not in (*names, ENDING):
            return None
        return Place(lesson, step, stored.get("writing") is True, str(stored.get("unit", "")))

    def continue_in(self, books: Sequence[Workbook], export: Export | None) -> None:
        """Use these copies of their lessons, and go on where their work ends. Raises BadInput.

        The site's `export` also knows which steps were read, and in which unit the learner was last.
        """
        for book in books:
            self.folders.choose(book)
            self.folders.remember(book)
        texts = {book.lesson: book.text for book in books}
        read = set(export.read_steps if export else ())

        def is_begun(each: LessonStep) -> bool:
            has_answer = each.lesson in texts and bool(each.step.exercise)
            return each.key in read or (has_answer and not is_as_given(texts[each.lesson], each.lesson, each.step))

        self._preferences.remember("read", sorted(self._read | read))
        begun = [unit for unit in dict.fromkeys([*units(), *path_units()]) if any(map(is_begun, unit.all))]
        on_path = [unit for unit in path_units() if unit in begun]
        last_unit = export.last_work.get("unit") if export else None
        candidates = [unit for unit in begun if unit.name == last_unit] or on_path or begun
        if not candidates:
            self.visit(Place(books[0].lesson))
            return
        unit = candidates[-1]
        # Watching a story leaves no trace in the work, so the steps before the last begun one count as read.
        last = max((index for index, each in enumerate(unit.main) if is_begun(each)), default=0)
        self._preferences.remember("read", sorted(self._read | {each.key for each in unit.main[: last + 1]}))
        ahead = [each for each in self.open_steps(unit.main) if each in unit.main[last:]]
        self.visit(_place_of_first(ahead) or Place.of_unit(unit, ENDING))

    def place_in(self, unit: Unit) -> Place:
        """Where to continue a unit: where the learner has left it, or at its first open step. Raises BadInput."""
        last = self.last_place
        if last is not None and last.step != CONTENTS and last.unit == unit:
            return last
        return _place_of_first(self.open_steps(unit.main)) or Place.of_unit(unit, ENDING)

    def place_in_lesson(self, lesson: Lesson) -> Place:
        """The same for a lesson, whose steps may be in several units. Raises BadInput."""
        last = self.last_place
        if last is not None and last.step != CONTENTS and last.lesson.folder == lesson.folder:
            return last
        its_units = units_with(lesson)
        if not its_units:
            return Place(lesson)
        steps = [each for unit in its_units for each in self.open_steps(unit.main) if each.lesson == lesson]
        return _place_of_first(steps) or Place.of_unit(its_units[-1], ENDING)

    def next_place(self) -> Place | None:
        """Where to continue: at the last place, or on the path. None if there is no lesson. Raises BadInput."""
        last = self.last_place
        if last is not None and last.step != CONTENTS:
            return last
        if last is not None:
            return self._after_project(last.lesson) or self.place_in_lesson(self._first_unfinished(last.lesson))
        place = None
        for unit in self._own_path() or learners_units()[:1]:
            place = self.place_in(unit)
            if place.step != ENDING:
                break
        return place

    def _after_project(self, lesson: Lesson) -> Place | None:
        """If this is a finished project, the first open step after the stop off which it hangs."""
        book = self.folders.find(lesson)
        if lesson.own or book is None or not book.is_finished:
            return None
        later = dropwhile(lambda stop: all(each.lesson != lesson.name for each in stop.projects), stops())
        names = [stop.unit for stop in later][1:]
        places = (_place_of_first(self.open_steps(unit.main)) for unit in path_units() if unit.name in names)
        return next(filter(None, places), None)

    def _own_path(self) -> list[Unit]:
        """The path from its second entrance on, if all of the learner's work is there. Otherwise the whole path."""
        path = path_units()
        entrances = [stop.unit for stop in stops() if stop.entrance]
        start = 0
        for index, unit in enumerate(path):
            if unit.name in entrances:
                start = index
            if self.folders.find(unit.lessons[0]):
                return path[start:]
        return path

    def _first_unfinished(self, lesson: Lesson) -> Lesson:
        """This lesson, or the one to which `learn` has led on from it."""
        book = self.folders.find(lesson)
        following = lesson_after(lesson)
        if book is None or not book.is_finished or following is None:
            return lesson
        return self._first_unfinished(for_learner(following))


def _place_of_first(steps: Sequence[LessonStep]) -> Place | None:
    return Place(steps[0].lesson, steps[0].step.name) if steps else None


def learners_units() -> list[Unit]:
    """All units, with their lessons as `for_learner` gives them."""
    return [Unit(unit.name, tuple(map(for_learner, unit.lessons)), unit.file) for unit in units()]


def has_rule(step: CourseStep, lesson: Lesson) -> bool:
    """Whether a step asks for a rule. A prediction is an exercise, too, but no node runs it."""
    exercise = step.exercise_in(lesson)
    return exercise is not None and exercise.base != "Prediction"


def place_in_words(place: Place) -> str:
    """Such as "Paxos: Is it enough to ask?". Raises BadInput."""
    if not has_steps(place.lesson):
        return place.lesson.title
    unit = place.unit
    title = ending_title(unit) if place.step == ENDING else translated(steps_of(place.lesson).named(place.step).title)
    return tr("{lesson}: {step}", lesson=unit.title, step=title)


def ending_title(unit: Unit) -> str:
    return tr("Your own protocol") if unit.whole_lesson else tr("Looking back")


def legend() -> str:
    return tr("· not begun   ○ read   ✓ written, and its tests pass")


def _stored_lesson(name: object, folder: object) -> Lesson | None:
    if isinstance(folder, str) and folder:
        own_lesson = lesson_in(Path(folder))
        return for_learner(own_lesson) if own_lesson else None
    return next((for_learner(lesson) for lesson in course() if lesson.name == name), None)
