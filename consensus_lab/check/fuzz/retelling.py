"""Tells a run in few lines: one for each fault, request, write and answer, and for other steps as far as there is room.

Each line begins with the number of its step in the trace. It says which message or timer made a node act, so the way
of a message can be followed without a line for sending it, for the disk, or for a heartbeat.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from consensus_lab.check.fuzz.fault_lines import MARGIN, FaultLines, Need, ReportLine, Weight
from consensus_lab.check.fuzz.replay import changes_process
from consensus_lab.check.fuzz.wording import WIDTH, Detail, facts_of, fitting
from consensus_lab.kernel import CLIENT, Address, Append, Decide, Decision, Effect, Force, Links, Process, Send
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr, translated
from consensus_lab.sim import (
    Crash,
    Deliver,
    Fire,
    Recover,
    Submit,
    World,
    WorldStep,
)
from consensus_lab.sim.step_sentences import opening

DETAILS = (
    (Detail.NAMED, Detail.NAMED),
    (Detail.VALUES, Detail.NAMED),
    (Detail.VALUES, Detail.VALUES),
    (Detail.FLAT, Detail.VALUES),
    (Detail.KIND, Detail.VALUES),
    (Detail.KIND, Detail.FLAT),
    (Detail.KIND, Detail.KIND),
)
"""How the cause of a step and its deeds are written: the first pair that fits."""
MOST_FIELDS = 5
"""Of the fields that a restart has changed."""
WITH_VALUES = 4
"""So many of DETAILS still show the values of cause and deeds. Rather than go on, a line leaves out its last fields."""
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
        deeds = list(self._deeds(step, detail))
        old, new = self._processes(place)
        is_elected = not leads(self.cast.processes[me])  # a coordinator leads from the start
        if is_elected and old and new and leads(new) and (isinstance(step.choice, Recover) or not leads(old)):
            deeds.insert(0, tr("becomes the leader"))
        if isinstance(step.choice, Recover):
            deeds = self._news(place, every=True, detail=detail)[: MOST_FIELDS - len(deeds)][:most] + deeds
        elif not any(isinstance(effect, Force | Append) for effect in step.asked):
            news = self._news(place, detail=detail) or ([] if deeds else self._news(place, every=True, detail=detail))
            deeds += news[:most]
        if step.refusal:
            deeds.append(tr("refuses, because it {why}", why=translated(step.refusal)))
        if not deeds and not isinstance(step.choice, Recover):
            sent = (self.write(effect.message, detail) for effect in step.asked if isinstance(effect, Send))
            deeds = [tr("sends {message}", message=message) for message in dict.fromkeys(sent)]
        happened = self._cause(place, cause)
        return tr("{happened}: {deeds}", happened=happened, deeds=tr("; ").join(deeds)) if deeds else happened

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

    def _deeds(self, step: WorldStep, detail: Detail) -> Iterator[str]:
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
