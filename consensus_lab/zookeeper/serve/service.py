"""Serves clients: it listens on their ports, enforces the limits on them, and passes their writes to the log.

The work is done in turns of the event loop. In each turn `Service` gives the data that clients have sent to the core
(`zookeeper/core/server.py`), submits the resulting log records to the group commit, and sends the replies. The core is
pure and never waits, so a write is answered in the turn after its fsync.

Every request passes through `Client` and `Service`, so those two classes are written for speed.
"""

import asyncio
import gc
import random
import socket
import ssl
import time
from collections import Counter, deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from heapq import nsmallest
from typing import Any, ClassVar, cast

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl import Ids, X509Provider
from consensus_lab.zookeeper.core.connection import HEADER_SIZE, Connection, Latency
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.sessions import Session
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.serve.configuration.listening import Hosts, reach
from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.log import LOG, Complaints
from consensus_lab.zookeeper.serve.monitoring.java_text import socket_address
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics
from consensus_lab.zookeeper.serve.security.sasl import DigestMd5
from consensus_lab.zookeeper.serve.security.tls import UnifiedPort, open_port, subject_of
from consensus_lab.zookeeper.wire.framing import REPLY
from consensus_lab.zookeeper.wire.records import ConnectRequest

# The reasons for which the server pauses reading from a client (see `Client.hold`).
UNREAD = "the client does not read its replies"
FULL = "the client must first read the replies that it has requested"
BUSY = "too many requests are in process"
STALLED = "the client's requests wait in the throttle's queue"

ENOUGH = 128  # a batch with this many writes is submitted without waiting for more
LONGEST_TICK = 0.5  # the most seconds between two checks for expired sessions
PAUSE = 1500  # ms; if two of those checks are this far apart, the process was paused in between
MOST_NAMED = 3  # how many ephemeral nodes the log names when a session has timed out
LENGTH = 4  # the size in bytes of the length field that precedes every frame
MANY_GONE = 10_000  # the garbage is collected whenever this many connections have closed


class WallClock:
    """The clock for the timestamps of znodes and transactions. Only `faults` moves it, to simulate a clock jump."""

    ahead = 0  # ms that it is ahead of the real time


def now() -> Now:
    """Return the wall-clock time and the monotonic time, both in ms, as the core needs them."""
    wall = int(time.time() * 1000) + WallClock.ahead
    elapsed = int(time.monotonic() * 1000)
    return Now(wall, elapsed)


