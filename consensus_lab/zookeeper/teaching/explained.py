"""Explains ZooKeeper's bytes in English: transaction logs, snapshots, and the traffic between clients and servers.

`explain` takes a file with any of them, and splits it into pieces. It gives the offset, the bytes and the meaning of
each piece.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.escaping import quoted_bytes
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.client.states import EVENT_TYPES, ZnodeStat
from consensus_lab.zookeeper.core import snapshot, txn_log_format
from consensus_lab.zookeeper.core.acl import acl_text
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, OPEN_ID
from consensus_lab.zookeeper.core.data_node import EphemeralType, type_of
from consensus_lab.zookeeper.core.requests import decode_request
from consensus_lab.zookeeper.core.session_opening import decode_greeting
from consensus_lab.zookeeper.core.snapshot import SnapshotError
from consensus_lab.zookeeper.core.txn_log_format import LogError
from consensus_lab.zookeeper.core.txns import LoggedTxn, Part, decode_txn
from consensus_lab.zookeeper.serve.storage.snapshot_file import read_pieces
from consensus_lab.zookeeper.teaching.simulation.messages import CHANGES
from consensus_lab.zookeeper.teaching.simulation.wire import NotSimulated, request_message
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import LENGTH, REPLY
from consensus_lab.zookeeper.wire.jute import MAX_BUFFER, InputArchive, JuteError, decode
from consensus_lab.zookeeper.wire.numbers import hexadecimal, zxid_text
from consensus_lab.zookeeper.wire.opcodes import AUTH_XID, NOTIFICATION_XID, PING_XID, SET_WATCHES_XID, OpCode
from consensus_lab.zookeeper.wire.records import ConnectResponse, RequestHeader, WatcherEvent

PUBLIC_SCHEMES = frozenset({"world", "ip", "sasl", "x509"})
"""The schemes of an ACL whose ids may be shown. Any other id may be a secret, such as the hash of a password."""


class ByteRange(NamedTuple):
    """One piece of a file: its offset, its bytes and their meaning."""

    at: int
    data: bytes
    sentence: str


Asked = dict[int, OpCode]
"""The opcode of each request that a client has sent on a connection, by the request's xid."""

# -- a file: a transaction log, a snapshot, or one side of a connection ------------------------------------------------

HEX = re.compile(rb"\s*(?:[0-9A-Fa-f]{2}\s*)+")
"""A file that consists of pairs of hexadecimal digits, with or without white space between them."""
MAGIC_SIZE = 4
"""A log and a snapshot each begin with four letters that tell them apart."""


def explain(path: Path, asked: Asked) -> Iterator[ByteRange]:
    """Explain every piece of a file. For a file with a server's answers, `asked` holds the client's requests.

    Raises BadInput if the file is damaged or of another kind. The readable pieces are yielded before that.
    """
    data = _read_file(path)
    try:
        if data.startswith(txn_log_format.HEADER[:MAGIC_SIZE]):
            yield from _explain_log(data)
        elif data.startswith(snapshot.HEADER[:MAGIC_SIZE]):
            yield from _explain_snapshot(data)
        elif is_stream(data):
            yield from explain_stream(data, asked)
        else:
            raise BadInput(
                f"{path} is not a transaction log, a snapshot or the beginning of a connection. Save one "
                "side of a connection, as bytes or as hexadecimal text"
            )
    except (LogError, SnapshotError) as error:
        raise BadInput(f"{path} is damaged at byte {error.offset:,}: {error}") from None
    except BadInput:
        raise  # BadInput is a ValueError, too, but it has its sentence already
    except (JuteError, ValueError) as error:
        raise BadInput(f"{path} is damaged: {error}") from None


def _read_file(path: Path) -> bytes:
    """Return the bytes in a file, which may be compressed or written as hexadecimal text. Raises BadInput."""
    try:
        data = b"".join(read_pieces(path))
    except OSError as error:
        raise BadInput(f"cannot read {path}: {error.strerror or error}") from None
    except EOFError as error:  # a compressed file is cut off
        raise BadInput(f"cannot read {path}: {error}") from None
    is_hexadecimal_text = HEX.fullmatch(data) and not is_stream(data)
    if is_hexadecimal_text:
        return bytes.fromhex(data.decode())
    return data


