"""The widgets that show bytes on the wire, field by field."""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Bytes, Field
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.zookeeper.client import operations
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.teaching.in_memory import NOW, InMemory
from consensus_lab.zookeeper.teaching.requests.fields import fields_of_frame, labelled
from consensus_lab.zookeeper.teaching.widgets.server_calls import create, session
from consensus_lab.zookeeper.wire.framing import Frames, framed
from consensus_lab.zookeeper.wire.opcodes import OpCode

LENGTH_SIZE = 4
"""The bytes of the number that stands before a frame."""


def frame_fields(frame: bytes, opcode: OpCode, *, is_reply: bool) -> tuple[Field, ...]:
    """Split a frame into fields of three colors: its length, its header if it has one, and its record if it has one."""
    return tuple(labelled(field) for field in fields_of_frame(frame, opcode, is_reply=is_reply))


# -- a call ------------------------------------------------------------------------------------------------------------

OPCODES = {"getData": OpCode.get_data, "setData": OpCode.set_data, "create": OpCode.create, "delete": OpCode.delete}


def exchange(call: str, path: str) -> tuple[bytes, bytes]:
    """Make a call to a server that has the node /a. Returns the frames of the request and of its reply."""
    packets = {
        "getData": operations.get_data(path, watcher=None),
        "setData": operations.set_data(path, b"yes", version=-1),
        "create": create(path, b"yes"),
        "delete": operations.delete(path, version=-1),
    }
    system = session(create("/a", b"hi"))  # a real server and its client, in memory
    return system.call(packets[call])


@widget("A call, byte by byte")
def request_bytes(panel: Panel) -> Shown:
    """Show the bytes of a call that the reader chooses, as the real client and the real server write them."""
    call = panel.buttons("call", tr("Operation"), list(OPCODES))
    path = panel.buttons("path", tr("Path"), ("/a", "/jobs", "/é"))
    is_reply = panel.buttons("is_reply", tr("Direction"), {False: tr("to the server"), True: tr("to the client")})

    request, reply = exchange(call, path)
    frame = reply if is_reply else request
    fields = frame_fields(frame, OPCODES[call], is_reply=is_reply)

    header_size = sum(len(field.data) for field in fields if field.tone == "violet")  # only the header is violet
    record_size = len(frame) - LENGTH_SIZE - header_size
    template = "{all} bytes: 4 for the length, {header} for the header, and {body} for the record."
    sentence = tr(template, all=len(frame), header=header_size, body=record_size)
    return Shown(Board(badges={}, body=Bytes(f"{call} {path}", fields)), sentence)


# -- the other frames --------------------------------------------------------------------------------------------------


def frames_of_a_session() -> dict[str, bytes]:
    """Collect the special frames of a session that begins, pings, gets an event, expires, and tries to come back."""
    system = InMemory()  # a real server and its client, whose `cnxn` holds the session
    frames: dict[str, bytes] = {}
    frames["new"], frames["granted"] = system.greet()  # the ConnectRequest and the ConnectResponse
    frames["ping"], _ = system.client.tick(4)  # after four seconds of silence, a ping is due

    # A write fires the client's own watch. The server sends the event first, and then the reply to the write.
    system.call(create("/a", b"hi"))
    system.call(operations.get_data("/a", watcher=lambda event: None))
    _, event_and_reply = system.call(operations.set_data("/a", b"yes", version=-1))
    event, _reply = Frames().feed(event_and_reply)
    frames["event"] = framed(event)

    system.server.expire(system.cnxn.session.id, NOW)
    system.serve(b"")  # this writes the end of the session to the log, so that it takes effect
    system.connection = system.server.connect("127.0.0.1", NOW)
    # The client tries to continue its session on a new connection.
    frames["again"], frames["expired"] = system.greet()
    return frames


