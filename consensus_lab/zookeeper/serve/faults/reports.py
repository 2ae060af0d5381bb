"""What the parent and its servers tell each other. All of it travels as JSON."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.zookeeper.wire.numbers import hexadecimal

UNSIGNED = 1 << 64
LEADING = ("leader", "standalone")
SERVING = (*LEADING, "follower", "observer")
RETURN_WITHIN = 3.0
"""Seconds that a client is given to connect again after a fault. Java's client waits for up to two."""


class Switches(NamedTuple):
    """The faults that last. A server gets them before it starts, so they also hold after a restart."""

    ahead: int = 0  # ms by which the wall clock was moved on
    unreachable: Sequence[int] = ()  # the servers on the other side of a partition
    cut_off: Sequence[int] = ()  # the sessions whose clients cannot connect
    all_cut_off: bool = False  # no client can
    losses: Sequence[tuple[str, str | None, str | None]] = ()  # answers to lose: the token's file, path, operation
    slowed: float = 1.0  # the timers of a user's replicated log run this many times as long
    leftovers: str = ""  # a folder that the server removes if it outlives its parent


class State(NamedTuple):
    """How a server is now."""

    mode: str  # one of SERVING, or looking, or read-only
    port: int  # for clients
    zxid: int  # the last one that it has applied
    leader: int | None  # the server that it follows or is, if its protocol tells
    voters: Sequence[int]
    patience: float  # seconds for which it waits for a silent server


class SessionInfo(NamedTuple):
    """A session that has not ended."""

    id: int
    timeout: float  # seconds
    server: int | None  # where its client is connected; None if nowhere
    ephemerals: Sequence[str]

    def __repr__(self) -> str:
        """The id is in hexadecimal, as in logs and errors."""
        rest = f"timeout={self.timeout}, server={self.server}, ephemerals={self.ephemerals}"
        return f"SessionInfo(id={hexadecimal(self.id)}, {rest})"


class LostAnswer(NamedTuple):
    """A request that was carried out, and whose client got no answer."""

    session: int
    operation: str
    path: str  # of a multi, that of its first part

    def __repr__(self) -> str:
        return f"LostAnswer(session={hexadecimal(self.session)}, operation={self.operation!r}, path={self.path!r})"


class Advanced(NamedTuple):
    """What has ended while time was moved on."""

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
"""Operations as users name them, each with its types of request. Which type it sends is up to the client."""
