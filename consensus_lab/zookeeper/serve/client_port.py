"""The port for clients: moves bytes between sockets and the service, without reading what they mean.

All data that arrives in one turn of the event loop is handled together: the service reads it, its log records go to
disk in one batch, and each connection gets its replies in one write. There is no task per request or per client. If a
client does not read its replies, the server stops reading its requests; if too many unread bytes pile up for it, the
server closes the connection.

(Apache: NIOServerCnxnFactory.java, NIOServerCnxn.java.)
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Callable
from functools import partial
from typing import ClassVar, cast

from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.serve.configuration.settings import listening_host
from consensus_lab.zookeeper.serve.errors import ListenError
from consensus_lab.zookeeper.serve.monitoring.java_text import socket_address
from consensus_lab.zookeeper.serve.security.port_unification import UnifiedPort, listening_sockets
from consensus_lab.zookeeper.serve.security.tls import subject_of
from consensus_lab.zookeeper.serve.service import FULL, UNREAD, Service

WORD = 4  # bytes: a four-letter word, or the length of a first frame
MOST_UNSENT = 64 * 1024 * 1024  # bytes that a client may leave unread, besides one node's data; then it is cut off
LINGER = 5.0  # seconds that a client has to read the last replies before its connection is closed
HIGH_WATER = 256 * 1024  # unsent bytes; above this the server reads no more requests from the client


class Client(asyncio.Protocol):
    """One client's connection, from its first byte to its last."""

    def __init__(self, port: ClientPort) -> None:
        self.port = port
        self.connection: Connection | None = None
        self.host = self.address = ""
        self._service = port.service
        self._held: set[str] = set()  # the reasons why reading from this client is paused
        self._first: bytes | None = b""  # the first bytes, until there are four; then None
        self._transport: asyncio.Transport | None = None

    # -- called by asyncio -----------------------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._transport = cast(asyncio.Transport, transport)
        host, port = (transport.get_extra_info("peername") or ("", 0))[:2]  # the client may be gone already
        self.host, self.address = host, socket_address(host, port)
        if not self._service.admission.admit(host):
            transport.close()
            return
        self._transport.set_write_buffer_limits(HIGH_WATER)
        if self.port.keep_alive:
            transport.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        self.connection = self._service.connected(self, host, subject_behind(transport))
        self.port.clients[self.connection] = self

    def data_received(self, data: bytes) -> None:
        if self.connection is None or self.connection.closing:
            return
        if self._first is not None:
            data = self._first + data
            if not self._opens(data):
                return
        self._service.take_client_bytes(self.connection, data)

    def eof_received(self) -> None:
        self._service.dropped()

    def pause_writing(self) -> None:
        self.hold(UNREAD)

    def resume_writing(self) -> None:
        self.release(UNREAD)

    def connection_lost(self, exc: Exception | None) -> None:
        if self.connection is not None:
            del self.port.clients[self.connection]
            self._service.admission.leave(self.host)
            self._service.lost(self)
            self.connection = None
        self._transport = None

    # -- called by the service -------------------------------------------------------------------------------------

    def deliver(self) -> None:
        """Send what the service has written for this client."""
        connection, transport = self.connection, self._transport
        if connection is None or transport is None:
            return
        out = connection.out
        if out:
            if transport.get_write_buffer_size() > MOST_UNSENT + self._service.core.settings.longest_frame:
                transport.abort()
                return
            data = out[0] if len(out) == 1 else b"".join(out)
            out.clear()
            transport.write(data)
            self._service.delivered += len(data)
        if connection.closing:
            self.close()
        elif connection.full and not connection.waiting:
            asyncio.get_running_loop().call_soon(self.release, FULL)

    def hold(self, reason: str) -> None:
        """Pause reading from this client until `release` is called for the same reason."""
        if not self._held and self._transport is not None and not self._transport.is_closing():
            self._transport.pause_reading()
        self._held.add(reason)

    def release(self, reason: str) -> None:
        """Remove a reason to pause. Resume reading if no other reason is left."""
        self._held.discard(reason)
        if not self._held and self._transport is not None and not self._transport.is_closing():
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
        """The events that this connection waits for, as Java's selector numbers them: 1 to read, 4 to write."""
        unsent = self._transport is not None and self._transport.get_write_buffer_size() > 0
        return (0 if self._held else 1) | (4 if unsent else 0)

    def _opens(self, data: bytes) -> bool:
        """Return whether these first bytes begin a stream of frames. If they are a four-letter word, answer it."""
        self._first = data
        if len(data) < WORD:
            return False
        self._first = None
        answer = self._service.asked(self, data[:WORD], data[WORD:])
        if answer is None and self._service.admitted(self):
            return True
        if answer and self._transport is not None:
            self._transport.write(answer)
        self.close()
        return False


class ClientPort:
    """Listens for clients, and keeps the open connections."""

    make_client: ClassVar[Callable[[ClientPort], Client]] = Client  # `faults` has its own, for its whole process

    def __init__(self, service: Service, *, secure: bool = False, keep_alive: bool = False) -> None:
        self.service = service
        self.secure = secure
        self.keep_alive = keep_alive  # whether TCP keep-alive is on: the kernel probes silent clients
        self.clients: dict[Connection, Client] = {}
        self.port = -1
        self.address: tuple[str | None, int] = None, -1
        self._options: tuple[int, ssl.SSLContext | None] = 0, None
        self._server: asyncio.Server | UnifiedPort | None = None

    async def listen(self, address: str | None, port: int, backlog: int, tls: ssl.SSLContext | None = None) -> None:
        """Accept connections, without an address on all addresses of this machine. Raises ListenError.

        If `secure` is False but there is a TLS context, clients may connect with or without TLS.
        """
        loop = asyncio.get_running_loop()
        make = partial(ClientPort.make_client, self)
        try:
            host = listening_host(address)
            if tls is not None and not self.secure:
                self._server = UnifiedPort(listening_sockets(host, port, backlog), make, tls)
            else:
                self._server = await loop.create_server(make, host, port, backlog=backlog, ssl=tls)
        except OSError as error:
            raise ListenError("secureClientPort" if self.secure else "clientPort", address, port, error) from error
        self.port = self._server.sockets[0].getsockname()[1]
        self.address, self._options = (address, port), (backlog, tls)

    async def move(self, address: str | None, port: int) -> None:
        """Listen at another address. The open connections stay. Raises ListenError."""
        if self._server is not None:
            self._server.close()
        await self.listen(address, port, *self._options)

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


def subject_behind(transport: asyncio.BaseTransport) -> str | None:
    """The subject of the client's certificate, or None if the client sent no certificate."""
    secured = transport.get_extra_info("ssl_object")
    certificate = secured.getpeercert() if secured is not None else None
    return subject_of(certificate) if certificate else None
