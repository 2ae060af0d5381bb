"""Reads the files that configure a server. They are small, so a large one is a mistake, such as a snapshot's name."""

from __future__ import annotations

import errno
from pathlib import Path

from consensus_lab.scenarios.user_files import read_at_most

MOST_BYTES = 10_000_000
"""Ten times what a znode can hold, and so what a reconfiguration can write."""


def read_small_file(path: Path) -> bytes:
    """Return the bytes of a file. Raises OSError, also if it is too large."""
    data = read_at_most(path, MOST_BYTES + 1)
    if len(data) > MOST_BYTES:
        raise OSError(errno.EFBIG, f"it has more than {MOST_BYTES:,} bytes", str(path))
    return data
