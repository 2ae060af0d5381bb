"""What `zk.Lock(...)`, `zk.Queue(...)` and the like return: the course's recipes, adapted to behave like kazoo's."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Generator, Iterable
from contextlib import suppress
from functools import wraps
from threading import Thread, current_thread
from typing import TYPE_CHECKING, Any, ClassVar, NoReturn, cast

from kazoo.exceptions import CancelledError

from consensus_lab.zookeeper.client import (
    ConnectionClosedError,
    KazooState,
    KeeperState,
    NoNodeError,
    SessionExpiredError,
    ZooKeeper,
    again,
)
from consensus_lab.zookeeper.client.arguments import AsyncOnly
from consensus_lab.zookeeper.connect.calls import (
    AnyCoroutine,
    CheckedCoroutine,
    CoroutineLike,
    MustBeAwaited,
    call_in_loop,
    checked,
    resolve,
    running_loop,
)
from consensus_lab.zookeeper.recipes import barriers, locks, membership, naming, queues, semaphore
from consensus_lab.zookeeper.recipes.basics import check_timeout, within
from consensus_lab.zookeeper.recipes.exactly_once import delete_once

if TYPE_CHECKING:
    from consensus_lab.zookeeper.connect.client import Client

FIRST_TRY_TIMEOUT = 1.0
"""The seconds for the try without waiting that precedes a wait with a shorter timeout than this.

In kazoo a timeout limits only the wait for other clients, so even a very short one gets a lock that is free. Here a
timeout limits the whole call, including its requests, so a very short one would always fail without that first try.
"""


def is_short(seconds: float | None) -> bool:
    """Return whether a timeout is so short that the call needs a first try without waiting. None and 0 are not."""
    check_timeout(seconds)
    if not seconds:
        return False
    return 0 < seconds < FIRST_TRY_TIMEOUT


async def try_then_wait[T](wait: Callable[[float | None], Awaitable[T]], seconds: float | None, on_failure: T) -> T:
    """Return `wait(seconds)`. If the timeout is short, first call `wait(0)`, which tries once and does not wait.

    `on_failure` is the value that `wait` returns if it has no success.
    """
    if is_short(seconds):
        try:
            async with asyncio.timeout(FIRST_TRY_TIMEOUT):
                result = await wait(0)
                if result is not on_failure:
                    return result
        except TimeoutError:
            return on_failure
    return await wait(seconds)


async def in_any_session[T](zk: Client, attempt: Callable[[], Awaitable[T]]) -> T:
    """Return the result of `attempt`. If the session expires, run it again in the next session.

    Only a KazooClient begins a new session by itself. For any other client, the SessionExpiredError is raised.
    """
    while True:
        try:
            return await attempt()
        except SessionExpiredError as error:
            will_renew = zk.connection.renews_session and zk.connection.wants_session
            if isinstance(error, ConnectionClosedError) or not will_renew:
                raise
        # Wait until the new session has begun. Until then, every call would fail at once.
        while zk.client_state is KeeperState.EXPIRED_SESSION and zk.connection.wants_session:
            zk.connection.renew()
            await asyncio.sleep(0)


def retried_after_expiry[AsyncMethod: Callable[..., AnyCoroutine]](method: AsyncMethod) -> AsyncMethod:
    """Wrap a recipe's method that is safe to repeat, so that a KazooClient repeats it in its next session."""

    @wraps(method)
    async def call(self: Any, *args: Any, **kwargs: Any) -> Any:
        return await in_any_session(self.zk, lambda: method(self, *args, **kwargs))

    return checked(cast(AsyncMethod, call))


def at_most_once[AsyncMethod: Callable[..., AnyCoroutine]](method: AsyncMethod) -> AsyncMethod:
    """Wrap a recipe's method that must not be repeated, so that it explains a SessionExpiredError.

    Such a method creates an ephemeral node, its *receipt*, in the same transaction as its write. After a lost reply,
    the receipt shows whether the write was done. An expiry deletes the receipt, so then nobody can tell.
    """

    @wraps(method)
    async def call(self: Any, *args: Any, **kwargs: Any) -> Any:
        try:
            return await method(self, *args, **kwargs)
        except SessionExpiredError as error:
            error.args = (self.path,)  # Name the recipe's path, and not the receipt's.
            warning = "the write may have been done, or not"
            error.cause = f"{warning}: {error.cause}" if error.cause else warning
            raise

    return checked(cast(AsyncMethod, call))


