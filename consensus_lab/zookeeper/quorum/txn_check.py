"""Checks a leader's transaction before it is logged: it must be possible to apply it later.

A learner that logged a damaged one could neither go on nor restart. So it leaves the leader instead, as Apache's server
does, and gets the transaction again. (Apache: Follower.processPacket, SerializeUtils.deserializeTxn.)
"""

from __future__ import annotations

import struct
from typing import Any

from consensus_lab.zookeeper.core.data_node import MAX_TTL
from consensus_lab.zookeeper.core.replay import BEHIND_DATA
from consensus_lab.zookeeper.core.txns import HEADER, OPEN_LIST, TXN_RECORDS, decode_txn
from consensus_lab.zookeeper.wire.jute import JuteError
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.paths import SPECIAL

_int = struct.Struct(">i").unpack_from
PATH = HEADER.size + 4
"""Where the path begins in the most frequent transactions."""

CREATING = frozenset({OpCode.create, OpCode.create2, OpCode.create_container, OpCode.create_ttl})
DELETING = frozenset({OpCode.delete, OpCode.delete_container})
IN_MULTI = CREATING | {OpCode.delete, OpCode.set_data, OpCode.check, OpCode.error}

TYPES = frozenset(int(type).to_bytes(4, "big", signed=True) for type in TXN_RECORDS)
"""The types of transactions, as their bytes."""

TYPE = slice(HEADER.size - 4, HEADER.size)
"""The bytes of a transaction that hold its type."""

SET_DATA, *CREATES = (int(type).to_bytes(4, "big") for type in (OpCode.set_data, OpCode.create, OpCode.create2))
USUAL = frozenset({SET_DATA, *CREATES})
SLASH = ord("/")
DIGEST = 12  # bytes at the end of a transaction, unless its leader computes no digests


def check_txn(record: bytes) -> None:
    """Raise JuteError if this transaction cannot be applied."""
    type = record[TYPE]
    if type not in TYPES:
        raise JuteError(f"its type is unknown: {type.hex()}")
    if type in USUAL and is_usual(record, type):
        return
    header, txn, _ = decode_txn(record)
    if header.type == OpCode.multi:
        for part in txn:
            if part.type not in IN_MULTI:
                raise JuteError(f"a multi cannot contain an operation of type {part.type}")
            _check(part.type, part.txn)
    else:
        _check(header.type, txn)


def is_usual(record: bytes, type: bytes) -> bool:
    """Return whether this is a setData, or a create with the open ACL, whose lengths fit together.

    Nearly all transactions are, and decoding them here would take as long as applying them.
    """
    try:
        data = PATH + _int(record, PATH - 4)[0]
        end = data + 4 + _int(record, data)[0]
    except struct.error:
        return False
    if not PATH < data <= end - 4 or record[PATH] != SLASH:
        return False
    behind: int = BEHIND_DATA[OpCode.set_data if type == SET_DATA else OpCode.create]
    if len(record) - end not in (behind, behind - DIGEST):
        return False
    return type == SET_DATA or (record.startswith(OPEN_LIST, end) and data > PATH + 1)


def _check(type: int, txn: Any) -> None:
    """Check what the codec does not know: paths and times."""
    if type in CREATING or type in DELETING:
        _check_path(txn.path)
    if type in DELETING and txn.path in SPECIAL:
        raise JuteError(f"it deletes {txn.path}")
    if type == OpCode.create_ttl and not 1 <= txn.ttl <= MAX_TTL:
        raise JuteError(f"its node lives for {txn.ttl} ms")
    if type == OpCode.close_session and txn is not None:
        for path in txn.paths_to_delete:
            _check_path(path)


def _check_path(path: str) -> None:
    if path[:1] != "/" or path == "/":
        raise JuteError(f"{path[:100]!r} is not the path of a node")
