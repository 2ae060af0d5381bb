"""Draws a diagram: the nodes in a strip at the top, and below them boxes at fixed places with arrows between them.

An occupant is a part of its own. If it has a key, a browser lets it glide from one station to the next.
"""

from collections.abc import Iterator
from math import ceil, cos, radians, sin

from consensus_lab.board.slide import Frame, Scene
from consensus_lab.board.svg.bubble import speech_height
from consensus_lab.board.svg.nodes import draw_node, words_of
from consensus_lab.board.svg.parts import Canvas, Fragment, Layer, centered, clamp, column, grown, text
from consensus_lab.board.svg.seats import Company, Seat, Seating
from consensus_lab.board.svg.shapes import Box, Point, Size, around, path, rectangle, tip
from consensus_lab.board.svg.symbols import PADDING, boxed, disc, words_in_box
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Diagram, Pipe, Station, Timeline

LIT = "amber"
INSET = 6
"""Between the edge of a station or a band and its contents, and between two occupants."""
MOST_COLUMNS_ON_PHONE = 3
BAND_TITLE = 24
ARCH = 48
"""The room above a time line's stations for the latest move."""
AXIS = 62
"""The room below them for the axis, its times, and the present."""
RING_WIDTH = 470


class DiagramPlan:
    """The places of the stations. They are measured for all scenes of a frame, so only their occupants move."""

    def __init__(self, frame: Frame, size: Size, top: float) -> None:
        self.size = size
        self.company = Company(frame, None)
        self.top = top + size.margin
        self.nodes = frame.nodes
        self.nodes_per_row = max(min(len(self.nodes), 2 if size.is_narrow else 4), 1)
        self.words_room = size.inner / self.nodes_per_row - size.node - 3 * INSET
        heights = [words_of(card, size, self.words_room).height for scene in frame.scenes for card in scene.cards]
        self.node_height = max([4 * size.font, *heights]) + INSET
        strip_bottom = self.top + self.node_height * ceil(len(self.nodes) / self.nodes_per_row)
        self.body_top = strip_bottom + speech_height(frame.scenes, size)
        self.speech_row = Box(0, strip_bottom, size.width, self.body_top)

        diagrams = [scene.board.body for scene in frame.scenes if isinstance(scene.board.body, Diagram)]
        first = diagrams[0]
        self.has_timeline = first.timeline is not None
        self.is_turned = size.is_narrow and first.column_count > MOST_COLUMNS_ON_PHONE and not self.has_timeline
        stations = [self._placed(station) for diagram in diagrams for station in diagram.stations.values()]
        self.columns = self._columns(first, max((each.column + each.columns for each in stations), default=1))
        self.rows = self._rows(first, stations)
        self.bottom = self.rows[-1][1] + size.margin + INSET
        if first.timeline:
            self.bottom += AXIS
        if first.ring:
            self.bottom = self._ring_box(first).bottom + size.margin

    # -- measuring -----------------------------------------------------------------------------------------------------

    def _placed(self, station: Station) -> Station:
        if not self.is_turned:
            return station
        return station._replace(column=station.row, row=station.column, columns=station.rows, rows=station.columns)

    def _columns(self, diagram: Diagram, count: int) -> list[tuple[float, float]]:
        """The left and the right edge of each column."""
        size = self.size
        room: float = min(size.inner, RING_WIDTH) if diagram.ring else size.inner
        if diagram.bands:
            room -= 2 * INSET
        left = (size.width - room) / 2
        if diagram.timeline:  # the present may lie before the first station
            gap = 3 if size.is_narrow else 8
            left += room / count / 2
            room -= room / count / 2
        elif size.is_narrow:
            gap = 18
        else:
            gap = 60 if count <= MOST_COLUMNS_ON_PHONE else 28
        step = (room + gap) / count
        return [(left + step * index, left + step * (index + 1) - gap) for index in range(count)]

    def _rows(self, diagram: Diagram, stations: list[Station]) -> list[tuple[float, float]]:
        """The top and the bottom of each row."""
        heights = [0.0] * max((station.row + station.rows for station in stations), default=1)
        for station in sorted(stations, key=lambda station: station.rows):
            width = self.columns[station.column + station.columns - 1][1] - self.columns[station.column][0]
            pieces = [self._heading(station, width), *(self._chip(each.chip, width) for each in station.occupants)]
            needed = INSET + sum(piece.height + INSET for piece in pieces)
            heights[station.row] += max(needed - sum(heights[station.row : station.row + station.rows]), 0)

        y = self.body_top
        gap = 20.0 if diagram.bands else 32.0
        if diagram.timeline:
            y += self._title_of(diagram.timeline).height + ARCH
        if diagram.ring:  # as far as the columns are apart, so that the ring is round
            gap = max(gap, self.columns[1][0] - self.columns[0][0] - sum(heights) / 2)
        rows = []
        for row, height in enumerate(heights):
            if row in diagram.bands and (row == 0 or not self.is_turned):
                y += BAND_TITLE
            rows.append((y, y + height))
            y += height + gap
        return rows

    def _box(self, station: Station) -> Box:
        placed = self._placed(station)
        right = self.columns[placed.column + placed.columns - 1][1]
        bottom = self.rows[placed.row + placed.rows - 1][1]
        return Box(self.columns[placed.column][0], self.rows[placed.row][0], right, bottom)

    def _ring_box(self, diagram: Diagram) -> Box:
        top, right, left = (self._box(diagram.stations[key]).middle for key in diagram.ring or ())
        return around(top[0], left[1], right[0] - left[0], 2 * (left[1] - top[1]))

    def _title_of(self, timeline: Timeline) -> Fragment:
        return text(timeline.title, self.size.small, "grey", self.size.inner, align=0.5)

    def _heading(self, station: Station, width: float) -> Fragment:
        if self.has_timeline:
            return Fragment()
        tone = "grey" if station.is_absent else "ink"
        title = text(station.title, self.size.font, tone, width - INSET, bold=True, align=0.5)
        return column([title, text(station.purpose, self.size.least, "grey", width - INSET, align=0.5)], align=0.5)

    def _chip(self, chip: Chip, width: float) -> Fragment:
        """An occupant of a station of this width."""
        font = self.size.least if self.size.is_narrow else self.size.small
        words = words_in_box(chip, font, self.size, width)
        padding = 0 if chip.look == "plain" else INSET
        box_width = min(words.width + 2 * PADDING, width - 5)
        return boxed(chip._replace(new=chip.new and not self.has_timeline), words, box_width, words.height + padding)

    # -- drawing -------------------------------------------------------------------------------------------------------

    def draw(self, canvas: Canvas, scene: Scene) -> Seating:
        """Draw a scene. Its messages get no lines, because the stations show what they cause."""
        diagram = scene.board.body
        assert isinstance(diagram, Diagram)
        self._draw_nodes(canvas, scene)
        self._draw_bands(canvas, diagram)
        if diagram.ring:
            canvas.add("ring", _ring(self._ring_box(diagram)), layer=Layer.GROUND)
        for key, station in diagram.stations.items():
            self._draw_station(canvas, key, station)
        for pipe in diagram.pipes:
            source = self._box(diagram.stations[pipe.source])
            target = self._box(diagram.stations[pipe.target])
            shape = _arch if diagram.timeline else _pipe
            canvas.add(f"pipe {pipe.source} {pipe.target}", shape(pipe, source, target, self.size), layer=Layer.LINES)
        if diagram.timeline:
            self._draw_timeline(canvas, diagram, diagram.timeline)
        whole = Box(0, self.top, self.size.width, self.bottom)
        canvas.taken.append(whole)
        return Seating({}, whole, self.speech_row)

    def _draw_nodes(self, canvas: Canvas, scene: Scene) -> None:
        size = self.size
        for card in scene.cards:
            row, place = divmod(self.nodes.index(card.name), self.nodes_per_row)
            left = size.margin + place * size.inner / self.nodes_per_row
            y = self.top + row * self.node_height + size.node / 2
            draw_node(canvas, card, Seat("lane", left + size.node / 2, y, size.node / 2 + size.rim), is_guest=False)
            words = words_of(card, size, self.words_room)
            canvas.put(
                f"words {card.name}", words, left + size.node + INSET, y - min(words.height, size.node) / 2, card.name
            )

    def _draw_bands(self, canvas: Canvas, diagram: Diagram) -> None:
        for row, title in diagram.bands.items():
            end = min((later for later in diagram.bands if later > row), default=diagram.row_count)
            box = grown(self._box(Station(title, 0, row, columns=diagram.column_count, rows=end - row)), INSET)
            box = box._replace(top=box.top + INSET - BAND_TITLE)
            words = text(title, self.size.least if self.is_turned else self.size.font, "blue", bold=True)
            x = box.middle[0] if self.is_turned else box.right - INSET - words.width / 2
            svg = rectangle(box, "wash blue", 12) + centered(words, x, box.top + BAND_TITLE / 2)
            canvas.add(f"band {row}", svg, layer=Layer.GROUND)

    def _draw_station(self, canvas: Canvas, key: str, station: Station) -> None:
        box = self._box(station)
        x = box.middle[0]
        chips = [self._chip(occupant.chip, box.width) for occupant in station.occupants]
        if self.has_timeline:
            svg = _bucket(station, box)
            y = box.bottom - sum(chip.height + INSET for chip in chips)
        else:
            heading = self._heading(station, box.width)
            svg = _outline(station, box) + centered(heading, x, box.top + INSET + heading.height / 2)
            y = box.top + heading.height + 2 * INSET
        canvas.add(f"station {key}", svg, layer=Layer.LANES)
        for index, (occupant, chip) in enumerate(zip(station.occupants, chips, strict=True)):
            name = occupant.key or f"{index} of {key}"
            canvas.put(f"occupant {name}", chip, x - chip.width / 2, y)
            y += chip.height + INSET

    def _draw_timeline(self, canvas: Canvas, diagram: Diagram, timeline: Timeline) -> None:
        size = self.size
        title = self._title_of(timeline)
        canvas.put("timeline title", title, (size.width - title.width) / 2, self.body_top)
        y = self.rows[0][1] + 12
        end = size.width - size.margin / 2
        svg = path(f"M{size.margin} {y:.0f}H{end:.0f}", "grey") + tip((end, y), (0, y), "grey")
        for station in diagram.stations.values():
            box = self._box(station)
            tone = "ink" if station.occupants else "grey"
            time = text(station.title, size.least, tone, box.width, bold=bool(station.occupants), align=0.5)
            svg += path(f"M{box.middle[0]:.0f} {y - 3:.0f}v6", "grey")
            svg += centered(time, box.middle[0], y + 8 + time.height / 2)
        canvas.add("axis", svg, layer=Layer.LANES)

        step = (self.columns[-1][0] - self.columns[0][0]) / max(len(self.columns) - 1, 1)
        x = sum(self.columns[0]) / 2 + timeline.now * step
        canvas.add("past", path(f"M{size.margin} {y:.0f}H{x:.0f}", "thick blue"), layer=Layer.LINES)
        words = text(timeline.label, size.font, "blue", bold=True)
        shift = clamp(x, words.width / 2 + 2, size.width - words.width / 2 - 2) - x
        pointer = disc(0, 0, 6, "filled blue") + tip((0, 28), (0, 40), "blue") + centered(words, shift, 49)
        canvas.add("now", pointer, (x, y))


