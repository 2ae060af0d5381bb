"""Opens, locks and syncs files. Everything that must outlive a power cut is synced here.

On macOS, fsync only hands the data to the drive, which may keep it in its cache. F_FULLFSYNC waits until the drive has
written it. Some file systems, such as network shares, do not know that request; there fsync is all that can be done.
Any other error is passed on: after a failed sync, a second one could report success for data that is lost.

Windows changes the line ends of a file unless it is opened as binary, syncs only what is open for writing, and neither
renames nor deletes a file that anybody has open. All functions here raise OSError.
"""

from __future__ import annotations

import errno
import os
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from consensus_lab.net.platforms import WINDOWS

if WINDOWS:
    from consensus_lab.net.platforms import windows
else:
    import fcntl

UNKNOWN_REQUEST = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY, errno.EINVAL)
UNKNOWN_ON_WINDOWS = (1, 5, 50, 87)  # what file systems answer that cannot flush a folder, and folders of other users
TRIES, AGAIN_AFTER = 100, 0.05  # seconds


class Syncing:
    """Turned off only in the process of a server for tests, whose data need not outlive a power cut."""

    on = True


def fsync(descriptor: int, *, data_only: bool = False) -> None:
    """Wait until a file or folder is on the disk. `data_only`: its times may follow later."""
    if not Syncing.on:
        return
    if not WINDOWS and hasattr(fcntl, "F_FULLFSYNC"):
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            if error.errno not in UNKNOWN_REQUEST:
                raise
    if data_only and hasattr(os, "fdatasync"):
        os.fdatasync(descriptor)
    else:
        os.fsync(descriptor)


def datasync(descriptor: int) -> None:
    """The faster sync, for a file to which records are appended."""
    fsync(descriptor, data_only=True)


def sync_path(path: Path) -> None:
    """Make a file durable, whoever has written it, or the new and changed names in a folder."""
    if WINDOWS and path.is_dir():
        try:
            if Syncing.on:
                windows.flush_folder(path)
        except OSError as error:
            if getattr(error, "winerror", None) not in UNKNOWN_ON_WINDOWS:
                raise
    elif not WINDOWS or os.access(path, os.W_OK):  # a read-only file is from a backup, and not from a killed server
        descriptor = open_file(path, os.O_RDWR if WINDOWS else os.O_RDONLY)
        try:
            fsync(descriptor)
        finally:
            os.close(descriptor)


def open_file(path: Path, flags: int, mode: int = 0o644) -> int:
    """`os.open` for bytes."""
    return os.open(path, flags | getattr(os, "O_BINARY", 0), mode)


def open_to_append(path: Path) -> BinaryIO:
    """Open a file to which several processes add lines, so that none overwrites those of another."""
    return open(windows.open_to_append(path), "wb", buffering=0) if WINDOWS else path.open("ab", buffering=0)


def write_all(descriptor: int, data: bytes) -> None:
    """Write these bytes at the file's position."""
    written = os.write(descriptor, data)
    while written < len(data):  # a signal interrupted the write, or the disk is full and the next write raises
        written += os.write(descriptor, data[written:])


def resize(descriptor: int, size: int) -> None:
    """Cut a file that is open for reading and writing, or extend it with zeros."""
    (windows.resize if WINDOWS else os.ftruncate)(descriptor, size)


def lock_file(descriptor: int) -> None:
    """Lock a file until it is closed or its process is killed. Raises BlockingIOError if it is locked already."""
    if WINDOWS:
        windows.lock(descriptor)
    else:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)


def rename(source: Path, target: Path) -> None:
    """Give a file another name in one step. A file of that name is replaced."""
    _patiently(lambda: windows.move(source, target) if WINDOWS else source.rename(target))


def delete(path: Path) -> None:
    """Delete a file if it exists."""
    _patiently(lambda: path.unlink(missing_ok=True))


def _patiently(change: Callable[[], object]) -> None:
    """On Windows, wait for whoever has the file open for a moment, as a virus scanner does with each new one."""
    for _ in range(TRIES if WINDOWS else 0):
        with suppress(PermissionError):
            change()
            return
        time.sleep(AGAIN_AFTER)
    change()
