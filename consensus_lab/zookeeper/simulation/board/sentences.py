"""The rounds of ZooKeeper, and the sentence of each: what the server has done, and what that means for clients."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Any

from consensus_lab.kernel import Address, Disconnected
from consensus_lab.kernel.picture import QUIET, Event, Names
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.simulation import messages as m
from consensus_lab.zookeeper.simulation.board.calls import Call, calls_in
from consensus_lab.zookeeper.simulation.board.deeds import deeds
from consensus_lab.zookeeper.simulation.board.reading import RECENT, client_names, held_by, past, server_of
from consensus_lab.zookeeper.simulation.board.words import in_order, is_election, quoted
from consensus_lab.zookeeper.simulation.cast import SERVER, STORE
from consensus_lab.zookeeper.simulation.object_state import Moment
from consensus_lab.zookeeper.simulation.requests import REQUESTS

LONGEST = 135
"""A sentence gets no further clause that would make it longer."""


def phase(message: Any) -> str | None:
    """A request is one round, from the client's call to the answer and the events that it causes."""
    match message:
        case m.Reply() | m.Refused() | m.Event() | m.Connected() | m.HungUp() | m.Turn() | m.Written() | Disconnected():
            return QUIET
        case m.Tick() | m.Ping() | m.Pong() | m.ServerTick():
            return tr("time passes")
        case m.Expire():
            return tr("expiry")
        case m.Connect() | m.SetWatches():
            return tr("connect")
        case m.OnDisk():
            return "Final"
    return type(message).__name__ if isinstance(message, REQUESTS) else None


def say(event: Event) -> str | None:
    """The most important clauses that fit."""
    moments = past(event.after, SERVER, _count(event, SERVER) + RECENT)
    first = len(moments) - _count(event, SERVER)
    calls = calls_in(moments)
    clauses = [
        *_expiries(event),
        *_of_store(event),
        *_of_requests(event, calls, first),
        *_of_server(moments[first:]),
        *of_clients(event, {call.client for call in calls if call.place >= first}),
    ] or [*_of_arrivals(event)]
    if not clauses:
        return None
    sentence = clauses[0]
    for clause in clauses[1:]:
        if _width(sentence) + _width(clause) <= LONGEST:
            sentence += tr("; ") + clause
    is_name = sentence.startswith((*event.after.cast.addresses, "/"))
    return tr("{happened}.", happened=sentence if is_name else sentence[0].upper() + sentence[1:])


def _width(text: str) -> int:
    return sum(1 if letter.isascii() else 2 for letter in text)


def _count(event: Event, node: Address) -> int:
    """The number of messages that a node has handled in this round."""
    before, after = (getattr(view.processes.get(node), "life", None) for view in (event.before, event.after))
    ages: list[int] = [life.age if life is not None else 0 for life in (before, after)]
    return ages[1] - ages[0] if ages[1] >= ages[0] else ages[1]


def _expiries(event: Event) -> Iterator[str]:
    before, after = server_of(event.before), server_of(event.after)
    closing = {each.sender for each in event.deliveries if isinstance(each.message, m.CloseSession)}
    pairs = zip(before.sessions, after.sessions, strict=False)
    who = in_order(name for (name, lived), (_, lives) in pairs if name and lived and not lives and name not in closing)
    if who and any(isinstance(each.message, m.Expire | m.ServerTick | m.OnDisk) for each in event.deliveries):
        expiry = tr("{who}'s session expires" if len(who) == 1 else "the sessions of {who} expire", who=who)
        gone = sum(not after.sessions[node.owner - 1][1] for node in before.nodes if node.owner)
        one, more = tr("{told}, so a node is deleted", told=expiry), tr("{told}, so nodes are deleted", told=expiry)
        yield more if gone > 1 else one if gone else expiry


def _of_store(event: Event) -> Iterator[str]:
    store: Any = event.after.processes.get(STORE)
    for sender, _, word, _ in event.deliveries:
        if isinstance(word, m.Write) and store is not None:
            did = tr(
                "{who} writes {data} to the store with number {token}",
                who=sender,
                data=quoted(word.text.encode()),
                token=word.token,
            )
            is_taken = (store.text == word.text) or store.takes(word)
            yield did if is_taken else tr("{did}, and the store refuses it", did=did)


