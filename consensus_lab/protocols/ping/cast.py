"""Makes the cast: a caller and a server."""

from __future__ import annotations

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import non_defaults
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.invariants import EVENTUALLY, INVARIANTS, SERVER
from consensus_lab.protocols.ping.messages import Book
from consensus_lab.protocols.ping.server import Server

SEATS = frozenset({"A1", "A2"})


def cast(*, seat: str = "A1", caller: type[Caller] | None = None, server: type[Server] | None = None) -> Cast:
    """A caller whose client wants this seat, and a server that has the seats A1 and A2.

    `caller` and `server` replace the library's classes.
    """
    parameters = non_defaults(cast, locals())
    processes = {"caller": (caller or Caller)(SERVER), SERVER: (server or Server)(SEATS)}
    requests = (("caller", Book(seat)),)
    return Cast("ping", processes, requests, INVARIANTS, parameters=parameters, eventually=EVENTUALLY)
