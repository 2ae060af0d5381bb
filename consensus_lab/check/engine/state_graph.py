"""The graph in which `liveness` looks for cycles: the states in which a goal is not reached, and their moves.

The other searches keep only the states. This one also keeps the edges, so it gives each state a number.
"""

from array import array
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache
from typing import NamedTuple

from consensus_lab.check.engine.quotient import Quotient
from consensus_lab.check.engine.state_space import CachedMove, Space, enabled_moves
from consensus_lab.sim import Choice

OUTSIDE = -1
"""Stands for the target of a move that leaves the graph, because it reaches the goal or exceeds the bound."""


class Edge(NamedTuple):
    """A move between two states of the graph, which are given by their numbers."""

    source: int
    move: CachedMove
    target: int


class TakenStep(NamedTuple):
    """A step of a run through the graph.

    After each step, the graph lowers all ballots or other counted numbers, so that states can repeat (see `quotient`).
    In a real run they stay higher, so the numbers in all later choices must be raised again by that amount.
    """

    choice: Choice
    raised: int  # later choices must be raised by this amount, because the graph has lowered the numbers by it here


class StateGraph:
    """The states in which a goal is not reached yet, and the moves between them. The initial state has the number 0.

    States are *normalized*: their ballots or other counted numbers are lowered until the lowest is 1. The graph is
    explored breadth first, so `trail_to` gives a shortest run.
    """

    def __init__(self, space: Space, quotient: Quotient, reached: Callable[[int], bool]) -> None:
        """`reached` says whether the goal is reached in a state. The graph leaves such states out."""
        self.space = space
        self.quotient = quotient
        self.reaches_goal = reached
        self.states: list[int] = []
        self.successors: list[array[int]] = []  # for each expanded state: the target of each move, or OUTSIDE
        self.generated = 1  # the states that were found, with repetitions; the initial state is the first
        self.left_out = 0  # the moves that were left out, because too many equal messages would be in flight
        self._numbers: dict[int, int] = {}  # of normalized states. Those that reach the goal have OUTSIDE
        self._parents: list[int] = []
        self._depths: list[int] = []
        # A node's moves depend only on some bits of the state, so many states share one entry of this cache.
        self._moves_of_node = cache(lambda node, masked_state: tuple(space.moves(node, masked_state)))
        self._number_of(space.initial, parent=0)

    # -- exploring -----------------------------------------------------------------------------------------------------

    @property
    def expanded(self) -> int:
        """How many states are expanded. This is also the number of the next state to expand."""
        return len(self.successors)

    @property
    def frontier(self) -> int:
        """How many states are not expanded yet."""
        return len(self.states) - len(self.successors)

    @property
    def depth(self) -> int:
        """The depth of the deepest state. The initial state has depth 1."""
        return self._depths[-1] if self._depths else 0

    def expand(self) -> None:
        """Find the successors of the next state."""
        number = len(self.successors)
        state = self.states[number]
        moves = self.moves(state)
        self.generated += len(moves)
        targets = [self._number_of(self.space.after(state, move), parent=number) for move in moves]
        self.successors.append(array("q", targets))  # an array takes less memory than a list

    def _number_of(self, state: int, parent: int) -> int:
        """Return the number of a state, or OUTSIDE if it does not belong to the graph. A new state is added."""
        if state in self._numbers:  # it is known, and so it is normalized already
            return self._numbers[state]
        # A state is one large integer, in which some bits count the copies of each message in flight. Adding `bias`
        # makes every counter that is above the limit overflow into a bit of `guard`, so one test covers them all.
        has_too_many_copies = (state + self.space.network.bias) & self.space.network.guard
        if has_too_many_copies:
            self.left_out += 1
            return OUTSIDE
        normalization = self.quotient.lowest(state)  # lowers all ballots, or other counted numbers, by one amount
        if normalization is None:  # they are further apart than the bound allows
            return OUTSIDE
        normal_state, _ = normalization
        if normal_state in self._numbers:
            return self._numbers[normal_state]
        if self.reaches_goal(normal_state):
            self._numbers[normal_state] = OUTSIDE
            return OUTSIDE

        number = len(self.states)
        self._numbers[normal_state] = number
        self.states.append(normal_state)
        self._parents.append(parent)
        self._depths.append(1 if number == 0 else self._depths[parent] + 1)
        return number

    def moves(self, state: int) -> list[CachedMove]:
        """Return the moves that may come next in this state."""
        all_moves: list[CachedMove] = []
        for node, mask in enumerate(self.space.masks):  # a mask has the bits on which this node's moves depend
            all_moves += self._moves_of_node(node, state & mask)
        moves = enabled_moves(all_moves, self.space.bound)
        nodes_with_timeouts = (str(move.choice.actor) for move in moves if move.choice.verb == "fire")
        self.space.count_timer_rules_as_run(state, nodes_with_timeouts)  # for the warning about unused rules
        return moves

    def stuck(self, number: int) -> bool:
        """Return whether no node can make progress in the state with this number."""
        return self.space.quiescent(self.states[number])

    # -- paths ---------------------------------------------------------------------------------------------------------

    def edges(self, number: int) -> Iterator[Edge]:
        """Yield the moves out of an expanded state that stay in the graph."""
        state = self.states[number]
        for move, target in zip(self.moves(state), self.successors[number], strict=True):
            if target != OUTSIDE:
                yield Edge(number, move, target)

    def taken(self, edge: Edge) -> TakenStep:
        """Return an edge's choice, and the amount by which the graph has lowered the ballots or the like after it."""
        state_after = self.space.after(self.states[edge.source], edge.move)
        normalization = self.quotient.lowest(state_after)
        assert normalization is not None
        _, lowered_by = normalization
        return TakenStep(edge.move.choice, lowered_by)

    def trail_to(self, number: int) -> list[Edge]:
        """Return the edges from the initial state to the state with this number."""
        trail: list[Edge] = []
        while number != 0:
            parent = self._parents[number]
            edge_from_parent = next(edge for edge in self.edges(parent) if edge.target == number)
            trail.append(edge_from_parent)
            number = parent
        trail.reverse()
        return trail

    def way(self, start: int, within: frozenset[int], is_wanted: Callable[[Edge], object]) -> list[Edge]:
        """Return a shortest path from `start` that stays `within` these states and ends with a wanted edge, or []."""
        queue = deque([start])
        reached_by: dict[int, Edge] = {}
        while queue:
            for edge in self.edges(queue.popleft()):
                if edge.target not in within:
                    continue
                if is_wanted(edge):
                    path = [edge]
                    while path[-1].source != start:
                        path.append(reached_by[path[-1].source])
                    path.reverse()
                    return path
                if edge.target != start and edge.target not in reached_by:
                    reached_by[edge.target] = edge
                    queue.append(edge.target)
        return []

    # -- cycles --------------------------------------------------------------------------------------------------------

    def components(self, within: Iterable[int] | None = None) -> Iterator[frozenset[int]]:
        """Yield the strongly connected components that have a cycle, among these states or all expanded ones."""
        numbers: Sequence[int]
        successors: Sequence[Sequence[int]]
        if within is None:
            numbers = range(len(self.successors))
            successors = self.successors
        else:
            numbers = sorted(within)
            successors = self._subgraph(numbers)
        for component in tarjan(successors):
            first = component[0]
            has_cycle = len(component) > 1 or first in successors[first]
            if has_cycle:
                yield frozenset(numbers[position] for position in component)

    def _subgraph(self, numbers: Sequence[int]) -> list[list[int]]:
        """Return the successors of these states among themselves. Each state is named by its position in `numbers`."""
        position_of = {number: position for position, number in enumerate(numbers)}
        subgraph = []
        for number in numbers:
            subgraph.append([position_of[target] for target in self.successors[number] if target in position_of])
        return subgraph


