"""Lesson 07_znodes: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers. They earn all points.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import BadVersionError, again
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.wire.errors import Code, KeeperError


class Forecast(Prediction):
    """An ephemeral node belongs to a session, which survives a lost connection and a restart of the server.

    It ends when the client closes it, or when the server has heard nothing from the client for the session's timeout. A
    persistent node belongs to no session. It stays until a client deletes it.
    """

    def foretell(self, story: Story) -> str:
        ended = "closes its session" in story.name or "for a minute" in story.name
        gone = story.name.startswith("ephemeral") and ended
        return "c2.answer = NONODE" if gone else "not c2.answer = NONODE"


class NumberingProcessor(PrepRequestProcessor):
    """Append the parent's `cversion` to the path, with ten digits.

    `cversion` counts all children that were ever created, and never becomes smaller. The number of children that exist
    now would become smaller when one is deleted, and then two clients could get the same name. Because of the zeros,
    the names sort like the numbers.
    """

    def numbered(self, path: str, parent: DataNode) -> str:
        return f"{path}{parent.cversion:010d}"


class VersionProcessor(PrepRequestProcessor):
    """Accept only the node's own version and -1. Return the old version plus one.

    This makes optimistic writes possible: the write succeeds only if no other client has written since this client read
    the node.
    """

    def next_version(self, current: int, expected: int) -> int:
        if expected not in (current, -1):
            raise KeeperError(Code.BADVERSION)
        return current + 1


class Increment(Counter):
    """Read, add, and write with the version that you have read. If the write is refused, begin again with the read.

    Another client may write between your two requests. Then the version has changed and your write is refused, so no
    increment is lost. One problem remains: if the connection breaks, you may not know whether your write succeeded.
    Lesson 12 explains what to do then.
    """

    async def add(self, amount: int) -> int:
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            try:
                await again(self.zk.set, self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                continue


class Guard(Authority):
    """Look for one entry that gives the permission and is valid for the client.

    Permissions are bits. An entry can give several of them, and the client needs only one of those in `perms`. You must
    not combine two entries: one that gives the permission to another user, and one that gives this client other
    permissions.
    """

    def grants(self, acl: AccessList, perms: int, ids: Ids) -> bool:
        return any(entry.perms & perms and self.means(entry.id, ids) for entry in acl)