# -- queues, barriers, the counter and parties -------------------------------------------------------------------------


class WithoutLength:
    """In kazoo, `len(recipe)` and `if recipe:` ask the server. Here they cannot wait, so they say what to write."""

    def __len__(self) -> NoReturn:
        raise TypeError("`len` and `if` cannot wait for ZooKeeper: write `await queue.size()` or `await party.size()`")

    def __bool__(self) -> NoReturn:
        self.__len__()


class Queue(WithoutLength, queues.Queue):
    """A queue whose `get` does not wait. As in kazoo, it returns None if the queue is empty."""

    # If the session expires, `at_most_once` raises an error which says that the write may have been done, while
    # `retried_after_expiry` repeats the call in the next session.
    put = at_most_once(queues.Queue.put)
    get = poll = at_most_once(queues.Queue.poll)  # type: ignore[assignment]
    size = retried_after_expiry(queues.Queue.size)


class Consumer(queues.LockingQueue):
    """One task's part of a LockingQueue. Its `get` returns the same element until that is consumed or released."""

    def __init__(self, zk: ZooKeeper, path: str) -> None:
        super().__init__(zk, path)
        self._element: bytes | None = None
        self._turn = asyncio.Lock()  # Only one call of `get` runs at a time.

    consume = checked(queues.LockingQueue.consume)  # `checked` only reports a missing `await`.
    release = checked(queues.LockingQueue.release)
    holds_lock = retried_after_expiry(queues.LockingQueue.holds_lock)

    @retried_after_expiry
    async def get(self, timeout: float | None = None) -> Any:  # noqa: ASYNC109
        def get_within(seconds: float | None) -> Awaitable[bytes | None]:
            return within(self.zk, seconds, self._get_in_turn(waits=seconds != 0))

        try:
            return await try_then_wait(get_within, timeout, on_failure=None)
        except TimeoutError:
            return None

    async def _get_in_turn(self, *, waits: bool) -> bytes | None:
        """Return the element that this consumer has locked. If it has none, take the next one from the queue.

        Concurrent calls, as in `gather`, run one after the other, so they all return the same element.
        """
        if not waits and self._turn.locked():
            return None  # Another call is in progress, and this one must not wait for it.
        async with self._turn:
            if not await self.holds_lock():
                self._element = await self._get(waits=waits)
            return self._element


class LockingQueue(WithoutLength, queues.LockingQueue):
    """A LockingQueue that tasks may share. Each task has its own `Consumer`, and so its own element.

    An element belongs to the task that has called `get`. That need not be the task that runs the coroutine, because
    `wait_for` and `gather` make tasks of their own. So these methods are plain functions, which choose the consumer at
    the moment of the call.
    """

    def __init__(self, zk: Client, path: str) -> None:
        super().__init__(zk, path)
        self._consumers: dict[asyncio.Task[Any] | None, Consumer] = {}

    # Each wrapper reports a missing `await`. After a session expires, `retried_after_expiry` repeats the call, and
    # `at_most_once` raises an error which says that the write may have been done.
    put = checked(queues.LockingQueue.put)
    put_all = at_most_once(queues.LockingQueue.put_all)
    size = retried_after_expiry(queues.LockingQueue.size)

    def get(self, timeout: float | None = None) -> Any:
        task = _calling_task()
        if task not in self._consumers:
            self._consumers[task] = self._consumer_for_new_task()
        return self._consumers[task].get(timeout)

    def _consumer_for_new_task(self) -> Consumer:
        """Take over the consumer of a task that has ended, or else make a new one.

        A consumer that still has an element comes first, so that the element does not stay taken forever.
        """
        ended_tasks = [task for task in self._consumers if task is not None and task.done()]
        for task in ended_tasks:
            if self._consumers[task].mine:  # `mine` is the name of the consumer's element, or "" if it has none.
                return self._consumers.pop(task)
        if ended_tasks:
            return self._consumers.pop(ended_tasks[0])
        return Consumer(self.zk, self.path)

    def _consumer(self) -> Consumer:
        """Return the consumer of the calling task.

        A task that has never called `get` has none. It may act for the one consumer that holds an element (`mine`). If
        no consumer holds one, it gets a new, empty consumer.
        """
        consumer = self._consumers.get(_calling_task())
        if consumer is not None:
            return consumer
        busy_consumers = [consumer for consumer in self._consumers.values() if consumer.mine]
        if len(busy_consumers) > 1:
            raise RuntimeError(
                "several tasks have an element of this queue: call this in the task that has called `get`"
            )
        return busy_consumers[0] if busy_consumers else Consumer(self.zk, self.path)

    def holds_lock(self) -> Coroutine[Any, Any, bool]:
        return self._consumer().holds_lock()

    def consume(self) -> Coroutine[Any, Any, bool]:
        return self._consumer().consume()

    def release(self) -> Coroutine[Any, Any, bool]:
        return self._consumer().release()

    @checked
    async def work(self, do: queues.Do) -> None:
        """Process one element. Each call uses a new object of the recipe, so tasks can call this at the same time."""
        await queues.LockingQueue(self.zk, self.path).work(do)


