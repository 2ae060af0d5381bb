"""Two other ways to retry, from Lamport, Paxos Made Simple (2001), section 2.4.

An eager proposer tries a higher ballot as soon as it is refused. Two of them can refuse
each other's ballots forever.

So progress needs a single, distinguished proposer. The others take over if they hear
nothing from it. Electing one needs "either randomness or real time", and here it needs
both, because a timeout is drawn from a range. Two distinguished proposers at the same
time do no harm.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.paxos.messages import Nack, Overdue, Propose, State
from consensus_lab.protocols.paxos.proposer import PATIENCE, Proposer

DEFERENCE = (2.0, 4.0)  # seconds that the distinguished proposer has to finish


@dataclass(kw_only=True)
class EagerProposer(Proposer):
    """A proposer that does not wait before it tries again. It is as safe as any other,
    but may never succeed.

    Lamport, Paxos Made Simple (2001), section 2.4.
    """

    def heed(self, nack: Nack, ctx: Context) -> None:
        """Answer a Nack for the current ballot with a higher ballot."""
        super().heed(nack, ctx)
        if nack.ballot == self.ballot:
            self.prepare(ctx)

    def patience(self) -> tuple[float, float]:
        """Wait for a fixed time, which does not grow."""
        return PATIENCE, PATIENCE


@dataclass(kw_only=True)
class DistinguishedProposer(Proposer):
    """The first of `proposers` proposes, and the others send it their clients'
    requests.

    Lamport (2001), section 2.4.
    """

    proposers: tuple[Address, ...]

    def propose(self, propose: Propose, ctx: Context) -> None:
        """Propose if this proposer is the distinguished one. Otherwise send it the
        request.
        """
        if ctx.me == self.proposers[0]:
            super().propose(propose, ctx)
        else:
            self.defer(propose, ctx)

    def defer(self, propose: Propose, ctx: Context) -> None:
        """Send the request to the distinguished proposer. The answer comes back as
        Decided and goes to the client.
        """
        self.take_note(propose, ctx)
        self.state = State.DEFERRING
        ctx.send(self.proposers[0], propose)
        ctx.set_timer(Overdue(), *DEFERENCE)  # if it fires, this one takes over

    @upon(Overdue, when=State.DEFERRING)
    def take_over(self, overdue: Overdue, ctx: Context) -> None:
        """Propose, because the distinguished proposer is down or slow."""
        self.prepare(ctx)

    @upon(Propose, when=(State.DEFERRING, State.PREPARING, State.PROPOSING))
    def take_note(self, propose: Propose, ctx: Context) -> None:
        """Add a client to those waiting for an answer, even while another proposer is
        doing the work.
        """
        # The inherited rule is repeated only to add DEFERRING to its states.
        super().take_note(propose, ctx)
