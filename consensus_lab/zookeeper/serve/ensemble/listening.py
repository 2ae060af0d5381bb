"""Opens the ports for other servers, and retries while a port is still in use.

After a restart the old process may hold the port for a moment, or the network may not have the address yet.
electionPortBindRetry sets the number of attempts. (Apache: QuorumCnxManager.Listener.)
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Sequence
from itertools import count
from typing import NamedTuple

from consensus_lab.zookeeper.quorum.membership import Place
from consensus_lab.zookeeper.serve.configuration.value_kinds import listening_host
from consensus_lab.zookeeper.serve.ensemble.network.callers import Listener
from consensus_lab.zookeeper.serve.errors import ListenError

LOG = logging.getLogger("consensus_lab.serve")
AGAIN_AFTER = 1.0  # seconds between attempts

Listen = Callable[[str | None, int], Awaitable[Listener]]
"""Listens on a port of one address, or of all addresses for None. Raises OSError."""


class Listening(NamedTuple):
    """The addresses where a server listens, and the number of attempts. Host None means all addresses."""

    places: Sequence[tuple[str | None, Place]]
    attempts: int = 3  # 0: no limit

    @classmethod
    def at(cls, places: Sequence[Place], attempts: int, *, everywhere: bool) -> Listening:
        """Listen at the server's own addresses, or with quorumListenOnAllIPs at all addresses of the machine.

        In the second case, two places with the same ports need only one socket.
        """
        if everywhere or any(listening_host(place.host) is None for place in places):
            return cls([(None, place) for place in {place[1:]: place for place in places}.values()], attempts)
        return cls([(place.host, place) for place in places], attempts)

    async def open(self, name: str, port_of: Callable[[Place], int], listen: Listen, opened: list[Listener]) -> None:
        """Listen at all places, and add each open port to `opened`. `name` is for the message of a ListenError."""
        for host, port in dict.fromkeys((host, port_of(place)) for host, place in self.places):
            opened.append(await self._listen(name, host, port, listen))

    async def _listen(self, name: str, host: str | None, port: int, listen: Listen) -> Listener:
        for attempt in count(1):
            try:
                return await listen(host, port)
            except OSError as error:
                refused = ListenError(name, host, port, error)
                if attempt == self.attempts:
                    raise refused from error
                LOG.warning("%s; trying again", refused)
            await asyncio.sleep(AGAIN_AFTER)
        raise AssertionError("the attempts have no end")
