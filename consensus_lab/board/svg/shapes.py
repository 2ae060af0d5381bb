"""The elements of a picture, each as a line of SVG. Most come again in every round, so they are cached."""

from __future__ import annotations

from functools import lru_cache
from html import escape
from math import atan2, degrees
from typing import NamedTuple

from consensus_lab.board.svg.text import Block, block, line_height, width_of
from consensus_lab.kernel.picture import COLOUR_WORD, Chip

Point = tuple[float, float]
PAD = 5
"""Between the text of a chip and its edge."""


class Box(NamedTuple):
    """A rectangle."""

    left: float
    top: float
    right: float
    bottom: float

    @property
    def width(self) -> float:
        """From left to right."""
        return self.right - self.left

    @property
    def height(self) -> float:
        """From top to bottom."""
        return self.bottom - self.top

    @property
    def middle(self) -> Point:
        """The point in its middle."""
        return (self.left + self.right) / 2, (self.top + self.bottom) / 2


def around(x: float, y: float, width: float, height: float) -> Box:
    """The box with this middle."""
    return Box(x - width / 2, y - height / 2, x + width / 2, y + height / 2)


@lru_cache(maxsize=1 << 13)
def write(words: Block, x: float, y: float, classes: str, align: float = 0.5, coloured: bool = False) -> str:
    """Lines around the height `y`. They begin at `x` if `align` is 0, and end there if it is 1.

    With `coloured`, the value red is red.
    """
    parts, step = [], line_height(words.size)
    for at, line in enumerate(words.lines):
        wide, body = width_of(line, words.size, words.bold), escape(line, quote=False)
        if coloured:
            body = COLOUR_WORD.sub(r'<tspan class="\1">\1</tspan>', body)
        base = y - words.height / 2 + (at + 0.5) * step + words.size * 0.35
        fitted = ' lengthAdjust="spacingAndGlyphs"'
        parts.append(
            f'<text class="{classes}{" bold" * words.bold}" x="{x - wide * align:.0f}" y="{base:.0f}" '
            f'font-size="{words.size}" textLength="{wide}"{fitted}>{body}</text>'
        )
    return "".join(parts)


def rectangle(box: Box, classes: str, radius: float = 6) -> str:
    """A box with round corners."""
    return (
        f'<rect class="{classes}" x="{box.left:.0f}" y="{box.top:.0f}" width="{box.width:.0f}" '
        f'height="{box.height:.0f}" rx="{radius:.0f}"/>'
    )


def path(way: str, classes: str) -> str:
    """A line."""
    return f'<path class="{classes}" d="{way}"/>'


def turned(way: str, classes: str, at: Point, behind: Point) -> str:
    """A small shape at the end of a line that comes from `behind`."""
    angle = degrees(atan2(at[1] - behind[1], at[0] - behind[0]))
    return f'<path class="{classes}" d="{way}" transform="translate({at[0]:.0f} {at[1]:.0f})rotate({angle:.0f})"/>'


def tip(at: Point, behind: Point, tone: str) -> str:
    """The head of an arrow."""
    return turned("M0 0l-9 -4v8z", f"tip {tone}", at, behind)


def words_of(chip: Chip, size: int, room: float = 10_000, limit: int = 0) -> Block:
    """The text of a chip, in lines that leave its edge free if it is `room` wide."""
    bold = chip.look in ("solid", "hollow") or (chip.look == "plain" and chip.tone not in ("ink", "grey"))
    return block(chip.text, size, bold, int(room) - 2 * PAD, limit)


@lru_cache(maxsize=1 << 13)
def chip_in(box: Box, chip: Chip, words: Block) -> str:
    """A chip that fills the box. A sign in its corner says that it is new, or gone."""
    x, y = box.middle
    if chip.look == "plain":  # it only keeps the line of its row away from its words
        shape = rectangle(around(x, y, words.width + 8, words.height), "plain") if words.lines else ""
    else:
        shape = rectangle(box, f"{chip.look} {chip.tone}", min(6, box.height / 3))
    if chip.look == "gone":
        shape += path(f"M{box.left + 3:.0f} {box.bottom - 3:.0f}L{box.right - 3:.0f} {box.top + 3:.0f}", "strike red")
    shape += write(words, x, y, "ground" if chip.look == "solid" else chip.tone)
    if chip.look != "plain" and words.lines and (chip.new or chip.look == "gone"):
        shape += corner_sign(box.right - 1, box.top + 1, chip.look == "gone")
    return f'<g class="new">{shape}</g>' if chip.new else shape


def corner_sign(x: float, y: float, gone: bool) -> str:
    """A plus for what is new, or a cross for what is gone."""
    stroke = "m-2 -2l4 4m0 -4l-4 4" if gone else "m-3 0h6m-3 -3v6"
    disc = rectangle(around(round(x), round(y), 10, 10), "solid red" if gone else "solid ink", 5)
    return disc + path(f"M{x:.0f} {y:.0f}{stroke}", "ground")


def group(classes: str, inside: str, **data: str) -> str:
    """Elements that belong together, with data attributes for the scripts of a page."""
    attributes = "".join(f' data-{name}="{escape(clean(value))}"' for name, value in data.items())
    return f'<g class="{classes}"{attributes}>{inside}</g>'


def clean(text: str) -> str:
    """One line without the letters that XML forbids."""
    return text if text.isprintable() else " ".join(block(text, 1).lines)
