"""Lesson 00_ping: write three rules for a call to another machine.

Each class below is a complete process from the library with one rule missing. The
README explains what that rule must do. Some of the imports are for your answers.
"""

from consensus_lab.kernel import Context
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.messages import (  # noqa: F401
    AnswerOverdue,
    Booked,
    Done,
    Failure,
    Refused,
    Request,
    Success,
    Unknown,
)
from consensus_lab.protocols.ping.server import Server


class SendingCaller(Caller):
    """Exercise 1: Ask the server for a seat. One line is enough."""

    def send_request(self, seat: str, ctx: Context) -> None:
        raise NotImplementedError("Which message goes to self.server?")


class WaitingCaller(Caller):
    """Exercise 2: The timer fires, and no answer has arrived. What do you know?"""

    def give_up(self, overdue: AnswerOverdue, ctx: Context) -> None:
        raise NotImplementedError(
            "Was the request lost, or the answer, or is the server slow?"
        )


class BookingServer(Server):
    """Exercise 3: A request arrives. It may be a repeated one.
    Book the seat, and answer.
    """

    def answer(self, request: Request, ctx: Context) -> None:
        raise NotImplementedError(
            "What must be on disk before you answer? What if the seat is taken already?"
        )
