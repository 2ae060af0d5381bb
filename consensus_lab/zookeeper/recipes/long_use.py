"""What only long use brings: numbers that come to their end, and nodes that somebody else has cleaned away.

A parent counts its children in 32 bits. At the end, every sequential node gets 2147483647, or from Apache's server
sometimes a negative number. Such a number is neither unique nor in order, so no recipe may use it.

A simulated run is too short for any of this. So a check that costs a request is made only on real servers.
"""

from __future__ import annotations

from consensus_lab.zookeeper.client import Transaction, Watcher, ZnodeStat, ZooKeeper, again
from consensus_lab.zookeeper.client.errors import BadArgumentsError
from consensus_lab.zookeeper.recipes.basics import is_real
from consensus_lab.zookeeper.wire.numbers import INT_MASK, MAX_INT


class NumbersUsedUp(BadArgumentsError):
    """A parent has given out its last sequence number."""

    cause = f"its {MAX_INT} sequence numbers are used up"
    advice = "use another path, or delete this node while nobody uses it. The numbers then begin at 0 again"


def is_past_the_end(made: str, prefix: str) -> bool:
    """Whether the number that a server has put behind this prefix is of no use."""
    name, begin = made.rpartition("/")[2], prefix.rpartition("/")[2]
    return name.endswith(str(MAX_INT)) or name.startswith(f"{begin}-")


def next_number(parent: ZnodeStat) -> int:
    """How many children a node has ever had. `cversion` counts their creations and their deletions."""
    return ((parent.cversion + parent.numChildren) & INT_MASK) // 2


async def refuse_if_used_up(zk: ZooKeeper, path: str) -> None:
    """Ask the parent, where no new node tells its number."""
    if is_real(zk) and (stat := await again(zk.exists, path)) and next_number(stat) == MAX_INT:
        raise NumbersUsedUp(path)


def set_if_unchanged(zk: ZooKeeper, path: str, data: bytes, version: int) -> Transaction:
    """A write that needs this version. After 2**32 - 1 writes the version is -1, which a server takes for "any"."""
    change = zk.transaction().set_data(path, data, version)
    return change.check(path, 0) if version == -1 else change


async def outlasts(zk: ZooKeeper, path: str, event: Watcher) -> bool:
    """Wait for an event. False if this node is deleted first."""
    while is_real(zk) and not event.has_fired:
        with Watcher() as changed:
            if not await again(zk.exists, path, watch=changed):
                return False
            await zk.first(event, changed)
    await event
    return True


def warn(zk: ZooKeeper, text: str) -> None:
    """Log harm that is already done, and that an error would not undo."""
    if is_real(zk):
        zk.cnxn.event_thread.logger.warning("%s", text)
