"""Parses Python in one thread at a time.

`lesson check` grades in several threads. CPython 3.11 has one counter for the depth of all syntax trees that are being
built. If the garbage collector lets another thread run and parse meanwhile, `ast.parse` raises SystemError.
"""

from __future__ import annotations

import ast
import threading

_ONE_AT_A_TIME = threading.RLock()


def parse(source: str | bytes) -> ast.Module:
    """The syntax tree of a file."""
    with _ONE_AT_A_TIME:
        return ast.parse(source)


def parse_expression(source: str) -> ast.expr:
    """The syntax tree of one expression."""
    with _ONE_AT_A_TIME:
        return ast.parse(source, mode="eval").body
