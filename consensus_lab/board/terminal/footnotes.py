"""Moves words that are too wide for a picture below it. A user's value can be of any length, and is never cut."""

from __future__ import annotations

from dataclasses import replace

from consensus_lab.board.slide import Frame, Scene
from consensus_lab.board.text import width_of
from consensus_lab.kernel.picture import Chip, Column, Grid, Tree


def with_footnotes(frame: Frame, widest: int) -> tuple[Frame, list[str]]:
    """The frame with a number in place of each text that is wider than this, and the footnotes of each scene."""
    changed = [_scene(scene, widest) for scene in frame.scenes]
    return Frame(tuple(scene for scene, _ in changed), frame.texts), [notes for _, notes in changed]


def _scene(scene: Scene, widest: int) -> tuple[Scene, str]:
    notes: dict[str, str] = {}

    def text(words: str) -> str:
        return notes.setdefault(words, f"*{len(notes) + 1}") if width_of(words) > widest else words

    def chip(one: Chip) -> Chip:
        return one._replace(text=text(one.text))

    body = scene.board.body
    if isinstance(body, Grid):
        columns = {key: Column(*map(chip, column)) for key, column in body.columns.items()}
        body = body._replace(columns=columns, cells={place: chip(one) for place, one in body.cells.items()})
    elif isinstance(body, Tree):
        items = {
            path: item._replace(chip=chip(item.chip), detail=text(item.detail)) for path, item in body.items.items()
        }
        body = body._replace(items=items)
    cards = tuple(
        card._replace(badge=chip(card.badge), role=card.role * (width_of(card.role) <= widest)) for card in scene.cards
    )
    footnotes = "   ".join(f"{mark} {words}" for words, mark in notes.items())
    return replace(scene, board=scene.board._replace(body=body), cards=cards), footnotes
