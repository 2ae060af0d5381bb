"""The small things in a picture: icons, boxes with words in them, tokens and tallies."""

from functools import lru_cache

from consensus_lab.board.slide import FAILURE, is_at_stake, tone_in
from consensus_lab.board.svg.parts import UNLIMITED, Fragment, centered, column, flow, moved, text
from consensus_lab.board.svg.shapes import Box, Size, around, path, rectangle
from consensus_lab.presentation.picture import Chip, Tally

PADDING = 6
"""Between the words in a box and its left or right edge."""
DOT_MARGIN = 3
"""Between the dots of a tally and their frame."""
ICONS = {  # Each fits into a circle with a radius of 10.
    "check": ("stroked", "M-5.5 .5L-1.8 4.3L5.6 -4"),
    "cross": ("stroked", "M-4.4 -4.4L4.4 4.4M4.4 -4.4L-4.4 4.4"),
    "undo": ("stroked", "M-2.5 -7L-6.5 -3L-2.5 1M-6 -3H1.5a4.5 4.5 0 0 1 0 9H-2"),
    "pause": ("stroked", "M-3 -5V5M3 -5V5"),
    "barred": ("stroked", "M0 -7a7 7 0 1 0 .01 0M-4.5 4.5L4.5 -4.5"),
    "heart": ("solid", "M0 6.5C-11 -1 -4.5 -9 0 -3.2C4.5 -9 11 -1 0 6.5"),
    "crown": ("solid", "M-8 5L-9.5 -4.5L-4 -.5L0 -7L4 -.5L9.5 -4.5L8 5Z"),
    "scissors": ("", "M8 -6L-4 3a3 3 0 1 0 .01 .01M8 6L-4 -3a3 3 0 1 1 .01 -.01"),
    "letter": ("", "M-7 -5H7V5H-7ZM-7 -5L0 1L7 -5"),
    "eye": ("", "M-9 0Q0 -10 9 0Q0 10 -9 0M0 -2a2 2 0 1 0 .01 0"),
}
ICON_OF_TOKEN = {"✓": "check", "✗": "cross", "♥": "heart", "↩": "undo", "↶": "undo", "✉": "letter", "": "letter"}
"""These tokens are drawn as shapes, because fonts differ most in such signs."""


def icon(name: str, tone: str, radius: float, x: float = 0, y: float = 0) -> str:
    style, outline = ICONS[name]
    placement = f"translate({x:.0f} {y:.0f})scale({radius / 10:.2f})"
    return f'<path class="{style} {tone}" d="{outline}" transform="{placement}"/>'


def disc(x: float, y: float, radius: float, classes: str) -> str:
    return rectangle(around(x, y, 2 * radius, 2 * radius), classes, radius)


def marked(piece: Fragment) -> Fragment:
    """Words that have changed in this round, as if a highlighter had gone over them."""
    if not piece.width:
        return piece
    return piece._replace(svg=rectangle(Box(-3, 0, piece.width + 3, piece.height), "mark", 4) + piece.svg)


@lru_cache(maxsize=1 << 12)
def words_in_box(chip: Chip, font: int, size: Size, room: float = UNLIMITED) -> Fragment:
    """The label and the text of a chip, for a box that is `room` wide."""
    tone = {"solid": "ground", "gone": "grey"}.get(chip.look, tone_in(chip))
    is_bold = chip.look != "plain" or chip.tone not in ("ink", "grey")
    inner = room - 2 * PADDING
    label = text(chip.label, size.least, tone, inner, align=0.5)
    return column([label, text(chip.text, font, tone, inner, bold=is_bold, align=0.5)], align=0.5)


@lru_cache(maxsize=1 << 12)
def boxed(chip: Chip, words: Fragment, width: float, height: float) -> Fragment:
    """A chip as a box of this size around its `words`. What is new in this round glows."""
    box = Box(0, 0, width, height)
    tone = tone_in(chip)
    radius = min(8, height / 4)
    if chip.gauge is not None:
        track = around(width / 2, height / 2, width, 10)
        filled = track._replace(right=chip.gauge * width)
        return Fragment(rectangle(track, "slot", 5) + rectangle(filled, f"solid {tone}", 5), width, height)
    svg = ""
    if chip.new and chip.look == "plain":
        words = marked(words)
    elif (chip.new or chip.settled) and chip.look != "gone":
        svg += rectangle(box, "glow", radius)
    if chip.look == "gone":
        svg += rectangle(box, "gone grey", radius)
        svg += path(f"M1 {height * 0.8:.0f}L{width - 1:.0f} {height * 0.2:.0f}", f"struck {FAILURE}")
    elif is_at_stake(chip):
        svg += rectangle(box, "card", radius) + rectangle(box, f"stake {tone}", radius)
    elif chip.look != "plain":
        svg += rectangle(box, f"{chip.look} {tone}", radius)
    return Fragment(svg + centered(words, width / 2, height / 2), width, height)


def tag(chip: Chip, font: int, size: Size, room: float = UNLIMITED) -> Fragment:
    """A chip in a box that is just large enough."""
    words = words_in_box(chip, font, size, room)
    return boxed(chip, words, words.width + 2 * PADDING, words.height + 4)


