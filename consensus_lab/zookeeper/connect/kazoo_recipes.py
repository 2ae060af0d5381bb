"""What `zk.Queue(...)`, `zk.Party(...)` and the like return: the recipes of the course, with the habits of kazoo's.

The locks, the semaphore and the election are in `kazoo_locks`.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Generator
from contextlib import suppress
from functools import wraps
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar, cast

from consensus_lab.zookeeper.client import ConnectionClosedError, KeeperState, SessionExpiredError, ZooKeeper
from consensus_lab.zookeeper.connect.calls import Call, F, NotYet, Runnable, checked
from consensus_lab.zookeeper.recipes import barriers, membership, naming, queues
from consensus_lab.zookeeper.recipes.basics import check_timeout, within

if TYPE_CHECKING:
    from consensus_lab.zookeeper.connect.client import Client

T = TypeVar("T")
FIRST_LOOK = 1.0
"""Seconds. In kazoo a timeout limits only the wait for others, so even a very short one gets what is free. Here it
limits the whole call, also without a connection. So a shorter one than this is preceded by a look that does not wait.
"""


def is_short(seconds: float | None) -> bool:
    check_timeout(seconds)
    return 0 < (seconds or 0) < FIRST_LOOK


async def after_first_look(wait: Callable[[float | None], Awaitable[T]], seconds: float | None, nothing: T) -> T:
    """`wait(0)` looks once. Both it and `wait(seconds)` return `nothing` if they have no success."""
    if is_short(seconds):
        try:
            async with asyncio.timeout(FIRST_LOOK):
                if (found := await wait(0)) is not nothing:
                    return found
        except TimeoutError:
            return nothing
    return await wait(seconds)


async def in_any_session(zk: Client, attempt: Callable[[], Awaitable[T]]) -> T:
    """Try again after an expiry, if the client is one that begins a new session by itself."""
    while True:
        try:
            return await attempt()
        except SessionExpiredError as error:
            if isinstance(error, ConnectionClosedError) or not zk.connection.renews or not zk.connection.wanted:
                raise
        while zk.client_state is KeeperState.EXPIRED_SESSION and zk.connection.wanted:
            zk.connection.renew()
            await asyncio.sleep(0)


def lasting(method: F) -> F:
    """For a method that may be done twice."""

    @wraps(method)
    async def call(self: Any, *given: Any, **named: Any) -> Any:
        return await in_any_session(self.zk, lambda: method(self, *given, **named))

    return checked(cast(F, call))


def at_most_once(method: F) -> F:
    """For a method that must not be done twice. It raises SessionExpiredError: its receipt has gone with the session,
    so nobody knows whether it was done.
    """

    @wraps(method)
    async def call(self: Any, *given: Any, **named: Any) -> Any:
        try:
            return await method(self, *given, **named)
        except SessionExpiredError as error:
            error.args = (self.path,)  # not that of the receipt
            error.cause = ": ".join(filter(None, ("the write may have been done, or not", error.cause)))
            raise

    return checked(cast(F, call))


class Sized:
    """kazoo asks the server for `len(recipe)`, and so also for `if recipe:`."""

    def __len__(self) -> NoReturn:
        raise TypeError("`len` and `if` cannot wait for ZooKeeper: write `await queue.size()` or `await party.size()`")

    def __bool__(self) -> NoReturn:
        self.__len__()


class Queue(Sized, queues.Queue):
    """Its `get` does not wait: it returns None if the queue is empty."""

    put = at_most_once(queues.Queue.put)
    get = poll = at_most_once(queues.Queue.poll)  # type: ignore[assignment]
    size = lasting(queues.Queue.size)


class Consumer(queues.LockingQueue):
    """One task's part of a LockingQueue. Its `get` returns the same element until that is consumed or released."""

    def __init__(self, zk: ZooKeeper, path: str) -> None:
        super().__init__(zk, path)
        self._element: bytes | None = None
        self._turn = asyncio.Lock()

    consume = checked(queues.LockingQueue.consume)
    release = checked(queues.LockingQueue.release)
    holds_lock = lasting(queues.LockingQueue.holds_lock)

    @lasting
    async def get(self, timeout: float | None = None) -> Any:  # noqa: ASYNC109
        with suppress(TimeoutError):
            return await after_first_look(lambda limit: within(self.zk, limit, self._in_turn(limit)), timeout, None)
        return None

    async def _in_turn(self, limit: float | None) -> bytes | None:
        """Two calls at once, as in `gather`, return the same element. With the limit 0, the second does not wait."""
        if limit == 0 and self._turn.locked():
            return None
        async with self._turn:
            if not await self.holds_lock():
                self._element = await self._get(waits=limit != 0)
            return self._element


