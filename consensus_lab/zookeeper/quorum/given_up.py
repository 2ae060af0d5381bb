"""What a server's log says about the end of a role. No rule depends on it."""

from typing import TYPE_CHECKING, NamedTuple

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.zab.messages import State, ZabState
from consensus_lab.zookeeper.quorum.handshake import heard_in_time

if TYPE_CHECKING:
    from consensus_lab.zookeeper.quorum.peer import QuorumPeer


class GivenUp(NamedTuple):
    """Why a server has left its role, and how far it had come."""

    reason: str
    state: State
    zab_state: ZabState
    # This is None for a learner whose connection was closed by the other end.
    leader: Address | None
    # The voters that a leader lacked, if they cost it its quorum.
    missing: frozenset[Address]

    @classmethod
    def of(cls, peer: QuorumPeer, reason: str, ctx: Context) -> GivenUp:
        """Describe a server that is about to give up its role."""
        is_leader = peer.state is State.LEADING
        missing = peer.missing_voters(ctx) if is_leader else frozenset()
        return cls(reason, peer.state, peer.zab_state, peer.leader, missing)


def missing_voters(leader: QuorumPeer, ctx: Context) -> frozenset[Address]:
    """Return the voters that have not come as far as a leader, unless a quorum has."""
    if leader.zab_state is ZabState.BROADCAST:
        present = heard_in_time(leader.handlers, leader.tick)
    elif leader.zab_state is ZabState.SYNCHRONIZATION:
        present = leader.entered
    else:
        present = leader.electing if leader.epoch_chosen else leader.connecting
    present = leader.lost_data.counted([ctx.me, *present])
    if leader.quorum.reached(present):
        return frozenset()
    return frozenset(leader.quorum.members - present)
