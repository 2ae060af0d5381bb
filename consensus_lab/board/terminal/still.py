"""A whole still as a sequence diagram in text, with its notes and tables."""

from __future__ import annotations

from consensus_lab.board.stills import Still
from consensus_lab.board.stills.tables import Table, box_text, words_beside
from consensus_lab.board.terminal.canvas import Canvas, Line, Span
from consensus_lab.board.terminal.sequence import USUAL, Lanes, strokes_of
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.language.sentences import tr


def still_lines(still: Still, width: int) -> tuple[list[Line], list[Line]]:
    """The heads of the lanes; and the diagram with its notes."""
    lanes = Lanes(list(still.lanes), 0, width)
    head = Canvas(width)
    for node, x in lanes.xs.items():
        text = f"{node} {still.lanes[node]}".strip()
        if width_of(text) >= lanes.pitch:
            text = shortened(node, lanes.pitch - 1)
        head.put(x - width_of(text) // 2, 0, text, bold=True)
    canvas = Canvas(width)
    canvas.failure = still.failure
    lanes.draw(canvas, lanes.rows_of(strokes_of(still.events)), statuses={}, pen=USUAL)
    below = [*wrapped(still.variant, width), *_note_lines(still, width)]
    return head.lines(), [*canvas.lines(), *([Span(line)] for line in below)]


def _note_lines(still: Still, width: int) -> list[str]:
    """The author's notes, each followed by its table."""
    lines: list[str] = []
    for number, note in enumerate(still.notes, 1):
        lines += wrapped(f"({number}) {note}", width)
        if number in still.tables:
            lines += [shortened(line, width) for line in _table_lines(still.tables[number])]
    return lines


def _table_lines(table: Table) -> list[str]:
    """A table with its columns lined up. A box over several columns is written into each of them."""
    texts = [["", *table.heads, ""]] if any(table.heads) else []
    for row in table.rows:
        cells = ["·"] * len(table.heads)
        for first, count, chip in row.boxes:
            cells[first : first + count] = [box_text(chip)] * count
        texts.append([f"{row.node} {row.role}", *cells, tr(", ").join(words_beside(row))])
    if any(table.feet):
        texts.append(["", *table.feet, ""])
    widths = [max(map(width_of, column)) for column in zip(*texts, strict=True)]
    lines = []
    for cells in texts:
        padded = [cell + " " * (width - width_of(cell)) for cell, width in zip(cells, widths, strict=True)]
        lines.append(f"    {' '.join(padded)}".rstrip())
    return lines
