"""Random numbers that depend only on the seed and on what they are for.

A world therefore needs no generator: to step back and forward again, or into a branch, draws the same numbers. The
mixing function is SplitMix64 (Steele, Lea and Flood, 2014), which gives the same integers on every machine.
"""

from __future__ import annotations

import math
import struct
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import chain
from operator import mul
from typing import NamedTuple, Protocol

MASK = (1 << 64) - 1
GOLDEN, FIRST, SECOND = 0x9E3779B97F4A7C15, 0xBF58476D1CE4E5B9, 0x94D049BB133111EB
"""The numbers of SplitMix64."""
RESOLUTION = 2.0**-53
"""The distance between two numbers in [0, 1) that can be drawn."""
LANE = 128
"""Bits for each number when several are computed at once, side by side in one long number: enough for a product of two
numbers of 64 bits.
"""


def _number(word: str | int) -> int:
    """A part of a purpose as 64 bits."""
    return _hash(word) if isinstance(word, str) else word & MASK


@lru_cache(maxsize=4096)
def _hash(word: str) -> int:
    """FNV-1a."""
    value = 0xCBF29CE484222325
    for byte in word.encode():
        value = ((value ^ byte) * 0x100000001B3) & MASK
    return value


def _mix(value: int) -> int:
    value = (value + GOLDEN) & MASK
    value = ((value ^ (value >> 30)) * FIRST) & MASK
    value = ((value ^ (value >> 27)) * SECOND) & MASK
    return value ^ (value >> 31)


def _mix_all(values: int, lanes: Lanes) -> int:
    """Mix several numbers at once, each in a lane of its own. Bits that cross lanes are cut off."""
    mask = lanes.mask
    values = (values + lanes.golden) & mask
    values = ((values ^ (values >> 30)) & mask) * FIRST & mask
    values = ((values ^ (values >> 27)) & mask) * SECOND & mask
    return (values ^ (values >> 31)) & mask


@dataclass(frozen=True)
class Chance:
    """All random numbers of one seed."""

    seed: int
    _mixed: dict[tuple[str | int, ...], int] = field(default_factory=dict, init=False, repr=False, compare=False)

    def unit(self, *purpose: str | int) -> float:
        """A number in [0, 1), always the same for the same purpose."""
        return (_mix(self._before(purpose[:-1]) ^ _number(purpose[-1])) >> 11) / (1 << 53)

    def _before(self, words: tuple[str | int, ...]) -> int:
        """The words before the last one, mixed. They are the same for many draws, so the result is cached."""
        mixed = self._mixed.get(words)
        if mixed is None:
            before = self._before(words[:-1]) ^ _number(words[-1]) if words else self.seed & MASK
            mixed = self._mixed[words] = _mix(before)
        return mixed

    def series(self, *purpose: str | int) -> Callable[[int], float]:
        """``unit(*purpose, number)`` as a function of the number, for many draws."""
        before = self._before(purpose)

        def unit(number: int) -> float:
            value = ((before ^ number & MASK) + GOLDEN) & MASK
            value = ((value ^ (value >> 30)) * FIRST) & MASK
            value = ((value ^ (value >> 27)) * SECOND) & MASK
            return ((value ^ (value >> 31)) >> 11) / (1 << 53)

        return unit

    def below(self, count: int, *purpose: str | int) -> int:
        """A whole number from 0 to count - 1."""
        return int(self.unit(*purpose) * count)

    def odds(self, probabilities: Mapping[str, float]) -> Odds:
        """Whether ``unit(what, number) < probability``, for several things at once, and for many numbers."""
        things = tuple([(what, likely) for what, likely in probabilities.items() if likely > 0])
        return Odds(things, [self._before((what,)) for what, _ in things])

    def many(self, *purpose: str | int) -> Mapping[int, float]:
        """``unit(*purpose, number)`` by the number, for many consecutive numbers from 0 on."""
        return Units(self._before(purpose))


BLOCK = 16
"""Numbers for which `Odds` and `Units` draw at once."""


class Units(dict[int, float]):
    """Numbers in [0, 1) for one purpose. With one that is missing, it draws the others of its block."""

    def __init__(self, purpose: int) -> None:
        self._purpose = purpose

    def __missing__(self, number: int) -> float:
        start, lanes = number - number % BLOCK, _lanes(BLOCK)
        mixed = _mix_all(((self._purpose ^ start & MASK) * lanes.ones) ^ lanes.places, lanes) >> 11 & lanes.mask
        drawn = lanes.reader.unpack(mixed.to_bytes(lanes.reader.size, "little"))
        self.update(enumerate(map(RESOLUTION.__mul__, drawn), start))
        return self[number]


