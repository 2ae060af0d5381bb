"""The caller sends one request to the server, and reports the result to its client."""

from dataclasses import dataclass

from consensus_lab.kernel import Address, Context, Process, upon
from consensus_lab.kernel.message import unchanging
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Book,
    Done,
    Failure,
    Refused,
    Request,
    Success,
    Unknown,
)

ANSWER_WITHIN = 1.0
"""Seconds. Any limit can be too short: an answer may arrive just after it."""


@dataclass
class Caller(Process):
    """`waiting_for` is the seat whose request has no answer yet."""

    server: Address  # a box office, which books seats
    waiting_for: str | None = None

    @upon(Book)
    def ask(self, book: Book, ctx: Context) -> None:
        """Send the request, and set a timer for the answer."""
        self.waiting_for = book.seat
        self.send_request(book.seat, ctx)
        ctx.set_timer(AnswerOverdue(book.seat), ANSWER_WITHIN)

    def send_request(self, seat: str, ctx: Context) -> None:
        """Ask the server for the seat."""
        ctx.send(self.server, Request(seat))

    @upon(Done)
    def succeed(self, done: Done, ctx: Context) -> None:
        """Report success, because the server has booked the seat."""
        self.conclude(Success(done.seat), ctx)

    @upon(Refused)
    def fail(self, refused: Refused, ctx: Context) -> None:
        """Report failure, because the server has rejected the request."""
        self.conclude(Failure(refused.seat), ctx)

    @upon(AnswerOverdue)
    def give_up(self, overdue: AnswerOverdue, ctx: Context) -> None:
        """Report that the result is unknown: the request or the reply may have been
        lost, or the server may be slow.
        """
        self.conclude(Unknown(overdue.seat), ctx)

    def conclude(self, outcome: Success | Failure | Unknown, ctx: Context) -> None:
        """Report the result, but only once."""
        # `unchanging` returns its argument. It raises a clear error if a student passes
        # the class Unknown instead of an object of it.
        if self.waiting_for == unchanging(outcome).seat:
            self.waiting_for = None
            ctx.cancel_timer(AnswerOverdue(outcome.seat))
            ctx.decide(outcome)
