"""The messages of ZAB. Each has the fields of ZooKeeper's packet, in the same order.

Packets have their names in capitals, as in Apache ZooKeeper 3.9, Leader and LearnerHandler. Bytes of a packet that are
missing here are constants (a protocol version) or belong to the application (the time and digest of a transaction). The
two packets for reconfiguration are in `reconfiguration`, and what is written to disk is in `records`.
"""

from __future__ import annotations

from enum import Enum
from typing import Any

from consensus_lab.kernel import message
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election.messages import (
    NOBODY,
    Elected,
    FinalizeWait,
    Notification,
    NotificationTimeout,
    State,
    Vote,
    Zxid,
    address_of,
)
from consensus_lab.protocols.labels import shown
from consensus_lab.protocols.zab.application import (
    Ask,
    CloseSession,
    Delete,
    Done,
    Entered,
    Entry,
    Get,
    Increment,
    Put,
    Refused,
    Removed,
    Total,
)
from consensus_lab.protocols.zab.reconfiguration.configuration import (
    COMMITANDACTIVATE,
    INFORMANDACTIVATE,
    Activated,
    Members,
    Proposed,
    Reconfig,
)
from consensus_lab.protocols.zab.records import (
    ZERO,
    AcceptedEpoch,
    CurrentEpoch,
    Logged,
    LoggedRun,
    Snapshot,
    Truncated,
    Txn,
)

__all__ = [
    "COMMITANDACTIVATE", "INFORMANDACTIVATE", "NOBODY", "ZERO", "AcceptedEpoch", "Activated", "Ask", "CloseSession",
    "ConnectRequest", "ConnectionLoss", "CurrentEpoch", "Delete", "Done", "Elected", "Entered", "Entry", "FinalizeWait",
    "Get", "Increment", "Logged", "LoggedRun", "Members", "Notification", "NotificationTimeout", "Proposed", "Put",
    "ReadRequest", "Reconfig", "Refused", "Removed", "Response", "Snapshot", "State", "SyncRequest", "Total",
    "Truncated", "Txn", "Vote", "WriteRequest", "Zxid", "address_of",
]  # fmt: skip


class ZabState(Enum):
    """How far a server has come with its leader, or as leader. Apache ZooKeeper 3.9, QuorumPeer.ZabState."""

    ELECTION = "election"
    DISCOVERY = "discovery"
    SYNCHRONIZATION = "synchronization"
    BROADCAST = "broadcast"


class SyncMode(Enum):
    """How a learner is brought up to date. Apache ZooKeeper 3.9, QuorumPeer.SyncMode."""

    NONE = "none"
    DIFF = "diff"
    TRUNC = "trunc"
    SNAP = "snap"


# -- connections (Apache's servers have TCP for this) ------------------------------------------------------------------


@message
class Connect:
    """Learner to leader: a new connection. Messages of earlier connections do not count any more.

    Apache ZooKeeper 3.9, Learner.connectToLeader.
    """

    connection: int


@message
class Connected:
    """Leader to learner: accepted. Apache ZooKeeper 3.9, Leader.LearnerCnxAcceptor."""

    connection: int


@message
class Closed:
    """Learner to leader, or leader to learner: this connection is closed.

    Apache ZooKeeper 3.9, LearnerHandler.shutdown.
    """


# -- phase 1, discovery ------------------------------------------------------------------------------------------------


@message
class FOLLOWERINFO:
    """Follower to leader: I am server `sid`, and have accepted this epoch (in the paper: CEPOCH).

    Apache ZooKeeper 3.9, Leader.FOLLOWERINFO.
    """

    zxid: Zxid  # (acceptedEpoch, 0)
    sid: int
    config_version: int = 0


@message
class OBSERVERINFO:
    """Observer to leader: the same, but I have no vote. Apache ZooKeeper 3.9, Leader.OBSERVERINFO."""

    zxid: Zxid
    sid: int
    config_version: int = 0


@message
class LEADERINFO:
    """Leader to learner: the new epoch, later than any that a quorum has accepted (in the paper: NEWEPOCH).

    Apache ZooKeeper 3.9, Leader.LEADERINFO.
    """

    zxid: Zxid  # (new epoch, 0)


@message
class ACKEPOCH:
    """Learner to leader: I accept the epoch, and this is my last transaction (in the paper: ACK-E).

    Apache ZooKeeper 3.9, Leader.ACKEPOCH.
    """

    zxid: Zxid  # the last transaction that it has logged
    current_epoch: int  # -1: do not count me, because I had accepted this epoch before


# -- phase 2, synchronisation ------------------------------------------------------------------------------------------


@message
class DIFF:
    """Leader to learner: keep your log. Proposals with their commits follow, up to this zxid.

    Apache ZooKeeper 3.9, Leader.DIFF.
    """

    zxid: Zxid


@message
class TRUNC:
    """Leader to learner: cut your log after this zxid.

    Apache ZooKeeper 3.9, Leader.TRUNC.
    """

    zxid: Zxid


@message
class SNAP:
    """Leader to learner: replace your state with this one, which is the state at this zxid.

    Apache ZooKeeper 3.9, Leader.SNAP.
    """

    zxid: Zxid
    state: Any