def _explain_log(data: bytes) -> Iterator[ByteRange]:
    """Explain a transaction log: its header, each whole entry, and whatever follows the last one."""
    end = len(txn_log_format.HEADER)  # where the part that has been explained ends
    yield ByteRange(0, data[:end], tr("a transaction log, format 2"))
    for entry in txn_log_format.entries(data):
        sentence = transaction(decode_txn(entry.body))
        yield ByteRange(entry.start, data[entry.start : entry.end], sentence)
        end = entry.end

    # A server fills its log with zeros in advance. Any other byte there is from a write that a crash has interrupted.
    rest = data[end:]
    has_other_bytes_than_zeros = bool(rest.strip(b"\0"))
    if has_other_bytes_than_zeros:
        sentence = tr("{count:,} bytes of an unfinished transaction, which was never acknowledged", count=len(rest))
        yield ByteRange(end, rest[:64], sentence)  # only the first bytes are shown
    elif rest:
        yield ByteRange(end, b"", tr("{count:,} zeros: space for the next transactions", count=len(rest)))


def _explain_snapshot(data: bytes) -> Iterator[ByteRange]:
    """Explain a snapshot: its header, its sessions, its nodes, and the optional parts at its end.

    The sessions and the optional parts are each decoded in one call, which does not report their single offsets. So
    their pieces have no bytes.
    """
    archive = InputArchive(data)
    timeouts, acls = snapshot.read_opening(archive)
    yield ByteRange(0, data[: len(snapshot.HEADER)], tr("a snapshot, format 2"))
    for session_id, timeout in timeouts.items():
        sentence = tr("session {id}, with a timeout of {timeout} ms", id=hexadecimal(session_id), timeout=timeout)
        yield ByteRange(archive.at, b"", sentence)

    offset = archive.at  # where the next node begins
    for node in snapshot.read_nodes(archive):
        # A node has only the number of its ACL. OPEN_ID stands for the ACL that allows everybody everything.
        acl = None if node.acl == OPEN_ID else acls.get(node.acl)
        yield ByteRange(offset, data[offset : archive.at], _describe_node(node, acl))
        offset = archive.at

    digest, last_zxid = snapshot.read_closing(archive)
    if digest is not None:
        sentence = tr(
            "the tree's digest after zxid {zxid}: {digest}",
            zxid=zxid_text(digest.zxid),
            digest=hexadecimal(digest.value),
        )
        yield ByteRange(offset, b"", sentence)
    if last_zxid is not None:
        yield ByteRange(offset, b"", tr("the last transaction in it is zxid {zxid}", zxid=zxid_text(last_zxid)))


def _describe_node(node: snapshot.Node, acl: Sequence[r.ACL] | None) -> str:
    """Describe one node of a snapshot: its type, its owner, its data, its ACL and its last write."""
    node_type = type_of(node.stat.ephemeral_owner, extended=True)
    owner = ""
    if node_type is EphemeralType.VOID:  # Apache's name for an ordinary persistent node
        kind = tr("node")
    elif node_type is EphemeralType.NORMAL:
        kind = tr("ephemeral node")
        owner = tr(" of session {id}", id=hexadecimal(node.stat.ephemeral_owner))
    else:  # a container, or a node with a time to live
        kind = tr("{kind} node", kind=node_type.value)
    return tr(
        "{kind} {path}{owner} with {data}{rights}, version {version}, written {time} by zxid {zxid}",
        kind=kind,
        path=node.path or "/",
        owner=owner,
        data=quoted(node.data),
        rights=_acl_clause(acl),
        version=node.stat.version,
        time=_time_text(node.stat.mtime),
        zxid=zxid_text(node.stat.mzxid),
    )


# -- one side of a client's connection, frame by frame: requests, or answers and events --------------------------------
# An answer does not name the operation of its request. If the requests of the same connection are known, the answer is
# explained in full; otherwise only its error code is shown.

