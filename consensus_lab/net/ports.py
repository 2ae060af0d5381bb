"""Reserves ports on loopback for servers that begin to listen a moment later, and may be killed and started again.

Asking the system for a free port and closing the socket again is a race: another grading, or another worker of pytest,
may get the same port before the server listens, or while it is down. So each reserved port has a *holder*, which is
a socket that makes every other reservation of that port fail, and that ends with this process. Nothing listens on the
holder, so connections are refused while the server is down.

Linux lets a server listen beside a bound TCP socket if both set SO_REUSEADDR, as asyncio's and Java's servers do. Other
systems do not, so there the holder is the UDP port of the same number. That would not keep the system from giving the
TCP port to an outgoing connection, which is why ports are taken from below the range that it uses for those.
"""

import errno
import random
import socket
import sys
import weakref
from collections import deque
from collections.abc import Iterable
from contextlib import ExitStack
from typing import Self

from consensus_lab.language.bad_input import BadInput
from consensus_lab.net.platforms import WINDOWS

HOST = "127.0.0.1"
PORTS = range(10_000, 32_000)
HOLDS_TCP = sys.platform == "linux"
"""Whether the socket that reserves a port, its holder, is a TCP socket. Otherwise it is a UDP socket."""
REMEMBERED_PORTS = 3000
"""How many recently chosen ports this process avoids, because an old client may still be connecting to one of them."""
MOST_RETIRED = 200 if HOLDS_TCP else 32
"""How many unused ports `Ports.retire` keeps reserved. Each takes one of a process's 1,024 files (256 on macOS)."""

_random = random.SystemRandom()  # a user's test may have seeded the shared generator
_recent_ports: dict[int, None] = {}  # an ordered set, with the oldest port first


class Ports:
    """Keeps ports reserved until `close` or the end of a `with` block. `numbers` maps each of `names` to a port."""

    def __init__(self, names: Iterable[str] = ()) -> None:
        self._holders: dict[int, socket.socket] = {}  # for each reserved port, the bound socket that reserves it
        self._retired: deque[int] = deque()  # the ports that are unused but still reserved, the oldest first
        weakref.finalize(self, _close_all, self._holders)
        self.numbers = {name: self.reserve() for name in names}

    def reserve(self) -> int:
        """Reserve a random free port, and return its number."""
        while True:
            port = _random.choice(PORTS)
            if port not in _recent_ports and self.claim(port):
                return port

    def claim(self, port: int) -> bool:
        """Reserve this particular port. Return False if it is already in use or reserved."""
        _recent_ports[port] = None
        if len(_recent_ports) > REMEMBERED_PORTS:
            oldest_port = next(iter(_recent_ports))
            del _recent_ports[oldest_port]
        try:
            self._holders[port] = _open_holder(port)
        except OSError as error:
            if error.errno not in (errno.EADDRINUSE, errno.EACCES):
                raise
            return False
        return True

    def release(self, port: int) -> None:
        """Give up a port at once."""
        self._holders.pop(port).close()

    def retire(self, port: int) -> None:
        """Keep a port that is no longer needed reserved for a while, because a client may still be connecting to it.

        The oldest such port is released when there are more than MOST_RETIRED of them.
        """
        self._retired.append(port)
        if len(self._retired) > MOST_RETIRED:
            self.release(self._retired.popleft())

    def close(self) -> None:
        """Give up all ports."""
        self._retired.clear()
        _close_all(self._holders)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


def _open_holder(port: int) -> socket.socket:
    """Open the socket that reserves a port. Raises OSError if the port is not free."""
    socket_type = socket.SOCK_STREAM if HOLDS_TCP else socket.SOCK_DGRAM
    with ExitStack() as close_on_error:
        holder = close_on_error.enter_context(socket.socket(type=socket_type))
        holder.bind((HOST, port))
        if HOLDS_TCP:
            # This lets the server listen beside the holder. If it were set before `bind`, two holders could succeed.
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        else:
            # Check that the TCP port is free, too. We hold the UDP port by now, so this probe cannot get in the way of
            # a server that is just starting on somebody else's reservation.
            with socket.socket() as probe:
                probe.bind((HOST, port))
        close_on_error.pop_all()
    return holder


def _close_all(holders: dict[int, socket.socket]) -> None:
    while holders:
        _, holder = holders.popitem()
        holder.close()


def refuse_taken(port: int) -> None:
    """Raise BadInput if the port is in use. The sentence is for a command that has the option --port."""
    with socket.socket() as probe:
        if not WINDOWS:  # There this option lets a socket take a port that is in use.
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except (OSError, OverflowError) as error:
            why = getattr(error, "strerror", None) or error
            raise BadInput(f"port {port} cannot be used: {why}; choose another one with --port") from None
