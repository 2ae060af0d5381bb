"""ZooKeeper's real server in a simulated world. It handles one message at a time, as a `Replayable` of `object_state`.

It runs `consensus_lab.zookeeper.core.server` unchanged, with one connection for each client. It has no clock. Instead,
the process around it sends `Expire` when a session has been silent for too long, or else a `ServerTick` for each tick.

Its log records and snapshots have the bytes of the real files, and are kept in the journal of its process.

Real session ids are too long for a screen, so messages and views number the sessions 1, 2 ... in the order in which
they were opened. The number 0 means "no session".
"""

from collections.abc import Hashable, Iterator
from typing import Any, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.state.freezing import StateFreezer
from consensus_lab.kernel.state.layout import Unfreezable, slots_of
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.core.snapshot import chunks, load
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.core.watches import Mode, WatchManager
from consensus_lab.zookeeper.own_parts import OwnParts, server_parts
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.events import (
    CloseRequested,
    ExpiryQueued,
    LoginHandled,
    ServerEvent,
    SessionExpired,
    SnapshotTaken,
    WatchesRestored,
    WatchFired,
)
from consensus_lab.zookeeper.teaching.simulation.object_state import HistoryEntry, Incomparable
from consensus_lab.zookeeper.teaching.simulation.replaced_parts import added_fields, classes_in, usual_fields
from consensus_lab.zookeeper.teaching.simulation.wire import ConnectionCodec, frames_in
from consensus_lab.zookeeper.wire.jute import decode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.paths import PROC
from consensus_lab.zookeeper.wire.records import TxnHeader

NOBODY: Address = ""
"""The name for "no client". The session that creates the cast's initial nodes belongs to it."""

TICK = 2_000
"""The length of the server's tick in milliseconds.

With buckets, ZooKeeper rounds each session's expiry up to the next tick. The simulated server knows only the time of
its last tick, but it rounds to the same bucket as with the exact time, because the timeout is a multiple of TICK.
"""

INTERNAL_MESSAGES = (m.Expire, m.ServerTick, m.OnDisk)
"""The messages that come from the server's own timers and disk, and not from a client."""

CONNECTION_FIELDS = frozenset(slots_of(Connection))
"""The attributes that a connection has without a student's class."""


class Detail(NamedTuple):
    """Optional features of the real server. A simulation switches one on only if it is meant to show that feature."""

    buckets: bool = False  # sessions expire together at a tick, instead of each having its own timer
    slow_sync: bool = False  # a write waits in the Sync processor until `OnDisk` arrives
    snap_count: int = 0  # the number of writes between two snapshots; 0 means no snapshots


class Received(NamedTuple):
    """A message for the server, and its sender. The message None means that the client's connection is lost."""

    client: Address
    message: Any


class ServerOutcome(NamedTuple):
    """What the server has done with one message. Unlike its state, this plays no part when states are compared."""

    records: tuple[m.Logged | m.Saved, ...]  # what it writes to its disk
    sent: tuple[tuple[Address, Any], ...]  # its messages, each with its receiver
    events: tuple[ServerEvent, ...] = ()
    notifications_so_far: int = 0  # how many notifications its watches have sent since it started


class Znode(NamedTuple):
    """A node of the tree, as the screen shows it."""

    path: str
    data: bytes
    version: int
    cversion: int
    owner: int  # the session of an ephemeral node; 0 for a persistent one
    acl: int  # the number of its access control list in the server's cache
    is_open: bool = True  # whether every client may do everything with it


