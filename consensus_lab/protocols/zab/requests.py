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
from consensus_lab.protocols.labels import shown


@message
class WriteRequest:
    """Client to any server: a write, number `cxid` of this session. Apache ZooKeeper 3.9, Request."""

    session: int
    cxid: int
    operation: Any


@message
class ReadRequest:
    """Client to any server: a read. The answer may be old, but not older than the session's own writes.

    Apache ZooKeeper 3.9, CommitProcessor.
    """

    session: int
    cxid: int
    query: Any


@message
class SyncRequest:
    """Client to any server: catch up with the leader first, so that my later reads see all that is committed now.

    Apache ZooKeeper 3.9, SyncRequest.
    """

    session: int
    cxid: int


@message
class ConnectRequest:
    """Client to any server: I come from another server, with this session. Apache ZooKeeper 3.9, ConnectRequest."""

    session: int
    timeout: int = 4000  # milliseconds


@message
class Response:
    """Server to client: the result, as of this zxid. Apache ZooKeeper 3.9, ReplyHeader."""

    session: int
    cxid: int
    zxid: Zxid
    result: Any


@message
class ConnectionLoss:
    """Server to client: I have lost my leader, and do not know whether your request was carried out.

    Apache ZooKeeper 3.9, KeeperException.ConnectionLossException.
    """

    session: int
    cxid: int


# -- for screens and checks, not for the rules -------------------------------------------------------------------------


def _of_response(response: Response) -> str:
    if response.cxid == 0:  # the answer to a ConnectRequest
        return tr("session open") if response.result else tr("session closed")
    return message_text(response) if isinstance(response.result, int | str) else "Response"


shown(WriteRequest, key_fields=("operation",), on_arrow=lambda request: message_text(request.operation))
shown(ReadRequest, key_fields=("query",))
shown(SyncRequest, ConnectionLoss, key_fields=())
shown(ConnectRequest, on_arrow=lambda request: tr("session {session}", session=request.session))
shown(Response, key_fields=("result",), on_arrow=_of_response)
