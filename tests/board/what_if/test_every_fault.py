"""Every single fault at every round of every story gives a true branch. CI tries a few, and the soak all."""

from dataclasses import replace

import pytest

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim.faults import Crash
from tests.board.named_stories import each_protocol_in_ci
from tests.board.true_sentences import untruths
from tests.board.what_if import every_fault, promises
from tests.board.what_if.every_fault import Proof, summary

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("has_chinese")]


@each_protocol_in_ci
@pytest.mark.parametrize("story", scenario_files())
def test_every_fault_at_every_round(story, amount):
    proof = Proof(story).run(every=amount(200, soak=1))
    print(summary(proof.counts))
    assert proof.counts["branches"]
    assert not proof.failures, "\n".join(proof.failures)


@pytest.mark.soak(
    in_ci=["two-phase-commit/commits", "paxos/one-proposer", "zab/one-write", "zookeeper/exclusive-lock"],
    covering="protocols that come to rest, heartbeats and sessions",
)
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
    for module in ("branches", "left_alone"):
        monkeypatch.setattr(f"consensus_lab.board.{module}.leave_story", lambda world: [])
    proof = Proof(story)
    last = proof.story.last
    for fault in every_fault.faults_in(proof.story.world(last))[-2:]:
        proof.try_out(every_fault.branch_at(proof.story, last), last, fault)
    assert any(failure.startswith(finding) for failure in proof.failures)


@pytest.mark.parametrize(
    ("story", "is_excused"),
    [
        ("ping/stuck", True),
        ("paxos/duel-without-end", True),
        ("paxos/without-p1", True),
        ("three-phase-commit/waits-in-doubt", True),
        ("ping/booked-once", False),  # it replaces a rule, too, but comes to an end
        ("paxos/majority-lost", False),  # it ends in a wait, but one that a repair ends
    ],
)
def test_only_a_story_that_shows_a_stall_owes_no_progress(story, is_excused):
    assert promises.is_stuck_on_purpose(load_scenario(story).perform()) == is_excused


def test_a_stall_of_the_protocols_own_rules_is_no_excuse():
    performance = load_scenario("ping/stuck").perform()
    as_if_its_own = replace(performance.scenario.cast, parameters={})
    scenario = replace(performance.scenario, cast=as_if_its_own)
    assert not promises.is_stuck_on_purpose(replace(performance, scenario=scenario))


def test_every_branch_of_a_story_that_is_stuck_on_purpose_is_true():
    assert not Proof("ping/stuck").run().failures


@pytest.mark.parametrize("crash_at", [0, 2])
def test_a_write_gets_no_answer_only_if_it_is_sent_to_a_store_that_is_down(crash_at):
    said = "The store is down, so the write of c1 gets no answer."
    proof = Proof("zookeeper/holder-paused")
    deck = every_fault.branch_at(proof.story, crash_at)
    assert not list(proof.findings(deck, (Crash("store"),)))
    [at] = (at for at in range(deck.last + 1) if said in deck.sentence(at))
    assert untruths(deck, at, said.replace("c1", "c2")), "c2 does not write in this round"
    assert untruths(deck, at - 1, said), "c1 has not written yet"
    assert untruths(deck, at, "c1 is down.")

    healthy = proof.story
    writes = (number for number, step in enumerate(healthy.steps, 1) if "Write(" in step.outcome)
    objections = untruths(healthy, healthy.round_of(next(writes)), said.replace("c1", "c2"))
    assert len(objections) == 2, "the store is up, and will answer"