class ServerView(NamedTuple):
    """The part of the server's state that screens and invariants can see. Exported runs contain its `repr`."""

    nodes: tuple[Znode, ...] = ()
    data_watches: tuple[tuple[str, Address], ...] = ()  # (path, client)
    child_watches: tuple[tuple[str, Address], ...] = ()  # (path, client)
    sessions: tuple[tuple[Address, bool], ...] = ()  # (client, is it still open?) for the sessions 1, 2 ...
    connected: tuple[tuple[Address, int], ...] = ()  # (client, session) for each connection
    expired: int = 0  # how often a timer has told the server to expire a session
    buckets: tuple[tuple[int, int], ...] = ()  # (session, milliseconds until its bucket is due), if buckets are used

    def client_of(self, session: int) -> Address:
        """The client that has opened this session."""
        if not session:
            return NOBODY
        client, _ = self.sessions[session - 1]
        return client

    def is_open(self, session: int) -> bool:
        """Whether the server has opened this session, and has not ended it yet."""
        if not 0 < session <= len(self.sessions):
            return False
        _, is_open = self.sessions[session - 1]
        return is_open

    def has_ended(self, session: int) -> bool:
        """Whether the server has opened this session, and has ended it since."""
        return 0 < session <= len(self.sessions) and not self.is_open(session)

    def is_connected(self, client: Address) -> bool:
        """Whether the server has a connection to this client."""
        return client in dict(self.connected)

    def without_dead_watches(self) -> ServerView:
        """Leave out the watches of connections that the server has closed. They stay in its tables, as NOBODY's."""
        data_watches = tuple((path, client) for path, client in self.data_watches if client != NOBODY)
        child_watches = tuple((path, client) for path, client in self.child_watches if client != NOBODY)
        return self._replace(data_watches=data_watches, child_watches=child_watches)


ServerEntry = HistoryEntry[Received, ServerOutcome, ServerView]
"""One message in the history of a server."""


class _Output(NamedTuple):
    """The transactions that the real server has logged for one message, and what it has sent to whom."""

    logged: list[m.Logged]
    sent: tuple[tuple[Address, Any], ...]


