"""Hash tables of 64-bit keys in numpy arrays, which look up many keys at a time.

They use open addressing with triangular probing (Knuth, vol. 3, section 6.4). The key 0 marks a free place.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from consensus_lab.check.engine.parallel import Threads

Keys = NDArray[np.uint64]
Rows = NDArray[np.intp]
Numbers = NDArray[np.int32]

MIXING = np.uint64(0x9E3779B97F4A7C15)
"""Odd, so that multiplication maps different keys to different numbers, and spreads small keys (Knuth, vol. 3, section
6.4).
"""
SPREADING = np.uint64(0xBF58476D1CE4E5B9)
"""Another such number, so that the table of a key says nothing about its place in it."""
FULLEST = 0.6
SMALL_BITS = 23
AT_ONCE = 100_000
"""Keys that are inserted at a time, so that their places stay in the cache, and growing needs little extra memory."""
UNKNOWN = -1


class KeyTable:
    """A set of keys, each with a place."""

    def __init__(self, bits: int = 12) -> None:
        self.count = 0
        self._make(bits)

    def _make(self, bits: int) -> None:
        self._shift = np.uint64(64 - bits)
        self.keys: Keys = np.zeros(1 << bits, np.uint64)

    def add(self, keys: Keys) -> Rows:
        """Insert the keys. Return the indices of the new ones, in order, without duplicates."""
        fresh = []
        for start in range(0, max(len(keys), 1), AT_ONCE):
            batch = keys[start : start + AT_ONCE]
            self.make_room(self.count + len(batch))  # not for all keys at once: most of them are known
            fresh.append(self._put(batch) + start)
            self.count += len(fresh[-1])
        return np.concatenate(fresh)

    def make_room(self, count: int) -> None:
        """Grow if this many keys do not fit. A small table grows more at a time, so keys are moved less often."""
        if count > FULLEST * len(self.keys):
            bits = int(count / FULLEST).bit_length()
            self._grow(bits + (bits < SMALL_BITS))

    def places(self, keys: Keys) -> Rows:
        """The place of each key, or the free place where it would be inserted."""
        places = self._home(keys)
        there = self.keys.take(places)
        astray, further = np.flatnonzero((there != keys) & (there != 0)), 1
        while len(astray):
            places[astray] = self._next(places[astray], further)
            astray, further = self._astray(astray, places, keys), further + 1
        return places

    def _home(self, keys: Keys) -> Rows:
        mixed = keys * MIXING
        mixed >>= self._shift
        return mixed.view(np.intp)

    def _next(self, places: Rows, further: int) -> Rows:
        return (places + further) & (len(self.keys) - 1)

    def _astray(self, which: Rows, places: Rows, keys: Keys) -> Rows:
        """The indices in `which` whose place in the table is taken by another key."""
        there = self.keys.take(places.take(which))
        astray: Rows = which[(there != keys.take(which)) & (there != 0)]
        return astray

    def _put(self, keys: Keys) -> Rows:
        """Insert the keys. Return the indices of the new ones, in order, without duplicates."""
        fresh = np.zeros(len(keys), np.bool_)
        left, places, further = None, self._home(keys), 1
        while len(keys):
            there = self.keys.take(places, mode="clip")
            free = np.flatnonzero(there == 0)[::-1].copy()
            if len(free):
                wanted = places.take(free)
                winners = self._take(wanted, free)
                self.keys[wanted] = there[free] = keys.take(winners)
                fresh[winners if left is None else left.take(winners)] = True
            astray = np.flatnonzero(there != keys)
            left, keys = astray if left is None else left.take(astray), keys.take(astray)
            places, further = self._next(places.take(astray), further), further + 1
        return np.flatnonzero(fresh)

    def _take(self, places: Rows, wanting: Rows) -> Rows:
        """Several keys may want the same free place. Each writes its index there, and the last one to write wins.

        `wanting` is in falling order. So of equal keys the first is the new one, however they are cut into batches.
        """
        indices = self.keys.view(np.intp)
        indices[places] = wanting
        return indices.take(places)

    def _grow(self, bits: int) -> None:
        old = self.keys
        self._make(bits)
        for start in range(0, len(old), AT_ONCE):
            part = old[start : start + AT_ONCE]
            self._put_new(part.take(np.flatnonzero(part != 0)))

    def _put_new(self, keys: Keys) -> None:
        """Insert keys that are all new and all different, which needs less work."""
        places, further = self._home(keys), 1
        while len(keys):
            there = self.keys.take(places)
            self.keys[places] = np.where(there == 0, keys, there)
            astray = np.flatnonzero(self.keys.take(places) != keys)
            keys, places, further = keys.take(astray), self._next(places.take(astray), further), further + 1


class KeyMap(KeyTable):
    """A map from keys to numbers."""

    def _make(self, bits: int) -> None:
        super()._make(bits)
        self.values: Numbers = np.full(1 << bits, UNKNOWN, np.int32)

    def _grow(self, bits: int) -> None:
        taken = self.keys != 0
        known, values = self.keys[taken], self.values[taken]
        super()._grow(bits)
        self.values[self.places(known)] = values

    def get(self, keys: Keys) -> Numbers:
        """The number of each key; UNKNOWN for a key without one."""
        return self.values.take(self.places(keys))

    def set(self, keys: Keys, values: Numbers) -> None:
        """Set the numbers of new keys, which must be distinct."""
        self.make_room(self.count + len(keys))
        self._put_new(keys)
        self.count += len(keys)
        self.values[self.places(keys)] = values


class Split(NamedTuple):
    """Some keys, by the table to which they belong."""

    keys: list[Keys]
    indices: list[Rows]  # where they stood; empty if there is one table


class SplitKeyTable:
    """A set of keys in one table for each thread. A key always belongs to the same table, so no lock is needed."""

    def __init__(self, threads: Threads) -> None:
        self._threads = threads
        self._tables = [KeyTable() for _ in range(threads.count)]

    def split(self, keys: Keys) -> Split:
        """Sort these keys by their tables. Any thread may call this."""
        count = len(self._tables)
        if count == 1:
            return Split([keys], [])
        owners = (keys * SPREADING >> np.uint64(32)) * np.uint64(count) >> np.uint64(32)
        indices = [np.flatnonzero(owners == number) for number in range(count)]
        return Split([keys.take(own) for own in indices], indices)

    def add(self, pieces: Sequence[Split]) -> list[Rows]:
        """Insert the keys of all pieces. Return for each the indices of the new ones, in order, without duplicates."""
        if len(self._tables) == 1:
            return [self._tables[0].add(piece.keys[0]) for piece in pieces]
        fresh = [np.zeros(sum(map(len, piece.keys)), np.bool_) for piece in pieces]
        total = sum(map(len, fresh))
        share = max(table.count for table in self._tables) + min(total // len(self._tables), AT_ONCE)

        def add_own(number: int) -> None:
            self._tables[number].make_room(share)  # so that all grow at the same time
            for piece, new in zip(pieces, fresh, strict=True):
                new[piece.indices[number].take(self._tables[number].add(piece.keys[number]))] = True

        self._threads.map(add_own, range(len(self._tables)), total)
        return [np.flatnonzero(new) for new in fresh]


def paired(one: Numbers, other: Numbers) -> Keys:
    """A key for each pair of non-negative numbers."""
    pairs = np.empty((len(one), 2), np.int32)
    pairs[:, 0], pairs[:, 1] = other + 1, one
    return pairs.view(np.uint64).ravel()


# -- fingerprints ------------------------------------------------------------------------------------------------------
# The fingerprint of a state is its remainder modulo a large prime (Karp and Rabin, 1987).
#
# The fingerprint of a sum is the sum of the fingerprints. So the search knows the fingerprint of a successor before it
# makes the successor. Two states are taken for one only if the prime divides their difference.

PRIME = 7_244_019_458_077_122_899
"""The first prime after the first 63 bits of pi, so that it has nothing to do with the layout of states."""


def fingerprint(number: int) -> int:
    """The fingerprint of a state, or of a difference between states."""
    return number % PRIME


def plus(one: Keys, other: Keys) -> Keys:
    """The fingerprints of the sums. Overwrites both arrays, because new ones would not be in the cache."""
    one += other
    np.subtract(one, np.uint64(PRIME), out=other)  # where this goes below 0, it wraps to a larger number
    return np.minimum(one, other, out=one)
