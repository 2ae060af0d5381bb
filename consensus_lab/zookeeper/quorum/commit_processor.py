"""Applies committed transactions on a learner, and answers those that its own clients have asked for.

The leader receives the requests of a session in order. So a transaction with the cxid of the oldest waiting request of
its session is the answer to that request.

Transactions come in rows: those of other servers' clients, and those that one client here has sent together. A row is
applied and answered at once. (Apache: CommitProcessor.java, FinalRequestProcessor.java.)
"""

from __future__ import annotations

import struct
from collections import deque
from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import NamedTuple

from consensus_lab.protocols.zab.messages import Txn
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.connection import HEADER_SIZE, REPLY, Connection, Served
from consensus_lab.zookeeper.core.data_node import STAT
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.replay import Birth, Replay, Write, read_birth, read_write
from consensus_lab.zookeeper.core.requests import Request, Row
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.wire.numbers import LONG_MASK
from consensus_lab.zookeeper.wire.opcodes import OpCode

_int = struct.Struct(">i").pack


class Asked(NamedTuple):
    """What requests have in common that a client has sent together. Without a `connection`, this server asks itself."""

    connection: Connection | None
    session: int
    type: int
    ids: Ids
    now: Now


class CommitProcessor:
    """Applies transactions with `process`. `waiting` has the cxid of each forwarded request, by session."""

    def __init__(self, database: Database, final: FinalRequestProcessor) -> None:
        self.waiting: dict[int, deque[tuple[int, Asked]]] = {}
        self._database = database
        self._tree = database.tree
        self._final = final

    def __len__(self) -> int:
        """The number of requests that are not answered yet."""
        return sum(map(len, self.waiting.values()))

    def expect(self, asked: Asked, xids: Iterable[int]) -> None:
        """Note that requests were forwarded to the leader."""
        self.waiting.setdefault(asked.session, deque()).extend((xid, asked) for xid in xids)

    def process(self, txns: Iterable[Txn], now: Now) -> int:
        """Apply committed transactions, and answer the clients here. Return the number of answers."""
        answered, replay = 0, Replay(self._database)
        for asked, row in groupby(txns, key=self._take_asked):
            if asked is not None:
                records = [txn.body for txn in row]
                answered += len(records)
                replay.settle()
                self._answer(asked, records, replay, now)
                continue
            for txn in row:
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
            births = self._births(records)
            if births:
                self._answer_births(asked, births)
            return len(births)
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

    def _births(self, records: Sequence[bytes]) -> list[Birth]:
        """Do the same for creates."""
        births, nodes, known = list[Birth](), self._tree.nodes, self._database.digest_from_zxid
        for record in records:
            birth = read_birth(record)
            if birth is None or birth.parent_path not in nodes or birth.path in nodes or birth.zxid < known:
                break
            births.append(birth)
        return births

    def _answer_writes(self, connection: Connection, now: Now, writes: list[Write]) -> None:
        """Write nodes. Each answer is the Stat after the write."""
        tree, out = self._tree, connection.room_for(len(writes))
        for part in self._final.in_turn(connection, writes):
            for cxid, zxid, time, path, data, version in part:
                node = tree.set_data(path, data, version, zxid, time)
                out.append(REPLY.pack(HEADER_SIZE + STAT.size, cxid, zxid, 0) + node.encoded_stat())
            tree.last_processed_zxid = zxid
        self._final.note(connection, Row(connection, now, writes), Served(OpCode.set_data, cxid, zxid))

    def _answer_births(self, asked: Asked, births: list[Birth]) -> None:
        """Create nodes, as the leader does for its own clients. The answer is the path, for a create2 also the Stat."""
        rows = []
        for cxid, zxid, parent_path, path, node, cversion in births:
            name = path.encode()
            told = _int(len(name)) + name + (b"" if asked.type == OpCode.create else node.encoded_stat())
            reply = REPLY.pack(HEADER_SIZE + len(told), cxid, zxid, 0) + told
            rows.append((asked.type, cxid, zxid, parent_path, path, node, cversion, reply, None))
        self._final.create(Row(asked.connection, asked.now, rows))

    def _apply(self, asked: Asked | None, record: bytes, now: Now) -> None:
        """Apply one transaction on the general path: a client here asked for it, or may have to be told of it."""
        header, txn, digest = decode_txn(record)
        connection, _, type, ids, came = asked or Asked(None, header.client_id, header.type, (), now)
        request = Request(connection, header.client_id, header.cxid, type, None, ids, came)
        request.zxid, request.txn_type, request.txn = header.zxid, header.type, txn
        request.digest = digest.tree_digest & LONG_MASK if digest is not None else None
        self._final.process(Row(connection, Now(header.time, came.elapsed), [request]))
