"""The fingerprint of a state is its remainder modulo a large prime (Karp and Rabin, 1987).

The fingerprint of a sum is the sum of the fingerprints. So the search knows the fingerprint of a successor before it
makes the successor. Two states are taken for one only if the prime divides their difference.
"""

from __future__ import annotations

import numpy as np

from consensus_lab.check.engine.hash_tables import Keys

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
