"""Measured pieces of SVG, and the canvas on which they become the parts of a picture.

A part has a key that stays the same from round to round. So a browser can blend two pictures without knowing what they
show: parts with the same key move, and the others fade in or out.
"""

import re
from collections.abc import Collection, Hashable, Iterable, Sequence
from enum import IntEnum
from functools import lru_cache
from html import escape
from operator import itemgetter
from typing import NamedTuple, Protocol

from consensus_lab.board.svg.shapes import Block, Box, Point, Size, block, clean, write

UNLIMITED = 10_000
LONGEST_WORD = 9
"""A word stays whole up to this many times the size of its font, even if that makes its text wider than its room."""
LONE_TEXT = re.compile(r'(<text class="[^"]*") x="(-?\d+)" y="(-?\d+)"([^<]*</text>)')
NETWORK = ""
"""The owner of the parts that change before any message travels, such as a partition."""


class Fragment(NamedTuple):
    """Some SVG that lies between (0, 0) and (width, height)."""

    svg: str = ""
    width: float = 0
    height: float = 0


@lru_cache(maxsize=1 << 13)
def text(
    words: str, font: int, tone: str, room: float = UNLIMITED, *, bold: bool = False, align: float = 0
) -> Fragment:
    """Words in lines of at most `room` pixels. `align` is 0 for flush left, 0.5 for centered and 1 for flush right."""
    return written(block(words, font, bold, int(room), LONGEST_WORD * font), tone, align)


@lru_cache(maxsize=1 << 12)
def written(lines: Block, tone: str, align: float) -> Fragment:
    """These lines as a piece. Different rooms often lead to the same lines."""
    return Fragment(write(lines, lines.width * align, lines.height / 2, tone, align), lines.width, lines.height)


def moved(svg: str, x: float, y: float) -> str:
    if not svg or (-0.5 <= x <= 0.5 and -0.5 <= y <= 0.5):  # both round to 0
        return svg
    if lone := LONE_TEXT.fullmatch(svg):  # It needs no group around it, which makes a page smaller.
        start, old_x, old_y, rest = lone.groups()
        return f'{start} x="{int(old_x) + round(x)}" y="{int(old_y) + round(y)}"{rest}'
    return f'<g transform="translate({x:.0f} {y:.0f})">{svg}</g>'


def centered(piece: Fragment, x: float, y: float) -> str:
    return moved(piece.svg, x - piece.width / 2, y - piece.height / 2)


def column(pieces: Iterable[Fragment], align: float = 0, gap: float = 0) -> Fragment:
    """Pieces one below the other. Empty ones take no room."""
    shown = [piece for piece in pieces if piece.height]
    if not shown:
        return Fragment()
    if len(shown) == 1:
        return shown[0]
    width = max([piece.width for piece in shown])
    svg = ""
    y = 0.0
    for piece in shown:
        svg += moved(piece.svg, (width - piece.width) * align, y)
        y += piece.height + gap
    return Fragment(svg, width, max(0, y - gap))


def row(pieces: Iterable[Fragment], gap: float = 0) -> Fragment:
    """Pieces side by side, with their middles at the same height. Empty ones take no room."""
    shown = [piece for piece in pieces if piece.width]
    if len(shown) == 1:
        return shown[0]
    height = max([piece.height for piece in shown], default=0)
    svg = ""
    x = 0.0
    for piece in shown:
        svg += moved(piece.svg, x, (height - piece.height) / 2)
        x += piece.width + gap
    return Fragment(svg, max(0, x - gap), height)


def wrapped(pieces: Iterable[Fragment], room: float, gap: float) -> list[list[Fragment]]:
    """Divide pieces into lines of at most `room` pixels, in the way that words are."""
    lines: list[list[Fragment]] = []
    x = 0.0
    for piece in pieces:
        if not piece.width:
            continue
        if not lines or x + piece.width > room:
            lines.append([])
            x = 0
        lines[-1].append(piece)
        x += piece.width + gap
    return lines


def flow(pieces: Iterable[Fragment], room: float, gap: float, align: float = 0) -> Fragment:
    """Pieces side by side, in as many lines as they need."""
    return column([row(line, gap) for line in wrapped(pieces, room, gap)], align, gap=2)


def grown(box: Box, by: float) -> Box:
    return Box(box.left - by, box.top - by, box.right + by, box.bottom + by)


def clamp(value: float, low: float, high: float) -> float:
    capped = high if high < value else value  # `min` and `max` take several times as long
    return capped if capped > low else low