def _of_requests(event: Event, calls: list[Call], first: int) -> Iterator[str]:
    """Requests that the server has carried out, those that wait in it, and those that have not reached it yet."""
    yield from deeds([call for call in calls if call.answered_at >= first])
    for call in calls:
        if call.place >= first and call.answer is None:
            held = tr("Prep checks the write of {who}, which then waits in Sync for the disk", who=call.client)
            yield held if call.record else tr("the read of {who} waits in line", who=call.client)
    arrived = {each.sender for each in event.deliveries if each.to == SERVER}
    asked = [each for each in event.deliveries if isinstance(each.message, REQUESTS) and each.to != SERVER]
    for name in in_order(each.to for each in asked if each.to not in arrived):
        own = [each.message for each in asked if each.to == name]
        several = tr("{who} makes {count} calls", who=name, count=len(own))
        yield own[0].arrival(name, SERVER) if len(own) == 1 else several


def _of_server(moments: list[Moment]) -> Iterator[str]:
    for name, word in (moment.word for moment in moments):
        if isinstance(word, m.Auth | m.SetWatches):
            yield word.arrival(name, SERVER)
    if woken := in_order(
        to for moment in moments for to, message in moment.outcome.sent if isinstance(message, m.Event)
    ):
        yield tr("ZooKeeper wakes {who}", who=woken)
    if any(isinstance(record, m.Saved) for moment in moments for record in moment.outcome.records):
        yield tr("the server takes a snapshot")


def of_clients(event: Event, served: set[Address], left_out: Collection[str] = ()) -> Iterator[str]:
    """What has changed for the clients. The sentences about those that were `served` say already that they connect.

    `left_out` has the kinds of change, such as "finished", that the caller tells in its own way.
    """
    changes: dict[str, list[Address]] = {}
    for name in client_names(event.after):
        if name in event.before.processes and name in event.after.processes:
            for change in (*_of_connection(event, name, name in served), *_of_recipe(event, name)):
                if change not in left_out:
                    changes.setdefault(change, []).append(name)
    for change, names in changes.items():
        who = Names(names)
        yield {
            "holds": tr("{who} {who:holds|hold} the lock", who=who),
            "leads": tr("{who} {who:leads|lead}", who=who),
            "works": tr("{who} {who:begins|begin} to work", who=who),
            "stops": tr("{who} {who:stops|stop} leading", who=who),
            "lost": tr("{who} {who:loses its connection|lose their connections}", who=who),
            "silence": tr("{who} {who:hears|hear} nothing from the server and {who:hangs|hang} up", who=who),
            "expired": tr("{who} {who:learns that its session has|learn that their sessions have} expired", who=who),
            "connected": tr("{who} {who:is|are} connected", who=who),
            "finished": tr("{who} {who:has|have} finished", who=who),
            "failed": tr("{who} {who:gives|give} up with an error", who=who),
        }[change]


def _of_connection(event: Event, name: Address, is_served: bool) -> Iterator[str]:
    changes = [
        each for each in past(event.after, name, _count(event, name)) if each.after.state is not each.before.state
    ]
    state = changes[-1].after.state if changes else None
    if state is KeeperState.CONNECTING:
        yield "silence" if isinstance(changes[-1].word, m.Tick) else "lost"
    elif state is KeeperState.EXPIRED_SESSION and not is_served:
        yield "expired"
    elif state is KeeperState.CONNECTED and not is_served:
        yield "connected"


def _of_recipe(event: Event, name: Address) -> Iterator[str]:
    had, has = held_by(event.before, name), held_by(event.after, name)
    was_over, end = (getattr(view.processes[name], "recipe_ended", "") for view in (event.before, event.after))
    if has and not had:
        yield "works" if not has[0].startswith("/") else "leads" if is_election(has) else "holds"
    elif is_election(had) and not has:
        yield "stops"
    if end and not was_over:
        yield "failed" if end.startswith("raised") else "finished"


def _of_arrivals(event: Event) -> Iterator[str]:
    """For a round that changes nothing else."""

    def at(*kinds: type) -> Names:
        return in_order(each.to for each in event.deliveries if isinstance(each.message, kinds))

    if who := at(m.Event):
        yield tr("the event reaches {who}", who=who)
    if who := at(m.Reply, m.Refused, m.Written, m.Connected):
        yield tr("{who} {who:gets its answer|get their answers}", who=who)
    if who := in_order(each.sender for each in event.deliveries if isinstance(each.message, m.Ping)):
        yield tr("time passes, and {who} {who:pings|ping} the server", who=who)
    elif at(m.Tick, m.Pong, m.ServerTick, m.Slept, m.Expire):
        yield tr("time passes")
    if who := at(m.HungUp, Disconnected):
        yield tr("{who} {who:notices|notice} that a connection has ended", who=who)
    if who := at(m.Turn):
        yield tr("{who} {who:goes|go} on", who=who)
    if at(m.LogRead):
        yield tr("the server has read its log")
