"""Arranges the parts of a server for the picture on the site. The page itself finds out whose each rule is."""

from typing import Any

from consensus_lab.language.sentences import translated
from consensus_lab.zookeeper.teaching.own_server.parts import LOCK, PARTS, REPEATED, ServerPart, ServerRule

PLACES = {
    "sessions": (1, 1, ""),
    "request-path": (1, 2, "up left"),
    "watches": (1, 3, "left"),
    "election": (2, 1, ""),
    "broadcast": (2, 2, "up left"),
    "tree": (2, 3, "up left"),
    "disk": (3, 2, "up"),
}
"""The row and the column of each part, and the neighbors to which a line joins it. The clients are above row 1."""


def boxes() -> list[dict[str, Any]]:
    """Return the parts in the format of `player/step/system.js`, in the current language."""
    return [box_of(part, *PLACES[part.name]) for part in PARTS]


def boxes_with_lock() -> list[dict[str, Any]]:
    """The same, below the lock, which stands where the clients are."""
    lock = box_of(LOCK, 1, PLACES["request-path"][1], "")
    return [lock, *(box | {"row": box["row"] + 1} for box in boxes())]


def box_of(part: ServerPart, row: int, column: int, lines: str) -> dict[str, Any]:
    words = {"title": translated(part.title), "job": translated(part.job)}
    rules = [{"name": rule.name, "sources": _sources_of(rule)} for rule in part.rules]
    return {**words, "row": row, "column": column, "lines": lines, "rules": rules}


def _sources_of(rule: ServerRule) -> list[dict[str, str]]:
    """Return the exercises that ask for a rule. A server runs the first one that the learner has written."""
    askers = [rule, *(other for other in REPEATED if other.name == rule.name)]
    return [{"lesson": asker.lesson, "exercise": asker.exercise} for asker in askers]
