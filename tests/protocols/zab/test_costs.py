"""What a write and a new epoch cost is what the formulas say (N15)."""

from dataclasses import replace

import pytest

from consensus_lab.protocols.zab import REQUESTS, cast, epoch_cost, has_elected, one_epoch, one_request, write_cost
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import Increment, WriteRequest, ZabState
from consensus_lab.scenarios.costs import measure, measure_since, settled
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.sim.conditions import IN_STEP
from consensus_lab.sim.pickers import Rounds, Seeded, play

SIZES = pytest.mark.parametrize("voters", [2, 3, 4, 5])


def written(world: World, to: str, number: int) -> list[WorldStep]:
    first = world.step(Submit(to, WriteRequest(1, number, Increment())))
    return [first, *play(first.world, Rounds(), until=lambda world: world.at_rest)]


@SIZES
@pytest.mark.parametrize("variant", REQUESTS)
def test_a_write_costs_three_messages_a_follower_and_one_forced_record_a_disk(variant: str, voters: int):
    ensemble = one_request(variant, voters)
    ((to, _),) = ensemble.requests
    assert measure(written(settled(ensemble), to, 1)) == REQUESTS[variant](voters)


def test_one_write_after_another_costs_the_same_again():
    first = written(settled(cast(3)), "n3", 1)
    rested = {me: replace(machine, depth=0) for me, machine in first[-1].world.machines.items()}
    second = written(replace(first[-1].world, machines=rested), "n3", 2)
    assert measure(second) == measure(first) == write_cost(3)


@SIZES
def test_a_new_epoch_costs_what_the_paper_says_and_a_connection(voters: int):
    """Delays are from the end of the election until all serve, round trips until all is said."""
    trace = play(World.of(one_epoch(voters)), Seeded(1, IN_STEP))
    assert {peer.zab_state for peer in peers(trace[-1].world).values()} == {ZabState.BROADCAST}
    assert measure_since(has_elected, trace) == epoch_cost(voters)
