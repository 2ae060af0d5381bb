"""Requests: their decoding, the limits on their size, and the state of a write.

(Apache: Request.java, MultiOperationRecord.java, Op.java.)
"""

import struct
from collections import deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import TYPE_CHECKING, Any, NamedTuple

from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.jute import (
    MAX_BUFFER,
    InputArchive,
    JuteError,
    text_of,
    utf8,
)
from consensus_lab.zookeeper.wire.opcodes import (
    CREATES,
    EPHEMERAL_MODES,
    MODES,
    TTL_MODES,
    WRITES,
    CreateMode,
    OpCode,
)

if TYPE_CHECKING:
    from consensus_lab.zookeeper.core.connection import Connection

_unpack_int = struct.Struct(">i").unpack_from

PATH_AND_WATCH = frozenset(
    {OpCode.exists, OpCode.get_data, OpCode.get_children, OpCode.get_children2}
)
"""The types of requests that consist of a path and the flag for a watch."""

REQUEST_RECORDS: dict[int, type] = {
    OpCode.create: r.CreateRequest,
    OpCode.create2: r.CreateRequest,
    OpCode.create_container: r.CreateRequest,
    OpCode.create_ttl: r.CreateTTLRequest,
    OpCode.delete: r.DeleteRequest,
    OpCode.delete_container: r.DeleteContainerRequest,
    OpCode.exists: r.ExistsRequest,
    OpCode.get_data: r.GetDataRequest,
    OpCode.set_data: r.SetDataRequest,
    OpCode.get_acl: r.GetACLRequest,
    OpCode.set_acl: r.SetACLRequest,
    OpCode.get_children: r.GetChildrenRequest,
    OpCode.get_children2: r.GetChildren2Request,
    OpCode.get_all_children_number: r.GetAllChildrenNumberRequest,
    OpCode.get_ephemerals: r.GetEphemeralsRequest,
    OpCode.sync: r.SyncRequest,
    OpCode.check: r.CheckVersionRequest,
    OpCode.reconfig: r.ReconfigRequest,
    OpCode.check_watches: r.CheckWatchesRequest,
    OpCode.remove_watches: r.RemoveWatchesRequest,
    OpCode.set_watches: r.SetWatches,
    OpCode.set_watches2: r.SetWatches2,
    OpCode.add_watch: r.AddWatchRequest,
    OpCode.auth: r.AuthPacket,
    OpCode.sasl: r.GetSASLRequest,
}
"""The record that follows a request's header, by the request's type.

A multi has several of these records. The other missing types have none.
"""

OPS_WITHIN: dict[int, frozenset[OpCode]] = {
    OpCode.multi_read: frozenset({OpCode.get_data, OpCode.get_children}),
    OpCode.multi: CREATES | {OpCode.delete, OpCode.set_data, OpCode.check},
}
"""The operations that are allowed in each type of multi."""

_RECORDS_WITH_ACL = (r.CreateRequest, r.CreateTTLRequest, r.SetACLRequest)


HERE = "here"
"""The owner of a session whose client is connected to this server."""


class Op(NamedTuple):
    """One operation of a multi."""

    type: int
    record: Any  # of the class that REQUEST_RECORDS lists for `type`


@dataclass(slots=True, eq=False, repr=False)
class Request:
    """A write on its way: requested by a client or by this server, assigned a zxid,
    logged, applied, answered.
    """

    connection: Connection | None  # None if no client of this server waits for it
    session_id: int
    xid: int
    type: int
    record: Any  # the decoded body, or a tuple of `Op` for a multi
    ids: Ids
    now: Now  # the time of its arrival
    owner: object = HERE  # the server through which it came

    # PrepRequestProcessor, which makes the transaction, fills in the remaining fields.
    zxid: int = -1
    txn_type: int = field(init=False)  # the same as `type`, unless the write is refused
    txn: Any = None  # the transaction's record, or a tuple of `Part` for a multi
    digest: int | None = None  # the tree's digest after this write

    def __post_init__(self) -> None:
        self.txn_type = self.type

    def fail(self, code: Code) -> None:
        """Refuse the request. The log then contains the error."""
        self.txn_type = OpCode.error
        self.txn = r.ErrorTxn(code)
        self.digest = None


