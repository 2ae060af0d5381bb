"""A client's connection to the server: its ids, its waiting requests and its replies.

`Server.receive` handles the incoming bytes, and the replies are collected in `out`.
This module does not know how they are sent. (Apache: ServerCnxn.java.)
"""

import struct
from collections import deque
from collections.abc import Callable
from dataclasses import InitVar, dataclass, field
from typing import NamedTuple, Protocol

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.sessions import Session
from consensus_lab.zookeeper.wire.framing import REPLY, Gathering
from consensus_lab.zookeeper.wire.opcodes import (
    NOTIFICATION_XID,
    SYNC_CONNECTED,
    EventType,
    OpCode,
    Perms,
)
from consensus_lab.zookeeper.wire.records import Id

HEADER_SIZE = 16
"""The size of a reply's header without the length."""

EVENT = struct.Struct(">iiqiiii")
"""The beginning of a watch event, up to its path.

The fields are length, xid, zxid and error, as in a reply, followed by the type of the
event, the state of the connection, and the length of the path.
"""

Read = Callable[["Connection", int, bytes, int, int], int]
"""Answers a read request, and returns the approximate size of the reply in bytes.

It is called as ``read(connection, xid, data, start, end)``, where ``data[start:end]``
is the request's record. Offsets are passed so that no bytes need to be copied.
"""

RequestHandler = Callable[["Connection", int, bytes, int, int], bool | None]
"""Handles a request that is not a read. It has the same arguments as a `Read`.

It returns True if all further requests of the connection must be ignored.
"""


class Follower(NamedTuple):
    """A read request that follows some writes on its connection, and waits for them.

    This has nothing to do with the followers of a leader.
    """

    writes: int  # it may run when this many of the connection's writes are answered
    read: Read
    xid: int
    data: bytes  # the request's record


class Served(NamedTuple):
    """The last request that was answered on a connection, for its statistics."""

    type: int
    xid: int
    zxid: int


REFUSED = OpCode.notification
"""The type that `Served` has for a refused write. No real request has this type."""
NOTHING_SERVED = Served(REFUSED, -1, -1)


class SaslExchange(Protocol):
    """The server's side of a SASL exchange.

    It needs random numbers, which this package lacks, so the server's caller creates
    it.
    """

    authorization_id: str | None
    """The client's user after a successful exchange, else None."""

    def evaluate(self, token: bytes) -> bytes | None:
        """Return the answer to a token. Raises ValueError if the exchange fails."""


@dataclass(slots=True, eq=False, repr=False)
class Connection:
    """The state of one connection.

    The caller must send the bytes in `out` and empty it. When `closing` is set and
    `out` is sent, it must close the connection.
    """

    address: str
    ids: Ids  # the id of the address is added in front of the given ones
    authority: Authority
    # The server's set of connections with new output. A connection adds itself to it.
    spoken: dict[Connection, None]
    now: InitVar[int]
    session: Session | None = None  # None before the ConnectRequest
    timeout: int = 0  # the session timeout in ms, as negotiated
    out: list[bytes] = field(default_factory=list)
    # Received bytes that are not handled yet, usually the beginning of a frame.
    rest: Gathering = field(default_factory=Gathering)

    # Replies must have the order of their requests. So while `written` is greater than
    # `applied`, each new read waits in `followers`.
    written: int = 0  # the number of writes that the client has sent
    applied: int = 0  # the number of those that are answered
    followers: deque[Follower] = field(default_factory=deque)

    # Too much output is unsent, so complete requests may be waiting in `rest`.
    full: bool = False
    closing: bool = False  # close after `out` is sent, and ignore all further requests
    too_long: int = 0  # the length of an oversized request that closed the connection
    throttled: bool = False  # the current data waited too long: refuse its requests
    old_client: bool = False  # its handshake has no field for read-only mode
    sasl: SaslExchange | None = None

    # Statistics. The two times are in ms on the monotonic clock.
    established: int = 0
    last_response: int = 0
    event_bytes: int = 0  # bytes of watch events that were sent
    received: int = 0  # packets
    sent: int = 0  # packets
    last: Served = NOTHING_SERVED
    latency: Latency = field(init=False)

    def __post_init__(self, now: int) -> None:
        self.ids = (Id("ip", self.address), *self.ids)
        self.established = now
        self.count_anew()

    def count_anew(self) -> None:
        """Reset the statistics of this connection."""
        self.received = self.sent = self.last_response = 0
        self.last = NOTHING_SERVED
        self.latency = Latency()

    @property
    def session_id(self) -> int:
        return self.session.id if self.session else 0

    def __lt__(self, other: Connection) -> bool:
        """Order by session. A student's rule may sort watchers, as its tests allow."""
        return self.session_id < other.session_id

    @property
    def waiting(self) -> int:
        """The number of requests that are not answered yet."""
        waiting_writes = self.written - self.applied
        return waiting_writes + len(self.followers)  # the reads that wait behind them

    def say(self, frame: bytes) -> None:
        """Append a frame to the output, unless the connection is closing."""
        self.room_for(1).append(frame)

    def reply(self, xid: int, zxid: int, error: int = 0, body: bytes = b"") -> None:
        """Answer one request. The reply to a failed request usually has no body."""
        header = REPLY.pack(HEADER_SIZE + len(body), xid, zxid, error)
        self.room_for(1).extend((header, body))

    def room_for(self, replies: int) -> list[bytes]:
        """Count this many replies as sent, and return the list to append them to.

        That list is `out`. If the connection is closing, it is a throwaway list.
        """
        if self.closing:
            return []
        self.sent += replies
        self.spoken[self] = None  # join the server's set of connections with output
        return self.out

    def answer_in_turn(self, read: Read, xid: int, data: bytes) -> None:
        """Answer a read request now, or after the writes before it."""
        if self.written > self.applied:  # some of its writes are not answered yet
            self.followers.append(Follower(self.written, read, xid, data))
        else:
            read(self, xid, data, 0, len(data))

    def close(self) -> None:
        """Close the connection after the waiting output is sent."""
        self.closing = True
        self.spoken[self] = None  # so that the server looks at this connection soon

    def notify(
        self, event: EventType, path: str, zxid: int, acl: AccessList | None
    ) -> None:
        """Send a watch event, unless the client may not read the node."""
        if not self.authority.allows(acl, Perms.READ, self.ids):
            return
        encoded_path = path.encode()
        path_length = len(encoded_path)
        length = EVENT.size - 4 + path_length  # the length does not count its own bytes
        self.event_bytes += length
        # The 0 is the error code.
        header = EVENT.pack(
            length, NOTIFICATION_XID, zxid, 0, event, SYNC_CONNECTED, path_length
        )
        frame = header + encoded_path
        self.say(frame)
        if recording.recorder:
            recording.recorder.watch_fired(self, event, path, zxid, frame)


class Latency:
    """Statistics of how long requests took, in ms."""

    __slots__ = ("count", "last", "max", "min", "total")

    def __init__(self) -> None:
        self.count = 0
        self.total = 0
        self.min = 0
        self.max = 0
        self.last = 0

    def add(self, latency: int, times: int = 1) -> None:
        """Count `times` requests, each of which took `latency` ms."""
        if latency < self.min or not self.count:
            self.min = latency
        if latency > self.max:
            self.max = latency
        self.count += times
        self.total += latency * times
        self.last = latency

    @property
    def average(self) -> float:
        return self.total / self.count if self.count else 0.0
