"""Batches: writes that arrive together go through ZAB together.

No paper mentions them, but a busy leader has hundreds of writes at once, and a rule and
a message for each would cost more than all other work on it. So only the last write of
a batch goes through the rules of `protocols.zab`: `propose`, `log_proposal`,
`may_commit`, `commit` and the others. The writes before it are called **batched
writes**. They are sent, logged and applied just ahead of it, all at once. A write that
arrives alone has no batched writes, and this module adds nothing to it.

That is safe because a log is written in order: a disk that has the last write has the
batched ones, too. So this module counts no acknowledgments and decides nothing. Batched
writes are committed when `may_commit` says that their last write is. On the wire, every
transaction still has its own packets, as Apache's servers expect.

This module has the messages for batches, and all that happens to batched writes. A rule
of `QuorumPeer` calls one function here, and then runs the lesson's rule for the rest:

    the leader     `cut` and `propose`, `acks_for_rules`, `commit`
    a follower     `acknowledge`, `deliver_next`
    an observer    `observe`

They log and deliver through the peer's history, and assign no field of the peer. A
server with a user's rules batches no writes, so that those rules run for every one of
them: see `QuorumPeer.in_batches`.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby, pairwise
from typing import TYPE_CHECKING, Any, NamedTuple

from consensus_lab.kernel import Context, message
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.messages import (
    COMMIT,
    PROPOSAL,
    REQUEST,
    REVALIDATE,
    LoggedRun,
    State,
    Txn,
    ZabState,
    Zxid,
)
from consensus_lab.zookeeper.core.txns import HEADER
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.notifications import zxid_of

if TYPE_CHECKING:
    from consensus_lab.zookeeper.quorum.peer import QuorumPeer


@message
class Prepared:
    """To the leader itself: the next transactions of its clients, numbered without a
    gap.

    Apache ZooKeeper 3.9, PrepRequestProcessor.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:
        return hash(self.txns[-1].zxid)


@message
class Proposals:
    """Leader to follower: log these transactions. It has the effect of one PROPOSAL for
    each.

    Apache ZooKeeper 3.9, Leader.PROPOSAL.
    """

    txns: tuple[Txn, ...]

    # The last zxid is enough, and hashing every byte would take long.
    def __hash__(self) -> int:
        return hash(self.txns[-1].zxid)


@message
class Acks:
    """Follower to leader: all from `first` to `last` are on my disk. It has the effect
    of one ACK for each.

    Apache ZooKeeper 3.9, Leader.ACK.
    """

    first: Zxid
    last: Zxid


@message
class Commits:
    """Leader to follower: deliver all from `first` to `last`. It has the effect of one
    COMMIT for each.

    Apache ZooKeeper 3.9, Leader.COMMIT.
    """

    first: Zxid
    last: Zxid


@message
class Informs:
    """Leader to observer: deliver these transactions. It has the effect of one INFORM
    for each.

    Apache ZooKeeper 3.9, Leader.INFORM.
    """

    txns: tuple[Txn, ...]

    def __hash__(self) -> int:
        return hash(self.txns[-1].zxid)


