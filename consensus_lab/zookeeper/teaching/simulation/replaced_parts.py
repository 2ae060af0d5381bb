"""Puts the classes that a cast names as its `part` into the simulated server or client: see `zookeeper.own_parts`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from consensus_lab.zookeeper.own_parts import OwnParts, server_parts

__all__ = ["classes_in", "replace_parts", "server_parts"]


def classes_in(given: type) -> tuple[type, ...]:
    """The student's classes that a cast's `part` stands for. That is one class, unless it lists several in PARTS."""
    return tuple(getattr(given, "PARTS", (given,)))


def replace_parts(parts: Iterable[Any], given: type | None) -> None:
    """Change the class of each part that a student's class inherits from, so that the student's methods run in it.

    For example, a subclass of `WatchManager` becomes the class of both watch tables. None changes nothing.
    """
    if given is not None:
        OwnParts(classes_in(given)).put_into(parts)
