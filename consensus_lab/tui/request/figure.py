"""Steps through a figure of a chapter, whose pictures have been drawn in advance for each setting of its controls."""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from textual.binding import Binding

from consensus_lab.board.slide import Slide
from consensus_lab.board.terminal import Span, draw_picture
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.sheet import Canvas, Sheet, SheetOverlay
from consensus_lab.tui.request.screen import ALL

WIDEST = 110
TALLEST = 30
SENTENCE_LINES = 2


class Setting(NamedTuple):
    """A control of a figure, with the words for each of its values."""

    label: str
    values: Sequence[str]
    start: int


class Figure:
    """A figure and its current position. The first setting is the step, and the others choose the situation."""

    def __init__(self, settings: Sequence[Setting], slides: Mapping[tuple[int, ...], Slide]) -> None:
        self.settings = settings
        self.slides = slides
        self.position = [0, *(setting.start for setting in settings[1:])]

    @property
    def step_count(self) -> int:
        """The number of steps in this situation. A run that ends early only repeats its last step after that."""
        slides = [self.slides[(step, *self.position[1:])] for step in range(len(self.settings[0].values))]
        steps = [(slide.scene.board, slide.sentence) for slide in slides]
        while len(steps) > 1 and steps[-1] == steps[-2]:
            steps.pop()
        return len(steps)

    def move(self, by: int) -> None:
        self.position[0] = max(0, min(self.position[0] + by, self.step_count - 1))

    def switch(self, index: int) -> None:
        """Give the setting with this index its next value, if there is such a setting."""
        if index < len(self.settings):
            self.position[index] = (self.position[index] + 1) % len(self.settings[index].values)
            self.position[0] = min(self.position[0], self.step_count - 1)

    def sheet(self, width: int, height: int, keys: str = "") -> Sheet:
        slide = self.slides[tuple(self.position)]
        heading = Sheet().say(f"{slide.title} · {self.position[0] + 1}/{self.step_count}", width, "grey", bold=True)
        sentence = Sheet().say(slide.sentence, width, bold=True)
        footer = sentence.to(max(len(sentence.lines), SENTENCE_LINES))
        switches = []
        for index, setting in enumerate(self.settings[1:], 1):
            switches.append((Span(f"[{index}] {setting.label} {setting.values[self.position[index]]}", "blue"), index))
        footer.flow(switches, width).say(keys, width, "grey")
        drawing = draw_picture(slide, width, max(height - len(heading.lines) - len(footer.lines), 1))
        return heading.add(Sheet(drawing.lines)).above(footer, height)

    def pages(self) -> Iterator[str]:
        """Each step as plain text, for a reader without the screen."""
        for step in range(self.step_count):
            self.position[0] = step
            yield self.sheet(80, 23).plain()


class FigureScreen(SheetOverlay):
    """The arrow keys step through the figure, and a digit or a click changes one of its settings."""

    BINDINGS = [
        Binding("left,pageup", "move(-1)"),
        Binding("right,space,enter,pagedown", "move(1)"),
        Binding("home", f"move(-{ALL})"),
        Binding("end", f"move({ALL})"),
        Binding("up", "scroll(-1)"),
        Binding("down", "scroll(1)"),
        Binding("1", "switch(1)"),
        Binding("2", "switch(2)"),
        Binding("escape,q", "leave"),
    ]

    def __init__(self, figure: Figure) -> None:
        super().__init__()
        self.figure = figure

    def sheet(self, width: int, height: int) -> Sheet:
        keys = tr("← → steps   esc leave")
        if len(self.figure.settings) > 1:
            keys = tr("← → steps   a digit changes its setting   esc leave")
        sheet = self.figure.sheet(min(width, WIDEST), min(height, TALLEST), keys)
        if height > TALLEST:
            sheet = Sheet().to((height - TALLEST) // 2).add(sheet)
        return sheet.indented(max(width - WIDEST, 0) // 2)

    def action_move(self, by: int) -> None:
        self.figure.move(by)

    def action_switch(self, index: int) -> None:
        self.figure.switch(index)

    def action_leave(self) -> None:
        self.dismiss()

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        if isinstance(event.what, int):
            self.figure.switch(event.what)