@lru_cache(maxsize=1 << 10)
def fact(chip: Chip, font: int, size: Size, room: float, align: float = 0) -> Fragment:
    """A fact beside a node. Its label stands before it."""
    label = text(chip.label, font, "grey", room, align=align)
    if chip.look == "plain":
        is_bold = bool(chip.label) or chip.tone not in ("ink", "grey")
        value = text(chip.text, font, tone_in(chip), room, bold=is_bold, align=align)
        words = flow([label, value], room, gap=4, align=align)
        return marked(words) if chip.new else words
    line = flow([label, tag(chip._replace(label=""), font, size, room)], room, gap=6, align=align)
    return Fragment(moved(line.svg, 0, 2), line.width, line.height + 3)


@lru_cache(maxsize=1 << 10)
def token(
    chip: Chip, tone: str, size: Size, room: float = UNLIMITED, *, is_pale: bool = False, is_small: bool = False
) -> Fragment:
    """What travels along a line. A value looks like the box in which it will be stored, and the rest is round."""
    radius = (10 if size.is_narrow else 12) - (2 if is_small else 0)
    is_value = chip.look in ("hollow", "dashed")
    is_outlined = is_value or is_pale
    ink = tone if is_outlined else "ground"
    if chip.text in ICON_OF_TOKEN and not chip.label:
        box = Box(0, 0, 2 * radius, 2 * radius)
        inside = icon(ICON_OF_TOKEN[chip.text], ink, radius * 0.8, radius, radius)
    else:
        font = size.least if is_small else size.small
        face = text(f"{chip.label} {chip.text}", font, ink, room, bold=not is_pale, align=0.5)
        width = face.width + (8 if is_small else radius + 2)
        box = Box(0, 0, max(2 * radius, width), max(2 * radius, face.height + 2))
        inside = centered(face, *box.middle)
    style = "hollow" if is_outlined else "solid"
    return Fragment(rectangle(box, f"{style} {tone}", 5 if is_value else radius) + inside, box.width, box.height)


@lru_cache(maxsize=1 << 10)
def tally_of(tally: Tally, size: Size, room: float, align: float = 0) -> Fragment:
    """The words of a tally above its dots."""
    dots = _dots(tally, room, 21 if size.is_narrow else 26, size.least)
    return column([_tally_words(tally, size, room, align), dots], align, gap=2)


@lru_cache(maxsize=1 << 10)
def tally_line(tally: Tally, size: Size, room: float, align: float = 0, *, is_quiet: bool = False) -> Fragment:
    """The words of a tally, followed by its dots. Without room, the dots lose their names, and then are left out."""
    words = _tally_words(tally, size, room, align)
    if is_quiet:
        words = text(tally.text, size.least, "grey", room, align=align)
    dots = _dots(tally, room, 22, size.least)
    if size.is_narrow or words.width + PADDING + dots.width > room:
        dots = _dots(tally, room, 12, size.least)
    if words.width + PADDING + dots.width > room:
        return words
    return flow([words, dots], room, PADDING, align)


def _tally_words(tally: Tally, size: Size, room: float, align: float) -> Fragment:
    return text(tally.text, size.least, "green" if tally.reached else "ink", room, bold=tally.reached, align=align)


def _dots(tally: Tally, room: float, widest_step: int, font: int) -> Fragment:
    """A dot for each member. The frame holds as many as are needed, so a reader sees a quorum without counting."""
    refusers = [member for member in tally.against if member not in tally.counted]
    count = max(len(tally.members), len(tally.counted) + len(refusers))
    if not count:
        return Fragment()
    step = min(widest_step, (room - 3 * DOT_MARGIN) / count)
    return _row_of_dots(tally._replace(text=""), count, len(refusers), step, font)


@lru_cache(maxsize=1 << 9)
def _row_of_dots(tally: Tally, count: int, refusal_count: int, step: float, font: int) -> Fragment:
    """The dots at a distance of `step`, which is the same in most rooms."""
    radius = max(1, int(step / 2 - 1))
    y = DOT_MARGIN + radius
    needed = min(tally.needed, count)
    svg = ""
    if needed:
        frame = Box(0, 0, (needed - 1) * step + 2 * y, 2 * y)
        svg += rectangle(frame, "tinted green" if tally.reached else "thin grey", y)
    x = 0.0
    for place in range(count):
        x = y + place * step + (DOT_MARGIN if 0 < needed <= place else 0)
        if place < len(tally.counted):
            name = text(tally.counted[place], font, "ground", bold=True)
            has_room = name.width <= 2 * radius - 2 and radius >= 8
            if tally.counted[place] in tally.newly_counted:
                svg = disc(x, y, radius + 4, "mark") + svg  # below the frame and the neighbors
            svg += disc(x, y, radius, "filled green")
            svg += centered(name, x, y) if has_room else icon("check", "ground", radius * 0.8, x, y)
        elif place >= count - refusal_count:
            svg += disc(x, y, radius, "hole") + icon("cross", FAILURE, radius * 0.9, x, y)
        else:
            svg += disc(x, y, radius, "hole")
    return Fragment(svg, x + y, 2 * y)
