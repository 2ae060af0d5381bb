"""Finds the names that a user's functions use, where the library must know what they may look at.

The library sometimes gives them an object of a subclass: it copies containers late (`lazy_copy`), or notes which fields
are read (`check.incremental`). ``isinstance(process, Voter)`` is still true then. But ``type(process) is Voter`` is
false, and ``super(type(self), self)`` calls itself for ever. Functions that may do this get an ordinary object, which
takes longer.
"""

from __future__ import annotations

import inspect
import sys
from contextlib import suppress
from types import FunctionType
from typing import Any

from consensus_lab.kernel.cast import SHIPPED
from consensus_lab.kernel.introspection import names_are_listed, names_in

REVEALING = frozenset({"type", "vars", "__class__", "__dict__"})
"""Names with which a function can see the class of an object, or all of its attributes at once."""


class _EveryName(set[str]):
    """What a function may use if that cannot be found out."""

    def __contains__(self, name: object) -> bool:
        return True


def names_used(*functions: Any) -> set[str]:
    """The attributes and global names that these functions use, and those that they call by name.

    Functions of this library and of Python's are not looked at, nor is anything else than a function.
    """
    if not names_are_listed():
        return _EveryName(REVEALING)
    waiting = [getattr(function, "fget", function) for function in functions]  # of a property, the function behind it
    known: set[FunctionType] = set()
    names: set[str] = set()
    while waiting:
        if type(waiting[-1]).__name__ == "lazy_import":  # Python 3.15 has not imported it yet
            return _EveryName(REVEALING)
        found = inspect.unwrap(waiting.pop())
        if isinstance(found, FunctionType) and found not in known and not _is_library(found):
            known.add(found)
            used = names_in(found.__code__)
            names |= used
            waiting += [found.__globals__[name] for name in used if name in found.__globals__]
            with suppress(ValueError):  # a variable of the function around it has no value yet
                waiting += inspect.getclosurevars(found).nonlocals.values()
    return names


def names_used_by(kind: type) -> set[str]:
    """The same for the methods of a class. Special methods do not count: a dataclass has some that nobody wrote."""
    attributes = (attribute for base in kind.__mro__ for attribute in vars(base).items())
    return names_used(*(made for name, made in attributes if not name.startswith("__")))


def _is_library(function: FunctionType) -> bool:
    package = str(function.__module__).partition(".")[0]
    return f"{package}." == SHIPPED or package in sys.stdlib_module_names