def _calling_task() -> asyncio.Task[Any] | None:
    """Return the current task, or None if the caller is in a thread without an event loop."""
    return asyncio.current_task() if running_loop() else None


class Barrier(barriers.Barrier):
    create = retried_after_expiry(barriers.Barrier.create)
    remove = retried_after_expiry(barriers.Barrier.remove)

    @retried_after_expiry
    async def wait(self, timeout: float | None = None) -> bool:  # noqa: ASYNC109
        return await try_then_wait(super().wait, timeout, on_failure=False)


class DoubleBarrier(barriers.DoubleBarrier):
    enter = checked(barriers.DoubleBarrier.enter)  # `checked` only reports a missing `await`.
    leave = checked(barriers.DoubleBarrier.leave)

    @property
    def num_clients(self) -> int:
        return self.clients


class Value(MustBeAwaited, CoroutineLike):
    """The value of a counter. It is a property in kazoo and a method in the course, so both spellings work:
    ``await counter.value`` and ``await counter.value()``.
    """

    advice = "a counter's value must be read from ZooKeeper: write `await counter.value`"

    def __init__(self, read: Callable[[], CheckedCoroutine]) -> None:
        self._read = read

    def __call__(self) -> CheckedCoroutine:
        return self._read()

    def __await__(self) -> Generator[Any, Any, Any]:
        return self._read().__await__()

    def __repr__(self) -> str:
        return f"<{self.advice}>"


class Counter(naming.Counter):
    # After a session expires, a read is repeated. An `add` is not, because it may have been done already.
    add = at_most_once(naming.Counter.add)
    _read = retried_after_expiry(naming.Counter.value)

    @property
    def value(self) -> Value:
        return Value(cast(Callable[[], CheckedCoroutine], self._read))


class Party(WithoutLength, membership.Party):
    """A party for `async for`, which yields each member's identifier, even if it is empty or a duplicate."""

    def __init__(self, zk: Client, path: str, identifier: str | None = None) -> None:
        super().__init__(zk, path, identifier)
        self.identifier = str(identifier or "")  # As in kazoo, the default is empty, and not the client's name.
        self.data = self.identifier.encode()

    @property
    def create_path(self) -> str:
        """kazoo's name for the path of this member's node."""
        return self.mine

    join = retried_after_expiry(membership.Party.join)
    leave = retried_after_expiry(membership.Party.leave)

    @retried_after_expiry
    async def size(self) -> int:
        return len(await self.identifiers())

    members = retried_after_expiry(membership.Party.members)

    async def __aiter__(self) -> AsyncIterator[str]:
        identifiers = await in_any_session(cast("Client", self.zk), self.identifiers)
        for identifier in identifiers:
            yield identifier

    def __iter__(self) -> NoReturn:
        raise TypeError("a loop cannot wait for ZooKeeper: write `async for member in party:`")

    def __contains__(self, identifier: object) -> NoReturn:
        raise TypeError(f"`in` cannot wait for ZooKeeper: write `{identifier!r} in await party.members()`")


