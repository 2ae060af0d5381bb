"""The events of a seeded run, as plain data: one object for each distinct event, so that it can be a dictionary key.

Each event knows the `Choice` of a `World` that means the same, which is how a run is written down and repeated.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import Any, Protocol

from consensus_lab.kernel import Address
from consensus_lab.sim import Choice, Crash, Deliver, Fire, Recover, Submit, Sync


class Event(Protocol):
    """Something that happens to one node."""

    @property
    def choice(self) -> Choice:
        """The same event as a choice of a `World`."""
        ...


class Delivery:
    """A message that arrives. On a connection, that is always the oldest one in flight."""

    __slots__ = ("link", "message", "sender", "to")

    def __init__(self, sender: Address, to: Address, message: Any) -> None:
        self.sender = sender
        self.to = to
        self.message = message
        self.link = (sender, to)

    @property
    def choice(self) -> Choice:
        return Deliver(self.sender, self.to, self.message)


class Request(Delivery):
    """A client's request."""

    __slots__ = ()

    @property
    def choice(self) -> Choice:
        return Submit(self.to, self.message)


@dataclass(slots=True, eq=False)
class Timeout:
    """A timer of a node fires."""

    node: Address
    timer: Any

    @property
    def choice(self) -> Choice:
        return Fire(self.node, self.timer)


@dataclass(slots=True, eq=False)
class DiskSync:
    """All records that a node has written so far become durable, or the first of them."""

    choice: Sync


@dataclass(slots=True, eq=False)
class NodeCrash:
    """A node loses its memory, and some of the records that are not durable yet."""

    choice: Crash


@dataclass(slots=True, eq=False)
class Restart:
    """A node starts again and reads its journal."""

    choice: Recover


@cache
def disk_sync(node: Address, only: int = 0) -> DiskSync:
    return DiskSync(Sync(node, only))


@cache
def node_crash(node: Address, kept: int, torn: bool) -> NodeCrash:
    return NodeCrash(Crash(node, kept, torn))
