"""Gives each part of a picture its columns. From the left, these are:

- the **wing**, for the nodes that have no lane, such as clients and proposers;
- the **gutter**, for messages and speech;
- the **front**, to which leaders and contenders step forward;
- the **line** of the other nodes, and their state;
- the cells of the grid.

All rounds of a story are measured together, so that nothing jumps. If they are too wide, a tighter `Fit` is tried. Then
the story is cut into stretches with columns of their own. In the end, the cells scroll. But a round whose text names a
hidden column gives up words beside its nodes instead, if that brings all columns into sight.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from enum import IntEnum
from itertools import accumulate
from typing import Any, NamedTuple

from consensus_lab.board.slide import Frame, Scene, bars
from consensus_lab.board.terminal.canvas import length_of
from consensus_lab.board.terminal.feet import foot_lines
from consensus_lab.board.terminal.nodes import (
    BREVITIES,
    Brevity,
    Slots,
    box_width,
    caption_of,
    steps_forward,
    width_needed,
    wing_slots,
    with_groups,
    with_role,
)
from consensus_lab.board.terminal.rows import Rows, Wing
from consensus_lab.board.terminal.shapes import chip_width
from consensus_lab.board.terminal.wires import AROUND_TOKEN, token_width
from consensus_lab.board.text import width_of
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import translated
from consensus_lab.presentation.picture import Grid

ROOM_FOR_SPEECH = 26
COLUMN_NAME = re.compile(r"\w+\.\w+", re.ASCII)
"""A name such as 2.p1. A plain word or number in a sentence need not mean the column that has it as its head."""


class Loss(IntEnum):
    """What a picture cannot show in its window."""

    NOTHING = 0
    SOME_COLUMNS = 1
    A_CHANGE = 2  # a column that its round has changed
    EVERYTHING = 3  # not even one column fits


class Fit(NamedTuple):
    """How generous a layout is."""

    brevity: Brevity
    speech: int  # the columns at the left that stay free for a bubble
    token: int  # a wider token is shortened
    gauge: int  # the width of a timer's bar
    has_inline_labels: bool = False  # the label of a cell stands before its text, and not in its border
    has_head_labels: bool = True  # a column is wide enough for the label of its head
    has_long_step: bool = True  # a node steps so far forward that its lines can leave its box at the top or the bottom


FITS = (
    Fit(BREVITIES[0], speech=ROOM_FOR_SPEECH, token=18, gauge=12, has_inline_labels=True),
    Fit(BREVITIES[1], speech=20, token=14, gauge=9, has_inline_labels=True),
    Fit(BREVITIES[1], speech=16, token=12, gauge=7),
    Fit(BREVITIES[2], speech=14, token=12, gauge=6),
    Fit(BREVITIES[2], speech=0, token=10, gauge=5),
    Fit(BREVITIES[2], speech=0, token=12, gauge=5, has_head_labels=False, has_long_step=False),
    Fit(BREVITIES[2], speech=0, token=8, gauge=5, has_head_labels=False, has_long_step=False),
    Fit(BREVITIES[3], speech=0, token=8, gauge=5, has_head_labels=False, has_long_step=False),
    Fit(BREVITIES[4], speech=0, token=7, gauge=5, has_head_labels=False, has_long_step=False),
    Fit(BREVITIES[5], speech=0, token=5, gauge=5, has_head_labels=False, has_long_step=False),
    Fit(BREVITIES[6], speech=0, token=3, gauge=5, has_head_labels=False, has_long_step=False),
)
FULL_FITS = 8
"""So many of the first fits leave no fact out."""
SHORT_STEP = 3


class Widths(NamedTuple):
    """The width of each part."""

    wing: int
    gutter: int
    step: int  # from the front to the line
    box: int
    state: int
    cells: list[int]  # one for each key of the frame

    @property
    def before_cells(self) -> int:
        return self.wing + self.gutter + self.step + self.box + self.state


class Columns(NamedTuple):
    """The first column of each part of one scene, and the cells that are in sight."""

    wing: int
    gutter: int
    front: int
    line: int
    cells: int
    box_width: int
    wing_box_width: int
    keys: list[Any]  # of all columns of cells that were measured
    cell_widths: list[int]  # one for each of the keys
    gap: int  # the empty columns at the right of each cell; they are part of its width
    window: range  # the indexes of the keys in sight
    loss: Loss


def wing_width(frame: Frame, wings: Iterable[tuple[Scene, Wing]], brevity: Brevity) -> int:
    """The width in which the boxes and the words of the nodes in the wing fit."""
    box = wing_box_width(frame)
    widest = box
    for scene, wing in wings:
        slots = wing_slots(*wing.spacing, box)
        for card in scene.cards:
            if card.name in wing.tops:
                widest = max(widest, width_needed(with_role(card), brevity, slots))
    return widest


def wing_box_width(frame: Frame) -> int:
    cards = [card for scene in frame.scenes for card in scene.cards if card.name not in frame.rows]
    return box_width([card.name for card in cards], has_star=any(card.standing.rank == "leader" for card in cards))


def run_width(frame: Frame, longest_token: int, ends: Collection[str] | None = None) -> int:
    """The length of a line that has room for any token of the frame, or for those that one of the `ends` sends or gets.

    It is 0 if nothing is sent and nothing is cut.
    """
    arrows = [arrow for scene in frame.scenes for arrow in scene.arrows]
    if not frame.nodes or not (arrows or any(scene.cuts for scene in frame.scenes)):
        return 0
    chosen = [arrow for arrow in arrows if ends is None or arrow.sender in ends or arrow.to in ends]
    widest = max((token_width(arrow, longest_token) for arrow in chosen), default=0)
    return min(max(widest, 3), longest_token) + AROUND_TOKEN


def _cell_widths(frame: Frame, fit: Fit, has_inline_labels: bool) -> list[int]:
    """The least width of each column, with the gap to the next. The words above and below it may use that gap."""
    index_of = {key: index for index, key in enumerate(frame.keys)}
    gap = _least_gap(frame)
    widths = [3 + gap] * len(frame.keys)
    needs = set()  # of each box: the number of its columns, the index of the first, and its width
    for grid in frame.grids:
        for key, column in grid.columns.items():
            words = [width_of(column.head.text), *map(length_of, foot_lines(grid, key))]
            if fit.has_head_labels:
                words.append(width_of(column.head.label))
            if " " in column.head.text:  # A single space before it would join it to the head on its left.
                words.append(width_of(column.head.text) + 1)
            needs.add((1, index_of[key], max(words) + 1))
        for row in grid.rows:
            for first, count, chip in bars(grid.cells, row, frame.keys):
                width = fit.gauge if chip.gauge is not None else chip_width(chip, has_inline_labels)
                needs.add((count, first, width + gap))
    for count, first, need in sorted(needs):
        for step in range(need - sum(widths[first : first + count])):
            widths[first + step % count] += 1
    return widths


def _least_gap(frame: Frame) -> int:
    """The frame of a group needs a column on each side of a cell, and a limit one between two cells."""
    if any(grid.groups for grid in frame.grids):
        return 2
    return int(any(grid.limit for grid in frame.grids))


def _is_busy(scene: Scene) -> bool:
    """Whether several nodes send to several nodes, which takes more than one trunk."""
    current = [arrow for arrow in scene.arrows if not arrow.is_earlier]
    return len({arrow.sender for arrow in current}) > 1 and len({arrow.to for arrow in current}) > 1


def _gutter_width(frame: Frame, fit: Fit, most_in_front: int) -> int:
    run = run_width(frame, fit.token)
    is_busy = any(map(_is_busy, frame.scenes))
    wing = [node for node in frame.nodes if node not in frame.rows]
    if wing and most_in_front:
        # Only the messages of the wing must fit here, because a node in front sends from its own box.
        return max(run_width(frame, fit.token, ends=wing) - 1, 2) + (2 if is_busy else 0)
    if wing:
        return run + (3 if is_busy else 1)
    speech = fit.speech if any(scene.bubble for scene in frame.scenes) else 0
    has_client = any(CLIENT in (arrow.sender, arrow.to) for scene in frame.scenes for arrow in scene.arrows)
    for_client = width_of(translated(CLIENT)) + run_width(frame, fit.token, [CLIENT]) if has_client and run else 0
    for_lines = run + 3 if run and (is_busy or most_in_front != 1) else 0
    return max(speech, for_client, for_lines)


class Needs(NamedTuple):
    """What the nodes in the lanes need in any round."""

    in_line: int  # the width of the words beside a node in the line
    in_front: int  # the same for a node in front
    overhang: int  # how far a caption reaches beyond its box
    most_in_front: int  # the most nodes that stand in front at once


def _needs_of_lanes(planned: Sequence[tuple[Scene, Rows]], brevity: Brevity, box: int) -> Needs:
    in_line = in_front = overhang = most_in_front = 0
    for scene, rows in planned:
        cards = [card for card in scene.cards if card.name in rows.lanes]
        # Nodes on different sides of a tear are not in the way of each other's lines.
        sides = [sum(tear.y < rows.lanes[card.name] for tear in rows.tears) for card in cards if steps_forward(card)]
        most_in_front = max([most_in_front, *map(sides.count, sides)])
        for card in cards:
            if rows.has_captions:
                overhang = max(overhang, (length_of(caption_of(card)) - box + 1) // 2)
                continue
            need = width_needed(with_groups(card, scene), brevity, Slots(rows.spacing.text_rows))
            if steps_forward(card):
                in_front = max(in_front, need)
            else:
                in_line = max(in_line, need)
    return Needs(in_line, in_front, overhang, most_in_front)


def _measured(frame: Frame, planned: Sequence[tuple[Scene, Rows]], fit: Fit) -> Widths:
    box = box_width([node for node in frame.nodes if node in frame.rows])
    run = run_width(frame, fit.token)
    in_line, in_front, overhang, most_in_front = _needs_of_lanes(planned, fit.brevity, box)

    front_box = box + 2  # with a star
    step = 0
    if most_in_front:
        step = front_box // 2 + max(run, 4) if fit.has_long_step else SHORT_STEP
    state = max(in_line, in_front + 2 - step if most_in_front else 0)
    if state:
        state += 2  # a space on each side
    labels = [width_of(row) + 1 for row in frame.rows if row not in frame.nodes]
    state = max(state, max(labels, default=0) - box, overhang + 1)

    # A partition leaves the wing fewer rows. In a tight fit, its words then get briefer.
    whole = [(scene, rows.wing) for scene, rows in planned if fit.speech or not rows.tears]
    torn = [(scene, rows.wing) for scene, rows in planned if rows.tears]
    eventful = [(scene, wing) for scene, wing in torn if any(card.event for card in scene.cards)]
    wing = max(
        wing_width(frame, whole, fit.brevity),
        wing_width(frame, torn, BREVITIES[-1]),
        wing_width(frame, eventful, BREVITIES[-2]),  # An event is its node's first fact, and must stay in sight.
    )
    gutter = _gutter_width(frame, fit, most_in_front if fit.has_long_step else 0)
    is_flat = any(rows.spacing.size == 1 for _, rows in planned)
    cells = _cell_widths(frame, fit, fit.has_inline_labels or is_flat)
    return Widths(wing, gutter, step, box, state, cells)


def _loss(frame: Frame, widths: Widths, width: int) -> Loss:
    room = width - widths.before_cells
    if sum(widths.cells) <= room:
        return Loss.NOTHING
    if max(widths.cells, default=0) > room:
        return Loss.EVERYTHING
    # The first scene has changed nothing, although all of its columns count as new.
    windows = list(frame.windows(widths.cells, room))[1:]
    return Loss.A_CHANGE if any(hides_change for _, hides_change in windows) else Loss.SOME_COLUMNS


def plan_columns(frame: Frame, rows: Mapping[int, Rows], width: int) -> dict[int, Columns]:
    """The columns for those scenes of a frame that have `rows`. Both are by the indexes of the scenes."""
    together = _planned_together(frame, rows, width)
    # Only scenes with the same lanes can be measured apart from the others.
    if any(list(grid.rows) != frame.rows for grid in frame.grids):
        return together
    planned = _in_stretches(frame, rows, width, together)
    for index, columns in planned.items():
        if _hides_named_column(frame, index, columns):
            planned[index] = _with_all_columns(frame, index, rows[index], width) or columns
    return planned


def _hides_named_column(frame: Frame, index: int, columns: Columns) -> bool:
    """Whether the sentence or the narration of a scene names a column that is out of sight, such as a ballot."""
    grid = frame.scenes[index].board.body
    assert isinstance(grid, Grid)
    in_sight = [columns.keys[place] for place in columns.window]
    hidden_heads = {column.head.text for key, column in grid.columns.items() if key not in in_sight}
    if not hidden_heads or not frame.texts:
        return False
    return not hidden_heads.isdisjoint(COLUMN_NAME.findall(" ".join(frame.texts[index])))


def _with_all_columns(frame: Frame, index: int, rows: Rows, width: int) -> Columns | None:
    """Lay one scene out with so few words beside its nodes that all its columns fit. None if they never do."""
    stretch = Frame(frame.scenes[max(index - 1, 0) : index + 1])
    for fit in FITS[FULL_FITS:]:
        widths = _measured(stretch, [(frame.scenes[index], rows)], fit)
        if _loss(stretch, widths, width) == Loss.NOTHING:
            return _spread(stretch, widths, width)
    return None


def _in_stretches(frame: Frame, rows: Mapping[int, Rows], width: int, whole: dict[int, Columns]) -> dict[int, Columns]:
    """Cut these scenes in half, again and again, as long as that brings columns into sight that `whole` hides."""
    if not _hidden_count(frame, whole) or len(rows) == 1:
        return whole
    indexes = list(rows)
    middle = len(indexes) // 2
    best: dict[int, Columns] = {}
    for half in (indexes[:middle], indexes[middle:]):
        as_before = {index: whole[index] for index in half}
        best |= as_before
        if _hidden_count(frame, as_before):
            half_rows = {index: rows[index] for index in half}
            apart = _in_stretches(frame, half_rows, width, _planned_apart(frame, half_rows, width))
            if _hidden_count(frame, apart) < _hidden_count(frame, as_before):
                best |= apart
    return best


def _hidden_count(frame: Frame, planned: Mapping[int, Columns]) -> int:
    """How many columns of their grids these scenes have out of sight."""
    count = 0
    for index, columns in planned.items():
        grid = frame.scenes[index].board.body
        assert isinstance(grid, Grid)
        in_sight = [] if columns.loss == Loss.EVERYTHING else [columns.keys[place] for place in columns.window]
        count += sum(key not in in_sight for key in grid.columns)
    return count


def _planned_apart(frame: Frame, rows: Mapping[int, Rows], width: int) -> dict[int, Columns]:
    """Measure a stretch as a frame of its own. It begins with the scene before, from which its motion starts."""
    first = max(min(rows) - 1, 0)
    stretch = Frame(frame.scenes[first : max(rows) + 1])
    planned = _planned_together(stretch, {index - first: own for index, own in rows.items()}, width)
    return {index + first: columns for index, columns in planned.items()}


def _planned_together(frame: Frame, rows: Mapping[int, Rows], width: int) -> dict[int, Columns]:
    planned = [(frame.scenes[index], own) for index, own in rows.items()]
    columns = _spread(frame, _best_widths(frame, planned, width), width)
    windows = list(frame.windows(columns.cell_widths, width - columns.cells))
    return {index: columns._replace(window=windows[index][0]) for index in rows}


def _best_widths(frame: Frame, planned: Sequence[tuple[Scene, Rows]], width: int) -> Widths:
    """The most generous widths in which all columns fit, or else those that lose the least."""
    full: list[Widths] = []
    for fit in FITS[:FULL_FITS]:
        widths = _measured(frame, planned, fit)
        if _loss(frame, widths, width) == Loss.NOTHING:
            return widths
        full.append(widths)
    # The cells scroll. A fact is dropped only if that keeps the columns in sight that a round changes.
    best = max(full, key=lambda widths: _columns_in_sight(widths, width))
    for fit in FITS[FULL_FITS:]:
        loss = _loss(frame, best, width)
        if loss < Loss.A_CHANGE:
            break
        widths = _measured(frame, planned, fit)
        shows_changes = fit.brevity.has_tally_text and _loss(frame, widths, width) < Loss.A_CHANGE
        if loss == Loss.EVERYTHING or shows_changes:
            best = widths
    return best


def _columns_in_sight(widths: Widths, width: int) -> int:
    """How many of the last columns fit."""
    room = width - widths.before_cells
    return sum(total <= room for total in accumulate(reversed(widths.cells)))


def _spread(frame: Frame, widths: Widths, width: int) -> Columns:
    """Hand out the spare columns: first to the cells, then to the lines and to speech. The rest is the margin."""
    cells = list(widths.cells)
    gap = _least_gap(frame)
    spare = width - widths.before_cells - sum(cells)
    for _ in range(2 if width <= 100 else 4):  # each time, the narrow cells get a space on each side of their text
        narrow = [index for index, cell in enumerate(cells) if cell - gap < (5 if width <= 100 else 13)]
        if 2 * len(narrow) <= spare:
            spare -= 2 * len(narrow)
            for index in narrow:
                cells[index] += 2
    if gap == 0 and spare >= len(cells) + 4:
        gap, spare = 1, spare - len(cells)
        cells = [cell + 1 for cell in cells]

    spare = max(spare, 0)
    longer_lines = min(spare // 2, width // 12) if frame.nodes else 0
    has_long_step = widths.step > SHORT_STEP
    step = widths.step + (longer_lines if has_long_step else 0)
    gutter = widths.gutter + (0 if has_long_step else longer_lines)
    spare -= longer_lines
    has_speech = any(scene.bubble for scene in frame.scenes)
    lacking = ROOM_FOR_SPEECH - (0 if widths.wing else gutter) if has_speech else 0
    margin = max(spare // 2, min(spare - 1, lacking))

    front = margin + widths.wing + gutter
    return Columns(
        wing=min(margin, 1),
        gutter=margin + widths.wing if widths.wing else 0,
        front=front,
        line=front + step,
        cells=front + step + widths.box + widths.state,
        box_width=widths.box,
        wing_box_width=wing_box_width(frame),
        keys=frame.keys,
        cell_widths=cells,
        gap=gap,
        window=range(len(cells)),
        loss=_loss(frame, widths, width),
    )
