"""The ledger: all votes on disk and all announcements of replicas, and what is chosen in every slot.

An acceptor forces each vote before it tells anybody, so its journal contains all votes that it ever cast. Each function
is a summary (see `kernel.invariant`), so an invariant is checked again only if one that it reads has changed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import lru_cache

from consensus_lab.kernel import Address, View, summary
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.multi_paxos.machine import StateMachine
from consensus_lab.protocols.multi_paxos.messages import Accept, Ballot, Chosen, Command, Prepare, Request
from consensus_lab.protocols.multi_paxos.server import Server

# -- who plays --------------------------------------------------------------------------------------------------------


@summary
def names(view: View) -> tuple[Address, ...]:
    """The servers, also those that are down."""
    return tuple(me for me, process in view.cast.processes.items() if isinstance(process, Server))


@summary
def quorum(view: View) -> Quorum:
    """The quorum system for votes."""
    return next(process.quorum for process in view.cast.processes.values() if isinstance(process, Server))


def servers(view: View) -> dict[Address, Server]:
    """The servers that are up."""
    return {address: process for address, process in view.processes.items() if isinstance(process, Server)}


# -- disks ------------------------------------------------------------------------------------------------------------


def history(view: View, server: Address) -> list[Prepare | Accept]:
    """The promises and votes of a server, in order."""
    return [record for record in view.journal(server) if isinstance(record, Prepare | Accept)]


@summary
def voted(view: View, server: Address) -> tuple[Accept, ...]:
    """All votes of a server, without what their proposals say about commits."""
    return tuple(bare(record) for record in view.journal(server) if isinstance(record, Accept))


@lru_cache(maxsize=4096)
def bare(accept: Accept) -> Accept:
    """The proposal without `committed`, to compare it with others. Cached, because invariants ask often."""
    return Accept(accept.ballot, accept.slot, accept.command, 0)


@summary
def voters(view: View) -> tuple[tuple[Accept, tuple[Address, ...]], ...]:
    """For each proposal, the acceptors that voted for it, by slot and then by ballot."""
    found: dict[Accept, list[Address]] = defaultdict(list)
    for server in names(view):
        for vote in dict.fromkeys(voted(view, server)):
            found[vote].append(server)
    return tuple((vote, tuple(found[vote])) for vote in sorted(found, key=by_slot))


def by_slot(accept: Accept) -> tuple[int, Ballot]:
    """The sort key of a proposal: slot, then ballot."""
    return accept.slot, accept.ballot


@summary
def chosen(view: View) -> tuple[Accept, ...]:
    """All proposals that a quorum has accepted, by slot and then by ballot."""
    return tuple(proposal for proposal, who in voters(view) if quorum(view).reached(who))


# -- announcements ----------------------------------------------------------------------------------------------------


@summary
def announced(view: View) -> tuple[tuple[Address, Chosen], ...]:
    """The commands that replicas announced when they applied them, each once, with the first replica."""
    found: list[tuple[Address, Chosen]] = []
    known: dict[int, list[Command]] = defaultdict(list)
    for node, value in view.decisions:
        if isinstance(value, Chosen) and value.command not in known[value.slot]:
            known[value.slot].append(value.command)
            found.append((node, value))
    return tuple(found)


@summary
def log(view: View) -> tuple[Command, ...]:
    """The commands that were applied, from the first slot up to the first gap."""
    first: dict[int, Command] = {}
    for _, applied in announced(view):
        first.setdefault(applied.slot, applied.command)
    known: list[Command] = []
    while len(known) + 1 in first:
        known.append(first[len(known) + 1])
    return tuple(known)


def states(commands: Sequence[Command]) -> Iterator[StateMachine]:
    """The states after each slot of a log. It yields one machine, which changes."""
    machine = StateMachine()
    yield machine
    for command in commands:
        advance(machine, command)
        yield machine


def advance(machine: StateMachine, command: Command | None) -> None:
    """Apply the command of the next slot."""
    machine.applied += 1
    if isinstance(command, Request):
        machine.perform(command)
