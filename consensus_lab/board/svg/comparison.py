"""Draws the three panels of a failing exercise as SVG.

Each panel is filled from the top down, so nothing can overlap. In the wide picture the panels stand side by side, and
equal rows are at the same height. In the narrow one they stand below each other, and so they do for a long history.
The sections of a project's report always take the full width. So does the first panel if the path is known, which
then stands between it and the other two.
"""

import re
from collections.abc import Callable, Sequence
from functools import partial
from html import escape

from consensus_lab.board.svg.shapes import Box, block, clean, path, rectangle, style_element, tip, write
from consensus_lab.board.text import width_of
from consensus_lab.presentation.comparison import (
    Action,
    CodePath,
    Comparison,
    Item,
    Panel,
    PathLine,
    Row,
    Section,
    column_widths,
)
from consensus_lab.presentation.picture import Chip

WIDE_PICTURE = 750
WIDE_REPORT = 640  # for a project's sections, which then fit beside a laptop's editor without being scaled down
NARROW_PICTURE = 360
GAP = 8  # between two panels
PADDING = 10  # between the edge of a panel and its contents
SPACE = 6  # between two rows or actions
HEADING_FONT = 18
FONT = 15
SMALL_FONT = 13
INDEX_FONT = 11
NODE_HEIGHT = 28
SHORTEST_ARROW = 36
LETTER_WIDTH = 0.55  # of a column in a drawing, as a share of the font's size
NUMBER_WIDTH = 38  # the column of the line numbers in a path
PIECE_OF_DRAWING = re.compile(r"[─-╿]+|[^\s─-╿]+(?: [^\s─-╿]+)*")
"""Matches box-drawing characters, or else words with single spaces between them."""


def comparison_svg(comparison: Comparison, width: int = WIDE_PICTURE, *, standalone: bool = False) -> str:
    """The whole picture, with the reason below its panels. A `standalone` one has its style in it."""
    parts, bottom = _sections(comparison.sections, width) if comparison.sections else _panels(comparison, width)
    if comparison.reason:
        words = block(comparison.reason, FONT, True, width - 2 * PADDING)
        parts.append(write(words, width / 2, bottom + PADDING + words.height / 2, "ink"))
        bottom += words.height + 2 * PADDING
    height = round(bottom) + 1
    label = escape(clean(f"{comparison.in_words()} {comparison.reason}"))
    opening = (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="board comparison" viewBox="0 0 {width} {height}" '
        f'width="{width}" height="{height}" role="img" aria-label="{label}">'
    )
    return "\n".join([opening, style_element() if standalone else "", *parts, "</svg>"])


def _panels(comparison: Comparison, width: int) -> tuple[list[str], float]:
    before, yours, required = comparison.titled_panels()
    is_one_list = width < WIDE_PICTURE or comparison.is_history
    if is_one_list:
        parts, bottom = _side_by_side(comparison, [before], 1, width)
    elif comparison.path.lines:
        parts, bottom = _first_panel_in_two_columns(comparison, width)
    else:
        return _side_by_side(comparison, [before, yours, required], 1, width)
    if comparison.path.lines:
        strip = _Painter(1, bottom + GAP, width - 2, "ink", subject="")
        strip.code_path(comparison.path)
        parts += strip.finished()
        bottom = strip.y + PADDING
    tiers = [[yours], [required]] if is_one_list else [[yours, required]]
    for tier in tiers:
        drawn, bottom = _side_by_side(comparison, tier, bottom + GAP, width)
        parts += drawn
    return parts, bottom


