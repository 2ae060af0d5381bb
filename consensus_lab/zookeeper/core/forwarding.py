"""A server that answers reads itself, and forwards every write without checking it.

A follower forwards its writes to the leader (see `quorum`), and a server on a
replicated log puts them into the log (see `on_log`). Both do it in the method
`forward`. A sync is forwarded, too, because no server can tell alone whether its tree
is up to date.
"""

import struct
from abc import ABC, abstractmethod
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from consensus_lab.zookeeper.core.acl import Ids
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.processors.hot_writes import TakeBatch
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.wire.opcodes import WRITES, OpCode

_unpack_length_and_xid = struct.Struct(">ii").unpack_from

FREQUENT = frozenset({OpCode.set_data, OpCode.create, OpCode.create2})
"""The types of writes that clients often send in large batches."""


class RequestContext(NamedTuple):
    """What the forwarded requests of one batch have in common."""

    connection: Connection | None  # None for a request that the server makes itself
    session: int
    type: int
    ids: Ids
    now: Now  # the time of arrival


class ForwardingServer(Server, ABC):
    """The base class of servers that forward their writes.

    A subclass sends the writes away, and applies and answers them when they come back.
    """

    _write_types = WRITES | {OpCode.sync}

    @abstractmethod
    def forward(
        self, context: RequestContext, requests: Sequence[tuple[int, bytes]]
    ) -> None:
        """Forward requests of one type. Each is an xid and the body from the client.

        An implementation must add their number to the connection's `written`, so that
        the client's later reads wait for them.
        """

    def take_write(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> None:
        """Forward a single write, whose body is ``data[at:end]``."""
        context = RequestContext(
            connection, connection.session_id, type, connection.ids, self.now
        )
        self.forward(context, [(xid, data[at:end])])

    def _make_fast_paths(self) -> dict[int, TakeBatch]:
        """Return a function for each frequent type of write, which forwards batches."""
        if self.large.limited:
            # Large requests are limited, so each request's size must be checked singly.
            return {}
        return {int(type): partial(self._forward_batch, int(type)) for type in FREQUENT}

    def _forward_batch(
        self, type: int, connection: Connection, data: bytes, at: int
    ) -> int:
        """Forward the consecutive requests of this type that begin at the offset `at`.

        Return the offset of the first request that is incomplete or has another type.
        """
        packed_type = type.to_bytes(4, "big")
        data_end = len(data)
        requests = []
        # A frame has its length, the xid and the type in 4 bytes each, then the body.
        while data[at + 8 : at + 12] == packed_type:
            length, xid = _unpack_length_and_xid(data, at)
            frame_end = at + 4 + length
            if length < 8 or frame_end > data_end:
                break
            body = data[at + 12 : frame_end]
            requests.append((xid, body))
            at = frame_end
        if requests:
            context = RequestContext(
                connection, connection.session_id, type, connection.ids, self.now
            )
            self.forward(context, requests)
        return at
