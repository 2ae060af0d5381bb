"""The moves that the turns offer.

Each class replaces the rule that runs at one turn.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, Recovered, upon
from consensus_lab.protocols.voting.messages import Accept, Ask, Report
from consensus_lab.protocols.voting.variants import AsksFirst, Reports


@dataclass
class KeepsItsReportsTrue(Reports):
    """Rejects a proposal below a ballot to which it has reported, as Paxos does.

    All turns use this acceptor, because without it no move of a proposer is right in
    every run. It differs from `Reports` only if a proposal is late, and the turns of
    the proposers come at a point where the chapter still assumes that none is.
    """

    reported_to: int = 0  # the highest ballot whose proposer has had a report
    has_restarted: bool = False

    def report(self, ask: Ask, ctx: Context) -> None:
        self.reported_to = max(self.reported_to, ask.ballot)
        super().report(ask, ctx)

    def may_accept(self, proposal: Accept) -> bool:
        # `reported_to` is not on disk, so after a crash any proposal may be too late.
        is_late = self.has_restarted or proposal.ballot < self.reported_to
        return not is_late and super().may_accept(proposal)

    @upon(Recovered)
    def note_restart(self, recovered: Recovered, ctx: Context) -> None:
        self.has_restarted = True


class AcceptsLateProposals(KeepsItsReportsTrue):
    def may_accept(self, proposal: Accept) -> bool:
        return Reports.may_accept(self, proposal)


class CorrectsItsReport(AcceptsLateProposals):
    """Accepts a late proposal, and then reports that vote to the newer proposer."""

    def vote(self, proposal: Accept, ctx: Context) -> None:
        super().vote(proposal, ctx)
        if proposal in self.votes and proposal.ballot < self.reported_to:
            ctx.send(f"p{self.reported_to}", Report(self.reported_to, proposal))


class KeepsItsOwnValue(AsksFirst):
    def choose_value(self, votes: list[Accept]) -> str:
        return self.wish


class AdoptsTheOldestVote(AsksFirst):
    def choose_value(self, votes: list[Accept]) -> str:
        return min(votes, key=lambda vote: vote.ballot).value if votes else self.wish


class WaitsForAllReports(AsksFirst):
    def hear(self, report: Report, ctx: Context) -> None:
        self.reports[ctx.sender] = report.vote
        if len(self.reports) == len(self.acceptors):
            super().hear(report, ctx)
