"""Explains one side of a client's connection, frame by frame: requests, or answers and events.

An answer does not name its request. If the requests of the same connection are known, the answer is explained in full;
otherwise only its error code is shown.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.client.send_thread import REPLY
from consensus_lab.zookeeper.client.states import EVENT_TYPES, ZnodeStat
from consensus_lab.zookeeper.core.requests import decode_request
from consensus_lab.zookeeper.core.session_opening import decode_greeting
from consensus_lab.zookeeper.serve.explained.sentences import Piece, error_name, hexadecimal, quoted
from consensus_lab.zookeeper.simulation.messages import CHANGES
from consensus_lab.zookeeper.simulation.wire import NotSimulated, request_word
from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.jute import MAX_BUFFER, JuteError, decode
from consensus_lab.zookeeper.wire.opcodes import AUTH_XID, NOTIFICATION_XID, PING_XID, SET_WATCHES_XID, OpCode
from consensus_lab.zookeeper.wire.records import ConnectResponse, RequestHeader, WatcherEvent

GREETINGS = (44, 45)  # bytes of a client's first frame, before and since 3.5
WELCOMES = (36, 37)  # bytes of the server's first frame

READ = {
    OpCode.create: operations.read_path,
    OpCode.create2: operations.read_path_and_stat,
    OpCode.set_data: operations.read_stat,
    OpCode.exists: operations.read_stat,
    OpCode.get_data: operations.read_data,
    OpCode.get_children: operations.read_children,
}
"""Functions that decode the answers to the common requests."""

WITHOUT_NUMBER = {PING_XID: "ping", AUTH_XID: "authentication", SET_WATCHES_XID: "watches that were set again"}

Asked = dict[int, OpCode]
"""The operation of each request, by its xid."""


def frames(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield every complete frame with its offset. Raises JuteError for an invalid length."""
    at = 0
    while len(data) - at >= LENGTH.size:
        (length,) = LENGTH.unpack_from(data, at)
        if not 0 <= length <= MAX_BUFFER:
            raise JuteError(f"a frame cannot have {length} bytes")
        if len(data) - at - LENGTH.size < length:
            return
        yield at, data[at : at + LENGTH.size + length]
        at += LENGTH.size + length


def is_stream(data: bytes) -> bool:
    """Return whether the data begins like one side of a connection."""
    return len(data) >= LENGTH.size and LENGTH.unpack_from(data)[0] in (*GREETINGS, *WELCOMES)


def explain_stream(data: bytes, asked: Asked) -> Iterator[Piece]:
    """Explain either side. Requests are added to `asked`, which is used to decode the answers. Raises JuteError."""
    requests = LENGTH.unpack_from(data)[0] in GREETINGS
    for at, frame in frames(data):
        body = frame[LENGTH.size :]
        if at == 0:
            sentence = _greeting(body) if requests else _welcome(body)
        else:
            sentence = _request(body, asked) if requests else _answer(frame, asked)
        yield Piece(at, frame, sentence)


def _greeting(body: bytes) -> str:
    request, old = decode_greeting(body)
    session = tr("a new session")
    if request.session_id:
        session = tr("its old session {id}", id=hexadecimal(request.session_id))
    text = tr(
        "greeting: the client asks for {session}, with a timeout of {timeout} ms",
        session=session,
        timeout=request.timeout,
    )
    if request.last_zxid_seen:
        text += tr("; it has seen zxid {zxid}", zxid=hexadecimal(request.last_zxid_seen))
    return text + (tr(", in the form of clients before 3.5") if old else "")


def _welcome(body: bytes) -> str:
    answer = decode(ConnectResponse, body + b"\0")  # servers before 3.5 leave the last byte out
    if answer.timeout <= 0:
        return tr("welcome: the session is over")
    session = hexadecimal(answer.session_id)
    return tr("welcome: session {id}, with a timeout of {timeout} ms", id=session, timeout=answer.timeout)


def _request(body: bytes, asked: Asked) -> str:
    header = decode(RequestHeader, body)
    type = OpCode(header.type)
    asked[header.xid] = type
    number = tr("request {xid}", xid=header.xid)
    if header.xid in WITHOUT_NUMBER:
        number = tr(WITHOUT_NUMBER[header.xid])
    try:
        record = decode_request(type, body[8:]) if len(body) > 8 else None
        deed = request_word(type, record).deed(tr("the server"))
        return tr("{number}: the client {deed}", number=number, deed=deed)
    except (NotSimulated, KeyError):
        return f"{number}: {type.name}"


def _answer(frame: bytes, asked: Asked) -> str:
    _, xid, zxid, error = REPLY.unpack_from(frame)
    if xid == NOTIFICATION_XID:
        event = decode(WatcherEvent, frame, REPLY.size)
        return tr("event: {change}", change=tr(CHANGES[EVENT_TYPES[event.type]], path=event.path))
    number = tr("answer to request {xid}", xid=xid)
    if xid in WITHOUT_NUMBER:
        number = tr("answer to the {request}", request=tr(WITHOUT_NUMBER[xid]))
    if error:
        return f"{number}, zxid {hexadecimal(zxid)}: {error_name(error)}"
    read = READ.get(asked.get(xid, OpCode.notification))
    value = f": {_value(read(frame, REPLY.size, len(frame)))}" if read and xid > 0 else tr(": done")
    return f"{number}, zxid {hexadecimal(zxid)}{value}"


def _value(value: Any) -> str:
    match value:
        case ZnodeStat():
            return tr(
                "version {version}, {length} bytes, {children} children",
                version=value.version,
                length=value.dataLength,
                children=value.numChildren,
            )
        case (bytes() as data, ZnodeStat() as stat):
            return f"{quoted(data)}; {_value(stat)}"
        case (str() as path, ZnodeStat() as stat):
            return f"{path}; {_value(stat)}"
        case list():
            return ", ".join(value) or tr("no children")
    return str(value)
