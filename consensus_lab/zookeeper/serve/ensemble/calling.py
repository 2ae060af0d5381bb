"""Connects to another server of the ensemble, which may have several addresses."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Iterable
from contextlib import suppress


async def first_to_answer(addresses: Iterable[tuple[str, int]]) -> tuple[socket.socket, str] | None:
    """Return a connection to the first address that accepts, and its host. Return None if all refuse.

    All addresses are tried at once. One behind a broken network does not refuse, and would delay the others.
    """
    calls = {asyncio.create_task(connect(host, port)) for host, port in addresses}
    found: tuple[socket.socket, str] | None = None
    try:
        while calls and found is None:
            done, calls = await asyncio.wait(calls, return_when=asyncio.FIRST_COMPLETED)
            for call in done:
                made = call.result()
                if found is None:
                    found = made
                elif made is not None:
                    made[0].close()
        return found
    finally:
        for call in calls:
            call.cancel()


async def connect(host: str, port: int) -> tuple[socket.socket, str] | None:
    """Connect to one of the addresses that a host name resolves to. Return the socket and the name, or None."""
    loop = asyncio.get_running_loop()
    with suppress(OSError):
        for family, kind, protocol, _, address in await loop.getaddrinfo(host, port, type=socket.SOCK_STREAM):
            called = socket.socket(family, kind, protocol)
            called.setblocking(False)
            try:
                await loop.sock_connect(called, address)
                return called, host
            except OSError:
                called.close()
            except asyncio.CancelledError:
                called.close()
                raise
    return None
