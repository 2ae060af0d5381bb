"""Draws a grid as lanes: each row has a node, its state and its cells. The other nodes face the lanes from the left."""

from collections.abc import Sequence
from copy import copy
from dataclasses import replace

from consensus_lab.board.slide import Frame, Scene
from consensus_lab.board.terminal.bands import draw_phases
from consensus_lab.board.terminal.canvas import Area, Canvas, Span
from consensus_lab.board.terminal.cells import Cells
from consensus_lab.board.terminal.columns import (
    CALM_FITS,
    EDGE,
    FITS,
    Columns,
    Loss,
    hidden_news,
    plan_columns,
    steady_columns,
    with_cells_of,
)
from consensus_lab.board.terminal.motion import Moment
from consensus_lab.board.terminal.nodes import (
    as_written,
    box_width,
    caption_of,
    draw_node,
    draw_words,
    is_in_two_groups,
    is_speaker,
    with_role,
)
from consensus_lab.board.terminal.rows import RowPlanner, Rows, Wing, partner_of_client
from consensus_lab.board.terminal.wires import Seat, WiringSpace
from consensus_lab.board.text import width_of
from consensus_lab.kernel import Address
from consensus_lab.presentation.picture import Grid


class GridPlan:
    """The layout of all grids of a frame. `loss` says how much is out of sight in the worst case."""

    def __init__(self, frame: Frame, width: int, height: int, heights: Sequence[int]) -> None:
        self.frame = frame
        self.width = width
        self.planner, self.columns = self._planned(height, heights, has_words_below=False)
        if self.planner.wing and _badness(self.columns) > (Loss.NOTHING, 0, 0):
            planner, columns = self._planned(height, heights, has_words_below=True)
            scene = next(scene for scene in frame.scenes if isinstance(scene.board.body, Grid))
            is_acceptable = not planner.rows_for(scene, height).wing.is_cramped or self.loss >= Loss.A_CHANGE
            if is_acceptable and _badness(columns) < _badness(self.columns):
                self.planner, self.columns = planner, columns

    def _planned(self, height: int, heights: Sequence[int], has_words_below: bool) -> tuple[RowPlanner, Columns]:
        planner = RowPlanner(self.frame, self.width, height, heights, has_words_below)
        scenes = [scene for scene in self.frame.scenes if isinstance(scene.board.body, Grid)]
        planned = [(scene, planner.rows_for(scene, height)) for scene in scenes]
        return planner, steady_columns(self.frame, self.width) or plan_columns(self.frame, planned, self.width)

    @property
    def loss(self) -> Loss:
        return self.columns.loss

    def for_branch(self, frame: Frame) -> GridPlan | None:
        """A plan for other scenes with the same seats. None if they have a node or a row that has no seat."""
        story = self.planner.frame
        if not (set(frame.nodes) <= set(story.nodes) and set(frame.rows) <= set(story.rows)):
            return None
        plan = copy(self)
        plan.frame = frame
        plan.columns = steady_columns(frame, self.width) or with_cells_of(frame, self.columns, self.width)
        return plan

    def is_as_good_as(self, fresh: GridPlan) -> bool:
        """Whether these seats leave room for all that a plan shows which was measured for the same scenes."""
        own, other = self.planner, fresh.planner
        has_rows = own.has_row_above_heads >= other.has_row_above_heads and own.most_feet >= other.most_feet
        has_phases = own.shape.phases > 0 or other.shape.phases == 0
        has_columns = all(has >= needs for has, needs in zip(self.columns.widths, fresh.columns.least, strict=True))
        return has_rows and has_phases and has_columns and self.loss <= fresh.loss

    def in_sight(self, index: int) -> Scene:
        """The scene with this index, without the cells that have scrolled away."""
        scene = self.frame.scenes[index]
        grid = scene.board.body
        assert isinstance(grid, Grid)
        keys = [self.columns.keys[shown] for shown in self.columns.windows[index].indexes]
        cells = {(row, key): chip for (row, key), chip in grid.cells.items() if key in keys}
        return replace(scene, board=scene.board._replace(body=grid._replace(cells=cells)))

    def _rows_of(self, index: int, height: int) -> Rows:
        return self.planner.rows_for(self.frame.scenes[index], height, self._partner_at(index))

    def _partner_at(self, index: int) -> str:
        """The node on whose side the outside world sits. When a partition begins, it joins its next partner at once."""
        so_far = self.frame.scenes[: index + 1]
        sides = so_far[-1].sides
        latest = partner_of_client([scene for scene in so_far if scene.sides == sides])
        first = partner_of_client([scene for scene in reversed(self.planner.frame.scenes) if scene.sides == sides])
        return latest or first or partner_of_client(so_far)

    def draw(self, canvas: Canvas, index: int, height: int, moment: Moment) -> WiringSpace:
        """Draw a moment of the scene with this index, without its messages."""
        scene, grid = moment.scene, moment.scene.board.body
        assert isinstance(grid, Grid)
        rows, columns = self._rows_of(index, height), self.columns
        if moment.split < 1:
            rows = _on_the_way(self._rows_of(index - 1, height), rows, moment.split)
        if scene.board.phases is not None and rows.phases:
            draw_phases(canvas, scene.board.phases, rows.phases)
        caption = caption_of(self.frame, index)
        seats = draw_wing(canvas, scene, rows.wing, range(columns.wing, columns.gutter), height, caption)
        seats |= _draw_lanes(canvas, scene, rows, columns, height, caption)
        cells = Cells(canvas, grid, rows, columns, columns.windows[index])
        cells.draw()
        bottom = max(rows.bottom, rows.feet.start + self.planner.most_feet - len(rows.brace), rows.feet.stop)
        body = Area(columns.line, rows.head, self.width - columns.line, bottom - rows.head)
        return WiringSpace(seats, range(columns.gutter, columns.line), body, rows.tears, labels=cells.labels)


