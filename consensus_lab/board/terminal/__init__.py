"""Draws a slide in the cells of a terminal. It knows no protocol, and no library for terminals.

At 80 by 24, the title has the first row, the picture the next twenty, the sentence row 22, the rounds row 23, and the
keys the last. The narration takes the picture's last rows if the whole story can spare them. A larger window, or a
slide with details, always has it. If the window is too low, the drawing has more lines than the window.

Begin with `picture`, which puts the parts of a slide on a `canvas`.
"""

from typing import TYPE_CHECKING, NamedTuple

from consensus_lab.board.scenes import timer_in_words
from consensus_lab.board.slide import FAILURE, Slide
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, Spot, colored
from consensus_lab.board.terminal.picture import Size, draw_scene, loses_nothing, motion_seconds
from consensus_lab.board.terminal.repeats import repeats_thought, stuck_below_narration
from consensus_lab.board.text import width_of, wrapped

if TYPE_CHECKING:
    from consensus_lab.board.terminal.growing import GrowingDiagram

__all__ = ["Drawing", "Foot", "Span", "Spot", "draw", "draw_diagram", "draw_picture", "margin_of", "motion_seconds"]

NARROWEST = 20
WIDEST_TEXT = 110
NARRATION_FROM = 30
"""From this height on, every round has its whole sentence and its narration, even without details."""
USUAL_PICTURE_ROWS = 20
"""The rows that a picture gets at 80 by 24, for which every story is made."""
QUESTION_ROWS = 6
"""No node sits in so many rows at the bottom of the window, so that a question can take them."""
WIDEST_ROUND = 4
"""The most cells for one round in the strip of rounds."""


class Drawing(NamedTuple):
    """Lines of text. `words` is the line at which the sentence begins; `overflow` says whether something is missing."""

    lines: list[list[Span]]
    spots: list[Spot]
    words: int = 0
    overflow: bool = False

    def plain(self) -> str:
        """The text without colors."""
        return "\n".join("".join(span.text for span in line).rstrip() for line in self.lines)


class Foot(NamedTuple):
    """The last rows of a drawing, which stay empty so that a screen can put its keys, a menu or a question there."""

    rows: int
    usual_rows: int  # as many as it has in most rounds
    replaces_words: bool = False


def draw_picture(
    slide: Slide, width: int, height: int, *, progress: float = 1, reserve: int = 1, lent_rows: int = 0
) -> Drawing:
    """The picture alone. `progress` goes from 0, where its motion begins, to 1, which is the still.

    In this round, the picture is lower by `lent_rows`. If these are no more than the `reserve`, no node moves for them.
    """
    canvas = draw_scene(slide, Size(max(width, NARROWEST), height, reserve), lent_rows, progress)
    return Drawing(canvas.lines(), list(canvas.spots), len(canvas.rows), canvas.overflow)


def margin_of(width: int) -> int:
    """The empty columns at the left of the title and the words."""
    return 4 if width >= 100 else 1


def draw(
    slide: Slide,
    width: int,
    height: int,
    *,
    keys: str = "",
    status: str = "",
    count: str = "",
    progress: float = 1,
    foot: Foot | None = None,
) -> Drawing:
    """The title, the picture, the words, the strip of rounds, and the keys or the empty rows for a `foot`."""
    canvas, inner = _titled_canvas(slide, width, height, status, count)
    top = len(canvas.rows)

    key_lines = wrapped(keys, inner.width)
    foot = foot or Foot(rows=len(key_lines), usual_rows=len(key_lines))
    has_narration = slide.scene.details or height >= NARRATION_FROM
    text_width = min(inner.width, WIDEST_TEXT)
    # The picture is laid out for the usual rows below it, so that it stays in place if a round needs more of them.
    least_rows = foot.usual_rows + (_most_narrated_rows(slide, text_width) + 1 if has_narration else 2)
    spare_rows = 0 if has_narration else _spare_rows(slide, canvas.width, height - top, least_rows, text_width)
    usual_rows = least_rows + spare_rows
    texts = [] if foot.replaces_words else _texts(slide, text_width, has_narration, has_spare_rows=spare_rows > 0)
    words = _lines_of(texts, text_width)
    has_speech = not repeats_thought([text.text for text in texts], slide.scene)
    has_left_story = slide.frame.story is not None and not slide.narration  # Its picture takes the spare rows back.
    rows_below = max(len(words) + foot.rows, least_rows if has_left_story else usual_rows)
    size = _size_above(usual_rows, canvas.width, height - top)
    canvas.paste(draw_scene(slide, size, rows_below - usual_rows, progress, has_speech=has_speech), top)

    words_top = len(canvas.rows)
    for y, line in enumerate(words, words_top):
        canvas.write(inner.left, y, *line)
    foot_top = words_top + rows_below - foot.rows
    if words_top + len(words) < foot_top and not foot.replaces_words:
        _draw_strip(canvas, slide, inner._replace(top=foot_top - 1, height=1))
    for y, text in enumerate(key_lines, foot_top):
        canvas.write(inner.left, y, Span(text, "grey"))
    canvas.row(foot_top + foot.rows - 1)
    return Drawing(canvas.lines(), canvas.spots, words_top, canvas.overflow)