class ShallowParty(Party, membership.ShallowParty):
    """A party whose identifiers are in the names of its nodes."""


# -- locks, the semaphore and the election -----------------------------------------------------------------------------
# Unlike in the course's recipes, several tasks may share one object, and `cancel` ends a wait. On a KazooClient, a wait
# also continues after an expiry.

Caller = asyncio.Task[Any] | Thread


class Contender(AsyncOnly):
    """The base class of Lock and Semaphore. It wraps a recipe of the course, which serves only one task at a time.

    So the tasks that share this object take *turns*: a task must hold the asyncio lock `_turn` to use the recipe.
    """

    def __init__(self, zk: Client, recipe: locks.Lock | semaphore.Semaphore) -> None:
        self.zk = zk
        # kazoo's objects have these attributes, too.
        self.client = zk
        self.path = recipe.path
        self.identifier = recipe.identifier
        self.data = recipe.identifier.encode()
        self.cancelled = False

        self._recipe = recipe
        self._turn = asyncio.Lock()  # The tasks that share this object take turns at the recipe.
        self._timeout: asyncio.Timeout | None = None  # The time limit of the wait that is in progress.
        # The name of a node from a session that the client has given up. The servers may still keep that session.
        self._stale_node = ""

    @property
    def is_acquired(self) -> bool:
        return self._recipe.is_acquired

    def cancel(self) -> None:
        """End the wait of `acquire`, which then raises kazoo's CancelledError."""
        call_in_loop(self.zk.connection.home_loop, self._cancel)

    def _cancel(self) -> None:
        self.cancelled = True
        if self._timeout is not None and not self._timeout.expired():
            self._timeout.reschedule(0)  # A deadline in the past interrupts the wait.

    async def _take_turn(self, *, waits: bool, deadline: float | None) -> bool:
        """Acquire `_turn`, the local lock that lets one task at a time use the recipe.

        Return False if other tasks hold it until the deadline, or if they hold it now and `waits` is False.
        """
        if not waits and self._turn.locked():
            return False
        try:
            async with asyncio.timeout_at(deadline):
                return await self._turn.acquire()
        except TimeoutError:
            return False

    async def _contend(self, blocking: bool, seconds: float | None, deadline: float | None) -> bool:
        """Try to acquire the recipe, and return whether that has worked.

        `seconds` is the caller's timeout, which ends at `deadline`. Raises LockTimeout if a blocking call fails, and
        CancelledError after `cancel`. In both cases no node is left behind.
        """
        try:
            await self._acquire_recipe(blocking, seconds, deadline)
        except TimeoutError:
            # The recipe deletes its node in the background. Let that begin before the caller's next request.
            await asyncio.sleep(0)
        except SessionExpiredError as error:
            error.args = (f"the wait for {self.path} has ended",)
            raise
        finally:
            was_cancelled = self.cancelled
            self.cancelled = False
            self._timeout = None
        if was_cancelled:
            await self._release_recipe()  # It may have been acquired just before `cancel` was called.
            raise CancelledError(f"the wait for {self.path} was canceled")
        if blocking and not self.is_acquired:
            raise locks.timed_out(self.zk, f"{self.path} was not free", seconds)
        return self.is_acquired

    async def _acquire_recipe(self, blocking: bool, seconds: float | None, deadline: float | None) -> None:
        """Try to acquire the recipe until the `deadline`, at which the caller's timeout of `seconds` ends.

        A very short timeout could end before the first reply arrives, even if the lock is free. So in that case, first
        make one attempt that does not wait for other clients, and has a longer time limit.
        """
        if is_short(seconds):
            await self._try_until(_deadline(FIRST_TRY_TIMEOUT), waits=False)
            if self.is_acquired or not blocking:
                return
        await self._try_until(deadline, waits=blocking and seconds != 0)

    async def _try_until(self, deadline: float | None, *, waits: bool) -> None:
        """Make one attempt, which raises TimeoutError at the deadline or when `cancel` is called."""
        if self.cancelled:
            return
        async with asyncio.timeout_at(deadline) as timeout:
            self._timeout = timeout
            await in_any_session(self.zk, lambda: self._attempt(waits=waits))

    async def _attempt(self, *, waits: bool) -> None:
        """Acquire the recipe in the current session."""
        if self._stale_node:
            # Delete the node from this client's previous session, or else the client might queue behind that node.
            await delete_once(self.zk, f"{self.path}/{self._stale_node}")
            self._stale_node = ""
        while True:
            try:
                await self._recipe.acquire(blocking=waits)
                return
            except locks.PlaceDeleted:
                continue  # Somebody has deleted this client's node in the queue. As kazoo does, create a new one.
            except SessionExpiredError:
                self._stale_node = self._recipe.mine  # `mine` is the name of this client's node.
                raise

    async def _release_recipe(self) -> bool:
        """Release the recipe, and return whether it was acquired."""
        was_acquired = self.is_acquired
        await in_any_session(self.zk, self._recipe.release)
        return was_acquired


