"""Tells a run in few lines: one for each fault, request, write and answer, and for other steps as far as there is room.

Each line begins with the number of its step in the trace. It says which message or timer made a node act, so the way
of a message can be followed without a line for sending it, for the disk, or for a heartbeat.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum, IntEnum
from itertools import takewhile
from typing import Any, NamedTuple

from consensus_lab.check.fuzz.shortening import changes_process
from consensus_lab.kernel import CLIENT, Address, Append, Decide, Decision, Effect, Force, Links, Process, Send, Service
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.display import brief, message_text
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.language.line_breaks import beginning, columns
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import (
    Crash,
    Cut,
    Deliver,
    Drop,
    Fire,
    Heal,
    HealAll,
    Partition,
    Recover,
    Reset,
    Submit,
    World,
    WorldStep,
)
from consensus_lab.sim.network import Envelope
from consensus_lab.sim.step_sentences import opening

# -- values: in full if they fit into the line, else shorter and shorter -----------------------------------------------

WIDTH = 100
"""The columns of a report."""
MOST_ITEMS = 3
"""Of a longer collection only the last ones are written."""


class Detail(IntEnum):
    """How much is written of a message."""

    NAMED = 0  # Vote(term=2, granted=True)
    VALUES = 1  # Vote(2, True)
    FLAT = 2  # the same, but […] for a collection inside
    KIND = 3  # Vote


def written(value: Any, service: Service | None, detail: Detail = Detail.NAMED, *, inside: bool = False) -> str:
    """A value as text. Requests and answers are in the words of the service, also inside of a message."""
    if service is not None and (own := service.say(value)) != message_text(value):
        return own
    if is_dataclass(value) or hasattr(value, "_fields"):
        return _record(value, service, detail, inside)
    if isinstance(value, tuple | list):
        if isinstance(value, tuple) and 1 < len(value) <= MOST_ITEMS and all(isinstance(n, int) for n in value):
            return render(value)  # a number with parts, such as a zxid
        if value and inside and detail >= Detail.FLAT:
            return "[…]"
        items = [written(item, service, detail, inside=True) for item in value[-MOST_ITEMS:]]
        return f"[{', '.join(['…'] * (len(value) > MOST_ITEMS) + items)}]"
    if isinstance(value, dict):
        pairs = (f"{brief(key)}: {written(item, service, detail, inside=True)}" for key, item in value.items())
        return f"{{{', '.join(pairs)}}}"
    if isinstance(value, Enum):
        return value.name
    return brief(value) if isinstance(value, bytes) and value else render(value)


def _record(value: Any, service: Service | None, detail: Detail, inside: bool) -> str:
    kind = type(value).__name__
    names = [field.name for field in fields(value)] if is_dataclass(value) else value._fields
    if not names or detail is Detail.KIND:
        return kind
    parts = [written(getattr(value, name), service, detail, inside=True) for name in names]
    if detail is Detail.NAMED and len(names) > 1 and not inside:
        parts = [f"{name}={part}" for name, part in zip(names, parts, strict=True)]
    return f"{'' if inside and len(names) > 1 else kind}({', '.join(parts)})"


def facts_of(process: Process, *, every: bool = False) -> dict[str, Any]:
    """The key fields of a process. If its class names none, or if `every` is set, all of its state."""
    names = [name for name in process.key_fields if hasattr(type(process), name) or name in vars(process)]
    found = {}
    for name in names + [name for name in process.facts() if (every or not names) and name not in names]:
        try:
            found[name] = getattr(process, name)
        except (Exception, TimeLimit) as error:  # a student's property
            found[name] = type(error).__name__
        if isinstance(found[name], Process) and found[name] is not process:  # such as the log inside a store
            found |= {f"{name}.{key}": value for key, value in facts_of(found.pop(name), every=every).items()}
    return found


def fitting(texts: Iterable[str], width: int = WIDTH) -> str:
    """The first of these texts that fits, or else the beginning of the last."""
    text = ""
    for text in texts:
        if columns(text) <= width:
            return text
    return beginning(text, width - 1).rstrip() + "…"


# -- lines, how much each matters, and those for faults ----------------------------------------------------------------
# A shortened run has few steps that lose a message: one that is never delivered is as good as lost. So some of these
# lines belong to no step. They say that a message which mattered has reached nobody.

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


# -- the lines for rules -----------------------------------------------------------------------------------------------

DETAILS = (
    (Detail.NAMED, Detail.NAMED),
    (Detail.VALUES, Detail.NAMED),
    (Detail.VALUES, Detail.VALUES),
    (Detail.FLAT, Detail.VALUES),
    (Detail.KIND, Detail.VALUES),
    (Detail.KIND, Detail.FLAT),
    (Detail.KIND, Detail.KIND),
)
"""How the cause of a step and its actions are written: the first pair that fits."""
MOST_FIELDS = 5
"""Of the fields that a restart has changed."""
WITH_VALUES = 4
"""So many of DETAILS still show the values of cause and actions. After them, a line leaves out its last fields."""
MOST_HOPS = 4
"""Of the messages that lead to a client's last answer: a request, a round among the servers, and the reply."""


