"""The acceptor of single-decree Paxos, with one promise for all slots and one vote for
each slot.
"""

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Context, upon
from consensus_lab.kernel.display import brief
from consensus_lab.protocols.multi_paxos.log import Log
from consensus_lab.protocols.multi_paxos.messages import (
    BOTTOM,
    Accept,
    Accepted,
    Ballot,
    Nack,
    Prepare,
    Promise,
)


@dataclass(kw_only=True)
class Acceptor(Log):
    """Multi-Paxos, an acceptor. Lamport, Paxos Made Simple (2001), section 2.2, phases
    1(b) and 2(b), and section 3.

    It answers to the server that owns the ballot, which may be itself.
    """

    promised: Ballot = BOTTOM  # it takes part in no ballot below this one, in any slot

    @upon(Prepare)
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        """Phase 1b, once for all slots: promise to reject all lower ballots, and report
        all votes.
        """
        if prepare.ballot > self.promised:
            ctx.force(prepare)  # a crash must not make the acceptor forget its promise
            ctx.send(prepare.ballot.proposer, self.promise_for(prepare))
            self.restore(prepare)
        else:
            self.refuse(prepare.ballot, ctx)

    def promise_for(self, prepare: Prepare) -> Promise:
        """Build the promise, which reports all votes from `prepare.from_slot` on.

        If the snapshot has replaced some of these votes, it is sent along.
        """
        snapshot = self.snapshot if self.snapshot.slot >= prepare.from_slot else None
        return Promise(prepare.ballot, self.votes_from(prepare.from_slot), snapshot)

    @upon(Accept)
    def accept(self, accept: Accept, ctx: Context) -> None:
        """Phase 2b: accept the proposal, unless a higher ballot was promised.

        Write a vote only once if it comes twice.
        """
        if accept.ballot >= self.promised:
            if self.votes.get(accept.slot) != accept:
                # A crash must not make the acceptor forget its vote, because later
                # ballots depend on it.
                ctx.force(accept)
                self.restore(accept)
            ctx.send(accept.ballot.proposer, Accepted(accept.ballot, accept.slot))
        else:
            self.refuse(accept.ballot, ctx)

    def refuse(self, ballot: Ballot, ctx: Context) -> None:
        """Tell a leader that another server has a higher ballot. Ignoring the request
        would be enough for safety.
        """
        ctx.refuse(
            f"promised {brief(self.promised)}, "
            f"which is {'higher' if ballot < self.promised else 'the same'}"
        )
        if ballot < self.promised:
            ctx.reply(Nack(ballot, self.promised))

    def restore(self, record: Any) -> None:
        """Replay the journal. Each promise is higher than those before it, and a vote
        is also a promise.
        """
        match record:
            case Prepare():
                self.promised = record.ballot
            case Accept():
                self.promised = record.ballot
                self.votes[record.slot] = record
            case _:
                super().restore(record)
