"""The faulty clients and server parts that the stories about sessions run."""

from collections.abc import Iterable
from contextlib import suppress

from consensus_lab.zookeeper.client import NodeExistsError
from consensus_lab.zookeeper.client.send_thread import Due, SendThread
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.sessions import ExpiryQueue
from consensus_lab.zookeeper.recipes.membership import Party


class TrustsTheOldNode(Party):
    """Takes the node of its earlier session for its own."""

    async def join(self) -> None:
        with suppress(NodeExistsError):
            await self.zk.create(f"{self.path}/{self.identifier}", ephemeral=True)


class NeverHangsUp(SendThread):
    """Pings, but never notices that the server is silent."""

    def due(self, now: float) -> Due:
        if now - self.last_sent >= self.read_timeout / 2:
            return Due.PING
        return Due.NOTHING


class LeavesTheNodes(DataTree):
    """Forgets a session without deleting its nodes."""

    def close_session(self, session_id: int, paths: Iterable[str], zxid: int) -> None:
        self.ephemerals.pop(session_id, None)


class Down(ExpiryQueue):
    """Rounds a deadline down to the beginning of its tick."""

    def round_up(self, time: int) -> int:
        return time // self.tick * self.tick
