"""The deciding state of a run that has failed: the step after which it was lost, and the servers at its end."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from consensus_lab.check.fuzz.fault_lines import MARGIN
from consensus_lab.check.fuzz.retelling import origin
from consensus_lab.check.fuzz.stalls import repairs
from consensus_lab.check.fuzz.wording import WIDTH, Detail, facts_of, fitting, written
from consensus_lab.kernel import Invariant
from consensus_lab.kernel.notation import render
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.line_breaks import lines as broken
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.server_logs import all_fields, fields_on_disk
from consensus_lab.sim import Crash, Deliver, Fire, RuleFailed, World, WorldStep
from consensus_lab.sim.pickers import Seeded, steps_of

MOST_SERVERS, LINES_OF_A_SERVER, LINES_OF_A_STEP = 5, 2, 3
ATTEMPTS, HORIZON = 4, 300
"""So many runs of so many steps try to keep a promise from one state on."""
TURNS = (
    "Step {step} is the turning point: all {count} runs that were tried from there, without further faults, break the "
    "promise. One from the step before does not. The faulty rule may have run much earlier."
)


def turning_point(start: World, steps: Sequence[WorldStep], claim: Invariant) -> int | None:
    """The number of a step before which a run was found that keeps the claim, and after which none was.

    The wrong step often comes long before the claim fails: a server forgets an entry, and delivers another one only
    after the next election. A bisection finds the place with few runs. It is no proof, so TURNS says what was tried.
    None if the claim fails without any fault, or could be kept up to the last step.
    """

    def is_lost(world: World) -> bool:
        return all(_breaks(world, claim, seed) for seed in range(1, ATTEMPTS + 1))

    kept, lost = 0, len(steps) - 1
    try:
        if lost < 1 or not is_lost(steps[lost - 1].world) or is_lost(start):
            return None
        while lost - kept > 1:
            middle = (kept + lost) // 2
            kept, lost = (kept, middle) if is_lost(steps[middle - 1].world) else (middle, lost)
    except RuleFailed:  # another mistake, which says nothing about this claim
        return None
    return lost


def _breaks(world: World, claim: Invariant, seed: int) -> bool:
    for choice in repairs(world):
        world = world.take(choice)
    for step in steps_of(world, Seeded(seed), steps=HORIZON):
        is_news, world = len(step.world.decisions) > len(world.decisions), step.world
        if is_news and claim.refute(world):
            return True
    return claim.refute(world) is not None


def deciding_steps(steps: Sequence[WorldStep], turn: int | None) -> Iterator[str]:
    """The turning point, and the step whose decision broke the promise, each with its rule and its whole message."""
    if turn:
        yield from broken(tr(TURNS, step=turn, count=ATTEMPTS), WIDTH)
    for place in dict.fromkeys(origin(steps, number - 1) for number in (turn, len(steps)) if number):
        step, service = steps[place], steps[place].world.cast.service
        words = {"step": place + 1, "node": step.choice.actor, "rule": step.rule}
        if isinstance(step.choice, Deliver):
            sentence = "In step {step}, {node} runs {rule} on {message} from {sender}."
            text, whole = written(step.choice.message, service), render(step.choice.message)  # a service hides who asks
            text = whole if text != written(step.choice.message, None) and len(whole) <= WIDTH else text
            told = tr(sentence, **words, message=text, sender=step.choice.sender)
        elif isinstance(step.choice, Fire):
            sentence = "In step {step}, {node} runs {rule} on the timer {timer}."
            told = tr(sentence, **words, timer=written(step.choice.timer, service))
        else:
            yield from [tr("In step {step}, {node} crashes.", **words)] if isinstance(step.choice, Crash) else ()
            continue
        yield from broken(told, WIDTH)[:LINES_OF_A_STEP] if step.rule not in ("", "no rule") else ()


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
