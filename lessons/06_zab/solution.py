"""Lesson 06_zab: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers, which earn full points.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.grading.schedules import Adversary, Game
from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    NEWLEADER,
    PROPOSAL,
    TRUNC,
    SyncMode,
    Truncated,
    Txn,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer


class Forecast(Prediction):
    """The leader sends the missing transactions, an instruction to truncate the log, or
    a snapshot.

    If the leader's window contains the follower's last zxid, the leader sends the
    difference. If the follower has the leader's entire history plus more transactions
    from the same epoch, it has to truncate its log. If the leader no longer has the
    transactions in between, or doesn't recognize the zxid, it sends a snapshot. In the
    last story, n3's own proposal is not yet committed, so it is not part of the history
    that n3 compares with.
    """

    def foretell(self, story: Story) -> str:
        return {
            "two behind": "n1.sync_mode = DIFF",
            "three too many": "n1.sync_mode = TRUNC",
            "long ago": "n1.sync_mode = SNAP",
            "another epoch": "n1.sync_mode = SNAP",
            "still outstanding": "n1.sync_mode = TRUNC",
        }[story.name]


class NumberingLeader(Peer):
    """Choose an epoch that is later than every accepted epoch.

    A server that has accepted epoch 5 is not counted for epoch 5 or any lower one.
    Since the servers can connect in any order, keep the highest epoch that you have
    found so far.
    """

    def next_epoch(self, accepted: int) -> int:
        return max(self.epoch, accepted + 1)


class LoggingFollower(Peer):
    """Write the transaction to disk and then acknowledge it, but don't deliver it yet.

    Once a quorum has acknowledged the proposal, the leader commits it and relies on
    your disk. `keep` forces the record, so the ACK that follows is held back until the
    write is complete. You must not apply the transaction until you receive COMMIT,
    because it may still be discarded if the leader crashes.
    """

    def log_proposal(self, txn: Txn, ctx: Context) -> None:
        assert self.leader is not None  # a follower has one
        self.keep(txn, ctx)
        self.history.append(txn)
        ctx.send(self.leader, ACK(txn.zxid))


class CommittingLeader(Peer):
    """A quorum must have the proposal on disk, and all earlier proposals must be
    committed.

    Every later leader compares its log with the logs of a quorum, and can therefore
    take over only if it has the transaction. Half of the servers is not enough, because
    the other half could elect a leader without them. Transactions are committed in the
    order in which they were proposed.
    """

    def may_commit(self, zxid: Zxid) -> bool:
        return (
            # The first key of `outstanding` is the oldest uncommitted proposal.
            next(iter(self.outstanding)) == zxid
            and self.quorum.reached(self.outstanding[zxid])
        )


class TruncatingFollower(Peer):
    """Truncate everywhere: on disk and in memory, and in the state as well as the log.

    The record on disk marks everything after this zxid as invalid. Without it, the
    truncated transactions would come back after a crash (ZOOKEEPER-3701). A snapshot
    cannot be truncated, so if yours contains too much, ask the next leader for a new
    one (ZOOKEEPER-1549).
    """

    def truncate(self, trunc: TRUNC, ctx: Context) -> None:
        if trunc.zxid < self.history.base.zxid:
            self.needs_snapshot = True
            self.give_up("a snapshot cannot be cut", ctx)
            return
        self.sync_mode = SyncMode.TRUNC
        ctx.force(Truncated(trunc.zxid))
        self.history.truncate(trunc.zxid)


class EnteringFollower(Peer):
    """Write the history first, then write the epoch, and send the acknowledgment last.

    The power can fail between any two records. If the epoch is on disk without its
    history, this server can win an election and lose committed transactions
    (ZOOKEEPER-4643). If you acknowledge before both are on disk, the leader counts on a
    disk that has neither (ZOOKEEPER-4646).
    """

    def enter_epoch(self, newleader: NEWLEADER, ctx: Context) -> None:
        self.persist_history(ctx)
        self.persist_epoch(newleader.zxid.epoch, ctx)
        ctx.reply(ACK(newleader.zxid))
        self.await_leader(self.settings.sync_limit, ctx)


class SynchronisingLeader(Peer):
    """Send the transactions that the learner is missing, then the outstanding
    proposals, and then NEWLEADER.

    The outstanding proposals will be committed later, so if you left them out, the
    learner would receive a COMMIT for a proposal that it doesn't have. Once the learner
    is in the `SYNCING` stage, it receives all new proposals and commits. Its ACKs from
    an earlier connection no longer count, because it may have just removed those
    proposals from its log.
    """

    def synchronise(self, learner: Address, ctx: Context) -> None:
        handler = self.handlers[learner]
        assert handler.summary is not None  # the learner has sent ACKEPOCH
        self.forget_acks(learner)
        packets = [*self.choose_sync(handler.summary.zxid).queue]
        if handler.participant:
            packets += map(PROPOSAL, self.history.pending)
        self.queue(learner, [*packets, NEWLEADER(Zxid(self.epoch, 0))], ctx)
        handler.stage = Stage.SYNCING


class HurryingAdversary(Adversary):
    """Make the leader rely on a disk that doesn't have the proposal.

    In the first game, n1 acknowledges a proposal before it is on n1's disk. Together
    with the leader's own ACK, that makes a quorum of ACKs, even though only one disk
    has the proposal. In the second game, the leader synchronizes n1 while a proposal is
    outstanding, but doesn't send that proposal to n1. When the other servers then
    acknowledge it, n1 receives only the COMMIT.
    """

    def schedule(self, game: Game) -> str:
        if game.name == "a commit that is on one disk by followers that are too quick":
            return """
                deliver n3 -> n1 PROPOSAL
                deliver n1 -> n3 ACK            # n1 has written nothing yet
                sync n3
                deliver n3 -> n3 ACK
            """
        return """
            sync n1
            deliver n3 -> n2 PROPOSAL
            sync n2
            deliver n1 -> n3 ACKEPOCH
            deliver n3 -> n1 SNAP
            deliver n3 -> n1 NEWLEADER
            deliver n2 -> n3 ACK
            sync n3
            deliver n3 -> n3 ACK
            deliver n3 -> n1 COMMIT
        """


class ComparingLeader(Peer):
    """Compare the current epochs first, and the last zxids only if those are equal.

    A server that has entered an epoch has every write that was committed before it. So
    whatever else a log from an earlier epoch contains was never committed, however high
    its zxid is. Within one epoch, the log with the higher zxid has all that the other
    has. An equal log is not ahead, or servers that agree could never begin an epoch.
    """

    def is_ahead(self, ack: ACKEPOCH) -> bool:
        follower_history = (ack.current_epoch, ack.zxid)
        leader_history = (self.current_epoch, self.history.last_processed)
        return follower_history > leader_history
