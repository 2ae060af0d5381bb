"""A client and two servers that handle watches wrongly."""

from collections.abc import Collection
from typing import Any

from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.watches import WatchManager
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.wire.opcodes import EventType


class ReadsThenWatches(Follower):
    """Reads the node, and sets its watch in a second request."""

    async def newer(self, known: bytes) -> bytes:
        while True:
            data, _ = await again(self.zk.get, self.path)
            if data != known:
                return bytes(data)
            changed = Watcher()
            await again(self.zk.exists, self.path, watch=changed)
            await changed


class Keeps(WatchManager):
    """Keeps an ordinary watch after it has fired."""

    def concerned(self, path: str) -> Collection[Any]:
        return list(self.by_path.get(path, {}))


class TellsNothing(DataTree):
    """Doesn't check whether a node was written while its watcher was away."""

    def missed(self, path: str, seen: int) -> EventType | None:
        return None if path in self.nodes else EventType.NodeDeleted
