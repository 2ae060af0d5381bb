"""States as rows of small numbers: one number for what each node sees of the state, and one for the order of decisions.

The nodes' views overlap, and together they are the whole state. So each state has exactly one row. What a move adds to
a view has a number, too, and the sum of a view and an addition is worked out once.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from operator import or_
from typing import Any, Generic, TypeVar

import numpy as np
from numpy.typing import NDArray

from consensus_lab.check.engine.hash_tables import UNKNOWN, KeyMap, Numbers, Rows, paired
from consensus_lab.check.engine.state_space import Space

Part = TypeVar("Part", bound=Hashable)
Thing = TypeVar("Thing")
NOTHING = 0
"""The number of an addition that changes nothing."""


class GrowingArray:
    """A numpy array that grows at its end."""

    def __init__(self, kind: type[np.generic] = np.int32) -> None:
        self.length = 0
        self._room: NDArray[Any] = np.zeros(256, kind)

    def extend(self, values: Sequence[int] | NDArray[Any]) -> None:
        """Append these values."""
        end = self.length + len(values)
        if end > len(self._room):
            self._room = np.concatenate([self._room, np.zeros(max(end, len(self._room)), self._room.dtype)])
        self._room[self.length : end] = values
        self.length = end

    @property
    def array(self) -> NDArray[Any]:
        """The whole array. Write to it only before the next `extend`, which may move it."""
        return self._room[: self.length]


class PartValues(Generic[Thing]):
    """A value for each part, worked out when the part is first met."""

    def __init__(self, parts: list[Thing], find: Callable[[Thing], int], kind: type[np.generic] = np.int32) -> None:
        self._parts = parts
        self._find = find
        self._found = GrowingArray(kind)

    def all(self) -> NDArray[Any]:
        """The values of all parts so far."""
        self._found.extend([self._find(part) for part in self._parts[self._found.length :]])
        return self._found.array

    def of(self, numbers: Numbers | Rows) -> NDArray[Any]:
        """The values of these parts."""
        return self.all().take(numbers)


class Column(Generic[Part]):
    """One part of every state.

    The parts are numbered in the order in which they are met, and so are the additions to them.
    """

    def __init__(self, plus: Callable[[Part, Any], Part]) -> None:
        self.parts: list[Part] = []
        self._numbers: dict[Part, int] = {}
        self._plus = plus
        self._additions: list[Any] = [None]
        self._addition_numbers: dict[Any, int] = {}
        self._sums = KeyMap()

    def number(self, part: Part) -> int:
        """The number of this part."""
        number = self._numbers.setdefault(part, len(self.parts))
        if number == len(self.parts):
            self.parts.append(part)
        return number

    def addition(self, added: Any) -> int:
        """The number of an addition; NOTHING if it changes nothing."""
        if not added:
            return NOTHING
        number = self._addition_numbers.setdefault(added, len(self._additions))
        if number == len(self._additions):
            self._additions.append(added)
        return number

    def after(self, numbers: Numbers, additions: Numbers) -> Numbers:
        """The parts after these additions; UNKNOWN where a sum is new. Changes the array itself, and not the column."""
        changed = np.flatnonzero(additions != NOTHING)
        numbers[changed] = self._sums.get(paired(numbers.take(changed), additions.take(changed)))
        return numbers

    def sums(self, numbers: Numbers, additions: Numbers) -> Numbers:
        """The numbers of the sums of these parts and additions."""
        keys = paired(numbers, additions)
        sums = self._sums.get(keys)
        missing = np.flatnonzero(sums == UNKNOWN)
        if len(missing):
            new, first, back = np.unique(keys[missing], return_index=True, return_inverse=True)
            pairs = zip(numbers[missing[first]].tolist(), additions[missing[first]].tolist(), strict=True)
            found = [self.number(self._plus(self.parts[part], self._additions[added])) for part, added in pairs]
            self._sums.set(new, np.array(found, np.int32))
            sums[missing] = np.array(found, np.int32)[back]
        return sums


class Columns:
    """The columns of a space: one for each node and, if it is kept, one for the order of decisions."""

    def __init__(self, space: Space) -> None:
        self.space = space
        self.nodes: list[Column[int]] = [Column(int.__add__) for _ in space.masks]
        self.all: list[Column[int]] = list(self.nodes)
        if space.decision_order:
            self.all.append(Column(space.decision_order.after))
        self._crowded = [PartValues(column.parts, self._is_crowded, np.bool_) for column in self.nodes]

    def row(self, state: int) -> list[int]:
        """A state as a row of numbers."""
        row = [column.number(state & mask) for column, mask in zip(self.nodes, self.space.masks, strict=True)]
        history = self.space.decision_order
        return [*row, self.all[-1].number(history.field.read(state))] if history else row

    def states(self, columns: Sequence[Numbers], rows: Rows, instead: Sequence[list[int]] = ()) -> list[int]:
        """The states of these rows. `instead`: for each node, what to put together in place of its parts."""
        states = [0] * len(rows)
        for parts, numbers in zip(instead or [column.parts for column in self.nodes], columns, strict=False):
            states = list(map(or_, states, map(parts.__getitem__, numbers[rows].tolist())))
        if self.space.decision_order:
            histories, unit = self.all[-1].parts, self.space.decision_order.field.unit
            states = [state + histories[n] * unit for state, n in zip(states, columns[-1][rows].tolist(), strict=True)]
        return states

    def crowded(self, node: int, numbers: Numbers) -> NDArray[np.bool_]:
        """For each of these parts of a node, whether it has too many equal messages in flight."""
        return self._crowded[node].of(numbers)

    def _is_crowded(self, part: int) -> int:
        flight = self.space.network
        return bool((part + flight.bias) & flight.guard)
