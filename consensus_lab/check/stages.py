"""A search in stages: first until a goal holds, and then on from there. It can also begin at the end of a trace.

The checker packs each state into an integer, and a `Space` knows the layout of its bits. That layout depends on the
bound, and each stage has its own bound. So the states in which one stage ends are unpacked into objects of the class
`World`, and packed again for the next stage. The numbers of faults so far go with them, because a bound counts for the
whole run.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

from consensus_lab.check.claims import Predicate, Sometimes, in_words
from consensus_lab.check.engine.aspects import Aspects
from consensus_lab.check.engine.bounds import FAULTS, Bound, Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.search import BreadthFirstSearch, FoundRun, ProgressCallback
from consensus_lab.check.engine.select_engine import run_to_its_end
from consensus_lab.check.engine.state_space import Space
from consensus_lab.kernel import Cast, Decision
from consensus_lab.sim import Choice, World
from consensus_lab.sim.append_only import Growing
from consensus_lab.sim.network import Envelope, Network


@dataclass(frozen=True)
class SearchStage:
    """One of the stages before the last: search within this bound until the goal holds."""

    goal: Predicate
    bound: Bound

    def __str__(self) -> str:
        return f"only after {in_words(self.goal)}; until then: {self.bound}"


def extended(bound: Bound, **changes: int | None) -> Bound:
    """Return the bound of the next stage. Raises ValueError if it allows fewer faults of some kind than before."""
    settings: dict[str, Any] = {**vars(bound), **changes}
    next_bound = Bound(**settings)
    for fault in FAULTS:
        allowed_before = bound.allowed(fault)
        if next_bound.allowed(fault) < allowed_before:
            raise ValueError(
                f"{fault} must be at least {allowed_before}, as before, because it counts for the whole run"
            )
    return next_bound


@dataclass(frozen=True)
class Beginning:
    """Where the first stage begins: after these choices, or in the initial state if there are none."""

    choices: tuple[Choice, ...] = ()
    world: World | None = None  # the world after the choices; None if there are none

    @classmethod
    def of(cls, cast: Cast, choices: Sequence[Choice]) -> Beginning:
        """Take these choices in a new world.

        Raises Impossible if one of them cannot be taken, and ValueError if a node is paused at the end.
        """
        world = World.of(cast)
        for choice in choices:
            world = world.take(choice)
        paused = [address for address, machine in world.machines.items() if machine.paused]
        if paused:
            raise ValueError(f"a search cannot begin while a node is paused: resume {', '.join(paused)} first")
        return cls(tuple(choices), world if choices else None)

    def state(self, space: Space) -> int:
        """Return this beginning as a state of the space. Raises ValueError for cut links in a bound without cuts."""
        if self.world is None:
            return space.initial
        if self.world.network.cuts and not space.cut_flags:
            raise ValueError("links are cut where the search begins: heal them, or allow the search cuts=1")
        return space.encode(self.world)

    @property
    def down(self) -> list[str]:
        """The nodes that are down where the search begins."""
        if self.world is None:
            return []
        return [address for address, machine in self.world.machines.items() if not machine.up]

    def __bool__(self) -> bool:
        return bool(self.choices)

    def __str__(self) -> str:
        count = len(self.choices)
        if count == 1:
            return "after 1 given step, which the bound does not count"
        return f"after {count} given steps, which the bound does not count"


class StageFailed(Exception):
    """A stage did not reach its goal: a limit ended it, a rule raised, or the goal holds in no state."""

    def __init__(self, stage: SearchStage, search: BreadthFirstSearch) -> None:
        super().__init__(str(stage))
        self.stage = stage
        self.search = search


class GoalCollector(StateEvaluator):
    """Evaluates the goal of one stage of a search. It collects the states that reach it, and stops the search there.

    The next stage begins in these states.
    """

    def __init__(self, space: Space, goal: Predicate, aspects: Aspects) -> None:
        super().__init__(space, Sometimes(goal), aspects)
        self.goal_states: dict[int, None] = {}  # a set that keeps its order

    def first_decisive(self, states: Sequence[int]) -> None:
        """Collect the states that reach the goal. Return None, so that the search goes on and finds all the others."""
        for state in states:
            if self.decides(state):
                self.goal_states[state] = None

    def expandable(self, states: list[int]) -> list[int]:
        """Return the states in which the goal does not hold."""
        return [state for state in states if state not in self.goal_states]


class FinishedStage(NamedTuple):
    """What is kept of a stage, so that a run can be followed back through it."""

    search: BreadthFirstSearch
    goal_states: dict[int, int]  # for each root of the next stage: the same state in the space of this stage


@dataclass
class EarlierStages:
    """Runs the stages that the user has asked for with `until`. Each begins in the goal states of the one before.

    Each stage may use the whole budget of states.
    """

    make_space: Callable[[Bound], Space]
    budget: Budget
    aspects: Aspects
    on_progress: ProgressCallback
    beginning: Beginning
    finished: list[FinishedStage] = field(default_factory=list)

    def run(self, stages: Sequence[SearchStage], last_bound: Bound) -> tuple[Space, list[int]]:
        """Return the space of the last stage and the states in which it begins. Raises StageFailed if it has none."""
        bounds = [stage.bound for stage in stages] + [last_bound]
        space = self._space_for(bounds[0])
        roots = [self.beginning.state(space)]
        for stage, next_bound in zip(stages, bounds[1:], strict=True):
            collector = GoalCollector(space, stage.goal, self.aspects)
            search = run_to_its_end(BreadthFirstSearch(space, collector, self.budget, self.on_progress, roots))
            # The collector never reports a goal to the search, so `found` means that a rule has raised an error.
            if search.found or search.stopped or not collector.goal_states:
                raise StageFailed(stage, search)

            # The next stage packs states into integers differently, so each goal state is converted through a World.
            next_space = self._space_for(next_bound)
            goal_states = {}
            for state in collector.goal_states:
                next_root = next_space.encode(world_of(space, state), used_of_bound(space, state))
                goal_states[next_root] = state
            self.finished.append(FinishedStage(search, goal_states))
            space = next_space
            roots = list(goal_states)
        return space, roots

    def _space_for(self, bound: Bound) -> Space:
        """Make the state space for one stage.

        If the search begins at the end of a trace, the invariants also see the faults and timeouts of that trace.
        """
        space = self.make_space(bound)
        world = self.beginning.world
        if world is not None:
            space.past_faults = world.faults
            space.past_timeouts = world.timeouts
        return space

    def from_the_start(self, found: FoundRun) -> FoundRun:
        """Extend a run of the last stage backwards through all earlier stages, up to the initial state."""
        if found.root is None:
            return found
        root = found.root
        choices = found.trail
        for stage in reversed(self.finished):
            goal_state = stage.goal_states[root]  # the same state, as the earlier stage has packed it
            root, earlier_choices = stage.search.trail_to(goal_state)
            choices = earlier_choices + choices
        return replace(found, trail=self.beginning.choices + choices)


def used_of_bound(space: Space, state: int) -> dict[str, int]:
    """Return how many faults of each kind, and how many timeouts, were counted on the way to this state."""
    return {name: counter.read(state) for name, counter in space.counters.items()}


def world_of(space: Space, state: int) -> World:
    """Return a world that is in this state. A state has no times or step numbers, so these are all 0."""
    local_states = [space.local(address, state) for address in space.cast.addresses]
    machines = {local.me: local.machine for local in local_states}

    envelopes = []
    requests = []
    for serial, packet in enumerate(space.network.packets(state)):
        if packet.is_request:
            requests.append((packet.to, packet.message))
        else:
            envelopes.append(Envelope(serial, packet.sender, packet.to, packet.message, sent=0, step=0, depth=0))
    # Each cut link comes with the time of the cut, which a packed state does not store.
    cuts = tuple((link, 0) for link, cut_flag in space.cut_flags.items() if cut_flag.read(state))
    network = Network(space.cast.links, tuple(envelopes), cuts)

    if space.decision_order:
        decisions = space.decision_order.decisions(state)
    else:
        decisions = []
        for local in local_states:
            decisions += [Decision(local.me, value) for value in local.decided]
    return World(space.cast, machines, network, tuple(requests), Growing(decisions))
