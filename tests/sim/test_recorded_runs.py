"""A seed gives the same run in every release: stored traces and the lessons' failures name seeds.

The digests were taken at commit 8fc0a9f. A run may change only together with its protocol.
"""

import hashlib

import pytest

from consensus_lab.scenarios.catalogue import protocol
from consensus_lab.sim import World
from consensus_lab.sim.conditions import CALM, ROUGH, STORMY, Conditions
from consensus_lab.sim.pickers import Seeded, play

WEATHER = {"calm": CALM, "stormy": STORMY, "rough": ROUGH}
DIGESTS = {
    "two-phase-commit": {"calm": "f304a288cc9c2927", "stormy": "7d4ba2bf62c4408c", "rough": "0e01cce9e6e78c2b"},
    "three-phase-commit": {"calm": "b4e70db2caa1b498", "stormy": "bf346183a95742f2", "rough": "05a3d9e64ca06a7c"},
    "paxos": {"calm": "51dc0fb36dfdfcb3", "stormy": "41a5f676985f4bbe", "rough": "58e7b2a933ef1a4e"},
    "multi-paxos": {"calm": "26f9296e407d616c", "stormy": "ebd023935666aa30", "rough": "6b4839f174aa264a"},
    "election": {"calm": "44f29d662d07c951", "stormy": "ddb0e3dc9002683a", "rough": "0ab892e9b205738d"},
    "zab": {"calm": "7e814cb4d68a7856", "stormy": "1b899b3d102eb58f", "rough": "a09842eefc3ebdde"},
}


def digest(name: str, conditions: Conditions) -> str:
    """All steps of three seeds: when, what, what became of it, and how many messages and timers there were."""
    hasher = hashlib.sha256()
    for seed in (1, 2, 3):
        for step in play(World.of(protocol(name).cast()), Seeded(seed, conditions), steps=150):
            hasher.update(f"{step.now} {step.choice} | {step.outcome} | {step.world.serial}\n".encode())
    return hasher.hexdigest()[:16]


@pytest.mark.parametrize("name", DIGESTS)
def test_seeds_1_to_3_are_the_runs_that_were_released(name: str):
    assert {weather: digest(name, conditions) for weather, conditions in WEATHER.items()} == DIGESTS[name]
