"""The chapter on replicated groups says what the runs do."""

import re

import pytest

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols.replicated_commit.messages import Lock, Locked, Request
from consensus_lab.protocols.replicated_commit.teaching import wrong_variants
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.staging import carry, lose, settle
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.pickers import Seeded
from consensus_lab.site.sources import SOURCES


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_it_shows_every_story_and_names_only_mistakes_that_exist(folder):
    page = (SOURCES / folder / "replicated-commit.md").read_text("utf-8")
    stories = {name for name in scenario_files() if name.startswith("replicated-commit/")}
    assert set(re.findall(r"<!-- trace: (\S+)", page)) == stories
    mistakes = re.findall(r"(?m)^\| `(\w+)` \|", page)
    assert len(mistakes) == 5
    assert set(mistakes) <= set(vars(wrong_variants))


@pytest.fixture
def stage():
    """Both shards have logged the question, and their votes are in flight."""
    stage = Stage(cast(clients=1), Seeded(1))
    settle(stage)
    stage.take("submit c1 Call")
    carry(stage, Request)
    carry(stage, Lock)
    return stage


@pytest.mark.long
def test_the_next_leader_tells_a_decision_that_its_predecessor_took_along(stage):
    carry(stage, Locked)
    lose(stage, stage.cast.addresses)
    stage.take("crash s1")
    stage.run(until="a1 decided Commit(T1)")
    stage.run(until="b1 decided Commit(T1)")
    assert not stage.violations


@pytest.mark.long
def test_a_shard_that_loses_its_majority_after_its_yes_delays_only_itself(stage):
    stage.take("crash a1")
    stage.take("crash a2")
    stage.run(seconds=1)
    assert stage.world.processes["b1"].machine.balance == 130
    assert stage.world.processes["a3"].machine.lock is not None
    stage.take("recover a2")
    stage.run(until="a3 decided Commit(T1)")


@pytest.mark.long
def test_votes_that_only_a_crashed_leader_has_heard_end_in_an_abort(stage):
    lose(stage, ("s2", "s3"))
    stage.take("crash s1")
    stage.run(until="s2 decided Abort(T1)")


@pytest.mark.long
def test_a_leader_that_is_cut_off_cannot_decide(stage):
    stage.take("partition s1 | s2 s3 a1 a2 a3 b1 b2 b3 c1")
    stage.run(seconds=2.5)
    stage.expect("s2 decided Commit(T1)")
    stage.expect("not s1 decided Abort(T1)")
    assert stage.world.processes["s1"].heard, "its timeout has happened, but is in no log"
