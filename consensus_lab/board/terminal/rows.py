"""Gives each part of a picture its rows: the phases, the heads of the columns, the lanes, the tears, and the feet.

The seats depend only on the story and on the sides of a partition, and never on what else a round shows.
"""

from collections.abc import Mapping, Sequence
from itertools import product
from typing import NamedTuple

from consensus_lab.board.slide import Card, Frame, Scene
from consensus_lab.board.terminal.feet import brace_height, feet_height
from consensus_lab.board.terminal.speech import MOST_ROWS, speech_lines
from consensus_lab.board.text import width_of
from consensus_lab.kernel import CLIENT
from consensus_lab.presentation.picture import Grid

LONGEST_TITLE = 30
"""A longer title of a grid stands above the heads of the columns, and not at their left."""
ANSWER_ROWS = 2
"""The rows that the answer to a question takes from the picture. No mere margin may push the speech into them."""
TALLEST_IN_WING = 7
"""The most rows for a node in the wing, which is the column at the left for the nodes that have no lane."""


class Spacing(NamedTuple):
    """The height of a box, and the number of rows from one box to the next."""

    size: int
    pitch: int

    @property
    def text_rows(self) -> int:
        """The rows for the words beside a box."""
        return self.size if self.size > 1 else min(self.pitch, 2)

    def rows_for_words(self, card: Card, scene: Scene) -> int:
        """Between boxes that touch, one row stays empty, unless a tally or the details need it."""
        keeps_gap = self.size == self.pitch == 3 and not scene.details and card.standing.tally is None
        return self.text_rows - int(keeps_gap)

    def height_of(self, count: int) -> int:
        return self.pitch * (count - 1) + self.text_rows if count else 0


SPACINGS = (Spacing(3, 4), Spacing(3, 3), Spacing(1, 3), Spacing(1, 2), Spacing(1, 1))
WING_PITCHES = (6, 5, 4, 3, 2, 1)
"""The rows for a node in the wing during a partition, when each side has a wing of its own."""


class Side(NamedTuple):
    """One side of a partition, or the whole picture if there is no partition."""

    number: int  # its place in `Scene.sides` and `Scene.verdicts`
    lanes: list[str]
    wing: list[str]


class Tear(NamedTuple):
    """The row between two sides, which have these places in `Scene.sides`."""

    y: int
    above: int
    below: int
    speech: range  # the rows that are reserved for a speaker of the upper side


class Wing(NamedTuple):
    """The first row of each node that has no lane. Its words stand below its box, or else at its left."""

    pitch: int
    has_words_below: bool
    tops: Mapping[str, int] = {}

    @property
    def size(self) -> int:
        """The height of a box."""
        return 3 if self.pitch >= (6 if self.has_words_below else 3) else 1

    @property
    def text_rows(self) -> int:
        if not self.has_words_below:
            return min(self.pitch, 3)
        free_rows = self.pitch - self.size
        return free_rows - 1 if free_rows > 2 else free_rows  # an empty row separates them from the next box

    @property
    def is_cramped(self) -> bool:
        """Whether the words of one node may touch the next node."""
        return self.pitch < (4 if self.has_words_below else 3)

    def height_of(self, count: int) -> int:
        last = self.text_rows + (self.size if self.has_words_below else 0)
        return self.pitch * (count - 1) + last if count else 0

    @property
    def bottom(self) -> int:
        return max((top + self.height_of(1) for top in self.tops.values()), default=0)


class Rows(NamedTuple):
    """The rows of one picture."""

    spacing: Spacing
    phases: int  # the number of rows that they take at the top
    head: int  # the row of the columns' heads; their labels stand in the row above
    lanes: Mapping[str, int]  # the middle row of each
    wing: Wing
    tears: tuple[Tear, ...]
    feet: range
    brace: range = range(0)  # above the heads; if it is empty, a brace stands among the feet
    has_rule: bool = False  # a line separates the feet from the last lane

    @property
    def bottom(self) -> int:
        """The first row below all nodes and their words."""
        return max(self.feet.start, self.wing.bottom)

    def height_of_feet(self, grid: Grid) -> int:
        return feet_height(grid, has_brace=not self.brace, has_rule=self.has_rule)


