"""The lines of a report, how much each matters, and those that tell of faults. `retelling` adds those of the rules.

A shortened run has few steps that lose a message: one that is never delivered is as good as lost. So some of these
lines belong to no step. They say that a message which mattered has reached nobody.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntEnum
from itertools import takewhile
from typing import Any, NamedTuple

from consensus_lab.check.fuzz.wording import WIDTH, Detail, fitting, written
from consensus_lab.kernel import Address, Append, Effect, Force, Send
from consensus_lab.language.sentences import tr
from consensus_lab.sim import (
    Crash,
    Cut,
    Deliver,
    Drop,
    Heal,
    HealAll,
    Partition,
    Recover,
    Reset,
    World,
    WorldStep,
)
from consensus_lab.sim.network import Envelope
from consensus_lab.sim.step_sentences import opening

MARGIN = 6
"""The columns before the text of a line, for its number."""
AT_A_GLANCE = 24
"""Steps that change no key field are told only in a run of so few lines."""
KEPT_AT_THE_ENDS = 3
"""If even the most important lines have no room, so many stay at the start and at the end."""


class Weight(IntEnum):
    """How much a reader needs a line."""

    MUST = 0  # a fault, a request, a write, an answer, or a new leader
    KEY = 1  # a key field changes, or a message reaches nobody
    CHANGE = 2  # any other field changes
    PASSES_ON = 3  # it only leads to other messages


class Need(IntEnum):
    """Which of the lines that a reader must see stay, if they have no room either."""

    DISPUTED = 0  # a value is written on which the answers disagree
    TURN = 1  # a fault, a restart, a new leader, or the answer with such a value
    OTHER = 2


class ReportLine(NamedTuple):
    """The line of a report that describes the step at this place."""

    place: int
    weight: Weight
    text: str
    numbered: bool = True
    need: Need = Need.TURN

    def __str__(self) -> str:
        return f"{f'{self.place + 1}.' if self.numbered else '':>{MARGIN - 1}} {self.text}"


def within(lines: Sequence[ReportLine], room: int) -> list[str]:
    """The most important lines that have room, in their order."""
    for weight in reversed(Weight):
        chosen = [str(line) for line in lines if line.weight <= weight]
        if len(chosen) <= (room if weight <= Weight.KEY else min(room, AT_A_GLANCE)):
            return chosen
    needs = [line.need for line in lines if line.weight is Weight.MUST]
    ends = min(KEPT_AT_THE_ENDS, room // 3)
    order = sorted(range(len(chosen)), key=lambda at: (ends <= at < len(chosen) - ends, needs[at], -at))
    kept = sorted(order[: max(room - 1, 0)])
    gap = tr("({count} lines are left out in between; the trace has every step)", count=len(chosen) - len(kept))
    return [" " * MARGIN + gap, *(chosen[at] for at in kept)]


class FaultLines:
    """Tells the faults of one run."""

    def __init__(self, start: World, steps: Sequence[WorldStep]) -> None:
        self.cast, self.service = start.cast, start.cast.service
        self.steps = steps
        self.worlds = [start, *(step.world for step in steps)]
        self._arrived = {
            place: step.choice.envelope(self.worlds[place])
            for place, step in enumerate(steps)
            if isinstance(step.choice, Deliver)
        }

    def write(self, value: Any, detail: Detail) -> str:
        return written(value, self.service, detail)

    def _of_fault(self, place: int) -> ReportLine | None:
        choice = self.steps[place].choice
        if choice.verb == "sync" or isinstance(choice, Drop) or self._restarts_at_once(place):
            return None
        if isinstance(choice, Cut | Heal):
            return self._of_links(place)
        texts = (f"✗ {self._fault(place, detail)}" if choice.fault else self._fault(place, detail) for detail in Detail)
        return ReportLine(place, Weight.MUST, fitting(texts, WIDTH - MARGIN))

    def _restarts_at_once(self, place: int) -> bool:
        """Whether this is a crash that loses no record, and the next step its restart. The two share a line."""
        crash = self.steps[place].choice
        if not isinstance(crash, Crash) or len(self.worlds[place].machines[crash.node].unwritten) > crash.kept:
            return False
        return any(step.choice == Recover(crash.node) for step in self.steps[place + 1 : place + 2])

    def _in_a_row(self, place: int) -> list[Any]:
        """The choices of this kind from this step on, which share a line. None unless it is the first of them."""
        kind = type(self.steps[place].choice)
        if place and type(self.steps[place - 1].choice) is kind:
            return []
        return list(takewhile(lambda choice: type(choice) is kind, (step.choice for step in self.steps[place:])))

    def _of_links(self, place: int) -> ReportLine | None:
        links = [(choice.sender, choice.to) for choice in self._in_a_row(place)]
        arrows = [f"{a} {'↔' if (b, a) in links else '→'} {b}" for a, b in links if a < b or (b, a) not in links]
        if isinstance(self.steps[place].choice, Cut):
            text = "✗ " + tr("cut: {links}", links=", ".join(arrows))
        else:
            text = tr("repaired: {links}", links=", ".join(arrows))
        return ReportLine(place, Weight.MUST, fitting([text], WIDTH - MARGIN)) if links else None

    def _fault(self, place: int, detail: Detail) -> str:
        choice = self.steps[place].choice
        if isinstance(choice, Crash):
            lost = self.worlds[place].machines[choice.node].unwritten[choice.kept :]
            if not lost:
                return tr("{node} crashes", node=choice.node)
            records = tr(", ").join(self.write(record, detail) for record in lost)
            return tr("{node} crashes before its disk has {records}", node=choice.node, records=records)
        if isinstance(choice, Reset):
            ends, network = {"one": choice.sender, "other": choice.to}, self.worlds[place].network
            flight = [*network.on((choice.sender, choice.to)), *network.on((choice.to, choice.sender))]
            if not flight:
                return tr("the connection of {one} and {other} breaks", **ends)
            messages = tr(", ").join(dict.fromkeys(self.write(each.message, detail) for each in reversed(flight)))
            return tr("the connection of {one} and {other} breaks, and loses {messages}", messages=messages, **ends)
        if isinstance(choice, Partition):
            return tr("the network splits: {sides}", sides=str(choice).partition(" ")[2])
        if isinstance(choice, HealAll):
            return tr("all links work again")
        if choice.verb == "pause":
            return tr("{node} is paused", node=choice.actor)
        if choice.verb == "resume":
            return tr("{node} goes on", node=choice.actor)
        return opening(choice, lambda value: self.write(value, detail))

    def _sent_in(self, place: int) -> list[Envelope]:
        """The messages of the rule of this step that have left for other servers, now or after its disk had written."""
        step, found = self.steps[place], []
        sends = [effect for effect in step.asked if isinstance(effect, Send) and effect.to in self.cast.servers]
        for send in sends:
            later = range(place + 1, len(self.steps)) if any(send is each for each in step.held) else None
            left = place if later is None else next((at for at in later if _has(self.steps[at].freed, send)), None)
            flight = self.worlds[left + 1].network.flight if left is not None else ()
            found += [
                each for each in flight if (each.step, each.to) == (left, send.to) and each.message is send.message
            ]
        return [each for each in found if each.to != each.sender]

    def _unheard(self, place: int) -> ReportLine | None:
        """That a server has written something and told the others, and none of them hears it while they go on."""
        step, arrived = self.steps[place], {envelope.serial for envelope in self._arrived.values()}
        dropped = self._dropped(place)
        if dropped or not any(isinstance(effect, Force | Append) for effect in step.asked):
            return dropped
        sent = self._sent_in(place)
        others = {envelope.to for envelope in sent}
        goes_on = any(later.choice.actor in others for later in self.steps[place + 1 :])
        if len(others) < 2 or not goes_on or any(envelope.serial in arrived for envelope in sent):
            return None
        kinds = tr(", ").join(dict.fromkeys(type(envelope.message).__name__ for envelope in sent))
        text = tr("{message} from {sender} reaches no other server", message=kinds, sender=step.choice.actor)
        return ReportLine(place, Weight.KEY, fitting([f"✗ {text}"], WIDTH - MARGIN), numbered=False)

    def _dropped(self, place: int) -> ReportLine | None:
        """One line for all messages that are lost from this step on, one after the other."""
        if not isinstance(self.steps[place].choice, Drop):
            return None
        lost: dict[tuple[str, Address], dict[Address, None]] = {}
        for drop in self._in_a_row(place):
            lost.setdefault((type(drop.message).__name__, drop.sender), {})[drop.to] = None
        messages = tr("; ").join(f"{kind} {sender} → {', '.join(to)}" for (kind, sender), to in lost.items())
        text = "✗ " + tr("lost: {messages}", messages=messages)
        is_fault = any(self.worlds[place].machines[me].up for to in lost.values() for me in to)
        weight = Weight.MUST if is_fault else Weight.KEY
        return ReportLine(place, weight, fitting([text], WIDTH - MARGIN)) if lost else None


def _has(effects: Sequence[Effect], effect: Effect) -> bool:
    return any(each is effect for each in effects)
