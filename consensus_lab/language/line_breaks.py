"""Breaks text into lines by the columns that it takes. A Chinese character takes two, and a line may end after it."""

import re
from functools import lru_cache
from itertools import pairwise
from unicodedata import category, east_asian_width

WIDE = "\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6"
"""The ranges of Chinese, Japanese and Korean characters, for a regular expression."""
OPENING = "（【《“‘"
"""The punctuation with which no line may end."""
CLOSING = "，。；：！？、）】》”’…"
"""The punctuation with which no line may begin."""
PIECE = rf"[{OPENING}]*(?:[{WIDE}]|[^\s{WIDE}{OPENING}]+)?[{CLOSING}]*\s*"
"""What stays together: a word or a Chinese character, with its punctuation and the blanks after it.

The pattern is compiled on first use, because its wide ranges take milliseconds, and every command imports this module.
"""


@lru_cache(maxsize=8192)
def letter_width(letter: str) -> int:
    """How many columns of a terminal a character takes. The browser needs this too, and is slow to load wcwidth."""
    if category(letter) in ("Mn", "Me"):  # a mark, such as an accent, shares the column of the letter before it
        return 0
    return 2 if east_asian_width(letter) in ("W", "F") else 1  # W is wide, and F is full-width


def columns(text: str) -> int:
    """How many columns of a terminal the text takes."""
    if text.isascii():
        return len(text)
    return sum(map(letter_width, text))


def beginning(text: str, width: int) -> str:
    """As much of the text as fits into so many columns."""
    if text.isascii():
        return text[:width]
    used = 0
    for index, character in enumerate(text):
        used += columns(character)
        if used > width:
            return text[:index]
    return text


def padded(text: str, width: int) -> str:
    """The text with blanks after it, so that it takes at least so many columns."""
    return text + " " * (width - columns(text))


def is_wide(text: str) -> bool:
    """Whether the text has characters that take two columns."""
    return columns(text) > len(text)


def breaks(text: str, width: int) -> list[int]:
    """The indexes at which new lines begin, for lines of at most so many columns."""
    line_starts = []
    used = 0  # the columns of the current line so far
    index = 0
    for piece in re.findall(PIECE, text):
        word = piece.rstrip()
        if used and used + columns(word) > width:
            line_starts.append(index)
            used = 0
        for character in word:
            if used + columns(character) > width:  # the word is longer than a whole line, so it is broken
                line_starts.append(index)
                used = 0
            used += columns(character)
            index += 1
        blanks = len(piece) - len(word)
        used += blanks
        index += blanks
    return line_starts


def lines(text: str, width: int) -> list[str]:
    """The text in lines of at most so many columns."""
    boundaries = [0, *breaks(text, width), len(text)]
    return [text[start:end].rstrip() for start, end in pairwise(boundaries)]


SHORTEST_WRAPPED_LINE = 55
"""A shorter line of a docstring has ended because its author wanted it to, and not for lack of room."""


def summary_line(docstring: str | None) -> str:
    """The first line of a docstring. If that line was wrapped, its whole paragraph as one line."""
    paragraph = []
    for line in (docstring or "").strip().splitlines():
        if not line.strip():
            break
        paragraph.append(line.strip())
    if paragraph and len(paragraph[0]) < SHORTEST_WRAPPED_LINE:
        return paragraph[0]
    return " ".join(paragraph)
