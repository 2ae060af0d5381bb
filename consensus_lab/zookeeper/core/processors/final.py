"""The last processor: applies durable transactions, and answers their clients.

Watch events are sent while a transaction is applied, so before its own reply. On each
connection, a request that follows a write is answered after that write. (Apache:
FinalRequestProcessor.java, and CommitProcessor.java for the order.)
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import REFUSED, Connection, Latency, Served
from consensus_lab.zookeeper.core.data_node import DataNode
from consensus_lab.zookeeper.core.database import Applied, Database
from consensus_lab.zookeeper.core.requests import Batch, Request
from consensus_lab.zookeeper.core.sessions import NO_PASSWORD, SessionTracker, password
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import MULTI_END, framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ConnectResponse,
    ErrorResponse,
    MultiHeader,
)

SPECIAL_TYPES = frozenset({OpCode.create_session, OpCode.close_session, OpCode.multi})
"""The writes that need more than a plain reply, even when they succeed."""

# The fast path describes each write by a plain tuple, which is cheaper than a Request.
FastSetData = tuple[int, int, str, bytes, int, bytes, int]
"""xid, zxid, path, data, new version, encoded reply, the tree's digest."""
FastCreate = tuple[int, int, int, str, str, DataNode, int, bytes, int | None]
"""type, xid, zxid, parent's path, path, node, parent's cversion, reply, tree digest."""


