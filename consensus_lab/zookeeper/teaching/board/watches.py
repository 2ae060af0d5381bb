"""The board of watches: the table of one client and that of the server, with the latest writes and notifications."""

from itertools import takewhile

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Item, Path, Standing, Thought, Tree
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.board.stakes import missed_nodes
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, connection_chip, quoted
from consensus_lab.zookeeper.teaching.observed.received_calls import calls_in
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import WatchFired
from consensus_lab.zookeeper.teaching.simulation.live_client import split_watch
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView
from consensus_lab.zookeeper.teaching.words.conversations import words_in_context
from consensus_lab.zookeeper.teaching.words.messages import NAMES

LATEST_WRITES = 5
LATEST_EVENTS = 3
LONGEST_TABLE = 12
FULL_LISTS = "full lists"
"""The topic of the client's lists and of the older writes."""

Lines = list[tuple[str, Item]]
"""The lines below one heading. Each has a key, by which it is sorted and recognized in the next round."""


def watches_board(view: View) -> Board:
    """Draw the server's watches and its latest writes. What a client keeps and has received stands beside it.

    A watch that has fired is missing from the next picture, which makes the renderers strike it out.
    """
    world = ZooKeeperWorld(view)
    client = _latest_watcher(world)
    return Board(
        _badges(world, client),
        watch_lists(view, FULL_LISTS),
        standings={client.name: Standing(facts=_facts(client))},
        details=frozenset({FULL_LISTS}),
        thought=_thought(client),
        arrivals=words_in_context(world),
    )


def watch_lists(view: View, topic: str = "") -> Tree:
    """Both tables, the writes and the notifications, each below a heading. The lesser parts get this `topic`."""
    world = ZooKeeperWorld(view)
    client = _latest_watcher(world)
    lines_by_heading = [
        (Chip(tr("watches that {node} keeps", node=client.name), topic=topic), _client_table(client)),
        (Chip(tr("watches that zk keeps")), _server_table(world)),
    ]
    writes = _with_older_as(topic, _writes(world)[-LATEST_WRITES:])
    requests = [call.request for call in calls_in(world.server_history())]
    is_watching_anew = bool(requests) and isinstance(requests[-1], m.Read) and requests[-1].watch
    notifications = _notifications(client)[-LATEST_EVENTS:]
    if writes or notifications:
        lines_by_heading.append((Chip(tr("latest writes"), topic=topic if is_watching_anew else ""), writes))
        lines_by_heading.append((Chip(tr("events received by {node}", node=client.name), topic=topic), notifications))
    items: dict[Path, Item] = {}
    for number, (heading, lines) in enumerate(lines_by_heading):
        heading_key = str(number)
        items[(heading_key,)] = Item(heading, "" if lines else tr("(now none)"))
        for line_key, item in lines:
            items[heading_key, line_key] = item
    return Tree(items)


def _with_older_as(topic: str, writes: Lines) -> Lines:
    """Give a topic to all writes but the last, and those just before it that have had the same effect."""
    effects = [item.detail for _key, item in reversed(writes)]
    shown = len(list(takewhile(lambda effect: effect == effects[0], effects)))
    older = [(key, item._replace(chip=item.chip._replace(topic=topic))) for key, item in writes[:-shown]]
    return [*older, *writes[-shown:]]


def _facts(client: Client) -> tuple[Chip, ...]:
    """The client's own table in a few words. A watch that outlasts its events also gets their number."""
    if not client.is_up:
        return ()
    while_connected = [entry for entry in client.history(most=None) if entry.before.state is KeeperState.CONNECTED]
    count = sum(isinstance(entry.received, m.Event) for entry in while_connected)
    facts = [*missed_nodes(client), _table_chip(client)]
    if count and any(kind.startswith("persistent") for _path, kind in map(split_watch, client.view.watches)):
        facts.append(Chip(tr("got 1 event" if count == 1 else "got {count} events", count=count), "violet"))
    return tuple(facts)


