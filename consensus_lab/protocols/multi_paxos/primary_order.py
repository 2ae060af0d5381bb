"""Primary order: an invariant of ZAB that does not hold for Multi-Paxos.

Junqueira, Reed and Serafini (2011), sections 2 and 3: if the later proposals of a primary depend on its earlier ones,
they must be delivered in its order and without gaps. Multi-Paxos decides each slot by itself. So of two proposals under
way, the second may survive a crash of the leader and the first may not. This does no harm to commands that do not
depend on others. The invariant is checked only if the cast asks for it.
"""

from __future__ import annotations

from collections import defaultdict

from consensus_lab.kernel import Address, View, invariant
from consensus_lab.protocols.multi_paxos.invariants import show
from consensus_lab.protocols.multi_paxos.ledger import voters
from consensus_lab.protocols.multi_paxos.messages import Ballot, Chosen, Command, Request


@invariant("LocalPrimaryOrder", "the proposals of one primary are delivered in its order and without gaps")
def order_of_each_primary(view: View) -> str | None:
    """A command belongs to the primary in whose ballot it got its first vote, as far as disks show it."""
    orders = proposed_by(view)
    for replica, commands in delivered_by(view).items():
        for ballot, order in orders.items():
            mine = [command for command in commands if command in order]
            missed = next((wanted for wanted, got in zip(order, mine, strict=False) if wanted != got), None)
            if missed is not None:
                later = next(command for command in mine if order.index(command) > order.index(missed))
                return f"{replica} delivers {show(later)}, before which {ballot.proposer} had proposed {show(missed)}"
    return None


def proposed_by(view: View) -> dict[Ballot, list[Command]]:
    """For each ballot, the requests that its primary was the first to propose, in the order of slots."""
    orders: dict[Ballot, list[Command]] = defaultdict(list)
    seen: set[Command] = set()
    for accept in sorted((vote for vote, _ in voters(view)), key=lambda accept: (accept.ballot, accept.slot)):
        if isinstance(accept.command, Request) and accept.command not in seen:
            seen.add(accept.command)
            orders[accept.ballot].append(accept.command)
    return orders


def delivered_by(view: View) -> dict[Address, list[Command]]:
    """For each replica, the commands that it has applied, each once. After a crash it may have applied some again."""
    delivered: dict[Address, dict[Command, None]] = defaultdict(dict)
    for node, value in view.decisions:
        if isinstance(value, Chosen):
            delivered[node].setdefault(value.command)
    return {node: list(commands) for node, commands in delivered.items()}
