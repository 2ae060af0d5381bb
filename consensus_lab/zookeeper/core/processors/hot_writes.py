"""The fast path for the most frequent writes, on nodes that anyone may change.

It handles setData, and the creation of persistent nodes. This is only an optimization:
the general path gives the same results, and a property test compares the two.

The fast path replaces both the general codec and Prep. For such a request, their checks
are just a few comparisons, and the log record can be made from the request's own bytes.
A request has this layout:

    offset   0       4    8     12           16
    setData  length  xid  type  path length  path  data length  data  version
    create   length  xid  type  path length  path  data length  data  ACL  flags

Everything unusual is left to the general path: a null, a new name that is not ASCII, a
node with its own ACL, an ephemeral node, and every request that must be refused. Values
that many requests share, such as the session and the time, are packed only once.
"""

import struct
from collections.abc import Callable
from typing import Any
from zlib import crc32

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, OPEN_ID
from consensus_lab.zookeeper.core.change_record import ChangeRecord
from consensus_lab.zookeeper.core.connection import HEADER_SIZE, Connection
from consensus_lab.zookeeper.core.data_node import STAT, VERSION, DataNode
from consensus_lab.zookeeper.core.processors.final import (
    FastCreate,
    FastSetData,
    FinalRequestProcessor,
)
from consensus_lab.zookeeper.core.processors.prep import FirstProcessor
from consensus_lab.zookeeper.core.processors.sync import Apply, SyncRequestProcessor
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.txns import OPEN_LIST
from consensus_lab.zookeeper.wire.jute import Layouts
from consensus_lab.zookeeper.wire.numbers import MAX_INT
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.paths import PROC, ROOT, is_plain_name

OPEN_AND_PERSISTENT = OPEN_LIST + bytes(4)
"""The end of a create request for a persistent node: its ACL and its flags."""

_unpack_head = struct.Struct(">ii4xi").unpack_from
"""Reads a request's length, its xid and the length of its path. It skips the type."""

# The length of a request without its path and its data: the xid, the type, the two
# lengths, and the fields at the end.
_SET_DATA_OVERHEAD = 4 + 4 + 4 + 4 + 4
_CREATE_OVERHEAD = 4 + 4 + 4 + 4 + len(OPEN_AND_PERSISTENT)

# These two read what follows a request's path. Their key is the length of the data.
_SET_DATA_REQUEST = Layouts(">i{}si", "unpack_from")
"""The length of the data, the data, and the expected version."""
_CREATE_REQUEST = Layouts(f">i{{}}s{len(OPEN_AND_PERSISTENT)}s", "unpack_from")
"""The length of the data, the data, and the bytes of the ACL with the flags."""

# These two pack a log record. Their key is the number of bytes from the request.
_SET_DATA_TXN = Layouts(">8si8s8s4s{}siiQ")
"""Session, cxid, zxid, time, type; path and data; version; the two of a TxnDigest."""
_CREATE_TXN = Layouts(">8si8s8s4s{}s?iiQ")
"""The same header; path, data and ACL; ephemeral, parent's cversion; a TxnDigest."""

_pack_set_data_reply = struct.Struct(">ii8si8s8s8s8si16si12s").pack
"""Packs the header (length, xid, zxid, error) and the node's Stat."""
_SET_DATA_REPLY_SIZE = HEADER_SIZE + STAT.size

_pack_reply_header = struct.Struct(">ii8s4x").pack
"""Packs length, xid and zxid, followed by the error code 0."""

_pack_new_stat = struct.Struct(">8s8s8s8s20xi4x8s").pack
"""Packs the Stat of a new node: czxid, mzxid, ctime, mtime, data length and pzxid.

All other fields are 0.
"""

_ZERO_FIELDS = bytes(20)  # version, cversion, aversion and owner of a new node
_pack_int = struct.Struct(">i").pack
_pack_long = struct.Struct(">q").pack
_SET_DATA = _pack_int(OpCode.set_data)
_CREATE = int(OpCode.create)  # a plain int is faster than a member of an enum

TakeBatch = Callable[[Connection, bytes, int], int]
"""Handles consecutive requests of one type, from an offset in a client's bytes on.

It returns the offset at which it stopped.
"""


