"""Describes records in sentences: transactions of a log, and requests and answers of a connection."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any, NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.acl_text import acl_text
from consensus_lab.zookeeper.core.txns import LoggedTxn
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.numbers import LONG_MASK
from consensus_lab.zookeeper.wire.opcodes import OpCode

MOST_SHOWN = 60
"""The number of bytes of a node's data that are shown."""


class Piece(NamedTuple):
    """One piece of a file: its offset, its bytes and their meaning."""

    at: int
    data: bytes
    sentence: str


def transaction(logged: LoggedTxn) -> str:
    """Describe a transaction.

    For example: ``zxid 0x5, session 0x1000, 2026-12-20 15:13:36: creates the ephemeral node /a with 'text'``.
    """
    header, txn, digest = logged
    who = tr("session {id}", id=hexadecimal(header.client_id)) if header.client_id else tr("the server")
    text = tr(
        "zxid {zxid}, {time}, {who}: {deed}",
        zxid=hexadecimal(header.zxid),
        time=moment(header.time),
        who=who,
        deed=deed(txn, header.type),
    )
    return text + (tr(" (digest {digest})", digest=hexadecimal(digest.tree_digest)) if digest else "")


def deed(txn: Any, type: int) -> str:
    """Describe what a transaction does."""
    match txn:
        case r.CreateTxn() | r.CreateTxnV0():
            created = "creates the ephemeral node {node}" if txn.ephemeral else "creates the node {node}"
            return tr(created, node=_new(txn))
        case r.CreateContainerTxn():
            return tr("creates the container {node}", node=_new(txn))
        case r.CreateTTLTxn():
            return tr("creates a node that lives for {ttl} ms, {node}", ttl=txn.ttl, node=_new(txn))
        case r.DeleteTxn(path):
            return tr("deletes {path}", path=path)
        case r.SetDataTxn(path, data, version):
            return tr("writes {data} into {path}, now version {version}", data=quoted(data), path=path, version=version)
        case r.SetACLTxn(path, acl, version):
            return tr(
                "sets the ACL of {path} to {acl}, now ACL version {version}",
                path=path,
                acl=acl_text(acl or ()),
                version=version,
            )
    return _other_deed(txn, type)


def _new(txn: Any) -> str:
    return tr("{path} with {data}{rights}", path=txn.path, data=quoted(txn.data), rights=rights(txn.acl))


def _other_deed(txn: Any, type: int) -> str:
    match txn:
        case r.CheckVersionTxn(path, version):
            before = version - 1  # the log holds the next version
            return tr("checks that {path} has version {version}", path=path, version=before)
        case r.ErrorTxn(error):
            return tr("was refused: {error}", error=error_name(error))
        case r.CreateSessionTxn(timeout):
            return tr("begins, with a timeout of {timeout} ms", timeout=timeout)
        case r.CloseSessionTxn(paths):
            return tr("ends, which deletes {paths}", paths=", ".join(paths) or tr("no nodes"))
        case tuple():
            return tr("; ").join(deed(part.txn, part.type) for part in txn) or tr("does nothing")
    return tr("ends") if type == OpCode.close_session else tr("does {operation}", operation=OpCode(type).name)


def quoted(data: bytes | None) -> str:
    """The beginning of a node's data, as text."""
    if not data:
        return tr("no data")
    text = data[:MOST_SHOWN].decode("utf-8", "replace")
    more = tr(" ... ({count:,} bytes)", count=len(data)) if len(data) > MOST_SHOWN else ""
    return f"{text!r}{more}"


def rights(acl: Sequence[r.ACL] | None) -> str:
    """The ACL of a node, or nothing if everybody may do everything."""
    return "" if acl is None or tuple(acl) == OPEN_ACL_UNSAFE else tr(", for {acl}", acl=acl_text(acl))


def error_name(error: int) -> str:
    return Code(error).name if error in Code.__members__.values() else tr("error {error}", error=error)


def hexadecimal(number: int) -> str:
    """Format a number as ZooKeeper writes zxids and sessions: ``0x100001``."""
    return f"{number & LONG_MASK:#x}"


def moment(milliseconds: int) -> str:
    """Format a time in UTC, so that the output is the same on every machine."""
    try:
        return datetime.fromtimestamp(milliseconds / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S")
    except (OverflowError, ValueError, OSError):
        return tr("time {milliseconds}", milliseconds=milliseconds)
