"""The packet that a client has last written or read, field by field, with the names of ZooKeeper's records."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import is_dataclass
from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.picture import Board, Bytes, Field, Tone
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import EVENT_TYPES, KeeperState
from consensus_lab.zookeeper.simulation import messages as m
from consensus_lab.zookeeper.simulation.board.reading import busiest, operation, past
from consensus_lab.zookeeper.simulation.board.words import quoted
from consensus_lab.zookeeper.simulation.live_server import TIMEOUT
from consensus_lab.zookeeper.simulation.object_state import Moment
from consensus_lab.zookeeper.simulation.wire import XIDS, frame_of_answer, frame_of_event, request_record
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import LENGTH, MULTI_END
from consensus_lab.zookeeper.wire.jute import SCHEMAS, InputArchive, OutputArchive, encode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode

ANSWERS: dict[OpCode, type] = {
    OpCode.create: r.CreateResponse,
    OpCode.sync: r.CreateResponse,
    OpCode.create_container: r.Create2Response,
    OpCode.set_data: r.ExistsResponse,
    OpCode.exists: r.ExistsResponse,
    OpCode.set_acl: r.ExistsResponse,
    OpCode.get_data: r.GetDataResponse,
    OpCode.get_children: r.GetChildrenResponse,
    OpCode.get_acl: r.GetACLResponse,
}
LONG_AGO = 400
"""The moments of a client that are looked through."""


def packet_board(view: View) -> Board:
    """Pings are left out: they would soon hide every other packet."""
    name = busiest(view)
    for moment in reversed(past(view, name, LONG_AGO)):
        sent, xid = [word for word in moment.outcome.sent if not isinstance(word, m.Ping)], moment.outcome.xid
        if packet := _request(name, sent[-1], xid) if sent else _heard(name, moment, xid):
            return Board({}, packet)
    return Board({}, Bytes(tr("{node} has no recent packet, apart from pings.", node=name), ()))


def _request(name: Address, word: Any, xid: int) -> Bytes:
    if isinstance(word, m.Connect):
        greeting = r.ConnectRequest(0, word.seen, TIMEOUT, word.session, bytes(16), False)
        return _framed(tr("From {node} to the server: the greeting", node=name), [*_fields(greeting)])
    type, record = request_record(word)
    fields = [*_fields(r.RequestHeader(XIDS.get(type, xid), type), "violet")]
    if isinstance(record, tuple):
        fields += [Field(operation(op.type), _part(op.type) + encode(op.record), "", "teal") for op in record]
        fields.append(Field(tr("the end"), MULTI_END, "", "teal"))
    elif record is not None:
        fields += _fields(record)
    return _framed(tr("From {node} to the server: {operation}", node=name, operation=operation(type)), fields)


def _part(type: OpCode) -> bytes:
    return encode(r.MultiHeader(type, False, -1))


def _heard(name: Address, moment: Moment, xid: int) -> Bytes | None:
    """What the client has read in this moment. `xid` is that of its last request."""
    word, pending = moment.word, moment.before.pending
    if isinstance(word, m.Connected) and moment.after.state is not moment.before.state:
        welcome = r.ConnectResponse(0, TIMEOUT if word.session else 0, word.session, bytes(16), False)
        return _framed(tr("From the server to {node}: the answer to the greeting", node=name), [*_fields(welcome)])
    if isinstance(word, m.Event) and moment.before.state is KeeperState.CONNECTED:
        return _answer(tr("From the server to {node}: an event", node=name), frame_of_event(word), r.WatcherEvent)
    if isinstance(word, m.Reply | m.Refused) and pending:
        type = OpCode[pending[0].partition(" ")[0]]
        title = tr("From the server to {node}: the answer to {operation}", node=name, operation=operation(type))
        return _answer(title, frame_of_answer(type, xid - len(pending) + 1, word), ANSWERS.get(type))
    return None


def _answer(title: str, frame: bytes, kind: Any) -> Bytes:
    archive = InputArchive(frame, LENGTH.size)
    fields = [*_fields(archive.read_record(r.ReplyHeader), "violet")]
    if archive.rest:
        fields += (
            _fields(archive.read_record(kind)) if kind else [Field(tr("results"), frame[archive.at :], "", "teal")]
        )
    return _framed(title, fields)


def _framed(title: str, fields: list[Field]) -> Bytes:
    length = sum(len(field.data) for field in fields)
    first = Field("length", LENGTH.pack(length), tr("{count} bytes", count=length), "pink")
    return Bytes(title, (first, *fields))


def _fields(record: Any, tone: Tone = "teal") -> Iterator[Field]:
    """The fields of a record. An access control list with one entry is taken apart, too."""
    for name, _, write in SCHEMAS[type(record)]:
        value, archive = getattr(record, name), OutputArchive()
        write(archive, value)
        data = archive.getvalue()
        if name == "acl" and value and len(value) == 1:
            yield Field(name, data[: LENGTH.size], tr("1 entry"), tone)
            yield from _fields(value[0], tone)
        elif isinstance(value, r.Id):
            yield from _fields(value, tone)
        else:
            yield Field(name, data, _meaning(record, name, value), tone)


def _meaning(record: Any, name: str, value: Any) -> str:
    match record, name, value:
        case r.RequestHeader(), "type", _:
            return operation(OpCode(value))
        case r.ReplyHeader(), "err", _:
            return Code(value).name
        case r.WatcherEvent(), "type", _:
            return EVENT_TYPES[value].name
        case r.CreateRequest(), "flags", _:
            return CreateMode(value).name.lower().replace("_", " ")
        case _, "passwd", _:
            return tr("not simulated")
    return _plain(value)


def _plain(value: Any) -> str:
    match value:
        case r.Stat():
            return tr("version {version}", version=value.version)
        case bool():
            return str(value).lower()
        case bytes():
            return quoted(value)
        case tuple():
            return tr("entries: {count}", count=len(value))
    return "" if value is None or is_dataclass(value) else str(value)
