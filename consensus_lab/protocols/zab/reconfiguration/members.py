"""An ensemble whose servers can join and leave, with the rules of `reconfig` and a counter as its state."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Context
from consensus_lab.protocols.election.messages import Zxid
from consensus_lab.protocols.zab.application import Counter, Increment, Total
from consensus_lab.protocols.zab.reconfiguration.configuration import Configuration, Members, Reconfig
from consensus_lab.protocols.zab.reconfiguration.reconfig import ReconfigPeer
from consensus_lab.protocols.zab.records import Txn


@dataclass
class CounterAndMembers(Counter):
    """A counter, in an ensemble that clients can change. Apache ZooKeeper 3.9, PrepRequestProcessor."""

    def prepare(self, session: int, operation: Increment | Reconfig) -> Any:
        if isinstance(operation, Reconfig):
            return Members(operation.voters, operation.observers)
        return super().prepare(session, operation)

    def apply(self, session: int, body: Total | Members) -> Any:
        return body if isinstance(body, Members) else super().apply(session, body)


@dataclass
class ChangingPeer(ReconfigPeer):
    """A server of such an ensemble. Apache ZooKeeper 3.9, QuorumPeer."""

    def configuration_in(self, txn: Txn) -> Configuration | None:
        return txn.body.as_of(txn.zxid) if isinstance(txn.body, Members) else None

    def propose(self, session: int, cxid: int, operation: Any, ctx: Context) -> None:
        """Propose a request. From its proposal on, a configuration needs the quorums of both."""
        if isinstance(operation, Reconfig):
            zxid = Zxid(self.last_proposed.epoch, self.last_proposed.counter + 1)
            self.see(Members(operation.voters, operation.observers).as_of(zxid), ctx)
        super().propose(session, cxid, operation, ctx)
