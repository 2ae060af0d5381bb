"""The encoding of transactions: a header, the change, and the tree's digest after it.

The log contains these bytes, and a leader proposes them. (Apache: SerializeUtils.java,
Request.getSerializeData.)
"""

import struct
from typing import Any, NamedTuple

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.data_node import VERSION
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.jute import (
    InputArchive,
    JuteError,
    OutputArchive,
    buffer,
    decode,
    encode,
    utf8,
)
from consensus_lab.zookeeper.wire.opcodes import OpCode


class Part(NamedTuple):
    """One operation in a multi's transaction, which is a tuple of them."""

    type: int
    txn: Any  # of the class that SUB_TXN_RECORDS lists for `type`


TXN_RECORDS: dict[int, type] = {
    OpCode.create: r.CreateTxn,
    OpCode.create2: r.CreateTxn,
    OpCode.create_ttl: r.CreateTTLTxn,
    OpCode.create_container: r.CreateContainerTxn,
    OpCode.delete: r.DeleteTxn,
    OpCode.delete_container: r.DeleteTxn,
    OpCode.set_data: r.SetDataTxn,
    OpCode.reconfig: r.SetDataTxn,
    OpCode.set_acl: r.SetACLTxn,
    OpCode.create_session: r.CreateSessionTxn,
    OpCode.close_session: r.CloseSessionTxn,
    OpCode.error: r.ErrorTxn,
    OpCode.multi: r.MultiTxn,
}
"""The record after the header, by transaction type."""

SUB_TXN_RECORDS: dict[int, type] = TXN_RECORDS | {OpCode.check: r.CheckVersionTxn}
"""The record of an operation in a multi, by its type."""

HEADER = struct.Struct(">qiqqi")  # a TxnHeader: session, cxid, zxid, time, type
_DIGEST = struct.Struct(">iQ")  # a TxnDigest: its version, the tree's digest
_EPHEMERAL_AND_CVERSION = struct.Struct(">?i")  # the end of a CreateTxn
_pack_int = struct.Struct(">i").pack

OPEN_LIST = _pack_int(len(OPEN_ACL_UNSAFE)) + b"".join(map(encode, OPEN_ACL_UNSAFE))
"""The encoded ACL that lets anyone do anything. Nearly all nodes have it."""


class LoggedTxn(NamedTuple):
    """One transaction.

    `txn` is None for a closeSession from a server older than 3.6; `digest` is None if
    digests were off.
    """

    header: r.TxnHeader
    txn: Any
    digest: r.TxnDigest | None


def encode_txn(
    session_id: int,
    cxid: int,
    zxid: int,
    time: int,
    type: int,
    txn: Any,
    digest: int | None,
    archive: type[OutputArchive] = OutputArchive,
) -> bytes:
    """Encode one transaction. `digest` is the tree's digest after it, or None if
    digests are off.
    """
    header = HEADER.pack(session_id, cxid, zxid, time, type)
    # A digest is stored after the VERSION of the algorithm that has computed it.
    tail = b"" if digest is None else _DIGEST.pack(VERSION, digest)
    return b"%b%b%b" % (header, encode_body(txn, archive), tail)


def digest_within(record: bytes) -> int | None:
    """Return the tree's digest from a transaction that was logged with digests on.

    Return None for a refused write, which never has a digest.
    """
    _session, _cxid, _zxid, _time, type = HEADER.unpack_from(record)
    if type == OpCode.error:
        return None
    # The digest is the last field of the record, and has 64 bits.
    return int.from_bytes(record[-8:], "big", signed=True)


def encode_body(txn: Any, archive: type[OutputArchive] = OutputArchive) -> bytes:
    """Encode the record between a transaction's header and its digest."""
    # Nearly all transactions are a setData or a create with the open ACL. These two
    # shortcuts give the same bytes as the general codec, unless that is a student's.
    is_standard = archive is OutputArchive
    if is_standard and type(txn) is r.SetDataTxn:
        path = buffer(utf8(txn.path))
        return b"".join((path, buffer(txn.data), _pack_int(txn.version)))
    if is_standard and type(txn) is r.CreateTxn and txn.acl is OPEN_ACL_UNSAFE:
        path = buffer(utf8(txn.path))
        tail = _EPHEMERAL_AND_CVERSION.pack(txn.ephemeral, txn.parent_cversion)
        return b"".join((path, buffer(txn.data), OPEN_LIST, tail))
    if type(txn) is tuple:  # the parts of a multi
        parts = [
            r.Txn(part_type, encode_body(record, archive)) for part_type, record in txn
        ]
        return encode(r.MultiTxn(tuple(parts)), archive)
    if txn is None:  # a closeSession that does not name its nodes
        return b""
    return encode(txn, archive)


def decode_txn(data: bytes) -> LoggedTxn:
    """Decode a transaction. Raises JuteError for an unknown type or invalid bytes."""
    archive = InputArchive(data)
    header = archive.read_record(r.TxnHeader)
    if header.type not in TXN_RECORDS:
        raise JuteError(f"Unsupported Txn with type={header.type}")
    txn = _decode_body(archive, header.type)
    try:
        digest = archive.read_record(r.TxnDigest)
    except JuteError:
        return LoggedTxn(header, txn, None)  # it was logged without a digest
    return LoggedTxn(header, txn, digest)


def _decode_body(archive: InputArchive, type: int) -> Any:
    """Decode the record after the header. Two types also have an older format."""
    start = archive.at
    try:
        txn: Any = archive.read_record(TXN_RECORDS[type])
        if type == OpCode.multi:
            return tuple(map(_decode_part, txn.txns))
        return txn
    except JuteError:
        if type not in (OpCode.close_session, OpCode.create):
            raise
    archive.at = start
    if type == OpCode.close_session:
        return None  # the older format has no record
    # The older create lacks the parent's cversion, for which -1 stands.
    old = archive.read_record(r.CreateTxnV0)
    return r.CreateTxn(old.path, old.data, old.acl, old.ephemeral, -1)


def _decode_part(part: r.Txn) -> Part:
    """Decode one operation of a multi."""
    record_class = SUB_TXN_RECORDS.get(part.type)
    if record_class is None:
        raise JuteError(f"Invalid type of op: {part.type}")
    return Part(part.type, decode(record_class, part.data or b""))
