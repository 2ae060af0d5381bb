"""Wrong variants of ping, which fail when a message is lost, late or repeated.

Each class overrides one rule, and its docstring says what is wrong. `@wrong` names a
story (a scripted run) in which the class fails, and the invariant that it violates. The
model checker finds the bug too, with a shortest counterexample of `steps` steps.
"""

from consensus_lab.check.wrong_variants import TIMEOUT, RefutingSearch, wrong
from consensus_lab.kernel import Context
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Booked,
    Done,
    Failure,
    Refused,
    Request,
)
from consensus_lab.protocols.ping.server import Server


@wrong(story="ping/answer-lost", search=TIMEOUT, steps=4, refutes="FAILURE")
class FailsOnSilence(Caller):
    """silence is taken for a failure"""

    def give_up(self, overdue: AnswerOverdue, ctx: Context) -> None:
        self.conclude(Failure(overdue.seat), ctx)


@wrong(
    story="ping/message-twice",
    search=RefutingSearch({"duplicates": 1}),
    steps=7,
    refutes="ONCE",
)
class BooksTwice(Server):
    """a request that arrives twice books the seat twice"""

    def answer(self, request: Request, ctx: Context) -> None:
        self.booked -= {request.seat}  # so the correct rule takes the request as new
        super().answer(request, ctx)


@wrong(
    story="the server crashes before it has written",
    search=RefutingSearch(),  # the model checker finds the bug in its default bound
    steps=3,  # the length of the shortest counterexample
    refutes="SUCCESS",  # the invariant that fails in the story
)
class AnswersBeforeTheDisk(Server):
    """the answer does not wait for the disk"""

    def answer(self, request: Request, ctx: Context) -> None:
        if request.seat not in self.seats:
            ctx.reply(Refused(request.seat))
            return
        ctx.reply(Done(request.seat))
        if request.seat not in self.booked:
            ctx.force(Booked(request.seat))
            self.booked |= {request.seat}
