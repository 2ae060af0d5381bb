"""Locks: an exclusive lock, and a shared one for readers and writers.

They can share a path with the locks of kazoo and of Curator.

Each client creates a sequential node below the lock's path. It holds the lock when no
node that it must wait for has a lower number. It watches only the nearest of these
nodes, so that the deletion of a node wakes no other client.

No such lock can guarantee that only one client believes that it holds the lock. A
client without a connection learns late that its session has expired, and by then the
next client may hold the lock. So a store must reject the older client by its fencing
token, which is the number that `async with` returns.
"""

import re
from collections.abc import Coroutine, Iterable
from typing import Any, ClassVar, NoReturn

from consensus_lab.zookeeper.client import (
    NoNodeError,
    Watcher,
    ZooKeeper,
    again,
    enter,
    leave,
    write,
)
from consensus_lab.zookeeper.client.arguments import AsyncOnly
from consensus_lab.zookeeper.recipes import curator
from consensus_lab.zookeeper.recipes.basics import (
    Recipe,
    children_of,
    is_real,
    let_go,
    texts_of,
    warn,
    within,
)
from consensus_lab.zookeeper.recipes.exactly_once import (
    DIGITS,
    create_numbered,
    delete_once,
    number,
)

NODES = ("/lock",)
"""The nodes that the recipes of this file need."""

IN_USE = (
    "this {kind} is in use: if this task has acquired it, also in a session that has "
    "expired, call its `release` first. "
    "Give each other task a {kind} of its own, with the same path"
)
DELETED = (
    "somebody has deleted a node of {path} while this client held it: "
    "another may have held it at the same time"
)
ALWAYS_EPHEMERAL = (
    "a lock's node is always ephemeral, or a crash would block all: "
    "leave out `ephemeral`"
)


class PlaceDeleted(NoNodeError):
    """Somebody has deleted the node of a client that waits."""


class LockTimeout(TimeoutError):
    """The lock was not free in time."""


