"""The columns of a grid: their widths for a whole frame, the cells in each lane, and the words above and below them.

Columns that do not fit get a smaller font, and then shorter lines. If that is not enough, each scene shows a window.
"""

import re
from bisect import bisect_right
from collections.abc import Mapping
from functools import lru_cache
from itertools import accumulate, groupby
from typing import Any, NamedTuple

from consensus_lab.board.slide import FAILURE, Frame, bars, is_at_stake, tone_in
from consensus_lab.board.svg.parts import UNLIMITED, Canvas, Fragment, Layer, clamp, column, moved, row, text
from consensus_lab.board.svg.shapes import Box, Size, path, rectangle
from consensus_lab.board.svg.symbols import PADDING, boxed, tally_of, words_in_box
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Column, Grid, Group


class Style(NamedTuple):
    """How tightly the cells are set."""

    font: int
    room: int  # the longest line in a cell
    least: int  # the width of the narrowest column
    gap: int  # between two cells
    padding: int  # between the words of a cell and its edge


class Columns:
    """All that the columns of a frame ever hold."""

    def __init__(self, frame: Frame, size: Size) -> None:
        self.frame = frame
        self.size = size
        self.keys = frame.keys
        self.index = {key: index for index, key in enumerate(self.keys)}
        self.axis = max((grid.axis for grid in frame.grids), default=0)
        self.head_gap = 6 if self.axis else size.least  # the least distance between two heads or feet
        self.bars: set[tuple[int, int, Chip]] = set()
        self.captions: set[tuple[int, Chip]] = set()
        self.counted: set[int] = set()  # the columns that have a tally or a group below them
        self._widths: dict[Style, list[float]] = {}
        for grid in frame.grids:
            for name in grid.rows:
                self.bars.update(bars(grid.cells, name, self.keys))
            for key, each in grid.columns.items():
                self.captions.update((self.index[key], chip) for chip in (each.head, _foot(grid, each)))
                if each.tally or any(group.column == key for group in grid.groups):
                    self.counted.add(self.index[key])

    def styles(self) -> list[Style]:
        """The styles to try, from the most generous to the tightest."""
        size = self.size
        gap, tight_gap = (4, 3) if size.is_narrow else (7, 4)
        if any(grid.groups for grid in self.frame.grids):  # their frames lie in the gaps
            gap, tight_gap = (10, 10) if size.is_narrow else (18, 12)
        square = 0 if self.axis else size.node + 2 + gap
        styles = [Style(size.font if size.is_narrow else size.font + 2, UNLIMITED, square, gap, PADDING)]
        styles.append(Style(size.small, UNLIMITED, square * 3 // 4, gap, PADDING))
        return styles + [Style(size.least, room, 0, tight_gap, 4) for room in (UNLIMITED, 110, 70)]

    def words(self, chip: Chip, style: Style, room: float) -> Fragment:
        """The words of a cell that is `room` wide."""
        return words_in_box(chip, style.font, self.size, room + 2 * (PADDING - style.padding))

    def caption(self, chip: Chip, room: float) -> Fragment:
        """A head or a foot. A time on an axis may use all columns up to the next time."""
        return _caption(chip, self.size.least, room * (self.axis or 1) - self.head_gap)

    def widths(self, style: Style) -> list[float]:
        """The width that each column needs, with the gap to its neighbor."""
        if style not in self._widths:  # a style is measured when it is tried, and again if it is chosen
            is_even = self.axis and style.room == UNLIMITED
            self._widths[style] = self._even_widths(style) if is_even else self._own_widths(style)
        return self._widths[style]

    def _own_widths(self, style: Style) -> list[float]:
        widths = [float(max(style.least, style.gap + 6))] * len(self.keys)
        tally_width = self.size.least * 5
        for index in self.counted:
            widths[index] = max(widths[index], tally_width + max(style.gap, 10))
        for index, chip in self.captions:
            widths[index] = max(
                widths[index], (self.caption(chip, min(style.room, 110)).width + self.head_gap + 1) / (self.axis or 1)
            )
        for first, count, chip in sorted(self.bars, key=lambda bar: (bar[1], bar[0], bar[2].text, bar[2].label)):
            words = self.words(chip, style, style.room * count)
            lacking = words.width + 2 * style.padding + style.gap + 1 - sum(widths[first : first + count])
            for index in range(first, first + count):
                widths[index] += max(0, lacking) / count
        return widths

    def _even_widths(self, style: Style) -> list[float]:
        """Equal widths, so that the length of a bar on a time axis is true."""
        shares = [(self.caption(chip, 110).width + self.head_gap + 1) / self.axis for _, chip in self.captions]
        for _, count, chip in self.bars:
            shares.append((self.words(chip, style, UNLIMITED).width + 2 * style.padding + style.gap + 1) / count)
        return [max([style.gap + 4, *shares])] * len(self.keys)


@lru_cache(maxsize=1 << 10)
def _caption(chip: Chip, font: int, room: float) -> Fragment:
    label = text(chip.label, font, "grey", room, align=0.5)
    words = text(chip.text, font, tone_in(chip), room, bold=chip.tone != "grey", align=0.5)
    return column([label, words], align=0.5)


def _foot(grid: Grid, of: Column) -> Chip:
    return of.foot._replace(text=f"{grid.feet} {of.foot.text}".strip()) if of.foot.text else of.foot


def _brace_below(width: float) -> Fragment:
    """Shows that a foot sums up its whole column, and is no label of the last cell."""
    arm = max(0, round(width / 2) - 4)
    return Fragment(path(f"M0 0v3h{arm}l4 4l4 -4h{arm}v-3", "thin grey"), 2 * arm + 8, 8)


def mentions(sentence: str, words: str) -> bool:
    """Whether these words occur in a sentence. A bare number does not count, because it could mean anything."""
    if not words or words.isdigit() or words not in sentence:
        return False
    return re.search(rf"(?<![\w.]){re.escape(words)}(?!\.?\w)", sentence, re.ASCII) is not None


def evened(widths: list[float], room: float, most: float) -> list[float]:
    """Let the narrowest columns grow, until they are `most` wide or the room is used up."""
    narrower = sorted(widths)
    while narrower and narrower[-1] > room / len(narrower):
        room -= narrower.pop()
    level = min(room / len(narrower), most) if narrower else 0
    return [max(width, level) for width in widths]


class Table:
    """The columns at their place in the lanes, between the x `left` and `right`. The lanes begin at `lanes_left`."""

    def __init__(self, columns: Columns, style: Style, lanes_left: float, left: float, right: float) -> None:
        self.columns = columns
        self.size = columns.size
        self.style = style
        self.lanes_left = lanes_left
        self.left = left
        self.right = right
        needs = columns.widths(style)
        most = max([*needs, 60 if columns.axis else 0])
        self.widths = [min(width, right - left) for width in evened(needs, right - left, most)]
        self.edges = [0.0, *accumulate(self.widths)]
        frame = columns.frame
        windows = zip(frame.scenes, frame.windows(self.widths, right - left + 0.5), strict=True)
        self._windows = {id(scene.board.body): window for scene, (window, _) in windows}
        for scene, (sentence, _) in zip(frame.scenes, frame.texts, strict=False):
            if isinstance(scene.board.body, Grid):
                self._windows[id(scene.board.body)] = self._window_for(scene.board.body, sentence)
        # Most rounds change only cells, so a series of grids shares a header and a footer. We keep them by the id of
        # the first grid of the series.
        self._first_alike = self._series(frame.grids)
        self._headers: dict[int, Fragment] = {}
        self._footers: dict[int, Fragment] = {}
        boxes = () if columns.axis else columns.bars  # a time axis has no places that wait to be filled
        self._boxed = {first for first, count, chip in boxes if chip.look != "plain" and not chip.joins}
        self._rows_with_cells = {name for grid in frame.grids for name, _ in grid.cells}
        tallest = max(
            (self._words(chip, first, first + count).height for first, count, chip in columns.bars), default=0
        )
        self.cell_height = max(self.size.node, tallest + (2 if self.size.is_narrow else 6)) if columns.keys else 0

    def _window_for(self, grid: Grid, sentence: str) -> range:
        """The window that shows the most of what the sentence mentions or is at stake, and is nearest to the usual."""
        usual = self._windows[id(grid)]
        if len(usual) == len(self.widths):
            return usual
        chips = [(key, chip) for (_, key), chip in grid.cells.items() if key in grid.columns]
        chips += [(key, each.head) for key, each in grid.columns.items()]
        wanted = set()
        for key, chip in chips:
            if is_at_stake(chip) or mentions(sentence, chip.text):
                wanted.add((self.columns.index[key], chip.text))

        def merit(window: range) -> tuple[int, int]:
            return len({words for index, words in wanted if index in window}), -abs(window.start - usual.start)

        room = self.right - self.left + 0.5
        windows = [
            range(first, bisect_right(self.edges, edge + room) - 1) for first, edge in enumerate(self.edges[:-1])
        ]
        return max([usual, *windows], key=merit)

    def _series(self, grids: list[Grid]) -> dict[int, int]:
        """For the id of each grid, that of the first in its series of grids that differ only in their cells."""

        def all_but_cells(grid: Grid) -> tuple[Grid, int, int]:
            window = self._windows[id(grid)]
            return grid._replace(cells={}), window.start, window.stop

        firsts: dict[int, int] = {}
        for _, series in groupby(grids, key=all_but_cells):
            ids = [id(grid) for grid in series]
            firsts |= dict.fromkeys(ids, ids[0])
        return firsts

    def _words(self, chip: Chip, first: int, end: int) -> Fragment:
        return self.columns.words(chip, self.style, self.edges[end] - self.edges[first] - self.style.gap)

    def _x(self, grid: Grid, index: int) -> float:
        """The left edge of a column."""
        return self.left + self.edges[index] - self.edges[self._windows[id(grid)].start]

    def _visible(self, grid: Grid) -> dict[int, Any]:
        """The keys of the columns that this scene shows, by their indexes."""
        keys = self.columns.keys
        return {index: keys[index] for index in self._windows[id(grid)] if keys[index] in grid.columns}

    def draw_cells(self, canvas: Canvas, grid: Grid, name: str, y: float) -> None:
        """Draw the cells of one row around the height `y`. An empty place in a column of boxes has an outline."""
        window = self._windows[id(grid)]
        gap = self.style.gap
        top = y - self.cell_height / 2
        empty = {index for index in self._visible(grid) if index in self._boxed}
        if name not in self._rows_with_cells and not any(each.head.text for each in grid.columns.values()):
            empty.clear()  # Nothing will fill these places, and no head says what is missing.
        for start, count, chip in bars(grid.cells, name, self.columns.keys):
            first = max(start, window.start)
            end = min(start + count, window.stop)
            if first >= end:
                continue
            empty -= set(range(first, end))
            width = self.edges[end] - self.edges[first] - gap
            words = self._words(chip, first, end)
            if words.width > width or words.height > self.cell_height:  # most of this bar is outside the window
                words = (
                    text("…", self.style.font, "ground" if chip.look == "solid" else "grey")
                    if width > 16
                    else Fragment()
                )
            cell = boxed(chip, words, round(width), self.cell_height)
            canvas.add(
                f"cell {name} {self.columns.keys[start]}", cell.svg, (self._x(grid, first) + gap / 2, top), owner=name
            )
        for index in sorted(empty):
            slot = rectangle(Box(0, 0, self.widths[index] - gap, self.cell_height), "slot", 8)
            canvas.add(
                f"cell {name} {self.columns.keys[index]}", slot, (self._x(grid, index) + gap / 2, top), owner=name
            )

    # -- above and below the cells. These pieces begin at `lanes_left`. --

    def header(self, grid: Grid) -> Fragment:
        """The lines above the first row."""
        first = self._first_alike[id(grid)]
        if first not in self._headers:
            self._headers[first] = self._make_header(grid)
        return self._headers[first]

    def _make_header(self, grid: Grid) -> Fragment:
        visible = self._visible(grid)
        heads = []
        for index, key in visible.items():
            head = self.columns.caption(grid.columns[key].head, self.widths[index])
            x = self._x(grid, index) + (0 if grid.axis else self.widths[index] / 2)
            if grid.axis and head.width:
                head = column([head, Fragment(path("M0 0v4", "tick thin grey"), 0, 4)], align=0.5)
            heads.append((min(x - head.width / 2, self.size.width - 2 - head.width), head))
        title_room = min([self.left, *(x for x, _ in heads)]) - self.lanes_left - 8
        title = text(grid.title if visible else "", self.size.least, "grey", self.right - self.lanes_left)
        if grid.in_fact:  # a reader must not take one node's view for the truth
            title = text(grid.title, self.size.font, "amber", self.right - self.lanes_left, bold=True)
        lines = [self._limit_words(grid), self._brace(grid)]
        if title.width and not any(head.width for _, head in heads):  # The title takes the place of the heads.
            heads.append((min(self.left, self.right - title.width), title))
        elif title.width <= title_room:
            heads.append((self.lanes_left + title_room - title.width, title))
        else:
            lines.insert(0, title)
        return column([*lines, self._line(heads, at_bottom=True)], gap=2)

    def footer(self, grid: Grid) -> Fragment:
        """What only the viewer can know stands below the last row: tallies, groups and feet."""
        first = self._first_alike[id(grid)]
        if first not in self._footers:
            self._footers[first] = self._make_footer(grid)
        return self._footers[first]

    def _make_footer(self, grid: Grid) -> Fragment:
        feet = []
        for index, key in self._visible(grid).items():
            each = grid.columns[key]
            room = self.widths[index] - 10
            lines = [
                self.columns.caption(group.caption, self.widths[index]) for group in grid.groups if group.column == key
            ]
            if each.tally:
                lines.append(tally_of(each.tally, self.size, room, 0.5))
            lines.append(self._foot(_foot(grid, each), self.widths[index]))
            foot = column(lines, align=0.5, gap=4)
            if foot.height and not self.size.is_narrow:
                foot = column([_brace_below(self.widths[index] - self.style.gap - 4), foot], align=0.5)
            feet.append((self._x(grid, index) + (self.widths[index] - foot.width) / 2, foot))
        return column([self._line(feet, at_bottom=False), self._more(grid)])

    def _foot(self, chip: Chip, room: float) -> Fragment:
        words = words_in_box(chip, self.size.least, self.size, room)
        if chip.look == "plain" or not chip.text or words.width + 2 * PADDING > room:
            return self.columns.caption(chip, room)
        return boxed(chip, words, words.width + 2 * PADDING, words.height + 6)

    def _line(self, pieces: list[tuple[float, Fragment]], *, at_bottom: bool) -> Fragment:
        """Join pieces, each of which is given with the x of its left edge."""
        height = max((piece.height for _, piece in pieces), default=0)
        svg = ""
        for x, piece in pieces:
            svg += moved(piece.svg, x - self.lanes_left, height - piece.height if at_bottom else 0)
        return Fragment(svg, self.right - self.lanes_left, height)

    def _near(self, x: float, words: Fragment) -> Fragment:
        """A line with these words as near to `x` as the lanes allow."""
        left = clamp(x - words.width / 2, self.lanes_left, self.right - words.width)
        return self._line([(left, words)], at_bottom=True)

    def _more(self, grid: Grid) -> Fragment:
        """Say how many columns the window leaves out on each side."""
        window = self._windows[id(grid)]
        indexes = [self.columns.index[key] for key in grid.columns]
        earlier = sum(index < window.start for index in indexes)
        later = sum(index >= window.stop for index in indexes)
        more = tr("‹ more") if grid.lacks_earlier else tr("‹ {count} more", count=earlier)
        before = text(more if earlier else "", self.size.least, "grey")
        after = text(tr("{count} more ›", count=later) if later else "", self.size.least, "grey")
        if before.width + after.width + 8 > self.right - self.left:
            return self._near(self.right, row([before, after], gap=8))
        return self._line([(self.left, before), (self.right - after.width, after)], at_bottom=True)

    def _brace(self, grid: Grid) -> Fragment:
        brace = grid.brace
        if brace is None:
            return Fragment()
        visible = self._visible(grid).items()
        covered = [index for index, key in visible if _in_order(brace.first, key) and _in_order(key, brace.last)]
        if not covered:
            return Fragment()
        left = self._x(grid, covered[0]) + 3
        right = self._x(grid, covered[-1] + 1) - 3
        words = text(brace.text, self.size.least, "grey", self.right - self.lanes_left)
        bracket = Fragment(path(f"M{left - self.lanes_left:.0f} 7v-5h{right - left:.0f}v5", "grey"), 0, 8)
        return column([self._near((left + right) / 2, words), bracket])

    def _limit_x(self, grid: Grid) -> float | None:
        """Where the grid's limit is, unless it has none or the window does not show it."""
        if grid.limit is None:
            return None
        window = self._windows[id(grid)]
        index = sum(_in_order(key, grid.limit.after) for key in self.columns.keys)
        return self._x(grid, index) if window.start <= index <= window.stop else None

    def _limit_words(self, grid: Grid) -> Fragment:
        x = self._limit_x(grid)
        if x is None or grid.limit is None:
            return Fragment()
        return self._near(x, text(grid.limit.text, self.size.least, FAILURE, self.right - self.lanes_left, bold=True))

    # -- across the rows --

    def draw_marks(self, canvas: Canvas, grid: Grid, ys: Mapping[str, float], *, is_unbroken: bool) -> None:
        """Draw the groups and the limit. `ys` has the height of each row's cells, from the top down.

        The marks run through from row to row only if the table `is_unbroken`, so that no words stand between rows.
        """
        if not grid.groups and not grid.limit:
            return
        visible = {key: index for index, key in self._visible(grid).items()}
        for number, group in enumerate(grid.groups):
            if group.column in visible:
                frames = self._frames(grid, group, visible[group.column], ys, is_unbroken)
                canvas.add(f"group {group.column} {number}", frames, layer=Layer.FRAMES)
        x = self._limit_x(grid)
        if x is not None and ys:
            reach = self.cell_height / 2 + (10 if is_unbroken else 2)
            spans = [(min(ys.values()), max(ys.values()))] if is_unbroken else [(y, y) for y in ys.values()]
            outline = "".join(f"M0 {top - reach:.0f}V{bottom + reach:.0f}" for top, bottom in spans)
            canvas.add("limit", path(outline, f"limit {FAILURE}"), (x, 0))

    def _frames(self, grid: Grid, group: Group, index: int, ys: Mapping[str, float], is_unbroken: bool) -> str:
        """Neighbors in a group share a frame."""
        spans: list[tuple[float, float]] = []
        for is_member, names in groupby(ys, key=lambda name: name in group.rows):
            heights = [ys[name] for name in names]
            if is_member:
                spans += [(heights[0], heights[-1])] if is_unbroken else [(y, y) for y in heights]
        margin = self.style.gap / 3
        left = self._x(grid, index) + self.style.gap / 2 - margin
        right = self._x(grid, index + 1) - self.style.gap / 2 + margin
        reach = self.cell_height / 2 + min(margin, 5 if is_unbroken else 2)
        tone = tone_in(group.caption)
        style = "group broken" if group.caption.look == "dashed" else "group"
        svg = ""
        for top, bottom in spans:
            svg += rectangle(Box(left, top - reach, right, bottom + reach), f"{style} {tone}", 11)
        return svg


def _in_order(earlier: Any, later: Any) -> bool:
    try:
        return bool(earlier <= later)
    except TypeError:  # a user's board may mix kinds of keys
        return False
