"""The server whose writes go through a replicated log.

    server = LogServer(database, settings, origin)
    server.receive(connection, data, now)  # reads are answered from its own tree
    server.queue(server.take_batch())      # writes wait for the next command
    command = server.next_command(wall)    # keep submitting it until it is delivered
    server.deliver(entry, now)             # for each entry of the log, on every server
    state = server.state()                 # for a snapshot; see `snapshots`

Every server runs each delivered request through the chain of a standalone server, and
the one with the client's connection answers it. The tree, the sessions and the zxids
depend on the delivered commands alone. Connections and watches belong to one server. A
zxid counts the writes: it has no epoch, and is unrelated to the log's own numbers.

`origin` is a number that names one start of one server. `wall` is the wall-clock time.
"""

from base64 import b64decode, b64encode
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from itertools import count
from typing import Any, NamedTuple

from consensus_lab.protocols.replicated_log.messages import Deliver
from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.containers import ContainerManager
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.forwarding import ForwardingServer, RequestContext
from consensus_lab.zookeeper.core.requests import HERE, Request, decode_write
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.session_opening import Admit, SessionOpening
from consensus_lab.zookeeper.core.sessions import (
    ExpiryQueue,
    Session,
    SessionTracker,
    first_id,
)
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.on_log import commands
from consensus_lab.zookeeper.on_log.commands import (
    RESUME,
    RequestBatch,
    frames_of,
    request_at,
)
from consensus_lab.zookeeper.on_log.snapshots import Progress, pack_state
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, CreateSessionTxn

FULL = 32 * 1024
"""A command takes no further request once it has this many bytes of them."""
REQUEST_OVERHEAD = 64  # about the bytes that a request takes besides its body
RECENT = 12  # the number of transactions that are kept for the board

Forwarded = tuple[RequestContext, int, bytes]
"""A request on its way to the log: its context, its xid and its body."""

Owner = tuple[int, int]
"""Names a client's connection: its server's origin, and the connection's number there.

An *origin* is a number that names one start of one server.
"""


class Written(NamedTuple):
    """A transaction that was applied."""

    record: bytes
    entry: int  # the index of its command in the log
    origin: int  # the origin whose client asked for it, or 0 if no client did


class LocalStep(NamedTuple):
    """Where the requests of a step (a part of a command) came from.

    Only the server that has received them knows this.
    """

    context: RequestContext
    request_count: int


# -- sessions on a log -----------------------------------------------------------------
# Sessions begin, move and end by the commands of the log, and expire by the log's
# clock.
#
# No server is in charge of expiry. Each command names the sessions that its sender has
# heard from, and carries the sender's time. The log's clock follows these times, so
# every server expires a session at the same index.
#
# The clock advances by at most `MAX_CLOCK_STEP` for each command. While no command is
# delivered, no client can keep its session alive, and such an outage must not end the
# sessions.

MAX_CLOCK_STEP = 500  # ms


class LogTracker(SessionTracker):
    """Tracks the sessions by the log's clock."""

    def __init__(self, tick: int) -> None:
        super().__init__(tick, server_id=0, now=0)  # the same on all servers
        # `wall` is the latest time in any command, and `elapsed` is the log's clock.
        self.time = Now(0, 0)
        # The sessions that the next command will report as active, as an ordered set.
        self.heard: dict[int, None] = {}

    def touch(self, id: int, timeout: int, now: int) -> bool:
        """Note an active session. Its timeout restarts when the log delivers that."""
        self.heard[id] = None
        return id in self.sessions

    def first_id(self, server_id: int, now: int) -> int:
        """Return an id that is the same on all servers, but new in each ensemble."""
        return first_id(server_id=1, now=self.time.wall)

    def advance(self, wall: int) -> None:
        """Move the clocks forward to the time in the next command."""
        passed = max(0, wall - self.time.wall)
        elapsed = self.time.elapsed + min(passed, MAX_CLOCK_STEP)
        self.time = Now(self.time.wall + passed, elapsed)

    def progress(self) -> dict[str, Any]:
        """What a snapshot must keep, so that `resume` can go on from here."""
        # Sessions that expire in the same tick end in this order, which gives each of
        # them its zxid.
        in_order = []
        for bucket in self.expiry.buckets().values():
            in_order += [(each.id, each.timeout, each.expiry) for each in bucket]
        return {"time": self.time, "next_id": self._next_id, "sessions": in_order}

    def resume(self, progress: dict[str, Any]) -> None:
        """Take over the clock and the sessions of a snapshot."""
        self.time = Now(*progress["time"])
        self._next_id = progress["next_id"]
        self.expiry = ExpiryQueue(self.expiry.tick, self.time.elapsed)
        self.sessions.clear()
        for id, timeout, expiry in progress["sessions"]:
            session = Session(id, timeout, owner=HERE)
            self.sessions[id] = session
            # `update` rounds up to the next tick, which is the stored expiry.
            self.expiry.update(session, timeout=0, now=expiry - 1)


