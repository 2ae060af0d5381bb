"""Batches: several transactions that travel through ZAB as one message.

No paper mentions them, but a busy server needs them. A leader proposes hundreds of transactions at once, and their
proposals, acknowledgements and commits arrive together. To handle each one by itself costs more than everything else
that a server does with it. `BatchPeer` has one more rule for each of these messages. A batch does exactly what its
transactions would do one by one; a property test compares the two. On the wire every transaction still has its own
packets, as Apache's servers expect.

So a live leader does not call `propose`, `may_commit` and `commit` of `protocols.zab`. But a user's class may replace
such a rule (see `own_rules`). Then `BatchPeer` takes every batch apart and runs the rules for each transaction.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import groupby, pairwise
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, message, upon
from consensus_lab.protocols.zab.learner import LEARNING
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import (
    ACK,
    COMMIT,
    INFORM,
    PROPOSAL,
    LoggedRun,
    State,
    SyncRequest,
    Txn,
    ZabState,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.core.txns import HEADER
from consensus_lab.zookeeper.quorum.notifications import zxid_of
from consensus_lab.zookeeper.quorum.own_rules import passed_over_by_batches


@message
class Prepared:
    """To the leader itself: the next transactions of its clients, numbered without a gap.

    Apache ZooKeeper 3.9, PrepRequestProcessor.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:
        return hash(self.txns[-1].zxid)


@message
class Proposals:
    """Leader to follower: log these transactions. It has the effect of one PROPOSAL for each.

    Apache ZooKeeper 3.9, Leader.PROPOSAL.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:  # the zxid is enough, and it takes long to hash every byte
        return hash(self.txns[-1].zxid)


@message
class Acks:
    """Follower to leader: all from `first` to `last` are on my disk. It has the effect of one ACK for each.

    Apache ZooKeeper 3.9, Leader.ACK.
    """

    first: Zxid
    last: Zxid


@message
class Commits:
    """Leader to follower: deliver all from `first` to `last`. It has the effect of one COMMIT for each.

    Apache ZooKeeper 3.9, Leader.COMMIT.
    """

    first: Zxid
    last: Zxid


@message
class Informs:
    """Leader to observer: deliver these transactions. It has the effect of one INFORM for each.

    Apache ZooKeeper 3.9, Leader.INFORM.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:
        return hash(self.txns[-1].zxid)


@message
class Missed:
    """Leader to learner, while it is brought up to date: it lacks these transactions, which are committed.

    It has the effect of one PROPOSAL and one COMMIT for each. Apache ZooKeeper 3.9, LearnerHandler.queuedPackets.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:
        return hash(self.txns[-1].zxid)


BATCHES = frozenset({Proposals, Acks, Commits, Informs, Missed})
"""The messages that stand for several packets."""


def txn_of(record: bytes) -> Txn:
    """Return a logged transaction as ZAB's type."""
    session, cxid, zxid, _, _ = HEADER.unpack_from(record)
    return Txn(zxid_of(zxid), session, cxid, record)


def numbers(first: Zxid, last: Zxid) -> Iterator[Zxid]:
    """All zxids from one to another of the same epoch."""
    return (Zxid(last.epoch, counter) for counter in range(first.counter, last.counter + 1))


def with_missed(packets: Iterable[Any]) -> Iterator[Any]:
    """Yield the same packets, with one `Missed` for all neighbouring proposals that are followed by their commits."""
    txns, proposal = list[Txn](), None
    for packet in packets:
        if proposal is not None and type(packet) is COMMIT and packet.zxid == proposal.txn.zxid:
            txns.append(proposal.txn)
            proposal = None
            continue
        if txns and (proposal is not None or type(packet) is not PROPOSAL):
            yield Missed(tuple(txns))
            txns = []
        if proposal is not None:
            yield proposal
        proposal = packet if type(packet) is PROPOSAL else None
        if proposal is None:
            yield packet
    if txns:
        yield Missed(tuple(txns))
    if proposal is not None:
        yield proposal


