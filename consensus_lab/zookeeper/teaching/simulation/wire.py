"""Converts the simulator's messages to the bytes of ZooKeeper's protocol, and back.

The real client and the real server read and write only bytes, while the simulated network carries `messages`::

    client --bytes--> requests_in      --Create('/a')--> ConnectionCodec.encode_request --bytes--> server
    client <--bytes-- frame_of_answer  <--Reply('/a')--  ConnectionCodec.decode_answer  <--bytes-- server

On the wire, each request has a number, its xid, which the answer repeats. Messages need no xid, because a connection
keeps their order. So `frame_of_request` makes one up, and `frame_of_answer` uses the one that the client waits for.
If a faulty server lets a read and a write change places, the first of the two answers becomes an `OutOfTurn`.
"""

from collections.abc import Callable, Iterator
from dataclasses import fields
from typing import Any, NamedTuple

from consensus_lab.zookeeper.client.states import EVENT_TYPES
from consensus_lab.zookeeper.core.acl import acl_text, read_acl
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.core.requests import REQUEST_RECORDS, Op, decode_request
from consensus_lab.zookeeper.core.sessions import password
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import HEAD, MULTI_END, REPLY, Frames, framed, framed_request
from consensus_lab.zookeeper.wire.jute import InputArchive, decode, encode
from consensus_lab.zookeeper.wire.opcodes import (
    AUTH_XID,
    NOTIFICATION_XID,
    PING_XID,
    SET_WATCHES_XID,
    SYNC_CONNECTED,
    AddWatchMode,
    CreateMode,
    OpCode,
)

SessionNumbers = Callable[[int], int]
"""A function that takes the real id of a session, and returns its number in the simulation."""

TIMEOUT = 10_000
"""The session timeout in milliseconds."""

# The layout of a frame, behind its length. A request begins with its xid and its opcode, of four bytes each. An answer
# begins with its xid (four bytes), a zxid (eight bytes) and an error code (four bytes).
OPCODE_OFFSET = 4
REQUEST_HEADER_SIZE = 8
ERROR_OFFSET = 12
REPLY_HEADER_SIZE = 16

RESERVED_XIDS = {OpCode.ping: PING_XID, OpCode.auth: AUTH_XID, OpCode.set_watches2: SET_WATCHES_XID}
"""The requests that always have the same xid."""
ORDINARY_XID = 1
"""The xid of all other requests. One is enough, because answers are matched to requests by their order."""
READ_XID = 2
"""The xid that a `ConnectionCodec` gives to reads instead, so that it notices when one overtakes a write."""
READS = (OpCode.exists, OpCode.get_data, OpCode.get_children, OpCode.get_acl, OpCode.add_watch)

PLAIN_REQUESTS: dict[type[m.Described], OpCode] = {
    m.GetData: OpCode.get_data,
    m.Exists: OpCode.exists,
    m.GetChildren: OpCode.get_children,
    m.SetData: OpCode.set_data,
    m.Delete: OpCode.delete,
    m.Sync: OpCode.sync,
    m.CheckVersion: OpCode.check,
    m.GetAcl: OpCode.get_acl,
    m.AddWatch: OpCode.add_watch,
    m.SetWatches: OpCode.set_watches2,
}
"""The messages that have the same fields as their records, in the same order, each with its opcode."""

ANSWERS: dict[int, Any] = {
    OpCode.create: r.CreateResponse,
    OpCode.create_container: r.Create2Response,
    OpCode.sync: r.SyncResponse,
    OpCode.get_data: r.GetDataResponse,
    OpCode.get_children: r.GetChildrenResponse,
    OpCode.get_acl: r.GetACLResponse,
    # These three answers consist of a stat alone, so one class can read them all.
    OpCode.set_data: r.ExistsResponse,
    OpCode.exists: r.ExistsResponse,
    OpCode.set_acl: r.ExistsResponse,
}
"""The class of the record in an answer, by the opcode of the request. The answers to other requests have no record."""

EVENT_NUMBERS = {event_type: number for number, event_type in EVENT_TYPES.items()}
"""The number of each type of notification on the wire."""


class NotSimulated(Exception):
    """A request for which the simulator has no message."""


def frames_in(data: bytes) -> Iterator[bytes]:
    """Split the bytes that one side has written into frames, without their lengths."""
    return Frames(longest=len(data)).feed(data)  # so that no whole frame counts as too long


# -- requests: from the client's bytes to messages ---------------------------------------------------------------------


