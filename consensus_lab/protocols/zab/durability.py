"""Invariants about the disks of servers that crash and come back.

The specification Zab.tla assumes a disk that never fails. These invariants say what a server needs instead.
"""

from __future__ import annotations

from itertools import combinations
from typing import Any

from consensus_lab.kernel import Address, View, invariant, summary
from consensus_lab.kernel.notation import render
from consensus_lab.protocols.zab.evidence import announced, cut_by, disk_of, disks, everyone, names
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.protocols.zab.peer import Peer


@invariant("Durable", "what was delivered or answered to a client is on the disks of a quorum")
def on_a_quorum_of_disks(view: View) -> str | None:
    known, held = announced(view), disks(view)
    quorum = next(iter(everyone(view).values())).quorum_after(txn for _, txn in known)
    for _, txn in known:
        holders = [address for address, disk in held.items() if disk.holds(txn)]
        if not holders:
            return f"{render(txn)} was delivered, but no disk has it"
        if not quorum.reached(holders):
            return f"{render(txn)} was delivered, and is only on {', '.join(holders)}"
    return None


@invariant("NothingUndone", "no server removes what it has delivered")
def delivered_is_kept(view: View) -> str | None:
    """TRUNC must not cut committed transactions, and a snapshot that replaces a log must contain all of it.

    A transaction may be cut before it is delivered and come back later: when a follower has lost its connection, the
    leader sends again what is outstanding.
    """
    for address in names(view):
        for txn, record in cut_by(view, address):
            if not disk_of(view, address).holds(txn) and (address, txn) in view.decisions:
                return f"{address} has delivered {render(txn)}, and discarded it with {render(record)}"
    return None


@invariant("Epochs", "on every disk acceptedEpoch and currentEpoch only grow, and currentEpoch is never the higher one")
def epochs_rise(view: View) -> str | None:
    """Check each server by itself."""
    return next(filter(None, (wrong_epochs(view, address) for address in names(view))), None)


@summary
def wrong_epochs(view: View, address: Address) -> str | None:
    """The problem with the epochs on a disk, or None."""
    disk = disk_of(view, address)
    if disk.fallen:
        return f"{address}: {disk.fallen}"
    if disk.accepted < disk.current:
        return f"{address} has accepted epoch {disk.accepted}, and is in {disk.current}"
    return None


@invariant("Replicas", "two servers that have processed the same transactions have the same state")
def same_state(view: View) -> str | None:
    """This includes transactions that are not committed: equal logs lead to equal states."""
    for one, other in combinations(names(view), 2):
        last = last_applied(view, one)
        if last is not None and last == last_applied(view, other):
            mine, theirs = replica_of(view, one), replica_of(view, other)
            if mine != theirs:
                return f"after the same, {one} is in state {render(mine)}, {other} in {render(theirs)}"
    return None


@summary
def last_applied(view: View, address: Address) -> Zxid | None:
    """The zxid of the last transaction that a server has applied to its state, or None if it is down."""
    peer = view.processes.get(address)
    if not isinstance(peer, Peer):
        return None
    history = peer.history
    return history.log[history.processed - 1].zxid if history.processed else history.base.zxid


@summary
def replica_of(view: View, address: Address) -> Any:
    """The state of a server as a value, or None if it is down."""
    peer = view.processes.get(address)
    return peer.replica if isinstance(peer, Peer) else None


DURABILITY = (on_a_quorum_of_disks, delivered_is_kept, epochs_rise, same_state)
