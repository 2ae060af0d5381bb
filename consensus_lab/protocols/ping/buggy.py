"""The processes of the chapter "Finding a bug".

`BoxOffice` is a server with a bug. `PatientCaller` and `HastyCaller` both retry after a
timeout, and the second of them has a bug, too. The chapter shows how to find the bugs,
so no comment here gives them away.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.ping.caller import ANSWER_WITHIN, Caller
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Booked,
    Done,
    Refused,
    Request,
)
from consensus_lab.protocols.ping.server import Server


class BoxOffice(Server):
    """Should book each seat once, however often it is asked."""

    def answer(self, request: Request, ctx: Context) -> None:
        if request.seat not in self.seats:
            ctx.reply(Refused(request.seat))
            return
        if request.seat not in self.booked:
            ctx.force(Booked(request.seat))
            self.booked |= {request.seat}
        ctx.reply(Done(request.seat))

    def restore(self, record: Booked) -> None:
        self.booked.union({record.seat})

    # -- for screens and checks, not for the rules -------------------------------------

    role = "server"


class PatientCaller(Caller):
    """Asks again until it has an answer."""

    def give_up(self, overdue: AnswerOverdue, ctx: Context) -> None:
        self.send_request(overdue.seat, ctx)
        ctx.set_timer(overdue, ANSWER_WITHIN)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "caller"


class HastyCaller(Caller):
    """Should ask again until it has an answer."""

    def give_up(self, overdue: AnswerOverdue, ctx: Context) -> None:
        self.send_request(overdue.seat, ctx)

    # -- for screens and checks, not for the rules -------------------------------------

    role = "caller"
