"""The limits that the operating system enforces on the process in which a student's code runs.

`user_code.time_limit` stops a loop in Python. It cannot stop a single call into C that never returns, such as
``10**10**10``, or a loop that fills the memory. The systems differ in what they offer against those:

- Windows cannot limit CPU time, so wall-clock time is limited instead. A test fails only if it exceeds that twice.
- Only Linux limits the memory. Elsewhere a rule can take as much as it gets in the second before it is stopped.
- In a browser the worker limits the memory, and the page ends a worker that is stuck.
"""

import faulthandler
import signal
import sys
import time
import traceback
from contextlib import suppress
from pathlib import Path
from types import FrameType

from consensus_lab.user_code import time_limit

try:
    import resource
except ImportError:  # on Windows and in a browser
    resource = None  # type: ignore[assignment]

MEGABYTE = 1 << 20
SPAN = 3
"""The process is ended if it uses this many seconds of CPU time without renewing its watchdog, as in a long C call."""
SPAN_TO_EXPLAIN = 20
"""The same limit while a failure is stored and drawn. The verdict is known then, and must not be lost to a picture."""
SPAN_BY_THE_CLOCK = 30.0
"""The limit in wall-clock seconds where CPU time cannot be limited. It is longer, to allow for a busy machine."""
CHARGED = -8
"""Linux's number for the clock of this process that it compares with RLIMIT_CPU (CPUCLOCK_PROF)."""


def limit_memory(megabytes: float) -> None:
    """Let a request for more memory raise MemoryError, if the system allows that.

    macOS refuses a limit below all that the process has mapped, and that is many gigabytes from its start.
    """
    if resource is not None:
        _, hard = resource.getrlimit(resource.RLIMIT_DATA)
        soft = _capped(int(megabytes * MEGABYTE), hard)
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_DATA, (soft, hard))


def _capped(wanted: int, hard_limit: int) -> int:
    """The soft limit to set, which must not exceed the hard limit. A negative hard limit means that there is none."""
    return wanted if hard_limit < 0 else min(wanted, hard_limit)


def no_limits() -> None:
    """Lift the limits on memory and CPU time that this process has inherited."""
    if resource is not None:
        for limit in (resource.RLIMIT_DATA, resource.RLIMIT_CPU):
            _, hard = resource.getrlimit(limit)
            with suppress(ValueError, OSError):
                resource.setrlimit(limit, (hard, hard))


def _charged_time() -> float:
    """The seconds of CPU time that the operating system has counted against this process's limit.

    Linux counts by sampling: it charges a whole timer tick to the process that is running when the tick comes. On a
    busy machine, that count can grow a seventh faster than the exact `time.process_time`. If we set the limit from the
    exact time, Linux would end a healthy process after about twenty seconds.
    """
    if sys.platform == "linux":
        with suppress(OSError):
            # CHARGED is the id of Linux's clock with that count.
            return max(time.clock_gettime(CHARGED), time.process_time())
    return time.process_time()


def _abort_worker(_: int, frame: FrameType | None) -> None:
    """Handle the time limit in a browser: abort the worker, and give the page the stack in faulthandler's format."""
    assert time_limit.web_worker is not None
    lines = []
    for caller, line in traceback.walk_stack(frame):
        code = caller.f_code
        lines.append(f'File "{code.co_filename}", line {line} in {code.co_name}')
    time_limit.web_worker.abort("\n".join(lines))


class Watchdog:
    """Ends this process unless it is renewed within SPAN seconds of CPU time.

    Before the process ends, its stack is written to the file `stack`, so that the grader can say which code hung.
    """

    def __init__(self, stack: Path) -> None:
        self._stack = stack.open("w", encoding="utf-8")
        self._span = SPAN
        if time_limit.in_browser():
            signal.signal(signal.SIGXCPU, _abort_worker)
        elif resource is not None:
            # At the limit the system sends SIGXCPU, which ends the process. It should not leave a core dump.
            _, hard = resource.getrlimit(resource.RLIMIT_CORE)
            resource.setrlimit(resource.RLIMIT_CORE, (0, hard))
            faulthandler.register(signal.SIGXCPU, self._stack, all_threads=False, chain=True)

    def renew(self, span: int = SPAN) -> None:
        """Give the process at least `span` more seconds. The system's limit is a whole number, so it is rounded up."""
        self._span = span
        self._allow(int(_charged_time()) + 1 + span)

    def rest(self) -> None:
        """Switch the watchdog off until the next `renew`."""
        self._allow(-1)  # no limit

    def _allow(self, seconds: int) -> None:
        """Let the process run until it has used this much CPU time in total. A negative number lifts the limit.

        A browser and Windows have no such limit, so there a timer is started or canceled instead.
        """
        if time_limit.web_worker is not None:
            # In a browser, a timer of the web worker sends the signal instead.
            time_limit.web_worker.timer(signal.SIGXCPU.value, 0)  # This cancels the running timer.
            if seconds >= 0:
                time_limit.web_worker.timer(signal.SIGXCPU.value, 1 + self._span)
        elif resource is not None:
            # On Unix, the system limits the CPU time. Negative `seconds` lift that limit as far as is allowed.
            _, hard = resource.getrlimit(resource.RLIMIT_CPU)
            soft = hard if seconds < 0 else _capped(seconds, hard)
            resource.setrlimit(resource.RLIMIT_CPU, (soft, hard))
        elif seconds < 0:  # type: ignore[unreachable]
            # On Windows, a timer of faulthandler writes the stack and ends the process. Here that timer is stopped.
            faulthandler.cancel_dump_traceback_later()
        else:  # faulthandler's thread is written in C, so it runs even while a call holds the interpreter's lock.
            faulthandler.dump_traceback_later(SPAN_BY_THE_CLOCK, file=self._stack, exit=True)
