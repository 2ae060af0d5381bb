"""Lesson 20_commit: two-phase commit as the handout describes it, written up to the stage `REACHED`.

Stage 4 asks for nothing new, and this design already keeps to the budget of stage 5.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Process, Recovered, Start, message, upon
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit

REACHED = 6
HANDLES_LOSS = REACHED >= 2
HAS_DISK = REACHED >= 3
COOPERATES = REACHED >= 6


@message
class VoteRequest:
    pass


@message
class Yes:
    pass


@message
class Question:
    pass


@message
class Prepared:
    pass


@message
class RequestOverdue:
    pass


@message
class VotesOverdue:
    pass


@message
class DecisionOverdue:
    questions: int = 0  # Only the mistakes that count their questions use this field.


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    willing: bool
    votes: frozenset = frozenset()
    prepared: bool = False
    decision: Commit | Abort | None = None

    @property
    def coordinates(self):
        return self.me == self.servers[0]

    @upon(Begin)
    def begin(self, begin, ctx):
        if not self.willing:
            self.conclude(Abort(), ctx)
            return
        ctx.broadcast(self.servers[1:], VoteRequest())
        if HANDLES_LOSS:
            ctx.set_timer(VotesOverdue(), 1.0)

    @upon(VoteRequest)
    def vote(self, request, ctx):
        if HANDLES_LOSS and (self.decision is not None or self.prepared):
            return
        if self.willing:
            self.write(Prepared(), ctx)
            ctx.reply(Yes())
            if HANDLES_LOSS:
                ctx.cancel_timer(RequestOverdue())
                ctx.set_timer(DecisionOverdue(), 1.0)
        else:
            ctx.reply(Abort())

    @upon(Yes)
    def count(self, yes, ctx):
        self.votes |= {ctx.sender}
        if len(self.votes) == len(self.servers) - 1:
            self.conclude(Commit(), ctx)

    @upon(Commit)
    @upon(Abort)
    def conclude(self, decision, ctx):
        if HANDLES_LOSS and self.decision is not None:
            return
        self.write(decision, ctx)
        ctx.decide(decision)
        if self.coordinates:
            ctx.broadcast(self.servers[1:], decision)

    def write(self, record, ctx):
        if HAS_DISK:
            ctx.force(record)
        self.remember(record)

    def remember(self, record):
        if record == Prepared():
            self.prepared = True
        else:
            self.decision = record

    if HANDLES_LOSS:

        @upon(Start)
        def start(self, start, ctx):
            if not self.coordinates:
                ctx.set_timer(RequestOverdue(), 5.0)

        @upon(RequestOverdue)
        @upon(VotesOverdue)
        def give_up(self, timer, ctx):
            self.conclude(Abort(), ctx)

        @upon(DecisionOverdue)
        def ask(self, timer, ctx):
            if self.decision is None:
                others = [server for server in self.servers if server != self.me]
                ctx.broadcast(others if COOPERATES else self.servers[:1], Question())
                ctx.set_timer(timer, 1.0)

        @upon(Question)
        def answer(self, question, ctx):
            if self.decision is not None:
                ctx.reply(self.decision)

    if HAS_DISK:

        def restore(self, saved):
            self.remember(saved)

        @upon(Recovered)
        def resume(self, recovered, ctx):
            if self.decision is not None:
                ctx.decide(self.decision)
            elif self.prepared:
                self.ask(DecisionOverdue(), ctx)
            else:
                self.give_up(recovered, ctx)
