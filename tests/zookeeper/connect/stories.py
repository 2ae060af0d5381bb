"""Plays a story with a client on a server of ours, below a node that belongs to that story alone."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from itertools import count
from typing import Any

from consensus_lab.zookeeper.connect import Client, connect
from consensus_lab.zookeeper.serve.service import now
from tests.patience import PATIENCE
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import Running

_numbers = count()


class Stage:
    """`hosts` ends in the story's own node. `other` is a second client there."""

    def __init__(self, server: Running) -> None:
        self.server = server
        self.address = f"127.0.0.1:{server.port}"
        self.hosts = f"{self.address}/story-{next(_numbers)}"
        self.other = connect(self.hosts)

    def play(self, story: Callable[[Client], Awaitable[None]], make: Any = connect, **options: Any) -> None:
        async def run() -> None:
            async with asyncio.timeout(PATIENCE), self.other:
                await self.other.ensure_path("/")
                async with make(self.hosts, **options) as zk:
                    await story(zk)

        asyncio.run(run())

    def expire(self, zk: Client) -> None:
        """End a session as if its client had been silent for too long."""

        async def end() -> None:
            self.server.server.service.core.expire(zk.cnxn.session.id, now())
            self.server.server.service.end_turn_soon()

        self.server.ask(end())


@asynccontextmanager
async def without_server(zk: Client) -> AsyncIterator[None]:
    """The client finds no server during this block. Its session lives on."""
    [server], lost = zk.hosts, zk.state_change()
    with reserved_port() as port:
        zk.set_hosts(f"127.0.0.1:{port}{zk.chroot}")
        zk.connection.hang_up()
        await lost
        yield
    zk.set_hosts(f"{server}{zk.chroot}")
