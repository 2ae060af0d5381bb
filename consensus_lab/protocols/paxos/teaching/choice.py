"""The moment at which a proposer chooses its value, as that proposer sees it.

A proposer cannot read the acceptors' disks. So the table hides what its promises have
not told it, and shows what it must fear instead: that the acceptors which it has not
heard from complete a majority for a value.
"""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import (
    Chip,
    Column,
    Grid,
    Group,
    Thought,
    tone_of,
)
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import Accept, Ballot, State
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.paxos.teaching import ballots

MOST_BESIDE_A_GUESS = 2
"""A table with more ballots is too crowded for a majority that is only supposed."""


class Choice(NamedTuple):
    """What a proposer has heard in phase 1, and what it proposes."""

    proposer: Proposer
    proposal: Accept
    highest: Accept | None  # the highest vote that a promise has reported
    reporters: tuple[Address, ...]  # the acceptors that have reported that vote
    unheard: tuple[Address, ...]  # the acceptors whose promise has not arrived
    is_certain: bool  # the reporters alone have chosen that value
    is_possible: bool  # they may have chosen it, together with the unheard ones


def choice_in(view: View, table: Grid) -> Choice | None:
    """The choice in the highest ballot, until an acceptor votes in that ballot.

    There is nothing to explain in the very first ballot.
    """
    proposer = ballots.latest_with_promises(view)
    if proposer is None or proposer.state is not State.PROPOSING:
        return None
    proposal = proposer.proposal
    begun = ballots.all_ballots(view)
    if not isinstance(proposal, Accept) or len(begun) < 2:
        return None
    if proposer.ballot != begun[-1] or proposer.ballot in ballots.column_keys(view):
        return None

    promises = proposer.promises
    # A student's acceptor may put anything into its promise in place of a vote.
    votes = [vote for vote in promises.values() if isinstance(vote, Accept)]
    highest = invariants.highest(votes)
    reporters = [node for node, vote in promises.items() if vote and vote == highest]
    unheard = [node for node in table.rows if node not in promises]
    quorum = ballots.accept_quorum_of(view)
    return Choice(
        proposer,
        proposal,
        highest,
        tuple(sorted(reporters)),
        tuple(unheard),
        is_certain=quorum.reached(reporters),
        is_possible=quorum.reached(reporters + unheard),
    )


def thought_of(choice: Choice) -> Thought:
    """The proposer's reason for its value."""
    return Thought(choice.proposal.ballot.proposer, _reason(choice))


def _reason(choice: Choice) -> str:
    proposed = brief(choice.proposal.value)
    if choice.highest is None:
        return tr("No promise reports a vote, so I propose {value}.", value=proposed)
    reported = brief(choice.highest.value)
    if choice.highest.value != choice.proposal.value:  # Its rule is wrong.
        return tr(
            "The highest ballot reported has {value}, but I propose {other}.",
            value=reported,
            other=proposed,
        )
    if choice.is_certain:
        return tr("I see that {value} is chosen, so I propose it.", value=reported)
    reports = choice.proposer.promises.values()
    values = {brief(vote.value) for vote in reports if isinstance(vote, Accept)}
    has_rival = len(values) > 1
    if has_rival or not choice.is_possible:
        return tr(
            "The highest ballot reported has {value}, so I must propose {value}.",
            value=reported,
        )
    return tr(
        "If {who} also voted for {value}, it is chosen. So I propose {value}.",
        who=Names(choice.unheard),
        value=reported,
    )


def as_the_proposer_sees_it(view: View, table: Grid, choice: Choice) -> Grid:
    """Redraw the table with only what the promises have told the proposer."""
    proposer = choice.proposer
    highest = choice.highest
    # A server that plays all roles knows more than its promises have told it.
    if highest is None or isinstance(proposer, Learner):
        return table
    keys = ballots.column_keys(view)
    if highest.ballot not in keys:
        return table
    if len(keys) > MOST_BESIDE_A_GUESS:
        choice = choice._replace(is_possible=choice.is_certain)

    cells: dict[tuple[str, Ballot], Chip] = {}
    for acceptor in table.rows:
        for ballot, key in keys.items():
            cells[acceptor, key] = _known_cell(choice, acceptor, ballot)
    columns = {key: Column(column.head) for key, column in table.columns.items()}
    frames = _feared_quorum(view, choice)
    groups = tuple(frame._replace(column=keys[frame.column]) for frame in frames)
    title = tr("what {who} knows", who=proposer.ballot.proposer)
    return table._replace(
        columns=columns, cells=cells, groups=groups, title=title, in_fact=table
    )


def _known_cell(choice: Choice, acceptor: Address, ballot: Ballot) -> Chip:
    """What the proposer can tell about one acceptor in one ballot."""
    unknown = Chip("?", "grey")
    if acceptor in choice.unheard:
        feared = choice.highest
        is_open = choice.is_possible and not choice.is_certain
        if feared and feared.ballot == ballot and is_open:
            tone = tone_of(feared.value, "violet")
            return Chip(f"{brief(feared.value)}?", tone, "dashed", label=tr("maybe"))
        return unknown
    # A promise reports only the latest vote, so it says nothing about earlier ballots.
    vote = choice.proposer.promises[acceptor]
    if not isinstance(vote, Accept) or ballot > vote.ballot:
        return Chip(tr("none"), "grey")
    return ballots.vote_chip(vote.value) if ballot == vote.ballot else unknown


def _feared_quorum(view: View, choice: Choice) -> tuple[Group, ...]:
    """Frame those that may have chosen the reported value. A doubt gets a "?"."""
    if choice.highest is None or not choice.is_possible:
        return ()
    quorum = ballots.accept_quorum_of(view)
    if choice.is_certain:
        return (ballots.group_of_votes(choice.highest, choice.reporters, quorum),)
    possible_voters = choice.reporters + choice.unheard
    group = ballots.group_of_votes(choice.highest, possible_voters, quorum)
    caption = group.caption._replace(text=tr("chosen?"), look="dashed")
    return (group._replace(caption=caption),)
