"""The reference protocols with random faults: no claim fails, and something is decided.

These are the same seeds every time; `test_fresh_seeds.py` runs others.
"""

from collections.abc import Mapping
from typing import Any

import pytest

from consensus_lab.check.fuzz import investigate
from consensus_lab.check.fuzz.fault_profile import COUNTED
from consensus_lab.plugins.catalogue import protocols
from tests.check.fuzz.loads import aimless, usual_campaign

FAILED_ONCE = [("election", 8144, {}), ("election", 2231, {"servers": 5, "observers": ("n5",)})]

VARIANTS = [("paxos", {"foresight": True}), ("copies", {"prefer": "availability"})]
"""With rules that the usual casts do not have."""


@pytest.mark.soak(
    in_ci=["ping", "clocks", "transactions", "two-phase-commit", "three-phase-commit", "voting", "multi-paxos", "zab"],
    covering="the small protocols that test_fresh_seeds.py leaves out, and a log on each kind of links",
)
@pytest.mark.parametrize("name", protocols())
def test_the_reference_survives(name: str, amount) -> None:
    campaign, seeds = usual_campaign(name), amount(100, soak=300)
    failure = campaign.run(range(1, seeds + 1))
    assert failure is None, investigate(campaign.cast, failure)
    assert campaign.statistics.runs == seeds
    assert campaign.statistics.decisions, "a campaign that decides nothing shows nothing"
    assert not [kind for kind in campaign.menu if kind in COUNTED and not campaign.statistics.struck[kind]]


@pytest.mark.long
@pytest.mark.parametrize(("name", "parameters"), VARIANTS)
def test_a_variant_survives(name: str, parameters: Mapping[str, Any]) -> None:
    campaign = usual_campaign(name, **parameters)
    failure = campaign.run(range(1, 101))
    assert failure is None, investigate(campaign.cast, failure)


@pytest.mark.parametrize(("name", "seed", "parameters"), FAILED_ONCE)
def test_a_seed_that_failed_once_is_survived(name: str, seed: int, parameters: Mapping[str, Any]) -> None:
    campaign = usual_campaign(name, aimless, **parameters)
    failure = campaign.run([seed])
    assert failure is None, investigate(campaign.cast, failure)