def _badness(columns: Columns) -> tuple[Loss, int, int]:
    """What some columns hide, and then how far they squeeze the words."""
    return *hidden_news(columns), max(FITS.index(columns.fit) + 1 - CALM_FITS, 0)


def _on_the_way(before: Rows, after: Rows, share: float) -> Rows:
    """The rows while the sides of a partition move apart or together. Lanes that change places do so at once."""
    if share == 0 and before.spacing == after.spacing:
        return before
    if list(before.lanes) != list(after.lanes) or before.spacing != after.spacing:
        return after
    lanes = {lane: int(before.lanes[lane] + (y - before.lanes[lane]) * share) for lane, y in after.lanes.items()}
    return after._replace(lanes=lanes)


def _above(room: Area, height: int) -> Area:
    """The part of an area that lies within the first `height` rows, but at least its first row."""
    return room._replace(height=min(room.height, max(height - room.top, 1)))


def draw_wing(
    canvas: Canvas, scene: Scene, wing: Wing, columns: range, height: int, caption: str | None
) -> dict[Address, Seat]:
    """Draw the nodes that have no lane in these columns."""
    width = box_width(list(wing.tops))
    seats = {}
    for card in scene.cards:
        if card.name not in wing.tops:
            continue
        if wing.has_words_below:
            box = Area(columns.start, wing.tops[card.name], width, wing.size)
            room = Area(box.left, box.bottom, len(columns), min(wing.text_rows, height - box.bottom))
        else:
            box = Area(columns.stop - width, wing.tops[card.name], width, wing.size)
            room = _above(Area(EDGE, box.top, box.left - 1 - EDGE, wing.text_rows), height)
        draw_node(canvas, card, box, is_speaking=is_speaker(card, scene))
        if room.height > 0:
            draw_words(canvas, with_role(as_written(card, scene)), box, room, caption)
        seats[card.name] = Seat(box, is_in_wing=True)
    return seats


def _draw_lanes(
    canvas: Canvas, scene: Scene, rows: Rows, columns: Columns, height: int, caption: str | None
) -> dict[Address, Seat]:
    grid = scene.board.body
    assert isinstance(grid, Grid)
    cards = {card.name: card for card in scene.cards}
    size = rows.spacing.size
    seats = {}
    for lane, middle in rows.lanes.items():
        if lane not in cards:
            if lane in grid.rows:
                canvas.write(columns.cells - 1 - width_of(lane), middle, Span(lane, "grey", bold=True))
            continue
        card = cards[lane]
        box = Area(columns.line, middle - size // 2, columns.widths.box, size)
        draw_node(canvas, card, box, is_in_two_groups(card, scene), is_speaker(card, scene))
        count = rows.spacing.rows_for_words(card, scene)
        room = Area(box.right + 1, middle - (count - 1) // 2, columns.widths.words - 2, count)
        draw_words(canvas, as_written(card, scene), box, _above(room, height), caption)
        seats[lane] = Seat(box)
    return seats
