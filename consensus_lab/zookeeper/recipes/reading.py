"""Reads that need more care than a plain `get`.

`Reader` avoids stale data, and `Sighting` tells what has happened between two reads.
"""

from typing import NamedTuple

from consensus_lab.zookeeper.client import ZnodeStat, again
from consensus_lab.zookeeper.recipes.basics import (
    NumbersUsedUp,
    Recipe,
    data_of,
    next_number,
)
from consensus_lab.zookeeper.wire.numbers import MAX_INT, int32


class Reader(Recipe):
    """Reads one node, even if the client's server lags behind the others: ``await
    Reader(zk, "/order").recent()``.
    """

    async def recent(self) -> bytes:
        """Return the data after the client's server has caught up with its leader.

        It can still be old if that leader has been replaced and does not know it yet,
        because `sync` asks no majority.
        """
        await again(self.zk.sync, self.path)
        return await data_of(self.zk, self.path)

    async def certain(self) -> bytes:
        """Return data that the node held at some moment during this call.

        A transaction that only checks changes nothing, but it is a write: it is
        answered only when a majority has logged it, and when the client's server has
        applied all that came before.
        """
        # The version -1 matches any version. `again` repeats a call after a lost reply.
        await again(self.zk.transaction().check(self.path, -1).commit)
        return await data_of(self.zk, self.path)


class Changes(NamedTuple):
    """How often a node's data was written, and how many children were created and
    deleted.
    """

    writes: int
    created: int
    deleted: int


class Sighting:
    """The Stat of a node, as a client saw it earlier:
    ``Sighting(before).changes_until(await zk.exists(path))``.
    """

    def __init__(self, before: ZnodeStat) -> None:
        self.before = before

    def changes_until(self, after: ZnodeStat) -> Changes | None:
        """Return what has happened to the node since. None means that it was deleted
        and `after` is a new node's.

        `cversion` rises by the sum of creations and deletions, and `numChildren` by
        their difference. The two equations give both numbers.
        """
        before = self.before
        if after.czxid != before.czxid:
            return None
        if next_number(after) == MAX_INT:  # the number of children ever created
            # The counter is full, so creations are not counted anymore.
            raise NumbersUsedUp("the node of this Stat")
        # The versions have 32 bits, and may have wrapped around in between.
        writes = int32(after.version - before.version)
        created_plus_deleted = int32(after.cversion - before.cversion)
        created_minus_deleted = after.numChildren - before.numChildren
        created = (created_plus_deleted + created_minus_deleted) // 2
        deleted = (created_plus_deleted - created_minus_deleted) // 2
        return Changes(writes, created, deleted)
