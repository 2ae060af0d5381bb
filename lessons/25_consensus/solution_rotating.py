"""Lesson 25_consensus: a rotating coordinator, in the style of Chandra and Toueg.

There are no rival proposers. Each round has one coordinator, and the servers take that
role in turn. A server that has waited too long moves on to the next round, and reports
its latest vote. The coordinator suggests the most recent vote that a majority reports.
A server never returns to an earlier round, so a report stays true. Round 0 has no
earlier round, and therefore needs no reports.
"""

from dataclasses import dataclass, field

from consensus_lab.kernel import (
    Address,
    Context,
    Process,
    Recovered,
    Start,
    message,
    upon,
)
from consensus_lab.protocols.single_decree import Propose

ROUND_SECONDS = 1.5


@message
class Wanted:
    """Passes a client's value on to the servers that may become coordinator."""

    value: str


@message
class Suggestion:
    """The coordinator's value. A server that votes for it writes it to disk."""

    round: int
    value: str


@message
class Report:
    """The sender has entered this round. It writes the report to disk first."""

    round: int
    vote: Suggestion | None


@message
class Ack:
    round: int


@message
class Decided:
    value: str


@message
class Overdue:
    """The timer that ends a round."""


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    round: int = 0
    vote: Suggestion | None = None
    decision: str | None = None
    wanted: str | None = None
    reports: dict[Address, Suggestion | None] = field(default_factory=dict)
    voters: frozenset[Address] = frozenset()

    @property
    def others(self) -> frozenset[Address]:
        return frozenset(self.servers) - {self.me}

    @property
    def coordinator(self) -> Address:
        return self.servers[self.round % len(self.servers)]

    @property
    def has_voted_in_round(self) -> bool:
        return self.vote is not None and self.vote.round == self.round

    def is_majority(self, count: int) -> bool:
        return 2 * count > len(self.servers)

    @upon(Start)
    @upon(Recovered)
    def start(self, start: Start | Recovered, ctx: Context) -> None:
        if self.decision is None:
            ctx.set_timer(Overdue(), ROUND_SECONDS)
        else:
            ctx.decide(self.decision)

    @upon(Propose)
    def propose(self, proposal: Propose, ctx: Context) -> None:
        if self.decision is None:
            ctx.broadcast(self.servers, Wanted(proposal.value))

    @upon(Wanted)
    def remember(self, wanted: Wanted, ctx: Context) -> None:
        self.wanted = self.wanted or wanted.value
        self.suggest_if_ready(ctx)

    @upon(Overdue)
    def give_up_on_round(self, timer: Overdue, ctx: Context) -> None:
        self.enter(self.round + 1, ctx)
        # All servers get this report, so that they follow into the new round.
        ctx.broadcast(self.others, Report(self.round, self.vote))

    def enter(self, new_round: int, ctx: Context) -> None:
        self.write(Report(new_round, self.vote), ctx)
        self.reports = {self.me: self.vote}
        self.voters = frozenset()
        ctx.set_timer(Overdue(), ROUND_SECONDS)

    @upon(Report)
    def collect(self, report: Report, ctx: Context) -> None:
        if self.decision is not None:
            ctx.reply(Decided(self.decision))
            return
        if report.round > self.round:
            self.enter(report.round, ctx)
            if self.coordinator != self.me:
                ctx.send(self.coordinator, Report(self.round, self.vote))
        if report.round == self.round and self.coordinator == self.me:
            self.reports[ctx.sender] = report.vote
            self.suggest_if_ready(ctx)

    def suggest_if_ready(self, ctx: Context) -> None:
        """The coordinator's own vote keeps it from suggesting twice in a round."""
        is_my_turn = self.coordinator == self.me and not self.has_voted_in_round
        knows_enough = self.round == 0 or self.is_majority(len(self.reports))
        if self.decision is not None or not is_my_turn or not knows_enough:
            return
        votes = [vote for vote in self.reports.values() if vote is not None]
        value = max(votes, key=lambda vote: vote.round).value if votes else self.wanted
        if value is not None:
            self.write(Suggestion(self.round, value), ctx)
            self.voters = frozenset({self.me})
            ctx.broadcast(self.others, self.vote)

    @upon(Suggestion)
    def adopt(self, suggestion: Suggestion, ctx: Context) -> None:
        if self.decision is not None:
            ctx.reply(Decided(self.decision))
        elif suggestion.round >= self.round:
            if suggestion != self.vote:
                self.write(suggestion, ctx)
            ctx.reply(Ack(self.round))

    @upon(Ack)
    def count(self, ack: Ack, ctx: Context) -> None:
        if ack.round == self.round and self.decision is None:
            self.voters |= {ctx.sender}
            if self.is_majority(len(self.voters)):
                self.learn(Decided(self.vote.value), ctx)
                ctx.broadcast(self.others, Decided(self.decision))

    @upon(Decided)
    def learn(self, decided: Decided, ctx: Context) -> None:
        if self.decision is None:
            self.write(decided, ctx)
            ctx.decide(decided.value)
            ctx.cancel_timer(Overdue())

    def write(self, record: Report | Suggestion | Decided, ctx: Context) -> None:
        ctx.force(record)
        self.restore(record)

    def restore(self, record: Report | Suggestion | Decided) -> None:
        match record:
            case Report():
                self.round = record.round
            case Suggestion():
                self.round = record.round
                self.vote = record
            case Decided():
                self.decision = record.value
