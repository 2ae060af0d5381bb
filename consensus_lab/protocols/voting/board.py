"""The board of a vote: a row for each acceptor, and a column for each proposal."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Chip, Column, Event, Grid, Names, remembered, tone_of
from consensus_lab.language.sentences import counted, tr
from consensus_lab.protocols.voting.acceptors import AcceptsHigher
from consensus_lab.protocols.voting.invariants import acceptors, chosen
from consensus_lab.protocols.voting.messages import Accept, Accepted, Propose, Refused
from consensus_lab.protocols.voting.proposer import Proposer


def board(view: View) -> Board:
    """A vote is hollow, and the votes that choose a value are solid. Ballots are named only where they count."""
    processes, rows, won = remembered(view), acceptors(view), chosen(view)
    cells = {
        (me, vote.ballot): Chip(vote.value, tone_of(vote.value), "solid" if vote in won else "hollow")
        for me in rows
        for vote in view.journal(me)
    }
    proposers = {me: process for me, process in processes.items() if isinstance(process, Proposer)}
    has_ballots = isinstance(processes[rows[0]], AcceptsHigher)
    columns = {}
    for me, proposer in proposers.items():
        votes = sum(ballot == proposer.ballot for _, ballot in cells)
        foot = Chip(counted(votes, "vote") if votes else "", "grey")
        is_won = any(vote.ballot == proposer.ballot for vote in won)
        head = Chip(f"{proposer.ballot}.{me}" if has_ballots else me)
        columns[proposer.ballot] = Column(head, Chip(tr("✓ chosen")) if is_won else foot)
    legend = (Chip(tr("voted"), look="hollow"), Chip(tr("chosen"), look="solid"))
    return Board({me: _badge(each) for me, each in proposers.items()}, Grid(rows, columns, cells), legend=legend)


def _badge(proposer: Proposer) -> Chip:
    if proposer.proposal is None:
        return Chip()
    value = proposer.proposal.value
    return Chip(tr("knows {value}" if proposer.has_won else "proposes {value}", value=value), tone_of(value))


def phase(message: Any) -> str | None:
    """Two proposals never share a round."""
    return f"Accept {message.value}" if isinstance(message, Accept) else None


def say(event: Event) -> str | None:
    """One sentence for a round."""
    who = event.receivers
    match event.message:
        case Propose():
            values = Names(dict.fromkeys(each.message.value for each in event.deliveries))
            return event.tr("{values:A client asks|Clients ask} {who} for {values}.", values=values)
        case Accept(_, value) as proposal:
            willing = Names(me for me in who if proposal in getattr(event.after.processes.get(me), "votes", ()))
            if not willing:
                return event.tr("{who} {who:refuses|refuse} {value}.", value=value)
            if refusing := Names(me for me in who if me not in willing):
                asked = tr("{who} {who:accepts|accept} {value}", who=willing, value=value)
                return tr("{asked}, but {who} {who:refuses|refuse}.", asked=asked, who=refusing)
            if proposal in chosen(event.after) and proposal not in chosen(event.before):
                return tr("{who} {who:accepts|accept} {value}: it is chosen.", who=willing, value=value)
            return tr("{who} {who:accepts|accept} {value}.", who=willing, value=value)
        case Accepted() | Refused():
            return event.tr("{senders} {senders:answers|answer} {who}.")
    return None
