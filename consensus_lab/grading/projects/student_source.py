"""Searches the source of a student's project for the line that a guard names in its sentence."""

import ast
import os
from collections.abc import Callable
from functools import cached_property
from pathlib import Path
from types import ModuleType

from consensus_lab.check.lint.processes import changed_by
from consensus_lab.check.lint.source import Source
from consensus_lab.grading.exercise_text import Function
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

LOGGING = frozenset(("print", "pprint", "debug", "info", "warning", "error", "exception", "critical", "note"))
"""The names of functions and methods that only print or log."""

NodePattern = Callable[[ast.AST], bool]
"""Says whether a node of a syntax tree is what we are looking for."""


class StudentFile:
    """The source of one of the student's modules."""

    def __init__(self, module: ModuleType) -> None:
        # Stack frames carry the path that the loader was given. Unlike `__file__`, that path may be relative.
        path_in_frames = str(getattr(module.__loader__, "path", module.__file__))
        text = read_text(Path(str(module.__file__)), "replace")
        self.source = Source(path_in_frames, text)

    @cached_property
    def statements(self) -> list[ast.stmt]:
        """All statements, including nested ones."""
        return [node for node in ast.walk(self.source.tree) if isinstance(node, ast.stmt)]

    @cached_property
    def functions(self) -> list[Function]:
        """All functions and methods, in the order of the file."""
        functions = [statement for statement in self.statements if isinstance(statement, Function)]
        return sorted(functions, key=lambda function: function.lineno)

    def is_inside_function(self, line: int) -> bool:
        """Whether this line belongs to the body of a function. Default values and decorators do not."""
        for function in self.functions:
            first_line = function.body[0].lineno
            last_line = function.end_lineno or 0
            if first_line <= line <= last_line:
                return True
        return False

    @cached_property
    def logging_lines(self) -> frozenset[int]:
        """The lines that only print or log. They may read anything, because no run depends on them."""
        logging_lines: set[int] = set()
        other_lines: set[int] = set()
        for statement in self.statements:
            if self._only_logs(statement):
                logging_lines.update(lines_of(statement))
            else:
                other_lines.add(statement.lineno)
        # A line such as ``if is_late(): print("late")`` is in both sets, and does more than print.
        return frozenset(logging_lines - other_lines)

    def _only_logs(self, statement: ast.stmt) -> bool:
        if not isinstance(statement, ast.Expr) or not isinstance(statement.value, ast.Call):
            return False
        called_name = name_of(statement.value.func)
        if called_name not in LOGGING:
            return False
        # If the student has defined a function of that name, it could do anything.
        return all(function.name != called_name for function in self.functions)

    def reached_from(self, rule: str) -> list[Function]:
        """Return a rule, followed by the functions that it mentions, directly or through other functions."""
        reached = [function for function in self.functions if function.name == rule]
        for function in reached:  # a breadth-first search: the list grows while the loop runs
            mentioned_names = {name_of(node) for node in ast.walk(function)}
            for other in self.functions:
                if other.name in mentioned_names and other not in reached:
                    reached.append(other)
        return reached

    def matching_lines(self, functions: list[Function], pattern: NodePattern) -> list[int]:
        """Return the lines in these functions' bodies that have a matching node, except lines that only log."""
        lines: list[int] = []
        for function in functions:
            lines_of_function: set[int] = set()
            for statement in function.body:
                for node in ast.walk(statement):
                    if hasattr(node, "lineno") and pattern(node):
                        lines_of_function.add(node.lineno)
            lines += sorted(lines_of_function - self.logging_lines)
        return lines

    def depends_on(self, function: Function, name: str) -> bool:
        """Whether a function uses this variable for anything other than to change it or to print it."""
        writing_lines = set()
        for node in ast.walk(function):
            if isinstance(node, ast.Expr | ast.AugAssign | ast.Assign) and _only_changes(node, name):
                writing_lines.add(node.lineno)
        using_lines = self.matching_lines([function], mentions(name))
        return any(line not in writing_lines for line in using_lines)


def lines_of(node: ast.stmt | ast.expr) -> range:
    """Return the numbers of all lines over which a statement or an expression extends."""
    return range(node.lineno, (node.end_lineno or 0) + 1)


def _only_changes(statement: ast.Expr | ast.AugAssign | ast.Assign, name: str) -> bool:
    """Whether a statement writes to this variable and to no other, as ``name.add(x)`` and ``name[key] = x`` do."""
    if isinstance(statement, ast.Expr):
        changes_variable = changes(name)
        return changes_variable(statement.value)
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    return all(_contains_name(target, name) for target in targets)


def first_place(files: list[StudentFile], rule: str, *patterns: NodePattern) -> str:
    """Find the line to blame in the student's files, and name it as in "exercise.py, line 7".

    It is the first line in the method `rule`, or in a helper of it, that matches one of the patterns. Earlier patterns
    are preferred. If no line matches, it is the line where the method begins. If `rule` is empty, all functions are
    searched.
    """
    functions_by_file = {}
    for file in files:
        functions_by_file[file] = file.reached_from(rule) if rule else file.functions

    for pattern in patterns:
        for file, functions in functions_by_file.items():
            if lines := file.matching_lines(functions, pattern):
                return place(file.source.file, lines[0])
    for file, functions in functions_by_file.items():
        if functions:
            return place(file.source.file, functions[0].lineno)
    return tr("in a class that yours inherits from")


def place(file: str, line: int) -> str:
    """Name a line for the student, such as ``exercise.py, line 7``."""
    return tr("{file}, line {line}", file=os.path.basename(file), line=line)


def name_of(node: ast.AST) -> str:
    """Return ``votes`` for both ``votes`` and ``self.votes``, and "" for a node that is no name or attribute."""
    if isinstance(node, ast.Name):
        return node.id
    if isinstance(node, ast.Attribute):
        return node.attr
    return ""


def _contains_name(expression: ast.AST, name: str) -> bool:
    return any(name_of(node) == name for node in ast.walk(expression))


def calls(name: str) -> NodePattern:
    """Return a pattern that matches ``name(...)`` and ``something.name(...)``."""
    return lambda node: isinstance(node, ast.Call) and name_of(node.func) == name


def mentions(name: str) -> NodePattern:
    """Return a pattern that matches ``name`` and ``something.name``."""
    return lambda node: name_of(node) == name


def changes(name: str) -> NodePattern:
    """Return a pattern that matches ``name = ...``, ``self.name += ...``, ``name[key].add(...)`` and the like."""

    def matches(node: ast.AST) -> bool:
        is_assigned = isinstance(getattr(node, "ctx", None), ast.Store)  # only some classes of nodes have a `ctx`
        if is_assigned and name_of(node) == name:
            return True
        mutated_values = changed_by(node)  # such as `seen` in ``seen.add(x)``
        return any(_contains_name(mutated, name) for mutated in mutated_values)

    return matches
