"""The servers' folder is on the real disk, also in a test that uses pyfakefs."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

__tracebackhide__ = True


def file_faker() -> Any:
    """The patcher of pyfakefs while it is at work, and otherwise None."""
    kind = getattr(sys.modules.get("pyfakefs.fake_filesystem_unittest"), "Patcher", None)
    patcher = getattr(kind, "PATCHER", None)
    return patcher if getattr(patcher, "is_patching", False) else None


@contextmanager
def real_files() -> Iterator[None]:
    """Pause pyfakefs. That holds for all threads, so never do a fault in here: a listener could write to real files."""
    patcher = file_faker()
    if patcher is not None:
        patcher.pause()
    try:
        yield
    finally:
        if patcher is not None:
            patcher.resume()
