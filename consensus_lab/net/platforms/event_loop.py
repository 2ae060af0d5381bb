"""The event loop of a server, the signals that stop it, and the settings of its interpreter.

Windows' usual loop closes a listening socket when a caller resets its connection while it is being accepted, and it
has no `add_reader`. So servers run on the loop with a selector there, as they do elsewhere.
"""

import asyncio
import errno
import gc
import os
import select
import selectors
import signal
import sys
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import Any

from consensus_lab.net.platforms import WINDOWS

ReadySockets = list[tuple[selectors.SelectorKey, int]]
"""The result of a selector: each socket that is ready, with a mask of EVENT_READ and EVENT_WRITE."""

SOCKETS_PER_SELECT = 500
"""One call of `select` watches at most this many sockets, because Python for Windows refuses more than 512."""
PARTIAL_WAIT = 0.005
"""If there are more sockets than that, only some can be waited for, and that wait lasts at most this many seconds."""
LONGEST_WAIT = 0.2
"""No wait lasts longer than this many seconds, because Ctrl-C does not interrupt `select` on Windows."""
SOCKET_ERRORS = {
    errno.EADDRINUSE: "Address already in use",
    errno.EADDRNOTAVAIL: "Cannot assign requested address",
    errno.ECONNABORTED: "Software caused connection abort",
    errno.ECONNREFUSED: "Connection refused",
    errno.ECONNRESET: "Connection reset by peer",
    errno.EHOSTUNREACH: "No route to host",
    errno.ENETUNREACH: "Network is unreachable",
    errno.ETIMEDOUT: "Connection timed out",
}


class WindowsSelector(selectors.SelectSelector):
    """Watches any number of sockets, and returns often enough for Python to run its signal handlers."""

    def select(self, timeout: float | None = None) -> ReadySockets:
        if timeout is None:
            timeout = LONGEST_WAIT
        timeout = min(max(timeout, 0), LONGEST_WAIT)
        if len(self.get_map()) <= SOCKETS_PER_SELECT:
            return super().select(timeout)

        # Poll all groups of sockets but the first without waiting. If none is ready, wait briefly on the first group.
        keys = list(self.get_map().values())
        ready_in_later_groups: ReadySockets = []
        for start in range(SOCKETS_PER_SELECT, len(keys), SOCKETS_PER_SELECT):
            ready_in_later_groups += _select_among(keys[start : start + SOCKETS_PER_SELECT], timeout=0)
        wait = 0 if ready_in_later_groups else min(timeout, PARTIAL_WAIT)
        return _select_among(keys[:SOCKETS_PER_SELECT], wait) + ready_in_later_groups


def _select_among(keys: list[selectors.SelectorKey], timeout: float) -> ReadySockets:
    """Call `select` for one group of sockets, and return those that are ready."""
    readers = [key.fd for key in keys if key.events & selectors.EVENT_READ]
    writers = [key.fd for key in keys if key.events & selectors.EVENT_WRITE]
    can_read, can_write, failed = select.select(readers, writers, writers, timeout)
    readable = set(can_read)
    # Windows reports a failed attempt to connect in the third list, whereas other systems call that socket writable.
    writable = {*can_write, *failed}

    ready = []
    for key in keys:
        events = 0
        if key.fd in readable:
            events |= selectors.EVENT_READ
        if key.fd in writable:
            events |= selectors.EVENT_WRITE
        if events:
            ready.append((key, events))
    return ready


def windows_loop() -> asyncio.AbstractEventLoop:
    return asyncio.SelectorEventLoop(WindowsSelector())


def plain_loop() -> asyncio.AbstractEventLoop:
    """Create an event loop of the standard library."""
    return windows_loop() if WINDOWS else asyncio.SelectorEventLoop()


def fastest_loop() -> asyncio.AbstractEventLoop:
    """Create uvloop's event loop if the extra `fast` is installed, and otherwise that of the standard library."""
    try:
        import uvloop
    except ImportError:
        return plain_loop()
    return uvloop.new_event_loop()


def run_on[T](make_loop: Callable[[], asyncio.AbstractEventLoop], main: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine as `asyncio.run` does, but on the loop that `make_loop` creates."""
    with asyncio.Runner(loop_factory=make_loop) as runner:
        return runner.run(main)


def from_any_thread(function: Callable[..., object]) -> Callable[..., None]:
    """Wrap a function so that any thread can have the running loop call it. After the loop ends, nothing happens."""
    loop = asyncio.get_running_loop()

    def call(*arguments: object) -> None:
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(function, *arguments)

    return call


def on_stop_signals(stop: Callable[[], object], *, or_hangup: bool = False) -> None:
    """Let Ctrl-C and SIGTERM call `stop` in the running loop. With `or_hangup`, closing the terminal does so too.

    No process can send SIGTERM on Windows, where Ctrl-Break takes its place.
    """
    if WINDOWS:
        stop_soon = from_any_thread(stop)
        for name in ("SIGINT", "SIGBREAK"):  # by name, because the type checker knows SIGBREAK only on Windows
            signal.signal(getattr(signal, name), lambda number, frame: stop_soon())
        return
    stop_signals = [signal.SIGINT, signal.SIGTERM]
    if or_hangup and signal.getsignal(signal.SIGHUP) != signal.SIG_IGN:  # respect `nohup`, which ignores it
        stop_signals.append(signal.SIGHUP)
    for stop_signal in stop_signals:
        asyncio.get_running_loop().add_signal_handler(stop_signal, stop)


def error_text(number: int) -> str:
    """Return the description of an `errno`. On Windows, `os.strerror` calls every error of a socket unknown."""
    return SOCKET_ERRORS.get(number) or os.strerror(number)


# -- the interpreter ---------------------------------------------------------------------------------------------------

NEVER = 1_000_000_000
"""A threshold of the garbage collector that is never reached."""


def tune_interpreter() -> None:
    """Tune the interpreter for a server. Call this after all imports and before the first request."""
    # After every fsync, the thread that syncs the log must wait for the interpreter's lock. Let that take 0.2 ms
    # instead of the usual 5 ms.
    sys.setswitchinterval(0.0002)
    # Look for reference cycles only among new objects. A large tree or log has none, and a search through it would
    # stop the server for 0.1 s and more.
    gc.set_threshold(20_000, NEVER, NEVER)
    # Never search the objects that exist by now, such as the imported modules.
    gc.freeze()
