"""The board of watches: the table of one client and that of the server, with the latest writes and notifications."""

from __future__ import annotations

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Item, Path, Standing, Tree
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.board.stakes import missed_nodes
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, connection_chip, quoted
from consensus_lab.zookeeper.teaching.observed.received_calls import calls_in
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import WatchFired
from consensus_lab.zookeeper.teaching.simulation.live_client import split_watch
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView
from consensus_lab.zookeeper.teaching.words.messages import NAMES

LATEST_WRITES = 5
LATEST_EVENTS = 3
LONGEST_TABLE = 12

Lines = list[tuple[str, Item]]
"""The lines below one heading. Each has a key, by which it is sorted and recognized in the next round."""


def watches_board(view: View) -> Board:
    """Draw four lists: one client's watches, the server's watches, the latest writes, and that client's notifications.

    A watch that has fired is missing from the next picture, which makes the renderers strike it out.
    """
    world = ZooKeeperWorld(view)
    client = _latest_watcher(world)
    lines_by_heading = [
        (tr("watches that {node} keeps", node=client.name), _client_table(client)),
        (tr("watches that zk keeps"), _server_table(world.server)),
    ]
    writes = _writes(world)[-LATEST_WRITES:]
    notifications = _notifications(client)[-LATEST_EVENTS:]
    if writes or notifications:
        lines_by_heading.append((tr("latest writes"), writes))
        lines_by_heading.append((tr("events received by {node}", node=client.name), notifications))
    # The lists are drawn as a tree, with the headings at its top level.
    items: dict[Path, Item] = {}
    for number, (heading, lines) in enumerate(lines_by_heading):
        heading_key = str(number)
        items[(heading_key,)] = Item(Chip(heading), "" if lines else tr("(now none)"))
        for line_key, item in lines:
            items[heading_key, line_key] = item
    standings = {client.name: Standing(facts=tuple(missed_nodes(client)))}
    return Board(_badges(world, client), Tree(items), standings=standings)


def _latest_watcher(world: ZooKeeperWorld) -> Client:
    """The client that has most recently asked the server for a watch, or else the first client."""
    for entry in reversed(world.server_history()):
        if m.watch_kind(entry.received.message):
            return Client(world, entry.received.client)
    return world.clients[0]


def _badges(world: ZooKeeperWorld, watcher: Client) -> dict[Address, Chip]:
    """The status label of each process. Only `watcher`, whose watches are shown, gets a label with text.

    A process is drawn only if it has an entry here. The server gets one only while it is paused or down.
    """
    badges = {client.name: Chip() for client in world.clients}
    if watcher.is_up:
        wrongly_feels_connected = watcher.state is KeeperState.CONNECTED and not world.server.is_connected(watcher.name)
        if wrongly_feels_connected:
            badges[watcher.name] = Chip(tr("not connected"), "amber")
        else:
            badges[watcher.name] = connection_chip(watcher.state)
    if not world.is_running(SERVER):
        badges[SERVER] = Chip()
    return badges


def _watch_chip(path: str) -> Chip:
    """An entry of a table. A bare path would look like the znode itself."""
    return Chip(tr("watch on {path}", path=path), "teal", "hollow")


def _client_table(client: Client) -> Lines:
    """The path and the kind of each watch that the client remembers."""
    words_by_kind = {
        "data": tr("data watch"),
        "exist": tr("for its creation"),
        "child": tr("for its children"),
        "persistent": tr("persistent watch"),
        "persistent_recursive": tr("and all below it"),
    }
    lines = []  # each has a key for sorting, and the item to draw
    for watch in client.view.watches[:LONGEST_TABLE]:
        path, kind = split_watch(watch)
        lines.append((watch, Item(_watch_chip(path), words_by_kind[kind])))
    return lines


def _server_table(server: ServerView) -> Lines:
    """The path of each watch that the server remembers, and the client that it will notify."""
    lines = []
    for path, client in server.data_watches[:LONGEST_TABLE]:
        item = Item(_watch_chip(path), tr("on a change, tell {node}", node=client))
        lines.append((f"{path} data {client}", item))
    for path, client in server.child_watches[:LONGEST_TABLE]:
        item = Item(_watch_chip(path), tr("children: tell {node}", node=client))
        # The key is never shown. It has the word "names", so that a path's child watches sort after its data watches.
        lines.append((f"{path} names {client}", item))
    return lines


def _writes(world: ZooKeeperWorld) -> Lines:
    """The recent writes that have succeeded, oldest first. One that has fired no watch is gray."""
    entries = world.server_history()
    successful_calls = [call for call in calls_in(entries) if call.answer is not None and not call.error]
    lines = []
    for number, call in enumerate(successful_calls):
        write = call.request
        if not isinstance(write, m.Create | m.Delete | m.SetData):
            continue
        label = f"{type(write).__name__} {write.path}"
        if isinstance(write, m.SetData):
            label += f" {quoted(write.data)}"
        # The server fires watches when it applies a write, which is also when it answers.
        events = entries[call.answered_at].outcome.events
        if any(isinstance(event, WatchFired) for event in events):
            # A `fleeting` chip is not struck out when it later leaves the list.
            item = Item(Chip(label, "amber", "solid", fleeting=True), tr("fires a watch"))
        else:
            item = Item(Chip(label, "grey", "dashed"), tr("nobody is told"))
        lines.append((f"{number:03}", item))  # keys are sorted as text, so the number is padded with zeros
    return lines


def _notifications(client: Client) -> Lines:
    """The recent notifications that a client has read, oldest first."""
    lines = []
    for number, notification in enumerate(client.recently_read(m.Event)):
        chip = Chip(NAMES[notification.type.name], "violet", "hollow", fleeting=True)
        lines.append((f"{number:03}", Item(chip, notification.path)))
    return lines
