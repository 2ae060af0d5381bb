"""Makes what was written durable. Everything that must outlive a power cut is synced here.

On macOS, fsync only hands the data to the drive, which may keep it in its cache. F_FULLFSYNC waits until the drive has
written it. Some file systems, such as network shares, do not know that request; there fsync is all that can be done.
Any other error is passed on: after a failed sync, a second one could report success for data that is lost.
"""

from __future__ import annotations

import errno
import os
import sys

if sys.platform != "win32":
    import fcntl

UNKNOWN_REQUEST = (errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY, errno.EINVAL)


class Syncing:
    """Turned off only in the process of a server for tests, whose data need not outlive a power cut."""

    on = True


def fsync(descriptor: int, *, data_only: bool = False) -> None:
    """Wait until a file or folder is on the disk. `data_only`: its times may follow later. Raises OSError."""
    if not Syncing.on:
        return
    if sys.platform != "win32" and hasattr(fcntl, "F_FULLFSYNC"):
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
