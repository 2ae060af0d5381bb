"""A ZooKeeper server without sockets, disk or clock.

It turns requests into log records and replies. Its caller does all input and output:

    server = Server(database, Settings(), now)
    connection = server.connect("10.1.2.3", now)  # a client has connected
    server.receive(connection, data, now)         # it has sent some bytes
    records = server.take_records()               # log these, with one fsync for all
    server.durable(len(records), now)             # they are on disk
    for connection in server.take_spoken():       # send `connection.out` to each
        ...
    server.receive(connection, b"", now)          # if it was `full`, after sending
    server.tick(now)                              # about once per tick
    server.closed(connection)                     # the connection has ended

Writes that arrive together are a batch: call `receive` for all data, and then write the
log once. A read is answered when it is received, and a write when it is durable. A read
that follows a write on the same connection is answered after that write, so that
replies have the order of their requests.

(Apache: ZooKeeperServer.java, NIOServerCnxn.java.)
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import (
    Connection,
    Follower,
    Latency,
    Read,
    RequestHandler,
    Served,
)
from consensus_lab.zookeeper.core.containers import ContainerManager
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.processors import Chain
from consensus_lab.zookeeper.core.processors.audit import Audit, AuditRequestProcessor
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.processors.hot_writes import HotWrites, TakeBatch
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.core.processors.reads import WAYS, HotReads, Reads
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.requests import (
    HERE,
    LargeRequests,
    Request,
    creates_ephemeral,
    decode_write,
)
from consensus_lab.zookeeper.core.session_opening import (
    Admit,
    Identification,
    SessionOpening,
)
from consensus_lab.zookeeper.core.sessions import Session, SessionTracker
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import HEAD, LENGTH
from consensus_lab.zookeeper.wire.opcodes import WRITES, OpCode
from consensus_lab.zookeeper.wire.records import DeleteContainerRequest

HEAD_SIZE = HEAD.size
"""The bytes before the body of a request: its length, its xid and its type."""

MAX_UNSENT_BYTES = 1024 * 1024
"""After replies of this many bytes, a client's requests wait until those are sent."""

ASSUMED_REPLY_SIZE = MAX_UNSENT_BYTES // 256
"""The size that is assumed for the reply to a read that must wait for a write."""

READS = frozenset({*WAYS, OpCode.ping})
"""The types of reads. A server that forwards its writes treats a sync as a write."""

NO_HANDLERS: Mapping[int, Any] = {}
"""An empty table of handlers. With it, each request of a client is checked first."""


