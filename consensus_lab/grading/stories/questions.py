"""A story of a prediction as it is drawn, in the terminal and on a lesson's page."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

from consensus_lab.board.deck import Deck
from consensus_lab.grading.predictions import Story
from consensus_lab.language.sentences import tr


@dataclass
class Question:
    """One story. The part before the question has a deck of its own, for even a layout could give the end away."""

    story: Story
    outcome: str

    @cached_property
    def beginning(self) -> Deck:
        stage = self.story.play(until_it_breaks_off=True)
        return Deck(stage.start, stage.steps)

    @cached_property
    def whole(self) -> Deck:
        """It has the same rounds up to the question."""
        deck = Deck(self.beginning.start, self.beginning.steps)
        deck.extend(self.story.play().steps[len(deck.steps) :])
        return deck

    @cached_property
    def end(self) -> int:
        """The round in which the outcome is seen. After it only time passes, and the picture stays as it is."""
        at, names = self.whole.last, self.whole.slide(self.whole.last).names
        while at > self.beginning.last + 1 and names[at] == tr("time passes") and not has_news(self.whole, at):
            at -= 1
        return at


def has_news(deck: Deck, at: int) -> bool:
    """Whether the picture changes in this round."""
    before, now = deck.scene(at - 1), deck.scene(at)
    return (before.board, before.cards, before.cuts) != (now.board, now.cards, now.cuts)
