"""The TCP carrier of the message bus: it sends the messages of a node that `net.host` runs.

Each node listens on its own port, and each pair of nodes shares one connection. The node whose address comes later in
alphabetical order connects to the other, and retries with exponential backoff. Messages arrive in order for as long as
a connection lasts. Messages that are sent before the first connection wait for it. A message that is too long for a
frame is sent in parts, as fast as the peer reads them, and later messages wait behind it.

- `TcpBus` belongs to one node, and has a `Link` for each peer.
- A `Link` holds the messages that wait for its peer, and outlives its connections.
- A `Connection` is one end of a TCP connection.
- A `Caller` is a simple client that submits requests.
"""

import asyncio
import os
import random
import socket
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain
from typing import Any, NamedTuple, cast

from consensus_lab.kernel import CLIENT, Address, Disconnected, Links, Recovered, Start
from consensus_lab.kernel.notation import render
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import FrameError, ListenError, MalformedError, NetError
from consensus_lab.net.events import Connected, ConnectionRejected, Lost, Report, silent
from consensus_lab.net.framing import LONGEST, LONGEST_HELLO, Frames, Hello, framed, framed_lines
from consensus_lab.net.host import Host
from consensus_lab.net.long_messages import ANNOUNCEMENT, ArrivingMessage, AttachingCodec, LongMessage
from consensus_lab.net.ports import HOST

MOST_WAITING = 64 * 1024 * 1024
"""At most this many bytes may wait for one peer, and as many again in its socket. A slower peer is disconnected.

The first long message that waits is not counted.
"""
MIN_BACKOFF = 0.02
MAX_BACKOFF = 0.5
"""The seconds between two attempts to connect. They double after each failure, from the minimum to the maximum."""
CLOSE_TIMEOUT = 2.0
"""The seconds for which a node that stops waits until its peers have taken its last messages."""
LOCAL_MESSAGES = frozenset({Start, Recovered, Disconnected})
"""The classes of messages that only a node's own host may deliver, and that no peer may send."""


@dataclass(frozen=True)
class TcpNetwork:
    """What all nodes of a cast must agree on: the protocol, the kind of links, the message format and the ports."""

    protocol: str
    links: Links
    codec: Codec
    ports: Mapping[Address, int]


def _new_incarnation() -> str:
    """Draw the random text by which a `Hello` tells one start of a node from the next."""
    return os.urandom(8).hex()


async def stop_listening(server: asyncio.Server) -> None:
    """Close a server, and return when each connection that it has accepted has had its `connection_made`.

    asyncio accepts a socket in one iteration of its loop, creates the transport in the next, and tells the protocol in
    a third. If the server is closed after the first iteration, nobody ever closes that socket. A task that a timer
    wakes runs after the transports of that iteration are created and before the next accept, so that is the one safe
    moment.
    """
    await asyncio.sleep(1e-9)  # unlike sleep(0), this uses a timer
    server.close()
    await asyncio.sleep(0)  # one more iteration, in which `connection_made` is called


