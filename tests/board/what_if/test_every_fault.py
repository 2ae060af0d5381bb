"""Every single fault at every round of every story gives a true branch. CI plays a fixed sample, and the soak all."""

import pytest

from consensus_lab.scenarios.catalogue import scenario_files
from tests.board.what_if import every_fault
from tests.board.what_if.every_fault import Proof, summary

pytestmark = pytest.mark.long


@pytest.mark.parametrize("story", scenario_files())
@pytest.mark.sample(every=7)
def test_every_fault_at_every_round(story, amount):
    proof = Proof(story).run(every=amount(200, soak=1))
    print(summary(proof.counts))
    assert proof.counts["branches"]
    assert not proof.failures, "\n".join(proof.failures)


@pytest.mark.sample(every=31)
@pytest.mark.parametrize("story", scenario_files())
def test_all_30_rounds_without_the_shortcuts(story, first_seed):
    proof = Proof(story, literal=True).run(every=200, seed=first_seed)
    assert not proof.failures, "\n".join(proof.failures)


@pytest.mark.parametrize(
    ("story", "finding"),
    [
        ("zab/normal", "progress:"),
        ("election/three-servers-start", "progress:"),
        ("zookeeper/exclusive-lock", "session:"),
    ],
)
def test_it_refutes_branches_that_stay_as_trimmed_as_their_story(story, finding, monkeypatch):
    monkeypatch.setattr("consensus_lab.board.branches.leave_story", lambda world: [])
    monkeypatch.setattr(every_fault, "leave_story", lambda world: [])
    proof = Proof(story)
    last = proof.story.last
    for fault in every_fault.faults_in(proof.story.world(last))[-2:]:
        proof.try_out(every_fault.branch_at(proof.story, last), last, fault)
    assert any(failure.startswith(finding) for failure in proof.failures)