class HotWrites:
    """Turns setData and create requests into log records and replies.

    Each method handles requests from the offset `at` on, and returns the offset of the
    first one that is unusual, incomplete or of another type. `now` is their time of
    arrival, and their session must belong to this server.

    The loops are written for speed, so they avoid calls and keep values in locals.
    """

    def __init__(
        self,
        prep: FirstProcessor,
        sync: SyncRequestProcessor,
        final: FinalRequestProcessor,
    ) -> None:
        self.now = Now(wall=0, elapsed=0)
        self._prep = prep
        self._sync = sync
        self._apply_set_data = final.set_data
        self._apply_create = final.create
        self._changes = prep.changes
        self._newest = prep.changes.newest  # nodes with changes that are not applied
        self._tree = prep.changes.tree

    def set_data(self, connection: Connection, data: bytes, at: int) -> int:
        # `foreseen` is the digest that the tree will have after all earlier writes.
        session, time = _pack_long(connection.session_id), _pack_long(self.now.wall)
        zxid, digest = self._prep.zxid, self._changes.foreseen
        records: list[bytes] = []  # for the log
        writes: list[FastSetData] = []  # for Final, once the records are on disk
        # A request has its length, xid, type and path length, then at +16 its path.
        while data[at + 8 : at + 12] == _SET_DATA:  # the type of the next request
            try:
                length, xid, path_length = _unpack_head(data, at)
                path_end, end = at + 16 + path_length, at + 4 + length
                path = data[at + 16 : path_end].decode()
                size = length - path_length - _SET_DATA_OVERHEAD  # of the node's data
                stated_size, content, expected = _SET_DATA_REQUEST[size](data, path_end)
            except struct.error, UnicodeDecodeError:
                break  # the request is incomplete or malformed

            # These are the checks of Prep. Whatever fails here is left to it. A node is
            # `open` if it is a ChangeRecord that anyone may change.
            node: Any = self._newest.get(path)
            if node is None or not node.open:
                node = self._open_node(path)
            if node is None or stated_size != size or node.version == MAX_INT:
                break
            if expected != node.version and expected != -1:  # -1 allows any version
                break

            # Record the change, and encode its log record and its reply.
            zxid += 1
            packed_zxid = _pack_long(zxid)
            digest += node.write(content, zxid, packed_zxid, self.now.wall, time)
            records.append(_SET_DATA_TXN[end - at - 16](
                session, xid, packed_zxid, time, _SET_DATA,  # the header
                data[at + 12 : end - 4],  # path and data, as the client encoded them
                node.version, VERSION, digest,  # the new version, and the TxnDigest
            ))  # fmt: skip
            # `told` caches the encoded pieces of the Stat that a write leaves alone.
            czxid, ctime, cversion_to_owner, stat_end = node.told or node.pack_told()
            reply = _pack_set_data_reply(
                _SET_DATA_REPLY_SIZE, xid, packed_zxid, 0,  # the header
                czxid, packed_zxid, ctime, time, node.version,  # the Stat
                cversion_to_owner, size, stat_end,
            )  # fmt: skip
            writes.append((xid, zxid, path, content, node.version, reply, digest))
            at = end
        self._prep.zxid, self._changes.foreseen = zxid, digest
        self._hold(records, connection, self._apply_set_data, writes, self.set_data)
        return at

    def create(self, type: int, connection: Connection, data: bytes, at: int) -> int:
        """Handle requests of the type create or create2."""
        now = self.now
        changes = self._changes
        session, time = _pack_long(connection.session_id), _pack_long(now.wall)
        packed_type = _pack_int(type)
        records: list[bytes] = []
        writes: list[FastCreate] = []
        last_parent_path = parent = None  # the next node usually has the same parent
        # A request has its length, xid, type and path length, then at +16 its path.
        while data[at + 8 : at + 12] == packed_type:  # the type of the next request
            request = _parse_plain_create(data, at)
            if request is None:
                break
            xid, parent_path, path, content, path_end, end = request
            if parent_path != last_parent_path:
                last_parent_path = parent_path
                parent = self._open_parent(parent_path)
            if parent is None or parent.cversion == MAX_INT:
                break
            if path in self._newest or path in self._tree.nodes:
                break  # the node may exist, so Prep must decide

            zxid = self._prep.zxid = self._prep.zxid + 1
            packed_zxid = _pack_long(zxid)
            node = self._newest[path] = DataNode(content, OPEN_ID, zxid, now.wall, 0)
            # This equals `node_digest`: all versions and the owner of the node are 0.
            node.digest = crc32(b"".join((
                data[at + 16 : path_end], content,
                packed_zxid, packed_zxid, packed_zxid, time, time, _ZERO_FIELDS,
            )))  # fmt: skip
            # `adopt` adds the child, and returns the change of the tree's digest.
            changes.foreseen += parent.adopt(zxid, packed_zxid) + node.digest
            records.append(_CREATE_TXN[end - at - 16](
                session, xid, packed_zxid, time, packed_type,  # the header
                data[at + 12 : end - 4],  # path, data and ACL, as in the request
                False, parent.cversion, VERSION, changes.foreseen,
            ))  # fmt: skip
            # A write from a learner's client has a dummy connection, which is
            # `closing`.
            reply = b"" if connection.closing else reply_to_create(
                type, xid, packed_zxid, time, data[at + 12 : path_end], len(content)
            )  # fmt: skip
            writes.append((
                type, xid, zxid, parent_path, path,
                node, parent.cversion, reply, changes.foreseen,
            ))  # fmt: skip
            at = end
        self._hold(records, connection, self._apply_create, writes, self.create)
        return at

    def _hold(
        self,
        records: list[bytes],
        connection: Connection,
        apply: Apply,
        writes: list[Any],
        by: recording.Function,
    ) -> None:
        """Pass new transactions on to Sync, which calls `apply` when they are safe."""
        if recording.recorder:
            recording.recorder.fast_transactions_made(records, by)
        self._sync.hold(records, connection, self.now, apply, writes)

    def _open_node(self, path: str) -> ChangeRecord | None:
        """Return a record of the future node at a path, if the fast path may change it.

        Return None if there will be no such node, or if it is not `open`. An open node
        lets anyone change it, and counts in the tree's digest.
        """
        node = self._newest.get(path)
        if isinstance(node, ChangeRecord):
            return node if node.open else None
        if node is None:
            node = self._tree.nodes.get(path)
            # The tree has the root under "", too, but that is not a valid path.
            if node is None or not path or node.acl not in self._tree.acls.open_to_all:
                return None
        # The node is in the tree, or `create` has made it. Either way its ACL is open.
        record = ChangeRecord(path, node, OPEN_ACL_UNSAFE, len(node.children or ()))
        self._newest[path] = record
        return record if record.open else None

    def _open_parent(self, path: str) -> ChangeRecord | None:
        """Return a record of a parent, if the fast path may give it a child."""
        # The root's path is "" here, so "/" comes only from an invalid path like "//a".
        # The children of /zookeeper are special, because they do not count in the
        # digest.
        if path in (ROOT, PROC):
            return None
        parent = self._open_node(path or ROOT)
        if parent is None or parent.ephemeral_owner:
            return None
        return parent


