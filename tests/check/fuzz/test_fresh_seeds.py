"""The reference protocols with random faults, on many new seeds in `make soak`, and on a fixed few in CI."""

import pytest

from consensus_lab.check.fuzz import investigate, menu_of
from consensus_lab.plugins.catalogue import protocols
from tests.check.fuzz.loads import aimless, usual_campaign

pytestmark = pytest.mark.long

SEEDS = {aimless: 2_500, menu_of: 500}
"""So many, with faults that hit anybody, and also with those that are aimed at a leader."""


@pytest.mark.soak(
    in_ci=[
        "copies-aimed",
        "paxos-any node",
        "multi-paxos-aimed",
        "election-any node",
        "zab-aimed",
        "zookeeper-any node",
    ],
    covering="both menus of faults, on both kinds of links",
)
@pytest.mark.parametrize("menu", SEEDS, ids=["any node", "aimed"])
@pytest.mark.parametrize("name", protocols())
def test_the_reference_survives(name: str, menu, first_seed: int, amount) -> None:
    campaign = usual_campaign(name, menu)
    failure = campaign.run(range(first_seed, first_seed + amount(10, soak=SEEDS[menu])))
    assert failure is None, investigate(campaign.cast, failure)