class LogContainers(ContainerManager):
    """Deletes containers by the log's clock, so a snapshot must keep its schedule."""

    def progress(self) -> dict[str, Any]:
        return {
            "next_check": self._next_check,
            "next_delete": self._next_delete,
            "candidates": list(self._candidates),
        }

    def resume(self, progress: dict[str, Any]) -> None:
        self._next_check = progress["next_check"]
        self._next_delete = progress["next_delete"]
        self._candidates = deque(progress["candidates"])


class LogOpening(SessionOpening):
    """Sends each request to begin, move or end a session through the log."""

    # The server sets this to its own method `forward`.
    forward: Callable[[RequestContext, list[tuple[int, bytes]]], None]

    def greet(self, connection: Connection, data: bytes, now: Now) -> int:
        """Handle the first frame, and nothing more until the session is open.

        Java's client sends further requests while it waits for its session.
        """
        # `written` counts the forwarded requests, and the greeting is the first one.
        is_waiting_for_session = connection.written != 0
        if is_waiting_for_session:
            return 0  # no bytes are consumed
        return super().greet(connection, data, now)

    def close(self, connection: Connection, xid: int, now: Now) -> None:
        self._submit(connection, connection.session_id, OpCode.close_session, xid, now)

    def _begin(self, connection: Connection, now: Now) -> None:
        # There is no session id yet. A greeting has no xid either, so the timeout
        # travels in its place.
        self._submit(connection, 0, OpCode.create_session, connection.timeout, now)

    def _reopen(
        self, connection: Connection, request: ConnectRequest, now: Now
    ) -> None:
        session_id = request.session_id
        if self._check_password(connection, request):
            self._submit(connection, session_id, RESUME, connection.timeout, now)

    def _submit(
        self, connection: Connection, session_id: int, type: int, xid: int, now: Now
    ) -> None:
        """Forward a request without a body. For a greeting, `xid` is the timeout."""
        context = RequestContext(connection, session_id, int(type), connection.ids, now)
        self.forward(context, [(xid, b"")])


# -- the server ------------------------------------------------------------------------


