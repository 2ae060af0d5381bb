"""Makes a method of the library report each time that it runs.

The method is compiled again with one more statement at its start, and gets that code. A wrapper would not do: it can be
unwrapped, it misses references that were taken before, and the checker reads from a rule's code what the rule uses. A
tracing function would slow down every call of every test.
"""

from __future__ import annotations

import ast
import copy
import inspect
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from types import CodeType, FunctionType

from consensus_lab.grading.exercise_text import Function, parse

PLACEHOLDER = "the tripwire of this method"


def methods_named(kind: type, name: str) -> Iterator[FunctionType]:
    """The functions behind this name in a class and in its bases, also those of properties."""
    for owner in kind.__mro__:
        found = vars(owner).get(name)
        for inner in ("fget", "func", "__func__"):
            found = getattr(found, inner, found)
        if callable(found) and isinstance(function := inspect.unwrap(found), FunctionType):
            yield function


def add_tripwire(method: FunctionType, ran: Callable[[object], None]) -> None:
    """Call `ran` with the first argument whenever the method begins. A method without source is left as it is."""
    code = method.__code__
    written = copy.copy(_methods_in(code.co_filename).get((code.co_name, code.co_firstlineno)))
    if written is None:
        return
    first = code.co_varnames[0] if code.co_argcount else "None"
    statement = parse(f"{PLACEHOLDER!r}.__call__({first})").body[0]
    for node in ast.walk(statement):
        ast.copy_location(node, written)
    written.body = [statement, *written.body]
    module = parse(f"class {code.co_qualname.rpartition('.')[0].rpartition('.')[2] or 'Owner'}: pass")
    assert isinstance(module.body[0], ast.ClassDef)
    module.body[0].body = [written]  # in a class, so that super() and private names mean what they did
    (owner,) = _inner(compile(module, code.co_filename, "exec"))
    new = next((inner for inner in _inner(owner) if inner.co_name == code.co_name), None)
    if new is not None and new.co_freevars == code.co_freevars:
        constants = tuple(ran if isinstance(each, str) and each == PLACEHOLDER else each for each in new.co_consts)
        method.__code__ = new.replace(co_consts=constants)


def _inner(code: CodeType) -> list[CodeType]:
    return [constant for constant in code.co_consts if isinstance(constant, CodeType)]


@cache
def _methods_in(file: str) -> dict[tuple[str, int], Function]:
    """By their names and first lines, which are those of their decorators."""
    try:
        body = parse(Path(file).read_text(encoding="utf-8")).body
    except (OSError, SyntaxError, ValueError):
        return {}
    parts = (part for node in body if isinstance(node, ast.ClassDef) for part in node.body)
    methods = (part for part in parts if isinstance(part, Function))
    return {(each.name, min([each.lineno, *(mark.lineno for mark in each.decorator_list)])): each for each in methods}
