"""Opens, locks and syncs files. Everything that must outlive a power cut is synced here.

On macOS, fsync only hands the data to the drive, which may keep it in its cache. F_FULLFSYNC waits until the drive has
written it. Some file systems, such as network shares, do not know that request; there fsync is all that can be done.
Any other error is passed on: after a failed sync, a second one could report success for data that is lost.

Windows changes the line ends of a file unless it is opened as binary, syncs only what is open for writing, and neither
renames nor deletes a file that anybody has open. All functions here raise OSError.
"""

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

FULLFSYNC_UNSUPPORTED = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY, errno.EINVAL)
"""The errors with which a file system on macOS says that it does not know F_FULLFSYNC."""
FOLDER_FLUSH_IMPOSSIBLE = (1, 5, 50, 87)
"""The errors of Windows if a file system cannot flush a folder, or if the folder belongs to another user. They mean
"invalid function", "access denied", "not supported" and "invalid parameter"."""
WINDOWS_RETRIES = 100
RETRY_SECONDS = 0.05


class Syncing:
    """A switch for all syncs of this process. Only a server for tests turns it off, because its data is throwaway."""

    on = True


def fsync(descriptor: int, *, data_only: bool = False) -> None:
    """Wait until a file or folder is on the disk. With `data_only`, metadata such as its times may follow later."""
    if not Syncing.on:  # only a server for tests switches syncing off
        return
    if not WINDOWS and hasattr(fcntl, "F_FULLFSYNC"):
        # On macOS, a plain fsync may leave the data in the drive's cache. It is only the fallback there.
        try:
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            if error.errno not in FULLFSYNC_UNSUPPORTED:
                raise
    if data_only and hasattr(os, "fdatasync"):
        os.fdatasync(descriptor)
    else:
        os.fsync(descriptor)


def datasync(descriptor: int) -> None:
    """Sync a file without its timestamps. That is faster, and enough for a file to which records are appended."""
    fsync(descriptor, data_only=True)


def sync_path(path: Path) -> None:
    """Make a file durable, whichever process has written it. For a folder, make its new and changed names durable."""
    if WINDOWS and path.is_dir():
        _sync_folder_on_windows(path)
        return
    if WINDOWS and not os.access(path, os.W_OK):
        # Windows cannot sync a read-only file. But such a file comes from a backup, and not from a killed server.
        return
    descriptor = open_file(path, os.O_RDWR if WINDOWS else os.O_RDONLY)
    try:
        fsync(descriptor)
    finally:
        os.close(descriptor)


def _sync_folder_on_windows(folder: Path) -> None:
    if not Syncing.on:  # only a server for tests switches syncing off
        return
    try:
        windows.flush_folder(folder)
    except OSError as error:
        windows_code = getattr(error, "winerror", None)  # the attribute exists only on Windows
        if windows_code not in FOLDER_FLUSH_IMPOSSIBLE:
            raise


def open_file(path: Path, flags: int, mode: int = 0o644) -> int:
    """Open a file as `os.open` does, but always in binary mode."""
    binary_flag = getattr(os, "O_BINARY", 0)  # only Windows has this flag, and only Windows needs it
    return os.open(path, flags | binary_flag, mode)


def open_to_append(path: Path) -> BinaryIO:
    """Open a file to which several processes add lines, so that no process overwrites another's lines."""
    if WINDOWS:
        return open(windows.open_to_append(path), "wb", buffering=0)
    return path.open("ab", buffering=0)


def write_all(descriptor: int, data: bytes) -> None:
    """Write these bytes at the file's position."""
    written = os.write(descriptor, data)
    while written < len(data):  # a signal interrupted the write, or the disk is full and the next write raises
        written += os.write(descriptor, data[written:])


def resize(descriptor: int, size: int) -> None:
    """Truncate a file, or extend it with zeros. It must be open for both reading and writing."""
    if WINDOWS:
        windows.resize(descriptor, size)
    else:
        os.ftruncate(descriptor, size)


def lock_file(descriptor: int) -> None:
    """Lock a file until it is closed or its process is killed. Raises BlockingIOError if it is locked already."""
    if WINDOWS:
        windows.lock(descriptor)
    else:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)


def rename(source: Path, target: Path) -> None:
    """Rename a file atomically. An existing file with the new name is replaced."""
    if WINDOWS:
        _retry_while_in_use(lambda: windows.move(source, target))
    else:
        source.rename(target)


def delete(path: Path) -> None:
    """Delete a file if it exists."""
    if WINDOWS:
        _retry_while_in_use(lambda: path.unlink(missing_ok=True))
    else:
        path.unlink(missing_ok=True)


def _retry_while_in_use(change: Callable[[], object]) -> None:
    """Retry a change of a file that Windows refuses. A virus scanner, for example, briefly opens every new file."""
    for _ in range(WINDOWS_RETRIES):
        with suppress(PermissionError):
            change()
            return
        time.sleep(RETRY_SECONDS)
    change()  # the last attempt may raise
