"""The widgets of the chapter on Paxos."""

from functools import cache

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import Board, Chip, Column, tone_of
from consensus_lab.protocols import paxos
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.paxos.teaching.ballots import (
    group_of_promises,
    table,
)
from consensus_lab.sim import World
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import go_on, unjudged

# The positions of the two sliders: who votes for blue, and whose promises p3 gets.
VOTERS = ("a1", "a1 a2", "a1 a2 a3", "a2 a3 a4", "a3 a4 a5")
ASKED = ("a1 a2 a3", "a2 a3 a4", "a3 a4 a5", "a4 a5")


@cache
def after_three_ballots(voters: str, promisers: str) -> World:
    """Play the ballots of p1, p2 and p3, and return the state after them.

    First a5 votes for red. Then the `voters` vote for blue in a higher ballot. Finally
    p3 gets promises from the `promisers`, and proposes a value. Both arguments list
    acceptors, as in "a1 a2".
    """
    quorum_size = len(promisers.split())
    cast = paxos.cast(proposers=3, acceptors=5, learners=1, promise_quorum=quorum_size)
    stage = unjudged(cast)  # a run that goes on even if an invariant is violated

    def play_ballot(proposer: str, promising: str, voting: str) -> None:
        go_on(stage, f"submit {proposer} Propose", f"sync {proposer}")
        for acceptor in promising.split():
            go_on(
                stage,
                f"deliver {proposer} -> {acceptor} Prepare",
                f"sync {acceptor}",
                f"deliver {acceptor} -> {proposer} Promise",
            )
        for acceptor in voting.split():
            go_on(stage, f"deliver {proposer} -> {acceptor} Accept", f"sync {acceptor}")

    play_ballot("p1", promising="a3 a4 a5", voting="a5")
    play_ballot("p2", promising="a1 a2 a3", voting=voters)
    play_ballot("p3", promising=promisers, voting="")
    return stage.world


@widget("Can a chosen value stay hidden from p3?")
def two_quorums(panel: Panel) -> Shown:
    """Let the reader choose the voters of one ballot and the promises of the next.

    This is an interactive figure on the course site. `panel.slider` adds a slider, and
    returns the position that the reader has selected.
    """
    labels = {acceptors: acceptors for acceptors in ASKED}
    labels["a4 a5"] = tr("only a4 a5")
    voters = panel.slider("voters", tr("Votes for blue"), VOTERS, start="a1 a2 a3")
    promisers = panel.slider("asked", tr("p3 hears from"), labels, start="a3 a4 a5")
    world = after_three_ballots(voters, promisers)
    p3 = world.processes["p3"]
    assert isinstance(p3, Proposer)
    return Shown(_votes_and_reports(world, p3), _explain_proposal(world, p3))


def _votes_and_reports(world: World, p3: Proposer) -> Board:
    """The table of votes, and what each promise has reported to p3."""
    grid = table(world)
    assert p3.proposal is not None
    cells = dict(grid.cells)
    for acceptor, vote in p3.promises.items():
        if vote:
            report = Chip(str(vote.value), tone_of(vote.value), "dashed")
        else:
            report = Chip(tr("no vote"), look="dashed")
        cells[acceptor, p3.ballot] = report._replace(label=tr("reports"))
    proposed = p3.proposal.value
    # Write the proposal below the column of p3's ballot.
    foot = Chip(tr("proposes {value}", value=proposed), tone_of(proposed))
    columns = dict(grid.columns)
    columns[p3.ballot] = Column(Chip(brief(p3.ballot), label=tr("ballot")), foot)
    groups = (*grid.groups, group_of_promises(p3))
    return Board(
        badges={}, body=grid._replace(columns=columns, cells=cells, groups=groups)
    )


def _explain_proposal(world: World, p3: Proposer) -> str:
    """Explain why p3 proposes its value, and whether that is safe."""
    assert p3.proposal is not None
    proposed = p3.proposal.value
    chosen_values = [vote.value for vote in invariants.chosen(world)]
    reporters = Names(
        acceptor
        for acceptor, vote in p3.promises.items()
        if vote and vote.value == proposed
    )
    if chosen_values and proposed not in chosen_values:
        return tr(
            "Blue is chosen, but p3 proposes {value}: P2b is violated. Two out of "
            "five are not a majority, so they can miss all three votes.",
            value=proposed,
        )
    if chosen_values:
        return tr(
            "Blue is chosen. The two quorums overlap in "
            "{both}, so p3 proposes {value}.",
            both=reporters,
            value=proposed,
        )
    if reporters:
        return tr(
            "Nothing is chosen. The highest vote reported to p3 is for "
            "{value}, so p3 proposes that value.",
            value=proposed,
        )
    return tr(
        "Nothing is chosen, and no vote is reported. "
        "p3 is free to propose its own {value}.",
        value=proposed,
    )
