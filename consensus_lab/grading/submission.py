"""The student's file as a test is given it: loaded within a time limit, with its classes as attributes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cache
from itertools import takewhile
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

import pytest

from consensus_lab.grading.credit.orders import Orders, orders_for
from consensus_lab.grading.findings import NotWritten
from consensus_lab.grading.lessons import lesson_of
from consensus_lab.grading.projects.used_files import handed_in_as, used_file
from consensus_lab.grading.promises.slips import missing_rule
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.time_limit import in_browser, time_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.scenarios.user_modules import load_module

LOADING = 2.0  # seconds of processor time to import the file: fewer than process_limits.SPAN
NO_CLASS = "{file} has no class {kind}. Was it renamed or deleted?"
NO_FILE = (
    "This stage needs your file of the lesson {lesson}. Keep that lesson's folder beside this one, or put a copy of "
    "its exercise.py into this folder, as {name}."
)
NO_WORK = 'This stage needs your file of the lesson {lesson}. Write it on the page of that lesson, or "Open" it there.'


class NoClass(AssertionError):
    """A test asks for a class that the file does not have."""

    def __init__(self, path: Path, kind: str, advice: str = "") -> None:
        super().__init__(tr(NO_CLASS, file=path.name, kind=kind) + advice)
        self.kind = kind


class NoRule(AssertionError):
    """The class of an exercise lacks the method that the student is to write."""


class Unloadable(pytest.fail.Exception):  # type: ignore[name-defined,misc]
    """The file raises an error when it is run."""


@dataclass(frozen=True)
class Submission:
    """The exercise.py being tested: its classes and functions by name, as attributes."""

    path: Path
    module: Any
    on_load: Callable[[ModuleType], None] = lambda module: None  # is given each file of another lesson
    orders: Orders = field(default_factory=Orders)

    def __getattr__(self, name: str) -> Any:
        found = getattr(self.module, name, None)
        if isinstance(found, type | FunctionType):
            return found
        raise NoClass(self.path, name, self._how_to_reset(name))

    def require_rules(self, exercise: str) -> None:
        """Fail if the class only inherits a rule, because then the library's rule would pass the tests in its place.

        The class is asked, and not its text, so a rule may come from a mixin or an assignment of the student's.
        """
        __tracebackhide__ = True
        kind, rules = getattr(self.module, exercise, None), self.orders.rules.get(exercise, [])
        if not isinstance(kind, type) or exercise not in self.orders.bases:
            return  # a test notices by itself that there is nothing to call
        base = self.orders.bases[exercise].partition(":")[2]
        written = takewhile(lambda each: each.__name__ != base or each.__module__ == self.module.__name__, kind.__mro__)
        own = {name for each in written for name in vars(each)}
        for rule in rules:
            if rule not in own:
                raise NoRule(missing_rule(kind, rule, sorted(own.difference(rules))))

    def _how_to_reset(self, name: str) -> str:
        """The command has a line of its own, so that a narrow terminal does not break it."""
        if in_browser():
            return " " + tr('"Reset" in the menu puts it back')
        if not self.orders.rules.get(name):
            return ""  # a project can only be reset as a whole
        command = f"consensus-lab learn reset {Path(self.orders.lesson).name} {list(self.orders.rules).index(name) + 1}"
        return f"\n  {tr('This command puts it back:')}\n  {command}"

    def of_lesson(self, lesson: str) -> Submission:
        """The student's file of another lesson, which a project names in ``USES``."""
        path = used_file(self.path, lesson)
        if path is None and in_browser():
            raise NotWritten(tr(NO_WORK, lesson=lesson))
        if path is None:
            raise NotWritten(tr(NO_FILE, lesson=lesson, name=handed_in_as(lesson)))
        self.on_load(module := load(path))
        return Submission(path, module, self.on_load)


def orders_of(path: Path) -> Orders:
    """What the lesson of this file asks for, when plain pytest runs without a grader to say so."""
    try:
        return orders_for(lesson_of(path))
    except BadInput:
        return Orders()


def load(path: Path) -> ModuleType:
    """Run the file. If that fails, the test fails with a sentence."""
    if error := why_it_does_not_load(path):
        raise Unloadable(str(error), pytrace=False) from error
    return load_module(path)


@cache
def why_it_does_not_load(path: Path) -> BadInput | None:
    """The problem with the file, if any. It is computed only once, because it may take LOADING seconds."""
    try:
        with time_limit(LOADING):
            load_module(path)
    except BadInput as error:
        return error
    return None
