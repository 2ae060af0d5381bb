"""Compares texts by their words, in English or Chinese, to find out whether one only repeats another."""

import re

TERM = re.compile(r"[a-z0-9.]*[0-9]|[a-z]+|[⺀-鿿]")
"""A name or a number such as "p1" or "4.p1", an English word, or a Chinese character."""
FILLERS = frozenset(
    {
        *("a", "an", "the", "and", "so", "because", "but", "for", "of", "to", "in", "on", "from", "with"),
        *("i", "my", "it", "its", "am", "is", "are", "was", "have", "has", "had", "may", "must"),
        *"我的了是所以因为但就在把已经",
    }
)
"""The words that carry no news."""
STEM = 4
"""Words that begin with this many equal letters count as forms of one word, such as "propose" and "proposes"."""


def terms_of(text: str) -> set[str]:
    """The names, numbers and stems of words that carry the news of a text."""
    terms = [term for term in TERM.findall(text.lower()) if term not in FILLERS]
    return {term[:STEM] if term.isalpha() else term for term in terms}


def has_most_of(clause: set[str], sentence: set[str]) -> bool:
    """Whether a sentence has at least two thirds of the terms of a clause."""
    return 3 * len(clause & sentence) >= 2 * len(clause)