# The length of the first frame tells which side has sent it. The longer form ends with the flag for read-only servers.
CONNECT_REQUEST_SIZES = (44, 45)
CONNECT_RESPONSE_SIZES = (36, 37)
REQUEST_HEADER_SIZE = 8

REPLY_DECODERS = {
    OpCode.create: operations.read_path,
    OpCode.create2: operations.read_path_and_stat,
    OpCode.set_data: operations.read_stat,
    OpCode.exists: operations.read_stat,
    OpCode.get_data: operations.read_data,
    OpCode.get_children: operations.read_children,
}
"""The client's functions that decode the answers to the common requests."""

WITHOUT_NUMBER = {PING_XID: "ping", AUTH_XID: "authentication", SET_WATCHES_XID: "watches that were set again"}
"""The names of the requests that have a fixed xid instead of a running number."""


def is_stream(data: bytes) -> bool:
    """Return whether the data begins like one side of a connection."""
    if len(data) < LENGTH.size:
        return False
    (first_length,) = LENGTH.unpack_from(data)
    return first_length in CONNECT_REQUEST_SIZES or first_length in CONNECT_RESPONSE_SIZES


def explain_stream(data: bytes, asked: Asked) -> Iterator[ByteRange]:
    """Explain each whole frame that a client or a server has sent. Raises JuteError.

    A client's requests are added to `asked`, so that a later call can decode the server's answers to them.
    """
    (first_length,) = LENGTH.unpack_from(data)
    is_from_client = first_length in CONNECT_REQUEST_SIZES
    offset = 0
    while len(data) - offset >= LENGTH.size:
        (length,) = LENGTH.unpack_from(data, offset)
        if not 0 <= length <= MAX_BUFFER:
            raise JuteError(f"a frame cannot have {length} bytes")
        frame = data[offset : offset + LENGTH.size + length]
        body = frame[LENGTH.size :]
        if len(body) < length:
            return  # the data ends in the middle of this frame

        is_first = offset == 0
        if is_from_client:
            sentence = _describe_connect_request(body) if is_first else _describe_request(body, asked)
        else:
            sentence = _describe_connect_response(body) if is_first else _describe_answer(frame, asked)
        yield ByteRange(offset, frame, sentence)
        offset += len(frame)


def _describe_connect_request(body: bytes) -> str:
    request, is_old_form = decode_greeting(body)
    if request.session_id:
        session = tr("its old session {id}", id=hexadecimal(request.session_id))
    else:
        session = tr("a new session")
    sentence = tr(
        "greeting: the client asks for {session}, with a timeout of {timeout} ms",
        session=session,
        timeout=request.timeout,
    )
    if request.last_zxid_seen:
        sentence += tr("; it has seen zxid {zxid}", zxid=zxid_text(request.last_zxid_seen))
    if is_old_form:
        sentence += tr(", in the form of clients before 3.5")
    return sentence


def _describe_connect_response(body: bytes) -> str:
    response = decode(ConnectResponse, body + b"\0")  # servers before 3.5 leave the last byte out, so we add one
    if response.timeout <= 0:
        return tr("welcome: the session is over")
    session = hexadecimal(response.session_id)
    return tr("welcome: session {id}, with a timeout of {timeout} ms", id=session, timeout=response.timeout)


def _describe_request(body: bytes, asked: Asked) -> str:
    """Describe a request. Also record its opcode under its xid in `asked`, for decoding the answer later."""
    header = decode(RequestHeader, body)
    opcode = OpCode(header.type)
    asked[header.xid] = opcode
    label = tr("request {xid}", xid=header.xid)
    if header.xid in WITHOUT_NUMBER:  # a ping, a login or a SetWatches, each of which has a fixed xid
        label = tr(WITHOUT_NUMBER[header.xid])

    # The simulator's messages can describe themselves. A request for which it has no message is only named.
    encoded_record = body[REQUEST_HEADER_SIZE:]
    try:
        record = decode_request(opcode, encoded_record) if encoded_record else None
        action = request_message(opcode, record).action(tr("the server"))
        return tr("{number}: the client {action}", number=label, action=action)
    except NotSimulated, KeyError:
        return f"{label}: {opcode.name}"


