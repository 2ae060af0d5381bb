"""Precompiled structs for records that contain one piece of variable length: one call is faster than five.

A struct has a fixed size, so there is one for each length, created at its first use. They are only an optimization of
the general codec (`jute`); tests compare the two.
"""

from __future__ import annotations

import struct
from collections.abc import Callable
from operator import attrgetter
from typing import Any

Layout = Callable[..., Any]
"""Packs or unpacks one record."""

KEPT = 4096
"""The number of structs that are kept for each kind of record. After that the cache is cleared."""


class Layouts(dict[int, Layout]):
    """The structs of one kind of record, by the length of the variable piece, which is {} in the format."""

    def __init__(self, format: str, way: str = "pack") -> None:
        super().__init__()
        self._format = format
        self._way = attrgetter(way)

    def __missing__(self, length: int) -> Layout:
        """Create a struct. Raises struct.error for a negative length."""
        layout: Layout = self._way(struct.Struct(self._format.format(length)))
        if len(self) >= KEPT:
            self.clear()
        self[length] = layout
        return layout
