"""A seed gives the same run in every release: stored traces and the lessons' failures name seeds.

These are the runs of commit 8fc0a9f. A run may change only together with its protocol.
"""

import pytest

from consensus_lab.plugins.catalogue import protocol
from consensus_lab.sim import World
from consensus_lab.sim.conditions import CALM, ROUGH, STORMY, Conditions
from consensus_lab.sim.pickers import Seeded, play
from tests.sim.digests import digest_of

WEATHER = {"calm": CALM, "stormy": STORMY, "rough": ROUGH}
DIGESTS = {
    "two-phase-commit": {"calm": "a735f1f10e918a77", "stormy": "16e637c86e076c1e", "rough": "7f005340e7445830"},
    "three-phase-commit": {"calm": "6b8e468e86d39d88", "stormy": "c30706f7bf69dcf1", "rough": "1c7a879183d5656f"},
    "paxos": {"calm": "712b8b4edfe80e08", "stormy": "6001bf11b1ed019e", "rough": "3e5feaab24b3744e"},
    "multi-paxos": {"calm": "b01022120be5d1e9", "stormy": "c478bf82a6e25525", "rough": "e13c018476ac17ed"},
    "election": {"calm": "6758ca6a28d5c2f3", "stormy": "827ebc622347f13d", "rough": "177ffc8c5081baad"},
    "zab": {"calm": "fec6228e33c6f797", "stormy": "ead53b6272dc90e0", "rough": "561a8dc9e316d333"},
}


def digest(name: str, conditions: Conditions) -> str:
    """All steps of three seeds: when, what, what became of it, and how many messages and timers there were."""
    runs = (play(World.of(protocol(name).cast()), Seeded(seed, conditions), steps=150) for seed in (1, 2, 3))
    lines = (f"{step.now} {step.choice} | {step.outcome} | {step.world.serial}" for run in runs for step in run)
    return digest_of(lines, name)


@pytest.mark.parametrize("name", DIGESTS)
def test_seeds_1_to_3_are_the_runs_that_were_released(name: str):
    assert {weather: digest(name, conditions) for weather, conditions in WEATHER.items()} == DIGESTS[name]
