"""Random numbers that depend only on the seed and on what they are for.

A world therefore needs no generator: to step back and forward again, or into a branch, draws the same numbers. The
mixing function is SplitMix64 (Steele, Lea and Flood, 2014), which gives the same integers on every machine.

For speed, some functions compute many numbers at once. They put each number into a *lane* of 128 bits of one long
integer, so that a single multiplication or shift works on all of them. With lanes of three decimal digits, the
numbers 1, 2 and 3 would be 3_002_001, and multiplying that by 7 would give 21_014_007.
"""

import math
import struct
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain
from typing import NamedTuple, Protocol

MASK = (1 << 64) - 1
"""Keeps the lowest 64 bits of a number."""

# The constants of SplitMix64.
GOLDEN = 0x9E3779B97F4A7C15
FIRST_MULTIPLIER = 0xBF58476D1CE4E5B9
SECOND_MULTIPLIER = 0x94D049BB133111EB

SPARE_BITS = 11
"""A float holds 53 of the 64 random bits, so this many are dropped."""
RESOLUTION = 2.0**-53
"""The distance between two numbers in [0, 1) that can be drawn."""
LANE = 128
"""The bits of one lane. They are enough for the product of two numbers of 64 bits."""
BLOCK = 16
"""How many numbers `Units` draws at once."""


def unit(seed: int, purpose: str, number: int) -> float:
    """A number in [0, 1), always the same for the same arguments: ``unit(seed, "latency", serial)``."""
    bits = _mix(_key(seed, purpose) ^ number)
    return (bits >> SPARE_BITS) * RESOLUTION


class Units(dict[int, float]):
    """``Units(seed, purpose)[n]`` equals ``unit(seed, purpose, n)``, but is faster for consecutive numbers."""

    def __init__(self, seed: int, purpose: str) -> None:
        self._key = _key(seed, purpose)

    def __missing__(self, number: int) -> float:
        """Compute the numbers of the whole block that contains `number`, store them, and return the one that is asked
        for.

        For speed, we compute them all at once, each in its own *lane*: a field of 128 bits within one long integer.
        """
        lanes = _lanes(BLOCK)
        first = number - number % BLOCK
        # Lane i gets `key ^ (first + i)`. The low bits of `first` are 0, so `first + i` is the same as `first ^ i`.
        # Multiplying by `lanes.ones` copies a number into every lane, and `lanes.indexes` has i in lane i.
        inputs = ((self._key ^ first) * lanes.ones) ^ lanes.indexes
        mixed = (_mix_lanes(inputs, lanes) >> SPARE_BITS) & lanes.mask
        drawn = lanes.reader.unpack(mixed.to_bytes(lanes.reader.size, "little"))  # a tuple with each lane's number
        self.update(enumerate([bits * RESOLUTION for bits in drawn], start=first))
        return self[number]


@lru_cache(maxsize=4096)
def _key(seed: int, purpose: str) -> int:
    """64 bits that stand for a seed and a purpose together."""
    return _mix(_mix(seed) ^ _hash(purpose))


@lru_cache(maxsize=4096)
def _hash(word: str) -> int:
    """The FNV-1a hash of a word. Python's own `hash` of a text differs from process to process."""
    value = 0xCBF29CE484222325
    for byte in word.encode():
        value = ((value ^ byte) * 0x100000001B3) & MASK
    return value


def _mix(value: int) -> int:
    """Scramble 64 bits with SplitMix64, so that similar inputs give unrelated outputs."""
    value = (value + GOLDEN) & MASK
    value = ((value ^ (value >> 30)) * FIRST_MULTIPLIER) & MASK
    value = ((value ^ (value >> 27)) * SECOND_MULTIPLIER) & MASK
    return value ^ (value >> 31)


def _mix_lanes(values: int, lanes: Lanes) -> int:
    """Apply `_mix` to many numbers at once. `values` holds each of them in its own lane, a field of 128 bits.

    A shift or a product spills bits beyond a number's 64, so we mask after each operation.
    """
    mask = lanes.mask
    values = (values + lanes.golden) & mask
    values = (values ^ (values >> 30)) & mask
    values = (values * FIRST_MULTIPLIER) & mask
    values = (values ^ (values >> 27)) & mask
    values = (values * SECOND_MULTIPLIER) & mask
    return (values ^ (values >> 31)) & mask


class Lanes(NamedTuple):
    """The constants for computing with many numbers at once, each in its own lane: 128 bits of one long integer."""

    ones: int  # 1 in each lane, so `x * ones` has x in each lane
    indexes: int  # 0 in the first lane, 1 in the second, and so on
    mask: int  # MASK in each lane
    golden: int  # GOLDEN in each lane
    reader: struct.Struct  # reads the lower 64 bits of each lane from the bytes of the long integer


@lru_cache
def _lanes(count: int) -> Lanes:
    ones = _pack([1] * count)
    indexes = _pack(range(count))
    reader = struct.Struct("<" + "Q8x" * count)
    return Lanes(ones, indexes, MASK * ones, GOLDEN * ones, reader)


