"""The moves of the turns about sessions."""

from collections.abc import Iterable

from consensus_lab.zookeeper.client import NodeExistsError
from consensus_lab.zookeeper.client.send_thread import Due, SendThread
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.watches import WatchManager
from consensus_lab.zookeeper.recipes.membership import Party


class CreatesAnother(Party):
    """The right move: if the name is taken, it creates a sequential node."""

    async def join(self) -> None:
        node = f"{self.path}/{self.identifier}"
        try:
            await self.zk.create(node, ephemeral=True)
        except NodeExistsError:
            await self.name_is_taken(node)

    async def name_is_taken(self, node: str) -> None:
        await self.zk.create(f"{node}-", ephemeral=True, sequence=True)


class WritesTheOldNode(CreatesAnother):
    """Believes that a write makes the node its own."""

    async def name_is_taken(self, node: str) -> None:
        await self.zk.set(node, b"mine")


class ChecksTheOldNode(CreatesAnother):
    """Relies on the node if it is still there."""

    async def name_is_taken(self, node: str) -> None:
        if not await self.zk.exists(node):
            await self.join()


class TellsNobody(DataTree):
    """Deletes a session's nodes without firing the watches on them."""

    def close_session(self, session_id: int, paths: Iterable[str], zxid: int) -> None:
        watches = self.data_watches
        self.data_watches = WatchManager()
        super().close_session(session_id, paths, zxid)
        self.data_watches = watches


class WaitsForTheReply(SendThread):
    """Does nothing more once the server has been silent for too long."""

    def due(self, now: float) -> Due:
        due = super().due(now)
        return Due.NOTHING if due is Due.ANOTHER_SERVER else due
