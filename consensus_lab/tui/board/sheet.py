"""Lines of spans with the places that a click means: what the board's screens are made of."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import pairwise
from typing import Any

from rich.segment import Segment
from rich.style import Style
from textual import events
from textual.app import ComposeResult
from textual.color import Color
from textual.geometry import Region
from textual.message import Message
from textual.screen import Screen
from textual.strip import Strip
from textual.widget import Widget

from consensus_lab.board.legend import COLOURS
from consensus_lab.board.spans import Span, Spot
from consensus_lab.language.line_breaks import breaks, columns, lines
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_commands import runnable
from consensus_lab.tui.board.motion import Motion
from consensus_lab.tui.colours import Colours, colours_of
from consensus_lab.tui.screens.dialog import Overlay
from consensus_lab.tui.textual_fixes import KeysInOrder

MARGIN = 1
GAP = 3
STAGE = (110, 32)
"""The most columns and rows for a slide. A larger window has it in its middle."""
Line = list[Span]
NO_LABEL = Span("")


@dataclass
class Sheet:
    """`pinned` is the number of last lines that stay in sight if the window is too low for all."""

    lines: list[Line] = field(default_factory=list)
    places: list[Spot] = field(default_factory=list)
    pinned: int = 0

    def plain(self) -> str:
        """The characters alone."""
        return "\n".join("".join(each.text for each in line).rstrip() for line in self.lines)

    def meaning(self, x: int, y: int) -> object:
        """What a click here means. Of places that overlap, the smallest counts."""
        hit = [at for at in self.places if at.x <= x < at.x + at.width and at.y <= y < at.y + at.height]
        return min(hit, key=lambda at: at.width * at.height).what if hit else None

    def say(self, text: str, width: int, tone: str = "ink", *, bold: bool = False) -> Sheet:
        """Add a paragraph, broken between words."""
        text = runnable(text)
        for line in lines(" ".join(text.splitlines()), max(width - 2 * MARGIN, 10)) if text else ():
            self.lines.append([Span(" " * MARGIN), Span(line, tone, bold=bold)])
        return self

    def write(self, spans: Sequence[Span], width: int, label: Span = NO_LABEL) -> Sheet:
        """Add a paragraph in several styles. Its first line begins with the label, and the others are indented."""
        text = "".join(span.text for span in spans)
        if not text:
            return self
        room = max(width - 2 * MARGIN - len(label.text), 10)
        for start, end in pairwise([0, *breaks(text, room), len(text)]):
            visible_end = start + len(text[start:end].rstrip())
            left = Span(" " * len(label.text)) if start else label
            self.lines.append([Span(" " * MARGIN), left, *_part(spans, start, visible_end)])
        return self

    def flow(self, parts: Iterable[tuple[Span, object]], width: int, gap: int = GAP) -> Sheet:
        """Add parts side by side, each with its meaning. Only a part that is longer than a line is broken."""
        room = max(width - 2 * MARGIN, 10)
        used = width  # the columns of the last line that are taken; the first part always begins a new line
        for part, what in parts:
            texts = [part.text] if columns(part.text) <= room else lines(part.text, room)
            for text in texts:
                left = used + gap
                if left + columns(text) > width - MARGIN:
                    self.lines.append([])
                    used, left = 0, MARGIN
                self.lines[-1] += [Span(" " * (left - used)), part._replace(text=text)]
                self.places.append(Spot(left, len(self.lines) - 1, columns(text), 1, what))
                used = left + columns(text)
        return self

    def add(self, below: Sheet) -> Sheet:
        """Add another sheet below this one."""
        self.places += [place._replace(y=place.y + len(self.lines)) for place in below.places]
        self.lines += below.lines
        return self

    def above(self, foot: Sheet, height: int) -> Sheet:
        """With a foot that stays in the last lines of the window. What is above it scrolls."""
        whole = self.to(max(height - len(foot.lines), self.written())).add(foot)
        whole.pinned = len(foot.lines)
        return whole

    def indented(self, by: int) -> Sheet:
        """The same, further to the right."""
        lines = [[Span(" " * by), *line] for line in self.lines]
        return Sheet(lines, [place._replace(x=place.x + by) for place in self.places], self.pinned)

    def written(self, below: int | None = None) -> int:
        """The number of lines up to the last that is not empty; of all, or of so many."""
        ends = (y for y, line in enumerate(self.lines[:below], 1) if any(each.text.strip() for each in line))
        return max(ends, default=0)

    def to(self, height: int) -> Sheet:
        """The first lines, and empty ones if there are too few."""
        kept = [*self.lines[: max(height, 0)], *([] for _ in range(height - len(self.lines)))]
        return Sheet(kept, [place for place in self.places if place.y < height])

    def window(self, width: int, height: int, scrolled: int) -> Sheet:
        """What is in sight in a window of this size. If something is not, a line says so."""
        hidden = len(self.lines) - height
        if hidden <= 0:
            return self
        pinned = min(self.pinned, max(height - 2, 0))
        room = height - pinned - 1  # for the lines that scroll; one line is for the sign
        foot_top = len(self.lines) - pinned
        # The sign takes the place of one more line, so the last step of scrolling moves by two.
        first = scrolled + 1 if scrolled == hidden else scrolled
        wordings = (tr("↑ ↓ scroll: the window is too small to show everything"), tr("↑ ↓ scroll"))
        wording = next((text for text in wordings if MARGIN + columns(text) <= width), "↑ ↓")
        sign = [Span(" " * MARGIN), Span(wording, "amber")]
        above = [spot._replace(y=spot.y - first) for spot in self.places if first <= spot.y < first + room]
        below = [spot._replace(y=spot.y - hidden) for spot in self.places if spot.y >= foot_top]
        return Sheet([*self.lines[first : first + room], sign, *self.lines[foot_top:]], [*above, *below])


def _part(spans: Sequence[Span], start: int, end: int) -> Iterator[Span]:
    """The spans of the characters from `start` to `end`."""
    position = 0
    for span in spans:
        text = span.text[max(start - position, 0) : max(end - position, 0)]
        if text:
            yield span._replace(text=text)
        position += len(span.text)


def stage_in(width: int, height: int, largest: tuple[int, int] = STAGE) -> tuple[int, int]:
    """The size of the stage in a window of this size."""
    widest, tallest = largest
    return min(width, widest), min(height, tallest)


def staged(make: Callable[[int, int], Sheet], width: int, height: int, largest: tuple[int, int] = STAGE) -> Sheet:
    """Make a sheet for the stage, and move it to the middle of the window. One that is too tall takes more rows."""
    stage_width, stage_height = stage_in(width, height, largest)
    sheet = make(stage_width, stage_height)
    top = max(min((height - stage_height) // 2, height - len(sheet.lines)), 0)
    moved = Sheet().to(top).add(sheet.indented((width - stage_width) // 2) if width > stage_width else sheet)
    moved.pinned = sheet.pinned
    return moved


# -- on the screen -----------------------------------------------------------------------------------------------------


@lru_cache(maxsize=256)
def tone_style(colours: Colours, tone: str, bold: bool, filled: bool) -> Style:
    """A tone as it can be read in this theme. A filled span is reversed, so that it is filled without colours, too."""
    light, dark = COLOURS.get(tone, COLOURS["ink"])
    hue = Color.parse(light if colours.background.brightness > 0.5 else dark)
    return Style(color=(hue if tone == "faint" else colours.readable(hue)).hex6, bold=bold, reverse=filled)


class Canvas(Widget):
    """Fills its screen with what `make` returns for its size. What is taller scrolls above the sheet's last lines."""

    ALLOW_SELECT = False
    DEFAULT_CSS = "Canvas { width: 1fr; height: 1fr; background: $background; }"

    @dataclass
    class Picked(Message):
        """A click on a place that has a meaning."""

        what: object

    def __init__(self, make: Callable[[int, int], Sheet]) -> None:
        super().__init__()
        self.make = make
        self.scrolled = 0
        self.sheet = Sheet()

    @property
    def _is_covered(self) -> bool:
        """Whether another sheet hides this one. A dialog does not, because it is translucent."""
        sheets = [screen for screen in self.app.screen_stack if isinstance(screen, SheetScreen)]
        return self.screen in sheets[:-1]

    def draw(self) -> None:
        """Make the sheet again. Only the lines that have changed go to the terminal."""
        width, height = self.size
        if not (width and height) or self._is_covered:
            return
        before = self.sheet.lines
        whole = self.make(width, height)
        self.scrolled = max(0, min(self.scrolled, len(whole.lines) - height))
        self.sheet = whole.window(width, height, self.scrolled)
        changed_rows = [y for y in range(height) if before[y : y + 1] != self.sheet.lines[y : y + 1]]
        if changed_rows:
            self.refresh(*(Region(0, y, width, 1) for y in changed_rows))

    def render_line(self, y: int) -> Strip:
        base = self.rich_style
        colours = colours_of(self.app.theme)
        spans = self.sheet.lines[y] if y < len(self.sheet.lines) else []
        segments = [Segment(span.text, base + tone_style(colours, span.tone, span.bold, span.filled)) for span in spans]
        return Strip(segments).adjust_cell_length(self.size.width, base)

    def render_lines(self, crop: Region) -> list[Strip]:
        """Return copies of the lines, because Textual makes each line that it gets refer to itself.

        The originals stay in its cache until they change. With such a cycle, only a full garbage collection would free
        them afterwards, and a live board avoids those (see `garbage.py`).
        """
        return [Strip(strip, strip.cell_length) for strip in super().render_lines(crop)]

    def on_resize(self) -> None:
        self.draw()

    def on_click(self, event: events.Click) -> None:
        what = self.sheet.meaning(event.x, event.y)
        if what is not None:
            self.post_message(self.Picked(what))


