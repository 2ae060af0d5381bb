"""Counts the memory that code asks for. Unlike time, it is the same on a busy machine."""

import tracemalloc
from collections.abc import Callable, Iterable


def allocated(steps: Iterable[Callable[[], object]]) -> int:
    """Run the steps, and add up the most bytes that each has held beyond what was there before it."""
    total = 0
    tracemalloc.start()
    try:
        for step in steps:
            tracemalloc.reset_peak()
            before, _ = tracemalloc.get_traced_memory()
            step()
            total += tracemalloc.get_traced_memory()[1] - before
    finally:
        tracemalloc.stop()
    return total


def peak(work: Callable[[], object]) -> int:
    """The most bytes that this work has held at a time."""
    return allocated([work])
