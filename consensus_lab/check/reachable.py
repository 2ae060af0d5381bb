"""Finds all worlds that can be reached from one world, by a plain breadth-first search. It suits two or three nodes.

`explore` searches millions of states, and returns none of them. This search keeps every world and every step between
two worlds, for code that needs the whole graph. The caller can also say which choices are allowed.

Two worlds count as one if neither anything that can still happen nor an invariant about decisions can tell them apart.
The time, the number of steps and serial numbers do not matter. The search ends only if everything that can repeat has a
budget: timers that are set again, crashes, and losses.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from consensus_lab.check.engine.freeze import freeze_process
from consensus_lab.kernel import Links, Violation
from consensus_lab.sim import Choice, World
from consensus_lab.sim.faults import every_fault
from consensus_lab.sim.machine import Machine
from consensus_lab.sim.network import Network

UNLIMITED = ("deliver", "sync", "submit")
"""The verbs of the choices that need no budget. Any other choice is taken only while its budget lasts."""

Budgets = Mapping[str, int]
"""How often each kind of choice may be taken on the way to a world: ``{"crash": 1, "fire": 2}``."""


class Edge(NamedTuple):
    """A step between two worlds, which are given by their indices in `Explored.worlds`."""

    before: int
    choice: Choice
    after: int


@dataclass(frozen=True)
class Explored:
    """The graph of worlds. The search began in the first world, and took the edges in this order."""

    worlds: tuple[World, ...]
    edges: tuple[Edge, ...]
    complete: bool  # False if the search stopped at its limit of worlds

    def trail(self, index: int) -> tuple[Choice, ...]:
        """Return a shortest run from the first world to the world with this index."""
        # The search was breadth first, so the first edge into each world lies on a shortest run.
        first_edge_into: dict[int, Edge] = {}
        for edge in self.edges:
            first_edge_into.setdefault(edge.after, edge)
        choices: list[Choice] = []
        while index != 0:
            edge = first_edge_into[index]
            choices.append(edge.choice)
            index = edge.before
        return tuple(reversed(choices))

    def violations(self) -> Iterator[tuple[int, Violation]]:
        """Yield every violation of the cast's invariants with the index of its world, the nearest worlds first."""
        for index, world in enumerate(self.worlds):
            for violation in world.violations():
                yield index, violation


def reachable(
    world: World,
    budgets: Budgets | None = None,
    *,
    limit: int = 100_000,
    allowed: Callable[[World, Choice], bool] = lambda world, choice: True,
) -> Explored:
    """Find every world that can be reached within these budgets, but at most `limit` of them.

    A choice is taken only where it is `allowed`. The same world with different budgets left counts as two.
    """
    full_budget = Counter(budgets or {})
    worlds = [world]
    budgets_left = [full_budget]  # for each world
    index_by_key = {_key(world, full_budget): 0}
    edges: list[Edge] = []
    for index, before in enumerate(worlds):  # the list grows during the loop, so it is also the queue
        for choice in _affordable_choices(before, budgets_left[index]):
            if not allowed(before, choice):
                continue
            after = before.take(choice)
            budget_after = budgets_left[index] - Counter([choice.verb])
            key = _key(after, budget_after)
            if key not in index_by_key:
                if len(worlds) == limit:
                    return Explored(tuple(worlds), tuple(edges), complete=False)
                index_by_key[key] = len(worlds)
                worlds.append(after)
                budgets_left.append(budget_after)
            edges.append(Edge(index, choice, index_by_key[key]))
    return Explored(tuple(worlds), tuple(edges), complete=True)


def _key(world: World, budget_left: Counter[str]) -> Hashable:
    """Return what identifies a vertex of the graph: the world's state, and the faults and timeouts still allowed."""
    return identity(world), frozenset(budget_left.items())


def _affordable_choices(world: World, budget_left: Counter[str]) -> Iterator[Choice]:
    """Yield the choices of this world that need no budget, or whose budget is not used up."""
    affordable_verbs = {verb for verb, times in budget_left.items() if times > 0}
    for move in world.moves():
        if move.verb in UNLIMITED or move.verb in affordable_verbs:
            yield move
    can_afford_a_fault = bool(affordable_verbs - {"fire"})  # every budget but that of timeouts is for a fault
    if can_afford_a_fault:
        yield from every_fault(world, affordable_verbs)


# -- when two worlds count as one --------------------------------------------------------------------------------------


def identity(world: World) -> Hashable:
    """Return a value that is equal for worlds that count as one."""
    return (
        tuple(_machine_identity(machine) for machine in world.machines.values()),
        _network_identity(world.network),
        world.requests,
        frozenset(world.decisions),
    )


def _machine_identity(machine: Machine) -> Hashable:
    node = machine.node
    # `torn` is about a record that a crash has left half written.
    disk = (tuple(machine.disk.records), machine.disk.torn, machine.disk.lost)
    if node is None:
        return disk
    # Of an effect that waits for the disk, it matters only how many more records it waits for.
    held_effects = tuple((needed - node.synced, effect) for needed, effect in node.held)
    timers = frozenset(armed.timer for armed in machine.timers)
    return disk, freeze_process(node.process), node.unwritten, held_effects, timers, machine.paused


def _network_identity(network: Network) -> Hashable:
    in_flight = [(envelope.sender, envelope.to, envelope.message) for envelope in network.flight]
    cut_links = frozenset(link for link, _ in network.cuts)
    if network.links is Links.BAG:  # only the number of copies matters, not the order
        return frozenset(Counter(in_flight).items()), cut_links
    return tuple(in_flight), cut_links
