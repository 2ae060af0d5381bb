"""The moves that the turns offer, besides those in wrong_variants.py.

Each class replaces the rule that runs at one turn.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.two_phase_commit.coordinator import (
    VOTES_WITHIN,
    Coordinator,
)
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Commit,
    VotesOverdue,
    Yes,
)


class CommitsEachVoter(Coordinator):
    """Tells each participant to commit as soon as that one has voted yes."""

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        ctx.reply(Commit(yes.tx))
        super().count_vote(yes, ctx)


class AbortsAtTheFirstYes(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        self.conclude(Abort(yes.tx), ctx)


class KeepsWaitingForVotes(Coordinator):
    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        ctx.set_timer(overdue, VOTES_WITHIN)


class TakesSilenceForYes(Coordinator):
    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        self.conclude(Commit(overdue.tx), ctx)
