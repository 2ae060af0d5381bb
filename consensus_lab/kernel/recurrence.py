"""Recurrence: numbers that a protocol only compares and counts up, such as ballots.

If every ballot of one state is higher than that of another state by the same amount, both states have the same future.
So a run in which ballots grow forever can return to the same situation. A protocol says which numbers are of this
kind, and `check.liveness` uses that to find runs that never end.
"""

from collections.abc import Callable
from dataclasses import dataclass, fields, is_dataclass, replace
from typing import Any

from consensus_lab.kernel.state.copying import Copies, rebuild
from consensus_lab.kernel.state.layout import ATOMS, is_immutable, layout_of
from consensus_lab.kernel.state.sharing import shared_objects


@dataclass(frozen=True)
class Recurrence:
    """The parts of a state that make no difference to its future.

    `counted` lists NamedTuples whose first field is only ever compared and incremented. The number 0 is the lowest, and
    always stays 0. `pacing` lists the process fields that affect only how long a timer waits.
    """

    counted: tuple[type, ...] = ()
    pacing: frozenset[str] = frozenset()

    def __bool__(self) -> bool:
        return bool(self.counted or self.pacing)

    def __str__(self) -> str:
        # A verdict uses this text to say what may differ between states that count as the same.
        counted = [f"{kind.__name__}s that are all as much higher" for kind in self.counted]
        return " and ".join([*counted, *sorted(self.pacing)])

    def numbers(self, value: Any) -> list[int]:
        """All counted numbers in this value, except 0."""
        # A counter is a tuple such as Ballot(3, "p1"), whose first part is its number.
        return [counter[0] for counter in parts_in(value, self.counted) if counter[0]]

    def raised(self, value: Any, by: int) -> Any:
        """The same value with every counted number increased by this amount."""
        if not by:
            return value

        def raise_number(counter: Any) -> Any:
            """Add `by` to the first part of a tuple: with 2, Ballot(3, "p1") becomes Ballot(5, "p1")."""
            number = counter[0]
            if not number:  # 0 stands for "none yet", which is lower than any number in both states
                return counter
            return type(counter)(number + by, *counter[1:])

        return rewritten(value, self.counted, raise_number)


def rewritten(value: Any, kinds: tuple[type, ...], rewrite: Callable[[Any], Any]) -> Any:
    """Return the same value with `rewrite` applied to every part, at any depth, that is of one of these classes."""

    def rewrite_part(part: Any, copies: Copies) -> Any:
        if isinstance(part, kinds):
            return rewrite(part)
        part_type = type(part)
        layout = layout_of(part_type)
        if part_type in ATOMS or id(part) in shared_objects or (callable(part) and is_immutable(part)):
            return part
        if id(part) in copies:
            return copies[id(part)]
        if part_type is tuple or part_type is frozenset:
            return part_type([rewrite_part(item, copies) for item in part])
        if layout.is_ours and is_dataclass(part_type) and layout.fixed_parts:
            # Our records may have attributes that are derived from their fields, so these must be computed again.
            names = [field.name for field in fields(part) if field.init]
            return replace(part, **{name: rewrite_part(getattr(part, name), copies) for name in names})
        return rebuild(part, copies, rewrite_part)

    return rewrite_part(value, {})


def parts_in(value: Any, kinds: tuple[type, ...]) -> list[Any]:
    """Return every part of the value, at any depth, that is of one of these classes."""
    parts: list[Any] = []

    def collect(part: Any) -> Any:
        parts.append(part)
        return part

    rewritten(value, kinds, collect)  # only its walk through the value is needed
    return parts
