"""The leader proposes a new epoch to a quorum, and makes the histories of its followers
equal to its own.

Then it serves clients, which the module `primary` describes. A message that is sent as
`eager` leaves at once, without waiting for the sender's own disk.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

from consensus_lab.kernel import Address, Context, Disconnected, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.protocols.zab.learner_handler import (
    LearnerHandler,
    Stage,
    Sync,
    sync_follower,
)
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    FOLLOWERINFO,
    LEADERINFO,
    NEWLEADER,
    OBSERVERINFO,
    PROPOSAL,
    UPTODATE,
    ZERO,
    AcceptedEpoch,
    Closed,
    Connect,
    Connected,
    CurrentEpoch,
    InitLimit,
    State,
    Tick,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.primary import Primary


@dataclass
class Leader(Primary):
    """An elected server, which begins a new epoch and synchronizes its learners.

    Junqueira, Reed and Serafini (2011), section 4, phases 1 and 2.
    Apache ZooKeeper 3.9, Leader.
    """

    epoch: int = 0  # the epoch that it proposes
    epoch_chosen: bool = False  # whether a quorum has reported its accepted epochs
    # The leader waits for three quorums in turn: voters that have reported their
    # accepted epoch (`connecting`), that have accepted the new epoch (`electing`), and
    # that have the leader's history on disk (`entered`).
    connecting: set[Address] = field(default_factory=set)
    electing: set[Address] = field(default_factory=set)
    entered: set[Address] = field(default_factory=set)

    # -- phase 1: discovery ------------------------------------------------------------

    def lead(self, ctx: Context) -> None:
        """Begin to lead after an election. First a quorum must report its accepted
        epochs, this server included.
        """
        self.zab_state = ZabState.DISCOVERY
        self.await_quorum(ctx)
        self.propose_epoch(ctx.me, self.accepted_epoch, ctx)

    @upon(Connect, when=State.LEADING)
    def accept_connection(self, call: Connect, ctx: Context) -> None:
        """Accept a learner's connection. It may connect twice before the first answer
        arrives.
        """
        known = self.handlers.get(ctx.sender)
        if known is None or known.connection != call.connection:
            # It gets the time to synchronize, plus the silence that is always allowed.
            limits = self.settings.init_limit + self.settings.sync_limit
            deadline = self.tick + limits
            self.handlers[ctx.sender] = LearnerHandler(call.connection, deadline)
            self.forget_syncs(ctx.sender)  # `sync` requests from its old connection
            ctx.reply(Connected(call.connection))

    @upon(FOLLOWERINFO, when=State.LEADING)
    @upon(OBSERVERINFO, when=State.LEADING)
    def welcome(self, info: FOLLOWERINFO | OBSERVERINFO, ctx: Context) -> None:
        """Register a learner. Tell it the new epoch as soon as that is chosen."""
        handler = self.handlers[ctx.sender]
        handler.stage = Stage.REGISTERED
        handler.participant = isinstance(info, FOLLOWERINFO)
        if self.epoch_chosen:
            ctx.reply(LEADERINFO(Zxid(self.epoch, 0)))
        else:
            self.propose_epoch(ctx.sender, info.zxid.epoch, ctx)

    def propose_epoch(self, address: Address, accepted: int, ctx: Context) -> None:
        """Count the accepted epoch of one more server (getEpochToPropose). With a
        quorum, choose the new epoch.
        """
        self.epoch = self.next_epoch(accepted)
        self.connecting |= {address} & self.quorum.members  # observers do not count
        if ctx.me in self.connecting and self.quorum.reached(self.connecting):
            self.choose_epoch(ctx)

    def next_epoch(self, accepted: int) -> int:
        """The new epoch: one more than the highest that was accepted."""
        return max(self.epoch, accepted + 1)

    def choose_epoch(self, ctx: Context) -> None:
        """Accept the new epoch on this server, and propose it to all learners."""
        self.epoch_chosen, self.accepted_epoch = True, self.epoch
        ctx.force(AcceptedEpoch(self.epoch))
        self.last_proposed = Zxid(self.epoch, 0)
        ctx.broadcast(self.learners(Stage.REGISTERED), LEADERINFO(self.last_proposed))
        self.await_quorum(ctx)
        self.count_epoch_ack(ctx.me, ctx)

    @upon(ACKEPOCH, when=State.LEADING)
    def hear_epoch_ack(self, ack: ACKEPOCH, ctx: Context) -> None:
        """Count a learner that has accepted the new epoch, and note its last zxid
        (waitForEpochAck).
        """
        handler = self.handlers[ctx.sender]
        handler.stage, handler.summary = Stage.ACKED, ack
        if self.zab_state is not ZabState.DISCOVERY:  # the epoch has begun already
            self.begin_synchronization(ctx.sender, ctx)
        elif self.is_ahead(ack):
            self.drop(ctx.sender, f"{ctx.sender} is ahead of its leader", ctx)
        elif ack.current_epoch != -1:
            # -1 means that it had accepted this epoch before, perhaps from another
            # leader. Such a learner must not count toward the quorum.
            self.count_epoch_ack(ctx.sender, ctx)

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        """Whether a follower has a better history than the leader, so that the leader
        must not overwrite it.

        The election cannot rule that out. A vote is not a promise, so a voter may have
        returned to the old leader and logged more (story zab/trusts-the-election).
        """
        follower_history = (ack.current_epoch, ack.zxid)
        leader_history = (self.current_epoch, self.history.last_processed)
        return follower_history > leader_history

    def count_epoch_ack(self, address: Address, ctx: Context) -> None:
        """Count a server that has accepted the new epoch.

        With a quorum, no server can lead in an earlier epoch anymore.
        """
        self.electing |= {address} & self.quorum.members  # observers do not count
        if ctx.me in self.electing and self.quorum.reached(self.electing):
            self.begin_epoch(ctx)

    # -- phase 2: synchronization ------------------------------------------------------

    def begin_epoch(self, ctx: Context) -> None:
        """Begin the epoch with this server's history, and send it to all."""
        self.zab_state, self.current_epoch = ZabState.SYNCHRONIZATION, self.epoch
        ctx.force(CurrentEpoch(self.epoch, ctx.me))
        # The leader acknowledges NEWLEADER, too. This ACK waits for the record above.
        ctx.send(ctx.me, ACK(Zxid(self.epoch, 0)))
        self.await_quorum(ctx)
        for learner in self.learners(Stage.ACKED):
            self.begin_synchronization(learner, ctx)

    def begin_synchronization(self, learner: Address, ctx: Context) -> None:
        """Synchronize a learner at once. A real server may make an observer wait."""
        self.synchronise(learner, ctx)

    def synchronise(self, learner: Address, ctx: Context) -> None:
        """Send a learner what it lacks, what is outstanding, and NEWLEADER.

        From now on it gets all proposals and commits.
        """
        handler = self.handlers[learner]
        assert handler.summary is not None  # the learner's ACKEPOCH, with its last zxid
        self.forget_acks(learner)
        sync = self.choose_sync(handler.summary.zxid)
        # Only a follower gets the proposals that are not committed yet.
        outstanding = self.history.pending if handler.participant else ()
        newleader = NEWLEADER(Zxid(self.epoch, 0))
        self.queue(learner, [*sync.queue, *map(PROPOSAL, outstanding), newleader], ctx)
        handler.stage = Stage.SYNCING

    def forget_acks(self, learner: Address) -> None:
        """Forget what a learner acknowledged on an earlier connection.

        The leader may now tell the learner to truncate those proposals, and the learner
        will acknowledge them again later. Judging by its source code, Apache's leader
        still counts the first ACK. If it commits on that basis and both servers then
        crash, an acknowledged write may not be on any surviving disk.
        """
        for acks in self.outstanding.values():
            acks.discard(learner)

    def choose_sync(self, peer: Zxid) -> Sync:
        """Choose how to bring a learner up to date: DIFF, TRUNC, TRUNC with proposals,
        or SNAP.
        """
        return sync_follower(
            self.history, peer, self.settings.commit_log_count, self.settings.from_disk
        )

    @upon(ACK, when=State.LEADING)
    def hear_ack(self, ack: ACK, ctx: Context) -> None:
        """Handle an ACK.

        The first of a learner is for NEWLEADER. The one for UPTODATE also has the
        counter 0, and is ignored.
        """
        handler = self.handlers.get(ctx.sender)
        if handler and handler.stage is Stage.SYNCING:
            self.hear_newleader_ack(handler, ack, ctx)
            return
        if handler:
            handler.acked(ack.zxid)
            self.hear_of(ctx)  # it is alive, so its deadline moves on
        if ack.zxid.counter != 0:  # only proposals have a counter above 0
            self.hear_proposal_ack(ack.zxid, ctx)
        elif handler is None and ack.zxid.epoch == self.epoch:
            # The leader has no handler for itself, so this ACK is its own.
            self.count_newleader_ack(ctx.me, ctx)

    def hear_newleader_ack(
        self, handler: LearnerHandler, ack: ACK, ctx: Context
    ) -> None:
        """Note that a learner has the history on disk. It may serve clients as soon as
        a quorum has it.
        """
        if ack.zxid != Zxid(self.epoch, 0):
            self.sound_alarm(
                f"{ctx.sender} acknowledges {ack.zxid} before NEWLEADER", ctx
            )
            return
        handler.stage = Stage.SYNCED
        handler.deadline = self.tick + self.settings.sync_limit
        if self.zab_state is ZabState.BROADCAST:
            self.queue(ctx.sender, [UPTODATE()], ctx)
        else:
            self.count_newleader_ack(ctx.sender, ctx)

    def count_newleader_ack(self, address: Address, ctx: Context) -> None:
        """Count a server that has entered the epoch. With a quorum, the leader is
        established.
        """
        self.entered |= {address} & self.quorum.members  # observers do not count
        if self.zab_state is ZabState.SYNCHRONIZATION and self.may_establish():
            self.establish(ctx)

    def may_establish(self) -> bool:
        """Whether a quorum has entered the epoch, this server included."""
        return self.quorum.reached(self.entered)

    def establish(self, ctx: Context) -> None:
        """Commit the whole history, because a quorum has it, and serve clients from now
        on (startZkServer).
        """
        self.zab_state = ZabState.BROADCAST
        ctx.cancel_timer(InitLimit())
        self.learn_that_all_is_committed(Zxid(self.epoch, 0), ctx)
        self.history.lead_into(self.epoch)  # the last zxid becomes (epoch, 0)
        self.history.application.lead()  # drops what was prepared in an earlier epoch
        self.update_election_vote(self.epoch)  # for servers that join later
        for learner in self.learners(Stage.SYNCED):
            self.queue(learner, [UPTODATE()], ctx)
        self.await_tick(ctx)
        self.serve_waiting(ctx)

    # -- the end of the role -----------------------------------------------------------

    def await_quorum(self, ctx: Context) -> None:
        """Set a timer of initLimit for the next quorum."""
        ctx.set_timer(InitLimit(), self.settings.init_limit * self.settings.tick_time)

    @upon(InitLimit, when=State.LEADING)
    def abdicate(self, limit: InitLimit, ctx: Context) -> None:
        """Look for a leader again, because no quorum got this far in time."""
        self.give_up("no quorum within initLimit", ctx)

    @upon(Closed, when=State.LEADING)
    @upon(Disconnected, when=State.LEADING)
    def lose_learner(self, reason: Closed | Disconnected, ctx: Context) -> None:
        """Remove a learner. The next tick shows whether there is still a quorum."""
        self.handlers.pop(ctx.sender, None)
        # In a run without ticks, no next tick comes, so check the quorum at once.
        if (
            self.zab_state is ZabState.BROADCAST
            and not self.settings.ticking
            and not self.has_quorum(ctx)
        ):
            self.give_up("too few followers are left", ctx)

    def resign(self, ctx: Context) -> None:
        """Stop leading (shutdown)."""
        ctx.broadcast(self.handlers, Closed(), eager=True)
        ctx.cancel_timer(InitLimit())
        ctx.cancel_timer(Tick())
        self.epoch, self.epoch_chosen, self.half_ticks = 0, False, 0
        self.handlers = {}
        # These are the voters that have reported an epoch, that have accepted the new
        # one, and that have acknowledged NEWLEADER.
        self.connecting, self.electing, self.entered = set(), set(), set()
        self.outstanding, self.last_proposed, self.syncs = {}, ZERO, {}

    def learners(self, stage: Stage) -> list[Address]:
        """The learners in this stage, in the order of their addresses."""
        return sorted(
            learner
            for learner, handler in self.handlers.items()
            if handler.stage is stage
        )

    # -- for screens and checks, not for the rules -------------------------------------

    def waits_for(self) -> Iterator[Awaited]:
        yield from super().waits_for()
        if self.zab_state is ZabState.DISCOVERY and self.state is State.LEADING:
            # First voters report their epochs, and then they accept the new one.
            heard = self.electing if self.epoch_chosen else self.connecting
            yield Awaited(
                f"followers for epoch {self.epoch}",
                self.quorum,
                frozenset(heard),
                timeout_ends=True,
            )
        elif self.zab_state is ZabState.SYNCHRONIZATION and self.state is State.LEADING:
            entered = frozenset(self.entered)
            yield Awaited(
                "acknowledgments of NEWLEADER", self.quorum, entered, timeout_ends=True
            )
