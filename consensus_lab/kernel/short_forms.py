"""Short forms of values in scenarios and traces: ``Commit`` or ``Vote(2)`` for ``Vote(term=2, candidate=s1)``.

A message may be written by its name alone, or with any of its fields, with or without their names. An enum's member may
be written by its own name or value. All lines of a scenario use the same forms: `deliver`, `fire`, `submit` and
`expect`.
"""

from __future__ import annotations

import ast
from collections.abc import Mapping, Sequence, Set
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import lru_cache
from typing import Any

from consensus_lab.kernel.notation import render, same_values

NOTHING = ("None", "nothing")


def means(text: str, value: Any) -> bool:
    """Whether this text stands for this value, in full or in a short form."""
    text = text.strip()
    if text == render(value):
        return True
    tree = _parsed(text)
    return tree is not None and _fits(tree, value)


@lru_cache(maxsize=1024)
def _parsed(text: str) -> ast.expr | None:
    try:
        return ast.parse(text.replace("∅", "None"), mode="eval").body
    except (SyntaxError, ValueError, RecursionError, MemoryError):
        return None


def _fits(tree: ast.expr, value: Any) -> bool:
    match tree:
        case ast.Name(id=name):
            return name in _names(value)
        case ast.Attribute(value=ast.Name(id=kind), attr=member) if isinstance(value, Enum):
            return (kind, member) == (type(value).__name__, value.name)
        case ast.Call(func=ast.Name(id=name), args=arguments, keywords=named):
            return name == type(value).__name__ and _fields_fit(arguments, named, value)
        case ast.Tuple(elts=items) | ast.List(elts=items) if isinstance(value, tuple | list):
            return len(items) == len(value) and all(map(_fits, items, value))
        case ast.Set(elts=items) if isinstance(value, Set):
            return len(items) == len(value) and all(any(_fits(item, each) for each in value) for item in items)
    return (text := ast.unparse(tree)) in _names(value) or same_values(text, render(value), [value])


def _names(value: Any) -> Sequence[str]:
    """Single words that stand for a value."""
    if isinstance(value, Enum):
        return value.name, str(value.value)
    if value is None:
        return NOTHING
    if isinstance(value, str):
        return (value,)
    return (type(value).__name__,) if _parts(value) is not None else (render(value),)


def _parts(value: Any) -> Mapping[str, Any] | None:
    """The fields of a message or of a number with parts, such as a Ballot; None for other values."""
    if is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in fields(value)}
    return value._asdict() if hasattr(value, "_asdict") else None


def _fields_fit(arguments: list[ast.expr], named: list[ast.keyword], value: Any) -> bool:
    parts = _parts(value)
    if parts is None or len(arguments) > len(parts):
        return False
    first = all(map(_fits, arguments, parts.values()))
    return first and all(word.arg in parts and _fits(word.value, parts[str(word.arg)]) for word in named)
