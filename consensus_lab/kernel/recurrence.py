"""Recurrence: numbers that a protocol only compares and counts up, such as ballots.

If every ballot of one state is higher than that of another state by the same amount, both states have the same future.
So a run in which ballots grow for ever can return to the same situation. A protocol says which numbers are of this
kind, and `check.liveness` uses that to find runs that never end.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, fields, is_dataclass, replace
from typing import Any


@dataclass(frozen=True)
class Recurrence:
    """The parts of a state that make no difference to its future.

    `counted` are NamedTuples whose first part is only compared and counted up. The number 0 is the lowest and stays 0.
    `pacing` are fields of processes that only say how long a timer waits.
    """

    counted: tuple[type, ...] = ()
    pacing: frozenset[str] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.counted or self.pacing)

    def __str__(self) -> str:
        counted = [f"{kind.__name__}s that are all as much higher" for kind in self.counted]
        return " and ".join([*counted, *sorted(self.pacing)])

    def numbers(self, value: Any) -> list[int]:
        """All counted numbers in this value, except 0."""
        return [counted[0] for counted in parts_in(value, self.counted) if counted[0]]

    def raised(self, value: Any, by: int) -> Any:
        """The same value with all counted numbers higher by this amount."""
        return rewritten(value, self.counted, lambda n: type(n)(n[0] + by, *n[1:]) if n[0] else n) if by else value


def rewritten(value: Any, kinds: tuple[type, ...], rewrite: Callable[[Any], Any]) -> Any:
    """The same value with `rewrite` applied to every part that is of one of these classes."""

    def inside(part: Any) -> Any:
        return rewritten(part, kinds, rewrite)

    if isinstance(value, kinds):
        return rewrite(value)
    if isinstance(value, dict):
        return {inside(key): inside(item) for key, item in value.items()}
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return type(value)(*map(inside, value))
    if isinstance(value, list | tuple | set | frozenset):
        return type(value)(map(inside, value))
    if is_dataclass(value) and not isinstance(value, type):
        return replace(value, **{part.name: inside(getattr(value, part.name)) for part in fields(value) if part.init})
    return value


def parts_in(value: Any, kinds: tuple[type, ...]) -> list[Any]:
    """Every part of the value that is of one of these classes."""
    found: list[Any] = []

    def note(part: Any) -> Any:
        found.append(part)
        return part

    rewritten(value, kinds, note)
    return found
