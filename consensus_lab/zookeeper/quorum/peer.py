"""The process of a ZooKeeper server in an ensemble: the `Peer` of `protocols.zab`, serving real clients.

The rules for election, synchronisation and broadcast come from `protocols.zab`, and those for several transactions at
once from `batches`. `handshake` and `lost_data` guard against faulty servers and emptied ones. This module adds only
the messages that learners need to serve clients: forwarded writes, syncs, and sessions that move. They go to a
ZooKeeper server, where the lessons have a simple application.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.protocols.zab.learner import LEARNING
from consensus_lab.protocols.zab.messages import (
    PING,
    REQUEST,
    REVALIDATE,
    SYNC,
    SYNC_TYPE,
    State,
    SyncRequest,
    ZabState,
    Zxid,
)
from consensus_lab.zookeeper.quorum.lost_data import LostDataPeer
from consensus_lab.zookeeper.quorum.messages import (
    DiskStalled,
    LeaderRefuses,
    NoQuorum,
    Requests,
    StillComing,
    WriteSoFar,
)
from consensus_lab.zookeeper.quorum.notifications import LAST_ROUND, zxid_of
from consensus_lab.zookeeper.quorum.observer_master import ObserverMaster, ObserverTick, OfObserver
from consensus_lab.zookeeper.quorum.replica import ClientService, ServerHistory
from consensus_lab.zookeeper.quorum.snapshots import SnapshotLimit


class GivenUp(NamedTuple):
    """Why a server has left its role, and how far it had come. Only the server's log reads this."""

    reason: str
    state: State
    zab_state: ZabState
    leader: Address | None  # None for a learner whose connection was closed by the other end
    missing: frozenset[Address]  # the voters that a leader lacked, if they cost it its quorum


