"""Searches for a run that never reaches a goal: one that gets stuck, or one that repeats a cycle for ever.

The search keeps only states that have not reached the goal. `graph` stores them, and `fair_cycles` finds the cycles.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from typing import ClassVar

from consensus_lab.check.engine.bounds import Bound, Budget
from consensus_lab.check.engine.kept import Aspects, is_shipped, orders_in
from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.network_encoding import LimitReached
from consensus_lab.check.engine.search import LimitedSearch, Progress, Tell
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.engine.state_view import StateViewer
from consensus_lab.check.liveness.fair_cycles import FairCycleSearch
from consensus_lab.check.liveness.fairness import FAIRNESS, HOW_FAIR, Fairness
from consensus_lab.check.liveness.graph import Graph, TakenStep
from consensus_lab.check.liveness.quotient import Freezer, Quotient
from consensus_lab.kernel import Cast, Invariant, View
from consensus_lab.kernel.invariant import Unseen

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
