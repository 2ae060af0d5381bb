"""How pictures show the messages and timers of ping.

A `token` travels along a message's line, and `speech` is what its sender would say.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Tone, tone_of
from consensus_lab.protocols.ping import messages as m

shown(
    m.Book,
    token=lambda book: Chip(tr("seat {seat}?", seat=book.seat)),
    speech=lambda book: tr("I would like seat {seat}.", seat=book.seat),
)
shown(
    m.Request,
    token=lambda request: Chip(tr("book {seat}", seat=request.seat)),
    speech=lambda request: tr("Please book seat {seat}.", seat=request.seat),
)
shown(
    m.Done,
    token=lambda done: Chip(tr("{seat} booked", seat=done.seat), "green"),
    speech=lambda done: tr("Seat {seat} is yours.", seat=done.seat),
)
shown(
    m.Refused,
    token=lambda _: Chip(tr("no"), "red"),
    speech=lambda refused: tr("There is no seat {seat}.", seat=refused.seat),
)
shown(m.AnswerOverdue, on_clock=lambda *_: tr("the wait for an answer"))


def abandoned_request(seat: str) -> tuple[Chip, str]:
    """The token and the speech of a request whose caller no longer waits."""
    speech = tr("(before giving up) Please book seat {seat}.", seat=seat)
    return Chip(tr("book {seat}", seat=seat)), speech
