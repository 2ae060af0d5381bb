"""What the election port and the quorum port share: accepting and opening connections, reading from them, and DNS.

In this package, to "call" a server means to open a connection to it, and a "caller" is whoever has opened one.
"""

import asyncio
import socket
import ssl
import threading
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from ipaddress import IPv6Address, ip_address
from typing import Any, NamedTuple, cast

from consensus_lab.net.platforms.event_loop import error_text
from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.serve.log import Complaints
from consensus_lab.zookeeper.serve.security.tls import reason_of

# -- callers that have not yet said who they are -----------------------------------------------------------------------
# Anybody can connect, so there are two limits. First, a caller has a fixed time to identify itself, including TLS and
# passwords, and sending a byte now and then does not extend it. Second, only so many callers may be waiting at once.
#
# A new caller is never refused because of the second limit, or an attacker could shut out the members with a few idle
# connections. Instead the host with the most waiting callers loses its oldest one. A member identifies itself within
# milliseconds, so that is hardly ever a member.

MOST_CALLERS = 128  # on each port


@dataclass(eq=False)
class Callers:
    """The incoming connections on one port that have not identified themselves yet."""

    name: str  # what the log calls the port
    within: float  # the seconds that a caller has to identify itself
    welcome: Callable[[socket.socket, str], Awaitable[None]]  # gets a socket and its address, and runs the handshake
    complaints: Complaints
    waiting: dict[asyncio.Task[None], str] = field(default_factory=dict)  # each handshake and its address, oldest first

    def take(self, connection: socket.socket, address: str) -> None:
        """Begin the handshake on a connection that was just accepted."""
        address = plain_address(address)
        if len(self.waiting) >= MOST_CALLERS:
            self._evict_one()

        def clean_up(task: asyncio.Task[None]) -> None:
            self.waiting.pop(task, None)
            connection.close()  # this has no effect if `welcome` has detached the socket

        handshake = asyncio.create_task(self._handshake(connection, address))
        self.waiting[handshake] = address
        handshake.add_done_callback(clean_up)

    def _evict_one(self) -> None:
        """Close the oldest connection of the address that has the most waiting connections."""
        count_by_address = Counter(self.waiting.values())
        busiest_address, _ = count_by_address.most_common(1)[0]
        its_handshakes = [task for task, address in self.waiting.items() if address == busiest_address]
        oldest = its_handshakes[0]
        del self.waiting[oldest]
        oldest.cancel()
        self.refuse(busiest_address, f"{MOST_CALLERS} callers have not said who they are, and this is the oldest")

    async def _handshake(self, connection: socket.socket, address: str) -> None:
        """Run `welcome` within the time limit, and log why if it fails."""
        try:
            async with asyncio.timeout(self.within):
                await self.welcome(connection, address)
        except EOFError, ConnectionError:
            pass  # the caller has hung up, as a monitor does that only checks whether the port is open
        except TimeoutError:
            self.refuse(address, f"it has not said who it is within {self.within:g} s")
        except (PeerError, OSError) as error:
            self.refuse(address, reason_for(error))

    def refuse(self, address: str, reason: str) -> None:
        """Log why a caller's connection is closed."""
        self.complaints.complain(self, f"{self.name}: closing a connection from {address}: {reason}")

    async def close(self) -> None:
        """Close the connections of all callers that are still waiting."""
        for task in self.waiting:
            task.cancel()
        await asyncio.gather(*self.waiting, return_exceptions=True)


# -- connecting to a server, which may have several addresses ----------------------------------------------------------

Destination = tuple[str, int]
"""A host and a port."""


class Unreachable(Exception):
    """A server cannot be reached. The text has each address with its reason: ``zk2:3888: Connection refused``."""


async def first_to_answer(
    destinations: Iterable[Destination], resolver: Resolver, within: float
) -> tuple[socket.socket, Destination]:
    """Return a connection to the first destination that accepts, and that destination. Raises Unreachable.

    All destinations are tried at once, because one behind a broken network neither accepts nor refuses, and would delay
    the others. Each address has `within` seconds.
    """
    pending: dict[asyncio.Task[socket.socket | str], Destination] = {}
    for destination in destinations:
        if destination not in pending.values():
            attempt = asyncio.create_task(connect(destination, resolver, within))
            pending[attempt] = destination
    reasons = dict.fromkeys(pending, "")  # why each attempt has failed, in the order of the destinations

    try:
        while pending:
            finished, _ = await asyncio.wait(pending, return_when=asyncio.FIRST_COMPLETED)
            for attempt in finished:
                destination = pending.pop(attempt)
                result = attempt.result()
                if isinstance(result, socket.socket):
                    return result, destination
                reasons[attempt] = result
        # The log puts this text after the word "at", as in "at zk2:3888: Connection refused; at zk2b:3888: ...".
        raise Unreachable("; at ".join(reasons.values()) or "any address: the configuration has none for it")
    finally:
        for attempt in pending:
            _abandon(attempt)