class Service:
    """Serves the clients of all ports.

    It passes each batch of writes to `submit`. A standalone server logs the batch, a leader proposes it, and a learner
    forwards it. The server calls `durable` when the records are safe, or `answered` when the forwarded writes have come
    back. `users` has the passwords for SASL, or is None if SASL is off.
    """

    before_expiry: Callable[[Now], None] | None = None  # a hook in which a test's server may keep sessions alive

    def __init__(
        self,
        make_core: Callable[[Callable[[ConnectRequest], bool]], Server],
        settings: Settings,
        metrics: Metrics,
        submit: Callable[[list[Any]], None],
        users: Mapping[str, str] | None,
    ) -> None:
        self.core = make_core(self.admits)  # the core decides what each request does, without any I/O
        self.metrics = metrics
        self._settings = settings
        self._submit = submit
        self._users = users
        self._complaints = Complaints()
        self._loop = asyncio.get_running_loop()
        self._init_statistics()

        self.running = False  # whether requests are handled, at least those that other servers forward
        self.serving = False  # whether this server's own clients may send requests, too
        self.clients: dict[Connection, Client] = {}
        # Is called with a client's first four bytes and the rest. It returns the answer if they are a four-letter word.
        self.word: Callable[[Client, bytes, bytes], bytes | None] = lambda client, word, rest: None

        # The limits on clients.
        self.admission = Admission(settings.max_client_cnxns, settings.max_cnxns)
        self.connection_throttle = BlueThrottle(settings, now().elapsed)
        self.throttles = settings.request_throttle_most > 0  # whether the request throttle is on
        self._throttle = RequestThrottle(settings, metrics)
        self._session_deadlines: dict[Client, float] = {}  # when each new client must have a session, in loop time
        self._busy_clients: dict[Client, None] = {}  # an ordered set of the clients that are paused for backpressure

        # The writes in progress.
        self.outstanding = 0  # the number of writes that are not durable yet
        self._next_batch: list[Any] = []  # log records, or on a learner the writes to forward
        self._read_this_turn: list[Connection] = []  # the connections that sent data in this turn
        self._scheduled_turn_end: asyncio.Handle | None = None
        self._settled: asyncio.Future[None] | None = None  # wakes up `settle` when no write is outstanding

        # The checks for expired sessions.
        self._tick_timer: asyncio.TimerHandle | None = None
        self._last_tick_ms = 0
        self._skipped_last_expiry = False  # whether the last check expired nothing, because it followed a pause

    def _init_statistics(self) -> None:
        # The first three are totals of the connections that have closed ("gone"). An open connection keeps its own
        # counts, and `absorb` adds them here when it closes.
        self.received_by_gone = 0  # packets
        self.sent_to_gone = 0  # packets
        self._event_bytes_of_gone = 0
        self.delivered = 0  # the bytes that were written to all clients
        self.response_sizes = Latency()  # sizes in bytes, of the last response in each write to a socket
        self._closed_since_collection = 0  # the connections that have closed since the last garbage collection

    def start(self, *, admitting: bool = True) -> None:
        """Start to accept requests. Without `admitting`, accept only the requests that other servers forward."""
        self.running = True
        self.serving = admitting
        self.core.on_timeout = self._log_timeout
        self._last_tick_ms = now().elapsed
        self._tick()

    def stop(self) -> None:
        """Accept no more requests. The requests that were already accepted are still written to disk and answered."""
        self.running = False
        self.serving = False
        self._end_turn()
        self._submit_batch()
        if self._tick_timer is not None:
            self._tick_timer.cancel()

    def abandon(self) -> None:
        """Stop serving at once. Requests that are not answered yet stay unanswered."""
        self.running = False
        self.serving = False
        for scheduled_call in (self._scheduled_turn_end, self._tick_timer):
            if scheduled_call is not None:
                scheduled_call.cancel()
        self._scheduled_turn_end = None
        self._next_batch.clear()
        self._read_this_turn.clear()
        self._busy_clients.clear()
        self._throttle.waiting.clear()
        self.outstanding = 0

    async def settle(self) -> None:
        """Accept no more requests, and wait until all earlier ones are on disk and answered."""
        self.stop()
        while self.outstanding:
            self._settled = self._loop.create_future()
            await self._settled

    # -- clients ---------------------------------------------------------------------------------------------------

    def connected(self, client: Client, address: str, subject: str | None) -> Connection:
        """Register a new client, which must then ask for a session within a time limit.

        `subject` is the subject of the client's TLS certificate, if it has one. It becomes an identity for ACLs.
        """
        provider = self.core.settings.providers.get("x509")
        identities: Ids = ()
        if subject is not None and isinstance(provider, X509Provider):
            identities = provider.identify(subject)
        connection = self.core.connect(address, now(), ids=identities)
        if self._users is not None:
            connection.sasl = DigestMd5(self._users)
        self.clients[connection] = client
        self._session_deadlines[client] = self._loop.time() + self._settings.sessionless_timeout / 1000
        return connection

    def lost(self, client: Client) -> None:
        """Forget a client whose connection has closed."""
        self._session_deadlines.pop(client, None)
        self._busy_clients.pop(client, None)
        connection = client.connection
        if connection is not None:
            if self.throttles:
                # The connection is about to be forgotten, so handle its throttled requests now, unless they are
                # dropped.
                for data in self._throttle.forget(connection):
                    self._pass_to_core(connection, data)
            del self.clients[connection]
            self.absorb(connection)
            self.core.closed(connection)

        # Unlike uvloop, asyncio's own loop leaves a reference cycle behind for each closed connection.
        self._closed_since_collection += 1
        if self._closed_since_collection == MANY_GONE:  # only now and then, because a collection is slow
            self._closed_since_collection = 0
            gc.collect()

    def absorb(self, connection: Connection) -> None:
        """Add a connection's statistics to the totals of the connections that are closed ("gone")."""
        self.received_by_gone += connection.received
        self.sent_to_gone += connection.sent
        self._event_bytes_of_gone += connection.event_bytes
        connection.event_bytes = 0  # or the property below would count them twice, if the connection stays open

    @property
    def event_bytes(self) -> int:
        """The number of bytes of watch events that were sent."""
        return self._event_bytes_of_gone + sum(connection.event_bytes for connection in self.clients)

    def admits(self, request: ConnectRequest) -> bool:
        """Return whether the connection throttle lets a client have its session. (Apache: processConnectRequest.)"""
        throttle = self.connection_throttle
        tokens_needed = throttle.need(request.session_id)
        if not throttle.admit(tokens_needed, now().elapsed):
            self.metrics.counters["connection_rejected"].add()
            return False
        resumes_session = request.session_id != 0
        self.metrics.summaries["connection_token_deficit"].add(throttle.deficit)
        self.metrics.counters["connection_request_count"].add()
        self.metrics.counters["connection_revalidate_count"].add(1 if resumes_session else 0)
        return True

    # -- a turn of the loop ----------------------------------------------------------------------------------------

    def take_client_bytes(self, connection: Connection, data: bytes) -> None:
        """Handle the next chunk of bytes from a client, or queue it if the request throttle says that it must wait.

        The replies are sent by `_end_turn`, after the event loop has handled all data that has arrived.
        """
        if not self.serving:
            return
        self.metrics.counters["bytes_received_count"].value += len(data)
        if self.throttles:
            throttle = self._throttle
            # If any chunks are queued already, this one must not overtake them.
            if throttle.waiting or self.core.outstanding >= self._settings.request_throttle_most:
                throttle.hold(connection, data, now().elapsed)  # put the chunk into the throttle's queue
                if len(throttle.waiting) > self._settings.outstanding_limit:
                    self.clients[connection].hold(STALLED)  # stop reading from this client
                return
        self._pass_to_core(connection, data)

    def _pass_to_core(self, connection: Connection, data: bytes) -> None:
        """Let the core process a chunk of a client's stream, and schedule the end of this turn."""
        if recording.recorder:
            recording.recorder.bytes_arrive(connection, data, self.core.settings.longest_frame)
        self.core.receive(connection, data, now())
        if recording.recorder:
            recording.recorder.bytes_handled(connection, by=self.core.receive)
        if connection.too_long:  # the length of a request that is too large, or else 0
            self._complaints.complain(
                self,
                f"network: closing the connection of the client {connection.address}: its request has "
                f"{connection.too_long} bytes, and jute.maxbuffer allows {self.core.settings.longest_frame}",
            )
        if connection.full:
            self.clients[connection].hold(FULL)  # stop reading until its waiting replies have been sent
        self._read_this_turn.append(connection)
        self.end_turn_soon()

    def _drain_throttle(self) -> None:
        """Pass the throttle's queued chunks to the core, in order, until too many requests are in process again."""
        throttle = self._throttle
        now_ms = now().elapsed
        while throttle.waiting and self.core.outstanding < self._settings.request_throttle_most:
            connection, data, arrival_ms = throttle.waiting.popleft()
            waited_ms = now_ms - arrival_ms
            if throttle.is_stale(connection, waited_ms):
                connection.close()
                self.end_turn_soon()
                continue
            # While this flag is set, the core refuses requests as having waited longer than throttled_op_wait_time.
            # A limit of 0 turns that off.
            connection.throttled = 0 < self._settings.throttled_op_wait < waited_ms
            self._pass_to_core(connection, data)
            connection.throttled = False
            self.clients[connection].release(STALLED)  # resume reading from this client

    def end_turn_soon(self) -> None:
        """Submit the writes and send the replies as soon as the event loop has handled all data that has arrived."""
        if self._scheduled_turn_end is None:
            self._scheduled_turn_end = self._loop.call_soon(self._end_turn)

    def end_turn_now(self) -> None:
        """Submit the writes and send the output that another server's messages have caused.

        If clients have sent data in this turn, its end is scheduled already, and will do that for both.
        """
        if self.running and self._scheduled_turn_end is None:
            self._end_turn()

    def _end_turn(self) -> None:
        """Finish a *turn*, in which the event loop has handled all data that had arrived from clients.

        Collect the turn's writes for the log, send its replies, and pause clients if too many writes are outstanding.
        """
        self._scheduled_turn_end = None
        new_writes = self.core.take_batch()
        self._next_batch += new_writes
        self.outstanding += len(new_writes)
        # A single write at an idle server is not kept waiting. Any writes that follow it will share the next fsync.
        is_busy = self.outstanding > 1
        if new_writes and is_busy and len(self._next_batch) < ENOUGH:  # the batch is still small
            self.end_turn_soon()  # more writes may follow, so wait another turn to let them share the fsync
        else:
            self._submit_batch()
        self._deliver()

        if self.outstanding > self._settings.outstanding_limit:
            # Apply backpressure: stop reading from the clients that are still waiting for replies.
            for connection in self._read_this_turn:
                client = self.clients.get(connection)
                if client is not None and connection.waiting:
                    self._busy_clients[client] = None  # this dict is an ordered set
                    client.hold(BUSY)
        self._read_this_turn.clear()

    def _submit_batch(self) -> None:
        batch = self._next_batch
        if batch:
            self._next_batch = []
            self._submit(batch)

    def _deliver(self) -> None:
        """Send the waiting replies and events to all clients."""
        for connection in self.core.take_spoken():  # the connections that have new output, or must be closed
            client = self.clients.get(connection)
            if client is not None:
                if connection.out:
                    self.response_sizes.add(size_of_last(connection.out))
                client.deliver()

    def durable(self, count: int) -> None:
        """Apply and answer the next `count` transactions, which are now on disk."""
        self.core.durable(count, now())
        self.answered(count)

    def answered(self, count: int) -> None:
        """Send the replies after `count` submitted writes were applied, and continue with the waiting requests."""
        self.outstanding -= count
        self._deliver()
        if self._throttle.waiting:
            self._drain_throttle()
        if not self.outstanding and self._settled is not None and not self._settled.done():
            self._settled.set_result(None)  # wakes up `settle`, which waits until no write is outstanding
        if self._busy_clients and self.outstanding <= self._settings.outstanding_limit:
            for client in self._busy_clients:
                client.release(BUSY)  # resume reading from this client
            self._busy_clients.clear()

    # -- time ------------------------------------------------------------------------------------------------------

    def _tick(self) -> None:
        """End expired sessions and silent connections, and delete unused containers and expired TTL nodes."""
        current = now()
        was_paused = current.elapsed - self._last_tick_ms >= PAUSE
        # After a pause of this process, the clients' pings are still unread, so their sessions only seem expired. Skip
        # one check then, but never two in a row, or a server that is always slow would never expire a session.
        skip_expiry = was_paused and not self._skipped_last_expiry
        self._skipped_last_expiry = skip_expiry
        self._last_tick_ms = current.elapsed
        if not skip_expiry:
            if self.before_expiry is not None:
                self.before_expiry(current)
            self.core.tick(current)

        self._close_sessionless_connections()
        self.end_turn_soon()
        interval = min(self._settings.tick_time / 1000, LONGEST_TICK)
        self._tick_timer = self._loop.call_later(interval, self._tick)

    def _close_sessionless_connections(self) -> None:
        """Close the connections of the clients that have not got a session by their deadline."""
        overdue = [client for client, deadline in self._session_deadlines.items() if deadline <= self._loop.time()]
        for client in overdue:
            del self._session_deadlines[client]
            if client.connection is not None and client.connection.session is None:
                self.metrics.counters["sessionless_connections_expired"].add()
                client.close()

    def _log_timeout(self, session: Session) -> None:
        """Log that a session has timed out, and name the first few ephemeral nodes that are deleted with it."""
        paths = self.core.database.tree.ephemerals.get(session.id, ())
        deletions = ""
        if paths:
            first_paths = ", ".join(path[:200] for path in nsmallest(MOST_NAMED, paths))
            deletions = f"; deleting {first_paths}"
        if len(paths) > MOST_NAMED:
            deletions += f" and {len(paths) - MOST_NAMED} more"
        unsigned_id = session.id % (1 << 64)  # a session id is a signed long, but is printed without a sign
        LOG.info(
            "session %#x has timed out: nothing was heard from its client for %g s%s",
            unsigned_id,
            session.timeout / 1000,
            deletions,
        )