@dataclass(eq=False, repr=False)
class FinalRequestProcessor:
    """Applies and answers writes."""

    _database: Database
    _changes: OutstandingChanges
    _sessions: SessionTracker
    _connections: dict[int, Connection]  # the current ones, by session id
    _latency: Latency
    now: int = 0  # ms on the monotonic clock
    read_only: bool = False  # whether to tell new clients that this server only reads

    def process(self, batch: Batch) -> None:
        """Apply the transactions of a batch of Requests, and answer their client."""
        connection = batch.connection
        for request in batch.writes:
            applied = self._database.apply(
                request.session_id,
                request.zxid,
                batch.now.wall,
                request.txn_type,
                request.txn,
                request.digest,
            )
            self._changes.applied(request.zxid, request.digest)
            if applied.error or request.type in SPECIAL_TYPES:
                self._finish_special(connection, request, applied)
            elif connection is not None:
                # 0 is the error code of a success.
                connection.reply(request.xid, request.zxid, 0, applied.body)
            if connection is not None:
                self.count_answered(connection)
        if connection is not None:
            # `request` and `applied` still belong to the last write of the batch.
            last_type = REFUSED if applied.error else request.type
            last = Served(last_type, request.xid, request.zxid)
            self.update_statistics(connection, batch, last)

    def set_data(self, batch: Batch) -> None:
        """Apply a batch of setData from the fast path, and send the ready replies."""
        connection = batch.connection
        assert connection is not None
        tree = self._database.tree
        time = batch.now.wall
        writes: list[FastSetData] = batch.writes
        # This counts the replies as sent, and returns the list of outgoing bytes.
        out = connection.room_for(len(writes))
        for group in self.split_at_waiting_reads(connection, writes):
            for _xid, zxid, path, data, version, reply, _digest in group:
                tree.set_data(path, data, version, zxid, time)
                out.append(reply)
            tree.last_processed_zxid = zxid
        last_xid, last_zxid, _, _, _, _, digest = writes[-1]
        # Prep's record of changes that are not in the tree yet can drop these.
        self._changes.applied(last_zxid, digest)
        last = Served(OpCode.set_data, last_xid, last_zxid)
        self.update_statistics(connection, batch, last)

    def create(self, batch: Batch) -> None:
        """Apply a batch of creates from the fast path, and send the ready replies."""
        connection = batch.connection
        assert connection is not None
        creates: list[FastCreate] = batch.writes
        out = connection.room_for(len(creates))
        for group in self.split_at_waiting_reads(connection, creates):
            self._add_nodes(group, out)
        last_type, last_xid, last_zxid, *_, digest = creates[-1]
        self._changes.applied(last_zxid, digest)
        last = Served(last_type, last_xid, last_zxid)
        self.update_statistics(connection, batch, last)

    def _add_nodes(self, creates: Sequence[FastCreate], out: list[bytes]) -> None:
        """Add nodes with the open ACL to the tree, and append the replies to `out`."""
        tree = self._database.tree
        acl = OPEN_ACL_UNSAFE
        # Turn the rows into columns: one tuple with all zxids, one with all paths, ...
        columns = zip(*creates, strict=True)
        _, _, zxids, parent_paths, paths, nodes, cversions, replies, _ = columns
        are_siblings = len(set(parent_paths)) == 1
        if are_siblings and tree.is_unobserved(parent_paths[0], paths):
            # No watch or quota is concerned, so all nodes can be added at once.
            by_path = dict(zip(paths, nodes, strict=True))
            tree.add_unobserved(parent_paths[0], by_path, acl, cversions[-1], zxids[-1])
            out += replies
        else:
            # The watch events of each node must come before its reply.
            for _, _, zxid, _, path, node, cversion, reply, _ in creates:
                tree.add(path, node, acl, cversion, zxid)
                out.append(reply)
        # The nodes are no longer outstanding, unless a later write has changed them.
        outstanding = self._changes.newest
        for path, node in zip(paths, nodes, strict=True):
            if outstanding.get(path) is node:
                del outstanding[path]
        tree.last_processed_zxid = zxids[-1]

    def split_at_waiting_reads[AnyWrite](
        self, connection: Connection, writes: list[AnyWrite]
    ) -> Iterator[list[AnyWrite]]:
        """Yield the writes in groups, and answer the waiting reads between the groups.

        If a client has sent write, write, read, write, then the read must see exactly
        two of the writes. The caller must apply each group before it asks for the next.
        """
        while writes:
            if connection.followers:  # the reads that wait for earlier writes
                next_read = connection.followers[0]
                # It may run once `next_read.writes` writes are answered in all.
                group = writes[: next_read.writes - connection.applied]
            else:
                group = writes
            yield group
            self.count_answered(connection, len(group))
            writes = writes[len(group) :]

    def update_statistics(
        self, connection: Connection, batch: Batch, last: Served
    ) -> None:
        """Record the latency of a batch, and the connection's last request."""
        latency = self.now - batch.now.elapsed
        self._latency.add(latency, len(batch.writes))
        connection.latency.add(latency, len(batch.writes))
        connection.last = last
        connection.last_response = self.now

    def _finish_special(
        self, connection: Connection | None, request: Request, applied: Applied
    ) -> None:
        """Finish the start or end of a session, a multi, or a refused write."""
        closes_session = request.type == OpCode.close_session
        if closes_session:
            self._sessions.remove(request.session_id)
        if connection is None:
            if closes_session and request.session_id in self._connections:
                # The client here did not ask for this, so it gets no reply.
                self._connections[request.session_id].close()
        elif request.type == OpCode.create_session:
            self.finish_session(connection, valid=True)
        elif applied.error == Code.SESSIONMOVED:
            connection.close()
        elif request.txn_type == OpCode.multi:
            # The errors of a multi are in its body, not in the header.
            connection.reply(request.xid, request.zxid, Code.OK, multi_body(applied))
        else:
            connection.reply(request.xid, request.zxid, applied.error, applied.body)
            if closes_session:
                connection.close()

    def release_reads(self, batch: Batch) -> None:
        """Answer the reads that Sync held back for a client that has reconnected."""
        assert batch.connection is not None
        self.count_answered(batch.connection)
        # Reserving room for no reply merely marks the connection as having output.
        batch.connection.room_for(0)

    @staticmethod
    def count_answered(connection: Connection, writes: int = 1) -> None:
        """Count writes as answered, and answer the reads that waited for them."""
        connection.applied += writes
        waiting_reads = connection.followers
        while waiting_reads and waiting_reads[0].writes <= connection.applied:
            _, read, xid, data = waiting_reads.popleft()
            if not connection.closing:
                # Run the read. Its request fills `data` from the start to the end.
                read(connection, xid, data, 0, len(data))

    def finish_session(self, connection: Connection, *, valid: bool) -> None:
        """Answer a client's ConnectRequest. Without a valid session, disconnect it."""
        session = connection.session if valid else None
        if session is None:
            # A timeout of 0 tells the client that its session has expired.
            response = ConnectResponse(
                protocol_version=0,
                timeout=0,
                session_id=0,
                passwd=NO_PASSWORD,
                read_only=self.read_only,
            )
        else:
            other = self._connections.get(session.id)
            if other is not None and other is not connection:
                other.close()  # a session has only one connection to a server
            self._connections[session.id] = connection
            response = ConnectResponse(
                protocol_version=0,
                timeout=connection.timeout,
                session_id=session.id,
                passwd=password(session.id),
                read_only=self.read_only,
            )
        payload = encode(response)
        if connection.old_client:
            payload = payload[:-1]  # it does not know the last field, `read_only`
        connection.say(framed(payload))
        if session is None:
            connection.close()


def multi_body(applied: Applied) -> bytes:
    """Encode the results of a multi's operations as the body of its reply."""
    results = []
    for part in applied.parts:
        type = part.type
        if type in (OpCode.create_container, OpCode.create_ttl):
            type = OpCode.create2  # every create that returns a Stat has this type here
        body = encode(ErrorResponse(part.error)) if type == OpCode.error else part.body
        header = MultiHeader(type, done=False, err=part.error)
        results.append(encode(header) + body)
    return b"".join(results) + MULTI_END
