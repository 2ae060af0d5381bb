"""Textual's text area, with the indentation and the colors that a few lines of Python need."""

import keyword
import re

from rich.text import Text
from textual import events
from textual.binding import Binding
from textual.widgets import TextArea

from consensus_lab.course.steps.methods import INDENT, pasted
from consensus_lab.tui.board.sheet import tone_style
from consensus_lab.tui.colours import colours_of
from consensus_lab.tui.course.keys import may_be_mac_keyboard

TOKEN = re.compile(rf"""(?P<grey>#.*)|(?P<green>"[^"]*"|'[^']*')|\b(?P<violet>{"|".join(keyword.kwlist)})\b""")
"""Matches a comment, a string or a keyword. The name of the group is its tone."""
ENDS_BLOCK = re.compile(r"\s*(return|raise|pass|break|continue)\b[^(\[{]*$")


class CodeEditor(TextArea):
    """Takes its keys through `press`, which acts at once, so that keys that are typed ahead keep their order."""

    DEFAULT_CSS = """
    CodeEditor, CodeEditor:focus { position: absolute; border: none; padding: 0; scrollbar-size: 1 1; }
    CodeEditor { background: $background; }
    CodeEditor:focus { background: $surface; }
    """
    BINDINGS = [
        Binding("home", "cursor_line_start"),
        Binding("ctrl+a", "line_start_or_select_all"),
        Binding("alt+left", "cursor_word_left"),
        Binding("alt+right", "cursor_word_right"),
        Binding("alt+shift+left", "cursor_word_left(True)"),
        Binding("alt+shift+right", "cursor_word_right(True)"),
        Binding("enter", "new_line"),
        Binding("tab", "indent"),
        Binding("shift+tab", "dedent"),
        Binding("backspace", "erase"),
    ]

    def __init__(self, text: str, indent: str = INDENT) -> None:
        super().__init__(text.removesuffix("\n"), show_line_numbers=True, max_checkpoints=1000)
        self.cursor_blink = False
        self.indent = indent  # one level, as the file has it

    def on_mount(self) -> None:
        self.move_cursor(self.document.end)

    def get_line(self, line_index: int) -> Text:
        line = super().get_line(line_index)
        colours = colours_of(self.app.theme)
        for token in TOKEN.finditer(line.plain):
            line.stylize(tone_style(colours, token.lastgroup or "ink", False, False), *token.span())
        return line

    def replace_all(self, text: str) -> None:
        """Show another text, in a way that can be undone."""
        row, column = self.cursor_location
        self.history.checkpoint()
        self.replace(text.removesuffix("\n"), (0, 0), self.document.end)
        self.history.checkpoint()
        self.move_cursor(self.clamp_visitable((row, column)))

    async def press(self, event: events.Key | events.Paste) -> None:
        if isinstance(event, events.Paste):
            self._paste(event.text)
        elif event.is_printable and event.character:
            self._put(event.character)
        else:
            for binding in self._bindings.key_to_bindings.get(event.key, [])[:1]:
                await self.run_action(binding.action)

    def _put(self, text: str) -> None:
        """Replace the selection, or insert at the cursor."""
        self.replace(text, *self.selection, maintain_selection_offset=False)

    @property
    def _before_cursor(self) -> str:
        row, column = min(self.selection)
        return self.document.get_line(row)[:column]

    def _paste(self, text: str) -> None:
        self.history.checkpoint()
        self._put(pasted(text, self._before_cursor, self.indent))
        self.history.checkpoint()

    def action_line_start_or_select_all(self) -> None:
        if may_be_mac_keyboard():
            self.action_cursor_line_start()
        else:
            self.action_select_all()

    def action_new_line(self) -> None:
        before = self._before_cursor
        indentation = before.removesuffix(before.lstrip())
        if before.partition("#")[0].rstrip().endswith((":", "(", "[", "{")):
            indentation += self.indent
        elif ENDS_BLOCK.match(before):
            indentation = indentation.removesuffix(self.indent)
        self._put("\n" + indentation)

    def action_erase(self) -> None:
        """Delete a character, or a whole level of the indentation."""
        before = self._before_cursor
        if not self.selection.is_empty or not before or before.strip(" "):
            self.action_delete_left()
            return
        row, column = self.cursor_location
        previous_stop = (column - 1) // len(self.indent) * len(self.indent)
        self.delete((row, previous_stop), (row, column), maintain_selection_offset=False)

    def action_indent(self) -> None:
        if self.selection.is_empty:
            self._put(self.indent[len(self._before_cursor) % len(self.indent) :])
            return
        for row in self._selected_rows():
            self.insert(self.indent, (row, 0))

    def action_dedent(self) -> None:
        for row in self._selected_rows():
            line = self.document.get_line(row)
            blanks = len(line) - len(line.lstrip(" \t"))
            self.delete((row, 0), (row, min(blanks, len(self.indent))))

    def _selected_rows(self) -> range:
        (first, _), (last, last_column) = sorted(self.selection)
        ends_before_last_row = last > first and last_column == 0
        return range(first, last if ends_before_last_row else last + 1)
