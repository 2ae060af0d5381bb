"""The values from which the cases of all lessons are made, as strategies of hypothesis.

A wrong rule is usually right for the values that its author had in mind: three nodes, small numbers, short names. So
each pool mixes plain values with those at which programs go wrong. The plainest value stands first, because a failing
case shrinks towards the beginning of each pool.

Most pools are lists, from which one choice takes a value. That is several times faster than building the value from
parts, and needs none of the tables that hypothesis would compute for any text.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import product
from typing import Any, TypeVar

from hypothesis import strategies as st
from hypothesis.strategies import SearchStrategy

T = TypeVar("T")

INT_MAX, LONG_MAX = 2**31 - 1, 2**63 - 1

_ROUND = [*(10**power for power in (1, 2, 3, 4, 6, 9)), *(2**power for power in (4, 7, 8, 10, 15, 16, 24, 31, 32, 40))]
EDGES = tuple(sorted({*range(13), *(n + step for n in (*_ROUND, 2**53, 2**62) for step in (-1, 0, 1)), LONG_MAX}))
"""Where a number gets another digit or byte, and where Python stops sharing equal numbers (257) or floats lose one."""

HUGE = (1_500, 2**16, 2**31, 2**32 - 1)
"""Counters that run into the epoch, if a rule adds the two or packs them with too little room."""

LIKE_NOTHING = ("0", "None", " ", "\x00", " a", "a ")
"""Texts that a rule may take for no value, or trim."""
WORDS = (
    *("a", "b", "app", "apple", "n9", "n10", "A", "a-b", "a.b", "a_1", "50%", "%s", "{x}", "a b", "é", "节点"),
    *(text for text in LIKE_NOTHING if text != "\x00"),  # no path may contain NUL
)
DATA = (b"", b"a", b"b", b"9", b"10", b" a\n", b"\xff\xfe", "é".encode(), *(text.encode() for text in LIKE_NOTHING))
SIZES = (127, 128, 255, 256, 257, 1_024, 32_768, 65_536, 70_000)


def one_of(values: Iterable[T]) -> SearchStrategy[T]:
    """Any of these values. Put the plainest first, and give no set, whose order differs from run to run."""
    return st.sampled_from(tuple(values))


def numbers(least: int = 0, most: int = INT_MAX) -> SearchStrategy[int]:
    """Whole numbers within these limits: the edges, the limits themselves, and any between."""
    edges = {least, most, *(n for edge in EDGES for n in (edge, -edge) if least <= n <= most)}
    return one_of(sorted(edges, key=lambda n: (abs(n), n < 0))) | st.integers(least, most)


def near(number: int, spread: int = 2) -> SearchStrategy[int]:
    """This number and its neighbours. Each is a new object, so `is` cannot stand in for `==`."""
    return st.integers(-spread, spread).map(lambda step: int(str(number + step)))


def some(pool: SearchStrategy[T], least: int = 0, most: int = 5, *, unique: bool = False) -> SearchStrategy[list[T]]:
    """A list of values from a pool."""
    return st.lists(pool, min_size=least, max_size=most, unique=unique)


def steps(pool: SearchStrategy[T], about: int = 12) -> SearchStrategy[list[T]]:
    """A sequence of about so many steps, and at most twice as many. `some` would seldom make more than five."""
    parts = [some(pool, most=8)] * max(about // 4, 1)
    return st.tuples(*parts).map(lambda lists: [step for part in lists for step in part])


def each(*pools: SearchStrategy[Any]) -> SearchStrategy[tuple[Any, ...]]:
    """A tuple with one value from each of these pools."""
    return st.tuples(*pools)


def mixtures(members: Sequence[T], least: int = 1) -> list[tuple[T, ...]]:
    """Every sequence of up to three of these, the shortest first. It is for `keeps_in_each`, and no strategy.

    Three are enough to put the member that decides at the beginning, at the end, and between two others.
    """
    return [mixture for count in range(least, 4) for mixture in product(members, repeat=count)]


def names(prefix: str) -> SearchStrategy[str]:
    """``n1``, ``n2``, ``n9``, ``n10``: names whose order as text is not the order of their numbers."""
    return one_of(f"{prefix}{number}" for number in (1, 2, 3, 9, 10, 11, 20, 100))


flags = st.booleans()
counts = numbers()
"""Versions and counters: from 0 to the largest int of Java."""
ints = numbers(-INT_MAX - 1, INT_MAX)
longs = numbers(-LONG_MAX - 1, LONG_MAX)
NODES = (1, 2, 3, 4, 5, 6, 7, 10, 11)
sizes = one_of(NODES)
"""How many nodes, clients or servers there are: even numbers and 1, too."""

node_names = names("n")
client_names = names("c")
server_ids = one_of((1, 2, 3, 4, 5, 9, 10, 11, 100, 127, 128, 254, 255))

words = one_of(WORDS)
"""Names of znodes, services and keys: one that begins with another, signs that formats read, other alphabets."""
paths = (
    one_of(f"/{word}" for word in WORDS)
    | one_of(f"/{one}/{other}" for one, other in product(WORDS, repeat=2))
    | one_of(f"/{one}/{other}/{one}" for one, other in product(WORDS, repeat=2))
)
"""Valid paths of znodes, without the root. A part may stand twice in one."""

small_data = one_of(DATA)
data = small_data | one_of((*DATA, *(b"x" * size for size in SIZES)))
"""Bytes: empty, not text, and of sizes that need a second or a third byte."""
values = one_of(("a", "b", "c", "", "0", "9", "10", "None", "a b"))
"""What clients propose or write, as text. Some are false, and some look like nothing."""

epochs = one_of((0, 1, 2, 3, 9, 10, 255, 256, 257, INT_MAX))
counters = one_of((0, 1, 2, 3, 9, 10, 255, 256, 257, INT_MAX, *HUGE))
zxid_parts = st.tuples(epochs, counters)
"""The epoch and the counter of a zxid. A later epoch often has the smaller counter."""
zxids = zxid_parts.map(lambda parts: parts[0] << 32 | parts[1])
epochs_and_zxids = st.tuples(epochs, zxid_parts).map(lambda pair: (max(pair[0], pair[1][0]), pair[1]))
"""A server's epoch, and the parts of its last zxid. The epoch is often later than that of the zxid, never earlier."""

ticks = one_of((1_000, 2_000, 3_000, 500, 1, 2, 3, 7, 250, 1_024))
timeouts = one_of((6_000, 4_000, 3_000, 1_000, 10_000, 30_000, 40_000, 100, 4_001, 120_000)) | st.integers(100, 200_000)
times = one_of(range(0, 12_001, 500)) | numbers(0, 2**42)
"""Ticks, timeouts and times in milliseconds. The clock of a real server is at about 2**41."""
