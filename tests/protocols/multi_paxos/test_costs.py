"""What a command costs, measured from traces, against the textbook's formula (N15)."""

import pytest

from consensus_lab.kernel import Cost
from consensus_lab.protocols.multi_paxos import (
    REQUESTS,
    command_cost,
    one_request,
    pipelined_command_cost,
    read_cost,
    some_commands,
)
from consensus_lab.scenarios.costs import measure, settled
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.sim.pickers import Rounds, steps_of

SIZES = pytest.mark.parametrize("servers", [2, 3, 4, 5])


def to_rest(world: World) -> list[WorldStep]:
    """In rounds, until only timers are left."""
    return list(steps_of(world, Rounds(), until=lambda world: world.at_rest))


def minus(more: Cost, less: Cost) -> Cost:
    return Cost(*(a - b for a, b in zip(more, less, strict=True)))


@SIZES
@pytest.mark.parametrize("variant", REQUESTS)
def test_a_request_to_a_leader_costs_a_phase_2_or_less_and_no_phase_1(variant: str, servers: int):
    ensemble = one_request(variant, servers)
    ((to, request),) = ensemble.requests
    asked = settled(ensemble).step(Submit(to, request))
    steps = [asked, *to_rest(asked.world)]
    assert measure(steps) == REQUESTS[variant](servers)
    assert len(steps[-1].world.answers) == 1


@SIZES
def test_one_command_after_another_costs_the_same_again(servers: int):
    """But for the delays: the second is proposed as soon as the first is chosen, and not when all know of it."""
    costs = [measure(to_rest(World.of(some_commands(servers, commands)))) for commands in (1, 2, 5)]
    again = command_cost(servers)._replace(delays=2)
    assert minus(costs[1], costs[0]) == again
    assert minus(costs[2], costs[1]) == Cost(*(3 * part for part in again))


def at_once(servers: int, commands: int) -> Cost:
    """Phase 1 is over, and then all commands are submitted before anything else happens."""
    prelude = to_rest(World.of(some_commands(servers, 0)))
    world, steps = prelude[-1].world, prelude
    for to, request in some_commands(servers, commands).requests:
        steps.append(world.step(Submit(to, request)))
        world = steps[-1].world
    return measure([*steps, *to_rest(world)])


@SIZES
def test_of_commands_at_once_each_proposal_brings_the_news_of_the_ones_before(servers: int):
    assert minus(at_once(servers, 2), at_once(servers, 1)) == pipelined_command_cost(servers)
    assert minus(at_once(servers, 6), at_once(servers, 2)).messages == 4 * pipelined_command_cost(servers).messages


def test_the_formulas_for_three_servers():
    assert command_cost(3) == Cost(messages=6, forced=3, delays=3, round_trips=1)
    assert pipelined_command_cost(3) == Cost(messages=4, forced=3, delays=0, round_trips=0)
    assert read_cost(3) == Cost(messages=4, forced=0, delays=0, round_trips=1)
