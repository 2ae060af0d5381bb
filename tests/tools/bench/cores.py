"""How much sooner one `check` ends on all cores than on one.

Each search runs in a new process, with one worker and with all in turn. A line shows the round with the median ratio.
"""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable
from functools import partial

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


def speed(name: str, workers: int) -> float:
    """The states that a new process searches in a second."""
    search = [sys.executable, "-m", "tests.tools.bench.cores", name, str(workers)]
    return float(subprocess.run(search, check=True, capture_output=True, text=True).stdout)


def main() -> None:
    """Print a line for each search."""
    cores = available_cores()
    print(f"{'states in a second on the wall':<34}{'1 core':>11}{f'{cores} cores':>11}{'ratio':>7}  lowest and highest")
    for name in SEARCHES:
        rounds = sorted(((speed(name, 1), speed(name, cores)) for _ in range(ROUNDS)), key=ratio)
        one, every = median = rounds[ROUNDS // 2]
        spread = f"{ratio(rounds[0]):.2f} to {ratio(rounds[-1]):.2f}"
        print(f"{name:<34}{one:>11,.0f}{every:>11,.0f}{ratio(median):>7.2f}  {spread}", flush=True)


def ratio(speeds: tuple[float, float]) -> float:
    return speeds[1] / speeds[0]


if __name__ == "__main__":
    exploration = SEARCHES[sys.argv[1]](workers=int(sys.argv[2]))
    print(exploration.judge(Always(exploration.cast.invariants)).progress.speed)