def _outline(station: Station, box: Box) -> str:
    if station.is_lit:
        return rectangle(box, "card", 10) + rectangle(box, "thick warm", 10)
    if station.is_absent:
        return rectangle(box, "slot broken", 10)
    return rectangle(box, "card", 10) + rectangle(box, "thin grey", 10)


def _bucket(station: Station, box: Box) -> str:
    """A station on a time line, which is open at the top."""
    if station.is_absent and not station.occupants:
        return ""
    way = f"M{box.left:.0f} {box.top:.0f}V{box.bottom - 8:.0f}q0 8 8 8H{box.right - 8:.0f}q8 0 8 -8V{box.top:.0f}"
    if not station.occupants:
        return path(way, "slot")
    return path(way, "card") + path(way, "thick warm" if station.is_lit else "stroked grey")


def _ring(box: Box) -> str:
    """An ellipse with arrowheads that point clockwise."""
    x, y = box.middle

    def point(degrees: float) -> Point:
        return x + box.width / 2 * cos(radians(degrees)), y + box.height / 2 * sin(radians(degrees))

    half = f"A{box.width / 2:.0f} {box.height / 2:.0f} 0 0 1"
    svg = path(f"M{box.left:.0f} {y:.0f}{half} {box.right:.0f} {y:.0f}{half} {box.left:.0f} {y:.0f}", "thick teal")
    return svg + "".join(tip(point(angle), point(angle - 4), "thick teal") for angle in (-40, 92, 225))


