"""Faulty parts of the client library and of the server's request processors, for stories and turns."""

from consensus_lab.zookeeper.client.cnxn import ClientCnxn
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import Connection, Read
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor


class SendsAgain(ClientCnxn):
    """Sends the pending calls again on the next connection."""

    def disconnected(self) -> None:
        self.outgoing_queue.extendleft(reversed(self.pending_queue))
        self.pending_queue.clear()
        self.change(KeeperState.CONNECTING)


class OnlyTheTree(OutstandingChanges):
    """Checks a write against the current tree, and ignores the writes that wait for the disk."""

    def find(self, path: str) -> DataNode | None:
        return self.tree.nodes.get(path)


class AnswersAll(SyncRequestProcessor):
    """Answers all waiting writes whenever the disk reports, even those that it has not written."""

    def durable(self, count: int) -> None:
        while len(self):
            apply, batch = self.next_batch(len(self))
            apply(batch)


class Overtakes(Connection):
    """Answers each read at once, even if an earlier write of the same client is still waiting."""

    def answer_in_turn(self, read: Read, xid: int, data: bytes) -> None:
        read(self, xid, data, 0, len(data))
