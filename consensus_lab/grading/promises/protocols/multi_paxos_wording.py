"""The messages of lesson 04 as clauses. Written out they are nested three deep, and its handout names only some."""

from __future__ import annotations

from typing import Any

from consensus_lab.grading.promises.alone import sending, short
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.multi_paxos.messages import Accept, Chosen, Commit, Decisions, Promise, Request


@short.register
def _request(request: Request) -> str:
    said = "{operation} [request {number} of {client}]"
    return tr(said, operation=short(request.operation), number=request.number, client=request.client)


@short.register
def _chosen(chosen: Chosen) -> str:
    return tr("{command} for slot {slot}", command=short(chosen.command), slot=chosen.slot)


def vote_in_words(vote: Accept) -> str:
    return tr(
        "{proposal} in ballot {ballot}", proposal=short(Chosen(vote.slot, vote.command)), ballot=short(vote.ballot)
    )


def without_a_vote(server: Any, before: int) -> str:
    """The likely reason why a server has stopped too early: a slot after `before` that it knows by no vote of use."""
    newest = max((vote.ballot for vote in server.votes.values()), default=None)
    for slot in range(before + 1, server.applied + 1):
        if slot in server.decisions and (slot not in server.votes or server.votes[slot].ballot != newest):
            return " " + tr("Slot {slot} is decided already, so it needs no vote.", slot=slot)
    return ""


def in_words(message: Any, node: Address) -> str:
    match message:
        case Accept(committed=0):
            return tr("{node} proposes {vote}", node=node, vote=vote_in_words(message))
        case Accept(committed=slot):
            both = "{node} proposes {vote}, and says that the log is chosen up to slot {slot}"
            return tr(both, node=node, vote=vote_in_words(message), slot=slot)
        case Commit(ballot, slot):
            news = "{node} says in ballot {ballot} that the log is chosen up to slot {slot}"
            return tr(news, node=node, ballot=short(ballot), slot=slot)
        case Decisions(slot, (command,)):
            return tr(
                "{node} says that {command} is chosen for slot {slot}", node=node, command=short(command), slot=slot
            )
        case Decisions(slot, commands):
            several = "{node} sends the chosen commands of slots {first} to {last}"
            return tr(several, node=node, first=slot, last=slot + len(commands) - 1)
        case Promise(ballot, ()):
            return tr("{node} promises ballot {ballot} and has no vote", node=node, ballot=short(ballot))
        case Promise(ballot, votes):
            voted = "{node} promises ballot {ballot} and has accepted {votes}"
            return tr(voted, node=node, ballot=short(ballot), votes=tr("; ").join(map(vote_in_words, votes)))
    return sending(message, node)