def _pack(numbers: Iterable[int]) -> int:
    """One long integer that has each of these numbers in a lane, the first in the lowest."""
    return sum(number << (LANE * index) for index, number in enumerate(numbers))


# -- durations ---------------------------------------------------------------------------------------------------------


class Distribution(Protocol):
    """Turns a number in [0, 1) into a duration."""

    def seconds(self, unit: float) -> float: ...


@dataclass(frozen=True)
class Uniform:
    """Any duration from `low` to `high` seconds with the same probability. `Uniform(x, x)` is exactly x."""

    low: float
    high: float

    def seconds(self, unit: float) -> float:
        return self.low + (self.high - self.low) * unit


@dataclass(frozen=True)
class Exponential:
    """`low` seconds, and then `mean` seconds on average.

    This is the only place that uses the C library's logarithm. Its last bit does not matter, because times are rounded
    to microseconds.
    """

    mean: float
    low: float = 0.0

    def seconds(self, unit: float) -> float:
        return self.low - self.mean * math.log(1.0 - unit)


@dataclass(frozen=True)
class HeavyTail:
    """Mostly near `low` seconds, and rarely much more (Pareto with shape 2, at most `high`)."""

    low: float
    high: float

    def seconds(self, unit: float) -> float:
        """Turn a uniform random number in [0, 1) into a duration, by the inverse of the distribution function."""
        return min(self.low / math.sqrt(1.0 - unit), self.high)


# -- numbers in sequence -----------------------------------------------------------------------------------------------

# A stream goes from one state to the next with `state * MULTIPLIER + INCREMENT`. These are Knuth's constants (MMIX).
MULTIPLIER = 6364136223846793005
INCREMENT = 1442695040888963407
BATCH = 32
"""How many states of a stream `Stream.many` computes at once."""


class Stream:
    """Random numbers in sequence, for a run that never goes back.

    It is a linear congruential generator of 64 bits. Only the upper half of its state is used, because the low bits of
    such a generator repeat quickly.
    """

    __slots__ = ("_state",)

    def __init__(self, state: int) -> None:
        self._state = state

    @classmethod
    def of(cls, seed: int) -> Stream:
        """The stream of a seed, from its beginning."""
        return cls(_mix(seed))

    def bits(self) -> int:
        """32 random bits, as a number."""
        state = (self._state * MULTIPLIER + INCREMENT) & MASK
        self._state = state
        return state >> 32

    def below(self, count: int) -> int:
        """A whole number from 0 to count - 1."""
        return (self.bits() * count) >> 32

    def many(self) -> Callable[[], int]:
        """Return a function that gives the same numbers as `bits` would, each in a third of the time.

        It computes BATCH numbers at a time, so it is faster only for more than a few draws. The stream itself does not
        advance.
        """
        numbers = chain.from_iterable(_batches(self._state))
        return numbers.__next__


def _jump_constants() -> tuple[int, int]:
    """Compute the constants with which one multiplication and one addition give a stream's next BATCH states.

    Taking k steps of ``state * MULTIPLIER + INCREMENT`` is again ``state * multiplier + increment``, with other
    constants. We pack those for k = 1 to BATCH into two long integers, each constant into its own lane of 128 bits.
    """
    multipliers = []
    increments = []
    multiplier = 1
    increment = 0
    for _ in range(BATCH):
        multiplier = (multiplier * MULTIPLIER) & MASK
        increment = (increment * MULTIPLIER + INCREMENT) & MASK
        multipliers.append(multiplier)
        increments.append(increment)
    return _pack(multipliers), _pack(increments)


JUMP_MULTIPLIERS, JUMP_INCREMENTS = _jump_constants()
UPPER_HALVES = struct.Struct("<" + "4xI8x" * BATCH)
"""Reads bits 32 to 63 of each lane, which are what `Stream.bits` returns of a state."""


def _batches(state: int) -> Iterator[tuple[int, ...]]:
    """The numbers that a stream draws after this state, BATCH at a time.

    For speed, `next_states` is one long integer with a field, or *lane*, of 128 bits for each of the next BATCH states.
    Lane k of the two JUMP constants has the multiplier and the increment that advance a stream by k + 1 steps.
    """
    while True:
        next_states = state * JUMP_MULTIPLIERS + JUMP_INCREMENTS
        yield UPPER_HALVES.unpack(next_states.to_bytes(UPPER_HALVES.size, "little"))
        state = (next_states >> (LANE * (BATCH - 1))) & MASK  # the state in the last lane


def openings(seed: int, count: int) -> tuple[int, ...]:
    """For the `count` seeds from `seed` on, the state of each one's `Stream` after its first draw.

    We compute them all at once, each in its own lane of 128 bits of one long integer.
    """
    lanes = _lanes(count)
    seeds = (seed & MASK) * lanes.ones + lanes.indexes  # `seed + i` in lane i; `ones` has a 1 in each lane
    first_states = _mix_lanes(seeds, lanes)
    next_states = (first_states * MULTIPLIER + INCREMENT * lanes.ones) & lanes.mask
    # Split the long integer into a tuple with the number in each lane.
    return lanes.reader.unpack(next_states.to_bytes(lanes.reader.size, "little"))
