"""What a person would say of a round of Multi-Paxos; see `board`."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from consensus_lab.kernel.display import brief
from consensus_lab.kernel.picture import QUIET, Event, Names
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.multi_paxos import messages as m


def in_short(command: Any) -> str:
    """A command or an operation: ``x=red``, ``x+1``, ``read x``."""
    match getattr(command, "operation", command):
        case m.Put(key, value):
            return f"{key}={brief(value)}"
        case m.Add(key, amount):
            return f"{key}{amount:+}"
        case m.Get(key):
            return tr("read {key}", key=key)
        case m.Noop():
            return tr("no-op")
    return brief(command)


def phase(message: Any) -> str | None:
    """Heartbeats never stop. They say what is committed, and may ask whether their sender still leads."""
    heartbeats = m.HeartbeatDue | m.Commit | m.Confirm | m.Confirmed | m.LeaseEnds | m.GrantEnds
    return QUIET if isinstance(message, heartbeats) else None


def say(event: Event) -> str | None:
    """One sentence for a round."""
    if any(each.refusal for each in event.deliveries):
        return None
    return _of_clients(event) or _of_phase_1(event) or _of_phase_2(event) or _of_heartbeats(event)


def _names(texts: Iterable[Any]) -> Names:
    return Names(dict.fromkeys(map(str, texts)))


def _of_clients(event: Event) -> str | None:
    match event.message:
        case m.Call():
            return event.tr("{who} {who:gets|get} a job: {what}.", what=_names(map(in_short, event.messages)))
        case m.Request():
            what = _names(map(in_short, event.messages))
            return event.tr("{senders} {senders:sends|send} {who} the request {what}.", what=what)
        case m.Reply():
            what = _names(tr("done") if reply.result is None else brief(reply.result) for reply in event.messages)
            return event.tr("{senders} {senders:answers|answer} {who}: {what}.", what=what)
        case m.Redirect(_, leader):
            return event.tr("{senders} {senders:sends|send} {who} on to {leader}.", leader=leader)
        case m.Unanswered():
            return event.tr("{who} {who:has|have} no answer, and {who:asks|ask} the next server.")
    return None


def _of_phase_1(event: Event) -> str | None:
    senders, who = event.senders, event.receivers
    match event.message:
        case m.LeaderSilent():
            return event.tr("{who} {who:has|have} heard from no leader for a while.")
        case m.Prepare(ballot, first) if len(senders) == 1:
            return event.tr(
                "{senders} asks {who} to promise ballot {ballot}, for all slots from {slot} on.",
                ballot=brief(ballot),
                slot=first,
            )
        case m.Promise(ballot) if len(who) == 1:
            was, now = (getattr(view.processes.get(who[0]), "leads", False) for view in (event.before, event.after))
            clause = event.tr("{senders} {senders:promises|promise} ballot {ballot}", ballot=brief(ballot))
            return (
                event.tr("{clause}. Now {who} leads.", clause=clause)
                if now and not was
                else tr("{happened}.", happened=clause)
            )
        case m.Nack(_, promised):
            return event.tr(
                "{senders} {senders:tells|tell} {who} of the higher ballot {ballot}.", ballot=brief(promised)
            )
    return None


def _of_phase_2(event: Event) -> str | None:
    slots = _names(sorted(getattr(message, "slot", 0) for message in event.messages))
    match event.message:
        case m.Accept(command=command) if len(slots) == 1:
            return event.tr("{who} {who:votes|vote} for {what} in slot {slots}.", what=in_short(command), slots=slots)
        case m.Accept():
            return event.tr("{who} {who:votes|vote} in the slots {slots}.", slots=slots)
        case m.Accepted():
            if applied := _applied(event):
                return event.tr(
                    "{who} has a majority of votes, and applies {slots:slot|the slots} {slots}.", slots=applied
                )
            return event.tr("{who} {who:counts|count} the {senders:vote|votes} of {senders}.")
        case m.CatchUp(first):
            return event.tr("{senders} {senders:asks|ask} {who} for the decisions from slot {slot} on.", slot=first)
        case m.Decisions():
            return event.tr("{senders} {senders:sends|send} {who} the missing decisions.")
        case m.Snapshot(slot):
            return event.tr("{senders} {senders:sends|send} {who} the snapshot of all up to slot {slot}.", slot=slot)
    return None


def _applied(event: Event) -> Names:
    new = (value for node, value in event.decisions if node in event.receivers)
    return _names(sorted(value.slot for value in new if isinstance(value, m.Chosen)))


def _of_heartbeats(event: Event) -> str | None:
    commits = [each for each in event.deliveries if isinstance(each.message, m.Commit)]
    if commits and (slot := max(each.message.committed for each in commits)):
        leaders, receivers = _names(each.sender for each in commits), _names(sorted(each.to for each in commits))
        return tr(
            "{senders} {senders:tells|tell} {who} that all up to slot {slot} is chosen.",
            senders=leaders,
            who=receivers,
            slot=slot,
        )
    match event.message:
        case m.HeartbeatDue() | m.Commit():
            return event.tr("{senders} {senders:sends|send} a heartbeat.")
        case m.Confirm():
            return event.tr("{senders} {senders:asks|ask} {who} whether it still leads.")
        case m.Confirmed():
            return event.tr("{senders} {senders:confirms|confirm} that {who} still leads.")
    return None
