"""The board of the last packet that a client has written or read. It shows each field's bytes, name and meaning.

The client's history has only messages, so we encode the message again, in the same way as the real code does.
"""

from collections.abc import Iterator
from dataclasses import is_dataclass
from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Field, Tone
from consensus_lab.zookeeper.client.states import EVENT_TYPES, KeeperState
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld, operation_name, quoted
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation import wire
from consensus_lab.zookeeper.teaching.simulation.events import StateChanged
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientEntry
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import LENGTH, MULTI_END
from consensus_lab.zookeeper.wire.jute import SCHEMAS, InputArchive, OutputArchive
from consensus_lab.zookeeper.wire.opcodes import SYNC_CONNECTED, CreateMode, OpCode

MOST_ENTRIES = 400
"""We look this far back in a client's history for a packet."""
ALL_RIGHTS = 0b11111
"""An entry of an access control list has one bit for each of the five rights."""

LENGTH_TONE: Tone = "pink"
HEADER_TONE: Tone = "violet"
BODY_TONE: Tone = "teal"


def packet_board(view: View) -> Board:
    """Draw the last packet of the client with the newest request. We skip pings, which would soon hide all others."""
    client = ZooKeeperWorld(view).busiest_client()
    for entry in reversed(client.history(MOST_ENTRIES)):
        # In each history entry, the client reads one message and then writes its requests. So those are the newer.
        requests = [request for request in entry.outcome.sent if not isinstance(request, m.Ping)]
        if requests:  # `outcome.xid` is the number of the client's latest request
            return Board(badges={}, body=_written_packet(client.name, requests[-1], entry.outcome.xid))
        packet = _read_packet(client.name, entry)
        if packet is not None:
            return Board(badges={}, body=packet)
    return Board(badges={}, body=Bytes(tr("{node} has no recent packet, apart from pings.", node=client.name), ()))


def _written_packet(client: Address, request: m.Described, xid: int) -> Bytes:
    """The fields of the packet with which a client has sent this request. `xid` is the request's number."""
    if isinstance(request, m.Connect):
        protocol_version = 0
        password = bytes(16)  # passwords are not simulated
        greeting = r.ConnectRequest(
            protocol_version, request.seen, wire.TIMEOUT, request.session, password, read_only=False
        )
        return _packet(tr("From {node} to the server: the greeting", node=client), list(_fields(greeting)))

    opcode, record = wire.request_record(request)
    header = r.RequestHeader(wire.RESERVED_XIDS.get(opcode, xid), opcode)
    fields = list(_fields(header, HEADER_TONE))
    if isinstance(record, tuple):  # a multi has too many fields, so each of its parts is shown as one
        fields += [Field(operation_name(part.type), wire.part_of_multi(part), "", BODY_TONE) for part in record]
        fields.append(Field(tr("the end"), MULTI_END, "", BODY_TONE))
    elif record is not None:
        fields += _fields(record)
    return _packet(tr("From {node} to the server: {operation}", node=client, operation=operation_name(opcode)), fields)


def _read_packet(client: Address, entry: ClientEntry) -> Bytes | None:
    """The fields of the packet that a client has received in this history entry.

    Return None if the entry's message was a timer or a command, or if the client has ignored it.
    """
    message = entry.received
    has_changed_state = any(isinstance(event, StateChanged) for event in entry.outcome.events)
    if isinstance(message, m.Connected) and has_changed_state:  # otherwise the client has ignored it
        title = tr("From the server to {node}: the reply to the greeting", node=client)
        return _packet(title, list(_fields(wire.connect_response(message))))

    if isinstance(message, m.Event) and entry.before.state is KeeperState.CONNECTED:
        title = tr("From the server to {node}: an event", node=client)
        return _answer_packet(title, wire.frame_of_event(message), r.WatcherEvent)

    pending = entry.before.pending  # such as ("get_data /config", "delete /a")
    if isinstance(message, m.Reply | m.Refused) and pending:
        # The answer belongs to the oldest pending call. Calls have consecutive xids, so if 3 calls are pending and the
        # client's latest xid is 7, the oldest has xid 5.
        opcode = OpCode[pending[0].partition(" ")[0]]
        xid = entry.outcome.xid - len(pending) + 1
        title = tr("From the server to {node}: the reply to {operation}", node=client, operation=operation_name(opcode))
        return _answer_packet(title, wire.frame_of_answer(opcode, xid, message), wire.ANSWERS.get(opcode))
    return None


