"""The data that a parent process exchanges with the servers that it has started, in order to inject faults.

The parent sends commands, called orders, and gets answers. All of it travels as JSON, so a tuple arrives as a list.

The arguments that users give to faults are checked here, too, before they are sent.
"""

import math
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.wire.numbers import hexadecimal, int64

LEADING = ("leader", "standalone")
SERVING = (*LEADING, "follower", "observer")
RETURN_WITHIN = 3.0
"""Seconds that a client is given to connect again after a fault. Java's client waits for up to two."""


PendingLoss = tuple[str, str | None, str | None]
"""An answer that is yet to be lost: the file of its token (see orders.py), the request's path, and its operation.

None matches any path or operation.
"""


class Switches(NamedTuple):
    """The faults that stay on until they are switched off. A server gets them before it starts, and again on change."""

    ahead: int = 0  # ms by which the wall clock has been advanced
    unreachable: Sequence[int] = ()  # the servers on the other side of a partition
    cut_off: Sequence[int] = ()  # the sessions whose clients cannot connect
    all_cut_off: bool = False  # whether no client at all can connect
    losses: Sequence[PendingLoss] = ()
    slowed: float = 1.0  # the timers of a user's replicated log run this many times as long
    leftovers: str = ""  # a folder that the server removes if it outlives its parent
    stale: bool = False  # whether this server is kept from noticing the partition, so that it goes on answering reads

    def keeps_out(self, session: object) -> bool:
        """Return whether the client of this session is kept from connecting."""
        return self.all_cut_off or session in self.cut_off


class State(NamedTuple):
    """A server's answer when the process that controls it asks for its "state"."""

    mode: str  # one of SERVING, or "looking", or "read-only"
    port: int  # for clients
    zxid: int  # of the last transaction that it has applied
    leader: int | None  # its leader, which may be the server itself; None if it has none, or does not run ZAB
    voters: Sequence[int]  # empty for a standalone server
    patience: float  # seconds for which it waits for a silent server


class Connections(NamedTuple):
    """A server's answer when it is asked for its "connections". Each field lists the ids of sessions."""

    connected: list[int]
    alive: list[int]  # they are connected, and their clients have not missed their pings
    dropped: list[int]  # the server has just closed their connections, so their clients may be about to return


class SessionInfo(NamedTuple):
    """A session that has not ended."""

    id: int
    timeout: float  # seconds
    server: int | None  # where its client is connected; None if nowhere
    ephemerals: Sequence[str]

    def __repr__(self) -> str:
        """Show the id in hexadecimal, as logs and errors do."""
        other_fields = f"timeout={self.timeout}, server={self.server}, ephemerals={self.ephemerals}"
        return f"SessionInfo(id={hexadecimal(self.id)}, {other_fields})"


class LostAnswer(NamedTuple):
    """A request that was carried out, and whose client got no answer."""

    session: int
    operation: str
    path: str  # for a multi, the path of its first part

    def __repr__(self) -> str:
        return f"LostAnswer(session={hexadecimal(self.session)}, operation={self.operation!r}, path={self.path!r})"


class Advanced(NamedTuple):
    """The sessions and the nodes that have ended because time was advanced."""

    sessions: list[int]
    nodes: list[str]  # containers and TTL nodes

    def __repr__(self) -> str:
        return f"Advanced(sessions=[{', '.join(map(hexadecimal, self.sessions))}], nodes={self.nodes})"


OPERATIONS = {
    "create": ("create", "create2", "create_container", "create_ttl"),
    "delete": ("delete", "delete_container"),
    "set": ("set_data",),
    "get": ("get_data",),
    "exists": ("exists",),
    "get_children": ("get_children", "get_children2"),
    "get_acl": ("get_acl",),
    "set_acl": ("set_acl",),
    "multi": ("multi", "multi_read"),
    "sync": ("sync",),
}
"""The operations as users name them, each with the opcodes that a client may send for it."""


# -- arguments ---------------------------------------------------------------------------------------------------------
# These functions check and convert what a user passes to a fault. Their errors say what to write instead.

MAX_ADVANCE = 100 * 365 * 24 * 3600  # seconds
OPERATION_ALIASES = {
    "setdata": "set",
    "getdata": "get",
    "ls": "get_children",
    "stat": "exists",
    "transaction": "multi",
}
"""The operations as Java's client, zkCli and kazoo name them, in lower case and without underscores."""


