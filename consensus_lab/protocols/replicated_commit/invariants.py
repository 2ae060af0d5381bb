"""What the bank promises. The checks read only what servers and clients announce."""

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.kernel.client import answers
from consensus_lab.protocols.replicated_commit.messages import (
    OPENING_BALANCE,
    SHARDS,
    Applied,
    Balance,
)
from consensus_lab.protocols.two_phase_commit.messages import Abort, Commit

TOTAL = OPENING_BALANCE * len(SHARDS)


@invariant(
    "ATOMIC", "a transaction ends the same way everywhere", failure="Split decision"
)
def atomic(view: View) -> str | None:
    committed_by: dict[str, Address] = {}  # a server that has committed, by transaction
    aborted_by: dict[str, Address] = {}
    for server, decision in view.decisions:
        if isinstance(decision, Commit):
            committed_by.setdefault(decision.tx, server)
        elif isinstance(decision, Abort):
            aborted_by.setdefault(decision.tx, server)
    for tx, server in committed_by.items():
        if tx in aborted_by:
            return f"{server} has committed {tx}, but {aborted_by[tx]} has aborted it"
    return None


@invariant("MONEY", "no money appears or disappears", failure="Wrong total")
def money(view: View) -> str | None:
    for client, answer in answers(view):
        if isinstance(answer.operation, Balance):
            continue  # Only an audit or a transfer tells both balances.
        total = sum(answer.result)
        if total != TOTAL:
            return f"{client} finds {total} in the bank instead of {TOTAL}"
    return None


@invariant(
    "AGREEMENT",
    "all servers in a group treat each entry the same way",
    failure="Replicas differ",
)
def agreement(view: View) -> str | None:
    # The first server to apply an entry, with its checksum, by group and index.
    first: dict[tuple[str, int], tuple[Address, int]] = {}
    for server, applied in view.decisions:
        if not isinstance(applied, Applied):
            continue
        place = (view.cast.group_of(server), applied.index)
        other, checksum = first.setdefault(place, (server, applied.checksum))
        if checksum == applied.checksum:
            continue
        if other == server:
            return f"after a restart, {server} treats entry {applied.index} differently"
        return f"{other} and {server} treat entry {applied.index} differently"
    return None


INVARIANTS = (atomic, money, agreement)
