"""The part that followers and observers share: find the leader, enter its epoch, and
take over its history.

A learner only accepts messages of its leader on the present connection. All that it
sends waits for its own disk.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field

from consensus_lab.kernel import Context, Disconnected, upon
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    DIFF,
    FOLLOWERINFO,
    LEADERINFO,
    NEWLEADER,
    OBSERVERINFO,
    PING,
    REQUEST,
    REVALIDATE,
    SNAP,
    SYNC,
    SYNC_TYPE,
    TRUNC,
    UPTODATE,
    AcceptedEpoch,
    Closed,
    Connect,
    Connected,
    ConnectRequest,
    ConnectTimeout,
    CurrentEpoch,
    ReadTimeout,
    Snapshot,
    State,
    SyncMode,
    SyncRequest,
    Truncated,
    Txn,
    WriteRequest,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.server import Server

LEARNING = (State.FOLLOWING, State.OBSERVING)
CONNECT_WITHIN = 0.2  # seconds


@dataclass
class Learner(Server):
    """A follower or an observer, which takes over the history of its leader.

    Junqueira, Reed and Serafini (2011), section 4, a follower.
    Apache ZooKeeper 3.9, Learner.
    """

    connection: int = 0  # the number of connections so far
    connected: bool = False
    tries: int = 0  # how often it has sent Connect without getting an answer
    sync_mode: SyncMode = SyncMode.NONE
    received: Snapshot | None = None  # the leader's snapshot, until NEWLEADER arrives
    # Whether it was told to truncate to a point before its own snapshot, and has not
    # yet asked a leader for a new snapshot.
    needs_snapshot: bool = False
    # The proposals that arrived during synchronization (packetsNotLogged), and the
    # zxids of those that are committed (packetsCommitted). Commits arrive in order, so
    # `to_commit` always matches the beginning of `not_logged`.
    not_logged: list[Txn] = field(default_factory=list)
    to_commit: list[Zxid] = field(default_factory=list)
    # The sync requests of its clients that the leader has not answered yet.
    syncing: list[SyncRequest] = field(default_factory=list)

    # -- phase 1: discovery ------------------------------------------------------------

    def find_leader(self, ctx: Context) -> None:
        """Connect to the leader that was elected."""
        self.zab_state = ZabState.DISCOVERY
        self.connection += 1
        self.call(ctx)

    def call(self, ctx: Context) -> None:
        """Send a connection request. The server may not know yet that it leads, or not
        lead anymore.
        """
        self.tries += 1
        ctx.send(str(self.leader), Connect(self.connection))
        ctx.set_timer(ConnectTimeout(), CONNECT_WITHIN)

    @upon(ConnectTimeout, when=LEARNING)
    def call_again(self, overdue: ConnectTimeout, ctx: Context) -> None:
        """Reconnect, and after several attempts look for another leader."""
        if self.tries < self.settings.connect_tries:
            self.call(ctx)
        else:
            self.give_up("the leader does not answer", ctx)

    @upon(Connected, when=LEARNING)
    def register(self, accepted: Connected, ctx: Context) -> None:
        """Tell the leader who this is, and which epoch it has accepted
        (registerWithLeader).
        """
        # Ignore the answer to an earlier connection, and a second answer to this one.
        is_current = (
            ctx.sender == self.leader and accepted.connection == self.connection
        )
        if not is_current or self.connected:
            return
        self.connected = True
        self.tries = 0
        ctx.cancel_timer(ConnectTimeout())
        self.await_leader(self.settings.init_limit, ctx)
        info = FOLLOWERINFO if self.state is State.FOLLOWING else OBSERVERINFO
        ctx.reply(info(Zxid(self.accepted_epoch, 0), self.sid, self.config_version))

    @upon(LEADERINFO, when=LEARNING)
    def accept_epoch(self, info: LEADERINFO, ctx: Context) -> None:
        """Accept the leader's epoch if it is later than every epoch accepted so far.
        The same epoch is accepted only once.
        """
        if info.zxid.epoch < self.accepted_epoch:
            self.give_up("the leader's epoch is over", ctx)
            return
        counted = info.zxid.epoch > self.accepted_epoch
        if counted:
            self.accepted_epoch = info.zxid.epoch
            ctx.force(AcceptedEpoch(self.accepted_epoch))
        self.zab_state = ZabState.SYNCHRONIZATION
        ctx.reply(ACKEPOCH(self.how_far(), self.current_epoch if counted else -1))

    def how_far(self) -> Zxid:
        """The zxid to report in ACKEPOCH, which is normally the last one in the log.

        A learner that needs a snapshot reports a zxid of a future epoch instead. No log
        contains that zxid, so the leader can only answer with a snapshot.

        The learner still counts toward the quorum. The leader that told it to truncate
        its log had a later epoch, and so has every leader after that one. Any other
        leader believes that the learner is ahead, and drops it. That is why the false
        zxid is reported only once.
        """
        needs_snapshot = self.needs_snapshot
        self.needs_snapshot = False
        if needs_snapshot:
            return Zxid(self.accepted_epoch + 1, 0)
        return self.history.last_processed

    # -- phase 2: synchronization ------------------------------------------------------

    @upon(DIFF, when=LEARNING)
    def take_diff(self, diff: DIFF, ctx: Context) -> None:
        """Keep the whole log."""
        self.sync_mode = SyncMode.DIFF

    @upon(TRUNC, when=LEARNING)
    def truncate(self, trunc: TRUNC, ctx: Context) -> None:
        """Truncate the log, on disk first. A snapshot cannot be truncated, so in that
        case another one is needed (ZOOKEEPER-1549).

        Judging by its source code, ZooKeeper 3.9 cuts the log, loads the same snapshot
        again with all that is in it, and goes on.
        """
        # `base` is the snapshot with which the history begins.
        if trunc.zxid < self.history.base.zxid:
            self.needs_snapshot = True
            self.give_up("a snapshot cannot be cut", ctx)
            return
        self.sync_mode = SyncMode.TRUNC
        ctx.force(Truncated(trunc.zxid))
        self.history.truncate(trunc.zxid)

    @upon(SNAP, when=LEARNING)
    def take_snapshot(self, snap: SNAP, ctx: Context) -> None:
        """Install a snapshot from the leader.

        Keep the old history until NEWLEADER, because the leader may crash before.
        """
        self.sync_mode = SyncMode.SNAP
        self.received = Snapshot(snap.zxid, snap.state)  # installed at NEWLEADER

    @upon(NEWLEADER, when=LEARNING)
    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        """Write the history to disk, then the epoch, then acknowledge NEWLEADER
        (ZOOKEEPER-3911, 4643, 4646, 4785).
        """
        self.persist_history(ctx)
        self.persist_epoch(newleader.zxid.epoch, ctx)
        ctx.reply(ACK(newleader.zxid))
        self.await_leader(self.settings.sync_limit, ctx)

    def persist_history(self, ctx: Context) -> None:
        """Write to disk what the leader has sent as committed, after the old log or
        after the leader's snapshot.
        """
        if self.received is not None:  # the leader has sent a snapshot
            ctx.force(self.received)
            self.history.install(self.received)
            self.received = None
        for txn in self.committed_proposals():
            self.keep(txn, ctx)  # writes it to the log on disk
            self.history.append(txn)
            self.history.process_next()

    def committed_proposals(self) -> Sequence[Txn]:
        """The proposals whose commits have come. The others stay for later
        (ZOOKEEPER-4394).
        """
        count = len(self.to_commit)
        committed = self.not_logged[:count]
        self.not_logged = self.not_logged[count:]
        self.to_commit = []
        return committed

    def persist_epoch(self, epoch: int, ctx: Context) -> None:
        """Write the new epoch to disk. This server now has the history with which the
        epoch began.
        """
        self.current_epoch = epoch
        ctx.force(CurrentEpoch(epoch, str(self.leader)))

    @upon(UPTODATE, when=LEARNING)
    def go_live(self, uptodate: UPTODATE, ctx: Context) -> None:
        """Commit the history, because a quorum has it, and serve clients."""
        ctx.reply(ACK(Zxid(self.current_epoch, 0)))
        self.zab_state = ZabState.BROADCAST
        self.sync_mode = SyncMode.NONE
        self.update_election_vote(self.current_epoch)
        self.learn_that_all_is_committed(self.history.last_processed, ctx)
        self.take_over_the_rest(ctx)  # what has arrived since NEWLEADER
        # Without `ticking` the leader sends no pings, so its silence means nothing.
        if self.settings.ticking:
            self.await_leader(self.settings.sync_limit, ctx)
        else:
            ctx.cancel_timer(ReadTimeout())
        self.serve_waiting(ctx)

    def queue_proposal(self, txn: Txn, ctx: Context) -> None:
        """Keep a proposal during synchronization. It is logged when its commit or
        UPTODATE comes.
        """
        if self.leaves_gap(txn.zxid):
            self.sound_alarm(f"after {self.not_logged[-1].zxid} comes {txn.zxid}", ctx)
        else:
            self.not_logged.append(txn)

    def is_duplicate(self, txn: Txn) -> bool:
        """Whether the history that came with the new epoch already contains this
        transaction.
        """
        last = self.not_logged[-1].zxid if self.not_logged else self.history.last_logged
        # While a snapshot waits to replace the old log, nothing counts as a duplicate.
        has_new_snapshot = self.received is not None
        return not has_new_snapshot and txn.zxid <= last

    def leaves_gap(self, zxid: Zxid) -> bool:
        """Whether a proposal is missing before this one.

        Within an epoch there are no gaps (enforceContinuousProposal).
        """
        last = self.not_logged[-1].zxid if self.not_logged else None
        return (
            last is not None
            and zxid.epoch <= last.epoch
            and zxid != Zxid(last.epoch, last.counter + 1)
        )

    def queue_commit(self, zxid: Zxid, ctx: Context) -> None:
        """Keep a commit during synchronization. It must be for the first proposal
        without one.
        """
        # `not_logged` has the queued proposals, and `to_commit` the zxids of the first
        # ones, whose commits have come.
        position = len(self.to_commit)
        if position >= len(self.not_logged) or self.not_logged[position].zxid != zxid:
            self.sound_alarm(f"{zxid} is committed, and was not the next proposal", ctx)
        else:
            self.to_commit.append(zxid)

    # -- its clients -------------------------------------------------------------------

    def submit(self, request: WriteRequest | SyncRequest, ctx: Context) -> None:
        """Send a client's request to the leader, which puts all requests in one
        order.
        """
        if isinstance(request, SyncRequest):
            self.syncing.append(request)
            # A sync has no operation to carry.
            packet = REQUEST(request.session, request.cxid, SYNC_TYPE, None)
        else:
            operation = request.operation
            packet = REQUEST(request.session, request.cxid, operation.type, operation)
        ctx.send(str(self.leader), packet)

    @upon(SYNC, when=LEARNING)
    def finish_sync(self, sync: SYNC, ctx: Context) -> None:
        """Answer a client's sync. Everything that was committed when it asked has
        arrived before this message.
        """
        request = self.syncing.pop(0)
        self.answered(request.session, request.cxid, None, ctx)  # a sync has no result

    @upon(ConnectRequest, when=LEARNING)
    def ask_for_session(self, asked: ConnectRequest, ctx: Context) -> None:
        """Ask the leader whether the session of a client that comes from another server
        is still open.
        """
        if self.zab_state is ZabState.BROADCAST:
            ctx.send(str(self.leader), REVALIDATE(asked.session, asked.timeout))

    @upon(REVALIDATE, when=LEARNING)
    def answer_client(self, answer: REVALIDATE, ctx: Context) -> None:
        """Tell the client whether its session is open."""
        # Connecting is no numbered request, so its answer has the cxid 0.
        self.respond(answer.session, 0, answer.valid, ctx)

    # -- contact with the leader -------------------------------------------------------

    def await_leader(self, limit: int, ctx: Context) -> None:
        """Set a timer of this number of ticks for the leader's next message."""
        ctx.set_timer(ReadTimeout(), limit * self.settings.tick_time)

    @upon(PING, when=LEARNING)
    def answer_ping(self, ping: PING, ctx: Context) -> None:
        """Answer a ping, except during synchronization, when the leader expects an ACK
        first.
        """
        if self.zab_state is ZabState.BROADCAST:
            ctx.reply(ping)
        self.await_leader(self.settings.sync_limit, ctx)

    @upon(ReadTimeout, when=LEARNING)
    def lose_patience(self, silence: ReadTimeout, ctx: Context) -> None:
        """Look for a leader again, because this one is silent. It should ping twice in
        each tick.
        """
        self.give_up("the leader is silent", ctx)

    @upon(Closed, when=LEARNING)
    @upon(Disconnected, when=LEARNING)
    def lose_leader(self, reason: Closed | Disconnected, ctx: Context) -> None:
        """Look for a leader again, because the connection is lost."""
        if ctx.sender == self.leader and self.connected:
            self.leader = None  # so that `hang_up` sends it no Closed
            self.give_up("the leader is gone", ctx)

    def hang_up(self, ctx: Context) -> None:
        """Stop following this leader, and forget all that it has sent and that is not
        on disk.
        """
        if self.leader is not None:
            ctx.send(self.leader, Closed())
        ctx.cancel_timer(ConnectTimeout())
        ctx.cancel_timer(ReadTimeout())
        self.connected = False
        self.tries = 0
        self.sync_mode = SyncMode.NONE
        self.received = None
        self.not_logged = []
        self.to_commit = []
        self.syncing = []

    # -- Follower and Observer define these methods ------------------------------------

    def keep(self, txn: Txn, ctx: Context) -> None:
        """Write a transaction to the log."""
        raise NotImplementedError(f"{type(self).__name__} must define keep")

    def take_over_the_rest(self, ctx: Context) -> None:
        """Handle what has come between NEWLEADER and UPTODATE."""
        raise NotImplementedError(
            f"{type(self).__name__} must define take_over_the_rest"
        )