def _abandon(attempt: asyncio.Task[socket.socket | str]) -> None:
    """Cancel an attempt to connect that is no longer needed. If it has already succeeded, close its socket."""
    if not attempt.done():
        attempt.cancel()
    elif not attempt.cancelled():
        result = attempt.result()
        if isinstance(result, socket.socket):
            result.close()


async def connect(destination: Destination, resolver: Resolver, within: float) -> socket.socket | str:
    """Try the addresses that a host name resolves to, in turn. Return the connected socket, or why there is none."""
    host, port = destination
    name = host_and_port(destination)
    try:
        addresses = await resolver.addresses(host)
    except OSError as error:
        return f"{name}: the name cannot be resolved: {reason_for(error)}"

    failures = []
    for address in addresses:
        family = socket.AF_INET6 if ":" in address else socket.AF_INET
        try:
            with ExitStack() as close_on_failure:
                connection = close_on_failure.enter_context(socket.socket(family))
                connection.setblocking(False)
                async with asyncio.timeout(within):
                    await asyncio.get_running_loop().sock_connect(connection, (address, port))
                close_on_failure.pop_all()
                return connection
        except (OSError, ValueError) as error:
            reason = f"no answer within {within:g} s" if isinstance(error, TimeoutError) else reason_for(error)
            where = name if address == host else f"{name} ({address})"
            failures.append(f"{where}: {reason}")
    return "; at ".join(sorted(failures))  # the log puts the first "at" in front of this text


def host_and_port(destination: Destination) -> str:
    """Return a host and a port as they are written in zoo.cfg, with an IPv6 address in brackets."""
    host, port = destination
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def reason_for(error: Exception) -> str:
    """Return why a connection has failed, without the numbers and the wording that asyncio adds."""
    if isinstance(error, ssl.SSLError):
        return f"TLS: {reason_of(error)}"
    if isinstance(error, socket.gaierror):
        return error.strerror or str(error)
    if isinstance(error, OSError) and error.errno:
        return error_text(error.errno)
    return str(error) or "it has closed the connection; see its log"


# -- a connection that a coroutine reads: for greetings, passwords and votes -------------------------------------------

MOST_UNREAD = 1 << 16  # reading from the socket pauses when more bytes than this are buffered


class PeerStream(asyncio.Protocol):
    """A connection to the server at `address`, which a coroutine can read like a stream.

    It is used for handshakes and for votes. On the quorum port, `hand_over` passes the connection to another protocol
    after the handshake. It stops reading when `MOST_UNREAD` bytes are buffered, so an attacker cannot fill the memory.
    """

    transport: asyncio.Transport

    def __init__(self, address: str = "") -> None:
        self.address = address
        self.certificate: dict[str, Any] | None = None  # the other server's TLS certificate
        self._received = b""  # the bytes that have arrived and have not been read yet
        self._is_lost = False
        self._news = asyncio.Event()  # is set when data arrives or the connection is lost

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.certificate = transport.get_extra_info("peercert")

    def data_received(self, data: bytes) -> None:
        self._received += data
        if len(self._received) > MOST_UNREAD:
            self.transport.pause_reading()
        self._news.set()

    def connection_lost(self, error: Exception | None) -> None:
        self._is_lost = True
        self._news.set()

    @property
    def is_open(self) -> bool:
        return not (self._is_lost or self.transport.is_closing())

    async def wait(self) -> None:
        """Wait until there is data, or the connection is lost."""
        while not self._received and not self._is_lost:
            self._news.clear()
            await self._news.wait()

    async def read_exactly(self, count: int) -> bytes:
        """Read and return `count` bytes. Raises EOFError if the connection is lost first."""
        taken = bytearray()
        while len(taken) < count:
            await self.wait()
            if not self._received:
                raise EOFError
            missing = count - len(taken)
            taken += self._received[:missing]
            self._received = self._received[missing:]
            if not self._received and self.is_open:
                self.transport.resume_reading()
        return bytes(taken)

    def put_back(self, data: bytes) -> None:
        """Let the next reader begin with these bytes."""
        self._received = data + self._received

    def write(self, data: bytes) -> None:
        """Send data, unless the connection is closed."""
        if data and self.is_open:
            self.transport.write(data)

    def close(self) -> None:
        """Send what was written, and close the connection."""
        if self.is_open:
            self.transport.close()

    def abort(self) -> None:
        """Close the connection without waiting for the other server."""
        if self.is_open:
            self.transport.abort()

    def hand_over(self, protocol: asyncio.Protocol) -> None:
        """Pass the connection to its real protocol, with the data that has arrived. Raises EOFError if it is lost."""
        if not self.is_open:
            # TLS may be about to report the loss to this protocol, and the next protocol would never hear of it.
            raise EOFError
        self.transport.set_protocol(protocol)
        self.transport.resume_reading()
        protocol.connection_made(self.transport)
        if self._received:
            protocol.data_received(self._received)
        self._received = b""


