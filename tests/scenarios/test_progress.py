"""Who waits for what, who is blocked, and where two quorums meet."""

import pytest

from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.scenarios.progress import blocked, described, held_up, meetings, waits
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Crash, Pause, World
from consensus_lab.sim.pickers import Rounds, steps_of


def world_after(name: str, steps: int) -> World:
    return load_scenario(name).perform().trace[steps - 1].world


def test_participants_are_blocked_without_their_coordinator_and_not_before() -> None:
    name = "two-phase-commit/coordinator-crashes-undecided"
    assert blocked(world_after(name, 5)) == ""
    assert blocked(world_after(name, 6)) == "p1 and p2 wait for the decision from coordinator, which is down"


def test_three_phase_commit_waits_where_two_phase_commit_is_blocked() -> None:
    worlds = [step.world for step in load_scenario("three-phase-commit/coordinator-crashes-prepared").perform().trace]
    assert {blocked(world) for world in worlds} == {""}
    assert "p1 and p2 wait for the decision from coordinator, which is down" in map(held_up, worlds)


def test_a_coordinator_that_may_still_abort_waits_and_a_paused_node_is_not_down() -> None:
    world = world_after("two-phase-commit/commits", 1).take(Pause("p1"))
    assert blocked(world) == ""
    assert held_up(world) == "coordinator waits for votes from p1, which is paused"


@pytest.mark.parametrize(
    ("protocol", "variant", "blocks"),
    [
        ("two-phase-commit", {}, True),
        ("two-phase-commit", {"variant": "cooperative"}, True),
        ("three-phase-commit", {}, False),
        ("three-phase-commit", {"variant": "termination"}, False),
    ],
)
def test_a_node_that_is_called_blocked_never_decides(protocol: str, variant: dict[str, str], blocks: bool) -> None:
    """The coordinator crashes after each step in turn. In the end exactly the undecided nodes are called blocked."""
    ever = set()
    for step in steps_of(World.of(make_cast(protocol, variant.items())), Rounds(), steps=40):
        worlds = [later.world for later in steps_of(step.world.take(Crash("coordinator")), Rounds(), steps=50)]
        called = [{wait.node for wait in waits(world) if wait.blocked} for world in worlds]
        if worlds:
            undecided = set(worlds[-1].processes) - {decision.node for decision in worlds[-1].decisions}
            assert set().union(*called) == called[-1] == undecided
            ever |= undecided
    assert bool(ever) == blocks


def test_a_majority_that_is_left_is_not_blocked() -> None:
    world = world_after("paxos/duel", 2)
    one = world.take(Crash("a3"))
    assert [wait.missing for wait in waits(one)] == [2]
    assert blocked(one) == ""
    both = one.take(Crash("a2"))
    assert blocked(both) == "p1 waits for promises for 1.p1 from a2 and a3, which are down"
    (wait,) = waits(both)
    assert described(wait).endswith("none so far, and a2 and a3 cannot answer")


@pytest.mark.parametrize(
    ("name", "sentence"),
    [("paxos/duel", "p1 and p2 meet in a1 and a2"), ("paxos/quorums-that-do-not-meet", "p1 and p2 do not meet")],
)
def test_two_quorums_meet_or_do_not(name: str, sentence: str) -> None:
    seen = {meeting for step in load_scenario(name).perform().trace for meeting in meetings(step.world)}
    assert sentence in seen