def draw_diagram(
    slide: Slide, diagram: GrowingDiagram, width: int, height: int, *, status: str, count: str, foot: Foot
) -> Drawing:
    """Like `draw`, with the run's sequence diagram in place of the board."""
    canvas, inner = _titled_canvas(slide, width, height, status, count)
    top = len(canvas.rows)

    has_narration = slide.scene.details or height >= NARRATION_FROM
    text_width = min(inner.width, WIDEST_TEXT)
    texts = [] if foot.replaces_words else _texts(slide, text_width, has_narration, has_spare_rows=True)
    words = _lines_of(texts, text_width)
    has_thought = not repeats_thought([text.text for text in texts], slide.scene)
    room = height - top - len(words) - foot.rows
    canvas.paste(diagram.draw(slide, canvas.width, room, has_thought=has_thought, has_caption=bool(texts)), top)
    words_top = len(canvas.rows)
    for y, line in enumerate(words, words_top):
        canvas.write(inner.left, y, *line)
    canvas.row(words_top + len(words) + foot.rows - 1)
    return Drawing(canvas.lines(), canvas.spots, words_top, canvas.overflow)


def _titled_canvas(slide: Slide, width: int, height: int, status: str, count: str) -> tuple[Canvas, Area]:
    """A canvas that has only the title, and the area between its margins."""
    canvas = Canvas(max(width, NARROWEST))
    canvas.failure = slide.frame.failure
    margin = margin_of(width)
    inner = Area(margin, 0, canvas.width - 2 * margin, height)
    _draw_title(canvas, slide, inner, status, count or f"{slide.at}/{slide.last}")
    return canvas, inner


def _size_above(rows_below: int, width: int, height: int) -> Size:
    return Size(width, max(height - rows_below, 1), reserve=max(QUESTION_ROWS - rows_below, 2))


def _spare_rows(slide: Slide, width: int, height: int, rows_below: int, text_width: int) -> int:
    """The rows for a story's narration if all of its pictures can do without them, and otherwise 0."""
    story = slide.frame.story or slide.frame
    if not story.is_whole_story:
        return 0
    rows = max(len(wrapped(narration, text_width)) for _, narration in story.texts)
    usual = _size_above(rows_below, width, height)
    lower = _size_above(rows_below + rows, width, height)
    has_room = lower.height >= USUAL_PICTURE_ROWS or loses_nothing(story, usual, lower)
    return rows if has_room else 0


def _texts(slide: Slide, width: int, has_narration: bool, has_spare_rows: bool) -> list[Span]:
    """The paragraphs below the picture. One always says why a run is stuck, which no picture can show."""
    scene = slide.scene
    headline = Span(slide.headline or slide.sentence, bold=True)
    narration = Span(slide.narration)
    if has_narration:
        stuck = Span(stuck_below_narration(slide), FAILURE)
        return [Span(slide.sentence, bold=True), narration, stuck, Span(timer_in_words(scene), "amber")]
    if has_spare_rows:
        return [headline, narration, Span(stuck_below_narration(slide), "amber")]
    if slide.frame.is_whole_story and slide.at == 0 and 0 < len(wrapped(slide.narration, width)) <= 2:
        return [narration]  # The headline would only say that nothing has happened yet.
    return [headline, Span(scene.stuck, "amber")]


def _lines_of(texts: list[Span], width: int) -> list[Line]:
    return [colored(line, text.tone, text.bold) for text in texts for line in wrapped(text.text, width)]


def _most_narrated_rows(slide: Slide, width: int) -> int:
    """The most rows that the sentence and the narration take in any round of the story."""
    story = slide.frame.story or slide.frame
    if not story.scenes:  # The run has no known end.
        return 3
    texts = story.texts or ((slide.sentence, slide.narration),)
    return max(len(wrapped(sentence, width)) + len(wrapped(narration, width)) for sentence, narration in texts)


def _draw_title(canvas: Canvas, slide: Slide, area: Area, status: str, count: str) -> None:
    """The title and the variant at the left, and the status and the count at the right."""
    lines = [[Span(text, "grey", bold=True)] for text in wrapped(slide.title, area.width)] or [[]]
    # The variant has a row of its own, so that the shorter title of a branch moves nothing. A free board's title is
    # that of its variant already.
    if slide.scene.variant not in slide.title:
        lines += [[Span(text, "amber", bold=True)] for text in wrapped(f"({slide.scene.variant})", area.width)]
    for y, line in enumerate(lines):
        canvas.write(area.left, y, *line)
    at_right = [Span(count, "grey"), *(Span(text, "amber", bold=True) for text in wrapped(status, area.width))]
    for span in at_right:
        _write_at_right(canvas, area, span)


def _write_at_right(canvas: Canvas, area: Area, span: Span) -> None:
    """Write a text in the first row that has room for it behind the title, as far to the right as possible."""
    width = width_of(span.text)
    for y in range(len(canvas.rows) + 1):
        for x in range(area.right - width, area.left - 1, -1):
            gap_before = min(2, x - area.left)
            gap_after = min(2, area.right - x - width)
            if canvas.is_unused(x - gap_before, y, gap_before + width + gap_after):
                canvas.write(x, y, span)
                return


def _draw_strip(canvas: Canvas, slide: Slide, area: Area) -> None:
    """A thin bar with a part for each round, on which the viewer can click. With details, it names this round."""
    name = slide.names[slide.at] if slide.scene.details else ""
    room_for_name = min(24, area.width // 3)
    if width_of(name) < room_for_name:
        canvas.write(area.right - width_of(name), area.top, Span(name, "grey"))
    length, rounds = area.width - room_for_name, slide.last + 1
    size = min(length // rounds, WIDEST_ROUND)  # 0 if several rounds must share a cell
    for cell in range(size * rounds or length):
        at = cell // size if size else cell * rounds // length
        is_now = at == slide.at if size else cell == slide.at * length // rounds
        is_gap = size > 1 and cell % size == size - 1
        if not is_gap:
            canvas.write(area.left + cell, area.top, Span("━", "grey") if is_now else Span("─", "faint"))
        canvas.spots.append(Spot(area.left + cell, area.top, 1, 1, at))
