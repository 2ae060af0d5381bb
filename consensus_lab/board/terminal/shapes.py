"""The small shapes of a picture: boxes, chips, timer bars, and the dots of a tally.

Each differs from the others by its characters, so a terminal without color shows the same.
"""

from math import ceil
from typing import NamedTuple

from consensus_lab.board.slide import FAILURE, is_at_stake, tone_in
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, centered, colored
from consensus_lab.board.text import width_of, without_remark
from consensus_lab.presentation.picture import Chip, Tally


class Border(NamedTuple):
    """The characters of a box. The top and the bottom have a corner, a line and a corner."""

    top: str
    sides: str
    bottom: str
    flat: str  # the two sides of a box that is only one row high


class Label(NamedTuple):
    """Words that end before the column `right`."""

    right: int
    y: int
    text: str
    tone: str = "grey"
    better: tuple[Label, ...] = ()  # the first of these that has space around it is written instead


BORDERS = {
    "plain": Border("   ", "  ", "   ", "  "),
    "hollow": Border("╭─╮", "││", "╰─╯", "[]"),
    "dashed": Border("╭╌╮", "╎╎", "╰╌╯", "╎╎"),
    "gone": Border("╭╌╮", "╎╎", "╰╌╯", "╎╎"),
    "solid": Border("▗▄▖", "▐▌", "▝▀▘", "▐▌"),
    "heavy": Border("┏━┓", "┃┃", "┗━┛", "[]"),
    "group": Border("╔═╗", "║║", "╚═╝", "║║"),
    "supposed": Border("┏╍┓", "╏╏", "┗╍┛", "╏╏"),
}
EIGHTHS = " ▏▎▍▌▋▊▉"
NEARLY_OVER = 0.35
"""A timer with less than this share of its time left is drawn in amber."""


