"""What the board says after a lost disk, a repeated message, or an answer that comes too late."""

import pytest

from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import branch, gone_on


def said(deck):
    return " ".join(map(deck.sentence, range(deck.last + 1)))


def test_a_ballot_that_found_no_vote_was_not_given_up():
    text = said(branch("paxos/one-proposer", 2, "crash p1", "recover p1", rounds=7))
    assert "1.p1. p1 has abandoned" in text
    assert "2.p1. The first quorum reports no vote" in text


def test_a_repeated_promise_counts_once():
    deck = branch("paxos/one-proposer", 1, "crash a2", "crash a3", rounds=1, follows_story=False)
    inject(deck, "duplicate a1 -> p1 Promise")
    assert "counts each acceptor only once" in said(gone_on(deck, 1))


def test_a_write_that_times_out_is_not_undone():
    assert "is not undone" in said(branch("copies/both-agree", 2, "drop right -> left Kept", rounds=4))


@pytest.mark.parametrize(
    ("story", "at", "node"),
    [("two-phase-commit/commits", 3, "p2"), ("paxos/one-proposer", 5, "a1"), ("multi-paxos/normal", 6, "s2")],
)
def test_an_alarm_does_not_deny_a_vote_that_was_lost_with_its_disk(story, at, node):
    deck = branch(story, at, f"crash {node}", f"wipe {node}", rounds=1)
    assert {deck.scene(each).alarm for each in range(deck.last + 1)} == {""}


def test_a_disagreement_after_a_lost_disk_is_still_named():
    deck = branch("two-phase-commit/commits", 3, "crash p2", "wipe p2", "recover p2", rounds=3)
    assert deck.scene(deck.last).alarm.startswith("✗ Split decision: ")
