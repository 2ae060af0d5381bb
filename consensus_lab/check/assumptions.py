"""Finds the steps of a counterexample that break an assumption of its protocol.

A search takes every step that its bound allows, even one that the protocol never claimed to survive. For example, it
lets the timer of three-phase commit fire while the awaited message is still in flight. Such a run shows why the
assumption is needed, and need not be a bug. A cast states its assumptions by `withstands` and by its kind of links, and
every protocol relies on its disks.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from consensus_lab.check.engine.bounds import Bound
from consensus_lab.check.story import Story, outage_that_loses
from consensus_lab.kernel import Links
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.sim import Choice, Deliver, Fire, Sync, World


class Breach(NamedTuple):
    """A step that breaks an assumption."""

    assumption: str  # completes the sentence "The protocol assumes that ..."
    step: int  # counted from 1, as in the printed run
    # The option of `check` that allows such steps, and the value that rules them out. If the value is empty, leaving
    # the option out does that. If the option is empty, no search can keep the assumption.
    option: str = ""
    value: str = ""


def breaches(story: Story, bound: Bound) -> list[Breach]:
    """Return the first step that breaks each assumption, in the order of the run."""
    first_breaches: dict[str, Breach] = {}
    for breach in (*_faults(story), *_mistimed_timers(story, bound), *_overtaking(story)):
        first_breaches.setdefault(breach.assumption, breach)
    return sorted(first_breaches.values(), key=lambda breach: breach.step)


def _numbered_choices(story: Story) -> Iterator[tuple[int, World, Choice]]:
    """Yield each step's number, the world before it, and its choice."""
    if not story.trace:
        return  # The first world may not exist, because a rule can raise while it is made.
    world = World.of(story.cast)
    for number, step in enumerate(story.trace, 1):
        yield number, world, step.choice
        world = step.world


def _faults(story: Story) -> Iterator[Breach]:
    # By the verb of a choice: the fault's name in `Cast.withstands`, its option, and the assumption that it breaks.
    faults = {
        "crash": ("crash", "crashes", tr("no node crashes")),
        "drop": ("loss", "losses", tr("no message is lost")),
        "duplicate": ("duplication", "duplicates", tr("no message arrives twice")),
        "cut": ("cut", "cuts", tr("no link is cut")),
        "partition": ("partition", "cuts", tr("no link is cut")),
        "reset": ("reset", "resets", tr("no connection breaks")),
    }
    tolerated = story.cast.withstands  # None means all of these faults
    for number, world, choice in _numbered_choices(story):
        if choice.verb == "wipe":
            yield Breach(tr("a disk keeps its records"), number, "wipes")
        elif choice.verb in faults and tolerated is not None:
            name, option, assumption = faults[choice.verb]
            if name not in tolerated and not outage_that_loses(choice, world):
                yield Breach(assumption, number, option)


def _mistimed_timers(story: Story, bound: Bound) -> Iterator[Breach]:
    tolerated = story.cast.withstands
    # With late timers the search has kept this assumption, even if the printed run has its steps in another order.
    may_be_early = tolerated is not None and "delay" not in tolerated and bound.timers != "late"
    needs_clocks = descriptor_of(story.cast).needs_clocks
    for number, world, choice in _numbered_choices(story):
        if not isinstance(choice, Fire):
            continue
        if may_be_early and any(isinstance(move, Deliver | Sync) for move in world.moves()):
            assumption = tr("no timer fires while a message or a disk write is still in flight")
            yield Breach(assumption, number, "timers", "late")
        if needs_clocks and choice.earliest(world) > _next_deadline(world):
            yield Breach(tr("clocks are accurate, so timers fire in the order in which they are due"), number)


def _next_deadline(world: World) -> int:
    """Return the time by which one of the running timers must have fired."""
    timers = [timer for machine in world.machines.values() for timer in machine.timers]
    return min(timer.since + timer.high for timer in timers)


def _overtaking(story: Story) -> Iterator[Breach]:
    """If the search has replaced the protocol's connections by datagrams, find the first step that needs them."""
    needs_connections = not story.native and story.cast.links is Links.BAG
    if not needs_connections or not story.trace:
        return
    world = World.of(replace(story.cast, links=Links.FIFO))
    for number, step in enumerate(story.trace, 1):
        if world.refusal(step.choice) is not None:
            yield Breach(tr("a connection delivers each message once, and in order"), number, "network")
            return
        world = world.take(step.choice)
