"""The base of all panes: lines of text that scroll. Only the lines that changed are drawn again."""

import re
from collections.abc import Sequence
from dataclasses import dataclass

from rich.console import Console
from rich.segment import Segment
from rich.text import Text
from textual import events
from textual.geometry import Region, Size
from textual.message import Message
from textual.scroll_view import ScrollView
from textual.strip import Strip
from textual.widget import Widget

from consensus_lab.language.line_breaks import beginning, breaks, columns, is_wide
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.step_view.view_model import ViewModel

PLAIN = Console(color_system=None)
"""The console that rich needs to break lines."""

Line = tuple[Text, object]
"""A line, and its meaning: the node, step or other value that a click on it picks. None if a click does nothing."""


class Pane(ScrollView, can_focus=True, inherit_bindings=False):
    """Shows the lines that `compose_lines` returns. It has no keys of its own, so those of the screen work in it."""

    leaves_margin = False  # whether its lines always keep the last column free, where a scrollbar may appear

    @dataclass
    class Picked(Message):
        """A click on a line that has a meaning, and the model that was drawn there."""

        what: object
        model: ViewModel

    def __init__(self, id: str | None = None, title: str = "") -> None:
        super().__init__(id=id)
        self.border_title = title
        self.lines: list[Text] = []
        self.meanings: Sequence[object] = []  # for each line, the value that a click on it selects, or None
        self._shown: tuple[ViewModel, Colours] | None = None  # the arguments of the last call of `show`

    def compose_lines(self, model: ViewModel, colours: Colours, width: int) -> Sequence[Line]:
        """The lines from top to bottom, each at most `width` cells long. Each pane defines this."""
        raise NotImplementedError

    def show(self, model: ViewModel, colours: Colours) -> None:
        """Compose the lines for the model's current state, and show them.

        If the lines do not all fit, a scrollbar takes one column, so they are composed again one column narrower. We
        cannot ask Textual whether there is a scrollbar, because it adds that only later.
        """
        self._shown = (model, colours)
        if self.display and self.size.width:
            lines = self.compose_lines(model, colours, self.size.width)
            # A pane that leaves a margin has room for the scrollbar anyway.
            if len(lines) > self.size.height and not self.leaves_margin:
                lines = self.compose_lines(model, colours, self.size.width - 1)
            self._replace_lines(lines, self.scrollable_content_region.width)
            self.adjust(model)

    def adjust(self, model: ViewModel) -> None:
        """A hook that is called once the new lines are in place. A pane may scroll or grow here."""

    def on_resize(self) -> None:
        if self._shown is not None:
            self.show(*self._shown)

    def watch_show_vertical_scrollbar(self) -> None:
        """Textual moves a scrollbar only while it is shown, but a pane may have scrolled before it got one."""
        if self.show_vertical_scrollbar:
            self.vertical_scrollbar.position = self.scroll_y

    def _replace_lines(self, lines: Sequence[Line], width: int) -> None:
        """Take these new lines, and repaint those in sight that have changed."""
        old_lines = self.lines
        self.lines = [text for text, _ in lines]
        self.meanings = [meaning for _, meaning in lines]
        self.hold(Size(width, len(lines)))  # tells Textual how far the pane can scroll
        top = self.scroll_offset.y
        for y in range(self.size.height):
            index = top + y
            old = old_lines[index] if index < len(old_lines) else None
            new = self.lines[index] if index < len(self.lines) else None
            # Rich's comparison of two texts ignores their base style.
            has_other_style = old and new and old.style != new.style
            if old != new or has_other_style:
                self.refresh(Region(0, y, self.size.width, 1))

    def hold(self, size: Size) -> None:
        """Tell Textual the size of the pane's content, so that it can scroll.

        Assigning `virtual_size` lays out the whole screen again, which is slow. So we do that only if the width
        changes, or if a scrollbar appears or disappears. Otherwise we set the size silently, and update the scrollbar
        ourselves.
        """
        old_size = self.virtual_size
        visible_height = self.container_size.height
        had_scrollbar = old_size.height > visible_height
        needs_scrollbar = size.height > visible_height
        if size.width != old_size.width or needs_scrollbar != had_scrollbar:
            self.virtual_size = size
        elif size != old_size:
            self.set_reactive(Widget.virtual_size, size)
            if self.show_vertical_scrollbar:
                self.vertical_scrollbar.window_virtual_size = size.height
            if self.scroll_offset.y > self.max_scroll_y:
                self.scroll_to(y=self.max_scroll_y, animate=False, force=True)

    def make_room_for(self, lines: int) -> None:
        """Grow beyond the height in the style sheet, if so many lines need that."""
        styles = self.styles
        needed_height = lines + styles.gutter.height  # The gutter is the border and the padding.
        must_grow = styles.height is not None and needed_height > styles.height.value
        min_height = needed_height if must_grow else 0
        old_min_height = styles.min_height.value if styles.min_height else 0
        if min_height != old_min_height:
            styles.min_height = min_height

    def render_line(self, y: int) -> Strip:
        """Textual calls this for each line that it paints. `y` is counted from the top of what is in sight."""
        index = y + self.scroll_offset.y
        base_style = self.rich_style
        if index >= len(self.lines):
            return Strip.blank(self.size.width, base_style)
        segments = [segment for segment in self.lines[index].render(PLAIN) if segment.text != "\n"]
        strip = Strip(Segment.apply_style(segments, base_style))
        return strip.adjust_cell_length(self.size.width, base_style)

    def reveal(self, line: int) -> None:
        """If this line is out of sight, scroll it to the middle of the pane."""
        top = self.scroll_offset.y
        height = self.scrollable_content_region.height
        if not top <= line < top + height:
            self.scroll_to(y=max(line - height // 2, 0), animate=False, force=True)

    def on_click(self, event: events.Click) -> None:
        """Tell the screen which value the clicked line stands for, such as a node or a step."""
        offset = event.get_content_offset(self)
        if not offset or self._shown is None:
            return
        line = offset.y + self.scroll_offset.y
        # A subclass may list the meanings of more lines than it shows.
        line_count = min(len(self.meanings), self.virtual_size.height)
        if 0 <= line < line_count and self.meanings[line] is not None:
            model, _ = self._shown
            self.post_message(self.Picked(self.meanings[line], model))


def wrapped(text: Text, width: int, indent: int = 0) -> list[Text]:
    """Break a paragraph into lines, between words where possible. All lines but the first are indented."""
    if text.cell_len <= width - indent:
        return [text]
    line_width = max(width - indent, 10)  # in a very narrow pane, lines are cut off instead
    if is_wide(text.plain):
        # Chinese has no spaces between its words, and rules of its own for where a line may end.
        lines = text.divide(breaks(text.plain, line_width))
    elif any(len(word) > line_width for word in text.plain.split()):
        lines = text.divide(_breaks_in_code(text.plain, line_width))
    else:
        lines = text.wrap(PLAIN, line_width)
    first_line, *more_lines = lines or [Text()]
    indented_lines = [Text(" " * indent).append_text(line) for line in more_lines]
    return [first_line, *indented_lines]


def _breaks_in_code(text: str, line_width: int) -> list[int]:
    """The offsets at which new lines begin in a text with a long path or expression.

    A line may end after any character that is not part of a name, such as a slash or a dot.
    """
    offsets = []
    line_start = 0
    for token in re.finditer(r"\w+\W?|\W", text):
        if token.end() - line_start > line_width and token.start() > line_start:
            line_start = token.start()
            offsets.append(line_start)
        while token.end() - line_start > line_width:  # The name alone is longer than a line, so it must be cut.
            line_start += line_width
            offsets.append(line_start)
    return offsets


def flowing(parts: Sequence[Text], width: int, indent: int = 0) -> list[Text]:
    """Put parts side by side, with two spaces between them. Only a part that is longer than a line is broken."""
    lines: list[Text] = []
    for part in parts:
        fits_on_last_line = bool(lines) and lines[-1].cell_len + 2 + part.cell_len <= width
        if fits_on_last_line:
            lines[-1].append("  ").append_text(part)
        else:
            lines += wrapped(part, width, indent)
    return lines


def fitting(text: str, room: int) -> str:
    """Shorten a text to so many cells. It keeps whole words, and ends with an ellipsis if some are left out."""
    if columns(text) <= room:
        return text
    start = beginning(text, max(room - 1, 1))
    whole_words = start.rpartition(" ")[0].rstrip()
    if whole_words and not is_wide(start[-1:]):
        return f"{whole_words} …"
    # Either the first word is longer than the room, or the text is Chinese, which may be cut anywhere.
    return f"{start}…"
