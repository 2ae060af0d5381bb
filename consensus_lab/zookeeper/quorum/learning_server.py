"""The server that the clients of a follower or an observer connect to.

It answers reads itself, and forwards writes to the leader. A forwarded write comes back
as a committed transaction, like the writes of all other clients, and is recognized by
its session and its cxid. The leader receives the requests of a session in order, so a
transaction that comes back answers the oldest waiting request of its session.

If a client moves here, the leader refuses any request that the client's previous server
forwards later. A client that restarts its xids on each connection may then lose this
connection, too, because the refusal may have the xid of its new request. Judging by
its source code, Apache's server does the same.

(Apache: FollowerZooKeeperServer.java, FollowerRequestProcessor.java,
CommitProcessor.java, LearnerSessionTracker.java.)
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any

from consensus_lab.protocols.zab.messages import REQUEST, REVALIDATE, Txn
from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import HEADER_SIZE, Connection, Served
from consensus_lab.zookeeper.core.data_node import STAT
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.forwarding import (
    FREQUENT,
    ForwardingServer,
    RequestContext,
)
from consensus_lab.zookeeper.core.processors import Chain
from consensus_lab.zookeeper.core.processors.audit import Audit, AuditRequestProcessor
from consensus_lab.zookeeper.core.processors.final import (
    FastCreate,
    FinalRequestProcessor,
)
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.replay import Create, Replay, Write
from consensus_lab.zookeeper.core.requests import (
    HERE,
    Batch,
    Request,
    creates_ephemeral,
    decode_write,
)
from consensus_lab.zookeeper.core.session_opening import SessionOpening
from consensus_lab.zookeeper.core.sessions import Session, SessionTracker
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import REPLY
from consensus_lab.zookeeper.wire.jute import buffer, encode
from consensus_lab.zookeeper.wire.numbers import LONG_MASK
from consensus_lab.zookeeper.wire.opcodes import WRITES, OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, SyncRequest

MAY_CREATE_EPHEMERAL = frozenset({OpCode.create, OpCode.create2, OpCode.multi})
"""The requests that may create an ephemeral node, which needs a global session."""


@dataclass(eq=False, repr=False)
class ReturningClients(SessionOpening):
    """Resumes the sessions of clients that reconnect, with the help of the leader.

    That takes two round trips: the leader first confirms that the session is open, and
    then answers a sync. The client gets its ConnectResponse only after both.
    """

    # The connections that wait for each of the two steps, with their session ids.
    awaiting_check: dict[Connection, int] = field(default_factory=dict)
    awaiting_sync: dict[Connection, int] = field(default_factory=dict)
    unsent_checks: list[REVALIDATE] = field(default_factory=list)
    unanswered_checks: int = 0

    def greet(self, connection: Connection, data: bytes, now: Now) -> int:
        """Handle the first frame, and nothing more until the session is resumed."""
        if connection in self.awaiting_check or connection in self.awaiting_sync:
            return 0
        return super().greet(connection, data, now)

    def _reopen(
        self, connection: Connection, request: ConnectRequest, now: Now
    ) -> None:
        """Ask the leader whether a session is open, unless it is a local one."""
        session_id = request.session_id
        session = self._sessions.sessions.get(session_id)
        if session is not None and session.local:
            super()._reopen(connection, request, now)
            return
        self._disconnect(session_id)
        if not self._check_password(connection, request):
            return
        self.awaiting_check[connection] = session_id
        self.unsent_checks.append(REVALIDATE(session_id, connection.timeout))

    def _disconnect(self, session_id: int) -> None:
        """Also close an earlier call of this session that still waits for the leader.

        Otherwise both calls would be accepted, and the client could write on both.
        """
        super()._disconnect(session_id)
        for waiting in (self.awaiting_check, self.awaiting_sync):
            for connection, requested_session in list(waiting.items()):
                if requested_session == session_id:
                    del waiting[connection]
                    connection.close()

    def answered(self, session: int, valid: bool) -> list[Connection]:
        """Handle the leader's answer about a session.

        If the session is open, return the connections that asked for it, which now need
        a sync. Otherwise refuse them, and return none.
        """
        confirmed = []
        for connection, requested_session in list(self.awaiting_check.items()):
            if requested_session != session:
                continue
            del self.awaiting_check[connection]
            if valid:
                self.awaiting_sync[connection] = session
                confirmed.append(connection)
            else:
                self._chain.final.finish_session(connection, valid=False)
        return confirmed


class LearningServer(ForwardingServer):
    """Serves the clients of a follower or an observer.

    `take_batch` returns the writes for the leader, and `committed` applies the
    transactions that come back.
    """

    sessions: LearnerSessionTracker
    _opening: ReturningClients
    _opening_class = ReturningClients

    def _make_chain(self, audit: Audit | None) -> Chain:
        """Create a chain whose first processor forwards writes instead of checking."""
        changes = OutstandingChanges(self.database.tree)
        # A learner has no outstanding changes, so its tree computes the digest itself.
        changes.end()
        final = FinalRequestProcessor(
            self.database, changes, self.sessions, self.connections, self.latency
        )
        auditor = None
        if audit:
            auditor = AuditRequestProcessor(final, self.settings.providers, audit)
        self._commits = CommitProcessor(self.database, final, auditor)
        self._forwarder = ForwardingProcessor(changes, self._commits)
        return Chain(self._forwarder, SyncRequestProcessor(final), final)

    def _make_tracker(self, now: Now) -> SessionTracker:
        return LearnerSessionTracker(
            self.settings.tick_time, self.settings.server_id, now.elapsed
        )

    def _may_use_fast_path(self, session: Session) -> bool:
        """Return False for a local session, whose writes may need it to be upgraded."""
        return not session.local

    # -- to the leader -----------------------------------------------------------------

    def closed(self, connection: Connection) -> None:
        self._opening.awaiting_check.pop(connection, None)
        self._opening.awaiting_sync.pop(connection, None)
        super().closed(connection)

    def take_write(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> None:
        """Forward a write. If it creates an ephemeral node, upgrade a local session."""
        session = connection.session
        if session is not None and session.local and type in MAY_CREATE_EPHEMERAL:
            # A write that cannot be decoded is forwarded, and the leader refuses it.
            _, record = decode_write(type, data[at:end])
            if creates_ephemeral(record):
                is_upgraded = self._opening.upgrade(session, self.now)
                if not is_upgraded:
                    self._refuse(connection, xid, Code.EPHEMERALONLOCALSESSION)
                    return
        super().take_write(type, connection, xid, data, at, end)

    def forward(
        self, context: RequestContext, requests: Sequence[tuple[int, bytes]]
    ) -> None:
        self._forwarder.forward(context, requests)

    def tick(self, now: Now) -> None:
        """Expire local sessions. The leader expires all others."""
        self._set_time(now)
        for session in self.sessions.expired(now.elapsed):
            if self.on_timeout is not None:
                self.on_timeout(session)
            self._opening.expire(session, now)
            self.expired_sessions += 1

    def take_batch(self) -> list[Any]:
        """Remove and return the session checks, writes and syncs for the leader."""
        checks = self._opening.unsent_checks
        self._opening.unsent_checks = []
        self._opening.unanswered_checks += len(checks)
        requests = self._forwarder.forwarded
        self._forwarder.forwarded = []
        return [*checks, *requests]

    @property
    def outstanding(self) -> int:
        waiting_writes = sum(map(len, self._commits.waiting.values()))
        return waiting_writes + len(self._forwarder.syncs)

    def touched(self) -> tuple[tuple[int, int], ...]:
        """Return the id and the timeout of each session active since the last call."""
        active_sessions = tuple(self.sessions.touched.items())
        self.sessions.touched = {}
        return active_sessions

    def touch(self, sessions: Iterable[tuple[int, int]], now: Now) -> None:
        """Add the active sessions of an observer to those that `touched` reports."""
        self.sessions.touched.update(sessions)

    # -- from the leader ---------------------------------------------------------------

    def committed(self, txns: Sequence[Txn], now: Now) -> int:
        """Apply committed transactions. Return how many answer a request from here."""
        self._set_time(now)
        return self._commits.process(txns, now)

    def synced(self, now: Now) -> int:
        """Answer the oldest sync, now that all commits before it have arrived.

        Return the number of answers, which is 0 if no sync was waiting.
        """
        self._set_time(now)
        if not self._forwarder.syncs:
            return 0
        connection, xid, path = self._forwarder.syncs.popleft()
        if recording.recorder:
            recording.recorder.sync_confirmed(connection, xid, by=self.synced)
        if connection in self._opening.awaiting_sync:
            # This server sent the sync itself, for a client that has moved here.
            self._greet(connection)
        else:
            connection.reply(xid, self.database.tree.last_processed_zxid, 0, path)
            self._chain.final.count_answered(connection)
        return 1

    def revalidated(self, session: int, valid: bool, now: Now) -> int:
        """Handle the leader's answer about the session of a client that has moved here.

        If the session is open, this server first syncs with the leader, so that the
        client finds everything that it wrote through its previous server. This also
        protects clients that restart their xids on every connection: without the sync,
        they could take the answer to an earlier request for the answer to a new one.

        Return the number of answers, which is 0 if this server has not asked.
        """
        self._set_time(now)
        if not self._opening.unanswered_checks:
            return 0
        self._opening.unanswered_checks -= 1
        for connection in self._opening.answered(session, valid):
            context = RequestContext(
                connection, session, int(OpCode.sync), connection.ids, now
            )
            self.forward(context, [(0, encode(SyncRequest("/")))])
        return 1

    def _greet(self, connection: Connection) -> None:
        """Accept a client that has moved here, once its sync has been answered."""
        connection.applied += 1  # the sync was counted as one of its writes
        session_id = self._opening.awaiting_sync.pop(connection)
        # The session may have ended since the leader confirmed it.
        is_open = session_id in self.database.sessions
        if is_open:
            connection.session = self.sessions.track(
                session_id, connection.timeout, self.now.elapsed
            )
            connection.session.owner = HERE
        self._chain.final.finish_session(connection, valid=is_open)
        if connection.rest.kept:
            # Handle what the client sent while it waited for its session.
            self.receive(connection, b"", self.now)


class ForwardingProcessor:
    """The first processor of a learner's chain. It collects requests for the leader."""

    def __init__(self, changes: OutstandingChanges, commits: CommitProcessor) -> None:
        self.zxid = 0  # a learner assigns no zxids
        self.changes = changes
        self.forwarded: list[REQUEST] = []  # those that are not sent yet
        # The connection, the xid and the encoded path of each unanswered sync.
        self.syncs: deque[tuple[Connection, int, bytes]] = deque()
        self._commits = commits

    def process(self, request: Request) -> None:
        """Forward the beginning or the end of a session."""
        body = encode(request.record) if request.type == OpCode.create_session else b""
        context = RequestContext(
            request.connection,
            request.session_id,
            int(request.type),
            request.ids,
            request.now,
        )
        self.forward(context, [(request.xid, body)])

    def forward(
        self, context: RequestContext, requests: Sequence[tuple[int, bytes]]
    ) -> None:
        """Queue requests, each an xid and a body, and expect an answer to each."""
        connection, session, type, ids, _ = context
        authinfo = tuple([(id.scheme or "", id.id or "") for id in ids])
        self.forwarded += [
            REQUEST(session, xid, type, body, authinfo) for xid, body in requests
        ]
        if connection is not None:
            connection.written += len(requests)
        # The leader answers a sync with a SYNC, and a write with its transaction.
        if type == OpCode.sync and connection is not None:
            self.syncs += [(connection, xid, path) for xid, path in requests]
        else:
            self._commits.expect(context, requests)