def _first_panel_in_two_columns(comparison: Comparison, width: int) -> tuple[list[str], float]:
    """What has happened, and beside it the state that the rule finds."""
    heading, tone, panel = comparison.titled_panels()[0]
    half = (width - 2) / 2
    events = _Painter(1, 1, half if panel.rows else width - 2, tone, comparison.subject)
    state = _Painter(1 + half, 1, half, tone, comparison.subject)
    _, *row_stages = state.stages(heading, Panel(rows=panel.rows), comparison.labels)  # One heading is enough.
    for draw in (*events.stages(heading, Panel(actions=panel.actions), labels=()), *row_stages):
        draw()
    bottom = max(events.y, state.y) + PADDING
    return [rectangle(Box(1, 1, width - 1, bottom), "plate grey", 10), *events.parts, *state.parts], bottom


def _side_by_side(
    comparison: Comparison, panels: Sequence[tuple[str, str, Panel]], top: float, width: int
) -> tuple[list[str], float]:
    panel_width = (width - 2 - (len(panels) - 1) * GAP) / len(panels)
    painters = []
    stages = []
    for index, (heading, tone, panel) in enumerate(panels):
        painter = _Painter(1 + index * (panel_width + GAP), top, panel_width, tone, comparison.subject)
        painters.append(painter)
        stages.append(painter.stages(heading, panel, comparison.labels))
    bottom = 0.0
    for same_stage in zip(*stages, strict=True):
        for draw in same_stage:
            draw()
        bottom = max(painter.y for painter in painters)
        for painter in painters:
            painter.y = bottom
    return [part for painter in painters for part in painter.finished()], bottom + PADDING


def _sections(sections: Sequence[Section], width: int) -> tuple[list[str], float]:
    parts: list[str] = []
    top = 1.0
    for section in sections:
        painter = _Painter(1, top, width - 2, "ink", subject="")
        painter.section(section)
        parts += painter.finished()
        top = painter.y + PADDING + GAP
    return parts, top - GAP


