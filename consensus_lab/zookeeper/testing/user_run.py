"""One run of a user's test: in a thread of its own, so that it can hang, and can have an event loop of its own."""

from __future__ import annotations

import asyncio
import atexit
import contextvars
import gc
import inspect
import re
import subprocess
import sys
import sysconfig
import threading
import traceback
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from pathlib import Path
from traceback import FrameSummary
from types import FrameType
from typing import Any
from weakref import WeakSet

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.testing.causes import innermost
from consensus_lab.zookeeper.testing.unpatched import real_clock

__tracebackhide__ = True  # pytest shows the user's frames, not these

Test = Callable[[str], object]
"""Takes the addresses of the servers. It may be an `async def`."""

Caller = tuple[int, "asyncio.Task[Any] | None"]
"""The id of a thread, and the task that runs in it."""

NO_REQUESTS = ("start", "_retry", "_session_callback", "_make_state_change")
"""Functions of kazoo's client in which a thread can be for long without a request of its own."""

STOPPING, ENDING = 15.0, 2.0
"""The most seconds to wait for the clients that a run has left behind, and then for its own thread if that hangs."""


class UserRun:
    """Calls `test(hosts)`. Afterwards it has `hung`, or raised `error`, or passed."""

    def __init__(self, test: Test, hosts: str) -> None:
        self.error: BaseException | None = None
        self.hung = False
        self.frames: list[FrameSummary] = []  # the user's lines at which it failed or hangs
        self.others: dict[str, FrameSummary] = {}  # if it hangs: where its other threads were, by their names
        self.blockers: list[str] = []  # those of them that Python waits for when it exits
        self.handling: BaseException | None = None  # if it hangs in an `except` or a `finally`: what has led there
        self.timeouts: list[str] = []  # if it has failed: what the report says of sessions that timed out
        self._older = set(threading.enumerate())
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
            self.frames, self.handling = self._stack(), handled_by(self._thread) or _handled_in(self._awaited)
            self.others = {it.name: place for it, place in busy(self._older).items() if it is not self._thread}
        elif self._raised is not None:
            self.error = self._raised
            self.frames = of_user(traceback.extract_tb(innermost(self.error).__traceback__))

    def where(self, session: int) -> FrameSummary | None:
        """The user's line that waits for an answer in this session. None if several may, or none: a guess misleads."""
        tops = top_frames()
        stacks = [[place_of(top)] for top in tops.values() if _calls_kazoo(top, session)]
        if not stacks and self._task is not None:
            stacks = self._tasks_that_ask(self._task)
        elif not stacks and (top := tops.get(self._thread.ident or 0)):  # it may wait for a program that it has started
            waits = any(frame.f_globals.get("__name__") == "subprocess" for frame, _ in traceback.walk_stack(top))
            stacks = [self._stack()] if waits else []
        return stacks[0][-1] if len(stacks) == 1 and stacks[0] else None

    def besides(self, callers: Collection[Caller], session: int) -> list[FrameSummary]:
        """The lines at which threads and tasks other than these wait for an answer. Other processes are not seen."""
        threads, tasks = {thread for thread, _ in callers}, {task for _, task in callers if task}
        tops = [top for thread, top in top_frames().items() if thread not in threads]
        found = [place_of(top) for top in tops if _calls_kazoo(top, session)]
        if self._task is not None and tasks and not any(map(_may_ask, tasks)):
            asking = filter(_may_ask, asyncio.all_tasks(self._task.get_loop()) - tasks)
            found += [frame for task in asking for frame in of_user(_chain(task.get_coro()))[-1:]]
        return found

    def _tasks_that_ask(self, main: asyncio.Task[Any]) -> list[list[FrameSummary]]:
        """The user's frames of each task that waits in our client. Of a test without further tasks, its own."""
        chains = [_chain(task.get_coro()) for task in asyncio.all_tasks(main.get_loop()) if task is not main]
        chains = [chain for chain in chains if of_user(chain)]
        if not chains:
            return [self._stack()]
        chains.append(_chain(self._awaited))
        return [of_user(chain) for chain in chains if any(frame.filename.startswith(OURS) for frame in chain)]

    def clean_up(self, ports: Collection[int], clients_left: bool, spared: Collection[object]) -> None:
        """Cancel a coroutine that hangs, and stop kazoo's clients of these ports, which wakes most calls that hang."""
        if self.hung and self._task is not None:
            with suppress(RuntimeError):  # it has ended just now
                self._task.get_loop().call_soon_threadsafe(self._task.cancel)
        if clients_left:
            # in a thread, because a watcher may hang, too
            stopping = threading.Thread(target=_stop_kazoo, args=[ports, spared], name="zookeeper test", daemon=True)
            stopping.start()
            stopping.join(STOPPING)
        if self._thread.is_alive():
            self._thread.join(ENDING)
        if self.failed:
            abandon(self._older)
        if self.hung:
            self.blockers = [thread.name for thread in busy(self._older) if not thread.daemon]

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
        """The loop gets the real clock: under a frozen one, a client would wait for ever before it connects again."""
        with suppress(AttributeError):  # uvloop, which has a clock of its own
            asyncio.get_running_loop().time = real_clock  # type: ignore[method-assign]
        self._task, self._awaited = asyncio.current_task(), awaited
        return await awaited

    def _stack(self) -> list[FrameSummary]:
        """A coroutine that waits is on no thread's stack: its frames are found by following what it awaits."""
        top = top_frames().get(self._thread.ident or 0)
        frames = of_user(traceback.extract_stack(top)) if top else []
        return max(frames, of_user(_chain(self._awaited)), key=len)


