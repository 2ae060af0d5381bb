"""The wrong moves in the turns on watches, other than those that a story shows."""

from __future__ import annotations

from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.recipes.basics import data_of
from consensus_lab.zookeeper.recipes.configuration import Follower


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
