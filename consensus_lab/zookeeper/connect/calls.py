"""What the calls of a client on real sockets return, and how the client runs its user's callbacks.

A call returns an `Answer`, which is an asyncio future. A recipe's method and `retry` return a `CheckedCoroutine`. Both
complain if the user forgets `await`. Python's own coroutines don't: they count as true, so
``if lock.acquire(blocking=False):`` would go on without the lock.
"""

import asyncio
import inspect
import logging
import sys
import warnings
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import suppress
from functools import cached_property, wraps
from types import FrameType
from typing import Any, NoReturn, TypeGuard, cast

from consensus_lab.zookeeper.client.errors import ZookeeperError
from consensus_lab.zookeeper.client.states import ZnodeStat
from consensus_lab.zookeeper.connect.errors import ADVICE

# -- the answer to a call ----------------------------------------------------------------------------------------------

FORGOTTEN = "a call to ZooKeeper was used without its answer: write `await` before it"
STAT_ATTRIBUTES = {name for name in dir(ZnodeStat) if not name.startswith("_") and not hasattr(tuple, name)}
RESULT_ATTRIBUTES = STAT_ATTRIBUTES | {"decode", "split", "sort"}
"""The attributes that a program uses on the result of a call, as in `zk.exists(path).version`."""


def _wait_is_asking() -> bool:
    """Return whether `asyncio.wait` is examining an `Answer` right now, to see whether it is a coroutine.

    `asyncio.wait` rejects every object for which `asyncio.iscoroutine` is true, but `asyncio.create_task` accepts only
    such objects. An `Answer` must work with both, so it looks at the call stack to see which of them is asking.
    """
    frame: FrameType | None = sys._getframe(1).f_back  # the caller of our own caller
    # Skip the frames of `iscoroutine` and of the `isinstance` in it, to reach the function that has called it.
    while frame is not None and frame.f_globals.get("__name__") in ("abc", "asyncio.coroutines"):
        frame = frame.f_back
    if frame is None or frame.f_globals.get("__name__") != "asyncio.tasks":
        return False
    outermost_function = frame.f_code.co_qualname.partition(".")[0]
    return outermost_function == "wait"


class _NotCachedForWait(type):
    """A metaclass that keeps `asyncio.wait` from finding a class in the cache of `asyncio.iscoroutine`.

    That cache is a set of the types that have counted as coroutines before, and `wait` would reject an object of such a
    type. So the class has a different hash while `wait` is asking, and the lookup in the set misses.
    """

    def __hash__(cls) -> int:
        return id(cls) + 1 if _wait_is_asking() else id(cls)


