"""A `ClientCnxn` on asyncio. It adds the sockets, the clock and the random numbers to the pure client."""

from __future__ import annotations

import asyncio
import random
import ssl
import uuid
from collections.abc import AsyncIterator, Awaitable, Coroutine, Mapping
from contextlib import asynccontextmanager, suppress
from itertools import count
from typing import Any, cast

from consensus_lab.zookeeper.client.api import ZooKeeper
from consensus_lab.zookeeper.client.cnxn import ENDED, SERVING, ClientCnxn, WrongReply
from consensus_lab.zookeeper.client.connect_string import ConnectStringParser, ServerAddress
from consensus_lab.zookeeper.client.errors import ZookeeperError
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.client.states import KeeperState, WatchedEvent
from consensus_lab.zookeeper.connect.sasl_options import login
from consensus_lab.zookeeper.connect.writer_search import find_writer
from consensus_lab.zookeeper.wire.jute import JuteError

SHORTEST_PAUSE, LONGEST_PAUSE = 0.05, 1.0
"""The limits in seconds of a pause that grows after each round through the servers.

It is also random, so that clients that lost the same server do not all reconnect at once.
"""
CLEANING_UP = 1.0
"""Seconds that the end of a `connect` block waits for work in the background, such as to put an element back."""


class NoServer(ConnectionError):
    """No server accepted the client in time."""


class Socket(asyncio.Protocol):
    """One TCP connection. Messages from an abandoned connection are ignored."""

    def __init__(self, client: Connection) -> None:
        self._client = client
        self.lost: asyncio.Future[None] = client.loop.create_future()

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        try:
            self._client.send_thread.receive(data, self._client.loop.time())
        except (WrongReply, JuteError):
            self.transport.abort()

    def connection_lost(self, error: Exception | None) -> None:
        if not self.lost.done():
            self.lost.set_result(None)


