"""The graph of a liveness search: the states in which the goal is not reached, and the steps between them.

It is explored breadth first, so `trail_to` gives one of the shortest runs to a state.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from typing import NamedTuple

from consensus_lab.check.engine.cached_moves import CachedMove, possible
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.liveness.components import tarjan
from consensus_lab.check.liveness.quotient import Quotient
from consensus_lab.sim import Choice


class TakenStep(NamedTuple):
    """A step as it is told: the choice, and how much higher all counted numbers are after it than in the graph."""

    choice: Choice
    raised: int


OUT = -1
"""The successor of a step that leaves the graph, to the goal or out of the bound."""


class Edge(NamedTuple):
    """A step of the graph: the numbers of its two states, and the move."""

    before: int
    move: CachedMove
    to: int


class Graph:
    """States by number, in the order in which they were found. The first one is the initial state."""

    def __init__(self, space: Space, quotient: Quotient, reached: Callable[[int], bool]) -> None:
        self.space = space
        self.quotient = quotient
        self.reached = reached
        self.states: list[int] = []
        self.successors: list[array[int]] = []  # of the expanded states: numbers, or OUT
        self.generated = 1
        self.left_out = 0
        self._number: dict[int, int] = {}
        self._parent: list[int] = []
        self._depth: list[int] = []
        self._moves = cache(lambda node, seen: tuple(space.moves(node, seen)))
        self._find(space.initial, 0)

    # -- exploring ----------------------------------------------------------------------------------------------------

    @property
    def frontier(self) -> int:
        """States that are not expanded yet."""
        return len(self.states) - len(self.successors)

    @property
    def depth(self) -> int:
        """The depth of the deepest state. The first state has depth 1."""
        return self._depth[-1] if self._depth else 0

    def expand(self) -> int:
        """Find the successors of the next state, and return its number."""
        number = len(self.successors)
        state = self.states[number]
        moves = self.moves(state)
        self.generated += len(moves)
        self.successors.append(array("q", [self._find(self.space.after(state, move), number) for move in moves]))
        return number

    def _find(self, state: int, parent: int) -> int:
        """The number of a state, new or known; OUT if it does not belong to the graph."""
        if state in self._number:  # it is its own representative
            return self._number[state]
        if (state + self.space.network.bias) & self.space.network.guard:
            self.left_out += 1
            return OUT
        low = self.quotient.lowest(state)
        if low is None:
            return OUT
        known = self._number.get(low[0])
        if known is None:
            known = self._number[low[0]] = OUT if self.reached(low[0]) else len(self.states)
            if known != OUT:
                self.states.append(low[0])
                self._parent.append(parent)
                self._depth.append(self._depth[parent] + 1 if self._depth else 1)
        return known

    def moves(self, state: int) -> list[CachedMove]:
        """The moves that may come next in this state."""
        every = [move for node, mask in enumerate(self.space.masks) for move in self._moves(node, state & mask)]
        found = possible(every, self.space.bound)
        self.space.timers_may_fire(state, (str(move.choice.actor) for move in found if move.choice.verb == "fire"))
        return found

    def stuck(self, number: int) -> bool:
        """Whether no node can make progress any more."""
        return self.space.quiescent(self.states[number])

    # -- reading ------------------------------------------------------------------------------------------------------

    def edges(self, number: int) -> Iterator[Edge]:
        """The steps out of an expanded state that stay in the graph."""
        state = self.states[number]
        for move, to in zip(self.moves(state), self.successors[number], strict=True):
            if to != OUT:
                yield Edge(number, move, to)

    def taken(self, edge: Edge) -> TakenStep:
        """This step as it is told."""
        low = self.quotient.lowest(self.space.after(self.states[edge.before], edge.move))
        assert low is not None
        return TakenStep(edge.move.choice, low[1])

    def trail_to(self, number: int) -> list[Edge]:
        """The steps from the first state to this one."""
        way: list[Edge] = []
        while number:
            before = self._parent[number]
            way.append(next(edge for edge in self.edges(before) if edge.to == number))
            number = before
        return way[::-1]

    def way(self, start: int, within: frozenset[int], wanted: Callable[[Edge], bool]) -> list[Edge]:
        """A shortest run inside these states that ends with a wanted step; empty if there is none."""
        queue = deque([start])
        came: dict[int, Edge] = {}
        while queue:
            number = queue.popleft()
            for edge in self.edges(number):
                if edge.to in within and wanted(edge):
                    return [*_back(came, start, number), edge]
                if edge.to in within and edge.to != start and edge.to not in came:
                    came[edge.to] = edge
                    queue.append(edge.to)
        return []

    # -- loops --------------------------------------------------------------------------------------------------------

    def components(self, within: Iterable[int] | None = None) -> Iterator[frozenset[int]]:
        """The strongly connected components of these states that contain at least one step."""
        numbers = range(len(self.successors)) if within is None else sorted(within)
        place = {number: at for at, number in enumerate(numbers)} if within is not None else None
        inside = self.successors if place is None else [self._inside(number, place) for number in numbers]
        for component in tarjan(inside):
            if len(component) > 1 or component[0] in inside[component[0]]:
                yield frozenset(numbers[at] for at in component)

    def _inside(self, number: int, place: Mapping[int, int]) -> array[int]:
        return array("q", [place[to] for to in self.successors[number] if to in place])


def _back(came: dict[int, Edge], start: int, number: int) -> list[Edge]:
    way: list[Edge] = []
    while number != start:
        way.append(came[number])
        number = came[number].before
    return way[::-1]
