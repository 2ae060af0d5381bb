"""The code that a step's card prints works when it is pasted into the rule.

A call may have a placeholder for a value that the learner must work out. But it must not look like a field that has
lost its owner, as `zxid` does in a rule that has `trunc.zxid`.
"""

import ast
import dis
import inspect
import re
from annotationlib import Format, get_annotations
from collections.abc import Iterator
from functools import cache
from types import UnionType
from typing import get_args, get_type_hints

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.grading.lessons import lessons
from consensus_lab.grading.tasks import task_of
from tests.grading.failures import exercises_with_code

STEPS = {
    f"{lesson.short}/{step.name}": (lesson, step)
    for lesson in lessons()
    for step in steps_of(lesson).all
    if step.exercise in exercises_with_code(lesson)
}
PLACEHOLDERS = """
    address addresses command data element entry error follower index message mode most name names new new_data
    new_entries new_state new_term new_vote node_path nodes number old op packet packets path prefix record servers
    session some_state success text to verdict version vote_granted voters votes watcher your_vote
"""
"""The names that may stand for a value which the learner chooses, unless an argument has such a field."""
BUILT_IN = {"len", "max", "min", "sorted", "super"}
"""Not all of Python's names, because `round` or `id` in a card would be a placeholder that raises no NameError."""


def snippets_in(markdown: str) -> Iterator[ast.stmt]:
    for code in re.findall(r"`([^`]+)`", markdown):
        try:
            yield from ast.parse(" ".join(code.split())).body
        except SyntaxError:
            continue  # an operator, a path or a command


def is_to_be_pasted(snippet: ast.stmt) -> bool:
    """Whether this is a statement or a call. A class with its fields, such as `Accept(ballot, value)`, is neither."""
    match snippet:
        case ast.Expr(ast.Call(ast.Name(name), arguments)) if name[0].isupper():
            return not all(isinstance(argument, ast.Name) for argument in arguments)
        case ast.Expr(value):
            return any(isinstance(node, ast.Call | ast.Await | ast.Compare) for node in ast.walk(value))
    return True


@cache
def attributes_of(kind: type) -> set[str]:
    """Those of a class, its fields, and those that its methods assign."""
    names = set(dir(kind))
    for base in kind.__mro__:
        names |= set(get_annotations(base, format=Format.STRING))
        for method in filter(inspect.isfunction, vars(base).values()):
            instructions = dis.get_instructions(method)
            names |= {each.argval for each in instructions if each.opname == "STORE_ATTR"}
    return names


def arguments_of(exercise: type, rules: tuple[str, ...]) -> dict[str, set[str]]:
    """The arguments of an exercise's rules, each with its attributes."""
    arguments = {"self": attributes_of(exercise)}
    for rule in rules:
        for name, hint in get_type_hints(getattr(exercise, rule)).items():
            kinds = get_args(hint) if isinstance(hint, UnionType) else [hint]
            arguments[name] = {each for kind in kinds if isinstance(kind, type) for each in attributes_of(kind)}
    return arguments


def names_in(snippets: list[ast.stmt], use: type) -> set[str]:
    nodes = [node for snippet in snippets for node in ast.walk(snippet)]
    return {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, use)}


@pytest.mark.parametrize("handout", ["README.md", "README.zh.md"])
@pytest.mark.parametrize("step_name", STEPS)
def test_every_name_in_printed_code_exists_in_the_rule(step_name: str, handout: str):
    lesson, step = STEPS[step_name]
    exercise = step.exercise_in(lesson)
    module = vars(lesson.load_blanks())
    arguments = arguments_of(module[exercise.name], exercise.rules)
    snippets = list(snippets_in(step.rule + task_of(exercise, lesson.read(handout))))
    code = list(filter(is_to_be_pasted, snippets))

    known = {*arguments, *module, *BUILT_IN, *names_in(code, ast.Store)}
    fields = {field for attributes in arguments.values() for field in attributes}
    placeholders = set(PLACEHOLDERS.split()) - fields
    assert names_in(code, ast.Load) - known - placeholders == set()

    owners = {name: attributes_of(value) for name, value in module.items() if isinstance(value, type)} | arguments
    for node in (node for snippet in snippets for node in ast.walk(snippet)):
        match node:
            case ast.Attribute(ast.Name(owner), attribute) if owners.get(owner):
                assert attribute in owners[owner], ast.unparse(node)