def requests_in(data: bytes) -> Iterator[m.Described]:
    """Yield a message for each frame in the bytes that a client has written."""
    for frame in frames_in(data):
        opcode = int.from_bytes(frame[OPCODE_OFFSET:REQUEST_HEADER_SIZE], "big", signed=True)
        has_record = len(frame) > REQUEST_HEADER_SIZE
        record = decode_request(opcode, frame, REQUEST_HEADER_SIZE) if has_record else None
        yield request_message(opcode, record)


def request_message(opcode: int, record: Any) -> m.Described:
    """Turn a decoded request of ZooKeeper's protocol into the simulator's message. Raises NotSimulated.

    For example, a `CreateRequest` becomes ``Create('/a')``. The record of a request without a body is None, and that of
    a multi is the tuple of its parts. A field that is null on the wire becomes an empty value.
    """
    match record:  # `r` is the module of ZooKeeper's records, and `m` that of the simulator's messages
        case None:
            return m.Ping() if opcode == OpCode.ping else m.CloseSession()
        case tuple():
            return m.Multi(tuple(request_message(part.type, part.record) for part in record))
        case r.CreateRequest(path, data, acl, flags):
            # The message has its ACL as a text, which is empty if everybody may do everything.
            acl_as_text = "" if acl == OPEN_ACL_UNSAFE else acl_text(acl or ())
            return m.Create(path or "", CreateMode(flags), data or b"", acl_as_text)
        case r.SetACLRequest(path, acl, version):
            return m.SetAcl(path or "", acl_text(acl or ()), version)
        case r.AuthPacket(_, scheme, auth):
            return m.Auth(scheme or "", (auth or b"").decode())
        case r.AddWatchRequest(path, mode):
            return m.AddWatch(path or "", AddWatchMode(mode))
        case r.SetWatches():
            return m.SetWatches(*_field_values(record))
    # The remaining messages have the same fields as their records, in the same order.
    for message_class, plain_opcode in PLAIN_REQUESTS.items():
        if isinstance(record, REQUEST_RECORDS[plain_opcode]):
            values = [b"" if value is None else value for value in _field_values(record)]
            return message_class(*values)
    raise NotSimulated(f"the simulator has no word for {OpCode(opcode).name}")


def _field_values(instance: Any) -> tuple[Any, ...]:
    """The values of a record or a message, in the order of its fields."""
    return tuple(getattr(instance, field.name) for field in fields(instance))


# -- requests: from messages to the bytes that the server reads --------------------------------------------------------


def request_record(request: m.Described) -> tuple[OpCode, Any]:
    """Return the opcode and the record for a message. The record of a multi is the tuple of its parts."""
    match request:  # `m` is the module of the simulator's messages, and `r` that of ZooKeeper's records
        case m.Ping():
            return OpCode.ping, None
        case m.CloseSession():
            return OpCode.close_session, None
        case m.Multi(writes):
            return OpCode.multi, tuple(Op(*request_record(write)) for write in writes)
        case m.Create(path, mode, data, acl):
            opcode = OpCode.create_container if mode is CreateMode.CONTAINER else OpCode.create
            return opcode, r.CreateRequest(path, data, _access_list(acl), mode)
        case m.SetAcl(path, acl, version):
            return OpCode.set_acl, r.SetACLRequest(path, _access_list(acl), version)
        case m.Auth(scheme, credential):
            return OpCode.auth, r.AuthPacket(0, scheme, credential.encode())  # its first field is unused
    opcode = PLAIN_REQUESTS[type(request)]
    record_class = REQUEST_RECORDS[opcode]
    return opcode, record_class(*_field_values(request))


def _access_list(text: str) -> AccessList:
    """Parse an access control list such as ``world:anyone:r``. The empty text allows every client everything."""
    return read_acl(text) if text else OPEN_ACL_UNSAFE


def part_of_multi(part: Op) -> bytes:
    """Encode one write of a multi, with its own small header."""
    header = r.MultiHeader(part.type, done=False, err=-1)  # in a request, the error code is always -1
    return encode(header) + encode(part.record)


def frame_of_request(request: m.Described) -> tuple[OpCode, bytes]:
    """Return the opcode for a message, and the frame that the server reads."""
    opcode, record = request_record(request)
    if record is None:
        body = b""
    elif isinstance(record, tuple):
        body = b"".join(map(part_of_multi, record)) + MULTI_END
    else:
        body = encode(record)
    xid = RESERVED_XIDS.get(opcode, ORDINARY_XID)
    return opcode, framed_request(xid, opcode, body)


# -- answers: from the server's bytes to messages ----------------------------------------------------------------------

