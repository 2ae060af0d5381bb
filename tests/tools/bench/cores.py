"""How much sooner one `check` ends on all cores than on one.

Each search runs in a new process, with one worker and with all in turn. A line shows the round with the median ratio.
The column `helpers` has the most processes that a search has forked. With none, both sides do the same work in one
process, so their ratio shows only how much the machine's speed varies.

The checker spreads only the evaluation of invariants across the cores. On two shared cores of an AMD EPYC with Python
3.14, a search with costly invariants was 1.4 times as fast as on one core, in the median of five rounds. Multi-Paxos
and the other default searches spend little time in invariants, so they fork no process.
"""

import json
import os
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from consensus_lab.check import Exploration, explore
from consensus_lab.check.claims import Always
from consensus_lab.check.engine.select_engine import available_cores
from consensus_lab.protocols import multi_paxos
from tests.check.models import two_phase

ROUNDS = 5
SEARCHES: dict[str, Callable[..., Exploration]] = {
    "claims: TwoPhase of TLA+, N=9": partial(explore, two_phase.cast(9), network="set", states=500_000),
    "rules: Multi-Paxos": partial(explore, multi_paxos.cast(), states=1_000_000),
}
"""The first word says what takes most of the time."""


class Result(NamedTuple):
    """What one search has measured."""

    speed: float  # states in a second
    helpers: int  # how many processes it has forked


class Round(NamedTuple):
    """The same search on one core and on all."""

    one: Result
    every: Result

    @property
    def ratio(self) -> float:
        return self.every.speed / self.one.speed


def search(name: str, workers: int) -> Result:
    """Run a search in this process."""
    forks: list[None] = []
    os.register_at_fork(after_in_parent=lambda: forks.append(None))
    exploration = SEARCHES[name](workers=workers)
    verdict = exploration.judge(Always(exploration.cast.invariants))
    return Result(verdict.progress.speed, len(forks))


def search_in_new_process(name: str, workers: int) -> Result:
    command = [sys.executable, "-m", "tests.tools.bench.cores", name, str(workers)]
    return Result(*json.loads(subprocess.check_output(command)))


def play_round(name: str, cores: int, number: int) -> Round:
    """Each side goes first in every other round, so that a machine whose speed drifts favors neither."""
    order = (1, cores) if number % 2 else (cores, 1)
    results = {workers: search_in_new_process(name, workers) for workers in order}
    return Round(results[1], results[cores])


def main() -> None:
    """Print a line for each search."""
    cores = available_cores()
    headings = f"{'1 core':>11}{f'{cores} cores':>11}{'helpers':>9}{'ratio':>7}  lowest and highest"
    print(f"{'states in a second on the wall':<34}{headings}")
    for name in SEARCHES:
        rounds = [play_round(name, cores, number) for number in range(ROUNDS)]
        rounds.sort(key=lambda each: each.ratio)
        median = rounds[ROUNDS // 2]
        speeds = f"{median.one.speed:>11,.0f}{median.every.speed:>11,.0f}"
        most_helpers = max(each.every.helpers for each in rounds)
        spread = f"{rounds[0].ratio:.2f} to {rounds[-1].ratio:.2f}"
        print(f"{name:<34}{speeds}{most_helpers:>9}{median.ratio:>7.2f}  {spread}", flush=True)


if __name__ == "__main__":
    print(json.dumps(search(sys.argv[1], int(sys.argv[2]))))