class LiveServer:
    """A real server that receives and sends the messages of the simulation.

    The `clients` have the sessions 1, 2 ... from the beginning, and the nodes at `paths` exist from the beginning.
    A node with data or an owner is given as the request that creates it.
    `part` is a student's class that replaces a part of the server. `log` is the disk of a server that restarts.

    If the server is `exact`, its messages contain zxids. These matter only if connections can be lost, and they make
    the model checker visit many more states.
    """

    def __init__(
        self,
        clients: tuple[Address, ...],
        paths: tuple[str | Received, ...],
        *,
        exact: bool,
        part: type | None = None,
        log: tuple[m.Logged | m.Saved, ...] = (),
        detail: Detail = Detail(),  # noqa: B008
    ) -> None:
        self.exact = exact  # whether messages contain real zxids, at the price of more states for the model checker
        self.part = part  # a student's class that replaces a part of the server
        self.now = Now(wall=0, elapsed=0)
        self._has_buckets = detail.buckets
        self.database = Database(DataTree(digests=False))
        self.sessions: list[int] = [0]  # the real ids of the sessions 1, 2 ...; index 0 means "no session"
        self.owners: dict[int, Address] = {}  # the client of each session, by its real id
        self.expired = 0  # how often a timer has told the server to expire a session
        self.notifications_sent = 0
        self._events: list[ServerEvent] = []  # the events of the message that is being handled
        self._asked_to_close: set[int] = set()  # the numbers of the sessions whose clients have sent CloseSession

        # The initial sessions and nodes must exist at once. So optional features, such as a slow disk, are switched
        # on only after these have been created.
        self.detail = Detail()  # no optional feature
        self._boot()
        self._create_initial_data(clients, paths)
        self.detail = detail

        # The zxid from which we count the writes until the next snapshot. Each snapshot moves it.
        self.saved_zxid = self.database.tree.last_processed_zxid
        if log:  # the server restarts, with these records on its disk
            self._replay(log)
            self._boot()

    def _boot(self) -> None:
        """Start a real server on the present database, without any connections."""
        self.server = Server(self.database, Settings(digest_enabled=False, tick_time=TICK), self.now)
        # The parts whose class a student's has replaced, each with the names of the attributes that it had before.
        self._replaced_parts: list[tuple[object, frozenset[str]]] = []
        if self.part is not None:
            before = [(part, type(part), usual_fields(part)) for part in self._parts()]
            OwnParts(classes_in(self.part)).put_into_server(self.server)
            self._replaced_parts = [(part, names) for part, cls, names in before if type(part) is not cls]
        self.connections: dict[Address, Connection] = {}
        self.codecs: dict[Address, ConnectionCodec] = {}

    def _parts(self) -> list[object]:
        """The objects whose classes a student may replace, apart from the connections."""
        return [*server_parts(self.server), self.server.containers]

    def _create_initial_data(self, clients: tuple[Address, ...], paths: tuple[str | Received, ...]) -> None:
        """Open a session for each client, and create the nodes at `paths` in an extra session that no client owns."""
        for client in clients:
            self.tell(Received(client, m.Connect()))
        if paths:
            self.tell(Received(NOBODY, m.Connect()))
        for path in paths:
            self.tell(path if isinstance(path, Received) else Received(NOBODY, m.Create(path)))

    def _replay(self, log: tuple[m.Logged | m.Saved, ...]) -> None:
        """Load the newest snapshot, if there is one, and apply the transactions after it."""
        snapshots = [record for record in log if isinstance(record, m.Saved)]
        if snapshots:
            newest = snapshots[-1]
            self.saved_zxid = newest.zxid
            self.database = load([newest.data], newest.zxid, DataTree(digests=False))
        for record in log:
            if not isinstance(record, m.Logged):
                continue
            header, txn, _ = decode_txn(record.data)
            if header.type == OpCode.create_session:
                self._assign_number(header.client_id, record.owner)
            is_in_snapshot = bool(snapshots) and header.zxid <= self.saved_zxid
            if not is_in_snapshot:
                self.database.replay(header, txn)
        # Session ids are made from the time at which the server starts, and must not repeat those before the crash.
        # So we use the length of the log as that time, which has grown if any session was opened since the last start.
        self.now = Now(wall=0, elapsed=len(log))

    def _assign_number(self, session_id: int, client: Address) -> int:
        """Return the number of a session. A new session gets the next free number, and belongs to `client`."""
        if session_id not in self.sessions:
            self.sessions.append(session_id)
            self.owners[session_id] = client
        return self.sessions.index(session_id)

    def _number_of(self, session_id: int) -> int:
        """The number of the session with this real id, or 0 if it has none."""
        return self.sessions.index(session_id) if session_id in self.sessions else 0

    # -- handling a message ------------------------------------------------------------------------------------------

    def tell(self, received: Received) -> ServerOutcome:
        """Handle one message, and return what the server writes, sends and reports because of it."""
        client, message = received
        self._events = []
        # Watches vanish when they fire, so we note beforehand who has both a data and a child watch on one node.
        double_watches = self._double_watches()
        if isinstance(message, INTERNAL_MESSAGES):
            logged, sent = self._handle_internal(message)
        else:
            logged, sent = self._handle_from_client(client, message)

        for receiver, reply in sent:
            if isinstance(reply, m.Event):
                self._report_notification(receiver, reply, double_watches.get((receiver, reply.path)))
        snapshots = self._snapshot_if_due()
        return ServerOutcome((*logged, *snapshots), sent, tuple(self._events), self.notifications_sent)

    def _handle_internal(self, message: m.Expire | m.ServerTick | m.OnDisk) -> _Output:
        """Handle a timer or a report from the disk. Sessions expire only through these."""
        open_before = list(self.database.sessions)
        if isinstance(message, m.Expire):
            self.expired += 1
            self.server.expire(self.sessions[message.session], self.now)
        elif isinstance(message, m.ServerTick):
            self.now = Now(self.now.wall, self.now.elapsed + TICK)
            self.server.tick(self.now)
        else:
            self.server.durable(message.records, self.now)
        output = self._flush()

        is_timer = not isinstance(message, m.OnDisk)
        if is_timer and output.logged and self.detail.slow_sync:
            # A timer logs a transaction only to end a session. With a slow disk, that end has not taken effect yet.
            self._events.append(ExpiryQueued())
        for session_id in open_before:
            if session_id not in self.database.sessions:
                self._report_end_of_session(session_id)
        return output

    def _handle_from_client(self, client: Address, message: Any) -> _Output:
        """Handle a greeting (`Connect`), a request, or None, which means that the client's connection is lost.

        If the client has no connection, everything but a greeting is ignored.
        """
        connection = self.connections.get(client)
        if isinstance(message, m.Connect):
            self._connect(client, message)
        elif connection is not None and message is None:
            del self.connections[client]
            self.server.closed(connection)
        elif connection is not None:
            return self._handle_request(client, connection, message)
        return self._flush()

    @property
    def _arrival_time(self) -> Now:
        """A message arrives just after the last tick, so every correct way of rounding up picks the same bucket."""
        return Now(self.now.wall, self.now.elapsed + 1) if self._has_buckets else self.now

    def _connect(self, client: Address, greeting: m.Connect) -> None:
        """Give a client a new connection in place of its old one, and pass its greeting on to the real server."""
        if client in self.connections:
            self.server.closed(self.connections[client])
        codec = ConnectionCodec(number=greeting.connection, unanswered=[])
        connection = self.server.connect("127.0.0.1", self.now)
        self.codecs[client] = codec
        self.connections[client] = connection
        # A server that has lost its log may not know the client's session number. Then we ask for the id -1, which no
        # session has, so that the real server answers "expired".
        is_known = greeting.session < len(self.sessions)
        session_id = self.sessions[greeting.session] if is_known else -1
        self.server.receive(connection, codec.encode_greeting(session_id, greeting.seen), self._arrival_time)

    def _handle_request(self, client: Address, connection: Connection, request: Any) -> _Output:
        """Pass a request on to the real server, and return its output.

        For a close, a SetWatches and a login we also record an event, so that the board can say what has happened.
        """
        if isinstance(request, m.CloseSession):
            session = self._number_of(connection.session_id)
            self._asked_to_close.add(session)
            self._events.append(CloseRequested(session))
        self.server.receive(connection, self.codecs[client].encode_request(request), self._arrival_time)
        output = self._flush()

        if isinstance(request, m.SetWatches):
            has_fired = any(isinstance(reply, m.Event) for _, reply in output.sent)
            self._events.append(WatchesRestored(client, request, missed_a_change=has_fired))
        elif isinstance(request, m.Auth):
            # Only a login that fails has an answer in the simulation.
            self._events.append(LoginHandled(client, is_refused=bool(output.sent)))
        return output

    # -- what the real server has written and sent -------------------------------------------------------------------

    def _flush(self) -> _Output:
        """Take the real server's new log records and its output, and turn them into messages."""
        records = self.server.take_records()
        self._write(len(records))
        sent = tuple(self._take_messages())
        # The order matters: `_take_messages` enters a new session into `self.owners`, which this loop reads.
        logged = []
        for record in records:
            session_id = decode(TxnHeader, record).client_id
            logged.append(m.Logged(record, self.owners.get(session_id, NOBODY)))
        return _Output(logged, sent)

    def _write(self, record_count: int) -> None:
        """Tell the real server at once that this many log records are on disk. With a slow disk, `OnDisk` does so.

        It is safe to say so early, because the simulator holds back a process's messages until its records are durable.
        """
        if not self.detail.slow_sync:
            self.server.durable(record_count, self._arrival_time)

    def _take_messages(self) -> Iterator[tuple[Address, Any]]:
        """Empty the output buffers of the connections, and yield each message with its receiver."""
        client_by_connection = {id(connection): client for client, connection in self.connections.items()}
        for connection in self.server.take_spoken():  # the connections that have new output
            client = client_by_connection.get(id(connection), NOBODY)
            for frame in frames_in(b"".join(connection.out)):
                message = self._decode(client, frame)
                if client != NOBODY and message is not None:
                    yield client, message
            connection.out.clear()
            if connection.closing and self.connections.get(client) is connection:
                yield from self._hang_up(client, connection)

    def _hang_up(self, client: Address, connection: Connection) -> Iterator[tuple[Address, Any]]:
        """Forget a connection that the real server closes, and yield the messages that tell its client."""
        del self.connections[client]
        # A client that was given no session, or has closed its session itself, knows that the connection ends.
        is_unexpected = connection.session is not None and connection.last.type != OpCode.close_session
        if client == NOBODY or not is_unexpected:  # NOBODY stands for "no client"
            return
        yield client, m.HungUp()
        if not self.exact:
            # This run is for the model checker, where a connection ends only if its session has expired. We tell the
            # client so at once (session 0 means "expired"), which saves the states of a reconnect.
            yield client, m.Connected(0, self.codecs[client].number)

    def _decode(self, client: Address, frame: bytes) -> m.Described | None:
        """The message for a frame that the real server has sent, or None if the simulation leaves that frame out."""
        message = self.codecs[client].decode_answer(frame, self._number_of, exact=self.exact)
        if isinstance(message, m.Connected):
            session = self._assign_number(message.session, client)  # replaces the real session id by 1, 2 ...
            return m.Connected(session, message.connection)
        if isinstance(message, m.Event):
            self.notifications_sent += 1
        return message

    def _snapshot_if_due(self) -> tuple[m.Saved, ...]:
        """Return a new snapshot if there have been `snap_count` writes since the last one, and otherwise nothing."""
        if not self.detail.snap_count:
            return ()
        tree = self.database.tree
        writes_since_snapshot = tree.last_processed_zxid - self.saved_zxid
        if writes_since_snapshot < self.detail.snap_count:
            return ()
        self.saved_zxid = tree.last_processed_zxid
        nodes = ((path, node.data, node.acl, node) for path, node in tree.walk())
        data = b"".join(chunks(self.database.sessions, tree.acls.lists, nodes))
        self._events.append(SnapshotTaken())
        return (m.Saved(self.saved_zxid, data),)

    # -- reporting events --------------------------------------------------------------------------------------------

    def _report_end_of_session(self, session_id: int) -> None:
        """Report a session that has just ended as expired, unless its client had asked to close it."""
        session = self._number_of(session_id)
        client = self.owners.get(session_id, NOBODY)
        if client != NOBODY and session not in self._asked_to_close:
            self._events.append(SessionExpired(session, client))

    def _double_watches(self) -> dict[tuple[Address, str], Connection]:
        """The connections that have both a data watch and a child watch on one path, by their client and that path."""
        child_watchers = self.database.tree.child_watches.by_path
        if not child_watchers:
            return {}  # this runs for every message, so the usual case must be fast
        data_watchers = self.database.tree.data_watches.by_path
        double_watches = {}
        for path in data_watchers.keys() & child_watchers.keys():
            for client, connection in self.connections.items():
                if connection in data_watchers[path] and connection in child_watchers[path]:
                    double_watches[client, path] = connection
        return double_watches

    def _report_notification(self, client: Address, notification: m.Event, double_watcher: Connection | None) -> None:
        """Record the event that a watch has fired, and whether this one notification has used up two watches.

        `double_watcher` is the client's connection if it had both a data watch and a child watch on the node before,
        and otherwise None.
        """
        used_both_watches = False
        if double_watcher is not None:
            tree = self.database.tree
            has_data_watch = tree.data_watches.watching(notification.path, double_watcher)
            has_child_watch = tree.child_watches.watching(notification.path, double_watcher)
            used_both_watches = not has_data_watch and not has_child_watch
        self._events.append(WatchFired(client, notification, used_both_watches))

    # -- the state as a value ----------------------------------------------------------------------------------------

    def state(self) -> tuple[ServerView, Hashable]:
        """Return the view, and the hidden values on which the server's next steps also depend.

        The model checker takes two servers for the same if this result is equal. May raise Incomparable.
        """
        tree = self.database.tree
        logins = tuple((client, self.connections[client].ids) for client in sorted(self.connections))

        # The last zxid, the time and the session ids appear in later log records and messages, but only if the server
        # is `exact`. Otherwise we leave them out, so that more states are equal.
        counters = (tree.last_processed_zxid, self.now, *self.sessions) if self.exact else ()

        # The view has all watches, but not their modes. These matter only once some watch is persistent.
        watch_modes: list[tuple[str, Address, Mode]] = []
        if self._has_persistent_watches():
            watch_modes = sorted(self._watches(tree.data_watches) + self._watches(tree.child_watches))
        return self.view(), (counters, logins, tuple(watch_modes), self._unapplied_changes(), self._added_state())

    def _added_state(self) -> Hashable:
        """The fields that a student's class has added to the parts and the connections. May raise Incomparable."""
        if self.part is None:
            return ()
        connections = [self.connections[client] for client in sorted(self.connections)]
        fields = [added_fields(part, usual) for part, usual in self._replaced_parts]
        if any(issubclass(kind, Connection) for kind in classes_in(self.part)):
            fields += [added_fields(connection, CONNECTION_FIELDS) for connection in connections]
        if not any(fields):
            return ()
        # A field may refer to one of these objects. The rest of the state describes them, so a number stands for each.
        freezer = StateFreezer()
        for known in (self.server, self.database, *self._parts(), *connections):
            freezer.seen[id(known)] = (len(freezer.seen), known)
        try:
            return freezer.finish(freezer.form(fields))
        except (Unfreezable, RecursionError) as error:
            raise Incomparable(str(error)) from None

    def _unapplied_changes(self) -> Hashable:
        """The nodes against which writes are checked, wherever they differ from those of the tree.

        A faulty part can leave such a difference behind, for example if it does not roll a transaction back.
        """
        if self.part is None:
            return ()

        def essentials(node: DataNode | None) -> Hashable:
            return None if node is None else (node.data, node.version, node.cversion, node.aversion)

        changes = self.server._chain.prep.changes
        differences = []
        for path in sorted(changes.newest):
            foreseen = essentials(OutstandingChanges.find(changes, path))  # A student's `find` may raise an error.
            if foreseen != essentials(self.database.tree.nodes.get(path)):
                differences.append((path, foreseen))
        return tuple(differences)

    def _has_persistent_watches(self) -> bool:
        """Whether some client has set a watch with `AddWatch`, which stays after it has fired."""
        tree = self.database.tree
        if tree.data_watches.recursive:
            return True
        # A persistent watch that is not recursive is in both tables, so it is enough to look at one.
        for mode_by_watcher in tree.child_watches.by_path.values():
            for mode in mode_by_watcher.values():
                if mode is not Mode.STANDARD:
                    return True
        return False

    def check(self, expected: tuple[ServerView, Hashable]) -> None:
        """Do nothing. `Replayable` calls this to detect a replay that goes astray, but the server is deterministic."""

    def _watches(self, table: WatchManager) -> list[tuple[str, Address, Mode]]:
        """The path, the client and the mode of each watch in a table, in a fixed order."""
        client_by_connection = {id(connection): client for client, connection in self.connections.items()}
        watches = []
        for path, mode_by_watcher in table.by_path.items():
            for watcher, mode in mode_by_watcher.items():
                client = client_by_connection.get(id(watcher), NOBODY)  # NOBODY if the connection is closed
                watches.append((path, client, mode))
        return sorted(watches)

    def view(self) -> ServerView:
        """Return the visible state. It leaves out the root, and ZooKeeper's own nodes under /zookeeper."""
        tree = self.database.tree
        nodes = []
        for path, node in tree.nodes.items():
            is_built_in = path in ("", "/", PROC) or path.startswith(PROC + "/")  # PROC is "/zookeeper"
            if not is_built_in:
                nodes.append(self._znode(path, node))

        connected = []
        for client, connection in self.connections.items():
            connected.append((client, self._number_of(connection.session_id)))

        open_ids = self.database.sessions
        return ServerView(
            nodes=tuple(sorted(nodes)),
            data_watches=tuple((path, client) for path, client, _ in self._watches(tree.data_watches)),
            child_watches=tuple((path, client) for path, client, _ in self._watches(tree.child_watches)),
            # For each session, its client and whether it is still open. The numbers begin at 1.
            sessions=tuple((self.owners[session_id], session_id in open_ids) for session_id in self.sessions[1:]),
            connected=tuple(sorted(connected)),
            expired=self.expired,
            buckets=self._time_until_buckets() if self.detail.buckets else (),
        )

    def _time_until_buckets(self) -> tuple[tuple[int, int], ...]:
        """The number of each session, with the milliseconds from the last tick until its bucket is due."""
        times = []
        for session in self.server.sessions.sessions.values():
            if session.id in self.sessions:
                times.append((self._number_of(session.id), session.expiry - self.now.elapsed))
        return tuple(times)

    def _znode(self, path: str, node: DataNode) -> Znode:
        owner = self._number_of(node.ephemeral_owner)
        is_open = node.acl in self.database.tree.acls.open_to_all
        return Znode(path, node.data or b"", node.version, node.cversion, owner, node.acl, is_open)