def size_of_last(out: list[bytes]) -> int:
    """Return the size of the last response in a connection's output, without its length field.

    The core stores a response either as one piece, or as two: a header, which includes the length field, and a body.
    """
    if len(out) > 1 and len(out[-2]) == REPLY.size:
        # The piece before the last has the size of a header. It is one only if its length field fits the last piece.
        announced_size: int = REPLY.unpack(out[-2])[0]
        if announced_size == HEADER_SIZE + len(out[-1]):
            return announced_size
    return len(out[-1]) - LENGTH


# -- the port for clients ----------------------------------------------------------------------------------------------
# It moves bytes between sockets and the service, without reading what they mean.
#
# All data that arrives in one turn of the event loop is handled together: the service reads it, its log records go to
# disk in one batch, and each connection gets its replies in one write. There is no task per request or per client. If a
# client does not read its replies, the server stops reading its requests; if too many unread bytes pile up for it, the
# server closes the connection. (Apache: NIOServerCnxnFactory.java, NIOServerCnxn.java.)

WORD = 4  # a connection's first 4 bytes are either a four-letter word or the length of its first frame
MOST_UNSENT = 64 * 1024 * 1024  # bytes that a client may leave unread, besides one znode's data, before it is cut off
LINGER = 5.0  # seconds that a client has to read the last replies before its connection is closed
HIGH_WATER = 256 * 1024  # unsent bytes; above this the server reads no more requests from the client
DEFAULT_BACKLOG = 50  # connections that may wait to be accepted, unless zoo.cfg says otherwise
OP_READ = 1  # as in Java's SelectionKey
OP_WRITE = 4