class Server:
    """A standalone server, whose state is in `database`.

    It is not a kernel `Process`, because a `Context` for each request would cost more
    than the request. But it gives the same guarantee as a kernel `Node`, with the same
    methods: it sends nothing that depends on a record from `take_records` until
    `durable` reports that this record is on disk.

    `admit` may refuse a client that asks for a session. `audit` logs who writes what.
    """

    # This is called before a session ends because its client is silent.
    on_timeout: Callable[[Session], None] | None = None
    # Subclasses replace the class that begins and ends sessions, and the set of the
    # request types that go to `take_write`.
    _opening_class: type[SessionOpening] = SessionOpening
    _write_types = WRITES
    connection_class = Connection  # a student's class may take its place
    _most_at_once = 0  # the most writes for one call of Sync's `durable`; 0 means all
    _assumed_size = 0  # counted for each reply that a student's rule may have made

    def __init__(
        self,
        database: Database,
        settings: Settings,
        now: Now,
        admit: Admit = lambda request: True,
        audit: Audit | None = None,
    ) -> None:
        database.delete_orphaned_ephemerals()
        self.database = database
        self.settings = settings
        self.now = now

        self.latency = Latency()
        self.received = 0  # packets
        self.closed_sessions = 0
        self.expired_sessions = 0
        self.throttled = 0  # requests refused because they waited too long
        self.unheard = 0  # writes whose clients disconnected before the reply

        self.sessions = self._make_tracker(now)
        for session_id, timeout in database.sessions.items():
            self.sessions.track(session_id, timeout, now.elapsed)
        self.connections: dict[int, Connection] = {}  # by session id
        self._connections_with_output: dict[Connection, None] = {}  # an ordered set

        self.authority = Authority(settings)
        self.containers = ContainerManager(settings, now)
        self._chain = self._make_chain(audit)
        self._identification = Identification(settings)
        self._opening = self._opening_class(
            settings, database.tree, self.sessions, self.connections, self._chain, admit
        )
        # This limits the total size of the large writes that are not applied yet.
        self.large = LargeRequests(
            settings.large_request_threshold, settings.large_requests_most
        )

        self._reads = Reads(database.tree, settings, self.authority)
        # The two "hot" objects handle the most frequent requests with less overhead.
        self._hot_reads = HotReads(database.tree, self._reads)
        self._hot_writes = HotWrites(*self._chain)
        # These tables have only the frequent types of requests. They are kept small,
        # because the simulator copies a whole server at each step.
        self._fast_reads = self._make_fast_reads()
        # The fast paths for writes bypass the processor that writes the audit log.
        self._fast_paths = {} if audit else self._make_fast_paths()

    def _make_tracker(self, now: Now) -> SessionTracker:
        return SessionTracker(
            self.settings.tick_time, self.settings.server_id, now.elapsed
        )

    def _make_chain(self, audit: Audit | None) -> Chain:
        """Create the processors Prep, Sync and Final.

        Each passes requests on to the next, so they are created in reverse order.
        """
        changes = OutstandingChanges(self.database.tree)
        final = FinalRequestProcessor(
            self.database, changes, self.sessions, self.connections, self.latency
        )
        if audit:
            auditor = AuditRequestProcessor(final, self.settings.providers, audit)
            sync = SyncRequestProcessor(auditor)
        else:
            sync = SyncRequestProcessor(final)
        prep = PrepRequestProcessor(
            self.settings, self.authority, changes, self.sessions, sync
        )
        return Chain(prep, sync, final)

    # -- input from clients ------------------------------------------------------------

    def take_no_short_cuts(self) -> None:
        """Turn the fast paths off, so that a replaced part sees every request."""
        self.authority.unchecked_acl = None
        self._fast_reads = {}
        self._fast_paths = {}
        self._assumed_size = ASSUMED_REPLY_SIZE
        self._most_at_once = 100  # a student's `durable` may call itself for each write

    def connect(self, address: str, now: Now, ids: Ids = ()) -> Connection:
        """Register a new client. `ids` are those that its TLS certificate proves."""
        return self.connection_class(
            address, ids, self.authority, self._connections_with_output, now.elapsed
        )

    def receive(self, connection: Connection, data: bytes, now: Now) -> None:
        """Handle bytes from a client. They may begin and end anywhere in a frame."""
        if connection.closing:
            return
        self._set_time(now)
        data = connection.rest.add(data)  # prepends what was left over last time
        at = 0  # the offset of the first byte that is not handled yet
        session = connection.session
        if session is None:
            at = self._opening.greet(connection, data, now)
        else:
            is_open = self.sessions.touch(session.id, connection.timeout, now.elapsed)
            if recording.recorder:
                recording.recorder.session_touched(bool(is_open), self.sessions.touch)
            if not is_open:
                return  # this connection is about to close
        # `greet` may have given the connection a session, or closed it.
        if connection.session is not None and not connection.closing:
            at = self._take_frames(connection, data, at)
            if len(data) - at >= LENGTH.size:
                self._check_frame_length(connection, data, at)
        if at < len(data):
            # Keep the unhandled bytes, such as half a frame, for the next call.
            connection.rest.keep_frames(data[at:], self.settings.longest_frame)
        if connection.out:
            self._connections_with_output[connection] = None  # an ordered set

    def closed(self, connection: Connection) -> None:
        """Remove a connection that has ended.

        Its watches are deleted, but its session stays open until it expires.
        """
        connection.closing = True
        # Count the client's writes whose replies it will never get.
        self.unheard += connection.written - connection.applied
        self.database.tree.data_watches.forget(connection)
        self.database.tree.child_watches.forget(connection)
        if self.connections.get(connection.session_id) is connection:
            del self.connections[connection.session_id]
        self._connections_with_output.pop(connection, None)

    # -- disk and clock ----------------------------------------------------------------

    def take_records(self) -> list[bytes]:
        """Remove and return the new log records. Call `durable` after the fsync."""
        return self._chain.sync.take_records()

    def take_batch(self) -> list[Any]:
        """Remove and return the new writes, in the form in which they leave the server.

        Here they are log records. A server that forwards its writes returns requests.
        """
        return self.take_records()

    def durable(self, count: int, now: Now) -> None:
        """Apply and answer the next `count` transactions, which are now on disk.

        The reads that waited for them are answered, too.
        """
        self._set_time(now)
        while self._most_at_once and count > self._most_at_once:
            self._chain.sync.durable(self._most_at_once)
            count -= self._most_at_once
        self._chain.sync.durable(count)

    def tick(self, now: Now) -> None:
        """End expired sessions, and delete unused containers and expired TTL nodes."""
        self._set_time(now)
        for session in self.sessions.expired(now.elapsed):
            if self.on_timeout is not None:
                self.on_timeout(session)
            self._expire(session)
        for path in self.containers.due(self.database.tree, now):
            record = DeleteContainerRequest(path)
            # The server makes this request itself, so it has no client and no session.
            request = Request(
                connection=None,
                session_id=0,
                xid=0,
                type=OpCode.delete_container,
                record=record,
                ids=(),
                now=now,
            )
            self._chain.prep.process(request)

    def expire(self, session_id: int, now: Now) -> None:
        """End a session now, as if its client had been silent for too long."""
        self._set_time(now)
        session = self.sessions.sessions.get(session_id)
        if session is not None and not session.closing:
            session.closing = True
            self._expire(session)

    def _expire(self, session: Session) -> None:
        self._opening.expire(session, self.now)
        self.expired_sessions += 1
        self.closed_sessions += 1

    def take_spoken(self) -> list[Connection]:
        """Remove and return the connections that have new output or must be closed."""
        connections = list(self._connections_with_output)
        self._connections_with_output.clear()
        return connections

    @property
    def outstanding(self) -> int:
        """The number of writes that are not applied yet."""
        return len(self._chain.sync)

    @property
    def last_zxid(self) -> int:
        """The last zxid that was assigned to a write, which may not be applied yet."""
        return self._chain.prep.zxid

    @property
    def remade_replies(self) -> int:
        """How often the answer to getData was not cached, and had to be encoded."""
        return self._hot_reads.remade

    def _set_time(self, now: Now) -> None:
        self.now = now
        self._hot_writes.now = now
        self._chain.final.now = now.elapsed

    # -- frames ------------------------------------------------------------------------

    def _take_frames(self, connection: Connection, data: bytes, at: int) -> int:
        """Handle the complete frames from the offset `at` on. Return where they end.

        Every request passes through this loop, so it is written for speed.
        """
        may_send = self._identification.admits(connection) and not connection.throttled
        reads = self._fast_reads if may_send else NO_HANDLERS
        longest, end = self.settings.longest_frame, len(data)
        count = xid = type = reply_bytes = 0
        while end - at >= HEAD_SIZE and reply_bytes < MAX_UNSENT_BYTES:
            length, xid, type = HEAD.unpack_from(data, at)
            frame_end = at + 4 + length  # the length does not count its own 4 bytes
            if frame_end > end or not 8 <= length <= longest:
                break  # the frame is incomplete, or its length is impossible
            if type in self._fast_paths and may_send:
                batch_end = self._take_on_fast_path(type, connection, data, at)
                if batch_end > at:
                    at = batch_end
                    continue
            count += 1
            read = (reads.get(type) or self._general_read(type)) if reads else None
            if read is None:
                handle = self._handler_for(type, may_send=may_send)
                if handle(connection, xid, data, at + HEAD_SIZE, frame_end):
                    break  # the rest of the data must be ignored
                reply_bytes += self._assumed_size if type in READS else 0
            elif connection.written > connection.applied:
                # The client has unanswered writes, and this read must wait for them.
                # Such a read is called a "follower" of those writes.
                connection.followers.append(
                    Follower(
                        connection.written, read, xid, data[at + HEAD_SIZE : frame_end]
                    )
                )
                reply_bytes += ASSUMED_REPLY_SIZE
            else:
                reply_bytes += read(connection, xid, data, at + HEAD_SIZE, frame_end)
            at = frame_end
        connection.full = reply_bytes >= MAX_UNSENT_BYTES
        self._update_statistics(connection, count, xid, type)
        return at

    def _handler_for(self, type: int, *, may_send: bool) -> RequestHandler:
        if may_send and type in self._write_types:
            return partial(self._take_any_write, type)
        return partial(self._take_with_checks, type)

    def _check_frame_length(self, connection: Connection, data: bytes, at: int) -> None:
        """Close the connection, without a reply, if the next length is invalid."""
        (length,) = LENGTH.unpack_from(data, at)
        longest = self.settings.longest_frame
        if not 8 <= length <= longest:  # the xid and the type alone have 8 bytes
            # The caller logs the length of a frame that is too long. 0 means none.
            connection.too_long = length if length > longest else 0
            connection.close()

    def _take_on_fast_path(
        self, type: int, connection: Connection, data: bytes, at: int
    ) -> int:
        """Handle a batch of writes of one type, and return the offset after it.

        The batch ends before the first unusual write, so it may be empty.
        """
        session = connection.session
        if session is None or not self._may_use_fast_path(session):
            return at
        if len(data) - at > self.settings.longest_frame:
            return at  # a fast path would not notice a frame that is too long
        written_before = connection.written
        batch_end = self._fast_paths[type](connection, data, at)
        batch_size = connection.written - written_before
        self.received += batch_size
        connection.received += batch_size
        return batch_end

    def _may_use_fast_path(self, session: Session) -> bool:
        """Return whether the session is known to belong to this server.

        Otherwise Prep must check the session's owner for each request.
        """
        return session.owner is HERE  # and not another server of the ensemble

    def _update_statistics(
        self, connection: Connection, count: int, last_xid: int, last_type: int
    ) -> None:
        """Count requests that arrived together."""
        self.received += count
        connection.received += count
        is_read = last_type in READS and last_type not in self._write_types
        if is_read and not connection.waiting:
            # All of them were answered at once, so their latency is 0.
            self.latency.add(0, count)
            connection.latency.add(0, count)
            zxid = self.database.tree.last_processed_zxid
            connection.last = Served(last_type, last_xid, zxid)
            connection.last_response = self.now.elapsed

    def _take_with_checks(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> bool | None:
        """Handle a request that is not a plain read or write of an admitted client.

        It may authenticate the client, have an unknown type, or come from a client that
        must be refused. Return True if the client's further requests are to be ignored.
        """
        if type == OpCode.auth:
            return self._identification.authenticate(connection, xid, data[at:end])
        if type == OpCode.sasl:
            return self._identification.exchange(connection, xid, data[at:end])
        if not self._identification.admits(connection):
            return self._identification.refuse(
                connection, xid, Code.SESSIONCLOSEDREQUIRESASLAUTH
            )
        if connection.throttled and type not in (OpCode.ping, OpCode.close_session):
            self.throttled += 1
            self._refuse(connection, xid, Code.THROTTLEDOP)
            return False
        if type == OpCode.close_session:
            return self._close_session(connection, xid, data, at, end)
        if type in self._write_types:
            return self._take_any_write(type, connection, xid, data, at, end)
        read = self._general_read(type)
        if read is not None:
            connection.answer_in_turn(read, xid, data[at:end])
            return False
        connection.reply(xid, -1, Code.UNIMPLEMENTED)  # the zxid -1, as Apache sends it
        connection.close()
        return True

    # -- reads and writes --------------------------------------------------------------

    def _make_fast_reads(self) -> dict[int, Read]:
        """Return the function that answers each frequent type of read."""
        return {
            OpCode.get_data: self._hot_reads.get_data,
            OpCode.exists: self._hot_reads.exists,
            OpCode.get_children: self._hot_reads.get_children,
            OpCode.ping: self._hot_reads.ping,
        }

    def _general_read(self, type: int) -> Read | None:
        """Return the function that answers this type of request, if it is a read."""
        if type not in READS or type in self._write_types:
            return None
        if type in WAYS:
            return partial(self._reads.answer, type)
        return self._hot_reads.ping

    def _make_fast_paths(self) -> dict[int, TakeBatch]:
        """Return the function that handles a batch of each frequent type of write."""
        # These functions check neither quotas nor sizes, and always write a digest.
        has_digests = self._chain.prep.changes.tree_digest is not None
        if self.settings.enforce_quota or self.large.limited or not has_digests:
            return {}
        fast_paths: dict[int, TakeBatch] = {OpCode.set_data: self._hot_writes.set_data}
        for type in (int(OpCode.create), int(OpCode.create2)):
            fast_paths[type] = partial(self._hot_writes.create, type)
        return fast_paths

    def take_write(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> None:
        """Pass the write whose body is ``data[at:end]`` to the chain of processors.

        Every write that takes no fast path comes here. One that cannot be decoded is
        refused by Prep, and so it uses a zxid, too.
        """
        session = connection.session
        assert session is not None
        type, record = decode_write(type, data[at:end])
        if session.local and creates_ephemeral(record):
            # All servers must know the session that owns an ephemeral node.
            is_upgraded = self._opening.upgrade(session, self.now)
            if not is_upgraded:
                self._refuse(connection, xid, Code.EPHEMERALONLOCALSESSION)
                return
        request = Request(
            connection, session.id, xid, type, record, connection.ids, self.now
        )
        self._chain.prep.process(request)

    def _take_any_write(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> bool:
        """Handle a write. Return True if the client's further requests are ignored."""
        if self.large.limited:
            # `large` limits the total size of the large writes that are not applied.
            next_zxid = self._chain.prep.zxid + 1
            last_applied_zxid = self.database.tree.last_processed_zxid
            if not self.large.admit(end - at, next_zxid, last_applied_zxid):
                connection.close()
                return True
        self.take_write(type, connection, xid, data, at, end)
        return False

    def _close_session(
        self, connection: Connection, xid: int, data: bytes, at: int, end: int
    ) -> bool:
        """Handle the client's last request. All data after it is ignored."""
        self.closed_sessions += 1
        self._opening.close(connection, xid, self.now)
        return True

    def _refuse(self, connection: Connection, xid: int, code: Code) -> None:
        """Refuse a request without a transaction.

        Like a read, the refusal waits until the client's earlier writes are answered.
        """

        def send_refusal(
            connection: Connection, xid: int, data: bytes, at: int, end: int
        ) -> int:
            connection.reply(xid, self.database.tree.last_processed_zxid, code)
            return 0  # the size of the reply, which is negligible

        connection.answer_in_turn(send_refusal, xid, b"")
