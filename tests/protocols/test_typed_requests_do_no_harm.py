"""A request that a viewer types is refused or handled, and never makes a correct protocol violate an invariant."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.free.boards import free_board
from consensus_lab.scenarios.free.typed import request_of
from consensus_lab.sim.pickers import Seeded


@pytest.mark.parametrize(
    ("protocol", "lines"),
    [
        ("paxos", ["nothing"]),
        ("paxos", ["0", "pizza"]),
        ("ping", ["A1", "A1"]),
        ("ping", ["Z9", "A2"]),
        ("clocks", ["double", "double", "deposit 0"]),
        ("two-phase-commit", ["Begin(T1)"]),
    ],
)
def test_an_odd_request_is_handled(protocol, lines):
    world = free_board(protocol).perform().start
    steps = []
    for line in lines:
        steps.append(world.step(request_of(line, world.cast.addresses[0], world, steps)))
        world = steps[-1].world
    picker = Seeded(1)
    for _ in range(200):
        pick = picker.pick(world)
        if pick is None:
            break
        world = world.take(*pick)
        assert not world.violations()
    assert world.decisions


@pytest.mark.parametrize(
    ("protocol", "line"),
    [
        ("paxos", "Decided(pizza)"),
        ("two-phase-commit", "Begin(T2)"),
        ("three-phase-commit", "Commit(T1)"),
        ("clocks", "Deposit(x)"),
    ],
)
def test_what_no_client_could_ask_is_refused(protocol, line):
    world = free_board(protocol).perform().start
    with pytest.raises(BadInput):
        request_of(line, world.cast.addresses[0], world, [])
