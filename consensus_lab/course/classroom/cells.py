"""Reads one cell of a class list: a name or a heading in any spelling, or a number in any language."""

import re
import unicodedata
from functools import lru_cache

DECIMAL_SEPARATORS = str.maketrans("\N{ARABIC DECIMAL SEPARATOR}\N{ARABIC FULL STOP}", "..")
NUMBER = re.compile(r"(?P<whole>[\d.,]{1,12}?)(?:[.,](?P<decimals>\d{1,5}))?")
"""A number whose last period or comma is the decimal separator. Any earlier ones separate the thousands."""
SCIENTIFIC_NUMBER = re.compile(r"\d(?:[.,]\d+)?[eE]\+?0?\d")
"""A number in a cell that a spreadsheet formats like 5.00E+01."""


@lru_cache(maxsize=4096)  # each submission is compared with each student
def letters(text: str) -> str:
    """Reduce a text to its letters and digits, without case or accents: "José Müller" becomes "josemuller"."""
    text = text.replace("amp;", "")  # Moodle's file names have this in place of the & in a group's name
    decomposed = unicodedata.normalize("NFKD", text)  # each accent becomes a separate character, which is no letter
    return "".join(character for character in decomposed.casefold() if character.isalnum())


def words(text: str) -> frozenset[str]:
    """Split a comma-separated list, and reduce each entry with `letters`."""
    return frozenset(letters(entry) for entry in text.split(","))


def visible(text: str) -> str:
    """Strip the spaces around a text, and remove invisible marks, such as those that set the writing direction."""
    visible_characters = [character for character in text if unicodedata.category(character) != "Cf"]
    return "".join(visible_characters).strip()


def number_in(cell: str) -> float | None:
    """Return the number in a cell, or None if the cell holds anything else.

    ``1,000.00`` and ``1.000,00`` are both a thousand. Moodle and Canvas always write the decimals, so the last
    separator is the decimal one.
    """
    text = unicodedata.normalize("NFKC", visible(cell))  # this replaces full-width digits and signs
    text = text.translate(DECIMAL_SEPARATORS)
    if "\n" in text:  # Moodle lists the steps of a scale on separate lines, and each step may be a number
        return None
    without_spaces = "".join(text.split())
    if SCIENTIFIC_NUMBER.fullmatch(without_spaces):
        return float(without_spaces.replace(",", "."))
    match = NUMBER.fullmatch(without_spaces)
    if not match:
        return None
    whole = re.sub("[.,]", "", match["whole"]) or "0"
    decimals = match["decimals"] or "0"
    return float(f"{whole}.{decimals}")
