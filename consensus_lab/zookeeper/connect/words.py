"""Asks a server a four-letter word, such as `ruok`, on a connection of its own."""

from __future__ import annotations

import asyncio
import ssl
from contextlib import suppress

from consensus_lab.zookeeper.client.connect_string import ServerAddress


async def ask(server: ServerAddress, word: bytes, tls: ssl.SSLContext | None, seconds: float) -> str:
    """The server's whole answer. Raises OSError, which includes TimeoutError."""
    async with asyncio.timeout(seconds):
        reader, writer = await asyncio.open_connection(server.host, server.port, ssl=tls)
        reply = b""
        try:
            writer.write(word)
            with suppress(ConnectionResetError):  # a server may hang up like this after its answer
                while part := await reader.read(1 << 16):
                    reply += part
        finally:
            writer.transport.abort()
    return reply.decode("utf-8", "replace")