class Lock(Recipe, AsyncOnly):
    """A distributed lock: ``async with Lock(zk, "/lock") as token:``. Each task needs
    its own Lock. `contenders` reports the `identifier`. `extra_lock_patterns` are
    regular expressions for the text that precedes the number in other libraries' lock
    nodes.
    """

    # The marker that stands before the number in the name of this lock's node.
    name: ClassVar[str] = "__lock__"
    # The markers of the nodes that keep this lock's client waiting.
    waits_for: ClassVar[tuple[str, ...]] = ("__lock__", *curator.WRITERS)

    def __init__(
        self,
        zk: ZooKeeper,
        path: str,
        identifier: str | None = None,
        extra_lock_patterns: Iterable[str] = (),
    ) -> None:
        super().__init__(zk, path)
        self.identifier = str(identifier or "")
        if isinstance(extra_lock_patterns, str):
            extra_lock_patterns = [str(extra_lock_patterns)]
        self.extra_lock_patterns = tuple(extra_lock_patterns)
        # Whether clients of Curator, the Java library, may use the same lock. A
        # simulated run has none, so it can use shorter names.
        self.beside_curator = is_real(zk)
        self.mine = ""  # The name of this client's node.
        self.in_use = False  # Whether the client waits for the lock or holds it.
        self.is_acquired = False
        # Curator sorts nodes by name. This client's must sort behind this number.
        self._curator_place = 0
        # `zk.me` at the last `acquire`. That name changes with each new session.
        self.session = ""
        # Whether the last release found that somebody else had deleted the node.
        self.was_deleted = False
        self._last_token = -1  # The last fencing token, to notice if they begin again.

    async def wait_for_turn(self) -> None:
        """Wait until no node is ahead of this client's node."""
        while before := await self.before():
            await self.wait_until_gone(before)

    async def stand_in_line(self) -> str:
        """Create this client's node exactly once, and return its name."""
        prefix = self.zk.new_name()
        if self.beside_curator:
            keeps_readers_out = curator.READER in self.waits_for
            prefix = curator.sortable_prefix(
                prefix, self._curator_place, keeps_readers_out=keeps_readers_out
            )
        data = self.identifier.encode()
        return await create_numbered(self.zk, self.path, prefix + self.name, data)

    async def wait_until_gone(self, name: str) -> None:
        """Wait until a node is deleted. It may already have been deleted since the list
        was read.
        """
        with Watcher() as gone:
            if await again(self.zk.exists, f"{self.path}/{name}", watch=gone):
                await gone

    def _path_of(self, name: str) -> str:
        return f"{self.path}/{name}"

    async def before(self) -> str | None:
        """The nearest node that this client has to wait for."""
        names = await self.line()
        blockers = [name for name in names if self.must_wait_for(name)]
        return max(blockers, key=number, default=None)

    async def line(self, watch: Watcher | None = None) -> list[str]:
        """Return the names of all nodes in line, in no particular order.

        Raises PlaceDeleted if this client has got in line, but its node is missing.
        """
        while True:
            names = await children_of(self.zk, self.path, watch)
            if self.mine == "":  # `stand_in_line` is still looking for its node.
                return names
            self.refuse_if_missing(names)
            # Curator's clients must not sort this node ahead of an older one of theirs.
            if curator.last_overtaken(names, self.mine) is None:
                return names
            await self._stand_behind_curator(names)

    async def _stand_behind_curator(self, names: list[str]) -> None:
        """Take new places in line until Curator sorts this client's node correctly.

        The module `curator` explains the problem. The misplaced nodes are deleted only
        at the end, because they hold up Curator's clients. Without them, those clients
        could get in between again and again.
        """
        misplaced = []
        try:
            while (place := curator.last_overtaken(names, self.mine)) is not None:
                # Curator sorts this client's node too far ahead. So create a new one,
                # whose name sorts behind Curator's node with the number `place`.
                misplaced.append(self.mine)
                self._curator_place = place
                self.mine = await self.stand_in_line()
                names = await children_of(self.zk, self.path)
            while misplaced:
                await delete_once(self.zk, self._path_of(misplaced.pop()))
        finally:
            # Nodes are left only if the call has failed or was canceled.
            for name in misplaced:
                self.zk.in_background(delete_once(self.zk, self._path_of(name)))

    def refuse_if_missing(self, names: list[str]) -> None:
        """Raise PlaceDeleted if this client's node is not among `names`.

        Without a node the client must not take the lock, because nobody waits for it.
        """
        if self.mine not in names:
            raise PlaceDeleted(
                f"{self._path_of(self.mine)}: "
                "somebody has deleted this client's place in line"
            )

    def must_wait_for(self, name: str) -> bool:
        """Whether the node is ahead of this client's node and blocks it."""
        return self.is_one_of(self.waits_for, name) and number(name) < number(self.mine)

    def is_one_of(self, kinds: Iterable[str], name: str) -> bool:
        """Return whether a name ends with one of these markers and a sequence number.

        The `extra_lock_patterns` count as markers, too.
        """
        any_marker = "|".join((*kinds, *self.extra_lock_patterns))
        pattern = rf"(?:{any_marker})\d{{{DIGITS}}}$"
        return re.search(pattern, name) is not None

    async def __aenter__(self) -> int:
        await self.acquire()
        return self.fencing_token()

    def fencing_token(self) -> int:
        """Return the number of this client's node. Call it once for each `acquire`."""
        previous_token = self._last_token
        token = number(self.mine)
        self._last_token = token
        if token <= previous_token:
            warn(
                self.zk,
                f"somebody has deleted {self.path}, "
                "so its fencing tokens have begun again at 0",
            )
        return token

    async def acquire(
        self,
        blocking: bool = True,
        timeout: float | None = None,  # noqa: ASYNC109
        ephemeral: bool = True,
    ) -> bool:
        """Wait for the lock, and return True. With `blocking=False`, return False if
        the lock is not free. Raises LockTimeout after `timeout` seconds.
        """
        if not ephemeral:
            raise ValueError(ALWAYS_EPHEMERAL)
        if self.in_use:
            # This object holds or awaits the lock. In the same session that simply
            # means "not free". Otherwise the caller has made a mistake.
            if not blocking and self.session == self.zk.me:
                return False
            raise RuntimeError(IN_USE.format(kind="Lock"))
        attempt = self._acquire(waits=blocking and timeout != 0)
        refusal = f"the lock {self.path} was not free"
        return await in_time(self.zk, attempt, blocking, timeout, refusal)

    async def _acquire(self, *, waits: bool) -> bool:
        """Stand in line, and return whether this client gets the lock.

        Without `waits`, the client leaves the line again if it is not its turn.
        """
        self.in_use = True
        self.mine = ""
        self._curator_place = 0
        self.session = self.zk.me
        try:
            self.mine = await self.stand_in_line()
            if waits:
                await self.wait_for_turn()
            elif await self.before():  # another client is ahead in line
                await self.__aexit__()  # deletes this client's node again
                return False
        except BaseException:
            # After an error or a timeout, the clients behind this one must not wait for
            # a node that nobody uses.
            self.in_use = False
            if self.mine:
                self.zk.in_background(delete_once(self.zk, self._path_of(self.mine)))
            raise
        self.is_acquired = True
        return True

    async def contenders(self) -> list[str]:
        """Return the identifiers of the clients that hold the lock or are waiting for
        it, in queue order.
        """
        names = await children_of(self.zk, self.path)
        markers = (self.name, *self.waits_for)
        line = [name for name in names if self.is_one_of(markers, name)]
        line.sort(key=number)
        return await texts_of(self.zk, self.path, line)

    async def release(self) -> bool:
        """Release the lock. Returns False if this Lock does not hold it."""
        if not self.is_acquired:
            return False
        await self.__aexit__()
        return True

    def cancel(self) -> NoReturn:
        """kazoo's lock has this method. Here it only says what to write instead."""
        raise TypeError(
            "to stop waiting, cancel the task that waits, with `task.cancel()`, "
            "or put `asyncio.timeout` around it"
        )

    async def __aexit__(self, *error: object) -> None:
        self.in_use = False
        self.is_acquired = False
        # A canceled task waits only briefly for the deletion, and may get None.
        existed = await let_go(self.zk, delete_once(self.zk, self._path_of(self.mine)))
        # If the client has begun a new session, the node has gone with the old one.
        is_same_session = self.session == self.zk.me
        self.was_deleted = existed is False and is_same_session  # by somebody else
        if self.was_deleted:
            warn(self.zk, DELETED.format(path=self.path))

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Hold the lock once. Each client runs this if the class is its recipe."""
        await use(cls(zk, "/lock"))


class WriteLock(Lock):
    """The shared lock for writing, which only one client can hold at a time."""

    # A writer also waits for the nodes of readers, which have these markers.
    waits_for = (*Lock.waits_for, "__rlock__", curator.READER)


class ReadLock(Lock):
    """The shared lock for reading. Several readers can hold it at once."""

    name = "__rlock__"

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 writes, and the other clients read.

        Each reader has a critical section of its own, so readers may overlap. The
        writer enters those of both readers, so it may overlap with neither.
        """
        lock: Lock
        if zk.me == "c1":
            lock = WriteLock(zk, "/lock")
            sections = ["c2", "c3"]
        else:
            lock = cls(zk, "/lock")
            sections = [zk.me]
        async with lock:
            for section in sections:
                await enter(section)
            for section in sections:
                await leave(section)


