"""What a person would say of a round of Paxos; see `board`."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import CLIENT, Address
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.picture import Event, Names
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.paxos import ledger
from consensus_lab.protocols.paxos import messages as m


def phase(message: Any) -> str | None:
    """The messages of two ballots never share a round."""
    ballot = getattr(message, "ballot", None)
    return ballot and f"{type(message).__name__} {brief(ballot)}"


def say(event: Event) -> str | None:
    """One sentence for a round. If it has messages of several ballots, the general one says more."""
    if len({getattr(each.message, "ballot", None) for each in event.deliveries}) > 1:
        return None
    return _of_proposers(event) or _of_acceptors(event) or _of_learners(event)


def _of_proposers(event: Event) -> str | None:
    senders, who = event.senders, event.receivers
    proposer: Any = event.after.processes.get(who[0])
    match event.message:
        case m.Propose(value) if senders == (CLIENT,):
            values = Names(dict.fromkeys(brief(each.message.value) for each in event.deliveries))
            return event.tr("{values:A client asks|Clients ask} {who} for {values}.", values=values)
        case m.Propose(value):
            return event.tr("{senders} {senders:leaves|leave} the request for {value} to {who}.", value=brief(value))
        case m.Promise(ballot):
            return _promised(event, brief(ballot), proposer)
        case m.Nack(_, promised):
            return event.tr(
                "{senders} {senders:tells|tell} {who} of the higher ballot {ballot}.", ballot=brief(promised)
            )
        case m.Overdue() if len(who) == 1 and proposer:
            return event.tr("{who} has waited too long, and begins ballot {ballot}.", ballot=brief(proposer.ballot))
        case m.Overdue():
            return event.tr("{who} have waited too long, and begin new ballots.")
    return None


def _promised(event: Event, ballot: str, proposer: Any) -> str:
    who = event.receivers
    votes = [each.message.accepted for each in event.deliveries if isinstance(each.message, m.Promise)]
    text = event.tr("{senders} {senders:promises|promise} ballot {ballot}", ballot=ballot)
    if reported := Names(dict.fromkeys(brief(vote.value) for vote in votes if vote)):
        text = event.tr("{text}, and {senders:reports|report} {values}", text=text, values=reported)
    before: Any = event.before.processes.get(who[0])
    if proposer and before and proposer.proposal and proposer.proposal != before.proposal:
        return event.tr("{text}. Now {who} proposes {value}.", text=text, value=brief(proposer.proposal.value))
    return tr("{happened}.", happened=text)


def _of_acceptors(event: Event) -> str | None:
    refusing = Names(me for me in event.receivers if _refuses(event, me))
    willing = Names(me for me in event.receivers if me not in refusing)
    match event.message:
        case m.Prepare(ballot):
            asked = event.tr("{senders} asks {who} to promise ballot {ballot}", ballot=brief(ballot))
        case m.Accept(ballot, value) if willing:
            asked = tr(
                "{who} {who:votes|vote} for {value} in ballot {ballot}",
                who=willing,
                value=brief(value),
                ballot=brief(ballot),
            )
        case m.Accept(ballot, value):
            asked = event.tr("{senders} proposes {value} in ballot {ballot}", value=brief(value), ballot=brief(ballot))
        case _:
            return None
    if refusing:
        return tr("{asked}, but {who} {who:refuses|refuse}.", asked=asked, who=refusing)
    if isinstance(event.message, m.Accept) and (
        new := [vote for vote in ledger.chosen(event.after) if vote not in ledger.chosen(event.before)]
    ):
        return tr("{asked}: {value} is chosen.", asked=asked, value=brief(new[0].value))
    return tr("{happened}.", happened=asked)


def _refuses(event: Event, me: Address) -> bool:
    """A student's acceptor may ignore a proposal without saying so."""
    acceptor: Any = event.after.processes.get(me)
    if acceptor and isinstance(event.message, m.Accept):
        return bool(acceptor.accepted != event.message)
    return all(each.refusal for each in event.deliveries if each.to == me)


def _of_learners(event: Event) -> str | None:
    learned = Names(sorted({me for me, _ in event.decisions}))
    match event.message:
        case m.Accepted(_, value) if learned:
            return tr(
                "{who} {who:counts|count} enough votes, and {who:learns|learn} that {value} is chosen.",
                who=learned,
                value=brief(value),
            )
        case m.Accepted(_, value):
            return event.tr(
                "{senders} {senders:tells|tell} {who} of {senders:its vote|their votes} for {value}.",
                value=brief(value),
            )
        case m.Decided(value):
            return event.tr("{senders} {senders:tells|tell} {who} that {value} is chosen.", value=brief(value))
        case m.NothingLearned():
            return event.tr("{who} {who:has|have} learned nothing for some seconds, and {who:wants|want} to find out.")
        case m.Inquire():
            return event.tr("{senders} {senders:asks|ask} {who} to find out what is chosen.")
    return None
