"""The row of keys at the foot of a page, on which the user can also click."""

from collections.abc import Iterable
from typing import NamedTuple

from consensus_lab.board.spans import Span
from consensus_lab.tui.board.sheet import Sheet


class Pressed(NamedTuple):
    """The meaning of a click or of an entry that does what a key does."""

    action: str


Offer = tuple[str, str]
"""The words for a key, such as "← back", and its action."""


def key_row(main: Offer, others: Iterable[Offer], width: int) -> Sheet:
    """The key that comes next as a button, and then the other keys."""
    words, action = main
    parts = [(Span(f" {words} ", bold=True, filled=True), Pressed(action) if action else None)]
    parts += [(Span(words, "grey"), Pressed(action) if action else None) for words, action in others]
    return Sheet().flow(parts, width, gap=2)