class HerdLock(Lock):
    """A simple exclusive lock that shows the herd effect.

    All clients watch the parent, so each release wakes all of them.
    """

    async def wait_for_turn(self) -> None:
        while True:
            with Watcher() as changed:
                names = await self.line(watch=changed)  # all children of the lock
                if not any(map(self.must_wait_for, names)):
                    return
                await changed


class HerdWriteLock(HerdLock, WriteLock):
    """The writer's side of a shared lock whose release wakes all clients."""


class HerdReadLock(HerdLock, ReadLock):
    """The reader's side of a shared lock whose release wakes all clients."""


# -- to be run, stepped through and checked --------------------------------------------


async def use(lock: Lock) -> None:
    """Hold a lock once."""
    async with lock:
        # Marks a critical section, so that overlaps are reported.
        await enter(lock.path)
        await leave(lock.path)


async def exclusive(zk: ZooKeeper) -> None:
    """Each client holds the exclusive lock once."""
    await use(Lock(zk, "/lock"))


async def held_for_long(zk: ZooKeeper) -> None:
    """Each client holds the lock for longer than a session timeout, so a waiting
    client's session can expire.
    """
    async with Lock(zk, "/lock"):
        await enter("/lock")
        await zk.sleep(20)
        await leave("/lock")


async def with_herd(zk: ZooKeeper) -> None:
    """Like `exclusive`, with a lock whose release wakes all waiting clients."""
    await use(HerdLock(zk, "/lock"))


async def shared(zk: ZooKeeper) -> None:
    """Each client reads once, perhaps together with others, and then writes once,
    alone.
    """
    async with ReadLock(zk, "/lock"):
        await again(zk.sync, "/lock")  # stands for reading; `again` retries it
    await use(WriteLock(zk, "/lock"))


async def shared_with_herd(zk: ZooKeeper) -> None:
    """Like `shared`, with locks whose release wakes all waiting clients."""
    async with HerdReadLock(zk, "/lock"):
        await again(zk.sync, "/lock")
    await use(HerdWriteLock(zk, "/lock"))


async def write_alone(zk: ZooKeeper) -> None:
    """Each client writes to the store while it holds the lock, and sends the lock's
    number with the write.
    """
    async with Lock(zk, "/lock") as token:
        await write(zk.me, token)


async def in_time(
    zk: ZooKeeper,
    attempt: Coroutine[Any, Any, bool],
    blocking: bool,
    seconds: float | None,
    refusal: str,
) -> bool:
    """Run an attempt to acquire something for at most this number of seconds.

    Returns True if it succeeds. Otherwise a `blocking` call raises LockTimeout with the
    text `refusal`, and any other call returns False, as kazoo's locks do.
    """
    try:
        if await within(zk, seconds, attempt):
            return True
    except TimeoutError:
        pass
    if blocking:
        raise timed_out(zk, refusal, seconds)
    return False


def timed_out(zk: ZooKeeper, refusal: str, seconds: float | None) -> LockTimeout:
    """Return the error for a wait whose time is up."""
    text = f"{refusal} within {seconds} seconds"
    if not zk.connected:
        # The user should know this, because the lock may have been free all the time.
        text += "; no server is connected"
    return LockTimeout(text)
