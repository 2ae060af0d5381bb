"""The version of an exercise is a checksum of its code. A stored verdict holds only for the version that was graded."""

import ast
import hashlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.grading.exercise_text import definitions_of, parse, set_aside_broken
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.own_modules import imported_texts
from consensus_lab.grading.projects.used_files import companions, own_modules
from consensus_lab.migrations import template_imports
from consensus_lab.migrations.guessed_encodings import FORMER_READERS
from consensus_lab.user_code.user_files import line_with_stray_byte, python_text

if TYPE_CHECKING:
    pass


def versions_in(lesson: Lesson, answers: Path) -> dict[str, str]:
    """For each exercise, a checksum of the student's code that it depends on. Empty if the file cannot be read.

    In a lesson, that code is the exercise's class, any other class that its tests run, and the definitions and
    modules that those use. In a project, each stage tests all files, so all stages have the same checksum.
    """
    return _checksums(lesson, answers, with_classes_of_tests=True)


def former_versions_in(lesson: Lesson, answers: Path, name: str) -> Iterator[str | None]:
    """The other checksums with which an earlier release may have stored a pass of the exercise's present code."""
    readers: list[Callable[[bytes], str]] = [python_text]
    if lesson.name in template_imports.CHANGES:
        readers.append(lambda data: template_imports.with_former_imports(python_text(data), lesson.name))
    with suppress(OSError):
        files = (answers, *own_modules(lesson, answers))
        if any(line_with_stray_byte(file.read_bytes()) for file in files):
            readers += FORMER_READERS
    for read in readers:
        if read is not python_text:
            yield _checksums(lesson, answers, with_classes_of_tests=True, read=read).get(name)
        if lesson.needed_by_tests(name):
            # Up to release 0.8.0, a checksum left out the other classes that the tests run.
            yield _checksums(lesson, answers, with_classes_of_tests=False, read=read).get(name)


def _checksums(
    lesson: Lesson, answers: Path, *, with_classes_of_tests: bool, read: Callable[[bytes], str] = python_text
) -> dict[str, str]:
    names = [exercise.name for exercise in lesson.exercises]
    try:
        if lesson.is_project:
            # The student's main file, and the other files that are graded with it.
            files = (answers, *companions(lesson, answers).values())
            checksum = project_checksum(file.read_bytes() for file in files)
            return dict.fromkeys(names, checksum)
        # A half-written exercise counts as changed, and leaves the checksums of the others as they are.
        remainder = set_aside_broken(read(answers.read_bytes()))
        modules = {file.name: read(file.read_bytes()) for file in own_modules(lesson, answers)}
        star_imports = _code_of(remainder.text, frozenset("*")) if modules else ""
        checksums = {}
        for name in names:
            others = lesson.needed_by_tests(name) if with_classes_of_tests else ()
            needed = set() if remainder.lost.keys() & {name, *others} else {name, *others}
            code = _code_of(remainder.text, frozenset(needed))
            if code and modules:
                code += "".join(imported_texts(f"{star_imports}\n{code}", modules.get).values())
            checksums[name] = checksum_of(code.encode())
        return checksums
    except OSError, SyntaxError, ValueError, RecursionError, MemoryError:
        return {}


@lru_cache(maxsize=128)
def _code_of(text: str, names: frozenset[str]) -> str:
    """What these names need of a file, without its comments and layout, which do not count as changes."""
    return ast.unparse(definitions_of(_module_of(text), set(names)))


@lru_cache(maxsize=1)
def _module_of(text: str) -> ast.Module:
    return parse(text.encode())


def project_checksum(contents: Iterable[bytes]) -> str:
    """`contents` are those of a project's exercise.py, and then of the files that are graded with it."""
    return checksum_of(b"\0".join(contents))


def checksum_of(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]