def _parse_plain_create(
    data: bytes, at: int
) -> tuple[int, str, str, bytes, int, int] | None:
    """Parse a request to create a persistent node with the open ACL and a plain name.

    Return its xid, the parent's path, the path, the node's data, and the offsets after
    the path and after the request. Return None for any other or an incomplete request.
    """
    try:
        length, xid, path_length = _unpack_head(data, at)
        # The path follows the length, the xid, the type and its own length.
        path_end = at + 16 + path_length
        path = data[at + 16 : path_end].decode("ascii")
        size = length - path_length - _CREATE_OVERHEAD
        # This table has a function that unpacks the rest, for each size of data.
        stated_size, content, acl_and_flags = _CREATE_REQUEST[size](data, path_end)
    except struct.error, UnicodeDecodeError:
        return None
    if stated_size != size or acl_and_flags != OPEN_AND_PERSISTENT:
        return None
    parent_path, slash, name = path.rpartition("/")
    # A path without a slash is invalid, but would look like a child of the root.
    if not slash or not is_plain_name(name):
        return None
    return xid, parent_path, path, content, path_end, at + 4 + length


def reply_to_create(
    type: int, xid: int, zxid: bytes, time: bytes, path: bytes, size: int
) -> bytes:
    """Encode the reply to a create, from its packed zxid, time and path.

    The reply to a create2 also has the Stat of the new node, with `size` bytes of data.
    """
    body = path
    if type != _CREATE:
        body += _pack_new_stat(zxid, zxid, time, time, size, zxid)
    return _pack_reply_header(HEADER_SIZE + len(body), xid, zxid) + body