class FaultError(BadInput):
    """A fault cannot be done as it was asked for."""


def session_of(given: object) -> int:
    """Return a session id, given as a number, as text, as a SessionInfo, or as kazoo's pair of id and password."""
    if isinstance(given, SessionInfo):
        return given.id
    session_id = given
    if isinstance(given, tuple | list) and len(given) == 2 and isinstance(given[1], bytes):
        session_id = given[0]
    if isinstance(session_id, str):
        # In hexadecimal, an id has at most 16 digits. In decimal, it has 17 or more.
        is_decimal = session_id.lstrip("-").isdecimal() and len(session_id) > 16
        with suppress(ValueError):
            session_id = int(session_id, 10 if is_decimal else 16)
    if isinstance(session_id, int) and not isinstance(session_id, bool):
        return int64(session_id)

    problem = f"{given!r} is not the id of a session"
    if given is None:
        problem += ": a client's client_id is None while it is not connected, so give the client itself"
    raise FaultError(
        f"{problem}. Give a client, its client_id, an item of .sessions, an id such "
        "as '0x100007f3a2c0000', or the path of an ephemeral node"
    )


def server_of(given: object, servers: Collection[int]) -> int:
    """Return `given` if it is the number of one of these servers, and otherwise raise FaultError."""
    if isinstance(given, int) and not isinstance(given, bool) and given in servers:
        return given
    if hasattr(given, "client_id") or isinstance(given, SessionInfo):
        raise FaultError("a client is not a server: to keep it from the servers, use cut_off")
    raise FaultError(f"{given!r} is not the number of a server; there are {', '.join(map(str, servers))}")


def sides_of(groups: Sequence[object], servers: Collection[int]) -> list[list[int]]:
    """Return the sides of a partition. Each group is one server or several, and all other servers form the last side.

    For five servers, the groups 1 and [3, 2] give the sides [1], [2, 3] and [4, 5].
    """
    sides = []
    named_servers: list[int] = []
    for group in groups:
        members = group if isinstance(group, Iterable) else [group]
        side = sorted({server_of(member, servers) for member in members})
        sides.append(side)
        named_servers.extend(side)
    for server in named_servers:
        if named_servers.count(server) > 1:
            raise FaultError(f"server {server} is on two sides of the partition; name each server once")
    sides.append([server for server in servers if server not in named_servers])

    sides = [side for side in sides if side]
    if len(sides) < 2:
        raise FaultError("a partition needs two sides: name some of the servers, and they are cut off from the others")
    return sides


def milliseconds_of(seconds: object) -> int:
    """Convert a number of seconds, or a timedelta, to whole milliseconds, rounding up."""
    number = seconds.total_seconds() if hasattr(seconds, "total_seconds") else seconds
    if isinstance(number, bool) or not isinstance(number, int | float) or not 0 <= number <= MAX_ADVANCE:
        raise FaultError(f"time moves on by a number of seconds, from 0 up to 100 years, and not by {seconds!r}")
    milliseconds = round(number * 1000, 3)  # so that a floating-point error is not rounded up to one more ms
    return math.ceil(milliseconds)


def path_of(given: object) -> str | None:
    """Return the path of a node without trailing slashes. None stands for any path."""
    if given is None:
        return None
    if isinstance(given, str) and given.startswith("/"):
        return given.rstrip("/") or "/"
    message = f"{given!r} is not the path of a node: that begins with a slash, as in '/counter'"
    if _find_operation(given) is not None:
        message += f". An operation comes second, or by name: operation={given!r}"
    raise FaultError(message)


def operation_of(given: object) -> str | None:
    """Return the key in OPERATIONS for an operation, however it is spelled. None stands for any operation."""
    if given is None:
        return None
    operation = _find_operation(given)
    if operation is None:
        raise FaultError(f"{given!r} is not an operation; use one of {', '.join(OPERATIONS)}")
    return operation


def _find_operation(given: object) -> str | None:
    """Look up an operation, ignoring case and underscores: "getChildren" finds "get_children"."""
    operation_by_spelling = {operation.replace("_", ""): operation for operation in OPERATIONS} | OPERATION_ALIASES
    spelling = str(given).lower().replace("_", "")
    return operation_by_spelling.get(spelling)