def _deadline(seconds: float | None) -> float | None:
    """Return when a timeout that begins now ends, on the event loop's clock. None and 0 have no deadline."""
    check_timeout(seconds)
    if not seconds:
        return None
    return asyncio.get_running_loop().time() + seconds


class Lock(Contender):
    """A `recipes.locks.Lock` that any number of tasks may share.

    From `acquire` to `release`, a task also holds the local lock `_turn`, which keeps the other tasks out.
    """

    kind: ClassVar[type[locks.Lock]] = locks.Lock  # The class of the wrapped recipe.
    _recipe: locks.Lock

    def __init__(
        self, zk: Client, path: str, identifier: str | None = None, extra_lock_patterns: Iterable[str] = ()
    ) -> None:
        super().__init__(zk, self.kind(zk, path, identifier, extra_lock_patterns))
        self._holder: Caller | None = None  # The task or thread that had the last turn.

    @property
    def node(self) -> str | None:
        """The name of this lock's node, while it holds the lock or waits for it."""
        if self._recipe.in_use and self._recipe.mine:
            return self._recipe.mine
        return None

    def acquire(
        self, blocking: bool = True, timeout: float | None = None, ephemeral: bool = True
    ) -> Coroutine[Any, Any, bool]:
        """Acquire the lock as the recipe does, but return False if other tasks use this object for all that time."""
        # Note the caller here, because `wait_for` would run the coroutine in another task.
        caller = _calling_task() or current_thread()
        return self._acquire(caller, blocking, timeout, ephemeral)

    def _is_left_over(self, caller: Caller) -> bool:
        """Return whether the lock was acquired in a session that has ended, and no other task will release it."""
        # `zk.me` changes with each session, and the recipe remembers the value that it had at `acquire`.
        has_session_ended = self._recipe.session != self.zk.me or self.zk.state is KazooState.LOST
        has_holder_ended = isinstance(self._holder, asyncio.Task) and self._holder.done()
        return self.is_acquired and has_session_ended and (self._holder is caller or has_holder_ended)

    @checked
    async def _acquire(self, caller: Caller, blocking: bool, timeout: float | None, ephemeral: bool) -> bool:  # noqa: ASYNC109
        """Get the local lock `_turn`, which keeps other tasks out, and then the lock in ZooKeeper."""
        if not ephemeral:
            raise ValueError(locks.ALWAYS_EPHEMERAL)
        deadline = _deadline(timeout)
        if self._is_left_over(caller):
            # The lock was acquired in a session that has ended, and nobody will release it. So release the local
            # lock here, or the caller would wait for it forever.
            self._stale_node = self._recipe.mine
            self._recipe.in_use = False
            self._recipe.is_acquired = False
            self._turn.release()
        waits_forever = blocking and timeout is None
        if waits_forever and self.is_acquired and self._holder is asyncio.current_task():
            warning = "a task waits for the lock %s, which it has acquired itself: write `await lock.release()` before"
            self.zk.logger.warning(warning, self.path)

        if not await self._take_turn(waits=blocking and timeout != 0, deadline=deadline):
            return False
        self._holder = caller  # The task or thread whose turn it is.
        try:
            return await self._contend(blocking, timeout, deadline)
        finally:
            # A task that has got the lock keeps its turn until `release`.
            if not self.is_acquired:
                self._turn.release()

    @checked
    async def release(self) -> bool:
        if not self.is_acquired:
            return False
        try:
            return await self._release_recipe()
        finally:
            self._turn.release()

    @retried_after_expiry
    async def contenders(self) -> list[str]:
        return await self._recipe.contenders()

    async def __aenter__(self) -> int:
        await self.acquire()
        return self._recipe.fencing_token()

    async def __aexit__(self, *error: object) -> None:
        await self.release()