@dataclass(slots=True)
class Batch:
    """Writes that arrived together from one connection, or from this server itself."""

    connection: Connection | None
    now: Now
    writes: list[Any]  # Requests, or the plain tuples of a fast path


def decode_request(type: int, data: bytes, at: int = 0) -> Any:
    """Decode the body of a request into its record, or into a multi's tuple of `Op`.

    Raises JuteError, also for an operation that this type of multi does not allow.
    """
    archive = InputArchive(data, at)
    if type not in OPS_WITHIN:  # it is not a multi
        return archive.read_record(REQUEST_RECORDS[type])
    ops: list[Op] = []
    while True:
        header = archive.read_record(r.MultiHeader)
        if header.done:
            return tuple(ops)
        if header.type not in OPS_WITHIN[type]:
            raise JuteError(f"Invalid type of op: {header.type}")
        record: Any = archive.read_record(REQUEST_RECORDS[header.type])
        if record.path is None:
            raise JuteError("a path is null, but must not be")
        ops.append(_normalized_op(header.type, record))


def decode_read(type: int, body: bytes) -> Any:
    """Decode a read as `decode_request` does, but a frequent one more quickly."""
    # The path stands between its length (4 bytes) and the flag for a watch (1).
    path_length = len(body) - 5
    if type in PATH_AND_WATCH and path_length > 0:
        (announced_length,) = _unpack_int(body)
        if announced_length == path_length:
            return REQUEST_RECORDS[type](text_of(body[4:-1]), bool(body[-1]))
    return decode_request(type, body)


def decode_write(type: int, body: bytes) -> tuple[int, Any]:
    """Decode a write into the type and the record that PrepRequestProcessor needs.

    A request that cannot be decoded gets the type `error`, and is refused there.
    """
    if type not in WRITES:
        if type == OpCode.close_session:
            return type, None  # this request has no body
        return OpCode.error, None
    try:
        record = _decode_common(REQUEST_RECORDS.get(type), body)
        if record is None:
            record = decode_request(type, body)
    except JuteError:
        return OpCode.error, None
    return type, record


def _decode_common(
    record_class: type | None, body: bytes
) -> r.CreateRequest | r.SetDataRequest | None:
    """Decode a setData or a create quickly. Return None for anything unusual.

    This serves the writes that `hot_writes` leaves to the general path, such as the
    sequential and ephemeral creates of every lock and queue. With the general codec,
    such a write would cost the server 40% more.

        setData   path, data, version
        create    path, data, ACL, flags
    """
    if record_class not in (r.CreateRequest, r.SetDataRequest):
        return None
    if len(body) > MAX_BUFFER:
        return None
    try:
        # The path and the data each follow their length, which is -1 for null.
        (path_length,) = _unpack_int(body)
        path_end = 4 + path_length
        (data_length,) = _unpack_int(body, path_end)
        data_end = path_end + 4 + data_length
        last_int_start = len(body) - 4
        if path_length < 0 or data_length < 0 or data_end > last_int_start:
            return None
        path = body[4:path_end].decode()
        data = body[path_end + 4 : data_end]
        encoded_acl = body[data_end:last_int_start]
        (version_or_flags,) = _unpack_int(body, last_int_start)
        if record_class is r.SetDataRequest:
            if encoded_acl:
                return None  # a setData has nothing in that place
            return r.SetDataRequest(path, data, version_or_flags)
        acl = _decode_acl(encoded_acl)
        if acl is None:
            return None
        return r.CreateRequest(path, data, acl, version_or_flags)
    except struct.error, UnicodeDecodeError, JuteError:
        return None


@lru_cache(maxsize=1000)  # clients send the same few ACLs again and again
def _decode_acl(data: bytes) -> AccessList | None:
    """Decode an ACL. Return None if it is null, or if more bytes follow it."""
    archive = InputArchive(data)
    acl = archive.read_vector(lambda archive: archive.read_record(r.ACL))
    if archive.rest:
        return None
    # Return the constant itself, because other code recognizes it with `is`.
    return OPEN_ACL_UNSAFE if acl == OPEN_ACL_UNSAFE else acl