class LogServer(ForwardingServer):
    """One server on a replicated log.

    `origin` is a number by which this server recognizes its own commands in the log. It
    must differ from that of every other server, and of every earlier start.
    """

    sessions: LogTracker
    containers: LogContainers
    _opening: LogOpening
    _opening_class = LogOpening

    def __init__(
        self,
        database: Database,
        settings: Settings,
        origin: int,
        admit: Admit = lambda _: True,
    ) -> None:
        super().__init__(database, settings, Now(0, 0), admit)
        self._opening.forward = self.forward
        self.containers = LogContainers(settings, self.now)
        # A fast path handles a whole batch of a frequent type of write. Delivered
        # writes take those of a standalone `Server`, which apply instead of forwarding.
        self._delivery_fast_paths = Server._make_fast_paths(self)

        # These fields follow from the log, so they are the same on all servers.
        self._owners: dict[int, Owner] = {}  # each session's current connection
        self.log = commands.DeliveredLog()
        self.recent: deque[Written] = deque(maxlen=RECENT)  # the board empties this
        self._last_written: Written | None = None

        # A request moves from `_forwarded` to `waiting`, and then into `under_way`.
        self.origin = origin
        self._forwarded: list[Forwarded] = []
        self.waiting: deque[Forwarded] = deque()
        self.under_way: bytes | None = None  # the command that is in flight
        # One item for each step of that command. It is None for a ping.
        self._local_steps: list[LocalStep | None] = []

        self._connection_numbers: dict[Connection, int] = {}
        self._unused_numbers = count(1)
        # The connections that got their session during the current `deliver`.
        self._just_opened: list[Connection] = []
        # This stands in for the clients of other servers. A connection that is closing
        # discards its replies.
        self._stand_in = self.connect("", self.now)
        self._stand_in.closing = True

    def _make_tracker(self, now: Now) -> SessionTracker:
        return LogTracker(self.settings.tick_time)

    def tick(self, now: Now) -> None:
        """Do nothing: `deliver` expires sessions and containers by the log's clock."""

    def closed(self, connection: Connection) -> None:
        super().closed(connection)
        self._connection_numbers.pop(connection, None)

    @property
    def outstanding(self) -> int:
        in_flight = _request_count(self._local_steps)
        return len(self._forwarded) + len(self.waiting) + in_flight

    # -- from the clients to the log ---------------------------------------------------

    def forward(
        self, context: RequestContext, requests: Sequence[tuple[int, bytes]]
    ) -> None:
        """Take a client's requests for the log. Each is a pair of xid and body."""
        connection = context.connection
        assert connection is not None
        if connection not in self._connection_numbers:
            self._connection_numbers[connection] = next(self._unused_numbers)
        connection.written += len(requests)
        self._forwarded += [(context, xid, body) for xid, body in requests]

    def take_batch(self) -> list[Forwarded]:
        """Remove and return the new requests, which the caller passes to `queue`."""
        forwarded = self._forwarded
        self._forwarded = []
        return forwarded

    def queue(self, batch: Iterable[Forwarded]) -> None:
        """Let requests wait for the next command."""
        self.waiting += batch

    def next_command(self, wall: int) -> bytes:
        """Make a command of the waiting requests, with a ping for each active session.

        Call this only if no command is in flight.
        """
        # A command is a list of steps. A ping belongs to no connection.
        steps = [
            RequestBatch(OpCode.ping, connection=0, session=session)
            for session in self.sessions.heard
        ]
        self.sessions.heard.clear()
        self._local_steps = [None] * len(steps)  # no client waits for these pings
        waiting = self.waiting
        size = 0
        while waiting and size < FULL:
            # The requests that share one context, because they arrived together, become
            # one step.
            context, _, _ = waiting[0]
            requests = []
            while waiting and waiting[0][0] is context and size < FULL:
                _, xid, body = waiting.popleft()
                requests.append((xid, body))
                size += REQUEST_OVERHEAD + len(body)
            # If the client has disconnected, the number is 0, and all servers skip it.
            number = 0
            if context.connection is not None:
                number = self._connection_numbers.get(context.connection, 0)
            frames = frames_of(context.type, requests)
            step = RequestBatch(
                context.type, number, context.session, context.ids, frames
            )
            steps.append(step)
            self._local_steps.append(LocalStep(context, len(requests)))
            if recording.rule_recorder:
                xids = [xid for xid, _ in requests]
                recording.rule_recorder.requests_packed(
                    context.connection, context.type, xids
                )
        self.under_way = self.log.next_of(self.origin, wall, steps)
        if recording.rule_recorder:
            recording.rule_recorder.command_made(self.under_way, by=self.next_command)
        return self.under_way

    # -- from the log to the tree and the clients --------------------------------------

    def deliver(self, entry: Deliver, now: Now) -> int:
        """Apply the next entry of the log. Raises BrokenLog.

        Return how many requests of this server's own clients were in it.
        """
        command = self.log.take(entry)
        if command is None:  # a duplicate, or an entry that the log has made itself
            return 0
        self.sessions.advance(command.wall)
        if command.origin == self.origin:  # it is this server's own command
            local_steps = self._local_steps
            self._local_steps = []
            self.under_way = None
        else:
            local_steps = [None] * len(command.steps)
        self._chain.final.now = now.elapsed
        for step, local_step in zip(command.steps, local_steps, strict=True):
            sender = (command.origin, step.connection)
            self._apply_step(step, sender, local_step, now)
            self._commit_prepared(command.origin)

        # Expire sessions and containers as a standalone server does, by the log's time.
        Server.tick(self, self.sessions.time)
        self._commit_prepared(origin=0)  # no client has asked for these writes
        while self._just_opened:
            # Handle what the client sent while it waited for its session.
            self.receive(self._just_opened.pop(), b"", now)
        return _request_count(local_steps)

    def _commit_prepared(self, origin: int) -> None:
        """Apply and answer the transactions that Prep has made.

        They need not wait for a disk, because a delivered command is already durable.
        """
        records = self.take_records()
        self._chain.sync.durable(len(records))
        for record in records[-RECENT:]:  # the last few are kept for the board
            self._last_written = Written(record, self.log.index, origin)
            self.recent.append(self._last_written)

    def _apply_step(
        self, step: RequestBatch, sender: Owner, local_step: LocalStep | None, now: Now
    ) -> None:
        """Carry out one step. `local_step` is None unless its client is here."""
        log_time = self.sessions.time
        session = self.sessions.sessions.get(step.session)
        if step.type == OpCode.ping:
            if session is not None:
                self.sessions.track(session.id, session.timeout, log_time.elapsed)
            return

        connection = self._stand_in  # discards the replies to another server's client
        arrival = now
        if local_step is not None and local_step.context.connection is not None:
            connection = local_step.context.connection
            arrival = local_step.context.now
        # `_hot_writes` makes the transactions of the fast paths. They get the log's
        # time. The arrival matters only for the statistics.
        self._hot_writes.now = Now(log_time.wall, arrival.elapsed)

        if step.type in (OpCode.create_session, RESUME):
            self._open_session(step, sender, connection, session)
        elif session is None or self._owners[session.id] != sender:
            # The session has ended, or its client has moved since it sent this request.
            connection.close()
        elif step.type == OpCode.sync:
            self._answer_syncs(step, connection)
        else:
            if local_step is not None:
                # `forward` has counted these writes, and the processor that logs them
                # will count them again.
                connection.written -= local_step.request_count
            connection.session = session
            self._prepare_writes(step, connection)

    def _open_session(
        self,
        step: RequestBatch,
        sender: Owner,
        connection: Connection,
        session: Session | None,
    ) -> None:
        """Give a new session to a connection, or move the existing `session` to it.

        From this index on, writes from the session's earlier connections are skipped.
        """
        if not step.connection:
            return  # the client disconnected before this step was submitted
        # The step's only request carries the timeout in the place of its xid.
        timeout, _, _ = request_at(step.frames, 0)
        time = self.sessions.time
        if step.type == OpCode.create_session:
            session = self.sessions.create(timeout, time.elapsed)
            txn = CreateSessionTxn(timeout)
            # The request has no connection, because this method answers the client.
            request = Request(None, session.id, 0, step.type, txn, (), time)
            self._chain.prep.process(request)
        elif session is not None:
            session.timeout = timeout
            self.sessions.track(session.id, timeout, time.elapsed)
            if session.id in self.connections:  # close its old connection here
                self.connections.pop(session.id).close()
        if session is not None:
            # `_owners` does the check for moved sessions, so Prep must accept them all.
            session.owner = HERE
            self._owners[session.id] = sender
        if not connection.closing:  # the client is connected to this server
            connection.session = session
            connection.applied = connection.written  # none of its requests is open
            self._chain.final.finish_session(connection, valid=session is not None)
            self._just_opened.append(connection)

    def _answer_syncs(self, step: RequestBatch, connection: Connection) -> None:
        """Answer syncs. The log has ordered them after all acknowledged writes."""
        at = 0
        while at < len(step.frames):
            xid, body_start, body_end = request_at(step.frames, at)
            path = step.frames[body_start:body_end]  # the reply repeats it
            connection.reply(xid, self.database.tree.last_processed_zxid, body=path)
            self._chain.final.count_answered(connection)
            at = body_end

    def _prepare_writes(self, step: RequestBatch, connection: Connection) -> None:
        """Make transactions of a step's writes, on the fast path where possible."""
        frames = step.frames
        fast_path = self._delivery_fast_paths.get(step.type)
        at = 0
        while True:
            if fast_path is not None:
                at = fast_path(connection, frames, at)  # returns where it has stopped
            if at >= len(frames):
                return
            # The general path takes one write, and then the fast path tries again.
            xid, body_start, body_end = request_at(frames, at)
            type, record = decode_write(step.type, frames[body_start:body_end])
            if type == OpCode.close_session:
                del self._owners[step.session]
            now = self._hot_writes.now  # `_apply_step` has put the log's time there
            self._chain.prep.process(
                Request(connection, step.session, xid, type, record, step.ids, now)
            )
            at = body_end

    def _expire(self, session: Session) -> None:
        super()._expire(session)
        del self._owners[session.id]

    # -- snapshots ---------------------------------------------------------------------

    def state(self) -> bytes:
        """Encode everything that follows from the entries so far."""
        progress: Progress = {
            "log": self.log.progress(),
            "sessions": self.sessions.progress(),
            "containers": self.containers.progress(),
            "owners": list(self._owners.items()),
        }
        if self._last_written is not None:
            record, entry, origin = self._last_written
            progress["last_written"] = (b64encode(record).decode(), entry, origin)
        return pack_state(self.log.index, self.database, progress)

    def resume(self, progress: Progress) -> None:
        """Let a new server, which was made with a snapshot's database, go on there."""
        self.log.resume(progress["log"])
        self.sessions.resume(progress["sessions"])
        self.containers.resume(progress["containers"])
        for session_id, (origin, connection) in progress["owners"]:
            self._owners[session_id] = (origin, connection)
        if "last_written" in progress:  # the board shows a tree only with a write
            record, entry, origin = progress["last_written"]
            self._last_written = Written(b64decode(record), entry, origin)
            self.recent.append(self._last_written)


def _request_count(local_steps: Iterable[LocalStep | None]) -> int:
    return sum(step.request_count for step in local_steps if step is not None)
