"""Finds the values in a line of the student's code for `paths`, without running any of that code.

Variables, fields and items are looked up in memory. What a method or a property gives is known only if the tracer has
seen it return. Anything else stays unknown, and is not shown.
"""

import ast
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import fields, is_dataclass
from inspect import getattr_static
from itertools import islice
from types import FrameType, MemberDescriptorType, ModuleType
from typing import Any, NamedTuple

from consensus_lab.grading.pictures.values import SCALARS, is_plain

UNKNOWN: Any = object()
DICTS = (dict, defaultdict, OrderedDict, Counter)
COLLECTIONS = (list, tuple, deque, set, frozenset, *DICTS)
MOST_PARTS = 60
"""A value with more parts would be too long to show."""


class _Record(NamedTuple):
    field: int


FIELD_READERS = (MemberDescriptorType, type(vars(_Record)["field"]))
"""The descriptors with which Python reads a slot, and a field of a named tuple. They run no Python code."""


def parts_of(expression: ast.AST) -> Iterator[ast.expr]:
    """Yield the names, attributes, items and calls in an expression, from the outside in and from left to right.

    Those are left out that use a variable which the expression sets itself, as a comprehension does.
    """
    set_inside = {node.arg for node in ast.walk(expression) if isinstance(node, ast.arg)}
    set_inside |= {name.id for name in _names(expression) if isinstance(name.ctx, ast.Store)}

    def visit(node: ast.AST) -> Iterator[ast.expr]:
        is_part = isinstance(node, ast.Name | ast.Attribute | ast.Subscript | ast.Call)
        if is_part and not any(name.id in set_inside for name in _names(node)):
            assert isinstance(node, ast.expr)
            yield node
        for child in ast.iter_child_nodes(node):
            yield from visit(child)

    return visit(expression)


def _names(expression: ast.AST) -> list[ast.Name]:
    return [node for node in ast.walk(expression) if isinstance(node, ast.Name)]


def outermost(parts: Iterable[ast.expr], texts: Mapping[ast.expr, str]) -> dict[str, str]:
    """The texts of these parts by their code. If ``vote.term`` has one, ``vote`` is left out."""
    shown = {}
    covered: set[ast.AST] = set()
    for part in parts:
        if part in texts and part not in covered:
            shown[ast.unparse(part)] = texts[part]
            covered.update(ast.walk(part.func if isinstance(part, ast.Call) else part))
    return shown


def part_that_calls(parts: Iterable[ast.expr], caller: FrameType, function: str) -> ast.expr | None:
    """The part for which `caller` is running the method, function or property with this name."""
    positions = caller.f_code.co_positions()  # one for every two bytes of the code
    _, end_line, _, end_column = next(islice(positions, caller.f_lasti // 2, None))
    for part in parts:
        called = part.func if isinstance(part, ast.Call) else part
        name = getattr(called, "attr", None) or getattr(called, "id", None)
        # The name must match, too: `max(votes, key=rank)` calls `rank`, but has another result.
        if (part.end_lineno, part.end_col_offset) == (end_line, end_column) and name == function:
            return part
    return None


def look_up(expression: ast.expr, frame: FrameType) -> Any:
    """The value that an expression has in this frame, or UNKNOWN if finding it could run code."""
    match expression:
        case ast.Constant(value=value):
            return value
        case ast.UnaryOp(op=ast.USub(), operand=ast.Constant(value=int(number))):
            return -number
        case ast.Name(id=name):
            code = frame.f_code
            is_local = name in (*code.co_varnames, *code.co_cellvars, *code.co_freevars)
            return (frame.f_locals if is_local else frame.f_globals).get(name, UNKNOWN)
        case ast.Attribute(value=owner, attr=name):
            return _field(look_up(owner, frame), name)
        case ast.Subscript(value=owner, slice=key):
            return _item(look_up(owner, frame), look_up(key, frame))
        case ast.Call(func=ast.Name(id="len") as function, args=[argument]) if look_up(function, frame) is UNKNOWN:
            collection = look_up(argument, frame)  # The student has no `len` of their own, so this is Python's.
            return len(collection) if type(collection) in COLLECTIONS else UNKNOWN
    return UNKNOWN


def _field(owner: object, name: str) -> Any:
    if owner is UNKNOWN or isinstance(owner, type | ModuleType):  # A name such as `Role.LEADER` explains itself.
        return UNKNOWN
    value = getattr_static(owner, name, UNKNOWN)
    if type(value) in FIELD_READERS:
        try:
            return value.__get__(owner)
        except AttributeError:  # The slot is empty.
            return UNKNOWN
    is_computed = hasattr(type(value), "__get__")  # such as a property or a method
    return UNKNOWN if is_computed else value


def _item(collection: Any, key: Any) -> Any:
    if type(collection) in DICTS and isinstance(key, SCALARS):
        return collection.get(key, UNKNOWN)  # Unlike `collection[key]`, this adds nothing to a defaultdict.
    if type(collection) in (list, tuple, deque) and type(key) is int and -len(collection) <= key < len(collection):
        return collection[key]
    return UNKNOWN


def is_small_data(value: object) -> bool:
    """Whether a value has only a few numbers, texts, records and collections in it, and no object with behavior."""
    waiting: list[Any] = [value]
    for _ in range(MOST_PARTS):
        part = waiting.pop()
        if type(part) in DICTS:
            waiting += [*part, *part.values()]
        elif type(part) in COLLECTIONS or (isinstance(part, tuple) and is_plain(part)):
            waiting += part
        elif not is_plain(part):
            return False
        elif is_dataclass(part):
            waiting += [_field(part, each.name) for each in fields(part)]
        if not waiting:
            return True
    return False
