"""Remembers which steps a learner has read, and where to continue. What is written, the lesson's own folder says."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Literal, NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.grading.lessons import Lesson, course, lesson_in
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.steps.files import Step, steps_of
from consensus_lab.steps.path import has_steps, lesson_after, path_lessons
from consensus_lab.tui.preferences import Preferences
from consensus_lab.tui.steps.folders import Folders, for_learner

ENDING = "(ending)"
CONTENTS = "(contents)"
"""The two places of a lesson that are no step. No step can have these names."""
Status = Literal["new", "read", "written"]
MARKS: dict[Status, Span] = {"new": Span("·", "grey"), "read": Span("○", "blue"), "written": Span("✓", "green")}


class Place(NamedTuple):
    """Where a learner is."""

    lesson: Lesson
    step: str = CONTENTS  # the name of a step, ENDING or CONTENTS
    is_writing: bool = False  # whether the step's editor is open


class Progress:
    """A learner's progress through the steps of all lessons."""

    def __init__(self, preferences: Preferences) -> None:
        self._preferences = preferences
        self.folders = Folders(preferences)

    def passed(self, lesson: Lesson) -> frozenset[str]:
        """The exercises that have passed their tests, and have not changed since."""
        book = self.folders.find(lesson)
        if book is None:
            return frozenset()
        return frozenset(name for name, verdict in book.verdicts.items() if verdict == "passed")

    def statuses(self, lesson: Lesson, steps: tuple[Step, ...]) -> list[Status]:
        written = self.passed(lesson)
        read = self._read
        statuses: list[Status] = []
        for step in steps:
            if step.exercise in written:
                statuses.append("written")
            else:
                statuses.append("read" if _key(lesson, step) in read else "new")
        return statuses

    def summary(self, lesson: Lesson, steps: tuple[Step, ...]) -> str:
        statuses = self.statuses(lesson, steps)
        read = len(steps) - statuses.count("new")
        rules = [status for step, status in zip(steps, statuses, strict=True) if has_rule(step, lesson)]
        if not rules:
            return tr("steps read: {read} of {steps}", read=read, steps=len(steps))
        sentence = "steps read: {read} of {steps}, rules written: {written} of {rules}"
        return tr(sentence, read=read, steps=len(steps), written=rules.count("written"), rules=len(rules))

    def mark_read(self, lesson: Lesson, step: Step) -> None:
        self._preferences.remember("read", sorted(self._read | {_key(lesson, step)}))

    @property
    def _read(self) -> set[str]:
        keys = self._preferences.get("read")
        return {key for key in keys if isinstance(key, str)} if isinstance(keys, list) else set()

    def visit(self, place: Place) -> None:
        """Remember this as the place at which to continue."""
        folder = str(place.lesson.folder) if place.lesson.own else ""
        stored = {"lesson": place.lesson.name, "folder": folder, "step": place.step, "writing": place.is_writing}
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
        if not has_steps(lesson):
            return Place(lesson)
        try:
            names = [step.name for step in steps_of(lesson).all]
        except BadInput:
            return None
        step = str(stored.get("step"))
        if not names or step not in (*names, ENDING):
            return None
        return Place(lesson, step, stored.get("writing") is True)

    def place_in(self, lesson: Lesson) -> Place:
        """Where to continue a lesson: where the learner has left it, or at its first open step. Raises BadInput."""
        last = self.last_place
        if last is not None and last.lesson.folder == lesson.folder:
            return last
        steps = steps_of(lesson).main
        for step, status in zip(steps, self.statuses(lesson, steps), strict=True):
            if status == "new" or (step.exercise and status != "written"):
                return Place(lesson, step.name)
        return Place(lesson, ENDING)

    def next_place(self) -> Place | None:
        """Where to continue: at the last place, or on the path. None if there is no lesson. Raises BadInput."""
        last = self.last_place
        if last is not None:
            return last if has_steps(last.lesson) else self.place_in(self._first_unfinished(last.lesson))
        with_steps = list(filter(has_steps, path_lessons())) or list(lessons_with_steps())[:1]
        places = [self.place_in(lesson) for lesson in with_steps]
        unfinished = [place for place in places if place.step != ENDING]
        return next(iter(unfinished or places[-1:]), None)

    def _first_unfinished(self, lesson: Lesson) -> Lesson:
        """This lesson, or the one to which `learn` has led on from it."""
        book = self.folders.find(lesson)
        following = lesson_after(lesson)
        if book is None or not book.is_finished or following is None:
            return lesson
        return self._first_unfinished(for_learner(following))


def lessons_with_steps() -> Iterator[Lesson]:
    """The built-in lessons that have steps, and those of other packages and of the working folder."""
    return (for_learner(lesson) for lesson in course() if has_steps(lesson))


def has_rule(step: Step, lesson: Lesson) -> bool:
    """Whether a step asks for a rule. A prediction is an exercise, too, but no node runs it."""
    exercise = step.exercise_in(lesson)
    return exercise is not None and exercise.base != "Prediction"


def place_in_words(place: Place) -> str:
    """Such as "Paxos: Is it enough to ask?". Raises BadInput."""
    if not has_steps(place.lesson):
        return place.lesson.title
    if place.step == ENDING:
        return tr("{lesson}: {step}", lesson=place.lesson.title, step=tr("Your own protocol"))
    step = steps_of(place.lesson).named(place.step)
    return tr("{lesson}: {step}", lesson=place.lesson.title, step=translated(step.title))


def legend() -> str:
    return tr("· not begun   ○ read   ✓ written, and its tests pass")


def _key(lesson: Lesson, step: Step) -> str:
    return f"{lesson.name}/{step.name}"


def _stored_lesson(name: object, folder: object) -> Lesson | None:
    if isinstance(folder, str) and folder:
        own_lesson = lesson_in(Path(folder))
        return for_learner(own_lesson) if own_lesson else None
    return next((for_learner(lesson) for lesson in course() if lesson.name == name), None)
