"""Python starts with this file when its folder is in PYTHONPATH. Then Linux answers as macOS does: it refuses a limit
of memory, has no /proc, and lacks some functions.
"""

import errno
import os
import resource
import sys
from typing import Any

MAPPED = 30 << 30
"""Bytes that every process has mapped on macOS, which refuses a limit below that."""
LACKING = "fdatasync pipe2 posix_fadvise posix_fallocate sched_getaffinity sched_setaffinity"


def refuse(event: str, arguments: tuple[Any, ...]) -> None:
    if event == "resource.setrlimit":
        limit, (soft, _) = arguments
        if limit in (resource.RLIMIT_DATA, resource.RLIMIT_AS) and 0 <= soft < MAPPED:
            raise ValueError("current limit exceeds maximum limit")
    elif event in ("open", "os.listdir") and str(arguments[0]).startswith("/proc/"):
        raise FileNotFoundError(errno.ENOENT, os.strerror(errno.ENOENT), str(arguments[0]))


for name in LACKING.split():
    vars(os).pop(name, None)
sys.addaudithook(refuse)
