"""Enforces the order and the time limits of the handshake between leader and learner.

    learner  FOLLOWERINFO            ACKEPOCH                           ACK
    leader               LEADERINFO          DIFF/TRUNC/SNAP  NEWLEADER     UPTODATE

Apache's servers get this order for free, because one thread reads each connection and
expects one packet after the other. A process has a rule for each packet, and would run
it at any time. The lessons may trust the other side, but a real server may meet a
faulty one. An ACK from a learner that was never sent the history must not commit a
write, and a TRUNC during the broadcast must not truncate committed writes. So a packet
that comes out of turn ends its connection.

(Apache: LearnerHandler.run, Learner.registerWithLeader and syncWithLeader.)
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import inf

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.messages import ZERO, Vote, Zxid, address_of
from consensus_lab.zookeeper.quorum.batches import Acks, Informs, Missed, Proposals
from consensus_lab.zookeeper.quorum.messages import Requests

ALLOWED_FROM_LEARNER: dict[Stage, tuple[type, ...]] = {
    Stage.CONNECTED: (m.FOLLOWERINFO, m.OBSERVERINFO),
    Stage.REGISTERED: (m.ACKEPOCH,),
    Stage.ACKED: (),
    Stage.SYNCING: (m.ACK, Acks),
    Stage.SYNCED: (m.ACK, Acks, m.REQUEST, Requests, m.PING, m.REVALIDATE),
}
"""What a learner may send at each stage."""

STEP_OF: dict[type, int] = {
    m.LEADERINFO: 0,
    m.DIFF: 1,
    m.TRUNC: 1,
    m.SNAP: 1,
    m.NEWLEADER: 2,
    m.UPTODATE: 3,
}
"""The position of each of the leader's packets in the handshake, counted from 0."""


@dataclass
class TimedHandler(LearnerHandler):
    """A handler that allows all of syncLimit for an ACK, and more while catching up.

    The writes that were made while a follower fetched the tree wait in the leader's
    queue, and each new proposal waits behind them. Apache's leader starts the clock
    only when a proposal leaves that queue, but a process cannot see that moment. If the
    wait counted, the follower would be dropped, would fetch the tree again, and would
    be just as far behind. So it stays as long as it logs something in each syncLimit
    and gains on the writes.

    Its gain is measured in rounds. A round ends with the ACK of the last proposal that
    was made before the round began, and must not take longer than the round before it.
    So a follower that is slower than the writes is still dropped, because its clients
    would read ever older data.
    """

    lag: float = inf  # the ticks that the last round took; the first has no limit
    round_began: int = 0  # the tick in which the current round began
    logged: Zxid = ZERO  # the latest proposal that the follower has acknowledged
    logged_at: int = 0  # the tick in which that ACK arrived

    def note_ack(self, zxid: Zxid, tick: int) -> None:
        """Note the follower's progress. Call this before `acked`."""
        is_for_proposal = zxid.counter != 0  # otherwise it acknowledges NEWLEADER
        if is_for_proposal and zxid > self.logged:
            self.logged = zxid
            self.logged_at = tick

    def acked(self, zxid: Zxid) -> None:
        ends_round = self.unacked is not None and self.unacked[0] == zxid
        if ends_round:
            has_caught_up = self.unacked_next is None
            self.lag = 0 if has_caught_up else self.age_of_round(self.logged_at)
            self.round_began = self.logged_at
        super().acked(zxid)

    def age_of_round(self, tick: int) -> int:
        """Return the number of ticks since the current round began."""
        if self.unacked is None:
            return 0
        _, proposed_at = self.unacked
        return tick - max(self.round_began, proposed_at)

    def loses_ground(self, tick: int, sync_limit: int) -> bool:
        """Return whether an ACK is late, and this round is longer than the last."""
        is_ack_late = super().is_overdue(tick, sync_limit + 1)
        return is_ack_late and self.age_of_round(tick) > self.lag

    def is_overdue(self, tick: int, sync_limit: int) -> bool:
        """Return whether an ACK is late, and no other has come for syncLimit."""
        # The tick in which the proposal was sent may have been almost over, so add one.
        is_ack_late = super().is_overdue(tick, sync_limit + 1)
        return is_ack_late and tick - self.logged_at > sync_limit


def note_progress(handler: LearnerHandler | None, packet: object, tick: int) -> None:
    """If a learner's packet acknowledges proposals, note how far it has come."""
    if not isinstance(handler, TimedHandler):
        return
    if type(packet) is m.ACK:
        handler.note_ack(packet.zxid, tick)
    elif type(packet) is Acks:
        handler.note_ack(packet.last, tick)


def heard_in_time(
    handlers: Mapping[Address, LearnerHandler], tick: int
) -> set[Address]:
    """Return the learners whose deadlines have not passed."""
    return {name for name, handler in handlers.items() if tick <= handler.deadline}