class Odds:
    """Says which things happen for a number, such as the faults of a step.

    It draws for a block of numbers and for all things at once, side by side in one long number. One subtraction
    compares all draws with their bounds, and leaves a bit for each of the few that say yes. `Chance.unit` gives the
    same draws, one at a time.
    """

    def __init__(self, things: tuple[tuple[str, float], ...], purposes: Sequence[int]) -> None:
        self._things = things
        self._lanes = _lanes(BLOCK * len(things))
        firsts, self._places, self._bounds = _blocks(things)
        self._purposes = sum(map(mul, purposes, firsts))
        self._happen: dict[int, dict[int, list[str]]] = {}  # by block, and by number

    def of(self, number: int) -> Sequence[str]:
        """The things that happen for this number, in the order in which they were given."""
        happen = self._happen.get(number // BLOCK)
        if happen is None:
            happen = self._happen[number // BLOCK] = self._draw(number // BLOCK * BLOCK)
        return happen.get(number, ())

    def _draw(self, start: int) -> dict[int, list[str]]:
        ones = self._lanes.ones
        below = (self._bounds - _mix_all(self._purposes ^ (start * ones + self._places), self._lanes)) >> 64 & ones
        happen: dict[int, list[str]] = {}
        while below:
            highest = below.bit_length() - 1
            below ^= 1 << highest
            thing, place = divmod(highest // LANE, BLOCK)
            happen.setdefault(start + place, []).insert(0, self._things[thing][0])
        return happen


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
        return min(self.low / math.sqrt(1.0 - unit), self.high)


class Stream:
    """Random numbers in sequence, for a run that never goes back.

    A linear congruential generator of 64 bits with Knuth's multiplier (MMIX). Only the upper half of the bits is used.
    """

    __slots__ = ("_state",)

    def __init__(self, state: int) -> None:
        self._state = state

    @classmethod
    def of(cls, seed: int) -> Stream:
        """The stream of a seed, from its beginning."""
        return cls(_mix(seed & MASK))

    def bits(self) -> int:
        """32 random bits, as a number."""
        self._state = state = (self._state * FACTOR + SUMMAND) & MASK
        return state >> 32

    def below(self, count: int) -> int:
        """A whole number from 0 to count - 1."""
        return self.bits() * count >> 32

    def many(self) -> Callable[[], int]:
        """The next values of `bits`, each in a third of the time: for more than a few draws."""
        return chain.from_iterable(_batches(self._state)).__next__


FACTOR, SUMMAND = 6364136223846793005, 1442695040888963407
"""The factor and the increment that lead from one state to the next."""
BATCH = 32
"""The number of states of a stream that are computed at once, side by side in one long number."""


def _leaps() -> Iterator[tuple[int, int]]:
    """The factor and summand that lead from a state to each of the next ones."""
    factor, summand = 1, 0
    for _ in range(BATCH):
        factor, summand = factor * FACTOR & MASK, (summand * FACTOR + SUMMAND) & MASK
        yield factor, summand


FACTORS = sum(factor << LANE * place for place, (factor, _) in enumerate(_leaps()))
SUMMANDS = sum(summand << LANE * place for place, (_, summand) in enumerate(_leaps()))
UPPER_HALVES = struct.Struct("<" + "4xI8x" * BATCH)


def _batches(state: int) -> Iterator[tuple[int, ...]]:
    while True:
        states = state * FACTORS + SUMMANDS
        yield UPPER_HALVES.unpack(states.to_bytes(UPPER_HALVES.size, "little"))
        state = states >> LANE * (BATCH - 1) & MASK


def openings(seed: int, count: int) -> tuple[int, ...]:
    """The states of several streams after their first draw. Their seeds are consecutive, beginning with `seed`."""
    ones, places, mask, _, states = lanes = _lanes(count)
    mixed = _mix_all((seed & MASK) * ones + places, lanes)
    return states.unpack(((mixed * FACTOR + SUMMAND * ones) & mask).to_bytes(states.size, "little"))


@lru_cache
def _blocks(things: tuple[tuple[str, float], ...]) -> tuple[tuple[int, ...], int, int]:
    """A block of lanes for each thing: for each a number with a 1 in its lanes; one with 0, 1, 2 ... in every block;
    and one from which a draw that says yes can be subtracted without clearing bit 64 of its lane.
    """
    block = _lanes(BLOCK)
    starts = [LANE * BLOCK * index for index in range(len(things))]
    firsts = tuple(block.ones << start for start in starts)
    bounds = [MASK + (math.ceil(min(likely, 1.0) * (1 << 53)) << 11) for _, likely in things]
    return firsts, sum(block.places << start for start in starts), sum(map(mul, bounds, firsts))


class Lanes(NamedTuple):
    """Long numbers that help to compute in some lanes at once."""

    ones: int  # 1 in each lane
    places: int  # 0, 1, 2 ...
    mask: int  # MASK in each lane
    golden: int  # GOLDEN in each lane
    reader: struct.Struct  # reads the lanes from their bytes


@lru_cache
def _lanes(count: int) -> Lanes:
    ones = sum(1 << LANE * place for place in range(count))
    places = sum(place << LANE * place for place in range(count))
    return Lanes(ones, places, MASK * ones, GOLDEN * ones, struct.Struct("<" + "Q8x" * count))
