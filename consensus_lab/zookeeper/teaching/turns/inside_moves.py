"""Moves for the turns of the client library and of the server's request processors."""

from consensus_lab.zookeeper.client.cnxn import ClientCnxn
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.requests import Request
from consensus_lab.zookeeper.wire.opcodes import OpCode


class KeepsWaiting(ClientCnxn):
    """Leaves the pending calls in their queue, as if their replies could come on the next connection."""

    def disconnected(self) -> None:
        self.change(KeeperState.CONNECTING)


class RejectsAtOnce(SyncRequestProcessor):
    """Sends a rejection without waiting for the writes that have caused it."""

    def process(self, request: Request) -> None:
        if request.txn_type == OpCode.error and request.connection is not None:
            request.connection.reply(request.xid, zxid=0, error=request.txn.err)
        else:
            super().process(request)


class WaitsForAll(SyncRequestProcessor):
    """Answers no write until all waiting writes are on disk."""

    on_disk = 0

    def durable(self, count: int) -> None:
        self.on_disk += count
        if self.on_disk == len(self):
            super().durable(self.on_disk)
            self.on_disk = 0
