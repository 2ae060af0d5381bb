"""Requests of clients to the servers of a ZAB ensemble, and the answers.

`session` is the number of a client's session, and `cxid` counts its requests. A server answers the requests of a
session in order.
"""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import message
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election.messages import Zxid


@message
class WriteRequest:
    """Client to any server: a write, number `cxid` of this session. Apache ZooKeeper 3.9, Request."""

    key_fields = ("operation",)

    session: int
    cxid: int
    operation: Any

    def on_arrow(self) -> str:
        """Its label on the board."""
        return message_text(self.operation)


@message
class ReadRequest:
    """Client to any server: a read. The answer may be old, but not older than the session's own writes.

    Apache ZooKeeper 3.9, CommitProcessor.
    """

    key_fields = ("query",)

    session: int
    cxid: int
    query: Any


@message
class SyncRequest:
    """Client to any server: catch up with the leader first, so that my later reads see all that is committed now.

    Apache ZooKeeper 3.9, SyncRequest.
    """

    key_fields = ()

    session: int
    cxid: int


@message
class ConnectRequest:
    """Client to any server: I come from another server, with this session. Apache ZooKeeper 3.9, ConnectRequest."""

    session: int
    timeout: int = 4000  # milliseconds

    def on_arrow(self) -> str:
        """Its label on the board."""
        return tr("session {session}", session=self.session)


@message
class Response:
    """Server to client: the result, as of this zxid. Apache ZooKeeper 3.9, ReplyHeader."""

    key_fields = ("result",)

    session: int
    cxid: int
    zxid: Zxid
    result: Any

    def on_arrow(self) -> str:
        """Its label on the board."""
        if self.cxid == 0:  # the answer to a ConnectRequest
            return tr("session open") if self.result else tr("session closed")
        return message_text(self) if isinstance(self.result, int | str) else "Response"


@message
class ConnectionLoss:
    """Server to client: I have lost my leader, and do not know whether your request was carried out.

    Apache ZooKeeper 3.9, KeeperException.ConnectionLossException.
    """

    key_fields = ()

    session: int
    cxid: int
