"""Check what a user's methods return, at the method itself.

A method that overrides a library method must return the same type. Otherwise a rule or an invariant of the library
fails later, far from the mistake.
"""

from __future__ import annotations

import typing
from functools import wraps
from inspect import iscoroutinefunction
from types import FunctionType, NoneType, UnionType
from typing import Any

from consensus_lab.kernel.failure import WrongReturn
from consensus_lab.kernel.notation import render


def check_returned_values(kind: type) -> None:
    """Let a class check what its overriding methods return."""
    for name, method in list(vars(kind).items()):
        if isinstance(method, FunctionType) and (due := _promised(kind, name)):
            setattr(kind, name, _checked(method, due))


def _promised(kind: type, name: str) -> tuple[type, ...]:
    """The types that a method must return, by the annotation of the method that it overrides; empty if any will do."""
    overridden = next((vars(base)[name] for base in kind.__mro__[1:] if name in vars(base)), None)
    try:
        hint = typing.get_type_hints(overridden).get("return") if isinstance(overridden, FunctionType) else None
    except Exception:  # a name that is imported for type checkers only
        return ()
    return _types(hint)


def _types(hint: Any) -> tuple[type, ...]:
    """The classes of a type hint. Empty if any value is allowed. That includes bool, because None counts as False."""
    options = typing.get_args(hint) if typing.get_origin(hint) in (typing.Union, UnionType) else (hint,)
    kinds = [typing.get_origin(option) or option for option in options]
    if hint in (None, NoneType, bool, Any) or not all(isinstance(kind, type) for kind in kinds):
        return ()
    return tuple(kinds)


def _checked(method: FunctionType, due: tuple[type, ...]) -> Any:
    @wraps(method)
    def checked(*arguments: Any, **named: Any) -> Any:
        return _demanded(method(*arguments, **named), method, due)

    @wraps(method)
    async def checked_later(*arguments: Any, **named: Any) -> Any:
        return _demanded(await method(*arguments, **named), method, due)

    return checked_later if iscoroutinefunction(method) else checked


def _demanded(returned: Any, method: FunctionType, due: tuple[type, ...]) -> Any:
    """The returned value, if it is of one of these types. Raises WrongReturn."""
    if not isinstance(returned, due):
        names = " or ".join("None" if kind is NoneType else _with_article(kind.__name__) for kind in due)
        where = f"({method.__code__.co_filename}, line {method.__code__.co_firstlineno})"
        raise WrongReturn(f"{method.__name__} returned {render(returned)}; it must return {names} {where}")
    return returned


def _with_article(name: str) -> str:
    """``a Snapshot``, ``an int``."""
    return f"{'an' if name[0].lower() in 'aeiou' else 'a'} {name}"
