"""The primary is an established leader. It numbers the requests of clients, and commits
what a quorum has on disk.

All messages to a learner are `eager`, not only the proposals, because they must stay in
order. This is safe, since nothing in them depends on the primary's own disk: the
primary sends itself an ACK for each proposal, like any follower. `leader` says how a
leader is established.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address, Context, upon
from consensus_lab.kernel.display import Awaited, brief
from consensus_lab.protocols.zab.learner_handler import LearnerHandler
from consensus_lab.protocols.zab.messages import (
    ACK,
    COMMIT,
    INFORM,
    PING,
    PROPOSAL,
    REQUEST,
    REVALIDATE,
    SYNC,
    SYNC_TYPE,
    ZERO,
    Closed,
    ConnectRequest,
    Logged,
    State,
    SyncRequest,
    Tick,
    Txn,
    WriteRequest,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.server import Server


@dataclass
class Primary(Server):
    """A leader in the broadcast phase, which proposes and commits transactions.

    Junqueira, Reed and Serafini (2011), section 4, phase 3.
    Apache ZooKeeper 3.9, Leader and LearnerHandler.
    """

    # What the leader knows about each learner that is connected to it.
    handlers: dict[Address, LearnerHandler] = field(default_factory=dict)
    # The uncommitted proposals, oldest first, with the servers that acknowledged each.
    outstanding: dict[Zxid, set[Address]] = field(default_factory=dict)
    last_proposed: Zxid = ZERO
    # The sync requests that wait for the commit of a zxid, each with its server.
    syncs: dict[Zxid, list[tuple[Address, SyncRequest]]] = field(default_factory=dict)
    half_ticks: int = 0  # how often the timer Tick has fired

    # -- proposing ---------------------------------------------------------------------

    @upon(REQUEST, when=State.LEADING)
    def take_request(self, request: REQUEST, ctx: Context) -> None:
        """Propose a request that a learner's client has made."""
        self.hear_of(ctx)
        if request.type == SYNC_TYPE:
            self.take_sync(ctx.sender, SyncRequest(request.session, request.cxid), ctx)
        else:
            self.propose(request.session, request.cxid, request.request, ctx)

    def submit(self, request: WriteRequest | SyncRequest, ctx: Context) -> None:
        """Propose a request of this server's own client."""
        if isinstance(request, SyncRequest):
            self.take_sync(ctx.me, request, ctx)
        else:
            self.propose(request.session, request.cxid, request.operation, ctx)

    def propose(self, session: int, cxid: int, operation: Any, ctx: Context) -> None:
        """Give a request the next zxid, and have every server log it. If the counter is
        exhausted, begin a new epoch.
        """
        zxid = Zxid(self.last_proposed.epoch, self.last_proposed.counter + 1)
        if zxid.counter >= self.settings.counter_limit:
            self.give_up("the zxid's counter is used up: a new epoch is needed", ctx)
            return
        body = self.history.application.prepare(session, operation)
        txn = Txn(zxid, session, cxid, body)
        self.last_proposed, self.outstanding[zxid] = zxid, set()
        followers = self.proposed_to()
        for follower in followers:
            self.handlers[follower].proposed(zxid, self.tick)
        ctx.broadcast(followers, PROPOSAL(txn), eager=True)
        ctx.force(Logged(txn))
        self.history.append(txn)
        ctx.send(ctx.me, ACK(zxid))

    def proposed_to(self) -> list[Address]:
        """Return the followers that get proposals: all that were sent the history,
        acknowledged or not.
        """
        return self.hearing(participant=True)

    def hearing(self, *, participant: bool) -> list[Address]:
        """Return the followers that get proposals and commits, or the observers that
        do.
        """
        # A `participant` votes, unlike an observer. A handler is `forwarding` once its
        # learner has been sent the history.
        return [
            learner
            for learner, handler in self.handlers.items()
            if handler.participant is participant and handler.forwarding
        ]

    def hear_proposal_ack(self, zxid: Zxid, ctx: Context) -> None:
        """Count an ACK of a proposal (processAck)."""
        if zxid in self.outstanding:
            # The intersection leaves out a sender that has no vote.
            self.outstanding[zxid] |= {ctx.sender} & self.quorum.members
            if self.may_commit(zxid):
                self.commit(zxid, ctx)

    def may_commit(self, zxid: Zxid) -> bool:
        """Whether a quorum has this proposal and all earlier proposals are committed
        (tryToCommit).
        """
        return next(iter(self.outstanding)) == zxid and self.quorum.reached(
            self.outstanding[zxid]
        )

    def commit(self, zxid: Zxid, ctx: Context) -> None:
        """Commit a proposal: tell all, deliver it, and answer the syncs that waited for
        it.
        """
        del self.outstanding[zxid]
        txn = self.history.next_pending
        assert txn is not None, f"{zxid} is committed, and nothing is next"
        assert txn.zxid == zxid, f"{zxid} is committed, and {txn.zxid} is next"
        # Followers have the proposal and need only COMMIT, but observers get the whole
        # transaction. An `eager` message does not wait for this server's disk.
        ctx.broadcast(self.hearing(participant=True), COMMIT(zxid), eager=True)
        if observers := self.hearing(participant=False):
            ctx.broadcast(observers, INFORM(txn), eager=True)
        self.process_next(ctx)
        for learner, request in self.syncs.pop(zxid, []):
            self.answer_sync(learner, request, ctx)

    def take_sync(self, learner: Address, request: SyncRequest, ctx: Context) -> None:
        """Answer a sync when all present proposals are committed (processSync)."""
        if self.outstanding:
            self.syncs.setdefault(self.last_proposed, []).append((learner, request))
        else:
            self.answer_sync(learner, request, ctx)

    def answer_sync(self, learner: Address, request: SyncRequest, ctx: Context) -> None:
        """Answer a sync in the learner's queue, after the commits."""
        if learner == ctx.me:
            self.answered(request.session, request.cxid, None, ctx)
        elif learner in self.handlers:
            self.queue(learner, [SYNC()], ctx)

    def forget_syncs(self, learner: Address) -> None:
        """Forget the syncs of a learner's earlier connection. It would take their
        answers for those to later ones.
        """
        for waiting in self.syncs.values():
            waiting[:] = [
                (address, request) for address, request in waiting if address != learner
            ]

    @upon(REVALIDATE, when=State.LEADING)
    def revalidate(self, asked: REVALIDATE, ctx: Context) -> None:
        """Tell a learner whether the session of its new client is open."""
        self.hear_of(ctx)
        valid = self.history.application.knows(asked.session)
        self.queue(ctx.sender, [REVALIDATE(asked.session, asked.timeout, valid)], ctx)

    @upon(ConnectRequest, when=State.LEADING)
    def reopen(self, asked: ConnectRequest, ctx: Context) -> None:
        """Tell a client that comes to this server whether its session is open."""
        if self.zab_state is ZabState.BROADCAST:
            valid = self.history.application.knows(asked.session)
            # A ConnectRequest has no number of its own, so its answer has cxid 0.
            self.respond(asked.session, 0, valid, ctx)

    # -- contact with learners ---------------------------------------------------------

    @property
    def tick(self) -> int:
        """The number of whole ticks since the leader was established."""
        return self.half_ticks // 2

    def await_tick(self, ctx: Context) -> None:
        if self.settings.ticking:
            ctx.set_timer(Tick(), self.settings.tick_time / 2)

    @upon(Tick, when=State.LEADING)
    def look_around(self, tick: Tick, ctx: Context) -> None:
        """Ping all learners twice in each tick. Once in each tick, check that there is
        still a quorum.
        """
        self.half_ticks += 1
        if self.half_ticks % 2 == 0 and not self.has_quorum(ctx):
            self.give_up("too few followers are there", ctx)
            return
        for learner, handler in sorted(self.handlers.items()):
            if handler.is_overdue(self.tick, self.settings.sync_limit):
                self.drop(learner, f"{learner} does not log what it is sent", ctx)
            elif self.settings.drops_silent and handler.deadline < self.tick:
                # A new learner's first deadline is initLimit + syncLimit ticks away.
                # Apache allows initLimit for each read instead.
                self.drop(learner, f"{learner} is silent", ctx)
            elif handler.forwarding:
                self.queue(learner, [PING(self.last_proposed)], ctx)
        self.await_tick(ctx)

    def has_quorum(self, ctx: Context) -> bool:
        """Whether a quorum of followers has been heard lately."""
        alive = {ctx.me}
        for learner, handler in self.handlers.items():
            if self.tick <= handler.deadline:
                alive.add(learner)
        return self.quorum.reached(alive)

    @upon(PING, when=State.LEADING)
    def hear_ping(self, answer: PING, ctx: Context) -> None:
        """Note that a learner is up, and which of its sessions are active."""
        self.hear_of(ctx)

    def hear_of(self, ctx: Context) -> None:
        """Note that a learner is up, because a message has come from it."""
        self.handlers[ctx.sender].deadline = self.tick + self.settings.sync_limit

    def drop(self, learner: Address, reason: str, ctx: Context) -> None:
        """Close the connection of a learner."""
        ctx.note(reason)
        del self.handlers[learner]
        ctx.send(learner, Closed(), eager=True)

    # -- a learner's queue -------------------------------------------------------------

    def queue(self, learner: Address, packets: Iterable[Any], ctx: Context) -> None:
        """Add messages to the queue of a learner."""
        for packet in packets:
            ctx.send(learner, packet, eager=True)

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        yield from super().waits_for()
        for zxid, voters in self.outstanding.items():
            yield Awaited(
                f"acknowledgments of {brief(zxid)}",
                self.quorum,
                frozenset(voters),
                timeout_ends=True,
            )
