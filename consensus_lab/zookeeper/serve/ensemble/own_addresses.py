"""Moves a running server to the addresses in the active configuration, whenever they change.

A server that votes from now on also opens observerMasterPort. The secure port for clients is not a part of the
configuration, so it stays where zoo.cfg says, as with Apache. Open connections stay. If the new address for clients is
not available, the server logs an error, and keeps its followers and its vote. (Apache: QuorumPeer.processReconfig,
NIOServerCnxnFactory.reconfigure.)
"""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.quorum.membership import Member as Line
from consensus_lab.zookeeper.serve.configuration.value_kinds import listening_host
from consensus_lab.zookeeper.serve.ensemble.listening import Listening
from consensus_lab.zookeeper.serve.errors import ServeError

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.ensemble.member import Member

LOG = logging.getLogger("consensus_lab.serve")


class OwnAddresses:
    """Follows changes of a server's own addresses. Call `look` after each step of the process."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._seen = member.known.active
        self._line = member.ensemble.me
        self._moving: asyncio.Task[None] | None = None

    def look(self) -> None:
        """Start to move if the active configuration has new addresses for this server."""
        active = self._member.known.active
        if active is self._seen:
            return
        self._seen = active
        line = active.members.get(self._member.server_id)
        if line is not None and line != self._line:
            before, self._line = self._line, line
            self._moving = asyncio.create_task(self._move(before, line, self._moving))

    async def _move(self, before: Line, line: Line, earlier: asyncio.Task[None] | None) -> None:
        """Listen at the new addresses, once an earlier move is finished."""
        if earlier is not None:
            await earlier
        if line.client is not None and line.client != before.client:
            await self._move_clients(*line.client)
        ensemble, attempts = self._member.ensemble, self._member.settings.election_bind_retry
        if line.places != before.places or (ensemble.observer_port and line.observer != before.observer):
            try:
                listening = Listening.at(line.places, attempts, everywhere=ensemble.listen_everywhere)
                await self._member.bus.move(line, listening)
            except ServeError as error:
                self._member.fail(error)

    async def _move_clients(self, host: str, port: int) -> None:
        """Listen for clients at another address, unless the server already does because zoo.cfg names it."""
        listens = next((each for each in self._member.ports if not each.secure), None)
        if listens is None or (listening_host(listens.address[0]), listens.address[1]) == (listening_host(host), port):
            return
        try:
            await listens.move(listening_host(host), port)
            LOG.info("network: clients now connect to %s:%d", host, port)
        except ServeError as error:
            LOG.error("network: %s", error)

    async def stop(self) -> None:
        """Wait until a move in progress is finished."""
        if self._moving is not None:
            await asyncio.wait([self._moving])
