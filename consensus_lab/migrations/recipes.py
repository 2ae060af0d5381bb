"""Recipes as an earlier version had them, only so that its traces can be followed to their end.

A trace names its recipe, and a replay runs that recipe again. A mended recipe may send other requests, and then the old
trace no longer fits it. `scenarios/replay.py` takes the class of this module in that case.
"""

from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.recipes import barriers, queues
from consensus_lab.zookeeper.recipes.barriers import READY
from consensus_lab.zookeeper.recipes.exactly_once import create_once, delete_once

NODES = barriers.NODES
"""The znodes that exist before a run begins. The simulator looks for this name in the module of a recipe."""


class OneRoundBarrier(barriers.DoubleBarrier):
    """The double barrier of 0.2.0. It hangs if a fast client is back while a slow one is still leaving."""

    async def _come_in(self) -> None:
        """Create this client's znode, and wait for the znode READY. The client that completes the group creates it."""
        # `create_once` and `again` both survive a lost connection: they retry the request.
        await create_once(self.zk, f"{self.path}/{self.mine}", ephemeral=True)
        ready = Watcher()
        if await again(self.zk.exists, f"{self.path}/{READY}", watch=ready):
            return
        present = [name for name in await again(self.zk.get_children, self.path) if name != READY]
        if len(present) >= self.clients:
            await create_once(self.zk, f"{self.path}/{READY}")
        else:
            await ready

    async def _go_out(self, mine: str, members: dict[str, int]) -> None:
        """Delete this client's znode, which is called `mine`, and wait until all other clients have left, too."""
        while children := await again(self.zk.get_children, self.path):
            names = sorted(name for name in children if name != READY)
            is_last_to_leave = names in ([], [mine])
            if is_last_to_leave:
                await delete_once(self.zk, f"{self.path}/{READY}")
                await delete_once(self.zk, f"{self.path}/{mine}")
                return
            if names[0] != mine:
                await delete_once(self.zk, f"{self.path}/{mine}")
            # The first client waits for the last one to leave, and all others wait for the first.
            other = names[-1] if names[0] == mine else names[0]
            changed = Watcher()
            # `again` repeats a request if the connection is lost.
            if await again(self.zk.exists, f"{self.path}/{other}", watch=changed):
                await changed


class OneListingQueue(queues.Queue):
    """The queue of 0.4.0, which may skip a more urgent element.

    If another client takes an element first, it tries the next one in its old listing, and does not list them anew.
    """

    async def get(self) -> bytes:
        while True:
            with Watcher() as changed:
                for name in await self._elements(watch=changed):
                    value = await self._take(name)  # None if another client was faster
                    if value is not None:
                        return value
                await changed
