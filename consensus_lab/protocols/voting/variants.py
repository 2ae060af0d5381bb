"""The last attempt before Paxos.

A proposer asks a majority for its votes before it proposes, but no acceptor promises
anything.
"""

from dataclasses import dataclass, field
from functools import cache

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.paxos import messages as paxos
from consensus_lab.protocols.paxos.proposer import Proposer as PaxosProposer
from consensus_lab.protocols.voting.acceptors import AcceptsHigher
from consensus_lab.protocols.voting.messages import Accept, Ask, Propose, Report
from consensus_lab.protocols.voting.proposer import Proposer


class Reports(AcceptsHigher):
    """An acceptor that tells any proposer how it has voted."""

    @upon(Ask)
    def report(self, ask: Ask, ctx: Context) -> None:
        """Report the latest vote."""
        ctx.reply(Report(ask.ballot, self.votes[-1] if self.votes else None))


@dataclass
class AsksFirst(Proposer):
    """A proposer that asks the acceptors for their votes before it proposes.

    `wish` is its client's value, and `reports` has each acceptor's latest vote.
    """

    wish: str = ""
    reports: dict[Address, Accept | None] = field(default_factory=dict)

    @upon(Propose)
    def propose(self, propose: Propose, ctx: Context) -> None:
        """Ask all acceptors for their votes."""
        if not self.wish:
            self.wish = propose.value
            self.silent = self.acceptors  # those that have not answered yet
            self.ask(ctx)

    @upon(Report)
    def hear(self, report: Report, ctx: Context) -> None:
        """Propose a value when a majority has reported."""
        self.reports[ctx.sender] = report.vote
        if self.wish and 2 * len(self.reports) > len(self.acceptors):
            votes = [vote for vote in self.reports.values() if vote]
            super().propose(Propose(self.choose_value(votes)), ctx)

    def choose_value(self, votes: list[Accept]) -> str:
        """The value of the highest vote reported, or else the client's."""
        return max(votes, key=lambda vote: vote.ballot).value if votes else self.wish


@cache
def choosing_like(paxos_class: type[PaxosProposer]) -> type[AsksFirst]:
    """A proposer that leaves the choice of its value to a proposer of Paxos.

    A student writes `choose_value` for Paxos before the promise has been derived. This
    class lets that rule run in stories that have no promises yet.
    """

    class Borrower(AsksFirst):
        def choose_value(self, votes: list[Accept]) -> str:
            if self.proposal is not None:
                return self.proposal.value  # Paxos chooses only once in each ballot.
            # Here, the ballot with the number n always belongs to the proposer pn.
            told = [
                paxos.Accept(paxos.Ballot(vote.ballot, f"p{vote.ballot}"), vote.value)
                for vote in votes
            ]
            chooser = paxos_class(
                promise_quorum=Majority(self.acceptors),
                value=self.wish,
                ballot=paxos.Ballot(self.ballot, f"p{self.ballot}"),
            )
            return str(chooser.choose_value(told))

    return Borrower