class LockingQueue(Sized, queues.LockingQueue):
    """Tasks may share it: each has an element of its own.

    An element belongs to the task that has called `get`, which need not be the one that runs the call: `wait_for` and
    `gather` make tasks of their own. So these methods choose the consumer at once, and are no `async def`.
    """

    def __init__(self, zk: Client, path: str) -> None:
        super().__init__(zk, path)
        self._consumers: dict[asyncio.Task[Any] | None, Consumer] = {}

    put = checked(queues.LockingQueue.put)
    put_all = at_most_once(queues.LockingQueue.put_all)
    size = lasting(queues.LockingQueue.size)

    def get(self, timeout: float | None = None) -> Any:
        """A task that is new here goes on where one has ended, so that its element does not stay taken."""
        if (task := _calling_task()) not in self._consumers:
            ended = {each: consumer for each, consumer in self._consumers.items() if each is not None and each.done()}
            last = max(ended, key=lambda each: bool(ended[each].mine), default=None)
            self._consumers[task] = self._consumers.pop(last) if last else Consumer(self.zk, self.path)
        return self._consumers[task].get(timeout)

    def _consumer(self) -> Consumer:
        """That of the calling task. A task that has never called `get` means the only element that is taken."""
        if own := self._consumers.get(_calling_task()):
            return own
        busy = [each for each in self._consumers.values() if each.mine]
        if len(busy) > 1:
            raise RuntimeError(
                "several tasks have an element of this queue: call this in the task that has called `get`"
            )
        return busy[0] if busy else Consumer(self.zk, self.path)

    def holds_lock(self) -> Coroutine[Any, Any, bool]:
        return self._consumer().holds_lock()

    def consume(self) -> Coroutine[Any, Any, bool]:
        return self._consumer().consume()

    def release(self) -> Coroutine[Any, Any, bool]:
        return self._consumer().release()

    @checked
    async def work(self, do: queues.Do) -> None:
        """Tasks that share this object each get an element of their own."""
        await queues.LockingQueue(self.zk, self.path).work(do)


def _calling_task() -> asyncio.Task[Any] | None:
    with suppress(RuntimeError):  # another thread has no event loop
        return asyncio.current_task()
    return None


class Barrier(barriers.Barrier):
    create = lasting(barriers.Barrier.create)
    remove = lasting(barriers.Barrier.remove)

    @lasting
    async def wait(self, timeout: float | None = None) -> bool:  # noqa: ASYNC109
        return await after_first_look(super().wait, timeout, False)


class DoubleBarrier(barriers.DoubleBarrier):
    enter = checked(barriers.DoubleBarrier.enter)
    leave = checked(barriers.DoubleBarrier.leave)

    @property
    def num_clients(self) -> int:
        return self.clients


class Value(NotYet, Runnable):
    """`counter.value`, which is a property in kazoo and a method in the course. It can be awaited in both ways."""

    advice = "a counter's value must be read from ZooKeeper: write `await counter.value`"

    def __init__(self, read: Callable[[], Call]) -> None:
        self._read = read

    def __call__(self) -> Call:
        return self._read()

    def __await__(self) -> Generator[Any, Any, Any]:
        return self._read().__await__()

    def __repr__(self) -> str:
        return f"<{self.advice}>"


class Counter(naming.Counter):
    add = at_most_once(naming.Counter.add)
    _read = lasting(naming.Counter.value)

    @property
    def value(self) -> Value:
        return Value(cast(Callable[[], Call], self._read))


class Party(Sized, membership.Party):
    """`async for` gives the identifier of each member, also if several have the same one, or none."""

    def __init__(self, zk: Client, path: str, identifier: str | None = None) -> None:
        super().__init__(zk, path, identifier)
        self.identifier = str(identifier or "")
        self.data = self.identifier.encode()

    @property
    def create_path(self) -> str:
        return self.mine

    join = lasting(membership.Party.join)
    leave = lasting(membership.Party.leave)

    @lasting
    async def size(self) -> int:
        return len(await self.identifiers())

    members = lasting(membership.Party.members)

    async def __aiter__(self) -> AsyncIterator[str]:
        for identifier in await in_any_session(cast("Client", self.zk), self.identifiers):
            yield identifier

    def __iter__(self) -> NoReturn:
        raise TypeError("a loop cannot wait for ZooKeeper: write `async for member in party:`")

    def __contains__(self, identifier: object) -> NoReturn:
        raise TypeError(f"`in` cannot wait for ZooKeeper: write `{identifier!r} in await party.members()`")


class ShallowParty(Party, membership.ShallowParty):
    """The same with the identifiers in the names of the nodes."""
