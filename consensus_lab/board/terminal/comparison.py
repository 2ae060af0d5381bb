"""Draws the three panels of a failing exercise in the cells of a terminal.

They stand side by side, so that equal rows can be compared. In a narrow terminal they stand below each other, and so
they do for a long history. The sections of a project's report always take the full width.

A step has only half a screen for the picture, so `draw_cause_first` begins with the inputs and the lines that ran.
"""

import re
from collections.abc import Iterable, Sequence
from itertools import zip_longest

from consensus_lab.board.terminal.canvas import Span
from consensus_lab.board.text import WORD, printable, width_of, wrapped
from consensus_lab.language.sentences import tr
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

NARROWEST_PANEL = 19
WIDEST_PANEL = 46
ROOM_FOR_A_MESSAGE = 70
"""From this width on, a message follows its arrow in the same line."""
SHARES = ((1 / 3, 1 / 3), (0.42, 0.32), (0.37, 0.37), (0.27, 0.47))
"""The shares of the width that the first two panels may get."""
JOINT = re.compile(r"[^(=/.,_]*[(=/.,_]+\s*|[^(=/.,_]+")
SHORT_BOX = re.compile(r"\[[\w.]{1,4}\]")
SEPARATOR = " │ "
DOT = " · "
MARK = "▶"
"""Stands before each difference, so that it can be found without color."""

Line = list[Span]


def draw_comparison(comparison: Comparison, width: int, *, with_speech: bool = True) -> list[Line]:
    """The three panels, and the path below them. Without speech, messages have only their technical names."""
    if comparison.sections:
        return [line for section in comparison.sections for block in draw_section(section, width) for line in block]
    return [*_panels(comparison, width, with_speech), *draw_path(comparison.path, width)]


def draw_cause_first(comparison: Comparison, width: int) -> tuple[list[Line], list[Line]]:
    """The lines that show the cause of a failure, and those that follow them.

    The cause is the first panel at full width, and the path. If a whole run has no path, its events take that place.
    """
    width = _within_bounds(width)
    if comparison.sections or not (comparison.path.lines or comparison.is_whole_run):
        return draw_comparison(comparison, width), []
    (heading, tone, before), yours, required = comparison.titled_panels()
    inputs = _Column(width, tone, comparison.subject, with_speech=True).packed(heading, before)
    if not comparison.path.lines:
        return [*inputs, *_abreast(comparison, [yours], width)], _abreast(comparison, [required], width)
    cause = [*inputs, *draw_path(comparison.path, width)]
    if width < 3 * NARROWEST_PANEL or comparison.is_history:
        return cause, [*_abreast(comparison, [yours], width), *_abreast(comparison, [required], width)]
    return cause, _abreast(comparison, [yours, required], width)


def _within_bounds(width: int) -> int:
    return min(max(width, NARROWEST_PANEL), 3 * WIDEST_PANEL + 2 * len(SEPARATOR))


def _abreast(comparison: Comparison, panels: Sequence[tuple[str, str, Panel]], width: int) -> list[Line]:
    """Some of the panels side by side, all equally wide."""
    panel_width = (width - len(SEPARATOR) * (len(panels) - 1)) // len(panels)
    labels = list(dict.fromkeys(row.label for _, _, panel in panels for row in panel.rows))
    columns = []
    for heading, tone, panel in panels:
        column = _Column(panel_width, tone, comparison.subject, with_speech=True)
        columns.append(column.blocks(heading, panel, labels))
    return _side_by_side(columns, [panel_width] * len(panels))


def draw_path(path: CodePath, width: int) -> list[Line]:
    """The lines of the student's code that ran. It has neither red nor green, because it blames no line."""
    if not path.lines:
        return []
    width = _within_bounds(width)
    first_caption, _ = path.by_function()[0]  # It shares the row of the heading.
    blocks = draw_section(Section(path.heading + DOT + first_caption), width)
    blocks += _path_blocks(path, width, names_first_function=False)
    return [line for block in blocks for line in block]


