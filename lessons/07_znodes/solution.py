"""Lesson 07_znodes: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers, which earn full points.
"""

from collections.abc import Sequence
from typing import Any

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    ZnodeStat,
    again,
)
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.containers import ContainerManager
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.core.requests import Request
from consensus_lab.zookeeper.core.txns import Part
from consensus_lab.zookeeper.recipes.exactly_once import delete_once
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.recipes.reading import Changes, Sighting
from consensus_lab.zookeeper.wire.errors import Code, KeeperError


class Forecast(Prediction):
    """An ephemeral node belongs to a session, and a session survives both a lost
    connection and a server restart.

    The session ends when the client closes it, or when the server has received nothing
    from the client for the length of the session timeout. A persistent node doesn't
    belong to any session, so it exists until a client deletes it.
    """

    def foretell(self, story: Story) -> str:
        ended = "closes its session" in story.name or "for a minute" in story.name
        gone = story.name.startswith("ephemeral") and ended
        return "c2.answer = NONODE" if gone else "not c2.answer = NONODE"


class NumberingProcessor(PrepRequestProcessor):
    """Append the parent's `cversion` to the path, padded to ten digits.

    Inside the server, `cversion` counts all of the children that have ever been
    created, so it never decreases. The current number of children would not work,
    because it drops when a child is deleted, and two clients could then get the same
    name. The leading zeros make the names sort in numerical order.
    """

    def numbered(self, path: str, parent: DataNode) -> str:
        return f"{path}{parent.cversion:010d}"


class VersionProcessor(PrepRequestProcessor):
    """Accept only the node's current version or -1, and return the old version plus
    one.

    This check is what makes optimistic writes possible, since a write succeeds only if
    no other client has written to the node since this client read it.
    """

    def next_version(self, current: int, expected: int) -> int:
        if expected not in (current, -1):
            raise KeeperError(Code.BADVERSION)
        return current + 1


class Increment(Counter):
    """Write using the version that you read, and create a receipt in the same
    transaction.

    Another client may write between your read and your write. In that case the version
    has changed and your write is rejected, so you start over from the read, and no
    increment is lost.

    If the connection breaks, the counter can't tell you whether your write was
    executed, because another client may have written the same total or added to yours.
    The receipt can tell you, since only you create it, and only together with the
    write. Call `sync` before you look for it, because your next server may not have
    applied the write yet. The library's `commit_once` does all this for any
    transaction.
    """

    async def add(self, amount: int) -> int:
        receipt = f"{self.path}.receipt-{self.zk.new_name()}"
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            writes = self.zk.transaction().set_data(
                self.path, str(total).encode(), stat.version
            )
            try:
                results = await writes.create(receipt, ephemeral=True).commit()
                for result in results:
                    # A valid write that was rolled back gets an error with the code OK.
                    if getattr(result, "code", Code.OK) != Code.OK:
                        raise result
                is_done = True
            except BadVersionError:
                is_done = False
            except ConnectionLoss:
                await again(self.zk.sync, self.path)
                is_done = await again(self.zk.exists, receipt) is not None
            if is_done:
                await delete_once(self.zk, receipt)
                return total


class Guard(Authority):
    """Look for a single entry that both grants the permission and applies to the
    client.

    Permissions are represented as bits. An entry can grant several permissions, and the
    client needs only one of the permissions in `perms`. Be careful not to combine two
    entries, where one grants the permission to another user and the other grants
    different permissions to this client.
    """

    def grants(self, acl: AccessList, perms: int, ids: Ids) -> bool:
        return any(entry.perms & perms and self.means(entry.id, ids) for entry in acl)


class StatReader(Sighting):
    """Compare `czxid` first, and then subtract the old counts from the new counts.

    A node that has been recreated starts with all of its versions at 0, so it can look
    exactly like the old node. The only field that is sure to differ is `czxid`, because
    two nodes can be created at the same time, but two transactions never have the same
    zxid.

    `cversion` has increased by the number of creations plus deletions, and
    `numChildren` has increased by the number of creations minus deletions. Adding the
    two differences therefore gives twice the number of creations.
    """

    def changes_until(self, after: ZnodeStat) -> Changes | None:
        before = self.before
        if after.czxid != before.czxid:
            return None
        both = after.cversion - before.cversion  # creations plus deletions
        created = (both + after.numChildren - before.numChildren) // 2
        return Changes(after.version - before.version, created, both - created)


class AtomicProcessor(PrepRequestProcessor):
    """Record each change immediately so that the next operation sees it, and roll back
    all of the changes at the first failure.

    The tree itself is safe, because a transaction that has an error in one of its parts
    is never applied. The danger lies in the recorded changes. If they still included a
    node that is never created, the server would refuse to create that node but would
    accept writes to it.
    """

    def all_or_nothing(self, request: Request, ops: Sequence[Any]) -> Sequence[Part]:
        parts = []
        self.changes.begin()
        try:
            for op in ops:
                parts.append(self.prepare(request, op))
        except KeeperError as error:
            self.changes.roll_back()
            parts.append(self.error_part(error.code))
            return (
                parts
                # Each operation after the failed one gets this error, and is not tried.
                + [self.error_part(Code.RUNTIMEINCONSISTENCY)] * (len(ops) - len(parts))
            )
        self.changes.commit()
        return parts


class Sweeper(ContainerManager):
    """A node that has children is never deleted. Otherwise, delete a container if it
    has ever had a child, and a TTL node if its data is too old.

    A client creates a container with one request and its first child with the next. In
    between, the container is empty, but its `cversion` is still 0. A TTL is measured
    from `mtime`, so a client can keep a TTL node alive by writing to it.
    """

    def is_abandoned(self, node: DataNode, ttl: int | None, now: int) -> bool:
        if node.child_count:
            return False
        if ttl is None:
            return node.cversion > 0
        return now - node.mtime > ttl


class CompareAndSet(Counter):
    """Write with the version that you have read, and start over if it has changed.

    If the write succeeds, nobody has written since your read, so your total is right.
    If it is rejected, your total is out of date as well. That is why the read is inside
    the loop.
    """

    async def add(self, amount: int) -> int:
        while True:
            data, stat = await self.zk.get(self.path)
            total = int(data or b"0") + amount
            new_data = str(total).encode()
            try:
                await self.zk.set(self.path, new_data, stat.version)
                return total
            except BadVersionError:
                continue