class Retelling(FaultLines):
    """The lines of one run."""

    def __init__(self, start: World, steps: Sequence[WorldStep]) -> None:
        super().__init__(start, steps)
        self._never_freed = self._held_for_ever()
        self._disputed = [render(value) for value in self.service.disputed(self.worlds[-1])] if self.service else []
        self._to_last_answer = self._way_to_last_answer()
        fatal = self._arrived.get(origin(steps, len(steps) - 1)) if steps and self.worlds[-1].violations() else None
        self._misleading = fatal.step if fatal and fatal.sender in self.cast.servers else None  # may change nothing

    def _way_to_last_answer(self) -> set[int]:
        """If the run ends at a client, the steps whose messages led there.

        They are told even if they change nothing: a server that confirms what it should not leaves no other mark.
        """
        way: set[int] = set()
        place = len(self.steps) - 1
        if place in self._arrived and self._arrived[place].to in self.cast.clients:
            while place in self._arrived and self._arrived[place].sender in self.cast.servers and len(way) < MOST_HOPS:
                place = self._arrived[place].step
                way.add(place)
        return way

    def _held_for_ever(self) -> set[int]:
        """The effects that waited for a disk that never wrote, by identity."""
        held = {id(effect) for step in self.steps for effect in step.held}
        return held - {id(effect) for step in self.steps for effect in step.freed}

    def lines(self, until: int | None = None) -> list[ReportLine]:
        """All lines that could be shown, for the steps before this place."""
        found: list[ReportLine] = []
        for place in range(len(self.steps) if until is None else until):
            found += filter(None, [self.line(place), self._unheard(place), self._left_behind(place)])
        return found

    def _left_behind(self, place: int) -> ReportLine | None:
        """That the server which gives the last answer is replaced unawares. No fault need be left to say so."""
        if not self._to_last_answer or not isinstance(self.steps[place].choice, Deliver | Fire):
            return None
        me, (old, new) = self._arrived[len(self.steps) - 1].sender, self._processes(place)
        former = self.worlds[place].processes.get(me)
        if not (old and new and former and leads(new) and not leads(old) and leads(former)):
            return None
        text = tr("{node} goes on believing that it leads", node=me)
        stays = all(me in world.processes and leads(world.processes[me]) for world in self.worlds[place:])
        return ReportLine(place, Weight.MUST, fitting([f"✗ {text}"], WIDTH - MARGIN), numbered=False) if stays else None

    def line(self, place: int) -> ReportLine | None:
        """The line of one step. A disk that writes has none, and a lost message is told where it was sent."""
        is_rule = isinstance(self.steps[place].choice, Deliver | Fire | Submit | Recover)
        return self._of_rule(place) if is_rule else self._of_fault(place)

    def _of_rule(self, place: int) -> ReportLine | None:
        step = self.steps[place]
        weight = self._weight(place)
        is_queued = step.choice.actor in self.cast.clients and not step.asked
        if self.service is not None and (weight is Weight.PASSES_ON or is_queued):
            return None
        ways = [(*pair, None) for pair in DETAILS[:WITH_VALUES]]
        least = 0 if any(isinstance(effect, Decide) for effect in step.asked) else 1
        fewer = [(Detail.FLAT, Detail.VALUES, most) for most in reversed(range(least, MOST_FIELDS))]
        texts = (self._told(place, *way) for way in [*ways, *fewer, *((*pair, 1) for pair in DETAILS[WITH_VALUES:])])
        return ReportLine(place, weight, fitting(texts, WIDTH - MARGIN), need=self._need(place))

    def _need(self, place: int) -> Need:
        step = self.steps[place]
        old, new = self._processes(place)
        if self._is_disputed([effect.record for effect in step.asked if isinstance(effect, Force | Append)]):
            return Need.DISPUTED
        answers = [effect.value for effect in step.asked if isinstance(effect, Decide)]
        is_answer = step.choice.actor in self.cast.servers and self._is_disputed(answers)
        is_elected = old is not None and new is not None and leads(new) and not leads(old)
        is_turn = is_answer or is_elected or isinstance(step.choice, Recover)
        return Need.TURN if is_turn or place in self._to_last_answer else Need.OTHER

    def _is_disputed(self, values: Sequence[object]) -> bool:
        return any(disputed in render(value) for disputed in self._disputed for value in values)

    def _weight(self, place: int) -> Weight:
        step = self.steps[place]
        me = str(step.choice.actor)
        if isinstance(step.choice, Submit | Recover) or any(self._matters(me, effect) for effect in step.asked):
            return Weight.MUST
        old, new = self._processes(place)
        if place in self._to_last_answer or (old is not None and new is not None and leads(old) != leads(new)):
            return Weight.MUST
        if any(isinstance(effect, Decide) for effect in step.asked) or (new and new.key_fields and self._news(place)):
            return Weight.KEY
        if place == self._misleading:
            return Weight.MUST
        return Weight.CHANGE if changes_process(self.worlds[place], step) else Weight.PASSES_ON

    def _matters(self, me: Address, effect: Effect) -> bool:
        if isinstance(effect, Decide):
            return me in self.cast.clients or not self.service or self.service.is_answer(Decision(me, effect.value))
        return isinstance(effect, Force | Append) or (isinstance(effect, Send) and self._is_reply(effect))

    def _is_reply(self, send: Send) -> bool:
        """Whether this message goes to a client, and gets there."""
        arrives = (each.message is send.message and each.to == send.to for each in self._arrived.values())
        return send.to == CLIENT or (send.to in self.cast.clients and any(arrives))

    def _processes(self, place: int) -> tuple[Process | None, Process | None]:
        """The process that acts, before and after. Before a restart it is the one that crashed."""
        me = str(self.steps[place].choice.actor)
        before = next((world.processes[me] for world in self.worlds[place::-1] if world.machines[me].up), None)
        return before, self.worlds[place + 1].processes.get(me)

    def _told(self, place: int, cause: Detail, detail: Detail, most: int | None) -> str:
        """The line, with at most so many of the fields that have changed."""
        step = self.steps[place]
        me = str(step.choice.actor)
        if me in self.cast.clients and (text := self._of_client(place, detail)):
            return text
        actions = list(self._actions(step, detail))
        old, new = self._processes(place)
        is_elected = not leads(self.cast.processes[me])  # a coordinator leads from the start
        if is_elected and old and new and leads(new) and (isinstance(step.choice, Recover) or not leads(old)):
            actions.insert(0, tr("becomes the leader"))
        if isinstance(step.choice, Recover):
            actions = self._news(place, every=True, detail=detail)[: MOST_FIELDS - len(actions)][:most] + actions
        elif not any(isinstance(effect, Force | Append) for effect in step.asked):
            news = self._news(place, detail=detail) or ([] if actions else self._news(place, every=True, detail=detail))
            actions += news[:most]
        if step.refusal:
            actions.append(tr("refuses, because it {why}", why=translated(step.refusal)))
        if not actions and not isinstance(step.choice, Recover):
            sent = (self.write(effect.message, detail) for effect in step.asked if isinstance(effect, Send))
            actions = [tr("sends {message}", message=message) for message in dict.fromkeys(sent)]
        happened = self._cause(place, cause)
        return tr("{happened}: {actions}", happened=happened, actions=tr("; ").join(actions)) if actions else happened

    def _of_client(self, place: int, detail: Detail) -> str:
        """What a client announces says all: its own state is of no interest."""
        step = self.steps[place]
        me = str(step.choice.actor)
        parts: list[str] = []
        for value in (effect.value for effect in step.asked if isinstance(effect, Decide)):
            if isinstance(step.choice, Deliver) and not parts:
                answer = self.write(value, detail)
                parts.append(
                    tr("{node} hears from {sender}: {answer}", node=me, sender=step.choice.sender, answer=answer)
                )
            else:
                parts.append(tr("{node} asks for {request}", node=me, request=self.write(value, detail)))
        return tr("; ").join(parts)

    def _cause(self, place: int, detail: Detail) -> str:
        choice = self.steps[place].choice
        if isinstance(choice, Fire):
            return tr("{node}'s timer {timer} fires", node=choice.node, timer=self.write(choice.timer, detail))
        if isinstance(choice, Submit):
            return tr("{node} is asked {request}", node=choice.to, request=self.write(choice.request, detail))
        if not isinstance(choice, Deliver):
            if place and self._restarts_at_once(place - 1):
                return "✗ " + tr("{node} crashes and restarts", node=choice.actor)
            return tr("{node} restarts", node=choice.actor)
        words = {"node": choice.to, "message": self.write(choice.message, detail), "sender": choice.sender}
        if hasattr(choice.message, "arrival"):
            return opening(choice)
        if self._is_late(place):
            return tr("{node} gets {sender}'s old {message}", **words)
        return tr("{node} gets {sender}'s {message}", **words)

    def _is_late(self, place: int) -> bool:
        """Whether this message was overtaken: its sender has crashed since, or a later one of its link has arrived."""
        envelope = self._arrived[place]
        since = range(envelope.step + 1, place)
        if any(
            isinstance(self.steps[at].choice, Crash) and self.steps[at].choice.actor == envelope.sender for at in since
        ):
            return self.cast.links is Links.BAG
        earlier = (self._arrived[at] for at in since if at in self._arrived)
        return any(each.link == envelope.link and each.step > envelope.step for each in earlier)

    def _actions(self, step: WorldStep, detail: Detail) -> Iterator[str]:
        """Records, decisions and replies. Of several records of one kind the last, unless there is room for all."""
        writes = [effect for effect in step.asked if isinstance(effect, Force | Append)]
        kinds = Counter(type(effect.record) for effect in writes)
        are_many = len(writes) > 2 and detail is not Detail.NAMED
        if are_many:
            writes = list({type(effect.record): effect for effect in writes}.values())
        texts: dict[type, list[str]] = {Force: [], Append: []}
        for write in writes:
            more = "…, " * (are_many and kinds[type(write.record)] > 1)
            texts[type(write)].append(more + self.write(write.record, detail))
        if texts[Force]:
            yield tr("writes {records}", records=tr(", ").join(texts[Force]))
        if texts[Append]:
            yield tr("writes {record} lazily", record=tr(", ").join(texts[Append]))
        left = [effect for effect in step.asked if id(effect) not in self._never_freed]
        decisions = [Decision(str(step.choice.actor), effect.value) for effect in left if isinstance(effect, Decide)]
        if self.service is not None and isinstance(step.choice, Recover):
            decisions = list(filter(self.service.is_answer, decisions))
        if decided := [self.write(value, detail) for _, value in decisions]:
            yield tr("decides {value}", value=tr(", ").join(decided if len(decided) < 3 else ["…", *decided[-2:]]))
        for effect in step.asked:
            if isinstance(effect, Decide) and id(effect) in self._never_freed:
                yield tr(
                    "{what} waits for its disk", what=tr("the decision {value}", value=self.write(effect.value, detail))
                )
        for send in (effect for effect in left if isinstance(effect, Send) and self._is_reply(effect)):
            yield tr("sends {message} to {to}", message=self.write(send.message, detail), to=send.to)

    def _news(self, place: int, *, every: bool = False, detail: Detail = Detail.VALUES) -> list[str]:
        """The fields that this step has changed, with their new values."""
        old, new = self._processes(place)
        if old is None or new is None:
            return []
        before = facts_of(old, every=every)
        changed = {name: value for name, value in facts_of(new, every=every).items() if before.get(name) != value}
        if leads(new) and not leads(old):
            changed.pop("state", None)
        names = list(changed)
        if isinstance(self.steps[place].choice, Recover):
            saved = self._changed_with_writes(str(self.steps[place].choice.actor), place)
            names.sort(key=lambda name: -saved[name])
        return [f"{name}={self.write(changed[name], max(detail, Detail.VALUES))}" for name in names]

    def _changed_with_writes(self, me: Address, until: int) -> Counter[str]:
        """How often each field of a node changed when it wrote. Those are the fields that should survive a crash."""
        times: Counter[str] = Counter()
        for place, step in enumerate(self.steps[:until]):
            if step.choice.actor == me and any(isinstance(effect, Force | Append) for effect in step.asked):
                old, new = (vars(process) if process else {} for process in self._processes(place))
                times.update(name for name in new if old.get(name) != new[name])
        return times


def origin(steps: Sequence[WorldStep], place: int) -> int:
    """A disk only frees what a rule has asked for earlier, and a client only reports what a server has sent."""
    step = steps[place]
    freed = [effect for effect in step.freed if isinstance(effect, Decide)] or step.freed
    for earlier in reversed(range(place)):
        me = str(steps[earlier].choice.actor)
        for effect in steps[earlier].asked:
            if any(effect is each for each in freed):
                return earlier
            if isinstance(effect, Send) and step.choice == Deliver(me, effect.to, effect.message):
                return earlier if effect.to in step.world.cast.clients else place
    return place
