"""The step view calls a node blocked only if no other node can end its wait."""

import pytest

from consensus_lab.scenarios.progress import as_blocked, blocked
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Crash


@pytest.mark.parametrize(
    ("story", "down", "label"),
    [("paxos/one-proposer", ["a1", "a2"], "no quorum: "), ("two-phase-commit/commits", ["coordinator"], "blocked: ")],
)
def test_a_proposer_lacks_a_quorum_but_a_participant_is_blocked(story, down, label):
    labels = set()
    for world in (step.world for step in load_scenario(story).perform().trace):
        for node in down:
            world = world.take(Crash(node))
        labels |= {as_blocked(world, "")} if blocked(world) else set()
    assert labels == {label}
