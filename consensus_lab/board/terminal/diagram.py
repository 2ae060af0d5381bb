"""Draws a diagram: the nodes in a strip at the top, and below them boxes at fixed places with arrows between them."""

from collections.abc import Sequence
from math import ceil

from consensus_lab.board.slide import FAILURE, Card, Frame, tone_in
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, centered
from consensus_lab.board.terminal.columns import Loss
from consensus_lab.board.terminal.motion import Moment
from consensus_lab.board.terminal.nodes import as_written, box_width, draw_node, has_new_fault
from consensus_lab.board.terminal.shapes import BORDERS, edge, text_of
from consensus_lab.board.terminal.wires import WiringSpace
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.presentation.picture import Chip, Diagram, Pipe, Station, Timeline

LIT = "amber"
NARROWEST_BOX = 4
NARROWEST_GAP = 2
WIDEST_GAP = 11
NODE_HEIGHT = 3
NODE_WIDTH = 19
"""The least room for a node of the strip, together with its words."""
AROUND_TIMELINE = 3
"""The rows above a time line's stations, and also those below them."""


class DiagramPlan:
    """The places of the stations. They are measured for all scenes of a frame, so only their occupants move."""

    def __init__(self, frame: Frame, width: int, height: int, heights: Sequence[int]) -> None:
        self.width = width
        self.nodes = frame.nodes
        self.diagrams = [scene.board.body for scene in frame.scenes if isinstance(scene.board.body, Diagram)]
        self.stations = [station for diagram in self.diagrams for station in diagram.stations.values()]
        self.nodes_per_row = max(min(len(self.nodes), (width - 2) // NODE_WIDTH), 1)
        self.strip_height = NODE_HEIGHT * ceil(len(self.nodes) / self.nodes_per_row)
        below = AROUND_TIMELINE if self.diagrams[0].timeline or self.diagrams[0].ring else 0
        is_roomy = self._rows(height - 2)[-1].stop + below < min(height - 2, *heights)
        self.top = int(is_roomy and bool(self.nodes))  # An empty row sets the nodes apart from the title.
        self.strip_height += self.top
        self.columns = self._columns()
        self.height = height
        self.loss = Loss.NOTHING if min(map(len, self.columns)) >= NARROWEST_BOX else Loss.EVERYTHING

    def _columns(self) -> list[range]:
        count = max(diagram.column_count for diagram in self.diagrams)
        room = self.width - 2
        if self.diagrams[0].timeline:
            step = min(room // (count + 1), 8)  # one more, because the present may lie before the first station
            start = (self.width - step * (count - 1)) // 2
            return [range(start + step * column, start + step * (column + 1)) for column in range(count)]

        widths = [NARROWEST_BOX] * count
        for station in self.stations:
            for column in range(station.column, station.column + station.columns):
                widths[column] = max(widths[column], ceil(_width_needed(station) / station.columns))
        while sum(widths) + NARROWEST_GAP * (count - 1) > room:
            widths[widths.index(max(widths))] -= 1
        gap = min((room - sum(widths)) // max(count - 1, 1), WIDEST_GAP)
        x = (self.width - sum(widths) - gap * (count - 1)) // 2
        columns = []
        for width in widths:
            columns.append(range(x, x + width))
            x += width + gap
        return columns

    def _rows(self, room: int) -> list[range]:
        """The lines of each row of stations. If room is short, the gaps shrink first, and then the fullest rows."""
        first = self.diagrams[0]
        count = max(diagram.row_count for diagram in self.diagrams)
        heights = [3] * count
        for station in self.stations:
            needed = len(station.occupants) + 2 - 3 * (station.rows - 1)
            heights[station.row] = max(heights[station.row], needed)
        gaps = [self._gap_above(row) for row in range(count)]
        below = AROUND_TIMELINE if first.timeline or first.ring else 0
        reserved = self.strip_height + below
        if reserved + sum(heights) + sum(gaps) + count <= room:
            gaps = [gap + 1 for gap in gaps]
        while reserved + sum(heights) + sum(gaps) > room and max(heights) > 3:
            heights[heights.index(max(heights))] -= 1

        spare = max(room - reserved - sum(heights) - sum(gaps), 0)
        y = self.strip_height if self.nodes else spare // 2
        rows = []
        for gap, height in zip(gaps, heights, strict=True):
            rows.append(range(y + gap, y + gap + height))
            y += gap + height
        return rows

    def _gap_above(self, row: int) -> int:
        first = self.diagrams[0]
        if first.timeline:
            return AROUND_TIMELINE
        has_arrow = False
        for diagram in self.diagrams:
            for pipe in diagram.pipes:
                upper, lower = sorted((diagram.stations[pipe.source], diagram.stations[pipe.target]), key=_row_of)
                has_arrow = has_arrow or upper.row + upper.rows == lower.row == row
        return int(has_arrow) + int(row in first.bands)

    def draw(self, canvas: Canvas, index: int, height: int, moment: Moment) -> WiringSpace:
        """Draw the scene with this index. Its messages get no lines, because the stations show what they cause."""
        diagram = moment.scene.board.body
        assert isinstance(diagram, Diagram)
        for card in moment.scene.cards:
            self._draw_node(canvas, as_written(card, moment.scene))
        rows = self._rows(min(height, self.height - 2) if self.nodes else height)  # nodes need room for speech
        boxes = {}
        for key, station in diagram.stations.items():
            left = self.columns[station.column].start
            right = self.columns[station.column + station.columns - 1].stop
            top = rows[station.row].start
            bottom = rows[station.row + station.rows - 1].stop
            boxes[key] = Area(left, top, right - left, bottom - top)
            _draw_station(canvas, station, boxes[key], is_open=diagram.timeline is not None)

        if diagram.timeline:
            _draw_timeline(canvas, diagram, diagram.timeline, boxes)
        else:
            for pipe in diagram.pipes:
                _draw_pipe(canvas, pipe, boxes[pipe.source], boxes[pipe.target])
        if diagram.ring:
            _draw_ring(canvas, *(boxes[key] for key in diagram.ring))
        for row, title in diagram.bands.items():
            _draw_band(canvas, title, rows[row].start - 1, range(self.columns[0].start, self.columns[-1].stop))
        return WiringSpace({}, range(0), body=Area(0, 0, self.width, len(canvas.rows)))

    def _draw_node(self, canvas: Canvas, card: Card) -> None:
        row, place = divmod(self.nodes.index(card.name), self.nodes_per_row)
        room = min((self.width - 2) // self.nodes_per_row, 2 * NODE_WIDTH)
        left = (self.width - room * self.nodes_per_row) // 2 + place * room
        box = Area(left, self.top + NODE_HEIGHT * row, box_width([card.name]), 1)
        draw_node(canvas, card, box)
        badge = card.badge if card.badge.text else Chip(card.role, "grey")
        has_news = card.event and not card.has_just_stopped  # The badge already reports a crash or a pause.
        remarks = [Chip(card.event, "amber")] if has_news else card.standing.facts
        if width_of(badge.text) > room - box.width - 2:
            remarks = [badge]
            badge = Chip()
        has_stopped = card.has_just_stopped
        is_remark_loud = has_new_fault(card) and not (has_stopped and badge.text)
        canvas.write(box.right + 1, box.top, Span(badge.text, tone_in(badge), bold=has_stopped, filled=has_stopped))
        for remark in remarks[:1]:
            for y, line in enumerate(wrapped(remark.text, room - 2)[:2], box.bottom):
                canvas.write(left, y, Span(line, tone_in(remark), bold=True, filled=is_remark_loud))


# -- stations ----------------------------------------------------------------------------------------------------------


def _row_of(station: Station) -> int:
    return station.row


def _width_needed(station: Station) -> int:
    texts = [station.title, station.purpose, *(text_of(occupant.chip) for occupant in station.occupants)]
    return max(map(width_of, texts)) + 4


def _padded(text: str, width: int) -> str:
    """A text within this width, with a space at each side if there is room."""
    return f" {text} " if text and width_of(text) + 2 <= width else shortened(text, width)


def _occupant(chip: Chip, width: int) -> Line:
    tone = FAILURE if chip.look == "gone" else tone_in(chip)
    text = text_of(chip)
    if chip.look == "solid":
        return [Span(_padded(text, width), tone, bold=True, filled=True)]
    if chip.look == "hollow" and width_of(text) + 2 <= width:
        text = f"[{text}]"
    return [Span(shortened(text, width), tone, bold=chip.new)]


def _draw_station(canvas: Canvas, station: Station, box: Area, *, is_open: bool) -> None:
    """A box with its title in its top border and its purpose in the bottom one. An open box has no top."""
    if station.is_absent and is_open and not station.occupants:
        return
    if station.is_lit:
        border, tone = BORDERS["heavy"], LIT
    else:
        border = BORDERS["dashed" if station.is_absent else "hollow"]
        tone = "grey" if station.occupants else "faint"
    inner = box.width - 2
    rows = range(box.top + 1, box.bottom - 1)
    if is_open and not station.occupants:
        rows = rows[-1:]
    chips = [occupant.chip for occupant in station.occupants]
    if len(chips) > len(rows):
        kept = len(rows) - 1
        chips.sort(key=lambda chip: not chip.new)
        chips[kept:] = [Chip(f"+{len(chips) - kept}", "grey")]
    blanks = [Chip()] * (len(rows) - len(chips))
    chips = [*blanks, *chips] if is_open else [*chips, *blanks]

    side = Span(border.sides[0], tone)
    for y, chip in zip(rows, chips, strict=True):
        canvas.write(box.left, y, side, *centered(_occupant(chip, inner), inner), side)
    if not is_open:
        before, title, after = edge(border.top, box.width, tone, _padded(station.title, inner))
        title = Span(title.text, "grey") if station.is_absent else Span(title.text, bold=True)
        canvas.write(box.left, box.top, before, title, after)
    before, purpose, after = edge(border.bottom, box.width, tone, _padded(station.purpose, inner))
    canvas.write(box.left, box.bottom - 1, before, Span(purpose.text, "grey"), after)


# -- what joins them ---------------------------------------------------------------------------------------------------


def _draw_pipe(canvas: Canvas, pipe: Pipe, source: Area, target: Area) -> None:
    tone = LIT if pipe.is_lit else "grey"
    label = Span(pipe.label if pipe.is_lit else "", LIT, bold=True)
    level, upright, to_right, to_left, down, up = tuple("━┃▶◀▼▲" if pipe.is_lit else "─│▷◁▽△")
    shared_rows = range(max(source.top, target.top), min(source.bottom, target.bottom))
    if shared_rows:
        y = shared_rows[(len(shared_rows) - 1) // 2]
        left = min(source.right, target.right)
        length = max(source.left, target.left) - left
        shaft = level * (length - 1)
        canvas.write(left, y, Span(shaft + to_right if source.left < target.left else to_left + shaft, tone))
        canvas.write_if_unused(left + (length - width_of(pipe.label)) // 2, y - 1, label)
        return
    x = (max(source.left, target.left) + min(source.right, target.right)) // 2
    rows = range(min(source.bottom, target.bottom), max(source.top, target.top))
    shaft = upright * (len(rows) - 1)
    for y, sign in zip(rows, shaft + down if source.top < target.top else up + shaft, strict=False):
        canvas.write(x, y, Span(sign, tone))
    canvas.write_if_unused(x + 2, max(rows.start, rows.stop - 2), label)


def _draw_band(canvas: Canvas, title: str, y: int, columns: range) -> None:
    """A title and a dashed line above a group of rows. Both give way to the pipes that cross them."""
    heading = Span(f" {title} ", bold=True, filled=True)
    for x in reversed(range(columns.start, columns.stop - width_of(heading.text) + 1)):
        if canvas.write_if_unused(x, y, heading):
            break
    for x in columns:
        canvas.write_if_unused(x, y, Span("╌", "faint"))


def _draw_ring(canvas: Canvas, top: Area, right: Area, left: Area) -> None:
    """A loop that runs clockwise behind these three boxes."""
    floor = right.bottom + AROUND_TIMELINE - 1
    signs = {(x, y): "─" for x in range(left.center, right.center) for y in (top.middle, floor)}
    signs |= {(x, y): "│" for x in (left.center, right.center) for y in range(top.middle, floor)}
    signs |= {(left.center, top.middle): "╭", (right.center, top.middle): "╮"}
    signs |= {(left.center, floor): "╰", (right.center, floor): "╯", (top.center, floor): "◁"}
    signs |= {(top.left - 1, top.middle): "▷", (right.center, right.top - 1): "▽", (left.center, left.bottom): "△"}
    for (x, y), sign in signs.items():
        canvas.write_if_unused(x, y, Span(sign, "teal"))


def _write_around(canvas: Canvas, center: int, y: int, span: Span) -> None:
    text = shortened(span.text, canvas.width)
    width = width_of(text)
    canvas.write(max(0, min(center - width // 2, canvas.width - width)), y, span._replace(text=text))


def _draw_timeline(canvas: Canvas, diagram: Diagram, timeline: Timeline, boxes: dict[str, Area]) -> None:
    """The title and the latest move above the stations, and the axis with its times and the present below them."""
    first = min(boxes.values())
    last = max(boxes.values())
    _write_around(canvas, canvas.width // 2, first.top - 3, Span(timeline.title, "grey"))
    for pipe in diagram.pipes:
        start, end = sorted((boxes[pipe.source].center, boxes[pipe.target].center))
        _write_around(canvas, (start + end) // 2, first.top - 2, Span(pipe.label, LIT, bold=True))
        canvas.write(start, first.top - 1, Span("┏" + "━" * (end - start - 1) + "┓", LIT))
        canvas.write(boxes[pipe.source].center, first.top, Span("┃", LIT))
        canvas.write(boxes[pipe.target].center, first.top, Span("▼", LIT))

    now = first.center + round(timeline.now * first.width)
    signs = {box.center: "┬" for box in boxes.values()} | {last.right - 1: "▷", now: "●"}
    for x in range(first.center - first.width, last.right):
        canvas.write(x, first.bottom, Span(signs.get(x, "━"), "blue") if x <= now else Span(signs.get(x, "─"), "grey"))
    for key, station in diagram.stations.items():
        time = Span(shortened(station.title, first.width), "ink" if station.occupants else "grey")
        canvas.write_if_unused(boxes[key].center - width_of(time.text) // 2, first.bottom + 1, time)
    if not canvas.write_if_unused(now, first.bottom + 2, Span(f"▲ {timeline.label} ", "blue", bold=True)):
        canvas.write(now - width_of(timeline.label) - 1, first.bottom + 2, Span(f"{timeline.label} ▲", "blue", True))