UNVISITED = 0
"""In `tarjan`, heights on the stack begin at 1, so 0 is free to mark a vertex that was not reached yet."""


def tarjan(successors: Sequence[Sequence[int]]) -> Iterator[list[int]]:
    """Yield the strongly connected components (Tarjan, Depth-first search and linear graph algorithms, 1972).

    `successors[v]` lists the successors of the vertex v. Successors outside the graph are ignored.

    A depth-first search pushes each vertex onto a stack, and finds the lowest height of the stack that the vertex can
    reach. A vertex that reaches nothing below itself is the root of a component, which consists of the root and all
    above it. An explicit `path` replaces recursion, so this works for millions of vertices.
    """
    size = len(successors)
    finished = size + 1  # higher than the stack can be, so a finished vertex never lowers another one's value
    lowest_reached = array("q", [UNVISITED]) * size
    stack: list[int] = []
    path: list[tuple[int, int, Iterator[int]]] = []  # each vertex, its height on the stack, and its remaining children

    def enter(vertex: int) -> None:
        stack.append(vertex)
        lowest_reached[vertex] = len(stack)
        path.append((vertex, len(stack), iter(successors[vertex])))

    roots = (vertex for vertex in range(size) if lowest_reached[vertex] == UNVISITED)  # lazy, so it sees each visit
    for root in roots:
        enter(root)
        while path:
            vertex, height, children = path[-1]
            for child in children:
                if not 0 <= child < size:
                    continue
                if lowest_reached[child] == UNVISITED:
                    enter(child)
                    break
                if lowest_reached[child] < lowest_reached[vertex]:
                    lowest_reached[vertex] = lowest_reached[child]
            else:  # all children are done
                path.pop()
                if lowest_reached[vertex] < height:  # it reaches something below itself, so it is no root
                    parent, _, _ = path[-1]
                    lowest_reached[parent] = min(lowest_reached[parent], lowest_reached[vertex])
                    continue
                component = stack[height - 1 :]
                del stack[height - 1 :]
                for member in component:
                    lowest_reached[member] = finished
                yield component