def _normalized_op(type: int, record: Any) -> Op:
    """Return an operation of a multi as the server will carry it out.

    The mode of a create can override its type, and reads in a multi set no watches.
    Raises JuteError for a mode that does not fit the record.
    """
    if isinstance(record, r.CreateRequest):
        if record.flags not in MODES or record.flags in TTL_MODES:
            raise JuteError(f"invalid flag {record.flags} for create mode")
        if record.flags == CreateMode.CONTAINER:
            return Op(OpCode.create_container, record)
    elif isinstance(record, r.CreateTTLRequest):
        if record.flags not in TTL_MODES:
            plain = r.CreateRequest(record.path, record.data, record.acl, record.flags)
            return _normalized_op(OpCode.create, plain)
    elif isinstance(record, r.GetDataRequest | r.GetChildrenRequest):
        return Op(type, replace(record, watch=False))
    return Op(type, record)


def creates_ephemeral(record: object) -> bool:
    """Return whether a request, or an operation in it, creates an ephemeral node."""
    return any(
        isinstance(operation, r.CreateRequest) and operation.flags in EPHEMERAL_MODES
        for operation in _operations_in(record)
    )


def _operations_in(record: object) -> list[object]:
    """Return the records of a multi's operations, or else just this one record."""
    if isinstance(record, tuple):
        return [op.record for op in record]
    return [record]


# -- limits on size --------------------------------------------------------------------
# A leader must never log a transaction that is too long for its followers, because they
# would disconnect whenever it is sent. A packet may be twice as long as the longest
# request, and the numbers of sequential nodes make a multi at most a quarter longer.
# Only two things can grow without bound, so they are limited here: the list of nodes
# that a closing session leaves behind, and an ACL with the scheme "auth".


def paths_that_fit(paths: Iterable[str], max_bytes: int) -> Iterator[str]:
    """Yield as many of the first paths as fit into `max_bytes` of a transaction.

    The transaction that closes a session need not name all of its ephemeral nodes.
    Every server deletes the others, too, as Apache's does (DataTree.killSession).
    """
    size = 0
    for path in paths:
        size += 4 + len(utf8(path))  # the length, then the text
        if size > max_bytes:
            return
        yield path


def acl_size(ids: Ids) -> int:
    """Return the number of bytes of an ACL with one entry for each of these ids."""
    size = 0
    for id in ids:
        # The permissions and the lengths of the two texts have 4 bytes each.
        size += 3 * 4 + len(utf8(id.scheme or "")) + len(utf8(id.id or ""))
    return size


def limit_acl_growth(record: object, ids: Ids, max_bytes: int) -> None:
    """Raise KeeperError INVALIDACL if expanding "auth" adds more than `max_bytes`.

    Each ACL entry with the scheme "auth" becomes one entry for each id of the client.
    """
    auth_entries = 0
    for operation in _operations_in(record):
        if isinstance(operation, _RECORDS_WITH_ACL):
            for entry in operation.acl or ():
                if entry.id.scheme == "auth":
                    auth_entries += 1
    if auth_entries and auth_entries * acl_size(ids) > max_bytes:
        raise KeeperError(Code.INVALIDACL)


class LargeRequests:
    """Limits the total size of the large writes that are not applied yet.

    A request is large if it has more than `threshold` bytes, and -1 turns the limit
    off. Reads do not count, because they are answered when they arrive. (Apache:
    ZooKeeperServer.java, checkRequestSizeWhenMessageReceived.)
    """

    def __init__(self, threshold: int, max_total_bytes: int) -> None:
        self.limited = threshold != -1
        self.rejected = 0
        self._threshold = threshold
        self._max_total_bytes = max_total_bytes
        self._total_bytes = 0
        self._writes: deque[_LargeWrite] = deque()

    def admit(self, length: int, zxid: int, last_applied_zxid: int) -> bool:
        """Return whether a write of `length` bytes may start as `zxid`."""
        if length <= self._threshold:
            return True
        while self._writes and self._writes[0].zxid <= last_applied_zxid:
            self._total_bytes -= self._writes.popleft().length
        if self._total_bytes + length > self._max_total_bytes:
            self.rejected += 1
            return False
        self._writes.append(_LargeWrite(zxid, length))
        self._total_bytes += length
        return True


class _LargeWrite(NamedTuple):
    zxid: int
    length: int
