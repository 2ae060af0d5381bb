"""The invariants of ZAB: the ten of Apache ZooKeeper's specification Zab.tla, with their names.

Junqueira, Reed and Serafini (2011), section 3. A transaction is delivered if a server knows that it is committed.
`durability` has more, which are about disks.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations, pairwise

from consensus_lab.kernel import Address, View, invariant, summary
from consensus_lab.kernel.notation import render
from consensus_lab.protocols.zab.durability import DURABILITY
from consensus_lab.protocols.zab.evidence import (
    Delivered,
    announced,
    cut_by,
    delivered,
    disk_of,
    entered_by,
    logged_by,
    names,
    peers,
)
from consensus_lab.protocols.zab.messages import State, Txn, ZabState, Zxid
from consensus_lab.protocols.zab.peer import Peer


@invariant("ShouldNotBeTriggered", "no server gets a message that the protocol does not allow")
def nothing_illegal(view: View) -> str | None:
    """A server notices something that the protocol forbids.

    ZooKeeper ends the process then. A server here looks for a leader again, and remembers the reason.
    """
    return next((f"{address}: {reason}" for address in names(view) if (reason := alarm_of(view, address))), None)


@summary
def alarm_of(view: View, address: Address) -> str:
    """What a server has noticed, if it is up."""
    peer = view.processes.get(address)
    return peer.alarm if isinstance(peer, Peer) else ""


@invariant("Leadership1", "no two servers lead in the same epoch")
def one_leader_at_a_time(view: View) -> str | None:
    leaders: dict[int, Address] = {}
    for address in names(view):
        epoch = leads(view, address)
        if epoch is not None and leaders.setdefault(epoch, address) != address:
            return f"{leaders[epoch]} and {address} both lead epoch {epoch}"
    return None


@summary
def leads(view: View, address: Address) -> int | None:
    """The epoch that a server leads, once it has entered it."""
    peer = view.processes.get(address)
    if not isinstance(peer, Peer) or peer.state is not State.LEADING:
        return None
    return peer.epoch if peer.zab_state in (ZabState.SYNCHRONIZATION, ZabState.BROADCAST) else None


@invariant("Leadership2", "no epoch ever has two leaders")
def one_leader_ever(view: View) -> str | None:
    """Each disk that has entered an epoch contains the leader of that epoch."""
    known: dict[int, Address] = {}
    for address in names(view):
        for epoch, leader in entered_by(view, address):
            if known.setdefault(epoch, leader) != leader:
                return f"{address} has followed {leader} into epoch {epoch}, another server {known[epoch]}"
    return None


@invariant("PrefixConsistency", "two servers know the same committed transactions, as far as both know them")
def prefixes_agree(view: View) -> str | None:
    for one, other, mine, theirs in pairs(view):
        base = max(mine.base, theirs.base)
        for a, b in zip(mine.beyond(base), theirs.beyond(base), strict=False):
            if a != b:
                return f"{one} has delivered {render(a)} where {other} has delivered {render(b)}"
    return None


@invariant("Integrity", "every transaction delivered was proposed by the leader of its epoch")
def delivered_was_proposed(view: View) -> str | None:
    """There must be such a transaction, and a server must have entered its epoch."""
    proposed = {txn.zxid: txn for txn in known_txns(view)}
    epochs = {epoch for address in names(view) for epoch, _ in entered_by(view, address)}
    for address, txn in announced(view):
        if proposed.setdefault(txn.zxid, txn) != txn:
            return f"{address} delivered {render(txn)}, but {render(proposed[txn.zxid])} is what was proposed"
        if txn.session and txn.zxid.epoch not in epochs:
            return f"{address} delivered {render(txn)}, but no server has entered epoch {txn.zxid.epoch}"
    return None


@invariant("Agreement", "of two servers, one has delivered all that the other has")
def one_includes_the_other(view: View) -> str | None:
    for one, other, mine, theirs in pairs(view):
        only_mine = set(mine.beyond(theirs.base)) - set(theirs.txns)
        only_theirs = set(theirs.beyond(mine.base)) - set(mine.txns)
        if only_mine and only_theirs:
            return f"only {one} has delivered {first_of(only_mine)}, and only {other} {first_of(only_theirs)}"
    return None


@invariant("TotalOrder", "if one server delivers a before b, every server that delivers b has delivered a before it")
def same_order(view: View) -> str | None:
    for one, other, mine, theirs in pairs(view):
        common = set(mine.txns) & set(theirs.txns)
        a, b = (up_to_last(seen.beyond(max(mine.base, theirs.base)), common) for seen in (mine, theirs))
        if a != b:
            return f"{one} delivers {render(tuple(a))}, {other} {render(tuple(b))}"
    return None


@invariant("LocalPrimaryOrder", "the proposals of one primary are delivered in its order and without gaps")
def order_of_each_primary(view: View) -> str | None:
    proposed: dict[int, list[Zxid]] = {}
    for zxid in sorted({txn.zxid for txn in known_txns(view)}):
        proposed.setdefault(zxid.epoch, []).append(zxid)
    for address, seen in delivered(view).items():
        for epoch in {txn.zxid.epoch for txn in seen.txns}:
            mine = [txn.zxid for txn in seen.txns if txn.zxid.epoch == epoch]
            wanted = [zxid for zxid in proposed[epoch] if zxid > seen.base][: len(mine)]
            if mine != wanted:
                return f"{address} delivers {render(tuple(mine))}, and {render(tuple(wanted))} was the primary's order"
    return None


@invariant("GlobalPrimaryOrder", "proposals of an earlier primary are delivered before those of a later one")
def order_of_primaries(view: View) -> str | None:
    for address, seen in delivered(view).items():
        for before, after in pairwise(seen.txns):
            if before.zxid.epoch > after.zxid.epoch:
                return f"{address} delivers {before.zxid}, and only then {after.zxid}"
    return None


@invariant("PrimaryIntegrity", "a leader has delivered all that its followers have delivered of earlier epochs")
def primary_knows(view: View) -> str | None:
    seen = delivered(view)
    for leader in names(view):
        epoch, learners = broadcast(view, leader)
        for follower in learners:
            if follower == leader or follows(view, follower) != leader:
                continue
            missing = set(seen[follower].beyond(seen[leader].base)) - set(seen[leader].txns)
            earlier = {txn for txn in missing if txn.zxid.epoch < epoch}
            if earlier:
                return f"{follower} has delivered {first_of(earlier)}, its leader {leader} has not"
    return None


@summary
def broadcast(view: View, leader: Address) -> tuple[int, tuple[Address, ...]]:
    """The epoch in which a server broadcasts, and its followers, as the server sees it.

    None if it does not broadcast.
    """
    peer = view.processes.get(leader)
    if not isinstance(peer, Peer) or peer.state is not State.LEADING or peer.zab_state is not ZabState.BROADCAST:
        return 0, ()
    return peer.epoch, tuple(sorted(peer.handlers))


@summary
def follows(view: View, follower: Address) -> Address | None:
    """The leader whose broadcasts a server accepts, as the server sees it."""
    peer = view.processes.get(follower)
    return peer.leader if isinstance(peer, Peer) and peer.zab_state is ZabState.BROADCAST else None


INVARIANTS = (
    nothing_illegal,
    one_leader_at_a_time,
    one_leader_ever,
    prefixes_agree,
    delivered_was_proposed,
    one_includes_the_other,
    same_order,
    order_of_each_primary,
    order_of_primaries,
    primary_knows,
    *DURABILITY,
)


@invariant("Serving", "once all failures are repaired, a leader and a quorum serve clients", of_a_majority=True)
def a_quorum_serves(view: View) -> str | None:
    """This must hold at the end of a run, for a quorum.

    It need not hold for every server. A server may have accepted a later epoch from a leader that never began it. It
    then refuses the epoch that the others have entered, until the next election.
    """
    up = peers(view)
    for leader, peer in up.items():
        serving = [a for a, other in up.items() if other.leader == leader and other.zab_state is ZabState.BROADCAST]
        if peer.state is State.LEADING and peer.quorum.reached(serving):
            return None
    return "; ".join(
        f"{address} is in {peer.zab_state.value} with {peer.leader or 'nobody'}" for address, peer in up.items()
    )


EVENTUALLY = (a_quorum_serves,)


# -- comparing servers -------------------------------------------------------------------------------------------------


def pairs(view: View) -> Iterator[tuple[Address, Address, Delivered, Delivered]]:
    """Each two servers that are up and have delivered different transactions, and not only more or fewer."""
    seen = delivered(view)
    each = ((one, other, seen[one], seen[other]) for one, other in combinations(seen, 2))
    return (pair for pair in each if not (pair[2].begins(pair[3]) or pair[3].begins(pair[2])))


@summary
def known_txns(view: View) -> tuple[Txn, ...]:
    """Every transaction that stands in a log, in memory or on disk, or was cut off from one; each once."""
    logs = [logged_by(view, address) for address in names(view)]
    for address in names(view):
        logs += [disk_of(view, address).log, tuple(txn for txn, _ in cut_by(view, address))]
    return tuple(dict.fromkeys(txn for log in logs for txn in log))


def up_to_last(txns: Sequence[Txn], common: set[Txn]) -> list[Txn]:
    """The beginning of a sequence, up to the last element that both have."""
    last = max((index for index, txn in enumerate(txns) if txn in common), default=-1)
    return list(txns[: last + 1])


def first_of(txns: set[Txn]) -> str:
    return render(min(txns, key=lambda txn: txn.zxid))
