"""Each kind of watch against each kind of change, with a connection and without."""

from __future__ import annotations

from functools import cache
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import played
from consensus_lab.zookeeper.simulation.board.reading import past
from consensus_lab.zookeeper.simulation.board.watches import NAMES, watches_board
from consensus_lab.zookeeper.simulation.messages import Event

WATCHES = {
    "data": "GetData('/a', watch=True)",
    "children": "GetChildren('/a', watch=True)",
    "exists": "Exists('/a/x', watch=True)",
    "persistent": "AddWatch('/a', AddWatchMode.PERSISTENT)",
    "recursive": "AddWatch('/a', AddWatchMode.PERSISTENT_RECURSIVE)",
}
CHANGES = {
    "twice": ("SetData('/a', data=b'1')", "SetData('/a', data=b'2')"),
    "child": ("SetData('/a/b', data=b'1')",),
    "create": ("Create('/a/x')",),
    "come and go": ("Create('/a/x')", "Delete('/a/x')"),
}


@cache
def run(watch: str, change: str, away: bool) -> Any:
    """The world after c1 has set its watch and c2 has written. If c1 is `away`, it connects again after the writes."""
    lines = (
        f"submit c1 {WATCHES[watch]}",
        "run for 0.1 s",
        *(("pause c1", "reset c1 -> zk", "run for 0.1 s") if away else ()),
        *(f"submit c2 {request}" for request in CHANGES[change]),
        "run for 0.2 s",
        *(("resume c1", "run for 1 s") if away else ()),
    )
    return played("zookeeper", "clients=2, nodes=/a+/a/b", lines).end


def events(watch: str, change: str, away: bool) -> list[str]:
    """The types of the events that c1 has received."""
    heard = (moment.word for moment in past(run(watch, change, away), "c1"))
    return [NAMES[word.type.name] for word in heard if isinstance(word, Event)]


def show(watch: str, change: str, away: bool) -> Shown:
    """Both tables at the end."""
    world, got = run(watch, change, away), events(watch, change, away)
    received = tr("c1 gets {events}.", events=Names(got)) if got else tr("c1 gets no event.")
    stays = world.processes["c1"].view.watches
    sentence = tr("{told} Its watch is still set." if stays else "{told} Its watch is used up.", told=received)
    return Shown(watches_board(world)._replace(badges={}), sentence)


def widget() -> Widget:
    """/a and /a/b exist at first, and /a/x does not."""
    watches = {
        "data": "getData /a",
        "children": "getChildren /a",
        "exists": "exists /a/x",
        "persistent": tr("persistent on /a"),
        "recursive": tr("recursive on /a"),
    }
    changes = {
        "twice": tr("writes /a twice"),
        "child": tr("writes /a/b"),
        "create": tr("creates /a/x"),
        "come and go": tr("creates and deletes /a/x"),
    }
    return Widget(
        tr("Five watches against four changes"),
        (
            Control("watch", tr("The watch of c1"), watches),
            Control("change", "c2", changes),
            Control("away", tr("Meanwhile c1 is"), {False: tr("connected"), True: tr("disconnected")}),
        ),
        show,
    )
