"""The text of a counterexample: what is wrong, as a sentence and a drawing, and then the way there.

It has at most `LINES` lines of `WIDTH` columns, so that it can be read as a whole. What has no room is in the trace.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass

from consensus_lab.check.fuzz.deciding import deciding_steps, end_states
from consensus_lab.check.fuzz.fault_lines import ReportLine, Weight, within
from consensus_lab.check.fuzz.retelling import Retelling
from consensus_lab.check.fuzz.stalls import Stall
from consensus_lab.check.fuzz.wording import WIDTH, Detail, fitting, written
from consensus_lab.check.story import Story
from consensus_lab.kernel import Address, Cast, SetTimer
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.language.line_breaks import lines as broken
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.sim import Deliver, Fire, World, WorldStep

LINES = 56
MOST_IN_HEADING, MOST_IN_DRAWING, MOST_REPEATS, MOST_WAITING = 8, 10, 14, 3
LEAST_OF_THE_RUN, MOST_OF_THE_RUN = 8, 32
OFTEN = 4
"""What happens so many times while nothing fails is told once, as something that repeats."""
MOST_NEW = 100
REPEATS_SHOWN = 30
"""The trace of a stall goes on for so many steps after the last one that is new."""


@dataclass(frozen=True)
class Counterexample:
    """A run to be told. `heading` says what is wrong, and `origin` where the run comes from, in the reader's words."""

    cast: Cast
    steps: Sequence[WorldStep]
    heading: str
    origin: str
    stall: Stall | None = None
    turn: int | None = None  # see `deciding.turning_point`

    def lines(self, room: int) -> list[str]:
        """The text in at most so many lines."""
        start = World.of(self.cast)
        end = self.steps[-1].world if self.steps else start
        heading = _cut([part for line in self.heading.splitlines() for part in _wrapped(line)], MOST_IN_HEADING)
        retelling = Retelling(start, self.steps)
        caption, deciding = tr("At the end:"), []
        if self.stall is None:
            picture, events = _drawing(end), retelling.lines()
            deciding = list(deciding_steps(self.steps, self.turn)) if end.violations() else []
        else:
            if len(whole := self.stall.steps) > len(self.steps):
                later = f"{(whole[-1].world.now - end.now) / MICROSECOND:.1f}"
                caption, end = tr("Still waiting, {seconds} s after the trace ends:", seconds=later), whole[-1].world
            picture, events = _waiting(self.stall, start), _way_to(self.stall, retelling)
        top = [*heading, *(fitting([f"  {line}"]) for line in picture), *_wrapped(self.origin)]
        states = end_states(end)
        bottom = [*deciding, *([caption, *states] if states else [])]
        if room - len(top) - len(bottom) < min(len(events), LEAST_OF_THE_RUN):
            bottom = []
        return [*top, *within(events, min(room - len(top) - len(bottom), MOST_OF_THE_RUN)), *bottom]


def in_few_lines(story: Story) -> str:
    """The result of a search in a cast with a service, told as a run of the fuzzer is. Saves the trace."""
    if not story.trace or not story.trace[-1].world.violations():
        return in_clauses(story.told())  # no invariant has failed: every step may matter
    counterexample = Counterexample(story.cast, story.trace, "", in_clauses(story.length))
    return "\n".join([*counterexample.lines(LINES - 1), in_clauses(story.where())])


def _wrapped(line: str) -> list[str]:
    return broken(line, WIDTH) if line.strip() else []


