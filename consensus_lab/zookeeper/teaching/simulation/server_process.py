"""The ZooKeeper server as a process. It runs the real server, writes its log, and ends sessions after their timeout."""

from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Disconnected, Process, Recovered, Start, upon
from consensus_lab.kernel.display import Listing, Outline
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.live_server import (
    NOBODY,
    TICK,
    Detail,
    LiveServer,
    Received,
    ServerEntry,
    ServerView,
    Znode,
)
from consensus_lab.zookeeper.teaching.simulation.object_state import ObjectState
from consensus_lab.zookeeper.wire.paths import parent_of

TIMEOUT = 10.0
"""The session timeout in seconds, in casts with clocks."""

TICK_SECONDS = TICK / 1000

LOG_READING_SECONDS = 1.0
"""The time that a server needs to read its log, if it opens its port before doing so."""


@dataclass(kw_only=True)
class ZooKeeperServer(Process):
    """The simulator's process for the server. It passes each message to a `LiveServer`, which runs the real code.

    The sessions of `clients` and the `nodes` exist from the beginning.

    A `bare` server is for the model checker. It writes no log, and its messages contain no zxids. It has no clock
    either, so any session can expire at any moment, until `expiries` sessions have done so.
    """

    role: ClassVar[str] = "ZooKeeper"
    key_fields: ClassVar[tuple[str, ...]] = ("connected",)  # the field that a one-line summary shows
    live: ClassVar[type[LiveServer]] = LiveServer  # the class that runs the real server
    clients: tuple[Address, ...]  # those that have a session from the beginning
    nodes: tuple[str, ...]  # the paths of the znodes that exist from the beginning
    expiries: int  # how many sessions may expire in a bare server
    bare: bool  # whether it is simplified for the model checker: no log, no zxids and no clock
    part: type | None = None  # a student's class that replaces a part of the server
    port_first: bool = False  # a mistake: after a restart, the server serves clients before it has read its log
    # The optional features of the real server that are switched on, such as expiry buckets.
    detail: Detail = Detail()  # noqa: RUF009
    is_pinged: bool = False  # clients ping it although it is bare; see `expect_pings`
    life: ObjectState | None = None  # the current state of its LiveServer, or None before the server starts
    log: tuple[m.Logged | m.Saved, ...] = ()  # the records on its disk, only while it recovers

    @property
    def never_fails(self) -> bool:
        """A bare server has no log and no zxids, so a crash or a reconnect would show harm that cannot happen."""
        return self.bare

    @property
    def view(self) -> ServerView:
        """The nodes, watches and sessions of the server."""
        if self.life is None:
            return ServerView()
        view: ServerView = self.life.state[0]  # the second item has what the screen does not show
        return view

    @property
    def messages_handled(self) -> int:
        """The number of messages that the real server has handled since it last started."""
        return 0 if self.life is None else self.life.messages_handled

    def history(self, most: int | None = None) -> list[ServerEntry]:
        """The messages that the real server has handled since it last started, or only the last `most` of them."""
        return [] if self.life is None else list(self.life.history(most))

    @property
    def connected(self) -> tuple[Address, ...]:
        """The clients that have a connection. The connection that has created the initial nodes does not count."""
        return tuple(client for client, _ in self.view.connected if client != NOBODY)

    def has_data(self) -> bool:
        """Whether the server starts with sessions or nodes. These are in no log record, so they survive a lost disk."""
        return bool(self.clients or self.nodes)

    def known_state(self) -> ServerView:
        """What the server knows, whichever parts it runs. A turn compares this between the runs of its moves."""
        return self.view

    def displays(self) -> dict[str, Outline | Listing]:
        return {"znodes": outline(self.view.without_dead_watches())}

    @upon(Start)
    def start(self, start: Start, ctx: Context) -> None:
        self._boot(self.clients)
        self._start_session_timers(ctx)

    def _boot(self, clients: tuple[Address, ...], log: tuple[m.Logged | m.Saved, ...] = ()) -> None:
        """Start a new real server with sessions for these clients, and let it replay this log."""
        # An `exact` server puts zxids into its messages. The model checker's `bare` one does not, to have fewer states.
        make_server = partial(
            self.live, clients, self.initial_nodes(), exact=not self.bare, part=self.part, log=log, detail=self.detail
        )
        self.life = ObjectState(make_server)  # an immutable stand-in for the real server, which a process can copy

    def initial_nodes(self) -> tuple[str | Received, ...]:
        """The nodes that exist from the beginning, each as a path or as the request that creates it."""
        return self.nodes

    def restore(self, record: m.Logged | m.Saved) -> None:
        self.log += (record,)

    @upon(Recovered)
    def start_again(self, recovered: Recovered, ctx: Context) -> None:
        """Restart with the nodes and sessions from the log. Clients must connect again."""
        if self.port_first:  # the deliberate mistake: it accepts clients before it has read its log
            self._boot(clients=())  # until it has read its log, it knows none of the old sessions
            ctx.set_timer(m.LogRead(), LOG_READING_SECONDS)
        else:
            self.read_log(m.LogRead(), ctx)

    @upon(m.LogRead)
    def read_log(self, read: m.LogRead, ctx: Context) -> None:
        """Restore the nodes and sessions from the log."""
        self._boot(self.clients, self.log)
        self.log = ()
        self._start_session_timers(ctx)

    @upon((*m.REQUESTS, m.SetWatches))
    def serve(self, request: Any, ctx: Context) -> None:
        """Handle a client's request."""
        self._pass_to_server(ctx.sender, request, ctx)

    @upon(m.Connect)
    def connect(self, connect: m.Connect, ctx: Context) -> None:
        """Open a session for a client, or let it continue its old one."""
        sessions_before = len(self.view.sessions)
        self._pass_to_server(ctx.sender, connect, ctx)
        if self.bare:
            # The model checker's server has no clock. Only a new session needs a timer, which may fire at any moment.
            self._start_session_timers(ctx, newer_than=sessions_before)
        else:
            self.touch(ctx)  # the session's timeout begins again

    @upon(Disconnected)
    def lose(self, lost: Disconnected, ctx: Context) -> None:
        """Forget a lost connection. Its session continues until the timeout."""
        self._pass_to_server(lost.peer, None, ctx)  # the message None means a lost connection

    @upon(m.Ping)
    def answer_ping(self, ping: m.Ping, ctx: Context) -> None:
        """Answer a ping, and reset the timeout of the client's session."""
        if not self.view.is_connected(ctx.sender):
            return
        if self.detail.buckets:
            # The real server is tracking the timeouts in its expiry buckets, so it must see the ping.
            self._pass_to_server(ctx.sender, ping, ctx)
        self.touch(ctx)
        ctx.reply(m.Pong())

    def touch(self, ctx: Context) -> None:
        """Restart the expiry timer of the sender's session.

        This does nothing if the real server's expiry buckets are in use, because then sessions have no timers.
        """
        for client, session in self.view.connected:
            if client == ctx.sender and session and not self.detail.buckets:
                ctx.set_timer(m.Expire(session), TIMEOUT)

    def expect_pings(self, ctx: Context) -> None:
        """Give each session a real timeout, in a `bare` server whose sessions could so far expire at any moment.

        This is needed when a reader continues a run of the model checker on the board, where time passes.
        """
        self.is_pinged = True
        self._cancel_session_timers(ctx)
        self._start_session_timers(ctx)

    @property
    def expires_at_will(self) -> bool:
        """Whether a session may expire at any moment, even that of a healthy client."""
        return self.bare and not self.is_pinged

    def _has_used_up_expiries(self) -> bool:
        """Whether no more sessions may expire. A run without clocks allows only `expiries` of them, to stay finite."""
        return self.expires_at_will and self.view.expired >= self.expiries

    @upon(m.Expire)
    def expire(self, expire: m.Expire, ctx: Context) -> None:
        """End a session after its timeout. Delete its ephemeral nodes, and tell the clients that watch them."""
        self._pass_to_server(NOBODY, expire, ctx)
        if self._has_used_up_expiries():
            self._cancel_session_timers(ctx)

    def _cancel_session_timers(self, ctx: Context) -> None:
        for session in range(1, len(self.view.sessions) + 1):
            ctx.cancel_timer(m.Expire(session))

    @upon(m.ServerTick)
    def tick(self, tick: m.ServerTick, ctx: Context) -> None:
        """End all sessions in the bucket that is due."""
        # The real server groups sessions into buckets, by the tick at which they expire. NOBODY: no client sends this.
        self._pass_to_server(NOBODY, tick, ctx)
        ctx.set_timer(tick, TICK_SECONDS)

    @upon(m.OnDisk)
    def finish_writes(self, done: m.OnDisk, ctx: Context) -> None:
        """Pass the writes that are now on disk from Sync to Final."""
        sessions_before = len(self.view.sessions)
        self._pass_to_server(NOBODY, done, ctx)  # Sync and Final are its request processors; Final applies a write
        if not self.detail.buckets:
            # One of those writes may have opened a session.
            self._start_session_timers(ctx, newer_than=sessions_before)

    def _start_session_timers(self, ctx: Context, newer_than: int = 0) -> None:
        """Set an expiry timer for each open session whose number is above `newer_than`.

        If the server groups its sessions into expiry buckets, we set a single timer for its next tick instead.
        """
        if self.detail.buckets:
            ctx.set_timer(m.ServerTick(), TICK_SECONDS)
            return
        if self._has_used_up_expiries():
            return
        timeout = 0 if self.expires_at_will else TIMEOUT  # the model checker may fire the timer at any moment
        for session, (client, is_open) in enumerate(self.view.sessions, 1):
            if is_open and client != NOBODY and session > newer_than:
                ctx.set_timer(m.Expire(session), timeout)

    def _pass_to_server(self, client: Address, message: Any, ctx: Context) -> None:
        """Let the real server handle a message. Then write its records, and send its messages."""
        assert self.life is not None
        self.life, outcome = self.life.tell(Received(client, message))  # `life` is the real server's state
        if not self.bare:  # the model checker's server writes no log
            for record in outcome.records:
                ctx.force(record)
        if self.detail.slow_sync:  # the real server waits until it is told that its records are on disk
            transaction_count = sum(isinstance(record, m.Logged) for record in outcome.records)
            if transaction_count:
                # The simulator holds this message back until the records are on disk.
                ctx.send(ctx.me, m.OnDisk(transaction_count))
        for receiver, reply in outcome.sent:
            # An `eager` message does not wait for the records above to reach the disk. With slow_sync that is safe,
            # because the real server itself holds back every answer that depends on them.
            ctx.send(receiver, reply, eager=self.detail.slow_sync)