class Client(asyncio.Protocol):
    """One client's socket. `connection` is what the core knows about it, or None if it was refused or has closed."""

    def __init__(self, port: ClientPort) -> None:
        self.port = port
        self.connection: Connection | None = None
        self.host = ""
        self.address = ""  # the host and the port, as Java prints them
        self._service = port.service
        self._pause_reasons: set[str] = set()  # the reasons why reading from this client is paused
        self._first_bytes: bytes | None = b""  # collects the first four bytes, and is None once they have arrived
        self._transport: asyncio.Transport | None = None

    # -- called by asyncio -----------------------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        peer_name = transport.get_extra_info("peername") or ("", 0)  # the client may be gone already
        host, port = peer_name[:2]
        self.host = host
        self.address = socket_address(host, port)
        if not self._service.admission.admit(host):  # there are too many connections
            transport.close()
            return
        self._transport.set_write_buffer_limits(HIGH_WATER)
        if self.port.keep_alive:
            transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        certificate = transport.get_extra_info("peercert")
        subject = subject_of(certificate) if certificate else None
        self.connection = self._service.connected(self, host, subject)
        self.port.clients[self.connection] = self

    def data_received(self, data: bytes) -> None:
        if self.connection is None or self.connection.closing:
            return
        if self._first_bytes is not None:  # we do not know yet whether the client sends a four-letter word
            data = self._first_bytes + data
            if not self._handle_first_bytes(self.connection, data):
                return
        self._service.take_client_bytes(self.connection, data)

    def eof_received(self) -> None:
        self._service.metrics.counters["connection_drop_count"].add()

    def pause_writing(self) -> None:
        """asyncio calls this when too much is unsent. Stop reading requests from a client that reads no replies."""
        self.hold(UNREAD)

    def resume_writing(self) -> None:
        self.release(UNREAD)

    def connection_lost(self, exc: Exception | None) -> None:
        if self.connection is not None:
            del self.port.clients[self.connection]
            self._service.admission.leave(self.host)
            self._service.lost(self)
            if recording.recorder:
                recording.recorder.connection_lost(self.connection, by=Client.connection_lost)
            self.connection = None
        self._transport = None

    # -- called by the service -------------------------------------------------------------------------------------

    def deliver(self) -> None:
        """Send the replies and events that the core has written for this client, in a single write."""
        connection = self.connection
        transport = self._transport
        if connection is None or transport is None:
            return
        out = connection.out
        if out:
            unsent_limit = MOST_UNSENT + self._service.core.settings.longest_frame
            if transport.get_write_buffer_size() > unsent_limit:
                transport.abort()  # the client reads nothing, and must not fill our memory
                return
            data = out[0] if len(out) == 1 else b"".join(out)
            out.clear()
            if recording.recorder:
                recording.recorder.bytes_leave(connection, data, by=Client.deliver)
            transport.write(data)
            self._service.delivered += len(data)
        if connection.closing:
            self.close()
        elif connection.full and not connection.waiting:
            # Reading was paused until this client's replies were written, and now they are. Resume it only in the next
            # iteration of the event loop, because `release` passes new requests to the core.
            asyncio.get_running_loop().call_soon(self.release, FULL)

    def hold(self, reason: str) -> None:
        """Pause reading from this client until `release` is called for the same reason."""
        if not self._pause_reasons and self._transport is not None and not self._transport.is_closing():
            self._transport.pause_reading()
        self._pause_reasons.add(reason)

    def release(self, reason: str) -> None:
        """Remove a reason to pause. Resume reading if no other reason is left."""
        self._pause_reasons.discard(reason)
        if not self._pause_reasons and self._transport is not None and not self._transport.is_closing():
            self._transport.resume_reading()
            if self.connection is not None and self.connection.full:
                self.data_received(b"")  # handle the requests that arrived before the pause and still wait

    def close(self) -> None:
        """Close the connection after the last replies are sent. A client that does not read them has LINGER seconds."""
        transport = self._transport
        if transport is not None and not transport.is_closing():
            transport.close()
            if transport.get_write_buffer_size():
                asyncio.get_running_loop().call_later(LINGER, transport.abort)

    @property
    def interest(self) -> int:
        """The events that this connection waits for, as the bit mask that Java's selector would have."""
        events = 0
        if not self._pause_reasons:
            events |= OP_READ
        if self._transport is not None and self._transport.get_write_buffer_size() > 0:
            events |= OP_WRITE
        return events

    def _handle_first_bytes(self, connection: Connection, data: bytes) -> bool:
        """Return whether a client's first bytes begin a stream of requests that the service should handle.

        If they are a four-letter word, answer it and close the connection.
        """
        if len(data) < WORD:
            self._first_bytes = data
            return False
        self._first_bytes = None

        # `word` returns the answer if these bytes are a four-letter word, such as "ruok".
        answer = self._service.word(self, data[:WORD], data[WORD:])
        if answer is None:  # it is not a four-letter word
            if self._service.serving:
                connection.received += 1  # the first frame counts as a packet
                return True
            self._service.metrics.counters["cnxn_closed_without_zk_server_running"].add()
        elif answer and self._transport is not None:
            self._transport.write(answer)
        self.close()
        return False


