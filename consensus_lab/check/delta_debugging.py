"""Delta debugging (Zeller and Hildebrandt, 2002): leave out chunks of a list for as long as the rest still fails.

Long chunks are tried first, because each success makes all later attempts cheaper. The caller holds the list, and
decides what it means to leave something out. `fuzz.shortening` uses this for the steps of a failing run, and
`linearizability.minimise` for the operations of a history.
"""

from collections.abc import Callable, Iterator, Sequence


def halving(length: Callable[[], int]) -> Iterator[int]:
    """Yield the chunk sizes to try before single items: half of the list, a quarter, and so on.

    `length` returns the present length of the list, which shrinks between two sizes.
    """
    size = length()
    while True:
        size = min(size, length()) // 2
        if size <= 1:
            return
        yield size


def try_without_each[T](
    items: Sequence[T], leave_out: Callable[[Sequence[T]], bool], size: int = 1, *, from_the_end: bool = False
) -> bool:
    """Call `leave_out` with each chunk of `size` items. Return whether any call succeeded.

    `leave_out` tries to remove the chunk from the caller's list, and returns True if the rest still fails.
    """
    # Going from the end, the last start may be negative. That chunk is the shorter rest at the front.
    starts = range(len(items) - size, -size, -size) if from_the_end else range(0, len(items), size)
    has_left_out = False
    for start in starts:
        chunk = items[max(start, 0) : start + size]
        if leave_out(chunk):
            has_left_out = True
    return has_left_out
