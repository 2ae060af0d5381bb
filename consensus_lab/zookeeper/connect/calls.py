"""What a recipe's method and `retry` return: a coroutine that says so when its `await` was forgotten.

Python's own coroutines count as true. So `if lock.acquire(blocking=False):` would go on without the lock.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Generator
from contextlib import suppress
from functools import cached_property, wraps
from typing import Any, NoReturn, TypeGuard, TypeVar, cast

from consensus_lab.zookeeper.connect.answer import FORGOTTEN, Answer, begun

Work = Coroutine[Any, Any, Any]
F = TypeVar("F", bound=Callable[..., Work])


class NotYet:
    """Stands for a result that must be awaited. Each use of it as that result raises an error."""

    advice = FORGOTTEN

    def _refuse(self, *anything: object) -> NoReturn:
        raise TypeError(self.advice)

    __bool__ = __iter__ = __getitem__ = __len__ = __contains__ = __int__ = __float__ = _refuse
    __add__ = __radd__ = __sub__ = __rsub__ = __mul__ = __rmul__ = __mod__ = __truediv__ = _refuse
    __lt__ = __le__ = __gt__ = __ge__ = _refuse

    def __eq__(self, other: object) -> bool:
        if isinstance(other, int | float | bytes | str | list | tuple | set | frozenset):
            self._refuse()
        return self is other

    def __hash__(self) -> int:
        return id(self)

    def __format__(self, how: str) -> NoReturn:
        self._refuse()


class Call(NotYet, Coroutine[Any, Any, Any]):
    """A coroutine, to be awaited or given to `asyncio.create_task`."""

    def __init__(self, work: Work) -> None:
        self._work = work
        self._is_taken = False
        self._answer: Answer | None = None  # if it has begun by itself

    def begin_unless_taken(self) -> None:
        """Run in a task of its own. Whoever awaits the call later gets the result of that task."""
        if not self._is_taken:
            self._answer = begun(self._work)

    def _take(self) -> Work:
        if not self._is_taken and self._answer is not None:
            self._work = _result_of(self._answer)
        self._is_taken = True
        return self._work

    def _give_up(self) -> Work:
        if not self._is_taken and self._answer is not None:
            self._answer.cancel()
        return self._take()

    def __await__(self) -> Generator[Any, Any, Any]:
        return self._take().__await__()

    def send(self, value: Any) -> Any:
        return self._take().send(value)

    def throw(self, *error: Any) -> Any:
        return self._give_up().throw(*error)

    def close(self) -> None:
        self._give_up().close()


async def _result_of(answer: Answer) -> Any:
    return await answer


def running_loop() -> asyncio.AbstractEventLoop | None:
    with suppress(RuntimeError):
        return asyncio.get_running_loop()
    return None


def in_another_thread(loop: asyncio.AbstractEventLoop | None) -> TypeGuard[asyncio.AbstractEventLoop]:
    """Whether this loop runs, but not in the caller's thread."""
    return loop is not None and loop is not running_loop() and loop.is_running()


def do_in(loop: asyncio.AbstractEventLoop | None, action: Callable[..., object], *given: object) -> None:
    """Call a function in the thread of a loop: at once, unless that is another thread."""
    if in_another_thread(loop):
        loop.call_soon_threadsafe(action, *given)
    else:
        action(*given)


def begin_in(loop: asyncio.AbstractEventLoop | None, make: Callable[..., Awaitable[Any]], *given: object) -> Answer:
    """Begin `make(*given)` in a client's loop, if it has one yet.

    Outside that loop, the result is only a coroutine, for `run_coroutine_threadsafe` or `run_until_complete`.
    """
    if running_loop() is not None and not in_another_thread(loop):
        return begun(make(*given))

    @wraps(make)  # for Python's warning if it is never awaited
    async def later() -> Any:
        return await make(*given)

    call = Call(later())
    if in_another_thread(loop):
        loop.call_soon_threadsafe(call.begin_unless_taken)
    return cast(Answer, call)


class Runnable(Awaitable[Any]):
    """Makes an object that can be awaited pass for a coroutine, which is all that `run_coroutine_threadsafe` takes."""

    @cached_property
    def _runs(self) -> dict[object, Generator[Any, Any, Any]]:
        return {}  # one for each task

    def send(self, value: None) -> Any:
        return self._step(lambda run: run.send(value))

    def throw(self, *error: Any) -> Any:
        return self._step(lambda run: run.throw(*error))

    def close(self) -> Any:
        """Only a task begins a run, and it also ends it."""

    def _step(self, step: Callable[[Generator[Any, Any, Any]], Any]) -> Any:
        task = asyncio.current_task()
        run = self._runs.pop(task, None) or self.__await__()
        awaited = step(run)
        self._runs[task] = run
        return awaited


def checked(method: F) -> F:
    """Makes an `async def` return a `Call`."""

    @wraps(method)
    def call(*given: Any, **named: Any) -> Call:
        return Call(method(*given, **named))

    return cast(F, call)


def self_starting(method: F) -> F:
    """The same for a client's call that is done even if nobody awaits it: a plain listener cannot await."""

    @wraps(method)
    def call(zk: Any, /, *given: Any, **named: Any) -> Call:
        made, loop = Call(method(zk, *given, **named)), running_loop()
        if loop is not None and not in_another_thread(zk.connection.home):  # another thread hands the call over
            loop.call_soon(made.begin_unless_taken)
        return made

    return cast(F, call)
