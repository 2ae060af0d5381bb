"""The space-time diagram as a pane that scrolls: a row for each step, of one or more lines."""

from __future__ import annotations

from rich.segment import Segment
from rich.text import Text
from textual import events
from textual.cache import LRUCache
from textual.geometry import Region, Size
from textual.strip import Strip

from consensus_lab.kernel import Address
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.describe import node_status
from consensus_lab.tui.diagram import Diagram, DiagramRenderer, LanePlaces
from consensus_lab.tui.view_model import ViewModel
from consensus_lab.tui.widgets.pane import Line, Pane


class SpaceTimeView(Pane):
    """Lines are drawn when they come into sight, and kept."""

    def __init__(self, id: str = "space-time") -> None:
        super().__init__(id, tr("space-time"))
        self.diagram: Diagram | None = None
        self.renderer = DiagramRenderer((), 0)
        self.cursor = 0
        self.kept: LRUCache[tuple[int, bool], Strip] = LRUCache(4096)
        self._of: tuple[object, ...] = ()

    def show(self, model: ViewModel, colours: Colours) -> None:
        self._shown = (model, colours)
        width = self.scrollable_content_region.width
        if not (self.display and width):
            return
        fresh = self._renew(model, colours, width)
        before, self.cursor = self.cursor, model.session.cursor
        lines = self._extend(model)
        if self.virtual_size.height != lines or self.virtual_size.width != self.renderer.width + GUTTER:
            grown = lines - self.virtual_size.height
            self.hold(Size(self.renderer.width + GUTTER, lines))
            fresh = fresh or not 0 <= grown <= 1
        if fresh:
            self.refresh()
        self._follow(before)

    def _renew(self, model: ViewModel, colours: Colours, width: int) -> bool:
        """Start a new drawing when the branch, the width, the theme or a choice of the viewer has changed."""
        layout = (model.session, id(model.session.start), model.session.branch, width, model.hidden)
        same = (layout, colours, model.marked)
        if self._of == same:
            return False
        if self.diagram is None or self._of[0] != layout:
            self.diagram = Diagram(model.session.start, model.hidden, width - GUTTER)
        self._of = same
        self.renderer = DiagramRenderer(self.diagram.lanes, width - GUTTER, model.labels)
        self.kept.clear()
        return True

    def _extend(self, model: ViewModel) -> int:
        assert self.diagram is not None
        self.diagram.extend(model.session.steps[: model.horizon] if len(self.diagram) <= model.horizon else ())
        return self.diagram.lines(model.horizon)

    def _follow(self, before: int) -> None:
        """Repaint the lines between the old cursor and the new one, and keep the new one in sight."""
        assert self.diagram is not None
        new, end = self.diagram.line_of(self.cursor), self.diagram.last_line_of(self.cursor)
        top, height = self.scroll_offset.y, self.scrollable_content_region.height
        first, last = min(self.diagram.line_of(before), new), max(self.diagram.last_line_of(before), end)
        self.refresh(Region(0, max(first - top, 0), self.size.width, min(last, top + height) - max(first, top) + 1))
        margin = min(2, height // 3)
        if not (top + (margin if top else 0) <= new and end < top + height - margin):
            self.scroll_to(y=max(min(end - height // 2, new), 0), animate=False, force=True)

    # -- lines -------------------------------------------------------------------------------------------------------

    def render_line(self, y: int) -> Strip:
        base, width = self.rich_style, self.size.width
        line = y + self.scroll_offset.y
        if self._shown is None or self.diagram is None or line >= self.virtual_size.height:
            return Strip.blank(width, base)
        row = self.diagram.shown[line]
        if row > len(self._shown[0].session.steps):  # a shorter branch was opened, and is drawn in a moment
            return Strip.blank(width, base)
        current = row == self.diagram.shown[self.diagram.line_of(self.cursor)]
        first = self.scroll_offset.x
        lanes = self._lanes(line, row > self.cursor or self._is_dimmed(row)).crop(first, first + width - GUTTER)
        begins = line == self.diagram.line_of(row)
        gutter = self._gutter(row, current) if begins else [Segment(" " * GUTTER, self._colours["dim"])]
        strip = Strip(Segment.apply_style([*gutter, *lanes], base))
        if current:
            strip = Strip(Segment.apply_style(strip, post_style=self._colours.cursor))
        return strip.adjust_cell_length(width, base)

    @property
    def _colours(self) -> Colours:
        assert self._shown is not None
        return self._shown[1]

    def _gutter(self, row: int, current: bool) -> list[Segment]:
        assert self._shown is not None
        session = self._shown[0].session
        violated = session.falls(row) or (current and bool(session.violations))
        mark, colour = ("!", "violated") if violated else ("¶", "dim") if session.narration(row) else (" ", "")
        number = Segment(f"{'▸' if current else ' '}{row:>4} ", self._colours["strong" if current else "dim"])
        return [number, Segment(f"{mark} ", self._colours[colour])]

    def _is_dimmed(self, row: int) -> bool:
        """Whether the steps of an answer are marked, and this is none of them."""
        assert self._shown is not None
        marked = self._shown[0].marked
        return bool(marked) and row not in marked

    def _lanes(self, line: int, ahead: bool) -> Strip:
        strip = self.kept.get((line, ahead))
        if strip is None:
            assert self.diagram is not None
            drawn = self.renderer.draw(self.diagram.line(line))
            colours = self._colours
            strip = Strip([Segment(text, colours.ahead if ahead else colours[colour]) for text, colour in drawn])
            self.kept[line, ahead] = strip
        return strip

    def on_click(self, event: events.Click) -> None:
        offset = event.get_content_offset(self)
        line = offset.y + self.scroll_offset.y if offset else -1
        if self.diagram is not None and 0 <= line < self.virtual_size.height:
            self.post_message(self.Picked(self, self.diagram.shown[line]))


# -- lanes -------------------------------------------------------------------------------------------------------------
# What stands above the lanes of the diagram: the names of the nodes.

GUTTER = 8
"""Cells to the left of the lanes: a mark for the cursor, the number of the step, a mark for narration or violation."""
SCROLLBAR = 1
"""Cells to the right of the lanes: the diagram has a scrollbar there, and the names above it have none."""
STATUS_SIGNS = {"up": "", "down": " ✗", "paused": " ‖"}


class LaneHeads(Pane):
    """The chosen node is in brackets; ✗ is down, ‖ paused, and □ means that a record is not on disk yet.

    A name that would touch its neighbour stands one line lower.
    """

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        lanes = [address for address in model.nodes if address not in model.hidden.nodes]
        places = LanePlaces(lanes, width - GUTTER - SCROLLBAR)
        rows: list[Text] = []
        for lane in lanes:
            name = f"[{lane}]" if lane == model.node else lane
            word, colour = _head(model, lane, name)
            start = GUTTER + places.at[lane] - (columns(name) - 1) // 2
            start = max(min(start, GUTTER + places.width + SCROLLBAR - columns(word)), 0)
            row = next((row for row in rows if row.cell_len < start), None)
            if row is None:
                rows.append(row := Text())
            row.append(" " * (start - row.cell_len)).append(word, colours[colour])
        return [(row, None) for row in rows]

    def show(self, model: ViewModel, colours: Colours) -> None:
        super().show(model, colours)
        self.make_room_for(len(self.lines))


def _head(model: ViewModel, lane: Address, name: str) -> tuple[str, str]:
    """The name with its signs, and its colour."""
    status = node_status(model.world, lane)
    signs = STATUS_SIGNS[status] + (" □" if model.world.machines[lane].unwritten else "")
    return f"{name}{signs}", "fault" if status != "up" else "strong" if lane == model.node else "text"
