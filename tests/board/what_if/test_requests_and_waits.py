"""Which requests a branch makes, and what it says about those who asked or still wait."""

import pytest

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.scenarios.free.experiments import carry_out, typed
from consensus_lab.scenarios.progress import blocked
from consensus_lab.sim import Submit
from consensus_lab.site.browser.live_story import LiveStory, as_written
from tests.board.what_if.test_branches import branch, gone_on
from tests.board.what_if.test_classic_what_ifs import said

STORY = "transactions/commits"  # its cast also has a transaction for t2


def asked(deck):
    return [step.choice.to for step in deck.steps if isinstance(step.choice, Submit)]


def test_an_early_branch_keeps_the_requests_that_its_story_makes_without_naming_them():
    assert asked(branch("paxos/storm", 0, "crash a1", rounds=6)) == ["p1", "p2", "p3"]


@pytest.mark.parametrize("change", ["rule", "anew"])
def test_only_a_new_start_brings_back_the_requests_that_a_story_leaves_out(change):
    live = LiveStory(STORY)
    if change == "rule":
        rule = next(iter(as_written(STORY)[1]))
        live = LiveStory(STORY, {rule: live.source(rule) + "\n# edited\n"})
    live.follow({"origin": {"fresh": change == "anew"}, "taken": []}, print)
    assert ("t2" in asked(gone_on(live.runs[0].deck, 3))) == (change == "anew")


def test_a_value_was_proposed_even_if_its_proposer_has_lost_its_disk():
    deck = branch("paxos/one-proposer", 7, "crash p1", "wipe p1", "recover p1", rounds=0)
    start, kept, new = carry_out(typed("blue", "p1", deck.start, deck.steps), deck.start, deck.steps)
    later = gone_on(Deck(start, [*kept, *new], StoryNarration().up_to(0)), 12)
    assert not [violation for step in later.steps for violation in step.world.violations()]


def test_a_participant_that_cannot_ask_is_blocked_only_if_the_decision_will_not_come_unasked():
    deck = branch("two-phase-commit/commits", 1, "cut p1 -> coordinator", rounds=5)
    assert not any(blocked(step.world) for step in deck.steps)
    faults = "cut p1 -> coordinator", "crash coordinator", "recover coordinator"
    assert blocked(branch("two-phase-commit/commits", 2, *faults, rounds=0).steps[-1].world).startswith("p1 waits")


def test_one_retry_is_not_told_as_many():
    deck = branch("multi-paxos/lease", 2, "crash s1", "recover s1", rounds=16, follows_story=False)
    assert "c2 sends Request again" in said(deck)
