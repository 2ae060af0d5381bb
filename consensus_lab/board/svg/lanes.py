"""The plan for all boards that are no ring: a lane for each row, and the other nodes facing the lanes from the left.

On a phone, those others have lanes of their own at the top. A partition gives each side a band of lanes.

Seats belong to a state of the network and not to a round. So a node moves only when a partition begins or ends.
"""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from consensus_lab.board.focus.news import main_events
from consensus_lab.board.slide import Card, Frame, Scene
from consensus_lab.board.svg.bubble import speech_height
from consensus_lab.board.svg.ground import TEAR, draw_sides, lane_outline, verdict_words
from consensus_lab.board.svg.measures import GAP, Measures
from consensus_lab.board.svg.nodes import draw_node, is_person, is_prominent, only_looks_of, tone_of_node
from consensus_lab.board.svg.parts import NETWORK, Canvas, Fragment, Layer
from consensus_lab.board.svg.seats import Company, Seat, Seating, is_outside, seat_name, shared_rows, side_of
from consensus_lab.board.svg.shapes import Box, Size, line_height
from consensus_lab.board.svg.tree import height_of, panels_of
from consensus_lab.kernel import CLIENT
from consensus_lab.presentation.picture import Grid

NOBODY = ""
"""The name of the lane that holds a tree or bytes if the picture has no server to whom they belong."""
LEAST_GAP = 2
"""On a branch, lanes may grow until they are this close. Only then do they push their neighbors away."""
ROOM_FOR_NOTES = 100
"""Lanes that spread over the height of a partition leave this much of it to the notes and the alarm below them."""
LEAST_SHARE = 0.56
"""On a wide picture, the nodes spread over at least this share of the usual height."""
MOST_AIR = 22
"""How much farther apart the lanes may move if the picture has room to spare."""

Split = tuple[frozenset[str], ...]
"""The sides of a partition without the outside client, which may change sides. Empty while the network is whole."""


@dataclass
class Band:
    """The places on one side of a partition, or those of the nodes that are on no side."""

    speech: Box
    bottom: float = 0
    verdict_y: float = 0
    ys: dict[str, float] = field(default_factory=dict)  # of the node in each lane and wing


def _split_of(scene: Scene) -> Split:
    return tuple(frozenset(name for name in side if not is_outside(name)) for side in scene.sides)


def _servers(frame: Frame, company: Company) -> list[str]:
    """The server of a tree, or of a grid whose rows are no nodes, if there is one. It is the busiest guest."""
    hosts = [tree.host for tree in frame.trees if tree.host]
    if hosts:
        return hosts[:1]
    has_node_rows = any(name in company.cards for name in frame.rows)
    servers = [] if has_node_rows else [name for name in company.guests if not is_outside(name)][:1]
    if not servers and not frame.grids:
        # The server of a tree has a card of its own once it crashes or pauses.
        machines = [name for name, cards in company.cards.items() if not any(map(is_person, cards))]
        servers = machines if len(machines) == 1 else []
    return servers


