"""The moment at which a proposer chooses its value, as that proposer sees it.

A proposer cannot read the acceptors' disks. So the table hides what its promises have
not told it, and shows what it must fear instead: that the acceptors which it has not
heard from complete a majority for a value. It does so only in the simplest case, in
which a single ballot has votes. With more, the guesses would crowd out the facts.
"""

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
from consensus_lab.protocols.paxos.messages import Accept, State
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.paxos.teaching import ballots


class Choice(NamedTuple):
    """What a proposer has heard in phase 1, and what it proposes."""

    proposer: Proposer
    proposal: Accept
    highest: Accept | None  # the highest vote that a promise has reported
    reporters: tuple[Address, ...]  # the acceptors that have reported that vote
    unheard: tuple[Address, ...]  # the acceptors whose promise has not arrived
    is_certain: bool  # the reporters alone have chosen that value
    # It adopts the value of the only ballot with votes, which the reporters may have
    # chosen together with the unheard ones. No node has learned a value yet.
    is_precaution: bool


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
    is_certain = quorum.reached(reporters)
    is_open = quorum.reached(reporters + unheard) and not is_certain
    adopts_only_vote = (
        highest is not None
        and highest.value == proposal.value
        and list(ballots.column_keys(view)) == [highest.ballot]
    )
    return Choice(
        proposer,
        proposal,
        highest,
        tuple(sorted(reporters)),
        tuple(unheard),
        is_certain,
        is_precaution=is_open and adopts_only_vote and not view.decisions,
    )


def thought_of(choice: Choice) -> Thought:
    """The proposer's reason for its value."""
    return Thought(choice.proposal.ballot.proposer, _reason(choice))


def _reason(choice: Choice) -> str:
    proposed = brief(choice.proposal.value)
    if choice.highest is None:
        text = "{who} reported no earlier vote, so I may propose {value}."
        return tr(text, who=Names(sorted(choice.proposer.promises)), value=proposed)
    reported = brief(choice.highest.value)
    who = Names(choice.reporters)
    if choice.highest.value != choice.proposal.value:  # Its rule is wrong.
        text = "{who} reported {value} with the highest ballot, but I propose {other}."
        return tr(text, who=who, value=reported, other=proposed)
    if choice.is_certain:
        text = "{who} reported votes for {value}, so I must propose {value} again."
        return tr(text, who=who, value=reported)
    if choice.is_precaution:
        text = "{who} voted {value}. It may already be chosen, so I propose {value}."
        return tr(text, who=who, value=reported)
    return _reason_to_adopt(choice, choice.highest)


def _reason_to_adopt(choice: Choice, highest: Accept) -> str:
    """Compare the highest reported vote with one for another value, if there is one."""
    value = brief(highest.value)
    for node, vote in sorted(choice.proposer.promises.items()):
        if not isinstance(vote, Accept):
            continue
        if vote.ballot < highest.ballot and vote.value != highest.value:
            return tr(
                "{who}'s {value} in {ballot} beats {rival}'s {other} in {lower}, "
                "so I take {value}.",
                who=choice.reporters[0],
                value=value,
                ballot=brief(highest.ballot),
                lower=brief(vote.ballot),
                rival=node,
                other=brief(vote.value),
            )
    text = "{who} reported a vote for {value}, so I propose {value}."
    return tr(text, who=Names(choice.reporters), value=value)


def as_the_proposer_sees_it(table: Grid, choice: Choice) -> Grid:
    """Redraw the table with only what the promises have told the proposer."""
    proposer = choice.proposer
    vote = choice.highest
    # A server that plays all roles knows more than its promises have told it.
    if vote is None or isinstance(proposer, Learner):
        return table
    if not choice.is_precaution:
        return _with_unheard_votes_faded(table, choice, vote)

    ((key, column),) = table.columns.items()
    possible_voters = tuple(sorted(choice.reporters + choice.unheard))
    doubt = Chip(tr("chosen?"), tone_of(vote.value, "violet"), "dashed")
    return table._replace(
        columns={key: Column(column.head)},
        cells={(node, key): _known_cell(choice, node, vote) for node in table.rows},
        groups=(Group(key, possible_voters, doubt),),
        title=tr("what {who} knows", who=proposer.ballot.proposer),
        in_fact=table,
    )


def _with_unheard_votes_faded(table: Grid, choice: Choice, highest: Accept) -> Grid:
    """Fade the unreported votes that would seem to contradict the proposer."""
    cells = dict(table.cells)
    framed = {group.column for group in table.groups}
    for (node, key), chip in table.cells.items():
        is_other_value = chip.text != brief(highest.value)
        if node in choice.unheard and is_other_value and key not in framed:
            cells[node, key] = chip._replace(tone="grey")
    return table._replace(cells=cells)


def _known_cell(choice: Choice, acceptor: Address, vote: Accept) -> Chip:
    """Whether an acceptor has cast this vote, as far as the proposer can tell."""
    if acceptor in choice.unheard:
        tone = tone_of(vote.value, "violet")
        return Chip(f"{brief(vote.value)}?", tone, "dashed", label=tr("maybe"))
    reported = choice.proposer.promises[acceptor]
    if isinstance(reported, Accept) and reported.ballot == vote.ballot:
        return ballots.vote_chip(reported.value)
    return ballots.no_vote_chip()
