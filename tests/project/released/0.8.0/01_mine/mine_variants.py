"""Servers with a changed rule, for the failing story and for the moves of the turn. Students get this file."""

from mine import Leader, RequestVote, Server, Vote

from consensus_lab.kernel import Context


class VotesForEveryone(Server):
    """Gives its vote to every server that asks."""

    def answer(self, request: RequestVote, ctx: Context) -> None:
        self.vote_for(ctx.sender, ctx)
        ctx.reply(Vote())


class AnnouncesItsCandidate(Server):
    """Tells a second candidate that the first one leads.

    Until that second request it acts like `Server`, because a move may differ from the protocol only from its turn on.
    """

    def answer(self, request: RequestVote, ctx: Context) -> None:
        if self.voted_for is None or self.voted_for == ctx.sender:
            super().answer(request, ctx)
        else:
            ctx.reply(Leader(self.voted_for))
