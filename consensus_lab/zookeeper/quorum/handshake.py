"""Holds a leader and its learners to the order of their handshake, and to its time limits.

    learner   FOLLOWERINFO              ACKEPOCH                                  ACK
    leader                  LEADERINFO            DIFF, TRUNC or SNAP  NEWLEADER       UPTODATE

Apache's servers get this order for nothing: one thread reads each connection, and expects one packet after the other.
A process has a rule for each packet, and would run it at any time. The lessons may rely on the other side, but a real
server may meet a faulty one. An ACK from a learner that was never sent the history must not commit a write, and a TRUNC
in the middle of the broadcast must not cut commits off. So a packet that comes out of turn ends its connection.
(Apache: LearnerHandler.run, Learner.registerWithLeader and syncWithLeader.)
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from math import inf
from typing import Any

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.messages import (
    INFORMANDACTIVATE,
    ZERO,
    Notification,
    State,
    ZabState,
    Zxid,
    address_of,
)
from consensus_lab.zookeeper.quorum.batches import Acks, Informs, Missed, Proposals
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.reconfig import ReconfigBatchPeer

OF_LEARNER: dict[Stage, tuple[type, ...]] = {
    Stage.CONNECTED: (m.FOLLOWERINFO, m.OBSERVERINFO),
    Stage.REGISTERED: (m.ACKEPOCH,),
    Stage.ACKED: (),
    Stage.SYNCING: (m.ACK, Acks),
    Stage.SYNCED: (m.ACK, Acks, m.REQUEST, Requests, m.PING, m.REVALIDATE),
}
"""What a learner may send at each stage."""

STEP_OF: dict[type, int] = {m.LEADERINFO: 0, m.DIFF: 1, m.TRUNC: 1, m.SNAP: 1, m.NEWLEADER: 2, m.UPTODATE: 3}
"""The leader's packets of the handshake, each with the number of those that come before it."""


@dataclass
class TimedHandler(LearnerHandler):
    """A handler that gives its learner the whole of syncLimit for an ACK, and more while it catches up.

    The writes that were made while a follower fetched the tree wait in the leader's queue, and each new proposal waits
    behind them. Apache's leader starts the clock only when a proposal leaves that queue; a process cannot see that. If
    the wait counted, the follower would be dropped, fetch the tree again, and be just as far behind. So it stays while
    it logs something in each syncLimit, and gains on the writes.

    That is measured in rounds. A round ends with the ACK of the last proposal that was made before it began, and must
    not take longer than the round before. So a follower that is slower than the writes is still dropped: its clients
    would read ever older data.
    """

    lag: float = inf  # ticks that the last round has taken; no limit for the first
    round_began: int = 0
    logged: Zxid = ZERO  # the latest proposal that it has acknowledged
    logged_at: int = 0  # the tick of that

    def note_ack(self, zxid: Zxid, tick: int) -> None:
        """Note progress. This comes before `acked`."""
        if zxid.counter and zxid > self.logged:
            self.logged, self.logged_at = zxid, tick

    def acked(self, zxid: Zxid) -> None:
        if self.unacked and self.unacked[0] == zxid:
            self.lag = self.age_of_round(self.logged_at) if self.unacked_next else 0
            self.round_began = self.logged_at
        super().acked(zxid)

    def age_of_round(self, tick: int) -> int:
        """Return the ticks since this round has begun."""
        return tick - max(self.round_began, self.unacked[1]) if self.unacked else 0

    def loses_ground(self, tick: int, sync_limit: int) -> bool:
        """Whether a proposal has waited for longer than syncLimit, and this round is longer than the last."""
        return super().is_overdue(tick, sync_limit + 1) and self.age_of_round(tick) > self.lag

    def is_overdue(self, tick: int, sync_limit: int) -> bool:
        """Do not count the tick in which the proposal was sent: it may have been almost over."""
        return super().is_overdue(tick, sync_limit + 1) and tick - self.logged_at > sync_limit


