"""Decides which modules the process of the tests keeps compiled: the installed ones, but never a student's or a test.

Some installers, such as uv, compile nothing, so pytest and hypothesis would be compiled anew for each grading. But
Python's cache goes by second and size, and would miss two saves in one second. It would also give hidden tests away.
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
    """Import what this file imports from the `INSTALLED` packages. From then on, write no compiled module."""
    with suppress(Exception):  # a mistake in the tests is for pytest to report
        for node in parse(tests.read_text(encoding="utf-8")).body:
            if isinstance(node, ast.ImportFrom) and node.module and node.module.partition(".")[0] in INSTALLED:
                for name in (node.module, *(f"{node.module}.{each.name}" for each in node.names)):
                    with suppress(ModuleNotFoundError):  # `from module import name` may name a module, or anything else
                        import_module(name)
    sys.dont_write_bytecode, os.environ["PYTHONDONTWRITEBYTECODE"] = True, "1"
    atexit.register(gc.freeze)  # else Python would end with a search for garbage: a tenth of a short grading


def import_from_source(folder: str) -> None:
    """Let Python import the files of this folder as they are now, whatever was compiled there earlier."""
    sys.path.append(folder)  # last, so that no file of a lesson replaces a module of Python
    sys.path_importer_cache[folder] = FileFinder(folder, (CurrentSource, [".py"]))
