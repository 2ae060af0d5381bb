"""Serves clients with and without TLS on one port: the first byte of a connection shows which it is.

The byte is read with MSG_PEEK, which leaves it in the socket, so that TLS or the client's protocol reads it again.
(Apache: NettyServerCnxnFactory.java, with client.portUnification=true.)
"""

from __future__ import annotations

import asyncio
import socket
import ssl
from collections.abc import Callable

HANDSHAKE = b"\x16"
"""The first byte of TLS. Without TLS the first byte is a zero, from a frame's length, or a letter, from a word."""
PATIENCE = 10.0  # seconds that a client has to send its first byte


class UnifiedPort:
    """Accepts connections on listening sockets.

    Creates a protocol for each one, behind TLS if the client starts TLS.
    """

    def __init__(
        self, sockets: list[socket.socket], protocol: Callable[[], asyncio.Protocol], tls: ssl.SSLContext
    ) -> None:
        self.sockets = sockets
        self._protocol = protocol
        self._tls = tls
        self._tasks = {asyncio.create_task(self._accept(listening)) for listening in sockets}

    def close(self) -> None:
        """Accept no more connections, and close those that have not sent anything yet.

        Each task closes its own socket when it ends: the event loop must not watch a closed socket.
        """
        for task in tuple(self._tasks):
            task.cancel()

    async def _accept(self, listening: socket.socket) -> None:
        loop = asyncio.get_running_loop()
        with listening:
            while True:
                try:
                    connection, _ = await loop.sock_accept(listening)
                except OSError:  # the client has disconnected, or the limit of open files is reached
                    await asyncio.sleep(0.1)
                    continue
                task = asyncio.create_task(self._open(connection))
                self._tasks.add(task)
                task.add_done_callback(self._tasks.discard)

    async def _open(self, connection: socket.socket) -> None:
        connection.setblocking(False)
        try:
            async with asyncio.timeout(PATIENCE):
                first = await peek(connection)
            tls = self._tls if first == HANDSHAKE else None
            await asyncio.get_running_loop().connect_accepted_socket(self._protocol, connection, ssl=tls)
        except (OSError, TimeoutError, asyncio.CancelledError):
            connection.close()


async def peek(connection: socket.socket) -> bytes:
    """Wait for the first byte and return it, but leave it in the socket. Returns nothing if the client disconnects."""
    loop = asyncio.get_running_loop()
    readable = loop.create_future()

    def come() -> None:
        if not readable.done():
            readable.set_result(None)

    loop.add_reader(connection, come)
    try:
        await readable
        return connection.recv(1, socket.MSG_PEEK)
    finally:
        loop.remove_reader(connection)


def listening_sockets(host: str | None, port: int, backlog: int) -> list[socket.socket]:
    """Open sockets that listen on this address, or without one on every address of this machine. Raises OSError."""
    if host is None and socket.has_dualstack_ipv6():
        opened = [socket.create_server(("", port), family=socket.AF_INET6, backlog=backlog, dualstack_ipv6=True)]
    else:
        family = socket.AF_INET6 if host and ":" in host else socket.AF_INET
        has_zone = host is not None and "%" in host  # as in fe80::1%eth0, which only getaddrinfo understands
        address = socket.getaddrinfo(host, port, family)[0][4] if has_zone else (host or "", port)
        opened = [socket.create_server(address, family=family, backlog=backlog)]
    for each in opened:
        each.setblocking(False)
    return opened