class Connection:
    """Gives one client its sockets, clock and random numbers. `timeout` is the session's, in seconds."""

    def __init__(
        self,
        servers: str,
        timeout: float,
        *,
        name: str = "",
        read_only: bool = False,
        sasl_options: Mapping[str, str] | None = None,
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self.loop = asyncio.get_running_loop()
        parser = ConnectStringParser(servers)
        hosts = HostProvider(random.sample(parser.servers, len(parser.servers)))
        sasl = None if sasl_options is None else login(sasl_options)
        self.cnxn = ClientCnxn(hosts, self, round(timeout * 1000), chroot=parser.chroot, read_only=read_only, sasl=sasl)
        self.cnxn.event_thread.default_watchers[self._search] = None
        self.send_thread = SendThread(self.cnxn)
        self.zk = ZooKeeper(self.cnxn, self.send_thread, self)
        self.me = self._name = name
        self.future = self.loop.create_future
        self._numbers = count(1)
        self._background: set[asyncio.Task[None]] = set()
        self._tls = tls
        self._socket: Socket | None = None
        self._running: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._searching: asyncio.Task[None] | None = None  # for a server that can write
        self._writer: ServerAddress | None = None  # such a server, until the client connects to it

    # -- the interface for the client --------------------------------------------------------------------------------

    def wake(self) -> None:
        """Write the first call at once. Write later calls together at the end of this turn of the event loop."""
        if self.cnxn.pending_queue:
            self.loop.call_soon(self._write)
        else:
            self._write()

    def hang_up(self) -> None:
        """Give the connection up at once: `close` would first wait until a silent server has taken all data."""
        if self._socket is not None:
            self._socket.transport.abort()

    def new_name(self) -> str:
        return f"{self.me}-{next(self._numbers)}"

    def in_background(self, work: Coroutine[Any, Any, object]) -> None:
        if self.cnxn.state in ENDED:
            work.close()
            return
        task = self.loop.create_task(self._finish(work))
        self._background.add(task)  # the event loop itself does not keep its tasks
        task.add_done_callback(self._background.discard)

    @staticmethod
    async def _finish(work: Coroutine[Any, Any, object]) -> None:
        with suppress(ZookeeperError):
            await work

    def sleep(self, seconds: float) -> Awaitable[None]:
        return asyncio.sleep(seconds)

    def time_limit(self, seconds: float) -> asyncio.Timeout:
        """For the `timeout` of a recipe, which cannot import asyncio."""
        return asyncio.timeout(seconds)

    async def restart(self) -> None:
        """Begin a session, and wait until a server accepts it. Raises AuthFailedError.

        Several tasks may call this after the same session has expired. They all get the same new session.
        """
        before = self._running
        if before is not None:
            await asyncio.wait([before])
        if self._running is before:
            self.me = "-".join(filter(None, [self._name, uuid.uuid4().hex]))
            self.cnxn.begin_again()
            self._running = self.loop.create_task(self._run())
        if self.cnxn.state not in SERVING:
            with suppress(*ENDED.values()):  # the reason for the end follows
                await self.zk.state_change()
        if self.cnxn.state in ENDED:
            raise ENDED[self.cnxn.state](self.cnxn.refusal)

    # -- from a server that can only read to one that can write ------------------------------------------------------

    def _search(self, event: WatchedEvent) -> None:
        """Begin the search if this server can only read. It ends with the connection."""
        if event.state is KeeperState.CONNECTED_RO:
            self._searching = self.loop.create_task(self._move_to_writer())

    async def _move_to_writer(self) -> None:
        self._writer = await find_writer(self.cnxn.hosts, self._tls)
        self.hang_up()

    # -- sockets -----------------------------------------------------------------------------------------------------

    def _write(self) -> None:
        frames = self.send_thread.take_frames(self.loop.time())
        if frames and self._socket is not None:
            self._socket.transport.write(frames)

    def _tick(self) -> None:
        frame, pause = self.send_thread.tick(self.loop.time())
        if frame and self._socket is not None:
            self._socket.transport.write(frame)
        self._timer = self.loop.call_later(max(pause, 0.001), self._tick)

    async def _run(self) -> None:
        """Keep the client connected until its session is over."""
        pause = SHORTEST_PAUSE
        while self.cnxn.state not in ENDED:
            server, tried_all = self.cnxn.hosts.next() if self._writer is None else (self._writer, False)
            self._writer = None
            if tried_all:
                await asyncio.sleep(random.uniform(pause / 2, pause))
                pause = min(pause * 2, LONGEST_PAUSE)
            try:
                async with asyncio.timeout(self.cnxn.wished_timeout / 1000 / len(self.cnxn.hosts)):
                    _, socket = await self.loop.create_connection(
                        lambda: Socket(self), server.host, server.port, ssl=self._tls
                    )
            except (OSError, TimeoutError):
                continue
            if self.cnxn.state in ENDED:  # it was closed in the meantime
                socket.transport.abort()
            elif await self._talk(socket):
                pause = SHORTEST_PAUSE

    async def _talk(self, socket: Socket) -> bool:
        """Use one socket until it is lost. Return whether the server accepted the client."""
        self._socket = socket
        socket.transport.write(self.send_thread.greet(self.loop.time()))
        self._tick()
        try:
            await socket.lost
        finally:
            if self._timer is not None:
                self._timer.cancel()
            if self._searching is not None:
                self._searching.cancel()
                self._searching = None
            socket.transport.abort()
            self._socket = None
        served = self.cnxn.state in SERVING
        self.cnxn.disconnected()
        return served

    async def stop(self) -> None:
        """Close the session if a server can be reached, and stop all tasks, even if this call is cancelled."""
        try:
            if self._background:
                await asyncio.wait(self._background, timeout=CLEANING_UP)
            with suppress(ZookeeperError, TimeoutError):
                async with asyncio.timeout(self.cnxn.session.timeout / 1000):
                    await self.zk.close()
        finally:
            if self.cnxn.state not in ENDED:  # no server has answered: the calls that still wait get no answer either
                self.cnxn.end(KeeperState.CLOSED)
            tasks = [*self._background, *([] if self._running is None else [self._running])]
            for task in tasks:
                task.cancel()
            if tasks:
                await asyncio.wait(tasks)


@asynccontextmanager
async def connect(
    servers: str = "127.0.0.1:2181",
    timeout: float = 10.0,  # noqa: ASYNC109 - the session's, not this call's
    *,
    patience: float = 15.0,
    **options: Any,
) -> AsyncIterator[ZooKeeper]:
    """Return a client for the duration of a block: ``async with connect("host1:2181,host2:2181/app") as zk:``.

    `timeout` is how long the session outlives a lost connection, and `patience` how long to look for a first server,
    both in seconds. `name` is the beginning of the client's own name, `zk.me`. `read_only=True` also accepts a server
    that cannot write now, until the client finds one that can; `tls` is an ssl.SSLContext. `sasl_options` are kazoo's:
    ``{"mechanism": "DIGEST-MD5", "username": "alice", "password": "secret"}``.
    Raises NoServer, AuthFailedError, and BadInput for invalid server addresses or options.
    """
    connection = Connection(servers, timeout, **options)
    try:
        try:
            async with asyncio.timeout(patience):
                await connection.restart()
        except TimeoutError:
            raise NoServer(f"no ZooKeeper server answers at {servers}") from None
        yield connection.zk
    finally:
        await connection.stop()
