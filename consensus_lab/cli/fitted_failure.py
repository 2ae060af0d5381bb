"""Fits the details and the picture of a failure into the rows that are left on a screen.

The lines of the student's code explain most, so everything else gives way to them.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from itertools import chain

from consensus_lab.cli.grade_report import (
    PictureParts,
    indented,
    omission_row,
    picture_lines,
    rows_of,
    shortened_details,
    styled_line,
)
from consensus_lab.grading.pictures.failures import details_beside
from consensus_lab.grading.reports import Result
from consensus_lab.presentation.comparison import Comparison, PathLine, Section


def whole_failure(result: Result, width: int) -> list[str]:
    """The rows that `grade` prints below a failure's headline, apart from their indentation."""
    detail_rows = rows_of(list(indented(details_beside(result.shown, result.picture))), width)
    return detail_rows + (picture_lines(result.picture, width) if result.picture else [])


def fitted_failure(result: Result, width: int, height: int) -> list[str]:
    """The rows to show below a failure's headline. Only the lines that ran may make them more than `height`."""
    picture = result.picture
    details = details_beside(result.shown.beside_board(), picture)
    if picture is not None and picture.sections:
        return _fitted_report(picture.sections, details, width, height)

    if picture is None:
        return _fitted_details(details, width, height)
    detail_rows = rows_of(list(indented(details)), width)
    parts = PictureParts(picture, width)
    for panels in (parts.panels, parts.without_speech, parts.only_changes):
        rows = [*detail_rows, *panels, *parts.path]
        if len(rows) <= height:
            return rows
    path_rows = _first_that_fits(_forms_of_path(picture, width), height)
    if not path_rows:
        return _fitted_details(details, width, height)
    return [*_first_details(details, width, height - len(path_rows)), *path_rows]


def _first_details(details: list[str], width: int, height: int) -> list[str]:
    """As many whole lines as fit. In the few rows beside the code, most of a cut sentence would be missing."""
    rows: list[str] = []
    for line in indented(details):
        longer = [*rows, *rows_of([line], width)]
        if len(longer) > height:
            return [*rows, omission_row()] if 0 < len(rows) < height else rows
        rows = longer
    return rows


def _fitted_details(details: list[str], width: int, height: int) -> list[str]:
    rows = rows_of(list(indented(details)), width)
    if len(rows) <= height:
        return rows
    # A single row could only say that something is missing.
    return shortened_details(details, width, height) if height > 1 else []


def _first_that_fits(forms: Iterator[list[str]], height: int) -> list[str]:
    """The first form that fits, or else the last one."""
    rows: list[str] = []
    for rows in forms:
        if len(rows) <= height:
            break
    return rows


def _with_fewer_remarks(lines: Sequence[PathLine]) -> Iterator[tuple[PathLine, ...]]:
    """Yield the lines as they are, then without the values of their names, and then without their outcomes, too."""
    yield tuple(lines)
    yield tuple(line._replace(values="") for line in lines)
    yield tuple(line._replace(values="", outcome="") for line in lines)


def _forms_of_path(picture: Comparison, width: int) -> Iterator[list[str]]:
    from consensus_lab.board.terminal.comparison import draw_path  # The renderer is slow to load.

    for lines in _with_fewer_remarks(picture.path.lines):
        drawn = draw_path(picture.path._replace(lines=lines), width - 3)
        yield list(indented(map(styled_line, drawn)))


# -- a project's report ------------------------------------------------------------------------------------------------


def _fitted_report(sections: Sequence[Section], details: list[str], width: int, height: int) -> list[str]:
    """Keep the section with the lines that ran. The rest fills the remaining rows, from the beginning of the report.

    The sections before those lines say which step they belong to, and why that step is suspected.
    """
    with_lines = next((section for section in sections if section.lines), None)
    if with_lines is None:
        before = sections[:0]
        after = sections
        code_rows = []
    else:
        position = sections.index(with_lines)
        before = sections[:position]
        after = sections[position + 1 :]
        forms = (with_lines._replace(lines=lines) for lines in _with_fewer_remarks(with_lines.lines))
        reserved = sum(len(_blocks_of(section, width)[0]) for section in before)
        code_rows = _first_that_fits((list(chain(*_blocks_of(form, width))) for form in forms), height - reserved)

    room = height - len(code_rows)
    leading_rows = _beginning_of(before, width, room)
    room -= len(leading_rows)
    detail_rows = _fitted_details(details, width, room if with_lines else room // 2)
    room -= len(detail_rows)
    later_rows = _beginning_of(after, width, room)
    is_cut = len(later_rows) < len(_beginning_of(after, width, sys.maxsize))
    if is_cut and later_rows:  # Otherwise a run would seem to end where the screen does.
        later_rows = [*_beginning_of(after, width, room - 1), omission_row()]
    return [*detail_rows, *leading_rows, *code_rows, *later_rows]


def _beginning_of(sections: Sequence[Section], width: int, height: int) -> list[str]:
    """As many whole blocks as fit. A heading is a part of its section's first block, so it never stands alone."""
    rows: list[str] = []
    for section in sections:
        for block in _blocks_of(section, width):
            if len(rows) + len(block) > height:
                return rows
            rows += block
    return rows


def _blocks_of(section: Section, width: int) -> list[list[str]]:
    from consensus_lab.board.terminal.comparison import draw_section  # The renderer is slow to load.

    return [list(indented(map(styled_line, block))) for block in draw_section(section, width - 3)]