@dataclass
class QuorumPeer(LostDataPeer):
    """Apache ZooKeeper 3.9, QuorumPeer, and the parts of LearnerHandler and Follower that serve clients."""

    history: ServerHistory = field(kw_only=True)
    takes_observers: bool = field(default=False, kw_only=True)  # whether observers may follow this server
    observer_master: ObserverMaster = field(default_factory=ObserverMaster, init=False)
    snapshot_limit: SnapshotLimit = field(default_factory=SnapshotLimit, kw_only=True)
    read_only_after: float = field(default=0, kw_only=True)  # seconds without a leader until clients may read; 0: never
    is_searching: bool = field(default=False, init=False)  # whether this server looks for a leader
    given_up: GivenUp | None = field(default=None, init=False, repr=False, compare=False)  # its last role

    @property
    def client_service(self) -> ClientService:
        """The part of this server that serves its clients."""
        return self.history.application.client_service

    def after_rule(self, ctx: Context) -> None:
        """Pass new commits on to observers. Then start or stop serving clients, depending on this server's role."""
        super().after_rule(ctx)
        self.observer_master.inform(self, ctx)
        serves = self.zab_state is ZabState.BROADCAST and self.state is not State.LOOKING
        if serves and not self.history.serving:
            self.history.serve(leading=self.state is State.LEADING, observing=self.state is State.OBSERVING)
        elif not serves:
            self.history.stop_serving()
        if self.read_only_after and not self.lacks_data:
            self.watch_for_quorum(ctx)

    def look_for_leader(self, ctx: Context) -> None:
        """After the last round that can be sent, begin again with round 1, as after a restart.

        One faulty vote can take all members there. Refusing late rounds would not help: whatever the limit is, members
        that were taken to it would refuse each other's next round. (Apache's counter overflows, to the same effect.)
        """
        if self.logical_clock >= LAST_ROUND:
            self.logical_clock = 0
        super().look_for_leader(ctx)

    def give_up(self, reason: str, ctx: Context) -> None:
        """Also keep what the log will say of it."""
        missing = self.missing_voters(ctx) if self.state is State.LEADING else frozenset()
        self.given_up = GivenUp(reason, self.state, self.zab_state, self.leader, missing)
        super().give_up(reason, ctx)

    def missing_voters(self, ctx: Context) -> frozenset[Address]:
        """Return the voters that have not come as far as this leader, or none if a quorum has."""
        if self.zab_state is ZabState.BROADCAST:
            there = {each for each, handler in self.handlers.items() if self.tick <= handler.deadline}
        elif self.zab_state is ZabState.SYNCHRONIZATION:
            there = self.entered
        else:
            there = self.electing if self.epoch_chosen else self.connecting
        there = {ctx.me, *there} - self.without_data
        return frozenset() if self.quorum.reached(there) else frozenset(self.quorum.members - there)

    # -- without a quorum ----------------------------------------------------------------------------------------------

    def watch_for_quorum(self, ctx: Context) -> None:
        """Start the timer for read-only service when the leader is lost. Stop both when there is a new leader."""
        looks = self.state is State.LOOKING
        if looks and not self.is_searching:
            ctx.set_timer(NoQuorum(), self.read_only_after)
        elif not looks and self.is_searching:
            ctx.cancel_timer(NoQuorum())
            self.history.stop_reading()
        self.is_searching = looks

    @upon(NoQuorum, when=State.LOOKING)
    def serve_reads(self, overdue: NoQuorum, ctx: Context) -> None:
        """Answer reads of clients that accept a read-only server."""
        self.history.serve_reads()

    def process_to(self, last: Zxid, ctx: Context) -> None:
        super().process_to(last, ctx)
        self.last_committed = last

    # -- a leader ------------------------------------------------------------------------------------------------------

    def synchronise(self, learner: Address, ctx: Context) -> None:
        """Send an observer away if it needs the tree, and too many others are being sent it."""
        summary = self.handlers[learner].summary
        assert summary is not None
        if refusal := self.snapshot_limit.refusal(self, self.handlers, learner, summary.zxid):
            self.drop(learner, refusal, ctx)
        else:
            super().synchronise(learner, ctx)

    def queue(self, learner: Address, packets: Iterable[Any], ctx: Context) -> None:
        """Also note who is sent the tree."""
        packets = list(packets)
        if packets:
            self.snapshot_limit.note(learner, packets[0])
        super().queue(learner, packets, ctx)

    @upon(DiskStalled, when=State.LEADING)
    def leave_to_others(self, stalled: DiskStalled, ctx: Context) -> None:
        """Stop leading, so that a server with a working disk can."""
        self.give_up("its own disk has been far behind for syncLimit", ctx)

    @upon(REQUEST, when=State.LEADING)
    def take_request(self, request: REQUEST, ctx: Context) -> None:
        """Handle one forwarded write or sync."""
        self.take_forwarded((request,), ctx)

    @upon(Requests, when=State.LEADING)
    def take_requests(self, requests: Requests, ctx: Context) -> None:
        """Handle a batch of forwarded writes and syncs."""
        if self.in_batches:
            self.take_forwarded(requests.requests, ctx)
        else:
            self.one_by_one(requests.requests, ctx)

    def take_forwarded(self, requests: Iterable[REQUEST], ctx: Context) -> None:
        """Give forwarded writes to Prep, which numbers them. They come back to this process in `Prepared`.

        A sync waits for all writes that Prep has numbered by now.
        """
        if ctx.sender not in self.handlers:
            return  # it was sent on a connection that is closed now
        self.hear_of(ctx)
        if not self.history.serving:
            return
        for is_sync, alike in groupby(requests, key=lambda request: request.type == SYNC_TYPE):
            if is_sync:
                for request in alike:
                    self.take_sync(ctx.sender, SyncRequest(request.session, request.cxid), ctx)
            else:
                self.client_service.take_forwarded_writes(ctx.sender, list(alike))

    def take_sync(self, learner: str, request: SyncRequest, ctx: Context) -> None:
        """Answer a sync once every write that has a number by now is committed, whether it is proposed yet or not."""
        last = zxid_of(self.client_service.last_zxid)
        if last > self.history.last_processed:
            self.syncs.setdefault(last, []).append((learner, request))
        else:
            self.answer_sync(learner, request, ctx)

    @upon(REVALIDATE, when=State.LEADING)
    def revalidate(self, asked: REVALIDATE, ctx: Context) -> None:
        """Tell a learner whether the session of a client that moved to it is open."""
        self.hear_of(ctx)
        valid = self.history.serving and self.client_service.revalidate(ctx.sender, asked.session, asked.timeout)
        self.queue(ctx.sender, [REVALIDATE(asked.session, asked.timeout, valid)], ctx)

    @upon(PING, when=State.LEADING)
    def hear_ping(self, answer: PING, ctx: Context) -> None:
        """Keep the learner and its clients' sessions alive."""
        self.hear_of(ctx)
        if self.history.serving:
            self.client_service.touch(answer.sessions)

    # -- a learner -----------------------------------------------------------------------------------------------------

    @upon(LeaderRefuses, when=LEARNING)
    def find_nobody(self, refused: LeaderRefuses, ctx: Context) -> None:
        """Look for another leader at once: refused connections mean that the server is down, not that it is slow."""
        if refused.connection == self.connection and not self.connected:
            self.give_up("the leader does not listen", ctx)

    @upon(Requests, when=LEARNING)
    def forward(self, requests: Requests, ctx: Context) -> None:
        """Forward a batch of writes of this server's clients to the leader."""
        self.send_to_leader(requests.requests, ctx.me, ctx)

    def send_to_leader(self, words: Sequence[REQUEST | REVALIDATE], origin: Address, ctx: Context) -> None:
        """Send forwarded writes and session checks in their order, with neighbouring writes as one batch.

        They do not wait for this server's disk, because a request promises nothing.
        """
        if self.takes_observers:
            self.observer_master.note_asker(origin, words)
        for kind, alike in groupby(words, key=type):
            neighbours: tuple[Any, ...] = tuple(alike)
            for word in [Requests(neighbours)] if kind is REQUEST else neighbours:
                ctx.send(str(self.leader), word, eager=True)

    @upon(SYNC, when=LEARNING)
    def finish_sync(self, sync: SYNC, ctx: Context) -> None:
        """Answer the oldest sync: everything that was committed when the client asked has arrived by now."""
        if self.history.serving and not self.observer_master.takes_answer(self, sync, ctx):
            self.client_service.synced()

    @upon(REVALIDATE, when=LEARNING)
    def answer_client(self, answer: REVALIDATE, ctx: Context) -> None:
        """Tell a client that moved here whether the leader knows its session."""
        if self.history.serving and not self.observer_master.takes_answer(self, answer, ctx):
            self.client_service.revalidated(answer.session, bool(answer.valid))

    @upon(PING, when=LEARNING)
    def answer_ping(self, ping: PING, ctx: Context) -> None:
        """Answer a ping with the active sessions. Not before UPTODATE, because the leader expects an ACK first."""
        if self.history.serving:
            ctx.send(ctx.sender, PING(ping.zxid, self.client_service.touched()), eager=True)
        self.await_leader(self.settings.sync_limit, ctx)

    @upon(StillComing, when=LEARNING)
    def wait_on(self, coming: StillComing, ctx: Context) -> None:
        """Restart the timeout for the leader while a large snapshot, or a long history, arrives."""
        if self.connected:
            self.await_leader(self.settings.init_limit, ctx)

    @upon(WriteSoFar, when=LEARNING)
    def write_so_far(self, much: WriteSoFar, ctx: Context) -> None:
        """Log and apply the part of a long history that has come as committed, so that it can leave the memory.

        This does earlier what NEWLEADER or UPTODATE would do. The epoch is still written after the whole history, and
        NEWLEADER is acknowledged after both. If the leader is lost before, the disk is as after a crash between them.
        """
        if self.zab_state is not ZabState.SYNCHRONIZATION or not self.to_commit:
            return
        if much.in_epoch:
            count = len(self.to_commit)
            self.not_logged, outstanding = self.not_logged[:count], self.not_logged[count:]
            self.take_over_the_rest(ctx)
            self.not_logged = outstanding
        else:
            self.persist_history(ctx)
        self.history.settle_soon()

    # -- a follower that has observers ---------------------------------------------------------------------------------

    @upon(OfObserver, when=State.FOLLOWING)
    def hear_observer(self, heard: OfObserver, ctx: Context) -> None:
        """Handle a packet of an observer that follows this server."""
        self.observer_master.hear(self, heard.word, ctx)

    @upon(ObserverTick, when=State.FOLLOWING)
    def ping_observers(self, tick: ObserverTick, ctx: Context) -> None:
        """Ping the observers that follow this server."""
        self.observer_master.ping(self, ctx)

    def hang_up(self, ctx: Context) -> None:
        """Also disconnect the observers."""
        self.observer_master.drop_all(ctx)
        super().hang_up(ctx)