class ClientPort:
    """Listens for clients, and keeps the open connections."""

    make_client: ClassVar[Callable[[ClientPort], Client]] = Client  # `faults` replaces this for its whole process

    def __init__(self, service: Service, key: str, settings: Settings, tls: ssl.SSLContext | None) -> None:
        """`key` is the port's name in zoo.cfg. With a TLS context on clientPort, clients may use TLS or not."""
        self.service = service
        self.secure = key == "secureClientPort"
        self.keep_alive = settings.keep_alive  # whether TCP keep-alive is on: the kernel probes silent clients
        self.clients: dict[Connection, Client] = {}
        self.address_key = f"{key}Address"  # the key that decides the address, for the log
        self._key = key
        self._tls = tls
        self._backlog = settings.listen_backlog if settings.listen_backlog > 0 else DEFAULT_BACKLOG
        self._server: asyncio.Server | UnifiedPort | None = None

    async def move(self, hosts: Hosts, port: int) -> None:
        """Listen at these addresses. Open connections stay. Raises ListenError."""
        if self._server is not None:
            self._server.close()
        make_client = partial(ClientPort.make_client, self)
        self._server = await open_port(
            self._key, make_client, (hosts, port), self._backlog, self._tls, plain=not self.secure
        )
        self.address = (hosts, port)  # as requested, so the port may be 0, which means any free port
        self.port: int = self._server.sockets[0].getsockname()[1]  # the port that is really used

    def log_address(self) -> None:
        hosts, _ = self.address
        name = "secure client port" if self.secure else "client port"
        LOG.info("network: %s %d on %s", name, self.port, reach(hosts, self.address_key))

    async def stop(self) -> None:
        """Accept no more connections, and close the open ones."""
        if self._server is not None:
            self._server.close()
        self.hang_up()

    def hang_up(self) -> None:
        """Close the open connections after their last replies are sent."""
        for client in list(self.clients.values()):
            client.deliver()
            client.close()


