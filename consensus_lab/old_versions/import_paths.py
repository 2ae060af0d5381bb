"""Leads the import paths of earlier versions to the modules and names of today.

A program, a trace or an exercise may name a module by the path that it had in an earlier version. `import_paths.txt` is
the table of those paths. A row also covers what lies below it: `lab.mutants` stands for `lab.mutants.paxos`, too. A row
may lead to a place that has moved again, so a lookup follows rows until it finds the name.

A module that is gone is imported as an empty one, whose `__getattr__` looks each name up in its new place. A module
that is still there, but has lost or renamed a name, gets the same `__getattr__` just before its own code runs. So no
module outside this package knows of old paths, and a move costs nothing but the row that a script writes.

A module that is gone can also be run with ``python -m``, as old handouts tell students to. That runs its successor.
"""

from __future__ import annotations

import importlib
import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import cache, partial
from importlib.machinery import ModuleSpec, PathFinder
from types import CodeType, ModuleType
from typing import Any, cast

ROOT = "consensus_lab."
ROOT_FOLDER = os.path.dirname(os.path.dirname(__file__))
TABLE = __file__.removesuffix(".py") + ".txt"


@cache
def moved() -> dict[str, str]:
    """Read the table of moves. It maps each old "module" or "module:name" to where that went in the next version."""
    with open(TABLE, encoding="utf-8") as table:
        rows = [line.split()[:2] for line in table if line.strip() and not line.startswith("#")]
    return {ROOT + old: ROOT + new for old, new in rows}


@cache
def _have_lost_something() -> frozenset[str]:
    """The modules that have moved, and those from which a name or a submodule has moved away."""
    # The former owner of "a.b:name" is the module a.b, and that of the module "a.b.c" is the package a.b.
    former_owners = {old.rpartition(":" if ":" in old else ".")[0] for old in moved()}
    return frozenset(moved()) | former_owners


@cache
def _former_packages() -> frozenset[str]:
    """The old paths below which the table of moves has a module."""
    packages = set()
    for module in {old.partition(":")[0] for old in moved()}:
        package = module.rpartition(".")[0]
        while package and package not in packages:
            packages.add(package)
            package = package.rpartition(".")[0]
    return frozenset(packages)


def next_path(old: str) -> str | None:
    """Where the module of this old path went, or None if it never moved. It may have moved along with its package."""
    row = _row_for(old)  # the old path of the module itself, or of a package around it
    if row is None:
        return None
    return moved()[row] + old.removeprefix(row)


def _row_for(module: str) -> str | None:
    """Return the key in the table of moves that covers this module, or None.

    That is the module's own path or, failing that, the path of the nearest package around it that has moved.
    """
    prefix = module
    while prefix:
        if prefix in moved():
            return prefix
        prefix = prefix.rpartition(".")[0]
    return None


def _look_up(old_module: str, wanted_name: str) -> Any:
    """Find a name that has moved away from `old_module`. This serves as that module's `__getattr__`.

    `moved()` maps an old "module" or "module:name" to its next location. A name may have moved several times, so the
    moves are followed until a module has it. Raises AttributeError if none does.
    """
    # A module that no longer exists is imported as an empty stand-in, which has no `__file__`.
    is_gone = old_module not in sys.modules or "__file__" not in vars(sys.modules[old_module])
    module_path = old_module
    name = wanted_name
    visited = set()  # the moves may lead in a circle
    while (module_path, name) not in visited and _may_have_moved(name, module_is_gone=is_gone):
        visited.add((module_path, name))
        if f"{module_path}:{name}" in moved():  # this very name has moved
            module_path, _, name = moved()[f"{module_path}:{name}"].partition(":")
            if not name:  # the new location has no ":name", so the name stands for a whole module
                return importlib.import_module(module_path)
        else:  # the name may have moved along with its module
            next_place = next_path(module_path)
            if not next_place or not _exists(next_place):
                break
            module_path = next_place

        namespace = vars(importlib.import_module(module_path))
        if name in namespace:
            return namespace[name]
        if name == "__all__" and "__file__" in namespace:
            # ``from old_module import *`` asks for `__all__`, and the new module has none. Make one up, or Python would
            # import the names of the empty stand-in.
            moved_names = [path.partition(":")[2] for path in moved() if path.startswith(f"{old_module}:")]
            return [public for public in (*namespace, *moved_names) if not public.startswith("_")]
    raise AttributeError(f"module {old_module!r} has no attribute {wanted_name!r}")


def _may_have_moved(name: str, *, module_is_gone: bool) -> bool:
    """Whether to look for this name in other modules.

    A special name such as `__path__` describes the module itself, so it is never looked up elsewhere. The exception is
    `__all__` of a module that no longer exists, which ``import *`` needs.
    """
    if name == "__all__":
        return module_is_gone
    return not name.startswith("__")


