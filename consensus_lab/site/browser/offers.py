"""What a reader can do in one state, in plain words, each at the node, the message or the link that it is about."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.kernel import Links
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.picture import Names
from consensus_lab.language.sentences import tr
from consensus_lab.sim import Choice, World
from consensus_lab.sim.faults import MOST_SPLIT, Crash, Cut, Heal, HealAll, Partition, Reset
from consensus_lab.sim.moves import Fire, OfEnvelope, Submit, distinct
from consensus_lab.sim.network import Envelope

Json = dict[str, Any]
FIRST = ("crash", "recover", "pause", "resume", "drop")


def offers_in(world: World, requests: Sequence[Submit]) -> Json:
    """The possible choices and the messages in flight. `requests` are offered beside those of the cast.

    An offer is `fine` if it is a detail, or a step that the next round takes anyway. Menus show these on request.
    """
    choices = [*world.choices(), *(each for each in (*requests, *_isolations(world)) if world.refusal(each) is None)]
    choices.sort(key=lambda choice: choice.verb not in FIRST)
    offers = [_offer(choice, world) for choice in dict.fromkeys(choices)]
    flight = [envelope for envelope in distinct(world.network.flight) if envelope.sender != envelope.to]
    if world.network.links is Links.FIFO:  # a connection loses no single message
        for envelope in flight:
            reset = Reset(*sorted(envelope.link))
            if world.refusal(reset) is None:
                offers.append(_entry(reset, tr("lose it, with its connection")) | {"message": envelope.serial})
    return {"offers": offers, "flight": list(map(_in_flight, flight))}


def _isolations(world: World) -> list[Partition]:
    """Each node alone against the others, where a world has too many nodes to list every partition."""
    nodes = frozenset(world.machines)
    alone = [frozenset({node}) for node in world.machines] if len(nodes) > MOST_SPLIT else []
    return [Partition((side, nodes - side)) for side in alone]


def _in_flight(envelope: Envelope) -> Json:
    names = {"name": type(envelope.message).__name__, "label": message_text(envelope.message)}
    return {"id": envelope.serial, "from": envelope.sender, "to": envelope.to, **names}


def _offer(choice: Choice, world: World) -> Json:
    entry = _entry(choice, in_words(choice, world))
    if isinstance(choice, OfEnvelope):
        return entry | {"message": choice.envelope(world).serial}
    if isinstance(choice, Cut | Heal | Reset):
        return entry | {"node": choice.sender, "fine": not isinstance(choice, Heal)}
    if choice.actor is None:
        return entry | {"network": True, "fine": isinstance(choice, Partition) and min(map(len, choice.sides)) > 1}
    entry |= {"node": choice.actor, "fine": choice.verb == "sync" or (isinstance(choice, Crash) and choice.torn)}
    return entry | ({"request": render(choice.request)} if isinstance(choice, Submit) else {})


def _entry(choice: Choice, words: str) -> Json:
    return {"choice": str(choice), "verb": choice.verb, "fault": choice.fault, "words": words}


def in_words(choice: Choice, world: World) -> str:
    """A choice for a menu, whose heading names the node or the message already."""
    match choice:
        case Crash():
            return _crash(choice, len(world.machines[choice.node].unwritten))
        case Fire():
            return tr("let the timer {timer} run out", timer=message_text(choice.timer))
        case Submit():
            if hasattr(choice.request, "deed"):
                return f"{choice.to} {choice.request.deed('ZooKeeper')}"
            return tr("a client asks: {request}", request=message_text(choice.request))
        case Cut():
            return tr("cut the link to {node}", node=choice.to)
        case Heal():
            return tr("repair the link to {node}", node=choice.to)
        case Reset():
            return tr("break the connection with {node}", node=choice.to)
        case HealAll():
            return tr("repair the whole network")
        case Partition():
            few, many = (Names(sorted(side)) for side in sorted(choice.sides, key=len))
            return tr("cut {few} off from {many}", few=few, many=many)
    return dict(_verbs()).get(choice.verb, str(choice))


def _verbs() -> Iterator[tuple[str, str]]:
    yield "deliver", tr("let it arrive now")
    yield "drop", tr("lose it")
    yield "duplicate", tr("let it arrive twice")
    yield "delay", tr("hold it up for a second")
    yield "sync", tr("finish writing to disk")
    yield "recover", tr("restart it")
    yield "pause", tr("pause it")
    yield "resume", tr("let it go on")


def _crash(crash: Crash, unwritten: int) -> str:
    if not unwritten:
        return tr("crash it")
    if crash.torn:
        if unwritten == 1:
            return tr("crash it while its new record is half written")
        return tr("crash it while record {number} of {count} is half written", number=crash.kept + 1, count=unwritten)
    if not crash.kept:
        return tr("crash it before it has written to disk")
    if crash.kept == unwritten:
        return tr("crash it just after it has written to disk")
    return tr("crash it when {kept} of {count} new records are on disk", kept=crash.kept, count=unwritten)