# -- limits on connections, per address and in total, and on the rate of new sessions ----------------------------------
# (Apache: NIOServerCnxnFactory.java, BlueThrottle.java.)

EVERYBODY = ""  # the key for all addresses together


class BlueThrottle:
    """Limits the rate of new sessions with a token bucket: each session takes tokens, and time refills them.

    If the number of tokens is not set, there is no limit. With a freeze time, some clients are refused at random even
    while there are tokens, so that the server does not accept all clients up to the last token and none after it. Once
    per freeze time the probability changes: it rises if all tokens are used, and falls if enough are left. (Feng et
    al.: BLUE, a new class of active queue management algorithms.) Times are ms on a monotonic clock.
    """

    def __init__(self, settings: Settings, now: int, draw: Callable[[], float] = random.random) -> None:
        self._new_session_weight = 1  # the number of tokens that a new session takes
        if settings.throttle_weighed:
            self._new_session_weight = max(settings.throttle_global_weight, settings.throttle_local_weight)
        self.most = settings.throttle_tokens * self._new_session_weight  # the capacity of the bucket
        self.tokens = self.most
        self.drop = 0.0  # the probability that a client is refused
        self._tokens_per_fill = settings.throttle_fill_count * self._new_session_weight
        self._settings = settings
        self._draw = draw
        self._last_fill_ms = now
        self._last_adjustment_ms = now  # when `drop` was last reconsidered

    @property
    def deficit(self) -> int:
        """The number of used tokens."""
        return self.most - self.tokens

    def need(self, session_id: int) -> int:
        """Return how many tokens a client needs to resume this session, or to open a new one if the id is 0."""
        if session_id and self._settings.throttle_weighed:
            return max(self._settings.throttle_renew_weight, self._settings.throttle_local_weight)
        return self._new_session_weight

    def admit(self, need: int, now: int) -> bool:
        """Take `need` tokens and return True. Return False if too few are left, or to refuse a client at random."""
        if not self.most:  # a bucket with the capacity 0 means that there is no limit
            return True
        self._refill(now)
        refuses_at_random = self._settings.throttle_freeze_time != -1  # -1 turns that off
        if refuses_at_random:
            self._adjust_drop_probability(now)
            if self._draw() < self.drop:  # `drop` is the probability of a refusal
                return False
        if self.tokens < need:
            return False
        self.tokens -= need
        return True

    def _refill(self, now: int) -> None:
        """Add the tokens for the time since the last refill, if that is more than the fill time."""
        fill_time = self._settings.throttle_fill_time
        passed = now - self._last_fill_ms
        if passed > fill_time:
            new_tokens = passed * self._tokens_per_fill // fill_time
            self.tokens = min(self.tokens + new_tokens, self.most)  # `most` is the capacity of the bucket
            self._last_fill_ms = now

    def _adjust_drop_probability(self, now: int) -> None:
        """Once per freeze time, raise the probability if the bucket is empty, and lower it if it is full enough."""
        settings = self._settings
        if now - self._last_adjustment_ms <= settings.throttle_freeze_time:
            return
        if not self.tokens:
            self.drop = min(self.drop + settings.throttle_drop_increase, 1.0)
        elif self.deficit <= round(self.most * settings.throttle_decrease_ratio):
            self.drop = max(self.drop - settings.throttle_drop_decrease, 0.0)
        self._last_adjustment_ms = now


