"""What `zk.Lock(...)`, `zk.Semaphore(...)` and `zk.Election(...)` return: the recipes of the course, with the habits of
kazoo's. Several tasks may share one object, `cancel` ends a wait, and on a KazooClient a wait outlasts an expiry.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterable
from contextlib import suppress
from threading import Thread, current_thread
from typing import TYPE_CHECKING, Any, ClassVar

from kazoo.exceptions import CancelledError

from consensus_lab.zookeeper.client import KazooState, NoNodeError, SessionExpiredError, again
from consensus_lab.zookeeper.client.arguments import AsyncOnly
from consensus_lab.zookeeper.connect.callbacks import outcome
from consensus_lab.zookeeper.connect.calls import checked, do_in, running_loop
from consensus_lab.zookeeper.connect.kazoo_recipes import FIRST_LOOK, in_any_session, is_short, lasting
from consensus_lab.zookeeper.recipes import locks, semaphore
from consensus_lab.zookeeper.recipes.basics import check_timeout
from consensus_lab.zookeeper.recipes.exactly_once import delete_once

if TYPE_CHECKING:
    from consensus_lab.zookeeper.connect.client import Client

Caller = asyncio.Task[Any] | Thread


class Contender(AsyncOnly):
    """Waits for a lock or a semaphore of the course, whose object serves one task at a time."""

    def __init__(self, zk: Client, recipe: locks.Lock | semaphore.Semaphore) -> None:
        self.zk = self.client = zk
        self.path, self.identifier, self.data = recipe.path, recipe.identifier, recipe.identifier.encode()
        self.cancelled = False
        self._recipe = recipe
        self._turn = asyncio.Lock()  # among the tasks that share this object
        self._wait: asyncio.Timeout | None = None
        self._left = ""  # its node in a session that the client has given up, and that the servers may still keep

    @property
    def is_acquired(self) -> bool:
        return self._recipe.is_acquired

    def cancel(self) -> None:
        """End the wait of `acquire`, which then raises kazoo's CancelledError."""
        do_in(self.zk.connection.home, self._cancel)

    def _cancel(self) -> None:
        self.cancelled = True
        if self._wait is not None and not self._wait.expired():
            self._wait.reschedule(0)

    async def _take_turn(self, *, waits: bool, end: float | None) -> bool:
        if waits or not self._turn.locked():
            with suppress(TimeoutError):
                async with asyncio.timeout_at(end):
                    return await self._turn.acquire()
        return False

    async def _contend(self, blocking: bool, seconds: float | None, end: float | None) -> bool:
        """Raises LockTimeout or CancelledError, and then leaves no node."""
        try:
            if is_short(seconds):
                await self._try_until(_end(FIRST_LOOK), waits=False)
            if not is_short(seconds) or (blocking and not self.is_acquired):
                await self._try_until(end, waits=blocking and seconds != 0)
        except TimeoutError:
            await asyncio.sleep(0)  # the node is deleted in the background, before the caller's next request
        except SessionExpiredError as error:
            error.args = (f"the wait for {self.path} has ended",)
            raise
        finally:
            self._wait, cancelled, self.cancelled = None, self.cancelled, False
        if cancelled:
            await self._let_go()  # it may have come just before
            raise CancelledError(f"the wait for {self.path} was cancelled")
        if blocking and not self.is_acquired:
            raise locks.timed_out(self.zk, f"{self.path} was not free", seconds)
        return self.is_acquired

    async def _try_until(self, end: float | None, *, waits: bool) -> None:
        if not self.cancelled:
            async with asyncio.timeout_at(end) as self._wait:
                await in_any_session(self.zk, lambda: self._attempt(waits=waits))

    async def _attempt(self, *, waits: bool) -> None:
        if self._left:
            await delete_once(self.zk, f"{self.path}/{self._left}")
            self._left = ""
        while True:
            try:
                await self._recipe.acquire(blocking=waits)
                return
            except locks.PlaceDeleted:  # kazoo stands in line again
                continue
            except SessionExpiredError:
                self._left = self._recipe.mine
                raise

    async def _let_go(self) -> bool:
        held = self.is_acquired
        await in_any_session(self.zk, self._recipe.release)
        return held


def _end(seconds: float | None) -> float | None:
    """When a wait is over, on the clock of the event loop."""
    check_timeout(seconds)
    return asyncio.get_running_loop().time() + seconds if seconds else None


