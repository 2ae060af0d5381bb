"""Works out the encoding of a text that is not Unicode.

Excel and older editors save text in the system's encoding, and don't say which one that is. Each of the encodings here
can decode most files, so we decode the file in all of them and give penalty points for whatever people rarely write.
The reading with the fewest points wins. One odd character therefore never decides for a whole file.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from itertools import pairwise
from typing import NamedTuple

NON_ASCII_RUN = re.compile(r"([A-Za-z]?)([^\0-\x7f]+)(?=([A-Za-z]?))")
"""Finds adjacent characters that are not ASCII, together with the ASCII letter on either side, if there is one."""
HAN_CHARACTER = re.compile("[\u3400-\u9fff]")
PINYIN_LETTERS = "āáǎàēéěèīíǐìōóǒòūúǔùǖǘǚǜüê"
"""The accented letters that GBK has."""
WESTERN_LETTER = re.compile("[A-Za-zÀ-ÖØ-öø-ÿŠšŽžŒœŸ]")
WESTERN_SIGNS = "\xa0‘’“”„«»–—…•·´°ºª€£§©®×½²"
"""The signs that are to be expected in a Western text."""
SIGNS_BESIDE_LETTERS = "\xa0‘’“”„«»–—…´°ºª"
"""Those of the signs that may touch a word, as in O’Brien or N°."""
ACCENTED_PAIR = re.compile("ç[ãõü]|üç|ää|öö|üü|[äöü]ß|é[éèâï]|ñ[áéíóú]|[áéíóú]ñ", re.IGNORECASE)
"""The accented letters that often follow each other, as in Conceição."""


class Guess(NamedTuple):
    """A decoded text, with the name under which people know its encoding."""

    text: str
    encoding: str


def guess_text(data: bytes) -> Guess | None:
    """Decode a text in GBK, or in the Western encoding of Windows or macOS. None if it looks like none of them."""
    if b"\0" in data or _is_damaged_utf8(data):
        return None
    best_guess = None
    fewest_points = 0
    # In a tie, the earlier encoding wins, because more people use it.
    for codec, name, penalty_of in (
        ("gb18030", "GBK", _chinese_penalty),
        ("cp1252", "Windows-1252", _western_penalty),
        ("mac_roman", "Mac Roman", _western_penalty),
    ):
        try:
            text = data.decode(codec)
        except UnicodeDecodeError:
            continue
        points = _plausible_penalty(text, penalty_of)
        if points is not None and (best_guess is None or points < fewest_points):
            best_guess = Guess(text, name)
            fewest_points = points
    return best_guess


def _is_damaged_utf8(data: bytes) -> bool:
    """Whether all but a few of the characters that are not ASCII are valid UTF-8, which doesn't happen by chance."""
    text = data.decode("utf-8", "replace")
    damaged = text.count("\N{REPLACEMENT CHARACTER}")
    intact = len(text) - len(text.encode("ascii", "ignore")) - damaged
    return damaged > 0 and intact > 3 * damaged


def _plausible_penalty(text: str, penalty_of: Callable[[str, str, str], int]) -> int | None:
    """Add up the penalty points of a text. None if there is more than one for each character that is not ASCII."""
    points = 0
    characters = 0
    for (before, run, after), count in Counter(NON_ASCII_RUN.findall(text)).items():
        points += count * penalty_of(before, run, after)
        characters += count * len(run)
    return points if points <= characters else None


# Each of the following two functions judges a `run` of characters that are not ASCII. `before` and `after` are the
# ASCII letters that touch the run, or "".


def _chinese_penalty(before: str, run: str, after: str) -> int:
    points = sum(_rarity_in_chinese(character) for character in run)
    # In Western text, an accented letter and the next letter together look like one Chinese character inside a word.
    if HAN_CHARACTER.fullmatch(run) and (before or after):
        points += 2 if before.islower() or after.islower() else 1  # capitals are less odd, as in QQ号
    return points


def _rarity_in_chinese(character: str) -> int:
    """Return 0 for a common Chinese character or sign, 1 for a less common one, and 2 or 3 for anything else."""
    simplified = character.encode("gb2312", "ignore")  # empty if that character set doesn't have it
    if not HAN_CHARACTER.match(character):
        is_sign = b"\xa1" <= simplified < b"\xa4"  # the first three rows of GB 2312
        return 0 if is_sign or character in PINYIN_LETTERS + "·—–" else 3
    # The character sets for simplified and for traditional Chinese both list their common characters first.
    if simplified:
        return 0 if simplified < b"\xd8" else 1
    is_common_traditional = b"\xa4" <= character.encode("big5", "ignore") < b"\xc7"
    return 1 if is_common_traditional else 2


def _western_penalty(before: str, run: str, after: str) -> int:
    # Chinese or Russian text looks like long runs of accented letters and signs.
    points = 2 * max(len(run) - 3, 0)
    for first, second in pairwise(run):
        is_usual = ACCENTED_PAIR.fullmatch(first + second) or "\xa0" in (first, second)
        if not is_usual:
            points += 1

    word = before + run + after
    for position, character in enumerate(run, len(before)):
        if not WESTERN_LETTER.match(character):
            points += _western_sign_penalty(word[:position][-1:], character, word[position + 1 : position + 2])
    # If the encodings of Windows and macOS are confused, José becomes JosÈ or JosŽ, and Müller becomes MŸller.
    points += run.count("Ÿ")
    for first, second in pairwise(word):
        if first.islower() and second.isupper() and first != "ß":
            points += 2
    return points


def _western_sign_penalty(left: str, sign: str, right: str) -> int:
    """Judge a character that is not a letter by its two neighbors. Where a letter belongs, it betrays a wrong guess."""
    follows_letter = bool(WESTERN_LETTER.match(left))
    precedes_letter = bool(WESTERN_LETTER.match(right))
    if not follows_letter and not precedes_letter:
        return 0 if sign in WESTERN_SIGNS else 1
    if sign not in SIGNS_BESIDE_LETTERS:
        return 6  # This is so high that a Polish list is refused, and not read with Pawe³ for Paweł.
    is_inside_word = follows_letter and right.islower()
    if is_inside_word and sign != "\xa0":
        return 1  # Muñoz from a Mac would be Mu–oz.
    if follows_letter and not precedes_letter and sign in "–—":
        return 1  # Roselló from a Mac would be Rosell—.
    if precedes_letter and sign in "…”»":
        return 1  # Élise from Windows would be …lise.
    return 0
