"""A proxy in front of the servers, for one run of a test. It records each request, and loses one answer.

The server could lose the answer itself, but a proxy has two advantages. A run that fails may leave clients running,
which go on calling the address that they were given. Each run's relay has new ports, so those clients cannot disturb
later runs. And the relay sees the requests to all servers of an ensemble in one order.
"""

import asyncio
import socket
import struct
import threading
from collections.abc import Callable, Container
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from traceback import FrameSummary
from typing import Any

from consensus_lab.language.sentences import counted, tr
from consensus_lab.zookeeper.client.errors import EXCEPTIONS
from consensus_lab.zookeeper.core.requests import OPS_WITHIN, REQUEST_RECORDS, Op, decode_request
from consensus_lab.zookeeper.testing.lagging import CREATES, LaggingFollower
from consensus_lab.zookeeper.testing.user_run import Caller
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.jute import InputArchive, JuteError
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import GetDataResponse, MultiHeader, ReplyHeader

REQUEST_HEADER = struct.Struct(">ii")
"""The beginning of a request: its xid and its opcode."""
CONNECT_RESPONSE = struct.Struct(">iiq")
"""The beginning of a server's first frame: the protocol's version, the session timeout and the session id."""
SMALLEST_WORD = LENGTH.unpack(b"aaaa")[0]
"""A four-letter word, read as the length of a frame, is at least this large."""
LIBRARY_REQUESTS = {OpCode.ping, OpCode.auth, OpCode.sasl, OpCode.set_watches, OpCode.set_watches2}
"""What a client library sends to keep its connection going. These are not the program's requests."""
READ_SIZE = 1 << 16  # bytes


class Relay:
    """Forwards clients to the servers during a `with` block. It has a port for each server, and a thread of its own.

    `servers` is their connect string, and `hosts` is the one that leads through the relay. `should_lose` is asked about
    each request whose answer may be lost, in the order in which the requests arrive. With `stale_reads`, that request
    is a write, and its client then reads as if it had reconnected to a follower that lags behind.
    """

    def __init__(self, servers: str, should_lose: Callable[[Exchange], bool], stale_reads: bool) -> None:
        self.should_lose = should_lose
        self.stale_reads = stale_reads
        self.lagging_followers: dict[int, LaggingFollower] = {}  # by session id
        self.log: Traffic = []
        self.client_numbers: dict[int, int] = {}  # by session id; a report calls the clients 1, 2, 3 and so on
        # The threads and tasks that are inside `with undisturbed():`. While there is one, no answer is lost.
        self.undisturbed_callers: list[Caller] = []
        self.test_is_over = False  # if so, further requests are not the test's
        # For the report, these two functions find the lines of the user's code that are waiting for an answer in a
        # session. They find nothing until the relay's owner sets them to `UserRun.where` and `UserRun.besides`.
        self.find_waiting_line: Callable[[int], FrameSummary | None] = lambda session: None
        self.find_background_lines: Callable[[list[Caller], int], list[FrameSummary]] = lambda callers, session: []

        self._server_by_listener = {socket.create_server(("127.0.0.1", 0)): server for server in servers.split(",")}
        self.ports = [listener.getsockname()[1] for listener in self._server_by_listener]
        self.hosts = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self._loop = asyncio.SelectorEventLoop()
        self._link_tasks: set[asyncio.Task[None]] = set()  # the event loop itself holds its tasks only weakly
        self._ended = asyncio.Event()
        self._thread = threading.Thread(target=self._run, name="zookeeper relay", daemon=True)

    def __enter__(self) -> Relay:
        self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._loop.call_soon_threadsafe(self._ended.set)
        self._thread.join()

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:  # at its end, it cancels all links
            runner.run(self._serve())

    async def _serve(self) -> None:
        """Accept clients on all of the relay's ports, until the `with` block ends."""
        for listener, server in self._server_by_listener.items():
            listener.setblocking(False)
            self._loop.add_reader(listener, self._accept, listener, server)
        await self._ended.wait()
        for listener in self._server_by_listener:
            self._loop.remove_reader(listener)
            listener.close()

    def _accept(self, listener: socket.socket, server: str) -> None:
        """Accept one client, and start a task that forwards between it and the server at the address `server`."""
        with suppress(OSError):
            client_socket, _address = listener.accept()
            server_socket = socket.socket()
            link = Link(self, client_socket, server_socket)
            task = self._loop.create_task(link.run(server))
            self._link_tasks.add(task)
            task.add_done_callback(lambda _: client_socket.close())
            task.add_done_callback(lambda _: server_socket.close())


