"""Free ports on loopback for the servers of an ensemble, which begin to listen only a moment later.

In that moment, or while a server is down, another program that starts an ensemble could choose the same port: several
gradings run side by side. So whoever chooses a TCP port also binds the UDP port of that number, and nobody chooses a
port whose UDP port is bound. That does not hinder the server, and it ends with the process.
"""

from __future__ import annotations

import atexit
import random
import socket
from collections import deque
from collections.abc import Iterable

HOST = "127.0.0.1"
PORTS = range(10_000, 32_000)
"""Where free ports are looked for. The system gives higher ones to outgoing connections, which could take the port of a
server that restarts."""
MOST_CLAIMS = 48  # each is an open file; the oldest are given up

_claims: deque[socket.socket] = deque()


def claim(port: int) -> bool:
    """Keep others from choosing this port. False if it is in use, or if somebody has chosen it."""
    mark = socket.socket(type=socket.SOCK_DGRAM)
    try:
        mark.bind((HOST, port))
        with socket.socket() as asked:
            asked.bind((HOST, port))
    except OSError:
        mark.close()
        return False
    _claims.append(mark)
    _keep(MOST_CLAIMS)
    return True


def _keep(count: int) -> None:
    while len(_claims) > count:
        _claims.popleft().close()


atexit.register(_keep, 0)


def free_ports(count: int, taken: Iterable[int]) -> list[int]:
    """Claim this many free ports, other than the `taken` ones."""
    avoided = set(taken)
    found: list[int] = []
    while len(found) < count:
        port = random.choice(PORTS)
        if port not in avoided and claim(port):
            avoided.add(port)
            found.append(port)
    return found
