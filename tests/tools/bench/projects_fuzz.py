"""How fast the fuzzer plays replicated logs, and how soon aimed faults refute the known bugs of a Raft from outside.

All times are processor time. "On copies" is the same campaign if every step is taken on a copy and remembered.
"""

import time

from consensus_lab.check.fuzz import SCHEDULES, Campaign, menu_of, nodes
from consensus_lab.kernel import Cast
from consensus_lab.scenarios.targets import cast_of
from tests.check.fuzz import raft
from tests.check.fuzz.raft_bugs import BUGS

LIMIT = 10.0  # seconds for one bug


def speed(cast: Cast, schedule: str, seeds: int) -> float:
    """Events a second."""
    campaign = Campaign(cast, menu_of(cast), schedule=SCHEDULES.get(schedule))
    begun = time.process_time()
    assert campaign.run(range(1, seeds + 1)) is None
    return campaign.statistics.events / (time.process_time() - begun)


def speed_on_copies(cast: Cast, schedule: str, seeds: int) -> float:
    usual, nodes.MOST_MISSES = nodes.MOST_MISSES, 1.0
    try:
        return speed(cast, schedule, seeds)
    finally:
        nodes.MOST_MISSES = usual


def refutation(bug: type[raft.Server]) -> str:
    """Three and five servers take turns."""
    campaigns = [Campaign(raft.cast(servers, server=bug), (), schedule=SCHEDULES["aimed"]) for servers in (3, 5)]
    begun, first = time.process_time(), 1
    while time.process_time() - begun < LIMIT:
        for campaign in campaigns:
            if failure := campaign.run(range(first, first + 10)):
                found = f"seed {failure.seed}, {len(campaign.cast.servers)} servers, {' '.join(failure.profile.kinds)}"
                return f"{time.process_time() - begun:4.1f} s  {found}"
        first += 10
    return "MISSED"


def main() -> None:
    for name, *how in (
        ("ZAB, 14 invariants", cast_of("zab", {}), "", 1_000),
        ("Raft, from outside", raft.cast(), "mixed", 400),
        ("Raft, with 4 invariants", raft.cast(inside=True), "mixed", 400),
    ):
        print(f"{name:26}{speed(*how):>8,.0f} events/s; on copies {speed_on_copies(*how):,.0f}", flush=True)
    for bug in BUGS:
        print(f"{bug.__name__:26}{refutation(bug)}", flush=True)
