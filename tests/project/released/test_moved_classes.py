"""The files of 0.5.0 name classes and recipes by paths that have moved since. They still open."""

from pathlib import Path

import pytest

from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.scenarios.scenario import load_scenario

pytestmark = pytest.mark.long

CASTS = [
    ("paxos", "learners=1, acceptor=consensus_lab.mutants.paxos:NoPromiseCheck"),
    ("zookeeper", "clients=2, nodes=/lock, recipe=consensus_lab.problems.zookeeper:hold"),
    (
        "zookeeper",
        "recipe=consensus_lab.zookeeper.recipes.locks:Lock, caller=consensus_lab.zookeeper.simulation.called:Caller",
    ),
    ("replicated-log", "server=consensus_lab.protocols.replicated_log.multi_paxos:MultiPaxos"),
    ("zab", "peer=consensus_lab.protocols.zab.variants:ChangingPeer"),
]


@pytest.mark.parametrize(("protocol", "cast"), CASTS, ids=["wrong variant", "problem", "caller", "log", "reconfig"])
def test_a_story_file_and_a_trace_with_an_old_path_open(tmp_path: Path, protocol: str, cast: str):
    head = f"protocol: {protocol}\ncast: {cast}\n"
    story = tmp_path / "run.txt"
    story.write_text(f"title: A problem\n{head}\nrun for 0.05 s\n", "utf-8")
    performance = load_scenario(str(story)).perform()
    assert performance.failure is None

    lines = performance.text().splitlines()
    with_old_path = [f"cast: {cast}" if line.startswith("cast:") else line for line in lines]
    assert with_old_path != lines
    trace = tmp_path / "run.trace"
    trace.write_text("\n".join(with_old_path) + "\n", "utf-8")
    replayed = replay(*load_trace(trace))
    assert (replayed.diverged, replayed.changed) == (None, None)
    assert len(replayed.trace) == len(performance.trace)