def _describe_answer(frame: bytes, asked: Asked) -> str:
    """Describe a frame from a server, which is a watch event or the answer to a request.

    `asked` has the opcode of each known request by its xid. Without it, we cannot decode the body of an answer.
    """
    _length, xid, zxid, error = REPLY.unpack_from(frame)
    if xid == NOTIFICATION_XID:
        event = decode(WatcherEvent, frame, REPLY.size)
        event_type = EVENT_TYPES[event.type]
        return tr("event: {change}", change=tr(CHANGES[event_type], path=event.path))

    label = tr("answer to request {xid}", xid=xid)
    if xid in WITHOUT_NUMBER:  # a ping, a login or a SetWatches, each of which has a fixed xid
        label = tr("answer to the {request}", request=tr(WITHOUT_NUMBER[xid]))
    heading = f"{label}, zxid {zxid_text(zxid)}"
    if error:
        return f"{heading}: {error_name(error)}"

    decode_result = REPLY_DECODERS.get(asked[xid]) if xid in asked else None
    if decode_result is None or xid <= 0:  # the fixed xids are negative, and their answers have no result
        return heading + tr(": done")
    result = decode_result(frame, REPLY.size, len(frame))
    return f"{heading}: {_describe_result(result)}"


def _describe_result(result: object) -> str:
    """Describe what one of the `REPLY_DECODERS` has returned."""
    match result:
        case ZnodeStat():
            return tr(
                "version {version}, {length} bytes, {children} children",
                version=result.version,
                length=result.dataLength,
                children=result.numChildren,
            )
        case (bytes() as data, ZnodeStat() as stat):
            return f"{quoted(data)}; {_describe_result(stat)}"
        case (str() as path, ZnodeStat() as stat):
            return f"{path}; {_describe_result(stat)}"
        case list() as children:
            return ", ".join(children) or tr("no children")
    return str(result)


# -- transactions in sentences -----------------------------------------------------------------------------------------

MOST_SHOWN = 60
"""The number of bytes of a node's data that are shown."""

CreatingTxn = r.CreateTxn | r.CreateTxnV0 | r.CreateContainerTxn | r.CreateTTLTxn


def transaction(logged: LoggedTxn) -> str:
    """Describe a transaction.

    For example: ``zxid 0x5, 2026-12-20 15:13:36, session 0x1000: creates the ephemeral node /a with 'text'``.
    """
    header, txn, digest = logged
    actor = tr("session {id}", id=hexadecimal(header.client_id)) if header.client_id else tr("the server")
    sentence = tr(
        "zxid {zxid}, {time}, {who}: {action}",
        zxid=zxid_text(header.zxid),
        time=_time_text(header.time),
        who=actor,
        action=action_of(txn, header.type),
    )
    if digest:
        sentence += tr(" (digest {digest})", digest=hexadecimal(digest.tree_digest))
    return sentence


def action_of(txn: object, opcode: int) -> str:
    """Say what a transaction does, such as ``deletes /a``. The subject of these words is the transaction's session.

    `txn` is the record after the transaction's header. For a multi it is a tuple of parts.
    """
    match txn:
        case r.CreateTxn() | r.CreateTxnV0() | r.CreateContainerTxn() | r.CreateTTLTxn():
            return _create_action(txn)
        case r.DeleteTxn(path):
            return tr("deletes {path}", path=path)
        case r.SetDataTxn(path, data, version):
            return tr("writes {data} to {path}, now version {version}", data=quoted(data), path=path, version=version)
        case r.SetACLTxn(path, acl, version):
            return tr(
                "sets the ACL of {path} to {acl}, now ACL version {version}",
                path=path,
                acl=acl_text(acl or ()),
                version=version,
            )
        case tuple():
            return _multi_action(txn)
    return _other_action(txn, opcode)


