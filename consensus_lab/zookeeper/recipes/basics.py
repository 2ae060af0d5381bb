"""What all recipes need: reads of missing nodes, timeouts, and checks for long use."""

from collections.abc import Awaitable, Coroutine, Iterable
from contextlib import AbstractAsyncContextManager, closing, suppress
from typing import Any, Protocol, cast

from consensus_lab.zookeeper.client import (
    NoNodeError,
    Transaction,
    Watcher,
    ZnodeStat,
    ZooKeeper,
    again,
    arguments,
)
from consensus_lab.zookeeper.client.arguments import shown
from consensus_lab.zookeeper.client.errors import BadArgumentsError
from consensus_lab.zookeeper.wire.numbers import INT_MASK, MAX_INT

NO_TIME_LIMITS = (
    "a simulated run has no time limits: "
    "leave out `timeout`, or write `timeout=0` to look once"
)


class Recipe:
    """The base class of recipes. It has a client, and the path that the recipe uses."""

    def __init__(self, zk: ZooKeeper, path: str) -> None:
        self.zk = zk
        self.path = tidy(path)


def tidy(path: str) -> str:
    """Normalize a path as kazoo does: ``a//b/`` becomes ``/a/b``."""
    if not isinstance(path, str):
        raise TypeError(
            f"a recipe's path is text, such as '/app/lock', not {shown(path)}"
        )
    parts = [part for part in path.split("/") if part]
    return "/" + "/".join(parts)


async def children_of(
    zk: ZooKeeper, path: str, watch: Watcher | None = None
) -> list[str]:
    """Return the names of a node's children, or an empty list if it is missing.

    For a missing node, the watch gets an event when the node is created.
    """
    while True:
        try:
            names: list[str] = await again(zk.get_children, path, watch=watch)
            return names
        except NoNodeError:
            # Only `exists` can watch a missing node. If it finds that the node has been
            # created in the meantime, read again.
            if watch is None or not await again(zk.exists, path, watch=watch):
                return []


async def data_of(zk: ZooKeeper, path: str, watch: Watcher | None = None) -> bytes:
    """Return a node's data, or empty bytes if the node is missing.

    For a missing node, the watch gets an event when the node is created.
    """
    while True:
        try:
            data, _ = await again(zk.get, path, watch=watch)
            return data or b""
        except NoNodeError:
            if watch is None or not await again(zk.exists, path, watch=watch):
                return b""


async def texts_of(zk: ZooKeeper, path: str, names: Iterable[str]) -> list[str]:
    """Return the data of these children of `path`, as text.

    Children that were deleted since they were listed are left out.
    """
    texts = []
    for name in names:
        with suppress(NoNodeError):
            # `again` repeats a request whose answer is lost with the connection.
            data, _ = await again(zk.get, f"{path}/{name}")
            texts.append((data or b"").decode(errors="replace"))
    return texts


class RealTime(Protocol):
    """What the host of a client on real sockets offers, and the simulator does not."""

    def time_limit(self, seconds: float) -> AbstractAsyncContextManager[object]:
        """Cancel the block after this time, and raise TimeoutError."""

    async def let_go(self, work: Coroutine[Any, Any, bool | None]) -> bool | None:
        """Do what the function `let_go` of this module describes."""


def is_real(zk: ZooKeeper) -> bool:
    """Return whether the client talks to real servers, and not to the simulator.

    Some checks are needed only there, because clients of other libraries, such as
    kazoo, may use the same nodes.
    """
    return hasattr(zk.cnxn.host, "time_limit")


def let_go(
    zk: ZooKeeper, work: Coroutine[Any, Any, bool | None]
) -> Awaitable[bool | None]:
    """Wait for `work`, which gives something up, such as a lock.

    A task that was canceled does this on its way out, and must end even if no server
    answers. So such a task waits only for a moment, and gets None instead of the result
    or an error. The work goes on in the background.
    """
    if not is_real(zk):
        return work
    return cast(RealTime, zk.cnxn.host).let_go(work)


