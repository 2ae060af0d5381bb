"""Liveness: does every fair run reach a goal? The search looks for a run that gets stuck, or repeats a cycle for ever.

It builds the graph of all states in which the goal is not reached (`engine.state_graph`), with a single state for all
that count as equal (`engine.quotient`). Then it looks for a fair cycle in the graph's strongly connected components.

A cycle stands for an endless run. Before it is reported, it is repeated three times in a `World`, and it is refused if
the `World` does not show the same.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import cache
from typing import ClassVar, Literal, get_args

from consensus_lab.check.engine.aspects import Aspects, commute_functions_in, is_shipped
from consensus_lab.check.engine.bounds import Bound, Budget
from consensus_lab.check.engine.evaluator import StateViewer
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.quotient import Quotient, RecurrenceFreezer
from consensus_lab.check.engine.search import LimitedSearch, Progress, ProgressCallback
from consensus_lab.check.engine.state_graph import Edge, StateGraph, TakenStep
from consensus_lab.check.engine.state_space import CachedMove, Space
from consensus_lab.check.story import Disagreement, Story, failure_in_next_step
from consensus_lab.kernel import Cast, Invariant, View, Violation
from consensus_lab.kernel.invariant import Unseen
from consensus_lab.kernel.trace import Failed
from consensus_lab.sim import Deliver, Duplicate, Fire, Impossible, Submit, Sync, World, WorldStep, WorldTrace
from consensus_lab.sim.pickers import deciders

# -- fairness ----------------------------------------------------------------------------------------------------------
# Without fairness, no particular step ever has to happen, and almost any protocol could be starved for ever.
#
# An *obligation* is something that a fair run must eventually do: deliver a certain message, or let a certain node act.
# Timers and disk writes count as messages. A weak obligation binds a run only if it can be met in every state from some
# point on (weak fairness). A strong one binds it even if it can be met only now and then (strong fairness).

Fairness = Literal["none", "message", "node", "both"]
FAIRNESS: tuple[str, ...] = get_args(Fairness)

HOW_FAIR = {
    "none": "for any schedule, as long as something happens",
    "message": "if every message, timer and disk write eventually arrives",
    "node": "if every node that can act eventually does so",
    "both": "if everything eventually arrives, and every node that can act does so",
}

Obligation = str
"""The text of a choice, such as the delivery of a message, or a text such as "p1 acts"."""


def obligations(moves: Iterable[CachedMove], fairness: Fairness) -> set[Obligation]:
    """Return what these moves do for fairness, as texts: the delivery of a certain message, or "p1 acts".

    A fair run must eventually meet each such obligation. Faults and repairs meet none, because they need never happen.
    """
    met: set[Obligation] = set()
    for move in moves:
        choice = move.choice
        if not isinstance(choice, Deliver | Submit | Sync | Fire):
            continue
        if fairness in ("message", "both"):
            met.add(str(choice))
        if fairness in ("node", "both"):
            met.add(f"{choice.actor} acts")
    return met


@dataclass(frozen=True)
class Eventually:
    """The claim that every fair run reaches the goal. Raises ValueError for an unknown fairness.

    Numbers such as ballots could grow forever, so `apart` bounds the search. It leaves out the states in which two such
    numbers differ by more than `apart`. A cast's `Recurrence` says which numbers those are.
    """

    goal: Invariant
    fairness: Fairness = "message"
    apart: int = 2
    wanted: ClassVar[bool] = False  # the search looks for a counterexample, not for an example

    def __post_init__(self) -> None:
        if self.fairness not in FAIRNESS:
            raise ValueError(f"fairness must be one of {', '.join(FAIRNESS)}, not {self.fairness!r}")
        if self.apart < 1:
            raise ValueError(f"apart must be at least 1, not {self.apart!r}")

    def missed_by(self, view: View) -> str | None:
        """Return a sentence that says why the goal is not reached in this view, or None if it is reached."""
        violation = self.goal.refute(view)
        return violation.witness if violation else None

    @property
    def sentences(self) -> tuple[str, ...]:
        """The claim, and the runs for which it is made."""
        return (f"eventually {self.goal}, {HOW_FAIR[self.fairness]}",)


# -- fair cycles -------------------------------------------------------------------------------------------------------

MOST_STARTS = 50
"""A cycle is built from each of this many states of a strongly connected component, and the shortest is reported."""


class FairCycleSearch:
    """Looks for a fair cycle among the states that are expanded so far. States are given by their numbers.

    A cycle is fair if it meets its *obligations*: it does not put off for ever a step that the fairness demands.
    """

    def __init__(self, graph: StateGraph, fairness: Fairness) -> None:
        self.graph = graph
        self.fairness = fairness

    def find(self) -> tuple[Edge, ...] | None:
        """Return a fair cycle, or None. The cycle is reached soon and is short, but it need not be the shortest."""
        fair_components: list[frozenset[int]] = []
        for component in self.graph.components():
            fair_components += self._fair_parts(component)
        if not fair_components:
            return None
        # States are numbered breadth first, so the component with the lowest number is reached soonest.
        nearest = min(fair_components, key=min)
        starts = sorted(nearest)[:MOST_STARTS]
        cycles = [self._cycle_from(nearest, start) for start in starts]
        return min(cycles, key=len)

    # -- which components are fair -------------------------------------------------------------------------------------

    def _fair_parts(self, component: frozenset[int]) -> Iterator[frozenset[int]]:
        """Yield this strongly connected component if a cycle through all of it is fair, or else its fair subcomponents.

        An obligation is a step that fairness demands. A weak one binds a cycle if it is possible in all of its states.
        A strong one binds it if it is possible in any.
        """
        if self._neglected(component):
            return  # every part of the component would neglect the same weak obligation
        unmet = self._strong_obligations(component)
        if unmet:
            unmet -= self._met_inside(component, numbers=component)
        if not unmet:
            yield component
            return
        # A fair cycle must avoid every state in which one of the unmet strong obligations could be met.
        remaining = [number for number in component if unmet.isdisjoint(self._strong_obligations([number]))]
        for part in self.graph.components(remaining):
            yield from self._fair_parts(part)

    def _neglected(self, component: frozenset[int]) -> set[Obligation]:
        """Return the obligations that every state of the component could meet, but that no edge within it meets.

        An obligation is a step that fairness demands. Every cycle here would put such a step off, and so is unfair.
        """
        neglected = self._can_be_met(min(component))
        for number in sorted(component):
            if not neglected:
                break
            neglected &= self._can_be_met(number)
            neglected -= self._met_inside(component, [number])
        return neglected

    def _can_be_met(self, number: int) -> set[Obligation]:
        """Return the steps that are possible in the state with this number, and that fairness may demand."""
        moves = self.graph.moves(self.graph.states[number])
        return obligations(moves, self.fairness)

    def _strong_obligations(self, numbers: Iterable[int]) -> set[Obligation]:
        """Return what fairness demands for the timeouts that are possible in any of these states.

        This concerns only "late" timers, which wait for all messages and all disk writes. They are possible only now
        and then, so weak fairness would never force them to fire. They get strong fairness instead.
        """
        if self.graph.space.bound.timers != "late" or self.fairness not in ("message", "both"):
            return set()
        strong: set[Obligation] = set()
        for number in numbers:
            moves = self.graph.moves(self.graph.states[number])
            timer_moves = [move for move in moves if isinstance(move.choice, Fire)]
            strong |= obligations(timer_moves, self.fairness)
        return strong

    def _met_inside(self, component: frozenset[int], numbers: Iterable[int]) -> set[Obligation]:
        """Return the obligations that are met by those edges out of these states that stay in the component."""
        met: set[Obligation] = set()
        for number in numbers:
            moves = [edge.move for edge in self.graph.edges(number) if edge.target in component]
            met |= obligations(moves, self.fairness)
        return met

    # -- building a cycle ----------------------------------------------------------------------------------------------

    def _cycle_from(self, component: frozenset[int], start: int) -> tuple[Edge, ...]:
        """Build a fair cycle from `start`, within a strongly connected component that is known to have one.

        `pending` are the obligations, the steps that fairness still demands. The cycle goes to the nearest edge that
        discharges one of them, until none is left, and then returns to `start`.
        """
        strong = self._strong_obligations(component)
        pending = self._can_be_met(start) | strong

        def discharged_by(edge: Edge) -> set[Obligation]:
            """An obligation is discharged when it is met. A weak one is also discharged when it becomes impossible."""
            met = pending & obligations([edge.move], self.fairness)
            impossible = pending - strong - self._can_be_met(edge.target)
            return met | impossible

        cycle: list[Edge] = []
        current = start
        while pending:
            # `way` is a shortest path within the component whose last edge discharges something.
            for edge in self.graph.way(current, component, discharged_by):
                pending -= discharged_by(edge)
                cycle.append(edge)
                current = edge.target
        if not cycle or current != start:
            cycle += self.graph.way(current, component, lambda edge: edge.target == start)
        return tuple(cycle)


# -- the search --------------------------------------------------------------------------------------------------------

CLOCK_INTERVAL = 200
"""How many states are expanded before the search reports its progress and checks all of its limits again."""
FIRST_CYCLE_SEARCH = 2_000
"""The search looks for cycles when it has expanded this many states, and again whenever that number has doubled."""


@dataclass(frozen=True)
class BadRun:
    """A run that never reaches the goal. After its `steps`, it repeats a cycle, or a rule raises, or it is stuck."""

    steps: tuple[TakenStep, ...]
    loop: tuple[TakenStep, ...] = ()  # the cycle that repeats for ever, if there is one
    broken: RuleRaised | None = None  # the error, if a rule raises in the next step


class LivenessSearch(LimitedSearch):
    """One search for a run that never reaches the goal.

    `run` ends when such a run is found, when all states are searched, or when a limit is reached.
    """

    def __init__(
        self,
        cast: Cast,
        bound: Bound,
        claim: Eventually,
        aspects: Aspects,
        budget: Budget,
        tell: ProgressCallback = None,
    ) -> None:
        """Prepare the search, which will call `tell` with its progress now and then.

        Raises RuleFailed if a rule raises before the first step, and LimitReached if the first state does not fit.
        Raises Unseen if the goal reads something that differs between states that count as one.
        """
        super().__init__(budget, tell)
        # `aspects` are the parts of a run that the goal reads. If the search lowers ballots or similar numbers so that
        # states can repeat, it cannot also keep the order of the decisions.
        if cast.recurrence.counted and commute_functions_in(aspects):
            raise Unseen("the order of decisions, which a search for cycles does not keep here", "use fuzz")
        self.space = Space(cast, bound, aspects=aspects, freeze=RecurrenceFreezer(cast, cast.recurrence))
        self.claim = claim
        self.found: BadRun | None = None
        # If the protocol has a `recurrence`, states count as equal although their journals differ. A user's goal might
        # tell them apart, so it must not read journals then.
        is_goal_of_library = is_shipped(claim.goal.check)
        has_journals = not cast.recurrence or is_goal_of_library
        viewer = StateViewer(self.space, aspects, has_journals=has_journals)
        self.viewer = viewer

        @cache
        def shows_goal(visible: int) -> bool:
            """Return whether the goal is reached. `visible` has the bits of a state that the goal can see."""
            return viewer.answer(visible, lambda view: claim.missed_by(view) is None, claim.goal.check)

        quotient = Quotient(self.space, cast.recurrence, claim.apart)
        self.graph = StateGraph(self.space, quotient, reached=lambda state: shows_goal(viewer.visible(state)))

    @property
    def progress(self) -> Progress:
        """How far the search has come. It counts only the states in which the goal is not reached."""
        graph = self.graph
        return self._progress_with(len(graph.states), graph.generated, graph.depth, graph.frontier, graph.left_out)

    def run(self) -> None:
        """Search, and leave the result in `found` and `stopped`."""
        self._search_graph()
        quotient = self.graph.quotient
        if self.found is None and not self.stopped and quotient.has_lowered:
            # Lowering the numbers at once gives the shortest runs, but hides those in which a node begins to count
            # late. A proof has to cover them, too.
            exact_at_first = Quotient(self.space, quotient.recurrence, quotient.apart, keeps_first_numbers=True)
            self.graph = StateGraph(self.space, exact_at_first, self.graph.reaches_goal)
            self._search_graph()

    def _search_graph(self) -> None:
        """Explore `graph`. Even after a limit, look for a cycle once more."""
        try:
            self._explore()
        except LimitReached as limit:
            self.stopped = str(limit)
        if self.found is None and (self.stopped or not self.graph.frontier):
            self._look_for_cycle()

    def _explore(self) -> None:
        """Expand one state after the other, and look for a cycle now and then."""
        graph = self.graph
        next_cycle_search = FIRST_CYCLE_SEARCH
        cycle_seconds_per_state = 0.0
        while graph.frontier and self.found is None:
            self._expand_next_state()
            expanded = graph.expanded
            # Stop early enough that the last look for a cycle still fits into the time limit.
            reserved_seconds = cycle_seconds_per_state * expanded
            if graph.frontier and self.budget.out_of_time(self._start_time, reserved_seconds):
                self.stopped = self.budget.time_limit
                return
            if expanded % CLOCK_INTERVAL == 0 and self._is_out_of_budget():
                return
            if expanded == next_cycle_search:
                next_cycle_search *= 2
                start_time = self.budget.clock()
                self._look_for_cycle()
                cycle_seconds_per_state = (self.budget.clock() - start_time) / expanded

    def _expand_next_state(self) -> None:
        """Expand the next state. If it is stuck, or a rule raises in it, the run that leads there is `found`."""
        number = self.graph.expanded
        try:
            if self.graph.stuck(number):
                self.found = BadRun(self._trail_to(number))
            else:
                self.graph.expand()
        except RuleRaised as error:
            self.found = BadRun(self._trail_to(number), broken=error)

    def _trail_to(self, number: int) -> tuple[TakenStep, ...]:
        return tuple(self.graph.taken(edge) for edge in self.graph.trail_to(number))

    def _look_for_cycle(self) -> None:
        edges = FairCycleSearch(self.graph, self.claim.fairness).find()
        if edges is not None:
            steps = self._trail_to(edges[0].source)
            cycle = tuple(self.graph.taken(edge) for edge in edges)
            self.found = BadRun(steps, cycle)
            self.stopped = None  # the cycle refutes the claim, even if a limit was reached


def extra_bounds(cast: Cast, claim: Eventually) -> str:
    """Return the clauses that a search for cycles adds to the bound in its verdict.

    A cast's `recurrence` says which states count as one, such as those whose ballots are all higher by the same amount.
    """
    recurrence = cast.recurrence
    if not recurrence:
        return ""
    counted_numbers = " or ".join(f"{number_class.__name__}s" for number_class in recurrence.counted)
    distance = f"; {counted_numbers} at most {claim.apart} apart" if counted_numbers else ""
    return f"{distance}; states that differ only in {recurrence} count as one"


def everyone_decides(cast: Cast) -> Invariant:
    """Return a goal that fits any protocol: every node that is up has decided, if it does so in a run without faults.

    Raises ValueError if no node decides in such a run.
    """
    must_decide = deciders(cast)
    if not must_decide:
        raise ValueError(f"no node of {cast.protocol} decides in a run without faults: name another goal")

    def check(view: View) -> str | None:
        running = must_decide & view.processes.keys()
        waiting = running - {decision.node for decision in view.decisions}
        return f"{min(waiting)} is undecided" if waiting else None

    among = ""
    if len(must_decide) != len(cast.addresses):
        names = ", ".join(address for address in cast.addresses if address in must_decide)
        among = f"of {names}, "
    return Invariant("DECIDED", f"{among}every node that is up has decided", check)


# -- the story of a run that never reaches the goal --------------------------------------------------------------------

LAPS = 3
"""How often a cycle is played in a `World` before it is reported."""
SHOWN_LAPS = 2
"""How many of these laps the saved trace has."""


@dataclass(frozen=True)
class LoopStory(Story):
    """A run that leads to a cycle. Its trace goes around the cycle twice."""

    before: int = 0  # the number of steps before the cycle
    around: int = 1  # the number of steps in the cycle
    higher: str = ""  # a clause such as ", with every Ballot 2 higher", if some numbers grow in each lap

    def captions(self) -> dict[int, list[str]]:
        """Return a sentence for each step, and mark where the cycle begins and where it repeats."""
        captions = super().captions()
        repeats = f"This is the same state as {self.around} steps ago{self.higher}. The cycle repeats."
        first_lap = self.before
        second_lap = self.before + self.around
        end = len(self.trace)
        captions.setdefault(first_lap, []).insert(0, "The cycle begins here.")
        captions.setdefault(second_lap, []).insert(0, repeats)
        captions[end].insert(0, repeats)
        return captions

    @property
    def length(self) -> str:
        steps = "1 step" if self.before == 1 else f"{self.before} steps"
        return f"After {steps} a cycle of {self.around} begins, which repeats forever{self.higher}:"

    def __str__(self) -> str:
        lines = self.numbered_sentences()
        lead_in = lines[: self.before]
        first_lap = lines[self.before : self.before + self.around]
        return "\n".join([*lead_in, "      repeated forever:", *first_lap])


def tell_run(cast: Cast, claim: Eventually, bad_run: BadRun, bound: Bound, *, native: bool) -> Story:
    """Replay a run that never reaches the goal in a `World`, and return it as a story for the user.

    The run ends with a rule that raises, or is stuck, or repeats a cycle. Raises Disagreement if the `World` does not
    show what the search has found. `native` says whether the search has used the protocol's own kind of network.
    """
    if bound.network == "set":
        # On that network a message stays in flight after its delivery. A World removes it, so it must be copied first.
        bad_run = replace(bad_run, steps=_on_a_bag(bad_run.steps), loop=_on_a_bag(bad_run.loop))
    try:
        played = _play(cast, bad_run.steps + bad_run.loop * LAPS)
    except Impossible as error:
        raise Disagreement(f"the search found a run that a World cannot repeat: {error}") from None
    steps_before_cycle = len(bad_run.steps)
    around = len(bad_run.loop)  # the number of steps around the cycle; 0 if there is none
    trace = WorldTrace(played[: steps_before_cycle + SHOWN_LAPS * around])

    if bad_run.broken:
        choice = bad_run.broken.choice
        raised = failure_in_next_step(bad_run.broken.failure, choice)
        return Story(cast, trace, raised, native, failed=Failed.by_raising(choice, at=None))

    worlds = [World.of(cast), *(step.world for step in played)]
    reasons = [claim.missed_by(world) for world in worlds]  # why each world misses the goal; None if it reaches it
    if None in reasons:
        raise Disagreement(f"the search found a run that never reaches the goal, but a World reaches it: {claim.goal}")
    missing = str(reasons[-1]).rstrip(".")
    if not bad_run.loop:
        ending = Violation(claim.goal, f"{missing}, and no node can make progress anymore")
        return Story(cast, trace, str(ending), native, missing=missing)
    ending = Violation(claim.goal, f"{missing}, while {around} steps repeat forever")
    higher = _growth_per_lap(cast, bad_run.loop)
    return LoopStory(
        cast, trace, str(ending), native, missing=missing, before=steps_before_cycle, around=around, higher=higher
    )


def _growth_per_lap(cast: Cast, cycle: Iterable[TakenStep]) -> str:
    """Return a clause such as ", with every Ballot 2 higher", or "" if the cycle repeats exactly."""
    growth = sum(step.raised for step in cycle)  # the search has lowered the numbers by so much, but in a run they grow
    if not growth:
        return ""
    numbers = " and ".join(f"every {number_class.__name__}" for number_class in cast.recurrence.counted)
    return f", with {numbers} {growth} higher"


def _on_a_bag(run: Iterable[TakenStep]) -> tuple[TakenStep, ...]:
    """Translate a run on a set network, where a message stays in flight for ever, into one that a `World` can play.

    A `World` removes each message that it delivers, so the message is duplicated first.
    """
    translated: list[TakenStep] = []
    for step in run:
        choice = step.choice
        if isinstance(choice, Deliver):
            duplicate = Duplicate(choice.sender, choice.to, choice.message)
            translated.append(TakenStep(duplicate, raised=0))
        translated.append(step)
    return tuple(translated)


def _play(cast: Cast, run: Iterable[TakenStep]) -> list[WorldStep]:
    """Take these steps in a World.

    The search has lowered all ballots, or other counted numbers, after each step, so that states can repeat. A World
    does not do that. So the numbers in each choice are raised again by all that was taken off before it.
    """
    world = World.of(cast)
    total_lowering = 0
    steps: list[WorldStep] = []
    for choice, lowered_by in run:
        step = world.step(cast.recurrence.raised(choice, total_lowering))
        steps.append(step)
        world = step.world
        total_lowering += lowered_by
    return steps
