"""The ledger: all votes on the disks of the acceptors, and which values they choose.

An acceptor forces each vote before it tells anybody. So its journal contains all votes that it ever cast, and the
ledger knows the chosen value even if no process knows it yet. Each function is a summary (see `kernel.invariant`), so
an invariant is checked again only if one that it reads has changed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import cache
from typing import Any

from consensus_lab.kernel import Address, View, summary
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import BOTTOM, Accept, Ballot, Prepare
from consensus_lab.protocols.paxos.proposer import Proposer

Vote = tuple[Address, Accept]
"""An acceptor, and a proposal that it has accepted."""

# -- who plays --------------------------------------------------------------------------------------------------------


@summary
def acceptors(view: View) -> tuple[Address, ...]:
    """All acceptors, also those that are down."""
    return tuple(me for me, process in view.cast.processes.items() if isinstance(process, Acceptor))


@summary
def proposers(view: View) -> tuple[Address, ...]:
    """All proposers, also those that are down."""
    return tuple(me for me, process in view.cast.processes.items() if isinstance(process, Proposer))


@summary
def promise_quorum(view: View) -> Quorum:
    """The quorum system for promises."""
    return next(process.promise_quorum for process in view.cast.processes.values() if isinstance(process, Proposer))


@summary
def accept_quorum(view: View) -> Quorum:
    """The quorum system for votes, which choose a value."""
    return next(process.accept_quorum for process in view.cast.processes.values() if isinstance(process, Learner))


@summary
def proposal(view: View, address: Address) -> Accept | None:
    """The proposal that a proposer asks the acceptors to accept now, if it is up."""
    process = view.processes.get(address)
    return process.proposal if isinstance(process, Proposer) else None


@summary
def wish(view: View, address: Address) -> Any:
    """The value that a proposer proposes if no acceptor reports a vote, if it is up."""
    process = view.processes.get(address)
    return process.value if isinstance(process, Proposer) else None


# -- one acceptor -----------------------------------------------------------------------------------------------------


def history(view: View, acceptor: Address) -> list[Prepare | Accept]:
    """The promises and votes of an acceptor, in order."""
    return [record for record in view.journal(acceptor) if isinstance(record, Prepare | Accept)]


@summary
def promised(view: View, acceptor: Address) -> Ballot:
    """The highest ballot that an acceptor has promised."""
    return max((record.ballot for record in history(view, acceptor)), default=BOTTOM)


@summary
def voted(view: View, acceptor: Address) -> tuple[Accept, ...]:
    """All votes of an acceptor."""
    return tuple(record for record in view.journal(acceptor) if isinstance(record, Accept))


def highest(votes: Iterable[Accept]) -> Accept | None:
    """The vote with the highest ballot, or None."""
    return max(votes, key=lambda vote: vote.ballot, default=None)


# -- all together -----------------------------------------------------------------------------------------------------


def votes(view: View) -> Iterator[Vote]:
    """All votes, each with its acceptor."""
    return ((acceptor, vote) for acceptor in acceptors(view) for vote in voted(view, acceptor))


def issued(view: View) -> Iterator[tuple[str, Accept]]:
    """All proposals that are known to have been made, with the node that shows it: an acceptor, or the proposer."""
    yield from ((f"{acceptor} accepted", vote) for acceptor, vote in votes(view))
    yield from ((f"{me} issued", proposal) for me, proposal in proposals(view))


def proposals(view: View) -> Iterator[tuple[Address, Accept]]:
    """The proposals that are being made now, with their proposers."""
    asked = ((me, proposal(view, me)) for me in proposers(view))
    return ((me, proposal) for me, proposal in asked if proposal is not None)


@summary
def chosen(view: View) -> tuple[Accept, ...]:
    """All proposals that a quorum has accepted, the lowest ballot first.

    Agreement demands that all have one value.
    """
    voters: dict[Accept, list[Address]] = {}
    for acceptor, vote in votes(view):
        voters.setdefault(vote, []).append(acceptor)
    quorum = accept_quorum(view)
    return tuple(sorted((p for p in voters if quorum.reached(voters[p])), key=lambda proposal: proposal.ballot))


def votes_by_acceptor(view: View) -> dict[Address, tuple[Accept, ...]]:
    """The votes of each acceptor."""
    return {acceptor: voted(view, acceptor) for acceptor in acceptors(view)}


def safe_at(view: View) -> Callable[[Ballot, Any], bool]:
    """SafeAt(b, v): no other value was or can be chosen in a ballot below b. Lamport's TLA+ module Voting (2014)."""
    quorum, everyone = promise_quorum(view), acceptors(view)
    cast: dict[tuple[Address, Ballot], set[Any]] = {}
    for acceptor, vote in votes(view):
        cast.setdefault((acceptor, vote.ballot), set()).add(vote.value)
    ballots = {ballot for _, ballot in cast}

    @cache
    def is_closed_to_others(ballot: Ballot, value: Any) -> bool:
        def is_harmless(acceptor: Address) -> bool:
            values = cast.get((acceptor, ballot))
            return promised(view, acceptor) > ballot if values is None else values == {value}

        return quorum.reached(filter(is_harmless, everyone))

    return lambda ballot, value: all(is_closed_to_others(lower, value) for lower in ballots if lower < ballot)
