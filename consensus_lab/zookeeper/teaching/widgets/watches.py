"""The widgets of the chapter on watches: which events a client gets."""

from concurrent.futures import Future
from functools import cache
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Tone
from consensus_lab.sim import World
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import played
from consensus_lab.zookeeper.client import EventType, KeeperState, WatchedEvent, operations
from consensus_lab.zookeeper.client.cnxn import AuthInfo
from consensus_lab.zookeeper.teaching.board.watches import watch_lists
from consensus_lab.zookeeper.teaching.in_memory import NOW, InMemory
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld
from consensus_lab.zookeeper.teaching.simulation.messages import Event
from consensus_lab.zookeeper.teaching.widgets.server_calls import create, session
from consensus_lab.zookeeper.teaching.words.messages import NAMES

# -- events about nodes ------------------------------------------------------------------------------------------------

WATCHES = {
    "data": "GetData('/a', watch=True)",
    "children": "GetChildren('/a', watch=True)",
    "exists": "Exists('/a/x', watch=True)",
    "persistent": "AddWatch('/a', AddWatchMode.PERSISTENT)",
    "recursive": "AddWatch('/a', AddWatchMode.PERSISTENT_RECURSIVE)",
}
"""The request with which c1 sets each kind of watch."""

CHANGES = {
    "twice": ("SetData('/a', data=b'1')", "SetData('/a', data=b'2')"),
    "child": ("SetData('/a/b', data=b'1')",),
    "create": ("Create('/a/x')",),
    "come and go": ("Create('/a/x')", "Delete('/a/x')"),
}
"""The requests with which c2 makes each change."""


@cache
def after_changes(watch: str, change: str, away: bool) -> World:
    """Simulate a run in which c1 sets a watch and c2 writes. `watch` and `change` are keys of the tables above.

    If c1 is `away`, it is disconnected during the writes, and connects again afterward. Returns the final state.
    """
    lines = [f"submit c1 {WATCHES[watch]}", "run for 0.1 s"]
    if away:
        # The pause keeps c1 from connecting again at once.
        lines += ["pause c1", "reset c1 -> zk", "run for 0.1 s"]
    for request in CHANGES[change]:
        lines.append(f"submit c2 {request}")
    lines.append("run for 0.2 s")
    if away:
        lines += ["resume c1", "run for 1 s"]
    return played("zookeeper", "clients=2, nodes=/a+/a/b", lines).end


def _watching_client(world: World) -> Client:
    return Client(ZooKeeperWorld(world), "c1")


def events_of(watch: str, change: str, away: bool) -> list[str]:
    """The types of the events that c1 has received, under Java's names."""
    client = _watching_client(after_changes(watch, change, away))
    messages = [entry.received for entry in client.history()]
    return [NAMES[message.type.name] for message in messages if isinstance(message, Event)]


@widget("Five watches and four changes")
def which_events(panel: Panel) -> Shown:
    """Show which events c1 gets, and the watches that client and server have left. At first only /a and /a/b exist."""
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
    watch = panel.buttons("watch", tr("c1's watch"), watches)
    change = panel.buttons("change", "c2", changes)
    away = panel.buttons("away", tr("Meanwhile c1 is"), {False: tr("connected"), True: tr("disconnected")})

    world = after_changes(watch, change, away)
    events = events_of(watch, change, away)
    if not events:
        received = tr("c1 gets no event.")
    elif away:
        received = tr("Nobody is told at first, but c1 gets {events} when it reconnects.", events=Names(events))
    else:
        received = tr("c1 gets {events}.", events=Names(events))
    if _watching_client(world).view.watches:
        sentence = tr("{told} Its watch is still set.", told=received)
    else:
        sentence = tr("{told} Its watch is used up.", told=received)
    return Shown(Board({}, watch_lists(world)), sentence)


# -- events about the session ------------------------------------------------------------------------------------------

TYPES = {EventType.NONE: "None", EventType.CHANGED: "NodeDataChanged"}
"""Java's name for each type of event that can occur here."""

STATES: dict[KeeperState, tuple[str, Tone]] = {
    KeeperState.CONNECTED: ("SyncConnected", "green"),
    KeeperState.CONNECTING: ("Disconnected", "amber"),
    KeeperState.EXPIRED_SESSION: ("Expired", "red"),
    KeeperState.AUTH_FAILED: ("AuthFailed", "red"),
    KeeperState.CLOSED: ("Closed", "grey"),
}
"""Java's name for each state of a client, and its color in the figure."""


