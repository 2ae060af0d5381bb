"""The messages, records and timers of ZAB. Each packet has the fields of ZooKeeper's,
in the same order.

Packets have their names in capitals, as in Apache ZooKeeper 3.9, Leader and
LearnerHandler. Bytes of a packet that are missing here are constants (a protocol
version) or belong to the application (the time and digest of a transaction).
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum
from typing import Any, ClassVar

from consensus_lab.kernel import Address, message
from consensus_lab.kernel.display import brief, message_text
from consensus_lab.kernel.quorum import Majority, Quorum
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Look, tone_number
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


# -- reconfiguration, whose rules are in `variants` ------------------------------------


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


def _request_label(request: REQUEST) -> str:
    if request.type == SYNC_TYPE:
        return "REQUEST (sync)"
    return f"REQUEST ({message_text(request.request)})"


def _revalidate_label(revalidate: REVALIDATE) -> str:
    # `valid` is None in the learner's question, and True or False in the answer.
    words = {None: tr("open?"), True: tr("open"), False: tr("closed")}
    return f"REVALIDATE ({words[revalidate.valid]})"


def _response_label(response: Response) -> str:
    if response.cxid == 0:  # the answer to a ConnectRequest
        return tr("session open") if response.result else tr("session closed")
    if isinstance(response.result, int | str):
        return message_text(response)
    return "Response"


# `shown` says how screens abbreviate a message: `key_fields` are the fields that its
# short text shows, `on_arrow` labels its arrow, and `on_clock` names a running timer.
shown(Connect, on_arrow=lambda _: "Connect")
shown(Connected, on_arrow=lambda _: "Connected")
shown(Txn, FOLLOWERINFO, OBSERVERINFO, ACKEPOCH, SNAP, Snapshot, key_fields=("zxid",))
shown(REQUEST, key_fields=("request",), on_arrow=_request_label)
shown(REVALIDATE, on_arrow=_revalidate_label)
shown(PING, key_fields=(), heartbeat=True)
shown(Tick, heartbeat=True)
shown(
    WriteRequest,
    key_fields=("operation",),
    on_arrow=lambda request: message_text(request.operation),
)
shown(ReadRequest, key_fields=("query",))
shown(SyncRequest, ConnectionLoss, key_fields=())
shown(
    ConnectRequest,
    on_arrow=lambda request: tr("session {session}", session=request.session),
)
# `in_short` is a computed field, which the short text shows in place of the real ones.
shown(Ask, key_fields=("in_short",), in_short=property(lambda ask: _quoted(ask.what)))
shown(Response, in_short=property(lambda response: _quoted(response.result)))
shown(Response, key_fields=("in_short",), on_arrow=_response_label)
# `on_clock` gives the words with which a screen names a running timer.
shown(ConnectTimeout, on_clock=lambda *_: tr("the attempt to connect"))
shown(ReadTimeout, on_clock=lambda *_: tr("the wait for the leader"))
shown(InitLimit, on_clock=lambda *_: tr("the wait for a quorum"))
shown(Tick, on_clock=lambda *_: tr("the next ping"))


# -- on the board: the token that travels, and what its bubble says --------------------


def _write_token(zxid: Zxid, look: Look) -> Chip:
    """A transaction, drawn like its box in a log."""
    return Chip(str(zxid), tone_number(zxid.epoch), look)


def _commit_token(zxid: Zxid) -> Chip:
    """A bare zxid would look like a write for a server that has stored it already."""
    return _write_token(zxid, "solid")._replace(label=tr("commit"))


def _epoch_token(zxid: Zxid, sign: str = "") -> Chip:
    return Chip(tr("epoch {number}", number=zxid.epoch) + sign, tone_number(zxid.epoch))


def _ack_token(ack: ACK) -> Chip:
    return Chip(f"✓ {ack.zxid}" if ack.zxid.counter else "✓", "green")


def _ack_speech(ack: ACK) -> str:
    if ack.zxid.counter == 0:
        return tr("I have your log and am in epoch {epoch}.", epoch=ack.zxid.epoch)
    return tr("I have stored write {zxid}.", zxid=str(ack.zxid))


def _info_speech(info: FOLLOWERINFO | OBSERVERINFO) -> str:
    if info.zxid.epoch == 0:
        return tr("I have not accepted any epoch yet.")
    return tr("The last epoch that I accepted is {epoch}.", epoch=info.zxid.epoch)


def _leaderinfo_speech(info: LEADERINFO) -> str:
    return tr("Promise to obey no leader before epoch {epoch}.", epoch=info.zxid.epoch)


def _ackepoch_speech(ack: ACKEPOCH) -> str:
    if ack.current_epoch == -1:
        return tr("I had accepted this epoch before. Do not count me.")
    if ack.zxid == ZERO:
        return tr("I accept your epoch. My log is empty.")
    if ack.zxid.counter == 0:  # it is no write, but the start of an epoch
        return tr("I accept your epoch and report zxid {zxid}.", zxid=str(ack.zxid))
    return tr("I accept your epoch. My last write is {zxid}.", zxid=str(ack.zxid))


def _ackepoch_token(ack: ACKEPOCH) -> Chip:
    if ack.current_epoch == -1:
        return Chip(tr("no promise"), "amber")
    if ack.zxid.counter == 0:
        return Chip("✓", "green")
    return Chip(tr("up to {zxid}", zxid=str(ack.zxid)), "green")


def _trunc_speech(trunc: TRUNC) -> str:
    if trunc.zxid == ZERO:
        return tr("Delete your whole log.")
    if trunc.zxid.counter == 0:  # it is no write, but the start of an epoch
        return tr("Delete every write from epoch {epoch} on.", epoch=trunc.zxid.epoch)
    return tr("Delete every write after {zxid}.", zxid=str(trunc.zxid))


def _newleader_speech(newleader: NEWLEADER) -> str:
    epoch = newleader.zxid.epoch
    return tr("That was my log. Epoch {epoch} begins with it.", epoch=epoch)


def _proposal_speech(proposal: PROPOSAL) -> str:
    return tr("Store write {zxid}.", zxid=str(proposal.txn.zxid))


def _commit_speech(commit: COMMIT) -> str:
    return tr("Write {zxid} is committed. Apply it.", zxid=str(commit.zxid))


def _inform_speech(inform: INFORM) -> str:
    return tr("Here is write {zxid}. It is committed.", zxid=str(inform.txn.zxid))


def _operation_token(operation: Any) -> Chip:
    match operation:
        case Increment(int(amount)):
            return Chip(f"{amount:+}", look="hollow")
        case Put(key, value):
            return Chip(f"{key}={brief(value)}", look="hollow")
    return Chip(tr("write"), look="hollow")


def _write_speech(request: WriteRequest) -> str:
    match request.operation:
        case Increment(amount):
            return tr("Please add {amount} to the total.", amount=amount)
        case Put(key, value):
            return tr("Please set {key} to {value}.", key=key, value=brief(value))
        case Delete(key):
            return tr("Please delete {key}.", key=key)
        case CloseSession():
            return tr("Please end session {session}.", session=request.session)
        case Reconfig(voters):
            return tr("Please make {who} the voters.", who=tr(", ").join(voters))
    return tr("Please carry out this write.")


def _read_speech(request: ReadRequest) -> str:
    if isinstance(request.query, Get):
        return tr("What is the value of {key}?", key=request.query.key)
    if isinstance(request.query, Total) or request.query == "Total":  # as stories say
        return tr("What is the total?")
    return tr("What does your data say?")


def _request_token(request: REQUEST) -> Chip:
    is_sync = request.type == SYNC_TYPE
    return Chip("sync") if is_sync else _operation_token(request.request)


def _request_speech(request: REQUEST) -> str:
    if request.type == SYNC_TYPE:
        return tr("Tell me when I have all that is committed.")
    return tr("My client asks for this write.")


def _session_speech(session: int, is_open: bool | None) -> str:
    """A question about a session if `is_open` is None, and otherwise its answer."""
    if is_open is None:
        return tr("Is session {session} still open?", session=session)
    if is_open:
        return tr("Session {session} is still open.", session=session)
    return tr("Session {session} has ended.", session=session)


def _answer_token(is_yes: bool | None) -> Chip:
    if is_yes is None:
        return Chip("?")
    return Chip("✓", "green") if is_yes else Chip("✗", "red")


def _has_short_result(response: Response) -> bool:
    """A recorded write is answered with its description, which is too long to show."""
    result = response.result
    return isinstance(result, int) or (isinstance(result, str) and " " not in result)


def _response_token(response: Response) -> Chip:
    if response.cxid == 0:  # the answer to a ConnectRequest
        return _answer_token(bool(response.result))
    if _has_short_result(response):
        return Chip(brief(response.result), "green")
    return _answer_token(not isinstance(response.result, Refused))


def _response_speech(response: Response) -> str:
    if response.cxid == 0 and isinstance(response.result, bool):
        return _session_speech(response.session, response.result)
    if isinstance(response.result, Refused):
        return tr("Your request is rejected.")
    if _has_short_result(response):
        return tr("Done. The result is {value}.", value=brief(response.result))
    return tr("Done.")


shown(Connect, token=lambda _: Chip("?"), speech=lambda _: tr("May I join you?"))
shown(Connected, token=lambda _: Chip("✓", "green"))
shown(Connected, speech=lambda _: tr("Yes, you are connected."))
shown(Closed, token=lambda _: Chip(tr("hang up")))
shown(Closed, speech=lambda _: tr("I am closing our connection."))
shown(PING, token=lambda _: Chip("♥"), speech=lambda _: tr("I am still here."))

shown(FOLLOWERINFO, OBSERVERINFO, token=lambda info: _epoch_token(info.zxid))
shown(FOLLOWERINFO, OBSERVERINFO, speech=_info_speech)
shown(LEADERINFO, token=lambda info: _epoch_token(info.zxid, "?"))
shown(LEADERINFO, speech=_leaderinfo_speech)
shown(ACKEPOCH, token=_ackepoch_token, speech=_ackepoch_speech)

shown(DIFF, token=lambda _: Chip(tr("keep")))
shown(DIFF, speech=lambda _: tr("Keep your log. I will send whatever it lacks."))
shown(TRUNC, token=lambda _: Chip(tr("truncate"), "amber"), speech=_trunc_speech)
shown(SNAP, token=lambda snap: Chip(tr("snapshot"), tone_number(snap.zxid.epoch)))
shown(SNAP, speech=lambda _: tr("Replace all your data with this copy of mine."))
shown(NEWLEADER, token=lambda new: _epoch_token(new.zxid), speech=_newleader_speech)
shown(UPTODATE, token=lambda _: Chip(tr("ready"), "green"))
shown(UPTODATE, speech=lambda _: tr("I lead, and a quorum has my log. Serve clients."))

shown(PROPOSAL, token=lambda proposal: _write_token(proposal.txn.zxid, "hollow"))
shown(PROPOSAL, speech=_proposal_speech)
shown(ACK, token=_ack_token, speech=_ack_speech)
shown(COMMIT, COMMITANDACTIVATE, token=lambda sent: _commit_token(sent.zxid))
shown(COMMIT, speech=_commit_speech)
shown(
    INFORM, INFORMANDACTIVATE, token=lambda sent: _write_token(sent.txn.zxid, "solid")
)
shown(INFORM, speech=_inform_speech)

shown(WriteRequest, token=lambda request: _operation_token(request.operation))
shown(WriteRequest, speech=_write_speech)
shown(ReadRequest, token=lambda _: Chip("?"), speech=_read_speech)
shown(SyncRequest, SYNC, token=lambda _: Chip("sync"))
shown(SyncRequest, speech=lambda _: tr("Please catch up with your leader."))
shown(SYNC, speech=lambda _: tr("I have sent you all commits up to your request."))
shown(REQUEST, token=_request_token, speech=_request_speech)
shown(Response, token=_response_token, speech=_response_speech)
shown(ConnectionLoss, token=lambda _: Chip("?", "amber"))
shown(
    ConnectionLoss, speech=lambda _: tr("I cannot tell whether your request was done.")
)
shown(ConnectRequest, token=lambda _: Chip("?"))
shown(ConnectRequest, speech=lambda request: _session_speech(request.session, None))
shown(REVALIDATE, token=lambda sent: _answer_token(sent.valid))
shown(REVALIDATE, speech=lambda sent: _session_speech(sent.session, sent.valid))

shown(Proposed, Activated, token=lambda _: Chip(tr("members")))
shown(Proposed, speech=lambda _: tr("This is my latest list of members."))
shown(Activated, speech=lambda _: tr("This list of members is in force."))
shown(
    COMMITANDACTIVATE,
    INFORMANDACTIVATE,
    speech=lambda _: tr("The new list of members is committed. Use it."),
)
