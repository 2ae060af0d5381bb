"""The real clock and the real disk, also in a test that uses freezegun or pyfakefs."""

import sys
import time
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import Any

__tracebackhide__ = True  # pytest shows the user's frames, not these

PYFAKEFS = "pyfakefs.fake_filesystem_unittest"

real_clock = partial(time.monotonic)
"""Bound before any test can freeze the clock. Without `partial`, freezegun would find the function and replace it."""


def pyfakefs_patcher() -> Any:
    """Return the patcher of pyfakefs while it is faking the file system, and otherwise None."""
    # pyfakefs is not a dependency, so this neither imports it nor relies on its attributes.
    patcher_class = getattr(sys.modules.get(PYFAKEFS), "Patcher", None)
    patcher = getattr(patcher_class, "PATCHER", None)
    return patcher if getattr(patcher, "is_patching", False) else None


def real_files() -> AbstractContextManager[object]:
    """Pause pyfakefs during a `with` block, if it is active.

    The pause affects all threads. So never inject a fault in such a block: a client's listener could react to it by
    writing to real files.
    """
    patcher = pyfakefs_patcher()
    if patcher is None:
        return nullcontext()
    pause: AbstractContextManager[object] = sys.modules[PYFAKEFS].Pause(patcher)
    return pause
