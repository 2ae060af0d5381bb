"""Keeps the highlight for the changes that a round's event explains. Where everything is marked, nothing stands out."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from consensus_lab.board.slide import Card, Scene
from consensus_lab.kernel import Address
from consensus_lab.presentation.picture import Chip, Grid

MOST_HIGHLIGHTS = 4
"""In a picture with more changes than this, the senders of the messages lose their highlights, too."""


def with_few_highlights(scene: Scene) -> Scene:
    """Unmark the changes of the nodes that take no part in the event. They still show their new state."""
    bright = [arrow for arrow in scene.arrows if not arrow.is_faint]
    actors = {card.name for card in scene.cards if card.event}
    if not (bright or actors) or not isinstance(scene.board.body, Grid):
        return scene
    if scene.bubble and scene.bubble.is_thought:
        actors.add(scene.bubble.speaker)
    actors |= {arrow.to if arrow.fate == "arrived" else arrow.sender for arrow in bright}
    scene = _highlighting_only(actors | {arrow.sender for arrow in bright}, scene)
    return _highlighting_only(actors, scene) if _count_highlights(scene) > MOST_HIGHLIGHTS else scene


def _count_highlights(scene: Scene) -> int:
    chips = [chip for card in scene.cards for chip in (card.badge, *card.standing.facts)]
    if isinstance(scene.board.body, Grid):
        chips += scene.board.body.cells.values()
    return sum(chip.new or chip.settled for chip in chips)


def _highlighting_only(nodes: Collection[Address], scene: Scene) -> Scene:
    grid = scene.board.body
    assert isinstance(grid, Grid)
    others = {card.name for card in scene.cards if card.name not in nodes and card.status != "paused"}
    cards = tuple(_unmarked_card(card) if card.name in others else card for card in scene.cards)
    cells = {(row, key): _unmarked(chip) if row in others else chip for (row, key), chip in grid.cells.items()}
    return replace(scene, cards=cards, board=scene.board._replace(body=grid._replace(cells=cells)))


def _unmarked_card(card: Card) -> Card:
    facts = tuple(map(_unmarked, card.standing.facts))
    return card._replace(badge=_unmarked(card.badge), standing=card.standing._replace(facts=facts))


def _unmarked(chip: Chip) -> Chip:
    is_at_stake = chip.tone == "red" and chip.look == "dashed"
    return chip if is_at_stake else chip._replace(new=False, settled=False)
