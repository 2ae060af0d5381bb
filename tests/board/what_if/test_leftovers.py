"""A what-if spends no click on an old message that its story has hidden, unless that message matters."""

from functools import partial

import pytest

from consensus_lab.board.deck import Deck
from tests.board.what_if import test_branches
from tests.board.what_if.every_fault import inject
from tests.board.what_if.test_branches import gone_on

branch = partial(test_branches.branch, follows_story=False)  # Otherwise the story would say which message is next.

WHAT_IFS = [
    ("paxos/value-adopted", 8, "crash a1", "p2 proposes red"),
    ("paxos/race-with-promises", 6, "crash p1", "reject red"),
    ("paxos/promise-survives-crash", 8, "crash a1", "reject red"),
    ("paxos/highest-wins", 11, "crash a2", "learn that blue is chosen"),
]


@pytest.mark.parametrize(("story", "at", "fault", "news"), WHAT_IFS)
def test_the_first_click_brings_news(story: str, at: int, fault: str, news: str):
    deck = branch(story, at, fault, rounds=1)
    assert news in deck.sentence(deck.last)
    assert "Prepare" not in {arrow.technical_name for arrow in deck.scene(deck.last).arrows}


@pytest.mark.parametrize(("story", "at", "fault"), [what_if[:3] for what_if in WHAT_IFS])
def test_only_the_rounds_differ_and_not_the_steps(story: str, at: int, fault: str):
    deck = branch(story, at, fault, rounds=0)
    replay = Deck(deck.start, deck.steps, deck.telling._replace(is_replay=True))  # A replay has no leftovers.
    taken = [(step.choice, step.now) for step in gone_on(deck, 3).steps]
    taken_by_replay = [(step.choice, step.now) for step in gone_on(replay, 3).steps]
    assert len(taken) > len(taken_by_replay)
    assert taken[: len(taken_by_replay)] == taken_by_replay


def test_the_caption_explains_a_promise_that_a_leftover_causes():
    deck = branch("paxos/race-with-promises", 6, "crash p1", rounds=2)
    assert "p2 asks a1 to promise" in deck.sentence(deck.last)
    assert "blue is chosen" in deck.headline(deck.last)


def test_the_leftovers_in_a_fold_that_a_fault_opens_get_no_round_either():
    deck = branch("paxos/highest-wins", 12, "crash l1", rounds=1, follows_story=True)
    assert "Prepare" not in {arrow.technical_name for arrow in deck.scene(deck.last).arrows}


def test_a_leftover_that_the_viewer_delivers_is_drawn():
    deck = branch("paxos/race-with-promises", 6, "deliver p1 -> a3 Prepare", rounds=0)
    assert "Prepare" in {arrow.technical_name for arrow in deck.scene(deck.last).arrows}


def test_a_branch_has_the_same_rounds_when_it_is_opened_again():
    deck = branch("paxos/highest-wins", 11, "deliver p1 -> a3 Accept", rounds=0)
    inject(deck, "crash a2")
    gone_on(deck, 5)
    reopened = Deck(deck.start, deck.steps, deck.telling)
    assert [each.numbers for each in reopened.rounds] == [each.numbers for each in deck.rounds]
