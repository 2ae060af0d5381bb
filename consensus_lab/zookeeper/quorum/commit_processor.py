"""Applies committed transactions on a learner, and answers those that its own clients have asked for.

The leader receives the requests of a session in order. So a transaction with the cxid of the oldest waiting request of
its session is the answer to that request.

Transactions come in batches: those of other servers' clients, and those that one client here has sent together. A batch
is applied and answered at once. (Apache: CommitProcessor.java, FinalRequestProcessor.java.)
"""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Iterable, Sequence
from itertools import groupby

from consensus_lab.protocols.zab.messages import Txn
from consensus_lab.zookeeper.core.connection import HEADER_SIZE, REPLY, Connection, Served
from consensus_lab.zookeeper.core.data_node import STAT
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.forwarding import Asked
from consensus_lab.zookeeper.core.processors.audit import OPERATIONS, AuditRequestProcessor
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.replay import Create, Replay, Write, read_create, read_write
from consensus_lab.zookeeper.core.requests import Batch, Request, decode_request
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.numbers import LONG_MASK
from consensus_lab.zookeeper.wire.opcodes import OpCode

_int = struct.Struct(">i").pack


class CommitProcessor:
    """Applies transactions with `process`. `waiting` has the cxid of each forwarded write, by session."""

    def __init__(self, database: Database, final: FinalRequestProcessor) -> None:
        self.waiting: dict[int, deque[tuple[int, Asked]]] = {}
        self._database = database
        self._tree = database.tree
        self._final = final

    def __len__(self) -> int:
        """The number of requests that are not answered yet."""
        return sum(map(len, self.waiting.values()))

    def expect(self, asked: Asked, requests: Sequence[tuple[int, bytes]]) -> None:
        """Note that writes were forwarded to the leader: for each its xid and its body."""
        self.waiting.setdefault(asked.session, deque()).extend([(xid, asked) for xid, _ in requests])

    def process(self, txns: Iterable[Txn], now: Now) -> int:
        """Apply committed transactions, and answer the clients here. Return the number of answers."""
        answered, replay = 0, Replay(self._database)
        for asked, batch in groupby(txns, key=self._take_asked):
            if asked is not None:
                records = [txn.body for txn in batch]
                answered += len(records)
                replay.settle()
                self._answer(asked, records, replay, now)
                continue
            for txn in batch:
                if not replay.take(txn.body):
                    replay.end()
                    self._apply(None, txn.body, now)
        replay.end()
        return answered

    def _take_asked(self, txn: Txn) -> Asked | None:
        """Remove and return the waiting request that this transaction answers, if a client here has sent it."""
        line = self.waiting.get(txn.session)
        if line is None or line[0][0] != txn.cxid:
            return None
        _, asked = line.popleft()
        if not line:
            del self.waiting[txn.session]
        return asked

    def _answer(self, asked: Asked, records: Sequence[bytes], replay: Replay, now: Now) -> None:
        """Apply and answer the requests of one client: as many at once as possible."""
        done = 0
        while done < len(records):
            common = self._answer_common(asked, records[done:])
            if common:
                done += common
                replay.last = records[done - 1]
            else:
                replay.end()
                self._apply(asked, records[done], now)
                done += 1

    def _answer_common(self, asked: Asked, records: Sequence[bytes]) -> int:
        """Apply and answer the common transactions at the beginning. Return their number."""
        if asked.connection is None:
            return 0
        if asked.type == OpCode.set_data:
            writes = self._writes(records)
            if writes:
                self._answer_writes(asked.connection, asked.now, writes)
            return len(writes)
        if asked.type in (OpCode.create, OpCode.create2):
            creates = self._creates(records)
            if creates:
                self._answer_creates(asked, creates)
            return len(creates)
        return 0

    def _writes(self, records: Sequence[bytes]) -> list[Write]:
        """Decode the records up to the first that is no common setData, or that the tree may already contain."""
        writes, nodes, known = list[Write](), self._tree.nodes, self._database.digest_from_zxid
        for record in records:
            write = read_write(record)
            if write is None or write.path not in nodes or write.zxid < known:
                break
            writes.append(write)
        return writes

    def _creates(self, records: Sequence[bytes]) -> list[Create]:
        """Do the same for creates."""
        creates, nodes, known = list[Create](), self._tree.nodes, self._database.digest_from_zxid
        for record in records:
            create = read_create(record)
            if create is None or create.parent_path not in nodes or create.path in nodes or create.zxid < known:
                break
            creates.append(create)
        return creates

    def _answer_writes(self, connection: Connection, now: Now, writes: list[Write]) -> None:
        """Write nodes. Each answer is the Stat after the write."""
        tree, out = self._tree, connection.room_for(len(writes))
        for part in self._final.in_turn(connection, writes):
            for cxid, zxid, time, path, data, version in part:
                node = tree.set_data(path, data, version, zxid, time)
                out.append(REPLY.pack(HEADER_SIZE + STAT.size, cxid, zxid, 0) + node.encoded_stat())
            tree.last_processed_zxid = zxid
        self._final.note(connection, Batch(connection, now, writes), Served(OpCode.set_data, cxid, zxid))

    def _answer_creates(self, asked: Asked, creates: list[Create]) -> None:
        """Create nodes, as the leader does for its own clients. The answer is the path, for a create2 also the Stat."""
        writes = []
        for cxid, zxid, parent_path, path, node, cversion in creates:
            name = path.encode()
            result = _int(len(name)) + name + (b"" if asked.type == OpCode.create else node.encoded_stat())
            reply = REPLY.pack(HEADER_SIZE + len(result), cxid, zxid, 0) + result
            writes.append((asked.type, cxid, zxid, parent_path, path, node, cversion, reply, None))
        self._final.create(Batch(asked.connection, asked.now, writes))

    def _apply(self, asked: Asked | None, record: bytes, now: Now) -> None:
        """Apply one transaction on the general path: a client here asked for it, or may have to be told of it."""
        header, txn, digest = decode_txn(record)
        connection, _, type, ids, came = asked or Asked(None, header.client_id, header.type, (), now)
        request = Request(connection, header.client_id, header.cxid, type, None, ids, came)
        request.zxid, request.txn_type, request.txn = header.zxid, header.type, txn
        request.digest = digest.tree_digest & LONG_MASK if digest is not None else None
        self._finish(Batch(connection, Now(header.time, came.elapsed), [request]), asked)

    def _finish(self, batch: Batch, asked: Asked | None) -> None:
        self._final.process(batch)


class AuditedCommitProcessor(CommitProcessor):
    """The same with audit.enable: it logs the writes of its own clients, because only it knows their addresses.

    The transaction of a refused write says only why, so each request is kept until its transaction comes back.
    """

    def __init__(self, database: Database, final: FinalRequestProcessor, logger: AuditRequestProcessor) -> None:
        super().__init__(database, final)
        self._logger = logger
        self._bodies: dict[int, deque[bytes]] = {}  # by session, in the order of `waiting`

    def expect(self, asked: Asked, requests: Sequence[tuple[int, bytes]]) -> None:
        super().expect(asked, requests)
        self._bodies.setdefault(asked.session, deque()).extend(body for _, body in requests)

    def _answer_common(self, asked: Asked, records: Sequence[bytes]) -> int:
        """Leave all to the general path."""
        return 0

    def _finish(self, batch: Batch, asked: Asked | None) -> None:
        if asked is not None:
            (request,), bodies = batch.writes, self._bodies[asked.session]
            body = bodies.popleft()
            if not bodies:
                del self._bodies[asked.session]
            try:
                request.record = decode_request(asked.type, body) if asked.type in OPERATIONS else None
            except JuteError:
                request.type = OpCode.error
        self._logger.process(batch)
