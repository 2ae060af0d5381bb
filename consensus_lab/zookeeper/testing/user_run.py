"""One run of a user's test. It gets a thread of its own, so that it can hang, and can have its own event loop.

Most of this module finds out which of the user's lines is waiting, for the report. It inspects the stacks of threads
and coroutines, partly through private attributes of Python and kazoo. If one is missing, the report only says less.
"""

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
from typing import Any, NamedTuple
from weakref import WeakSet

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.testing.causes import most_informative
from consensus_lab.zookeeper.testing.unpatched import real_clock

__tracebackhide__ = True  # pytest shows the user's frames, not these

Test = Callable[[str], object]
"""A user's test, which takes the connect string of the servers. It may be an `async def`."""

KAZOO_FUNCTIONS_WITHOUT_REQUEST = ("start", "_retry", "_session_callback", "_make_state_change")
"""A thread can stay for long in these functions of kazoo's client without having made a request."""

CLIENTS_STOP_WITHIN = 15.0  # seconds to wait for the clients that a run has left behind
THREAD_ENDS_WITHIN = 2.0  # seconds to wait after that for the run's own thread, if it hangs


class Caller(NamedTuple):
    """A thread, and the asyncio task that is running in it, if there is one."""

    thread_id: int
    task: asyncio.Task[Any] | None


def current_caller() -> Caller:
    try:
        task = asyncio.current_task()
    except RuntimeError:  # no event loop is running
        task = None
    return Caller(threading.get_ident(), task)


