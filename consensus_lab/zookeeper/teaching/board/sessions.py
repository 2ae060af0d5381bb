"""The board of sessions: what each client believes, and how long the server will keep its session.

What a client believes stands beside it. What the server knows is on the right, as on the board of the tree::

    c1 connecting  ┃ [c1's session] alive until 14 s
                   ┃  ╰─[/mine]
"""

from consensus_lab.kernel import View
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Board, Chip, Item, Path, Standing, Thought, Tree, not_on_disk
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.board.stakes import stake
from consensus_lab.zookeeper.teaching.observed.reading import Client, ZooKeeperWorld, connection_chip, saved_by_server
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import Cause, StateChanged
from consensus_lab.zookeeper.teaching.simulation.live_server import NOBODY
from consensus_lab.zookeeper.teaching.words.conversations import words_in_context
from consensus_lab.zookeeper.teaching.words.messages import spoken_path

MOST_OWNED = 2
"""If a session has more ephemeral nodes than this, they are only counted."""

Deadlines = dict[int, float]
"""The time in seconds at which each open session will expire without another ping, by the number of the session."""


def sessions_board(view: View) -> Board:
    """Draw the server's clock, and the newest session of each client."""
    world = ZooKeeperWorld(view)
    deadlines = deadlines_of(world)
    items: dict[Path, Item] = {("",): Item(Chip(tr("clock"), "grey"), tr("{seconds} s", seconds=f"{world.now:.1f}"))}
    standings = {}
    for client in world.clients:
        sessions = world.sessions_of(client.name)
        newest_session = sessions[-1] if sessions else 0
        items |= _session_items(client, newest_session, deadlines)
        # A session that the client has left behind in a restart lives on until it expires.
        if any(session in deadlines for session in sessions[:-1]):
            standings[client.name] = Standing(facts=(Chip(tr("old session is alive"), "amber"),))
        elif _is_unaware_of_expiry(client):
            standings[client.name] = Standing(facts=(stake(tr("unaware it ended")),))
        elif _is_unaware_of_cut(client):
            standings[client.name] = Standing(facts=(stake(tr("has not noticed")),))

    badges = {client.name: _badge(client) for client in world.clients}
    if not world.is_running(SERVER):
        badges[SERVER] = Chip()
    tree = Tree(items, title="ZooKeeper")
    thoughts = [*map(_thought_about_expiry, world.clients), *map(thought_about_silence, world.clients)]
    thought = next(filter(None, thoughts), None)
    note = _note(world, deadlines)
    return Board(badges, tree, note, standings=standings, thought=thought, arrivals=words_in_context(world))


def _badge(client: Client) -> Chip:
    if client.state is KeeperState.CONNECTING and client.world.simulated.network.is_cut((client.name, SERVER)):
        return Chip(tr("cannot reach zk"), "amber")
    return Chip(tr("cut off"), "amber") if _is_unaware_of_cut(client) else connection_chip(client.state)


def _is_unaware_of_cut(client: Client) -> bool:
    is_cut = bool(client.world.simulated.network.is_cut((client.name, SERVER)))
    return is_cut and client.state is KeeperState.CONNECTED


def deadlines_of(world: ZooKeeperWorld) -> Deadlines:
    """Read from the server's timers when each session will expire, if the server hears no more from its client."""
    due_times: list[tuple[int, float]] = []
    for timer, (set_at, due_at) in world.timers(SERVER).items():
        # In a run without clocks, a timer is due as soon as it is set. It may fire at any moment, and is no deadline.
        if isinstance(timer, m.Expire) and due_at > set_at:
            due_times.append((timer.session, due_at))
        elif isinstance(timer, m.ServerTick):
            # Sessions expire in buckets, and have no timers of their own. This timer was set at the last tick.
            for session, ms_after_last_tick in world.server.buckets:
                due_times.append((session, set_at + ms_after_last_tick / 1000))

    deadlines = {}
    for session, due_at in sorted(due_times):
        if world.server.is_open(session) and world.server.client_of(session) != NOBODY:
            # A paused server ends no session, so one that is overdue lasts at least until now.
            deadlines[session] = max(due_at, world.now)
    return deadlines


