"""The board of ping.

The board shows what the caller believes about each seat, and below that what is true at
the server.
"""

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Standing,
    Thought,
    not_on_disk,
    remembered,
    unwritten,
)
from consensus_lab.protocols.ping.invariants import SERVER
from consensus_lab.protocols.ping.messages import (
    AnswerOverdue,
    Booked,
    Done,
    Request,
    Unknown,
)
from consensus_lab.protocols.ping.server import Server
from consensus_lab.protocols.ping.teaching.words import captions
from consensus_lab.protocols.ping.teaching.words.captions import belief_chip
from consensus_lab.protocols.ping.teaching.words.messages import abandoned_request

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
    standings = {SERVER: Standing(facts=_forgotten_bookings(view, server))}
    if standings[SERVER].facts:
        badges[SERVER] = Chip()  # leaves room for an event, such as the restart
    doubt = _doubt_of_caller(view)
    reworded = {}
    if doubt and not caller.waiting_for:
        standings["caller"] = Standing(facts=(Chip(tr("gave up"), "amber"),))
        if len(seats_of_caller) == 1:  # so every request in flight is for that seat
            reworded["caller", "Request"] = abandoned_request(min(seats_of_caller))
    return Board(badges, grid, standings=standings, thought=doubt, reworded=reworded)


def _forgotten_bookings(view: View, server: Server) -> tuple[Chip, ...]:
    """Name the bookings that a running server has on disk, but not in memory."""
    if SERVER not in view.processes:
        return ()
    return tuple(
        Chip(tr("bug: thinks {seat} is free", seat=seat), "red", "dashed", topic="bug")
        for seat in sorted(server.seats)
        if seat not in server.booked and Booked(seat) in view.journal(SERVER)
    )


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
    chip = Chip(tr("booked"), "green", "solid", label=tr("on disk"))
    if bookings_on_disk and Booked(seat) in unwritten(view, SERVER):
        return not_on_disk(chip._replace(text=tr("booked again")))
    if bookings_on_disk:
        return chip
    if seat in server.booked:
        return not_on_disk(chip, is_writing=bool(unwritten(view, SERVER)))
    if seat in server.seats:
        return Chip(tr("free"), "grey")
    return Chip(tr("no such seat"), "grey")


def reaction(step: Arrival) -> str | None:
    """Explain why a request or a reply changes nothing."""
    if step.old != step.new:
        return None
    match step.message:
        case Request(seat) if step.effects == tuple(step.sends(Done)):
            if step.effects and Booked(seat) in step.before.journal(SERVER):
                return tr("I have already booked {seat}, so I only reply.", seat=seat)
        case Done(seat) if not step.effects:
            if dict(step.before.decisions).get(step.to) == Unknown(seat):
                return tr("This reply is too late: I have already given up.")
    return None


WORDING = captions.WORDING
