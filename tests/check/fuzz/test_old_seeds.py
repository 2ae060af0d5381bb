"""A seed that somebody has written down keeps its run: the first twelve of each protocol, with all their choices.

If the rules of a protocol change, so do its runs, and its row must be recorded again. No change to the fuzzer may.
"""

import hashlib

import pytest

from consensus_lab.check.fuzz import menu_of
from consensus_lab.check.fuzz.campaign import STEPS
from consensus_lab.check.fuzz.fault_profile import profile_of
from consensus_lab.check.fuzz.nodes import CachedNodes, NodeEngine, NodesInPlace
from consensus_lab.check.incremental import InvariantIndex
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.sim import Pick
from tests.check.fuzz.runs import play_with_faults

RECORDED = {
    "ping": (267, "4f9fcb138f5f8eae"),
    "copies": (341, "853e314b7c06f0f2"),
    "two-phase-commit": (528, "47ac0c2c91c62656"),
    "three-phase-commit": (346, "36467a5e23d232e8"),
    "paxos": (1742, "0d2b725f75b44f8a"),
    "multi-paxos": (3790, "e3d9322a1a323a86"),
    "election": (1156, "3969bb4e096d8726"),
    "zab": (1783, "688b303b68da8a87"),
    "zookeeper": (1122, "7d76a6cfca7ff5c5"),
}
"""The number of choices, and a digest of them with their times."""


@pytest.mark.long
@pytest.mark.parametrize("engine", [CachedNodes, NodesInPlace])
@pytest.mark.parametrize("name", RECORDED)
def test_old_seeds_give_their_old_runs(name: str, engine: type[NodeEngine]) -> None:
    cast = cast_of(name, {})
    claims = InvariantIndex(cast, (), cast.eventually)
    lines = []
    for seed in range(1, 13):
        trail: list[Pick] = []
        claims.rebuild()
        profile = profile_of(seed, cast, menu_of(cast))
        play_with_faults(seed, engine(cast), claims, profile, STEPS, trail, to_the_end=True)
        lines += [f"{pick.at} {pick.choice}" for pick in trail]
    assert (len(lines), hashlib.sha256("\n".join(lines).encode()).hexdigest()[:16]) == RECORDED[name]
