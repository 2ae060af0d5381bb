"""Starts and ends child processes, and reads the pipe from the parent.

A child ends when its standard input does. That works on every system, needs no signal, and also happens when the parent
is killed.
"""

import os
import select
import signal
import stat
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from weakref import WeakKeyDictionary

from consensus_lab.installation import python_command
from consensus_lab.net.platforms import WINDOWS

if WINDOWS:
    from consensus_lab.net.platforms import windows

STDIN = 0
JANITOR = str(Path(__file__).absolute().with_name("janitor.py"))
"""A script that removes a folder when its parent process has ended."""
MAX_OPEN_FILES = 1 << 20
"""The limit that a server asks for. With a far higher one, a child that closes each descriptor would take minutes."""
MAX_OPEN_FILES_ON_MACOS = 10_240
"""macOS may refuse a higher limit than this, although it reports that there is no maximum."""

BACKGROUND_NICENESS = 5
"""A process with this much more niceness gets a quarter of a core that another process wants, too."""

_job_closers: WeakKeyDictionary[subprocess.Popen[bytes], Callable[[], object]] = WeakKeyDictionary()
"""Windows has jobs in place of process groups. For each process of `start_group`, this function ends its job."""


def start_apart(command: Sequence[str], *, own_session: bool = False, **options: Any) -> subprocess.Popen[bytes]:
    """Start a process as `Popen` does, but so that neither Ctrl-C nor the end of its parent's group reaches it.

    With `own_session`, the process also outlives the terminal.
    """
    if WINDOWS:
        return windows.start_apart(command, own_console=own_session, **options)
    process_group = None if own_session else 0  # 0 creates a new group, which a new session has anyway
    return subprocess.Popen(command, start_new_session=own_session, process_group=process_group, **options)


def lower_priority(process: subprocess.Popen[bytes]) -> None:
    """Let this process run before a child that it has just started, whenever the two compete for a core.

    On Windows this has no effect.
    """
    if WINDOWS:
        return
    with suppress(OSError):  # the child has already ended
        own_niceness = os.getpriority(os.PRIO_PROCESS, 0)
        os.setpriority(os.PRIO_PROCESS, process.pid, own_niceness + BACKGROUND_NICENESS)


@contextmanager
def ctrl_c_held_back() -> Iterator[None]:
    """Delay Ctrl-C for this thread until the block ends. A process that is started in the block never receives it.

    On Windows this has no effect.
    """
    if WINDOWS:
        yield
        return
    previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)


def start_group(command: Sequence[str], **options: Any) -> subprocess.Popen[bytes]:
    """Start a process as `Popen` does, but so that `end_group` can kill it together with its descendants."""
    process = start_apart(command, own_session=True, **options)
    if WINDOWS:
        with suppress(OSError):  # the process has already ended, or jobs are forbidden here
            _job_closers[process] = windows.make_job(process)
    return process


def end_group(process: subprocess.Popen[bytes]) -> None:
    """Kill a process of `start_group` and its descendants, except those that were started with `start_apart`."""
    if WINDOWS:
        process.kill()
        close_job = _job_closers.pop(process, None)
        if close_job is not None:
            close_job()
    else:
        with suppress(ProcessLookupError, PermissionError):  # macOS raises the latter if the group has ended
            os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def wait_for(process: subprocess.Popen[bytes], seconds: float) -> bool:
    """Wait at most this many seconds for a process to end, and return whether it has."""
    # Wait in slices of less than a second, because Windows runs no signal handler during a wait.
    slice_count = int(seconds) + 1
    for _ in range(slice_count):
        with suppress(subprocess.TimeoutExpired):
            process.wait(seconds / slice_count)
            return True
    return False


def hire_janitor(folder: Path) -> subprocess.Popen[bytes]:
    """Start a process that removes this folder when its input is closed, as it is when this process is killed."""
    command = python_command("-I", "-S", JANITOR, str(folder))  # -I and -S: load only the standard library
    # The janitor must not inherit our output, or else whoever reads that output would have to wait for the janitor.
    return start_apart(
        command, own_session=True, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )


def allow_many_files() -> None:
    """Raise the limit of open files, as a JVM does: each client needs one, and a process starts with 1,024 or 256."""
    if WINDOWS:
        return
    import resource

    soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    for target in (MAX_OPEN_FILES, MAX_OPEN_FILES_ON_MACOS):  # the second is tried only if the first fails
        new_limit = target if hard_limit == resource.RLIM_INFINITY else min(hard_limit, target)
        if 0 <= soft_limit < new_limit:  # a negative number means that there is no limit
            with suppress(ValueError, OSError):
                resource.setrlimit(resource.RLIMIT_NOFILE, (new_limit, hard_limit))
                return


# -- the standard input ------------------------------------------------------------------------------------------------


def has_live_input() -> bool:
    """Whether the standard input is a terminal or a pipe. A command in the background has a file or /dev/null."""
    with suppress(OSError):
        mode = os.fstat(STDIN).st_mode
        return stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode) or os.isatty(STDIN)
    return False


def is_in_foreground() -> bool:
    """Whether this process may set up its terminal. Raises OSError if it has none."""
    return WINDOWS or os.tcgetpgrp(STDIN) == os.getpgrp()


def follow_input(*, on_end: Callable[[], object], on_line: Callable[[bytes], object] = lambda line: None) -> None:
    """Read the standard input in a thread, which calls `on_line` with each line and its line break, and then `on_end`.

    The thread reads the file descriptor directly, because Python cannot exit while a thread waits in `sys.stdin`.
    """
    descriptor = STDIN
    if WINDOWS:
        # There a waiting read also blocks whoever merely looks at the standard input, as numpy does when it is
        # imported. So move the input to another descriptor, and put the null device in its place.
        descriptor = os.dup(STDIN)
        with open(os.devnull, "rb") as null_device:
            os.dup2(null_device.fileno(), STDIN)
    threading.Thread(target=_read_lines, args=(descriptor, on_line, on_end), daemon=True).start()


def _read_lines(descriptor: int, on_line: Callable[[bytes], object], on_end: Callable[[], object]) -> None:
    """Call `on_line` with each line that arrives, and `on_end` when the input has ended."""
    partial_line = b""
    while data := _read_chunk(descriptor):
        *lines, partial_line = (partial_line + data).split(b"\n")
        for line in lines:
            on_line(line + b"\n")
    if partial_line:
        on_line(partial_line)
    on_end()


def _read_chunk(descriptor: int) -> bytes:
    """Wait for input and return it. The result is empty when the input has ended."""
    with suppress(OSError):  # the terminal was closed
        if not WINDOWS:
            # A job in the background is suspended as soon as it reads from its terminal, so first wait for input.
            select.select([descriptor], [], [])
        return os.read(descriptor, 1 << 16)
    return b""
