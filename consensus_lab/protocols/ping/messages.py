"""The messages, records and timers of ping. A theater's server books seats."""

from consensus_lab.kernel import message
from consensus_lab.presentation.labels import worded_in


@message
class Book:
    """Client to caller: book this seat for me."""

    seat: str


@message
class Request:
    """Caller to server: book this seat."""

    seat: str


@message
class Done:
    """Server to caller: the seat is yours."""

    seat: str


@message
class Refused:
    """Server to caller: there is no such seat, and nothing was booked."""

    seat: str


# -- on disk only ----------------------------------------------------------------------


@message
class Booked:
    """Record of the server: this seat is taken."""

    seat: str


# -- what the caller concludes ---------------------------------------------------------


@message
class Success:
    """The seat is booked."""

    seat: str


@message
class Failure:
    """The seat is not booked."""

    seat: str


@message
class Unknown:
    """No answer came in time: the seat may be booked, or not."""

    seat: str


# -- timers ----------------------------------------------------------------------------


@message
class AnswerOverdue:
    """Timer of the caller: the server has not answered."""

    seat: str


# -- for screens and checks, not for the rules -----------------------------------------

worded_in(".teaching.words.messages", __name__)  # how pictures show these messages
