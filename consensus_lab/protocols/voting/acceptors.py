"""Three kinds of acceptor. Each writes a vote to disk before it answers."""

from dataclasses import dataclass

from consensus_lab.kernel import Context, Process, upon
from consensus_lab.protocols.voting.messages import Accept, Accepted, Refused


@dataclass
class Acceptor(Process):
    """An acceptor that accepts only one proposal in its life.

    `votes` are the proposals that it has accepted, oldest first.
    """

    votes: tuple[Accept, ...] = ()

    def may_accept(self, proposal: Accept) -> bool:
        """Accept only the first proposal."""
        return not self.votes

    @upon(Accept)
    def vote(self, proposal: Accept, ctx: Context) -> None:
        """Accept or reject the proposal. A repeated proposal gets the same answer."""
        if proposal not in self.votes and self.may_accept(proposal):
            ctx.force(proposal)
            self.restore(proposal)  # adds it to `votes`, as a replay of the disk does
        if proposal not in self.votes:
            ctx.refuse("has voted for another proposal")  # only a note for the screen
        ctx.reply(Accepted(proposal) if proposal in self.votes else Refused(proposal))

    def restore(self, record: Accept) -> None:
        """Remember a vote."""
        self.votes += (record,)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "acceptor"


class AcceptsEvery(Acceptor):
    """Never refuses."""

    def may_accept(self, proposal: Accept) -> bool:
        """Accept every proposal."""
        return True


class AcceptsHigher(Acceptor):
    """Changes its vote only for a higher ballot."""

    def may_accept(self, proposal: Accept) -> bool:
        """Accept a proposal if its ballot is higher than all that this acceptor has
        voted in.
        """
        return all(proposal.ballot > vote.ballot for vote in self.votes)
