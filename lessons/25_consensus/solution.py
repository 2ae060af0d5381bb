"""Lesson 25_consensus: Paxos, in which every server is a proposer, an acceptor and a
learner.

A proposer first asks a majority to promise that they will ignore lower ballots, and to
report their latest votes. It then proposes the value of the highest of those votes, or
its client's value if there is none. Once a majority has voted in the same ballot, the
value is chosen, and every later ballot will propose it again.

A single timer makes up for every lost message. When it fires, a server that has a value
starts a new ballot, and any other server asks whether there is a decision. The wait is
random and much longer than a ballot, so rivals soon stop interrupting each other.
"""

from dataclasses import dataclass, field
from typing import NamedTuple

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

WAIT = (1.0, 2.0)  # seconds, at least and at most


class Ballot(NamedTuple):
    """The proposer's name makes its ballots different from those of all others."""

    round: int
    proposer: Address


NO_BALLOT = Ballot(0, "")


@message
class Prepare:
    """Asks for a promise. An acceptor also writes it to disk, as its promise."""

    ballot: Ballot


@message
class Accept:
    """Asks for a vote. An acceptor also writes it to disk, as its vote."""

    ballot: Ballot
    value: str


@message
class Promise:
    ballot: Ballot
    vote: Accept | None  # the acceptor's latest vote


@message
class Accepted:
    ballot: Ballot


@message
class Nack:
    """Tells a proposer which ballot it has to outbid."""

    promised: Ballot


@message
class Decided:
    value: str


@message
class Question:
    """Asks the other servers for the decision."""


@message
class Round:
    """The record that keeps a proposer from using a ballot twice."""

    number: int


@message
class Overdue:
    """The timer that runs for as long as a server has not decided."""


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    # These fields are restored from the disk.
    round: int = 0  # the highest round that this server has used or heard of
    promised: Ballot = NO_BALLOT
    vote: Accept | None = None
    decision: str | None = None
    # These belong to the proposer, and are lost in a crash.
    value: str | None = None  # what a client has proposed
    ballot: Ballot | None = None
    promises: dict[Address, Accept | None] = field(default_factory=dict)
    proposal: Accept | None = None
    voters: frozenset[Address] = frozenset()

    @property
    def others(self) -> frozenset[Address]:
        return frozenset(self.servers) - {self.me}

    def is_majority(self, count: int) -> bool:
        return 2 * count > len(self.servers)

    # -- the proposer --

    @upon(Propose)
    def propose(self, proposal: Propose, ctx: Context) -> None:
        if self.value is None and self.decision is None:
            self.value = proposal.value
            self.start_ballot(ctx)

    def start_ballot(self, ctx: Context) -> None:
        self.write(Round(max(self.round, self.promised.round) + 1), ctx)
        self.ballot = Ballot(self.round, self.me)
        self.promises = {}
        self.proposal = None
        self.voters = frozenset()
        ctx.broadcast(self.servers, Prepare(self.ballot))
        ctx.set_timer(Overdue(), *WAIT)

    @upon(Promise)
    def count_promise(self, promise: Promise, ctx: Context) -> None:
        # A ballot must have only one value, so later promises change nothing.
        if promise.ballot == self.ballot and self.proposal is None:
            self.promises[ctx.sender] = promise.vote
            if self.is_majority(len(self.promises)):
                self.proposal = Accept(self.ballot, self.safe_value())
                ctx.broadcast(self.servers, self.proposal)

    def safe_value(self) -> str:
        """Of all the reported votes, only the highest can have been chosen."""
        votes = [vote for vote in self.promises.values() if vote is not None]
        if votes:
            return max(votes, key=lambda vote: vote.ballot).value
        assert self.value is not None  # Only a server with a value starts a ballot.
        return self.value

    @upon(Accepted)
    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        if self.proposal is None or accepted.ballot != self.proposal.ballot:
            return
        self.voters |= {ctx.sender}
        if self.is_majority(len(self.voters)) and self.decision is None:
            decided = Decided(self.proposal.value)
            self.learn(decided, ctx)
            ctx.broadcast(self.others, decided)

    @upon(Nack)
    def note_rival(self, nack: Nack, ctx: Context) -> None:
        """Leave the retry to the timer, so that the rival has time to finish."""
        self.round = max(self.round, nack.promised.round)

    # -- the acceptor --

    @upon(Prepare)
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot < self.promised:
            ctx.reply(Nack(self.promised))
            return
        if prepare.ballot > self.promised:
            self.write(prepare, ctx)
        ctx.reply(Promise(prepare.ballot, self.vote))

    @upon(Accept)
    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot < self.promised:
            ctx.reply(Nack(self.promised))
            return
        if accept != self.vote:
            self.write(accept, ctx)
        ctx.reply(Accepted(accept.ballot))

    # -- the learner --

    @upon(Decided)
    def learn(self, decided: Decided, ctx: Context) -> None:
        if self.decision is None:
            self.write(decided, ctx)
            ctx.decide(decided.value)
            ctx.cancel_timer(Overdue())

    @upon(Question)
    def answer(self, question: Question, ctx: Context) -> None:
        if self.decision is not None:
            ctx.reply(Decided(self.decision))

    # -- timers and crashes --

    @upon(Start)
    @upon(Recovered)
    def start(self, start: Start | Recovered, ctx: Context) -> None:
        if self.decision is None:
            ctx.set_timer(Overdue(), *WAIT)
        else:
            # A crash may have come between the record and the announcement.
            ctx.decide(self.decision)

    @upon(Overdue)
    def retry(self, timer: Overdue, ctx: Context) -> None:
        if self.value is None:
            ctx.broadcast(self.others, Question())
            ctx.set_timer(Overdue(), *WAIT)
        else:
            self.start_ballot(ctx)

    def write(self, record: Round | Prepare | Accept | Decided, ctx: Context) -> None:
        ctx.force(record)
        self.restore(record)

    def restore(self, record: Round | Prepare | Accept | Decided) -> None:
        match record:
            case Round(number):
                self.round = number
            case Prepare(ballot):
                self.promised = ballot
            case Accept(ballot):
                self.promised = ballot  # A vote is also a promise.
                self.vote = record
            case Decided(value):
                self.decision = value