# -- the tree as a screen shows it: ``c1__lock__0000000000  v0  of c1  watched by c2`` ---------------------------------

MOST_DATA_SHOWN = 20
"""The number of bytes that are shown of a node's data."""


def outline(view: ServerView) -> Outline:
    """The server's state as nested dicts for the screen. Each key is one line, and its value holds the lines below it.

    First comes the tree of nodes, then the watched paths that do not exist, and last the sessions.
    """
    top_level: dict[str, Outline] = {}
    children_by_path: dict[str, dict[str, Outline]] = {"": top_level}
    for node in sorted(view.nodes):  # in this order, each parent comes before its children
        children: dict[str, Outline] = {}
        children_by_path[node.path] = children
        siblings = children_by_path[parent_of(node.path)]
        siblings[_node_label(node, view)] = children

    watched_paths = {path for path, _ in view.data_watches}
    existing_paths = {"/", *(node.path for node in view.nodes)}
    for path in sorted(watched_paths - existing_paths):
        top_level[f"{path}  not there{_watchers_label(path, view)}"] = {}

    sessions: dict[str, Outline] = {}
    for session, (client, is_open) in enumerate(view.sessions, 1):
        if client != NOBODY:
            label = f"{session}  {client}" if is_open else f"{session}  {client}  over"
            sessions[label] = {}
    top_level["sessions"] = sessions
    return top_level


def _node_label(node: Znode, view: ServerView) -> str:
    """The name, version, data, owner and watchers of a node, in one line."""
    name = node.path.rpartition("/")[2]
    label = f"{name}  v{node.version}"
    data = node.data[:MOST_DATA_SHOWN].decode("utf-8", "replace")
    if data:
        label += f"  {data!r}"
    if node.owner:
        label += f"  of {view.client_of(node.owner)}"
    return label + _watchers_label(node.path, view)


def _watchers_label(path: str, view: ServerView) -> str:
    """The end of a node's line, which names the clients that watch it. Empty if none does."""
    data_watchers = [client for watched_path, client in view.data_watches if watched_path == path]
    child_watchers = [client for watched_path, client in view.child_watches if watched_path == path]
    label = ""
    if data_watchers:
        label += f"  watched by {', '.join(data_watchers)}"
    if child_watchers:
        label += f"  children watched by {', '.join(child_watchers)}"
    return label