class TcpBus:
    """Carries the messages of one node. `send` only queues a message, and the next `flush` sends it."""

    def __init__(self, me: Address, network: TcpNetwork, *, report: Report = silent) -> None:
        self.me = me
        self.network = network
        self.codec = AttachingCodec(network.codec.words)
        self.report = report
        self._incarnation = _new_incarnation()

        self.links = {peer: Link(peer, network.links) for peer in sorted(network.ports) if peer != me}
        # A BAG link does not promise to keep messages in order, unlike a FIFO link.
        self.links[CLIENT] = Link(CLIENT, Links.BAG)
        self._unflushed_links: dict[Address, Link] = {}  # the links that have had a message since the last flush
        # A broadcast sends the same message many times, so the last message is kept together with its encoding.
        self._last_message: Any = None
        self._last_encoding = self.codec.encode(None)

        self.connections: set[Connection] = set()  # all open connections, even those that have had no hello yet
        self._connect_tasks: list[asyncio.Task[None]] = []
        self._server: asyncio.Server | None = None
        self._closing = False

    def is_node(self, address: Address) -> bool:
        """Whether this address is a node, and not a client."""
        return address in self.network.ports

    def has_link(self, address: Address) -> bool:
        """Whether messages can be sent to this address."""
        return address in self.links

    # -- starting and stopping -----------------------------------------------------------------------------------------

    async def open(self, receiver: Host) -> None:
        """Listen, and begin to connect to the peers. Raises ListenError if the port is taken."""
        self._receiver = receiver
        loop = asyncio.get_running_loop()
        port = self.network.ports[self.me]
        try:
            self._server = await loop.create_server(lambda: Connection(self), HOST, port)
        except OSError as error:
            raise ListenError(f"{self.me} cannot listen on {HOST}:{port}: {error.strerror}") from error
        earlier_peers = [peer for peer in self.network.ports if peer < self.me]  # the later peers connect to us
        self._connect_tasks = [loop.create_task(self._stay_connected(peer)) for peer in earlier_peers]

    async def _stay_connected(self, peer: Address) -> None:
        """Connect to a peer, and connect again whenever that fails or the connection is lost."""
        loop = asyncio.get_running_loop()
        port = self.network.ports[peer]
        backoff = MIN_BACKOFF
        while True:
            with suppress(OSError):  # the peer is down, so try again later
                _, connection = await loop.create_connection(lambda: Connection(self, expected=peer), HOST, port)
                # `close` cancels this task, but must still be able to wait for the connection's end.
                await asyncio.shield(connection.closed)
                had_valid_hello = bool(connection.peer)
                if had_valid_hello:
                    backoff = MIN_BACKOFF
            await asyncio.sleep(random.uniform(backoff / 2, backoff))
            backoff = min(2 * backoff, MAX_BACKOFF)

    async def close(self) -> None:
        """Send the waiting messages, close all connections, and return when every socket is closed."""
        for link in self.links.values():
            link.flush(is_last=True)
        self._closing = True
        for task in self._connect_tasks:
            task.cancel()
        await asyncio.gather(*self._connect_tasks, return_exceptions=True)
        if self._server is not None:
            await stop_listening(self._server)

        # First close the connections gracefully. A peer may never read the last messages, so then abort the rest.
        for connection in self.connections:
            connection.transport.close()
        all_closed = [connection.closed for connection in self.connections]
        if all_closed:
            await asyncio.wait(all_closed, timeout=CLOSE_TIMEOUT)
        self.abort()
        await asyncio.gather(*all_closed)
        if self._server is not None:
            await self._server.wait_closed()

    def abort(self) -> None:
        """Close all connections at once, as if the power had failed. `close` must still be called afterward."""
        self._closing = True
        for link in self.links.values():
            link.clear()
        for connection in self.connections:
            connection.transport.abort()

    # -- sending -------------------------------------------------------------------------------------------------------

    def send(self, sender: Address, to: Address, message: Any) -> None:
        """Queue a message on its link. Raises UnencodableError if it cannot be encoded or is too long."""
        assert sender == self.me, f"this is the bus of {self.me}"
        link = self.links[to]
        if to == CLIENT and link.connection is None:
            return  # the client is gone
        if message is not self._last_message:  # a broadcast sends one object many times, and encodes it only once
            codec = self.codec
            try:
                encoding = codec.encode(message)
                attachments = codec.attachments
            finally:
                codec.attachments = ()
            if attachments or len(encoding) > LONGEST:
                self._send_in_parts(link, LongMessage(encoding, attachments))
                return
            self._last_message = message
            self._last_encoding = encoding
        self._unflushed_links[to] = link
        has_room = link.put(self._last_encoding)
        if not has_room:  # too much is waiting for this peer, so it is treated as lost
            link.clear()
            self._lose(link)

    def _send_in_parts(self, link: Link, message: LongMessage) -> None:
        self._unflushed_links[link.peer] = link
        has_room = link.put_long(message)
        if not has_room:
            link.clear()
            self._lose(link)

    def flush(self) -> None:
        """Send all messages that were queued since the last flush, with one write for each link."""
        links = self._unflushed_links.values()
        self._unflushed_links = {}
        for link in links:
            peer_keeps_up = link.flush()
            if not peer_keeps_up:
                self._lose(link)

    def told(self, peer: Address) -> None:
        """Note that the process has been told of one lost connection to `peer`, so it may send on that link again."""
        self.links[peer].unreported_losses -= 1

    def _lose(self, link: Link) -> None:
        """Give up a link's connection, and report the loss. On a FIFO link the process must be told, too."""
        link.drop()
        self._unflushed_links.pop(link.peer, None)
        if not self._closing:
            self.report(Lost(self.me, link.peer))
            if link.kind is Links.FIFO:
                self._receiver.disconnected(link.peer)

    # -- what a `Connection` calls -------------------------------------------------------------------------------------

    def hello_for(self, peer: Address) -> Hello:
        """Return the hello with which this node introduces itself to a peer."""
        # The fingerprint identifies the message format, and the incarnation this start of the node.
        return Hello(self.network.protocol, self.codec.fingerprint, self.me, peer, self._incarnation)

    def greeted(self, connection: Connection, hello: Hello) -> None:
        """Attach a connection to its link after a valid hello. Raises FrameError if the sender is no known peer.

        The hello is the first frame of a connection, in which the peer names itself.
        """
        link = self.links.get(hello.sender)
        if link is None:
            raise FrameError(f"{hello.sender} is not one of {', '.join(self.network.ports)}")
        if link.connection is not None:  # the peer has reconnected before we noticed that the old connection is lost
            self._lose(link)
        self.report(Connected(self.me, link.peer))
        link.attach(connection, hello.incarnation)

    def received(self, peer: Address, messages: Iterable[Any]) -> None:
        """Deliver the messages of one frame to the host. Raises FrameError for a message that no peer may send."""
        for message in messages:
            if type(message) in LOCAL_MESSAGES:
                raise FrameError(f"{peer} sent {render(message)}, which a node hears only from its own host")
            self._receiver.deliver(peer, message)

    def drained(self, connection: Connection) -> None:
        """Send the next parts of a long message, now that the peer has read the earlier ones."""
        link = self.links.get(connection.peer or "")
        if link is not None and link.connection is connection and not link.flush():
            self._lose(link)

    def closed(self, connection: Connection) -> None:
        """Forget a connection that has ended. If it was a peer's current connection, report that it is lost."""
        self.connections.discard(connection)
        link = self.links.get(connection.peer or "")
        if link is not None and link.connection is connection:
            self._lose(link)


