"""Other search orders: depth first, and random walks.

Breadth-first search finds the shortest run, but only after all shorter ones. These orders go far at once, and so find
among few states what shows only after many steps; the run that they find can be long. Depth-first search ends, and then
proves the claim. Random walks prove nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.search import Progress, Search, StateChecker, Tell
from consensus_lab.check.engine.state_space import Space
from consensus_lab.sim.chance import Stream

ORDERS = ("breadth", "depth", "walks")
LENGTH = 1_000
"""The longest random walk, if the bound does not say."""
REPORT_INTERVAL = 100
"""States entered before the search reports its progress again."""


@dataclass(frozen=True)
class DepthFirst:
    """Depth-first search, as in DSLabs and SPIN."""

    def search(
        self, space: Space, judge: StateChecker, budget: Budget, tell: Tell, roots: Sequence[int] | None
    ) -> PathSearch:
        return DepthFirstSearch(space, judge, budget, tell, roots)

    def __str__(self) -> str:
        return "depth first, so the run may be longer than necessary"


@dataclass(frozen=True)
class RandomWalks:
    """Random walks, each until nothing can happen or for `LENGTH` steps. The same seed makes the same walks."""

    seed: int = 1
    count: int = 1_000

    def search(
        self, space: Space, judge: StateChecker, budget: Budget, tell: Tell, roots: Sequence[int] | None
    ) -> PathSearch:
        """All walks as one search."""
        return RandomWalkSearch(self, space, judge, budget, tell, roots)

    def __str__(self) -> str:
        return f"{self.count:,} random walks of seed {self.seed}"


Order = DepthFirst | RandomWalks
"""A search order besides breadth first. Its `str` is a clause of the verdict."""


class PathSearch(Search):
    """A search that follows one path at a time. `_levels` is that path, with the states that its end leads to."""

    _deepest = 1
    _looks = 0

    @property
    def progress(self) -> Progress:
        """How far it has come. `depth` is that of the deepest state so far."""
        return replace(super().progress, depth=self._deepest, frontier=self._left())

    def _left(self) -> int:
        return 0

    def _enter(self, state: int, depth: int) -> bool:
        """Find the states that this one leads to. Returns True when the search is over."""
        self._levels[depth:] = [[state], []]
        over = self._expand([state])
        self._deepest = max(self._deepest, depth + 1 + bool(self._levels[-1]))
        return over

    def _spent(self) -> bool:
        self._looks += 1
        looks = self._looks % REPORT_INTERVAL == 0 or self.budget.out_of_time(self._begun)
        return looks and super()._spent()


class DepthFirstSearch(PathSearch):
    """Depth-first search. A state has the depth of the first run that reaches it."""

    _siblings: Sequence[list[int]] = ()  # for each step, the states that are not visited yet

    def _go_on(self) -> None:
        self._siblings = siblings = [self.judge.expandable(self._levels[0])]
        while siblings:
            if not siblings[-1]:
                siblings.pop()
            elif self._enter(siblings[-1].pop(), len(siblings) - 1):
                return
            else:
                siblings.append(self.judge.expandable(self._levels[-1]))

    def _left(self) -> int:
        return sum(map(len, self._siblings))


class RandomWalkSearch(PathSearch):
    """Random walks. States are remembered only to count them."""

    def __init__(self, walks: RandomWalks, *search: Any) -> None:
        super().__init__(*search)
        self._walks = walks
        self._chance = Stream.of(walks.seed)

    @property
    def progress(self) -> Progress:
        """How far the walks have come.

        `distinct` includes the states that were left out, because these may be met several times.
        """
        return replace(super().progress, distinct=len(self._seen))

    def _go_on(self) -> None:
        roots = self.judge.expandable(self._levels[0])
        for _ in range(self._walks.count):
            if self._walk(roots):
                return
        self.stopped = f"the end of {self._walks.count:,} walks"

    def _walk(self, open_to_it: list[int]) -> bool:
        """One walk from one of these states. Returns True when the search is over."""
        steps = 0
        while open_to_it and steps < LENGTH and self.space.bound.goes_on_after(steps):
            if self._enter(open_to_it[self._chance.below(len(open_to_it))], steps):
                return True
            open_to_it = self.judge.expandable(self._levels[-1])
            steps += 1
        return False

    def _successors(self, states: Sequence[int]) -> list[int]:
        """All next states of these, including known ones."""
        known, self._seen = self._seen, set(states)
        try:
            return super()._successors(states)
        finally:
            known |= self._seen
            self._seen = known
