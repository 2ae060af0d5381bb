"""The boards of an ensemble: each server's own copy of the znodes, or its log.

This module describes what passes between clients and servers. For the messages among servers, it uses ZAB's board.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from consensus_lab.kernel import CLIENT, Address, Disconnected, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import RESULT, USUAL, Arrival, Event, Fact, Wording, fact, told
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, remembered
from consensus_lab.protocols.zab.messages import REVALIDATE, Tick
from consensus_lab.protocols.zab.teaching import board as zab
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.teaching.observed.reading import client_names, connection_chip, quoted
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.ensemble import connection_number
from consensus_lab.zookeeper.teaching.simulation.whole_servers import WholeServer
from consensus_lab.zookeeper.teaching.words.client_captions import failed_call_clauses
from consensus_lab.zookeeper.wire.paths import PROC

phase = zab.phase

LABELS_BEYOND_ZAB = {"Requests": "REQUEST", "REVALIDATE": "REVALIDATE"}
"""The messages among servers that ZAB's board does not describe, by the name of their class, with their labels."""
ZXID_COLUMN = ""
"""The key of the column with each server's last zxid. It sorts before every path."""


def _without_clients(world: Any) -> Any:
    """A copy of a simulated world that has only its servers, as the board of ZAB expects."""
    servers = {name: process for name, process in world.cast.processes.items() if process.role != "client"}
    machines = {name: world.machines[name] for name in servers}
    return replace(world, cast=replace(world.cast, processes=servers), machines=machines)


# -- the boards --------------------------------------------------------------------------------------------------------


def logs(view: View) -> Board:
    """Draw the logs of the servers as ZAB's board does, and add each client with a badge that names its server."""
    board = zab.board(_without_clients(view))
    client_badges = {name: _client_badge(view, name) for name in client_names(view)}
    # `on_arrows` gets the labels of the messages that ZAB's board does not know.
    return board._replace(badges={**client_badges, **board.badges}, on_arrows=LABELS_BEYOND_ZAB)


def _client_badge(view: View, name: Address) -> Chip:
    """The server to which a client is connected, or else the state of its connection."""
    client = view.processes.get(name)
    if not isinstance(client, ZooKeeperClient):  # it is down
        return Chip()
    if client.state is not KeeperState.CONNECTED:
        return connection_chip(client.state)
    return Chip(tr("at {node}", node=client.server), "green")


def znodes(view: View) -> Board:
    """Draw a row for each server and a column for each znode. The row of a server that is down stays empty."""
    servers = remembered(_without_clients(view))  # all servers by name, including those that are down
    cells: dict[tuple[str, str], Chip] = {}
    for name, server in servers.items():
        if name in view.processes:
            for column, chip in _row_of(server).items():
                cells[name, column] = chip

    columns = {ZXID_COLUMN: Column(Chip("zxid"), topic="zxid")}
    for path in sorted({column for _, column in cells} - {ZXID_COLUMN}):
        columns[path] = Column(Chip(path))
    grid = Grid(tuple(servers), columns, dict(sorted(cells.items())), title=tr("each server's copy"))
    legend = (Chip(tr("persistent"), "ink", "hollow"), Chip(tr("ephemeral"), "teal", "hollow"))
    board = logs(view)
    return board._replace(body=grid, legend=legend, details=board.details | {"accepted", "phases"})


def _row_of(server: WholeServer) -> dict[str, Chip]:
    """The last zxid of a server and the data of its znodes, by column. ZooKeeper's own nodes are left out."""
    chips = {ZXID_COLUMN: Chip(brief(server.history.last_processed))}
    nodes, _sessions = server.replica
    for path, data, stat in nodes:
        is_built_in = path in ("", "/", PROC) or path.startswith(f"{PROC}/")
        if not is_built_in:
            chips[path] = Chip(quoted(data or b""), "teal" if stat.ephemeral_owner else "ink", "hollow")
    return chips


BOARDS = {"znodes": znodes, "logs": logs}

# -- the sentences -----------------------------------------------------------------------------------------------------


def say(event: Event) -> str | None:
    """The sentences for one round of steps: first about the clients and their requests, then about ZAB's messages.

    The result None asks the general narrator to describe the round instead.
    """
    before = _without_clients(event.before)
    after = _without_clients(event.after)
    server_names = after.machines.keys()

    facts: list[Fact] = []
    for step in event.steps:
        facts += _server_facts(step) if step.to in server_names else _client_facts(step)

    # ZAB's board gets only the messages that it knows, as if there were no clients.
    zab_deliveries = []
    for delivery in event.deliveries:
        is_among_servers = delivery.sender in server_names and delivery.to in server_names
        if is_among_servers and type(delivery.message).__name__ not in LABELS_BEYOND_ZAB:
            zab_deliveries.append(delivery)
    zab_sentences = zab.say(event._replace(deliveries=tuple(zab_deliveries), before=before, after=after, steps=()))
    if zab_sentences:
        # Wrap ZAB's finished text as one more fact. It is translated already, so we avoid the helper `fact`, whose
        # templates are collected for translation.
        facts.append(Fact("{text}", parts=("", "", ""), values=(("text", zab_sentences),), weight=USUAL))

    text = told(facts)  # joins the facts into sentences
    if text:
        return text
    return None if zab_deliveries else tr("Time passes.")  # with None, the narrator describes ZAB's messages itself


