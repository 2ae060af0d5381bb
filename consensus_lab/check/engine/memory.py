"""How much memory this process uses, and how much the machine can spare for a search."""

from __future__ import annotations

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

_STATM = Path("/proc/self/statm")
"""Linux's figures on the memory of this process. The second one is the number of resident pages."""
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
    sizes = [_physical_memory(), *_limits_of_cgroups()]
    return min((size for size in sizes if size > 0), default=None)


def _physical_memory() -> int:
    """Return the bytes of physical memory, or a number below 1 if they are unknown."""
    if not hasattr(os, "sysconf"):
        return _physical_memory_on_windows()
    try:
        return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    except (ValueError, OSError):
        return 0


def _physical_memory_on_windows() -> int:
    get_memory_status = _windows_function("GlobalMemoryStatusEx")
    if get_memory_status is None:
        return 0
    import ctypes

    # The structure MEMORYSTATUSEX has 64 bytes. The caller writes that size into the first four, and the physical
    # memory is the number of 64 bits at byte 8.
    size = 64
    status = ctypes.create_string_buffer(size.to_bytes(4, "little"), size)
    get_memory_status(status)
    return int.from_bytes(status.raw[8:16], "little")


def _limits_of_cgroups() -> Iterator[int]:
    """Yield the limits on memory of this process's control group, and of all groups that contain it."""
    for line in _text_of(_OWN_CGROUPS).splitlines():
        _, _, rest = line.partition(":")
        controllers, _, group_name = rest.partition(":")
        if not controllers:  # version 2 has one tree for all controllers
            tree, file_name = _CGROUP_FOLDER, "memory.max"
        elif "memory" in controllers.split(","):
            tree, file_name = _CGROUP_FOLDER / "memory", "memory.limit_in_bytes"
        else:
            continue
        # A container may see its own group as the root of the tree. The longer paths then do not exist.
        group = PurePosixPath(group_name.lstrip("/"))
        for folder in (group, *group.parents):
            limit = _text_of(tree / folder / file_name).strip()
            if limit.isdecimal():  # "max" stands for no limit
                yield int(limit)


def _text_of(file: Path) -> str:
    """Return the text of a file, or "" if this system does not have it."""
    try:
        return file.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


# -- this process ------------------------------------------------------------------------------------------------------


def memory_in_use() -> int:
    """Return the bytes that this process uses, or 0 if the system does not tell.

    Linux, macOS and Windows report the present use. Other systems report only the maximum so far.
    """
    try:
        import resource
    except ImportError:  # not a Unix
        return _memory_in_use_on_windows()
    statm = _text_of(_STATM)
    if statm:
        resident_pages = int(statm.split()[1])
        return resident_pages * resource.getpagesize()
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    if sys.platform == "darwin":
        return _footprint_on_macos() or peak
    return peak * 1024  # Only macOS counts it in bytes.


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


def _memory_in_use_on_windows() -> int:
    """Return the size of this process's working set."""
    get_memory_info = _windows_function("K32GetProcessMemoryInfo")
    if get_memory_info is None:
        return 0
    import ctypes

    # The structure PROCESS_MEMORY_COUNTERS has two numbers of 32 bits, followed by eight of the type size_t. The
    # working set is the second of those eight.
    header_bytes = 8
    size_t_bytes = ctypes.sizeof(ctypes.c_size_t)
    counters = ctypes.create_string_buffer(header_bytes + 8 * size_t_bytes)
    this_process = ctypes.c_void_p(-1)
    get_memory_info(this_process, counters, len(counters))
    start = header_bytes + size_t_bytes
    return int.from_bytes(counters.raw[start : start + size_t_bytes], "little")


# -- the functions of the systems --------------------------------------------------------------------------------------


def _windows_function(name: str) -> Callable[..., int] | None:
    """Return a function of Windows's kernel32, or None elsewhere, for example in a browser."""
    try:
        import ctypes

        function: Callable[..., int] = getattr(vars(ctypes)["windll"].kernel32, name)
    except (ImportError, KeyError):
        return None
    return function


@cache
def _macos_function(name: str) -> Callable[..., int] | None:
    """Return a function of the C library of macOS, or None if it is missing."""
    try:
        import ctypes

        return getattr(ctypes.CDLL(None), name, None)
    except (ImportError, OSError):
        return None
