"""What a person would say of a round of the election; see `board`. ZAB's elections are told in the same words."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.kernel import Address, Disconnected, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import DETAIL, RESULT, Fact, Wording, fact, told
from consensus_lab.presentation.picture import QUIET, Delivery, Event
from consensus_lab.protocols.election import messages as m
from consensus_lab.protocols.election.messages import State

ENDINGS = {"Closed", "Disconnected"}


def phase(message: Any) -> str | None:
    """Notifications have no phase, so that each wave of them is a round and the votes are seen to change."""
    if isinstance(message, m.NotificationTimeout | m.ConnectTimeout):
        return QUIET
    is_of_connection = isinstance(message, m.Follow | m.Welcome | m.Closed | Disconnected)
    return tr("connection") if is_of_connection else None


def say(event: Event) -> str | None:
    """The results of a round, or else what has arrived."""
    found = [*results(event.before, event.after, event.deliveries)]
    return told(found or (each for delivery in event.deliveries for each in arrival(delivery, event))) or None


def compared(before: View, after: View) -> Iterator[tuple[Address, Any, Any]]:
    """Each server that is up before and after a round, with its two states."""
    old, new = before.processes, after.processes
    return ((me, old[me], new[me]) for me in new if me in old)


def results(before: View, after: View, deliveries: Sequence[Delivery] = ()) -> Iterator[Fact]:
    """Who has left a role, whose vote has changed, and who has found a leader. The `deliveries` tell why."""
    servers = sorted(compared(before, after), key=lambda server: server[2].state is not State.LEADING)
    for me, old, new in servers:
        if old.state is not State.LOOKING and new.leader != old.leader:
            yield _leaving(me, old, [each for each in deliveries if each.to == me])
        elif any(each.to == me and type(each.message).__name__ in ("Tick", "ReadTimeout") for each in deliveries):
            had, has = (getattr(each, "handlers" if hasattr(each, "handlers") else "learners") for each in (old, new))
            gone = {by for by, to, word, _ in deliveries if to == me and type(word).__name__ in ENDINGS}
            for late in sorted({*had} - {*has} - gone):  # under ZAB it may answer pings, and owe only an ACK
                yield fact("{who} stops waiting for an answer from {senders}, and hangs up.", who=me, senders=late)
    for me, old, new in servers:
        if new.state is State.LOOKING:
            yield from _voting(me, old, new) if old.state is State.LOOKING else ()
        elif new.leader != old.leader:
            yield _settling(me, new, any(each.to == me and each.message == m.FinalizeWait() for each in deliveries))
        elif getattr(new, "established", False) > getattr(old, "established", False) and new.leader != me:
            yield fact("{senders} {senders:welcomes|welcome} {who}.", senders=new.leader, who=me)


def _leaving(me: Address, old: Any, deliveries: Sequence[Delivery]) -> Fact:
    """The causes go by their names, because ZAB has classes of its own for them."""
    is_leader, values = old.leader == me, {"who": me, "leader": old.leader}
    causes = {type(each.message).__name__ for each in deliveries if is_leader or each.sender in (me, old.leader)}
    if is_leader and causes & {"InitLimit", "Tick", "ReadTimeout", *ENDINGS}:
        return fact("{who} {who:has|have} no quorum of followers, and {who:steps|step} down.", RESULT, who=me)
    if is_leader:
        return fact("{who} {who:steps|step} down, and {who:looks|look} for a leader.", RESULT, who=me)
    if causes & ENDINGS:
        return fact(
            "{who} {who:has|have} lost the connection to {leader}, and {who:looks|look} for a leader.", **values
        )
    if causes & {"ReadTimeout", "LeaderLost"}:
        return fact(
            "{who} {who:hears|hear} nothing from {leader} for too long, and {who:looks|look} for a leader.", **values
        )
    return fact("{who} {who:gives|give} up on {leader}, and {who:looks|look} for a leader.", **values)


def _settling(me: Address, new: Any, has_waited: bool) -> Fact:
    if new.leader == me:
        return fact("{who} {who:is|are} elected.", RESULT, who=me)
    values = {"who": me, "leader": new.leader}
    if has_waited:
        return fact("No better vote has come, so {who} {who:settles|settle} on {leader}.", **values)
    return fact("{who} {who:learns|learn} that a quorum has elected {leader}, and {who:joins|join}.", **values)


def _voting(me: Address, old: Any, new: Any) -> Iterator[Fact]:
    values = {"who": me, "candidate": new.candidate}
    if new.logical_clock > old.logical_clock:
        yield fact("{who} {who:moves|move} on to election round {round}.", who=me, round=new.logical_clock)
    is_news = new.candidate != old.candidate and new.proposal != m.NOBODY
    if is_news and me not in new.quorum.members:
        yield fact("{who} cannot vote, but {who:hears|hear} of the candidate {candidate}.", **values)
    elif is_news:
        yield fact("{who} {who:changes its vote|change their votes} to {candidate}.", **values)
    elif new.finalizing and not old.finalizing:
        yield fact("{who} {who:counts|count} a quorum of votes for {candidate}.", DETAIL, **values)


def arrival(delivery: Delivery, event: Event) -> Iterator[Fact]:
    """A message or a timer, for a round without results."""
    ends = {"senders": delivery.sender, "who": delivery.to}
    peer: Any = event.before.processes.get(delivery.to)
    state = getattr(peer, "state", None)
    match delivery.message:
        case m.Notification(State.LOOKING) if peer and not peer.quorum.members.issuperset(ends.values()):
            question = fact("{senders} {senders:asks|ask} {who} who leads.", **ends)
            answer = fact("{senders} {senders:names|name} a candidate to {who}, but no leader.", **ends)
            yield answer if delivery.sender in peer.quorum.members else question
        case m.Notification(State.LOOKING) if state is State.LOOKING:
            yield fact("{who} {who:hears|hear} from {senders}, and {who:keeps its vote|keep their votes}.", **ends)
        case m.Notification(State.LOOKING):
            yield fact(
                "{senders:The vote|The votes} of {senders} {senders:reaches|reach} {who}, whose election is over.",
                **ends,
            )
        case m.Notification(_, vote):
            yield fact("{senders} {senders:tells|tell} {who} that {leader} leads.", leader=vote.candidate, **ends)
        case m.NotificationTimeout():
            yield fact("{who} {who:has|have} heard nothing new, and {who:asks|ask} the voters again.", **ends)
        case m.Follow():
            is_old = getattr(event.before.processes.get(delivery.sender), "leader", None) != delivery.to
            old = fact("{who} {who:gets|get} an outdated request to follow from {senders}.", **ends)
            yield old if is_old else fact("{senders} {senders:asks|ask} to follow {who}.", **ends)
        case m.Welcome():
            yield fact("{who} {who:ignores|ignore} a Welcome that comes too late.", **ends)
        case m.ConnectTimeout():
            yield fact("{who} {who:has|have} no answer from the leader, and {who:tries|try} again.", **ends)
        case m.Closed() | Disconnected():
            yield fact(
                "{who} {who:notices|notice} that the {senders:connection|connections} "
                "to {senders} {senders:is|are} gone.",
                **ends,
            )


WORDING = Wording(of_results=results)
