"""Draws bytes with named fields. The lines wrap, and each field is a bar between its name and its value."""

import sys
from collections.abc import Sequence
from itertools import zip_longest
from typing import NamedTuple

from consensus_lab.board.slide import Frame, Scene
from consensus_lab.board.terminal.canvas import Area, Canvas, Span, colored, length_of
from consensus_lab.board.terminal.columns import Loss
from consensus_lab.board.terminal.motion import Moment
from consensus_lab.board.terminal.nodes import box_width, draw_node, state_lines
from consensus_lab.board.terminal.shapes import draw_chip
from consensus_lab.board.terminal.wires import WiringSpace
from consensus_lab.board.text import digits, width_of, wrapped
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Bytes, Chip, Field, Tone

LIMITS = (sys.maxsize, 16, 8, 4)
"""The bytes of a field that are shown: all of them, or fewer and fewer until the fields fit in the window."""


class FieldSlice(NamedTuple):
    """A field, or as much of it as fits in a line."""

    left: int
    width: int
    name: str
    digits: str
    value: str
    tone: Tone


def _in_lines(fields: Sequence[Field], width: int, most: int) -> list[list[FieldSlice]]:
    """A field that is wider than a line goes on in the next. Bytes beyond `most` are only counted."""
    lines: list[list[FieldSlice]] = []
    x = 0
    for field in fields:
        data = min(field.data.hex(" "), digits(field.data, most), key=width_of)
        parts = [wrapped(text, max(width - 2, 2)) or ("",) for text in (field.name, data, field.value)]
        for name, some_digits, value in zip_longest(*parts, fillvalue=""):
            size = max(map(width_of, (name, some_digits, value))) + 2
            if not lines or x + size > width:
                lines.append([])
                x = 0
            lines[-1].append(FieldSlice(x, size, name, some_digits, value, field.tone))
            x += size
    return lines


def _fitted(fields: Sequence[Field], width: int, height: int) -> tuple[list[list[FieldSlice]], int]:
    """The pieces that fit, at three lines each, and the number of fields at the end for which there is no room."""
    for most in LIMITS:
        lines = _in_lines(fields, width, most)
        if 3 * len(lines) <= height:
            return lines, 0
    kept = len(fields)
    while lines and 3 * len(lines) >= height:  # one line stays free, to say what is left out
        kept -= 1
        lines = _in_lines(fields[:kept], width, LIMITS[-1])
    return lines, len(fields) - kept


class BytesPlan:
    """The layout of a packet or a file: the nodes in one line, then the title and the fields."""

    loss = Loss.NOTHING

    def __init__(self, frame: Frame, width: int, height: int, heights: Sequence[int]) -> None:
        self.width = width

    def _draw_nodes(self, canvas: Canvas, scene: Scene) -> int:
        """Returns the first row below them."""
        x, y = 1, 0
        for card in scene.cards:
            size = box_width([card.name])
            words = [span for line in state_lines(card, 1, self.width - size - 3) for span in line]
            if x > 1 and x + size + 1 + length_of(words) > self.width:
                x, y = 1, y + 1
            draw_node(canvas, card, Area(x, y, size, 1))
            canvas.write(x + size + 1, y, *words)
            x += size + length_of(words) + 4
        return y + 2 if scene.cards else 0

    def draw(self, canvas: Canvas, index: int, height: int, moment: Moment) -> WiringSpace:
        """Draw a moment of the scene with this index. The bytes are the message, so no line is drawn for it."""
        body = moment.scene.board.body
        assert isinstance(body, Bytes)
        y = self._draw_nodes(canvas, moment.scene)
        for title in wrapped(body.title, self.width - 1):
            canvas.write(1, y, *colored(title, bold=True))
            y += 1
        lines, left_out = _fitted(body.fields, self.width, height - y)
        gap = int(y + 4 * len(lines) <= height and not left_out)
        for pieces in lines:
            y += gap
            for piece in pieces:
                canvas.write(piece.left + 1, y, Span(piece.name, piece.tone, bold=True))
                draw_chip(canvas, Area(piece.left, y + 1, piece.width, 1), Chip(piece.digits, piece.tone, "solid"))
                canvas.write(piece.left + 1, y + 2, *colored(piece.value))
            y += 3
        if left_out:
            canvas.write(1, y, Span(tr("Fields that need a larger window: {count}", count=left_out)))
        return WiringSpace({}, range(0), body=Area(0, 0, self.width, y))
