"""Accepts connections on a port for other servers, and limits those that have not yet said who they are.

Anybody may call. So a caller has a fixed time for everything up to its introduction, TLS and passwords included; one
that sends a byte now and then gets no longer. And only so many callers may wait at once. A new one is never refused for
that, or a stranger could shut the members out with a few idle connections. Instead the host with the most callers loses
its oldest one. A member introduces itself within milliseconds, so that is hardly ever a member.
"""

from __future__ import annotations

import asyncio
import errno
import socket
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence

from consensus_lab.zookeeper.quorum.errors import PeerError
from consensus_lab.zookeeper.serve.complaints import Complaints
from consensus_lab.zookeeper.serve.ensemble.calling import reason_for
from consensus_lab.zookeeper.serve.ensemble.network.resolver import plain_address
from consensus_lab.zookeeper.serve.security.port_unification import listening_sockets

MOST_CALLERS = 128  # on each port
BACKLOG = 100
OUT_OF_FILES = 0.1  # seconds without new connections, if the system refuses to accept one


class Callers:
    """The callers of one port. `welcome` gets each socket and its address, and returns when the caller is known.

    `name` stands for the port in the log, and `within` is in seconds.
    """

    def __init__(
        self,
        name: str,
        within: float,
        welcome: Callable[[socket.socket, str], Awaitable[None]],
        complaints: Complaints,
    ) -> None:
        self.within = within
        self.waiting: dict[asyncio.Task[None], str] = {}  # the address of each, the oldest first
        self._name = name
        self._welcome = welcome
        self._complaints = complaints

    def take(self, called: socket.socket, address: str) -> None:
        """Begin to welcome a new connection."""
        if len(self.waiting) >= MOST_CALLERS:
            ((busiest, _),) = Counter(self.waiting.values()).most_common(1)
            oldest = next(task for task, caller in self.waiting.items() if caller == busiest)
            del self.waiting[oldest]
            oldest.cancel()
            self.refuse(busiest, f"{MOST_CALLERS} callers have not said who they are, and this is the oldest")

        def end(task: asyncio.Task[None]) -> None:
            self.waiting.pop(task, None)
            called.close()  # without effect if `welcome` has detached it

        task = asyncio.create_task(self._attend(called, address))
        self.waiting[task] = address
        task.add_done_callback(end)

    async def _attend(self, called: socket.socket, address: str) -> None:
        try:
            async with asyncio.timeout(self.within):
                await self._welcome(called, address)
        except (EOFError, ConnectionError):
            pass  # such as a monitor that only looks whether the port is open
        except TimeoutError:
            self.refuse(address, f"it has not said who it is within {self.within:g} s")
        except (PeerError, OSError) as error:
            self.refuse(address, reason_for(error))

    def refuse(self, address: str, reason: str) -> None:
        """Log why a caller's connection is closed."""
        self._complaints.complain(self, f"{self._name}: closing a connection from {address}: {reason}")

    async def close(self) -> None:
        """Close the connections of all who are still waiting."""
        for task in self.waiting:
            task.cancel()
        await asyncio.gather(*self.waiting, return_exceptions=True)


class Listener:
    """An open port at these IP addresses, where None means all. Raises OSError.

    asyncio's own servers tell of a connection only after its TLS handshake, which is too late to count it.
    """

    def __init__(self, addresses: Sequence[str | None], port: int, callers: Callers) -> None:
        self._callers = callers
        self._loop = asyncio.get_running_loop()
        self._sockets: list[socket.socket] = []
        for address in addresses:
            try:
                self._sockets += listening_sockets(address, port, BACKLOG)
            except OSError as error:
                is_foreign = error.errno in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)  # such as ::1 without IPv6
                if not is_foreign or (address == addresses[-1] and not self._sockets):
                    self.close()
                    raise
        for listening in self._sockets:
            self._watch(listening)

    def _watch(self, listening: socket.socket) -> None:
        if listening in self._sockets:
            self._loop.add_reader(listening.fileno(), self._accept, listening)

    def _accept(self, listening: socket.socket) -> None:
        try:
            called, peer = listening.accept()
        except (BlockingIOError, ConnectionError):
            return
        except OSError:
            self._loop.remove_reader(listening.fileno())
            self._loop.call_later(OUT_OF_FILES, self._watch, listening)
            return
        if not peer:  # macOS has no address for a caller that has hung up already
            called.close()
            return
        called.setblocking(False)
        self._callers.take(called, plain_address(peer[0]))

    def close(self) -> None:
        """Accept no more connections. The port is free at once."""
        sockets, self._sockets = self._sockets, []
        for listening in sockets:
            self._loop.remove_reader(listening.fileno())
            listening.close()
