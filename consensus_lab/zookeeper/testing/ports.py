"""Free ports on loopback that no other process can take, and that no client of an earlier test knows.

Asking the system for a free port and closing the socket again is a race: another worker of pytest may get the same
port before the server listens, or while a killed server is down. So the socket stays bound, without listening. Linux
lets a server listen beside such a socket if both set SO_REUSEADDR, and gives the port to nobody who asks for a free
one. Other systems do not allow that. There the socket is closed at once; they hand out their ports in turn, so that
one is not given again soon, and a start that finds its port taken is tried again with others.
"""

from __future__ import annotations

import socket
import sys
from collections import deque
from contextlib import ExitStack

HOST = "127.0.0.1"
REMEMBERED = 3000  # ports that this process does not use again; a system has 14,000 or more to give
MOST_HAUNTED = 200  # each is an open file, and a process may have only 1,024

_used: dict[int, None] = {}  # the oldest first


class Ports:
    """The ports of one server or ensemble, and the old ones at which a client may still be calling.

    A client that a test has not stopped reconnects for ever. This process never uses its port again, but another worker
    could, so the port stays reserved.
    """

    def __init__(self) -> None:
        self._holders: dict[int, socket.socket] = {}
        self._haunted: deque[int] = deque()

    def reserve(self) -> int:
        """Return a free port, on which a server can listen."""
        with ExitStack() as refused:  # these stay bound meanwhile, so that the system offers others
            while (holder := on_free_port()).getsockname()[1] in _used:
                refused.enter_context(holder)
        port: int = holder.getsockname()[1]
        self._holders[port], _used[port] = holder, None
        if len(_used) > REMEMBERED:
            del _used[next(iter(_used))]
        if sys.platform == "linux":
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        else:
            holder.close()
        return port

    def retire(self, port: int, *, haunted: bool) -> None:
        """Give up a port. `haunted`: a client may still be calling it."""
        if not haunted:
            self._holders.pop(port).close()
            return
        self._haunted.append(port)
        if len(self._haunted) > MOST_HAUNTED:
            self._holders.pop(self._haunted.popleft()).close()

    def release(self) -> None:
        """Give up all ports."""
        self._haunted.clear()
        while self._holders:
            self._holders.popitem()[1].close()


def on_free_port() -> socket.socket:
    """A socket that is bound to a port on loopback which the system has chosen."""
    holder = socket.socket()
    try:
        holder.bind((HOST, 0))
    except OSError:
        holder.close()
        raise
    return holder
