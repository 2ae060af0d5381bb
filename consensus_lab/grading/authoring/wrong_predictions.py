"""Wrong answers to every prediction: the same claim for all stories, and a text that is not a claim."""

from __future__ import annotations

from consensus_lab.grading.predictions import Prediction, Story


class NamesTheFirst(Prediction):
    def foretell(self, story: Story) -> str:
        return story.claims[0]


class NamesTheLast(Prediction):
    def foretell(self, story: Story) -> str:
        return story.claims[-1]


class NamesNoClaim(Prediction):
    def foretell(self, story: Story) -> str:
        return f"it ends well: {story.claims[0]}"


WRONG = (NamesTheFirst, NamesTheLast, NamesNoClaim)