# -- looking up names and addresses without holding up the server ------------------------------------------------------
# The system's resolver blocks, for half a minute if DNS is down, and cannot be interrupted. The event loop would run it
# in its small thread pool. But those threads also read logs for learners, and the process waits for them when it exits.
# So each query gets its own daemon thread, which is shared by everybody who makes the same query meanwhile.
#
# An answer is forgotten as soon as it is used, so a member that returns under its name with a new address is found at
# the next attempt. Only an answer that comes too late for its caller is kept for a while, for that caller's next try.

ANSWER_WITHIN = 5.0  # seconds
KEPT = 30.0  # seconds for which such a late answer is kept
MOST_QUESTIONS = 64  # the most queries that are in progress, or whose late answers are kept


class Query(NamedTuple):
    """A call of one of the system's blocking resolver functions."""

    function: Callable[..., Any]
    arguments: tuple[object, ...]


class Resolver:
    """Asks the system's resolver without blocking the event loop. All methods raise OSError with the reason."""

    def __init__(self) -> None:
        # The queries in progress, and those with a late answer. A future's result is the answer, or an OSError.
        self._asked: dict[Query, asyncio.Future[Any]] = {}

    async def addresses(self, host: str) -> list[str]:
        """Return the IP addresses of a host, in the order in which to try them."""
        if is_address(host):
            return [host]
        entries = await self._ask(socket.getaddrinfo, host, None, socket.AF_UNSPEC, socket.SOCK_STREAM)
        addresses: list[str] = []
        for *_, socket_address in entries:
            # This is (address, port) for IPv4, and (address, port, flow label, scope id) for IPv6.
            address = socket_address[0]
            scope_id = socket_address[3] if len(socket_address) > 3 else 0
            if scope_id:
                address = f"{address}%{scope_id}"  # a link-local address needs its interface, as in fe80::1%2
            if address not in addresses:
                addresses.append(address)
        return addresses

    async def name(self, address: str) -> str:
        """Return the name that reverse DNS has for an address."""
        name, _ = await self._ask(socket.getnameinfo, (address, 0), socket.NI_NAMEREQD)
        return str(name)

    async def _ask(self, function: Callable[..., Any], *arguments: object) -> Any:
        """Return the result of a resolver function. If the same query is already in progress, share its answer."""
        query = Query(function, arguments)
        answer = self._asked.get(query)
        if answer is None:
            answer = self._start_query(query)
        await asyncio.wait([answer], timeout=ANSWER_WITHIN)
        if not answer.done():
            raise TimeoutError(f"the resolver does not answer within {ANSWER_WITHIN:g} s")
        self._forget(query, answer)  # the next lookup must ask again, because the address may change
        result = answer.result()
        if isinstance(result, OSError):
            raise result
        return result

    def _start_query(self, query: Query) -> asyncio.Future[Any]:
        """Run a query in a new thread, and return the future for its answer."""
        if len(self._asked) >= MOST_QUESTIONS:
            self._drop_late_answer()
        loop = asyncio.get_running_loop()
        answer = loop.create_future()
        self._asked[query] = answer
        # If every caller has stopped waiting, nobody takes the answer. It is then dropped after KEPT seconds.
        answer.add_done_callback(lambda _: loop.call_later(KEPT, self._forget, query, answer))

        # This runs in the new thread. An error is passed on as the future's result.
        def look_up() -> None:
            try:
                result = query.function(*query.arguments)
            except OSError as error:
                result = error
            except ValueError, TypeError:  # such as a name with two dots in a row
                result = OSError("it is not a valid host name")
            with suppress(RuntimeError):  # the server has ended meanwhile
                loop.call_soon_threadsafe(answer.set_result, result)

        threading.Thread(target=look_up, name="resolver", daemon=True).start()
        return answer

    def _drop_late_answer(self) -> None:
        """Make room for a query by dropping an answer that came after its caller had stopped waiting.

        Raises OSError if all queries are still in progress.
        """
        for query, answer in self._asked.items():
            if answer.done():
                del self._asked[query]
                return
        raise OSError(f"the resolver has not answered {MOST_QUESTIONS} earlier questions")

    def _forget(self, query: Query, answer: asyncio.Future[Any]) -> None:
        """Remove an answer, unless the same query has been started again since."""
        if self._asked.get(query) is answer:
            del self._asked[query]


def is_address(host: str) -> bool:
    """Return whether a host is given by its IP address, and not by a name."""
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def plain_address(address: str) -> str:
    """Return an IP address in its standard spelling. A dual-stack socket reports 10.0.0.1 as ::ffff:10.0.0.1."""
    without_scope = address.partition("%")[0]
    parsed = ip_address(without_scope)
    if isinstance(parsed, IPv6Address) and parsed.ipv4_mapped is not None:
        return str(parsed.ipv4_mapped)
    return str(parsed)
