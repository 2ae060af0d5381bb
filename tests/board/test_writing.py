"""A board says in a word what is not on disk yet. The pencil belongs to sequence diagrams, where it means "saved"."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.legend import marks
from consensus_lab.board.svg import svg
from consensus_lab.board.terminal import draw
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import PENCIL
from consensus_lab.scenarios.scenario import load_scenario
from tests.board.svg.reading import Reading


def pictures_of(story: str) -> list[str]:
    """The text of all rounds in a small terminal, and on the site."""
    deck = deck_of(load_scenario(story).perform())
    slides = [deck.slide(at) for at in range(deck.last + 1)]
    drawings = [draw(slide, 80, 24, keys="q") for slide in slides]
    in_terminal = [line for drawing in drawings for line in drawing.plain().splitlines()[: drawing.words]]
    on_site = [words for slide in slides for words in Reading(svg(slide)).words]
    return [" ".join(in_terminal), " ".join(on_site)]


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize(
    ("story", "word"),
    [
        ("zab/snapshot-that-cannot-be-cut", "writing"),  # a fact
        ("multi-paxos/no-slot-twice", "writing"),  # a cell
        ("zookeeper/session-created", "writing"),  # a tree
        ("paxos/promise-forgotten", "unsaved"),  # These nodes never begin to write.
        ("raft/vote-forgotten", "unsaved"),
    ],
)
def test_both_renderers_use_a_word_and_no_pencil(story, word, language):
    with speaking(language):
        for text in pictures_of(story):
            assert tr(word) in text
            assert PENCIL not in text


def test_the_legend_of_a_board_has_no_pencil():
    assert PENCIL not in [mark.sign for mark in marks().values()]
