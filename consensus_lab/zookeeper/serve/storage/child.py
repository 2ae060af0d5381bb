"""Runs work in a forked child process, which sees the server's memory as it was at the fork.

For the server this costs a single call: the kernel copies a memory page only when one of the two processes changes it.
So a snapshot needs no lock, and requests need not wait for it. This module does not depend on the kind of work. (Redis
saves its databases in this way.)
"""

from __future__ import annotations

import asyncio
import gc
import os
import signal
import warnings
from collections.abc import Callable
from concurrent.futures import Executor
from contextlib import suppress
from typing import NoReturn

FIRST_OPEN = 3  # the descriptors below are the standard ones
BROKEN = 255  # the exit code after a bug in this project; it is not an errno
YIELDING = 10  # niceness: if all cores are busy, clients go first, and the child gets about a tenth of a core


async def in_child(work: Callable[[], object], waiting: Executor) -> None:
    """Run `work` in a child process, and wait for it in a thread.

    Raises OSError if `work` did. Cancelling this ends the child, and waits until it is gone.

    That wait matters. Until a child first gets a processor, it shares all descriptors of the server: the lock of the
    data folder, and the listening sockets. A killed child needs a processor, too, before it lets go of them. If the
    server ended earlier, the next one would find its folder and its ports in use.
    """
    pid = fork()
    if pid == 0:
        live(work)
    ended = asyncio.get_running_loop().run_in_executor(waiting, os.waitpid, pid, 0)
    try:
        _, status = await asyncio.shield(ended)  # a thread would drop a cancelled job that it has not begun
    except asyncio.CancelledError:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
        await asyncio.wait([ended])
        raise
    code = os.waitstatus_to_exitcode(status)
    if code:
        raise OSError(code, os.strerror(code) if code > 0 else f"the child process was ended by signal {-code}")


async def in_thread(work: Callable[[], object], thread: Executor) -> None:
    """The same where there is no fork, for work that has its own copy of the data. Cancelling waits for its end."""
    ended = asyncio.get_running_loop().run_in_executor(thread, work)
    try:
        await asyncio.shield(ended)
    finally:
        await asyncio.wait([ended])


def fork() -> int:
    """Call os.fork without Python's warning about threads: the child here does not wait for any of them."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)
        return os.fork()


def live(work: Callable[[], object]) -> NoReturn:
    """Run the child process until it exits.

    It first closes its copies of all connections, so that a client sees the end of its connection when the server
    closes it.
    """
    code = BROKEN
    try:
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, signal.SIG_DFL)
        os.closerange(FIRST_OPEN, os.sysconf("SC_OPEN_MAX"))
        gc.disable()  # the collector would write to every page, so the kernel would copy them all
        os.nice(YIELDING)
        work()
        code = 0
    except OSError as error:
        code = error.errno or BROKEN
    finally:
        os._exit(code)
