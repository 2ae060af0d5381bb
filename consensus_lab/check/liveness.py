"""Liveness: does every fair run reach a goal? The search looks for runs that get stuck or repeat a cycle for ever.

It stores the graph of all states that have not reached the goal, with one state for all that count as equal, and looks
for fair cycles in its strongly connected components. A cycle stands for an endless run. It is repeated in a `World`
three times before it is reported, and is refused if the `World` does not show the same.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial
from typing import Any, ClassVar, Literal, NamedTuple, get_args

from consensus_lab.check.engine.aspects import Aspects, is_shipped, orders_in
from consensus_lab.check.engine.bounds import Bound, Budget
from consensus_lab.check.engine.evaluator import StateViewer
from consensus_lab.check.engine.freeze import freeze_process
from consensus_lab.check.engine.local_states import (
    LocalState,
    Packet,
    RuleRaised,
    freeze_machine,
    freeze_owed,
    rewritten_machine,
)
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.search import LimitedSearch, Progress, Tell
from consensus_lab.check.engine.state_space import CachedMove, Space, possible
from consensus_lab.check.story import Disagreement, Story
from consensus_lab.kernel import Address, Cast, Invariant, Process, Recurrence, View, Violation
from consensus_lab.kernel.invariant import Unseen
from consensus_lab.kernel.trace import Failed
from consensus_lab.narrator.steps import choice_text
from consensus_lab.sim import Choice, Deliver, Duplicate, Fire, Impossible, Submit, Sync, World, WorldStep, WorldTrace
from consensus_lab.sim.machine import Machine, booted
from consensus_lab.sim.pickers import deciders

# -- fairness ----------------------------------------------------------------------------------------------------------
# The steps that an endless run must take at some time. Without fairness, no step ever has to happen.
#
# An obligation is something that a fair run must do at some time if it can do it all the time (weak fairness). A strong
# obligation must be met even if that is possible only now and then (strong fairness). Obligations are about messages,
# that they arrive, or about nodes, that they act. Timers and disk writes count as messages.

Fairness = Literal["none", "message", "node", "both"]
FAIRNESS: tuple[str, ...] = get_args(Fairness)

HOW_FAIR = {
    "none": "for any schedule, as long as something happens",
    "message": "if every message, timer and disk write arrives in the end",
    "node": "if every node that can act does so in the end",
    "both": "if everything arrives in the end, and every node that can act does so",
}

Obligation = str


def obligations(moves: Iterable[CachedMove], fairness: Fairness) -> set[Obligation]:
    """The obligations that these moves meet. No fault or repair has to happen."""
    owed = [move.choice for move in moves if isinstance(move.choice, Deliver | Submit | Sync | Fire)]
    arrivals = {str(choice) for choice in owed if fairness in ("message", "both")}
    return arrivals | {f"{choice.actor} acts" for choice in owed if fairness in ("node", "both")}


# -- states that count as one ------------------------------------------------------------------------------------------
# Counts equal states as one, as `kernel.Recurrence` defines for a protocol.
#
# A protocol that counts its ballots up is never in the same state twice. But it comes back to states that are equal if
# all ballots are lower by the same amount. So the lowest number of a state is reduced to 1, and two journals are equal
# if a process that replays them ends up the same.


class Quotient:
    """Finds the representative of each state of a space.

    Where messages are queued (FIFO links) or duplicates counted apart, each state represents itself. What a node
    contributes depends only on what it sees of the state, so it is worked out once for each such view.
    """

    def __init__(self, space: Space, recurrence: Recurrence, apart: int) -> None:
        self.space = space
        self.recurrence = recurrence
        self.counts = recurrence.counted and not (space.bound.network == "fifo" or space.bound.duplicates)
        self.apart = apart  # the largest difference between the numbers of a state
        self._known_numbers, self._known_delta = cache(self._numbers), cache(self._delta)

    def lowest(self, state: int) -> tuple[int, int] | None:
        """The representative of a state, and how much lower its numbers are.

        None if the numbers of the state are too far apart.
        """
        if not self.counts:
            return state, 0
        views = [(node, state & mask) for node, mask in enumerate(self.space.masks)]
        numbers = [number for view in views for number in self._known_numbers(*view)]
        if not numbers:
            return state, 0
        by = min(numbers) - 1
        if max(numbers) - by > self.apart + 1:
            return None
        return state + sum(self._known_delta(*view, by) for view in views) if by else state, by

    def _numbers(self, node: int, seen: int) -> tuple[int, ...]:
        """The lowest and highest number in a node and in the messages to it."""
        local, inbox = self._look(node, seen)
        found = self.recurrence.numbers((self._remembered(local), [packet.message for packet, _ in inbox]))
        return (min(found), max(found)) if found else ()

    def _look(self, node: int, seen: int) -> tuple[LocalState, list[tuple[Packet, int]]]:
        me = self.space.cast.addresses[node]
        return self.space.local(me, seen), list(self.space.network.inbox(node, seen))

    def _remembered(self, local: LocalState) -> tuple[Any, ...]:
        """Everything in a node that may contain a number that still matters.

        Of the journal, the state after a replay.
        """
        machine = local.machine
        after_crash = booted(local.me, self.space.cast.fresh(local.me), machine.disk.records).process.facts()
        owed = (after_crash, machine.unwritten, [armed.timer for armed in machine.timers])
        if machine.node is None:
            return owed
        return (machine.node.process.facts(), [effect for _, effect in machine.node.held], *owed)

    def _delta(self, node: int, seen: int, by: int) -> int:
        """The number to add to a state to lower all numbers of a node, and of the messages to it, by this amount."""
        local, inbox = self._look(node, seen)
        machine = shifted_machine(self.recurrence, local.machine, -by)
        lower = self.space.locals.find(local.me, machine, self.recurrence.raised(local.decided, -by))
        delta = (lower.index - local.index) * self.space.at[local.me].unit
        for packet, copies in inbox:
            lowered = self.space.locals.packet(packet.sender, packet.to, self.recurrence.raised(packet.message, -by))
            delta += copies * (self.space.network.place(lowered).unit - self.space.network.place(packet).unit)
        return delta


def shifted_machine(recurrence: Recurrence, machine: Machine, by: int) -> Machine:
    """The same machine with every counted number higher by this much."""
    return rewritten_machine(machine, partial(recurrence.raised, by=by))


class Freezer:
    """Makes a key from a machine: what it still has to do, its process, and what a replay makes of its journal.

    How long a timer waits does not count, nor how the journal came to say what it says.
    """

    def __init__(self, cast: Cast, recurrence: Recurrence) -> None:
        self.cast = cast
        self.pacing = recurrence.pacing

    def __call__(self, me: Address, machine: Machine) -> Hashable:
        if not self.cast.recurrence:
            return freeze_machine(machine)
        journal = self._process(booted(me, self.cast.fresh(me), machine.disk.records).process)
        return (journal, self._process(machine.node.process), *freeze_owed(machine)) if machine.node else journal

    def _process(self, process: Process) -> Hashable:
        """A process without the fields that only set its pace."""
        twin = process.clone()
        for name in self.pacing & vars(twin).keys():
            setattr(twin, name, None)
        return freeze_process(twin)


# -- the graph ---------------------------------------------------------------------------------------------------------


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
    """States by number, from the initial one on. It is explored breadth first, so `trail_to` gives a shortest run."""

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

    # -- exploring -----------------------------------------------------------------------------------------------------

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

    # -- reading -------------------------------------------------------------------------------------------------------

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

    def way(self, start: int, within: frozenset[int], wanted: Callable[[Edge], object]) -> list[Edge]:
        """A shortest run inside these states that ends with a wanted step; empty if there is none."""
        queue, came = deque([start]), dict[int, Edge]()
        while queue:
            for edge in (edge for edge in self.edges(queue.popleft()) if edge.to in within):
                if wanted(edge):
                    way = [edge]
                    while way[-1].before != start:
                        way.append(came[way[-1].before])
                    return way[::-1]
                if edge.to != start and edge.to not in came:
                    came[edge.to] = edge
                    queue.append(edge.to)
        return []

    # -- loops ---------------------------------------------------------------------------------------------------------

    def components(self, within: Iterable[int] | None = None) -> Iterator[frozenset[int]]:
        """The strongly connected components of these states that contain at least one step."""
        numbers = range(len(self.successors)) if within is None else sorted(within)
        inside: Sequence[Sequence[int]] = self.successors
        if within is not None:
            place = {number: at for at, number in enumerate(numbers)}
            inside = [[place[to] for to in self.successors[number] if to in place] for number in numbers]
        for component in tarjan(inside):
            if len(component) > 1 or component[0] in inside[component[0]]:
                yield frozenset(numbers[at] for at in component)


def tarjan(successors: Sequence[Sequence[int]]) -> Iterator[list[int]]:
    """The strongly connected components (Tarjan, Depth-first search and linear graph algorithms, 1972).

    It does without recursion, so it works for millions of states. Successors outside the graph are ignored.
    """
    size = len(successors)
    stack: list[int] = []
    # For each state the lowest place in the stack that it reaches: 0 until it is met, and too high once it has left.
    low = array("q", [0]) * size

    def enter(number: int) -> tuple[int, int, Iterator[int]]:
        stack.append(number)
        low[number] = len(stack)
        return number, len(stack), iter(successors[number])

    for root in range(size):
        work = [] if low[root] else [enter(root)]
        while work:
            number, place, children = work[-1]
            for child in children:
                if not 0 <= child < size:
                    continue
                if not low[child]:
                    work.append(enter(child))
                    break
                if low[child] < low[number]:
                    low[number] = low[child]
            else:
                work.pop()
                if low[number] < place:
                    low[work[-1][0]] = min(low[work[-1][0]], low[number])
                    continue
                component, stack[place - 1 :] = stack[place - 1 :], []
                for member in component:
                    low[member] = size + 1
                yield component


# -- fair cycles -------------------------------------------------------------------------------------------------------

LAPS = 3
"""How often a cycle is played before it is reported. Two times are shown."""
STARTS = 50
"""The number of states of a component from which a cycle is tried.

