"""Spreads work on numpy arrays over several cores.

numpy lets other threads run while it works on an array, so threads are enough for this, and they share all tables of
the search. It pays only for long arrays: between two calls of numpy a thread must wait for its turn in the interpreter.
The results come in the order of the work, so they do not depend on the number of threads.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import pairwise
from typing import TypeVar

Item = TypeVar("Item")
Result = TypeVar("Result")

SHORTEST = 16_000
"""Elements that make it worth waking another thread."""


class Threads:
    """The calling thread, and up to `count` - 1 others, which start when they are first needed."""

    def __init__(self, count: int = 1) -> None:
        self.count = count
        self._pool = ThreadPoolExecutor(max(count - 1, 1), thread_name_prefix="search")

    def map(self, work: Callable[[Item], Result], items: Sequence[Item], elements: int) -> list[Result]:
        """The result of `work` for each item. `elements`: how long their arrays are in all."""
        results: dict[int, Result] = {}
        waiting = enumerate(items)  # each thread takes the next one when it is free

        def take_turns() -> None:
            for place, item in waiting:
                results[place] = work(item)

        others = [self._pool.submit(take_turns) for _ in range(min(self._worth(elements), len(items)) - 1)]
        take_turns()
        for other in others:
            other.result()
        return [results[place] for place in range(len(items))]

    def in_slices(self, work: Callable[[slice], Result], rows: int, columns: int = 1) -> list[Result]:
        """The result of `work` for consecutive slices of a table of this size; at least one."""
        count = self._worth(rows * columns)
        ends = [rows * number // count for number in range(count + 1)]
        return self.map(work, [slice(start, end) for start, end in pairwise(ends)], rows * columns)

    def _worth(self, elements: int) -> int:
        return max(1, min(self.count, elements // SHORTEST))

    def close(self) -> None:
        """End the other threads."""
        self._pool.shutdown()
