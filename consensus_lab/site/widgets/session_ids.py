"""The id that a real server gives to a session, in its three parts."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Field
from consensus_lab.site.browser.in_memory import NOW, InMemory
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings


def session_id(myid: int, later: int, number: int) -> int:
    """The id of the `number`-th session of a server that has started `later` ms after `NOW`."""
    server = Server(Database(), Settings(server_id=myid), Now(NOW.wall + later, NOW.elapsed + later))
    systems = [InMemory(server) for _ in range(number)]
    for system in systems:
        system.greet()
    return systems[-1].cnxn.session.id


def show(myid: int, later: int, number: int) -> Shown:
    """The eight bytes that the client has received."""
    found = session_id(myid, later, number)
    data = found.to_bytes(8, "big")
    fields = (
        Field("myid", data[:1], str(data[0]), "pink"),
        Field(tr("clock at the start"), data[1:6], f"{int.from_bytes(data[1:6], 'big')} ms", "violet"),
        Field(tr("sessions before it"), data[6:], str(int.from_bytes(data[6:], "big")), "teal"),
    )
    sentence = tr("Session {number} of server {myid} gets the id {id}.", number=number, myid=myid, id=f"{found:#x}")
    return Shown(Board({}, Bytes("sessionId", fields)), sentence)


def widget() -> Widget:
    """One control for each part."""
    starts = {0: tr("as in the example"), 1: tr("1 ms later"), 60_000: tr("a minute later")}
    controls = (
        Control("myid", "myid", {myid: str(myid) for myid in (1, 2, 3)}, start=2),
        Control("later", tr("The server starts"), starts),
        Control("number", tr("Its session number"), {number: str(number) for number in (1, 2, 3)}, slider=True),
    )
    return Widget(tr("The three parts of a session id"), controls, show)