class UserRun:
    """One call of `test(hosts)`. After `run`, the test has either `hung`, or raised an `error`, or passed."""

    def __init__(self, test: Test, hosts: str) -> None:
        self.error: BaseException | None = None
        self.hung = False
        self.frames: list[FrameSummary] = []  # the user's lines at which the test failed or hangs
        self.timeouts: list[str] = []  # if it has failed: the report's lines about sessions that timed out
        # These three are set only if the test hangs.
        self.others: dict[str, FrameSummary] = {}  # where its other threads were, by their names
        self.blockers: list[str] = []  # the names of the threads that Python will wait for when it exits
        self.handling: BaseException | None = None  # the error that has led into an `except` or a `finally` that hangs

        self._older_threads = set(threading.enumerate())
        self._main_task: asyncio.Task[Any] | None = None  # only an async test has one
        self._coroutine: object = None  # what an async test has returned
        self._raised: BaseException | None = None
        context = contextvars.copy_context()  # the test shall see the caller's context variables
        self._thread = threading.Thread(
            target=context.run, args=(self._call, test, hosts), name="zookeeper test", daemon=True
        )

    @property
    def failed(self) -> bool:
        return self.hung or self.error is not None

    def run(self, time_limit: float) -> None:
        """Run the test for at most `time_limit` seconds, and record how it has ended."""
        self._thread.start()
        self._thread.join(min(time_limit, threading.TIMEOUT_MAX))
        self.hung = self._thread.is_alive()
        if self.hung:
            # For the report, note where the test hangs, which error it is handling, and where its other threads are.
            self.frames = self._current_frames()
            self.handling = _error_handled_by_thread(self._thread) or _error_handled_by_coroutine(self._coroutine)
            for thread, line in _busy_threads(self._older_threads).items():
                if thread is not self._thread:
                    self.others[thread.name] = line
        elif self._raised is not None:
            self.error = self._raised
            # A TaskGroup raises a whole group of errors. Use the traceback of the one that tells the user most.
            frames = traceback.extract_tb(most_informative(self.error).__traceback__)
            self.frames = user_frames(frames)

    def _call(self, test: Test, hosts: str) -> None:
        """Call the test in its thread, and keep the error that it raises."""
        try:
            result = test(hosts)
            if inspect.isawaitable(result):
                result = asyncio.run(self._await_test(result))
            # A lambda cannot assert, so a result that means failure must not count as a pass.
            if isinstance(result, subprocess.CompletedProcess):
                result.check_returncode()
            if result is False:
                raise AssertionError(tr("the test returned False"))
        except BaseException as error:  # what pytest.fail raises is not an Exception
            self._raised = error

    async def _await_test(self, coroutine: Awaitable[object]) -> object:
        """Await an async test, and remember its task and coroutine, so that a report can show where it waits."""
        # Give the loop the real clock. Under a frozen one, a client would wait forever before it connects again.
        with suppress(AttributeError):  # uvloop does not allow this, but it has a clock of its own
            asyncio.get_running_loop().time = real_clock  # type: ignore[method-assign]
        self._main_task = asyncio.current_task()
        self._coroutine = coroutine
        return await coroutine

    def clean_up(self, ports: Collection[int], clients_left: bool, spared: Collection[object]) -> None:
        """End as much as possible of what the run has left running.

        This cancels a coroutine that hangs. If `clients_left` is true, it also stops the kazoo clients that connect to
        these `ports`, except for those in `spared`. That wakes up most calls that hang.
        """
        if self.hung and self._main_task is not None:
            with suppress(RuntimeError):  # the test has ended just now, and its loop is closed
                self._main_task.get_loop().call_soon_threadsafe(self._main_task.cancel)
        if clients_left:
            # Stopping a client waits for its watchers, which may hang too, so it happens in another thread.
            stopper = threading.Thread(target=_stop_kazoo, args=[ports, spared], name="zookeeper test", daemon=True)
            stopper.start()
            stopper.join(CLIENTS_STOP_WITHIN)
        if self._thread.is_alive():
            self._thread.join(THREAD_ENDS_WITHIN)
        if self.failed:
            # Keep Python from waiting at its exit for the thread pools of this run.
            _abandon_new_threads(self._older_threads)
        if self.hung:
            # Python waits at its exit for every thread that is not a daemon, so the report names those.
            self.blockers = [thread.name for thread in _busy_threads(self._older_threads) if not thread.daemon]

    # -- finding the user's lines while the test runs ------------------------------------------------------------------

    def where(self, session: int) -> FrameSummary | None:
        """Return the user's line that is waiting for an answer in this session.

        Return None unless there is exactly one candidate, because a wrong guess would mislead the user.
        """
        stacks = self._stacks_that_may_wait(session)
        if len(stacks) != 1 or not stacks[0]:
            return None
        return stacks[0][-1]

    def _stacks_that_may_wait(self, session: int) -> list[list[FrameSummary]]:
        """Return the frames of each thread or task that may be waiting for an answer in this session."""
        top_frames = _top_frames()
        kazoo_stacks = [
            [_most_telling_line(top_frame)]
            for top_frame in top_frames.values()
            if _is_in_kazoo_call(top_frame, session)
        ]
        if kazoo_stacks:
            return kazoo_stacks
        if self._main_task is not None:
            return self._stacks_of_waiting_tasks(self._main_task)
        # The client may be another program, which the test has started and is waiting for.
        top_frame = top_frames.get(self._thread.ident or 0)
        if top_frame is not None and _is_in_module(top_frame, "subprocess"):
            return [self._current_frames()]
        return []

    def _stacks_of_waiting_tasks(self, main_task: asyncio.Task[Any]) -> list[list[FrameSummary]]:
        """Return the user's frames of each task that is waiting in our client.

        If the test has no task besides its main one, that one must be waiting, whichever client it uses.
        """
        stacks = []
        for task in asyncio.all_tasks(main_task.get_loop()):
            if task is not main_task:
                stack = _coroutine_stack(task.get_coro())
                if user_frames(stack):  # otherwise the task belongs to a library
                    stacks.append(stack)
        if not stacks:
            return [self._current_frames()]
        stacks.append(_coroutine_stack(self._coroutine))  # the main task is a candidate, too
        return [user_frames(stack) for stack in stacks if _enters_our_package(stack)]

    def besides(self, callers: Collection[Caller], session: int) -> list[FrameSummary]:
        """Return the source lines at which threads and tasks other than `callers` are waiting for an answer.

        `callers` are the threads and tasks inside `with undisturbed():`. During that block no answer is lost, not even
        for other threads, so the report warns about their lines. Clients in other processes cannot be seen.
        """
        caller_threads = {caller.thread_id for caller in callers}
        caller_tasks = {caller.task for caller in callers if caller.task}
        lines = []
        for thread_id, top in _top_frames().items():
            if thread_id not in caller_threads and _is_in_kazoo_call(top, session):
                lines.append(_most_telling_line(top))

        # We cannot tell which session a task uses. So attribute the request to the other tasks only if none of the
        # callers' tasks can have made it.
        if self._main_task is None or not caller_tasks or any(_may_have_made_request(task) for task in caller_tasks):
            return lines
        for task in asyncio.all_tasks(self._main_task.get_loop()) - caller_tasks:
            if _may_have_made_request(task):
                frames = user_frames(_coroutine_stack(task.get_coro()))
                if frames:
                    lines.append(frames[-1])
        return lines

    def _current_frames(self) -> list[FrameSummary]:
        """Return the user's frames at which the test is now, the innermost last."""
        top = _top_frames().get(self._thread.ident or 0)
        thread_frames = user_frames(traceback.extract_stack(top)) if top else []
        # A coroutine that is waiting is on no thread's stack. So look at the test's coroutine too, and take the
        # longer of the two stacks.
        coroutine_frames = user_frames(_coroutine_stack(self._coroutine))
        return max(thread_frames, coroutine_frames, key=len)


