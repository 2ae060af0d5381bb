"""Runs of our ZAB held against Zab.tla, step by step, and what is found when one cannot be explained."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from consensus_lab.check.reachable import Explored
from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.sim import Choice, Crash, Reset, World, WorldStep
from consensus_lab.sim.faults import every_crash
from tests.check.models.zab_spec_state import State
from tests.check.refinement.abstraction import abstract, voters
from tests.check.refinement.differences import DIFFERENCES
from tests.check.refinement.explaining import Difference, Event, Explanation, explain

OWN_RULE = ("deliver", "fire", "submit", "recover")
"""Choices by which a process runs a rule; for the others the choice itself is what happened."""


class Held(NamedTuple):
    """One step, what it comes to in Zab.tla, and how that is explained: None if it is not."""

    happened: str
    rule: str
    event: Event
    explanation: Explanation | None

    def __str__(self) -> str:
        return f"{self.happened} ({self.rule}) is no step of Zab.tla:\n" + "\n".join(self._changes())

    def _changes(self) -> Iterator[str]:
        before, after = self.event.before, self.event.goal
        for number, (was, now) in enumerate(zip(before.servers, after.servers, strict=True), start=1):
            for name, old, new in zip(was._fields, was, now, strict=True):
                if old != new:
                    yield f"  {name} of server {number} was {old}\n    and is {new}"
        for i, j in [(i, j) for i in range(len(after.servers)) for j in range(len(after.servers))]:
            if before.channels[i][j] != after.channels[i][j]:
                yield f"  from {i + 1} to {j + 1} was {before.channels[i][j]}\n    and is {after.channels[i][j]}"


class Holder:
    """Holds runs to Zab.tla with these differences. What it has explained once it knows."""

    def __init__(self, differences: Sequence[Difference] = DIFFERENCES) -> None:
        self.differences = differences
        self._explained: dict[Event, Explanation | None] = {}

    def steps(self, start: World, steps: Iterable[WorldStep], *, crashes: bool = False) -> Iterator[Held]:
        """Each step of a run; with `crashes`, also what a crash of each server would come to after it."""
        names = voters(start.cast)
        before = abstract(start)
        for step in steps:
            after = abstract(step.world)
            yield self.step(step, before, after, names)
            before = after
            if crashes:
                yield from self.crashes(step.world, before, names)

    def graph(self, explored: Explored) -> Iterator[Held]:
        """Each step between two worlds that were reached, and a crash of each server in each of them."""
        names = voters(explored.worlds[0].cast)
        states = [abstract(world) for world in explored.worlds]
        for edge in explored.edges:
            event = event_of(edge.choice, states[edge.before], states[edge.after], names)
            yield Held(f"in world {edge.before}, {edge.choice}", "", event, self.explain(event))
        for world, state in zip(explored.worlds, states, strict=True):
            yield from self.crashes(world, state, names)

    def crashes(self, world: World, before: State, names: Sequence[Address]) -> Iterator[Held]:
        """Everybody who is up loses what it has not written, or a part of it."""
        for crash in every_crash(world):
            if not crash.torn and crash.node in names:
                step = world.step(crash)
                yield self.step(step, before, abstract(step.world), names)

    def step(self, step: WorldStep, before: State, after: State, names: Sequence[Address]) -> Held:
        event = event_of(step.choice, before, after, names)
        return Held(f"step {step.world.steps}, {step.choice}", rule_of(step), event, self.explain(event))

    def explain(self, event: Event) -> Explanation | None:
        if event not in self._explained:
            self._explained[event] = explain(event, self.differences)
        return self._explained[event]


def event_of(choice: Choice, before: State, goal: State, names: Sequence[Address]) -> Event:
    """Who acts. When a link is cut or a process paused nobody does; nor does an observer, as Zab.tla has none."""
    match choice:
        case Crash(node) if node in names:
            return Event(before, goal, tuple(range(len(names))), names.index(node))
        case Reset(one, other) if one in names and other in names:
            return Event(before, goal, (names.index(one), names.index(other)))
    acts = not choice.fault and choice.actor in names
    return Event(before, goal, (names.index(str(choice.actor)),) if acts else ())


def rule_of(step: WorldStep) -> str:
    """The rule of ours that ran, with its module; or what was done to a server."""
    if step.choice.verb not in OWN_RULE or step.rule == "no rule":
        return "" if step.choice.verb in OWN_RULE else step.choice.verb
    owner = next(kind for kind in Peer.__mro__ if step.rule in vars(kind))
    return f"{owner.__module__.removeprefix('consensus_lab.protocols.')}.{step.rule}"