class Answer(asyncio.Future[Any], metaclass=_NotCachedForWait):
    """The answer to a call, which may not have arrived yet. It also has the methods of kazoo's `IAsyncResult`.

    An answer is a future, because its request is already in flight. But people mistake `zk.get(path)` for a coroutine,
    and pass it to `asyncio.create_task`. That function accepts only objects for which `asyncio.iscoroutine` is true,
    while `asyncio.wait` rejects exactly those objects, even if they are futures.

    No fixed class can satisfy both, so the class depends on who asks. A coroutine needs `send`, `throw` and `close`,
    and the real class lacks `close`. But `isinstance` also reads `__class__`, which returns a subclass with `close` to
    everybody except `wait`. The object itself never changes, so the order of its uses does not matter.
    """

    __slots__ = ()

    # -- passing for a coroutine -------------------------------------------------------------------------------------

    def send(self, value: None) -> Any:
        """Resume the wait for this answer. A task calls this method on what it takes for its coroutine."""
        return self.__await__().send(value)

    def throw(self, *error: Any) -> Any:
        """Cancel the call. A task calls this method when the task itself is cancelled."""
        self.cancel()
        return self.__await__().throw(*error)

    @property  # type: ignore[misc]
    def __class__(self) -> type[Answer]:
        # `isinstance` reads this. `asyncio.wait` rejects coroutines, so it must see a plain future. Everybody else,
        # such as `asyncio.create_task`, sees a subclass that passes for a coroutine.
        return Answer if _wait_is_asking() else _AS_COROUTINE

    # -- noticing a forgotten `await` --------------------------------------------------------------------------------

    def __getattr__(self, name: str) -> Any:
        # A coroutine needs `close`. If the class had that method, `asyncio.wait` would reject every answer.
        if name == "close":
            return self.cancel
        # For example, the user wrote `zk.exists(path).version`, without `await`.
        if name in RESULT_ATTRIBUTES:
            raise AttributeError(FORGOTTEN)
        raise AttributeError(f"'Answer' object has no attribute {name!r}")

    def _raise_forgotten_await(self, *args: object) -> NoReturn:
        raise TypeError(FORGOTTEN)

    # A program that unpacks, indexes or adds an answer has mistaken it for the result.
    __iter__ = __getitem__ = __len__ = __contains__ = __add__ = __radd__ = _raise_forgotten_await

    def __bool__(self) -> bool:
        """Warn that `if zk.exists(path):` is always true.

        This is not an error, because a program may also write `if call:` for a variable that holds a call or None.
        """
        calling_module = sys._getframe(1).f_globals.get("__name__", "")
        if not calling_module.startswith("asyncio."):  # asyncio itself does this, in the repr of a task.
            warnings.warn(f"{FORGOTTEN}, as in `if await zk.exists(path):`", RuntimeWarning, stacklevel=2)
        return True

    def set_exception(self, error: type | BaseException, /) -> None:
        """Fail the call, and add advice for the user to the error."""
        if isinstance(error, ZookeeperError):
            error.advice = ADVICE.get(type(error), "")
        super().set_exception(error)

    # -- the methods of kazoo's IAsyncResult -------------------------------------------------------------------------

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """Return the result if it has arrived, as it has in a callback that was given to `rawlink`.

        Unlike kazoo's method, this one cannot wait, because that would block the event loop.
        """
        if not self.done():
            raise TypeError("the answer has not come yet: write `await result` in place of `result.get()`")
        return self.result()

    get_nowait = get
    ready = asyncio.Future.done

    def successful(self) -> bool:
        return self.done() and not self.cancelled() and self.exception() is None

    @property
    def value(self) -> Any:
        return self.result() if self.successful() else None

    def rawlink(self, callback: Callable[[Answer], object]) -> None:
        self.add_done_callback(callback)

    def unlink(self, callback: Callable[[Answer], object]) -> None:
        self.remove_done_callback(callback)


_AS_COROUTINE = type("Answer", (Answer,), {"__slots__": (), "__module__": __name__, "close": Answer.cancel})
"""A subclass of `Answer` with the method `close`, so that it counts as a coroutine. It is never instantiated.

`Answer.__class__` returns it, to make `asyncio.create_task` accept an answer.
"""


def ignore_error(answer: Answer) -> None:
    """Keep asyncio from logging the error of a call that nobody will await."""
    # `successful` reads the error, and asyncio logs only errors that were never read.
    answer.add_done_callback(Answer.successful)


def start_soon(work: Coroutine[Any, Any, Any], loop: asyncio.AbstractEventLoop | None = None) -> asyncio.Task[Any]:
    """Create a task that begins in the next turn of the event loop. The client creates all of its own tasks this way.

    The loop belongs to the user's program, which may have installed `asyncio.eager_task_factory`, as Textual does.
    `create_task` would then begin the work before it returns. A user's callback would run in the middle of the code
    that handles a packet, and before that code has stored the task. The constructor of `Task` uses no factory.
    """
    return asyncio.Task(work, loop=loop or asyncio.get_running_loop())


_running_tasks: set[asyncio.Future[Any]] = set()
"""Keeps tasks from being garbage collected. The event loop has only weak references to them."""


def start_call(call: Awaitable[Any]) -> Answer:
    """Run a call whether it is awaited or not, and return its answer. Cancelling the answer cancels the call."""
    if isinstance(call, Answer):
        return call
    task = start_soon(call) if isinstance(call, Coroutine) else asyncio.ensure_future(call)
    answer = Answer()

    def copy_result(_: object) -> None:
        _running_tasks.discard(task)
        # Read the error even if the answer was cancelled, or asyncio would log it.
        error = None if task.cancelled() else task.exception()
        if task.cancelled() or answer.done():
            answer.cancel()  # This does nothing if the answer is done already, as it is after the user cancelled it.
        elif error is not None:
            answer.set_exception(error)
        else:
            answer.set_result(task.result())

    _running_tasks.add(task)
    task.add_done_callback(copy_result)
    answer.add_done_callback(lambda _: task.cancel())
    return answer


# -- coroutines that notice a forgotten `await` ------------------------------------------------------------------------

AnyCoroutine = Coroutine[Any, Any, Any]