class ClientEvents(NamedTuple):
    """All events that a client has received, in order, and whether its watch is still in its table."""

    events: list[WatchedEvent]
    is_watching: bool


def client_events(fate: str, written: bool) -> ClientEvents:
    """Let a client watch /a, let something happen to its connection, and return the events that it receives.

    `fate` says what happens: the client "stays" connected, "closes" its session, or fails a "login". Or it loses its
    connection, and then remains "away", comes "back" in time, or comes back too "late".

    With `written`, a second client writes /a. It does so before the first one can connect again.
    """
    watcher = InMemory()  # a real server and a real client, whose `cnxn` holds its connection state and watches
    server = watcher.server
    writer = session(create("/a", b"1"), server=server)

    # The same list gets the events about the session and those about /a.
    events: list[WatchedEvent] = []
    watcher.cnxn.event_thread.default_watchers[events.append] = None  # this dict is an ordered set
    watcher.greet()
    watcher.call(operations.get_data("/a", events.append))

    _disturb_client(watcher, fate)
    if fate == "late":
        server.expire(watcher.cnxn.session.id, NOW)
        writer.carry()  # exchanging bytes with the server also logs the session's end, so that it takes effect
    if written:
        writer.call(operations.set_data("/a", b"2", version=-1))

    if fate in ("back", "late"):
        watcher.connection = server.connect("127.0.0.1", NOW)
        watcher.greet()
    if watcher.cnxn.state is KeeperState.CONNECTED:
        watcher.carry()  # a client that is back sets its watch again, and any client gets the events that wait for it
    return ClientEvents(events, is_watching=bool(watcher.cnxn.watch_manager.everybody()))


def _disturb_client(system: InMemory, fate: str) -> None:
    """Let the client close its session, fail to log in or lose its connection, as `fate` says, or do nothing."""
    if fate == "closes":
        system.call(operations.close_session())
    elif fate == "login":
        ignored_reply: Any = Future()
        system.client.add_auth(AuthInfo(scheme="unknown", credential=b"", reply=ignored_reply))
        system.carry()  # sends the login to the server, and delivers its answer
    elif fate in ("away", "back", "late"):
        system.server.closed(system.connection)
        system.cnxn.disconnected()  # the client's end of the connection notices it, too


# `telling` has the index of an instructive value for each control: back in time, after /a was written.
@widget("The events of a client that watches /a", telling=(2, 1))
def keeper_states(panel: Panel) -> Shown:
    """Show the type and the state of each event that a client gets when its connection or its session changes."""
    fates = {
        "stays": tr("stays connected"),
        "away": tr("is still away"),
        "back": tr("comes back in time"),
        "late": tr("comes back too late"),
        "login": tr("fails to log in"),
        "closes": tr("calls close"),
    }
    writes = {False: tr("stays as it is"), True: tr("is written by another client")}
    fate = panel.buttons("fate", tr("The watching client"), fates, start="back")
    written = panel.buttons("written", tr("Meanwhile /a"), writes)
    events, is_watching = client_events(fate, written)

    rows = tuple(str(number) for number in range(1, len(events) + 1))
    columns = {0: Column(Chip("EventType", "grey")), 1: Column(Chip("KeeperState", "grey"))}
    cells = {}
    for row, event in zip(rows, events, strict=True):
        cells[row, 0] = Chip(TYPES[event.type], "violet" if event.path else "grey", "hollow")
        state_name, state_tone = STATES[event.state]
        cells[row, 1] = Chip(state_name, state_tone, "solid")
    return Shown(Board(badges={}, body=Grid(rows, columns, cells)), _fate_of_the_watch(events, is_watching))


def _fate_of_the_watch(events: list[WatchedEvent], is_watching: bool) -> str:
    """The sentence that says what has become of the watch on /a. Only an event about a node has a `path`."""
    if any(event.path for event in events):
        return tr("The event for /a arrived while the client was connected. It has used up the watch.")
    if not is_watching:
        return tr("The client has ended, and its watch is gone. It will never be notified of a write to /a.")
    if events[-1].state is KeeperState.CONNECTING:
        return tr("The watch is kept, but silent. The client cannot know whether /a has changed.")
    return tr("No node has changed. Events of type None have not used up the watch.")
