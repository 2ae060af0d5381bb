"""Detects the kind of a file and explains it: a transaction log, a snapshot, or one side of a connection."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.core import snapshot, txn_log_format
from consensus_lab.zookeeper.core.ephemeral_type import EphemeralType, type_of
from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.core.txn_log_format import LogError
from consensus_lab.zookeeper.core.txns import decode_txn
from consensus_lab.zookeeper.serve.explained.sentences import Piece, hexadecimal, moment, quoted, rights, transaction
from consensus_lab.zookeeper.serve.explained.streams import Asked, explain_stream, is_stream
from consensus_lab.zookeeper.serve.storage.snapshot_file import contents
from consensus_lab.zookeeper.wire.jute import InputArchive, JuteError

HEX = re.compile(rb"\s*(?:[0-9A-Fa-f]{2}\s*)+")


def explain(path: Path, asked: Asked) -> Iterator[Piece]:
    """Explain every piece of a file. For a file with a server's answers, `asked` holds the client's requests.

    Raises BadInput if the file is damaged or of another kind; the readable pieces come first.
    """
    try:
        data = contents(path)
    except (OSError, EOFError) as error:
        raise BadInput(f"cannot read {path}: {getattr(error, 'strerror', None) or error}") from None
    if HEX.fullmatch(data) and not is_stream(data):
        data = bytes.fromhex(data.decode())
    try:
        if data.startswith(txn_log_format.HEADER[:4]):
            yield from _log(data)
        elif data.startswith(snapshot.HEADER[:4]):
            yield from _snapshot(data)
        elif is_stream(data):
            yield from explain_stream(data, asked)
        else:
            raise BadInput(
                f"{path} is not a transaction log, a snapshot or the beginning of a connection. Save one "
                "side of a connection, as bytes or as hexadecimal text"
            )
    except (LogError, SnapshotError) as error:
        raise BadInput(f"{path} is damaged at byte {error.offset:,}: {error}") from None
    except (JuteError, ValueError) as error:
        raise error if isinstance(error, BadInput) else BadInput(f"{path} is damaged: {error}") from None


def _log(data: bytes) -> Iterator[Piece]:
    header = txn_log_format.HEADER
    yield Piece(0, data[: len(header)], tr("a transaction log, format 2"))
    end = len(header)
    for entry in txn_log_format.entries(data):
        yield Piece(entry.start, data[entry.start : entry.end], transaction(decode_txn(entry.body)))
        end = entry.end
    rest = len(data) - end
    if data[end:].strip(b"\0"):
        unfinished = tr("{count:,} bytes of an unfinished transaction, which was never acknowledged", count=rest)
        yield Piece(end, data[end : end + 64], unfinished)
    elif rest:
        yield Piece(end, b"", tr("{count:,} zeros: space for the next transactions", count=rest))


def _snapshot(data: bytes) -> Iterator[Piece]:
    """Explain a snapshot. The reader shows no bytes for its parts, only the offset after each one."""
    archive = InputArchive(data)
    sessions, lists = snapshot.read_opening(archive)
    yield Piece(0, data[: len(snapshot.HEADER)], tr("a snapshot, format 2"))
    for id, timeout in sessions.items():
        text = tr("session {id}, with a timeout of {timeout} ms", id=hexadecimal(id), timeout=timeout)
        yield Piece(archive.at, b"", text)
    at = archive.at
    for node in snapshot.read_nodes(archive):
        who = rights(lists.get(node.acl)) if node.acl != -1 else ""
        owner = type_of(node.stat.ephemeral_owner, extended=True)
        session = hexadecimal(node.stat.ephemeral_owner)
        text = tr(
            "{kind} {path}{owner} with {data}{rights}, version {version}, written {time} by zxid {zxid}",
            kind=_kind(owner),
            path=node.path or "/",
            owner=tr(" of session {id}", id=session) if owner is EphemeralType.NORMAL else "",
            data=quoted(node.data),
            rights=who,
            version=node.stat.version,
            time=moment(node.stat.mtime),
            zxid=hexadecimal(node.stat.mzxid),
        )
        yield Piece(at, data[at : archive.at], text)
        at = archive.at
    digest, last = snapshot.read_closing(archive)
    if digest is not None:
        yield Piece(
            at,
            b"",
            tr(
                "the tree's digest after zxid {zxid}: {digest}",
                zxid=hexadecimal(digest.zxid),
                digest=hexadecimal(digest.value),
            ),
        )
    if last is not None:
        yield Piece(at, b"", tr("the last transaction in it is zxid {zxid}", zxid=hexadecimal(last)))


def _kind(owner: EphemeralType) -> str:
    """Say what kind of node this is."""
    if owner is EphemeralType.VOID:
        return tr("node")
    return tr("ephemeral node") if owner is EphemeralType.NORMAL else tr("{kind} node", kind=owner.value)