class MustBeAwaited:
    """A base class for objects that stand for a result. Using one as if it were that result raises TypeError."""

    advice = FORGOTTEN

    def _raise_advice(self, *args: object) -> NoReturn:
        raise TypeError(self.advice)

    __bool__ = __iter__ = __getitem__ = __len__ = __contains__ = __int__ = __float__ = _raise_advice
    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __rmul__ = __mod__ = __truediv__ = _raise_advice
    __lt__ = __le__ = __gt__ = __ge__ = _raise_advice

    def __eq__(self, other: object) -> bool:
        # Only a comparison with a plain value is a mistake. Sets and dicts of these objects must still work.
        if isinstance(other, int | float | bytes | str | list | tuple | set | frozenset):
            self._raise_advice()
        return self is other

    def __hash__(self) -> int:
        return id(self)

    def __format__(self, format_spec: str) -> NoReturn:
        self._raise_advice()


class CheckedCoroutine(MustBeAwaited, Coroutine[Any, Any, Any]):
    """Wraps a coroutine, so that a forgotten `await` raises an error. It can also be given to `asyncio.create_task`.

    A caller *claims* the coroutine by awaiting or closing it. Some calls must run even if nobody does that, so the
    event loop starts them with `start_unless_claimed`.
    """

    def __init__(self, coroutine: AnyCoroutine) -> None:
        self._coroutine = coroutine
        self._is_claimed = False  # Whether a caller has begun to await it, or has closed it.
        self._task_answer: Answer | None = None  # The answer of its task, if the event loop has started it.

    def start_unless_claimed(self) -> None:
        """Run the coroutine in a task of its own, unless a caller has already begun to await it or has closed it.

        Whoever awaits it later gets the result of that task.
        """
        if not self._is_claimed:
            self._task_answer = start_call(self._coroutine)

    def _claim(self) -> AnyCoroutine:
        """Note that a caller awaits this object, and return the coroutine that the caller must run for the result.

        Once the object is *claimed* in this way, the event loop no longer starts it in a task of its own.
        """
        if not self._is_claimed and self._task_answer is not None:
            # A task runs the original coroutine, so the caller only waits for that task.
            self._coroutine = resolve(self._task_answer)
        self._is_claimed = True
        return self._coroutine

    def _cancel_and_claim(self) -> AnyCoroutine:
        """Like `_claim`, but first cancel the task that `start_unless_claimed` may have started."""
        if not self._is_claimed and self._task_answer is not None:
            self._task_answer.cancel()
        return self._claim()

    def __await__(self) -> Generator[Any, Any, Any]:
        return self._claim().__await__()

    def send(self, value: Any) -> Any:
        return self._claim().send(value)

    def throw(self, *error: Any) -> Any:
        return self._cancel_and_claim().throw(*error)

    def close(self) -> None:
        self._cancel_and_claim().close()


def checked[AsyncMethod: Callable[..., AnyCoroutine]](method: AsyncMethod) -> AsyncMethod:
    """Decorate an `async def`, so that using its result without `await` raises a TypeError that says so."""

    @wraps(method)
    def call(*args: Any, **kwargs: Any) -> CheckedCoroutine:
        return CheckedCoroutine(method(*args, **kwargs))

    return cast(AsyncMethod, call)


def self_starting[AsyncMethod: Callable[..., AnyCoroutine]](method: AsyncMethod) -> AsyncMethod:
    """Like `checked`, for a method of the client that must run even if nobody awaits it.

    A listener that is a plain function can then call the method, although it cannot await.
    """

    @wraps(method)
    def call(zk: Any, /, *args: Any, **kwargs: Any) -> CheckedCoroutine:
        coroutine = CheckedCoroutine(method(zk, *args, **kwargs))
        loop = running_loop()
        # Start the call automatically only in the client's own event loop. A caller in another thread must pass the
        # coroutine to that loop, for example with `run_coroutine_threadsafe`.
        if loop is not None and not in_another_thread(zk.connection.home_loop):
            loop.call_soon(coroutine.start_unless_claimed)  # Nothing happens if the caller has awaited it by then.
        return coroutine

    return cast(AsyncMethod, call)


# -- calls from other threads ------------------------------------------------------------------------------------------
# A client belongs to the event loop in which it was started. Until then, the `loop` of these functions is None.


def running_loop() -> asyncio.AbstractEventLoop | None:
    """Return the event loop that runs in the caller's thread, if there is one."""
    with suppress(RuntimeError):
        return asyncio.get_running_loop()
    return None


def in_another_thread(loop: asyncio.AbstractEventLoop | None) -> TypeGuard[asyncio.AbstractEventLoop]:
    """Return whether this loop is running, but not in the caller's thread."""
    return loop is not None and loop is not running_loop() and loop.is_running()


