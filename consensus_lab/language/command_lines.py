"""Writes commands so that the user's shell reads them as they are meant, and reads them again.

cmd.exe knows no single quotes, and neither it nor PowerShell takes a backslash for an escape. Both read a word in
double quotes, and no file name on Windows has a double quote. But inside those quotes, PowerShell expands `$name`, and
cmd.exe expands `%name%`. Neither does so if a quote follows the sign, so such a word is quoted in pieces, as in
`a$"(date).py"`. If no form suits both shells, the word gets PowerShell's single quotes.
"""

import re
import shlex
import sys
from collections.abc import Iterable

PLAIN_ON_WINDOWS = re.compile(r"[\w+=:./\\-]+")
"""An argument that needs no quotes."""
EXPANDED = re.compile(r"\$[\w({$?^:]|%.*%|[`“”„]")
"""What one of the two shells interprets inside double quotes. PowerShell also ends them at a curly quote."""
IN_PIECES = re.compile(r"""(?!.*\$\$)([./\\]*\w[\w.:/\\-]*(?<!\\)|(?=[$%]))([^`"“”„]*)""")
"""A word that can be quoted in pieces: its plain beginning, and the rest. PowerShell ends a word that begins with a
quote at the next one."""
PIECE = re.compile(r"[^$%]*[^$%\\]")
"""The text between two signs. Backslashes at its end stay outside the quotes, where they escape nothing."""
SINGLE_QUOTE = re.compile("['‘’‚‛]")
"""What PowerShell takes for a single quote."""
DOUBLE_QUOTED = re.compile(r'"((?:[^"]|"")*)"')
WORD_ON_WINDOWS = re.compile(r"""'((?:[^']|'')*)'|((?:"[^"]*"|\S)+)""")
"""One argument: the first group has it if it is in single quotes, and the second if it is not."""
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
    if PLAIN_ON_WINDOWS.fullmatch(text):
        return text
    if not EXPANDED.search(text):
        return _in_double_quotes(text)
    pieces = IN_PIECES.fullmatch(text)
    if pieces is not None:
        beginning, rest = pieces.groups()
        return beginning + PIECE.sub(r'"\g<0>"', rest)
    with_doubled_quotes = SINGLE_QUOTE.sub(r"\g<0>\g<0>", text)
    return f"'{with_doubled_quotes}'"


def _in_double_quotes(text: str) -> str:
    with_doubled_backslashes = BEFORE_A_QUOTE.sub(r"\1\1", text)
    with_doubled_quotes = with_doubled_backslashes.replace('"', '""')
    return f'"{with_doubled_quotes}"'


def shell_program(path: object) -> str:
    """The first word of a command. PowerShell won't run a word that begins with a quote, so each name has its own."""
    if not is_windows():
        return shell_word(path)
    names = str(path).split("\\")
    return "\\".join(shell_word(name) if name else "" for name in names)


def shell_line(words: Iterable[object]) -> str:
    """A command of these words."""
    return " ".join(map(shell_word, words))


def words_of(line: str) -> list[str]:
    """The inverse of `shell_line`."""
    if not is_windows():
        return shlex.split(line)
    words = []
    for single_quoted, other in WORD_ON_WINDOWS.findall(line):
        if other:
            words.append(DOUBLE_QUOTED.sub(lambda match: _unescape(match[1]), other))
        else:
            words.append(re.sub(rf"({SINGLE_QUOTE.pattern})\1", r"\1", single_quoted))
    return words


def _unescape(quoted: str) -> str:
    """Halve the quotes and the backslashes that `shell_word` has doubled for Windows."""
    with_halved_quotes = quoted.replace('""', '"')
    # Each match is a run of backslashes before a quote or at the end. The slice keeps every second one.
    return BEFORE_A_QUOTE.sub(lambda match: match[0][::2], with_halved_quotes)
