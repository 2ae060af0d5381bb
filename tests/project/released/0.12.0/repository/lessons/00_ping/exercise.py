"""Lesson 00_ping: write three rules for a call to another machine.

Each class below is a complete process from the library with one rule missing. The
README explains what that rule must do. Some of the imports are for your answers.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Booked,
    Done,
    Refused,
    Request,
    Unknown,
)
from consensus_lab.protocols.ping.server import Server


class SendingCaller(Caller):
    """Send a single message. Whether it arrives is out of your hands."""

    def send_request(self, seat: str, ctx: Context) -> None:
        ctx.send(self.server, Request(seat))


class WaitingCaller(Caller):
    """Tell the client that you don't know the outcome.

    If the request was lost, the seat is still free, but if the reply was lost, the seat
    is booked. In both cases you have observed exactly the same thing, namely nothing.
    Neither "booked" nor "not booked" would be true in both cases, so you can't report
    either.
    """

    def give_up(self, overdue: AnswerOverdue, ctx: Context) -> None:
        self.conclude(Unknown(overdue.seat), ctx)


class BookingServer(Server):
    """Write the booking to disk once, but reply every time.

    Because `ctx.force` holds back the reply until the record is on disk, a crash cannot
    lose a booking that the server has confirmed. A repeated request must not book the
    seat a second time, but it still needs a reply, since the first reply may have been
    lost.
    """

    def answer(self, request: Request, ctx: Context) -> None:
        if request.seat not in self.seats:
            ctx.reply(Refused(request.seat))
            return
        if request.seat not in self.booked:
            ctx.force(Booked(request.seat))
            self.booked |= {request.seat}
        ctx.reply(Done(request.seat))
