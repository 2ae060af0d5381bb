"""Queues: elements are taken in the order in which they were added.

The nodes are the same as kazoo's. `Queue` deletes an element when a consumer takes it,
so the element is lost if the consumer crashes. `LockingQueue` deletes it only when the
work is done, so another consumer gets it after a crash. An element may then be
processed twice, and the work must allow for that.
"""

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import NoReturn, overload

from consensus_lab.zookeeper.client import (
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    Watcher,
    ZooKeeper,
    ZookeeperError,
    again,
    enter,
    leave,
)
from consensus_lab.zookeeper.recipes.basics import (
    Recipe,
    children_of,
    is_real,
    let_go,
    within,
)
from consensus_lab.zookeeper.recipes.exactly_once import (
    append_once,
    commit_once,
    delete_once,
)

NODES = ("/queue", "/queue/entries", "/queue/taken")
"""The nodes that the recipes of this file need."""


CURATOR_PREFIX = "qn-"
"""What the name of an element of Curator's SimpleDistributedQueue begins with."""


def _entry_prefix(values: Sequence[bytes], priority: int) -> str:
    """Check the arguments of a `put`, and return the prefix of the new nodes' names."""
    is_list = isinstance(values, list | tuple)
    if not is_list or not all(isinstance(value, bytes) for value in values):
        raise TypeError(
            "an element is bytes, such as b'text' or text.encode(), "
            "and `put_all` takes a list of them"
        )
    if not isinstance(priority, int):
        raise TypeError(f"a priority is a whole number from 0 to 999, not {priority!r}")
    if not 0 <= priority <= 999:
        raise ValueError(f"a priority is a whole number from 0 to 999, not {priority}")
    # Names are sorted as text, so every priority is written with three digits.
    return f"entry-{priority:03d}-"


def entries(names: list[str]) -> list[str]:
    """Pick the elements out of a queue's children, and sort them.

    Lower priority numbers come first. Equal ones keep the order of creation.
    """
    return sorted(name for name in names if name.startswith("entry-"))


Do = Callable[[bytes], Awaitable[object]]
"""A function that processes an element."""


class _AnyQueue(Recipe):
    """The base class of both queues, which explains why `len(queue)` does not work.

    It works with kazoo's queues. Here the size must be awaited, which `len` cannot do.
    """

    def __bool__(self) -> bool:
        return True  # Without this method, `if queue:` would call `__len__`.

    def __len__(self) -> NoReturn:
        raise TypeError("`len` cannot wait for ZooKeeper: write `await queue.size()`")


