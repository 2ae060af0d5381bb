"""A widget that shows lines of spans in the board's colours, and says what a click means."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache

from rich.segment import Segment
from rich.style import Style
from textual import events
from textual.color import Color
from textual.geometry import Region
from textual.message import Message
from textual.strip import Strip
from textual.widget import Widget

from consensus_lab.board.legend import COLOURS
from consensus_lab.tui.board.sheet import Sheet
from consensus_lab.tui.colours import Colours


@lru_cache(maxsize=256)
def tone_style(colours: Colours, tone: str, bold: bool, filled: bool) -> Style:
    """A tone as it can be read in this theme. A filled span is reversed, so that it is filled without colours, too."""
    light, dark = COLOURS.get(tone, COLOURS["ink"])
    hue = Color.parse(light if colours.background.brightness > 0.5 else dark)
    return Style(color=(hue if tone == "faint" else colours.readable(hue)).hex6, bold=bold, reverse=filled)


class Canvas(Widget):
    """Fills its screen with what `make` returns for its size. What is taller scrolls above the sheet's last lines."""

    ALLOW_SELECT = False

    class Picked(Message):
        """A click on a place that has a meaning."""

        def __init__(self, what: object) -> None:
            super().__init__()
            self.what = what

    def __init__(self, make: Callable[[int, int], Sheet], colours: Colours) -> None:
        super().__init__()
        self.make, self.colours = make, colours
        self.scrolled = 0
        self.sheet = Sheet()

    def draw(self, colours: Colours | None = None) -> None:
        """Make the sheet again. Only the lines that have changed go to the terminal."""
        if colours not in (None, self.colours):
            self.colours = colours or self.colours
            self.refresh()
        width, height = self.size
        if not (width and height):
            return
        whole, before = self.make(width, height), self.sheet.lines
        self.scrolled = max(0, min(self.scrolled, len(whole.lines) - height))
        self.sheet = whole.window(width, height, self.scrolled)
        changed = (y for y in range(height) if before[y : y + 1] != self.sheet.lines[y : y + 1])
        if regions := [Region(0, y, width, 1) for y in changed]:
            self.refresh(*regions)

    def move(self, by: int) -> None:
        """Scroll by so many lines."""
        self.scrolled += by
        self.draw()

    def render_line(self, y: int) -> Strip:
        base, spans = self.rich_style, self.sheet.lines[y] if y < len(self.sheet.lines) else []
        segments = [Segment(span.text, base + tone_style(self.colours, *span[1:4])) for span in spans]
        return Strip(segments).adjust_cell_length(self.size.width, base)

    def on_resize(self) -> None:
        self.draw()

    def on_click(self, event: events.Click) -> None:
        what = self.sheet.meaning(event.x, event.y)
        if what is not None:
            self.post_message(self.Picked(what))
