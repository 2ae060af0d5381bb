"""All worlds that can be reached from one, by a plain breadth-first search, for casts of two or three nodes.

`explore` searches millions of states and keeps none. This search keeps every world and every step between two, for code
that needs the whole graph, and can be told which choices are allowed.

Two worlds count as one if nothing that can still happen, and no invariant about decisions, can tell them apart. The
time, the number of steps and serial numbers do not matter. The search ends only if everything that can repeat has a
budget: timers that are set again, crashes, losses.
"""

from __future__ import annotations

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
"""Choices without a fault that cannot be repeated for ever. All others have a budget."""

Budgets = Mapping[str, int]
"""How often each kind of choice may be taken on the way to a world: ``{"crash": 1, "fire": 2}``."""


class Edge(NamedTuple):
    """A step from one world to another, by index."""

    before: int
    choice: Choice
    after: int


@dataclass(frozen=True)
class Explored:
    """The result. The first world is where the search began. Edges are in the order in which they were taken."""

    worlds: tuple[World, ...]
    edges: tuple[Edge, ...]
    complete: bool  # False: the limit was reached first

    def trail(self, index: int) -> tuple[Choice, ...]:
        """A shortest run from the first world to this one."""
        came_by = {edge.after: edge for edge in reversed(self.edges)}
        choices: list[Choice] = []
        while index:
            choices.append(came_by[index].choice)
            index = came_by[index].before
        return tuple(reversed(choices))

    def violations(self) -> Iterator[tuple[int, Violation]]:
        """Every violation of the cast's invariants, those nearest to the first world first."""
        for index, world in enumerate(self.worlds):
            yield from ((index, violation) for violation in world.violations())


def reachable(
    world: World,
    budgets: Budgets | None = None,
    *,
    limit: int = 100_000,
    allowed: Callable[[World, Choice], bool] = lambda world, choice: True,
) -> Explored:
    """Every world that can be reached within these budgets, if there are at most `limit` of them.

    A choice is taken only where it is `allowed`.
    """
    start = (world, Counter(budgets or {}))
    seen = {(identity(world), frozenset(start[1].items())): 0}
    found = [start]
    edges: list[Edge] = []
    for index, (before, left) in enumerate(found):  # grows while it is walked
        for choice in _choices(before, left):
            if not allowed(before, choice):
                continue
            after = before.take(choice)
            rest = left - Counter([choice.verb])
            key = (identity(after), frozenset(rest.items()))
            if key not in seen:
                if len(found) == limit:
                    return Explored(tuple(w for w, _ in found), tuple(edges), complete=False)
                seen[key] = len(found)
                found.append((after, rest))
            edges.append(Edge(index, choice, seen[key]))
    return Explored(tuple(w for w, _ in found), tuple(edges), complete=True)


def _choices(world: World, left: Counter[str]) -> Iterator[Choice]:
    """The next choices within the budget."""
    affordable = {verb for verb, times in left.items() if times > 0}
    yield from (move for move in world.moves() if move.verb in UNLIMITED or move.verb in affordable)
    if affordable - {"fire"}:
        yield from every_fault(world, affordable)


# -- when two worlds are one -------------------------------------------------------------------------------------------


def identity(world: World) -> Hashable:
    """Equal for worlds that count as one."""
    return (
        tuple(_machine(machine) for machine in world.machines.values()),
        _network(world.network),
        world.requests,
        frozenset(world.decisions),
    )


def _machine(machine: Machine) -> Hashable:
    node = machine.node
    disk = (tuple(machine.disk.records), machine.disk.torn)
    if node is None:
        return disk
    held = tuple((needed - node.synced, effect) for needed, effect in node.held)
    timers = frozenset(armed.timer for armed in machine.timers)
    return disk, freeze_process(node.process), node.unwritten, held, timers, machine.paused


def _network(network: Network) -> Hashable:
    flight = [(envelope.sender, envelope.to, envelope.message) for envelope in network.flight]
    cuts = frozenset(link for link, _ in network.cuts)
    return (frozenset(Counter(flight).items()) if network.links is Links.BAG else tuple(flight)), cuts
