"""The space-time diagram as a pane that scrolls: a row for each step, of one or more lines."""

from rich.segment import Segment
from rich.text import Text
from textual.cache import LRUCache
from textual.geometry import Region, Size
from textual.strip import Strip

from consensus_lab.kernel import Address
from consensus_lab.language.line_breaks import columns
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.describe import node_status
from consensus_lab.tui.session import Session
from consensus_lab.tui.step_view.diagram import Diagram, DiagramRenderer, LanePlaces
from consensus_lab.tui.step_view.view_model import ViewModel
from consensus_lab.tui.step_view.widgets.pane import Line, Pane

GUTTER = 8
"""Cells to the left of the lanes: a mark for the cursor, the number of the step, a mark for narration or violation."""
SCROLLBAR = 1
"""Cells to the right of the lanes: the diagram has a scrollbar there, and the names above it have none."""
STATUS_SIGNS = {"up": "", "down": " ✗", "paused": " ‖"}


class SpaceTimeView(Pane):
    """Shows a `Diagram`. A click on a line goes to its step.

    A run can have very many steps, so unlike other panes it does not compose all its lines. It draws a line when that
    comes into sight, and caches it.
    """

    diagram: Diagram
    renderer: DiagramRenderer

    def __init__(self) -> None:
        super().__init__("space-time")
        self.cursor = 0
        # The lines that were drawn, by the line's number and whether it is dimmed.
        self._line_cache: LRUCache[tuple[int, bool], Strip] = LRUCache(4096)
        # These two summarize the inputs of the last `show`. If `_diagram_key` changes, the diagram is rebuilt. If
        # either changes, the cached lines are dropped.
        self._diagram_key: object = None
        self._colors_key: object = None

    def show(self, model: ViewModel, colours: Colours) -> None:
        """Extend the diagram by any new steps. Another branch, width or choice of hidden things needs a new diagram."""
        self._shown = (model, colours)
        session = model.session
        width = self.scrollable_content_region.width
        if not (self.display and width):
            return
        diagram_key = (session.branch, id(session.start), width, model.hidden)
        colors_key = (colours, model.marked)
        needs_new_diagram = diagram_key != self._diagram_key
        if needs_new_diagram:
            self.diagram = Diagram(session.start, model.hidden, width - GUTTER)
            self.renderer = DiagramRenderer(self.diagram)
            # `meanings` says what a click on each line selects: here the line's step. The list grows with the diagram.
            self.meanings = self.diagram.shown
        if needs_new_diagram or colors_key != self._colors_key:
            self._diagram_key = diagram_key
            self._colors_key = colors_key
            self._line_cache.clear()
            self.refresh()

        # `horizon` is the number of steps to show. Add those that the diagram does not have yet.
        self.diagram.extend(session.steps[len(self.diagram.steps) : model.horizon])
        line_count = self.diagram.last_line_of(model.horizon) + 1
        added_lines = line_count - self.virtual_size.height
        if added_lines not in (0, 1):
            self.refresh()  # A single new line is repainted below, when the cursor moves onto it.
        self.hold(Size(self.renderer.width + GUTTER, line_count))  # This tells Textual the size of the content.
        old_cursor = self.cursor
        self.cursor = session.cursor
        self._repaint_since(old_cursor)
        self._scroll_to_cursor()

    def _repaint_since(self, old_cursor: int) -> None:
        """Repaint the visible lines from the old cursor to the new one. The rows after the cursor are dimmed."""
        first_line = self.diagram.line_of(min(old_cursor, self.cursor))
        last_line = self.diagram.last_line_of(max(old_cursor, self.cursor))
        top = self.scroll_offset.y
        bottom = top + self.scrollable_content_region.height
        first_visible = max(first_line, top)
        last_visible = min(last_line, bottom)
        self.refresh(Region(0, first_visible - top, self.size.width, last_visible - first_visible + 1))

    def _scroll_to_cursor(self) -> None:
        """If the row at the cursor is out of sight or near an edge, scroll it to the middle."""
        first_line = self.diagram.line_of(self.cursor)
        last_line = self.diagram.last_line_of(self.cursor)
        top = self.scroll_offset.y
        height = self.scrollable_content_region.height
        margin = min(2, height // 3)
        top_margin = margin if top > 0 else 0
        if first_line < top + top_margin or last_line >= top + height - margin:
            # A very tall row cannot be centered, and begins at the top instead.
            new_top = min(last_line - height // 2, first_line)
            self.scroll_to(y=max(new_top, 0), animate=False, force=True)

    def render_line(self, y: int) -> Strip:
        base_style = self.rich_style
        width = self.size.width
        line = y + self.scroll_offset.y
        if self._shown is None or line >= min(self.virtual_size.height, len(self.meanings)):
            return Strip.blank(width, base_style)
        model, colours = self._shown
        row = self.diagram.shown[line]  # A row is one step, and may take several lines.
        if row > len(model.session.steps):  # A shorter branch was opened, and will be drawn in a moment.
            return Strip.blank(width, base_style)

        # If the cursor's own row is hidden, the last row that is shown before it is highlighted.
        highlighted_row = self.diagram.shown[self.diagram.line_of(self.cursor)]
        is_current = row == highlighted_row
        # After the viewer has asked "why?", the steps that caused it are marked, and all others are dimmed.
        is_unmarked = bool(model.marked) and row not in model.marked
        lanes = self._draw_lanes(line, colours, is_dim=row > self.cursor or is_unmarked)
        # The lanes scroll sideways, but the gutter with the step numbers stays. Only a row's first line has a number.
        left = self.scroll_offset.x
        visible_lanes = lanes.crop(left, left + width - GUTTER)
        if line == self.diagram.line_of(row):
            gutter = _gutter(model.session, row, is_current, colours)
        else:
            gutter = [Segment(" " * GUTTER, colours["dim"])]
        highlight = colours.cursor if is_current else None
        segments = Segment.apply_style([*gutter, *visible_lanes], base_style, highlight)
        return Strip(segments).adjust_cell_length(width, base_style)

    def _draw_lanes(self, line: int, colours: Colours, *, is_dim: bool) -> Strip:
        """Draw one line of the diagram without its gutter, or take it from the cache."""
        if (line, is_dim) not in self._line_cache:
            runs = self.renderer.draw(self.diagram.line(line))  # pieces of text, each with the name of its color
            segments = [Segment(text, colours["dim" if is_dim else color]) for text, color in runs]
            self._line_cache[line, is_dim] = Strip(segments)
        return self._line_cache[line, is_dim]


def _gutter(session: Session, row: int, is_current: bool, colours: Colours) -> list[Segment]:
    """The number of a row, with a pointer before it if it is at the cursor, and a mark after it."""
    pointer = "▸" if is_current else " "
    number = Segment(f"{pointer}{row:>4} ", colours["strong" if is_current else "dim"])
    # A violation is marked where it begins, and at the cursor for as long as it lasts.
    if session.has_new_violation_at(row) or (is_current and session.violations):
        mark = Segment("! ", colours["violated"])
    elif session.narration(row):
        mark = Segment("¶ ", colours["dim"])
    else:
        mark = Segment("  ", colours[""])
    return [number, mark]


class LaneHeads(Pane, can_focus=False):
    """The nodes' names above their lanes in the diagram.

    The chosen node is in brackets. ✗ marks a node that is down, ‖ one that is paused, and □ one with a record that is
    not on disk yet. A name that would touch its neighbor is placed one line lower.
    """

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> list[Line]:
        lanes = [address for address in model.nodes if address not in model.hidden.nodes]
        places = LanePlaces(lanes, width - GUTTER - SCROLLBAR)
        right_edge = GUTTER + places.width + SCROLLBAR
        lines: list[Text] = []
        for lane in lanes:
            name = f"[{lane}]" if lane == model.node else lane
            label = name + STATUS_SIGNS[node_status(model.world, lane)]
            if model.world.machines[lane].unwritten:  # It has a record that is not on disk yet.
                label += " □"
            # Center the name on its lane, as far as the whole label then stays inside the pane.
            centered_x = GUTTER + places.at[lane] - (columns(name) - 1) // 2
            x = max(min(centered_x, right_edge - columns(label)), 0)
            line = _line_with_room(lines, x)
            line.append(" " * (x - line.cell_len))
            line.append(label, colours[_head_color(model, lane)])
        return [(line, None) for line in lines]  # None says that a click on the line does nothing.

    def adjust(self, model: ViewModel) -> None:
        """Give the pane the height that its new lines need."""
        self.make_room_for(len(self.lines))


def _line_with_room(lines: list[Text], x: int) -> Text:
    """The first of these lines that ends before the column `x`. If none does, add an empty line and return that."""
    for line in lines:
        if line.cell_len < x:
            return line
    lines.append(Text())
    return lines[-1]


def _head_color(model: ViewModel, lane: Address) -> str:
    if node_status(model.world, lane) != "up":
        return "fault"
    return "strong" if lane == model.node else "text"