class Link:
    """One connection from a client to the relay, together with the relay's connection to the server."""

    def __init__(self, relay: Relay, client: socket.socket, server: socket.socket) -> None:
        self._relay = relay
        self._client = client
        self._server = server
        self._loop = asyncio.get_running_loop()
        self._client_number = 0
        self._session_id = 0
        self._has_session = asyncio.Event()
        self._unanswered: dict[int, Exchange] = {}  # by xid
        self._request_to_lose: Exchange | None = None  # this request is forwarded, but its answer is not

    async def run(self, server: str) -> None:
        """Connect to the server, and forward frames until the server hangs up or an answer is lost."""
        host, _, port = server.rpartition(":")
        with suppress(OSError, EOFError):
            for endpoint in (self._client, self._server):
                endpoint.setblocking(False)
                endpoint.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            await self._loop.sock_connect(self._server, (host, int(port)))

            first_bytes = await self._read_exactly(self._client, LENGTH.size)
            (length,) = LENGTH.unpack(first_bytes)
            if length >= SMALLEST_WORD:  # these four bytes are not a length, but a command such as `ruok`
                await self._forward_four_letter_word(first_bytes)
                return
            connect_request = await self._read_exactly(self._client, length)
            await self._loop.sock_sendall(self._server, first_bytes + connect_request)

            request_task = self._loop.create_task(self._forward_requests())
            try:
                await self._forward_answers()
            finally:
                request_task.cancel()
                await asyncio.wait([request_task])

    async def _forward_four_letter_word(self, word: bytes) -> None:
        """Forward a command such as `ruok`, and the server's whole reply to it."""
        await self._loop.sock_sendall(self._server, word)
        while text := await self._loop.sock_recv(self._server, READ_SIZE):
            await self._loop.sock_sendall(self._client, text)

    async def _forward_requests(self) -> None:
        """Forward the client's requests, up to the one whose answer will be lost.

        All later requests on this connection are dropped. Otherwise the server would carry them out, and their answers
        would be lost as well.
        """
        await self._has_session.wait()
        with suppress(OSError, EOFError, struct.error):
            while True:
                frame = await self._read_frame(self._client)
                if self._request_to_lose is None:
                    self._record_request(frame)
                    await self._read_before_lost_write()
                    await self._send_frame(self._server, frame)
        with suppress(OSError):
            self._server.shutdown(socket.SHUT_WR)  # the client has hung up, so tell the server

    def _record_request(self, frame: bytes) -> None:
        """Add a request to the relay's log, and decide whether its answer will be lost."""
        xid, opcode = REQUEST_HEADER.unpack_from(frame)
        if opcode in LIBRARY_REQUESTS:  # such as a ping, which is not the program's own request
            return
        relay = self._relay
        # A request is a candidate for losing its answer, unless a thread or task is inside `with undisturbed():`.
        undisturbed_callers = list(relay.undisturbed_callers)  # a copy, because the test's threads change the list
        is_candidate = not undisturbed_callers and not relay.test_is_over
        exchange = Exchange(self._client_number, opcode, frame[REQUEST_HEADER.size :], is_candidate)
        self._unanswered[xid] = exchange
        if undisturbed_callers:
            # Other threads are spared meanwhile, too. Note their lines, so that the report can warn about them.
            exchange.background = relay.find_background_lines(undisturbed_callers, self._session_id)
        relay.log.append(exchange)
        if is_candidate and relay.should_lose(exchange):
            self._request_to_lose = exchange

    async def _read_before_lost_write(self) -> None:
        """If the next request loses its answer and stale reads are to follow, ask for the nodes that it will change."""
        if self._request_to_lose is not None and self._relay.stale_reads:
            follower = self._relay.lagging_followers[self._session_id] = LaggingFollower(self._request_to_lose)
            for frame in follower.own_requests():
                await self._send_frame(self._server, frame)

    async def _forward_answers(self) -> None:
        """Forward the server's frames. At the answer that must be lost, return instead, which closes the connection."""
        connect_response = await self._read_frame(self._server)
        self._record_session(connect_response)
        await self._send_frame(self._client, connect_response)
        while True:
            frame = await self._read_frame(self._server)
            (xid,) = LENGTH.unpack_from(frame)  # an xid is a 32-bit integer, just like a length
            exchange = self._unanswered.pop(xid, None)
            if exchange is not None:
                exchange.answer = frame
                if exchange is self._request_to_lose:
                    # The user's code is still waiting for this answer, so now is the time to find its line.
                    exchange.where = self._relay.find_waiting_line(self._session_id)
                    exchange.lost = True
                    return
            follower = self._relay.lagging_followers.get(self._session_id)
            for outgoing in follower.frames_for_client(frame, exchange) if follower else [frame]:
                await self._send_frame(self._client, outgoing)

    def _record_session(self, connect_response: bytes) -> None:
        """Learn the session from the server's first frame, and give its client a number if the session is new."""
        _version, timeout, session_id = CONNECT_RESPONSE.unpack_from(connect_response)
        if timeout <= 0:
            return  # the session has expired, and the server will hang up
        client_numbers = self._relay.client_numbers
        if session_id in client_numbers:
            self._relay.log.append(Reconnection(client_numbers[session_id]))
        else:
            client_numbers[session_id] = len(client_numbers) + 1
        self._client_number = client_numbers[session_id]
        self._session_id = session_id
        self._has_session.set()

    async def _send_frame(self, endpoint: socket.socket, frame: bytes) -> None:
        await self._loop.sock_sendall(endpoint, LENGTH.pack(len(frame)) + frame)

    async def _read_frame(self, endpoint: socket.socket) -> bytes:
        (length,) = LENGTH.unpack(await self._read_exactly(endpoint, LENGTH.size))
        return await self._read_exactly(endpoint, length)

    async def _read_exactly(self, endpoint: socket.socket, count: int) -> bytes:
        data = bytearray()
        while len(data) < count:
            piece = await self._loop.sock_recv(endpoint, min(count - len(data), READ_SIZE))
            if not piece:
                raise EOFError
            data += piece
        return bytes(data)


