"""The board of ping.

The board shows what the caller believes about each seat, and below that what is true at
the server.
"""

from __future__ import annotations

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Thought,
    not_on_disk,
    remembered,
)
from consensus_lab.protocols.ping.invariants import SERVER
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Booked,
    Unknown,
)
from consensus_lab.protocols.ping.server import Server
from consensus_lab.protocols.ping.teaching.words import captions
from consensus_lab.protocols.ping.teaching.words.captions import belief_chip

TIMER = "~"
"""The key of the column with the caller's timer. It sorts behind the seats."""


def board(view: View) -> Board:
    """Draw a row for each of the two nodes, and a column for each requested seat.

    Each cell is a `Chip`: a short text, with a color and a style of box.
    """
    # `remembered` has all nodes. One that is down is rebuilt from its disk.
    caller, server = remembered(view).values()

    cells: dict[tuple[str, str], Chip] = {}  # by node and seat
    for _, result in view.decisions:
        cells["caller", result.seat] = belief_chip(result)._replace(label=tr("reports"))
    if caller.waiting_for:
        cells["caller", caller.waiting_for] = Chip(tr("waits"), "amber", "dashed")

    seats_of_requests = {request.seat for _, request in view.cast.requests}
    seats_of_caller = {seat for _, seat in cells}
    columns = {}
    for seat in seats_of_requests | seats_of_caller | server.booked:
        cells[SERVER, seat] = _seat_chip(view, server, seat)
        columns[seat] = Column(Chip(tr("seat {seat}", seat=seat)))

    badges = {"caller": Chip(tr("your app")), SERVER: Chip(tr("box office"))}
    columns[TIMER] = Column(Chip(tr("timer"), "grey"), topic="timer")
    countdown = (TIMER, AnswerOverdue(caller.waiting_for))
    grid = Grid(("caller", SERVER), columns, cells, countdown=countdown)
    return Board(badges, grid, thought=_doubt_of_caller(view))


def _doubt_of_caller(view: View) -> Thought | None:
    """Say what the caller means if its latest result is "unknown"."""
    if not view.decisions:
        return None
    result = view.decisions[-1].value
    if not isinstance(result, Unknown):
        return None
    text = tr("No answer. I cannot tell whether {seat} is booked.", seat=result.seat)
    return Thought("caller", text)


def _seat_chip(view: View, server: Server, seat: str) -> Chip:
    """Show the true state of a seat at the server."""
    bookings_on_disk = view.journal(SERVER).count(Booked(seat))
    if bookings_on_disk > 1:
        text = tr("booked {count} times", count=bookings_on_disk)
        return Chip(text, "red", "solid", label=tr("on disk"))
    if seat in server.booked:
        chip = Chip(tr("booked"), "green", "solid", label=tr("on disk"))
        return chip if bookings_on_disk else not_on_disk(chip)
    if bookings_on_disk:  # A correct server knows all that its disk holds.
        return Chip(tr("free"), "amber", label=tr("takes it for"))
    if seat in server.seats:
        return Chip(tr("free"), "grey")
    return Chip(tr("no such seat"), "grey")


WORDING = captions.WORDING
