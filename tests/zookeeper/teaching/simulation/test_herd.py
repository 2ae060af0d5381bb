"""The number of events that clients cause who take turns with one lock."""

from typing import Any

import pytest

from consensus_lab.sim import Deliver, World
from consensus_lab.sim.pickers import Rounds, steps_of
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.teaching.simulation import cast
from consensus_lab.zookeeper.teaching.simulation.messages import Event

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=["exclusive-50-49", "shared-10-9", "shared_with_herd-10-65"], covering="both locks, and a herd")
@pytest.mark.parametrize(
    ("recipe", "clients", "events"),
    [
        (locks.exclusive, 50, 49),
        (locks.with_herd, 50, 1_275),
        (locks.shared, 10, 9),
        (locks.shared_with_herd, 10, 65),
    ],
)
def test_without_the_herd_each_release_wakes_one_client(recipe: Any, clients: int, events: int) -> None:
    """With the herd, a release wakes every client that is still there: 50 at first, then 49, and so on."""
    steps = steps_of(World.of(cast(clients, recipe=recipe, bare=True)), Rounds())
    assert sum(isinstance(step.choice, Deliver) and isinstance(step.choice.message, Event) for step in steps) == events
