"""Lesson 20_commit: two-phase commit with presumed abort, in which a server in doubt asks all others.

One line divides a server's life: the record Prepared. Before it, the server may abort whenever it likes, because nobody
can commit without its yes. After it, the server may decide nothing by itself. The coordinator never writes that record,
so it may abort until it has forced Commit. An empty disk after a crash therefore means the same for all: abort.

Only one message is ever repeated: the question of a server in doubt. That is enough, because every other wait may end
in an abort. So there are no acknowledgements, and the servers fall silent once all have decided.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Process, Recovered, Start, message, upon
from consensus_lab.protocols.atomic_commit import Abort, Begin, Commit

WAIT_FOR_BEGIN = 5.0  # seconds
WAIT_FOR_ANSWER = 1.0


@message
class VoteRequest:
    """Coordinator to the others: are you willing? A server that is not answers Abort."""


@message
class Yes:
    """To the coordinator: I can commit, also after a crash."""


@message
class Question:
    """A server in doubt to all others: what is the decision?"""


@message
class Prepared:
    """The record of a yes."""


@message
class Overdue:
    """The timer: what I wait for has not come."""


@dataclass
class Server(Process):
    me: Address
    servers: tuple[Address, ...]
    willing: bool
    prepared: bool = False
    verdict: Commit | Abort | None = None
    votes: frozenset[Address] = frozenset()  # only the coordinator has any

    @property
    def others(self) -> frozenset[Address]:
        return frozenset(self.servers) - {self.me}

    @upon(Start)
    def start(self, start: Start, ctx: Context) -> None:
        ctx.set_timer(Overdue(), WAIT_FOR_BEGIN)

    @upon(Begin)
    def begin(self, begin: Begin, ctx: Context) -> None:
        if not self.willing:
            self.conclude(Abort(), ctx)
        elif self.verdict is None:
            ctx.broadcast(self.others, VoteRequest())
            ctx.set_timer(Overdue(), WAIT_FOR_ANSWER)

    @upon(VoteRequest)
    def vote(self, request: VoteRequest, ctx: Context) -> None:
        if not self.willing:
            self.conclude(Abort(), ctx)
        if self.verdict is not None:
            ctx.reply(self.verdict)
        elif not self.prepared:
            self.write(Prepared(), ctx)
            ctx.reply(Yes())
            ctx.set_timer(Overdue(), WAIT_FOR_ANSWER)

    @upon(Yes)
    def count(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if self.votes == self.others:
            self.conclude(Commit(), ctx)

    @upon(Commit)
    @upon(Abort)
    def conclude(self, verdict: Commit | Abort, ctx: Context) -> None:
        """The first decision stands."""
        if self.verdict is None:
            self.write(verdict, ctx)
            ctx.decide(verdict)
            ctx.cancel_timer(Overdue())
            if self.me == self.servers[0]:
                ctx.broadcast(self.others, verdict)

    @upon(Question)
    def answer(self, question: Question, ctx: Context) -> None:
        if self.verdict is not None:
            ctx.reply(self.verdict)

    @upon(Overdue)
    def lose_patience(self, timer: Overdue, ctx: Context) -> None:
        if self.prepared:
            ctx.broadcast(self.others, Question())
            ctx.set_timer(Overdue(), WAIT_FOR_ANSWER)
        else:
            self.conclude(Abort(), ctx)

    @upon(Recovered)
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        if self.verdict is None:
            self.lose_patience(Overdue(), ctx)
        else:
            ctx.decide(self.verdict)  # the crash may have come between the record and the announcement

    def write(self, record: Prepared | Commit | Abort, ctx: Context) -> None:
        ctx.force(record)
        self.restore(record)

    def restore(self, record: Prepared | Commit | Abort) -> None:
        if isinstance(record, Prepared):
            self.prepared = True
        else:
            self.verdict = record
