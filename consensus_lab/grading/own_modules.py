"""Finds the modules that a student's code imports from its own folder. The code may be half-written."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from consensus_lab.grading.exercise_text import imported_names
from consensus_lab.grading.lessons import FILES, is_secret
from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.user_files import read_text


def outside_modules(code: str) -> set[str]:
    """The modules that some code imports, and that come neither with Python nor with the course."""
    return imported_names(code) - {*sys.stdlib_module_names, "consensus_lab"}


def imported_texts(code: str, text_of: Callable[[str], str | None]) -> dict[str, str]:
    """The student's modules that some code imports, directly or through each other, by the names of their files.

    `text_of` takes a name such as "helpers.py", and returns None if the student has no such module.
    """
    texts: dict[str, str] = {}
    waiting = [code]
    while waiting:
        for name in imported_names(waiting.pop()):
            file_name = f"{name}.py"
            if file_name in texts or file_name in FILES or is_secret(file_name):
                continue
            text = text_of(file_name)
            if text is not None:
                texts[file_name] = text
                waiting.append(text)
    return dict(sorted(texts.items()))


def imported_files(main_file: Path) -> list[Path]:
    """The files beside this one that it imports, directly or through each other."""
    texts = imported_texts(_text_in(main_file) or "", lambda name: _text_in(main_file.with_name(name)))
    return [main_file.with_name(name) for name in texts if name != main_file.name]


def imports_that_cannot_travel(main_file: Path) -> list[Path]:
    """The imported packages and links beside this file. Work is carried as plain files in one folder."""
    places = set()
    for file in (main_file, *imported_files(main_file)):
        for name in outside_modules(_text_in(file) or ""):
            package = main_file.with_name(name)
            module = main_file.with_name(f"{name}.py")
            if os.path.islink(module):
                places.add(module)
            elif os.path.isdir(package) and any(package.glob("*.py")):
                places.add(package)
    return sorted(places)


def _text_in(file: Path) -> str | None:
    """A link is not followed, because it could lead to a file that is not the student's."""
    with suppress(BadInput):
        if os.path.isfile(file) and not os.path.islink(file):
            return read_text(file, "replace")
    return None