StatConverter = Callable[[r.Stat], m.Stat]


def answer_message(
    opcode: OpCode, frame: bytes, zxid: int, session_numbers: SessionNumbers, *, exact: bool
) -> m.Reply | m.Refused:
    """Turn the server's answer to a request with this opcode into a `Reply`, or a `Refused` if it is an error.

    Unless the run is `exact`, the zxids in a node's stat are set to 0, so that the model checker has fewer states.
    """
    archive = InputArchive(frame, ERROR_OFFSET)
    error = archive.read_int()
    if error:
        return m.Refused(Code(error).name, zxid)

    def convert_stat(stat: r.Stat) -> m.Stat:
        owner = session_numbers(stat.ephemeral_owner)
        zxids = (stat.czxid, stat.mzxid, stat.pzxid) if exact else (0, 0, 0)
        return m.Stat(stat.version, stat.cversion, stat.aversion, owner, stat.data_length, stat.num_children, *zxids)

    if opcode == OpCode.multi:
        return m.Reply(_read_multi_results(archive, convert_stat), zxid)
    return m.Reply(_read_result(opcode, archive, convert_stat), zxid)


def _read_multi_results(archive: InputArchive, convert_stat: StatConverter) -> tuple[Any, ...]:
    """Read a result for each write of a multi: a path, a stat, the name of an error, or True for a bare success."""
    results: list[Any] = []
    while True:
        header = archive.read_record(r.MultiHeader)
        if header.done:
            return tuple(results)
        if header.type == OpCode.error:
            results.append(Code(archive.read_int()).name)
        else:
            result = _read_result(header.type, archive, convert_stat)
            results.append(result or True)  # a delete or a check has no result


def _read_result(opcode: int, archive: InputArchive, convert_stat: StatConverter) -> Any:
    """Read the record of a successful answer, and return the value for its `Reply`. None for a delete and the like."""
    if opcode not in ANSWERS:
        return None
    match archive.read_record(ANSWERS[opcode]):
        case r.CreateResponse(path) | r.Create2Response(path):
            return path
        case r.ExistsResponse(stat):
            return convert_stat(stat)
        case r.GetDataResponse(data, stat):
            return data or b"", convert_stat(stat)
        case r.GetChildrenResponse(children):
            return tuple(sorted(children))
        case r.GetACLResponse(acl, stat):
            return acl_text(acl or ()), convert_stat(stat)
    return None


# -- answers: from messages to the bytes that the client reads ---------------------------------------------------------


def frame_of_answer(opcode: OpCode, xid: int, answer: m.Reply | m.Refused) -> bytes:
    """Encode the answer to the request with this opcode and xid."""
    if isinstance(answer, m.Refused):
        return REPLY.pack(REPLY_HEADER_SIZE, xid, answer.zxid, Code[answer.error])
    body = _answer_body(opcode, answer.value)
    return REPLY.pack(REPLY_HEADER_SIZE + len(body), xid, answer.zxid, Code.OK) + body


def _answer_body(opcode: OpCode, value: Any) -> bytes:
    """Encode the value of a `Reply` as the record that answers a request with this opcode."""
    match opcode:
        case OpCode.create | OpCode.sync:  # both answers consist of a path
            return encode(r.CreateResponse(value))
        case OpCode.create_container:
            return encode(r.Create2Response(value, _stat_record(m.Stat())))  # the Reply has no stat, so send zeros
        case OpCode.set_data | OpCode.exists | OpCode.set_acl:
            return encode(_stat_record(value))
        case OpCode.get_data:
            data, stat = value
            return encode(r.GetDataResponse(data, _stat_record(stat)))
        case OpCode.get_children:
            return encode(r.GetChildrenResponse(value))
        case OpCode.get_acl:
            acl, stat = value
            return encode(r.GetACLResponse(read_acl(acl), _stat_record(stat)))
        case OpCode.multi:
            return b"".join(map(_multi_result, value)) + MULTI_END
    return b""


def _multi_result(result: Any) -> bytes:
    """Encode one part of a multi's answer, which is a path, a stat, True, or the name of an error."""
    is_error = isinstance(result, str) and not result.startswith("/")  # such as "NONODE"
    if is_error:
        code = Code[result]
        return encode(r.MultiHeader(OpCode.error, done=False, err=code)) + encode(r.ErrorResponse(code))
    # A Reply does not say which write a result belongs to, so we choose an opcode whose answer has this shape.
    if isinstance(result, m.Stat):
        opcode = OpCode.set_data
    elif isinstance(result, str):
        opcode = OpCode.create
    else:
        opcode = OpCode.delete
    return encode(r.MultiHeader(opcode, done=False, err=0)) + _answer_body(opcode, result)