# -- a request with its answer, as the relay saw them ------------------------------------------------------------------
# An exchange can be recognized in another run by its shape, and can describe itself for a report.

MAX_DATA_SHOWN = 24
"""The number of characters of a node's data that a report shows."""

WRITES = {*CREATES, OpCode.set_data, OpCode.delete, OpCode.set_acl, OpCode.multi}

Shape = tuple[int, tuple[tuple[str, ...], ...]]
"""The opcode of a request, and the names in each of its paths."""

RANDOM_NAME = "/"
"""Stands in a shape for any name that differs from run to run. No real name is a slash."""


@dataclass(eq=False)
class Exchange:
    """One request of a client. Clients are numbered from 1, in the order in which their sessions began."""

    client: int
    type: int  # the opcode
    body: bytes = field(repr=False)
    candidate: bool  # whether its answer may be lost; not in `undisturbed`, and not after the test's end
    answer: bytes | None = field(default=None, repr=False)
    lost: bool = False
    stale: bool = False  # the answer does not show the write whose answer was lost
    where: FrameSummary | None = None  # the user's line that has made the request, if that is known
    background: list[FrameSummary] = field(default_factory=list, repr=False)
    """For a request during `with undisturbed():`, the source lines at which other threads and tasks were waiting."""

    @cached_property
    def record(self) -> Any:
        """The decoded request, which for a multi is a tuple of `Op`. It is None if it has no fields, or is invalid."""
        if self.type in REQUEST_RECORDS or self.type in OPS_WITHIN:
            with suppress(JuteError):
                return decode_request(self.type, self.body)
        return None

    @cached_property
    def paths(self) -> tuple[str, ...]:
        """The path of the request, or the path of each part of a multi. A request without a path has ""."""
        is_multi = isinstance(self.record, tuple)
        records = [op.record for op in self.record] if is_multi else [self.record]
        return tuple(getattr(record, "path", None) or "" for record in records)

    def shape(self, stable: Container[str]) -> Shape:
        """Return the opcode and the paths, with RANDOM_NAME in place of each part of a path that is not in `stable`.

        So "create /jobs/a81f" and "create /jobs/07c3" have the same shape if only "jobs" is the same in every run.
        """
        path_shapes = []
        for path in self.paths:
            names = [name if name in stable else RANDOM_NAME for name in path.split("/")]
            path_shapes.append(tuple(names))
        return self.type, tuple(path_shapes)

    def repeats(self, earlier: Exchange) -> bool:
        """Return whether the same client retries the same write to the same nodes. Its data and version may be new."""
        is_same_request = (self.client, self.type, self.paths) == (earlier.client, earlier.type, earlier.paths)
        return is_same_request and self.type in WRITES

    def has_written(self) -> bool:
        """Return whether this is a write that the server has carried out."""
        if self.type not in WRITES or self.answer is None:
            return False
        archive = InputArchive(self.answer)
        error = archive.read_record(ReplyHeader).err
        return not error and not (self.type == OpCode.multi and _error_of_multi(archive))

    def __str__(self) -> str:
        """Describe the request, as in ``client 1 asks to delete /a``."""
        return tr("client {number} {action}", number=self.client, action=self._action())

    def _action(self) -> str:
        """Describe the request in words, such as "asks to delete /a".

        The words come from the messages of the course's simulator. A request that it lacks is named by its opcode.
        """
        # The simulator is large, and only a report needs it, so it is imported late.
        from consensus_lab.zookeeper.teaching.simulation.wire import NotSimulated, request_message

        if self.record is not None or self.type == OpCode.close_session:
            with suppress(NotSimulated, ValueError):
                message = request_message(self.type, _with_short_data(self.record))
                receiver = tr("the server")
                writes_of_multi = getattr(message, "writes", None)
                if not writes_of_multi:
                    return str(message.action(receiver))
                actions = [write.action(receiver) for write in writes_of_multi]
                return tr("in one transaction {actions}", actions=tr(", and ").join(actions))
        is_known_opcode = self.type in OpCode.__members__.values()
        name = OpCode(self.type).name if is_known_opcode else str(self.type)
        return tr("makes the request {request}", request=" ".join([name, *self.paths]).strip())

    def result(self) -> str:
        """Say in a few words what the server answered."""
        if self.answer is None:
            return tr("no answer came")
        archive = InputArchive(self.answer)
        error = archive.read_record(ReplyHeader).err
        if self.type == OpCode.exists and error in (Code.OK, Code.NONODE):
            return tr("it does not") if error else tr("it does")  # the request has asked whether the node exists
        if not error and self.type == OpCode.multi:
            error = _error_of_multi(archive)
        if not error:
            return self._describe_success(archive)
        if error in EXCEPTIONS:
            return EXCEPTIONS[error].__name__
        return tr("error {error}", error=error)

    def _describe_success(self, archive: InputArchive) -> str:
        """Describe the body of a successful answer, which comes next in the archive."""
        if self.type == OpCode.get_data:
            response = archive.read_record(GetDataResponse)
            text = _short_data(response.data or b"").decode()
            return tr("{data}, version {version}", data=repr(text), version=response.stat.version)
        if self.type in (OpCode.get_children, OpCode.get_children2):
            child_count = archive.read_int()
            return counted(child_count, "node")
        if self.type in CREATES:
            created_path = archive.read_ustring() or ""
            if created_path != self.paths[0]:  # the node is sequential, so show its name with the number
                return created_path.rpartition("/")[2]
        return tr("done")


