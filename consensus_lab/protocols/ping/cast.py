"""Makes the cast: a caller and a server."""

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import non_defaults
from consensus_lab.protocols.ping.caller import Caller
from consensus_lab.protocols.ping.invariants import EVENTUALLY, INVARIANTS, SERVER
from consensus_lab.protocols.ping.messages import Book
from consensus_lab.protocols.ping.server import Server

SEATS = frozenset({"A1", "A2"})


def cast(
    *,
    seat: str = "A1",
    caller: type[Caller] | None = None,
    server: type[Server] | None = None,
) -> Cast:
    """A caller whose client wants this seat, and a server that has the seats A1 and A2.

    `caller` and `server` replace the library's classes.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    caller_class = caller or Caller
    server_class = server or Server
    return Cast(
        "ping",
        processes={"caller": caller_class(SERVER), SERVER: server_class(SEATS)},
        requests=(("caller", Book(seat)),),
        invariants=INVARIANTS,
        parameters=parameters,
        eventually=EVENTUALLY,
    )
