"""What a person would say of a round of the election; see `board`. ZAB's elections are told in the same words."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from consensus_lab.kernel import Disconnected
from consensus_lab.kernel.picture import QUIET, Event, Names
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election import messages as m
from consensus_lab.protocols.election.messages import State


def phase(message: Any) -> str | None:
    """Notifications have no phase, so that each wave of them is a round and the votes are seen to change."""
    if isinstance(message, m.NotificationTimeout | m.ConnectTimeout):
        return QUIET
    is_of_connection = isinstance(message, m.Follow | m.Welcome | m.Closed | Disconnected)
    return tr("connection") if is_of_connection else None


def say(event: Event) -> str | None:
    """One sentence for a round: its most important result, or else what has arrived."""
    return stepping_down(event) or settling(event) or _voting(event) or _hearing(event) or _connecting(event)


def those(event: Event, test: Callable[[Any, Any], object]) -> Names:
    """The servers whose states before and after the round pass a test."""
    before, after = event.before.processes, event.after.processes
    return Names(me for me in after if me in before and test(before[me], after[me]))


def values(event: Event, who: Names, name: str) -> Names:
    """The different values that a field has at these servers after the round."""
    return Names(sorted({str(getattr(event.after.processes[me], name)) for me in who}))


def stepping_down(event: Event) -> str | None:
    """Who has left a role in this round."""
    who = those(event, lambda old, new: old.state is not State.LOOKING and new.state is State.LOOKING)
    if not who:
        return None
    if leaders := those(event, lambda old, new: old.state is State.LEADING and new.state is State.LOOKING):
        return tr("{leaders} {leaders:steps|step} down. {who} {who:looks|look} for a leader.", leaders=leaders, who=who)
    return tr("{who} {who:gives up its|give up their} leader, and {who:looks|look} for one again.", who=who)


def settling(event: Event) -> str | None:
    """For whom the election has ended in this round."""
    who = those(event, lambda old, new: old.state is State.LOOKING and new.state is not State.LOOKING)
    if not who:
        return None
    leader = values(event, who, "leader")
    if any(isinstance(each.message, m.FinalizeWait) for each in event.deliveries):
        return tr("No better vote has come, so {who} {who:settles|settle} on {leader}.", who=who, leader=leader)
    return tr(
        "{who} {who:learns|learn} that a quorum has elected {leader}, and {who:joins|join}.", who=who, leader=leader
    )


def _voting(event: Event) -> str | None:
    if who := those(event, lambda old, new: new.logical_clock > old.logical_clock):
        return tr("{who} {who:moves|move} on to round {round}.", who=who, round=values(event, who, "logical_clock"))
    if who := those(event, lambda old, new: new.proposal != old.proposal):
        candidate = values(event, who, "candidate")
        return tr("{who} {who:changes its vote|change their votes} to {candidate}.", who=who, candidate=candidate)
    if who := those(event, lambda old, new: new.finalizing and not old.finalizing):
        candidate = values(event, who, "candidate")
        if who == candidate and len(who) == 1:
            return tr("{who} counts a quorum for itself.", who=who)
        return tr("{who} {who:counts|count} a quorum for {candidate}.", who=who, candidate=candidate)
    return None


def _hearing(event: Event) -> str | None:
    who = event.receivers
    heard = [each.message for each in event.deliveries if isinstance(each.message, m.Notification)]
    match event.message:
        case m.Notification(_, vote, _) if all(each.state is not State.LOOKING and each.vote == vote for each in heard):
            return event.tr("{senders} {senders:tells|tell} {who} that {leader} leads.", leader=vote.candidate)
        case m.Notification() if not those(
            event, lambda _, new: new.state is State.LOOKING and m.address_of(new.sid) in who
        ):
            return event.tr(
                "{senders:The vote|The votes} of {senders} {senders:reaches|reach} {who}, whose election is over."
            )
        case m.Notification():
            return event.tr("{who} {who:hears|hear} from {senders}, and no vote changes.")
        case m.NotificationTimeout():
            return event.tr("{who} {who:has|have} heard nothing new, and {who:asks|ask} the voters again.")
    return None


def _connecting(event: Event) -> str | None:
    if welcomed := those(
        event,
        lambda old, new: (
            getattr(new, "established", False) > getattr(old, "established", False) and new.state is not State.LEADING
        ),
    ):
        return tr("{leader} {leader:welcomes|welcome} {who}.", leader=values(event, welcomed, "leader"), who=welcomed)
    match event.message:
        case m.Follow():
            return event.tr("{senders} {senders:asks|ask} to follow {who}.")
        case m.Welcome():
            return event.tr("{who} {who:ignores|ignore} a Welcome that comes too late.")
        case m.ConnectTimeout():
            return event.tr("{who} {who:has|have} no answer from the leader, and {who:tries|try} again.")
        case m.Closed() | Disconnected():
            return event.tr("{who} {who:notices|notice} that a connection is gone.")
    return None