def call_in_loop(loop: asyncio.AbstractEventLoop | None, function: Callable[..., object], *args: object) -> None:
    """Call a function at once, or schedule the call if the loop runs in another thread."""
    if in_another_thread(loop):
        loop.call_soon_threadsafe(function, *args)
    else:
        function(*args)


def start_in_loop(
    loop: asyncio.AbstractEventLoop | None, function: Callable[..., Awaitable[Any]], *args: object
) -> Answer:
    """Start the call `function(*args)` in a client's event loop, and return its answer.

    A caller outside that loop cannot use a future of it. So it gets a coroutine instead, which it can pass to
    `run_coroutine_threadsafe` or `run_until_complete`.
    """
    if running_loop() is not None and not in_another_thread(loop):
        return start_call(function(*args))

    @wraps(function)  # If the coroutine is never awaited, Python's warning then names the function.
    async def call_later() -> Any:
        return await function(*args)

    coroutine = CheckedCoroutine(call_later())
    if in_another_thread(loop):
        loop.call_soon_threadsafe(coroutine.start_unless_claimed)  # The call runs even if nobody awaits it.
    return cast(Answer, coroutine)


class CoroutineLike(Awaitable[Any]):
    """Lets an awaitable object pass for a coroutine, because `run_coroutine_threadsafe` accepts nothing else.

    A task drives a coroutine by calling `send` and `throw`. These methods pass each call on to the generator that
    `__await__` returns. Several tasks may run the same object, so each task has its own generator.
    """

    @cached_property
    def _generators(self) -> dict[object, Generator[Any, Any, Any]]:
        """The generator of each task that is running this object."""
        return {}

    def send(self, value: None) -> Any:
        return self._resume(lambda generator: generator.send(value))

    def throw(self, *error: Any) -> Any:
        return self._resume(lambda generator: generator.throw(*error))

    def close(self) -> Any:
        """There is nothing to close: only a task starts a generator, and the task also runs it to its end."""

    def _resume(self, step: Callable[[Generator[Any, Any, Any]], Any]) -> Any:
        """Apply `step`, a call of `send` or `throw`, to the current task's generator.

        The task's first step creates that generator. Returns the future that the generator waits for next.
        """
        task = asyncio.current_task()
        generator = self._generators.pop(task, None) or self.__await__()
        # A generator that ends raises an exception here, so it is not put back.
        awaited_future = step(generator)
        self._generators[task] = generator
        return awaited_future


# -- users' watchers and listeners that are written as `async def` -----------------------------------------------------


async def resolve(returned: Any) -> Any:
    """Return the result of a user's function, given what the call has returned. That may have to be awaited first."""
    if inspect.isawaitable(returned):
        return await returned
    return returned


def is_unfinished(returned: object) -> TypeGuard[Coroutine[Any, Any, object]]:
    """Return whether a callback has returned a coroutine that must still be run.

    A callback such as `lambda event: zk.get(path)` returns an object that only passes for a coroutine. That object
    makes progress by itself.
    """
    if not isinstance(returned, Coroutine):
        return False
    return not isinstance(returned, CoroutineLike) and not asyncio.isfuture(returned)


class CallbackQueue:
    """Runs the coroutines of callbacks one after the other, as kazoo's thread does: each ends before the next begins.

    If one fails, the error is logged and the next one still runs. `description` names the callback in that message.
    """

    def __init__(self, description: str, logger: logging.Logger) -> None:
        self.task: asyncio.Task[None] | None = None  # It runs until the queue is empty.
        self._waiting: deque[Coroutine[Any, Any, object]] = deque()
        self._description = description
        self._logger = logger

    def add(self, returned: object) -> None:
        """Queue what a callback has returned, if that is a coroutine that must still be run."""
        if is_unfinished(returned):
            self._waiting.append(returned)
            if self.task is None or self.task.done():
                self.task = start_soon(self._run())

    async def _run(self) -> None:
        """Await the queued coroutines in order, until none is left."""
        this_task = asyncio.current_task()
        while self._waiting:
            try:
                await self._waiting.popleft()
            except Exception, asyncio.CancelledError:
                # CancelledError may only mean that the callback has awaited something that was cancelled. So stop only
                # if this task itself is being cancelled.
                if this_task is not None and this_task.cancelling():
                    raise
                self._logger.exception("%s failed", self._description)

    def drop_waiting(self) -> None:
        """Discard the coroutines that have not begun."""
        while self._waiting:
            self._waiting.popleft().close()