def caller() -> Caller:
    with suppress(RuntimeError):  # no event loop runs
        return threading.get_ident(), asyncio.current_task()
    return threading.get_ident(), None


def _may_ask(task: asyncio.Task[Any]) -> bool:
    """Whether a task runs, or waits for an answer of our client."""
    if getattr(task.get_coro(), "cr_running", False):
        return True
    if not hasattr(task, "_fut_waiter"):  # it is private; a task's description names the same future
        return bool(re.search(r"wait_for=<\w*Answer\b", repr(task)))
    return any(kind.__name__ == "Answer" for kind in type(task._fut_waiter).__mro__)


def _chain(awaited: object) -> list[FrameSummary]:
    """The frames of a coroutine, and of those that it awaits."""
    waiting = []
    while frame := getattr(awaited, "cr_frame", None):
        waiting.append((frame, frame.f_lineno))
        awaited = getattr(awaited, "cr_await", None)
    return traceback.StackSummary.extract(iter(waiting))


def _handled_in(awaited: object) -> BaseException | None:
    """The error that a waiting coroutine is handling, or else one that it awaits.

    No attribute has it, but CPython names it last to the garbage collector. On another Python the report lacks it.
    """
    if not inspect.iscoroutine(awaited):
        return None
    last = next(reversed(gc.get_referents(awaited)), None)
    return last if isinstance(last, BaseException) else _handled_in(awaited.cr_await)


def _calls_kazoo(top: FrameType, session: int) -> bool:
    """Whether a thread is inside a method of the kazoo client with this session, or of one of its transactions.

    One that has come there through an inner function is kazoo's own, and goes on with another thread's `ensure_path`.
    """
    for frame, _ in reversed(list(traceback.walk_stack(top))):
        if frame.f_globals.get("__name__") == "kazoo.client" and frame.f_code.co_name not in NO_REQUESTS:
            if "<locals>" in frame.f_code.co_qualname:
                return False
            owner = frame.f_locals.get("self")
            if last_session_of(getattr(owner, "client", owner)) == session:
                return True
    return False


def last_session_of(client: object) -> int | None:
    """The id of a client's session, also while it is not connected. Then `client_id` is None, in kazoo and in ours.

    kazoo has that id only in a private attribute. Without it, a kazoo client's session is known only while connected.
    """
    if pair := getattr(client, "client_id", None):
        return int(pair[0])
    ours = getattr(getattr(client, "cnxn", None), "session", None)
    return getattr(client, "_session_id", None) or getattr(ours, "id", None) or None


