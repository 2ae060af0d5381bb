"""A connection between servers that a coroutine reads: for greetings, passwords and votes."""

from __future__ import annotations

import asyncio
from typing import Any, cast

MOST_UNREAD = 1 << 16  # bytes that may have arrived, and that nothing has read yet


class Entrance(asyncio.Protocol):
    """Holds a connection with the other server at `address`, until `hand_over` gives it to another protocol.

    It reads no more than `MOST_UNREAD` bytes ahead, so a stranger cannot fill the memory.
    """

    transport: asyncio.Transport

    def __init__(self, address: str = "") -> None:
        self.address = address
        self.certificate: dict[str, Any] | None = None  # that of the other server
        self._received = b""
        self._is_lost = False
        self._news = asyncio.Event()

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

    async def read(self, most: int | None = None) -> bytes:
        """Wait for data and return it. Return nothing if the connection is lost."""
        await self.wait()
        taken = self._received[:most]
        self._received = self._received[len(taken) :]
        if not self._received and self.is_open:
            self.transport.resume_reading()
        return taken

    async def read_exactly(self, count: int) -> bytes:
        """Return so many bytes. Raises EOFError if the connection is lost before."""
        taken = bytearray()
        while len(taken) < count:
            data = await self.read(count - len(taken))
            if not data:
                raise EOFError
            taken += data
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

    def hand_over(self, protocol: asyncio.Protocol, rest: bytes = b"") -> None:
        """Pass the connection to its real protocol, with the data that has arrived. Raises EOFError if it is lost."""
        if not self.is_open:  # TLS may be about to tell this protocol of the end, and would not tell the next one
            raise EOFError
        self.transport.set_protocol(protocol)
        self.transport.resume_reading()
        protocol.connection_made(self.transport)
        if rest or self._received:
            protocol.data_received(rest + self._received)
        self._received = b""