def _exists(module_path: str) -> bool:
    """Return whether a module has this path today, or whether the rows of the table of moves lead to such a module."""
    return _present_path(module_path) is not None


def _present_path(module_path: str) -> str | None:
    """Follow the rows of the table of moves from this path to a module that has a file. Return None if there is none.

    The rows may form a circle: `check.liveness` became `check.liveness.eventually`, and later moved back. A path below
    it that never existed would go around forever, so each row is followed at most once.
    """
    followed_rows = set()
    while not _is_on_disk(module_path):
        row = _row_for(module_path)
        if row is None or row in followed_rows:
            return None
        followed_rows.add(row)
        module_path = moved()[row] + module_path.removeprefix(row)
    return module_path


def _is_on_disk(module: str) -> bool:
    """Return whether this module has a file.

    `importlib.util.find_spec` cannot tell, because it would ask our own finder, which also finds modules that are gone.
    """
    *packages, name = module.removeprefix(ROOT).split(".")
    folder = os.path.join(ROOT_FOLDER, *packages)
    spec = PathFinder.find_spec(name, [folder])
    return spec is not None and spec.origin is not None  # a folder without an origin holds only old compiled files


class OldPaths:
    """The import system's finder for old paths. It has no base class, because `importlib.abc` is slow to import."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        """Find a module that has moved or has lost a name. For any other, return None and let other finders go on."""
        if not name.startswith(ROOT):
            return None
        if name not in _have_lost_something() and next_path(name) is None:
            return None
        package, _, last_part = name.rpartition(".")
        if last_part == "__main__" and not _is_on_disk(package):
            # A stand-in is a package, so ``python -m OLD_PATH`` looks for a module `__main__` in it.
            successor = _present_path(package)
            return ModuleSpec(name, cast(Any, OldProgram(successor))) if successor else None
        spec = PathFinder.find_spec(name, path)
        # If the module is gone, an empty one stands in. A folder without an origin holds only old compiled files.
        if spec is None or spec.origin is None:
            new_path = next_path(name)
            if new_path is None or not _exists(new_path):
                return None
            spec = ModuleSpec(name, loader=None, is_package=True)  # as a package, it can have old submodules
        spec.loader = cast(Any, OldNames(spec.loader))
        return spec


class StandIn(ModuleType):
    """The empty module that takes the place of one that is gone."""

    def __setattr__(self, name: str, value: Any) -> None:
        # Python stores each imported submodule in its package. That must not hide a function of the same name, such as
        # `cast` in a package with a module cast.py.
        if isinstance(value, StandIn):
            with suppress(AttributeError, ImportError):
                if not isinstance(_look_up(self.__name__, name), ModuleType):
                    return
        super().__setattr__(name, value)


class OldNames:
    """The import system's loader for a module that has moved or has lost names.

    It gives the module a `__getattr__` that finds the moved names. If the module still has a file, that file's ordinary
    loader does everything else.
    """

    def __init__(self, file_loader: Any) -> None:
        self._file_loader = file_loader  # None for a module that is gone

    def __getattr__(self, name: str) -> Any:
        return getattr(self._file_loader, name)

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        module = ModuleType(spec.name) if self._file_loader else StandIn(spec.name)
        vars(module)["__getattr__"] = partial(_look_up, spec.name)
        is_plain_module = spec.submodule_search_locations is None
        if is_plain_module and spec.name in _former_packages():
            module.__path__ = []  # it was a package, and Python looks for submodules only in a module with a path
        # Python calls `spec.loader.exec_module` next. If there is a file, let its own loader run it.
        spec.loader = self._file_loader or cast(Any, self)
        return module

    def exec_module(self, module: ModuleType) -> None:
        """Do nothing. This is called only for a module that is gone, whose names are looked up one by one on demand."""


class OldProgram:
    """The loader from which ``python -m`` gets the code for a module that is gone. That code runs the successor."""

    def __init__(self, successor: str) -> None:
        self._successor = successor

    def get_code(self, name: str) -> CodeType:
        source = f"import runpy; runpy.run_module({self._successor!r}, run_name='__main__', alter_sys=True)"
        return compile(source, f"<{name}>", "exec")

    def create_module(self, spec: ModuleSpec) -> None:
        """Let Python create an ordinary module."""

    def exec_module(self, module: ModuleType) -> None:
        """Do nothing, because merely importing a program must not run it."""


def install() -> None:
    """Let imports find modules and names by their old paths."""
    if not any(isinstance(finder, OldPaths) for finder in sys.meta_path):
        sys.meta_path.insert(0, OldPaths())