@dataclass
class BatchPeer(Peer):
    """A ZAB server that also handles batches. Apache ZooKeeper 3.9, QuorumPeer.

    `acked` says how far each disk has come in this epoch.
    """

    ON_CONNECTION = Peer.ON_CONNECTION | BATCHES
    in_batches: ClassVar[bool] = True  # False: every batch is taken apart

    acked: dict[Address, Zxid] = field(default_factory=dict)

    def __init_subclass__(cls, **keywords: object) -> None:
        super().__init_subclass__(**keywords)
        cls.in_batches = cls.in_batches and not passed_over_by_batches(cls)

    def one_by_one(self, packets: Iterable[Any], ctx: Context) -> None:
        """Run the rule for each packet of a batch. If one of them ends the connection, the others do not count."""
        for packet in packets:
            if self.is_connected_with(ctx.sender, ctx) and (rule := self.rule_for(packet)):
                getattr(self, rule.method)(packet, ctx)

    def takes_batches(self) -> bool:
        """Whether batches are handled as such.

        During synchronisation they are not, because proposals wait for NEWLEADER.
        """
        return self.in_batches and self.zab_state is ZabState.BROADCAST

    # -- a leader ------------------------------------------------------------------------------------------------------

    @upon(Prepared, when=State.LEADING)
    def propose_batch(self, prepared: Prepared, ctx: Context) -> None:
        """Have these transactions logged by all, this server included."""
        if not self.takes_batches():
            for txn in prepared.txns:
                if self.state is State.LEADING:
                    self.propose(txn.session, txn.cxid, txn.body, ctx)
            return
        first, last = prepared.txns[0].zxid, prepared.txns[-1].zxid
        if last.counter >= self.settings.counter_limit or last.epoch > first.epoch:
            self.give_up("the zxid's counter is used up: a new epoch is needed", ctx)
            return
        followers = self.proposed_to()
        for follower in followers:
            for zxid in dict.fromkeys((first, last)):  # note when the first ACK is due, and the last
                self.handlers[follower].proposed(zxid, self.tick)
        ctx.broadcast(followers, Proposals(prepared.txns), eager=True)
        ctx.force(LoggedRun(prepared.txns))
        self.last_proposed = last
        self.history.extend(prepared.txns)
        ctx.send(ctx.me, Acks(first, last))

    @upon(Acks, when=State.LEADING)
    def hear_acks(self, acks: Acks, ctx: Context) -> None:
        """Count a batch of ACKs. The first ACK of a learner is for NEWLEADER, and is handled by itself."""
        handler = self.handlers.get(ctx.sender)
        if not self.takes_batches() or (handler and handler.stage is Stage.SYNCING):
            self.one_by_one(map(ACK, numbers(acks.first, acks.last)), ctx)
            return
        if handler:
            for owed in handler.unacked, handler.unacked_next:
                if owed is not None and acks.first <= owed[0] <= acks.last:
                    handler.acked(owed[0])
            self.hear_of(ctx)
        self.count_acks(acks.last, ctx)

    def hear_proposal_ack(self, zxid: Zxid, ctx: Context) -> None:
        """Count a single ACK."""
        if self.takes_batches():
            self.count_acks(zxid, ctx)
        else:
            super().hear_proposal_ack(zxid, ctx)

    def count_acks(self, zxid: Zxid, ctx: Context) -> None:
        """Note how far a disk has come, and commit what a quorum has.

        A log is written in order, so a disk that has this transaction has all before it.
        """
        if ctx.sender not in self.quorum.members or zxid.epoch != self.epoch or zxid > self.last_proposed:
            return  # others must never be told to commit what was not proposed
        self.acked[ctx.sender] = max(zxid, self.acked.get(ctx.sender, zxid))
        self.commit_acked(ctx)

    def commit_acked(self, ctx: Context) -> None:
        """Commit all that a quorum has on disk."""
        for candidate in sorted(set(self.acked.values()), reverse=True):
            if candidate <= self.history.last_processed:
                return
            if self.quorum.reached(learner for learner, has in self.acked.items() if has >= candidate):
                self.commit_to(candidate, ctx)
                return

    def commit_to(self, last: Zxid, ctx: Context) -> None:
        """Commit a batch, in parts if syncs wait for transactions inside it.

        A client may send a write, a sync and another write without waiting. Its follower answers each when the leader's
        word for it arrives, so the answer to the sync must stand between the two commits.
        """
        for end in sorted({last, *(zxid for zxid in self.syncs if zxid < last)}):
            self.commit_part(end, ctx)

    def commit_part(self, last: Zxid, ctx: Context) -> None:
        """Commit up to this transaction: tell all, deliver them, and answer the syncs that waited for it."""
        following = self.history.next_pending
        assert following is not None, f"{last} is committed, and nothing is next"
        ctx.broadcast(self.hearing(participant=True), Commits(following.zxid, last), eager=True)
        if observers := self.hearing(participant=False):
            txns = tuple(txn for txn in self.history.pending if txn.zxid <= last)
            ctx.broadcast(observers, Informs(txns), eager=True)
        self.process_to(last, ctx)
        for learner, request in self.syncs.pop(last, []):
            self.answer_sync(learner, request, ctx)

    def take_sync(self, learner: Address, request: SyncRequest, ctx: Context) -> None:
        """Answer a sync when all present proposals are committed."""
        if self.takes_batches() and self.history.next_pending is not None:
            self.syncs.setdefault(self.last_proposed, []).append((learner, request))
        else:
            super().take_sync(learner, request, ctx)

    def queue(self, learner: Address, packets: Iterable[Any], ctx: Context) -> None:
        """Send these packets. A learner may lack thousands of transactions, and one message brings them."""
        super().queue(learner, with_missed(packets) if self.in_batches else packets, ctx)

    def forget_acks(self, learner: Address) -> None:
        """Forget the ACKs of a learner that is brought up to date again.

        It will acknowledge again what is outstanding.
        """
        self.acked.pop(learner, None)
        super().forget_acks(learner)

    def resign(self, ctx: Context) -> None:
        """Stop leading."""
        self.acked = {}
        super().resign(ctx)

    # -- a learner -----------------------------------------------------------------------------------------------------

    @upon(Proposals, when=State.FOLLOWING)
    def follow_proposals(self, proposals: Proposals, ctx: Context) -> None:
        """Log a batch, and acknowledge it when all of it is on disk."""
        txns = proposals.txns
        if not self.takes_batches() or txns[0].zxid <= self.history.last_logged:
            self.one_by_one(map(PROPOSAL, txns), ctx)
            return
        ctx.force(LoggedRun(txns))
        self.history.extend(txns)
        ctx.send(str(self.leader), Acks(txns[0].zxid, txns[-1].zxid))

    @upon(Commits, when=State.FOLLOWING)
    def follow_commits(self, commits: Commits, ctx: Context) -> None:
        """Deliver a batch, because a quorum has it.

        The first must be the next transaction here, and the last must be logged.
        """
        following = self.history.next_pending
        fits = following is not None and following.zxid == commits.first and commits.last <= self.history.last_logged
        if self.takes_batches() and fits:
            self.process_to(commits.last, ctx)
        else:
            self.one_by_one(map(COMMIT, numbers(commits.first, commits.last)), ctx)

    @upon(Informs, when=State.OBSERVING)
    def observe_batch(self, informs: Informs, ctx: Context) -> None:
        """Log and deliver a batch of committed transactions."""
        if not self.takes_batches() or informs.txns[0].zxid <= self.history.last_logged:
            self.one_by_one(map(INFORM, informs.txns), ctx)
            return
        ctx.append(LoggedRun(informs.txns))
        self.history.extend(informs.txns)
        self.process_to(informs.txns[-1].zxid, ctx)

    @upon(Missed, when=LEARNING)
    def catch_up_with(self, missed: Missed, ctx: Context) -> None:
        """Take over transactions that are committed."""
        if self.in_batches and self.zab_state is ZabState.SYNCHRONIZATION and self.continues(missed.txns):
            self.not_logged += missed.txns
            self.to_commit += [txn.zxid for txn in missed.txns]
        else:
            self.one_by_one((packet for txn in missed.txns for packet in (PROPOSAL(txn), COMMIT(txn.zxid))), ctx)

    def queue_proposal(self, txn: Txn, ctx: Context) -> None:
        """Keep a proposal during synchronisation, unless the snapshot contains it."""
        if not self.is_in_snapshot(txn.zxid):
            super().queue_proposal(txn, ctx)

    def queue_commit(self, zxid: Zxid, ctx: Context) -> None:
        """Keep a commit during synchronisation, unless the snapshot contains its proposal."""
        if not self.is_in_snapshot(zxid):
            super().queue_commit(zxid, ctx)

    def is_in_snapshot(self, zxid: Zxid) -> bool:
        """Whether the snapshot that has come from the leader contains this transaction.

        ZooKeeper's leader begins to forward proposals and commits shortly before it takes the snapshot, so those that
        it handles in between come a second time.
        """
        return self.received is not None and zxid <= self.received.zxid

    def continues(self, txns: tuple[Txn, ...]) -> bool:
        """Whether these transactions follow those that came before, which have all been committed."""
        if len(self.to_commit) < len(self.not_logged) or self.is_in_snapshot(txns[0].zxid):
            return False
        if self.state is State.FOLLOWING and self.is_duplicate(txns[0]):
            return False
        zxids = [txn.zxid for txn in (*self.not_logged[-1:], *txns)]
        return all(
            after == (before.epoch, before.counter + 1) or after.epoch > before.epoch
            for before, after in pairwise(zxids)
        )

    def persist_history(self, ctx: Context) -> None:
        """Write what the leader has sent as committed in one record for each epoch."""
        committed = self.committed_proposals() if self.in_batches else ()
        super().persist_history(ctx)  # the rest: a snapshot from the leader
        write = ctx.append if self.state is State.OBSERVING else ctx.force
        for _, batch in groupby(committed, key=lambda txn: txn.zxid.epoch):
            txns = tuple(batch)
            write(LoggedRun(txns))
            self.history.extend(txns)
            self.history.process_to(txns[-1].zxid)

    # -- both ----------------------------------------------------------------------------------------------------------

    def process_to(self, last: Zxid, ctx: Context) -> None:
        """Apply and announce all transactions up to this one, and answer their clients."""
        for txn, result in self.history.process_to(last):
            self.last_committed = txn.zxid
            self.announce(txn, ctx)
            self.answered(txn.session, txn.cxid, result, ctx)
