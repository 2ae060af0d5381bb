"""The board of ping: what the caller believes of a seat, above what is true at the server."""

from __future__ import annotations

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Chip, Column, Event, Grid, remembered
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.ping.invariants import SERVER
from consensus_lab.protocols.ping.messages import AnswerOverdue, Book, Booked, Done, Failure, Refused, Request, Success


def board(view: View) -> Board:
    """A column for each seat that was asked for."""
    caller, server = remembered(view).values()
    cells = {("caller", result.seat): _belief(result) for _, result in view.decisions}
    if caller.waiting_for:
        cells["caller", caller.waiting_for] = Chip(tr("waits"), "amber", "dashed")
    seats = {request.seat for _, request in view.cast.requests} | {seat for _, seat in cells} | server.booked
    for seat in seats:
        if seat in server.booked:
            is_safe = Booked(seat) in view.journal(SERVER)
            cells[SERVER, seat] = (
                Chip(tr("booked"), "green", "solid") if is_safe else Chip(tr("in memory"), "green", "hollow")
            )
        else:
            cells[SERVER, seat] = Chip(tr("free") if seat in server.seats else tr("no such seat"), "grey")
    columns = {seat: Column(Chip(tr("seat {seat}", seat=seat))) for seat in seats}
    badges = {"caller": Chip(tr("believes"), "grey"), SERVER: Chip(tr("knows"), "grey")}
    return Board(badges, Grid(("caller", SERVER), columns, cells))


def _belief(result: object) -> Chip:
    if isinstance(result, Success):
        return Chip(tr("booked"), "green", "solid")
    if isinstance(result, Failure):
        return Chip(tr("not booked"), "red", "solid")
    return Chip(tr("unknown"), "amber", "solid")


def say(event: Event) -> str | None:
    """One sentence for a round."""
    before, after = (remembered(view)[SERVER] for view in (event.before, event.after))
    has_concluded = bool(event.decisions)
    match event.message:
        case Book(seat):
            return tr("A client asks the caller for seat {seat}.", seat=seat)
        case Request(seat) if seat in before.booked:
            return tr("The request for {seat} reaches the server, which has booked that seat already.", seat=seat)
        case Request(seat) if seat in after.booked and Booked(seat) not in event.after.journal(SERVER):
            return tr("The server has {seat} only in memory. A seat is booked once it is on disk.", seat=seat)
        case Request(seat) if seat in after.booked:
            return tr("The request reaches the server, which books {seat}.", seat=seat)
        case Request():
            return tr("The request reaches the server, which books nothing.")
        case Done(seat) if has_concluded:
            return tr("The server answers that {seat} is booked, and the caller tells its client.", seat=seat)
        case Refused() if has_concluded:
            return tr("The server's refusal arrives, and the caller tells its client.")
        case Done() | Refused():
            return tr("The server's answer arrives, but the caller has nothing more to tell its client.")
        case AnswerOverdue() if has_concluded:
            return tr("The caller's time is up, and it stops waiting.")
    return None
