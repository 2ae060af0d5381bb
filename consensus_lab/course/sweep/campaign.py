"""Runs the fuzzer on all cores. Each worker plays a range of seeds, and a seed that fails is repeated in this process.

`ParallelCampaign` can stand in for `check.fuzz.Campaign`, and stops at the same seed. The first seeds run in this
process, because other processes take a second to start, and several seconds on a busy machine.
"""

import time
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import closing
from copy import deepcopy
from itertools import takewhile
from math import inf

from consensus_lab.check.fuzz import Campaign, Failure, Statistics
from consensus_lab.course.sweep.engines import Engine
from consensus_lab.course.sweep.work import Batch, BatchResult, Done, Row, Work

SEEDS_PER_BATCH = 100
"""A worker reports after this many seeds."""
HEAD_START = 2.0
"""For this many seconds, only this process runs seeds."""
MIN_SECONDS_FOR_WORKERS = 5.0
"""If fewer seconds are left after the head start, no workers are used. They would spend most of the time starting."""


class ParallelCampaign:
    """A run of the fuzzer (a campaign) whose seeds are spread over the workers of an engine.

    `played` says what is played: it is the JSON from which the workers rebuild the simulated nodes. For the first
    `head_start` seconds, only this process plays seeds. After `seconds`, the workers break off and report their results
    so far, so that the caller can stop in time.
    """

    def __init__(
        self,
        campaign: Campaign,
        played: Row,
        engine: Engine,
        *,
        seconds: float | None = None,
        head_start: float = HEAD_START,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self.cast = campaign.cast
        self.menu = campaign.menu  # the kinds of faults that are allowed
        self.schedule = campaign.schedule
        self.statistics = campaign.statistics
        self._local_campaign = campaign
        self._engine = engine
        self._clock = clock

        schedule_as_json = vars(campaign.schedule) if campaign.schedule else None
        # This is what every worker is told: the protocol and its parameters (`played`), and how to inject faults.
        self._common = played | {"menu": list(campaign.menu), "steps": campaign.steps, "schedule": schedule_as_json}
        self._seconds = inf if seconds is None else seconds
        are_workers_worthwhile = self._seconds - head_start >= MIN_SECONDS_FOR_WORKERS
        self._head_start = head_start if are_workers_worthwhile else inf  # With inf, this process plays all seeds.

    def run(self, seeds: Sequence[int], tell: Callable[[Statistics], None] | None = None) -> Failure | None:
        """Run these seeds until one fails. Return the first failing seed in order, even if a later one ends sooner.

        `tell` is a callback that gets the statistics so far, to show the progress.
        """
        local_campaign = self._local_campaign
        start_time = self._clock()
        runs_before = local_campaign.statistics.runs
        seeds_in_head_start = takewhile(lambda _: self._clock() - start_time < self._head_start, seeds)
        failure = local_campaign.run(seeds_in_head_start, tell)
        seeds_done = local_campaign.statistics.runs - runs_before
        remaining_seeds = seeds[seeds_done:]
        if failure is not None or not remaining_seeds:
            return failure

        self.statistics = deepcopy(local_campaign.statistics)
        seconds_left = self._seconds - (self._clock() - start_time)
        # The deadline is given in wall-clock time, because the workers' monotonic clocks may differ from ours.
        deadline = time.time() + seconds_left if seconds_left < inf else None
        work = Work(kind="spans", common=self._common | {"until": deadline})  # A span is a list of seeds.
        with closing(self._results_in_order(work, remaining_seeds)) as results:
            for result in results:
                if isinstance(result, Done) and not result.tally.failures:
                    self.statistics.include(Statistics.of_json(result.tally.rows[0]))
                else:
                    # A seed has failed or has killed its worker. Workers return only a summary, so the batch is
                    # repeated here to get the whole `Failure`.
                    seeds_of_batch = result.batch.items[0]
                    failure = local_campaign.run(seeds_of_batch)
                    if failure is not None:
                        return failure
                self.statistics.seconds = self._clock() - start_time
                if tell:  # the caller's callback for showing the progress
                    tell(self.statistics)
        return None

    def _results_in_order(self, work: Work, seeds: Sequence[int]) -> Generator[BatchResult]:
        """Let the workers play the seeds, and yield the results of the batches in the order of their seeds."""
        arrived_early: dict[int, BatchResult] = {}
        next_number = 0
        for result in self._engine.map_batches(work, _batches_of(seeds)):
            arrived_early[result.batch.number] = result
            while next_number in arrived_early:
                yield arrived_early.pop(next_number)
                next_number += 1


def _batches_of(seeds: Sequence[int]) -> Iterator[Batch]:
    """Cut the seeds into batches, which are numbered from 0. The only item of each batch is a list of seeds."""
    for number, start in enumerate(range(0, len(seeds), SEEDS_PER_BATCH)):
        seeds_of_batch = list(seeds[start : start + SEEDS_PER_BATCH])
        yield Batch(number, items=(seeds_of_batch,))
