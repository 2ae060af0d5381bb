"""The server books seats.

It may receive the same request twice, because a network may duplicate a message.
"""

from dataclasses import dataclass

from consensus_lab.kernel import Context, Process, upon
from consensus_lab.protocols.ping.messages import Booked, Done, Refused, Request


@dataclass
class Server(Process):
    """`seats` are all seats of the theater, `booked` the booked ones."""

    seats: frozenset[str]
    booked: frozenset[str] = frozenset()

    @upon(Request)
    def answer(self, request: Request, ctx: Context) -> None:
        """Book the seat only once, but answer every request. Reject a seat that does
        not exist.
        """
        if request.seat not in self.seats:
            ctx.reply(Refused(request.seat))
            return
        if request.seat not in self.booked:
            record = Booked(request.seat)
            ctx.force(record)  # the booking must survive a crash after the reply
            self.restore(record)
        ctx.reply(Done(request.seat))

    def restore(self, record: Booked) -> None:
        """Mark a seat as booked."""
        self.booked |= {record.seat}
