"""An immutable sequence that grows cheaply: each longer one shares its items with the shorter ones.

To append to the longest sequence extends the shared list. To append to a shorter one, as in a branch, copies it.
"""

from collections.abc import Iterable, Iterator, Sequence
from itertools import islice
from typing import overload


class Growing[T](Sequence[T]):
    """An immutable sequence. `plus` returns a longer one."""

    __slots__ = ("_items", "_length")

    def __init__(self, items: Iterable[T] = ()) -> None:
        self._items = list(items)
        self._length = len(self._items)

    def plus(self, *new_items: T) -> Growing[T]:
        """The same sequence with `new_items` at its end."""
        if not new_items:
            return self
        items = self._items
        if len(items) != self._length:  # a longer sequence already uses the rest of the shared list
            items = items[: self._length]
        items.extend(new_items)
        longer: Growing[T] = Growing.__new__(Growing)  # `__init__` would copy the list
        longer._items = items
        longer._length = len(items)
        return longer

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[T]: ...
    def __getitem__(self, index: int | slice) -> T | Sequence[T]:
        if isinstance(index, slice):
            return self._items[: self._length][index]
        # The shared list may be longer than this sequence, so a range checks the index and resolves a negative one.
        position = range(self._length)[index]
        return self._items[position]

    def __iter__(self) -> Iterator[T]:
        return islice(self._items, self._length)

    def __len__(self) -> int:
        return self._length

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Growing) and self._length == other._length and list(self) == list(other)

    def __hash__(self) -> int:
        return hash(tuple(self))

    def __repr__(self) -> str:
        return f"Growing({list(self)!r})"
