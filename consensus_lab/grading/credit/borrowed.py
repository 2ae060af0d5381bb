"""Finds exercises that the library solves instead of the student, in the text: their rule was deleted, or plainly calls
the library's rule. `grading.credit.guard` notices the other calls while the tests run.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import partial

from consensus_lab.grading.exercise_text import Function, parse
from consensus_lab.grading.lessons import Exercise
from consensus_lab.grading.workbook import Workbook
from consensus_lab.scenarios.user_files import python_source


def borrowed(book: Workbook) -> Iterator[str]:
    """The exercises whose class has no rule of its own, or one that calls the rule it should replace."""
    if book.lesson.is_project:
        return  # its stages have no rule
    try:
        body = parse(python_source(book.exercise.read_bytes())).body
    except (SyntaxError, ValueError):
        return
    classes = {node.name: node for node in body if isinstance(node, ast.ClassDef)}
    for exercise in book.lesson.exercises:
        parts = classes[exercise.name].body if exercise.name in classes else []
        rules = [part for part in parts if isinstance(part, Function) and part.name in exercise.rules]
        calls = (call for rule in rules for call in ast.walk(rule))
        if len(rules) < len(exercise.rules) or any(map(partial(calls_inherited, exercise), calls)):
            yield exercise.name


def calls_inherited(exercise: Exercise, node: ast.AST) -> bool:
    """Whether this is ``super().RULE``, ``Exercise.RULE`` or ``Base.RULE``.

    ``self.history.RULE`` and ``Other.RULE`` are something else of the same name.
    """
    if not (isinstance(node, ast.Attribute) and node.attr in exercise.rules):
        return False
    owner = node.value
    if isinstance(owner, ast.Call):
        return isinstance(owner.func, ast.Name) and owner.func.id in ("super", "type")
    return isinstance(owner, ast.Name) and owner.id in (exercise.name, exercise.base)
