"""Keeps users' text from acting on whatever shows it: a terminal, a spreadsheet, or a reader of XML.

Titles, names of files and of students, exceptions and what a rule prints are all text that somebody else may have
written. They are cleaned where output leaves the program, so no other code has to remember it.
"""

import re
import sys
from collections.abc import Callable
from typing import Any, TextIO

CONTROLS = r"\x00-\x08\x0b-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069\ud800-\udfff\ufffe\uffff"
"""The control characters (C0 and C1) except tab and newline, those that change the direction of writing, and those that
UTF-8 or XML cannot hold.
"""
CONTROL = re.compile(rf"(?!\r\n)[{CONTROLS}]")
"""A control character, except in the line ending of Windows."""
CONTROL_OR_BLANK = re.compile(rf"[\t\n{CONTROLS}]")
"""A control character, a tab or a newline."""
STYLE_OR_CONTROL = re.compile(rf"(\x1b\[(?:[0-37]|2[23]|3[1-69])m)|{CONTROL.pattern}")
"""An ANSI style that our commands print, as the first group, or else a control character.

None of these styles can hide text, as black, white or "concealed" could.
"""
CLEAR = "\x1b[2J\x1b[1;1H"
"""The sequence that `click.clear` writes, in a call of its own."""
ERRORS = ("consensus-lab: ", "Error: ")
"""How our error messages and those of click begin."""

FORMULA = re.compile(r"(?:^|(?<=;))(?=[\t\r]|\s*[-=+@＝＋－＠])")
"""The empty position before a formula, at the beginning of a cell or after a semicolon."""
NUMBER = re.compile(r"[-+]?[0-9]+(?:\.[0-9]+)?")

# In a line that is longer than LONG_LINE, each long word or quotation keeps its first KEPT characters, and half as many
# at its end. If the line is then still longer than LONGEST_LINE, only its HEAD and its TAIL remain.
LONG_LINE = 600
LONG_PIECE = re.compile(r"""(?<!\w)'[^']{300,}'|(?<!\w)"[^"]{300,}"|\S{300,}""")
KEPT = 100
LONGEST_LINE = 1_500
HEAD = 400
TAIL = 400


def _escape(match: re.Match[str]) -> str:
    code = ord(match[0])
    return f"\\x{code:02x}" if code < ord(" ") else f"\\u{code:04x}"


def escaped(text: str) -> str:
    r"""The text with each control character spelled out, as ``\x1b`` or ``\u202e``.

    JSON keeps its meaning: its strings never have a raw character below the space, and it spells the others as we do.
    """
    return CONTROL.sub(_escape, text)


def one_line(text: str) -> str:
    """Like `escaped`, for a name in a list or a table: it cannot begin a line or a column of its own."""
    return CONTROL_OR_BLANK.sub(_escape, text)


def quoted_bytes(data: bytes) -> str:
    r"""Data as text in quotation marks. A byte that is no part of a character is spelled out, as ``\xff``."""
    # Such a byte is decoded as a surrogate, which `repr` writes as \udcff.
    quoted = repr(data.decode("utf-8", "surrogateescape"))

    def as_byte(match: re.Match[str]) -> str:
        hex_digits = match[1]
        return f"\\x{hex_digits}" if hex_digits else match[0]

    # An escaped backslash is matched too, and kept, so that its second half cannot be taken for the start of \udc.
    return re.sub(r"\\\\|\\udc(..)", as_byte, quoted)


def spreadsheet_cell(value: object) -> object:
    """A value for a CSV file. Text that a spreadsheet would compute gets an apostrophe before it; numbers do not.

    Where decimals have a comma, spreadsheets begin a new cell at each semicolon, so a formula can begin there, too.
    """
    if not isinstance(value, str) or NUMBER.fullmatch(value):
        return value
    return escaped(FORMULA.sub("'", value))


def shortened(message: str) -> str:
    """An error message that quotes only a part of a long input.

    The middle of a long word or quotation goes first. If the line is still too long, its own middle goes: the beginning
    says where the error is, and the end says what is allowed.
    """
    if len(message) <= LONG_LINE:
        return message
    return "\n".join(map(_shortened_line, message.split("\n")))


def _shortened_line(line: str) -> str:
    if len(line) > LONG_LINE:
        line = LONG_PIECE.sub(_shortened_piece, line)
    if len(line) > LONGEST_LINE:
        line = f"{line[:HEAD]} … {line[-TAIL:]}"
    return line


def _shortened_piece(match: re.Match[str]) -> str:
    piece = match[0]
    return f"{piece[:KEPT]}…{piece[-KEPT // 2 :]}"


def _keep_style_or_escape(match: re.Match[str]) -> str:
    style = match[1]
    return style or _escape(match)


class EscapingStream:
    """Standard output or error that spells out control characters, and shortens error messages.

    Codes for plain colors are let through, because we cannot tell ours from those in a user's text.

    Libraries that move the cursor bypass this class: rich writes to `rich_proxied_file`, prompt_toolkit to `buffer`,
    and Textual to `sys.__stderr__`. So does the ZooKeeper shell, whose output is data. Code that gives them a user's
    text for a terminal must call `escaped` first.
    """

    def __init__(self, stream: TextIO, reword: Callable[[str], str] = str) -> None:
        self.rich_proxied_file = stream  # the real stream, under the name by which rich looks for it
        self._reword = reword

    def write(self, text: str) -> int:
        if not isinstance(text, str) or text == CLEAR:  # click writes bytes to find out whether a stream takes them
            return self.rich_proxied_file.write(text)
        short = shortened(text) if text.startswith(ERRORS) else text  # only error messages are shortened
        self.rich_proxied_file.write(STYLE_OR_CONTROL.sub(_keep_style_or_escape, self._reword(short)))
        return len(text)

    def writelines(self, lines: list[str]) -> None:
        self.write("".join(lines))

    def __getattr__(self, name: str) -> Any:
        return getattr(self.rich_proxied_file, name)


def guard_streams(for_terminal: Callable[[str], str] = str) -> None:
    """Make all that this process prints harmless from here on. `for_terminal` rewords what goes to a terminal."""
    for name in ("stdout", "stderr"):
        stream = getattr(sys, name)  # None if it was closed before the start
        if stream is not None and not isinstance(stream, EscapingStream):
            setattr(sys, name, EscapingStream(stream, for_terminal if stream.isatty() else str))
