"""What a call returns on real sockets: an asyncio future that says so when its `await` was forgotten."""

from __future__ import annotations

import asyncio
import warnings
from collections.abc import Awaitable, Callable
from typing import Any, NoReturn

from consensus_lab.zookeeper.client.errors import ZookeeperError
from consensus_lab.zookeeper.client.states import ZnodeStat
from consensus_lab.zookeeper.connect.errors import ADVICE

FORGOTTEN = "a call to ZooKeeper was used without its answer: write `await` before it"


class Answer(asyncio.Future[Any]):
    """The answer to a call, which may not have come yet. It also has the methods of kazoo's `IAsyncResult`.

    It is a future, because its request is under way. But people take `zk.get(path)` for a coroutine, and give it to
    `asyncio.create_task`. So it has a coroutine's `send`, `throw` and `close`, too. Only `asyncio.wait` refuses an
    object with these three. It first puts its arguments into a set, so an answer that is hashed gives up its `close`.
    """

    __slots__ = ()

    def send(self, value: None) -> Any:
        return self.__await__().send(value)

    def throw(self, *error: Any) -> Any:
        self.cancel()
        return self.__await__().throw(*error)

    def close(self) -> None:
        self.cancel()

    def __hash__(self) -> int:
        self.__class__ = FutureAnswer
        return super().__hash__()

    def _forgotten(self, *anything: object) -> NoReturn:
        raise TypeError(FORGOTTEN)

    __iter__ = __getitem__ = __len__ = __contains__ = __add__ = __radd__ = _forgotten

    def __bool__(self) -> bool:
        """`if zk.exists(path):` is always true. This only warns, since a program may also ask `if call:` of a
        variable that holds a call or None.
        """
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


class FutureAnswer(Answer):
    """An answer that does not count as a coroutine."""

    __slots__ = ()
    close = None  # type: ignore[assignment]


def _no_field(answer: Answer) -> NoReturn:
    raise AttributeError(FORGOTTEN)


for _name in {*dir(ZnodeStat), "decode", "split", "sort"} - {*dir(Answer), *dir(tuple)}:  # `zk.exists(path).version`
    if not _name.startswith("_"):
        setattr(Answer, _name, property(_no_field))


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
