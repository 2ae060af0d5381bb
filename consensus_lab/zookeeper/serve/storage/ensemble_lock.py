"""Keeps a second `zk ensemble` out of a folder that is in use, before it rewrites the files of the first.

The servers' own locks are not enough: a server that was killed holds none, and will be started again. So the command
locks the whole folder. The kernel frees that lock when the command ends, also by kill -9.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from consensus_lab.zookeeper.serve.errors import DataDirError
from consensus_lab.zookeeper.serve.storage.data_dir import lock

COMMAND_ENDS_WITHIN = 0.5  # seconds: a killed process keeps its files for a moment
SERVER_ENDS_WITHIN = 10.0  # seconds: the servers of a killed command shut down by themselves
TRY_EVERY = 0.05  # seconds
ADVICE = "end it first, or choose another folder with --data"


@contextmanager
def locked(folder: Path, say: Callable[[str], None]) -> Iterator[None]:
    """Create and lock the folder of an ensemble, and wait until no server runs in it. Raises DataDirError."""
    folder.mkdir(parents=True, exist_ok=True)
    try:
        descriptor = _lock_within(COMMAND_ENDS_WITHIN, folder, lambda sentence: say(f"warning: {sentence}"))
    except DataDirError:
        raise DataDirError(f"{folder}: another `zk ensemble` is using this folder; {ADVICE}") from None
    try:
        for data in sorted(folder.glob("server*/data/version-2")):
            if not _is_free_within(0.0, data):
                say(f"waiting for the server that still uses {data.parents[1]}")
                if not _is_free_within(SERVER_ENDS_WITHIN, data):
                    raise DataDirError(f"{data.parents[1]}: a server is still using this folder; {ADVICE}")
        yield
    finally:
        if descriptor is not None:
            os.close(descriptor)


def _is_free_within(seconds: float, data: Path) -> bool:
    try:
        descriptor = _lock_within(seconds, data, lambda sentence: None)
    except DataDirError:
        return False
    if descriptor is not None:
        os.close(descriptor)
    return True


def _lock_within(seconds: float, folder: Path, warn: Callable[[str], None]) -> int | None:
    """Like `lock`, but try again for this long."""
    until = time.monotonic() + seconds
    while time.monotonic() < until:
        with suppress(DataDirError):
            return lock(folder, warn)
        time.sleep(TRY_EVERY)
    return lock(folder, warn)
