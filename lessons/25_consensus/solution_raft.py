"""Lesson 25_consensus: Raft, with a log that has room for only one entry.

A server that has a value runs for leader. Each server votes once in a term, and only
for a candidate whose entry is at least as recent as its own. So if a value has been
committed, every later leader has it already, and nobody needs to report a value.

Raft never commits an entry of an earlier term by counting its copies. There is no room
for a second entry here, so a new leader writes its entry again under its own term.
"""

from dataclasses import dataclass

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

ELECTION_TIMEOUT = (0.5, 1.5)  # seconds, at least and at most


@message
class RequestVote:
    term: int
    entry_term: int  # 0 if the candidate has no entry


@message
class Vote:
    term: int
    granted: bool


@message
class Entry:
    """The leader sends its entry to the followers, and all write it to disk."""

    term: int
    value: str


@message
class Stored:
    term: int


@message
class Committed:
    value: str


@message
class Question:
    """A server that has no value to run with asks for the decision."""


@message
class Term:
    """The record of a server's current term, and of its vote in that term."""

    number: int
    voted_for: Address | None


@message
class ElectionTimeout:
    pass


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    term: int = 0
    voted_for: Address | None = None
    entry: Entry | None = None
    decision: str | None = None
    wanted: str | None = None
    supporters: frozenset[Address] = frozenset()  # empty unless it is a candidate
    copies: frozenset[Address] = frozenset()  # empty unless it is the leader

    @property
    def others(self) -> frozenset[Address]:
        return frozenset(self.servers) - {self.me}

    @property
    def entry_term(self) -> int:
        return self.entry.term if self.entry else 0

    def is_majority(self, servers: frozenset[Address]) -> bool:
        return 2 * len(servers) > len(self.servers)

    @upon(Start)
    @upon(Recovered)
    def start(self, start: Start | Recovered, ctx: Context) -> None:
        if self.decision is None:
            ctx.set_timer(ElectionTimeout(), *ELECTION_TIMEOUT)
        else:
            ctx.decide(self.decision)

    @upon(Propose)
    def propose(self, proposal: Propose, ctx: Context) -> None:
        if self.wanted is None and self.decision is None:
            self.wanted = proposal.value
            self.run_for_leader(ElectionTimeout(), ctx)

    @upon(ElectionTimeout)
    def run_for_leader(self, timer: ElectionTimeout, ctx: Context) -> None:
        ctx.set_timer(ElectionTimeout(), *ELECTION_TIMEOUT)
        if self.wanted is None and self.entry is None:
            ctx.broadcast(self.others, Question())
            return
        self.enter(Term(self.term + 1, self.me), ctx)
        self.supporters = frozenset({self.me})
        ctx.broadcast(self.others, RequestVote(self.term, self.entry_term))

    def enter(self, term: Term, ctx: Context) -> None:
        self.write(term, ctx)
        self.supporters = frozenset()
        self.copies = frozenset()

    @upon(RequestVote)
    def vote(self, request: RequestVote, ctx: Context) -> None:
        if self.decision is not None:
            ctx.reply(Committed(self.decision))
            return
        is_up_to_date = request.entry_term >= self.entry_term
        is_new_term = request.term > self.term
        has_free_vote = request.term == self.term and self.voted_for is None
        if is_up_to_date and (is_new_term or has_free_vote):
            self.enter(Term(request.term, ctx.sender), ctx)
            ctx.set_timer(ElectionTimeout(), *ELECTION_TIMEOUT)
        elif is_new_term:
            self.enter(Term(request.term, None), ctx)
        granted = request.term == self.term and self.voted_for == ctx.sender
        ctx.reply(Vote(self.term, granted))

    @upon(Vote)
    def count_vote(self, vote: Vote, ctx: Context) -> None:
        if vote.term > self.term:
            self.enter(Term(vote.term, None), ctx)
        elif vote.term == self.term and vote.granted and self.supporters:
            self.supporters |= {ctx.sender}
            if self.is_majority(self.supporters):
                self.lead(ctx)

    def lead(self, ctx: Context) -> None:
        value = self.entry.value if self.entry else self.wanted
        self.write(Entry(self.term, value), ctx)
        self.supporters = frozenset()
        self.copies = frozenset({self.me})
        ctx.broadcast(self.others, self.entry)

    @upon(Entry)
    def store(self, entry: Entry, ctx: Context) -> None:
        if entry.term < self.term:
            return
        self.supporters = frozenset()
        self.copies = frozenset()
        if entry != self.entry:
            self.write(entry, ctx)
        ctx.reply(Stored(entry.term))

    @upon(Stored)
    def count_copy(self, stored: Stored, ctx: Context) -> None:
        if stored.term == self.term and self.copies and self.decision is None:
            self.copies |= {ctx.sender}
            if self.is_majority(self.copies):
                self.learn(Committed(self.entry.value), ctx)
                ctx.broadcast(self.others, Committed(self.decision))

    @upon(Committed)
    def learn(self, committed: Committed, ctx: Context) -> None:
        if self.decision is None:
            self.write(committed, ctx)
            ctx.decide(committed.value)
            ctx.cancel_timer(ElectionTimeout())

    @upon(Question)
    def answer(self, question: Question, ctx: Context) -> None:
        if self.decision is not None:
            ctx.reply(Committed(self.decision))

    def write(self, record: Term | Entry | Committed, ctx: Context) -> None:
        ctx.force(record)
        self.restore(record)

    def restore(self, record: Term | Entry | Committed) -> None:
        match record:
            case Term():
                self.term = record.number
                self.voted_for = record.voted_for
            case Entry():
                if record.term > self.term:
                    self.term = record.term
                    self.voted_for = None
                self.entry = record
            case Committed():
                self.decision = record.value
