"""Searches for a server that can write, while a client is connected to one that can only read.

The client asks one server after another with the word `isro`, less and less often. (Apache:
ClientCnxn.SendThread.pingRwServer.)
"""

from __future__ import annotations

import asyncio
import ssl
from contextlib import suppress

from consensus_lab.zookeeper.client.connect_string import ServerAddress
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.connect.words import ask

SHORTEST_PAUSE, LONGEST_PAUSE = 0.1, 60.0
"""Seconds between two questions. The pause doubles each time."""
PATIENCE = 1.0
"""Seconds to wait for the answer of one server."""


async def find_writer(hosts: HostProvider, tls: ssl.SSLContext | None) -> ServerAddress:
    """Return the first server that answers that it can write."""
    pause = SHORTEST_PAUSE
    while True:
        await asyncio.sleep(pause)
        pause = min(pause * 2, LONGEST_PAUSE)
        server, _ = hosts.next()
        if await can_write(server, tls):
            return server


async def can_write(server: ServerAddress, tls: ssl.SSLContext | None) -> bool:
    """Ask one server. It does not matter why a server gives no answer."""
    with suppress(OSError):
        return (await ask(server, b"isro", tls, PATIENCE)).startswith("rw")
    return False
