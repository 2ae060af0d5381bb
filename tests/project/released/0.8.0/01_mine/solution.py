"""Lesson 01_mine: how each exercise can be solved, and why.

Students see this with `consensus-lab learn solution`, once their own answer has passed.
"""

from mine import Leader, RequestVote, Server, Vote

from consensus_lab.kernel import Context


class VotingServer(Server):
    """Vote for the first server that asks, and for no other.

    The vote must be on disk before the answer leaves. Otherwise a server that crashes forgets it, and votes again. If
    the same server asks again, its first question or your answer was lost, so answer again.
    """

    def answer(self, request: RequestVote, ctx: Context) -> None:
        if self.voted_for in (None, ctx.sender):
            self.vote_for(ctx.sender, ctx)
            ctx.reply(Vote())


class CountingServer(Server):
    """Lead when more than half of all servers have voted for you, yourself included.

    Any two such majorities have a server in common, and that server votes only once. A set counts a vote once that
    arrives twice.
    """

    def count(self, vote: Vote, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if 2 * len(self.votes) > len(self.others) + 1:
            ctx.decide(Leader(self.me))
            ctx.broadcast(self.others, Leader(self.me))
