"""The plain values of `pools`, for the requirements that only `pick`. Importing them does not load hypothesis."""

from collections.abc import Sequence
from itertools import product

# The largest int and long of Java, in which ZooKeeper stores its numbers.
INT_MAX = 2**31 - 1
LONG_MAX = 2**63 - 1

HUGE = (1_500, 2**16, 2**31, 2**32 - 1)
"""Large counters for a zxid, which is an (epoch, counter) pair. They break a rule that packs it into too few bits."""

LIKE_NOTHING = ("0", "None", " ", "\x00", " a", "a ")
"""Texts that a rule may mistake for a missing value, or may trim."""

NODES = (1, 2, 3, 4, 5, 6, 7, 10, 11)
"""Numbers of nodes, clients or servers."""


def mixtures[T](members: Sequence[T], least: int = 1) -> list[tuple[T, ...]]:
    """Every sequence of up to three of these, the shortest first.

    The result is a plain list and no pool: `keeps_in_each` tries all of it. A length of three is enough to put the one
    member that matters at the beginning, at the end, and between two others.
    """
    sequences: list[tuple[T, ...]] = []
    for length in range(least, 4):
        sequences += product(members, repeat=length)
    return sequences
