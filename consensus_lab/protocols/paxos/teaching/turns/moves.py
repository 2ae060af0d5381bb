"""The moves that the turns offer, besides those in wrong_variants.py.

Each class replaces the rule that runs at one turn.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accepted,
    Ballot,
    Decided,
    Prepare,
    Promise,
)
from consensus_lab.protocols.paxos.proposer import Proposer


class RepliesBeforeItWrites(Acceptor):
    """Writes only its first promise to disk before it replies."""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if BOTTOM < self.promised < prepare.ballot:
            ctx.reply(Promise(prepare.ballot, self.accepted))
            ctx.force(prepare)
            self.restore(prepare)
        else:
            super().promise(prepare, ctx)


class StaysLoyal(Acceptor):
    """Makes promises only to the first proposer that has asked it."""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if self.promised == BOTTOM or self.promised.proposer == prepare.ballot.proposer:
            super().promise(prepare, ctx)


class ResumesItsBallot(Proposer):
    """After a restart, goes on with the ballot that it finds on its disk."""

    def next_ballot(self, ctx: Context) -> Ballot:
        has_restarted = self.ballot != BOTTOM and self.tries == 0
        return self.ballot if has_restarted else super().next_ballot(ctx)


class WritesOnlyItsFirstBallot(Proposer):
    def next_ballot(self, ctx: Context) -> Ballot:
        if self.ballot == BOTTOM:
            return super().next_ballot(ctx)
        return max(self.ballot, self.seen).next(ctx.me)


class WaitsForAllInAnyBallots(Learner):
    """Learns a value when every acceptor has voted for it, in whichever ballot."""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        self.votes[accepted] = self.votes.get(accepted, frozenset()) | {ctx.sender}
        voters: set[str] = set()
        for proposal, acceptors in self.votes.items():
            if proposal.value == accepted.value:
                voters |= acceptors
        if voters == self.accept_quorum.members:
            self.learn(accepted.value, ctx)
            self.tell(accepted.ballot, Decided(accepted.value), ctx)
