"""The picture at a question shows the messages that the question is about."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.terminal import draw_picture
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.scenario import from_text, load_scenario

STORIES = [name for name, file in scenario_files().items() if re.search(r"\nask .*\ndraw ", file.read_text("utf-8"))]


@pytest.mark.soak(in_ci=["voting/accept-every", "paxos/race-with-promises"], covering="proposals that cross replies")
@pytest.mark.parametrize("name", STORIES)
def test_a_small_terminal_draws_each_message_that_a_question_names(name: str):
    story = load_scenario(name).perform()
    deck = deck_of(story)
    for cursor, poll in story.polls.items():
        slide = deck.slide(deck.round_of(cursor))
        picture = draw_picture(slide, 80, 16).plain()
        arrows = {(arrow.sender, arrow.to, arrow.technical_name): arrow for arrow in slide.scene.arrows}
        for message in poll.drawn:
            assert re.search(rf"{re.escape(arrows[message].token.text)}[\])]", picture)
        assert "not drawn" not in picture


@pytest.mark.parametrize("messages", ["Accepted", "Accept from p2", "Accept to a9"])
def test_a_question_cannot_show_a_message_that_is_not_in_flight(messages: str):
    text = f"title: Mine\nprotocol: voting\n\nsubmit p1 Propose\nask Which? | *red | blue\ndraw {messages}\n"
    assert f"no {messages} is in flight" in from_text(text, "mine.txt").perform().failure
