"""Loads the student's file within a time limit, and gives a test its classes as attributes."""

from contextlib import suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

import pytest

from consensus_lab.grading.admission import Remedies, remedies_for
from consensus_lab.grading.credit.signed_log import Orders
from consensus_lab.grading.findings import NotWritten
from consensus_lab.grading.lessons import DEFINED, Lesson
from consensus_lab.grading.loading import load_remainder
from consensus_lab.grading.projects.guards import GUARDS
from consensus_lab.grading.projects.used_files import handed_in_as, used_file
from consensus_lab.grading.promises.common_errors import missing_rule
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.time_limit import in_browser, time_limit
from consensus_lab.user_code.user_files import read_text
from consensus_lab.user_code.user_modules import load_module

LOADING = 2.0  # seconds of CPU time to import the file; less than the watchdog allows (process_limits.SPAN)
NO_CLASS = "{file} has no class {kind}. Was it renamed or deleted?"
NO_FILE = (
    "This stage needs your file from lesson {lesson}. Keep that lesson's folder next to this one, or copy its "
    "exercise.py into this folder as {name}."
)
NO_WORK = 'This stage needs your file from lesson {lesson}. Write it on that lesson\'s page, or "Open" it there.'


class NoClass(AssertionError):
    """A test asks for a class that the file does not have."""

    def __init__(self, path: Path, class_name: str, advice: str = "") -> None:
        super().__init__(tr(NO_CLASS, file=path.name, kind=class_name) + advice)
        self.class_name = class_name


class NoRule(AssertionError):
    """The class of an exercise lacks the method that the student is to write."""


class NotAdmitted(AssertionError):
    """A test has failed on a class that must be changed before it can run anywhere: see `grading.admission`."""

    unsafe = False  # whether the failure that this replaces has shown a safety violation


class Unloadable(pytest.fail.Exception):  # type: ignore[name-defined,misc]
    """The file raises an error when it is run."""


@dataclass(frozen=True)
class Submission:
    """The exercise.py being tested: its classes and functions by name, as attributes."""

    path: Path
    module: ModuleType
    orders: Orders = field(default_factory=Orders)

    def __repr__(self) -> str:
        """A failed `assert` shows this, so it is the name by which tests know the file."""
        return "exercise"

    def __getattr__(self, name: str) -> Any:
        value = getattr(self.module, name, None)
        if isinstance(value, type | FunctionType):
            return value
        raise NoClass(self.path, name, self._how_to_reset(name))

    def require_rules(self, exercise: str) -> None:
        """Raise NoRule unless the student's class itself defines each method that the exercise asks for.

        The class inherits from one of the library, whose method would otherwise pass the tests in the student's place.
        We examine the class object and not its text, so the method may also come from a mixin of the student's.
        """
        __tracebackhide__ = True
        student_class = getattr(self.module, exercise, None)
        if not isinstance(student_class, type) or exercise not in self.orders.bases:
            return  # The test itself will notice that there is nothing to call.
        library_base = self.orders.bases[exercise].partition(":")[2]  # the CLASS of "MODULE:CLASS"
        defined_by_student: set[str] = set()
        for ancestor in student_class.__mro__:
            if ancestor.__name__ == library_base and ancestor.__module__ != self.module.__name__:
                break  # The library's classes begin here.
            defined_by_student.update(vars(ancestor))
        rules = self.orders.rules.get(exercise, [])
        for rule in rules:
            if rule not in defined_by_student:
                other_names = sorted(defined_by_student.difference(rules))  # One of them may be the rule, misspelled.
                raise NoRule(missing_rule(student_class, rule, other_names))

    def remedies(self, exercise: str) -> Remedies:
        """What keeps the class of an exercise from running outside of its tests."""
        student_class = getattr(self.module, exercise, None)
        if not isinstance(student_class, type) or exercise not in self.orders.bases:
            return Remedies()
        neighbors = [getattr(self.module, name, None) for name in self.orders.bases]
        classes = [neighbor for neighbor in neighbors if isinstance(neighbor, type)]
        return remedies_for(student_class, self.orders.rules.get(exercise, []), classes)

    def _how_to_reset(self, name: str) -> str:
        """The advice on how to restore a missing class, to be appended to a message."""
        if in_browser():
            return " " + tr('"Reset" in the menu puts it back')
        is_single_exercise = bool(self.orders.rules.get(name))
        if not is_single_exercise:
            return ""  # `learn reset` cannot restore any other class alone, such as one of a project.
        number = list(self.orders.rules).index(name) + 1
        book = Workbook(Lesson(Path(self.orders.lesson)), self.path)
        # A lesson's name doesn't lead to a template that has no answers.
        command = f"consensus-lab learn reset {book.typed if book.is_template else book.lesson.name} {number}"
        # The command has a line of its own, so that a narrow terminal does not break it.
        return f"\n  {tr('This command puts it back:')}\n  {command}"

    def of_lesson(self, lesson: str) -> Submission:
        """The student's file of another lesson, which a project names in ``USES``."""
        path = used_file(self.path, lesson)
        if path is None and in_browser():
            raise NotWritten(tr(NO_WORK, lesson=lesson))
        if path is None:
            raise NotWritten(tr(NO_FILE, lesson=lesson, name=handed_in_as(lesson)))
        guards = GUARDS.get()  # They catch code that reads a clock or shares a variable, and must cover this file, too.
        module = load(path)
        guards.watch(module)
        return Submission(path, module)


def load(path: Path) -> ModuleType:
    """Import a student's file. If that raises an error, the test fails with a sentence."""
    error = why_it_does_not_load(path)
    if error:
        raise Unloadable(str(error), pytrace=False) from error
    return load_module(path)


def load_for(exercise: str, path: Path) -> ModuleType:
    """Import a student's file in pytest's own process, without the broken code that this exercise doesn't need."""
    if why_it_does_not_load(path):
        with suppress(BadInput):
            module, remainder = _load_remainder(path)
            # The stages of a project have no classes of their own.
            has_all_definitions = DEFINED.findall(remainder.text) == DEFINED.findall(read_text(path))
            if hasattr(module, exercise) or has_all_definitions:
                return module
    return load(path)


_load_remainder = cache(load_remainder)


@cache
def why_it_does_not_load(path: Path) -> BadInput | None:
    """Import the file, and return the error or None. This is cached, because an import may take LOADING seconds."""
    try:
        with time_limit(LOADING):
            load_module(path)
    except BadInput as error:
        return error
    return None


def exercise_beside(tests: Path, config: pytest.Config) -> Path:
    """The file to test: the one named by --lab-exercise, or else the exercise.py beside the tests."""
    return Path(config.getoption("lab_exercise", None) or tests.with_name("exercise.py"))
