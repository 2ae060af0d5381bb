"""What the board of two copies shows."""

from consensus_lab.board.deck import deck_of
from consensus_lab.protocols.copies.teaching.board import board
from consensus_lab.scenarios.scenario import load_scenario


def story(name):
    return deck_of(load_scenario(f"copies/{name}").perform())


def tally(deck, at, node):
    return board(deck.world(at)).standings[node].tally


def test_a_consistent_copy_counts_the_other_only_when_its_answer_has_arrived():
    deck = story("both-agree")
    assert [tally(deck, at, "left").counted for at in (1, 2, 3)] == [("left",), ("left",), ("left", "right")]


def test_a_request_that_was_given_up_has_no_tally():
    deck = story("partition-consistent")
    assert tally(deck, deck.last, "left") is None


def test_versions_appear_only_when_the_copies_compare_them():
    deck = story("two-writers")

    def heads(at):
        return [column.head.text for column in deck.scene(at).board.body.columns.values()]

    assert "version" not in heads(deck.decisive)
    assert "version" in heads(deck.last)