@dataclass
class HandshakePeer(ReconfigBatchPeer):
    """A server that checks the order of packets. Apache ZooKeeper 3.9, LearnerHandler and Learner."""

    handshake_step: int = field(default=0, init=False)  # how many packets of the handshake the leader has sent
    outdated_leader: tuple[Address, int] | None = field(default=None, init=False)  # whose epoch is over, and that epoch

    def receive(self, message: Any, ctx: Context) -> bool:
        """Handle a message, unless it is a packet that comes out of turn."""
        kind = type(message)
        is_packet = (kind in self.ON_CONNECTION or kind is Requests) and ctx.sender != ctx.me
        if is_packet and self.is_connected_with(ctx.sender, ctx):
            leads = self.state is State.LEADING
            if fault := self.fault_of_learner(message, ctx.sender) if leads else self.fault_of_leader(message):
                self.sound_alarm(f"{ctx.sender} sends {kind.__name__} {fault}", ctx)
                self.after_rule(ctx)
                return True
            self.handshake_step += kind in STEP_OF
            if kind in (m.ACK, Acks) and isinstance(handler := self.handlers.get(ctx.sender), TimedHandler):
                handler.note_ack(message.last if kind is Acks else message.zxid, self.tick)
        return super().receive(message, ctx)

    # -- a leader ------------------------------------------------------------------------------------------------------

    def fault_of_learner(self, packet: Any, learner: Address) -> str:
        """Return what is wrong with a learner's packet, or nothing."""
        is_early = type(packet) is m.ACKEPOCH and not self.epoch_chosen
        return "out of turn" if is_early or type(packet) not in OF_LEARNER[self.handlers[learner].stage] else ""

    def accept_connection(self, call: m.Connect, ctx: Context) -> None:
        super().accept_connection(call, ctx)
        handler = self.handlers.get(ctx.sender)
        if type(handler) is LearnerHandler:
            self.handlers[ctx.sender] = TimedHandler(handler.connection, handler.deadline)

    def look_around(self, tick: m.Tick, ctx: Context) -> None:
        """Also drop a learner that was silent for too long: what it is sent would fill the memory.

        A stopped process closes no connection, and an observer owes no acknowledgements whose absence would tell. Only
        a learner that is being brought up to date may take its time, as long as it reads.
        """
        for learner, handler in sorted(self.handlers.items()):
            if handler.stage is not Stage.SYNCING and handler.deadline < self.tick:
                self.drop(learner, f"{learner} is silent", ctx)
            elif isinstance(handler, TimedHandler) and handler.loses_ground(self.tick, self.settings.sync_limit):
                behind = "is more than syncLimit behind the writes, and is not catching up"
                self.drop(learner, f"{learner} {behind}; its disk or its network is too slow for this load", ctx)
        super().look_around(tick, ctx)

    def sound_alarm(self, reason: str, ctx: Context) -> None:
        """Drop a learner that breaks the protocol. The leader goes on with the others."""
        if self.state is State.LEADING and ctx.sender in self.handlers:
            self.alarm = reason
            self.drop(ctx.sender, reason, ctx)
        else:
            super().sound_alarm(reason, ctx)

    # -- a learner -----------------------------------------------------------------------------------------------------

    def fault_of_leader(self, packet: Any) -> str:
        """Return what is wrong with the leader's packet, or nothing.

        A server does not start on files with a later epoch than it has accepted, so it must never write one.
        """
        step = STEP_OF.get(type(packet))
        if step != self.handshake_step and (step is not None or self.handshake_step < STEP_OF[m.NEWLEADER]):
            return "out of turn"
        epoch = epoch_to_write(packet)
        if epoch is not None and epoch > self.accepted_epoch:
            return f"of epoch {epoch}, and has proposed epoch {self.accepted_epoch}"
        return ""

    def await_leader(self, limit: int, ctx: Context) -> None:
        """Wait for initLimit until UPTODATE: a new leader is silent while its followers write the history to disk."""
        is_live = self.zab_state is ZabState.BROADCAST
        super().await_leader(limit if is_live else max(limit, self.settings.init_limit), ctx)

    def hang_up(self, ctx: Context) -> None:
        self.handshake_step = 0
        super().hang_up(ctx)

    # -- a learner that has accepted a later epoch than its leader's ---------------------------------------------------

    def accept_epoch(self, info: m.LEADERINFO, ctx: Context) -> None:
        """Accept the leader's epoch, or say why this server cannot follow it, and what an operator can do.

        Usually this server has accepted the epoch of a leader that failed at once, and the others have gone on without
        having heard of it. If it has even entered a later epoch, they have forgotten one, and its data would win the
        next election.
        """
        epoch = info.zxid.epoch
        if epoch >= self.accepted_epoch:
            super().accept_epoch(info, ctx)
            return
        way_out = "restart the leader, so that a later epoch begins"
        if self.current_epoch > epoch:
            way_out = (
                f"its data is of epoch {self.current_epoch}, so it belongs to another ensemble, or the others have "
                "lost theirs or were restored; if their data is right, do not restart the leader, but stop this "
                "server and move its folders version-2 away"
            )
        self.outdated_leader = ctx.sender, epoch
        numbers = f"it leads epoch {epoch}, and this server has accepted epoch {self.accepted_epoch}"
        self.give_up(f"the leader's epoch is over: {numbers}; {way_out}", ctx)

    def is_established(self, heard: Notification, votes: Mapping[Address, Notification], ctx: Context) -> bool:
        """Do not join that leader again in the same epoch. Keep looking, and so take part in the next election."""
        is_outdated = (address_of(heard.vote.sid), heard.vote.peer_epoch) == self.outdated_leader
        return not is_outdated and super().is_established(heard, votes, ctx)


def epoch_to_write(packet: Any) -> int | None:
    """Return the latest epoch that a learner would write to its disk because of this packet."""
    if isinstance(packet, Proposals | Informs | Missed):
        return packet.txns[-1].zxid.epoch
    if isinstance(packet, m.PROPOSAL | m.INFORM | INFORMANDACTIVATE):
        return packet.txn.zxid.epoch
    return packet.zxid.epoch if isinstance(packet, m.NEWLEADER | m.SNAP) else None
