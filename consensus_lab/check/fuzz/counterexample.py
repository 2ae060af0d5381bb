"""The text of a counterexample: what is wrong, as a sentence and a drawing, and then the way there.

It has at most `LINES` lines of `WIDTH` columns, so that it can be read as a whole. What has no room is in the trace.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any

from consensus_lab.check.fuzz.shortening import Stall
from consensus_lab.check.story import Story
from consensus_lab.kernel import Address, Cast, SetTimer
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import MICROSECOND, NO_RULE
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.line_breaks import lines as broken
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.narrator.events import content_of
from consensus_lab.narrator.lines import MARGIN, WIDTH, Line, Weight, fitting, within
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.runs import Retelling, facts_of
from consensus_lab.narrator.steps import sentence
from consensus_lab.narrator.stuck import hopeless, last_timers
from consensus_lab.narrator.suspects import Suspect, suspect_in
from consensus_lab.narrator.values import Detail, written
from consensus_lab.presentation.server_logs import all_fields, fields_on_disk
from consensus_lab.sim import Deliver, Fire, Recover, World, WorldStep
from consensus_lab.sim.coverage import received_by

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

    def lines(self, room: int) -> list[str]:
        """The text in at most so many lines."""
        start = World.of(self.cast)
        end = self.steps[-1].world if self.steps else start
        heading = _cut([part for line in self.heading.splitlines() for part in _wrapped(line)], MOST_IN_HEADING)
        retelling = Retelling(start, self.steps)
        caption, run = tr("At the end:"), Origins(start, self.steps)
        is_refuted = self.stall is None and bool(self.steps and end.violations())
        suspect = suspect_in(run, self.stall.violation) if self.stall else suspect_in(run) if is_refuted else None
        fate = run.fate() if is_refuted else []
        if self.stall is None:
            picture, events = _drawing(end), retelling.lines()
            if is_refuted:
                replies = _steps_that_reply(run)
                events = [line for line in events if _matters(line, run, replies)]
        else:
            if len(whole := self.stall.steps) > len(self.steps):
                later = f"{(whole[-1].world.now - end.now) / MICROSECOND:.1f}"
                caption, end = tr("The servers, {seconds} s after the trace ends:", seconds=later), whole[-1].world
            picture, events = _waiting(self.stall, start), _way_to(self.stall, retelling)
        top = [*heading, *(fitting([f"  {line}"]) for line in picture), *_wrapped(self.origin)]
        states = end_states(end)
        events = _marked(events, retelling, [number for number, _ in fate], suspect)
        began = [part for line in (*(text for _, text in fate), *accusation(run, suspect)) for part in _wrapped(line)]
        bottoms = ([*began, *([caption, *states] if states else [])], began)
        bottom = next((each for each in bottoms if room - len(top + each) >= min(len(events), LEAST_OF_THE_RUN)), [])
        return [*top, *within(events, min(room - len(top) - len(bottom), MOST_OF_THE_RUN)), *bottom]


def in_few_lines(story: Story) -> str:
    """The result of a search in a cast with a service, told as a run of the fuzzer is. Saves the trace."""
    if story.missing or not story.trace or not story.trace[-1].world.violations():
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


# -- a stall -----------------------------------------------------------------------------------------------------------


def _kind(step: WorldStep) -> Hashable:
    """What two steps have in common if one repeats the other."""
    return step.choice.verb, step.choice.actor, type(content_of(step.choice)), frozenset(map(type, step.asked))


def _has_ended(stall: Stall) -> bool:
    return not stall.steps or stall.steps[-1].world.quiet


def _new_ones(stall: Stall) -> list[int]:
    """The places of the calm steps that do not repeat: their kind is rare, or does not come in the second half."""
    calm = stall.steps[stall.since :]
    times, late = Counter(map(_kind, calm)), [] if _has_ended(stall) else calm[len(calm) // 2 :]
    repeating = {kind for kind in map(_kind, late) if times[kind] >= OFTEN}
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


def _way_to(stall: Stall, retelling: Retelling) -> list[Line]:
    calm = Line(stall.since, Weight.TURN, tr("From here on nothing fails."), numbered=False)
    later = (retelling.line(place) for place in _new_ones(stall) if place < len(retelling.steps))
    before = retelling.lines(stall.since)
    lines = [*before, *([calm] if before else []), *filter(None, later)]
    end = stall.steps[-1].world if stall.steps else retelling.worlds[0]
    for place in last_timers(stall.steps, end, stall.violation.witness):  # such a step may have done nothing at all
        if not stall.steps[place].choice.fault and not any(it.place == place and it.numbered for it in lines):
            lines.append(Line(place, Weight.TURN, fitting([sentence(stall.steps[place])[:-1]], WIDTH - MARGIN)))
    return sorted(lines, key=lambda line: line.place)


def _waiting(stall: Stall, start: World) -> list[str]:
    """Who is down, who has no timer left, who waits, and what repeats."""
    end = stall.steps[-1].world if stall.steps else start
    down = [me for me, machine in end.machines.items() if not machine.up]
    lines = [tr("Down: {nodes}. All other nodes and all links work.", nodes=_listed(down))] if down else []
    lines = [*(lines or [tr("All nodes and all links work.")]), *hopeless(end)]
    lines += last_timers(stall.steps, end, stall.violation.witness).values()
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
    often = [group for group in map(_going_on, groups.values()) if len(group) >= OFTEN and id(group[-1]) in late]
    told = [fitting((_repeated(group, cast, detail) for detail in Detail), WIDTH - 2) for group in often]
    others = [type(content_of(group[0].choice)).__name__ for group in often[MOST_REPEATS:]]
    return told[:MOST_REPEATS] + (broken(tr("Also: {kinds}", kinds=_listed(others)), WIDTH - 2) if others else [])


def _going_on(group: list[WorldStep]) -> list[WorldStep]:
    """Without the steps of senders and receivers that have stopped long ago, and so repeat nothing."""
    ends = [(getattr(step.choice, "sender", None), step.choice.actor) for step in group]
    senders, nodes = map(set, zip(*ends[len(ends) // 2 :], strict=True))
    return [step for step, (sender, me) in zip(group, ends, strict=True) if sender in senders and me in nodes]


def _repeated(group: list[WorldStep], cast: Cast, detail: Detail) -> str:
    last, times = group[-1].choice, f"{len(group):>6,} × "
    nodes = _listed(sorted({str(step.choice.actor) for step in group}))
    if isinstance(last, Fire):
        return times + tr("timer {timer} at {nodes}", timer=written(last.timer, cast.service, detail), nodes=nodes)
    assert isinstance(last, Deliver)
    senders = _listed(sorted({step.choice.sender for step in group if isinstance(step.choice, Deliver)}))
    text = f"{times}{senders} → {nodes}: {written(last.message, cast.service, detail)}"
    if all(step.rule == "no rule" for step in group[len(group) // 2 :]):
        return tr("{message}, for which there is no rule", message=text)
    return text if any(step.asked for step in group[-OFTEN:]) else tr("{message}, without effect", message=text)


def _listed(nodes: Iterable[Address]) -> str:
    return tr(", ").join(nodes)


# -- where it began, and the servers at the end ------------------------------------------------------------------------

MOST_SERVERS, LINES_OF_A_SERVER = 5, 2


def _steps_that_reply(run: Origins) -> set[int]:
    """The numbers of the steps that sent a message which reached a client."""
    return {sent for arrived, sent in run.senders.items() if run.actor(arrived) in run.start.cast.clients}


def _matters(line: Line, run: Origins, replies: set[int]) -> bool:
    """Faults stay, because they cause what does not happen. Without a service any step may break an invariant.

    Unless two logs differ, every reply that reaches a client stays, too. One that the client ignores causes nothing,
    but may be the only sign that its request was carried out twice.
    """
    choice = run.steps[line.place].choice
    is_fault = choice.fault or isinstance(choice, Recover) or not run.steps[line.place].rule
    is_reply = not run.conflict and line.place + 1 in replies
    return is_fault or is_reply or line.place + 1 in run.needed or run.start.cast.service is None


def _marked(lines: list[Line], retelling: Retelling, named: list[int], suspect: Suspect | None) -> list[Line]:
    """The steps that are named below the run are never left out of it, and the suspect gets an arrow."""
    marked = suspect.number if suspect else 0
    places = {number - 1 for number in (*named, marked, suspect.other if suspect else 0) if number}
    own = {line.place: line for line in lines if line.numbered}
    found = (retelling.line(at, always=True) or own.get(at) for at in places)
    kept = [line._replace(weight=Weight.DECISIVE, marked=line.place + 1 == marked) for line in found if line]
    others = [line for line in lines if not line.numbered or line.place not in places]
    return sorted([*kept, *others], key=lambda line: line.place)


def accusation(run: Origins, suspect: Suspect | None) -> Iterator[str]:
    """The suspect step with its rule and its whole message, and why it is suspected."""
    if suspect is None:
        return
    yield "► " + suspect.heading
    if suspect.number and (step := run.step(suspect.number)).rule not in NO_RULE:
        what = written(content := received_by(step.choice), run.service)
        if what != written(content, None) and len(render(content)) <= WIDTH:  # a service hides who asks
            what = render(content)
        yield fitting(["  " + tr("It runs {rule} on {message}.", rule=step.rule, message=what)])
    yield fitting(["  " + suspect.reason], 2 * WIDTH)


def end_states(world: World) -> list[str]:
    """The fields of each server. Those on which all agree stand once, also if they are 0: a missing write shows so."""
    servers, service = world.cast.servers, world.cast.service
    if len(servers) > MOST_SERVERS:
        return []
    up = {me: world.processes[me] for me in servers if world.machines[me].up}
    states = {me: (facts_of(each) if each.key_fields else {}) | all_fields(each) for me, each in up.items()}
    first, *others = states.values() or [{}]
    common = {name: value for name, value in first.items() if others and all(o.get(name, ...) == value for o in others)}
    margin = max(MARGIN - 1, *(columns(me) + 2 for me in servers))

    def row(label: str, state: dict[str, Any], opening: str = "") -> list[str]:
        texts = [f"{name}={written(value, service, Detail.VALUES)}" for name, value in state.items()]
        head = " " * (margin - columns(label)) + label
        lines = _packed([opening] * bool(opening) + texts, WIDTH - margin - 1)
        return [f"{' ' * margin if at else head} {line}" for at, line in enumerate(lines)]

    rows = row(tr("all") if len(up) == len(servers) else tr("up"), common)
    for me in servers:
        if me in up:
            rows += row(me, {name: value for name, value in states[me].items() if name not in common})
        else:
            fresh, disk = all_fields(world.cast.processes[me]), fields_on_disk(world, me)
            kept = {name: value for name, value in disk.items() if value != fresh.get(name)}
            rows += row(me, kept, tr("down (these fields are on its disk)") if kept else tr("down"))
    return rows


def _packed(texts: list[str], width: int) -> list[str]:
    """The texts on a few lines. Where they do not fit, the longest give way, and an ellipsis says so."""
    lines: list[str] = []
    for text in texts:
        if lines and columns(f"{lines[-1]}, {text}") <= width:
            lines[-1] += f", {text}"
        else:
            lines.append(fitting([text], width))
    if len(lines) <= LINES_OF_A_SERVER:
        return lines
    longest = max(texts, key=lambda text: ("." in text.partition("=")[0], columns(text)))  # an inner log's first
    return _packed([text for text in texts if text not in (longest, "…")] + ["…"], width)
