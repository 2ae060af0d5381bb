"""Finds the names that a user's functions use, so that we know whether they could notice one of our shortcuts.

For speed, we sometimes give a user's function an object of a subclass that we have generated. It copies containers late
(`lazy_copy`), or notes which fields are read (`check.incremental`). ``isinstance(process, Voter)`` is still true then.
But ``type(process) is Voter`` is false, and ``super(type(self), self)`` calls itself forever. Functions that may do
such things get an ordinary object, which is slower.
"""

import inspect
import sys
from contextlib import suppress
from types import FunctionType
from typing import Any

from consensus_lab.kernel.cast import PACKAGE_PREFIX
from consensus_lab.kernel.introspection import names_are_listed, names_in

REVEALING = frozenset({"type", "vars", "__class__", "__dict__"})
"""Names with which a function can see the class of an object, or all of its attributes at once."""


class _EveryName(set[str]):
    """A set that claims to contain every name. It is the safe answer if a function's names cannot be found out."""

    def __contains__(self, name: object) -> bool:
        return True


def names_used(*functions: Any) -> set[str]:
    """The attributes and global names that these functions use, including those of the functions that they refer to.

    Functions of this library and of Python's own are skipped, and so is every argument that is not a function.
    """
    if not names_are_listed():  # this version of Python does not tell us which names a function uses
        return _EveryName(REVEALING)
    to_visit = [getattr(function, "fget", function) for function in functions]  # a property stands for its getter
    visited: set[FunctionType] = set()
    names: set[str] = set()
    while to_visit:
        candidate = to_visit.pop()
        if type(candidate).__name__ == "lazy_import":  # a lazy import of Python 3.15, whose code we cannot see yet
            return _EveryName(REVEALING)
        function = inspect.unwrap(candidate)
        if not isinstance(function, FunctionType) or function in visited or _is_library(function):
            continue
        visited.add(function)
        used = names_in(function.__code__)
        names |= used
        to_visit += [function.__globals__[name] for name in used if name in function.__globals__]
        with suppress(ValueError):  # a variable of the enclosing function has no value yet
            to_visit += inspect.getclosurevars(function).nonlocals.values()
    return names


def names_used_by(kind: type) -> set[str]:
    """The names that the methods of a class use. Special methods are skipped, because `dataclass` generates some."""
    attributes = []
    for base in kind.__mro__:
        attributes += [attribute for name, attribute in vars(base).items() if not name.startswith("__")]
    return names_used(*attributes)


def _is_library(function: FunctionType) -> bool:
    package = str(function.__module__).partition(".")[0]
    return f"{package}." == PACKAGE_PREFIX or package in sys.stdlib_module_names
