"""Fits the details and the picture of a failure into the rows that are left on a screen.

The lines of the student's code explain most, so nearly everything else gives way to them. They always keep their order,
and never stand without what it takes to read them right: the caveat on a guess, or a write that came between them.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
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
from consensus_lab.presentation.comparison import CodePath, PathLine, Section, abridged_heading

ROWS_FOR_A_RUN = 6
LEAST_LINES = 4
LINES_WITH_VALUES = 2
"""So many of the most important lines keep their remarks for longest."""

Draw = Callable[[tuple[PathLine, ...]], list[str]]


def whole_failure(result: Result, width: int) -> list[str]:
    """The rows that `grade` prints below a failure's headline, apart from their indentation."""
    detail_rows = rows_of(list(indented(details_beside(result.shown, result.picture))), width)
    return detail_rows + (picture_lines(result.picture, width) if result.picture else [])


def fitted_failure(result: Result, width: int, height: int) -> list[str]:
    """The rows to show below a failure's headline. Only the lines and their context may exceed `height`."""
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
    if not picture.path.lines:
        return _fitted_details(details, width, height)
    race = [f"  {action.text}" for action in picture.yours.actions if action.is_in_race]
    race_rows = rows_of(list(indented(race)), width)
    path_rows = _fitted_path(picture.path, width, height - len(race_rows))
    room = height - len(race_rows) - len(path_rows)
    if picture.is_whole_run:  # The end of a recipe's run says most, so its beginning alone is not worth showing.
        if room >= ROWS_FOR_A_RUN and not race:
            return [*_fitted_details(details, width, room), *path_rows]
        details = result.shown.beside_board()._replace(setting="", account=()).details
    return [*_first_details(details, width, room), *race_rows, *path_rows]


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


def _fitted_lines(lines: Sequence[PathLine], draw: Draw, height: int, least_lines: int) -> list[str]:
    """Draw the first form of these lines that fits, or else the lowest. A remark gives way only if that saves a row."""
    rows = draw(tuple(lines))
    shown = dict(enumerate(lines))
    for place, simpler in _simplifications(lines, least_lines):
        if len(rows) <= height:
            break
        if place not in shown:
            continue
        candidate = shown | {place: simpler} if simpler else {other: shown[other] for other in shown if other != place}
        candidate_rows = draw(tuple(candidate.values()))
        if simpler is None or len(candidate_rows) < len(rows):
            shown = candidate
            rows = candidate_rows
    return rows


def _simplifications(lines: Sequence[PathLine], least_lines: int) -> Iterator[tuple[int, PathLine | None]]:
    """Yield the place of a line and a simpler line for it, or None to drop it. What is missed least comes first."""
    places = sorted(range(len(lines)), key=lambda place: -lines[place].rank)  # the least important first
    minor = places[:-LINES_WITH_VALUES]
    major = places[-LINES_WITH_VALUES:]
    for place in minor:
        yield place, lines[place]._replace(values="")
    for place in minor:
        yield place, lines[place]._replace(values="", outcome="")
    for place in major:
        yield place, lines[place]._replace(values="")
    for place in places[:-least_lines]:
        if lines[place].rank:
            yield place, None
    for place in major:
        yield place, lines[place]._replace(values="", outcome="")


def _fitted_path(path: CodePath, width: int, height: int) -> list[str]:
    from consensus_lab.board.terminal.comparison import draw_path  # The renderer is slow to load.

    def draw(lines: tuple[PathLine, ...]) -> list[str]:
        return list(indented(map(styled_line, draw_path(path._replace(lines=lines), width - 3))))

    return _fitted_lines(path.lines, draw, height, LEAST_LINES)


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
        further_rows = []
        if after and after[0].lines:  # These few lines have made the message of that step.
            further_rows = _beginning_of(after[:1], width, height // 2)
            after = after[1:]
        code_rows = _fitted_section(with_lines, before, width, height - len(further_rows))
        if len(_headings_of(before, width)) + len(code_rows) + len(further_rows) <= height:
            code_rows += further_rows

    room = height - len(code_rows)
    leading_rows = _beginning_of(before, width, room) or _headings_of(before, width)
    room -= len(leading_rows)
    detail_rows = _fitted_details(details, width, room if with_lines else room // 2)
    room -= len(detail_rows)
    later_rows = _beginning_of(after, width, room)
    is_cut = len(later_rows) < len(_beginning_of(after, width, sys.maxsize))
    if is_cut and later_rows:  # Otherwise a run would seem to end where the screen does.
        later_rows = [*_beginning_of(after, width, room - 1), omission_row()]
    return [*detail_rows, *leading_rows, *code_rows, *later_rows]


def _fitted_section(section: Section, before: Sequence[Section], width: int, height: int) -> list[str]:
    """The rows of a section with code. They leave room for the reasons `before` it, or at least for their headings."""

    def draw(lines: tuple[PathLine, ...]) -> list[str]:
        heading = section.heading if len(lines) == len(section.lines) else abridged_heading(section.heading)
        return list(chain(*_blocks_of(section._replace(heading=heading, lines=lines), width)))

    room = height - sum(len(_blocks_of(earlier, width)[0]) for earlier in before)
    rows = _fitted_lines(section.lines, draw, room, LEAST_LINES)
    if len(rows) <= room:
        return rows
    return _fitted_lines(section.lines, draw, height - len(_headings_of(before, width)), LINES_WITH_VALUES)


def _headings_of(sections: Sequence[Section], width: int) -> list[str]:
    return _beginning_of([Section(section.heading) for section in sections], width, sys.maxsize)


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
