"""Multi-Paxos as a replicated log that keeps its application's state in place of old
slots.

The replica and the acceptor already know snapshots. Here a snapshot's store has a
single key, whose value is the state that the application has offered with `Compact`.
A snapshot is one message, however large it is. The network sends it in parts.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, Recovered, upon
from consensus_lab.protocols.multi_paxos.long_log import FrugalMultiPaxos
from consensus_lab.protocols.multi_paxos.messages import (
    Chosen,
    Prepare,
    Snapshot,
    State,
)
from consensus_lab.protocols.multi_paxos.pre_vote import PreVoteMultiPaxos
from consensus_lab.protocols.replicated_log.messages import Compact, Install


@dataclass(init=False)
class CompactingMultiPaxos(PreVoteMultiPaxos, FrugalMultiPaxos):
    """The server that `zk ensemble --log multi-paxos` runs.
    Chandra, Griesemer and Redstone (2007), section 5.5.
    """

    @upon(Compact)
    def keep_state(self, offer: Compact, ctx: Context) -> None:
        """Keep the state in place of its slots, unless a newer snapshot has come."""
        if self.snapshot.slot < offer.index <= self.applied:
            self.snapshot = Snapshot(offer.index, (("state", offer.state),), ())
            ctx.append(self.snapshot)
            self.forget_up_to(offer.index)

    def install(self, snapshot: Snapshot, ctx: Context) -> None:
        """Take a newer snapshot, but not as a leader, and go on after it."""
        if self.state is not State.LEADING and snapshot.slot > self.applied:
            ctx.append(snapshot)
            self.restore(snapshot)
            self.announce_snapshot(ctx)
            self.apply_decisions(ctx)

    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        """Give the application the snapshot first, and then the decisions after it."""
        if self.snapshot.slot:
            self.announce_snapshot(ctx)
        super().begin_again(recovered, ctx)

    def announce_snapshot(self, ctx: Context) -> None:
        state = dict(self.snapshot.store)["state"]
        ctx.decide(Install(self.snapshot.slot, state))

    def compacted_journal(self) -> list[object]:
        """The few records that can replace the whole journal: `restore` makes the same
        persistent state of them.
        """
        first_slot = self.snapshot.slot + 1
        applied_slots = range(first_slot, self.applied + 1)
        decisions = [Chosen(slot, self.decisions[slot]) for slot in applied_slots]
        # The promise comes last, because restoring a vote sets it to the vote's ballot.
        promise = Prepare(self.promised, first_slot)
        return [self.snapshot, *self.votes_from(first_slot), *decisions, promise]