class Waiting(NamedTuple):
    """A long message on a link, together with the short ones that were queued just before it."""

    message: LongMessage
    frames: Iterator[bytes]  # those that are not sent yet
    size: int  # the bytes that count towards MOST_WAITING


class Link:
    """The messages that wait for one peer. A link lasts over several connections.

    A BAG link may keep a message for the next connection. A FIFO link loses its messages with the connection, and also
    discards new ones until the process has been told of the loss. Otherwise the peer could receive later messages
    without the lost ones.
    """

    def __init__(self, peer: Address, kind: Links) -> None:
        self.peer = peer
        self.kind = kind
        self.connection: Connection | None = None
        self.unreported_losses = 0  # the number of lost connections of which the process has not been told yet
        self._peer_incarnation = ""  # from the peer's last hello; empty before the first connection
        self._outbox: list[bytes] = []  # encoded messages
        self._long_messages: deque[Waiting] = deque()  # these leave before the outbox
        self._size = 0  # the number of waiting bytes that count towards MOST_WAITING

    def put(self, encoded_message: bytes) -> bool:
        """Queue a message for the peer. Return False if too many bytes are waiting.

        The message is discarded if a connection was lost and the process has not been told of that yet.
        """
        if not self.unreported_losses:
            self._outbox.append(encoded_message)
            self._size += len(encoded_message)
        return self._size <= MOST_WAITING

    def put_long(self, message: LongMessage) -> bool:
        """Like `put`, for a message that is sent in parts."""
        if self.unreported_losses:
            return True
        own_size = message.size_beside(self._long_messages[0].message) if self._long_messages else 0
        self._size += own_size
        earlier_frames = [framed_lines(self._outbox)] if self._outbox else []
        earlier_size = sum(map(len, self._outbox))
        self._outbox.clear()
        frames = chain(earlier_frames, message.frames())
        self._long_messages.append(Waiting(message, frames, earlier_size + own_size))
        return self._size <= MOST_WAITING

    def flush(self, *, is_last: bool = False) -> bool:
        """Send the queued messages, if there is a connection. Return False if the peer is too slow.

        Short messages leave with one write. A long one leaves only until the socket is full, unless this is the last
        flush before the connection is closed.
        """
        if self.connection is None:
            return True
        if self._long_messages:
            self._send_parts(self.connection, is_last=is_last)
        if self._long_messages or not self._outbox:
            return True
        transport = self.connection.transport
        transport.write(framed_lines(self._outbox))
        self._outbox.clear()
        self._size = 0
        return transport.get_write_buffer_size() <= MOST_WAITING

    def _send_parts(self, connection: Connection, *, is_last: bool) -> None:
        """Send parts of the long messages until none is left, or until the connection takes no more."""
        while self._long_messages and not connection.transport.is_closing():
            if connection.is_full and not is_last:
                return
            frame = next(self._long_messages[0].frames, None)
            if frame is None:
                self._size -= self._long_messages.popleft().size
            else:
                connection.transport.write(frame)

    def attach(self, connection: Connection, peer_incarnation: str) -> None:
        """Begin to use this connection, and send the queued messages.

        `peer_incarnation` is a random text that changes whenever the peer restarts. After a restart, a FIFO link
        discards the queued messages, which were meant for the peer's earlier run.
        """
        peer_has_restarted = self._peer_incarnation not in ("", peer_incarnation)
        if self.kind is Links.FIFO and peer_has_restarted:
            self.clear()
        self.connection = connection
        self._peer_incarnation = peer_incarnation
        self.flush()

    def drop(self) -> None:
        """Abort the connection, which loses the messages that are on their way.

        A FIFO link also discards its queued messages, so that the peer never receives a sequence with a gap.
        """
        if self.connection is not None:
            self.connection.transport.abort()
            self.connection = None
        if self._long_messages:  # the next connection must not begin in the middle of one
            self.clear()
        if self.kind is Links.FIFO:
            self.clear()
            self.unreported_losses += 1

    def clear(self) -> None:
        """Discard all queued messages."""
        self._long_messages.clear()
        self._outbox.clear()
        self._size = 0


