"""The wrong answers to a lesson's exercises that its tests must refute.

They come from four places: small changes in the solution (`changed_rules`), the classes in the lesson's own
wrong_answers.py, those of `consensus_lab.mutants` that replace the same rule, and careless answers to predictions and
adversaries. A change that makes no difference stands in the lesson's equivalent.md, with the reason.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from dataclasses import dataclass

from consensus_lab.grading.authoring import wrong_predictions, wrong_schedules
from consensus_lab.grading.authoring.changed_rules import changes
from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.lessons import EQUIVALENT, SOLUTIONS, WRONG, Exercise, Lesson
from consensus_lab.grading.parsing import parse_expression
from consensus_lab.grading.predictions import Prediction
from consensus_lab.grading.schedules import Adversary
from consensus_lab.mutants import bank
from consensus_lab.scenarios.user_modules import load_module

PROTOCOLS = "consensus_lab.protocols."


@dataclass(frozen=True)
class WrongAnswer:
    """A class that replaces an exercise. `what` says what is wrong with it. `is_written`: by the lesson's author."""

    exercise: str
    what: str
    answer: ast.ClassDef
    is_written: bool = False


def wrong_answers(lesson: Lesson) -> Iterator[WrongAnswer]:
    """All wrong answers to a lesson, exercise by exercise."""
    solutions = classes_in(lesson, SOLUTIONS)
    written = list(_written(lesson))
    for exercise in lesson.exercises:
        yield from _changed(exercise, solutions[exercise.name])
        yield from (answer for answer in written if answer.exercise == exercise.name)
        yield from _known(lesson, exercise)


def classes_in(lesson: Lesson, file: str) -> dict[str, ast.ClassDef]:
    """The classes of one of the lesson's files. None if the lesson has no such file."""
    if not (lesson.folder / file).is_file():
        return {}
    return {node.name: node for node in lesson.parsed(file).body if isinstance(node, ast.ClassDef)}


def _changed(exercise: Exercise, solution: ast.ClassDef) -> Iterator[WrongAnswer]:
    for rule in rules_of(solution, exercise):
        for change in changes(rule):
            yield WrongAnswer(exercise.name, change.what, with_rule(solution, change.rule))


def rules_of(solution: ast.ClassDef, exercise: Exercise) -> list[Function]:
    """The methods of a class that the exercise asks for."""
    return [part for part in solution.body if isinstance(part, Function) and part.name in exercise.rules]


def with_rule(solution: ast.ClassDef, rule: Function) -> ast.ClassDef:
    """The same class with another version of this method."""
    body = [rule if isinstance(part, Function) and part.name == rule.name else part for part in solution.body]
    return ast.ClassDef(solution.name, solution.bases, solution.keywords, body, solution.decorator_list)


def _written(lesson: Lesson) -> Iterator[WrongAnswer]:
    """The classes of wrong_answers.py. Each inherits from an exercise's solution. Its docstring says what is wrong."""
    solutions = classes_in(lesson, SOLUTIONS)
    for name, node in classes_in(lesson, WRONG).items():
        exercise = next((base.id for base in node.bases if isinstance(base, ast.Name) and base.id in solutions), None)
        if exercise is not None:
            rules = [part for part in node.body if isinstance(part, Function)]
            answer = solutions[exercise]
            for rule in rules:
                answer = with_rule(answer, rule)
            yield WrongAnswer(exercise, ast.get_docstring(node) or name, answer, is_written=True)


def imports_of_wrong_answers(lesson: Lesson) -> list[ast.stmt]:
    """The imports of wrong_answers.py, except the solutions. Its methods need these names in an exercise.py, too."""
    if not (lesson.folder / WRONG).is_file():
        return []
    return [
        node
        for node in lesson.parsed(WRONG).body
        if isinstance(node, ast.Import)
        or (isinstance(node, ast.ImportFrom) and node.module not in ("solution", "__future__"))
    ]


def _known(lesson: Lesson, exercise: Exercise) -> Iterator[WrongAnswer]:
    """Classes of the library that are wrong in the rule of this exercise."""
    reference = getattr(load_module(lesson.folder / "exercise.py"), exercise.name).__mro__[1]
    found: dict[type, str] = {}
    if reference in (Prediction, Adversary):
        careless: tuple[type, ...] = wrong_predictions.WRONG if reference is Prediction else wrong_schedules.WRONG
        found = {kind: kind.__name__ for kind in careless}
    elif reference.__module__.startswith(PROTOCOLS):
        protocol = reference.__module__.removeprefix(PROTOCOLS).partition(".")[0]
        for mutant in bank(protocol):
            if mutant.rule in exercise.rules and issubclass(mutant.kind, reference):
                found[mutant.kind] = mutant.wrong
    for kind, what in found.items():
        module = f"__import__('importlib').import_module({kind.__module__!r})"
        base = parse_expression(f"{module}.{kind.__name__}")
        parts = rules_of(classes_in(lesson, SOLUTIONS)[exercise.name], exercise) if exercise.more else []
        right = [part for part in parts if getattr(kind, part.name) is getattr(reference, part.name)]
        yield WrongAnswer(exercise.name, what, ast.ClassDef(exercise.name, [base], [], [*right, ast.Pass()], []))


def equivalent(lesson: Lesson) -> dict[tuple[str, str], str]:
    """The changes that equivalent.md lists, by exercise and text, with their reasons.

    It has a heading ``## CLASS`` for each exercise, and under it a heading ``### CHANGE`` for each change, as `lesson
    check` prints it, and the reason as text.
    """
    if not (lesson.folder / EQUIVALENT).is_file():
        return {}
    listed = {}
    for section in re.split(r"^## ", lesson.read(EQUIVALENT), flags=re.MULTILINE)[1:]:
        name, *parts = re.split(r"^### ", section, flags=re.MULTILINE)
        for part in parts:
            what, _, reason = part.partition("\n")
            listed[name.strip(), what.strip()] = reason.strip()
    return listed