class Lanes:
    """The lanes of a frame. Each has the same height in all scenes, and the same place unless the network is split."""

    def __init__(self, frame: Frame, company: Company, size: Size, top: float, earlier: Lanes | None = None) -> None:
        """The nodes keep the seats that an `earlier` plan gave them, as long as that leaves room for everything."""
        self.company = company
        self.size = size
        self.top = top
        self.rows = frame.rows
        servers = _servers(frame, company)
        self.holder = None if frame.grids else servers[0] if servers else NOBODY
        main = [*servers, *self.rows] if self.holder is None else [self.holder]
        others = [name for name in dict.fromkeys(map(seat_name, company.cards)) if name not in main]
        others.sort(key=lambda name: name != CLIENT)
        self.wings: list[str] = [] if size.is_narrow else others
        self.lanes: list[str] = [*others, *main] if size.is_narrow else main
        if earlier and set(earlier.wings).isdisjoint(self.lanes) and set(earlier.lanes).isdisjoint(self.wings):
            self.wings = list(dict.fromkeys([*earlier.wings, *self.wings]))
            self.lanes = list(dict.fromkeys([*earlier.lanes, *self.lanes]))
        else:
            earlier = None

        self.measures: Measures = Measures(
            frame, company, self.wings, self.lanes, size, earlier.measures if earlier else None
        )
        self.panels = panels_of(frame, size, self.measures.right - GAP - self.measures.words_left)
        self.table = self.measures.table
        self._speech: float = max(speech_height(frame.scenes, size), earlier._speech if earlier else 0)
        self._header = max((self.table.header(grid).height for grid in frame.grids), default=0)
        self._footer = max((self.table.footer(grid).height for grid in frame.grids), default=0)
        self._heights: dict[str, float] = self._heights_for(frame, earlier._heights if earlier else {})
        self._holder_depth: float = (
            earlier._holder_depth
            if earlier and earlier.holder == self.holder
            else self._heights.get(self.holder or NOBODY, 0) / 2
        )

        self._bands: dict[Split, dict[int | None, Band]] = dict(earlier._bands) if earlier else {}
        self.bottom = top
        self._seat_everybody(frame)
        self._splitting = {id(now) for before, now in pairwise(frame.scenes) if _split_of(before) != _split_of(now)}
        # Most lanes look as they did in an earlier round. The keys are the arguments of `_lane`.
        self._drawn_lanes: dict[Hashable, tuple[Canvas, Seat | None]] = {}

    # -- heights --

    def _words(self, name: str, card: Card | None) -> Fragment:
        if card is None:
            return self.measures.row_name(name, self.measures.choice.words_room)
        return self.measures.lane_words(card, has_cells=name in self.rows)

    def _heights_for(self, frame: Frame, earlier: dict[str, float]) -> dict[str, float]:
        """The height of each lane and wing, which is enough for all scenes."""
        heights = {name: self._lane_height(name) for name in self.lanes}
        heights |= {name: self._wing_height(name) for name in self.wings}
        if earlier:
            return {name: max(height, earlier.get(name, 0)) for name, height in heights.items()}
        if self.holder and self.wings and not any(scene.sides for scene in frame.scenes):
            heights[self.holder] = max(heights[self.holder], self._span_of_wings(heights))
        # Rows look calmer if they are equally high, but one very high row should not stretch all the others.
        lowest = min((heights[name] for name in self.rows), default=0)
        slack = 8 if self.size.is_narrow else 24
        common = max((heights[name] for name in self.rows if heights[name] <= lowest + slack), default=0)
        return {name: max(height, common) if name in self.rows else height for name, height in heights.items()}

    def _lane_height(self, name: str) -> float:
        cards = self.company.cards.get(name, ())
        air = self.size.air
        content = max((self._words(name, card).height for card in cards), default=self._words(name, None).height)
        if name == self.holder:
            content += max(map(height_of, self.panels.values())) + 2 * GAP
        elif name in self.rows and self.measures.choice.is_stacked:
            content += self.table.cell_height + air + 4
        elif name in self.rows:
            content = max(content, self.table.cell_height + air)
        return max(content + 4, 2 * self.measures.radius if cards else 0)

    def _wing_height(self, name: str) -> float:
        heights = [self.measures.wing_words(card).height for card in self.company.cards.get(name, ())]
        words = max([line_height(self.size.small), *heights])
        seat = 2 * self.measures.radius
        return seat + words if self.measures.wings.are_words_below else max(seat, words + 6)

    def _span_of_wings(self, heights: dict[str, float]) -> float:
        """The height of a lane that faces all wings, so that their lines to it are level and cannot cross."""
        needed = sum(heights[name] + self.size.air for name in self.wings)
        room = max(needed, self.size.height * LEAST_SHARE)
        return room - room / len(self.wings) + 2 * self.measures.radius

    def _depth(self, name: str) -> float:
        """How far a node is from the top of its lane or wing. A tree grows downward without moving its server."""
        if name in self.wings and self.measures.wings.are_words_below:
            return self.measures.radius
        return self._holder_depth if name == self.holder else self._heights[name] / 2

    # -- who stands where --

    def _seat_everybody(self, frame: Frame) -> None:
        """The whole network comes last, so that it can spread over the height that the partitions need."""
        for split in sorted(dict.fromkeys(map(_split_of, frame.scenes)), key=len, reverse=True):
            scenes = [scene for scene in frame.scenes if _split_of(scene) == split]
            self._bands[split] = self._sides(scenes) if split else {None: self._whole()}
            self.bottom = max(self.bottom, *(band.bottom for band in self._bands[split].values()))

    def _whole(self) -> Band:
        """The places while the network is whole. Speech stands above all nodes."""
        band = Band(self._speech_row(self.top))
        top = self.top + self._speech + self.size.air
        least = 0 if self.size.is_narrow else self.size.height * LEAST_SHARE
        earlier = self._bands.get((), {}).get(None)
        rows = [name for name in self.lanes if name in self.rows]
        room = max(least, self.bottom - top - ROOM_FOR_NOTES)
        band.bottom = self._seat(band, {*self.lanes, *self.wings}, rows, top, room, earlier) + self.size.air
        return band

    def _sides(self, scenes: Sequence[Scene]) -> dict[int | None, Band]:
        """The places during one partition. A verdict stands next to the tear, and speech at the side's other end."""
        count = len(scenes[0].sides)
        earlier = self._bands.get(_split_of(scenes[0]), {})
        names = self._names_by_side(scenes)
        speaking = {side_of(scene.bubble.speaker, scene) for scene in scenes if scene.bubble}
        rows = [name for group in names.values() for name in self.lanes if name in group and name in self.rows]

        bands = {}
        y = self.top
        for side, group in names.items():
            if side is None and not group:
                continue
            band = bands[side] = Band(self._speech_row(y))
            verdict = max(self._verdict(scene, side).height for scene in scenes)
            if side == 0:
                y += max(self._speech, GAP)
            else:
                band.verdict_y = y + TEAR / 2 + 1
                y = band.verdict_y + verdict
            y = self._seat(band, group, rows, y, 0, earlier.get(side))
            if side == 0:
                band.verdict_y = y
                y += verdict
            elif side in speaking:
                is_lowest = side is None or (side == count - 1 and not names[None])
                band.speech = self._speech_row(y) if is_lowest else self._inner_speech_row(y, scenes)
                y = band.speech.bottom
            y += self.size.air if side in (count - 1, None) else TEAR / 2 + 1
            band.bottom = y
        return bands

    def _names_by_side(self, scenes: Sequence[Scene]) -> dict[int | None, set[str]]:
        """Who needs a seat on each side in any of these scenes."""
        names: dict[int | None, set[str]] = {side: set() for side in (*range(len(scenes[0].sides)), None)}
        always = self.rows if self.holder is None else [self.holder]
        for scene in scenes:
            for name in (*self.company.present(scene), *always):
                names[side_of(name, scene)].add(seat_name(name))
        return names

    def _speech_row(self, top: float) -> Box:
        return Box(0, top, self.size.width, top + self._speech)

    def _inner_speech_row(self, top: float, scenes: Sequence[Scene]) -> Box:
        """A row between two bands leaves the channel to the lines that pass it."""
        left = self.measures.lanes_left
        height = speech_height(scenes, self.size._replace(width=self.size.width - left))
        return Box(left, top, self.size.width, top + height)

    def _verdict(self, scene: Scene, side: int | None) -> Fragment:
        return verdict_words(scene, side, self.size, self.measures.right - self.measures.lanes_left)

    def _seat(
        self, band: Band, names: set[str], rows: list[str], top: float, room: float, earlier: Band | None
    ) -> float:
        """Give the lanes and the wings with these names their places, from `top` on. Return where they end.

        They spread over at least the height `room`. The header and the footer go with the first and last of the `rows`.
        """
        above = dict.fromkeys(rows[:1], self._header + 3)
        below = dict.fromkeys(rows[-1:], self._footer + 4)
        lanes = [name for name in self.lanes if name in names]
        wings = [name for name in self.wings if name in names]

        def needed(column: list[str]) -> float:
            return sum(above.get(name, 0) + self._heights[name] + below.get(name, 0) + self.size.air for name in column)

        room = max(room, needed(lanes), needed(wings))
        bottom = top if earlier else top + room
        for column, most_air in ((lanes, MOST_AIR), (wings, room)):
            spare = room - needed(column)
            air = min(most_air, spare / max(1, len(column)))
            gap = LEAST_GAP if earlier else self.size.air + air
            y = top if earlier else top + (spare - air * len(column) + gap) / 2
            for name in column:
                y += above.get(name, 0) + self._depth(name)
                if earlier:
                    y = max(y - 1, earlier.ys.get(name, y + self.size.air))  # one pixel allows for rounding
                band.ys[name] = round(y)
                y += self._heights[name] - self._depth(name) + below.get(name, 0)
                bottom = max(bottom, y)
                y += gap
        return bottom

    # -- drawing --

    def draw(self, canvas: Canvas, scene: Scene) -> Seating:
        bands = self._bands[_split_of(scene)]
        body = scene.board.body
        cards = self.company.present(scene)
        left, right = self.measures.lanes_left, self.measures.right
        seats: dict[str, Seat] = {}
        cell_ys: dict[str, float] = {}
        row_boxes = []
        for side, band in bands.items():
            client = next((name for name in cards if is_outside(name) and side_of(name, scene) == side), None)
            for seat, y in band.ys.items():
                name = client if seat == CLIENT and seat not in self.rows else seat
                top = y - self._depth(seat)
                box = Box(left, top, right, top + self._heights[seat])
                if name in self.rows:
                    row_boxes.append(box)
                is_row = isinstance(body, Grid) and name in body.rows
                if name is None or not (name in cards or name == self.holder or is_row):
                    continue
                if seat in self.wings:
                    seats[name] = self._draw_wing(canvas, scene, cards[name], box, side)
                else:
                    self._draw_lane(canvas, scene, name, cards.get(name), box, seats)
                    cell_ys |= self._draw_content(canvas, scene, name, cards.get(name), box)
            verdict = self._verdict(scene, side)
            canvas.put(f"verdict {side}", verdict, right - verdict.width, band.verdict_y, NETWORK)

        self._draw_around_rows(canvas, scene, row_boxes, cell_ys)
        edges = [self.top, *(band.bottom for side, band in bands.items() if side is not None)]
        draw_sides(canvas, scene, edges, left, is_new=id(scene) in self._splitting)
        channel = Box(self.measures.wings.edge, self.top, left, max(band.bottom for band in bands.values()))
        # Without a speaker, the row is for a headline. Only the first band always has room for that.
        speakers_side = side_of(scene.bubble.speaker, scene) if scene.bubble else next(iter(bands))
        speakers_band = bands.get(speakers_side) or bands[0]
        return Seating(seats, channel, speakers_band.speech, tuple(edges[1:-1]), is_narrow=self.size.is_narrow)

    def _draw_around_rows(self, canvas: Canvas, scene: Scene, rows: list[Box], cell_ys: dict[str, float]) -> None:
        """Draw the header and the footer of a grid, and the marks that run through its rows."""
        grid = scene.board.body
        if not isinstance(grid, Grid) or not rows:
            return
        header = self.table.header(grid)
        canvas.put("header", header, rows[0].left, rows[0].top - 3 - header.height)
        canvas.put("footer", self.table.footer(grid), rows[-1].left, rows[-1].bottom + 4)
        is_unbroken = not scene.sides and not self.measures.choice.is_stacked
        self.table.draw_marks(canvas, grid, cell_ys, is_unbroken=is_unbroken)

    def _draw_lane(
        self, canvas: Canvas, scene: Scene, name: str, card: Card | None, box: Box, seats: dict[str, Seat]
    ) -> None:
        """Draw the outline of a lane and its node, and add to `seats`."""
        body = scene.board.body
        is_lit = isinstance(body, Grid) and name in shared_rows(body)
        is_lit = is_lit or name in main_events(scene)
        key = (name, card and only_looks_of(card), box, side_of(name, scene), is_lit)
        if key not in self._drawn_lanes:
            self._drawn_lanes[key] = self._lane(*key)
        drawn, seat = self._drawn_lanes[key]
        canvas.include(drawn)
        if seat:
            seats[name] = seat

    def _lane(
        self, name: str, card: Card | None, box: Box, side: int | None, is_lit: bool
    ) -> tuple[Canvas, Seat | None]:
        """The outline of a lane and its node on a canvas of their own, and the seat of that node."""
        canvas = Canvas(self.size)
        radius = self.measures.radius
        tint = tone_of_node(card) if card and is_prominent(card) else ""
        outline = lane_outline(box.width, box.height, radius if card else 12, tint, is_lit=is_lit)
        canvas.add(f"lane {name}", outline, (box.left, box.top), layer=Layer.LANES, owner=NETWORK)
        canvas.taken.append(box)
        if not card:
            return canvas, None
        depth = self._depth(seat_name(name))
        seat = Seat("lane", box.left + radius + 1, box.top + depth, radius, box.left, depth, side)
        draw_node(canvas, card, seat, is_guest=self.company.is_guest(name))
        return canvas, seat

    def _draw_content(self, canvas: Canvas, scene: Scene, name: str, card: Card | None, box: Box) -> dict[str, float]:
        """Draw the words of a lane, and its cells or its panel. If it has cells, return their height by its name."""
        body = scene.board.body
        words = self._words(name, card)
        left = self.measures.words_left
        words_y = cells_y = box.middle[1]
        if name == self.holder:
            words_y = box.top + GAP + words.height / 2
            top = box.top + words.height + 1.5 * GAP
            for key, piece, y in self.panels[id(body)]:
                canvas.add(key, piece.svg, (self.measures.words_left, top + y), owner=name or None)
        elif name in self.rows and self.measures.choice.is_stacked:
            cells_y = box.bottom - self.size.air - 1 - self.table.cell_height / 2
            words_y = (box.top + cells_y - self.table.cell_height / 2) / 2
        canvas.add(f"words {name}", words.svg, (left, words_y - words.height / 2), owner=name)
        if not isinstance(body, Grid) or name not in body.rows:
            return {}
        self.table.draw_cells(canvas, body, name, cells_y)
        return {name: cells_y}

    def _draw_wing(self, canvas: Canvas, scene: Scene, card: Card, level: Box, side: int | None) -> Seat:
        """Draw a node and its words at the height of `level`. One outline holds both, to show whose words they are."""
        wings = self.measures.wings
        radius = self.measures.radius
        box = level._replace(left=self.size.margin, right=wings.edge)
        words = self.measures.wing_words(card)
        if wings.are_words_below:
            y = box.top + radius
            at = (wings.x - words.width / 2, y + radius - 4)
        else:
            y = box.middle[1]
            at = (wings.x - radius - 2 - words.width, y - words.height / 2)
        tint = tone_of_node(card) if is_prominent(card) else ""
        outline = lane_outline(box.width, box.height, 10, tint, is_lit=card.name in main_events(scene))
        if card.badge.text or not is_outside(card.name):
            canvas.add(f"lane {card.name}", outline, (box.left, box.top), layer=Layer.LANES, owner=NETWORK)
        canvas.taken.append(box)
        seat = Seat("wing", wings.x, y, radius, wings.edge, radius, side)
        draw_node(canvas, card, seat, is_guest=self.company.is_guest(card.name))
        canvas.put(f"words {card.name}", words, *at, card.name)
        return seat