The state that is reached soonest need not have the shortest one.
"""


class FairCycleSearch:
    """Looks for fair cycles among the states that are known so far."""

    def __init__(self, graph: Graph, fairness: Fairness) -> None:
        self.graph = graph
        self.fairness = fairness

    def find(self) -> tuple[Edge, ...] | None:
        """A fair cycle, or None. It is reached soon and is short, but need not be the shortest."""
        fair = [part for component in self.graph.components() for part in self._fair_parts(component)]
        if not fair:
            return None
        component = min(fair, key=min)
        return min((self._cycle_from(component, start) for start in sorted(component)[:STARTS]), key=len)

    # -- which components are fair -------------------------------------------------------------------------------------

    def _fair_parts(self, component: frozenset[int]) -> Iterator[frozenset[int]]:
        """The component, if a cycle through all of it is fair; else those of its parts for which that is true."""
        if self._neglected(component):
            return
        undone = self._strong_obligations(component)
        if undone:
            undone -= self._met_inside(component, component)
        if not undone:
            yield component
            return
        without = [number for number in component if undone.isdisjoint(self._strong_obligations([number]))]
        for part in self.graph.components(without):
            yield from self._fair_parts(part)

    def _neglected(self, component: frozenset[int]) -> set[Obligation]:
        """The obligations that could be met in every state of the component, and that no step in it meets."""
        pending = self._obligations(min(component))
        for number in sorted(component):
            if not pending:
                break
            pending = (pending & self._obligations(number)) - self._met_inside(component, [number])
        return pending

    def _obligations(self, number: int) -> set[Obligation]:
        return obligations(self.graph.moves(self.graph.states[number]), self.fairness)

    def _strong_obligations(self, numbers: Iterable[int]) -> set[Obligation]:
        """The obligations that must be met although they can be met only now and then: that late timers fire."""
        if self.graph.space.bound.timers != "late" or self.fairness not in ("message", "both"):
            return set()
        moves = (move for number in numbers for move in self.graph.moves(self.graph.states[number]))
        return obligations((move for move in moves if isinstance(move.choice, Fire)), self.fairness)

    def _met_inside(self, component: frozenset[int], numbers: Iterable[int]) -> set[Obligation]:
        """The obligations that the steps out of these states meet, as far as they stay in the component."""
        edges = (edge for number in numbers for edge in self.graph.edges(number))
        return obligations((edge.move for edge in edges if edge.to in component), self.fairness)

    # -- a way round ---------------------------------------------------------------------------------------------------

    def _cycle_from(self, component: frozenset[int], start: int) -> tuple[Edge, ...]:
        """A cycle from this state, on which every obligation is met, or cannot be met at some moment."""
        strong = self._strong_obligations(component)
        pending = self._obligations(start) | strong
        steps: list[Edge] = []

        def met_by(edge: Edge) -> set[Obligation]:
            """The pending obligations that this step meets, and the weak ones that cannot be met after it."""
            return (pending & obligations([edge.move], self.fairness)) | (pending - strong - self._obligations(edge.to))

        here = start
        while pending:
            for edge in self.graph.way(here, component, met_by):
                pending -= met_by(edge)
                steps.append(edge)
                here = edge.to
        if not steps or here != start:
            steps += self.graph.way(here, component, lambda edge: edge.to == start)
        return tuple(steps)


# -- telling a run that never reaches the goal -------------------------------------------------------------------------


@dataclass(frozen=True)
class LoopStory(Story):
    """A run that leads to a cycle, with the cycle shown twice."""

    before: int = 0  # steps before the cycle
    around: int = 1  # steps of the cycle
    higher: str = ""  # the numbers that grow each time

    def captions(self) -> dict[int, list[str]]:
        """A sentence for each step, and where the cycle begins and repeats."""
        captions = super().captions()
        again = f"This is the state of {self.around} steps ago{self.higher}. The cycle repeats."
        for number, caption in ((0, "The cycle begins here."), (1, again)):
            captions.setdefault(self.before + number * self.around, []).insert(0, caption)
        captions[len(self.trace)] = [again, *captions[len(self.trace)]]
        return captions

    @property
    def length(self) -> str:
        steps = f"{self.before} step{'' if self.before == 1 else 's'}"
        return f"After {steps} a cycle of {self.around} begins, which repeats for ever{self.higher}:"

    def __str__(self) -> str:
        lines = [f"{number:>4}. {text}" for number, text in enumerate(self.sentences, 1)]
        end = self.before + self.around
        return "\n".join([*lines[: self.before], "      repeated for ever:", *lines[self.before : end]])


def tell_run(cast: Cast, claim: Eventually, bad_run: BadRun, bound: Bound, *, native: bool) -> Story:
    """Play a run that never reaches the goal. Raises Disagreement if a World does not show the same."""
    if bound.network == "set":
        bad_run = replace(bad_run, steps=_on_a_bag(bad_run.steps), loop=_on_a_bag(bad_run.loop))
    try:
        way, high = _play(cast, World.of(cast), bad_run.steps, 0)
        laps, _ = _play(cast, way[-1].world if way else World.of(cast), bad_run.loop * LAPS, high)
    except Impossible as error:
        raise Disagreement(f"the search found a run that a World cannot repeat: {error}") from None
    shown = WorldTrace((*way, *laps[: 2 * len(bad_run.loop)]))
    if bad_run.broken:
        raised = f"{bad_run.broken.failure} (on '{choice_text(bad_run.broken.choice)}', the next step)"
        return Story(cast, shown, raised, native, failed=Failed.by_raising(bad_run.broken.choice, None))
    missed = [claim.missed_by(world) for world in (World.of(cast), *(step.world for step in (*way, *laps)))]
    if None in missed:
        raise Disagreement(f"the search found a run that never reaches the goal, but a World reaches it: {claim.goal}")
    missing, around = str(missed[-1]).rstrip("."), len(bad_run.loop)
    if not around:
        ending = Violation(claim.goal, f"{missing}, and no node can make progress any more")
        return Story(cast, shown, str(ending), native, missing=missing)
    ending = Violation(claim.goal, f"{missing}, while {around} steps repeat for ever")
    kinds = " and ".join(f"every {kind.__name__}" for kind in cast.recurrence.counted)
    higher = f", with {kinds} {by} higher" if (by := sum(taken.raised for taken in bad_run.loop)) else ""
    return LoopStory(cast, shown, str(ending), native, missing=missing, before=len(way), around=around, higher=higher)


def _on_a_bag(run: Iterable[TakenStep]) -> tuple[TakenStep, ...]:
    """A run on a set network as one on a bag network: a message stays in flight when it arrives."""
    whole: list[TakenStep] = []
    for taken in run:
        if isinstance(taken.choice, Deliver):
            whole.append(TakenStep(Duplicate(taken.choice.sender, taken.choice.to, taken.choice.message), 0))
        whole.append(taken)
    return tuple(whole)


def _play(cast: Cast, world: World, run: Iterable[TakenStep], high: int) -> tuple[list[WorldStep], int]:
    """These steps in a World whose counted numbers are higher by `high`.

    Also returns by how much they are higher at the end.
    """
    steps: list[WorldStep] = []
    for choice, raised in run:
        steps.append(world.step(cast.recurrence.raised(choice, high)))
        world = steps[-1].world
        high += raised
    return steps, high


# -- the search --------------------------------------------------------------------------------------------------------

CLOCK_INTERVAL = 200
"""States expanded before the search looks at the clock again."""
FIRST_CYCLE_SEARCH = 2_000
"""Cycles are looked for when there are this many states, and then whenever there are twice as many."""


@dataclass(frozen=True)
class Eventually:
    """Every fair run reaches the goal.

    `apart`: how far the numbers that a protocol counts up (see `kernel.Recurrence`) may be from each other. Raises
    ValueError for an unknown fairness.
    """

    goal: Invariant
    fairness: Fairness = "message"
    apart: int = 2
    wanted: ClassVar[bool] = False

    def __post_init__(self) -> None:
        if self.fairness not in FAIRNESS:
            raise ValueError(f"fairness must be one of {', '.join(FAIRNESS)}, not {self.fairness!r}")
        if self.apart < 1:
            raise ValueError(f"apart must be at least 1, not {self.apart!r}")

    def missed_by(self, view: View) -> str | None:
        """Why the goal is not reached in this view, as a sentence; None if it is."""
        violation = self.goal.refute(view)
        return violation.witness if violation else None

    @property
    def sentences(self) -> tuple[str, ...]:
        """The claim, and for which runs it is made."""
        return (f"eventually {self.goal}, {HOW_FAIR[self.fairness]}",)


@dataclass(frozen=True)
class BadRun:
    """A run that never reaches the goal: some steps, and a cycle that follows.

    Without a cycle the run is stuck after the steps, or a rule raises.
    """

    steps: tuple[TakenStep, ...]
    loop: tuple[TakenStep, ...] = ()
    broken: RuleRaised | None = None


class LivenessSearch(LimitedSearch):
    """One search for a run that never reaches the goal.

    `run` ends when one is found, when all states are searched, or at a limit.
    """

    def __init__(
        self, cast: Cast, bound: Bound, claim: Eventually, aspects: Aspects, budget: Budget, tell: Tell = None
    ) -> None:
        """Raises RuleFailed if a rule raises before the first step, and LimitReached if there is no room for the first
        state. Raises Unseen if the goal reads what differs between states that count as one.
        """
        super().__init__(budget, tell)
        if cast.recurrence.counted and orders_in(aspects):
            raise Unseen("the order of decisions, which a search for cycles does not keep here", "use fuzz")
        self.space = Space(cast, bound, aspects=aspects, freeze=Freezer(cast, cast.recurrence))
        self.claim = claim
        self.found: BadRun | None = None
        check = claim.goal.check
        viewer = StateViewer(self.space, aspects, has_journals=not cast.recurrence or is_shipped(check))
        reached = cache(lambda visible: viewer.answer(visible, lambda view: claim.missed_by(view) is None, check))
        quotient = Quotient(self.space, cast.recurrence, claim.apart)
        self.graph = Graph(self.space, quotient, lambda state: reached(viewer.visible(state)))

    @property
    def progress(self) -> Progress:
        """How far it has come. Only states count in which the goal is not reached."""
        graph = self.graph
        return self._progress(len(graph.states), graph.generated, graph.depth, graph.frontier, graph.left_out)

    def run(self) -> None:
        """Search. The result is in `found` and `stopped`. After a limit it looks for cycles once more."""
        try:
            self._explore()
        except LimitReached as full:
            self.stopped = str(full)
        if self.found is None and (self.stopped or not self.graph.frontier):
            self._look_for_loops()

    def _explore(self) -> None:
        look_at = FIRST_CYCLE_SEARCH
        needed = 0.0  # seconds that a look for cycles takes for each state: there is one more after the limit
        while self.graph.frontier and self.found is None:
            self._expand()
            if self.graph.frontier and self.budget.out_of_time(self._begun, needed * len(self.graph.successors)):
                self.stopped = self.budget.time_limit
                return
            if len(self.graph.successors) % CLOCK_INTERVAL == 0 and self._spent():
                return
            if len(self.graph.successors) == look_at:
                look_at *= 2
                begun = self.budget.clock()
                self._look_for_loops()
                needed = (self.budget.clock() - begun) / len(self.graph.successors)

    def _expand(self) -> None:
        number = len(self.graph.successors)
        try:
            if self.graph.stuck(number):
                self.found = BadRun(self._trail_to(number))
            else:
                self.graph.expand()
        except RuleRaised as broken:
            self.found = BadRun(self._trail_to(number), broken=broken)

    def _trail_to(self, number: int) -> tuple[TakenStep, ...]:
        return tuple(map(self.graph.taken, self.graph.trail_to(number)))

    def _look_for_loops(self) -> None:
        loop = FairCycleSearch(self.graph, self.claim.fairness).find()
        if loop is not None:
            self.found = BadRun(self._trail_to(loop[0].before), tuple(map(self.graph.taken, loop)))
            self.stopped = None


def extra_bounds(cast: Cast, claim: Eventually) -> str:
    """The additional bound of such a search, as a clause."""
    words = cast.recurrence
    if not words:
        return ""
    kinds = " or ".join(f"{kind.__name__}s" for kind in words.counted)
    near = f"; {kinds} at most {claim.apart} apart" if kinds else ""
    return f"{near}; states that differ only in {words} count as one"


def everyone_decides(cast: Cast) -> Invariant:
    """A goal for every protocol: every node that is up has decided, if it does so in runs without faults.

    Raises ValueError if no node decides in such a run.
    """
    players = deciders(cast)
    if not players:
        raise ValueError(f"no node of {cast.protocol} decides in a run without faults: name another goal")

    def check(view: View) -> str | None:
        waiting = (players & view.processes.keys()) - {decision.node for decision in view.decisions}
        return f"{min(waiting)} is undecided" if waiting else None

    named = ", ".join(me for me in cast.addresses if me in players)
    among = "" if len(players) == len(cast.addresses) else f"of {named}, "
    return Invariant("DECIDED", f"{among}every node that is up has decided", check)