def _server_facts(step: Arrival) -> Iterator[Fact]:
    """Describe what a server has done for clients when one message arrived. Yield nothing if it concerns only ZAB.

    `step.old` and `step.new` are the server before and after the message. In the templates, {who} is this server, and
    {senders} is the sender of the message.
    """
    match step.message:
        case Requests():
            yield step.fact("{senders} {senders:passes a request|each pass a request} on to {who}.")
        case REVALIDATE(_, _, None):  # a follower asks with None, and the leader answers with True or False
            yield step.fact("{senders} {senders:asks|ask} {who} whether a client's session is still open.")
        case REVALIDATE(_, _, is_open):
            answer = tr("session open") if is_open else tr("session closed")
            yield step.fact("{senders} answers {who}: {answer}.", answer=answer)
        case Tick() if _sessions_expired_by(step.new) > _sessions_expired_by(step.old):
            yield step.fact("{who} has not heard from a session for too long, and expires it.", RESULT)
        # Every message from a client is a `Described`, and none of ZAB's messages is.
        case m.Described() if step.new.clients.server is None:  # this peer neither leads nor follows
            yield step.fact("{who} cannot serve {senders} without an established leader.")
        case m.Described():
            yield step.fact("{senders} {senders:sends|send} {message} to {who}.", message=type(step.message).__name__)
        case Disconnected(peer) if _has_connection(step.old, peer):
            yield step.fact("{who} {who:loses|lose} the connection to {senders}, which doesn't end a session.")


def _sessions_expired_by(server: WholeServer) -> int:
    """The number of sessions that a server has expired since it took on its present role."""
    real_server = server.clients.server  # the part that serves clients; None while it neither leads nor follows
    return 0 if real_server is None else real_server.expired_sessions


def _has_connection(server: WholeServer, node: Address) -> bool:
    """Whether this node is a client that has a connection to the server."""
    return node.startswith("c") and connection_number(node) in server.clients.connections


def _client_facts(step: Arrival) -> Iterator[Fact]:
    """Describe one step of a client: what it has received, which of its calls fail, and its search for a server.

    `step.old` and `step.new` are the client before and after the step. In the templates, {who} is this client.
    """
    old: ZooKeeperClient = step.old
    new: ZooKeeperClient = step.new
    # The process drops some messages before the real client sees them, such as those from a server that it has left.
    has_handled_message = new.messages_handled != old.messages_handled
    yield from _received_facts(step, has_handled_message)

    if has_handled_message:
        latest_entry = new.history(most=1)[0]
        events = [(step.to, event) for event in latest_entry.outcome.events]
        for clause in failed_call_clauses(events):
            yield fact("{happened}.", happened=clause)

    if old.state is KeeperState.CONNECTED and new.state is KeeperState.CONNECTING:
        yield step.fact(
            "{who} {who:gives|give} up on {server}, and {who:tries|try} the next server.", server=old.server
        )
    if step.sends(m.Connect):  # a client sends its greeting only after a server has answered its ping
        yield step.fact("{who} {who:finds|find} a server that serves clients.")


def _received_facts(step: Arrival, has_handled_message: bool) -> Iterator[Fact]:
    """Describe the command or the answer that a client has received in this step.

    `has_handled_message` is false if the client's process has dropped the message without looking at it.
    """
    old: ZooKeeperClient = step.old
    new: ZooKeeperClient = step.new
    message = step.message
    was_connected = old.state is KeeperState.CONNECTED
    is_connected = new.state is KeeperState.CONNECTED
    if new.has_started and not old.has_started:
        yield step.fact("{who} {who:is a new client|are new clients}.")
    elif step.sender == CLIENT and is_connected:  # it is a command, which the client passes on to its server
        # `arrival(sender, receiver)` is the message's own sentence about itself.
        yield step.fact("{happened}.", happened=message.arrival(step.to, new.server))
    elif isinstance(message, m.Connected) and is_connected and not was_connected:
        yield step.fact("{who} {who:is|are} connected to {senders}.")
    elif has_handled_message and isinstance(message, m.Reply | m.Refused | m.Event | m.Connected):
        # A client that is not connected ignores what comes on an old connection.
        is_ignored = not was_connected and new.state is old.state
        if not is_ignored:
            yield step.fact("{happened}.", happened=message.arrival(step.sender, step.to))


WORDING = Wording(of_record=zab.WORDING.of_record)
