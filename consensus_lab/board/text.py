"""Measures and wraps text in the cells of a terminal, where a Chinese character takes two."""

from functools import lru_cache

from consensus_lab.language.line_breaks import columns, lines
from consensus_lab.language.sentences import tr

WORD = r"(?:[⺀-鿿]|[^\s⺀-鿿]+)[，。：；！？、）”]*\s*|\s+"
"""A piece of text after which a line may break: one Chinese character or a run of other letters, with the punctuation
and the spaces that follow it. The pattern is compiled on first use, because its ranges take milliseconds."""


@lru_cache(maxsize=4096)
def printable(text: str) -> str:
    """A text in one line, with control characters written out as escape sequences."""
    pieces = []
    for character in text:
        if character.isprintable():
            pieces.append(character)
        elif character.isspace():
            pieces.append(" ")
        else:
            pieces.append(ascii(character)[1:-1])  # without the quotation marks
    return "".join(pieces)


@lru_cache(maxsize=8192)
def width_of(text: str) -> int:
    return columns(printable(text))


def shortened(text: str, width: int) -> str:
    """A text of at most this width. It keeps both ends, because names such as those of znodes differ at the end."""
    if width_of(text) <= width:
        return text
    for kept in range(width // 2, 0, -1):
        candidate = f"{text[:kept]}…{text[-kept:]}"
        if width_of(candidate) <= width:
            return candidate
    return "…"


@lru_cache(maxsize=1024)
def wrapped(text: str, width: int) -> tuple[str, ...]:
    """Break a text into lines of at most this width. A word is split only if it is wider than a whole line."""
    return tuple(line for line in lines(printable(text).lstrip(), width) if line)


def digits(data: bytes, most: int) -> str:
    """The first `most` bytes in hexadecimal. Any further bytes are only counted."""
    shown = data[:most].hex(" ")
    if len(data) <= most:
        return shown
    return f"{shown} {tr('and {count} more', count=len(data) - most)}"


def name_in(label: str) -> str:
    """The name of the message in a label such as ``Ack 5 0`` or ``Ack(epoch=5, index=0)``."""
    first_word = label.partition(" ")[0]
    return first_word.partition("(")[0] if "=" in first_word else first_word


def without_remark(text: str) -> str:
    """A text up to its first parenthesis."""
    return text.partition(" (")[0].partition("（")[0]
