"""Quickly applies logged transactions for which no client of this server waits.

A learner gets thousands of them each second. So the common ones, which are a setData or
a create with the open ACL, are decoded directly from their bytes:

    setData   header, path, data, version, digest
    create    header, path, data, ACL, ephemeral, parent's cversion, digest

The path and the data each follow their length, which has 4 bytes. All other
transactions use the general codec, and a property test compares the two ways.
"""

import struct
from collections.abc import Iterable
from typing import NamedTuple

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, OPEN_ID
from consensus_lab.zookeeper.core.data_node import VERSION, DataNode
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.txns import HEADER, OPEN_LIST, decode_txn
from consensus_lab.zookeeper.wire.opcodes import OpCode

_new_tuple = tuple.__new__  # makes a NamedTuple in half the time of its class
_unpack_int = struct.Struct(">i").unpack_from
# The session id, cxid, zxid, time and type, and then the length of the path.
_unpack_header_and_path_length = struct.Struct(">qiqqii").unpack_from
_unpack_ephemeral_and_cversion = struct.Struct(">?i").unpack_from
_DIGEST = struct.Struct(">iQ")  # the digest's version, the digest

TYPE_OFFSET = HEADER.size - 4
"""Where a transaction has its type, which is the last field of the header."""
PATH_OFFSET = HEADER.size + 4
"""Where the path of a common transaction begins, after the header and its length."""

SET_DATA_TAIL_SIZE = 4 + _DIGEST.size
"""The bytes after the data of a setData: the version and the digest."""
CREATE_TAIL_SIZE = len(OPEN_LIST) + 1 + 4 + _DIGEST.size
"""The bytes after the data of a create: open ACL, ephemeral, cversion and digest."""

# Plain ints are faster than the members of an enum.
SET_DATA = int(OpCode.set_data)
CREATES = frozenset({int(OpCode.create), int(OpCode.create2)})


class Write(NamedTuple):
    """A decoded setData."""

    cxid: int
    zxid: int
    time: int
    path: str
    data: bytes
    version: int


class Create(NamedTuple):
    """A decoded create of a node with the open ACL."""

    cxid: int
    zxid: int
    parent_path: str
    path: str
    node: DataNode
    parent_cversion: int


class Replay:
    """Applies a series of common transactions. Call `end` after the last one.

    Two things make it fast. New siblings are collected and added to the tree together,
    and only the digest of the last transaction is compared with the tree's.
    """

    def __init__(self, database: Database) -> None:
        self._database = database
        self._tree = database.tree
        # A fuzzy snapshot may already contain the transactions before this zxid. They
        # need more care, so they are left to the general codec.
        self._first_new_zxid = database.digest_from_zxid
        # The children of `_parent_path` that are not in the tree yet, by their path.
        self._pending_creates: dict[str, Create] = {}
        self._parent_path = ""
        # The last transaction, until `end` has compared its digest.
        self.last: bytes | None = None

    def take(self, record: bytes) -> bool:
        """Apply a setData, or a create with the open ACL, which are the common cases.

        For any other transaction, apply nothing and return False.
        """
        (type,) = _unpack_int(record, TYPE_OFFSET)
        if type == SET_DATA:
            write = self.read_write(record)
            if write is None:
                return False
            _, zxid, time, path, data, version = write
            self._tree.set_data(path, data, version, zxid, time)
            self._tree.last_processed_zxid = zxid
        elif type in CREATES:
            create = self.read_create(record)
            if create is None:
                return False
            # `settle` adds them to the tree.
            self._pending_creates[create.path] = create
        else:
            return False
        self.last = record
        return True

    def read_write(self, record: bytes) -> Write | None:
        """Decode a common setData. Return None if the general codec must handle it."""
        _, cxid, zxid, time, type, path_length = _unpack_header_and_path_length(record)
        if type != SET_DATA or zxid < self._first_new_zxid:
            return None
        path_end = PATH_OFFSET + path_length
        (data_length,) = _unpack_int(record, path_end)  # -1 stands for null
        data_start = path_end + 4
        data_end = data_start + data_length
        if data_length < 0 or len(record) != data_end + SET_DATA_TAIL_SIZE:
            return None
        if self._pending_creates:
            self.settle()  # this may be a write to one of those nodes
        path = record[PATH_OFFSET:path_end].decode("utf-8", "replace")
        if path not in self._tree.nodes:
            return None
        data = record[data_start:data_end]
        (version,) = _unpack_int(record, data_end)
        # This is `Write(cxid, zxid, ...)`, but faster.
        return _new_tuple(Write, (cxid, zxid, time, path, data, version))

    def read_create(self, record: bytes) -> Create | None:
        """Decode a common create. Return None if the general codec must handle it."""
        header = _unpack_header_and_path_length(record)
        session_id, cxid, zxid, time, type, path_length = header
        if type not in CREATES or zxid < self._first_new_zxid:
            return None
        path_end = PATH_OFFSET + path_length
        (data_length,) = _unpack_int(record, path_end)  # -1 stands for null
        data_start = path_end + 4
        data_end = data_start + data_length
        if data_length < 0 or len(record) != data_end + CREATE_TAIL_SIZE:
            return None
        if not record.startswith(OPEN_LIST, data_end):
            return None  # the node has its own ACL

        path = record[PATH_OFFSET:path_end].decode("utf-8", "replace")
        parent_path = path[: path.rfind("/")]
        if parent_path != self._parent_path:
            self.settle()  # add the pending nodes, which have another parent
            self._parent_path = parent_path
        nodes = self._tree.nodes
        if parent_path not in nodes or path in nodes or path in self._pending_creates:
            return None

        acl_end = data_end + len(OPEN_LIST)
        is_ephemeral, cversion = _unpack_ephemeral_and_cversion(record, acl_end)
        owner = session_id if is_ephemeral else 0
        node = DataNode(record[data_start:data_end], OPEN_ID, zxid, time, owner)
        # A faster `Create(...)`.
        return _new_tuple(Create, (cxid, zxid, parent_path, path, node, cversion))

    def settle(self) -> None:
        """Add the pending new nodes to the tree."""
        creates = self._pending_creates
        if not creates:
            return
        self._pending_creates = {}
        tree = self._tree
        acl = OPEN_ACL_UNSAFE
        last_create = next(reversed(creates.values()))
        parent_path = last_create.parent_path
        if tree.is_unobserved(parent_path, creates):
            # No watch or quota is concerned, so all nodes can be added at once.
            nodes = {path: create.node for path, create in creates.items()}
            cversion = last_create.parent_cversion
            tree.add_unobserved(parent_path, nodes, acl, cversion, last_create.zxid)
        else:
            for path, create in creates.items():
                tree.add(path, create.node, acl, create.parent_cversion, create.zxid)
        tree.last_processed_zxid = last_create.zxid

    def end(self) -> None:
        """Finish the series, and compare the tree's digest with the last logged one."""
        self.settle()
        if self.last is not None and self._tree.digests:
            digest_start = len(self.last) - _DIGEST.size
            version, logged_digest = _DIGEST.unpack_from(self.last, digest_start)
            # A digest of another version cannot be compared.
            if version == VERSION and logged_digest != self._tree.digest:
                self._database.mismatches += 1
        self.last = None


def replay_all(database: Database, records: Iterable[bytes]) -> None:
    """Apply these transactions in order, the common ones on the fast path."""
    replay = Replay(database)
    for record in records:
        if not replay.take(record):
            replay.end()
            header, txn, digest = decode_txn(record)
            database.replay(header, txn, digest)
    replay.end()
