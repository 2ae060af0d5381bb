"""A plain exhaustive walk over every world that a story can reach. It shares no code with the checker.

Two worlds count as one if they print the same, apart from times and serial numbers. A dict prints its keys in their
order, so that order counts. Nothing else is reduced: the walk keeps the order of all decisions and every counter.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass, field
from functools import cached_property
from itertools import groupby
from typing import Any

from consensus_lab.kernel import Address, Cast, Links, View
from consensus_lab.sim import Choice, Deliver, Fire, World
from consensus_lab.sim.machine import Machine
from tests.check.equivalence.story_steps import Limits, steps_within


class TooLarge(Exception):
    """The walk has found more worlds than its caller wants to wait for."""


def describe_machine(machine: Machine) -> str:
    """Print a node with its disk, its timers and all that waits for the disk. No rule can see a torn record."""
    journal = list(machine.disk.records)
    node = machine.node
    if node is None:
        return f"down, journal {journal}"
    timers = sorted(repr(armed.timer) for armed in machine.timers)
    to_be_forced = max(node.forced - node.synced, 0)
    work = f"unwritten {node.unwritten}, {to_be_forced} of them forced, held {node.held}, timers {timers}"
    return f"{node.process.facts()}, journal {journal}, {work}"


def without_repeats(values: Iterable[Any]) -> tuple[Any, ...]:
    """A search counts a decision once if a node repeats it, and its verdict says so."""
    return tuple(value for value, _ in groupby(values))


def decisions_of(view: View, node: Address) -> tuple[Any, ...]:
    return without_repeats(value for decider, value in view.decisions if decider == node)


@dataclass(eq=False, repr=False)  # a generated repr would follow every path through the successors
class Visit:
    """A world, the limits that the run to it has used, and the step by which the walk first came here."""

    world: World
    used: Counter[str]
    machines: tuple[str, ...]  # as `describe_machine` prints them
    parent: Visit | None = None
    choice: Choice | None = None
    successors: list[tuple[Choice, Visit]] = field(default_factory=list)

    @cached_property
    def node_states(self) -> Hashable:
        """All of the world that belongs to its nodes."""
        decisions = [decisions_of(self.world, node) for node in self.world.machines]
        return tuple(zip(self.machines, decisions, strict=True))

    @cached_property
    def is_blocked(self) -> bool:
        """Whether all that can happen without a fault or a repair is to discard a message, or to resend one in vain."""
        return all(_is_idle(move, self.world) for move in self.world.moves())

    @property
    def story(self) -> str:
        """The steps that lead here, one on each line."""
        return f"{self.parent.story}\n{self.choice}" if self.parent else ""


def walk(cast: Cast, limits: Limits, most: int = 20_000) -> list[Visit]:
    """Return a visit for each world within the limits, the nearest first. Raises TooLarge beyond `most` worlds."""
    descriptions: dict[int, tuple[Machine, str]] = {}  # holding on to each machine keeps its id unique

    def describe(machine: Machine) -> str:
        if id(machine) not in descriptions:
            descriptions[id(machine)] = (machine, describe_machine(machine))
        return descriptions[id(machine)][1]

    visits: list[Visit] = []
    known: dict[Hashable, Visit] = {}

    def visit_to(world: World, used: Counter[str], parent: Visit | None = None, choice: Choice | None = None) -> Visit:
        machines = tuple(map(describe, world.machines.values()))
        counts = (frozenset(used.items()), world.faults, world.timeouts)
        key = (machines, _describe_network(world), world.requests, tuple(world.decisions), counts)
        if key not in known:
            known[key] = Visit(world, used, machines, parent, choice)
            visits.append(known[key])
        return known[key]

    visit_to(World.of(cast), Counter())
    for visit in visits:  # the list grows meanwhile
        for choice, used in steps_within(limits, visit.used, visit.world):
            successor = visit_to(visit.world.take(choice), used, visit, choice)
            visit.successors.append((choice, successor))
        if len(visits) > most:
            raise TooLarge
    return visits


def reachable(first: Visit, may_take: Callable[[Choice, Visit], bool]) -> list[Visit]:
    """Return the visits that runs reach if they take only some steps. `may_take` gets a step and its end."""
    visits = [first]
    seen = {first}
    for visit in visits:
        for choice, successor in visit.successors:
            if successor not in seen and may_take(choice, successor):
                seen.add(successor)
                visits.append(successor)
    return visits


def _describe_network(world: World) -> Hashable:
    network = world.network
    cuts = frozenset(link for link, _ in network.cuts)
    flight = [(envelope.link, envelope.message) for envelope in network.flight]
    if network.links is Links.FIFO:
        return cuts, tuple(sorted(flight, key=lambda sent: sent[0]))  # a stable sort keeps the order of each link
    return cuts, frozenset(Counter(flight).items())


# -- runs that get stuck -----------------------------------------------------------------------------------------------


def _is_idle(move: Choice, world: World) -> bool:
    if isinstance(move, Deliver):
        is_first_of_several = world.cast.links is Links.FIFO and len(list(world.network.on((move.sender, move.to)))) > 1
        return world.processes[move.to].rule_for(move.message) is None and not is_first_of_several
    if isinstance(move, Fire):
        after = world.take(move)
        return _progress_of(move.node, after) == _progress_of(move.node, world)
    return False


def _progress_of(node: Address, world: World) -> tuple[Any, ...]:
    in_flight = {(envelope.link, envelope.message) for envelope in world.network.flight}
    return describe_machine(world.machines[node]), decisions_of(world, node), in_flight
