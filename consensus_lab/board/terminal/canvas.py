"""The cells of a terminal, to draw on.

`Canvas.write` refuses to cover anything that is already there, so two parts of a picture can never overlap.
`Canvas.put` does cover it, for drawings that are made in layers, such as a label on a line.
"""

from collections.abc import Iterable
from functools import lru_cache
from itertools import groupby
from operator import itemgetter
from typing import NamedTuple

from consensus_lab.board.slide import FAILURE
from consensus_lab.board.spans import Line as Line
from consensus_lab.board.spans import Span as Span
from consensus_lab.board.spans import Spot as Spot
from consensus_lab.board.spans import length_of as length_of
from consensus_lab.board.text import printable
from consensus_lab.language.line_breaks import letter_width
from consensus_lab.presentation.picture import COLOUR_WORD, Tone


class Area(NamedTuple):
    """A rectangle of cells. `right` and `bottom` are the first column and the first row beyond it."""

    left: int
    top: int
    width: int
    height: int

    @property
    def right(self) -> int:
        return self.left + self.width

    @property
    def bottom(self) -> int:
        return self.top + self.height

    @property
    def center(self) -> int:
        """The column in its middle."""
        return self.left + self.width // 2

    @property
    def middle(self) -> int:
        """The row in its middle."""
        return self.top + self.height // 2


BLANK = Span(" ")
"""A cell on which nothing has been drawn. A space that was written is equal to it, but is another object."""


class Canvas:
    """It has a fixed width, and grows downward. `left_out` has the texts for which there was no room."""

    def __init__(self, width: int) -> None:
        self.width = width
        self.rows: list[Line] = []
        self.spots: list[Spot] = []
        self.left_out: list[str] = []
        self.failure: Tone = "red"

    @property
    def overflow(self) -> bool:
        """Whether a text was left out for lack of room."""
        return bool(self.left_out)

    def row(self, y: int) -> Line:
        """The cells of a line. The second cell of a wide character has no text."""
        while len(self.rows) <= y:
            self.rows.append([BLANK] * self.width)
        return self.rows[y]

    def is_unused(self, x: int, y: int, width: int = 1) -> bool:
        """Whether these cells of one row exist, and nothing has been drawn on them, not even a space."""
        if x < 0 or y < 0 or x + width > self.width:
            return False
        if y >= len(self.rows):
            return True
        if width == 1:  # The search for a line's way asks this for each cell.
            return self.rows[y][x] is BLANK
        return all(cell is BLANK for cell in self.rows[y][x : x + width])

    def unused_cells(self) -> list[list[bool]]:
        """For each cell of each row, whether nothing has been drawn on it."""
        return [[cell is BLANK for cell in row] for row in self.rows]

    def write(self, x: int, y: int, *spans: Span) -> bool:
        """Write spans one after another. If any of their cells is in use, write nothing and return False."""
        if not self.is_unused(x, y, length_of(spans)):
            text = "".join(span.text for span in spans)
            if text.strip():
                self.left_out.append(text)
            return False
        for span in spans:
            x = self.put(x, y, *span)
        return True

    def write_if_unused(self, x: int, y: int, *spans: Span) -> bool:
        """Like `write`, for something that the picture can do without."""
        return self.is_unused(x, y, length_of(spans)) and self.write(x, y, *spans)

    def put(self, x: int, y: int, text: str, tone: str = "ink", bold: bool = False, filled: bool = False) -> int:
        """Write a text over whatever is there. Returns the x behind it."""
        row = self.row(y)
        cells = _cells(text, self.failure if tone == FAILURE else tone, bold, filled)
        end = x + len(cells)
        if x < 0 or end > self.width:
            if text.strip():
                self.left_out.append(text)
        elif cells:
            if not row[x].text:  # half of a wide character would be left
                row[x - 1] = BLANK
            if end < self.width and not row[end].text:
                row[end] = BLANK
            row[x:end] = cells
        return end

    def words(self, x: int, y: int, text: str, tone: str = "ink", bold: bool = False) -> None:
        """Like `put`, for a text in which the word red is red."""
        for span in colored(text, tone, bold):
            x = self.put(x, y, *span)

    def widen(self, width: int) -> None:
        """Add empty columns at the right."""
        for row in self.rows:
            row.extend([BLANK] * (width - self.width))
        self.width = width

    def paste(self, other: Canvas, top: int) -> None:
        """Copy all rows of a canvas of the same width, from the row `top` on."""
        for y, row in enumerate(other.rows, top):
            self.row(y)[:] = row
        self.spots += [spot._replace(y=spot.y + top) for spot in other.spots]
        self.left_out += other.left_out

    def lines(self) -> list[Line]:
        """Each line as few spans."""
        style_of = itemgetter(1, 2, 3)
        lines = []
        for row in self.rows:
            runs = groupby(row, style_of)
            lines.append([Span("".join(cell.text for cell in cells), *style) for style, cells in runs])
        return lines


@lru_cache(maxsize=4096)
def _cell(letter: str, tone: str, bold: bool, filled: bool) -> Span:
    """The cached texts share their cells. Otherwise each garbage collection would have to visit a hundred thousand."""
    return Span(letter, tone, bold, filled)


@lru_cache(maxsize=4096)
def _cells(text: str, tone: str, bold: bool, filled: bool) -> tuple[Span, ...]:
    cells: list[Span] = []
    for letter in printable(text):
        size = letter_width(letter)
        if size:
            cells += [_cell(letter, tone, bold, filled), _cell("", tone, bold, filled)][:size]
        elif cells:  # an accent belongs to the letter before it
            before = -1 if cells[-1].text else -2
            cells[before] = cells[before]._replace(text=cells[before].text + letter)
    return tuple(cells)


def colored(text: str, tone: str = "ink", bold: bool = False) -> Line:
    """A text in which the words red, blue, green and teal have their own colors."""
    spans = []
    for place, part in enumerate(COLOUR_WORD.split(text)):
        is_color_word = place % 2 == 1
        if part:
            spans.append(Span(part, part if is_color_word else tone, bold))
    return spans


def centered(spans: Iterable[Span], width: int, padding: Span = BLANK) -> Line:
    """These spans in the middle of so many cells. The spaces around them have the style of `padding`."""
    line = list(spans)
    spare = max(width - length_of(line), 0)
    before = padding._replace(text=" " * (spare // 2))
    after = padding._replace(text=" " * (spare - spare // 2))
    return [before, *line, after]
