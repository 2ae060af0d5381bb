"""Plays the random runs of an exercise, under the simulator's `Conditions`. The lessons call such a run a storm.

`campaign` draws new faults and rates for each seed, repairs everything in the end, and then expects progress. An
exercise instead states its faults itself, such as at most two crashes, and its runs end when nothing more happens. A
seed draws other numbers here than in `sim.pickers.Seeded`, but the probabilities are the same.
"""

import gc
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from typing import NamedTuple

from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.engine.search import uncollected
from consensus_lab.check.fuzz.campaign import RUNS_PER_COLLECTION, Campaign
from consensus_lab.check.fuzz.fault_profile import CERTAIN, FaultProfile, durations
from consensus_lab.check.fuzz.faults import INJECT, servers_up
from consensus_lab.check.fuzz.nodes import disk_sync
from consensus_lab.check.fuzz.simulation import FuzzRun
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.kernel import Address, Cast, Invariant
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.sim import Pick
from consensus_lab.sim.chance import Uniform
from consensus_lab.sim.conditions import Conditions

NEVER = Uniform(1e6, 1e6)
"""The seconds that an outage lasts if the conditions have no repairs. No run lasts that long."""


class CrashPoint(NamedTuple):
    """A crash that is forced on a run at a certain point, and the state in which it leaves the node's disk."""

    after: int  # the number of choices before the crash
    node: Address
    synced: int = 0  # this many unwritten records become durable first, and the messages that waited for them are sent
    kept: int = 0  # the disk keeps this many of the remaining records
    torn: bool = False  # whether it also keeps half of the next record


class FailedRun(NamedTuple):
    """A run that has failed, with its choices up to the failure."""

    seed: int
    crash: CrashPoint | None
    picks: tuple[Pick, ...]
    error: InvariantViolated | RuleRaised | TimeLimit | MemoryError

    @property
    def is_endless(self) -> bool:
        """Whether the last choice took too long or filled the memory. Such a run should not be repeated."""
        cause = self.error.failure.__cause__ if isinstance(self.error, RuleRaised) else self.error
        return isinstance(cause, TimeLimit | MemoryError)

    @property
    def is_unwritten(self) -> bool:
        """Whether the run has called a rule that the student has not written yet."""
        return isinstance(self.error, RuleRaised) and isinstance(self.error.failure.__cause__, NotImplementedError)


