"""The file with the commands of earlier shells."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path

from prompt_toolkit.history import History

MOST_LINES = 1000
"""A shell that starts cuts the file to this length."""
EDITLINE = b"_HiStOrY_V2_\n"
"""The first line of a file that editline wrote, which takes the place of readline on macOS."""


class LineHistory(History):
    """One command a line, as readline writes it. If the file cannot be used, the history lasts as long as the shell.

    prompt_toolkit's `FileHistory` has another format, grows without limit, and lets everybody read the file, which
    holds the passwords of `addauth`.
    """

    def __init__(self, path: Path) -> None:
        super().__init__()
        self._path = path

    def load_history_strings(self) -> list[str]:
        """The newest command first. The file is written anew if it was too long, damaged or in editline's format."""
        lines: list[str] = []
        with suppress(OSError):
            found = self._path.read_bytes() if self._path.is_file() else b""
            lines = _commands(found)[-MOST_LINES:]
            if (tidy := _encoded(lines)) != found:
                self._path.write_bytes(tidy)
        return lines[::-1]

    def store_string(self, string: str) -> None:
        """Append at once, so that shells that run side by side keep each other's commands."""
        with suppress(OSError):
            if self._path.is_file() or not self._path.exists():
                self._path.parent.mkdir(parents=True, exist_ok=True)
                with open(self._path, "ab", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                    file.write(_encoded([string]))


def _commands(content: bytes) -> list[str]:
    if content.startswith(EDITLINE):  # it writes a space as \040
        content = re.sub(rb"\\([0-3][0-7][0-7])", lambda octal: bytes([int(octal[1], 8)]), content[len(EDITLINE) :])
    return [line.decode("utf-8", "replace") for line in content.splitlines() if line.strip() and b"\0" not in line]


def _encoded(lines: list[str]) -> bytes:
    return "".join(f"{line}\n" for line in lines).encode("utf-8", "replace")