def draw_section(section: Section, width: int) -> list[list[Line]]:
    """A section as blocks of lines. A page may end after any block, so the heading is a part of the first."""
    width = _within_bounds(width)
    headings = [f" {text}" for text in _wrapped_code(section.heading, width - 1)]
    bar = [[Span(text + " " * (width - width_of(text)), "ink", bold=True, filled=True)] for text in headings]
    label_width = max((width_of(item.label) for item in section.items), default=0)
    blocks = [_item(item, min(label_width, width // 2), width) for item in section.items]
    blocks += _path_blocks(CodePath(lines=section.lines), width)
    if section.changes:
        blocks.append(_table(section, width))
    if section.drawing:
        blocks.append([[Span(f" {text}")] for line in section.drawing for text in _wrapped_code(line, width - 1)])
    first, *others = blocks or [[]]
    return [[*bar, *first], *others]


def _item(item: Item, label_width: int, width: int) -> list[Line]:
    """A paragraph with its label in the margin. Its remark gets lines of its own."""
    margin = MARK if item.is_marked else " "
    if item.label:
        margin += " " * (label_width - width_of(item.label)) + printable(item.label) + " "
    room = max(width - width_of(margin), 2)
    spans = [Span(text, bold=item.is_marked) for text in _wrapped_code(item.text, room)]
    spans += [Span(text, "blue") for text in _wrapped_code(item.remark, room)]
    indent = " " * width_of(margin)
    return [[Span(indent if index else margin, bold=True), span] for index, span in enumerate(spans)]


def _table(section: Section, width: int) -> list[Line]:
    rows = section.table()
    needed = [max(width_of(printable(cells[column])) for cells, _ in rows) + 2 for column in range(3)]
    widths = column_widths(needed, width)
    lines = []
    for cells, tone in rows:
        columns = [_wrapped_code(cell, room - 2) for cell, room in zip(cells, widths, strict=True)]
        for texts in zip_longest(*columns, fillvalue=""):
            lines.append(_grid_line([Span(text, tone, bold=tone == "blue") for text in texts], widths))
    return lines


def _path_blocks(path: CodePath, width: int, *, names_first_function: bool = True) -> list[list[Line]]:
    """A block for each line of code. The first line in a function has that function's name above it."""
    margin = max((len(str(line.number)) for line in path.lines), default=0) + 3
    blocks: list[list[Line]] = []
    for caption, stretch in path.by_function():
        above = [[Span(f" {text}", "grey")] for text in _wrapped_code(caption, width - 1)]
        first, *others = (_path_line(line, margin, width - margin) for line in stretch)
        if not blocks and not names_first_function:
            above = []
        blocks += [[*above, *first], *others]
    return blocks


def _path_line(line: PathLine, margin: int, room: int) -> list[Line]:
    """A line of code after its number. Its remark follows it if there is room, and else stands below it."""
    lines: list[Line] = []
    for text in _wrapped_code(line.code, room):
        number = "" if lines else f"{line.number}  "
        lines.append([Span(number.rjust(margin), "grey"), Span(text)])
    if not line.remark:
        return lines
    beside = printable(f"  → {line.remark}")
    if len(lines) == 1 and _width_of_line(lines[0]) + width_of(beside) <= margin + room:
        return [[*lines[0], Span(beside, "blue")]]
    for index, text in enumerate(_wrapped_code(line.remark, room - 4)):
        lines.append([Span(" " * margin), Span(("    " if index else "  → ") + text, "blue")])
    return lines


def _panels(comparison: Comparison, width: int, with_speech: bool) -> list[Line]:
    room = min(width - 2 * len(SEPARATOR), 3 * WIDEST_PANEL)
    if room < 3 * NARROWEST_PANEL or comparison.is_history:
        panel_width = max(min(width, 3 * WIDEST_PANEL), NARROWEST_PANEL)
        columns = _columns(comparison, [panel_width] * 3, with_speech)
        return [line for blocks in columns for block in blocks for line in block]

    # Take the lowest picture. In a tie the first one wins, whose panels are equally wide.
    pictures = []
    with_grids = []  # those that are wide enough for their grids
    for left_share, middle_share in SHARES:
        right = max(NARROWEST_PANEL, round(room * (1 - left_share - middle_share)))
        left = round((room - right) * left_share / (left_share + middle_share))
        left = min(max(left, NARROWEST_PANEL), room - right - NARROWEST_PANEL)
        widths = [left, room - left - right, right]
        pictures.append(_side_by_side(_columns(comparison, widths, with_speech), widths))
        if sum(_grid_widths(comparison.before)) <= left and sum(_grid_widths(comparison.yours)) <= room - left - right:
            with_grids.append(pictures[-1])
    return min(with_grids or pictures, key=len)


def _columns(comparison: Comparison, widths: Sequence[int], with_speech: bool) -> list[list[list[Line]]]:
    """For each panel, its blocks of lines."""
    columns = []
    for (heading, tone, panel), width in zip(comparison.titled_panels(), widths, strict=True):
        column = _Column(width, tone, comparison.subject, with_speech)
        columns.append(column.blocks(heading, panel, comparison.labels))
    return columns


def _side_by_side(columns: Sequence[list[list[Line]]], widths: Sequence[int]) -> list[Line]:
    separator = Span(SEPARATOR, "grey")
    lines: list[Line] = []
    for blocks in zip(*columns, strict=True):  # the same part of each panel
        for *cells, last_cell in zip_longest(*blocks, fillvalue=[Span("")]):
            line: Line = []
            for cell, width in zip(cells, widths, strict=False):
                line += [*_padded(cell, width), separator]
            lines.append([*line, *last_cell])
    return lines


def _packed(blocks: Iterable[list[Line]], width: int) -> list[Line]:
    """Put as many blocks into a line as fit. A marked block begins a line, and a higher one keeps its own lines."""
    lines: list[Line] = []
    can_continue = False
    for block in blocks:
        margin, *words = block[0]
        joined = [*lines[-1], Span(DOT, "grey"), *words] if can_continue else []
        if joined and len(block) == 1 and margin.text != MARK and _width_of_line(joined) <= width:
            lines[-1] = joined
        else:
            lines += block
        can_continue = len(block) == 1
    return lines


def _width_of_line(line: Iterable[Span]) -> int:
    return sum(width_of(span.text) for span in line)


def _padded(line: Line, width: int) -> Line:
    return [*line, Span(" " * (width - _width_of_line(line)))]


def _grid_widths(panel: Panel) -> list[int]:
    """The widths of the rows' labels and of each column, with the space before it. A head has a line for each word."""
    widths = [max((width_of(printable(row.label)) for row in panel.rows if row.is_in_grid), default=0)]
    for head, chips in panel.grid():
        texts = [*head.split(), *(f"[{chip.text}]" for chip in chips)]
        widths.append(max(width_of(printable(text)) for text in texts))
    return [width + 1 for width in widths]


def _grid_line(cells: Sequence[Span], widths: Sequence[int]) -> Line:
    line: Line = []
    for cell, width in zip(cells, widths, strict=True):
        line += _padded([Span(" "), cell._replace(text=printable(cell.text))], width)
    return line


class _Column:
    """Draws the parts of one panel. `tone` is that of its heading and its marks."""

    def __init__(self, width: int, tone: str, subject: str, with_speech: bool) -> None:
        self._width = width
        self._tone = tone
        self._subject = subject
        self._with_speech = with_speech

    def blocks(self, heading: str, panel: Panel, labels: Sequence[str]) -> list[list[Line]]:
        """The heading, a block for each of the labels, which is empty if the panel lacks that row, and the actions."""
        if sum(_grid_widths(panel)) > self._width:
            panel = panel.without_grid()
        rows = {row.label: self._grid_row(panel, row) if row.is_in_grid else self._row(row) for row in panel.rows}
        blocks = [[self._heading(heading)]]
        blocks += [rows.get(label, []) for label in labels]
        action_lines = [line for action in panel.actions for line in self._action(action)]
        if labels and action_lines:
            action_lines.insert(0, [Span("╌" * self._width, "grey")])
        return [*blocks, action_lines]

    def packed(self, heading: str, panel: Panel) -> list[Line]:
        """The panel in as few lines as possible: what has happened, and then the state that the rule finds."""
        actions = [self._action(action) for action in panel.actions]
        rows = [self._row(row) for row in panel.without_grid().rows]
        return [self._heading(heading), *_packed(actions, self._width), *_packed(rows, self._width)]

    def _heading(self, heading: str) -> Line:
        text = f" {heading}"
        if self._subject and width_of(f"{text}: {self._subject}") <= self._width:
            text = f"{text}: {printable(self._subject)}"
        return [Span(text + " " * (self._width - width_of(text)), self._tone, bold=True, filled=True)]

    def _margin(self, is_marked: bool) -> Span:
        return Span(MARK, self._tone, bold=True) if is_marked else Span(" ")

    def _row(self, row: Row) -> list[Line]:
        """A label with its chips, which continue on further lines if necessary."""
        pieces = [Span(row.label, self._tone if row.is_marked else "grey", bold=row.is_marked)]
        pieces += self._chips(row)
        lines: list[Line] = [[self._margin(row.is_marked)]]
        for piece in pieces:
            for text in _wrapped_code(piece.text, self._width - 2):
                line = lines[-1]
                is_first = len(lines) == 1 and len(line) == 1
                # The entries of a log touch. Longer boxes would look like Python's a[i][j] if they did.
                touches_box = all(SHORT_BOX.fullmatch(each) for each in (line[-1].text, text))
                gap = "" if is_first or touches_box else " "
                if _width_of_line(line) + len(gap) + width_of(text) > self._width:
                    lines.append([Span("  "), piece._replace(text=text)])
                else:
                    line += [Span(gap), piece._replace(text=text)]
        return lines

    def _grid_row(self, panel: Panel, row: Row) -> list[Line]:
        """A row with each chip in its column. The first such row has the heads above it."""
        widths = _grid_widths(panel)
        heads = [head for head, _ in panel.grid()]
        lines = []
        if panel.begins_grid(row):
            for words in zip_longest(*(head.split() for head in heads), fillvalue=""):
                lines.append(_grid_line([Span(word, "grey") for word in ("", *words)], widths))
        cells = dict.fromkeys(heads, Span(""))
        for chip in row.chips:
            is_gone = chip.look == "gone"
            cells[chip.label] = Span(f"({chip.text})", "grey") if is_gone else self._chip(chip, row.is_marked)
        return [*lines, _grid_line([Span(row.label, "grey"), *cells.values()], widths)]

    def _chips(self, row: Row) -> list[Span]:
        """A value that is replaced comes first in its row. Here it follows the new one, so that the label fits that."""
        old, *new = row.chips or (Chip(),)
        is_replaced = old.look == "gone" and bool(new) and all(chip.look != "gone" for chip in new)
        if not is_replaced:
            return [self._chip(chip, row.is_marked) for chip in row.chips]
        return [*(self._chip(chip, row.is_marked) for chip in new), Span(tr("(was {value})", value=old.text), "grey")]

    def _chip(self, chip: Chip, is_marked: bool) -> Span:
        if chip.look == "gone":
            return Span(tr("(no longer: {value})", value=chip.text), "grey")
        tone = self._tone if is_marked and chip.tone == "ink" else chip.tone
        if chip.look == "plain":
            return Span(chip.text, tone, bold=is_marked)
        return Span(f"[{chip.text}]", tone, bold=True, filled=chip.look == "solid")

    def _action(self, action: Action) -> list[Line]:
        """A message has an arrow between its sender and its receivers. In a narrow panel, its text is below that."""
        tone = "grey" if action.kind == "note" else "ink"
        if action.is_marked:
            tone = self._tone
        if action.kind == "receives":
            paragraphs = [f"{action.peer} ──▶ {self._subject}", action.text]
        elif action.kind == "sends":
            paragraphs = [f"{self._subject} ──▶ {action.peer}", action.text]
        else:
            paragraphs = [action.text]
        if action.speech and self._with_speech:
            paragraphs.append(f"“{action.speech}”")
        if self._width >= ROOM_FOR_A_MESSAGE:
            paragraphs = ["  ".join(paragraphs)]

        texts = [text for paragraph in paragraphs for text in _wrapped_code(paragraph, self._width - 2)]
        lines: list[Line] = []
        for text in texts:
            margin = Span("  ") if lines else self._margin(action.is_marked)
            lines.append([margin, Span(text, tone, bold=action.is_marked)])
        return lines


def _wrapped_code(text: str, width: int) -> list[str]:
    """Wrap a text. A word that is too long for a line is broken where code or a path has a joint."""
    lines = [""]
    for word in re.findall(WORD, printable(text)):
        parts = [word] if width_of(word.rstrip()) <= width else JOINT.findall(word)
        for part in parts:
            if width_of((lines[-1] + part).rstrip()) <= width:
                lines[-1] += part
            elif width_of(part.rstrip()) <= width:
                lines.append(part.lstrip())
            else:
                lines += wrapped(part, width)
                lines[-1] += part[len(part.rstrip()) :]
    return [line.rstrip() for line in lines if line.strip()]
