"""A leader's information about one learner, and the choice of packets that bring it up
to date.

There are four ways: DIFF, TRUNC, TRUNC with proposals, and SNAP. The last zxid in the
learner's log and the leader's recent transactions decide.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any

from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.messages import (
    ACKEPOCH,
    COMMIT,
    DIFF,
    PROPOSAL,
    SNAP,
    TRUNC,
    Txn,
    Zxid,
)


class Stage(Enum):
    """How far a learner has come, as the leader sees it.

    Apache ZooKeeper 3.9, LearnerHandler.run.
    """

    CONNECTED = "connected"
    REGISTERED = "registered"  # it has sent its server number
    ACKED = "acked"  # it has accepted the new epoch
    SYNCING = "syncing"  # it was sent the history, and gets every proposal from now on
    SYNCED = "synced"  # it has entered the new epoch


FORWARDING = (Stage.SYNCING, Stage.SYNCED)


@dataclass
class LearnerHandler:
    """The leader's view of a learner. Apache ZooKeeper 3.9, LearnerHandler."""

    connection: int
    deadline: int  # the tick until which it may be silent
    stage: Stage = Stage.CONNECTED
    participant: bool = True  # True for a follower, and False for an observer
    summary: ACKEPOCH | None = None  # its last zxid and its epoch, as it reported them
    # The leader times only two of the proposals that the learner has not acknowledged:
    # an early one and the latest. Each is a pair of its zxid and the tick of sending.
    unacked: tuple[Zxid, int] | None = None  # the early one
    unacked_next: tuple[Zxid, int] | None = None  # the latest, which takes over next

    @property
    def forwarding(self) -> bool:
        """Whether it gets proposals and commits.

        This begins when it is sent the history, not when it acknowledges it. Otherwise
        it would miss those in between forever.
        """
        return self.stage in FORWARDING

    # -- missing acknowledgments (SyncLimitCheck) -------------------------------------

    def proposed(self, zxid: Zxid, tick: int) -> None:
        """Note that it was sent a proposal."""
        if self.stage is not Stage.SYNCED:
            return
        if self.unacked is None:
            self.unacked = (zxid, tick)
        else:
            self.unacked_next = (zxid, tick)

    def acked(self, zxid: Zxid) -> None:
        """Note that it has acknowledged a proposal."""
        if self.unacked and self.unacked[0] == zxid:
            self.unacked, self.unacked_next = self.unacked_next, None
        elif self.unacked_next and self.unacked_next[0] == zxid:
            self.unacked_next = None

    def is_overdue(self, tick: int, sync_limit: int) -> bool:
        """Whether an ACK is missing for too long. It may still answer pings."""
        if self.unacked is None:
            return False
        _, sent_at = self.unacked
        return tick - sent_at >= sync_limit


# -- synchronization -------------------------------------------------------------------
# The leader keeps its recent committed transactions, from `lowest` to `highest`, in
# memory. What it sends depends on where the learner's last zxid lies:
#
# - At the leader's last zxid: an empty DIFF.
# - Above `highest`: a TRUNC, which removes what was never committed.
# - Among the recent ones: the missing transactions, after a DIFF or a TRUNC.
# - Below `lowest`: the same, if the log reaches back that far and few are missing.
# - If none of these works: a SNAP with the whole state.


def sync_follower(history: History, peer: Zxid, window: int, from_disk: int) -> Sync:
    """Choose what to send to a learner whose last logged zxid is `peer`
    (LearnerHandler.syncFollower).

    `window` is the length of committedLog. `from_disk` is the number of older
    transactions that may be read from the log, so that no snapshot is needed.
    (ZooKeeper sets a share of the snapshot's size instead.)
    """
    recent = history.committed_log(window)
    lowest = recent[0].zxid if recent else history.last_processed
    highest = recent[-1].zxid if recent else history.last_processed
    sync = Sync(peer, highest)
    if history.last_processed == peer:
        sync.open(DIFF(peer))
    elif peer > highest and not sync.is_new_epoch:
        sync.open(TRUNC(highest))
        sync.queued = highest
    elif lowest <= peer <= highest:
        sync.queue_committed(recent)
    elif peer < lowest:
        older = history.logged_before(lowest, peer)
        if (
            older
            and older[0].zxid <= peer
            and sum(txn.zxid > peer for txn in older) <= from_disk
        ):
            sync.queue_committed([*older, *recent])
    if not sync.queue:
        sync.open(SNAP(history.last_processed, history.snapshot().state))
        sync.queued = history.last_processed
    return sync


@dataclass
class Sync:
    """The messages for a learner, while they are collected. The first is DIFF, TRUNC or
    SNAP.

    Apache ZooKeeper 3.9, LearnerHandler.queuedPackets.
    """

    peer: Zxid  # the last zxid that the learner has logged
    last_committed: Zxid  # the last of the leader's recent committed transactions
    queue: list[Any] = field(default_factory=list)
    # The last zxid that the learner will have once it has received these messages.
    queued: Zxid = field(init=False)

    def __post_init__(self) -> None:
        self.queued = self.peer

    @property
    def is_new_epoch(self) -> bool:
        """Whether the learner's last zxid is the beginning of an epoch.

        Such a zxid has the counter 0, and belongs to no transaction. So the learner
        need not cut its log just because the leader's log lacks that zxid.
        """
        return self.peer.counter == 0

    def open(self, packet: Any) -> None:
        """Begin the queue with its first message: DIFF, TRUNC or SNAP."""
        self.queue.append(packet)

    def queue_committed(self, txns: Sequence[Txn]) -> None:
        """Queue those of these transactions that the learner lacks, each with its
        commit (queueCommittedProposals).

        If the learner's last transaction is not among them, no other server has it, and
        the learner's log must be cut before it. A log is cut only within one epoch.
        Otherwise only a snapshot helps.
        """
        # `self.peer` is the learner's last zxid. A TRUNC would cut back to `before`.
        before = max((txn.zxid for txn in txns if txn.zxid < self.peer), default=None)
        for txn in txns:
            if txn.zxid < self.peer:
                continue
            if not self.queue and not self._open_with(txn, before):
                return  # The queue stays empty, so the learner gets a snapshot.
            if txn.zxid > self.queued:  # the learner lacks it
                self.queue += (PROPOSAL(txn), COMMIT(txn.zxid))
                self.queued = txn.zxid
        if not self.queue and self.is_new_epoch:
            self.open(DIFF(self.last_committed))

    def _open_with(self, first: Txn, before: Zxid | None) -> bool:
        """Begin the queue with DIFF or TRUNC. Return False if neither is possible.

        `first` is the leader's first transaction at or after the learner's last zxid,
        and `before` is the leader's last zxid before it, if the leader has that one.
        """
        if first.zxid == self.peer or self.is_new_epoch:
            # The learner's log has nothing that the leader's lacks.
            self.open(DIFF(self.last_committed))
        elif first.zxid.epoch == self.peer.epoch and before is not None:
            # The leader lacks the learner's last transaction, so that must go.
            self.open(TRUNC(before))
        return bool(self.queue)
