"""The tables or the flow of a slide on as few screens as they need. A row is never cut or split between screens."""

import re
from collections.abc import Iterator, Sequence
from itertools import zip_longest

from consensus_lab.board.lectures.reading import Segment
from consensus_lab.board.rules_card import Table, plain
from consensus_lab.board.stills import Still
from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.still import still_lines
from consensus_lab.language.line_breaks import columns, lines
from consensus_lab.tui.board.lecture_cards import marked
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet

GAP = 2
"""The empty columns between two columns of a table."""
NARROW_COLUMN = 10
NOTE_NUMBER = re.compile(r"\([0-9]+\) ")
Page = list[Line]


def pages_of(part: Segment, width: int, height: int) -> list[Sheet]:
    """The screens of a slide with a flow or with tables. Other kinds of slides have none."""
    room = height - 1  # the first line has the heading
    pages: list[Page] = []
    if part.still:
        pages = _pages_of_still(part.still, width, room)
    elif part.tables:
        # The rows of tables get an empty line between them if that costs no screen.
        spacious = _pages_of_tables(part, width, room, has_empty_lines=True)
        tight = _pages_of_tables(part, width, room, has_empty_lines=False)
        pages = min(spacious, tight, key=len)
    sheets = []
    for number, page in enumerate(pages, 1):
        heading = f"{part.heading} ({number}/{len(pages)})" if len(pages) > 1 else part.heading
        sheets.append(Sheet().write(marked(heading, "blue", bold=True), width).add(Sheet(page)))
    return sheets


def _pages_of_still(still: Still, width: int, height: int) -> list[Page]:
    """Each screen with events repeats the head, which names the nodes. A note is split only if it fills a screen."""
    head, body = still_lines(still, width - 2 * MARGIN)
    _, without_notes = still_lines(still._replace(notes=()), width - 2 * MARGIN)
    first_note = len(without_notes)
    note_starts = [place for place in range(first_note, len(body)) if NOTE_NUMBER.match(body[place][0].text)]
    pages: list[Page] = []
    first = 0
    while first < len(body) or not pages:
        top = head if first < first_note or not pages else []
        end = first + max(height - len(top), 1)
        if end < len(body):
            end = max((start for start in note_starts if first < start <= end), default=end)
        pages.append(Sheet([*top, *body[first:end]]).indented(MARGIN).lines)
        first = end
    return pages


def _pages_of_tables(part: Segment, width: int, height: int, has_empty_lines: bool) -> list[Page]:
    """A table that continues on the next screen has its caption and its head there again."""
    pages: list[Page] = [[]]
    space: list[Line] = [[]] if has_empty_lines else []
    for table in part.tables:
        widths = _column_widths(table, width - 2 * MARGIN)
        top = [_caption(table, width), *_row(table.head, widths, "grey")]
        for number, cells in enumerate(table.rows):
            row = [*space, *_row(cells, widths, "ink")]
            added = [*top, *row] if number == 0 else row
            if pages[-1] and len(pages[-1]) + len(added) > height:
                pages.append([*top, *row])
            else:
                pages[-1] += added
    for text in part.lines:
        paragraph = [[], *Sheet().write(marked(text), width).lines]
        if len(pages[-1]) + len(paragraph) > height:
            pages.append([])
        pages[-1] += paragraph
    return pages


def _caption(table: Table, width: int) -> Line:
    """A rule across the screen, with the caption of a table in it."""
    start = f"── {plain(table.caption)} " if table.caption else ""
    rest = "─" * (width - 2 * MARGIN - columns(start))
    return [Span(" " * MARGIN), Span(start + rest, "blue")]


def _column_widths(table: Table, width: int) -> list[int]:
    """Begin with the longest word of each column, and keep widening the column whose text needs the most lines."""
    rows = [row for row in (table.head, *table.rows) if row]
    texts_by_column = [[plain(cell) for cell in column] for column in zip(*rows, strict=True)]
    room = width - GAP * (len(texts_by_column) - 1)
    equal_share = room // len(texts_by_column)

    full_widths = [max(map(columns, texts)) for texts in texts_by_column]  # with these, no text is broken
    text_amounts = [sum(map(columns, texts)) for texts in texts_by_column]
    widths = []
    for texts, full_width in zip(texts_by_column, full_widths, strict=True):
        wanted = max(_longest_word(texts), NARROW_COLUMN)
        widths.append(max(min(wanted, equal_share, full_width), 2))  # a Chinese character needs two cells
    while sum(widths) < room:
        too_narrow = [place for place, full_width in enumerate(full_widths) if widths[place] < full_width]
        if not too_narrow:
            break
        tallest = max(too_narrow, key=lambda place: text_amounts[place] / widths[place])
        widths[tallest] += 1
    return widths


def _longest_word(texts: Sequence[str]) -> int:
    """Chinese does not count, because it may be broken behind any character."""
    words = " ".join(texts).split()
    return max((len(word) for word in words if word.isascii()), default=0)


def _row(cells: Sequence[str], widths: Sequence[int], tone: str) -> Iterator[Line]:
    """The lines of one row of a table. Its first column is bold."""
    lines_by_cell = [lines(plain(cell), width) for cell, width in zip(cells, widths, strict=False)]
    for texts in zip_longest(*lines_by_cell, fillvalue=""):
        line = [Span(" " * MARGIN)]
        for place, (text, width) in enumerate(zip(texts, widths, strict=True)):
            padding = " " * (width + GAP - columns(text))
            line.append(Span(text + padding, tone, bold=place == 0))
        yield line
