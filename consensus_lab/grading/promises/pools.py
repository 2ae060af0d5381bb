"""The values from which the cases of all lessons are generated. A *pool* is our word for a strategy of hypothesis.

A wrong rule is usually right for the values that its author had in mind: three nodes, small numbers, short names. So
each pool mixes ordinary values with those at which programs go wrong. The simplest value comes first, because a failing
case shrinks towards the beginning of each pool.

Most pools are lists, from which one choice takes a value. That is several times faster than building the value from
parts, and needs none of the tables that hypothesis would compute for any text.
"""

from collections.abc import Iterable
from itertools import product
from typing import Any

from hypothesis import strategies as st
from hypothesis.strategies import SearchStrategy

from consensus_lab.grading.promises.samples import HUGE as HUGE
from consensus_lab.grading.promises.samples import INT_MAX as INT_MAX
from consensus_lab.grading.promises.samples import LIKE_NOTHING as LIKE_NOTHING
from consensus_lab.grading.promises.samples import LONG_MAX as LONG_MAX
from consensus_lab.grading.promises.samples import NODES as NODES
from consensus_lab.grading.promises.samples import mixtures as mixtures


def _edge_numbers() -> tuple[int, ...]:
    """Return the small numbers, and the neighbors of those at which a number needs another digit or byte.

    Two more edges are Python's own: above 256, equal numbers need not be the same object, and above 2**53, a float
    cannot hold every whole number.
    """
    powers_of_ten = [10**exponent for exponent in (1, 2, 3, 4, 6, 9)]
    powers_of_two = [2**exponent for exponent in (4, 7, 8, 10, 15, 16, 24, 31, 32, 40, 53, 62)]
    edges = set(range(13))
    for power in powers_of_ten + powers_of_two:
        edges.update((power - 1, power, power + 1))
    edges.add(LONG_MAX)
    return tuple(sorted(edges))


EDGES = _edge_numbers()

_NAMES = ("a", "b", "app", "apple", "n9", "n10", "A", "a-b", "a.b", "a_1", "50%", "%s", "{x}", "a b", "é", "节点")
WORDS = _NAMES + tuple(text for text in LIKE_NOTHING if text != "\x00")
"""Texts that are valid in the path of a znode, which must not contain NUL."""

_BYTES = (b"", b"a", b"b", b"9", b"10", b" a\n", b"\xff\xfe", "é".encode())
DATA = _BYTES + tuple(text.encode() for text in LIKE_NOTHING)
"""Short contents for a znode."""

SIZES = (127, 128, 255, 256, 257, 1_024, 32_768, 65_536, 70_000)
"""Lengths of data around those at which the length itself needs another byte."""


# -- building pools ----------------------------------------------------------------------------------------------------


def one_of[T](values: Iterable[T]) -> SearchStrategy[T]:
    """Any of these values. Put the simplest first, and give no set, whose order differs from run to run."""
    return st.sampled_from(tuple(values))


def numbers(least: int = 0, most: int = INT_MAX) -> SearchStrategy[int]:
    """Whole numbers within these limits: the edges, the limits themselves, and any between."""
    edges = {least, most}
    for edge in EDGES:
        edges.update(number for number in (edge, -edge) if least <= number <= most)
    simplest_first = sorted(edges, key=lambda number: (abs(number), number < 0))  # 0, 1, -1, 2, -2, ...
    return one_of(simplest_first) | st.integers(least, most)


def near(number: int, spread: int = 2) -> SearchStrategy[int]:
    """This number and its neighbors, up to `spread` away."""
    # The detour through `str` makes a new int object. So a rule that compares large numbers with `is` fails.
    return st.integers(-spread, spread).map(lambda offset: int(str(number + offset)))


def some[T](pool: SearchStrategy[T], least: int = 0, most: int = 5, *, unique: bool = False) -> SearchStrategy[list[T]]:
    """A list of values from a pool."""
    return st.lists(pool, min_size=least, max_size=most, unique=unique)


