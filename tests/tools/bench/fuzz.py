"""How many events and runs a CPU second the fuzzer plays in place, every claim held after every event.

A second line a protocol is of the same seeds once their reactions are known: what a campaign comes to in the long run.
An event is what happens to a node (a message, timer, disk write, request, crash or recovery) or another fault that was
drawn and struck (a message lost, a link cut): each is a choice that a trail takes down. What is mended is not counted.

The last figure does not depend on how fast the machine is today: events beside those of a loop that does nothing but
take a message from a heap and put its answer there, measured before and after.
"""

import time
from heapq import heappop, heappush
from random import Random

from consensus_lab.check.fuzz import Campaign, Statistics, menu_of
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol, protocols

SEEDS = {"two-phase-commit": 5_000, "three-phase-commit": 5_000, "paxos": 20_000, "election": 2_000}
FEW = 200  # of the others, whose states hardly ever repeat

CRASHES = ("crash", "power", "late")


def echoes(count: int = 100_000) -> float:
    """How many messages a CPU second five nodes answer in virtual time, when nothing else is done or asked."""
    draw, heard = Random(1).random, [0] * 5
    heap = [(0, number, number % 5, (number + 1) % 5) for number in range(20)]
    begun = time.process_time()
    for number in range(20, count):
        now, _, me, sender = heappop(heap)
        heard[me] += 1
        heappush(heap, (now + 500 + int(draw() * 20_000), number, sender, me))
    return count / (time.process_time() - begun)


def figures(campaign: Campaign, seeds: range) -> str:
    """Play these seeds."""
    plain = echoes()
    runs, events, begun = campaign.statistics.runs, happened(campaign.statistics), time.process_time()
    failure = campaign.run(seeds)
    assert failure is None, failure
    seconds = time.process_time() - begun
    runs, events = campaign.statistics.runs - runs, happened(campaign.statistics) - events
    share = 100 * events / seconds / ((plain + echoes()) / 2)
    speed = f"{runs / seconds:>8,.0f} runs/s {events / seconds:>9,.0f} events/s {share:>5.1f} % of a plain loop"
    return f"{runs:>6,} runs {events:>9,} events {speed}"


def happened(statistics: Statistics) -> int:
    """Events of nodes, among which crashes are counted, and all other faults."""
    return statistics.events + sum(times for kind, times in statistics.struck.items() if kind not in CRASHES)


def main() -> None:
    """Print the figures."""
    for name in protocols():
        cast: Cast = protocol(name).cast()
        seeds = range(1, SEEDS.get(name, FEW) + 1)
        campaign = Campaign(cast, menu_of(cast))
        print(f"{name:<20}{figures(campaign, seeds)}")
        print(f"{'  known':<20}{figures(campaign, seeds)}", flush=True)
        bare = cast.claiming()
        print(f"{'  nothing claimed':<20}{figures(Campaign(bare, menu_of(bare)), seeds)}", flush=True)
