"""Hash tables of 64-bit keys in numpy arrays, which look up or insert a whole array of keys at a time.

They use open addressing with triangular probing (Knuth, vol. 3, section 6.4): a key whose slot is taken tries the slots
1, 3, 6, 10 ... further on. All keys take their first probe together, then those that are left take their second, and so
on. The key 0 marks a free slot.

In numpy, ``a.take(indices)`` is a faster ``a[indices]``, and ``flatnonzero(flags)`` lists the indices of true flags.
"""

from collections.abc import Callable

import numpy as np
from numpy.typing import NDArray

Keys = NDArray[np.uint64]
Rows = NDArray[np.intp]
"""Indices into another array."""
Numbers = NDArray[np.int32]

MIXING = np.uint64(0x9E3779B97F4A7C15)
"""The factor for multiplicative hashing (Knuth, vol. 3, section 6.4). It spreads small keys over all bits, and it is
odd, so different keys have different products.
"""
HIGHEST_LOAD = 0.6
"""The largest share of a table's slots that may be in use."""
SMALL_BITS = 23
"""A table that needs fewer than 2**23 slots gets twice as many when it grows. For a larger one, memory matters more."""
BATCH_SIZE = 100_000
"""How many keys are inserted at a time. Their slots then stay in the CPU's cache, and growing needs little memory."""
UNKNOWN = -1
"""Stands in an array of numbers for one that is not computed yet."""


class KeyTable:
    """A set of 64-bit keys, as a hash table in a numpy array. It begins with 2**bits slots, and 0 marks a free one."""

    def __init__(self, bits: int = 12) -> None:
        self.count = 0
        self._allocate(bits)

    def _allocate(self, bits: int) -> None:
        self._shift = np.uint64(64 - bits)  # shifting a hash by this leaves its highest `bits` bits, which are its slot
        self.keys: Keys = np.zeros(1 << bits, np.uint64)

    def add(self, keys: Keys) -> Rows:
        """Insert the keys, and return the indices of the new ones, in order. Of equal keys, only the first is new."""
        new_indices = []
        for start in range(0, max(len(keys), 1), BATCH_SIZE):  # at least one batch, which `concatenate` needs
            batch = keys[start : start + BATCH_SIZE]
            self._make_room(self.count + len(batch))  # not for all keys at once, because most of them are known
            new_in_batch = self._insert(batch)
            self.count += len(new_in_batch)
            new_indices.append(new_in_batch + start)
        return np.concatenate(new_indices)

    def _make_room(self, count: int) -> None:
        """Grow the table if this many keys would not fit."""
        if count > HIGHEST_LOAD * len(self.keys):
            bits = int(count / HIGHEST_LOAD).bit_length()
            if bits < SMALL_BITS:
                bits += 1  # so the keys have to be moved less often
            self._grow(bits)

    def slots_of(self, keys: Keys) -> Rows:
        """Return the slot of each key, or for a missing key the free slot at which its probing ends."""
        slots = self._first_slots(keys)
        stored = self.keys.take(slots)
        colliding = np.flatnonzero((stored != keys) & (stored != 0))  # the keys that found another key in their slot
        stride = 1
        while len(colliding):
            slots[colliding] = self._next_slots(slots[colliding], stride)
            stored = self.keys.take(slots.take(colliding))
            still_colliding = (stored != keys.take(colliding)) & (stored != 0)
            colliding = colliding[still_colliding]
            stride += 1
        return slots

    def _first_slots(self, keys: Keys) -> Rows:
        """Hash each key to a slot, which is given by the highest bits of its product with MIXING."""
        hashes = keys * MIXING
        hashes >>= self._shift
        return hashes.view(np.intp)

    def _next_slots(self, slots: Rows, stride: int) -> Rows:
        return (slots + stride) & (len(self.keys) - 1)  # the size is a power of 2, so this wraps around

    def _insert(self, keys: Keys) -> Rows:
        """Insert keys for which the table has room, and return the indices of the new ones.

        In each turn of the loop, every key tries one slot. A key is done if it finds itself there, or takes a free slot
        (which holds 0). `keys` and `slots` then shrink to the keys that must try another slot.
        """
        is_new = np.zeros(len(keys), np.bool_)
        original_indices: Rows | None = None  # where each remaining key was in the argument; None while all remain
        slots = self._first_slots(keys)
        stride = 1
        while len(keys):
            stored = self.keys.take(slots, mode="clip")  # "clip" skips the slower check of the indices
            # These keys have found a free slot. `_pick_winners` needs them in reverse order, to let the first one win.
            claimants = np.flatnonzero(stored == 0)[::-1].copy()
            if len(claimants):
                free_slots = slots.take(claimants)
                winners = self._pick_winners(free_slots, claimants)  # several keys may want the same slot
                winning_keys = keys.take(winners)
                self.keys[free_slots] = winning_keys
                stored[claimants] = winning_keys
                new_indices = winners if original_indices is None else original_indices.take(winners)
                is_new[new_indices] = True

            # A key whose slot holds another key goes on to its next slot.
            colliding = np.flatnonzero(stored != keys)
            original_indices = colliding if original_indices is None else original_indices.take(colliding)
            keys = keys.take(colliding)
            slots = self._next_slots(slots.take(colliding), stride)
            stride += 1
        return np.flatnonzero(is_new)

    def _pick_winners(self, free_slots: Rows, claimants: Rows) -> Rows:
        """Decide which key gets a free slot that several want. Return the index of the winner for each of `claimants`.

        `claimants` are indices of keys, and `free_slots` has the slot that each one wants. Each writes its index into
        its slot, and the last write wins. The indices are in descending order, so the earliest key wins.
        """
        table_as_indices = self.keys.view(np.intp)
        table_as_indices[free_slots] = claimants
        return table_as_indices.take(free_slots)

    def _grow(self, bits: int) -> None:
        old_keys = self.keys
        self._allocate(bits)
        for start in range(0, len(old_keys), BATCH_SIZE):
            batch = old_keys[start : start + BATCH_SIZE]
            occupied = np.flatnonzero(batch != 0)
            self._insert(batch.take(occupied))