def _stat_record(stat: m.Stat) -> r.Stat:
    return r.Stat(
        czxid=stat.czxid,
        mzxid=stat.mzxid,
        ctime=0,  # the times of nodes are not simulated
        mtime=0,
        version=stat.version,
        cversion=stat.cversion,
        aversion=stat.aversion,
        ephemeral_owner=stat.owner,
        data_length=stat.length,
        num_children=stat.children,
        pzxid=stat.pzxid,
    )


def connect_response(connected: m.Connected) -> r.ConnectResponse:
    """The record that answers a greeting. Its password is all zeros, because passwords are not simulated."""
    timeout = TIMEOUT if connected.session else 0  # a timeout of 0 tells the client that its session has expired
    protocol_version = 0
    empty_password = bytes(16)
    return r.ConnectResponse(protocol_version, timeout, connected.session, empty_password, read_only=False)


def frame_of_event(event: m.Event) -> bytes:
    """Encode the notification of a watch."""
    body = encode(r.WatcherEvent(EVENT_NUMBERS[event.type], SYNC_CONNECTED, event.path))
    return REPLY.pack(REPLY_HEADER_SIZE + len(body), NOTIFICATION_XID, event.zxid, Code.OK) + body


# -- the server's end of a connection ----------------------------------------------------------------------------------


class ConnectionCodec(NamedTuple):
    """Converts the messages of one client's connection for the server, and the server's answers back.

    An answer does not say what kind of request it belongs to, so the codec remembers the requests in their order.
    """

    number: int  # the client's own number for this connection; see `Connect.connection`
    unanswered: list[OpCode]  # the opcodes of the requests that have no answer yet, oldest first

    def next_answer_is_for(self, opcode: OpCode) -> bool:
        """Whether the oldest request without an answer has this opcode."""
        return bool(self.unanswered) and self.unanswered[0] == opcode

    def encode_greeting(self, session_id: int, last_zxid_seen: int) -> bytes:
        """Return the first frame of the connection, which names a session by its real id."""
        self.unanswered.append(OpCode.create_session)
        protocol_version = 0
        greeting = r.ConnectRequest(
            protocol_version, last_zxid_seen, TIMEOUT, session_id, password(session_id), read_only=False
        )
        return framed(encode(greeting))

    def encode_request(self, request: m.Described) -> bytes:
        """Return the frame for a request, and remember that it waits for an answer."""
        opcode, frame = frame_of_request(request)
        self.unanswered.append(opcode)
        return framed_request(_xid_of(opcode), opcode, frame[HEAD.size :])

    def decode_answer(self, frame: bytes, session_numbers: SessionNumbers, *, exact: bool) -> m.Described | None:
        """Return the message for a frame from the server: a notification, or the answer to an open request.

        Return None for the answers that no recipe waits for: those to a ping, to SetWatches, and to a successful login.
        The message keeps its zxids only if the run is `exact`.
        """
        if self.next_answer_is_for(OpCode.create_session):
            self.unanswered.pop(0)
            response = decode(r.ConnectResponse, frame)
            return m.Connected(response.session_id, self.number)  # `number` tells the client's connections apart

        _, xid, zxid, error = REPLY.unpack_from(framed(frame))  # REPLY begins with the length, so we put that back
        if not exact:
            zxid = 0  # the model checker has far fewer states if messages carry no zxids
        if xid == NOTIFICATION_XID:
            event = decode(r.WatcherEvent, frame, REPLY_HEADER_SIZE)
            return m.Event(EVENT_TYPES[event.type], event.path, zxid)

        open_xids = [_xid_of(opcode) for opcode in self.unanswered]
        place = open_xids.index(xid)
        opcode = self.unanswered.pop(place)
        is_failed_login = xid == AUTH_XID and error != Code.OK
        if xid in RESERVED_XIDS.values() and not is_failed_login:  # a ping, a SetWatches or a successful login
            return None
        answer = answer_message(opcode, frame, zxid, session_numbers, exact=exact)
        overtaken = [earlier for earlier in open_xids[:place] if earlier not in RESERVED_XIDS.values()]
        if overtaken and not is_failed_login:  # a login waits in no queue
            return m.OutOfTurn(answer, len(overtaken))
        return answer


def _xid_of(opcode: OpCode) -> int:
    return READ_XID if opcode in READS else RESERVED_XIDS.get(opcode, ORDINARY_XID)
