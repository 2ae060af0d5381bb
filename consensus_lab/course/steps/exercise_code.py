"""Reads a learner's exercise.py without running it: which rules are written, and which lines they need.

`ExerciseCode.written_rules` alone decides whether a rule runs, on a board, on the site and in real servers. Whether a
text may be overwritten is another question, since a comment or half a rule is work too: see `steps.methods`.
"""

import ast
import re
import tokenize

from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.exercise_text import (
    QUESTION,
    Function,
    first_line_of,
    lines_of,
    parse,
    set_aside_broken,
    tokens_of,
)
from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.migrations.blanks import is_released_blank
from consensus_lab.migrations.starts import STARTS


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

    def written_rules(self, exercise: str) -> list[str]:
        """The rules of an exercise that are the learner's own. The library's versions run in place of the others."""
        node = class_in(self.module, exercise)
        if node is None:
            return []
        methods = methods_of(self.module, exercise)
        untouched = {essence_of(method) for method in self._given_methods(exercise)}
        written = []
        for name in self._lesson.exercise_named(exercise).rules:
            method = methods.get(name)
            if method is None:
                is_written = self._may_come_from_elsewhere(name, node)
            else:
                is_written = not _always_asks(method) and essence_of(method) not in untouched
            if is_written:
                written.append(name)
        return written

    def _may_come_from_elsewhere(self, rule: str, node: ast.ClassDef) -> bool:
        """Whether a class without a `def` for this rule assigns it, or has a base of the learner's, such as a mixin."""
        assignments = [part for part in node.body if isinstance(part, ast.Assign)]
        if any(ast.unparse(target) == rule for part in assignments for target in part.targets):
            return True
        return len(node.bases) > 1 or any(rule in methods_of(self.module, ast.unparse(base)) for base in node.bases)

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
        """An exercise's blanks, and the faulty rules with which its steps start or have started in any release."""
        # The exercise.py of a teacher's lesson may itself have work in it, especially in a student's copy.
        is_original = not self._lesson.own or (self._lesson.folder / SOLUTIONS).is_file()
        shipped = methods_of(self._shipped, exercise).values() if is_original else ()
        given = [method for method in shipped if not self._lesson.own or _asks(method)]
        starts = [step.start for step in self._steps if step.exercise == exercise]
        if not self._lesson.own:
            starts += STARTS.get((self._lesson.name, exercise), ())
        for start in starts:
            given += _methods_in(start)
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


def class_in(module: ast.Module, name: str) -> ast.ClassDef | None:
    """As in Python, the last definition of a class counts."""
    classes = (node for node in reversed(module.body) if isinstance(node, ast.ClassDef))
    return next((node for node in classes if node.name == name), None)


def methods_of(module: ast.Module, class_name: str) -> dict[str, Function]:
    """The methods of a class by their names. As in Python, the last definition of a method counts."""
    node = class_in(module, class_name)
    return {part.name: part for part in node.body if isinstance(part, Function)} if node else {}


def _methods_in(start: str) -> list[Function]:
    try:
        return [node for node in parse(start).body if isinstance(node, Function)]
    except SyntaxError:  # A teacher's step may have any text there.
        return []


def _asks(method: Function) -> bool:
    """Whether a method ends with a blank's question."""
    return ast.unparse(method.body[-1]).startswith("raise NotImplementedError")


def _always_asks(method: Function) -> bool:
    """Whether no call can get past the blank's question, whatever the learner or an earlier release put above it."""
    return _asks(method) and not any(isinstance(node, ast.Return) for node in ast.walk(method))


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
