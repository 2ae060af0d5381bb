"""In a small window, the words beside the nodes make way for a column that the round's text names."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg import svg
from consensus_lab.board.terminal import draw_picture
from consensus_lab.scenarios.scenario import load_scenario

pytestmark = pytest.mark.long

BALLOT = r"\d\.p\d"


@pytest.mark.parametrize("story", ["paxos/vote-without-promise", "paxos/ballots-mixed", "paxos/four-ballots"])
def test_each_ballot_that_a_round_names_has_its_column_in_sight(story):
    deck = deck_of(load_scenario(story).perform())
    for slide in map(deck.slide, range(1, deck.last + 1)):
        heads = {column.head.text for column in slide.scene.board.body.columns.values()}
        named = heads.intersection(re.findall(BALLOT, f"{slide.sentence} {slide.narration}"))
        picture = draw_picture(slide, 80, 18).plain()
        for row_of_heads in re.findall(r".*[‹›].*", picture):
            assert named <= set(re.findall(BALLOT, row_of_heads)), f"{picture}\n{slide.sentence}"


@pytest.mark.parametrize("story", ["paxos/ballots-mixed", "paxos/four-ballots"])
def test_the_site_has_room_for_the_four_ballots_of_the_worked_example(story):
    deck = deck_of(load_scenario(story).perform())
    assert "‹" not in svg(deck.slide(deck.last))
