"""Reads one cell of a class list: a name or a heading in any spelling, or a number in any language."""

from __future__ import annotations

import re
import unicodedata
from functools import lru_cache

DECIMAL_SEPARATORS = str.maketrans("\N{ARABIC DECIMAL SEPARATOR}\N{ARABIC FULL STOP}", "..")
NUMBER = re.compile(r"(?P<whole>[\d.,]{1,12}?)(?:[.,](?P<decimals>\d{1,5}))?")


@lru_cache(maxsize=4096)  # each submission is compared with each student
def letters(text: str) -> str:
    """A name without case, accents, spaces and punctuation. In Moodle's files a group's & has become ``amp;``."""
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKD", text.replace("amp;", "")).casefold()))


def words(text: str) -> frozenset[str]:
    """The entries of a list with commas between them, as `letters` spells them."""
    return frozenset(letters(entry) for entry in text.split(","))


def visible(text: str) -> str:
    """The text without the spaces around it, and without invisible marks such as those of the writing direction."""
    return "".join(sign for sign in text if unicodedata.category(sign) != "Cf").strip()


def number_in(cell: str) -> float | None:
    """The number in a cell, or None if it holds anything else.

    ``1,000.00`` and ``1.000,00`` are both a thousand, because Moodle and Canvas write decimals.
    """
    text = visible(cell).translate(DECIMAL_SEPARATORS)
    if "\n" in text:  # Moodle lists the steps of a scale on separate lines, and each step may be a number
        return None
    found = NUMBER.fullmatch("".join(text.split()))
    if not found:
        return None
    whole = re.sub("[.,]", "", found["whole"])
    return float(f"0{whole}.{found['decimals'] or 0}")