class Lock(Contender):
    """`recipes.locks.Lock`, for any number of tasks: each has its turn from `acquire` to `release`."""

    kind: ClassVar[type[locks.Lock]] = locks.Lock
    _recipe: locks.Lock

    def __init__(
        self, zk: Client, path: str, identifier: str | None = None, extra_lock_patterns: Iterable[str] = ()
    ) -> None:
        super().__init__(zk, self.kind(zk, path, identifier, extra_lock_patterns))
        self._holder: Caller | None = None

    @property
    def node(self) -> str | None:
        """The name of this lock's node, while it holds the lock or waits for it."""
        return self._recipe.mine if self._recipe.in_use and self._recipe.mine else None

    def acquire(
        self, blocking: bool = True, timeout: float | None = None, ephemeral: bool = True
    ) -> Coroutine[Any, Any, bool]:
        """As in the recipe, but False if this object itself is in use for all that time."""
        caller = (running_loop() and asyncio.current_task()) or current_thread()  # `wait_for` runs it in another task
        return self._acquire(caller, blocking, timeout, ephemeral)

    def _is_left_over(self, me: Caller) -> bool:
        """Whether it was acquired in a session that has ended, and no other task is going to release it."""
        has_ended = self._recipe.session != self.zk.me or self.zk.state is KazooState.LOST
        is_orphan = isinstance(self._holder, asyncio.Task) and self._holder.done()
        return self.is_acquired and has_ended and (self._holder is me or is_orphan)

    @checked
    async def _acquire(self, me: Caller, blocking: bool, timeout: float | None, ephemeral: bool) -> bool:  # noqa: ASYNC109
        if not ephemeral:
            raise ValueError(locks.ALWAYS_EPHEMERAL)
        end = _end(timeout)
        if self._is_left_over(me):
            self._left, self._recipe.in_use, self._recipe.is_acquired = self._recipe.mine, False, False
            self._turn.release()
        if blocking and timeout is None and self.is_acquired and self._holder is asyncio.current_task():
            warning = "a task waits for the lock %s, which it has acquired itself: write `await lock.release()` before"
            self.zk.logger.warning(warning, self.path)
        if not await self._take_turn(waits=blocking and timeout != 0, end=end):
            return False
        self._holder = me
        try:
            return await self._contend(blocking, timeout, end)
        finally:
            if not self.is_acquired:
                self._turn.release()

    @checked
    async def release(self) -> bool:
        if not self.is_acquired:
            return False
        try:
            return await self._let_go()
        finally:
            self._turn.release()

    @lasting
    async def contenders(self) -> list[str]:
        return await self._recipe.contenders()

    async def __aenter__(self) -> int:
        await self.acquire()
        return self._recipe.fencing_token()

    async def __aexit__(self, *error: object) -> None:
        await self.release()


class ReadLock(Lock):
    kind = locks.ReadLock


class WriteLock(Lock):
    kind = locks.WriteLock


class Semaphore(Contender):
    """`recipes.semaphore.Semaphore`. One object has at most one lease, so tasks take turns at its `async with`."""

    _recipe: semaphore.Semaphore

    def __init__(self, zk: Client, path: str, identifier: str | None = None, max_leases: int = 1) -> None:
        super().__init__(zk, semaphore.Semaphore(zk, path, identifier, max_leases))
        self.max_leases = max_leases
        self._block = asyncio.Lock()

    @checked
    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:  # noqa: ASYNC109
        """As in the recipe, but True at once if this object has a lease."""
        end = _end(timeout)
        if not await self._take_turn(waits=blocking and timeout != 0, end=end):
            if blocking:
                raise locks.timed_out(self.zk, f"{self.path} was not free", timeout)
            return False
        try:
            self.cancelled = False
            return await self._contend(blocking, timeout, end)
        finally:
            self._turn.release()

    async def _attempt(self, *, waits: bool) -> None:
        if self.is_acquired:
            with suppress(NoNodeError):
                _, stat = await again(self.zk.get, f"{self.path}/{self._recipe.mine}")
                if stat.ephemeralOwner == self.zk.cnxn.session.id:
                    return
            await self._recipe.release()  # the lease has gone with its session
        await super()._attempt(waits=waits)

    @checked
    async def release(self) -> bool:
        return self.is_acquired and await self._let_go()

    @lasting
    async def lease_holders(self) -> list[str]:
        return await self._recipe.lease_holders()

    async def __aenter__(self) -> None:
        await self._block.acquire()
        try:
            await self.acquire()
        except BaseException:
            self._block.release()
            raise

    async def __aexit__(self, *error: object) -> None:
        try:
            await self.release()
        finally:
            self._block.release()


class Election:
    """A lock that calls a function. Unlike `recipes.election.Election` it gives that function no watcher."""

    def __init__(self, zk: Client, path: str, identifier: str | None = None) -> None:
        self.lock = Lock(zk, path, identifier)
        self.path = self.lock.path

    @checked
    async def run(self, func: Callable[..., object], *args: Any, **kwargs: Any) -> None:
        """Wait to be elected, and call `func(*args, **kwargs)`. After `cancel` it returns without that."""
        if not callable(func):
            raise ValueError("`run` takes the leader's function and then its arguments: write run(lead, 'web')")
        with suppress(CancelledError):
            async with self.lock:
                await outcome(func(*args, **kwargs))

    def cancel(self) -> None:
        """Stop waiting. A leader's function is not interrupted."""
        self.lock.cancel()

    @checked
    async def contenders(self) -> list[str]:
        return await self.lock.contenders()
