"""The student's file as a test is given it: loaded within a time limit, with its classes as attributes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

import pytest

from consensus_lab.grading.findings import NotWritten
from consensus_lab.grading.projects.used_files import handed_in_as, used_file
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.time_limit import in_browser, time_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.scenarios.user_modules import load_module

LOADING = 2.0  # seconds of processor time to import the file: fewer than process_limits.SPAN
NO_CLASS = "{file} has no class {kind}: was it renamed or deleted? {advice}"
RESET = "'consensus-lab learn reset LESSON EXERCISE' puts it back"
NO_FILE = (
    "This stage needs your file of the lesson {lesson}. Keep that lesson's folder beside this one, or put a copy of "
    "its exercise.py into this folder, as {name}."
)
NO_WORK = 'This stage needs your file of the lesson {lesson}. Write it on the page of that lesson, or "Open" it there.'


class NoClass(AssertionError):
    """A test asks for a class that the file does not have."""

    def __init__(self, path: Path, kind: str) -> None:
        advice = tr('"Reset" in the menu puts it back') if in_browser() else tr(RESET)
        super().__init__(tr(NO_CLASS, file=path.name, kind=kind, advice=advice))
        self.kind = kind


class Unloadable(pytest.fail.Exception):  # type: ignore[name-defined,misc]
    """The file raises an error when it is run."""


@dataclass(frozen=True)
class Submission:
    """The exercise.py being tested: its classes and functions by name, as attributes."""

    path: Path
    module: Any
    on_load: Callable[[ModuleType], None] = lambda module: None  # is given each file of another lesson

    def __getattr__(self, name: str) -> Any:
        found = getattr(self.module, name, None)
        if isinstance(found, type | FunctionType):
            return found
        raise NoClass(self.path, name)

    def of_lesson(self, lesson: str) -> Submission:
        """The student's file of another lesson, which a project names in ``USES``."""
        path = used_file(self.path, lesson)
        if path is None and in_browser():
            raise NotWritten(tr(NO_WORK, lesson=lesson))
        if path is None:
            raise NotWritten(tr(NO_FILE, lesson=lesson, name=handed_in_as(lesson)))
        self.on_load(module := load(path))
        return Submission(path, module, self.on_load)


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