def _table_chip(client: Client) -> Chip:
    """What the client's table holds, or why it differs from the server's."""
    if any(isinstance(message, m.Event) for message in client.incoming()):
        return Chip(tr("not told yet"), "amber")
    count = len(client.view.watches)
    if count and not _is_watching(client.name, client.world.server):
        return Chip(tr("thinks it has a watch"), "amber")
    if count:
        return Chip(tr("has a watch" if count == 1 else "has {count} watches", count=count), "teal")
    if client.view.pending:
        return Chip(tr("waits for the reply"))
    with_watch = [entry for entry in client.history(most=None) if entry.before.watches]
    is_used_up = bool(with_watch) and isinstance(with_watch[-1].received, m.Event)
    return Chip(tr("its watch is used up") if is_used_up else tr("has no watch"), "grey")


def _is_watching(name: Address, server: ServerView) -> bool:
    return any(watcher == name for _path, watcher in (*server.data_watches, *server.child_watches))


def _thought(client: Client) -> Thought | None:
    """Why the server has just dropped a client's watch, or what the client expects although that watch is gone."""
    world = client.world
    if world.server.is_connected(client.name):
        return None
    if any(_is_watching(client.name, entry.before) for entry in world.server_history(most=1)):
        return Thought(SERVER, tr("{node}'s connection is gone, so I drop its watch.", node=client.name))
    if world.is_running(client.name) and client.state is KeeperState.CONNECTED and client.view.watches:
        path, _kind = split_watch(client.view.watches[0])
        return Thought(client.name, tr("I am still waiting for news of {path}.", path=path))
    return None


def _latest_watcher(world: ZooKeeperWorld) -> Client:
    """The client that has most recently asked the server for a watch, or else the first client."""
    for entry in reversed(world.server_history()):
        if m.watch_kind(entry.received.message):
            return Client(world, entry.received.client)
    return world.clients[0]


def _badges(world: ZooKeeperWorld, watcher: Client) -> dict[Address, Chip]:
    """The status label of each process. Only `watcher` gets one with text, while it has no connection.

    A process is drawn only if it has an entry here. The server gets one only while it is paused or down.
    """
    badges = {client.name: Chip() for client in world.clients}
    if watcher.is_up:
        wrongly_feels_connected = watcher.state is KeeperState.CONNECTED and not world.server.is_connected(watcher.name)
        if wrongly_feels_connected:
            badges[watcher.name] = Chip(tr("not connected"), "amber")
        elif watcher.state is not KeeperState.CONNECTED:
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


def _server_table(world: ZooKeeperWorld) -> Lines:
    """The path of each watch that the server remembers, and the client that it will notify."""
    lines = []
    for path, client in world.server.data_watches[:LONGEST_TABLE]:
        item = Item(_watch_chip(path), tr("(to tell {node})", node=client))
        if (path, "persistent_recursive") in map(split_watch, Client(world, client).view.watches):
            item = item._replace(detail=tr("and below: tell {node}", node=client))
        lines.append((f"{path} data {client}", item))
    for path, client in world.server.child_watches[:LONGEST_TABLE]:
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
        entry = entries[call.answered_at]
        if any(isinstance(event, WatchFired) for event in entry.outcome.events):
            is_used_up = _watch_count(entry.after) < _watch_count(entry.before)
            effect = tr("used up a watch") if is_used_up else tr("fired a watch")
            # A `fleeting` chip is not struck out when it later leaves the list.
            item = Item(Chip(label, "amber", "hollow", fleeting=True), effect)
        else:
            item = Item(Chip(label, "grey", "dashed"), tr("fired no watch"))
        lines.append((f"{number:03}", item))  # keys are sorted as text, so the number is padded with zeros
    return lines


def _watch_count(server: ServerView) -> int:
    return len(server.data_watches) + len(server.child_watches)


def _notifications(client: Client) -> Lines:
    """The recent notifications that a client has read, oldest first."""
    lines = []
    for number, notification in enumerate(client.recently_read(m.Event)):
        chip = Chip(NAMES[notification.type.name], "violet", "hollow", fleeting=True)
        lines.append((f"{number:03}", Item(chip, notification.path)))
    return lines