def steps[T](pool: SearchStrategy[T], about: int = 12) -> SearchStrategy[list[T]]:
    """A sequence of about so many steps, and at most twice as many. `some` would seldom make more than five."""
    # Join several short lists, which have about four steps each.
    chunk_count = max(about // 4, 1)
    chunk_pools = [some(pool, most=8)] * chunk_count
    return st.tuples(*chunk_pools).map(lambda chunks: [step for chunk in chunks for step in chunk])


def each(*pools: SearchStrategy[Any]) -> SearchStrategy[tuple[Any, ...]]:
    """A tuple with one value from each of these pools."""
    return st.tuples(*pools)


def names(prefix: str) -> SearchStrategy[str]:
    """``n1``, ``n2``, ``n9``, ``n10``: names whose order as text is not the order of their numbers."""
    return one_of(f"{prefix}{number}" for number in (1, 2, 3, 9, 10, 11, 20, 100))


# -- ready-made pools --------------------------------------------------------------------------------------------------
# A pool is a strategy of hypothesis. `a | b` draws from either pool.

flags = st.booleans()
counts = numbers()
"""Versions and counters: from 0 to the largest int of Java."""
ints = numbers(-INT_MAX - 1, INT_MAX)
longs = numbers(-LONG_MAX - 1, LONG_MAX)

sizes = one_of(NODES)
"""Numbers of nodes, clients or servers. They include 1 and even numbers, at which majorities are often miscounted."""

node_names = names("n")
client_names = names("c")
server_ids = one_of((1, 2, 3, 4, 5, 9, 10, 11, 100, 127, 128, 254, 255))

words = one_of(WORDS)
"""Names of znodes, services and keys. Some begin with another name, contain format characters, or are not ASCII."""
paths = (
    one_of(f"/{word}" for word in WORDS)
    | one_of(f"/{first}/{second}" for first, second in product(WORDS, repeat=2))
    | one_of(f"/{first}/{second}/{first}" for first, second in product(WORDS, repeat=2))
)
"""Valid paths of znodes, except the root. The same name may occur twice in a path."""

small_data = one_of(DATA)
_LARGE_DATA = tuple(b"x" * size for size in SIZES)
data = small_data | one_of(DATA + _LARGE_DATA)
"""Bytes. Some are empty, some are not valid text, and some are so long that their length needs two or three bytes."""
values = one_of(("a", "b", "c", "", "0", "9", "10", "None", "a b"))
"""The texts that clients propose or write. One is false in a condition, and some look like a missing value."""

epochs = one_of((0, 1, 2, 3, 9, 10, 255, 256, 257, INT_MAX))
counters = one_of((0, 1, 2, 3, 9, 10, 255, 256, 257, INT_MAX, *HUGE))
zxid_parts = st.tuples(epochs, counters)
"""The epoch and the counter of a zxid. A later epoch often has the smaller counter."""


def _packed_zxid(parts: tuple[int, int]) -> int:
    epoch, counter = parts
    return epoch << 32 | counter


def _with_epoch_of_zxid_or_later(drawn: tuple[int, tuple[int, int]]) -> tuple[int, tuple[int, int]]:
    """Raise a drawn server's epoch to that of its last zxid, because a real server's epoch is never lower."""
    server_epoch, (zxid_epoch, counter) = drawn
    return max(server_epoch, zxid_epoch), (zxid_epoch, counter)


zxids = zxid_parts.map(_packed_zxid)
"""Zxids as numbers, with the epoch in the upper 32 bits."""
epochs_and_zxids = st.tuples(epochs, zxid_parts).map(_with_epoch_of_zxid_or_later)
"""A server's epoch, and the parts of its last zxid. The epoch is often later than that of the zxid, never earlier."""

# Ticks, timeouts and times are in milliseconds. The clock of a real server is at about 2**41.
ticks = one_of((1_000, 2_000, 3_000, 500, 1, 2, 3, 7, 250, 1_024))
timeouts = one_of((6_000, 4_000, 3_000, 1_000, 10_000, 30_000, 40_000, 100, 4_001, 120_000)) | st.integers(100, 200_000)
times = one_of(range(0, 12_001, 500)) | numbers(0, 2**42)