def edge(characters: str, width: int, tone: str, label: str = "") -> Line:
    """The top or the bottom of a box, with a label in its middle."""
    left, line, right = tuple(characters)
    spare = width - 2 - width_of(label)
    if label and line == "▄":  # Letters are a whole row high, so the filling must be, too.
        ground = Span(label, tone, filled=True)
        return [Span("▐", tone), *centered([ground], width - 2, ground), Span("▌", tone)]
    return [Span(left + line * (spare // 2), tone), Span(label, tone), Span(line * (spare - spare // 2) + right, tone)]


def draw_box(canvas: Canvas, area: Area, look: str, tone: str, content: Line, label: str = "") -> None:
    """A box with one line in its middle, and a label in its top border. `look` is a key of BORDERS."""
    border = BORDERS[look]
    left, right = tuple(border.sides if area.height > 1 else border.flat)
    ground = Span(" ", tone, filled=look == "solid")
    inner_rows = range(area.top + 1, area.bottom - 1) if area.height > 1 else [area.top]
    for y in inner_rows:
        inside = centered(content if y == area.middle else [], area.width - 2, ground)
        canvas.write(area.left, y, Span(left, tone), *inside, Span(right, tone))
    if area.height > 1:
        canvas.write(area.left, area.top, *edge(border.top, area.width, tone, label))
        canvas.write(area.left, area.bottom - 1, *edge(border.bottom, area.width, tone))


def draw_label(canvas: Canvas, label: Label) -> None:
    """Write a label. If it has no room, it loses its part in parentheses, and then its last words."""
    for better in label.better:
        left = better.right - width_of(better.text)
        if canvas.is_unused(left - 3, better.y, width_of(better.text) + 6):
            canvas.write(left, better.y, Span(better.text, better.tone))
            return
    words = without_remark(label.text).split(" ")
    shorter = [" ".join(words[:count]) + " …" for count in range(len(words) - 1, 0, -1)]
    for text in (label.text, " ".join(words), *shorter):
        left = label.right - width_of(text)
        if canvas.is_unused(left - 1, label.y) and canvas.write_if_unused(left, label.y, Span(text, label.tone)):
            return


def text_of(chip: Chip) -> str:
    """The text of a chip without its label."""
    return f"✗{chip.text}" if chip.look == "gone" else chip.text


def labeled(chip: Chip) -> str:
    """The label and the text of a chip in one line."""
    return " ".join(filter(None, (chip.label, text_of(chip))))


def chip_width(chip: Chip, has_inline_label: bool) -> int:
    """The width of the smallest box for a chip. A label that is not in line with the text is in the top border."""
    if has_inline_label:
        return width_of(labeled(chip)) + 2
    return max(width_of(text_of(chip)), width_of(chip.label)) + 2


def draw_chip(canvas: Canvas, area: Area, chip: Chip) -> None:
    """A chip that fills this area. What is new is bold, and has a heavy border."""
    if chip.gauge is not None:
        canvas.write(area.left + 1, area.middle, *gauge(chip.gauge, area.width - 1))
        return
    tone = "grey" if chip.look == "gone" else tone_in(chip)
    is_solid = chip.look == "solid"
    is_bold = chip.new or chip.settled or chip.look == "gone" or is_at_stake(chip)
    content = [Span(text_of(chip), FAILURE if chip.look == "gone" else tone, is_bold, is_solid)]
    label_above = chip.label
    has_border = area.height > 1 and chip.look != "plain" and bool(chip.text)
    if chip.label and not has_border and chip_width(chip, has_inline_label=True) <= area.width:
        separator = " " if chip.text else ""
        content.insert(0, Span(chip.label + separator, tone, filled=is_solid))
        label_above = ""
    is_heavy = chip.new and chip.look == "hollow" and area.height > 1
    if label_above and has_border and width_of(label_above) + 6 <= area.width:
        label_above = f" {label_above} "
    draw_box(canvas, area, "heavy" if is_heavy else chip.look, tone, content, label_above)


def inline(chip: Chip, is_faded: bool = False) -> Line:
    """A chip as words in a line of text."""
    if is_at_stake(chip):
        return [Span(labeled(chip), tone_in(chip), bold=True, filled=True)]
    tone = "grey" if is_faded else tone_in(chip)
    label = [Span(f"{chip.label} ", "grey" if is_faded else "ink")] if chip.label else []
    if chip.look == "solid":
        return [*label, Span(f" {chip.text} ", tone, bold=True, filled=True)]
    if chip.look == "gone":
        return [*label, Span("✗ ", FAILURE, bold=True), Span(chip.text, "grey")]
    return [*label, *colored(chip.text, tone, bold=chip.new)]


def gauge(share: float, width: int) -> Line:
    """The time that is left on a timer, as a bar that drains in eighths of a cell."""
    full_cells, eighths = divmod(ceil(max(0.0, min(share, 1.0)) * width * 8), 8)
    bar = "█" * full_cells + EIGHTHS[eighths].strip()
    tone = "amber" if share < NEARLY_OVER else "brown" if share < 2 * NEARLY_OVER else "faint"
    return [Span(bar, tone), Span("·" * (width - len(bar)), "faint")]


def names_in(tally: Tally) -> Line:
    """Who has answered, with a circle for each answer that is still needed, such as ``✓s1 ✓s4 ○ ✗s2``."""
    silent = len(tally.members) - len(tally.counted) - len(tally.against)
    marks = [Span(f"✓{member}", "green", bold=True) for member in tally.counted]
    marks += [Span("○", "grey")] * min(tally.needed - len(tally.counted), silent)
    marks += [Span(f"✗{member}", FAILURE, bold=True) for member in tally.against]
    return [span for mark in marks for span in (Span(" "), mark)][1:]


def dots(tally: Tally) -> Line:
    """A dot for each member, such as ``[●●○]○○``. The brackets hold as many as are needed."""
    marks = [Span("●", "green", bold=True)] * len(tally.counted)
    marks += [Span("○", "grey")] * (len(tally.members) - len(tally.counted) - len(tally.against))
    marks += [Span("✗", FAILURE, bold=True)] * len(tally.against)

    needed = min(tally.needed, len(marks))
    bracket_tone = "green" if tally.reached else "ink"
    line = [Span("[", bracket_tone, bold=True)] if needed else []
    for count, mark in enumerate(marks, 1):
        line.append(mark)
        if count == needed:
            line.append(Span("]", bracket_tone, bold=True))
    return line


def tally_words(tally: Tally, text: str) -> Span:
    """A tally's text, or one line of it."""
    return Span(text, "green" if tally.reached else "ink", bold=tally.reached)
