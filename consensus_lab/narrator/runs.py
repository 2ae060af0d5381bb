"""A run in few lines: one for each fault, request, write and answer, and for other steps as far as there is room.

Each line says which message or timer made a node act, so the way of a message can be followed without a line for
sending it, for the disk, or for a heartbeat. A shortened run has few steps that lose a message, because one that is
never delivered is as good as lost. So some lines belong to no step: they say that a message has reached nobody.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import Any

from consensus_lab.kernel import CLIENT, Address, Append, Decide, Decision, Effect, Force, Links, Process, Send
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import clause, event, happening, lost_in, of_disk
from consensus_lab.narrator.lines import MARGIN, WIDTH, Line, Weight, fitting
from consensus_lab.narrator.steps import sentence
from consensus_lab.narrator.values import Detail, Write, written
from consensus_lab.presentation.facts import DETAIL, Names
from consensus_lab.scenarios.causes import writes
from consensus_lab.sim import Crash, Cut, Deliver, Drop, Fire, Heal, Recover, Reset, Submit, Sync, World, WorldStep

MOST_FIELDS = 5
WAYS = (
    *((cause, deeds, MOST_FIELDS) for cause, deeds in ((0, 0), (1, 0), (1, 1))),
    *((2, 1, fields) for fields in range(MOST_FIELDS, 0, -1)),
    *((3, deeds, 1) for deeds in (1, 2, 3)),
)
"""The `Detail` of a step's cause and of its deeds, and how many fields are told. A line takes the first that fits."""
WITH_SENDS = (*WAYS[:4], (1, 1, 0), (2, 2, 0))
"""Messages are worth more than the fields, but not the loss of more detail."""
SHARING = (Cut, Heal, Drop)
MOST_HOPS = 4
"""Of the messages that lead to a client's last answer: a request, a round among the servers, and the reply."""


