"""What the three bodies share: the place that they are given, and how they stack things in it."""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.board.slide import Card, Frame, Scene
from consensus_lab.board.terminal.canvas import Canvas, card_width
from consensus_lab.kernel import Address
from consensus_lab.kernel.picture import Chip


class Area(NamedTuple):
    left: int
    top: int
    width: int
    height: int


class Stack(NamedTuple):
    """Things below each other: the lines from the middle of one to the next, and the height of each."""

    number: int
    pitch: int
    size: int

    @property
    def height(self) -> int:
        return self.pitch * (self.number - 1) + self.size if self.number else 0

    def middles(self, top: int, height: int) -> list[int]:
        """The middle line of each, if all are centred in this height."""
        first = top + max(0, height - self.height) // 2 + self.size // 2
        return [first + place * self.pitch for place in range(self.number)]


def stack(count: int, height: int) -> Stack:
    """The largest things that fit. Single lines are returned even if they do not fit."""
    sizes = ((7, 5), (6, 5), (5, 3), (4, 3), (3, 3), (2, 1))
    fitting = (Stack(count, pitch, size) for pitch, size in sizes if size < 5 or height >= 24)
    return next((each for each in fitting if each.height <= height), Stack(count, 1, 1))


def with_role(card: Card) -> Card:
    """A node that has no row in the body says at least what it is."""
    is_plain = card.badge.text or card.role.lower() == card.name.lower()
    return card if is_plain else card._replace(badge=Chip(card.role, "grey"))


def cards_width(frame: Frame, nodes: tuple[Address, ...], size: int, roles: bool) -> int:
    """The width of these nodes' cards in every scene."""
    cards = {card for scene in frame.scenes for card in scene.cards if card.name in nodes}
    return card_width(map(with_role, cards) if roles else cards, size, any(scene.sides for scene in frame.scenes))


def draw_card(canvas: Canvas, scene: Scene, card: Card, x: int, y: int, width: int, size: int) -> None:
    """A node is bright if it takes part in the round, and has scissors if it is not on the largest side."""
    is_active = any(card.name in arrow[:2] for arrow in scene.arrows)
    is_cut_off = bool(scene.sides) and card.name not in max(scene.sides, key=len)
    canvas.card(x, y, width, card, size, is_active, is_cut_off)
