"""What a call returns on real sockets: an asyncio future that says so when its `await` was forgotten."""

from __future__ import annotations

import asyncio
import sys
import warnings
from collections.abc import Awaitable, Callable
from types import FrameType
from typing import Any, NoReturn

from consensus_lab.zookeeper.client.errors import ZookeeperError
from consensus_lab.zookeeper.client.states import ZnodeStat
from consensus_lab.zookeeper.connect.errors import ADVICE

FORGOTTEN = "a call to ZooKeeper was used without its answer: write `await` before it"
FIELDS = {name for name in {*dir(ZnodeStat), "decode", "split", "sort"} - {*dir(tuple)} if not name.startswith("_")}
"""What a program asks of a result, as in `zk.exists(path).version`."""


def _wait_is_asking() -> bool:
    """Whether our caller runs because `asyncio.wait` has called `asyncio.iscoroutine`."""
    frame: FrameType | None = sys._getframe(1).f_back
    while frame is not None and frame.f_globals.get("__name__") in ("abc", "asyncio.coroutines"):
        frame = frame.f_back
    if frame is None or frame.f_globals.get("__name__") != "asyncio.tasks":
        return False
    return frame.f_code.co_qualname.partition(".")[0] == "wait"


class _NotCachedForWait(type):
    """`iscoroutine` keeps a set of the types for which it has said yes. `wait` must not find `Answer` in it."""

    def __hash__(cls) -> int:
        return id(cls) + _wait_is_asking()


class Answer(asyncio.Future[Any], metaclass=_NotCachedForWait):
    """The answer to a call, which may not have come yet. It also has the methods of kazoo's `IAsyncResult`.

    It is a future, because its request is under way. But people take `zk.get(path)` for a coroutine, and give it to
    `asyncio.create_task`. That accepts only what `asyncio.iscoroutine` accepts, and `asyncio.wait` refuses exactly
    those objects, even if they are futures. No fixed class can satisfy both, so the reply depends on who asks. The real
    class is no coroutine, because it lacks `close`. But `isinstance` also reads `__class__`, which names a class with
    `close` to everybody but `wait`. The object never changes, so the order of its uses does not matter.
    """

    __slots__ = ()

    def send(self, value: None) -> Any:
        return self.__await__().send(value)

    def throw(self, *error: Any) -> Any:
        self.cancel()
        return self.__await__().throw(*error)

    @property  # type: ignore[misc]
    def __class__(self) -> type[Answer]:
        return Answer if _wait_is_asking() else _AS_COROUTINE

    def __getattr__(self, name: str) -> Any:
        if name == "close":
            return self.cancel
        raise AttributeError(FORGOTTEN if name in FIELDS else f"'Answer' object has no attribute {name!r}")

    def _forgotten(self, *anything: object) -> NoReturn:
        raise TypeError(FORGOTTEN)

    __iter__ = __getitem__ = __len__ = __contains__ = __add__ = __radd__ = _forgotten

    def __bool__(self) -> bool:
        """`if zk.exists(path):` is always true. This only warns, since a program may also ask `if call:` of a
        variable that holds a call or None.
        """
        if not sys._getframe(1).f_globals.get("__name__", "").startswith("asyncio."):  # the repr of a task asks, too
            warnings.warn(f"{FORGOTTEN}, as in `if await zk.exists(path):`", RuntimeWarning, stacklevel=2)
        return True

    def set_exception(self, error: type | BaseException, /) -> None:
        if isinstance(error, ZookeeperError):
            error.advice = ADVICE.get(type(error), "")
        super().set_exception(error)

    def get(self, block: bool = True, timeout: float | None = None) -> Any:
        """The answer if it has come, as in a function that was given to `rawlink`. Nothing may block the event loop."""
        if not self.done():
            raise TypeError("the answer has not come yet: write `await result` in place of `result.get()`")
        return self.result()

    def get_nowait(self) -> Any:
        return self.get()

    def ready(self) -> bool:
        return self.done()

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
"""The class that an answer names to `isinstance`. It has no objects."""


_under_way: set[asyncio.Future[Any]] = set()
"""The event loop itself does not keep its tasks."""


def begun(call: Awaitable[Any]) -> Answer:
    """The answer to a call that goes on whether it is awaited or not. To cancel the answer cancels the call."""
    if isinstance(call, Answer):
        return call
    task, answer = asyncio.ensure_future(call), Answer()

    def pass_on(_: object) -> None:
        _under_way.discard(task)
        error = None if task.cancelled() else task.exception()
        if task.cancelled() or answer.done():
            answer.cancel()
        elif error is not None:
            answer.set_exception(error)
        else:
            answer.set_result(task.result())

    _under_way.add(task)
    task.add_done_callback(pass_on)
    answer.add_done_callback(lambda _: task.cancel())
    return answer
