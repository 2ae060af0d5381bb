"""`--seconds` is the time on the wall: a search or a campaign ends within a second of it, however slow the work is."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

import pytest

from consensus_lab.check import Exploration, explore
from consensus_lab.check.claims import Always, as_invariant
from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.search import Progress
from consensus_lab.check.engine.select_engine import LARGE
from consensus_lab.check.fuzz import Campaign
from consensus_lab.check.liveness import Eventually
from consensus_lab.check.verdict import Verdict
from consensus_lab.cli.fuzz import run_campaign
from consensus_lab.course.sweep import ParallelCampaign
from consensus_lab.course.sweep.work import Batch, BatchResult, Work
from consensus_lab.kernel import Process, View
from consensus_lab.protocols import paxos

LIMIT = 3


@dataclass
class WallClock:
    """Moves on by a tenth of a millisecond at each look, and while a claim is asked."""

    now: float = 1_000.0
    asked: int = 0

    def __call__(self) -> float:
        self.now += 0.0001
        return self.now

    def slow(self, view: View) -> bool:
        """A claim that reads every process. It takes a millisecond, and four after the machine has become busy."""
        self.now += 0.001 if self.now < 1_001 else 0.004
        self.asked += 1
        return all(isinstance(process, Process) for process in map(keep, view.processes.values()))


def keep(process: Any) -> Any:
    """The process, with every field read."""
    return process if vars(process) else None


def exploration(clock: WallClock, **options: Any) -> Exploration:
    """A space that no search ends in seconds."""
    search = explore(paxos.cast(2), crashes=1, timeouts=3, sees=vars, **options)
    return replace(search, budget=Budget(states=None, seconds=LIMIT, clock=clock))


def assert_in_time(clock: WallClock, verdict: Verdict) -> None:
    assert verdict.stopped == f"the limit of {LIMIT} seconds"
    assert clock.asked > 100
    assert LIMIT <= clock.now - 1_000 < LIMIT + 1


@pytest.mark.parametrize("engine", ["python", "numpy"])
def test_a_search_with_slow_claims_ends_within_a_second_of_its_limit(engine: str) -> None:
    clock = WallClock()
    assert_in_time(clock, exploration(clock, engine=engine).judge(Always((as_invariant(clock.slow),))))


@pytest.mark.long
@pytest.mark.parametrize("order", ["depth_first", "walking"])
def test_so_does_a_search_that_follows_single_runs(order: str) -> None:
    clock = WallClock()
    search: Exploration = getattr(exploration(clock), order)()
    assert_in_time(clock, search.judge(Always((as_invariant(clock.slow),))))


@pytest.mark.long
def test_so_does_a_search_for_runs_without_end() -> None:
    clock = WallClock()
    search = replace(exploration(clock), sees=None)
    assert_in_time(clock, search.judge(Eventually(as_invariant(lambda view: not clock.slow(view)))))


def test_the_time_that_a_command_has_taken_before_the_search_counts() -> None:
    clock = WallClock()
    search = exploration(clock)
    late = replace(search, budget=search.budget.started(clock.now - 2.5))
    assert late.judge(Always((as_invariant(clock.slow),))).stopped == f"the limit of {LIMIT} seconds"
    assert clock.now - 1_000 < 1.5


@pytest.mark.long
def test_a_search_that_begins_again_in_numpy_and_has_no_time_left_tells_how_far_it_came() -> None:
    clock = WallClock()

    def tell(progress: Progress) -> None:
        clock.now += LIMIT * (progress.distinct >= LARGE)

    verdict = exploration(clock).judge(Always((as_invariant(lambda view: True),)), tell)
    assert verdict.stopped == f"the limit of {LIMIT} seconds"
    assert verdict.progress.distinct >= LARGE


class NoWorkers:
    """An engine whose workers never start."""

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        raise AssertionError("the processes would start when the time is over")


def test_a_short_campaign_plays_its_seeds_at_once_and_waits_for_no_other_process() -> None:
    ticks = iter(range(1_000_000))
    cast = paxos.cast()

    def clock() -> float:
        return next(ticks) / 100

    campaign = ParallelCampaign(Campaign(cast, ()), {}, NoWorkers(), seconds=LIMIT, clock=clock)
    failure, stopped = run_campaign(campaign, range(1, 1_000_001), LIMIT, clock)
    assert (failure, stopped) == (None, f"the limit of {LIMIT} seconds")
    assert campaign.statistics.runs > 50
