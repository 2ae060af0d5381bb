"""Remembers at which steps of a run each invariant was violated.

An invariant speaks of one state, so it may hold again later: an acceptor that has lost its promise makes a higher one.
The run has violated it all the same, so whatever shows a verdict to a reader must ask here, and not the present world.
"""

from bisect import bisect_right
from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.kernel import Violation
from consensus_lab.language.sentences import tr
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.world import World, WorldStep


class FailedInvariant(NamedTuple):
    """An invariant that a run has violated. A step is named by its number, and 0 stands for the initial state."""

    violation: Violation  # the first one
    changes: tuple[int, ...]  # the steps at which it fails, holds again, fails again, and so on

    @property
    def name(self) -> str:
        return self.violation.invariant.name

    @property
    def step(self) -> int:
        """The step at which it first failed."""
        return self.changes[0]

    def holds_after(self, step: int) -> bool:
        return bisect_right(self.changes, step) % 2 == 0


def history_in_words(first_step: int, holds_now: bool) -> str:
    """Say at which step an invariant first failed, and whether it holds now."""
    if holds_now:
        return tr("It failed at step {step}, and holds again now.", step=first_step)
    return tr("It failed at step {step}, and does not hold now.", step=first_step)


class Failures:
    """The failures of one run, which may grow. Each world is checked once, when somebody first asks about it."""

    def __init__(self) -> None:
        self._by_name: dict[str, FailedInvariant] = {}
        self._checked = -1  # the number of the last step that was checked
        self._last_world: World | None = None
        self._checker: InvariantChecker | None = None

    def up_to(
        self, start: World, steps: Sequence[WorldStep], last: int, sound: Sequence[WorldStep] = ()
    ) -> list[FailedInvariant]:
        """The invariants that have failed by the step `last`, the earliest first.

        `sound` are the first steps of a run after which all invariants are known to hold. They save time wherever this
        run is the same.
        """
        if not self._is_same_run(start, steps):
            self._by_name = {}
            self._checked = -1
        for number in range(self._checked + 1, last + 1):
            world = steps[number - 1].world if number else start
            is_sound = 0 < number <= len(sound) and sound[number - 1].world is world
            self._note(number, () if is_sound else self._violations_in(world))
            self._checked = number
            self._last_world = world
        return [failure for failure in self._by_name.values() if failure.step <= last]

    def _is_same_run(self, start: World, steps: Sequence[WorldStep]) -> bool:
        """Whether the last world that was checked is still a part of the run."""
        if not 0 <= self._checked <= len(steps):
            return False
        return self._last_world is (steps[self._checked - 1].world if self._checked else start)

    def _violations_in(self, world: World) -> tuple[Violation, ...]:
        if self._checker is None or self._checker.view.cast is not world.cast:  # An experiment may change the cast.
            self._checker = InvariantChecker(world.cast)
        return self._checker.violations(world)

    def _note(self, number: int, violations: Sequence[Violation]) -> None:
        violated = {violation.invariant.name: violation for violation in violations}
        for name, failure in self._by_name.items():
            is_violated = name in violated
            if is_violated == failure.holds_after(number - 1):
                self._by_name[name] = failure._replace(changes=(*failure.changes, number))
        for name, violation in violated.items():
            self._by_name.setdefault(name, FailedInvariant(violation, (number,)))