def check_timeout(seconds: object) -> None:
    """Raise TypeError or ValueError unless this is None or a number of seconds."""
    arguments.seconds("a timeout", seconds)


async def within[T](
    zk: ZooKeeper, seconds: float | None, work: Coroutine[Any, Any, T]
) -> T:
    """Return the result of `work`, or raise TimeoutError after this number of seconds.

    The limit also applies while there is no connection. None means no limit. So does 0,
    because no reply could arrive in that time: the caller must then pass work that
    checks once and does not wait.
    """
    if not seconds:
        return await work
    # If a check fails, `work` never starts. Closing it avoids Python's warning.
    with closing(work):
        check_timeout(seconds)
        if not is_real(zk):
            raise RuntimeError(NO_TIME_LIMITS)
        try:
            async with cast(RealTime, zk.cnxn.host).time_limit(seconds):
                return await work
        except TimeoutError:
            # The canceled work deletes its nodes in the background. Give that a turn,
            # so that it begins before the caller's next request.
            await zk.sleep(0)
            raise


# -- problems that appear only after long use ------------------------------------------
# Sequence numbers run out, and somebody else may delete a recipe's nodes.
#
# A parent counts its children in 32 bits. When the counter is full, every sequential
# node gets 2147483647, or from Apache's server sometimes a negative number. Such a
# number is neither unique nor in order, so no recipe may use it.
#
# A simulated run is too short for any of this. So a check that costs a request is made
# only on real servers.


class NumbersUsedUp(BadArgumentsError):
    """A parent has given out its last sequence number."""

    cause = f"its {MAX_INT} sequence numbers are used up"
    advice = (
        "use another path, or delete this node while nobody uses it. "
        "The numbers then begin at 0 again"
    )


def is_past_the_end(created_path: str, prefix: str) -> bool:
    """Return whether a new sequential node shows that its parent's counter is full.

    `prefix` is the path that the client asked for. The server has appended the number.
    """
    name = created_path.rpartition("/")[2]
    name_prefix = prefix.rpartition("/")[2]
    is_negative = name.startswith(f"{name_prefix}-")
    return is_negative or name.endswith(str(MAX_INT))


def next_number(parent: ZnodeStat) -> int:
    """Return the next sequence number: the count of children that were ever created.

    `cversion` is creations plus deletions, and `numChildren` is creations minus
    deletions. So their sum is twice the creations. The mask undoes an overflow.
    """
    twice_created = (parent.cversion + parent.numChildren) & INT_MASK
    return twice_created // 2


async def refuse_if_used_up(zk: ZooKeeper, path: str) -> None:
    """Raise NumbersUsedUp if the stat of this parent shows that its counter is full.

    This is for callers that do not know the name of a new child, which would show it.
    """
    if not is_real(zk):
        return
    stat = await again(zk.exists, path)
    if stat and next_number(stat) == MAX_INT:
        raise NumbersUsedUp(path)


def set_if_unchanged(
    zk: ZooKeeper, path: str, data: bytes, version: int
) -> Transaction:
    """Return a transaction that writes the data only if the node has this version."""
    change = zk.transaction().set_data(path, data, version)
    if version == -1:
        # After 2**32 - 1 writes the version really is -1, which a server takes for "any
        # version". So check that this very write has raised the version to 0.
        change.check(path, 0)
    return change


async def outlasts(zk: ZooKeeper, path: str, event: Watcher) -> bool:
    """Wait for an event, and return True. Return False if `path` is deleted first.

    In the simulator, this only waits for the event, and does not watch `path`.
    """
    while is_real(zk) and not event.has_fired:
        with Watcher() as changed:
            if not await again(zk.exists, path, watch=changed):
                return False
            await zk.first(event, changed)  # Wait until one of the two fires.
    await event
    return True


def warn(zk: ZooKeeper, text: str) -> None:
    """Log a warning about harm that is already done, which an error would not undo."""
    if is_real(zk):
        zk.cnxn.event_thread.logger.warning("%s", text)