class Admission:
    """Limits the number of connections, per address and in total. A limit of 0 or less means no limit.

    A refused address is logged only once, until it has closed all its connections.
    """

    def __init__(self, per_address: int, in_all: int) -> None:
        self.per_address = per_address
        self._total_limit = in_all
        self._by_address: Counter[str] = Counter()  # the number of open connections from each address
        self._reported: set[str] = set()  # the addresses whose refusal is in the log, and perhaps EVERYBODY

    def admit(self, address: str) -> bool:
        """Return whether one more connection from this address is allowed. If so, count it until `leave`."""
        # A limit of 0 or less means no limit. `_warn_once` ends each reason with "does not allow more".
        if self._total_limit > 0 and self._by_address.total() >= self._total_limit:
            self._warn_once(EVERYBODY, address, f"there are {self._total_limit} connections, and maxCnxns")
            return False
        if self.per_address > 0 and self._by_address[address] >= self.per_address:
            self._warn_once(address, address, f"it has {self.per_address} connections, and maxClientCnxns")
            return False
        self._by_address[address] += 1
        return True

    def leave(self, address: str) -> None:
        """Stop counting a connection from this address, because it has closed."""
        self._by_address[address] -= 1
        if not self._by_address[address]:
            del self._by_address[address]
            self._reported -= {address, EVERYBODY}

    def _warn_once(self, key: str, address: str, reason: str) -> None:
        """Log a refused connection, unless one was already logged under this key: an address, or EVERYBODY."""
        if key not in self._reported:
            self._reported.add(key)
            LOG.warning("network: connection from %s refused: %s does not allow more", address, reason)