def _cut(lines: list[str], most: int) -> list[str]:
    """At most so many lines. The last ones stay: they have the conclusion, or the place of an exception."""
    last = min(3, most // 2)
    return lines if len(lines) <= most else [*lines[: most - last - 1], "…", *lines[-last:]]


def _drawing(world: World) -> list[str]:
    """The picture of the service, or else the answers of each node."""
    service = world.cast.service
    if service is None:
        return []
    drawn = [line for line in service.drawing(world) if line.strip()]
    if not drawn:
        answers: dict[Address, list[str]] = {}
        for decision in filter(service.is_answer, world.decisions):
            answers.setdefault(decision.node, []).append(written(decision.value, service))
        margin = max(map(len, answers), default=0)
        drawn = [f"{me:<{margin}}  {' │ '.join(_last(values, 4))}" for me, values in sorted(answers.items())]
    return _cut(drawn, MOST_IN_DRAWING)


def _last(texts: list[str], most: int) -> list[str]:
    return texts if len(texts) <= most else ["…", *texts[-most:]]


# -- a stall ----------------------------------------------------------------------------------------------------------


def _kind(step: WorldStep) -> Hashable:
    """What two steps have in common if one repeats the other."""
    return step.choice.verb, step.choice.actor, type(_cause(step)), frozenset(map(type, step.asked))


def _cause(step: WorldStep) -> object:
    choice = step.choice
    return getattr(choice, "message", getattr(choice, "timer", getattr(choice, "request", None)))


def _repeating(steps: Sequence[WorldStep]) -> set[Hashable]:
    """The kinds of steps that come often, and still come in the second half."""
    times = Counter(map(_kind, steps))
    return {each for each in map(_kind, steps[len(steps) // 2 :]) if times[each] >= OFTEN}


def _has_ended(stall: Stall) -> bool:
    return not stall.steps or stall.steps[-1].world.quiet


def _new_ones(stall: Stall) -> list[int]:
    """The places of the steps that happen while nothing fails, and do not repeat."""
    calm = stall.steps[stall.since :]
    repeating = set() if _has_ended(stall) else _repeating(calm)
    new = [
        place
        for place, step in enumerate(calm)
        if _kind(step) not in repeating or (place < MOST_NEW and _elects(calm, place))
    ]
    return [stall.since + place for place in new[:MOST_NEW]]


def _elects(steps: Sequence[WorldStep], place: int) -> bool:
    """Whether the node of this step leads for the first time."""
    me = steps[place].choice.actor or ""
    led = (me in step.world.processes and leads(step.world.processes[me]) for step in steps[: place + 1][::-1])
    return next(led) and not any(led)


def steps_to_keep(stall: Stall) -> list[WorldStep]:
    """The steps of a stall that are worth looking at: up to the last new one, and a few repetitions."""
    new = [place for place in _new_ones(stall) if place < stall.since + 10 * REPEATS_SHOWN]
    return stall.steps[: max([stall.since, *new]) + REPEATS_SHOWN]


def _way_to(stall: Stall, retelling: Retelling) -> list[ReportLine]:
    calm = ReportLine(stall.since, Weight.MUST, tr("From here on nothing fails."), numbered=False)
    later = (retelling.line(place) for place in _new_ones(stall) if place < len(retelling.steps))
    before = retelling.lines(stall.since)
    return [*before, *([calm] if before else []), *filter(None, later)]


def _waiting(stall: Stall, start: World) -> list[str]:
    """Who is down, who waits, and what repeats."""
    end = stall.steps[-1].world if stall.steps else start
    down = [me for me, machine in end.machines.items() if not machine.up]
    lines = [tr("Down: {nodes}. All other nodes and all links work.", nodes=_listed(down))] if down else []
    lines = lines or [tr("All nodes and all links work.")]
    waiting: dict[str, list[Address]] = {}
    for me, request in stall.waiting:
        waiting.setdefault(written(request, end.cast.service), []).append(me)
    waits = [tr("Waiting for {request}: {nodes}", nodes=_listed(who), request=what) for what, who in waiting.items()]
    is_in_heading = waiting and end.cast.service and end.cast.service.stalled([me for me, _ in stall.waiting])
    lines += [] if is_in_heading else _cut(waits, MOST_WAITING)
    calm = stall.steps[stall.since :]
    if _has_ended(stall):
        return [*lines, tr("Nothing more happens: no message is on its way, and no timer runs.")]
    repeats = _repeats(calm, end.cast)
    if not repeats:
        return lines
    seconds = f"{max((end.now - calm[0].now) / MICROSECOND, 0.1):.1f}"
    return [
        *lines,
        tr("What repeats in {seconds} s (the last of each kind):", seconds=seconds),
        *repeats,
        *_put_off(calm, end.cast),
    ]


def _put_off(steps: Sequence[WorldStep], cast: Cast) -> list[str]:
    """The timers that might end the wait, but are set anew before they can fire."""
    steps = steps[len(steps) // 2 :]
    fired = {(step.choice.node, type(step.choice.timer)) for step in steps if isinstance(step.choice, Fire)}
    times = Counter(
        (str(step.choice.actor), type(effect.timer))
        for step in steps
        for effect in step.asked
        if isinstance(effect, SetTimer) and step.choice.actor in cast.servers
    )
    nodes: dict[str, list[Address]] = {}
    for me, kind in sorted(times.keys() - fired, key=lambda timer: (timer[0], timer[1].__name__)):
        nodes.setdefault(kind.__name__, []).extend([me] * (times[me, kind] >= OFTEN))
    sentence = "Set anew again and again, so it never fires: the timer {timer} at {nodes}"
    return [tr(sentence, timer=timer, nodes=_listed(who)) for timer, who in nodes.items() if who][:1]


def _repeats(steps: Sequence[WorldStep], cast: Cast) -> list[str]:
    """The timers and messages that come again and again, in the order in which they first came."""
    groups: dict[Hashable, list[WorldStep]] = {}
    for step in steps:
        if isinstance(step.choice, Deliver):
            groups.setdefault((Deliver, type(step.choice.message)), []).append(step)
        elif isinstance(step.choice, Fire) and step.choice.node not in cast.clients:
            groups.setdefault((Fire, type(step.choice.timer)), []).append(step)
    late = {id(step) for step in steps[len(steps) // 2 :]}
    often = [group for group in groups.values() if len(group) >= OFTEN and id(group[-1]) in late]
    told = [fitting((_repeated(group, cast, detail) for detail in Detail), WIDTH - 2) for group in often]
    others = [type(_cause(group[0])).__name__ for group in often[MOST_REPEATS:]]
    return told[:MOST_REPEATS] + (broken(tr("Also: {kinds}", kinds=_listed(others)), WIDTH - 2) if others else [])


def _repeated(group: list[WorldStep], cast: Cast, detail: Detail) -> str:
    last, times = group[-1].choice, f"{len(group):>6,} × "
    nodes = _listed(sorted({str(step.choice.actor) for step in group}))
    if isinstance(last, Fire):
        return times + tr("timer {timer} at {nodes}", timer=written(last.timer, cast.service, detail), nodes=nodes)
    assert isinstance(last, Deliver)
    senders = _listed(sorted({step.choice.sender for step in group if isinstance(step.choice, Deliver)}))
    text = f"{times}{senders} → {nodes}: {written(last.message, cast.service, detail)}"
    if all(step.rule == "no rule" for step in group):
        return tr("{message}, for which there is no rule", message=text)
    return text if any(step.asked for step in group[-OFTEN:]) else tr("{message}, without effect", message=text)


def _listed(nodes: Iterable[Address]) -> str:
    return tr(", ").join(nodes)
