"""Leads the import paths of earlier versions to the modules and names of today.

A program, a trace or an exercise may name a module by the path that it had in an earlier version. `import_paths.txt` is
the table of those paths. A row also covers what lies below it: `lab.mutants` stands for `lab.mutants.paxos`, too. A row
may lead to a place that has moved again, so a lookup follows rows until it finds the name.

A module that is gone is imported as an empty one, whose `__getattr__` looks each name up in its new place. A module
that is still there, but has lost or renamed a name, gets the same `__getattr__` just before its own code runs. So no
module outside this package knows of old paths, and a move costs nothing but the row that a script writes.
"""

from __future__ import annotations

import importlib
import importlib.util
import sys
from collections.abc import Sequence
from functools import cache, partial
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, cast

ROOT = "consensus_lab."
TABLE = __file__.removesuffix(".py") + ".txt"


@cache
def moved() -> dict[str, str]:
    """The table: the next place of each old module and of each old `module:name`."""
    with open(TABLE, encoding="utf-8") as table:
        rows = [line.split()[:2] for line in table if line.strip() and not line.startswith("#")]
    return {ROOT + old: ROOT + new for old, new in rows}


@cache
def _have_lost_something() -> frozenset[str]:
    """The modules that have a row, or that had a name or a module with one."""
    return frozenset(moved()) | {old.rpartition(":" if ":" in old else ".")[0] for old in moved()}


def next_path(old: str) -> str | None:
    """Where the module of this old path went, or None if it never moved."""
    name = old
    while name and name not in moved():
        name = name.rpartition(".")[0]
    return moved()[name] + old.removeprefix(name) if name else None


def _look_up(old: str, wanted: str) -> Any:
    """The `__getattr__` of the module `old`."""
    place: str | None = old
    name, seen = wanted, set()
    is_gone = old not in sys.modules or "__file__" not in vars(sys.modules[old])
    while (place, name) not in seen and (not name.startswith("__") or (name == "__all__" and is_gone)):
        seen.add((place, name))
        if f"{place}:{name}" in moved():
            place, _, name = moved()[f"{place}:{name}"].partition(":")
            if not name:  # it was the name of a module
                return importlib.import_module(place)
        elif not (place := next_path(place or "")) or not _exists(place):
            break
        names = vars(importlib.import_module(place))
        if name in names:
            return names[name]
        if name == "__all__" and "__file__" in names:  # ``import *`` would look into the empty old module
            renamed = [path.partition(":")[2] for path in moved() if path.startswith(f"{old}:")]
            return [public for public in (*names, *renamed) if not public.startswith("_")]
    raise AttributeError(f"module {old!r} has no attribute {wanted!r}")


def _exists(place: str) -> bool:
    try:
        return importlib.util.find_spec(place) is not None
    except ModuleNotFoundError:
        return False


class OldPaths:
    """The finder. It has no base class, because `importlib.abc` would slow the start of every command."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        """None for all modules that need no help, so that the other finders take them."""
        if not name.startswith(ROOT) or (name not in _have_lost_something() and next_path(name) is None):
            return None
        spec = PathFinder.find_spec(name, path)
        if spec is None or spec.origin is None:  # a folder without an origin holds only compiled files of the past
            place = next_path(name)
            if place is None or not _exists(place):
                return None
            spec = ModuleSpec(name, None, is_package=True)
        spec.loader = cast(Any, OldNames(spec.loader))
        return spec


class OldNames:
    """The loader. It makes a module that knows its old names, and leaves all else to the loader of its file, if any."""

    def __init__(self, of_file: Any) -> None:
        self._of_file = of_file

    def __getattr__(self, name: str) -> Any:
        return getattr(self._of_file, name)

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = ModuleType(spec.name)
        vars(module)["__getattr__"] = partial(_look_up, spec.name)
        if spec.submodule_search_locations is None and any(old.startswith(f"{spec.name}.") for old in moved()):
            module.__path__ = []  # a package has become one module, and Python looks for no parts of a plain module
        spec.loader = self._of_file or cast(Any, self)
        return module

    def exec_module(self, module: ModuleType) -> None:
        """Only a module that is gone comes here. Nothing is copied: each name is looked up when it is asked for."""


def install() -> None:
    """Let imports find modules and names by their old paths."""
    if not any(isinstance(finder, OldPaths) for finder in sys.meta_path):
        sys.meta_path.insert(0, OldPaths())
