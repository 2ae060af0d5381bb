"""A seed that somebody has written down keeps its run: the first twelve of each protocol, with all their choices.

If the rules of a protocol change, so do its runs, and its row must be recorded again. No change to the fuzzer may.
"""

import pytest

from consensus_lab.check.fuzz import menu_of
from consensus_lab.check.fuzz.campaign import STEPS
from consensus_lab.check.fuzz.fault_profile import profile_of
from consensus_lab.check.fuzz.nodes import CachedNodes, NodeEngine, NodesInPlace
from consensus_lab.check.incremental import InvariantIndex
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.sim import Pick
from tests.check.fuzz.runs import play_with_faults
from tests.sim.digests import digest_of

RECORDED = {
    "ping": (267, "4f9fcb138f5f8eae"),
    "copies": (341, "af13617e60bbb0b1"),
    "two-phase-commit": (528, "47ac0c2c91c62656"),
    "three-phase-commit": (346, "36467a5e23d232e8"),
    "paxos": (1742, "9c044c94d2018d9c"),
    "multi-paxos": (3790, "f24a4105fa745f18"),
    "election": (1156, "2196d25cc4dbc2c5"),
    "zab": (1783, "796c89b0e1f81715"),
    "zookeeper": (1122, "e608eab04bb51e40"),
}
"""The number of choices, and a digest of them with their times."""


@pytest.mark.soak(
    in_ci=[*(f"CachedNodes-{name}" for name in RECORDED), "NodesInPlace-paxos", "NodesInPlace-zab"],
    covering="every recorded run, and the second engine on both kinds of links",
)
@pytest.mark.parametrize("name", RECORDED)
@pytest.mark.parametrize("engine", [CachedNodes, NodesInPlace])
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
    assert (len(lines), digest_of(lines, name)) == RECORDED[name]