# -- the limit on requests in process ----------------------------------------------------------------------------------
# The throttle delays requests while too many are in process. They wait in order until there are fewer.
#
# It is active only if request_throttle_max_requests is set. Its queue holds chunks of streams rather than requests, so
# everything that a client sends together is processed together. Apache's stall time has no effect here, because no
# thread sleeps: a chunk continues as soon as it may. (Apache: RequestThrottler.java, Request.isStale.)


@dataclass
class RequestThrottle:
    """The queue of delayed chunks. Each entry is a connection, its data, and its arrival time in monotonic ms."""

    settings: Settings
    metrics: Metrics
    waiting: deque[tuple[Connection, bytes, int]] = field(default_factory=deque)

    def hold(self, connection: Connection, data: bytes, now: int) -> None:
        """Add a chunk to the end of the queue."""
        self.metrics.counters["request_throttle_wait_count"].add()
        self.waiting.append((connection, data, now))

    def forget(self, gone: Connection) -> list[bytes]:
        """Remove the chunks of a client that has disconnected. Return them in order, unless they are dropped."""
        chunks = [data for connection, data, _ in self.waiting if connection is gone]
        self.waiting = deque(entry for entry in self.waiting if entry[0] is not gone)
        are_stale = self.settings.stale_connection_check  # with this setting, a closed connection makes them stale
        is_dropped = self._count_and_decide_to_drop(are_stale, len(chunks))
        return [] if is_dropped else chunks

    def is_stale(self, connection: Connection, waited: int) -> bool:
        """Return whether to drop a chunk and close its connection, because it waited beyond its session's timeout."""
        self.metrics.summaries["request_throttle_queue_time_ms"].add(waited)
        waited_too_long = self.settings.stale_latency_check and waited > connection.timeout
        return self._count_and_decide_to_drop(waited_too_long, chunk_count=1)

    def _count_and_decide_to_drop(self, are_stale: bool, chunk_count: int) -> bool:
        """Count these chunks in the metrics if they are stale, and return whether to drop them."""
        drops_stale = self.settings.request_throttle_drop_stale
        counter_name = "stale_requests_dropped" if drops_stale else "stale_requests"
        self.metrics.counters[counter_name].add(chunk_count if are_stale else 0)
        return are_stale and drops_stale