@message
class NEWLEADER:
    """Leader to learner: this is my history. Write it to disk, then enter my epoch (in the paper: NEWLEADER).

    Apache ZooKeeper 3.9, Leader.NEWLEADER.
    """

    zxid: Zxid  # (new epoch, 0)


@message
class UPTODATE:
    """Leader to learner: a quorum has my history. Serve your clients (in the paper: COMMIT-LD).

    Apache ZooKeeper 3.9, Leader.UPTODATE.
    """


# -- phase 3, broadcast ------------------------------------------------------------------------------------------------


@message
class PROPOSAL:
    """Leader to follower: log this transaction. It is sent before it is on the leader's own disk.

    Apache ZooKeeper 3.9, Leader.PROPOSAL.
    """

    txn: Txn


@message
class ACK:
    """Follower to leader: this transaction is on my disk. With the counter 0: I have entered your epoch.

    Apache ZooKeeper 3.9, Leader.ACK.
    """

    zxid: Zxid


@message
class COMMIT:
    """Leader to follower: deliver the transaction with this zxid. Apache ZooKeeper 3.9, Leader.COMMIT."""

    zxid: Zxid


@message
class INFORM:
    """Leader to observer: deliver this transaction, which is new to you. Apache ZooKeeper 3.9, Leader.INFORM."""

    txn: Txn


# -- clients' requests, and the answers --------------------------------------------------------------------------------
# `session` is the number of a client's session, and `cxid` counts its requests. A server answers the requests of a
# session in order.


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


# -- requests of a learner's clients -----------------------------------------------------------------------------------


@message
class REQUEST:
    """Learner to leader: a request of my client. Apache ZooKeeper 3.9, Leader.REQUEST."""

    session: int
    cxid: int
    type: int  # ZooKeeper's number of the operation
    request: Any
    authinfo: tuple[tuple[str, str], ...] = ()


@message
class SYNC:
    """Leader to learner: you have received all that was committed when your client asked. It is for the oldest sync.

    Apache ZooKeeper 3.9, Leader.SYNC.
    """


@message
class REVALIDATE:
    """Learner to leader: a client has come to me; is its session still open? The leader answers with the same message.

    Apache ZooKeeper 3.9, Leader.REVALIDATE.
    """

    session: int
    timeout: int  # milliseconds
    valid: bool | None = None


@message
class PING:
    """Leader to learner: are you up? The learner answers with its active sessions, each with its timeout.

    Apache ZooKeeper 3.9, Leader.PING.
    """

    zxid: Zxid  # the leader's last proposal
    sessions: tuple[tuple[int, int], ...] = ()


PACKETS = frozenset({
    FOLLOWERINFO, OBSERVERINFO, LEADERINFO, ACKEPOCH, DIFF, TRUNC, SNAP, NEWLEADER, UPTODATE, PROPOSAL, ACK, COMMIT,
    INFORM, REQUEST, SYNC, REVALIDATE, PING,
})  # fmt: skip
"""The messages that count only on the connection on which they were sent."""

SYNC_TYPE = 9
"""ZooKeeper's number of the operation sync, for REQUEST."""


# -- timers ------------------------------------------------------------------------------------------------------------


@message
class ConnectTimeout:
    """Timer of a learner: the leader has not accepted its connection. Apache ZooKeeper 3.9, Learner.connectToLeader."""


@message
class ReadTimeout:
    """Timer of a learner: the leader has been silent for too long. Apache ZooKeeper 3.9, QuorumPeer.syncLimit."""


@message
class InitLimit:
    """Timer of a leader: it has waited too long for the next quorum. Apache ZooKeeper 3.9, QuorumPeer.initLimit."""


@message
class Tick:
    """Timer of a leader: half a tick has passed. Apache ZooKeeper 3.9, QuorumPeer.tickTime."""


# -- for screens and checks, not for the rules -------------------------------------------------------------------------


def _of_request(request: REQUEST) -> str:
    return f"REQUEST ({'sync' if request.type == SYNC_TYPE else message_text(request.request)})"


def _of_revalidate(revalidate: REVALIDATE) -> str:
    said = {None: tr("open?"), True: tr("open"), False: tr("closed")}[revalidate.valid]
    return f"REVALIDATE ({said})"


def _of_response(response: Response) -> str:
    if response.cxid == 0:  # the answer to a ConnectRequest
        return tr("session open") if response.result else tr("session closed")
    return message_text(response) if isinstance(response.result, int | str) else "Response"


shown(Connect, on_arrow=lambda _: "Connect")
shown(Connected, on_arrow=lambda _: "Connected")
shown(FOLLOWERINFO, OBSERVERINFO, ACKEPOCH, SNAP, key_fields=("zxid",))
shown(REQUEST, key_fields=("request",), on_arrow=_of_request)
shown(REVALIDATE, on_arrow=_of_revalidate)
shown(PING, key_fields=(), heartbeat=True)
shown(Tick, heartbeat=True)
shown(WriteRequest, key_fields=("operation",), on_arrow=lambda request: message_text(request.operation))
shown(ReadRequest, key_fields=("query",))
shown(SyncRequest, ConnectionLoss, key_fields=())
shown(ConnectRequest, on_arrow=lambda request: tr("session {session}", session=request.session))
shown(Response, key_fields=("result",), on_arrow=_of_response)
