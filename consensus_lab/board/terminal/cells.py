"""Draws the cells of a grid, with all that stands above, below and around them."""

from itertools import groupby
from typing import Any

from consensus_lab.board.slide import FAILURE, bars, tone_in
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, colored, length_of
from consensus_lab.board.terminal.columns import Columns
from consensus_lab.board.terminal.feet import brace_height, foot_lines
from consensus_lab.board.terminal.rows import LONGEST_TITLE, Rows
from consensus_lab.board.terminal.scrolling import ELLIPSIS, Window
from consensus_lab.board.terminal.shapes import BORDERS, Label, chip_width, draw_chip, edge
from consensus_lab.board.text import width_of, without_remark
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Brace, Grid, Group, Limit

BESIDE_KEY = 8
"""The columns between the cells and a title that explains a notation."""


class Cells:
    """The cells of one grid on a canvas."""

    def __init__(self, canvas: Canvas, grid: Grid, rows: Rows, columns: Columns, window: Window) -> None:
        self.canvas = canvas
        self.keys = columns.keys
        self.grid = grid
        self.rows = rows
        self.left = columns.cells
        self.line = columns.line
        self.gap = columns.gap
        self.window = window.indexes
        self.end = max(self.window, default=-1) + 1
        self.labels: list[Label] = []  # they may reach into the gutter, so they are drawn after the messages
        self.places: dict[Any, Area] = {}  # of each column in sight; only the left edge and the width count
        x = columns.cells + columns.gap // 2
        self.ellipses: list[int] = []  # where columns are left out between two that are in sight
        for index in self.window:
            if index in window.after_gaps:
                self.ellipses.append(x)
                x += ELLIPSIS
            gap = columns.gap + int(self.keys[index] in columns.limits)
            self.places[self.keys[index]] = Area(x, 0, columns.cell_widths[index] - gap, 0)
            x += columns.cell_widths[index]
        self.shown = [key for key in self.places if key in grid.columns]
        self.timers = grid.countdown[0] if grid.countdown else None  # the key of the column with the timers' bars

    def draw(self) -> None:
        for row in self.grid.rows:
            self._draw_row(row)
        self._draw_heads()
        for group in self.grid.groups:
            self._draw_group(group)
        free_rows = list(self.rows.feet)
        if self.grid.limit is not None and free_rows:
            self._draw_limit(self.grid.limit, free_rows.pop(0))
        if self.grid.brace is not None and self.rows.brace:
            self._draw_brace(self.grid.brace, list(reversed(self.rows.brace)), "┌─┐")
        elif self.grid.brace is not None and free_rows:
            count = brace_height(self.grid.brace)
            self._draw_brace(self.grid.brace, free_rows[:count], "└─┘")
            del free_rows[:count]
        self._draw_feet(free_rows)
        for row in self.grid.rows:
            self._point_at_news(row)

    def _point_at_news(self, row: str) -> None:
        """A new box that is flat or filled has no heavy border. So a word points at it, if there is room."""
        looks = ("solid", "hollow") if self.rows.spacing.size == 1 else ("solid",)
        chips = {key: self.grid.cells.get((row, key)) for key in self.shown}
        news = [key for key, chip in chips.items() if chip and chip.new and chip.look in looks]
        if news:
            pointer = Span(f" {tr('◂ new')} ", bold=True)
            self.canvas.write_if_unused(self.places[news[-1]].right, self.rows.lanes[row], pointer)

    def _draw_row(self, row: str) -> None:
        middle, size = self.rows.lanes[row], self.rows.spacing.size
        for first, count, chip in bars(self.grid.cells, row, self.keys):
            covered = [self.places[key] for key in self.keys[first : first + count] if key in self.places]
            if not covered:
                continue
            area = Area(covered[0].left, middle - size // 2, covered[-1].right - covered[0].left, size)
            if chip.gauge is None and chip_width(chip, has_inline_label=False) > area.width:
                chip = chip._replace(text="…", label="")  # most of this bar is out of sight
            draw_chip(self.canvas, area, chip)
            is_flat = size == 1 and self.rows.spacing.pitch > 1
            if is_flat and chip.label and chip_width(chip, has_inline_label=True) > area.width:
                left = area.left + (area.width - width_of(chip.label)) // 2
                self.canvas.write_if_unused(left, middle + 1, Span(chip.label, "grey"))
        filled = [key for key in self.keys if (row, key) in self.grid.cells]
        if filled and self.places.keys().isdisjoint(filled):  # The row must not look empty.
            self.canvas.write_if_unused(self.left, middle, Span("…", "amber"))
        for x in self.ellipses:
            self.canvas.write_if_unused(x, middle, Span("…", "amber"))

    def _write_in_column(self, place: Area, y: int, line: Line) -> None:
        """Write words above or below a column. They may reach into the gaps beside it."""
        indent = 0 if self.grid.axis else (place.width - length_of(line)) // 2  # a time begins with its column
        self.canvas.write(place.left + indent, y, *line)

    def _draw_heads(self) -> None:
        for key in self.shown:
            head, place = self.grid.columns[key].head, self.places[key]
            self._write_in_column(place, self.rows.head, colored(head.text, tone_in(head), bold=head.tone != "grey"))
            has_free_row = self.rows.head > self._first_row_for_heads()  # Only a branch may lack it.
            if has_free_row and width_of(head.label) + 2 <= place.width + self.gap:
                self._write_in_column(place, self.rows.head - 1, colored(head.label, "grey"))

        indexes = [index for index, key in enumerate(self.keys) if key in self.grid.columns]
        earlier = sum(index < min(self.window, default=0) for index in indexes)
        later = sum(index >= self.end for index in indexes)
        more = tr("‹ more") if self.grid.lacks_earlier else tr("‹ {count} more", count=earlier)
        counts = [more] if earlier else []
        right = self._left_of_cells()
        if later and not self._name_hidden_asides(room=right - width_of("  ".join([self.grid.title, *counts]))):
            counts.append(tr("{count} more ›", count=later))
        if counts:
            text = "  ".join(counts)
            self.labels.append(Label(right - 1, self.rows.head, text, "amber"))
            right -= width_of(text) + 3
        if any(key != self.timers for key in self.shown):
            self._add_title(right, has_counts=bool(counts))

    def _add_title(self, right: int, has_counts: bool) -> None:
        title = self.grid.title
        if width_of(title) > LONGEST_TITLE:
            if self.canvas.is_unused(right, self.rows.head - 1, self.canvas.width - right):  # Avoid the gutter.
                right = max(right, min(self.line + width_of(title), self.canvas.width - 2))
            self.labels.append(Label(max(right, width_of(title) + 1), self.rows.head - 1, title))
        elif not has_counts and not any(column.head.text for column in self.grid.columns.values()):
            # The title takes the place of the heads.
            end = min(right + 1 + width_of(title), self.canvas.width - 2)
            self.labels.append(Label(end, self.rows.head, title))
        else:
            # With a single space between them, the title and the first head would read as one phrase.
            touches_head = not self.canvas.is_unused(right, self.rows.head, 2)
            self.labels.append(Label(right - 2 if touches_head else right, self.rows.head, title))
        if any(sign in without_remark(title) for sign in "=<"):
            self.labels[-1] = self._as_key(self.labels[-1])

    def _as_key(self, title: Label) -> Label:
        """A title that explains a notation stands in brackets and away from the heads, so that it is none of them."""
        is_bracketed = title.text[0] + title.text[-1] in ("[]", "()")
        text = f"[ {title.text[1:-1] if is_bracketed else title.text} ]"
        right = self._left_of_cells() - BESIDE_KEY
        rows = [y for y in (title.y - 1, title.y) if y == title.y or y >= max(self._first_row_for_heads(), 1)]
        return title._replace(better=tuple(Label(right + shift, y, text) for shift in (0, 4, 12, 20) for y in rows))

    def _first_row_for_heads(self) -> int:
        reserved = [self.rows.brace, *(tear.speech for tear in self.rows.tears)]
        return max((rows.stop for rows in reserved if rows and rows.stop <= self.rows.head), default=self.rows.phases)

    def _name_hidden_asides(self, room: int) -> bool:
        """Name the columns that are hidden at the right, if all are asides. Returns whether that was done.

        Beside the title "log index", their mere number would be taken for a number of entries.
        """
        hidden = [key for key in self.keys[self.end :] if key in self.grid.columns]
        if any(key not in self.grid.asides for key in hidden):
            return False
        hidden = [key for key in self.grid.columns if key in self.grid.asides and key not in self.places]
        names = tr(", ").join(self.grid.columns[key].head.text for key in hidden)
        text = tr("(no room for {names})", names=names)
        left = room - width_of(text) - 4  # The title may stand two columns further left.
        if not self.canvas.is_unused(left, self.rows.head, width_of(text)):
            return False
        return self.canvas.write(left, self.rows.head, Span(text, "amber"))

    def _left_of_cells(self) -> int:
        return self.places[self.shown[0]].left - 1 - self.gap // 2 if self.shown else self.left - 1

    def _draw_feet(self, free_rows: list[int]) -> None:
        tallest = max((len(foot_lines(self.grid, key)) for key in self.shown), default=0)
        if self.rows.has_rule and 0 < tallest < len(free_rows):  # As below a sum, the feet are about all lanes.
            y = free_rows.pop(0)
            for x in range(self.line, self.places[self.shown[-1]].right):
                self.canvas.write_if_unused(x, y, Span("─", "faint"))
        for key in self.shown:
            place = self.places[key]
            lines = foot_lines(self.grid, key, place.width + self.gap - 2)
            for y, line in zip(self._rows_below_frame(key) or free_rows, lines, strict=False):
                self._write_in_column(place, y, line)
        if free_rows and any(self.grid.columns[key].foot.text for key in self.shown):
            self.labels.append(Label(self._left_of_cells() - 1, free_rows[0], self.grid.feet))

    def _rows_below_frame(self, key: Any) -> range:
        """The rows from a column's lowest frame to the end of the feet. Empty if anything else stands in them."""
        framed = {row for group in self.grid.groups if group.column == key for row in group.rows}
        middles = [middle for lane, middle in self.rows.lanes.items() if lane in framed]
        size, pitch = self.rows.spacing
        has_labeled_foot = self.grid.feet and self.grid.columns[key].foot.text
        if not middles or pitch == size or self.rows.tears or has_labeled_foot:
            return range(0)
        rows = range(max(middles) + size // 2 + 2, self.rows.feet.stop)
        place = self.places[key]
        return rows if all(self.canvas.is_unused(place.left - 1, y, place.width + 2) for y in rows) else range(0)

    def _draw_group(self, group: Group) -> None:
        """A frame around each run of neighboring rows. Lanes without a row between them get only its sides."""
        if group.column not in self.shown:
            return
        place, tone = self.places[group.column], tone_in(group.caption)
        border = BORDERS["supposed" if group.caption.look == "dashed" else "group"]
        reach = self.rows.spacing.size // 2
        for is_inside, lanes in groupby(self.rows.lanes, key=lambda lane: lane in group.rows):
            if not is_inside:
                continue
            middles = [self.rows.lanes[lane] for lane in lanes]
            top, bottom = middles[0] - reach - 1, middles[-1] + reach + 1
            for y in range(top + 1, bottom):
                self.canvas.write_if_unused(place.left - 1, y, Span(border.sides[0], tone))
                self.canvas.write_if_unused(place.right, y, Span(border.sides[1], tone))
            if self.rows.spacing.pitch > self.rows.spacing.size:
                self.canvas.write_if_unused(place.left - 1, top, *edge(border.top, place.width + 2, tone))
                self.canvas.write_if_unused(place.left - 1, bottom, *edge(border.bottom, place.width + 2, tone))

    def _draw_limit(self, limit: Limit, y: int) -> None:
        """A line from the heads down to the row `y`, which has its words."""
        if limit.after in self.places:
            x = self.places[limit.after].right
        elif limit.after not in self.keys and 0 in self.window:
            x = self.left - 1  # no column is kept, as when a whole log is cut off
        else:
            return
        for row in range(self.rows.head, y + 1):
            self.canvas.write_if_unused(x, row, Span("╏", FAILURE, bold=True))
        self.labels.append(Label(x - 1, y, limit.text, FAILURE))

    def _draw_brace(self, brace: Brace, rows: list[int], signs: str) -> None:
        """The brace stands in the first of the `rows`, and a long text in the second."""
        if brace.first not in self.keys or brace.last not in self.keys:
            return
        keys = self.keys[self.keys.index(brace.first) : self.keys.index(brace.last) + 1]
        covered = [self.places[key] for key in keys if key in self.places]
        if not covered:
            return
        left, width = covered[0].left, covered[-1].right - covered[0].left
        label = f" {brace.text} "
        if width_of(label) + 2 <= width:
            self.canvas.write(left, rows[0], *edge(signs, width, "grey", label))
            return
        self.canvas.write(left, rows[0], *edge(signs, width, "grey"))
        if len(rows) > 1:
            x = min(left + (width - width_of(label)) // 2, self.canvas.width - width_of(label))
            self.labels.append(Label(x + width_of(label), rows[1], label))
        else:
            self.labels.append(Label(left, rows[0], label))
