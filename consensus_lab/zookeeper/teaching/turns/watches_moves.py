"""The wrong moves in the turns on watches, other than those that a story shows."""

from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.core import watches
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.recipes.basics import data_of
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.wire.opcodes import EventType


class OnlyReads(Follower):
    """Sets one watch, and expects it to report all further changes."""

    has_watched = False

    async def newer(self, known: bytes) -> bytes:
        if self.has_watched:
            # Our Watcher refuses to be awaited without a watch. This wait stands in for the event that never comes.
            await self.zk.state_change()
        self.has_watched = True
        changed = Watcher()
        await data_of(self.zk, self.path, watch=changed)
        await changed
        return await data_of(self.zk, self.path)


class OnlyWatches(Follower):
    """Sets a new watch after an event, and reads only when that one fires."""

    async def newer(self, known: bytes) -> bytes:
        changed = Watcher()
        await data_of(self.zk, self.path, watch=changed)
        await changed
        await again(self.zk.exists, self.path, watch=changed)
        await changed
        return await data_of(self.zk, self.path)


class TellsAndStores(DataTree):
    """Reports the write that a watcher has missed, and then stores its watch all the same."""

    overdue: EventType | None = None

    def missed(self, path: str, seen: int) -> EventType | None:
        # The server stores a watch only if nothing was missed, so we leave the event to `watch_data`.
        self.overdue = super().missed(path, seen)
        return None

    def watch_data(self, path: str, watcher: watches.Watcher, mode: watches.Mode = watches.Mode.STANDARD) -> None:
        if self.overdue is not None:
            watcher.notify(self.overdue, path, -1, None)
            self.overdue = None
        super().watch_data(path, watcher, mode)
