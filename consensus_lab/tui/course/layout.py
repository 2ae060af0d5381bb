"""The parts that all pages of a step share: a heading, a picture with words below it, and the keys."""

from collections.abc import Sequence
from typing import NamedTuple

from consensus_lab.board.slide import Slide
from consensus_lab.board.terminal import Span, draw_picture
from consensus_lab.board.terminal.canvas import length_of
from consensus_lab.board.terminal.repeats import stuck_below_narration
from consensus_lab.language.line_breaks import columns
from consensus_lab.tui.board.sheet import GAP, MARGIN, Sheet
from consensus_lab.tui.course.prose import paragraph

TALLEST_PICTURE = 26
"""Below a taller picture, the words would be far from what they describe."""
LOWEST_PICTURE = 8
"""If the words leave less room than this, the page scrolls."""


class WordRoom(NamedTuple):
    """The rows that the words below the pictures of a run need."""

    usual: int
    for_question: int


def heading(title: str, status: str, width: int, tone: str = "ink") -> Sheet:
    """A title at the left, and a status at the right."""
    gap = max(width - 2 * MARGIN - columns(title) - columns(status), GAP)
    return Sheet().flow([(Span(title, tone, bold=True), None), (Span(status, "grey"), None)], width, gap)


def words_of(slide: Slide, width: int, *, is_story: bool = False) -> Sheet:
    """What has happened in a round, its narration, and why the run is stuck.

    The narration of a step's story says by itself who is blocked. That of a learner's move or rule may not.
    """
    stuck = stuck_below_narration(slide) if is_story else slide.scene.stuck
    words = Sheet().say(slide.sentence, width, bold=True)
    return words.add(paragraph(slide.narration, width)).say(stuck, width, "amber")


def most_rows(slides: Sequence[Slide], width: int, *, is_story: bool = False) -> int:
    """The rows to keep for the words of a run, so that its picture does not jump from round to round."""
    return max(len(words_of(slide, width, is_story=is_story).lines) for slide in slides)


def _within_bounds(rows: int) -> int:
    return max(min(rows, TALLEST_PICTURE), LOWEST_PICTURE)


def picture_page(
    head: Sheet,
    slide: Slide,
    words: Sheet,
    keys: Sheet,
    width: int,
    height: int,
    *,
    progress: float = 1,
    room: WordRoom | None = None,
) -> Sheet:
    """A picture between a head and some words. It gets the rows that are left, and the keys stay in the last ones."""
    usual_rows, question_rows = room or WordRoom(len(words.lines), 0)
    free_rows = height - len(head.lines) - len(keys.lines)
    usual_height = _within_bounds(free_rows - usual_rows)
    lent_rows = usual_height - _within_bounds(free_rows - len(words.lines))
    reserve = max(question_rows - usual_rows, 1)
    drawing = draw_picture(slide, width, usual_height, progress=progress, reserve=reserve, lent_rows=lent_rows)
    picture = Sheet(list(drawing.lines))
    page = Sheet().add(head).add(picture)
    if len(page.lines) + words.written() + len(keys.lines) > height and len(words.lines) <= height // 2:
        # The picture scrolls, so that the words can be read without scrolling.
        return page.above(words.to(words.written()).add(keys), height)
    return page.add(words).above(keys, height)


def side_by_side(left: Sheet, right: Sheet, left_width: int, height: int) -> Sheet:
    """Two sheets with a line between them, which takes the last column of the left one."""
    right = right.to(height)
    sheet = Sheet(places=[*left.places, *right.indented(left_width).places])
    for left_line, right_line in zip(left.to(height).lines, right.lines, strict=True):
        padding = " " * (left_width - 1 - length_of(left_line))
        sheet.lines.append([*left_line, Span(padding), Span("│", "faint"), *right_line])
    return sheet