HELLO_TIMEOUT = 5.0
"""A connection is closed if the peer sends no hello within this many seconds."""


class Connection(asyncio.Protocol):
    """One end of a TCP connection. First a hello goes in each direction, and then frames with one message on each line.

    The end that has connected sends its hello first.
    """

    transport: asyncio.Transport

    def __init__(self, bus: TcpBus, expected: Address | None = None) -> None:
        self.bus = bus
        self.expected = expected  # the peer to which we have connected, or None if the peer has connected to us
        self.peer: Address | None = None  # known once a valid hello has arrived
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._frames = Frames(LONGEST_HELLO)  # a stranger may not make us buffer a large frame
        self._arriving: ArrivingMessage | None = None  # the long message whose parts come next
        self.is_full = False  # whether the peer must read what was written before more parts may follow

    # -- what asyncio calls --------------------------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.bus.connections.add(self)
        loop = asyncio.get_running_loop()
        self._hello_timer = loop.call_later(HELLO_TIMEOUT, self.reject, f"no hello came within {HELLO_TIMEOUT:g} s")
        if self.expected is not None:
            self._send_hello(self.expected)

    def data_received(self, data: bytes) -> None:
        try:
            for content in self._frames.feed(data):
                if self.peer is None:
                    self._receive_hello(Hello.decode(content))
                elif self._arriving is not None:
                    self._receive_part(self.peer, self._arriving, content)
                elif content.startswith(ANNOUNCEMENT):
                    self._arriving = ArrivingMessage(content)
                else:
                    messages = self.bus.codec.decode_lines(content)
                    self.bus.received(self.peer, messages)
        except MalformedError as error:
            self.reject(str(error))

    def pause_writing(self) -> None:
        self.is_full = True

    def resume_writing(self) -> None:
        self.is_full = False
        asyncio.get_running_loop().call_soon(self.bus.drained, self)

    def connection_lost(self, error: Exception | None) -> None:
        self._arriving = None
        self._hello_timer.cancel()
        self.bus.closed(self)
        if not self.closed.done():
            self.closed.set_result(None)

    # -- long messages -------------------------------------------------------------------------------------------------

    def _receive_part(self, peer: Address, arriving: ArrivingMessage, part: bytearray) -> None:
        """Keep a part of a long message, and deliver the message if that was its last. Raises MalformedError."""
        arriving.add(part)
        if arriving.is_complete:
            self._arriving = None
            text, *attachments = arriving.sections
            self.bus.received(peer, [self.bus.codec.decode_attached(text, attachments)])

    # -- the handshake -------------------------------------------------------------------------------------------------

    def _send_hello(self, peer: Address) -> None:
        """Send the connection's first frame, which names this node, its protocol and the peer that it expects."""
        hello = self.bus.hello_for(peer)
        self.transport.write(framed(hello.encode()))

    def _receive_hello(self, hello: Hello) -> None:
        """Check the peer's hello, and hand the connection to the bus. Raises FrameError if the peer does not fit."""
        peer_has_called_us = self.expected is None
        if peer_has_called_us:
            self._send_hello(hello.sender)  # even to a peer that we will reject, so that both ends can say why
        hello.check(self.bus.hello_for(hello.sender), self.expected)
        self.peer = hello.sender
        self._hello_timer.cancel()
        self._frames.longest = LONGEST  # from here on, the peer may send frames of the full size
        self.bus.greeted(self, hello)

    def reject(self, reason: str) -> None:
        """Close this connection because of invalid input or a missing hello, and report the reason."""
        if not self.transport.is_closing():
            self.transport.close()
            self.bus.report(ConnectionRejected(self.bus.me, reason))


