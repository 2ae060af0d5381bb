"""The boards of Raft and of the first subjects draw what is at stake, and only while it is."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.scenarios.scenario import load_scenario


def red_words(scene):
    """The red facts and boxes of a picture, each with its node. The value "red" is none of them."""
    chips = [(card.name, fact) for card in scene.cards for fact in card.standing.facts]
    chips += [(row, chip) for (row, _), chip in scene.board.body.cells.items()]
    values = [chip for _, chip in chips if "red" in chip.text.split() and chip.look != "dashed"]
    return {f"{node}: {chip.text}" for node, chip in chips if chip.tone == "red" and chip not in values}


@pytest.mark.parametrize(
    ("story", "first_round", "words"),
    [
        ("raft/election-restriction", 5, {"s5: lacks A"}),
        ("raft/any-log-wins", 4, {"s3: lacks A"}),
        ("raft/figure-7", 2, {"s6: conflict", "s7: conflict"}),
        ("raft/figure-8", 14, {"s5: B, not A"}),
        ("raft/stale-leader", 3, {"s1: stale value A", "s1: none", "s1: lacks B"}),
        ("copies/partition-available", 3, {"right: stale read"}),
        ("copies/two-writers", 6, {"left: red is lost"}),
        ("clocks/on-arrival", 4, {"r1: 300", "r2: 300", "r3: 250"}),
        ("transactions/read-uncommitted", 5, {"t2: 70+50"}),
        ("transactions/read-committed", 8, {"t2: now 70"}),
        ("transactions/lost-update", 11, {"t1: +10 is lost"}),
        ("transactions/deadlock", 8, {"t1: deadlock with t2", "t2: deadlock with t1"}),
    ],
)
def test_what_is_at_stake_turns_red_in_its_round(story, first_round, words):
    deck = deck_of(load_scenario(story).perform())
    assert not any(red_words(deck.scene(at)) for at in range(first_round))
    assert red_words(deck.scene(first_round)) == words


@pytest.mark.parametrize("story", ["raft/normal", "copies/both-agree", "clocks/by-stamp", "transactions/serializable"])
def test_a_run_without_harm_has_nothing_red(story):
    deck = deck_of(load_scenario(story).perform())
    assert not any(red_words(deck.scene(at)) for at in range(deck.last + 1))


def test_the_store_says_why_a_write_waits_and_why_it_goes_on():
    deck = deck_of(load_scenario("transactions/deadlock").perform())
    assert "t1 must wait" in deck.scene(7).board.thought.text
    assert "t2's waiting write can run" in deck.scene(10).board.thought.text


def test_a_lock_on_a_search_is_not_called_a_lock_on_an_account():
    standings = deck_of(load_scenario("transactions/serializable").perform()).scene(7).board.standings
    assert [standings[me].facts[0].text for me in ("t1", "t2")] == ["waits to write Eve", "locked the list"]
