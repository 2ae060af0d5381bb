"""The election port: each pair of servers exchanges votes on one connection.

The server with the larger number opens it. If the other one calls, its connection is closed and it is called back, so
two servers that call each other at once end up with one connection. While there is no connection, only the newest vote
is kept. On a new connection the last vote is sent again. (Apache: QuorumCnxManager.java.)
"""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Callable, Coroutine, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import Notification, address_of
from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.quorum.membership import Member, Place
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    Greeting,
    ReceivedVote,
    decode_greeting,
    decode_notification,
    encode_greeting,
    encode_notification,
    greeting_length,
    notification_length,
)
from consensus_lab.zookeeper.serve.ensemble.links import Links, Listener
from consensus_lab.zookeeper.serve.ensemble.listening import Listening

LOG = logging.getLogger("consensus_lab.serve")
CONNECT_WITHIN = 5.0  # seconds (zookeeper.cnxTimeout)


class ElectionPort:
    """Sends and receives notifications. `hear` is called with the sender and the content of each one received."""

    def __init__(
        self,
        me: Member,
        members: Callable[[], Mapping[int, Member]],
        config: Callable[[], str],
        hear: Callable[[Address, ReceivedVote], None],
        links: Links,
    ) -> None:
        self._me = me
        self._members = members
        self._config = config
        self._hear = hear
        self._links = links
        self._writers: dict[int, asyncio.StreamWriter] = {}  # the connection to each server, by its sid
        self._last: dict[int, bytes] = {}  # the last notification for each server
        self._calling: dict[int, asyncio.Task[None]] = {}
        self._tasks: set[asyncio.Task[None]] = set()
        self._servers: list[Listener] = []

    async def open(self, listening: Listening) -> None:
        """Listen on the addresses of this server. Raises ListenError."""
        await listening.open(
            f"server.{self._me.sid} (election)",
            lambda place: place.election_port,
            partial(self._links.listen, lambda: asyncio.StreamReaderProtocol(asyncio.StreamReader(), self._accept)),
            self._servers,
        )

    def leave(self, me: Member) -> None:
        """Stop listening at the old addresses. `me` is the new line of this server."""
        for server in self._servers:
            server.close()
        self._servers.clear()
        self._me = me

    async def close(self) -> None:
        """Stop listening, and close all connections."""
        for server in self._servers:
            server.close()
        tasks = [*self._tasks, *self._calling.values()]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        for writer in list(self._writers.values()):
            writer.close()

    def send(self, sid: int, notification: Notification) -> None:
        """Send a notification now, or once there is a connection. A newer notification replaces a waiting one."""
        self._last[sid] = encode_notification(notification, self._config())
        writer = self._writers.get(sid)
        if writer is not None and not writer.is_closing():
            writer.write(self._last[sid])
        elif sid in self._members() and sid not in self._calling:
            self._calling[sid] = task = asyncio.create_task(self._call(sid))
            task.add_done_callback(lambda _: self._calling.pop(sid, None))

    # -- connections ---------------------------------------------------------------------------------------------------

    async def _call(self, sid: int) -> None:
        """Connect to a server. Keep the connection only if that server has the smaller number."""
        for place in self._members()[sid].places:
            with suppress(OSError, TimeoutError):
                try:
                    async with asyncio.timeout(CONNECT_WITHIN):
                        reader, writer = await self._introduce_itself(place)
                except PeerError as error:
                    LOG.warning("election: server %d cannot be called: %s", sid, error)
                    continue
                if sid > self._me.sid:
                    await writer.drain()
                    writer.close()  # it will call back
                else:
                    self._spawn(self._listen(sid, reader, writer))
                return

    async def _introduce_itself(self, place: Place) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Connect to one address of a server, and send the greeting. Raises OSError or PeerError."""
        reader, writer = await self._links.open(place.host, place.election_port)
        try:
            addresses = tuple((place.host, place.election_port) for place in self._me.places)
            writer.write(encode_greeting(Greeting(self._me.sid, addresses)))
            await self._links.log_in(reader, writer)
        except BaseException:
            writer.close()
            raise
        return reader, writer

    async def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Accept a connection, and read the greeting."""
        try:
            async with asyncio.timeout(CONNECT_WITHIN):
                await self._links.examine_caller(writer.transport)
                head = await reader.readexactly(GREETING.size)
                greeting = decode_greeting(head, await reader.readexactly(greeting_length(head)))
                await self._links.check(reader, writer)
        except PeerError as error:
            LOG.warning("election: a connection is refused: %s", error)
            writer.close()
        except (OSError, EOFError, TimeoutError):
            writer.close()
        else:
            await self._take(greeting.sid, reader, writer)

    async def _take(self, sid: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if sid == self._me.sid:
            LOG.warning("election: another server says that it is server %d, too; is myid unique?", sid)
            writer.close()
        elif sid < self._me.sid and sid in self._members():
            writer.close()
            self._forget(sid)
            if sid not in self._calling:
                self._calling[sid] = task = asyncio.create_task(self._call(sid))
                task.add_done_callback(lambda _: self._calling.pop(sid, None))
        else:
            await self._listen(sid, reader, writer)

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _forget(self, sid: int) -> None:
        """Close the previous connection to a server, because there is a newer one."""
        older = self._writers.pop(sid, None)
        if older is not None:
            older.close()

    async def _listen(self, sid: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Receive notifications from a server until the connection ends."""
        self._forget(sid)
        self._writers[sid] = writer
        if self._links.keep_alive:
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        if sid in self._last:
            writer.write(self._last[sid])
        try:
            while True:
                length = notification_length(await reader.readexactly(4))
                heard: ReceivedVote = decode_notification(await reader.readexactly(length))
                self._hear(address_of(sid), heard)
        except PeerError as error:
            LOG.warning("election: closing the connection to server %d: %s", sid, error)
        except (OSError, EOFError):
            pass
        finally:
            if self._writers.get(sid) is writer:
                del self._writers[sid]
            writer.close()


def sid_of(address: Address) -> int:
    """Return the number of a server from its address: 3 for n3."""
    return int(address[1:])
