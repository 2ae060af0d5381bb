"""Sets the Markdown of a lesson's texts as lines of a sheet: paragraphs, lists, tables and code."""

import re
from collections.abc import Iterator
from itertools import zip_longest

from consensus_lab.board.terminal import Span
from consensus_lab.board.terminal.canvas import colored
from consensus_lab.language.line_breaks import WIDE, columns
from consensus_lab.language.typed_commands import runnable
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet

CODE_TONE = "teal"
COLUMN_GAP = 3
FENCE = re.compile(r"^[ \t]*```.*\n?", re.MULTILINE)
LINK = re.compile(r"\[([^]]+)]\([^)\s]+\)")
MARKED = re.compile(r"`(?P<code>[^`]+)`|\*\*(?P<strong>.+?)\*\*|(?<!\*)\*(?P<emphasis>[^*\s][^*]*)\*")
ITEM = re.compile(r"^\s*([-*]|\d+\.) +", re.MULTILINE)
BREAK_IN_CHINESE = re.compile(rf"(?<=[{WIDE}])\s*\n\s*(?=[{WIDE}])")
"""Chinese has no blanks between its words, so a line break in the source must not become one."""


def prose(markdown: str, width: int, *, is_tight: bool = False) -> Sheet:
    """A text with a blank line between its blocks, unless it `is_tight`."""
    sheet = Sheet()
    for block in _blocks(markdown, width):
        if sheet.lines and not is_tight:
            sheet.lines.append([])
        sheet.add(block)
    return sheet


def paragraph(text: str, width: int, tone: str = "ink", *, bold: bool = False, label: str = "") -> Sheet:
    """One paragraph of Markdown. A `label`, such as a bullet, hangs at its left."""
    return Sheet().write(_marked_up(text, tone, bold=bold), width, Span(label, tone, bold))


def verbatim(text: str, width: int, tone: str = CODE_TONE) -> Sheet:
    """Lines that keep their indentation and have no markup, such as code."""
    sheet = Sheet()
    for line in runnable(text).expandtabs(4).splitlines():
        words = line.lstrip()
        indentation = " " * min(len(line) - len(words), width // 2)
        sheet.add(Sheet().write([Span(words, tone)], width, Span(indentation)) if words else Sheet([[]]))
    return sheet


def _blocks(markdown: str, width: int) -> Iterator[Sheet]:
    for index, part in enumerate(FENCE.split(markdown)):
        is_code = index % 2 == 1
        if is_code:
            yield verbatim(part, width - 2).indented(2)
            continue
        for block in re.split(r"\n\s*\n", part.strip()):
            if block.startswith("|"):
                yield _table(block, width)
            elif block.startswith("#"):
                heading, _, rest = block.lstrip("# ").partition("\n")
                yield paragraph(heading, width, bold=True).add(_text(rest, width))
            elif block:
                yield _text(block, width)


def _text(block: str, width: int) -> Sheet:
    """A paragraph, a list, or a paragraph that leads into a list."""
    introduction, *parts = ITEM.split(block)
    sheet = paragraph(introduction, width)
    for marker, item in zip(parts[::2], parts[1::2], strict=True):
        sheet.add(paragraph(item, width, label=f"{marker} " if marker[0].isdecimal() else "• "))
    return sheet


def _table(block: str, width: int) -> Sheet:
    """A table keeps its columns if they fit the window. Otherwise it becomes a list of its rows."""
    header, _ruler, *rows = [*block.splitlines(), "", ""]
    body = [_cells(row) for row in rows if row]
    aligned = _aligned(_cells(header), body)
    if body and all(_columns_of(line) <= width - MARGIN for line in aligned):
        return Sheet(aligned)
    sheet = Sheet()
    for cells in body:
        sheet.add(paragraph(": ".join(filter(None, cells)), width, label="• "))
    return sheet


def _cells(row: str) -> list[str]:
    between_bars = re.split(r"(?<!\\)\|", row.strip().removeprefix("|").removesuffix("|"))
    return [cell.strip().replace(r"\|", "|") for cell in between_bars]


def _aligned(header: list[str], body: list[list[str]]) -> list[Line]:
    """One line for each row of a table, however long that makes it."""
    rows = [[_marked_up(cell, "ink", bold=True) for cell in header]] if any(header) else []
    for cells in body:
        rows.append([_marked_up(cell, "ink", bold=False) for cell in cells])
    lines = [[Span(" " * MARGIN)] for _ in rows]
    for column in zip_longest(*rows, fillvalue=Line()):
        start = max(map(_columns_of, lines)) + COLUMN_GAP
        for line, cell in zip(lines, column, strict=True):
            line += [Span(" " * (start - _columns_of(line))), *cell]
    return lines


def _columns_of(line: Line) -> int:
    return sum(columns(span.text) for span in line)


def _marked_up(text: str, tone: str, *, bold: bool) -> Line:
    one_line = " ".join(BREAK_IN_CHINESE.sub("", runnable(text)).split())
    return _spans(LINK.sub(r"\1", one_line), tone, bold)


def _spans(text: str, tone: str, bold: bool) -> Line:
    spans: Line = []
    position = 0
    for marked in MARKED.finditer(text):
        spans += colored(text[position : marked.start()], tone, bold)
        if marked["code"]:
            spans.append(Span(marked["code"], CODE_TONE, bold))
        elif marked["strong"]:
            spans += _spans(marked["strong"], tone, bold=True)
        else:
            spans += _spans(marked["emphasis"], tone, bold)
        position = marked.end()
    return spans + colored(text[position:], tone, bold)