@widget("Handshakes, pings and events")
def special_frames(panel: Panel) -> Shown:
    """Show the frames that are neither a call nor its reply: those that open a session, a ping and an event."""
    names = {
        "new": tr("first handshake"),
        "granted": tr("session granted"),
        "again": tr("later handshake"),
        "expired": tr("session is over"),
        "ping": "ping",
        "event": tr("watch event"),
    }
    sentences = {
        "new": tr("Session 0 asks for a new session. The client has seen no zxid yet."),
        "granted": tr("The server grants a timeout, and sends an id and a password."),
        "again": tr("The client presents its id and password, and the last zxid it has seen."),
        "expired": tr("There is no error code. A timeout of 0 means that the session is over."),
        "ping": tr("A ping is only a header. Its xid is always -2."),
        "event": tr("The xid -1 marks an event. Type 3 says that data has changed."),
    }
    name = panel.buttons("name", tr("Frame"), names)

    frame = frames_of_a_session()[name]
    if name in ("new", "again"):
        picture = Bytes("ConnectRequest", frame_fields(frame, OpCode.create_session, is_reply=False))
    elif name in ("granted", "expired"):
        picture = Bytes("ConnectResponse", frame_fields(frame, OpCode.create_session, is_reply=True))
    elif name == "ping":
        picture = Bytes("RequestHeader", frame_fields(frame, OpCode.ping, is_reply=False))
    else:
        picture = Bytes("WatcherEvent", frame_fields(frame, OpCode.notification, is_reply=True))
    return Shown(Board(badges={}, body=picture), sentences[name])


# -- a stream ----------------------------------------------------------------------------------------------------------

STREAM = operations.get_data("/a", watcher=None).frame(1) + operations.get_data("/jobs", watcher=None).frame(2)
"""Two requests with the xids 1 and 2, as they follow each other on a connection."""


@widget("Two requests in one stream")
def stream_cuts(panel: Panel) -> Shown:
    """Show what the receiver makes of the stream when only its first bytes have arrived."""
    count = panel.slider("count", tr("Bytes that have arrived"), range(1, len(STREAM) + 1), start=29)
    receiver = Frames()
    whole_requests = list(receiver.feed(STREAM[:count]))

    fields = []
    for number, request in enumerate(whole_requests, 1):
        length = framed(request)[:LENGTH_SIZE]
        fields.append(Field("length", length, str(len(request)), "pink"))
        fields.append(Field(tr("request {number}", number=number), request, "", "teal"))
    if receiver.rest:  # the beginning of a request that is not complete yet
        fields.append(Field(tr("kept for later"), receiver.rest, "", "amber"))

    template = "Complete requests: {whole}. Bytes waiting for the rest of a request: {rest}."
    sentence = tr(template, whole=len(whole_requests), rest=len(receiver.rest))
    return Shown(Board(badges={}, body=Bytes("getData /a, getData /jobs", tuple(fields))), sentence)


# -- a session id ------------------------------------------------------------------------------------------------------


def session_id(myid: int, delay: int, number: int) -> int:
    """The id of a server's session with this `number`, counting from 1. The server starts `delay` ms after `NOW`."""
    start_time = Now(NOW.wall + delay, NOW.elapsed + delay)
    server = Server(Database(), Settings(server_id=myid), start_time)
    clients = [session(server=server) for _ in range(number)]  # each opens one session
    return clients[-1].cnxn.session.id


@widget("The three parts of a session id")
def session_ids(panel: Panel) -> Shown:
    """Show the eight bytes that a client gets from a real server, with one control for each of their parts."""
    delays = {0: tr("as in the example"), 1: tr("1 ms later"), 60_000: tr("a minute later")}
    myid = panel.buttons("myid", "myid", (1, 2, 3), start=2)
    delay = panel.buttons("later", tr("The server starts"), delays)
    number = panel.slider("number", tr("Its session number"), (1, 2, 3))

    new_id = session_id(myid, delay, number)
    data = new_id.to_bytes(8, "big")
    server_byte = data[:1]
    clock_bytes = data[1:6]
    counter_bytes = data[6:]
    fields = (
        Field("myid", server_byte, str(int.from_bytes(server_byte, "big")), "pink"),
        Field(tr("clock at startup"), clock_bytes, f"{int.from_bytes(clock_bytes, 'big')} ms", "violet"),
        Field(tr("sessions before it"), counter_bytes, str(int.from_bytes(counter_bytes, "big")), "teal"),
    )
    sentence = tr("Session {number} of server {myid} gets the id {id}.", number=number, myid=myid, id=f"{new_id:#x}")
    return Shown(Board(badges={}, body=Bytes("sessionId", fields)), sentence)