def wing_of(nodes: Sequence[str], room: range, middle: int, has_words_below: bool) -> Wing:
    """Spread nodes over these rows, as evenly around the row `middle` as they allow."""
    wings = [Wing(pitch, has_words_below) for pitch in range(TALLEST_IN_WING if has_words_below else 4, 0, -1)]
    wing = next((wing for wing in wings if wing.height_of(len(nodes)) <= len(room)), wings[-1])
    from_first_box_to_last = wing.pitch * (len(nodes) - 1) + wing.size
    top = min(middle - from_first_box_to_last // 2, room.stop - wing.height_of(len(nodes)))
    top = max(top, room.start)
    return wing._replace(tops={node: top + place * wing.pitch for place, node in enumerate(nodes)})


def is_torn(scene: Scene, frame: Frame) -> bool:
    """Whether a partition tears the lanes of a scene apart. Other cuts are drawn as broken lines."""
    drawn = {card.name for card in scene.cards} - {CLIENT}  # the outside world can reach every side
    if not isinstance(scene.board.body, Grid) or drawn.isdisjoint(frame.rows):
        return False
    sides_in_sight = [drawn.intersection(side) for side in scene.sides if not drawn.isdisjoint(side)]
    # A tear would put a node on one side even if the partition does not say where that node is.
    return len(sides_in_sight) > 1 and sum(map(len, sides_in_sight)) == len(drawn)


def partner_of_client(scenes: Sequence[Scene]) -> str:
    """The node with which the outside world has last spoken in these scenes. Empty if there is none."""
    for scene in reversed(scenes):
        for arrow in sorted(scene.arrows, key=lambda arrow: arrow.is_faint):
            if CLIENT in (arrow.sender, arrow.to):
                return arrow.to if arrow.sender == CLIENT else arrow.sender
    return ""


class Shape(NamedTuple):
    """All that decides in which rows the nodes sit."""

    spacing: Spacing
    phases: int  # the rows for the strip of phases
    wing_pitch: int = 4  # only for a partition
    speech_rows: int = 1  # for each side but the lowest
    has_margins: bool = False  # a tear has a row for a verdict on each side, and the first side's speech is at the top
    has_feet_apart: bool = False  # a brace stands above the heads, and a line above the feet
    offset: int = 0  # the empty rows at the top


class RowPlanner:
    """Plans the rows of all grids of a story. Its branches use the same planner."""

    def __init__(self, frame: Frame, width: int, height: int, heights: Sequence[int], has_words_below: bool) -> None:
        """The nodes sit in the first `height` rows. Each scene, with its feet, must fit its entry in `heights`."""
        self.frame = frame
        self.width = width
        self.height = height
        self.has_words_below = has_words_below
        self.wing = [node for node in frame.nodes if node not in frame.rows]
        self.has_groups = any(grid.groups for grid in frame.grids)
        has_labels = any(column.head.label for grid in frame.grids for column in grid.columns.values())
        self.has_row_above_heads = has_labels or any(width_of(grid.title) > LONGEST_TITLE for grid in frame.grids)
        self.most_feet = max(map(feet_height, frame.grids))
        self.tallest_brace = max(brace_height(grid.brace) for grid in frame.grids)
        self._without_verdicts = {scene.sides for scene in frame.scenes}
        self._without_verdicts -= {scene.sides for scene in frame.scenes if scene.verdicts}
        self._rooms = [pair for pair in zip(frame.scenes, heights, strict=True) if isinstance(pair[0].board.body, Grid)]
        self._wing_bottom = min(height, *heights)
        self.shape = self._usual_shape()
        self._torn_shapes: dict[tuple[tuple[str, ...], ...], Shape] = {}

    def _usual_shape(self) -> Shape:
        """The most generous shape in which all rounds fit. But no partition takes away the gaps in the other rounds."""
        phase_rows = (2, 1) if any(scene.board.phases for scene in self.frame.scenes) else (0,)
        whole = [(scene, room) for scene, room in self._rooms if not is_torn(scene, self.frame)]
        for spacing, phases, has_feet_apart in product(SPACINGS, phase_rows, (True, False)):
            if spacing == SPACINGS[0] and self.tallest_brace and not has_feet_apart:
                continue  # A brace above the heads is worth more than the gaps between the lanes.
            shape = Shape(spacing, phases, wing_pitch=4 if self.has_words_below else 3, has_feet_apart=has_feet_apart)
            spare = self._spare(shape, self._rooms)
            if spare >= 0 or (spacing.size == 1 and phases < 2 and whole and self._spare(shape, whole) >= 0):
                break
        return shape._replace(offset=max(spare, 0) // 2)

    def _spare(self, shape: Shape, rooms: Sequence[tuple[Scene, int]]) -> int:
        """The rows that stay free in the fullest of these scenes. It is negative if one does not fit."""
        spares = []
        for scene, room in rooms:
            rows = self._stacked(scene, shape)
            speech = self._speech_above_tear(scene)  # It needs no rows below the picture.
            spares += [self.height - rows.bottom, room + speech - rows.feet.stop]
            if scene.bubble and (shape.has_margins or rows.brace):
                spares.append(room + speech - ANSWER_ROWS - rows.bottom)
        return min(spares)

    def _speech_above_tear(self, scene: Scene) -> int:
        """The rows of a scene's speech, if its speaker is not on the lowest side."""
        above = [node for side in self.sides_of(scene)[:-1] for node in (*side.lanes, *side.wing)]
        return len(speech_lines(scene, self.width)) if scene.bubble and scene.bubble.speaker in above else 0

    def _shape_of(self, scene: Scene) -> Shape:
        if not is_torn(scene, self.frame):
            return self.shape
        if scene.sides not in self._torn_shapes:
            self._torn_shapes[scene.sides] = self._torn_shape(scene)
        return self._torn_shapes[scene.sides]

    def _torn_shape(self, scene: Scene) -> Shape:
        """The shape for as long as this partition lasts. Nobody knows yet what will be said on a branch."""
        rooms = [(other, room) for other, room in self._rooms if other.sides == scene.sides]
        speech_rows = max((self._speech_above_tear(other) for other, _ in rooms), default=MOST_ROWS)
        for shape in self._lower_shapes(max(speech_rows, 1)):
            spare = self._spare(shape, rooms) if rooms else self.height - self._stacked(scene, shape).bottom
            if spare >= 0:
                break
        if shape.has_margins and spare == 1:  # The speech at the top keeps its distance from the title.
            return shape._replace(offset=1)
        return shape._replace(offset=max(0, min(self.shape.offset + 1, spare // 2)))

    def _lower_shapes(self, speech_rows: int, has_tears: bool = True) -> list[Shape]:
        """The shapes to try if the usual one may not fit, the best first."""
        spacings = SPACINGS[SPACINGS.index(self.shape.spacing) :]
        pitches = [pitch for pitch in WING_PITCHES if self.has_words_below or pitch <= 4]
        phases = min(self.shape.phases, 1)
        margins = (True, False) if has_tears else (False,)
        feet_apart = (True, False) if self.shape.has_feet_apart else (False,)
        shapes = [
            Shape(spacing, phases, pitch, speech_rows, has_margins, has_feet_apart)
            for spacing, pitch, has_margins, has_feet_apart in product(spacings, pitches, margins, feet_apart)
        ]
        shapes.sort(key=lambda shape: (self._crowding(shape), -shape.spacing.size, not shape.has_margins))
        return [shapes[0]._replace(phases=self.shape.phases), *shapes, shapes[-1]._replace(speech_rows=1)]

    def _crowding(self, shape: Shape) -> int:
        wing = Wing(shape.wing_pitch, self.has_words_below)
        missing_text_rows = max(2 - wing.text_rows, 0) + max(2 - shape.spacing.text_rows, 0)
        return 2 * missing_text_rows + wing.is_cramped

    def rows_for(self, scene: Scene, height: int, partner: str = "") -> Rows:
        """The rows of one scene. The nodes leave their seats only if they would be cut off at this `height`.

        In a partition, the outside world is on the side of its `partner`.
        """
        usual = self._shape_of(scene)
        rows = self._placed(scene, usual, self._wing_bottom, partner)
        # The last row of a flat lane or of the wing has only words, and is often empty.
        if self._bottom_of_boxes(rows) > height:
            for shape in self._lower_shapes(usual.speech_rows, has_tears=bool(rows.tears)):
                rows = self._placed(scene, shape, height, partner)
                if rows.bottom <= height:
                    break
        return rows._replace(feet=range(rows.feet.start, min(rows.feet.stop, height)))

    @staticmethod
    def _bottom_of_boxes(rows: Rows) -> int:
        bottoms = [middle + rows.spacing.size // 2 + 1 for middle in rows.lanes.values()]
        bottoms += [top + rows.wing.size for top in rows.wing.tops.values()]
        return max(bottoms, default=0)

    def _placed(self, scene: Scene, shape: Shape, wing_bottom: int, partner: str) -> Rows:
        rows = self._stacked(scene, shape, partner)
        if rows.tears:
            return rows
        middles = list(rows.lanes.values()) or [wing_bottom // 2]
        middle = (middles[0] + middles[-1]) // 2
        if self.wing == [CLIENT]:  # Its line to its partner is then straight.
            middle = rows.lanes.get(partner_of_client(self.frame.scenes), middle)
        room = range(rows.phases, wing_bottom)
        return rows._replace(wing=wing_of(self.wing, room, middle, self.has_words_below))

    def _stacked(self, scene: Scene, shape: Shape, partner: str = "") -> Rows:
        """Stack the parts from the top. Without a partition, the wing is left empty."""
        spacing = shape.spacing
        top = shape.phases + shape.offset + (shape.speech_rows if shape.has_margins else 0)
        brace = range(top, top + (self.tallest_brace if shape.has_feet_apart else 0))
        head = brace.stop + int(self.has_row_above_heads)
        group_margin = int(self.has_groups and spacing.pitch > spacing.size)
        y = head + 1 + group_margin
        sides = self.sides_of(scene)
        wing = Wing(shape.wing_pitch, self.has_words_below)
        lanes: dict[str, int] = {}
        wing_tops: dict[str, int] = {}
        tears: list[Tear] = []
        verdict_rows = int(shape.has_margins and scene.sides not in self._without_verdicts)
        for place, side in enumerate(sides):
            if place:
                is_at_top = shape.has_margins and place == 1
                first = shape.phases + max(shape.offset - 1, min(shape.offset, 1)) if is_at_top else y
                speech = range(first, first + shape.speech_rows)
                y = max(y, speech.stop) + verdict_rows
                tears.append(Tear(y, sides[place - 1].number, side.number, speech))
                y += 1 + verdict_rows
            for number, lane in enumerate(side.lanes):
                lanes[lane] = y + number * spacing.pitch + spacing.size // 2
            in_wing = side.wing if len(sides) > 1 else []
            for number, node in enumerate(in_wing):
                if node not in wing_tops or partner in (*side.lanes, *side.wing):
                    wing_tops[node] = y + number * wing.pitch
            y += max(spacing.height_of(len(side.lanes)) + group_margin, wing.height_of(len(in_wing)))
        has_rule = shape.has_feet_apart and not self.has_groups  # A group's frame says whom a foot is about.
        wing = wing._replace(tops=wing_tops)
        rows = Rows(spacing, shape.phases, head, lanes, wing, tuple(tears), range(0), brace, has_rule)
        grid = scene.board.body
        return rows._replace(feet=range(y, y + (rows.height_of_feet(grid) if isinstance(grid, Grid) else 0)))

    def sides_of(self, scene: Scene) -> list[Side]:
        """The sides that are drawn, from the top. There is only one unless a partition separates nodes in sight."""
        number_of = {node: number for number, nodes in enumerate(scene.sides) for node in nodes}
        if not is_torn(scene, self.frame):
            return [Side(0, self.frame.rows, self.wing)]
        sides: dict[int, Side] = {}
        number = next(number_of[row] for row in self.frame.rows if row in number_of)
        for row in self.frame.rows:
            number = number_of.get(row, number)  # a row that is no node, such as a disk, stays with the row above
            sides.setdefault(number, Side(number, [], [])).lanes.append(row)
        for node in self.wing:
            if node in number_of:
                sides.setdefault(number_of[node], Side(number_of[node], [], [])).wing.append(node)
        if CLIENT in self.wing and CLIENT not in number_of:  # The outside world has a seat on every side.
            for side in sides.values():
                side.wing.append(CLIENT)
        return sorted(sides.values(), key=lambda side: bool(side.lanes))
