"""The words below the columns of a grid: what only the viewer can count, and the captions of groups."""

from typing import Any

from consensus_lab.board.slide import tone_in
from consensus_lab.board.terminal.canvas import Line, Span, colored, length_of
from consensus_lab.board.terminal.shapes import dots, labeled, names_in, tally_words
from consensus_lab.board.text import width_of, without_remark, wrapped
from consensus_lab.presentation.picture import Brace, Chip, Grid

NARROW_FOOT = 11
"""Words below a column are broken into lines of this width, unless the column is wider anyway."""


def _lines_of(chip: Chip, width: int) -> list[Line]:
    text = labeled(chip)
    longest_word = max(map(width_of, text.split()), default=0) if text.isascii() else 0
    lines = wrapped(text, max(width, longest_word))
    if chip.look == "solid":
        return [[Span(line, tone_in(chip), bold=True, filled=True)] for line in lines]
    return [colored(line, tone_in(chip), bold=chip.tone != "grey") for line in lines]


def foot_lines(grid: Grid, key: Any, width: int = 0) -> list[Line]:
    """The lines below one column of this width, the most important first."""
    column = grid.columns[key]
    room = max(width, NARROW_FOOT)
    lines = _lines_of(column.foot, room)
    for group in grid.groups:
        if group.column == key:
            lines += _lines_of(group.caption, room)
    if column.tally is not None:
        names = names_in(column.tally)
        lines.append(names if 0 < length_of(names) <= width else dots(column.tally))
        lines += [[tally_words(column.tally, line)] for line in wrapped(column.tally.text, room)]
    return lines


def brace_height(brace: Brace | None) -> int:
    """A long text may be wider than its brace, so it gets a second row. A remark in parentheses is not worth one."""
    if brace is None:
        return 0
    return 2 if width_of(without_remark(brace.text)) > NARROW_FOOT else 1


def feet_height(grid: Grid, has_brace: bool = True, has_rule: bool = False) -> int:
    """The rows below the lanes. A limit, a brace and the rule above the feet have rows of their own."""
    tallest = max((len(foot_lines(grid, key)) for key in grid.columns), default=0)
    for_brace = brace_height(grid.brace) if has_brace else 0
    return int(grid.limit is not None) + for_brace + int(has_rule and tallest > 0) + tallest