class LearnerSessionTracker(SessionTracker):
    """Tracks the sessions of a learner.

    Only local sessions expire here. The leader expires the global ones, so the learner
    reports to it which of those are active.
    """

    def __init__(self, tick: int, server_id: int, now: int) -> None:
        super().__init__(tick, server_id, now)
        # The timeouts of the active global sessions that are not reported yet, by id.
        self.touched: dict[int, int] = {}

    def track(self, id: int, timeout: int, now: int, *, local: bool = False) -> Session:
        known = self.sessions.get(id)
        if local or (known is not None and known.local):
            return super().track(id, timeout, now, local=True)
        return self.sessions.setdefault(id, Session(id, timeout))

    def touch(self, id: int, timeout: int, now: int) -> bool:
        session = self.sessions.get(id)
        if session is None or session.closing or session.local:
            return super().touch(id, timeout, now)
        self.touched[id] = timeout
        return True

    def expired(self, now: int) -> Iterator[Session]:
        """Yield the local sessions that have expired, and mark them as closing."""
        for session in self.expiry.poll(now):
            if session.local:  # one that has become global may still be in the queue
                session.closing = True
                yield session


# -- applying what was committed -------------------------------------------------------

WaitingWrite = tuple[int, RequestContext, bytes]
"""A write that was forwarded to the leader: its xid, its context and its body."""


