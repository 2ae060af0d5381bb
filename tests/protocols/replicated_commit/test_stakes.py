"""The board of replicated commit marks what has gone wrong in a group, and only that."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.protocols.replicated_commit.teaching.board import board
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Crash


@pytest.mark.parametrize(
    ("story", "expected"),
    [
        ("commits", set()),
        ("votes-too-soon", {("p1", "forgot its yes")}),
        ("timeout-beside-log", {("coordinator", "copies disagree")}),
    ],
)
def test_a_group_shows_what_is_at_stake(story, expected):
    deck = deck_of(load_scenario(f"replicated-commit/{story}").perform())
    cards = [card for at in range(deck.last + 1) for card in deck.scene(at).cards]
    stakes = {(card.name, fact.text) for card in cards for fact in card.standing.facts if fact.look == "dashed"}
    assert stakes == expected


def test_a_balance_says_what_a_commit_has_yet_to_change():
    deck = deck_of(load_scenario("replicated-commit/commits").perform())
    facts = [[fact.text for fact in deck.scene(at).board.standings["p1"].facts] for at in (4, 6, 7)]
    assert facts == [[], ["will be 70"], []]


def test_a_vote_is_not_forgotten_while_its_sender_runs():
    deck = deck_of(load_scenario("replicated-commit/votes-too-soon").perform())
    world = deck.world(3)
    assert world.machines["a1"].up
    assert board(world).standings["p1"].facts == ()


def test_the_crash_of_a_follower_brings_no_news_of_a_leader():
    world = deck_of(load_scenario("replicated-commit/commits").perform()).world(3)
    assert board(world.take(Crash("a3"))).thought is None