def meets_box(box: Box, others: Iterable[Box], margin: float = 0) -> bool:
    """Whether the box overlaps one of the others, once it has grown by the `margin`."""
    left, top, right, bottom = box
    return box_within(left - margin, top - margin, right + margin, bottom + margin, others) is not None


def box_within(left: float, top: float, right: float, bottom: float, boxes: Iterable[Box]) -> Box | None:
    """The first of the boxes that reaches into the area between these edges."""
    for box in boxes:
        box_left, box_top, box_right, box_bottom = box
        if top < box_bottom and box_top < bottom and left < box_right and box_left < right:
            return box
    return None


def meets_point(box: Box, points: Iterable[Point]) -> bool:
    return point_within(*box, points) is not None


def point_within(left: float, top: float, right: float, bottom: float, points: Iterable[Point]) -> Point | None:
    """The first of the points that lies between these edges."""
    for x, y in points:
        if top < y < bottom and left < x < right:
            return x, y
    return None


class LineSegment(Protocol):
    """A part of a line."""

    def bounds(self) -> Box:
        """A box around all of its points."""

    def points(self) -> Sequence[Point]: ...


class LinePoints:
    """Points along lines. A crowded picture has thousands, so a search looks only at the stretches that are near."""

    def __init__(self) -> None:
        self._stretches: list[tuple[Box, Hashable, LineSegment]] = []  # each with its bounds and the name of its line

    def add(self, name: Hashable, stretches: Iterable[LineSegment]) -> None:
        self._stretches += [(stretch.bounds(), name, stretch) for stretch in stretches]

    def point_within(
        self, left: float, top: float, right: float, bottom: float, ignored: Collection[Hashable] = ()
    ) -> Point | None:
        """A point between these edges. The lines whose names are `ignored` do not count."""
        for (near_left, near_top, near_right, near_bottom), name, stretch in self._stretches:
            is_near = top < near_bottom and near_top < bottom and left < near_right and near_left < right
            if is_near and name not in ignored and (point := point_within(left, top, right, bottom, stretch.points())):
                return point
        return None


class Layer(IntEnum):
    """The order in which parts are painted."""

    GROUND = 0
    LANES = 1
    FRAMES = 2
    LOWER_LINES = 3
    LINES = 4
    THINGS = 5


@lru_cache(maxsize=1 << 11)
def _attributes(key: str, owner: str | None, classes: str, data: tuple[tuple[str, str], ...]) -> str:
    """What says which part this is. It is the same in all layouts."""
    fields = [("key", key), *data] if owner is None else [("key", key), ("of", owner), *data]
    attributes = f' class="{classes}"' if classes else ""
    return attributes + "".join(f' data-{name}="{escape(clean(value))}"' for name, value in fields)


class Canvas:
    """The parts of one picture, and the room that they take."""

    def __init__(self, size: Size) -> None:
        self.size = size
        self.taken: list[Box] = []  # nothing else may be put here
        self._parts: list[tuple[Layer, str]] = []

    def add(
        self,
        key: str,
        svg: str,
        at: Point = (0, 0),
        *,
        layer: Layer = Layer.THINGS,
        owner: str | None = None,
        classes: str = "",
        data: Sequence[tuple[str, str]] = (),
    ) -> None:
        """Add a part whose origin is `at`. In an animation, it changes at the moment at which its `owner` does.

        The owner is a node or `NETWORK`. A part without one changes last, after all messages have arrived.
        """
        if not svg:
            return
        attributes = _attributes(key, owner, classes, tuple(data))
        if at != (0, 0):
            attributes += f' transform="translate({at[0]:.0f} {at[1]:.0f})"'
        # The content has a line of its own. A page stores equal lines only once, wherever their parts stand.
        self._parts.append((layer, f"<g{attributes}>\n{svg}</g>"))

    def put(
        self, key: str, piece: Fragment, left: float, top: float, owner: str | None = None, classes: str = ""
    ) -> None:
        """Add a piece as a part, and keep its room free."""
        if piece.svg:
            self.add(key, piece.svg, (left, top), owner=owner, classes=classes)
            self.taken.append(Box(left, top, left + piece.width, top + piece.height))

    def include(self, other: Canvas) -> None:
        """Add the parts of another canvas, and keep their room free."""
        self._parts += other._parts
        self.taken += other.taken

    def parts(self) -> list[str]:
        return [svg for _, svg in sorted(self._parts, key=itemgetter(0))]
