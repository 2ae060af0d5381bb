"""Keeps the highlight for the changes that a round's event explains. Where everything is marked, nothing stands out."""

from collections.abc import Collection
from dataclasses import replace

from consensus_lab.board.slide import Card, Scene, is_at_stake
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


def with_quiet_absentees(scene: Scene) -> Scene:
    """An old pause is gray. And a node that was already down has not changed, even if the board rewords its row."""
    cards = []
    for card in scene.cards:
        if card.status == "paused" and not card.event and card.badge.tone == "amber":
            card = card._replace(badge=card.badge._replace(tone="grey"))
        cards.append(card)
    scene = replace(scene, cards=tuple(cards))
    grid = scene.board.body
    if not isinstance(grid, Grid):
        return scene
    down = {card.name for card in cards if card.status == "down" and not card.event}
    cells = {(row, key): chip._replace(new=False) if row in down else chip for (row, key), chip in grid.cells.items()}
    return replace(scene, board=scene.board._replace(body=grid._replace(cells=cells)))


def without_writing_on_nodes(scene: Scene) -> Scene:
    """Beside speech, a node says "writing" only if that explains a dashed box in its row."""
    if scene.bubble is None:
        return scene
    cells = scene.board.body.cells if isinstance(scene.board.body, Grid) else {}
    with_unsaved_box = {row for (row, _), chip in cells.items() if chip.unsaved}
    cards = [card if card.name in with_unsaved_box else card._replace(writing=False) for card in scene.cards]
    return replace(scene, cards=tuple(cards))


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
    return chip if is_at_stake(chip) else chip._replace(new=False, settled=False)
