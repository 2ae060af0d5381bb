"""A server that has lost its data, and knows it: with db.autocreate=false it starts with the zxid and the epochs -1.

Every quorum shares a server with the quorum that has committed a write, and ZAB counts on that server to remember the
write. One with a new disk does not. Together with a server that is behind, it could elect a leader that lacks the
write. So it counts for nothing, and only joins a leader that a quorum of the others has. That leader sends it the whole
tree. When the tree is on its disk, it has again all that it ever helped to commit, and is a server like the others.

`Elector.compare` already ignores the votes of such a server, and all votes at such a server. (Apache:
FileTxnSnapLog.restore, FastLeaderElection.lookForLeader, Leader.waitForEpochAck.)
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.election.messages import UNTRUSTED
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Sync
from consensus_lab.protocols.zab.messages import NOBODY, Notification, Vote, Zxid, address_of
from consensus_lab.zookeeper.quorum.handshake import HandshakePeer

NO_EPOCH = UNTRUSTED.epoch


@dataclass
class LostDataPeer(HandshakePeer):
    """A server that may have lost its data, or lead others that have. Apache ZooKeeper 3.9, QuorumPeer."""

    without_data: set[Address] = field(default_factory=set, init=False)  # learners that have not stored the tree yet

    # -- the server itself ---------------------------------------------------------------------------------------------

    @property
    def lacks_data(self) -> bool:
        """Whether this server waits for a leader's history. It may have a part: the epoch is written after the rest."""
        return self.current_epoch == NO_EPOCH

    def initial_vote(self) -> Vote:
        vote = super().initial_vote()
        return vote._replace(zxid=UNTRUSTED) if self.lacks_data and vote != NOBODY else vote

    def how_far(self) -> Zxid:
        return UNTRUSTED if self.lacks_data else super().how_far()

    def count_votes(self, ctx: Context) -> None:
        """Do not count its own vote either, which would be enough for the only voter."""
        if not self.lacks_data:
            super().count_votes(ctx)

    def check_leader(self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context) -> bool:
        """Do not lead those who have not noticed yet that their leader was away."""
        is_named = address_of(heard.vote.sid) == ctx.me
        return not (self.lacks_data and is_named) and super().check_leader(heard, votes, ctx)

    def fault_of_leader(self, packet: Any) -> str:
        if isinstance(packet, m.DIFF | m.TRUNC) and self.lacks_data:
            return "to a server that needs the whole tree"
        return super().fault_of_leader(packet)

    # -- its leader ----------------------------------------------------------------------------------------------------

    def welcome(self, info: m.FOLLOWERINFO | m.OBSERVERINFO, ctx: Context) -> None:
        self.without_data.discard(ctx.sender)
        if info.zxid.epoch == NO_EPOCH:
            self.without_data.add(ctx.sender)
        super().welcome(info, ctx)

    def hear_epoch_ack(self, ack: m.ACKEPOCH, ctx: Context) -> None:
        """Know it by its zxid, too: it names an epoch if it has begun to fetch the tree before."""
        if ack.zxid == UNTRUSTED:
            self.without_data.add(ctx.sender)
        super().hear_epoch_ack(ack, ctx)

    def propose_epoch(self, address: Address, accepted: int, ctx: Context) -> None:
        if address not in self.without_data:
            super().propose_epoch(address, accepted, ctx)

    def count_epoch_ack(self, address: Address, ctx: Context) -> None:
        if address not in self.without_data:
            super().count_epoch_ack(address, ctx)

    def has_quorum(self, ctx: Context) -> bool:
        heard = {learner for learner, handler in self.handlers.items() if self.tick <= handler.deadline}
        return self.quorum.reached({ctx.me, *(heard - self.without_data)})

    def choose_sync(self, peer: Zxid) -> Sync:
        """Send it the tree, without searching the log for its zxid."""
        if peer != UNTRUSTED:
            return super().choose_sync(peer)
        sync = Sync(peer, self.history.last_processed)
        sync.open(m.SNAP(self.history.last_processed, self.history.snapshot().state))
        return sync

    def hear_newleader_ack(self, handler: LearnerHandler, ack: m.ACK, ctx: Context) -> None:
        """Count it from now on: the tree is on its disk."""
        self.without_data.discard(ctx.sender)
        super().hear_newleader_ack(handler, ack, ctx)

    def resign(self, ctx: Context) -> None:
        self.without_data = set()
        super().resign(ctx)
