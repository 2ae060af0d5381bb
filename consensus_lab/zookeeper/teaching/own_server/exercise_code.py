"""Reads a learner's exercise.py without running it: which rules are written, and which lines they need."""

from __future__ import annotations

import ast
import re
import textwrap
import tokenize

from consensus_lab.grading.exercise_text import Function, first_line_of, lines_of, parse, set_aside_broken, tokens_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.old_versions.blanks import is_released_blank
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.methods import QUESTION


class ExerciseCode:
    """The text of a learner's file for this lesson. A half-written exercise in it does not affect the others."""

    def __init__(self, lesson: Lesson, text: str) -> None:
        self._lesson = lesson
        remainder = set_aside_broken(text)
        self.flaws = remainder.lost  # for each class that cannot be loaded, the mistake that is to blame
        self._text = remainder.text
        self.module = parse(self._text)
        self._steps = steps_of(lesson).all
        self._shipped = lesson.parsed("exercise.py")

    def written_rules(self, exercise: str, names: list[str]) -> list[str]:
        """Those of an exercise's rules that are neither blank nor a step's faulty start."""
        methods = methods_of(self.module, exercise)
        untouched = {essence_of(method) for method in self._given_methods(exercise)}
        return [name for name in names if name in methods and essence_of(methods[name]) not in untouched]

    def is_as_given(self, exercise: str, name: str) -> bool:
        """Whether a rule is its blank or a step's faulty start, without even a comment of the learner's."""
        method = methods_of(self.module, exercise).get(name)
        if method is None:
            return False
        if all(ast.dump(method) != ast.dump(given) for given in self._given_methods(exercise)):
            return False
        source = _source_of(method, self._text)
        if all(token.type != tokenize.COMMENT for token in tokens_of(lines_of(source))):
            return True
        # The blank of an earlier release may have a comment of ours. Such blanks are recognized as whole classes.
        shipped_text = self._lesson.read("exercise.py")
        sources = {key: _source_of(blank, shipped_text) for key, blank in methods_of(self._shipped, exercise).items()}
        sources[name] = source
        return is_released_blank(exercise, QUESTION.sub("", "".join(sources.values())))

    def _given_methods(self, exercise: str) -> list[Function]:
        """An exercise's blanks, and the faulty rules with which its steps start."""
        given = list(methods_of(self._shipped, exercise).values())
        for step in self._steps:
            if step.exercise == exercise:
                given += [node for node in parse(textwrap.dedent(step.start)).body if isinstance(node, Function)]
        return given

    def needed_by(self, exercise: str) -> str:
        """The file without the exercises and the imports of ours that this exercise doesn't use.

        Every line keeps its number. The other exercises import the grader, which would slow down each server's start.
        """
        unused = list(self.module.body)
        used_names = {exercise}
        while needed := [node for node in unused if self._is_needed(node, used_names)]:
            for node in needed:
                unused.remove(node)
                used_names.update(re.findall(r"\w+", ast.unparse(node)))

        lines = self._text.split("\n")
        for node in unused:
            own_lines = range(first_line_of(node) - 1, node.end_lineno or node.lineno)
            shares_a_line = isinstance(node, ast.ImportFrom) and any(";" in lines[index] for index in own_lines)
            if not shares_a_line:
                for index in own_lines:
                    lines[index] = ""
        return "\n".join(lines)

    def _is_needed(self, node: ast.stmt, used_names: set[str]) -> bool:
        if isinstance(node, ast.ClassDef):
            return node.name in used_names or all(node.name != each.name for each in self._lesson.exercises)
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("consensus_lab"):
            return any(alias.name == "*" or (alias.asname or alias.name) in used_names for alias in node.names)
        return not is_docstring(node)


def methods_of(module: ast.Module, class_name: str) -> dict[str, Function]:
    """The methods of a class by their names. As in Python, the last definition of a class or a method counts."""
    for node in reversed(module.body):
        if isinstance(node, ast.ClassDef) and node.name == class_name:
            return {part.name: part for part in node.body if isinstance(part, Function)}
    return {}


def _source_of(method: Function, text: str) -> str:
    return "".join(lines_of(text)[first_line_of(method) - 1 : method.end_lineno])


def essence_of(method: Function) -> tuple[str, ...]:
    """A method's name and statements, without its layout, comments, assertions and the wording of a blank's question.

    The blanks of earlier releases differ from today's in those.
    """
    essence = [method.name]
    for statement in method.body:
        code = ast.unparse(statement)
        if code.startswith("raise NotImplementedError"):
            essence.append("raise NotImplementedError")
        elif not is_docstring(statement) and not isinstance(statement, ast.Assert):
            essence.append(code)
    return tuple(essence)


def is_docstring(node: ast.stmt) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
