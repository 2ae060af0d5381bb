"""What `zk.Queue(...)`, `zk.Party(...)` and the like return: the recipes of the course, with the habits of kazoo's.

The locks, the semaphore and the election are in `kazoo_locks`.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Generator
from functools import wraps
from typing import TYPE_CHECKING, Any, NoReturn, TypeVar, cast

from consensus_lab.zookeeper.client import ConnectionClosedError, KeeperState, SessionExpiredError
from consensus_lab.zookeeper.connect.calls import Call, F, NotYet, checked
from consensus_lab.zookeeper.recipes import barriers, membership, naming, queues
from consensus_lab.zookeeper.recipes.basics import check_timeout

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
    """For a method that may be done twice. One that may not is only `checked`, and raises SessionExpiredError: its
    receipt has gone with the session, so nobody knows whether it was done.
    """

    @wraps(method)
    async def call(self: Any, *given: Any, **named: Any) -> Any:
        return await in_any_session(self.zk, lambda: method(self, *given, **named))

    return checked(cast(F, call))


class Sized:
    """kazoo asks the server for `len(recipe)`, and so also for `if recipe:`."""

    def __len__(self) -> NoReturn:
        raise TypeError("`len` and `if` cannot wait for ZooKeeper: write `await queue.size()` or `await party.size()`")

    def __bool__(self) -> NoReturn:
        self.__len__()


class Queue(Sized, queues.Queue):
    """Its `get` does not wait: it returns None if the queue is empty."""

    put = checked(queues.Queue.put)
    get = poll = checked(queues.Queue.poll)  # type: ignore[assignment]
    size = lasting(queues.Queue.size)


class LockingQueue(Sized, queues.LockingQueue):
    """Its `get` returns the same element again, until that is consumed or released."""

    _element: bytes | None = None

    put = checked(queues.LockingQueue.put)
    put_all = checked(queues.LockingQueue.put_all)
    consume = checked(queues.LockingQueue.consume)
    release = checked(queues.LockingQueue.release)
    holds_lock = lasting(queues.LockingQueue.holds_lock)
    size = lasting(queues.LockingQueue.size)

    @lasting
    async def get(self, timeout: float | None = None) -> Any:  # noqa: ASYNC109
        if not await self.holds_lock():
            self._element = await after_first_look(super().get, timeout, None)
        return self._element

    @checked
    async def work(self, do: queues.Do) -> None:
        """Tasks that share this object each get an element of their own."""
        await queues.LockingQueue(self.zk, self.path).work(do)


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


class Value(NotYet):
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
    add = checked(naming.Counter.add)
    _read = lasting(naming.Counter.value)

    @property
    def value(self) -> Value:
        return Value(cast(Callable[[], Call], self._read))


class Party(Sized, membership.Party):
    """`async for` gives the identifier of each member, also if several have the same one, or none."""

    participating = False

    def __init__(self, zk: Client, path: str, identifier: str | None = None) -> None:
        super().__init__(zk, path, identifier)
        self.identifier = str(identifier or "")
        self.data = self.identifier.encode()

    @property
    def create_path(self) -> str:
        return self.mine

    @lasting
    async def join(self) -> None:
        await super().join()
        self.participating = True

    @lasting
    async def leave(self) -> bool:
        self.participating = False
        return await super().leave()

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