@dataclass(eq=False)
class Reconnection:
    """A client has connected again, and continues its session."""

    client: int

    def __str__(self) -> str:
        return tr("client {number} connects again", number=self.client)


Traffic = list[Exchange | Reconnection]
"""What a relay has seen during one run, in order."""


def _error_of_multi(archive: InputArchive) -> int:
    """Return the error code for which a multi was refused, or 0 if it succeeded.

    A refused multi has an error code for each operation, which is 0 for those before the one that failed.
    """
    while True:
        header = archive.read_record(MultiHeader)
        if header.done or header.type != OpCode.error:
            return 0
        error = archive.read_int()
        if error:
            return error


def _with_short_data(record: Any) -> Any:
    """Return a decoded request whose data is short enough for a report."""
    if isinstance(record, tuple):  # a multi
        return tuple(Op(op.type, _with_short_data(op.record)) for op in record)
    if getattr(record, "data", None):
        return replace(record, data=_short_data(record.data))
    return record


def _short_data(data: bytes) -> bytes:
    """Shorten a node's data: keep the beginning of a text, and replace binary data by its size."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return f"<{counted(len(data), 'byte')}>".encode()
    if len(text) <= MAX_DATA_SHOWN:
        return data
    return f"{text[:MAX_DATA_SHOWN]}...".encode()
