"""How the picture of a failing exercise shows Paxos. Importing this module sets it up.

As on the board, a grid has a row for each acceptor and a column for each ballot with a
vote. That of a proposer or a learner holds only what that node knows.
"""

from collections.abc import Collection, Mapping, Set

from consensus_lab.grading.pictures.values import (
    chips_of,
    facts_of_case,
    has_grid,
    hidden_fields,
    own_rows,
)
from consensus_lab.grading.promises.short_forms import Short, short
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.paxos import messages as m
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.proposer import Proposer

MOST_ACCEPTORS = 4
"""Of more acceptors, only those that have answered get a row."""


@facts_of_case.register
def _facts_of_message(
    acceptor: Acceptor, message: object, sender: Address
) -> list[str]:
    """Compare the ballot of a request with the acceptor's promise."""
    if not isinstance(message, m.Prepare | m.Accept):
        return []
    if acceptor.promised == m.BOTTOM:
        return [tr("nothing has been promised yet")]
    values = {"ballot": Short(message.ballot), "promised": Short(acceptor.promised)}
    if message.ballot < acceptor.promised:
        return [tr("ballot {ballot} is lower than the promised {promised}", **values)]
    if message.ballot > acceptor.promised:
        return [tr("ballot {ballot} is higher than the promised {promised}", **values)]
    return [tr("ballot {ballot} is the ballot that was already promised", **values)]


@chips_of.register
def _chip_of_ballot(ballot: m.Ballot, index: int) -> Chip | None:
    """In a failure's picture, the ballot below all others is written in words."""
    return Chip(tr("none yet"), "grey") if ballot == m.BOTTOM else None


@has_grid.register
def _has_grid(node: Acceptor | Proposer | Learner) -> bool:
    return True


def _vote_box(vote: object) -> Chip:
    """A vote in its ballot's column. It has no color, because red marks the mistake."""
    if vote is None:
        return Chip(tr("none"), "grey")
    if not isinstance(vote, m.Accept | m.Accepted):  # A student may store anything.
        return Chip(short(vote))
    head = tr("ballot {ballot}", ballot=short(vote.ballot))
    return Chip(short(vote.value), look="hollow", label=head)


def _rows(
    acceptors: Collection[Address], known: Mapping[Address, list[Chip]]
) -> dict[str, object]:
    """A row for each acceptor, with what is `known` of it."""
    unheard = Chip(tr("nothing counted"), "grey")
    shown = {*acceptors, *known} if len(acceptors) <= MOST_ACCEPTORS else set(known)
    return {str(node): known.get(node, unheard) for node in sorted(shown, key=str)}


@own_rows.register
def _rows_of_acceptor(acceptor: Acceptor) -> dict[str, object]:
    return {
        "promised": acceptor.promised,
        tr("last vote"): _vote_box(acceptor.accepted),
    }


@hidden_fields.register
def _hidden_of_acceptor(acceptor: Acceptor) -> tuple[str, ...]:
    return ("accepted",)


@own_rows.register
def _rows_of_proposer(proposer: Proposer) -> dict[str, object]:
    promises: object = proposer.promises
    if not isinstance(promises, Mapping):
        return {"promises": promises}
    promise = Chip(short(proposer.ballot), label=tr("promised"))
    known = {
        node: [promise] if vote is None else [promise, _vote_box(vote)]
        for node, vote in promises.items()
    }
    return _rows(proposer.promise_quorum.members, known) if known else {}


@hidden_fields.register
def _hidden_of_proposer(proposer: Proposer) -> tuple[str, ...]:
    return ("promises", "state", "proposal")  # Its messages show the last two.


@own_rows.register
def _rows_of_learner(learner: Learner) -> dict[str, object]:
    """The votes by acceptor. If a student stores them in another way, we show that."""
    votes: object = learner.votes
    if not isinstance(votes, Mapping):
        return {"votes": votes}
    known: dict[Address, list[Chip]] = {}
    for vote, voters in votes.items():
        if not isinstance(vote, m.Accepted) or not isinstance(voters, Set):
            return {"votes": votes}
        for voter in voters:
            known.setdefault(voter, []).append(_vote_box(vote))
    return _rows(learner.accept_quorum.members, known)


@hidden_fields.register
def _hidden_of_learner(learner: Learner) -> tuple[str, ...]:
    return ("votes",)