def _pipe(pipe: Pipe, source: Box, target: Box, size: Size) -> str:
    label = text(pipe.label if pipe.is_lit else "", size.least, LIT, bold=True)
    top = max(source.top, target.top)
    bottom = min(source.bottom, target.bottom)
    left = max(source.left, target.left)
    right = min(source.right, target.right)
    x = (left + right) / 2
    y = (top + bottom) / 2
    if top < bottom:  # the two stand side by side
        ends = [(right + 3, y), (left - 3, y)]
        is_forward = source.left < target.left
        words = centered(label, x, y - label.height * 0.8) if label.width + INSET <= left - right else ""
    else:
        ends = [(x, bottom + 3), (x, top - 3)]
        is_forward = source.top < target.top
        has_room = x + label.width + 8 <= size.width
        words = centered(label, x + 8 + label.width / 2, top - 34 if top - bottom > 40 else y) if has_room else ""
    start, end = ends if is_forward else reversed(ends)
    way = f"M{start[0]:.0f} {start[1]:.0f}L{end[0]:.0f} {end[1]:.0f}"
    style = f"thick {LIT}" if pipe.is_lit else "thin grey"
    return path(way, style) + tip(end, start, style) + words


def _arch(pipe: Pipe, source: Box, target: Box, size: Size) -> str:
    start = source.middle[0]
    end = target.middle[0]
    y = source.top
    way = f"M{start:.0f} {y:.0f}C{start:.0f} {y - 28:.0f} {end:.0f} {y - 28:.0f} {end:.0f} {y - 3:.0f}"
    label = text(pipe.label, size.small, LIT, bold=True)
    x = clamp((start + end) / 2, label.width / 2 + 1, size.width - label.width / 2 - 1)
    return path(way, f"thick {LIT}") + tip((end, y + 5), (end, 0), f"thick {LIT}") + centered(label, x, y - 33)


def diagram_facts(diagram: Diagram) -> Iterator[tuple[str, list[Chip]]]:
    """What the text alternative says about a diagram: each subject with its chips."""
    if diagram.timeline:
        yield diagram.timeline.title, [Chip(diagram.timeline.label)]
    names = {}
    for key, station in diagram.stations.items():
        bands = [title for row, title in sorted(diagram.bands.items()) if row <= station.row]
        names[key] = " ".join([*bands[-1:], station.title])
        yield names[key], [Chip(station.purpose), *(occupant.chip for occupant in station.occupants)]
    yield tr("Around the ring"), [Chip(names[key]) for key in diagram.ring or ()]
    moves = [f"{names[pipe.source]} → {names[pipe.target]}" for pipe in diagram.pipes if pipe.is_lit]
    yield tr("In this step"), [Chip(move) for move in moves]
