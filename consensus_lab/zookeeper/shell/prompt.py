"""The prompt: lines with history and completion, and watch events that are printed above what is being typed."""

from __future__ import annotations

import readline
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

from consensus_lab.zookeeper.shell.commands import COMMANDS

MOST_LINES = 1000
"""The maximum length of the history file."""

ERASE_LINE = "\r\x1b[K"

Children = Callable[[str], list[str]]
"""Returns the names of a node's children, or none if the node cannot be read."""


class Prompt:
    """Reads lines from a terminal. `children` completes paths."""

    def __init__(self, title: str, history: Path, children: Children) -> None:
        self.title = title
        self.is_typing = False
        self._history = history
        self._children = children
        self._found: list[str] = []

    def __enter__(self) -> Prompt:
        with suppress(OSError):
            readline.read_history_file(self._history)
        readline.set_history_length(MOST_LINES)
        readline.set_completer(self.complete)
        readline.set_completer_delims(" ")
        readline.parse_and_bind("tab: complete")
        return self

    def __exit__(self, *error: object) -> None:
        readline.set_completer(None)
        with suppress(OSError):
            self._history.parent.mkdir(parents=True, exist_ok=True)
            readline.write_history_file(self._history)

    def lines(self) -> Iterator[str]:
        """Yield the typed lines, until Ctrl-D."""
        while True:
            self.is_typing = True
            try:
                line = input(f"{self.title}> ")
            except EOFError:
                print()
                return
            finally:
                self.is_typing = False
            yield line

    def print_above(self, text: str) -> None:
        """Print while a line is being typed, and show that line again."""
        if self.is_typing:
            sys.stdout.write(f"{ERASE_LINE}{text}\n{self.title}> {readline.get_line_buffer()}")
        else:
            sys.stdout.write(f"{text}\n")
        sys.stdout.flush()

    def complete(self, word: str, index: int) -> str | None:
        """Return completion number `index` for the word before the cursor: a command, an option, or a path."""
        if index == 0:
            self._found = self._completions(readline.get_line_buffer().lstrip(), word)
        return self._found[index] if index < len(self._found) else None

    def _completions(self, line: str, word: str) -> list[str]:
        name, space, _ = line.partition(" ")
        if not space:
            return [f"{known} " for known in sorted(COMMANDS) if known.startswith(word)]
        if word.startswith("-") and name in COMMANDS:
            return [f"-{option} " for option in COMMANDS[name][0].options if f"-{option}".startswith(word)]
        if word.startswith("/"):
            above = word.rpartition("/")[0]
            return [
                path for path in (f"{above}/{child}" for child in self._children(above or "/")) if path.startswith(word)
            ]
        return []