class KeyMap(KeyTable):
    """A map from keys to numbers, which serves as the cache of a function."""

    def _allocate(self, bits: int) -> None:
        super()._allocate(bits)
        self.values: Numbers = np.full(1 << bits, UNKNOWN, np.int32)

    def _grow(self, bits: int) -> None:
        is_occupied = self.keys != 0
        old_keys = self.keys[is_occupied]
        old_values = self.values[is_occupied]
        super()._grow(bits)
        self.values[self.slots_of(old_keys)] = old_values

    def get(self, keys: Keys, compute: Callable[[Rows], list[int] | list[bool]]) -> Numbers:
        """Return the number of each key.

        `compute` supplies the numbers that are not cached yet. It gets one index into `keys` for each distinct new key.
        """
        numbers = self.values.take(self.slots_of(keys))
        missing = np.flatnonzero(numbers == UNKNOWN)
        if len(missing):
            # For the missing keys [9, 4, 9], `new_keys` is [4, 9], `first_occurrences` is [1, 0], and `which_new_key`
            # is [1, 0, 1].
            new_keys, first_occurrences, which_new_key = np.unique(
                keys[missing], return_index=True, return_inverse=True
            )
            new_numbers = np.array(compute(missing[first_occurrences]), np.int32)
            self.add(new_keys)
            self.values[self.slots_of(new_keys)] = new_numbers
            numbers[missing] = new_numbers[which_new_key]
        return numbers


def paired(one: Numbers, other: Numbers) -> Keys:
    """Pack each pair of non-negative 32-bit numbers into one 64-bit key."""
    pairs = np.empty((len(one), 2), np.int32)
    pairs[:, 0] = other + 1  # so that no key is 0
    pairs[:, 1] = one
    return pairs.view(np.uint64).ravel()


# -- fingerprints ------------------------------------------------------------------------------------------------------
# The fingerprint of a state is its remainder modulo a large prime (Karp and Rabin, 1987).
#
# The fingerprint of a sum is the sum of the fingerprints. So the search knows the fingerprint of a successor before it
# builds the successor. Two states are mistaken for each other only if the prime divides their difference.

PRIME = 7_244_019_458_077_122_899
"""The first prime after the first 63 bits of pi, so that it has nothing to do with the layout of states."""


def fingerprint(number: int) -> int:
    """Return the fingerprint of a state, or of the difference between a state and its successor."""
    return number % PRIME


def plus(one: Keys, other: Keys) -> Keys:
    """Add two arrays of fingerprints modulo PRIME. This overwrites both, because new arrays would be slower."""
    one += other
    # If the sum is at least PRIME, the remainder is `sum - PRIME`. If it is less, the remainder is the sum itself, and
    # the unsigned `sum - PRIME` wraps around to a huge number. So the smaller of the two is always the remainder.
    np.subtract(one, np.uint64(PRIME), out=other)
    return np.minimum(one, other, out=one)