def silence_noticed_by(client: Client) -> list[Chip]:
    """The reason why a client has given up its connection, if that was the server's silence."""
    if client.state is not KeeperState.CONNECTING:
        return []
    for entry in reversed(client.history(most=None)):
        for event in entry.outcome.events:
            if isinstance(event, StateChanged):
                return [Chip(tr("zk is silent"), "amber")] if event.cause is Cause.SILENCE else []
    return []


def thought_about_silence(client: Client) -> Thought | None:
    if not silence_noticed_by(client):
        return None
    return Thought(client.name, tr("zk has been silent for too long, so I try a new connection."))


def _thought_about_expiry(client: Client) -> Thought | None:
    server = client.world.server_process
    if server is None or server.expires_at_will or not _is_unaware_of_expiry(client):
        return None
    return Thought(SERVER, tr("I heard nothing from {node} for too long, so its session is over.", node=client.name))


def _is_unaware_of_expiry(client: Client) -> bool:
    world = client.world
    has_expired = world.server.has_ended(client.session) and client.session not in world.closed_sessions()
    return has_expired and client.state in (KeeperState.CONNECTED, KeeperState.CONNECTING)


# -- what the server knows ---------------------------------------------------------------------------------------------


def _session_items(client: Client, session: int, deadlines: Deadlines) -> dict[Path, Item]:
    """A client's session, and below it the nodes that it owns. `session` is 0 for none."""
    world = client.world
    key = client.name.rjust(4)  # so that c10 comes after c9
    name = tr("{node}'s session", node=client.name)
    if not session:
        return {(key,): Item(Chip(name, "grey", "dashed"), tr("none yet"))}

    is_open = world.server.is_open(session)
    chip = Chip(name, "green" if is_open else "red", "solid")
    state = tr("alive") if is_open else tr("ended")
    if session in deadlines:
        state = tr("alive until {seconds} s", seconds=f"{deadlines[session]:.0f}")
    items: dict[Path, Item] = {(key,): Item(chip if _is_on_disk(world, session) else not_on_disk(chip), state)}

    # A faulty server may keep the nodes of a session that has ended.
    existing = [node.path for node in world.server.nodes if node.owner == session]
    paths = existing or _ephemeral_paths(world, session)
    labels = list(map(spoken_path, paths)) if len(paths) <= MOST_OWNED else [counted(len(paths), "node")]
    for label in labels:
        owned = Chip(label, "teal", "hollow", fleeting=len(paths) >= MOST_OWNED)
        items[key, label] = Item(owned if existing else owned._replace(look="gone"))
    return items


def _ephemeral_paths(world: ZooKeeperWorld, session: int) -> list[str]:
    """The nodes that a session owns, or that were deleted with it if it has ended recently."""
    server = world.server
    if server.has_ended(session):
        earlier = (entry.before for entry in reversed(world.server_history()))
        server = next((state for state in earlier if state.is_open(session)), server)
    return [node.path for node in server.nodes if node.owner == session]


def _is_on_disk(world: ZooKeeperWorld, session: int) -> bool:
    """Whether the server's disk agrees with its memory that this session is open, or that it has ended."""
    if not world.unwritten_records():
        return True
    saved = saved_by_server(world.simulated)
    return saved.is_open(session) if world.server.is_open(session) else saved.has_ended(session)


def _note(world: ZooKeeperWorld, deadlines: Deadlines) -> Chip:
    """The line below the board. It warns of a session that its client has left behind, or else lists all deadlines."""
    if not deadlines:
        return Chip()
    times = []
    for session, deadline in deadlines.items():
        client = world.server.client_of(session)
        seconds = f"{deadline:.0f}"
        if world.is_abandoned(session):
            warning = tr("Nobody pings {node}'s old session, so it expires at {at} s.", node=client, at=seconds)
            return Chip(warning, "amber")
        times.append(tr("{node} at {seconds} s", node=client, seconds=seconds))
    return Chip(tr("Without another ping, sessions expire: {times}.", times=tr(", ").join(times)), "grey")