class CommitProcessor:
    """Applies committed transactions, and answers the clients that wait for them.

    With audit.enable, `auditor` logs the writes of this server's clients, because only
    this server knows their addresses. The transaction of a refused write contains only
    the error, so each request's body is kept until its transaction comes back.

    (Apache: CommitProcessor.java, FinalRequestProcessor.java.)
    """

    def __init__(
        self,
        database: Database,
        final: FinalRequestProcessor,
        auditor: AuditRequestProcessor | None,
    ) -> None:
        self.waiting: dict[int, deque[WaitingWrite]] = {}  # by session, oldest first
        self._database = database
        self._final = final
        self._auditor = auditor
        # The bodies of the writes that have come back, but are not audited yet.
        self._bodies_to_audit: deque[bytes] = deque()

    def expect(
        self, context: RequestContext, requests: Sequence[tuple[int, bytes]]
    ) -> None:
        """Note writes, each an xid and a body, that were forwarded to the leader."""
        queue = self.waiting.setdefault(context.session, deque())
        queue += [(xid, context, body) for xid, body in requests]

    def process(self, txns: Iterable[Txn], now: Now) -> int:
        """Apply committed transactions. Return how many answer a request from here."""
        answered = 0
        replay = Replay(self._database)
        # Consecutive transactions with the same context are the writes that one client
        # here has sent together. The context is None for those of other servers.
        for context, group in groupby(txns, key=self._pop_waiting_write):
            if context is None:
                for txn in group:
                    if not replay.take(txn.body):  # it is not a common transaction
                        replay.end()
                        self._apply(None, txn.body, now)
            else:
                records = [txn.body for txn in group]
                answered += len(records)
                replay.settle()
                self._answer(context, records, replay, now)
        replay.end()
        return answered

    def _pop_waiting_write(self, txn: Txn) -> RequestContext | None:
        """If a write from here waits for `txn`, remove it and return its context."""
        queue = self.waiting.get(txn.session)
        if queue is None:
            return None
        xid, context, body = queue[0]
        if xid != txn.cxid:
            return None
        queue.popleft()
        if not queue:
            del self.waiting[txn.session]
        if self._auditor is not None:
            self._bodies_to_audit.append(body)
        return context

    def _answer(
        self,
        context: RequestContext,
        records: Sequence[bytes],
        replay: Replay,
        now: Now,
    ) -> None:
        """Apply and answer the writes of one client, on the fast path if possible."""
        done = 0
        while done < len(records):
            common_count = self._answer_common(context, records[done:], replay)
            if common_count:
                done += common_count
                replay.last = records[done - 1]  # `end` will compare its digest
            else:
                replay.end()
                self._apply(context, records[done], now)
                done += 1

    def _answer_common(
        self, context: RequestContext, records: Sequence[bytes], replay: Replay
    ) -> int:
        """Apply and answer the first records, as long as `replay` can decode them.

        Return their number.
        """
        connection = context.connection
        if connection is None or context.type not in FREQUENT:
            return 0
        if self._auditor is not None:
            return 0  # only the general path is audited
        if context.type == OpCode.set_data:
            writes = _decode_while_possible(replay.read_write, records)
            if writes:
                self._answer_writes(connection, context.now, writes)
            return len(writes)
        creates = _decode_while_possible(replay.read_create, records)
        if creates:
            self._answer_creates(context, creates)
        return len(creates)

    def _answer_writes(
        self, connection: Connection, now: Now, writes: list[Write]
    ) -> None:
        """Apply setData transactions. Each reply has the Stat after its write."""
        tree = self._database.tree
        out = connection.room_for(len(writes))
        for group in self._final.split_at_waiting_reads(connection, writes):
            for cxid, zxid, time, path, data, version in group:
                node = tree.set_data(path, data, version, zxid, time)
                header = REPLY.pack(HEADER_SIZE + STAT.size, cxid, zxid, 0)
                out.append(header + node.encoded_stat())
            tree.last_processed_zxid = zxid
        last = Served(OpCode.set_data, cxid, zxid)
        self._final.update_statistics(connection, Batch(connection, now, writes), last)

    def _answer_creates(self, context: RequestContext, creates: list[Create]) -> None:
        """Encode the replies to creates, and let Final apply them as a leader does."""
        type = context.type
        replies_with_stat = type != OpCode.create
        writes: list[FastCreate] = []
        for cxid, zxid, parent_path, path, node, cversion in creates:
            body = buffer(path.encode())
            if replies_with_stat:
                body += node.encoded_stat()
            reply = REPLY.pack(HEADER_SIZE + len(body), cxid, zxid, 0) + body
            # The digest is None, because a learner's tree computes its own.
            writes.append(
                (type, cxid, zxid, parent_path, path, node, cversion, reply, None)
            )
        self._final.create(Batch(context.connection, context.now, writes))

    def _apply(self, context: RequestContext | None, record: bytes, now: Now) -> None:
        """Apply a transaction on the general path. A client may wait for its reply."""
        header, txn, digest = decode_txn(record)
        session_id = header.client_id
        is_from_here = context is not None
        if context is None:
            context = RequestContext(None, session_id, header.type, (), now)
        connection, _, type, ids, arrival = context

        # Rebuild the request as the leader's Prep has left it.
        request = Request(connection, session_id, header.cxid, type, None, ids, arrival)
        request.zxid = header.zxid
        request.txn_type = header.type
        request.txn = txn
        if digest is not None:
            request.digest = digest.tree_digest & LONG_MASK
        if self._auditor is not None and is_from_here:
            body = self._bodies_to_audit.popleft()
            if type in WRITES:
                request.type, request.record = decode_write(type, body)

        # The tree gets the leader's time, and the statistics get the time of arrival.
        batch = Batch(connection, Now(header.time, arrival.elapsed), [request])
        processor = self._auditor or self._final
        processor.process(batch)


def _decode_while_possible[Decoded](
    decode: Callable[[bytes], Decoded | None], records: Iterable[bytes]
) -> list[Decoded]:
    """Decode records up to the first one for which `decode` returns None."""
    results = []
    for record in records:
        result = decode(record)
        if result is None:
            break
        results.append(result)
    return results
