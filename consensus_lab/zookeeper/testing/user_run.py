"""One run of a user's test: in a thread of its own, so that it can hang, and can have an event loop of its own."""

from __future__ import annotations

import asyncio
import contextvars
import gc
import inspect
import subprocess
import sys
import sysconfig
import threading
import traceback
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from pathlib import Path
from traceback import FrameSummary
from typing import Any

from consensus_lab.language.sentences import tr

__tracebackhide__ = True  # pytest shows the user's frames, not these

Test = Callable[[str], object]
"""Takes the addresses of the servers. It may be an `async def`."""

LIBRARIES = (
    *(sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib")),
    str(Path(__file__).parents[2]),
    "<frozen",
)
"""Where code lies that the user did not write."""

STOPPING, ENDING = 15.0, 2.0
"""The most seconds to wait for the clients that a run has left behind, and then for its own thread if that hangs."""


class UserRun:
    """Calls `test(hosts)`. Afterwards it has `hung`, or raised `error`, or passed."""

    def __init__(self, test: Test, hosts: str) -> None:
        self.error: BaseException | None = None
        self.hung = False
        self.frames: list[FrameSummary] = []  # the user's lines at which it failed or hangs
        self._task: asyncio.Task[Any] | None = None
        self._awaited: object = None
        self._raised: BaseException | None = None
        arguments = self._call, test, hosts
        self._thread = threading.Thread(
            target=contextvars.copy_context().run, args=arguments, name="zookeeper test", daemon=True
        )

    @property
    def failed(self) -> bool:
        return self.hung or self.error is not None

    def run(self, time_limit: float) -> None:
        self._thread.start()
        self._thread.join(min(time_limit, threading.TIMEOUT_MAX))
        self.hung = self._thread.is_alive()
        if self.hung:
            self.frames = self._stack()
        elif self._raised is not None:
            self.error = self._raised
            self.frames = _of_user(traceback.extract_tb(innermost(self.error).__traceback__))

    def where(self) -> FrameSummary | None:
        """The user's line that runs or waits now."""
        return next(reversed(self._stack()), None)

    def clean_up(self, ports: list[int], clients_left: bool) -> None:
        """Cancel a coroutine that hangs, and stop kazoo's clients of these ports, which wakes most calls that hang."""
        if self.hung and self._task is not None:
            with suppress(RuntimeError):  # it has ended just now
                self._task.get_loop().call_soon_threadsafe(self._task.cancel)
        if clients_left:
            stopping = threading.Thread(target=_stop_kazoo, args=[ports], daemon=True)  # a watcher may hang, too
            stopping.start()
            stopping.join(STOPPING)
        if self._thread.is_alive():
            self._thread.join(ENDING)

    def _call(self, test: Test, hosts: str) -> None:
        try:
            result = test(hosts)
            if inspect.isawaitable(result):
                result = asyncio.run(self._wait_for(result))
            # A lambda cannot assert, and its failure must not count as a pass.
            if isinstance(result, subprocess.CompletedProcess):
                result.check_returncode()
            if result is False:
                raise AssertionError(tr("the test returned False"))
        except BaseException as error:  # pytest.fail raises no Exception
            self._raised = error

    async def _wait_for(self, awaited: Awaitable[object]) -> object:
        self._task, self._awaited = asyncio.current_task(), awaited
        return await awaited

    def _stack(self) -> list[FrameSummary]:
        """A coroutine that waits is on no thread's stack: its frames are found by following what it awaits."""
        top = sys._current_frames().get(self._thread.ident or 0)
        frames = _of_user(traceback.extract_stack(top)) if top else []
        waiting, awaited = [], self._awaited
        while frame := getattr(awaited, "cr_frame", None):
            waiting.append((frame, frame.f_lineno))
            awaited = getattr(awaited, "cr_await", None)
        chain = _of_user(traceback.StackSummary.extract(iter(waiting)))
        return max(frames, chain, key=len)


def innermost(error: BaseException) -> BaseException:
    """The first error of a group, as a TaskGroup raises it."""
    return innermost(error.exceptions[0]) if isinstance(error, BaseExceptionGroup) else error


def _of_user(frames: Iterable[FrameSummary]) -> list[FrameSummary]:
    return [f for f in frames if not f.filename.startswith(LIBRARIES) and "site-packages" not in f.filename]


def _stop_kazoo(ports: list[int]) -> None:
    """A kazoo client that nobody stops calls its servers for ever, and logs each attempt into later tests."""
    kazoo = sys.modules.get("kazoo.client")
    if kazoo is None:
        return
    for client in [each for each in gc.get_objects() if issubclass(type(each), kazoo.KazooClient)]:
        with suppress(Exception):  # the user's thread may be closing it, too
            if any(host == "127.0.0.1" and port in ports for host, port in client.hosts):
                client.stop()
                client.close()
