"""Takes away from a picture whatever would distract from the one event that its round is about."""

from __future__ import annotations

from collections.abc import Sequence

from consensus_lab.board.changes import without_lines_in_diagram
from consensus_lab.board.focus.event import with_one_event, with_surplus_explained
from consensus_lab.board.focus.words import with_few_words
from consensus_lab.board.slide import Scene


def focused(scene: Scene, texts: Sequence[str]) -> Scene:
    """The picture that goes with these `texts`, which are the round's sentence, narration and question.

    A picture with details keeps all of its arrows and words.
    """
    scene = with_surplus_explained(scene)
    if not scene.details:
        scene = with_one_event(scene)
        scene = with_few_words(scene, " ".join(texts))
    return without_lines_in_diagram(scene)