def _create_action(txn: CreatingTxn) -> str:
    node = tr("{path} with {data}{rights}", path=txn.path, data=quoted(txn.data), rights=_acl_clause(txn.acl))
    if isinstance(txn, r.CreateContainerTxn):
        return tr("creates the container {node}", node=node)
    if isinstance(txn, r.CreateTTLTxn):
        return tr("creates a node that lives for {ttl} ms, {node}", ttl=txn.ttl, node=node)
    if txn.ephemeral:
        return tr("creates the ephemeral node {node}", node=node)
    return tr("creates {node}", node=node)


def _multi_action(parts: Sequence[Part]) -> str:
    """Say what all parts of a multi do, or name the first part that has an error."""
    for number, part in enumerate(parts, 1):
        if part.type == OpCode.error:
            return tr(
                "asks for a multi that is rejected and changes nothing: {error} in part {at} of {count}",
                error=error_name(part.txn.err),
                at=number,
                count=len(parts),
            )
    actions = [action_of(part.txn, part.type) for part in parts]
    return tr("; ").join(actions) or tr("does nothing")


def _other_action(txn: object, opcode: int) -> str:
    """Say what a transaction does that is no write to a node: a check, a refusal, or the start or end of a session."""
    match txn:
        case r.CheckVersionTxn(path, logged_version):
            checked_version = logged_version - 1  # the log holds the next version
            return tr("checks that {path} has version {version}", path=path, version=checked_version)
        case r.ErrorTxn(error):
            return tr("asks for a write that is rejected: {error}", error=error_name(error))
        case r.CreateSessionTxn(timeout):
            return tr("begins, with a timeout of {timeout} ms", timeout=timeout)
        case r.CloseSessionTxn(ephemeral_paths) if ephemeral_paths:
            return tr("ends, which deletes {paths}", paths=", ".join(ephemeral_paths))
    if opcode == OpCode.close_session:
        return tr("ends")
    return tr("does {operation}", operation=OpCode(opcode).name)


def quoted(data: bytes | None) -> str:
    """Quote the beginning of a node's data. If there is more, add the whole length."""
    if not data:
        return tr("no data")
    text = quoted_bytes(data[:MOST_SHOWN])
    if len(data) > MOST_SHOWN:
        text += tr(" ... ({count:,} bytes)", count=len(data))
    return text


def _acl_clause(acl: Sequence[r.ACL] | None) -> str:
    """The clause that names a node's ACL in a sentence. It is empty if everybody may do everything."""
    if acl is None or tuple(acl) == OPEN_ACL_UNSAFE:
        return ""
    return tr(", for {acl}", acl=acl_text(acl))


def error_name(error: int) -> str:
    """The name of an error code, such as NONODE. An unknown code is given as a number."""
    if error in Code.__members__.values():
        return Code(error).name
    return tr("error {error}", error=error)


def _time_text(milliseconds: int) -> str:
    """Format a time in UTC, so that the output is the same on every machine."""
    try:
        return datetime.fromtimestamp(milliseconds / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S")
    except OverflowError, ValueError, OSError:  # a damaged file may hold any number
        return tr("time {milliseconds}", milliseconds=milliseconds)


# -- keeping secrets out of recordings ---------------------------------------------------------------------------------


def public(acl: Sequence[r.ACL] | None) -> tuple[r.ACL, ...]:
    """Replace each id in an ACL that may be a secret by "…". A recording may be shown to a class, or be passed on."""
    entries = []
    for entry in acl or ():
        if entry.id.scheme in PUBLIC_SCHEMES:
            entries.append(entry)
        else:
            hidden_id = r.Id(entry.id.scheme, "…")
            entries.append(r.ACL(entry.perms, hidden_id))
    return tuple(entries)


def without_secrets(txn: Any) -> Any:
    """Return the record of any transaction with only the `public` part of its ACLs."""
    if isinstance(txn, tuple):  # the parts of a multi
        return tuple(part._replace(txn=without_secrets(part.txn)) for part in txn)
    # We ask for the field instead of listing the classes that have it, so that no class can be overlooked.
    if hasattr(txn, "acl") and txn.acl != OPEN_ACL_UNSAFE:
        return replace(txn, acl=public(txn.acl))
    return txn