# -- coroutines --------------------------------------------------------------------------------------------------------


def _may_have_made_request(task: asyncio.Task[Any]) -> bool:
    """Return whether a task may have made a request: it is running, or it awaits a reply in our client.

    Our client waits for each reply on a future of the class `Answer`.
    """
    if getattr(task.get_coro(), "cr_running", False):
        return True
    if not hasattr(task, "_fut_waiter"):  # this attribute is private, but a task's repr names the same future
        return bool(re.search(r"wait_for=<\w*Answer\b", repr(task)))
    return any(future_class.__name__ == "Answer" for future_class in type(task._fut_waiter).__mro__)


def _coroutine_stack(awaitable: object) -> list[FrameSummary]:
    """Return the frame of a coroutine, followed by the frames of the coroutines that it awaits in turn."""
    frames_with_lines = []
    while frame := getattr(awaitable, "cr_frame", None):  # the chain ends at a future, which has no frame
        frames_with_lines.append((frame, frame.f_lineno))
        awaitable = getattr(awaitable, "cr_await", None)
    return traceback.StackSummary.extract(iter(frames_with_lines))


def _error_handled_by_coroutine(awaitable: object) -> BaseException | None:
    """If a coroutine waits inside an `except` or a `finally`, return the error that has led there.

    The coroutines that it awaits are searched too. No attribute has that error, but CPython lists it last among the
    objects to which the coroutine refers. On another Python, this may find nothing.
    """
    if not inspect.iscoroutine(awaitable):
        return None
    references = gc.get_referents(awaitable)
    last_reference = references[-1] if references else None
    if isinstance(last_reference, BaseException):
        return last_reference
    return _error_handled_by_coroutine(awaitable.cr_await)


# -- kazoo's clients ---------------------------------------------------------------------------------------------------


def _is_in_kazoo_call(top: FrameType, session: int) -> bool:
    """Return whether a thread is inside a method of the kazoo client with this session, or of one of its transactions.

    `top` is the thread's innermost frame.
    """
    frames = [frame for frame, _line in traceback.walk_stack(top)]
    for frame in reversed(frames):  # from the outermost call inward
        if frame.f_globals.get("__name__") != "kazoo.client" or frame.f_code.co_name in KAZOO_FUNCTIONS_WITHOUT_REQUEST:
            continue
        if "<locals>" in frame.f_code.co_qualname:
            # Only kazoo's own threads enter through a nested function, as when they continue an `ensure_path`.
            return False
        owner = frame.f_locals.get("self")
        client = getattr(owner, "client", owner)  # a transaction refers to its client
        if last_session_of(client) == session:
            return True
    return False


def last_session_of(client: object) -> int | None:
    """Return the session id of a kazoo client or of one of ours, even while it is not connected.

    Both have a `client_id` only while they are connected. Otherwise kazoo keeps the id in a private attribute. If a
    later kazoo drops that attribute, its session is known only while it is connected.
    """
    id_and_password = getattr(client, "client_id", None)
    if id_and_password:
        return int(id_and_password[0])
    kazoo_session_id: int | None = getattr(client, "_session_id", None)
    if kazoo_session_id:
        return kazoo_session_id
    # Our own client keeps the id in `cnxn.session.id`, where 0 means that it has no session.
    our_connection = getattr(client, "cnxn", None)
    our_session = getattr(our_connection, "session", None)
    return getattr(our_session, "id", None) or None


def kazoo_clients() -> list[Any]:
    """Return all kazoo clients in this process. kazoo keeps no list of them, so this asks the garbage collector."""
    kazoo = sys.modules.get("kazoo.client")
    if kazoo is None:
        return []
    # `isinstance` would ask each object for its `__class__`, which can run the code of a mock or a proxy.
    return [candidate for candidate in gc.get_objects() if issubclass(type(candidate), kazoo.KazooClient)]


def _stop_kazoo(ports: Collection[int], spared: Collection[object]) -> None:
    """Stop the kazoo clients of these ports. Otherwise they reconnect forever, and log that into later tests."""
    clients = []
    for client in kazoo_clients():
        with suppress(Exception):  # the user's thread may still be constructing the client
            if client not in spared and any(host == "127.0.0.1" and port in ports for host, port in client.hosts):
                clients.append(client)
                atexit.unregister(client.handler.stop)  # at exit, this would wait for a watcher that hangs
    for client in clients:
        with suppress(Exception):  # the user's thread may be closing the client, too
            client.stop()
            client.close()


