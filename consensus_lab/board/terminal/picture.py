"""Draws the picture of a slide: its body, its messages, its bubble, and the lines below them.

Each part is drawn only on cells that the parts before it have left free, so nothing is covered. Messages or speech that
find no room become a line of text below the body.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from consensus_lab.board.slide import Arrow, Frame, Scene, Slide
from consensus_lab.board.terminal.arrows import draw_messages, in_words
from consensus_lab.board.terminal.bands import draw_tears
from consensus_lab.board.terminal.bubble import Mouth, Place, draw_bubble, find_place, is_free, mouths_of, quoted
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span
from consensus_lab.board.terminal.columns import Loss
from consensus_lab.board.terminal.fields import BytesPlan
from consensus_lab.board.terminal.fitting import abridged, with_fewer_items, with_footnotes
from consensus_lab.board.terminal.grid import GridPlan
from consensus_lab.board.terminal.key import explain_signs
from consensus_lab.board.terminal.motion import Moment, moment_between, seconds_between
from consensus_lab.board.terminal.nodes import with_events_as_facts
from consensus_lab.board.terminal.remarks import paragraph, remarks_of
from consensus_lab.board.terminal.rows import is_torn
from consensus_lab.board.terminal.shapes import draw_label
from consensus_lab.board.terminal.tree import TreePlan, draw_outline
from consensus_lab.board.terminal.wires import Stage
from consensus_lab.board.text import wrapped
from consensus_lab.language.sentences import language, tr
from consensus_lab.presentation.picture import Bytes, Grid, Tree

Plan = GridPlan | TreePlan | BytesPlan
PLANS: dict[type, type[Plan]] = {Grid: GridPlan, Tree: TreePlan, Bytes: BytesPlan}
FOOTNOTES_FROM = (32, 24, 16, 10, 4)
"""If a picture is too wide, texts from these widths on become footnotes, until it fits."""
WORTH_A_FOOTNOTE = {Loss.SOME_COLUMNS: 16, Loss.A_CHANGE: 10, Loss.EVERYTHING: 0}
"""For each `loss` of a plan, the width of the shortest texts that become footnotes to avoid it."""
FEWEST_ITEMS = 4
"""A tree keeps so many lines, however low the window is."""
MOST_TEXT_LINES = 2
"""The most lines for messages that could not be drawn."""


class Still(NamedTuple):
    """The last frame of a round, and what the frames before it must know to leave its parts in place."""

    canvas: Canvas
    body_height: int
    bubble: Place | None


class Layout(NamedTuple):
    """What was measured of a frame, for one size of the picture."""

    frame: Frame  # with footnotes in place of long texts, and without the items that have no room
    remarks: list[list[Line]]  # the lines below the body, for each scene
    plans: dict[type, Plan]  # by the kind of body
    body_width: int  # less than the picture's if a tree stands beside the body
    stills: dict[tuple[int, int], Still]  # the latest, by the index of its scene and its height

    @property
    def loss(self) -> Loss:
        return max(plan.loss for plan in self.plans.values())


def _index_of(slide: Slide) -> int:
    return next(index for index, scene in enumerate(slide.frame.scenes) if scene is slide.scene)


def motion_seconds(slide: Slide) -> float:
    """How long the motion from the round before to this slide should take. It is 0 if nothing moves."""
    index = _index_of(slide)
    return seconds_between(slide.frame.scenes[index - 1], slide.scene) if index and slide.at else 0


def draw_scene(slide: Slide, width: int, height: int, lent_rows: int = 0, progress: float = 1) -> Canvas:
    """The picture, at the share `progress` of its motion. If it needs more rows than it has, it takes them.

    In this round only, the last `lent_rows` are needed for something else, such as a question.
    """
    index, room = _index_of(slide), max(height - lent_rows, 1)
    layout = _cached_layout(slide.frame, width, height)
    still = _cached_still(layout, index, width, room)
    if isinstance(slide.scene.board.body, Tree) and len(still.canvas.rows) > room:
        # Words have taken rows that the tree needs. The layout for a lower window leaves out more of its items.
        rows_left = still.body_height + len(layout.remarks[index])
        layout = _cached_layout(slide.frame, width, rows_left)
        still = _cached_still(layout, index, width, room)
    if progress >= 1 or not motion_seconds(slide):
        return still.canvas

    moment = moment_between(layout.frame.scenes[index - 1], layout.frame.scenes[index], progress)
    canvas = _draw_body(layout, index, width, still.body_height, moment).canvas
    bubble = moment.scene.bubble
    # Speech travels with its message. A thought is a conclusion, so it waits for the still.
    is_spoken = bubble is not None and not bubble.is_thought and moment.travel is not None
    if is_spoken and still.bubble and is_free(canvas, still.bubble):
        draw_bubble(canvas, moment.scene, still.bubble)
    # An alarm that was raised before this round stays in sight.
    if layout.frame.scenes[index - 1].alarm == moment.scene.alarm:
        _add_below(canvas, layout.remarks[index], room)
    canvas.row(len(still.canvas.rows) - 1)
    return canvas


def _cached_layout(frame: Frame, width: int, height: int) -> Layout:
    key = ("terminal", width, height, language())
    if key not in frame.layouts:
        frame.layouts[key] = _layout(frame, width, height)
    layout: Layout = frame.layouts[key]
    return layout


def _cached_still(layout: Layout, index: int, width: int, height: int) -> Still:
    if (index, height) not in layout.stills:
        layout.stills.clear()
        layout.stills[index, height] = _still(layout, index, width, height)
    return layout.stills[index, height]


# -- measuring ---------------------------------------------------------------------------------------------------------


def _layout(frame: Frame, width: int, height: int) -> Layout:
    """A column that is out of sight may be the one that the round is about, such as a hole in a log.

    So a footnote is the lesser evil, but only if it helps: of the layouts that hide the least, the first counts.
    """
    best = _measured(frame, [(scene, "") for scene in frame.scenes], width, height)
    for widest in FOOTNOTES_FROM:
        if best.loss == Loss.NOTHING or widest < WORTH_A_FOOTNOTE[best.loss]:
            break
        noted = [with_footnotes(scene, widest) for scene in frame.scenes]
        most_lines = max(len(wrapped(footnotes, width - 2)) for _, footnotes in noted)
        if most_lines == 0:
            continue
        if height - most_lines < max(_least_height(frame) + 3, height // 2):
            noted = [with_footnotes(scene, widest, shorten=True) for scene in frame.scenes]
        layout = _measured(frame, noted, width, height)
        if layout.loss < best.loss:
            best = layout
    return best


def _least_height(frame: Frame) -> int:
    """The rows that the body needs if each node gets only one."""
    has_feet = any(column.foot.text for grid in frame.grids for column in grid.columns.values())
    is_split = any(scene.sides for scene in frame.scenes)
    lanes = 1 + len(frame.rows) + has_feet + is_split
    return max(lanes, len({*frame.nodes} - {*frame.rows}), FEWEST_ITEMS + 1)


def _measured(whole: Frame, noted: list[tuple[Scene, str]], width: int, height: int) -> Layout:
    """The layout of scenes with their footnotes."""
    room = height - _least_height(whole)
    remarks = [remarks_of(scene, footnotes, width, room, is_torn(scene, whole)) for scene, footnotes in noted]
    heights = [max(height - len(lines), 1) for lines in remarks]
    most_items = max(min(heights) - 1, FEWEST_ITEMS)
    frame = Frame(tuple(with_fewer_items(with_events_as_facts(scene), most_items) for scene, _ in noted), whole.texts)
    has_outline = any(scene.board.beside for scene in frame.scenes)
    body_width = width - width * 3 // 10 if has_outline else width
    kinds = {type(scene.board.body) for scene in frame.scenes}
    plans = {kind: PLANS[kind](frame, body_width, height, heights) for kind in kinds}
    return Layout(frame, remarks, plans, body_width, stills={})


# -- drawing -----------------------------------------------------------------------------------------------------------


class Body(NamedTuple):
    """A body with its messages."""

    canvas: Canvas
    unplaced: str = ""  # the messages that have found no room, in words
    mouths: Sequence[Mouth] = ()
    stage: Stage = Stage({}, range(0), body=Area(0, 0, 0, 0))
    lines: Mapping[Arrow, Area] = {}  # the level stretch of each message's line


def _draw_body(layout: Layout, index: int, width: int, height: int, moment: Moment) -> Body:
    scene = moment.scene
    canvas = Canvas(layout.body_width)
    canvas.failure = layout.frame.failure
    plan = layout.plans[type(scene.board.body)]
    if plan.loss == Loss.EVERYTHING:
        for y, line in enumerate(wrapped(tr("The window is too narrow for this picture."), canvas.width)):
            canvas.write(0, y, Span(line, "grey"))
        canvas.widen(width)
        return Body(canvas)

    stage = plan.draw(canvas, index, height, moment)
    boxes = {node: seat.box for node, seat in stage.seats.items()}
    unplaced = ""
    tokens = {}
    guests = {}
    if moment.travel is not None:
        traffic = draw_messages(canvas, stage, scene, moment.travel)
        guests = traffic.guests
        tokens = traffic.tokens
        unplaced = in_words(traffic.unplaced)
    for label in stage.labels:
        draw_label(canvas, label)
    was_split = bool(index) and layout.frame.scenes[index - 1].sides == scene.sides
    if moment.split > 0 or was_split:
        draw_tears(canvas, scene, stage.tears, 1 if was_split else moment.split)
    canvas.widen(width)
    if scene.board.beside:
        rows = max(height, 3)
        area = Area(layout.body_width, 0, width - layout.body_width, rows)
        draw_outline(canvas, scene.board.beside, area)

    if stage.host is not None:
        boxes[stage.host] = stage.body._replace(width=1)
    return Body(canvas, unplaced, mouths_of(scene, boxes, guests, tokens), stage, tokens)


def _still(layout: Layout, index: int, width: int, height: int) -> Still:
    """The last frame of a round. Speech that has room neither in a bubble nor in a row of its own is left out."""
    still = _still_with_words(layout, index, width, height, may_quote=True)
    is_quoted = layout.frame.scenes[index].bubble is not None and still.bubble is None
    if is_quoted and len(still.canvas.rows) > height:
        return _still_with_words(layout, index, width, height, may_quote=False)
    return still


def _still_with_words(layout: Layout, index: int, width: int, height: int, may_quote: bool) -> Still:
    """Draw the body, and again with fewer rows for as long as something has to be said in words below it."""
    scene, remarks = layout.frame.scenes[index], layout.remarks[index]
    text_rows = 0
    while True:
        body_height = max(height - len(remarks) - text_rows, 1)
        body = _draw_body(layout, index, width, body_height, Moment(scene))
        texts = paragraph(abridged(body.unplaced, width - 2, MOST_TEXT_LINES), width, "ink")
        place = None
        if scene.bubble is not None:
            place = find_place(body.canvas, body.mouths, body_height, body.stage)
            if place is None and may_quote:
                texts += paragraph(abridged(quoted(scene.bubble), width - 2, MOST_TEXT_LINES), width, "ink", bold=True)
        if len(texts) <= text_rows:
            break
        text_rows += 1
    if place is not None:
        draw_bubble(body.canvas, scene, place)
    explain_signs(body.canvas, scene, body.lines, body_height)
    _add_below(body.canvas, [*texts, *remarks], height)
    return Still(body.canvas, body_height, place)


def _add_below(canvas: Canvas, lines: list[Line], height: int) -> None:
    """Write these lines into the last rows of the picture, or below a body that is too tall."""
    for y, line in enumerate(lines, max(height - len(lines), len(canvas.rows))):
        canvas.write(0, y, *line)
    canvas.row(height - 1)
