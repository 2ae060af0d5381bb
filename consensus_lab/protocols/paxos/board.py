"""The board of Paxos: Lamport's table of acceptors by ballots.

The table is read from the disks (`ledger`), so it shows that a value is chosen even if no process knows it.
"""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Names, not_on_disk, remembered, tone_of
from consensus_lab.protocols.paxos import ledger
from consensus_lab.protocols.paxos.messages import BOTTOM, Accept, Ballot, Prepare, Round, State
from consensus_lab.protocols.paxos.sentences import WORDING, phase, say

__all__ = ["WORDING", "board", "phase", "say"]

Cells = dict[tuple[Address, Ballot], Chip]
MOST_BALLOTS = 24


def board(view: View) -> Board:
    """A promise is dashed, a vote is hollow, and the votes that choose a value are solid."""
    processes, rows = remembered(view), ledger.acceptors(view)
    chosen = {vote.ballot for vote in ledger.chosen(view)}
    cells: Cells = {}
    for me in rows:
        cells |= _row(view, me, processes[me], chosen)
    begun = {processes[me].ballot for me in ledger.proposers(view)} - {BOTTOM}
    begun |= {
        record.ballot for me in ledger.proposers(view) for record in view.journal(me) if isinstance(record, Round)
    }
    ballots = {*sorted(begun | {ballot for _, ballot in cells})[-MOST_BALLOTS:], *sorted(chosen)[:1]}
    columns = {ballot: Column(Chip(brief(ballot)), _foot(view, ballot, chosen)) for ballot in ballots}
    grid = Grid(rows, columns, {place: chip for place, chip in cells.items() if place[1] in ballots})
    legend = (Chip(tr("promised"), look="dashed"), Chip(tr("voted"), look="hollow"), Chip(tr("chosen"), look="solid"))
    return Board({me: _badge(process) for me, process in processes.items()}, grid, _meeting(view, chosen), legend)


def _row(view: View, me: Address, acceptor: Any, chosen: set[Ballot]) -> Cells:
    """An earlier promise is outbid, not broken: the acceptor still refuses all that is below it."""
    cells: Cells = {}
    if acceptor.promised != BOTTOM:
        cells[me, acceptor.promised] = not_on_disk(Chip(tr("promise"), look="dashed"))
    if acceptor.accepted:
        cells[me, acceptor.accepted.ballot] = not_on_disk(_vote(acceptor.accepted, is_chosen=False))
    for record in ledger.history(view, me):
        if isinstance(record, Accept):
            cells[me, record.ballot] = _vote(record, record.ballot in chosen)
        elif record.ballot > acceptor.promised:  # only a wrong rule goes back to a lower ballot
            cells[me, record.ballot] = Chip(tr("not kept"), "red", "dashed")
        elif not acceptor.accepted or record.ballot != acceptor.accepted.ballot:
            is_kept = record.ballot == acceptor.promised
            cells[me, record.ballot] = Chip(tr("promise"), look="dashed") if is_kept else Chip(tr("outbid"), "grey")
    return cells


def _vote(vote: Accept, is_chosen: bool) -> Chip:
    return Chip(brief(vote.value), tone_of(vote.value, "violet"), "solid" if is_chosen else "hollow")


def _foot(view: View, ballot: Ballot, chosen: set[Ballot]) -> Chip:
    if ballot in chosen:
        return Chip(tr("✓ chosen"))
    votes = len(_voters(view, ballot))
    return Chip(counted(votes, "vote") if votes else "", "grey")


def _voters(view: View, ballot: Ballot) -> set[Address]:
    return {me for me, vote in ledger.votes(view) if vote.ballot == ballot}


def _badge(process: Any) -> Chip:
    proposal, wish = getattr(process, "proposal", None), getattr(process, "value", None)
    if getattr(process, "chosen", None) is not None:
        return Chip(tr("knows {value}", value=brief(process.chosen)), tone_of(process.chosen))
    if proposal and process.state is State.PROPOSING:
        return Chip(tr("proposes {value}", value=brief(proposal.value)), tone_of(proposal.value))
    return Chip() if wish is None else Chip(tr("wants {value}", value=brief(wish)), tone_of(wish))


def _meeting(view: View, chosen: set[Ballot]) -> Chip:
    """Where the latest quorum of promises meets the votes before it. That is how a proposer hears of a value."""
    asking: list[Any] = [view.processes[me] for me in ledger.proposers(view) if me in view.processes]
    complete = [each for each in asking if each.promise_quorum.reached(each.promises)]
    proposer = max(complete, key=lambda each: each.ballot, default=None)
    earlier = [vote.ballot for _, vote in ledger.votes(view) if proposer and vote.ballot < proposer.ballot]
    if proposer is None or not earlier:
        return Chip()
    ballot = max(chosen & {*earlier} or earlier)
    ballots = {"new": brief(proposer.ballot), "old": brief(ballot)}
    voters = _voters(view, ballot)
    if counted_too := voters & set(proposer.promises):
        both = Names(sorted(counted_too | {me for me in voters if Prepare(proposer.ballot) in view.journal(me)}))
        return Chip(
            tr("{both} voted in {old} and promised {new}, so the two ballots overlap.", both=both, **ballots), "amber"
        )
    apart = tr("{new} counted no promise from a voter in {old}: the quorums do not meet.", **ballots)
    return Chip(apart, "amber") if ballot in chosen else Chip()