def _answer_packet(title: str, frame: bytes, body_class: Any) -> Bytes:
    """Split a frame from the server into its fields: first those of the header, then those of the body.

    `body_class` is the record class of the body. It is None if there is no body, or if the answer is to a multi.
    """
    archive = InputArchive(frame, LENGTH.size)
    fields = list(_fields(archive.read_record(r.ReplyHeader), HEADER_TONE))
    if archive.rest and body_class:  # `rest` is the number of bytes that are left after the header
        fields += _fields(archive.read_record(body_class))
    elif archive.rest:  # these are the results of a multi
        fields.append(Field(tr("results"), frame[archive.at :], "", BODY_TONE))
    return _packet(title, fields)


def _packet(title: str, fields: list[Field]) -> Bytes:
    """Make a whole packet of these fields, by putting their length in front."""
    length = sum(len(field.data) for field in fields)
    meaning = tr("hex {digits} = {count} bytes", digits=f"{length:02x}", count=length)
    length_field = Field("length", LENGTH.pack(length), meaning, LENGTH_TONE)
    return Bytes(title, (length_field, *fields))


def _fields(record: Any, tone: Tone = BODY_TONE) -> Iterator[Field]:
    """Yield the name, the bytes and the meaning of each field of a wire record, such as a `CreateRequest`.

    An access control list with a single entry is split further, into the fields of that entry.
    """
    for name, _read, write in SCHEMAS[type(record)]:
        value = getattr(record, name)
        archive = OutputArchive()
        write(archive, value)
        data = archive.getvalue()
        if name == "acl" and value and len(value) == 1:
            entry_count = data[: LENGTH.size]  # a list begins with the number of its entries
            yield Field(name, entry_count, tr("1 access rule"), tone)
            yield from _fields(value[0], tone)
        elif isinstance(value, r.Id):  # the identity inside such an entry
            yield from _fields(value, tone)
        else:
            yield Field(name, data, _meaning(record, name, value), tone)


def _meaning(record: object, name: str, value: Any) -> str:
    """The words that explain the field `name` of a record. A numeric code gets its name."""
    match record, name:
        case _, "xid" if value > 0:
            return tr("request {number}", number=value)
        case _, "xid" if value == -1:
            return tr("-1: no request")
        case r.ReplyHeader(), "zxid" if value > 0:
            return tr("latest change: no. {number}", number=value)
        case _, "perms" if value == ALL_RIGHTS:
            return tr("all rights")
        case _, "timeout":
            return tr("{count} ms", count=value)
        case _, "passwd":
            return tr("not simulated")
    return _name_of_code(record, name, value) or _value_in_words(value)


def _name_of_code(record: object, name: str, value: Any) -> str:
    """The name of the numeric code in the field `name` of a record. Empty if the field holds no code."""
    match record, name:
        case r.RequestHeader(), "type":
            return operation_name(OpCode(value))
        case r.ReplyHeader(), "err":
            return Code(value).name
        case r.WatcherEvent(), "type":
            return EVENT_TYPES[value].name
        case r.WatcherEvent(), "state" if value == SYNC_CONNECTED:
            return KeeperState.CONNECTED.name
        case r.CreateRequest(), "flags":
            return CreateMode(value).name.lower().replace("_", " ")
    return ""


def _value_in_words(value: object) -> str:
    match value:
        case r.Stat():
            return tr("version {version}", version=value.version)
        case bool():
            return str(value).lower()
        case bytes():
            return quoted(value)
        case tuple():
            return tr("entries: {count}", count=len(value))
    if value is None or is_dataclass(value):
        return ""
    return str(value)