class Retelling:
    """The lines of one run. A step is known by its place in `steps`, from 0."""

    def __init__(self, start: World, steps: Sequence[WorldStep]) -> None:
        self.cast, self.service, self.steps = start.cast, start.cast.service, steps
        self.worlds = [start, *(step.world for step in steps)]
        choices = ((place, step.choice) for place, step in enumerate(steps))
        self._arrived = {at: it.envelope(self.worlds[at]) for at, it in choices if isinstance(it, Deliver)}
        self._freed = {id(effect): place for place, step in enumerate(steps) for effect in step.freed}
        self._disputed = [render(value) for value in self.service.disputed(self.worlds[-1])] if self.service else []
        self._to_last_answer = self._way_to_last_answer()
        fatal = self._arrived.get(origin(steps, len(steps) - 1)) if steps and self.worlds[-1].violations() else None
        self._misleading = fatal.step if fatal and fatal.sender in self.cast.servers else None  # may change nothing
        self._prompts = {it.step for at, it in self._arrived.items() if fatal and self._is_prompted(at, it.step)}

    def lines(self, until: int | None = None) -> list[Line]:
        """All lines that could be shown, for the steps before this place."""
        places = range(len(self.steps) if until is None else until)
        return [line for at in places for line in (self.line(at), self._unheard(at), self._left_behind(at)) if line]

    def line(self, place: int, *, always: bool = False) -> Line | None:
        """The line of one step, if it has one. With `always`, it has one, which also says what the step sends."""
        step = self.steps[place]
        if not isinstance(step.choice, Deliver | Fire | Submit | Recover):
            return self._of_fault(place)
        weight, is_queued = self._weight(place), step.choice.actor in self.cast.clients and not step.asked
        if self.service is not None and (weight is Weight.PASSES_ON or is_queued) and not always:
            return None
        ways = [(way, True) for way in WITH_SENDS if always or place in self._prompts] + [(way, False) for way in WAYS]
        return _line(place, weight, (self._told(place, *way, with_sends) for way, with_sends in ways))

    def _write(self, detail: int) -> Write:
        return partial(written, service=self.service, detail=Detail(detail))

    def _processes(self, place: int) -> tuple[Process | None, Process | None]:
        """The process that acts, before and after. Before a restart it is the one that crashed."""
        me = str(self.steps[place].choice.actor)
        before = next((world.processes[me] for world in self.worlds[place::-1] if world.machines[me].up), None)
        return before, self.worlds[place + 1].processes.get(me)

    # -- faults, and what does not happen ------------------------------------------------------------------------------

    def _of_fault(self, place: int) -> Line | None:
        """A crash and its restart share a line. The further lines of a row of losses may give way to others."""
        step, kind = self.steps[place], type(self.steps[place].choice)
        if place not in self._rows or kind is Sync or self._restarts_at_once(place):
            return None
        row: list[Any] = [self.steps[at].choice for at in self._rows[place]]
        goes_on = kind in SHARING and place > 0 and type(self.steps[place - 1].choice) is kind
        is_harmless = kind is Drop and not any(step.world.machines[each.to].up for each in row)
        weight = Weight.KEY if is_harmless else Weight.MUST if goes_on else Weight.TURN
        return _line(place, weight, (self._faults(self._rows[place], each) for each in Detail))

    @cached_property
    def _rows(self) -> dict[int, range]:
        """The steps of each line, by the first. Links and losses that follow each other share one as far as it fits."""
        rows, first = {}, 0
        for place, step in enumerate(self.steps):
            is_alike = type(step.choice) in SHARING and type(step.choice) is type(self.steps[first].choice)
            if not is_alike or columns(self._faults(range(first, place + 1), Detail.KIND)) > WIDTH - MARGIN:
                first = place
            rows[first] = range(first, place + 1)
        return rows

    def _faults(self, places: range, detail: Detail) -> str:
        step, before, write = self.steps[places[0]], self.worlds[places[0]], self._write(detail)
        row = [self.steps[at].choice for at in places]
        row += lost_in(before, step) if type(step.choice) is Reset else []
        facts = [*(event(each, write, row) for each in row), *of_disk(before, step, write)]
        span = tr(" (steps {first} to {last})", first=places[0] + 1, last=places[-1] + 1) if len(places) > 1 else ""
        return "✗ " * step.choice.fault + clause(each for each in facts if each.weight > DETAIL) + span

    def _restarts_at_once(self, place: int) -> bool:
        """Whether this is a crash that loses no record, and the next step its restart."""
        crash = self.steps[place].choice
        if place < 0 or type(crash) is not Crash or len(self.worlds[place].machines[crash.node].unwritten) > crash.kept:
            return False
        return any(step.choice == Recover(crash.node) for step in self.steps[place + 1 : place + 2])

    def _unheard(self, place: int) -> Line | None:
        """That a server has written something and told the others, and none of them hears it while they go on."""
        step = self.steps[place]
        others = set(self.cast.servers) - {step.choice.actor}
        sent = [each for each in self._done(step) if isinstance(each, Send) and each.to in others]
        others &= {send.to for send in sent}
        if not writes(step) or len(others) < 2 or any(self._arrives(send, place) for send in sent):
            return None
        kinds = tr(", ").join(dict.fromkeys(type(send.message).__name__ for send in sent))
        text = tr("{message} from {sender} reaches no other server", message=kinds, sender=step.choice.actor)
        goes_on = any(later.choice.actor in others for later in self.steps[place + 1 :])
        return _line(place, Weight.KEY, [f"✗ {text}"], numbered=False) if goes_on else None

    def _left_behind(self, place: int) -> Line | None:
        """That the server which gives the last answer is replaced unawares. No fault need be left to say so."""
        if not self._to_last_answer or not isinstance(self.steps[place].choice, Deliver | Fire):
            return None
        if not self._is_elected(place):  # This is asked first, because the next question looks at all later steps.
            return None
        me = self._arrived[len(self.steps) - 1].sender
        stays = all(me in world.processes and leads(world.processes[me]) for world in self.worlds[place:])
        text = "✗ " + tr("{node} goes on believing that it leads", node=me)
        return _line(place, Weight.TURN, [text], numbered=False) if stays else None

    def _done(self, step: WorldStep) -> list[Effect]:
        """The effects of a rule, without those that waited for a disk that never wrote."""
        never = {id(effect) for effect in step.held if id(effect) not in self._freed}
        return [effect for effect in step.asked if id(effect) not in never]

    def _arrives(self, send: Send, place: int) -> bool:
        left = (place, self._freed.get(id(send)))
        return any(it.message is send.message and it.to == send.to and it.step in left for it in self._arrived.values())

    # -- how much a step matters ---------------------------------------------------------------------------------------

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

    def _weight(self, place: int) -> Weight:
        step, (old, new) = self.steps[place], self._processes(place)
        me = str(step.choice.actor)
        decided = [effect.value for effect in step.asked if isinstance(effect, Decide)]
        if self._is_disputed(writes(step)):
            return Weight.DECISIVE
        is_turn = isinstance(step.choice, Recover) or self._is_elected(place) or place in self._to_last_answer
        if is_turn or (me in self.cast.servers and self._is_disputed(decided)):
            return Weight.TURN
        answers = any(me in self.cast.clients or self._is_answer(me, value) for value in decided)
        is_told = writes(step) or answers or any(self._is_reply(effect, place) for effect in step.asked)
        is_deposed = old is not None and new is not None and leads(old) and not leads(new)
        if is_told or is_deposed or isinstance(step.choice, Submit) or place in (self._misleading, *self._prompts):
            return Weight.MUST
        if decided or (new and new.key_fields and self._news(place)):
            return Weight.KEY
        return Weight.CHANGE if old and new and vars(old) != vars(new) else Weight.PASSES_ON

    def _is_prompted(self, place: int, sent: int) -> bool:
        """Whether a server answers on the word of a step which has no record or decision to show what it has said."""
        me, asked = str(self.steps[place].choice.actor), self.steps[place].asked
        answers = [each.value for each in asked if isinstance(each, Decide) and self._is_answer(me, each.value)]
        is_silent = sent >= 0 and not any(isinstance(each, Force | Append | Decide) for each in self.steps[sent].asked)
        matters = self._is_disputed(answers) if self._disputed else bool(answers)
        return is_silent and matters and me in self.cast.servers

    def _is_disputed(self, values: Sequence[object]) -> bool:
        return any(disputed in render(value) for disputed in self._disputed for value in values)

    def _is_answer(self, me: Address, value: Any) -> bool:
        return self.service is None or self.service.is_answer(Decision(me, value))

    def _is_reply(self, effect: Effect, place: int) -> bool:
        """Whether this is a message that goes to a client, and gets there."""
        if not isinstance(effect, Send):
            return False
        return effect.to == CLIENT or (effect.to in self.cast.clients and self._arrives(effect, place))

    def _is_elected(self, place: int) -> bool:
        """Whether the node leads from this step on. A coordinator, which leads from the start, is never elected."""
        choice, (old, new) = self.steps[place].choice, self._processes(place)
        if old is None or new is None or leads(self.cast.processes[str(choice.actor)]):
            return False
        return leads(new) and (isinstance(choice, Recover) or not leads(old))

    # -- the words of a step -------------------------------------------------------------------------------------------

    def _told(self, place: int, cause: int, detail: int, most: int, with_sends: bool) -> str:
        """The sentence of a step with only its writes, decisions and replies, and at most so many changed fields."""
        step, write = self.steps[place], self._write(detail)
        me, restarts = str(step.choice.actor), isinstance(step.choice, Recover)
        decisions = [effect for effect in step.asked if isinstance(effect, Decide)]
        if me in self.cast.clients and decisions:
            return self._of_client(step, [write(each.value) for each in decisions])
        done = {id(effect) for effect in self._done(step)}
        decisions = [each for each in decisions if not restarts or self._is_answer(me, each.value)]
        replies = [effect for effect in step.asked if self._is_reply(effect, place)]
        shown = [it for it in step.asked if isinstance(it, Force | Append) or it in decisions or it in replies]
        deeds = [tr("becomes the leader")] if self._is_elected(place) else []
        news = [] if writes(step) or restarts else self._news(place, detail)
        if restarts or not (news or shown or deeds):
            news = self._news(place, detail, every=True)
        if with_sends or not (news or shown or deeds or restarts or step.refusal):
            shown = [effect for effect in step.asked if isinstance(effect, Send) or effect in shown]
        told = replace(step, asked=tuple(shown), held=tuple(each for each in shown if id(each) not in done), freed=())
        happened = self._cause(place, self._write(cause))
        text = "✗ " * self._restarts_at_once(place - 1) + sentence(told, write, happened, deeds, news[:most])[:-1]
        return text if most else text.replace(str(Names(self.cast.servers)), tr("all servers"))

    def _of_client(self, step: WorldStep, decided: list[str]) -> str:
        """What a client announces says all: first the answer that it has got, if any, and then its next request."""
        me, parts = step.choice.actor, []
        if isinstance(step.choice, Deliver):
            heard = "{node} hears from {sender}: {answer}"
            parts.append(tr(heard, node=me, sender=step.choice.sender, answer=decided.pop(0)))
        return tr("; ").join([*parts, *(tr("{node} asks for {request}", node=me, request=each) for each in decided)])

    def _cause(self, place: int, write: Write) -> str:
        choice = self.steps[place].choice
        if self._restarts_at_once(place - 1):
            return tr("{node} crashes (step {step}) and restarts", node=choice.actor, step=place)
        if place in self._arrived and self._is_late(place):
            return happening(choice, lambda message: tr("an old {message}", message=write(message)))
        return happening(choice, write)

    def _is_late(self, place: int) -> bool:
        """Whether this message was overtaken: its sender has crashed since, or a later one of its link has arrived."""
        envelope = self._arrived[place]
        since = {at: self.steps[at].choice for at in range(envelope.step + 1, place)}
        if any(isinstance(each, Crash) and each.node == envelope.sender for each in since.values()):
            return self.cast.links is Links.BAG
        earlier = (self._arrived[at] for at in since if at in self._arrived)
        return any(each.link == envelope.link and each.step > envelope.step for each in earlier)

    def _news(self, place: int, detail: int = Detail.VALUES, *, every: bool = False) -> list[str]:
        """The fields that this step has changed, with their new values."""
        choice, (old, new) = self.steps[place].choice, self._processes(place)
        if old is None or new is None:
            return []
        before = facts_of(old, every=every)
        changed = {name: value for name, value in facts_of(new, every=every).items() if before.get(name) != value}
        names = [name for name in changed if name != "state" or not self._is_elected(place)]
        if isinstance(choice, Recover):
            saved = self._changed_with_writes(choice.node, place)
            names.sort(key=lambda name: -saved[name])
        texts = {name: self._write(max(detail, Detail.VALUES))(changed[name]) for name in names}
        return [f"{name}={text}" for name, text in texts.items() if text != "…"]

    def _changed_with_writes(self, me: Address, until: int) -> Counter[str]:
        """How often each field of a node changed when it wrote. Those are the fields that should survive a crash."""
        times: Counter[str] = Counter()
        for place, step in enumerate(self.steps[:until]):
            if step.choice.actor == me and writes(step):
                old, new = (vars(process) if process else {} for process in self._processes(place))
                times.update(name for name in new if old.get(name) != new[name])
        return times


def _line(place: int, weight: Weight, texts: Iterable[str], *, numbered: bool = True) -> Line:
    return Line(place, weight, fitting(texts, WIDTH - MARGIN), numbered)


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
