"""One client from inside: its calls in the outgoing and the pending queue, its two threads, and its events."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Chip, Column, Grid
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.simulation.board.reading import busiest, connection_chip, operation, past
from consensus_lab.zookeeper.simulation.cast import SERVER
from consensus_lab.zookeeper.simulation.client_view import ClientView
from consensus_lab.zookeeper.simulation.messages import Connect, Event, Refused, Reply
from consensus_lab.zookeeper.simulation.object_state import Moment
from consensus_lab.zookeeper.wire.opcodes import OpCode

LATEST = 2
"""The finished calls and the events that are shown."""
LONGEST_QUEUE = 24
LONGEST_PATH = 8
"""A chip names a call without its path, if that is longer."""


def client_board(view: View) -> Board:
    """The event thread takes each event at once, so none waits between two steps. The last row is no queue."""
    name = busiest(view)
    client: Any = view.processes.get(name)
    state: ClientView = client.view if client else ClientView()
    moments = past(view, name)
    queues = {
        tr("outgoing"): [Chip(_call(call), "amber", "dashed") for call in state.outgoing[:LONGEST_QUEUE]],
        tr("send thread"): [_send_thread(state)] if client else [],
        tr("pending"): [Chip(_call(call), "amber", "hollow") for call in state.pending[:LONGEST_QUEUE]],
        tr("finished calls"): [chip for moment in moments for chip in _finished(moment)][-LATEST:],
        tr("delivered events"): [chip for moment in moments for chip in _events(moment)][-LATEST:],
    }
    cells = {(row, at): chip._replace(fleeting=True) for row, chips in queues.items() for at, chip in enumerate(chips)}
    columns = {at: Column() for at in range(max(1, *map(len, queues.values())))}
    watches = tr(", ").join(dict.fromkeys(watch.rpartition(" ")[0] for watch in state.watches[:LATEST]))
    note = tr("Inside {node}. It has watchers for {paths}.", node=name, paths=watches)
    legend = (Chip(tr("not sent"), "amber", "dashed"), Chip(tr("sent"), "amber", "hollow"))
    return Board(
        {name: connection_chip(state.state), SERVER: Chip()},
        Grid(tuple(queues), columns, cells),
        Chip(note if watches else tr("Inside {node}.", node=name), "grey"),
        (*legend, Chip(tr("answered"), "green", "solid"), Chip(tr("✗ failed"), "red", "solid")),
    )


def _call(packet: str) -> str:
    """`packet` is such as ``get_data /config watched``."""
    type, _, rest = packet.partition(" ")
    path = rest.removesuffix(" watched")
    return f"{operation(OpCode[type])} {path if len(path) <= LONGEST_PATH else ''}".rstrip()


def _send_thread(state: ClientView) -> Chip:
    if state.state is KeeperState.CONNECTING:
        return Chip(tr("connects"))
    if state.state is not KeeperState.CONNECTED:
        return Chip(tr("has ended"), "grey")
    return Chip(tr("listens")) if state.pending else Chip(tr("idle"), "grey")


def _finished(moment: Moment) -> Iterator[Chip]:
    """An answer finishes the oldest pending call. The end of a connection makes all of them fail."""
    pending = moment.before.pending
    if pending and isinstance(moment.word, Reply | Refused):
        is_missing = pending[0].startswith("exists") and getattr(moment.word, "error", "") == "NONODE"
        failed = isinstance(moment.word, Refused) and not is_missing
        yield Chip(f"✗ {_call(pending[0])}", "red", "solid") if failed else Chip(_call(pending[0]), "green", "solid")
    elif moment.after.state is not moment.before.state or any(isinstance(w, Connect) for w in moment.outcome.sent):
        yield from (Chip(f"✗ {_call(call)}", "red", "solid") for call in pending)


def _events(moment: Moment) -> Iterator[Chip]:
    """A change of the connection goes to the default watcher, and a change of a node to the watchers of its path."""
    if moment.after.state is not moment.before.state:
        is_lost = moment.after.state is KeeperState.CONNECTING
        yield Chip(tr("disconnected") if is_lost else connection_chip(moment.after.state).text, "violet", "solid")
    elif isinstance(moment.word, Event) and moment.before.state is KeeperState.CONNECTED:
        changes = {"CREATED": tr("node created"), "DELETED": tr("node deleted"), "CHANGED": tr("data changed")}
        yield Chip(changes.get(moment.word.type.name, tr("children changed")), "violet", "solid")