class Caller:
    """A blocking client that submits requests to one node, and reads no answers.

    It connects at once, and raises NetError if the node does not answer within `timeout` seconds.
    """

    def __init__(self, network: TcpNetwork, to: Address, timeout: float) -> None:
        self._codec = network.codec
        self._to = to
        try:
            self._socket = socket.create_connection((HOST, network.ports[to]), timeout)
        except OSError as error:
            raise NetError(f"{to} does not answer on {HOST}:{network.ports[to]}: {error}") from error
        try:
            our_hello = Hello(network.protocol, network.codec.fingerprint, CLIENT, to, _new_incarnation())
            self._exchange_hellos(our_hello)
        except BaseException:
            self.close()
            raise

    def submit(self, request: Any) -> None:
        """Send one request. Raises NetError if the connection is lost."""
        try:
            self._socket.sendall(framed(self._codec.encode(request)))
        except OSError as error:
            raise NetError(f"the connection to {self._to} is lost: {error}") from error

    def close(self) -> None:
        self._socket.close()

    def _exchange_hellos(self, our_hello: Hello) -> None:
        """Send our hello, and wait for the node's. Raises NetError if none comes or if it does not fit ours."""
        frames = Frames(LONGEST_HELLO)
        try:
            self._socket.sendall(framed(our_hello.encode()))
            while data := self._socket.recv(LONGEST_HELLO):
                first_frame = next(frames.feed(data), None)
                if first_frame is not None:
                    Hello.decode(first_frame).check(our_hello, expected=self._to)
                    return
        except OSError as error:
            raise NetError(f"{self._to} does not answer the hello: {error}") from error
        raise FrameError(f"{self._to} hung up without a hello")
