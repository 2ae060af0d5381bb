"""Finds the modules that a student's code imports from its own folder. The code may be half-written."""

import os
import site
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from consensus_lab.grading.exercise_text import imported_names
from consensus_lab.grading.lessons import FILES, Lesson, is_secret
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_text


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


def imports_that_cannot_travel(main_file: Path, lesson: Lesson) -> list[Path]:
    """The student's imported packages, links, and modules in other folders. A pack has plain files in one folder."""
    places = set()
    for file in (main_file, *imported_files(main_file)):
        for name in outside_modules(_text_in(file) or ""):
            beside = main_file.with_name(f"{name}.py")
            if os.path.islink(beside):
                places.add(beside)
            elif package := _package_in(main_file.parent, name):
                places.add(package)
            elif not os.path.isfile(beside) and beside.name not in lesson.files:
                places.update(_found_elsewhere(name, main_file, lesson)[:1])
    return sorted(places)


def _package_in(folder: Path, name: str) -> Path | None:
    package = folder / name
    return package if os.path.isdir(package) and any(package.glob("*.py")) else None


def _found_elsewhere(name: str, main_file: Path, lesson: Lesson) -> list[Path]:
    """Where a module that is no installed library may have come from when the answer was graded.

    `make` and pytest put the top of the repository on the import path, and the grader adds the lesson's folder.
    """
    on_the_path = [Path(folder) for folder in sys.path if os.path.isdir(folder)]
    of_python = tuple(Path(prefix) for prefix in (sys.prefix, sys.base_prefix, site.getuserbase()))
    libraries = [folder for folder in on_the_path if any(map(folder.is_relative_to, of_python))]
    if any(os.path.isfile(folder / f"{name}.py") or _package_in(folder, name) for folder in libraries):
        return []
    places = []
    for folder in (*main_file.absolute().parents, Path(), lesson.folder, *on_the_path):
        module = folder / f"{name}.py"
        if os.path.isfile(module):
            places.append(module)
        elif package := _package_in(folder, name):
            places.append(package)
    return places


def _text_in(file: Path) -> str | None:
    """A link is not followed, because it could lead to a file that is not the student's."""
    with suppress(BadInput):
        if os.path.isfile(file) and not os.path.islink(file):
            return read_text(file, "replace")
    return None