class Queue(_AnyQueue):
    """A distributed queue: ``await Queue(zk, "/queue").get()``. With `support_curator`,
    the elements are named as in Curator's SimpleDistributedQueue, and have no
    priorities.
    """

    def __init__(
        self, zk: ZooKeeper, path: str, *, support_curator: bool = False
    ) -> None:
        super().__init__(zk, path)
        self.support_curator = support_curator

    async def put(self, value: bytes, priority: int = 100) -> None:
        """Add an element. Elements with a lower priority number are taken first."""
        prefix = _entry_prefix([value], priority)
        if self.support_curator:
            if priority != 100:
                raise ValueError(
                    "Curator's queue has no priorities: "
                    "leave out `priority`, or `support_curator`"
                )
            prefix = CURATOR_PREFIX
        # `append_once` also creates a receipt: a node that shows after a lost reply
        # whether the element was added. It goes `beside` the queue, because kazoo
        # treats every child as an element.
        await append_once(self.zk, f"{self.path}/{prefix}", [value], beside=self.path)

    async def get(self) -> bytes:
        """Take the first element. If the queue is empty, wait for one."""
        while True:
            with Watcher() as changed:
                names = await self._elements(watch=changed)
                if names:
                    value = await self._take(names[0])
                    if value is not None:
                        return value
                # if another consumer was faster, its delete has fired the watch
                await changed

    async def poll(self) -> bytes | None:
        """Take the first element. If the queue is empty, return None, as kazoo's `get`
        does.
        """
        while names := await self._elements():
            value = await self._take(names[0])
            if value is not None:
                return value
        return None

    async def size(self) -> int:
        """Return the number of elements."""
        return len(await self._elements())

    async def _elements(self, watch: Watcher | None = None) -> list[str]:
        """Return the names of the elements, in the order in which they are taken."""
        names = await children_of(self.zk, self.path, watch)
        if self.support_curator:
            return sorted(name for name in names if name.startswith(CURATOR_PREFIX))
        return entries(names)

    async def _take(self, name: str) -> bytes | None:
        """Delete an element, and return it. None if another consumer was faster."""
        path = f"{self.path}/{name}"
        try:
            # `get` returns (data, stat), and `again` repeats it after a lost reply.
            value: bytes = (await again(self.zk.get, path))[0] or b""
            take = self.zk.transaction().delete(path)
            # If the call is canceled after the delete, the element must not be lost.
            put_back = self.zk.transaction().create(path, value)
            # After a lost reply, a node `beside` the queue shows whether this client's
            # delete was the one that succeeded.
            await commit_once(self.zk, take, beside=self.path, undo=put_back)
        except NoNodeError:
            return None
        return value

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 waits for an element. Every other client adds one and takes one, and c2
        adds one more for c1. No element is taken twice.
        """
        queue = cls(zk, "/queue")
        if zk.me != "c1":
            await queue.put(zk.me.encode())
        if zk.me.split("-")[0] == "c2":  # After a crash its name is c2-2.
            await queue.put(b"one more")
        element = await queue.get()
        await enter(element.decode())  # lets an invariant see who has which element


class LockingQueue(_AnyQueue):
    """``await queue.work(do)``; or ``value = await queue.get()``, then the work, then
    ``await queue.consume()``.

    The elements are the children of ``entries``. A consumer takes one by creating a
    mark, which is an ephemeral node of the same name below ``taken``. The mark's data
    names its owner. If the consumer crashes, the mark goes, and the element is free.
    """

    def __init__(self, zk: ZooKeeper, path: str) -> None:
        super().__init__(zk, path)
        self.mine = ""  # The name of the element that this client works on.
        self._mark_owner = b""  # The data of that element's mark.
        self._running_calls: set[str] = set()

    def _entry_path(self, name: str) -> str:
        return f"{self.path}/entries/{name}"

    def _mark_path(self, name: str) -> str:
        return f"{self.path}/taken/{name}"

    @contextmanager
    def _one_task(self, call: str) -> Iterator[None]:
        """Raise RuntimeError if another task is inside the method named `call`.

        This object remembers only one element. With two tasks, one of them would
        consume the element of the other.
        """
        if call in self._running_calls:
            raise RuntimeError(
                f"another task is in `{call}`: "
                "give each task a LockingQueue of its own, on this path"
            )
        self._running_calls.add(call)
        try:
            yield
        finally:
            self._running_calls.remove(call)

    async def put(self, value: bytes, priority: int = 100) -> None:
        """Add an element. Elements with a lower priority number are taken first."""
        await self.put_all([value], priority)

    async def put_all(self, values: Sequence[bytes], priority: int = 100) -> None:
        """Add several elements atomically."""
        prefix = self._entry_path(_entry_prefix(values, priority))
        await append_once(self.zk, prefix, values, beside=self.path)

    async def size(self) -> int:
        """Return the number of elements, including any being processed."""
        names = await children_of(self.zk, f"{self.path}/entries")
        return len(entries(names))

    async def work(self, do: Do) -> None:
        """Take an element and process it. If this client crashes before it finishes, or
        `do` raises an error, another client gets the element.
        """
        with self._one_task("work"):
            element = await self.get()
            try:
                await do(element)
            except Exception:
                # if the session has ended, the mark is already gone
                with suppress(ZookeeperError):
                    await self.release()
                raise
            except BaseException:
                self.zk.in_background(self.release())
                raise
            await self.consume()

    @overload
    async def get(self) -> bytes: ...
    @overload
    async def get(self, timeout: float | None) -> bytes | None: ...  # noqa: ASYNC109
    async def get(self, timeout: float | None = None) -> bytes | None:  # noqa: ASYNC109
        """Take the first element that no client is processing. If there is none, wait
        for one. Returns None after `timeout` seconds. A second `get` before `consume`
        or `release` takes the next element, and the first one stays taken until the
        session ends.
        """
        try:
            with self._one_task("get"):
                # With a timeout of 0, look only once. `within` then sets no limit.
                return await within(self.zk, timeout, self._get(waits=timeout != 0))
        except TimeoutError:
            return None

    async def _get(self, *, waits: bool) -> bytes | None:
        """Take the first free element. Without `waits`, return None if none is free."""
        entries_path = f"{self.path}/entries"
        taken_path = f"{self.path}/taken"
        while True:
            with Watcher() as added, Watcher() as freed:
                names = entries(await children_of(self.zk, entries_path, added))
                taken = await children_of(self.zk, taken_path, freed)
                for name in names:
                    if name in taken:
                        continue
                    value = await self._take(name)
                    if value is not None:
                        return value
                if not waits:
                    return None
                await self.zk.first(added, freed)

    async def _take(self, name: str) -> bytes | None:
        """Mark an element and return it. Return None if another consumer was faster."""
        mark = self._mark_path(name)
        owner = self.zk.new_name().encode()
        try:
            if not await self._mark(mark, owner):
                return None
            value = await self._data_or_none(self._entry_path(name))
        except BaseException:
            self.zk.in_background(self._unmark_if_mine(mark, owner))
            raise
        if value is None:
            # Another consumer has finished the element since this client listed it.
            await delete_once(self.zk, mark)
        else:
            self.mine = name
            self._mark_owner = owner
        return value

    async def _mark(self, mark: str, owner: bytes) -> bool:
        """Create a mark. Return False if another consumer has created it first."""
        try:
            await again(self.zk.create, mark, owner, ephemeral=True, makepath=True)
        except NodeExistsError:
            # The mark may be this client's own, from an attempt whose reply was lost.
            return await self._data_or_none(mark) == owner
        return True

    async def _unmark(self, mark: str, owner: bytes) -> None:
        """Delete this client's mark.

        After a lost reply the request must not simply be sent again. By then another
        consumer may have a mark of the same name, and would lose it while it works.
        """
        while True:
            try:
                with suppress(NoNodeError):
                    await self.zk.delete(mark)
                return
            except ConnectionLoss:
                if not await self._is_mine(mark, owner):
                    return

    async def _unmark_if_mine(self, mark: str, owner: bytes) -> bool:
        """Delete a mark if it is still this client's, and return whether it was."""
        if not await self._is_mine(mark, owner):
            return False
        await self._unmark(mark, owner)
        return True

    async def _is_mine(self, mark: str, owner: bytes) -> bool:
        """Return whether the mark exists and has this owner."""
        await again(self.zk.sync, mark)  # The client's server may be behind the leader.
        return await self._data_or_none(mark) == owner

    async def _data_or_none(self, path: str) -> bytes | None:
        """Return the data of a node, or None if the node does not exist."""
        try:
            data, _ = await again(self.zk.get, path)
        except NoNodeError:
            return None
        return data or b""

    async def holds_lock(self) -> bool:
        """Whether this client has taken an element and its mark still exists."""
        if not self.mine:
            return False
        return await self._is_mine(self._mark_path(self.mine), self._mark_owner)

    def _forget_element(self) -> str:
        """Forget this client's element, and return its name, or "" if it has none.

        An element from an earlier session does not count, because its mark has gone
        with that session. By now it may belong to another consumer.
        """
        name = self.mine
        self.mine = ""
        is_same_session = self._mark_owner.startswith(self.zk.me.encode())
        return name if is_same_session else ""

    async def consume(self) -> bool:
        """Delete the element and its mark once the work is done. Returns False if this
        client has no element.
        """
        name = self._forget_element()
        if not name:
            return False
        owner = self._mark_owner
        try:
            # `let_go` waits for the result, but only briefly if this task is canceled.
            was_mine = await let_go(self.zk, self._delete(name, owner))
        except Exception:
            raise  # Ordinary errors must not reach the next clause.
        except BaseException:  # The call was canceled, but the work is done.
            self.zk.in_background(self._delete(name, owner))
            raise
        return was_mine is not False  # None means that the delete is still in flight.

    async def _delete(self, name: str, owner: bytes) -> bool:
        """Delete an element and its mark. Return False if it is not this client's."""
        entry = self._entry_path(name)
        mark = self._mark_path(name)
        # On real servers, another program may have deleted the mark or the queue. The
        # simulator skips this check, to keep runs short.
        if is_real(self.zk) and not await self._is_still_taken(entry, mark, owner):
            await self._unmark_if_mine(mark, owner)
            return False
        await delete_once(self.zk, entry)
        await delete_once(self.zk, mark)
        return True

    async def _is_still_taken(self, entry: str, mark: str, owner: bytes) -> bool:
        """Return whether both the mark and the element are those that `owner` took.

        If somebody has deleted the queue, its numbers begin again, and a new element
        may have the same name. Such an element is younger than the mark.
        """
        try:
            mark_data, mark_stat = await again(self.zk.get, mark)
        except NoNodeError:
            return False
        entry_stat = await again(self.zk.exists, entry)
        if mark_data != owner or not entry_stat:
            return False
        return bool(entry_stat.czxid < mark_stat.czxid)

    async def release(self) -> bool:
        """Put the element back unprocessed, so that another consumer can take it.
        Returns False if there is none.
        """
        # An element is taken as long as its mark, an ephemeral node, exists.
        name = self._forget_element()
        if not name:
            return False
        mark = self._mark_path(name)
        owner = self._mark_owner
        # On real servers, somebody may have deleted the mark, and another consumer may
        # have created it again. The simulator skips that check, to keep runs short.
        unmark = self._unmark_if_mine if is_real(self.zk) else self._unmark
        try:
            # `let_go` waits for the result, but only briefly if this task is canceled.
            was_mine = await let_go(self.zk, unmark(mark, owner))
        except BaseException:
            self.zk.in_background(self._unmark_if_mine(mark, owner))
            raise
        # The result is None if there was no check, or if the delete is still in flight.
        return was_mine is not False

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Each client adds an element and processes one. No two get the same one."""

        async def do(element: bytes) -> None:
            # Treat the element as a critical section, which no two clients may share.
            await enter(element.decode())
            await leave(element.decode())

        queue = cls(zk, "/queue")
        await queue.put(zk.me.encode())
        await queue.work(do)