# -- the test's other threads: where they are, and whether they will let Python exit -----------------------------------

OUR_PACKAGE = str(Path(__file__).parents[2])
LIBRARY_PREFIXES = (
    sysconfig.get_path("stdlib"),
    sysconfig.get_path("purelib"),
    sysconfig.get_path("platlib"),
    OUR_PACKAGE,
    "<frozen",
)
"""The beginnings of the names of files that the user did not write."""

THREAD_POOL_MODULE = "concurrent.futures.thread"

_abandoned_threads: WeakSet[threading.Thread] = WeakSet()
"""The threads that earlier runs have left behind. A later run must not be blamed for them."""


def _top_frames() -> dict[int, FrameType]:
    """Return the innermost frame of each thread, by the thread's id, or {} on a Python that cannot tell."""
    return sys._current_frames() if hasattr(sys, "_current_frames") else {}


def _error_handled_by_thread(thread: threading.Thread) -> BaseException | None:
    """Return the error that a thread is handling, if this Python can tell."""
    current_exceptions = getattr(sys, "_current_exceptions", None)
    if current_exceptions is None:
        return None
    error = current_exceptions().get(thread.ident or 0)
    return error if isinstance(error, BaseException) else None


def user_frames(frames: Iterable[FrameSummary]) -> list[FrameSummary]:
    """Keep only the frames of code that the user wrote."""
    return [frame for frame in frames if not _is_library(frame.filename)]


def _is_library(filename: str) -> bool:
    return filename.startswith(LIBRARY_PREFIXES) or "site-packages" in filename


def _enters_our_package(frames: Iterable[FrameSummary]) -> bool:
    return any(frame.filename.startswith(OUR_PACKAGE) for frame in frames)


def _is_in_module(top: FrameType, module_name: str) -> bool:
    """Return whether any function on a thread's stack belongs to this module."""
    return any(frame.f_globals.get("__name__") == module_name for frame, _line in traceback.walk_stack(top))


def _most_telling_line(top: FrameType) -> FrameSummary:
    """Return the line that best shows what a thread is doing.

    That is the innermost line of the user's own code, or else of a recipe such as kazoo's lock, or else of any
    installed package, or else of any code at all.
    """
    all_frames = traceback.extract_stack(top)
    package_frames = [frame for frame in all_frames if "-packages" in frame.filename]
    recipe_frames = [frame for frame in package_frames if Path(frame.filename).parent.name == "recipe"]
    best_frames = user_frames(all_frames) or recipe_frames or package_frames or all_frames
    return best_frames[-1]


def _busy_threads(older_threads: Collection[threading.Thread]) -> dict[threading.Thread, FrameSummary]:
    """Return each thread that is working for the test, with its line. `older_threads` existed before the test began."""
    top_frames = _top_frames()
    lines = {}
    for thread in threading.enumerate():
        top = top_frames.get(thread.ident or 0)
        if top is None or thread in _abandoned_threads:
            continue
        if _works_for_test(thread, top, is_new=thread not in older_threads):
            lines[thread] = _most_telling_line(top)
    return lines


def _works_for_test(thread: threading.Thread, top: FrameType, is_new: bool) -> bool:
    """Guess from a thread's stack whether it is working for the test."""
    # The module and the name of each function on the thread's stack.
    calls = {(frame.f_globals.get("__name__"), frame.f_code.co_name) for frame, _line in traceback.walk_stack(top)}
    if (THREAD_POOL_MODULE, "run") in calls:
        return True  # a pool's thread is running a job, which the test may have submitted even to an older pool
    is_idle_pool_thread = (THREAD_POOL_MODULE, "_worker") in calls
    if is_idle_pool_thread or not is_new:
        return False
    # A client library's background threads are daemons, and run none of the user's code.
    return not thread.daemon or bool(user_frames(traceback.extract_stack(top)))


def _abandon_new_threads(older_threads: Collection[threading.Thread]) -> None:
    """Let Python exit without waiting for the thread pools that a failed run has created.

    At its exit, Python waits for every thread of every pool, even for daemon threads. If one hangs, pytest would print
    its report and never end. So this removes the threads from the private table that Python uses for that wait. If a
    later Python lacks the table, pytest ends only when those threads do.
    """
    joined_at_exit = getattr(sys.modules.get(THREAD_POOL_MODULE), "_threads_queues", {})
    for thread in threading.enumerate():
        if thread.daemon and thread not in older_threads:
            joined_at_exit.pop(thread, None)
            _abandoned_threads.add(thread)
