"""Decides for which modules the process of the tests may cache bytecode: installed ones, but no submission or test.

Some installers, such as uv, compile nothing, so without a cache pytest and hypothesis would be compiled again for each
grading. But Python recognizes a changed file by its size and the second of its last change, so it would miss a
second save within one second. Cached bytecode would also give hidden tests away.
"""

from __future__ import annotations

import ast
import atexit
import gc
import os
import sys
from contextlib import suppress
from importlib import import_module
from importlib.machinery import FileFinder
from pathlib import Path

from consensus_lab.grading.exercise_text import parse
from consensus_lab.scenarios.user_modules import CurrentSource

INSTALLED = ("consensus_lab", "hypothesis", "kazoo")


def import_ahead(tests: Path) -> None:
    """Import what this file of tests needs from the `INSTALLED` packages, while Python may still cache bytecode.

    Afterward, caching is switched off, so that neither the tests nor the submission are cached.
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


def stop_caching_bytecode() -> None:
    """Call this before the tests or the submission are imported."""
    sys.dont_write_bytecode = True
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"  # for the processes that a test starts
    atexit.register(gc.freeze)  # Otherwise Python collects garbage at exit, which takes a tenth of a short grading.


def import_from_source(folder: str) -> None:
    """Let Python import the files of this folder as they are now, whatever was compiled there earlier."""
    sys.path.append(folder)  # last, so that no file of a lesson replaces a module of Python
    sys.path_importer_cache[folder] = FileFinder(folder, (CurrentSource, [".py"]))