class RandomRuns:
    """Plays random runs of one cast, and demands that the goals in `eventually` hold at the end of each.

    A run ends when nothing more happens, or after `patience` microseconds.
    """

    def __init__(self, cast: Cast, conditions: Conditions, eventually: Sequence[Invariant], patience: int) -> None:
        self.patience = patience
        self._profile = profile_under(conditions)
        self._profile_without_faults = replace(self._profile, loss=0, duplication=0, delay=0)
        # The faults that can happen before any step, each with its probability on the scale of CERTAIN.
        self._step_faults = [(INJECT[kind], round(rate * CERTAIN)) for kind, rate in conditions.per_step if rate]
        self._always_draws_a_fault = sum(probability for _, probability in self._step_faults) >= CERTAIN
        # The campaign only creates the runs, so that they share its cache of steps.
        self._campaign = Campaign(replace(cast, eventually=tuple(eventually)), menu=())
        self._campaign.must_copy = True

    def shortest_failure(self, runs: Iterable[tuple[int, CrashPoint | None]], steps: int) -> FailedRun | None:
        """Play these runs, and return the shortest that fails in fewer than `steps` choices, or None.

        Each run is given by its seed and an optional crash.
        """
        shortest: FailedRun | None = None
        with uncollected():
            for runs_played, (seed, crash) in enumerate(runs):
                if runs_played % RUNS_PER_COLLECTION == 0:
                    gc.collect(0)
                # Once a run has failed, the others need to be played only up to its length.
                step_limit = len(shortest.picks) if shortest else steps
                failed = self._play(seed, crash, step_limit)
                if failed is None:
                    continue
                if failed.is_endless or failed.is_unwritten:
                    return shortest or failed  # the other runs would only fail in the same way
                shortest = failed
        return shortest

    def crash_points(self, seed: int, steps: int) -> list[CrashPoint]:
        """List every way in which a server can crash after each of the first `steps` choices of a seed."""
        points: list[CrashPoint] = []
        trail: list[Pick] = []
        run = self._campaign.begin(seed, self._profile, trail)
        choices_covered = 0
        while len(trail) < steps and run.advance(self.patience):
            if len(trail) == choices_covered:
                continue  # the event has added no choice, for example because its timer had been canceled
            choices_covered = len(trail)
            for server in servers_up(run):
                points += _ways_to_crash(choices_covered, server, run.states[server].unwritten)
        return points

    def _play(self, seed: int, crash: CrashPoint | None, step_limit: int) -> FailedRun | None:
        """Play one run. Return its failure if it fails in fewer than `step_limit` choices, and otherwise None."""
        trail: list[Pick] = []
        try:
            with closing(self._campaign.begin(seed, self._profile, trail)) as run:
                if crash is not None:
                    while len(trail) < crash.after and run.advance(self.patience):
                        pass
                    _crash_at(run, crash)
                deadline = run.now + self.patience
                while len(trail) < step_limit and self._inject_or_advance(run, deadline):
                    pass
                # The goals are due only if the run has ended by itself, and was not cut short.
                if len(trail) < step_limit:
                    missing_goal = run.monitor.unfulfilled()
                    if missing_goal:
                        raise InvariantViolated(missing_goal)
        except (InvariantViolated, RuleRaised, TimeLimit, MemoryError) as error:
            if len(trail) < step_limit:
                return FailedRun(seed, crash, tuple(trail), error)
        return None

    def _inject_or_advance(self, run: FuzzRun, deadline: int) -> bool:
        """Inject a random fault, or else play the next event. Return False if nothing happens by the deadline."""
        if run.faults >= self._profile.most_faults:
            run.profile = self._profile_without_faults
        elif self._step_faults:
            # One random number picks at most one fault: each fault owns an interval as long as its probability.
            roll = run.random_bits()
            for inject, probability in self._step_faults:
                roll -= probability
                if roll < 0:
                    faults_before = run.faults
                    inject(run)
                    run.monitor.check()
                    if self._always_draws_a_fault and run.faults == faults_before:
                        break  # the fault has found no target, and without an event the run would be stuck forever
                    return True
        return run.advance(deadline)


def profile_under(conditions: Conditions) -> FaultProfile:
    """Translate the latencies of these conditions, and their faults of messages, into a fault profile."""
    return FaultProfile(
        kinds=(),
        latency=durations(conditions.latency),
        disk=durations(conditions.disk),
        outage=durations(conditions.outage or NEVER),
        loss=round(conditions.loss * CERTAIN),
        duplication=round(conditions.duplication * CERTAIN),
        delay=round(conditions.delay * CERTAIN),
        slow_nodes=conditions.slow,
        clocks=conditions.clocks,
        latest_request=1,
        most_faults=sys.maxsize if conditions.most_faults is None else conditions.most_faults,
    )


def _ways_to_crash(after: int, server: Address, unwritten: int) -> Iterator[CrashPoint]:
    """Yield every way in which a server with this many unwritten records can crash."""
    for kept in range(unwritten + 1):
        yield CrashPoint(after, server, kept=kept)
        if kept < unwritten:
            yield CrashPoint(after, server, kept=kept, torn=True)
    for synced in range(1, unwritten):
        yield CrashPoint(after, server, synced=synced)


def _crash_at(run: FuzzRun, point: CrashPoint) -> None:
    """Carry out the crash that a crash point describes."""
    if point.synced:
        run.take(point.node, disk_sync(point.node, point.synced))
        run.monitor.check()
    run.crash_keeping(point.node, point.kept, point.torn, "crash")
    run.monitor.check()
