"""Notices while the tests run that the library answers an exercise, whatever the call looks like.

Only the very rule that an exercise asks for counts, so an answer may use every other method of the library. The tests
run that rule, too, on other nodes and to compare. It is the submission that uses it if

- it runs on an object of the student's class;
- the student's code calls it, on any object, while this exercise is tested or the file is loaded; or
- the student's code gives a message to a process of the library that has it, while this exercise is tested.

A prediction must not ask for the end of a story, and an adversary must not have the checker search for it.
In a project, no rule may run of the classes that its tests name in ``LIBRARY``.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pkgutil import resolve_name
from types import FrameType, FunctionType, ModuleType

from consensus_lab.check import Exploration
from consensus_lab.grading.credit.callers import Callers
from consensus_lab.grading.credit.orders import Orders
from consensus_lab.grading.credit.tripwires import add_tripwire, methods_named
from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.same_marks import probes
from consensus_lab.grading.schedules import Adversary
from consensus_lab.kernel import Process

ANSWERS = ((Prediction, Story, "outcome"), (Prediction, Story, "play"), (Adversary, Exploration, "judge"))
"""For a kind of exercise: a class and its method that find the answer."""


class LibraryUse:
    """Calls `report` once with each exercise that the library answers. Make it before the file is loaded."""

    def __init__(self, orders: Orders, callers: Callers, report: Callable[[str], None]) -> None:
        self.tested = ""  # the exercise whose test is running
        self._classes: dict[str, type] | None = None  # the student's, once the file is loaded
        self._callers, self._report = callers, report
        self._reported: set[str] = set()
        if probes.TRIPWIRES:  # else only `grading.borrowed` looks for the library's rules, in the text
            self._wire(orders)

    def _wire(self, orders: Orders) -> None:
        bases: dict[str, type] = {}
        for exercise, place in orders.bases.items():
            with suppress(Exception):  # a mistake in the lesson is for its tests to report
                bases[exercise] = resolve_name(place)
        asked: dict[FunctionType, list[str]] = {}
        for exercise, base in bases.items():
            for method in (method for rule in orders.rules[exercise] for method in methods_named(base, rule)):
                asked.setdefault(method, []).append(exercise)
        for method, exercises in asked.items():
            add_tripwire(method, partial(self._rule_ran, exercises))
        for kind, owner, name in ANSWERS:
            exercises = [exercise for exercise, base in bases.items() if issubclass(base, kind)]
            for method in methods_named(owner, name) if exercises else ():
                add_tripwire(method, partial(self._answer_was_sought, exercises))
        for method in _rules_of(orders.library):
            add_tripwire(method, lambda _: self._note(self.tested))

    @property
    def is_loaded(self) -> bool:
        return self._classes is not None

    def note_classes(self, module: ModuleType | None) -> None:
        named = vars(module) if module else {}
        self._classes = {name: kind for name, kind in named.items() if isinstance(kind, type)}

    def _rule_ran(self, exercises: list[str], receiver: object) -> None:
        for exercise in exercises:
            if self._classes is None:
                caller = sys._getframe(2)
                is_used = self._callers.is_submission(caller) and "self" not in caller.f_locals
            elif isinstance(receiver, self._classes.get(exercise, ())):
                is_used = True
            else:
                is_used = exercise == self.tested and self._is_called(receiver, sys._getframe(1).f_back)
            if is_used:
                self._note(exercise)

    def _is_called(self, receiver: object, caller: FrameType | None) -> bool:
        if isinstance(receiver, Process):
            return self._callers.has_submission(caller)
        return caller is not None and self._callers.is_submission(caller)

    def _answer_was_sought(self, exercises: list[str], receiver: object) -> None:
        frame = sys._getframe(1)
        if isinstance(receiver, Story) and (not receiver.ending or frame.f_locals.get("until_it_breaks_off")):
            return  # this is the part that the student is shown
        if self._callers.has_submission(frame):
            for exercise in [self.tested] if self.is_loaded and self.tested in exercises else exercises:
                self._note(exercise)

    def _note(self, exercise: str) -> None:
        if exercise not in self._reported:
            self._reported.add(exercise)
            self._report(exercise)


def _rules_of(places: list[str]) -> set[FunctionType]:
    """The rules of these classes; of one that is no process, such as a recipe, all its own methods."""
    methods: set[FunctionType] = set()
    for place in places:
        with suppress(Exception):  # a mistake in the project is for its tests to report
            kind = resolve_name(place)
            names = [rule.method for rule in kind.RULES] if issubclass(kind, Process) else vars(kind)
            methods.update(method for name in names for method in methods_named(kind, name))
    return methods
