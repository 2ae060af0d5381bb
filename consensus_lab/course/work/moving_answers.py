"""Copies an answer into another version of its lesson, with the imports, helpers and modules that it needs."""

import ast
from collections.abc import Collection, Mapping
from typing import NamedTuple

from consensus_lab.course.steps.methods import method_in
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.grading.exercise_text import (
    class_block,
    defined_names,
    definitions_of,
    first_line_of,
    lines_of,
    parse,
    set_aside_broken,
    with_needs_of,
)
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.own_modules import imported_texts

Texts = Mapping[str, str]
"""A student's exercise.py and modules, by the names of their files."""


class Code(NamedTuple):
    """All that a student has written for one exercise."""

    methods: str | None
    decorators: list[str]
    helpers: frozenset[str]  # and the imports from outside the course
    modules: Texts
    loads: bool


def code_of(files: Texts, name: str, exercises: Collection[str]) -> Code:
    """The classes of the other `exercises` are answers of their own, and don't count as helpers."""
    needed = _needed_by(files[ANSWERS], name, exercises)
    helpers = frozenset(ast.unparse(node) for node in _helpers_among(needed, exercises))
    modules = imported_texts("\n".join(map(ast.unparse, needed)), files.get)
    classes = [node for node in needed if isinstance(node, ast.ClassDef) and node.name == name]
    decorators = [ast.unparse(decorator) for node in classes for decorator in node.decorator_list]
    return Code(method_in(files[ANSWERS], name), decorators, helpers | _used_imports(needed), modules, bool(classes))


def _used_imports(statements: list[ast.stmt]) -> set[str]:
    """The course's own imports are left out, because their paths differ between its releases."""
    used = {node.id for statement in statements for node in ast.walk(statement) if isinstance(node, ast.Name)}
    imports = set()
    for node in statements:
        origin = (node.module or "") if isinstance(node, ast.ImportFrom) else ""
        if isinstance(node, ast.Import | ast.ImportFrom) and not origin.startswith("consensus_lab"):
            imports |= {
                f"{origin} {ast.unparse(alias)}" for alias in node.names if (alias.asname or alias.name) in used
            }
    return imports


def is_tested_alike(lesson: Lesson, exercise: str, one: Texts, other: Texts, *, may_add: bool = False) -> bool:
    """Whether the tests of an exercise run the same code in both versions, so that a verdict on one holds for both.

    Unlike a stored checksum, this allows for a helper that a merge has put in another place in the file. With
    `may_add`, the `other` version may also have added to a module, so a verdict is only likely to hold.
    """
    if one == other or lesson.is_project:
        return one == other
    for name in (exercise, *lesson.needed_by_tests(exercise)):
        # Without any exercises to set apart, the class itself is among the helpers, but without its comments.
        first, second = (code_of(files, name, exercises=()) for files in (one, other))
        has_same_modules = _only_adds(first.modules, second.modules) if may_add else first.modules == second.modules
        if first.helpers != second.helpers or not has_same_modules:
            return False
    return True


def _only_adds(old_modules: Texts, new_modules: Texts) -> bool:
    """Whether each old module still defines its names as it did, and has nothing half-written."""
    for file, old_text in old_modules.items():
        new_text = new_modules.get(file, "")
        names = {name for node in _statements_of(old_text) for name in defined_names(node)}
        old, new = (definitions_of(ast.Module(_statements_of(text), []), names) for text in (old_text, new_text))
        if set_aside_broken(new_text).flaws or ast.unparse(old) != ast.unparse(new):
            return False
    return True


def with_answer_of(ours: Texts, theirs: Texts, name: str, exercises: Collection[str]) -> Texts:
    """Our files with their class of this name. Its helpers and modules replace ours of the same names."""
    their_text = theirs[ANSWERS]
    their_block = class_block(their_text, name)
    assert their_block is not None
    source = their_text[slice(*their_block)].rstrip() + "\n"
    needed = _needed_by(their_text, name, exercises)

    text = ours[ANSWERS]
    for helper in _helpers_among(needed, exercises):
        text = _with_helper_replaced(text, helper, _source_of(helper, their_text))
    if class_block(text, name) is None:
        text = f"{text.rstrip()}\n\n\n{source}"
    block = class_block(text, name)
    if block is None:  # An open string in our file has swallowed it.
        return ours
    start, end = block
    needs = "\n".join(_source_of(node, their_text) for node in needed)
    text = with_needs_of(text[:start] + source + text[end:], needs, name, class_start=start)
    return {**ours, **imported_texts(needs, theirs.get), ANSWERS: text}


def _needed_by(text: str, name: str, exercises: Collection[str]) -> list[ast.stmt]:
    """The class of this name, and the statements that it needs, without the classes of other exercises."""
    others = set(exercises) - {name}
    statements = [node for node in _statements_of(text) if others.isdisjoint(defined_names(node))]
    return definitions_of(ast.Module(statements, []), {name, "*"}).body  # `import *` may provide any name.


def _helpers_among(statements: list[ast.stmt], exercises: Collection[str]) -> list[ast.stmt]:
    """A `try` is an import with a fallback, as stored answers to lessons 02 and 09 have it."""
    definitions = [node for node in statements if not isinstance(node, ast.Import | ast.ImportFrom | ast.Try)]
    return [node for node in definitions if defined_names(node).isdisjoint(exercises)]


def _with_helper_replaced(text: str, helper: ast.stmt, source: str) -> str:
    for node in reversed(_statements_of(text)):
        if defined_names(node) == defined_names(helper):
            if ast.unparse(node) == ast.unparse(helper):
                break
            lines = lines_of(text)
            lines[first_line_of(node) - 1 : node.end_lineno] = [source]
            return "".join(lines)
    return text


def _source_of(node: ast.stmt, text: str) -> str:
    return "".join(lines_of(text)[first_line_of(node) - 1 : node.end_lineno]).rstrip() + "\n"


def _statements_of(text: str) -> list[ast.stmt]:
    """The top-level statements that Python can load, with the numbers of their lines in `text`."""
    try:
        return parse(set_aside_broken(text).text).body
    except SyntaxError, ValueError, RecursionError:
        return []
