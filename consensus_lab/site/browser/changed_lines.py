"""Which lines of a rule the reader has changed, and whether they have run.

A search that never reaches a changed line says nothing about the change. So a call that notes the line is put before
each changed statement. Unlike a tracer it slows nothing else down, and it works in every version of Python.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from difflib import SequenceMatcher

PROBE = "_note_line"
"""The name by which the reader's code finds `what_ran.RAN.add`."""
Line = tuple[str, int]
"""The name of a rule, and a line of the reader's text."""


def probe_changes(rule: str, original: str, edited: list[ast.stmt]) -> set[Line]:
    """Put probes into these functions, and return their lines.

    The first statement always gets one. A deleted statement cannot run, so those on both sides of it stand in.
    """
    old, new = list(_statements(ast.parse(original).body)), list(_statements(edited))
    matcher = SequenceMatcher(None, [each[0] for each in old], [each[0] for each in new], autojunk=False)
    places = {0}
    for change, _, _, first, end in matcher.get_opcodes():
        places.update({"equal": (), "delete": (first - 1, first)}.get(change, range(first, end)))
    changed = [each for place, each in enumerate(new) if place in places]
    for _, statement, block in changed:
        probe = ast.parse(f"{PROBE}({(rule, statement.lineno)!r})").body[0]
        for node in ast.walk(probe):
            ast.copy_location(node, statement)
        block.insert(block.index(statement), probe)
    return {(rule, statement.lineno) for _, statement, _ in changed}


def _statements(block: list[ast.stmt], path: str = "") -> Iterator[tuple[str, ast.stmt, list[ast.stmt]]]:
    """Each statement inside these functions: its nesting and first line as text, itself, and the block around it."""
    for statement in block:
        if path and isinstance(statement, ast.stmt):  # an `except` or a `case` is none, but has a block
            is_prose = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)  # in any language
            yield path + ("" if is_prose else ast.unparse(statement).partition("\n")[0]), statement, block
        for name in ("body", "handlers", "cases", "orelse", "finalbody"):
            yield from _statements(getattr(statement, name, []), f"{path}{name} ")
