"""The part that all roles of a ZAB server share: an election, a history, two epochs on
disk, and clients.

The role decides what happens to a request (`submit`), and `give_up` ends the role.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from consensus_lab.kernel import CLIENT, Context, upon
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.messages import (
    NOBODY,
    ZERO,
    AcceptedEpoch,
    ConnectionLoss,
    CurrentEpoch,
    Logged,
    LoggedRun,
    ReadRequest,
    Response,
    Snapshot,
    SyncRequest,
    Truncated,
    Txn,
    Vote,
    WriteRequest,
    ZabState,
    Zxid,
    address_of,
)

ClientRequest = WriteRequest | ReadRequest | SyncRequest
COUNTER_LIMIT = 0xFFFFFFFF
"""The largest counter that fits into the lower 32 bits of a zxid. No transaction gets
it (ZOOKEEPER-1277).
"""


class Settings(NamedTuple):
    """Settings of zoo.cfg, with the names that they have there.

    Apache ZooKeeper 3.9, QuorumPeerConfig.
    """

    tick_time: float = 2.0  # seconds
    init_limit: int = 10  # ticks for discovery, and again for synchronization
    sync_limit: int = 5  # ticks that a leader or a learner may be silent
    # How many recent transactions a leader can send to a learner in place of a
    # snapshot, and how many older ones it may read from its log in addition.
    commit_log_count: int = 500
    from_disk: int = 0  # the older ones
    counter_limit: int = COUNTER_LIMIT  # a new epoch must begin at this counter
    # Without ticking nobody pings, so only a lost connection reveals a crash.
    ticking: bool = True
    # How often a learner tries to connect before it looks for another leader.
    connect_tries: int = 5
    # Whether a leader hangs up on any learner that has been silent for sync_limit.
    # Otherwise it does so only if an ACK is overdue, which stored traces rely on.
    drops_silent: bool = False


@dataclass
class Server(Elector):
    """The data that a server stores in every role.

    Apache ZooKeeper 3.9, QuorumPeer and ZooKeeperServer.
    """

    settings: Settings = field(kw_only=True)
    history: History = field(default_factory=History)
    accepted_epoch: int = 0
    current_epoch: int = 0
    zab_state: ZabState = ZabState.ELECTION
    last_committed: Zxid = ZERO  # as far as this server knows, since it was switched on
    delivered: Zxid = ZERO  # the last zxid that it has announced
    # Requests that arrived while the server was not serving clients.
    waiting: list[ClientRequest] = field(default_factory=list)
    # For each session, the requests that still need an answer, oldest first.
    unanswered: dict[int, list[ClientRequest]] = field(default_factory=dict)
    alarm: str = ""  # what the server has seen that the protocol forbids, if anything

    # -- its disk ----------------------------------------------------------------------

    def initial_vote(self) -> Vote:
        """The vote for itself, with the epoch of its history and its last zxid. An
        observer has no vote.
        """
        if address_of(self.sid) not in self.quorum.members:
            return NOBODY
        return Vote(self.current_epoch, self.history.last_processed, self.sid)

    def restore(self, record: Any) -> None:
        """Replay the journal. All logged transactions are processed, because any of
        them may be committed.
        """
        match record:
            case AcceptedEpoch(epoch):
                self.accepted_epoch = epoch
            case CurrentEpoch(epoch, _):
                self.current_epoch = epoch
            case Logged(txn):
                self.history.append(txn)
                self.history.fast_forward()
            case LoggedRun(txns):
                self.history.extend(txns)
                self.history.fast_forward()
            case Truncated(zxid):
                self.history.truncate(zxid)
            case Snapshot():
                self.history.install(record)
            case _:
                raise TypeError(
                    f"a ZAB server finds {record!r} in its journal, "
                    "which it cannot have written"
                )

    # -- delivering --------------------------------------------------------------------

    def process_next(self, ctx: Context) -> None:
        """Apply and announce the next transaction, because it is committed, and answer
        its client.
        """
        txn, result = self.history.process_next()
        self.last_committed = txn.zxid
        self.announce(txn, ctx)
        self.answered(txn.session, txn.cxid, result, ctx)

    def learn_that_all_is_committed(self, zxid: Zxid, ctx: Context) -> None:
        """Announce all processed transactions, because a quorum has the history with
        which this epoch begins.
        """
        self.last_committed = zxid
        for txn in self.history.after(self.delivered):
            if txn.zxid <= self.history.last_processed:
                self.announce(txn, ctx)

    def announce(self, txn: Txn, ctx: Context) -> None:
        """Announce a committed transaction as a decision, which the invariants then
        see. The paper calls this "to deliver".
        """
        self.delivered = txn.zxid
        ctx.decide(txn)

    # -- its clients -------------------------------------------------------------------

    @upon(WriteRequest)
    @upon(ReadRequest)
    @upon(SyncRequest)
    def accept(self, request: ClientRequest, ctx: Context) -> None:
        """Take a client's request. It waits until the server is in contact with a
        quorum.
        """
        if self.zab_state is ZabState.BROADCAST:
            self.serve(request, ctx)
        else:
            self.waiting.append(request)

    def serve_waiting(self, ctx: Context) -> None:
        """Handle the requests that have waited for a leader."""
        waiting, self.waiting = self.waiting, []
        for request in waiting:
            self.accept(request, ctx)

    def serve(self, request: ClientRequest, ctx: Context) -> None:
        """Answer a read at once, unless a write of the same session comes before it.
        Send writes to the role.
        """
        earlier_requests = self.unanswered.get(request.session)
        if isinstance(request, ReadRequest) and not earlier_requests:
            self.answer_read(request, ctx)
            return
        self.unanswered.setdefault(request.session, []).append(request)
        if not isinstance(request, ReadRequest):
            self.submit(request, ctx)

    def answered(self, session: int, cxid: int, result: Any, ctx: Context) -> None:
        """Answer a request that was carried out, and the reads of the same session that
        waited for it.
        """
        requests = self.unanswered.get(session, [])  # oldest first
        if not requests or requests[0].cxid != cxid:
            return  # its client is at another server
        requests.pop(0)
        self.respond(session, cxid, result, ctx)
        while requests and isinstance(read := requests[0], ReadRequest):
            self.answer_read(read, ctx)
            requests.pop(0)
        if not requests:
            del self.unanswered[session]

    def answer_read(self, request: ReadRequest, ctx: Context) -> None:
        """Answer a read from the state of this server."""
        result = self.history.application.read(request.query)
        self.respond(request.session, request.cxid, result, ctx)

    def respond(self, session: int, cxid: int, result: Any, ctx: Context) -> None:
        """Answer a client at once. A quorum of disks has what the answer says, so it
        need not wait for this disk.
        """
        response = Response(session, cxid, self.history.last_processed, result)
        ctx.send(CLIENT, response, eager=True)  # `eager`: without waiting for the disk

    def lose_clients(self, ctx: Context) -> None:
        """Tell all clients that the leader is lost. The server cannot know whether
        their requests will be done.
        """
        for session, requests in sorted(self.unanswered.items()):
            for request in requests:
                ctx.send(CLIENT, ConnectionLoss(session, request.cxid), eager=True)
        self.unanswered = {}

    # -- each role defines `submit` and `give_up` --------------------------------------

    def submit(self, request: WriteRequest | SyncRequest, ctx: Context) -> None:
        """Have a client's request carried out in the order of all requests."""
        raise NotImplementedError(f"{type(self).__name__} must define submit")

    def give_up(self, reason: str, ctx: Context) -> None:
        """End this role, and look for a leader again."""
        raise NotImplementedError(f"{type(self).__name__} must define give_up")

    def sound_alarm(self, reason: str, ctx: Context) -> None:
        """Note a situation that no failure explains. ZooKeeper ends the process
        here.
        """
        self.alarm = reason
        self.give_up(reason, ctx)

    # -- what subclasses change --------------------------------------------------------

    def quorum_after(self, txns: Iterable[Txn]) -> Quorum:
        """Return the quorums of the ensemble after these transactions are delivered.

        Here the members never change. A subclass with reconfiguration overrides this.
        """
        return self.quorum

    @property
    def config_version(self) -> int:
        """The version of the ensemble's configuration. It stays 0 unless servers join
        and leave: see `reconfig`.
        """
        return 0

    # -- for screens and checks, not for the rules -------------------------------------

    @property
    def log(self) -> tuple[Zxid, ...]:
        """The zxids of the log, after the last snapshot."""
        return tuple(txn.zxid for txn in self.history.log)

    @property
    def replica(self) -> Any:
        """The state of the application, as a value."""
        return self.history.application.snapshot()
