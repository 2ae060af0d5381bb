"""The messages, records and timers of ZAB. Each packet has the fields of ZooKeeper's,
in the same order.

Packets have their names in capitals, as in Apache ZooKeeper 3.9, Leader and
LearnerHandler. Bytes of a packet that are missing here are constants (a protocol
version) or belong to the application (the time and digest of a transaction).
"""

from dataclasses import replace
from enum import Enum
from typing import Any, ClassVar

from consensus_lab.kernel import Address, message
from consensus_lab.kernel.quorum import Majority, Quorum
from consensus_lab.presentation.labels import shown, worded_in
from consensus_lab.protocols.election.messages import (
    NOBODY,
    Elected,
    FinalizeWait,
    Notification,
    NotificationTimeout,
    State,
    Vote,
    address_of,
)
from consensus_lab.protocols.election.messages import Zxid as Zxid
from consensus_lab.protocols.zab.application import (
    Ask,
    CloseSession,
    Configuration,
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

ZERO = Zxid(0, 0)
"""The zxid before all transactions.

A zxid with counter 0 stands for the beginning of its epoch, and no transaction has it.
"""


@message
class Txn:
    """One transaction of the log, for a request of `session`. It is announced as a
    decision when it is delivered.

    Apache ZooKeeper 3.9, TxnHeader.
    """

    zxid: Zxid
    session: int
    cxid: int
    body: Any


class ZabState(Enum):
    """How far a server has come with its leader, or as leader.

    Apache ZooKeeper 3.9, QuorumPeer.ZabState.
    """

    ELECTION = "election"
    DISCOVERY = "discovery"
    SYNCHRONIZATION = "synchronization"
    BROADCAST = "broadcast"


class SyncMode(Enum):
    """How a learner is brought up to date.

    Apache ZooKeeper 3.9, QuorumPeer.SyncMode.
    """

    NONE = "none"
    DIFF = "diff"
    TRUNC = "trunc"
    SNAP = "snap"


# -- connections (Apache's servers have TCP for this) ----------------------------------


@message
class Connect:
    """Learner to leader: a new connection. Messages of earlier connections do not count
    anymore.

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


# -- phase 1, discovery ----------------------------------------------------------------


@message
class FOLLOWERINFO:
    """Follower to leader: I am server `sid`, and have accepted this epoch (in the
    paper: CEPOCH).

    Apache ZooKeeper 3.9, Leader.FOLLOWERINFO.
    """

    zxid: Zxid  # (acceptedEpoch, 0)
    sid: int
    config_version: int = 0


@message
class OBSERVERINFO:
    """Observer to leader: like FOLLOWERINFO, but from a server without a vote.

    Apache ZooKeeper 3.9, Leader.OBSERVERINFO.
    """

    zxid: Zxid
    sid: int
    config_version: int = 0


@message
class LEADERINFO:
    """Leader to learner: the new epoch, later than any that a quorum has accepted (in
    the paper: NEWEPOCH).

    Apache ZooKeeper 3.9, Leader.LEADERINFO.
    """

    zxid: Zxid  # (new epoch, 0)


@message
class ACKEPOCH:
    """Learner to leader: I accept the epoch, and this is my last transaction (in the
    paper: ACK-E).

    The leader compares the two fields with its own, and drops a learner that is ahead.

    Apache ZooKeeper 3.9, Leader.ACKEPOCH.
    """

    zxid: Zxid  # the last transaction that it has logged
    current_epoch: int  # -1: do not count me, because I had accepted this epoch before


# -- phase 2, synchronization ----------------------------------------------------------


@message
class DIFF:
    """Leader to learner: keep your log. Proposals with their commits follow, up to this
    zxid.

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
    """Leader to learner: replace your state with this one, which is the state at this
    zxid.

    Apache ZooKeeper 3.9, Leader.SNAP.
    """

    zxid: Zxid
    state: Any


@message
class NEWLEADER:
    """Leader to learner: this is my history. Write it to disk, then enter my epoch (in
    the paper: NEWLEADER).

    Apache ZooKeeper 3.9, Leader.NEWLEADER.
    """

    zxid: Zxid  # (new epoch, 0)


@message
class UPTODATE:
    """Leader to learner: a quorum has my history. Serve your clients (in the paper:
    COMMIT-LD).

    Apache ZooKeeper 3.9, Leader.UPTODATE.
    """


# -- phase 3, broadcast ----------------------------------------------------------------


@message
class PROPOSAL:
    """Leader to follower: log this transaction. It is sent before it is on the leader's
    own disk.

    Apache ZooKeeper 3.9, Leader.PROPOSAL.
    """

    txn: Txn


@message
class ACK:
    """Follower to leader: this transaction is on my disk. With the counter 0: I have
    entered your epoch.

    Apache ZooKeeper 3.9, Leader.ACK.
    """

    zxid: Zxid


@message
class COMMIT:
    """Leader to follower: deliver the transaction with this zxid.

    Apache ZooKeeper 3.9, Leader.COMMIT.
    """

    zxid: Zxid


@message
class INFORM:
    """Leader to observer: deliver this transaction, which is new to you.

    Apache ZooKeeper 3.9, Leader.INFORM.
    """

    txn: Txn


# -- clients' requests, and the answers ------------------------------------------------
# `session` is the number of a client's session, and `cxid` counts its requests. A
# server answers the requests of a session in order.


@message
class WriteRequest:
    """Client to any server: a write, number `cxid` of this session.

    Apache ZooKeeper 3.9, Request.
    """

    session: int
    cxid: int
    operation: Any


@message
class ReadRequest:
    """Client to any server: a read. The answer may be old, but not older than the
    session's own writes.

    Apache ZooKeeper 3.9, CommitProcessor.
    """

    session: int
    cxid: int
    query: Any


@message
class SyncRequest:
    """Client to any server: catch up with the leader first, so that my later reads see
    all that is committed now.

    Apache ZooKeeper 3.9, SyncRequest.
    """

    session: int
    cxid: int


@message
class ConnectRequest:
    """Client to any server: I come from another server, with this session.

    Apache ZooKeeper 3.9, ConnectRequest.
    """

    session: int
    timeout: int = 4000  # milliseconds


@message
class Response:
    """Server to client: the result, as of this zxid.

    Apache ZooKeeper 3.9, ReplyHeader.
    """

    session: int
    cxid: int
    zxid: Zxid
    result: Any


@message
class ConnectionLoss:
    """Server to client: I have lost my leader, and do not know whether your request was
    carried out.

    Apache ZooKeeper 3.9, KeeperException.ConnectionLossException.
    """

    session: int
    cxid: int


# -- requests of a learner's clients ---------------------------------------------------


@message
class REQUEST:
    """Learner to leader: a request of my client.

    Apache ZooKeeper 3.9, Leader.REQUEST.
    """

    session: int
    cxid: int
    type: int  # ZooKeeper's number of the operation
    request: Any
    authinfo: tuple[tuple[str, str], ...] = ()


@message
class SYNC:
    """Leader to learner: you have received all that was committed when your client
    asked. This answers the learner's oldest unanswered sync request.

    Apache ZooKeeper 3.9, Leader.SYNC.
    """


@message
class REVALIDATE:
    """Learner to leader: a client has come to me; is its session still open? The leader
    answers with the same message.

    Apache ZooKeeper 3.9, Leader.REVALIDATE.
    """

    session: int
    timeout: int  # milliseconds
    valid: bool | None = None


@message
class PING:
    """Leader to learner: are you up? The learner answers with its active sessions, each
    with its timeout.

    Apache ZooKeeper 3.9, Leader.PING.
    """

    zxid: Zxid  # the leader's last proposal
    sessions: tuple[tuple[int, int], ...] = ()


PACKETS = frozenset({
    FOLLOWERINFO, OBSERVERINFO, LEADERINFO, ACKEPOCH,
    DIFF, TRUNC, SNAP, NEWLEADER, UPTODATE,
    PROPOSAL, ACK, COMMIT, INFORM,
    REQUEST, SYNC, REVALIDATE, PING,
})  # fmt: skip
"""The messages that belong to one connection between a learner and its leader.

They are ignored if that connection has been closed or replaced meanwhile.
"""

SYNC_TYPE = 9
"""ZooKeeper's number of the operation sync, for REQUEST."""


# -- on disk only ----------------------------------------------------------------------
# Apache ZooKeeper 3.9 has four kinds of files: log, snapshot, acceptedEpoch and
# currentEpoch. Here one journal contains all records, in the order in which they were
# written.


@message
class AcceptedEpoch:
    """Record: the latest epoch that a leader has proposed (in the paper: f.p).

    Apache ZooKeeper 3.9, QuorumPeer.setAcceptedEpoch.
    """

    epoch: int


@message
class CurrentEpoch:
    """Record: the epoch that the server has entered, and its leader (in the paper:
    f.a).

    ZooKeeper's files do not contain the leader. It is here for readers of the journal.

    Apache ZooKeeper 3.9, QuorumPeer.setCurrentEpoch.
    """

    epoch: int
    leader: Address


@message
class Logged:
    """Record: the next transaction of the log.

    Apache ZooKeeper 3.9, FileTxnLog.append.
    """

    txn: Txn


@message
class LoggedRun:
    """Record: the next transactions of the log, written at once. It means the same as
    one `Logged` record for each of them.

    Apache ZooKeeper 3.9, FileTxnLog.append.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:
        # The last zxid is enough, and hashing every transaction would be slow.
        return hash(self.txns[-1].zxid)


@message
class Truncated:
    """Record: the transactions after this zxid are cut off.

    Apache ZooKeeper 3.9, FileTxnLog.truncate.
    """

    zxid: Zxid


@message
class Snapshot:
    """Record: the state at this zxid, which replaces everything before it.

    Apache ZooKeeper 3.9, FileSnap.
    """

    zxid: Zxid
    state: Any


# -- timers ----------------------------------------------------------------------------


@message
class ConnectTimeout:
    """Timer of a learner: the leader has not accepted its connection.

    Apache ZooKeeper 3.9, Learner.connectToLeader.
    """


@message
class ReadTimeout:
    """Timer of a learner: the leader has been silent for too long.

    Apache ZooKeeper 3.9, QuorumPeer.syncLimit.
    """


@message
class InitLimit:
    """Timer of a leader: it has waited too long for the next quorum.

    Apache ZooKeeper 3.9, QuorumPeer.initLimit.
    """


@message
class Tick:
    """Timer of a leader: half a tick has passed.

    Apache ZooKeeper 3.9, QuorumPeer.tickTime.
    """


# -- reconfiguration, whose rules are in `reconfig` ------------------------------------


@message
class COMMITANDACTIVATE:
    """Leader to follower: deliver this transaction. Its configuration is active now,
    and the server with the number `leader` leads.

    Apache ZooKeeper 3.9, Leader.COMMITANDACTIVATE.
    """

    zxid: Zxid
    leader: int


@message
class INFORMANDACTIVATE:
    """Leader to observer: like COMMITANDACTIVATE, but with the whole transaction.

    Apache ZooKeeper 3.9, Leader.INFORMANDACTIVATE.
    """

    txn: Txn
    leader: int


@message
class Proposed:
    """Record: this configuration was proposed, and may become active.

    A new leader also sends it to each learner, to name the configuration with which its
    epoch begins. In Apache's servers, NEWLEADER contains that configuration.

    Apache ZooKeeper 3.9, QuorumPeer.setLastSeenQuorumVerifier.
    """

    configuration: Configuration


@message
class Activated:
    """Record: this configuration is active.

    It is also sent to servers that may still look for a leader in an older
    configuration. In Apache's servers, the notifications of an election contain it.

    Apache ZooKeeper 3.9, QuorumPeer.setQuorumVerifier.
    """

    configuration: Configuration


RECONFIG_PACKETS = frozenset({COMMITANDACTIVATE, INFORMANDACTIVATE, Proposed})
"""The messages that belong to one connection between a learner and its leader.

They are ignored if that connection has been closed or replaced meanwhile.
"""


# -- the members of a simulated ensemble -----------------------------------------------

EPOCHS = 1_000_000
"""A configuration's version is ``epoch * EPOCHS + counter``.

That is easy to read: the zxid (2,1) gives the version 2000001.
"""


@message
class Reconfig:
    """Request: these servers vote from now on, and these observe.

    Apache ZooKeeper 3.9, ReconfigRequest.
    """

    type: ClassVar[int] = 16  # ZooKeeper's number of the operation reconfig

    voters: tuple[Address, ...]
    observers: tuple[Address, ...] = ()


@message
class Members:
    """A configuration, and the transaction that proposes it.

    Apache ZooKeeper 3.9, QuorumMaj.
    """

    voters: tuple[Address, ...]
    observers: tuple[Address, ...] = ()
    version: int = 0

    @property
    def quorum(self) -> Quorum:
        """A majority of the voters."""
        return Majority(frozenset(self.voters))

    @property
    def weightless(self) -> frozenset[Address]:
        """The voters of weight 0. There are none here, because all votes are equal."""
        return frozenset()

    def place(self, server: Address) -> Address | None:
        """Where a member listens: in the simulator, that is simply its name."""
        return server if server in (*self.voters, *self.observers) else None

    def as_of(self, zxid: Zxid) -> Members:
        """The same servers, with a version made of this zxid: 2000001 for (2,1)."""
        return replace(self, version=zxid.epoch * EPOCHS + zxid.counter)


# -- for screens and checks, not for the rules -----------------------------------------


def _quoted(value: Any) -> Any:
    """Put quotes around a text of several words, and leave any other value alone.

    A real server's write is recorded as words. Without quotes, a label would read
    ``Response creates /pizza``.
    """
    return f'"{value}"' if isinstance(value, str) and " " in value else value


# `key_fields` are the fields that the short text of a message shows.
shown(Txn, FOLLOWERINFO, OBSERVERINFO, ACKEPOCH, SNAP, Snapshot, key_fields=("zxid",))
shown(REQUEST, key_fields=("request",))
shown(PING, key_fields=(), heartbeat=True)
shown(Tick, heartbeat=True)
shown(WriteRequest, key_fields=("operation",))
shown(ReadRequest, key_fields=("query",))
shown(SyncRequest, ConnectionLoss, key_fields=())
# `in_short` is a computed field, which the short text shows in place of the real ones.
shown(Ask, Response, key_fields=("in_short",))
shown(Ask, in_short=property(lambda ask: _quoted(ask.what)))
shown(Response, in_short=property(lambda response: _quoted(response.result)))
worded_in(".teaching.words.messages", __name__)
