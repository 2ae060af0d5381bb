"""Which servers a client tries after it has lost its own, and when it pauses."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.browser.in_memory import ring
from consensus_lab.site.widgets import Control, Shown, Widget

TRIES = 6


def show(lost: str, up: str) -> Shown:
    """The client was connected to `lost`. Now only the server `up` answers, or none."""
    hosts = ring()
    while hosts.next()[0].host != lost:
        pass
    hosts.connected()
    columns, cells, tried = {}, {}, list[str]()
    while len(tried) < TRIES and up not in tried:
        server, pauses = hosts.next()
        tried.append(server.host)
        columns[len(tried)] = Column(Chip(str(len(tried))), Chip(tr("pause first") if pauses else "", "amber"))
        works = server.host == up
        cells[server.host, len(tried)] = Chip("✓", "green", "solid") if works else Chip("✗", "red", "hollow")
    board = Board({}, Grid(tuple(server.host for server in hosts.servers), columns, cells))
    order = " → ".join(tried)
    if up in tried:
        return Shown(board, tr("The client tries {order}, and continues its session there.", order=order))
    return Shown(board, tr("The client tries {order}, and so on. It pauses once in each round.", order=order))


def widget() -> Widget:
    """Buttons for the server that was lost, and for the one that answers."""
    names = {name: name for name in "ABC"}
    lost = Control("lost", tr("The client has lost"), names)
    up = Control("up", tr("It can reach"), {"": tr("no server"), **names}, start="C")
    return Widget(tr("The ring of servers"), (lost, up), show)