class _Painter:
    """Fills one panel. `y` is the height at which its next part begins, and `tone` is that of its marks."""

    def __init__(self, left: float, top: float, width: float, tone: str, subject: str) -> None:
        self._frame = Box(left, top, left + width, top)
        self._left = left + PADDING
        self._right = left + width - PADDING
        self._room = int(width) - 2 * PADDING
        self._tone = tone
        self._subject = subject
        self.parts: list[str] = []
        self.y = top + PADDING

    def stages(self, heading: str, panel: Panel, labels: Sequence[str]) -> list[Callable[[], None]]:
        """The functions that draw the panel part by part. All panels have equally many, so they can keep in step."""
        if sum(self._grid_widths(panel)) > self._room:
            panel = panel.without_grid()
        rows = {row.label: row for row in panel.rows}
        stages: list[Callable[[], None]] = [partial(self._heading, heading, has_rows=bool(rows))]
        for label in labels:
            row = rows.get(label)
            stages.append(partial(self._grid_row, panel, row) if row and row.is_in_grid else partial(self._row, row))
        return [*stages, partial(self._actions, panel.actions, has_rule=bool(rows))]

    def finished(self) -> list[str]:
        frame = self._frame._replace(bottom=self.y + PADDING)
        return [rectangle(frame, f"plate {'grey' if self._tone == 'ink' else self._tone}", 10), *self.parts]

    def _text(self, text: str, tone: str, font: int = FONT, *, bold: bool = False) -> None:
        words = block(text, font, bold, self._room)
        self.parts.append(write(words, self._left, self.y + words.height / 2, tone, 0))
        self.y += words.height

    def _highlight(self, first_part: int, top: float) -> None:
        """Put a tinted box behind all that was drawn from this part on. A bar at its edge shows without color, too."""
        box = Box(self._left - 6, top - 2, self._right + 6, self.y + 2)
        bar = rectangle(box._replace(right=box.left + 2), f"solid {self._tone}", 1)
        self.parts.insert(first_part, rectangle(box, f"tinted thin {self._tone}", 3) + bar)

    def _heading(self, heading: str, has_rows: bool) -> None:
        self._text(heading, self._tone, HEADING_FONT, bold=True)
        self.y += SPACE
        if self._subject and has_rows:
            self.y = self._node(self._subject, self._left, self._room, is_judged=True).bottom + SPACE

    def _node(self, name: str, x: float, room: float, *, is_judged: bool, ends_there: bool = False) -> Box:
        """Draw a node, or a list of nodes, that begins or ends at `x`."""
        words = block(name, SMALL_FONT, True, int(room) - 12)
        width = max(words.width + 12, NODE_HEIGHT)
        left = x - width if ends_there else x
        box = Box(left, self.y, left + width, self.y + max(words.height + 8, NODE_HEIGHT))
        classes = "tinted blue" if is_judged else "plate grey"
        self.parts.append(rectangle(box, classes, NODE_HEIGHT / 2) + write(words, *box.middle, "ink"))
        return box

    # -- the state -----------------------------------------------------------------------------------------------------

    def _row(self, row: Row | None) -> None:
        """Draw a label and its chips, which continue on further lines if necessary."""
        if row is None:
            return
        first_part = len(self.parts)
        top = self.y
        has_indexes = any(chip.label for chip in row.chips)
        headroom = INDEX_FONT + 3 if has_indexes else 0
        self.y += headroom
        label = block(row.label, SMALL_FONT, row.is_marked, self._room)
        line_height = max(label.height, FONT + 10)
        label_tone = self._tone if row.is_marked else "grey"
        self.parts.append(write(label, self._left, self.y + line_height / 2, label_tone, 0))

        x = self._left + label.width + SPACE
        for chip in row.chips:
            width, height = self._size_of(chip)
            if x + width > self._right:
                x = self._left
                self.y += line_height + headroom + 3
                line_height = 0
            self._chip(chip, Box(x, self.y, x + width, self.y + height), row.is_marked)
            x += width + 4
            line_height = max(line_height, height)
        self.y += line_height
        if row.is_marked:
            self._highlight(first_part, top)
        self.y += SPACE

    def _grid_widths(self, panel: Panel) -> list[int]:
        """The widths of the rows' labels and of each column, with the space after it."""
        widths = [max((block(row.label, SMALL_FONT).width for row in panel.rows if row.is_in_grid), default=0)]
        for head, chips in panel.grid():
            word_widths = [block(word, SMALL_FONT).width for word in head.split()]
            widths.append(max(word_widths + [self._size_of(chip)[0] for chip in chips]))
        return [width + SPACE for width in widths]

    def _grid_row(self, panel: Panel, row: Row) -> None:
        """Draw each chip of a row in its column. The first such row has the heads above it."""
        label_width, *widths = self._grid_widths(panel)
        heads = [head for head, _ in panel.grid()]
        head_lines = max((len(head.split()) for head in heads), default=0) if panel.begins_grid(row) else 0
        line_height = SMALL_FONT + 4
        top = self.y + head_lines * line_height
        self.parts.append(write(block(row.label, SMALL_FONT), self._left, top + NODE_HEIGHT / 2, "grey", 0))
        chips = {chip.label: chip._replace(label="") for chip in row.chips}
        x = self._left + label_width
        for head, width in zip(heads, widths, strict=True):
            box = Box(x, top, x + width - SPACE, top + NODE_HEIGHT)
            for index, word in enumerate(head.split()[:head_lines]):
                y = self.y + index * line_height + SMALL_FONT / 2
                self.parts.append(write(block(word, SMALL_FONT), box.middle[0], y, "grey"))
            if head in chips:
                self._chip(chips[head], box, row.is_marked)
            else:
                self.parts.append(rectangle(box, "plate grey", 5))
            x += width
        self.y = top + NODE_HEIGHT + SPACE

    def _size_of(self, chip: Chip) -> tuple[int, int]:
        words = block(chip.text, FONT, chip.tone != "grey", self._room - 12)
        if chip.look == "plain":
            return words.width + 2, words.height + 6
        return max(words.width + 12, NODE_HEIGHT), words.height + 6

    def _chip(self, chip: Chip, box: Box, is_marked: bool) -> None:
        words = block(chip.text, FONT, chip.tone != "grey", self._room - 12)
        x, y = box.middle
        tone: str = self._tone if is_marked and chip.tone == "ink" else chip.tone
        if chip.look == "gone":
            tone = "grey"
            self.parts.append(rectangle(box, "dashed thin grey", 5))
        elif chip.look != "plain":
            self.parts.append(rectangle(box, f"{chip.look} {tone}", 5))
        self.parts.append(write(words, x, y, "ground" if chip.look == "solid" else tone))
        if chip.look == "gone":
            self.parts.append(path(f"M{box.left:.0f} {box.bottom:.0f}L{box.right:.0f} {box.top:.0f}", "thin grey"))
        if chip.label:
            self.parts.append(write(block(chip.label, INDEX_FONT), x, box.top - INDEX_FONT / 2 - 2, "grey"))

    # -- a section of a project's report -------------------------------------------------------------------------------

    def section(self, section: Section) -> None:
        self._text(section.heading, "ink", bold=True)
        label_width = max((block(item.label, FONT, True).width for item in section.items), default=0)
        for item in section.items:
            self.y += SPACE
            self._item(item, min(label_width + PADDING, self._room // 2) if item.label else 0)
        self._path_lines(CodePath(lines=section.lines))
        if section.changes:
            self._table(section)
        if section.drawing:
            self._drawing(section.drawing)

    def _drawing(self, lines: Sequence[str]) -> None:
        """Put each piece at its column, as a terminal would. The letters shrink if the longest line needs that."""
        column_count = max(1, *map(width_of, lines))
        pitch = min(FONT * LETTER_WIDTH, self._room / column_count)
        font = max(int(pitch / LETTER_WIDTH), 1)
        self.y += SPACE
        for line in lines:
            for piece in PIECE_OF_DRAWING.finditer(line):
                left = self._left + pitch * width_of(line[: piece.start()])
                length = min(block(piece[0], font).width, pitch * width_of(piece[0]))
                self.parts.append(
                    f'<text class="ink" x="{left:.0f}" y="{self.y + font:.0f}" font-size="{font}" '
                    f'textLength="{length:.0f}" lengthAdjust="spacingAndGlyphs">{escape(clean(piece[0]))}</text>'
                )
            self.y += font + SPACE

    def _item(self, item: Item, margin: int) -> None:
        """Draw a paragraph with its label in the margin, and its remark below it."""
        first_part = len(self.parts)
        top = self.y
        left = self._left + margin
        label = block(item.label, FONT, True)
        self.parts.append(write(label, left - PADDING, top + label.height / 2, "ink", 1))
        self.y += self._cell(item.text, left, self._room - margin, "ink")
        self.y += self._cell(item.remark, left, self._room - margin, "blue")
        if item.is_marked:
            self._highlight(first_part, top)

    def _table(self, section: Section) -> None:
        rows = section.table()
        gap = 2 * PADDING
        needed = [max(block(cells[column], FONT).width for cells, _ in rows) + gap for column in range(3)]
        if self._room < NARROW_PICTURE and sum(needed) > self._room + gap:  # Columns would break up the words.
            for name, before, after in section.changes:
                self.y += SPACE
                self._item(Item(f"{name}: {before}", remark=f"→ {after}" if after else ""), margin=0)
            return
        widths = column_widths(needed, self._room + gap)  # The last column needs no gap after it.
        for cells, tone in rows:
            self.y += SPACE
            left = self._left
            heights = []
            for cell, width in zip(cells, widths, strict=True):
                heights.append(self._cell(cell, left, width - gap, tone))
                left += width
            self.y += max(heights)

    def _cell(self, text: str, left: float, room: int, tone: str) -> int:
        """Write a text that begins at the current height, and return how high it is."""
        if not text:
            return 0
        words = block(text, FONT, False, room)
        self.parts.append(write(words, left, self.y + words.height / 2, tone, 0))
        return words.height

    # -- the path ------------------------------------------------------------------------------------------------------

    def code_path(self, code_path: CodePath) -> None:
        """Draw the lines of the student's code that ran, without red or green, because no line is blamed."""
        self._text(code_path.heading, "ink", bold=True)
        self._path_lines(code_path)

    def _path_lines(self, code_path: CodePath) -> None:
        for caption, lines in code_path.by_function():
            self.y += SPACE
            self._text(caption, "grey", SMALL_FONT)
            for line in lines:
                self.y += 3
                self._path_line(line)

    def _path_line(self, line: PathLine) -> None:
        """Draw a line of code after its number. Its remark follows it if there is room, and else stands below it."""
        left = self._left + NUMBER_WIDTH
        room = self._room - NUMBER_WIDTH
        number = block(str(line.number), FONT)
        code = block(line.code, FONT, False, room)
        self.parts.append(write(number, left - PADDING, self.y + number.height / 2, "grey", 1))
        self.parts.append(write(code, left, self.y + code.height / 2, "ink", 0))
        self.y += code.height
        if not line.remark:
            return
        indent = 2 * PADDING
        remark = block(f"→ {line.remark}", FONT, False, room - indent)
        if code.height == remark.height == number.height and code.width + indent + remark.width <= room:
            self.parts.append(write(remark, left + code.width + indent, self.y - code.height / 2, "blue", 0))
        else:
            self.parts.append(write(remark, left + indent, self.y + remark.height / 2, "blue", 0))
            self.y += remark.height

    # -- the actions ---------------------------------------------------------------------------------------------------

    def _actions(self, actions: Sequence[Action], has_rule: bool) -> None:
        if actions and has_rule:
            self.parts.append(path(f"M{self._left:.0f} {self.y + 2:.0f}H{self._right:.0f}", "thin faint"))
            self.y += 2 * SPACE
        for action in actions:
            first_part = len(self.parts)
            top = self.y
            tone = self._tone if action.is_marked else "ink"
            if action.kind == "note":
                self._text(action.text, "grey", SMALL_FONT)
            elif action.kind == "does":
                self._text(action.text, tone, bold=action.is_marked)
            else:
                self._message(action, tone)
            if action.is_marked:
                self._highlight(first_part, top)
            self.y += SPACE + 2

    def _message(self, action: Action, tone: str) -> None:
        """Draw an arrow from the sender to the receivers, and below it the message and what it means."""
        is_sent = action.kind == "sends"
        sender, receiver = (self._subject, action.peer) if is_sent else (action.peer, self._subject)
        start = self._node(sender, self._left, self._room / 2, is_judged=is_sent)
        room = self._room - start.width - SHORTEST_ARROW
        end = self._node(receiver, self._right, room, is_judged=not is_sent, ends_there=True)
        y = self.y + NODE_HEIGHT / 2
        self.parts.append(path(f"M{start.right + 3:.0f} {y:.0f}H{end.left - 10:.0f}", f"thick {tone}"))
        self.parts.append(tip((end.left - 3, y), (start.right, y), tone))
        self.y = max(start.bottom, end.bottom) + 3

        if action.speech:
            words = block(action.speech, FONT, True, self._room - 16)
            bubble = Box(self._left, self.y + 7, self._left + words.width + 16, self.y + words.height + 15)
            tail = path(f"M{bubble.left + 10:.0f} {bubble.top:.0f}l4 -7l5 7", f"thin {tone}")
            self.parts.append(rectangle(bubble, f"plate {tone}", 8) + tail + write(words, *bubble.middle, tone))
            self.y = bubble.bottom + 3
        # The space lets a long message break after its name.
        text = action.text if len(action.text) < 24 else action.text.replace("(", " (", 1)
        self._text(text, tone, SMALL_FONT if action.speech else FONT, bold=action.is_marked and not action.speech)
