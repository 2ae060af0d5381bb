"""Styled text and the places that a click means. A page without a picture needs these, but no renderer."""

from collections.abc import Iterable
from typing import NamedTuple

from consensus_lab.board.text import width_of


class Span(NamedTuple):
    """Text in one style. The tone is a key of `legend.COLOURS`; filled text has the color of the ground on it."""

    text: str
    tone: str = "ink"
    bold: bool = False
    filled: bool = False


class Spot(NamedTuple):
    """A rectangle, and what a click on it means: a node, a message, the number of a round, or what a screen adds."""

    x: int
    y: int
    width: int
    height: int
    what: object


Line = list[Span]


def length_of(spans: Iterable[Span]) -> int:
    """The number of cells that these spans take."""
    return sum(width_of(span.text) for span in spans)
