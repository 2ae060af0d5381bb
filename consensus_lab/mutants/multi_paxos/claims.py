"""Claims that the cast of Multi-Paxos does not make, and that some wrong answers break."""

from __future__ import annotations

from consensus_lab.kernel import View, invariant
from consensus_lab.protocols.multi_paxos.lease import LeaseServer
from consensus_lab.protocols.multi_paxos.ledger import chosen, servers
from consensus_lab.protocols.multi_paxos.messages import State


@invariant("Proposed", "a leader has proposed or learned a command for every slot before its next one")
def no_slot_is_left_out(view: View) -> str | None:
    for address, server in servers(view).items():
        slots = range(server.applied + 1, server.next_slot) if server.state is State.LEADING else ()
        left_out = [slot for slot in slots if slot not in server.proposals and slot not in server.decisions]
        if left_out:
            return f"{address} proposes nothing in slot {left_out[0]}, and continues with slot {server.next_slot}"
    return None


@invariant("Applied", "a server applies the next command as soon as it knows that it is chosen")
def nothing_waits_for_nothing(view: View) -> str | None:
    for address, server in servers(view).items():
        if server.applied + 1 in server.decisions:
            return f"{address} knows what is chosen in slot {server.applied + 1}, and has not applied it"
    return None


@invariant("Ahead", "no server has applied more slots than are chosen")
def nobody_is_ahead(view: View) -> str | None:
    last = max((proposal.slot for proposal in chosen(view)), default=0)
    for address, server in servers(view).items():
        if server.applied > last:
            return f"{address} has applied {server.applied} slots, and {last} are chosen"
    return None


@invariant("Lease", "while a leader holds a lease, no quorum promises a later ballot")
def nobody_else_may_lead(view: View) -> str | None:
    up = {address: server for address, server in servers(view).items() if isinstance(server, LeaseServer)}
    for holder, leader in up.items():
        later = [address for address, server in up.items() if server.promised > leader.ballot]
        if leader.state is State.LEADING and leader.holds_lease() and leader.quorum.reached(later):
            return f"{holder} holds a lease, and {', '.join(later)} have promised a later ballot"
    return None


def another_stands(view: View) -> bool:
    """another server than s1 asks for promises"""
    return any(server.state is State.PREPARING for address, server in servers(view).items() if address != "s1")
