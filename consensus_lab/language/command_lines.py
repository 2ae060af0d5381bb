"""Writes commands so that the user's shell reads them as they are meant, and reads them again.

cmd.exe knows no single quotes, and neither it nor PowerShell takes a backslash for an escape. Both read a word in
double quotes, and no file name on Windows has a double quote.
"""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterable

PLAIN_ON_WINDOWS = re.compile(r"[\w+=:./\\-]+")
WORD_ON_WINDOWS = re.compile(r'"((?:[^"]|"")*)"|(\S+)')
BEFORE_A_QUOTE = re.compile(r'(\\+)(?="|\Z)')
"""Only these backslashes are escapes for a program on Windows, so they are written twice."""


def is_windows() -> bool:
    """Whether this is Windows itself. WSL is Linux."""
    return sys.platform == "win32"


def shell_word(word: object) -> str:
    """One argument, such as a path, in quotes if it needs them."""
    text = str(word)
    if not is_windows():
        return shlex.quote(text)
    return (
        text if PLAIN_ON_WINDOWS.fullmatch(text) else '"' + BEFORE_A_QUOTE.sub(r"\1\1", text).replace('"', '""') + '"'
    )


def shell_line(words: Iterable[object]) -> str:
    """A command of these words."""
    return " ".join(map(shell_word, words))


def words_of(line: str) -> list[str]:
    """The inverse of `shell_line`."""
    if not is_windows():
        return shlex.split(line)
    return [
        plain or BEFORE_A_QUOTE.sub(lambda found: found[0][::2], quoted.replace('""', '"'))
        for quoted, plain in WORD_ON_WINDOWS.findall(line)
    ]
