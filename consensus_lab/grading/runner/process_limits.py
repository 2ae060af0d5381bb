"""Limits that the system sets for the process in which a student's code runs.

`scenarios.time_limit` stops a loop in Python. It cannot stop a single call into C that never returns, such as
``10**10**10``, nor a loop that fills the memory. Windows has no limit of processor time, so a clock stands in for it.
Only Linux limits the memory. Elsewhere a rule can take as much as it gets in the second after which it is stopped.
In a browser the worker limits the memory, and the page ends a worker that is stuck.
"""

from __future__ import annotations

import faulthandler
import signal
import sys
import time
import traceback
from contextlib import suppress
from pathlib import Path
from types import FrameType

from consensus_lab.scenarios import time_limit

try:
    import resource
except ImportError:  # on Windows and in a browser
    resource = None  # type: ignore[assignment]

MEGABYTE = 1 << 20
SPAN = 3
"""Seconds of processor time in one call into C after which the process is ended."""
SPAN_BY_THE_CLOCK = 30.0
"""The same where processor time cannot be limited. It is longer, because a busy machine lets a process wait."""
CHARGED = -8
"""Linux's number for the clock of this process that it compares with RLIMIT_CPU (CPUCLOCK_PROF)."""


def limit_memory(megabytes: float) -> None:
    """Let a request for more memory raise MemoryError, if the system allows that.

    macOS refuses a limit below all that the process has mapped, and that is many gigabytes from its start.
    """
    if resource is not None:
        _, hard = resource.getrlimit(resource.RLIMIT_DATA)
        most = int(megabytes * MEGABYTE)
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_DATA, (most if hard < 0 else min(most, hard), hard))


def no_limits() -> None:
    """Take back the limits of memory and processor time that this process has inherited."""
    if resource is not None:
        for limit in (resource.RLIMIT_DATA, resource.RLIMIT_CPU):
            _, hard = resource.getrlimit(limit)
            with suppress(ValueError, OSError):
                resource.setrlimit(limit, (hard, hard))


def _charged_time() -> float:
    """The seconds that the system counts against the limit of processor time.

    Linux charges a whole tick to the process that runs when the tick comes, but `time.process_time` is exact. On a busy
    machine the first can run a seventh faster. A limit set from the second would then end a healthy process after about
    twenty seconds, however often it is renewed.
    """
    if sys.platform == "linux":
        with suppress(OSError):
            return max(time.clock_gettime(CHARGED), time.process_time())
    return time.process_time()


def _abort_worker(_: int, frame: FrameType | None) -> None:
    """Give the page the stack as faulthandler would write it."""
    assert time_limit.web_worker is not None
    calls = ((each.f_code, line) for each, line in traceback.walk_stack(frame))
    lines = (f'File "{code.co_filename}", line {line} in {code.co_name}' for code, line in calls)
    time_limit.web_worker.abort("\n".join(lines))


class Watchdog:
    """Ends this process if it is not renewed within SPAN seconds of processor time, and writes down which code was
    running.
    """

    def __init__(self, stack: Path) -> None:
        self._stack = stack.open("w", encoding="utf-8")
        if time_limit.in_browser():
            signal.signal(signal.SIGXCPU, _abort_worker)
        elif resource is not None:
            resource.setrlimit(resource.RLIMIT_CORE, (0, resource.getrlimit(resource.RLIMIT_CORE)[1]))
            faulthandler.register(signal.SIGXCPU, self._stack, all_threads=False, chain=True)

    def renew(self) -> None:
        """Begin to count again."""
        self._allow(int(_charged_time()) + 1 + SPAN)

    def rest(self) -> None:
        """Count nothing until the next `renew`."""
        self._allow(-1)

    def _allow(self, seconds: int) -> None:
        if time_limit.web_worker is not None:
            time_limit.web_worker.timer(signal.SIGXCPU.value, 0)
            if seconds >= 0:
                time_limit.web_worker.timer(signal.SIGXCPU.value, 1 + SPAN)
        elif resource is not None:
            _, hard = resource.getrlimit(resource.RLIMIT_CPU)
            soft = hard if seconds < 0 else seconds if hard < 0 else min(seconds, hard)
            resource.setrlimit(resource.RLIMIT_CPU, (soft, hard))
        elif seconds < 0:  # type: ignore[unreachable]
            faulthandler.cancel_dump_traceback_later()
        else:  # its thread is written in C, so it runs while a call holds the interpreter
            faulthandler.dump_traceback_later(SPAN_BY_THE_CLOCK, file=self._stack, exit=True)