def kazoo_clients() -> list[Any]:
    """All in this process."""
    kazoo = sys.modules.get("kazoo.client")
    return [] if kazoo is None else [each for each in gc.get_objects() if issubclass(type(each), kazoo.KazooClient)]


def _stop_kazoo(ports: Collection[int], spared: Collection[object]) -> None:
    """A kazoo client that nobody stops calls its servers for ever, and logs each attempt into later runs and tests."""
    clients = []
    for client in kazoo_clients():
        with suppress(Exception):  # the user's thread may still be making it
            if client not in spared and any(host == "127.0.0.1" and port in ports for host, port in client.hosts):
                clients.append(client)
                atexit.unregister(client.handler.stop)  # it would wait for a watcher that hangs
    for client in clients:
        with suppress(Exception):  # the user's thread may be closing it, too
            client.stop()
            client.close()


# -- the test's other threads: where they are, and whether they will let Python exit -----------------------------------

OURS = str(Path(__file__).parents[2])
PYTHONS = sysconfig.get_path("stdlib")
LIBRARIES = (PYTHONS, *(sysconfig.get_path(name) for name in ("purelib", "platlib")), OURS, "<frozen")
"""Where code lies that the user did not write."""

POOL = "concurrent.futures.thread"

_abandoned: WeakSet[threading.Thread] = WeakSet()
"""Left by earlier runs, and not to be blamed on a later one."""


def top_frames() -> dict[int, FrameType]:
    """The present frame of each thread, by its id. On a Python that cannot tell, reports name no thread's line."""
    return getattr(sys, "_current_frames", dict)()


def handled_by(thread: threading.Thread) -> BaseException | None:
    """The error that a thread is handling, if this Python can tell."""
    handled: dict[int, object] = getattr(sys, "_current_exceptions", dict)()
    found = handled.get(thread.ident or 0)
    error = found[1] if isinstance(found, tuple) else found  # a tuple before Python 3.12
    return error if isinstance(error, BaseException) else None


def of_user(frames: Iterable[FrameSummary]) -> list[FrameSummary]:
    return [f for f in frames if not f.filename.startswith(LIBRARIES) and "site-packages" not in f.filename]


def place_of(top: FrameType) -> FrameSummary:
    """The line that best says what a thread does: the user's last one, or else that of a library's recipe."""
    frames = traceback.extract_stack(top)
    packages = [frame for frame in frames if "-packages" in frame.filename]
    recipes = [frame for frame in packages if Path(frame.filename).parent.name == "recipe"]
    return (of_user(frames) or recipes or packages or frames)[-1]


def busy(older: Collection[threading.Thread]) -> dict[threading.Thread, FrameSummary]:
    """Where each thread is that works for a test. Of the `older` ones, only a pool's can have been given work."""
    tops, found = top_frames(), {}
    for thread in threading.enumerate():
        if thread not in _abandoned and (top := tops.get(thread.ident or 0)):
            calls = {(frame.f_globals.get("__name__"), frame.f_code.co_name) for frame, _ in traceback.walk_stack(top)}
            is_users = thread not in older and (POOL, "_worker") not in calls
            if (POOL, "run") in calls or (is_users and (not thread.daemon or of_user(traceback.extract_stack(top)))):
                found[thread] = place_of(top)
    return found


def abandon(older: Collection[threading.Thread]) -> None:
    """Let Python exit without the threads of the pools that a failed run has made.

    They are daemons, like the run's own thread, which has started them. Yet at its exit Python waits for each thread of
    each pool, so pytest would print its report and never end. There is no public way to say no: without the
    private table, the report is the same, and pytest ends only when those threads do.
    """
    awaited = getattr(sys.modules.get(POOL), "_threads_queues", {})
    for thread in threading.enumerate():
        if thread.daemon and thread not in older:
            awaited.pop(thread, None)
            _abandoned.add(thread)
