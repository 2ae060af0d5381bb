"""Finds a run that fails on the fuzzer's engine, which plays several times as many runs a second as a `World`.

Its result is a list of choices. `exercise_checks` repeats them in a `World` and reports what it sees there, so such a
failure is told in the same way as that of a script. The simulator must play the runs itself if this engine cannot judge
them:

- the coverage of the runs is measured;
- a student's class holds something that cannot be compared by value, such as an open file;
- a rule uses dice, so that its run does not fail when it is repeated;
- a rule may read the time, `Context.now`, which stands still in this engine.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.fuzz.replay import Player
from consensus_lab.check.fuzz.shortening import Shortener, failing_prefix, raising, refuting
from consensus_lab.check.fuzz.storms import FailedRun, Storms
from consensus_lab.check.incremental.monitor import ClaimFailed
from consensus_lab.grading.judged import tally
from consensus_lab.grading.printing import Printed
from consensus_lab.kernel import Cast, Invariant
from consensus_lab.kernel.names_used import names_used_by
from consensus_lab.sim import Pick, World
from consensus_lab.sim.conditions import Conditions
from consensus_lab.sim.coverage import watcher

MOST_STEPS_PLAYED = 10_000
"""Steps that are played to shorten a run that fails: half a second, also for the long runs of ZAB."""


class NeedsSimulator(Exception):
    """The simulator must play these runs."""


@dataclass(frozen=True)
class Recorded:
    """A picker that repeats these choices from the first world on."""

    picks: tuple[Pick, ...]

    def pick(self, world: World) -> Pick | None:
        return self.picks[world.steps] if world.steps < len(self.picks) else None


def failing_seed(
    cast: Cast,
    conditions: Conditions,
    eventually: tuple[Invariant, ...],
    seeds: Iterable[int],
    patience: int,
    steps: int,
) -> FailedRun | None:
    """The seed with the shortest run that fails, without the choices that it does not need. None if all are good."""
    with _searching(cast):
        storms = Storms(cast, conditions, eventually, patience)
        found = storms.shortest_failure(((seed, None) for seed in seeds), steps)
        return found and shortened(cast, found, conditions)


def failing_crash(
    cast: Cast, conditions: Conditions, eventually: tuple[Invariant, ...], seed: int, patience: int, steps: int
) -> FailedRun | None:
    """The run of this seed if it fails, else the shortest run that fails after a crash at one of its steps."""
    with _searching(cast):
        storms = Storms(cast, conditions, eventually, patience)
        found = storms.shortest_failure([(seed, None)], steps)
        points = storms.crash_points(seed, steps)
        found = found or storms.shortest_failure(((seed, point) for point in points), steps)
        tally["crash points"] += 0 if found else len(points)  # after a failure the simulator may play them again
        return found


@contextmanager
def _searching(cast: Cast) -> Iterator[None]:
    """Around a search. What the rules print is kept from the screen: the report has the output of one run."""
    kinds = set(map(type, cast.processes.values()))
    if watcher.get() is not None or any("now" in names_used_by(kind) for kind in kinds):
        raise NeedsSimulator
    try:
        with Printed(lambda: 0):
            yield
    except Exception as error:  # a student's class can hold anything
        raise NeedsSimulator from error


def shortened(cast: Cast, failed: FailedRun, conditions: Conditions) -> FailedRun:
    """The same failure without the choices that it does not need.

    A run that fails a claim about its end stays as it is: without some choices it may not have ended.
    """
    player, error = Player(cast, conditions.clocks), failed.error
    if isinstance(error, RuleRaised) and not failed.is_endless:
        fails = raising(error.failure.rule)
    elif isinstance(error, ClaimFailed) and error.violation.invariant in cast.invariants:
        fails = refuting(error.violation.invariant, player)
    else:
        return failed
    run = failing_prefix(player.exactly(failed.picks), fails)
    if not fails(run):
        raise NeedsSimulator
    run = failing_prefix(Shortener(player, run, fails, MOST_STEPS_PLAYED).shorten(), fails)
    return failed._replace(picks=tuple(move.pick for move in run))
