"""Decides when the process of the tests imports its modules, and for which of them it may cache bytecode.

A single grading for practice imports some modules only when it needs them. The others call `finish_imports`.

Installed modules are cached, but no submission or test. Some installers, such as uv, compile nothing, so without a
cache pytest and hypothesis would be compiled again for each grading. But Python recognizes a changed file by its size
and the second of its last change, so it would miss a second save within one second. Cached bytecode would also give
hidden tests away.
"""

import ast
import atexit
import gc
import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from importlib.machinery import FileFinder, ModuleSpec, PathFinder, SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType

from consensus_lab.grading.exercise_text import parse
from consensus_lab.user_code.user_modules import CurrentSource

INSTALLED = ("cloudpickle", "consensus_lab", "hypothesis", "kazoo", "sortedcontainers")
"""Our package and the libraries of the grader. The last one is there for hypothesis."""
PROMISES = "consensus_lab.grading.promises"


class CachingLoader(SourceFileLoader):
    """Caches the bytecode of its module, although that is switched off for all others."""

    def get_code(self, fullname: str) -> CodeType | None:
        sys.dont_write_bytecode = False
        try:
            return super().get_code(fullname)
        finally:
            sys.dont_write_bytecode = True


class InstalledFinder:
    """Finds the modules of the `INSTALLED` packages as Python would, and gives them a `CachingLoader`."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name.partition(".")[0] not in INSTALLED:
            return None
        spec = PathFinder.find_spec(name, path, target)
        if spec is not None and type(spec.loader) is SourceFileLoader:
            spec.loader = CachingLoader(name, spec.loader.path)
        return spec


def import_ahead(tests: Path) -> None:
    """Import what this file of tests needs from the `INSTALLED` packages, while Python may still cache bytecode.

    That includes the libraries which those packages import. Neither the tests nor the submission are cached.
    """
    import_for(tests)
    stop_caching_bytecode()


def import_for(tests: Path) -> None:
    """Import what this file of tests needs from the `INSTALLED` packages."""
    with suppress(Exception):  # A mistake in the tests is for pytest to report.
        for node in parse(tests.read_text(encoding="utf-8")).body:
            if isinstance(node, ast.ImportFrom) and node.module and node.module.partition(".")[0] in INSTALLED:
                # In `from module import name`, the name may be a submodule or anything else, so each one is tried.
                possible_submodules = [f"{node.module}.{alias.name}" for alias in node.names]
                for name in (node.module, *possible_submodules):
                    with suppress(ModuleNotFoundError):
                        import_module(name)


def finish_imports() -> None:
    """Carry out every import that one of our modules has put off with `__lazy_modules__`, and that of hypothesis.

    A process that forks would otherwise repeat these imports in each copy. And strict grading can notice that a
    submission has replaced a function only if the function was there first.
    """
    if f"{PROMISES}.judge" in sys.modules:
        import_module(f"{PROMISES}.drawing")
    finished: set[str] = set()
    while names := {name for name in sys.modules if name.startswith("consensus_lab.")} - finished:
        for name in sorted(names):
            module = sys.modules[name]
            if hasattr(module, "__lazy_modules__"):
                for attribute in dir(module):
                    getattr(module, attribute)  # The first use of a lazy name imports it.
        finished |= names


def stop_caching_bytecode() -> None:
    """Call this before the tests or the submission are imported. Only the `INSTALLED` packages are cached after it."""
    if not sys.dont_write_bytecode:
        sys.meta_path.insert(sys.meta_path.index(PathFinder), InstalledFinder())
    sys.dont_write_bytecode = True
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"  # for the processes that a test starts
    atexit.register(gc.freeze)  # Otherwise Python collects garbage at exit, which takes a tenth of a short grading.


def import_from_source(folder: str) -> None:
    """Let Python import the files of this folder as they are now, whatever was compiled there earlier."""
    sys.path.append(folder)  # last, so that no file of a lesson replaces a module of Python
    sys.path_importer_cache[folder] = FileFinder(folder, (CurrentSource, [".py"]))
