"""The steps that are possible next, in groups, and those that are not, with the reason. It needs no protocol."""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.steps import choice_label, choice_text
from consensus_lab.sim import Choice, Deliver, Fire, Heal, Recover, Resume, Submit, Sync, World
from consensus_lab.tui.describe import time_left

# The headings under which the steps are listed.
FLIGHT = "in flight"
TIMERS = "timers"
DISKS = "disks"
CLIENT = "client"
REPAIRS = "repairs"
SCRIPT = "next"  # the suggested step, if it is in none of the other groups
GROUPS = (FLIGHT, TIMERS, DISKS, CLIENT, REPAIRS, SCRIPT)


@dataclass(frozen=True)
class NextStep:
    """One line in the list of steps that may happen next."""

    group: str
    choice: Choice
    text: str
    detail: str = ""  # stands at the right edge, such as the time that a timer has left
    refusal: str | None = None  # why the step cannot be taken now; None if it can


def next_steps(world: World, suggestion: Choice | None) -> tuple[NextStep, ...]:
    """List the steps that may happen next, oldest first in each group.

    Faults are not listed, unless one is the `suggestion`: the step that comes next if the viewer chooses none.
    """
    steps = [*_deliveries(world), *_timers(world), *_syncs(world), *_requests(world), *_repairs(world)]
    # The texts show only a message's key fields, so two different steps may have the same text. Give such steps a
    # longer text, and if they still look the same, their full notation.
    steps = _tell_apart(steps, choice_text)
    steps = _tell_apart(steps, str)
    if suggestion is not None and all(step.choice != suggestion for step in steps):
        steps.insert(0, NextStep(SCRIPT, suggestion, choice_label(suggestion)))
    return tuple(replace(step, refusal=step.choice.refusal(world)) for step in steps)


def _tell_apart(steps: list[NextStep], longer_text: Callable[[Choice], str]) -> list[NextStep]:
    """Give a longer text to each step whose text is not unique."""
    text_counts = Counter(step.text for step in steps)
    return [step if text_counts[step.text] == 1 else replace(step, text=longer_text(step.choice)) for step in steps]


def _deliveries(world: World) -> Iterator[NextStep]:
    """A step for each message in flight. Equal copies of a message share one."""
    envelopes = world.network.flight
    copy_counts = Counter((envelope.sender, envelope.to, envelope.message) for envelope in envelopes)
    delayed = {(envelope.sender, envelope.to, envelope.message) for envelope in envelopes if envelope.delays}
    for (sender, to, message), copies in copy_counts.items():
        details = []
        if copies > 1:
            details.append(f"x{copies}")
        if (sender, to, message) in delayed:
            details.append(tr("delayed"))
        text = f"{sender} → {to}  {message_text(message)}"
        yield NextStep(FLIGHT, Deliver(sender, to, message), text, " ".join(details))


def _timers(world: World) -> Iterator[NextStep]:
    for address, machine in world.machines.items():
        for armed in machine.timers:
            text = f"{address}  {message_text(armed.timer)}"
            yield NextStep(TIMERS, Fire(address, armed.timer), text, time_left(armed, world))


def _syncs(world: World) -> Iterator[NextStep]:
    """A step for each node that has records which are not on its disk yet."""
    for address, machine in world.machines.items():
        names = ", ".join(type(record).__name__ for record in machine.unwritten)
        if names:
            yield NextStep(DISKS, Sync(address), tr("{address}  writes {names}", address=address, names=names))


def _requests(world: World) -> Iterator[NextStep]:
    """A step for each different request that is still to be submitted."""
    for to, request in dict.fromkeys(world.requests):
        text = tr("client → {to}  {request}", to=to, request=message_text(request))
        yield NextStep(CLIENT, Submit(to, request), text)


def _repairs(world: World) -> Iterator[NextStep]:
    for address, machine in world.machines.items():
        if not machine.up:
            yield NextStep(REPAIRS, Recover(address), tr("{address} is down: restart it", address=address))
        elif machine.paused:
            yield NextStep(REPAIRS, Resume(address), tr("{address} is paused: resume it", address=address))
    for (sender, to), _ in world.network.cuts:
        yield NextStep(REPAIRS, Heal(sender, to), tr("{sender} → {to} is cut: heal it", sender=sender, to=to))
