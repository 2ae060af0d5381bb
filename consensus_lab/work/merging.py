"""Tells written work from an untouched copy, and joins two copies of a lesson without losing an answer."""

from __future__ import annotations

import ast
from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.grading.exercise_text import class_block, definitions_of, parse, set_aside_broken, with_needs_of
from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.steps.files import Step, steps_of
from consensus_lab.steps.methods import is_as_given, is_unwritten, method_in


class Merged(NamedTuple):
    text: str
    conflicts: tuple[str, ...] = ()  # the exercises that both copies answer differently, in which ours stays
    added: tuple[str, ...] = ()  # the exercises that have joined our answers, if we had any


def is_untouched(book: Workbook) -> bool:
    """Whether a file has no answer of the student's. Raises BadInput."""
    lesson = book.lesson
    if lesson.own and not (lesson.folder / SOLUTIONS).is_file():
        return False  # The student's file is the only copy of this lesson, so there is no blank to compare it with.
    return not _has_work(read_text(book.exercise), lesson, steps_or_none(lesson))


def steps_or_none(lesson: Lesson) -> Sequence[Step]:
    try:
        return steps_of(lesson).all
    except BadInput:
        return ()  # Whoever opens the steps reports their mistake.


def _has_work(text: str, lesson: Lesson, steps: Sequence[Step]) -> bool:
    if text.strip() == lesson.read("exercise.py").strip():
        return False
    # An answer may also stand under another name, or come from a module beside the file.
    has_no_class = not any(class_block(text, exercise.name) for exercise in lesson.exercises)
    return lesson.is_project or has_no_class or bool(_answered(text, lesson, steps))


def _answered(text: str, lesson: Lesson, steps: Sequence[Step]) -> list[str]:
    """The exercises that have something other than their blank, or the faulty rule with which their step begins."""
    blank = lesson.read("exercise.py")
    names = []
    for exercise in lesson.exercises:
        name = exercise.name
        is_blank = method_in(text, name) == method_in(blank, name) or is_unwritten(text, lesson, name)
        if not is_blank and not any(is_as_given(text, lesson, step) for step in steps if step.exercise == name):
            names.append(name)
    return names


def merged(lesson: Lesson, steps: Sequence[Step], ours: str, theirs: str) -> Merged:
    """Our file, with their answers to the exercises that we have not answered. A project is only taken whole."""
    if ours == theirs or not _has_work(theirs, lesson, steps):
        return Merged(ours)
    if not _has_work(ours, lesson, steps):
        return Merged(theirs)
    our_answers = [] if lesson.is_project else _answered(ours, lesson, steps)
    their_answers = [] if lesson.is_project else _answered(theirs, lesson, steps)
    if not our_answers or not their_answers:
        return Merged(ours, conflicts=("exercise.py",))

    text = ours
    conflicts = []
    for name in their_answers:
        candidate = text if name in our_answers else _with_class_of(text, theirs, name)
        # The class may also need a helper whose name means something else in our file.
        if _code_of(candidate, name) == _code_of(theirs, name):
            text = candidate
        else:
            conflicts.append(name)
    added = [name for name in their_answers if name not in (*our_answers, *conflicts)]
    return Merged(text, tuple(conflicts), tuple(added))


def _with_class_of(text: str, theirs: str, name: str) -> str:
    """Copy a class, with the imports and helpers that it needs."""
    their_block = class_block(theirs, name)
    assert their_block is not None
    source = theirs[slice(*their_block)].rstrip() + "\n"
    if class_block(text, name) is None:
        text = f"{text.rstrip()}\n\n\n{source}"
    block = class_block(text, name)
    if block is None:  # An open string in our file has swallowed it.
        return text
    start, end = block
    return with_needs_of(text[:start] + source + text[end:], _loadable(theirs), name, class_start=start)


def _code_of(text: str, name: str) -> tuple[str | None, set[str]]:
    """The methods of a class, and the helpers that they use."""
    statements = definitions_of(parse(_loadable(text)), {name}).body
    helpers = [node for node in statements if not isinstance(node, ast.Import | ast.ImportFrom | ast.Try)]
    return method_in(text, name), {ast.unparse(node) for node in helpers if getattr(node, "name", "") != name}


def _loadable(text: str) -> str:
    loadable = set_aside_broken(text).text.encode(errors="replace").decode()
    try:
        parse(loadable)
    except (SyntaxError, ValueError, RecursionError):
        return ""
    return loadable
