"""Reads what the tests of a project declare. It parses their source, because listing the lessons must import none."""

import ast
from collections.abc import Iterator
from typing import Any, NamedTuple

from consensus_lab.grading.exercise_text import Function
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.line_breaks import summary_line


class ProjectStage(NamedTuple):
    """A milestone of a project, which is a class of tests that is marked `@stage`."""

    name: str  # without "Test"
    title: str  # the first line of its docstring
    extra: bool  # whether it is optional


class DecoratorArguments(NamedTuple):
    """The literal values that a decorator is called with."""

    positional: list[Any]
    keywords: dict[str, Any]


def stages_in(tests: ast.Module) -> Iterator[ProjectStage]:
    """Yield the stages in order. The tests of an ordinary lesson have none."""
    for node in tests.body:
        if not isinstance(node, ast.ClassDef):
            continue
        arguments = decorator_arguments(node, "stage")
        if arguments is not None:
            title = summary_line(ast.get_docstring(node))
            is_extra = bool(arguments.keywords.get("extra"))
            yield ProjectStage(node.name.removeprefix("Test"), title, is_extra)


def decorator_arguments(definition: ast.ClassDef | Function, name: str) -> DecoratorArguments | None:
    """Return the arguments of the decorator with this name, or None if the definition has none. Raises BadInput."""
    for decorator in definition.decorator_list:
        # Treat a bare ``@stage`` like ``@stage()``, and ``@projects.stage`` like ``@stage``.
        call = decorator if isinstance(decorator, ast.Call) else ast.Call(decorator, [], [])
        called_name = ast.unparse(call.func).rpartition(".")[2]
        if called_name == name:
            where = f"@{name} of {definition.name}"
            # `keyword.arg` is None for ``**options``.
            keywords = {keyword.arg or "": _literal(keyword.value, where) for keyword in call.keywords}
            positional = [_literal(argument, where) for argument in call.args]
            return DecoratorArguments(positional, keywords)
    return None


def names_in(tests: ast.Module, constant: str) -> tuple[str, ...]:
    """Return the texts in a constant such as ``USES = ("21_log",)``, or () if it is not defined. Raises BadInput."""
    for node in reversed(tests.body):  # As in Python, the last assignment counts.
        if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == constant:
            value = _literal(node.value, constant)
            if isinstance(value, tuple | list):
                return tuple(str(name) for name in value)
            return (str(value),)
    return ()


def _literal(node: ast.expr, where: str) -> Any:
    """Return the value of a literal. Raises BadInput for any other expression, with `where` in its message."""
    try:
        return ast.literal_eval(node)
    except ValueError:
        raise BadInput(f"{where}, line {node.lineno}: write a plain value here, not {ast.unparse(node)}") from None
