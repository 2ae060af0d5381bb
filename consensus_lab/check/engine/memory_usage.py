"""Measures the memory of this process, if the system supports it."""

from __future__ import annotations

import sys
from pathlib import Path

MEGABYTE = 1_000_000
_STATUS = Path("/proc/self/statm")


def held() -> int:
    """Bytes in use now on Linux and Windows, the maximum so far elsewhere, and 0 where the system does not tell."""
    try:
        import resource
    except ImportError:  # not a Unix
        return _held_on_windows()
    try:
        return int(_STATUS.read_text(encoding="ascii").split()[1]) * resource.getpagesize()
    except OSError:  # not Linux
        unit = 1 if sys.platform == "darwin" else 1024
        return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit


def _held_on_windows() -> int:
    """The working set. PROCESS_MEMORY_COUNTERS is two numbers of 32 bits and eight sizes, of which it is the second."""
    try:
        import ctypes

        ask = vars(ctypes)["windll"].kernel32.K32GetProcessMemoryInfo
    except (ImportError, KeyError):  # nor is it Windows, as in a browser
        return 0
    size = ctypes.sizeof(ctypes.c_size_t)
    counters, this_process = ctypes.create_string_buffer(8 + 8 * size), ctypes.c_void_p(-1)
    ask(this_process, counters, len(counters))
    return int.from_bytes(counters.raw[8 + size : 8 + 2 * size], "little")