class SheetScreen(Screen[Any], inherit_bindings=False):
    """Fills the window with its `sheet`, which is drawn again after each action and each click."""

    DEFAULT_CSS = "SheetScreen { background: $background; overflow: hidden; }"
    app: KeysInOrder

    def __init__(self) -> None:
        super().__init__()
        self.canvas = Canvas(self._sheet_in_window)
        self.motion = Motion(self, redraw=self.canvas.draw)  # a screen whose picture moves calls `motion.follow`

    def compose(self) -> ComposeResult:
        yield self.canvas

    def sheet(self, width: int, height: int) -> Sheet:
        raise NotImplementedError

    def farewell(self) -> str:
        """What the program prints if the user quits on this page."""
        return ""

    def largest_stage(self) -> tuple[int, int] | None:
        """The most columns and rows for the sheet. None if it fills any window."""
        return None

    def _sheet_in_window(self, width: int, height: int) -> Sheet:
        return staged(self.sheet, width, height, self.largest_stage() or (width, height))

    def draw(self) -> None:
        self.canvas.draw()

    def on_screen_resume(self) -> None:
        self.canvas.draw()  # It has not been drawn while it was covered.

    async def take_key(self, event: events.Key | events.Paste) -> bool:
        """A screen with an editor takes what is typed before any binding does, and then returns True."""
        return False

    def action_scroll(self, by: int) -> None:
        self.canvas.scrolled += by
        self.draw()

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        """Textual calls this after the method of the same name in a subclass."""
        self.app.show()


class SheetOverlay(SheetScreen, Overlay):
    """A sheet that closes with an answer, as the start page does with the name of a story."""
