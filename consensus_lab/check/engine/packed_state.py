"""A global state as one integer with a field for each part. `StateLayout` hands out the fields.

A step adds a constant to the integer, so no tuple is built, and equal states are equal integers. New fields are added
at the upper end as they are needed. A state that was found earlier has 0 in all later fields.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple, TypeVar

Value = TypeVar("Value")

RESTING = 1
"""Bit 0 belongs to no field. What a claim sees of a state has it set if nothing is in flight (see `state_view`)."""


class Field(NamedTuple):
    """Some bits of a state."""

    offset: int
    width: int

    @property
    def unit(self) -> int:
        """The number that increases this field by 1 when it is added to a state."""
        return 1 << self.offset

    @property
    def mask(self) -> int:
        return ((1 << self.width) - 1) << self.offset

    def read(self, state: int) -> int:
        """The number in this field of a state."""
        return (state >> self.offset) & ((1 << self.width) - 1)


class CachedByPart(dict[int, Value]):
    """A value for each part of a state, worked out when the part is first met."""

    __slots__ = ("_find",)

    def __init__(self, find: Callable[[int], Value]) -> None:
        self._find = find

    def __missing__(self, part: int) -> Value:
        found = self[part] = self._find(part)
        return found