@message
class Missed:
    """Leader to learner, while it is brought up to date: it lacks these transactions,
    which are committed.

    It has the effect of one PROPOSAL and one COMMIT for each. Apache ZooKeeper 3.9,
    LearnerHandler.queuedPackets.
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
    """Yield the zxids from `first` to `last`, inclusive, which have the same epoch."""
    counters = range(first.counter, last.counter + 1)
    return (Zxid(last.epoch, counter) for counter in counters)


def zxid_before(zxid: Zxid) -> Zxid:
    """Return the previous zxid of the same epoch."""
    return Zxid(zxid.epoch, zxid.counter - 1)


# -- any role --------------------------------------------------------------------------


def takes_batches(peer: QuorumPeer) -> bool:
    """Return whether writes may be batched now.

    During synchronization they may not, because proposals wait for NEWLEADER.
    """
    return peer.in_batches and peer.zab_state is ZabState.BROADCAST


def one_by_one(peer: QuorumPeer, packets: Iterable[Any], ctx: Context) -> None:
    """Run the rule for each packet, unless an earlier one has ended the connection."""
    for packet in packets:
        if not peer.is_connected_with(ctx.sender, ctx):
            continue
        rule = peer.rule_for(packet)
        if rule:
            getattr(peer, rule.method)(packet, ctx)


def log(peer: QuorumPeer, txns: tuple[Txn, ...], ctx: Context) -> None:
    """Log transactions of one epoch as one record."""
    if peer.state is State.OBSERVING:
        ctx.append(LoggedRun(txns))  # no quorum waits for an observer's disk
    else:
        ctx.force(LoggedRun(txns))
    peer.history.extend(txns)


def _deliver(peer: QuorumPeer, last: Zxid, ctx: Context) -> None:
    """Deliver the batched writes up to `last`.

    The rule that delivers the write after them must run next, because it answers the
    clients of all of them.
    """
    for txn, _ in peer.history.process_to(last):
        peer.announce(txn, ctx)


# -- a leader --------------------------------------------------------------------------


class Batch(NamedTuple):
    """Writes that are proposed together."""

    batched: tuple[Txn, ...]  # these bypass the rules
    last: Txn


def cut(leader: QuorumPeer, txns: tuple[Txn, ...]) -> list[Batch]:
    """Cut writes into batches. Each write that a rule must see ends one.

    Besides the last one, these are a new configuration and a write for which a sync
    waits. A client may send a write, a sync and another write without waiting, and the
    answer to the sync must then come between the two commits.
    """
    final_counter = leader.last_proposed.counter + len(txns)
    if not leader.takes_batches() or final_counter >= leader.settings.counter_limit:
        return [Batch((), txn) for txn in txns]
    batches = []
    start = 0
    if leader.syncs or leader.proposed:  # the usual case needs no search
        for position, txn in enumerate(txns[:-1]):
            if txn.zxid in leader.syncs or leader.configuration_in(txn) is not None:
                batches.append(Batch(txns[start:position], txn))
                start = position + 1
    batches.append(Batch(txns[start:-1], txns[-1]))
    return batches


def propose(leader: QuorumPeer, batched: tuple[Txn, ...], ctx: Context) -> None:
    """Send batched writes to the followers, and log them."""
    ctx.broadcast(leader.proposed_to(), Proposals(batched), eager=True)
    log(leader, batched, ctx)


def acks_for_rules(leader: QuorumPeer, acks: Acks, ctx: Context) -> Iterable[Zxid]:
    """Return the zxids in a range of ACKs, in order, without the batched writes."""
    if not leader.in_batches:
        return numbers(acks.first, acks.last)
    # The first ACK always counts, even if it is for no proposal.
    awaited = {acks.first}
    for zxid in leader.outstanding:  # a batched write is never among these
        if zxid > acks.last:
            break
        if zxid >= acks.first:
            awaited.add(zxid)
    sender = leader.handlers.get(ctx.sender)
    if sender is not None:
        # The follower may still owe the ACK of a write that others have committed.
        for unacked in (sender.unacked, sender.unacked_next):
            if unacked is None:
                continue
            zxid, _tick = unacked
            if acks.first <= zxid <= acks.last:
                awaited.add(zxid)
    return sorted(awaited)


def batched_with(
    zxid: Zxid, history: History, outstanding: Iterable[Zxid]
) -> Commits | None:
    """Return the commits of the batched writes that `zxid` ends, if there are any."""
    first = history.next_pending
    if first is None or first.zxid == zxid:
        return None  # no write is batched with this one
    oldest_outstanding = next(iter(outstanding))
    if zxid != oldest_outstanding:
        return None  # the writes before it include one that waits for its own ACKs
    return Commits(first.zxid, zxid_before(zxid))


def commit(leader: QuorumPeer, commits: Commits, ctx: Context) -> None:
    """Tell all learners that these batched writes are committed, and deliver them."""
    ctx.broadcast(leader.hearing(participant=True), commits, eager=True)
    observers = leader.hearing(participant=False)
    if observers:  # they need the whole transactions
        count = commits.last.counter - commits.first.counter + 1
        informs = Informs(tuple(leader.history.pending[:count]))
        ctx.broadcast(observers, informs, eager=True)
    _deliver(leader, commits.last, ctx)


# -- a learner -------------------------------------------------------------------------
# A learner's batch is whatever one read from the socket has brought, so it may differ
# from the leader's. If anything about it is unusual, every packet goes through the
# rules, which know how to handle that.


def acknowledge(
    follower: QuorumPeer, txns: tuple[Txn, ...], ctx: Context
) -> tuple[Txn, ...]:
    """Log and acknowledge the batched writes. Return the others, for the rules."""
    if not _may_batch(follower, txns):
        return txns
    batched = txns[:-1]
    log(follower, batched, ctx)
    ctx.send(str(follower.leader), Acks(batched[0].zxid, batched[-1].zxid))
    return txns[-1:]


def deliver_next(
    follower: QuorumPeer, commits: Commits, ctx: Context
) -> Iterable[Zxid]:
    """Deliver the batched writes. Return the other zxids, for the rules."""
    next_txn = follower.history.next_pending
    is_next_in_log = next_txn is not None and next_txn.zxid == commits.first
    are_all_logged = commits.last <= follower.history.last_logged
    is_usual = is_next_in_log and are_all_logged and commits.first < commits.last
    if not (follower.takes_batches() and is_usual):
        return numbers(commits.first, commits.last)
    _deliver(follower, zxid_before(commits.last), ctx)
    return (commits.last,)


def observe(
    observer: QuorumPeer, txns: tuple[Txn, ...], ctx: Context
) -> tuple[Txn, ...]:
    """Log and deliver the batched writes. Return the others, for the rules."""
    if not _may_batch(observer, txns):
        return txns
    batched = txns[:-1]
    log(observer, batched, ctx)
    _deliver(observer, batched[-1].zxid, ctx)
    return txns[-1:]


def _may_batch(learner: QuorumPeer, txns: Sequence[Txn]) -> bool:
    """Return whether there are writes before the last, which may bypass the rules."""
    are_new = txns[0].zxid > learner.history.last_logged
    return learner.takes_batches() and are_new and len(txns) > 1


def with_requests(
    packets: Iterable[REQUEST | REVALIDATE],
) -> Iterator[Requests | REVALIDATE]:
    """Yield the packets, but join each run of forwarded writes into `Requests`."""
    writes: list[REQUEST] = []  # the current run
    for packet in packets:
        if isinstance(packet, REQUEST):
            writes.append(packet)
            continue
        if writes:
            yield Requests(tuple(writes))
            writes = []
        yield packet
    if writes:
        yield Requests(tuple(writes))


# -- synchronization -------------------------------------------------------------------
# A learner that connects may lack thousands of transactions, which are all committed.


def with_missed(packets: Iterable[Any]) -> Iterator[Any]:
    """Yield the packets, but join each run of PROPOSAL-COMMIT pairs into a `Missed`."""
    committed: list[Txn] = []  # the transactions of the current run
    queued = deque(packets)
    while queued:
        packet = queued.popleft()
        following = queued[0] if queued else None
        if (
            type(packet) is PROPOSAL
            and type(following) is COMMIT
            and following.zxid == packet.txn.zxid
        ):
            queued.popleft()
            committed.append(packet.txn)
            continue
        if committed:
            yield Missed(tuple(committed))
            committed = []
        yield packet
    if committed:
        yield Missed(tuple(committed))


def proposals_and_commits(txns: Iterable[Txn]) -> Iterator[PROPOSAL | COMMIT]:
    """Yield the packets for which a `Missed` stands."""
    for txn in txns:
        yield PROPOSAL(txn)
        yield COMMIT(txn.zxid)


def continues(learner: QuorumPeer, txns: tuple[Txn, ...]) -> bool:
    """Return whether these transactions directly follow the committed ones."""
    has_uncommitted_proposals = len(learner.to_commit) < len(learner.not_logged)
    if has_uncommitted_proposals or learner.is_in_snapshot(txns[0].zxid):
        return False
    if learner.state is State.FOLLOWING and learner.is_duplicate(txns[0]):
        return False
    last_received = learner.not_logged[-1:]  # empty if these are the first
    return _has_no_gap([*last_received, *txns])


def _has_no_gap(txns: Iterable[Txn]) -> bool:
    """Return whether each transaction follows the one before, or has a later epoch."""
    for before, after in pairwise(txn.zxid for txn in txns):
        is_successor = after == (before.epoch, before.counter + 1)
        if not is_successor and after.epoch <= before.epoch:
            return False
    return True


def log_missed(learner: QuorumPeer, committed: Iterable[Txn], ctx: Context) -> None:
    """Log and apply committed transactions. A record in the log has only one epoch."""
    for _, same_epoch in groupby(committed, key=lambda txn: txn.zxid.epoch):
        txns = tuple(same_epoch)
        log(learner, txns, ctx)
        learner.history.process_to(txns[-1].zxid)
