"""Draws a table of a still: a row for each node, with its boxes lined up in columns, its facts and its tally."""

from collections.abc import Sequence
from itertools import accumulate
from typing import NamedTuple

from consensus_lab.board.stills.tables import Row, Table
from consensus_lab.board.svg.shapes import Box, around, block, chip_in, rectangle, width_of, write
from consensus_lab.presentation.picture import Tally

GAP = 8
"""Pixels between the names, the boxes, the facts and the tally."""
DOT = 12
"""The pixels from one dot of a tally to the next."""


class DrawnTable(NamedTuple):
    """Elements whose upper left corner is the origin, and the room that they take."""

    svg: str
    width: float
    height: float


def drawn_tables(tables: Sequence[Table], font: int, room: float) -> list[DrawnTable]:
    """Draw the tables of one still with equal columns, so that a reader can compare them from top to bottom.

    A table that is wider than `room` is scaled down.
    """
    rows = [row for table in tables for row in table.rows]
    widths = [width_of(_name(row), font, True) for row in rows]
    widths += [width_of(table.title, font) for table in tables if any(table.heads)]  # it stands above the names
    name_width = max(widths, default=0) + GAP
    edges = [*accumulate(_column_widths(tables, font), initial=name_width)]
    return [_scaled(_drawn(table, edges, font), room) for table in tables]


def _name(row: Row) -> str:
    return f"{row.node} {row.role}".strip()


def _column_widths(tables: Sequence[Table], font: int) -> list[float]:
    widths = [0.0] * max((len(table.heads) for table in tables), default=0)
    for table in tables:
        texts = [*enumerate(table.heads), *enumerate(table.feet)]
        # A box over several columns has room enough.
        texts += [(box.column, box.chip.text) for row in table.rows for box in row.boxes if box.columns == 1]
        for column, text in texts:
            widths[column] = max(widths[column], width_of(text, font, True) + 13, 24)
    return widths


def _drawn(table: Table, edges: Sequence[float], font: int) -> DrawnTable:
    """Column i reaches from `edges[i]` to `edges[i + 1]`, and the names stand left of the first."""
    pitch = font + 8
    right = edges[len(table.heads)]
    parts = []
    width = right
    y = pitch / 2
    has_heads = any(table.heads)
    if table.title:
        parts.append(write(block(table.title, font), 0, y, "grey", 0))
        width = max(width, width_of(table.title, font))
    if has_heads:
        parts.append(_column_words(table.heads, edges, y, font))
    if table.title or has_heads:
        y += pitch
    for row in table.rows:
        parts.append(_name_and_boxes(row, edges[: len(table.heads) + 1], y, font))
        beside, row_width = _beside(row, right + GAP if table.heads else right, y, font)
        parts.append(beside)
        width = max(width, row_width)
        y += pitch
    if any(table.feet):
        parts.append(_column_words(table.feet, edges, y, font))
        y += pitch
    return DrawnTable("".join(parts), width, y - pitch / 2)


def _column_words(words: Sequence[str], edges: Sequence[float], y: float, font: int) -> str:
    middles = [(edges[column] + edges[column + 1]) / 2 for column in range(len(words))]
    return "".join(write(block(word, font), x, y, "grey") for word, x in zip(words, middles, strict=True))


def _name_and_boxes(row: Row, edges: Sequence[float], y: float, font: int) -> str:
    parts = [write(block(_name(row), font, True), 0, y, "ink", 0)]
    half_height = (font + 4) / 2
    empty_columns = set(range(len(edges) - 1))
    for first, count, chip in row.boxes:
        empty_columns -= set(range(first, first + count))
        box = Box(edges[first] + 2.5, y - half_height, edges[first + count] - 2.5, y + half_height)
        parts.append(chip_in(box, chip, block(chip.text, font, chip.look == "solid")))
    for column in sorted(empty_columns):  # a dot marks the place, so that a hole can be seen
        middle = (edges[column] + edges[column + 1]) / 2
        parts.append(rectangle(around(middle, y, 2, 2), "solid faint", 1))
    return "".join(parts)


def _beside(row: Row, left: float, y: float, font: int) -> tuple[str, float]:
    """The facts and the tally of a row, and the x at which they end."""
    parts = []
    x = left
    for fact in row.facts:
        words = block(fact.text, font)
        parts.append(write(words, x, y, "ink", 0))
        x += words.width + GAP
    if row.tally:
        parts.append(_dots(row.tally, x, y))
        x += DOT * len(row.tally.members) + GAP
        words = block(row.tally.text, font, row.tally.reached)
        parts.append(write(words, x, y, "ink", 0))
        x += words.width + GAP
    return "".join(parts), x - GAP


def _dots(tally: Tally, left: float, y: float) -> str:
    """A dot for each member, filled for each answer that has arrived, in a frame around as many as are needed."""
    parts = []
    for place in range(len(tally.members)):
        look = "solid ink" if place < len(tally.counted) else "thin grey"
        parts.append(rectangle(around(left + DOT * (place + 0.5), y, 7, 7), look, 4))
    if tally.needed:
        parts.append(rectangle(Box(left, y - 7, left + DOT * tally.needed, y + 7), "thin ink", 7))
    return "".join(parts)


def _scaled(table: DrawnTable, room: float) -> DrawnTable:
    if table.width <= room:
        return table
    scale = room / table.width
    return DrawnTable(f'<g transform="scale({scale:.3f})">{table.svg}</g>', room, table.height * scale)
