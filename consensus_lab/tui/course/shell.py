"""The shell of a step: a line to type in, the commands so far, and beside them the data that they have made.

A subject supplies the commands, with the class that the key `shell` of its descriptor names.
"""

import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Protocol

from consensus_lab.board.terminal import Span
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import built_in
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.tui.course.layout import side_by_side
from consensus_lab.tui.course.prose import verbatim

PROMPT = "> "


class Interpreter(Protocol):
    """Runs commands on a server in memory.

    Its class takes the time at which it starts, in ms since 1970, and the commands that the step suggests.
    """

    output: list[str]  # of the last command
    refused: bool  # whether that command has failed
    followed: int  # the number of suggestions that are done

    def run(self, line: str) -> None: ...

    def outline(self) -> Mapping[str, str]:
        """A line for each item of the server's data, by a key that stays the same when the item changes."""


class Exchange(NamedTuple):
    command: str
    output: str
    is_refused: bool


class Shell:
    """Raises BadInput if no subject has a shell."""

    def __init__(self, suggestions: Sequence[str]) -> None:
        subject = next((subject for subject in built_in().values() if subject.shell), None)
        if subject is None:
            raise BadInput("no installed subject has a shell")
        self._interpreter: Interpreter = subject.code(subject.shell)(int(time.time() * 1000), suggestions)
        self._suggestions = suggestions
        self._exchanges: list[Exchange] = []
        self._outline = self._interpreter.outline()
        self._outline_before = self._outline  # the last command
        self._recalled = 0  # how far the learner has gone back through the earlier commands
        self._scrolled = 0  # how many lines the learner has scrolled up
        self._cursor = 0
        self.line = ""

    @property
    def suggestion(self) -> str:
        """Empty once all have been run."""
        followed = self._interpreter.followed
        return self._suggestions[followed] if followed < len(self._suggestions) else ""

    @property
    def command(self) -> str:
        """What Enter would run."""
        return self.line.strip() or self.suggestion

    def run(self) -> None:
        command = self.command
        self._interpreter.run(command)
        output = "\n".join(self._interpreter.output)
        self._exchanges.append(Exchange(command, output, self._interpreter.refused))
        self._outline_before = self._outline
        self._outline = self._interpreter.outline()
        self._recalled = 0
        self._scrolled = 0
        self._set_line("")

    # -- typing --------------------------------------------------------------------------------------------------------

    def type(self, text: str) -> None:
        plain = "".join(character if character.isprintable() else " " for character in text)
        self._set_line(self.line[: self._cursor] + plain, self.line[self._cursor :])

    def paste(self, text: str) -> None:
        """Insert a single line. If the text has several lines, run each of them, as the site's shell does."""
        if len(text.strip().splitlines()) < 2:
            self.type(text)
            return
        whole = self.line[: self._cursor] + text + self.line[self._cursor :]
        self._set_line("")
        for line in whole.splitlines():
            if line.strip():  # An empty line would run the suggestion.
                self.type(line)
                self.run()

    def press(self, key: str) -> None:
        """Take a key that types nothing."""
        before = self.line[: self._cursor]
        after = self.line[self._cursor :]
        match key:
            case "tab" if self.suggestion.startswith(self.line):
                self._set_line(self.suggestion)
            case "backspace":
                self._set_line(before[:-1], after)
            case "delete":
                self._set_line(before, after[1:])
            case "ctrl+u" | "ctrl+c":
                self._set_line("")
            case "left" | "right":
                moved = self._cursor + (1 if key == "right" else -1)
                self._cursor = max(0, min(moved, len(self.line)))
            case "home" | "ctrl+a":
                self._cursor = 0
            case "end" | "ctrl+e":
                self._cursor = len(self.line)
            case "up" | "down":
                self._recall(1 if key == "up" else -1)
            case "pageup" | "pagedown":
                self.scroll(-10 if key == "pageup" else 10)

    def scroll(self, by: int) -> None:
        self._scrolled = max(self._scrolled - by, 0)

    def _set_line(self, before_cursor: str, after_cursor: str = "") -> None:
        self.line = before_cursor + after_cursor
        self._cursor = len(before_cursor)

    def _recall(self, further: int) -> None:
        if 0 <= self._recalled + further <= len(self._exchanges):
            self._recalled += further
            self._set_line(self._exchanges[-self._recalled].command if self._recalled else "")

    # -- drawing -------------------------------------------------------------------------------------------------------

    def sheet(self, width: int, height: int, *, has_cursor: bool) -> Sheet:
        if self.suggestion:
            number = self._interpreter.followed + 1
            values = {"number": number, "count": len(self._suggestions), "command": self.suggestion}
            advice = tr("Try this ({number} of {count}): {command}", **values)
        else:
            advice = tr("Now try your own commands, or go on. For a list, type help.")
        foot = Sheet().say("─" * (width - 2 * MARGIN), width, "faint").say(advice, width, "amber")
        foot.add(self._prompt(width, has_cursor))
        rows = max(height - len(foot.lines), 3)
        left = width // 2 + 2
        return side_by_side(self._transcript(left - 1, rows), self._data(width - left, rows), left, rows).add(foot)

    def _prompt(self, width: int, has_cursor: bool) -> Sheet:
        """A long line loses its beginning, so that the cursor stays in sight."""
        room = max(width - 2 * MARGIN - len(PROMPT) - 2, 1)
        before = self.line[: self._cursor][-room:]
        while columns(before) > room:
            before = before[1:]
        rest = self.line[self._cursor :] or " "
        prompt = Span(" " * MARGIN + PROMPT, "blue", bold=True)
        return Sheet([[prompt, Span(before), Span(rest[0], filled=has_cursor), Span(rest[1:])]])

    def _transcript(self, width: int, rows: int) -> Sheet:
        whole = Sheet()
        for exchange in self._exchanges:
            whole.add(verbatim(PROMPT + exchange.command, width, "blue"))
            whole.add(verbatim(exchange.output, width, "red" if exchange.is_refused else "ink"))
        if not self._exchanges:
            whole.say(tr("Type a command, or just press Enter to run the one suggested below."), width, "grey")
        hidden = max(len(whole.lines) - (rows - 1), 0)
        self._scrolled = min(self._scrolled, hidden)
        title = [(Span(tr("Your commands"), bold=True), None)]
        if hidden:
            title.append((Span(tr("PgDn PgUp scroll"), "grey"), None))
        return Sheet().flow(title, width).to(1).add(Sheet(whole.lines[hidden - self._scrolled :]))

    def _data(self, width: int, rows: int) -> Sheet:
        """What the last command has changed is green, and stays in sight."""
        items = Sheet()
        end_of_change = 0
        for key, text in self._outline.items():
            is_changed = self._outline_before.get(key) != text
            items.add(verbatim(text, width, "green" if is_changed else "ink"))
            if is_changed:
                end_of_change = len(items.lines)
        sheet = Sheet().say(tr("On the server"), width, bold=True)
        if len(items.lines) < rows:
            return sheet.add(items)
        room = rows - 2
        first = max(end_of_change - room, 0)
        sheet.add(Sheet(items.lines[first : first + room]))
        return sheet.say(tr("... {count} more lines", count=len(items.lines) - room), width, "grey")