class ReadLock(Lock):
    kind = locks.ReadLock  # The class of the wrapped recipe.


class WriteLock(Lock):
    kind = locks.WriteLock


class Semaphore(Contender):
    """Wraps `recipes.semaphore.Semaphore`. One object has at most one lease, so tasks take turns at `async with`."""

    _recipe: semaphore.Semaphore

    def __init__(self, zk: Client, path: str, identifier: str | None = None, max_leases: int = 1) -> None:
        super().__init__(zk, semaphore.Semaphore(zk, path, identifier, max_leases))
        self.max_leases = max_leases
        self._with_block = asyncio.Lock()  # The task that is inside `async with` holds this.

    @checked
    async def acquire(self, blocking: bool = True, timeout: float | None = None) -> bool:  # noqa: ASYNC109
        """Acquire a lease as the recipe does, but return True at once if this object has one already."""
        deadline = _deadline(timeout)
        if not await self._take_turn(waits=blocking and timeout != 0, deadline=deadline):
            if blocking:
                raise locks.timed_out(self.zk, f"{self.path} was not free", timeout)
            return False
        try:
            self.cancelled = False
            return await self._contend(blocking, timeout, deadline)
        finally:
            self._turn.release()

    async def _attempt(self, *, waits: bool) -> None:
        """Keep the lease that this object has, if it is still valid. Otherwise acquire a new one."""
        if self.is_acquired:
            with suppress(NoNodeError):
                _, stat = await again(self.zk.get, f"{self.path}/{self._recipe.mine}")
                if stat.ephemeralOwner == self.zk.cnxn.session.id:
                    return
            await self._recipe.release()  # The lease is gone, or belongs to an earlier session.
        await super()._attempt(waits=waits)

    @checked
    async def release(self) -> bool:
        if not self.is_acquired:
            return False
        return await self._release_recipe()

    @retried_after_expiry
    async def lease_holders(self) -> list[str]:
        return await self._recipe.lease_holders()

    async def __aenter__(self) -> None:
        """Acquire a lease. This object has only one, so a local lock lets one task at a time into the block."""
        await self._with_block.acquire()
        try:
            await self.acquire()
        except BaseException:
            self._with_block.release()
            raise

    async def __aexit__(self, *error: object) -> None:
        try:
            await self.release()
        finally:
            self._with_block.release()


class Election:
    """A lock that calls a function while it is held. Unlike in `recipes.election`, the function gets no watcher."""

    def __init__(self, zk: Client, path: str, identifier: str | None = None) -> None:
        self.lock = Lock(zk, path, identifier)
        self.path = self.lock.path

    @checked
    async def run(self, func: Callable[..., object], *args: Any, **kwargs: Any) -> None:
        """Wait to be elected, and call `func(*args, **kwargs)`. After `cancel`, return without calling it."""
        if not callable(func):
            raise ValueError("`run` takes the leader's function and then its arguments: write run(lead, 'web')")
        with suppress(CancelledError):
            async with self.lock:
                await resolve(func(*args, **kwargs))  # `func` may be a plain function, or an `async def`.

    def cancel(self) -> None:
        """Stop waiting. A leader's function is not interrupted."""
        self.lock.cancel()

    @checked
    async def contenders(self) -> list[str]:
        return await self.lock.contenders()
