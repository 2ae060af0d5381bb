"""Checks that a leader's transaction can be applied, before a learner logs it.

A learner that logged a damaged transaction could neither go on nor restart. So it
disconnects instead, as Apache's server does. When it joins the leader again, it is sent
all that it lacks, including that transaction.
(Apache: Follower.processPacket, SerializeUtils.deserializeTxn.)
"""

import struct
from typing import Any

from consensus_lab.zookeeper.core.data_node import MAX_TTL
from consensus_lab.zookeeper.core.forwarding import FREQUENT
from consensus_lab.zookeeper.core.replay import (
    CREATE_TAIL_SIZE,
    PATH_OFFSET,
    SET_DATA,
    SET_DATA_TAIL_SIZE,
)
from consensus_lab.zookeeper.core.requests import OPS_WITHIN
from consensus_lab.zookeeper.core.txns import HEADER, OPEN_LIST, TXN_RECORDS, decode_txn
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.opcodes import CREATES, DELETES, OpCode
from consensus_lab.zookeeper.wire.paths import SPECIAL

_unpack_int = struct.Struct(">i").unpack_from
ALLOWED_IN_MULTI = OPS_WITHIN[OpCode.multi] | {OpCode.error}

TYPE = slice(HEADER.size - 4, HEADER.size)
"""The bytes of a transaction that hold its type, which are the last of its header."""

SLASH = ord("/")
DIGEST_SIZE = 12  # the last bytes of a transaction, if its leader computes digests


def check_txn(record: bytes) -> None:
    """Raise JuteError if this transaction cannot be applied."""
    type = int.from_bytes(record[TYPE], "big", signed=True)
    if type not in TXN_RECORDS:
        raise JuteError(f"its type is unknown: {record[TYPE].hex()}")
    if type in FREQUENT and is_common(record, type):  # a quick way for most writes
        return
    txn = decode_txn(record).txn
    _check_operation(type, txn)
    if type == OpCode.multi:
        for part in txn:
            if part.type not in ALLOWED_IN_MULTI:
                raise JuteError(
                    f"a multi cannot contain an operation of type {part.type}"
                )
            _check_operation(part.type, part.txn)


def is_common(record: bytes, type: int) -> bool:
    """Return whether this is a well-formed setData, or a create with the open ACL.

    Nearly all transactions are, and decoding them would take as long as applying them.
    So this checks only that their lengths add up. `core.replay` shows their layout.
    """
    try:
        (path_length,) = _unpack_int(record, PATH_OFFSET - 4)
        path_end = PATH_OFFSET + path_length
        (data_length,) = _unpack_int(record, path_end)
    except struct.error:
        return False
    if path_length <= 0 or data_length < 0 or record[PATH_OFFSET] != SLASH:
        return False
    data_end = path_end + 4 + data_length
    tail_size = SET_DATA_TAIL_SIZE if type == SET_DATA else CREATE_TAIL_SIZE
    if len(record) - data_end not in (tail_size, tail_size - DIGEST_SIZE):
        return False
    if type == SET_DATA:
        return True
    is_root = path_length == 1  # the root cannot be created
    # The ACL follows the data. OPEN_LIST is the encoded ACL that allows everything.
    return not is_root and record.startswith(OPEN_LIST, data_end)


def _check_operation(type: int, txn: Any) -> None:
    """Check the paths and the TTL in a record, because the codec does not."""
    if type in CREATES or type in DELETES:
        _check_path(txn.path)
    if type in DELETES and txn.path in SPECIAL:  # the root, and ZooKeeper's own nodes
        raise JuteError(f"it deletes {txn.path}")
    if type == OpCode.create_ttl and not 1 <= txn.ttl <= MAX_TTL:
        raise JuteError(f"its node lives for {txn.ttl} ms")
    # The end of a session may be logged without a record, and then lists no paths.
    if type == OpCode.close_session and txn is not None:
        for path in txn.paths_to_delete:
            _check_path(path)


def _check_path(path: str) -> None:
    if not path.startswith("/") or path == "/":
        raise JuteError(f"{path[:100]!r} is not the path of a node")
