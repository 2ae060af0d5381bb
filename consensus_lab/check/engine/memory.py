"""How much memory this process uses, and how much memory and CPU time the machine can spare for a search."""

import os
import sys
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path, PurePosixPath

MEGABYTE = 1_000_000
USABLE_SHARE = 0.75
"""The share of the machine's memory that searches may fill. The rest is left for the system and other programs."""
SPARE_MEGABYTES = 20
"""How much a search may add to the memory that an earlier search has left behind in its process."""

_OWN_CGROUPS = Path("/proc/self/cgroup")
"""The control groups of this process on Linux, with which a container limits it. A line is ID:CONTROLLERS:PATH."""
_CGROUP_FOLDER = Path("/sys/fs/cgroup")


# -- the machine -------------------------------------------------------------------------------------------------------


def usable_megabytes(searches: int = 1) -> int | None:
    """Return the memory for each of this many searches that run at once, or None if the machine's is unknown."""
    total = machine_memory()
    if total is None:
        return None
    return max(1, int(USABLE_SHARE * total / searches / MEGABYTE))


def machine_memory() -> int | None:
    """Return the bytes of physical memory, or a container's limit if that is lower. None if the system doesn't tell."""
    if sys.platform == "emscripten":  # A browser does not reveal how much a page may use.
        return None
    import psutil  # The browser lacks this package.

    sizes = [psutil.virtual_memory().total, *_memory_limits()]
    return min((size for size in sizes if size > 0), default=None)


def _memory_limits() -> Iterator[int]:
    """Yield the limits on memory of this process's control groups."""
    for folder in _cgroup_folders("memory"):
        # Above memory.high a process is not killed, but it is slowed down to a crawl. The last file is version 1's.
        for file_name in ("memory.max", "memory.high", "memory.limit_in_bytes"):
            limit = _text_of(folder / file_name).strip()
            if limit.isdecimal():  # "max" stands for no limit
                yield int(limit)


def cpu_quotas() -> Iterator[float]:
    """Yield the limits on CPU time of this process's control groups, each as a number of cores."""
    for folder in _cgroup_folders("cpu"):
        # Version 2 has the quota and its period in one file, and version 1 has a file for each.
        texts = [_text_of(folder / name) for name in ("cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us")]
        match " ".join(texts).split():
            case [quota, period] if quota.isdecimal():  # "max" and -1 stand for no limit
                yield int(quota) / int(period)


def _cgroup_folders(controller: str) -> Iterator[Path]:
    """Yield the folders of this process's control group for a controller, and of all groups that contain it."""
    for line in _text_of(_OWN_CGROUPS).splitlines():
        _, _, rest = line.partition(":")
        controllers, _, group_name = rest.partition(":")
        if not controllers:  # version 2 has one tree for all controllers
            tree = _CGROUP_FOLDER
        elif controller in controllers.split(","):
            tree = _CGROUP_FOLDER / controller
        else:
            continue
        # A container may see its own group as the root of the tree. The longer paths then do not exist.
        group = PurePosixPath(group_name.lstrip("/"))
        for folder in (group, *group.parents):
            yield tree / folder


def _text_of(file: Path) -> str:
    """Return the text of a file, or "" if this system does not have it."""
    try:
        return file.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


# -- this process ------------------------------------------------------------------------------------------------------


def memory_in_use() -> int:
    """Return the bytes that this process uses, or 0 in a browser, which does not tell."""
    if sys.platform == "emscripten":
        return 0
    import psutil  # The browser lacks this package.

    footprint = _footprint_on_macos() if sys.platform == "darwin" else 0
    return footprint or psutil.Process().memory_info().rss


def _footprint_on_macos() -> int:
    """Return what the Activity Monitor shows as this process's memory, or 0 if the call fails.

    When memory gets scarce, macOS compresses pages. They are then no longer resident, so the resident size might never
    reach a limit. The footprint includes them.
    """
    get_usage = _macos_function("proc_pid_rusage")
    if get_usage is None:
        return 0
    import ctypes

    # Version 0 of the structure rusage_info has 96 bytes. The footprint is the number of 64 bits at byte 72.
    version = 0
    usage = ctypes.create_string_buffer(96)
    get_usage(os.getpid(), version, usage)
    return int.from_bytes(usage.raw[72:80], "little")


@cache
def _macos_function(name: str) -> Callable[..., int] | None:
    """Return a function of the C library of macOS, or None if it is missing."""
    try:
        import ctypes

        return getattr(ctypes.CDLL(None), name, None)
    except ImportError, OSError:
        return None
