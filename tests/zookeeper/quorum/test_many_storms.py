"""The same as `test_whole_servers` and `test_changing_ensembles`, for many seeds."""

import pytest

from consensus_lab.sim.conditions import STORMY
from tests.zookeeper.quorum.storms import ROUGH, storm
from tests.zookeeper.quorum.test_changing_ensembles import storm_of_changes

pytestmark = pytest.mark.long


def test_in_storms_servers_keep_what_they_promise(first_seed: int, amount):
    """Seeds 1 and 2 play the two mixes of conditions and observers that `test_whole_servers` leaves out."""
    for seed in range(first_seed, first_seed + amount(2, soak=60)):
        print(f"seed {seed}")
        storm(seed, ROUGH if seed % 2 else STORMY, 150, ("n4",) if seed // 2 % 2 else ())


def test_members_change_in_storms(first_seed: int, amount):
    for seed in range(first_seed, first_seed + amount(2, soak=20)):
        print(f"seed {seed}")
        storm_of_changes(seed, 200)