def fault_of_learner(packet: object, stage: Stage, *, epoch_chosen: bool) -> str:
    """Return what is wrong with a learner's packet at this stage, or "" if nothing."""
    if type(packet) not in ALLOWED_FROM_LEARNER[stage]:
        return "out of turn"
    if type(packet) is m.ACKEPOCH and not epoch_chosen:
        return "out of turn"  # there is no epoch to acknowledge yet
    return ""


def acknowledges_history(zxid: Zxid, handler: LearnerHandler, history: History) -> bool:
    """Return whether an ACK is for a committed transaction sent before NEWLEADER.

    Apache's followers of version 3.8 log those in another thread, whose ACKs may
    overtake that of NEWLEADER (ZOOKEEPER-4685). A leader must not drop them for it.
    They have written the new epoch by then, so they could win the next election without
    the history, and make the others truncate committed writes (ZOOKEEPER-4643).
    """
    if zxid.counter == 0 or handler.summary is None:
        return False
    if history.processed:
        last_committed = history.log[history.processed - 1].zxid
    else:
        last_committed = history.base.zxid
    last_at_learner = handler.summary.zxid  # as the learner reported it in ACKEPOCH
    return last_at_learner < zxid <= last_committed


def too_late(
    handlers: Mapping[Address, LearnerHandler], tick: int, sync_limit: int
) -> Iterator[tuple[Address, str]]:
    """Yield each learner that a leader must drop, together with the reason.

    Otherwise the packets for it would fill the leader's memory. A stopped process
    closes no connection, and an observer owes no ACKs whose absence would reveal it.
    Only a learner that is being brought up to date may stay silent, as long as it
    reads.
    """
    for learner, handler in sorted(handlers.items()):
        if handler.stage is not Stage.SYNCING and handler.deadline < tick:
            yield learner, f"{learner} is silent"
            continue
        if isinstance(handler, TimedHandler) and handler.loses_ground(tick, sync_limit):
            reason = (
                f"{learner} is more than syncLimit behind the writes, and is not "
                "catching up; its disk or its network is too slow for this load"
            )
            yield learner, reason


@dataclass
class Handshake:
    """A learner's side of the handshake. Apache ZooKeeper 3.9, Learner."""

    step: int = 0  # how many packets of the handshake the leader has sent
    # A leader that was refused because its epoch is over, together with that epoch.
    outdated_leader: tuple[Address, int] | None = None

    def note_packet(self, packet: object) -> None:
        """Count a packet that was in turn, if it is a step of the handshake."""
        if type(packet) in STEP_OF:
            self.step += 1

    def restart(self) -> None:
        """Expect the first step again, because the connection has ended."""
        self.step = 0

    def fault_of_leader(self, packet: object, accepted_epoch: int) -> str:
        """Return what is wrong with the leader's packet, or "" if nothing."""
        step = STEP_OF.get(type(packet))
        if step is not None:
            is_in_turn = step == self.step
        else:
            # All other packets may come once DIFF, TRUNC or SNAP has arrived.
            is_in_turn = self.step >= STEP_OF[m.NEWLEADER]
        if not is_in_turn:
            return "out of turn"
        # A server refuses to start on files with a later epoch than it has accepted, so
        # it must never write such an epoch.
        epoch = epoch_to_write(packet)
        if epoch is not None and epoch > accepted_epoch:
            return f"of epoch {epoch}, and has proposed epoch {accepted_epoch}"
        return ""

    def refuse_leader(
        self, leader: Address, epoch: int, *, accepted_epoch: int, current_epoch: int
    ) -> str:
        """Remember a leader whose epoch is earlier than the one the learner accepted.

        Return what an operator should know and do. Usually the learner has accepted the
        epoch of a leader that failed at once, and the others went on without hearing of
        it. If the learner has even entered a later epoch, the others have forgotten
        one, and its data would win the next election.
        """
        self.outdated_leader = (leader, epoch)
        if current_epoch > epoch:
            advice = (
                f"its data is of epoch {current_epoch}, so it belongs to "
                "another ensemble, or the others have lost theirs or were restored; "
                "if their data is right, do not restart the leader, but stop this "
                "server and move its folders version-2 away"
            )
        else:
            advice = "restart the leader, so that a later epoch begins"
        return (
            f"the leader's epoch is over: it leads epoch {epoch}, and this server "
            f"has accepted epoch {accepted_epoch}; {advice}"
        )

    def has_refused(self, vote: Vote) -> bool:
        """Return whether a vote names the refused leader, still in the same epoch."""
        return (address_of(vote.sid), vote.peer_epoch) == self.outdated_leader


def epoch_to_write(packet: object) -> int | None:
    """Return the latest epoch that this packet makes a learner write to its disk."""
    if isinstance(packet, (Proposals, Informs, Missed)):
        return packet.txns[-1].zxid.epoch
    if isinstance(packet, (m.PROPOSAL, m.INFORM, m.INFORMANDACTIVATE)):
        return packet.txn.zxid.epoch
    if isinstance(packet, (m.NEWLEADER, m.SNAP)):
        return packet.zxid.epoch
    return None
