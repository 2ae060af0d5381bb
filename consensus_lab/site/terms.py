"""An extension of Markdown that marks the terms of the glossary with their meanings, once in each section.

The standard extension `abbr` finds whole words only, and Chinese has no spaces between words. So this one finds a
Chinese term wherever its characters occur. A Chinese definition begins with the Chinese term and a colon. For example,
`*[ballot]: 提案编号：...` marks both "ballot" and "提案编号".
"""

import re
from collections.abc import Iterable
from typing import Any
from xml.etree.ElementTree import Element

from markdown import Markdown
from markdown.extensions.abbr import AbbrExtension, AbbrTreeprocessor

COLON = "："
HEADINGS = ("h1", "h2", "h3", "h4", "h5", "h6")


class Terms(AbbrExtension):
    """Reads the glossary's definitions as the extension `abbr` does, but marks their terms with our `Marker`."""

    def extendMarkdown(self, md: Markdown) -> None:  # noqa: N802 - Markdown calls it so
        super().extendMarkdown(md)
        # With the same name and priority, this replaces the processor that the base class has just registered.
        md.treeprocessors.register(Marker(md, self.abbrs), "abbr", 7)


class Marker(AbbrTreeprocessor):
    """Wraps English and Chinese terms in <abbr> elements. `abbrs` maps each term to its meaning."""

    def run(self, root: Element) -> None:
        """Add the Chinese terms to `abbrs`, and then mark all terms in the page `root`."""
        for english, meaning in list(self.abbrs.items()):
            chinese, colon, explanation = meaning.partition(COLON)
            if colon:
                # A singular and its plural share one Chinese term. The singular comes first, and is kept.
                self.abbrs.setdefault(chinese, f"{english}{COLON}{explanation}")
        if not self.abbrs:
            return
        self.RE = _pattern_of(self.abbrs)  # The base class searches with `RE`.
        self.iter_element(root)
        _remove_repeated_marks(root, set())


def _pattern_of(terms: Iterable[str]) -> re.Pattern[str]:
    """Return a pattern that matches a Chinese term anywhere, and an English one as a whole word."""
    longest_first = sorted(terms, key=len, reverse=True)  # If two terms begin alike, the longer one must match.
    # A Chinese term may begin with an English one, and is then the longer of the two.
    patterns = [re.escape(term) for term in longest_first if not term.isascii()]
    english_patterns = [re.escape(term) for term in longest_first if term.isascii()]
    if english_patterns:
        # Testing for the start of a word once, and not once for each term, makes the search several times as fast.
        patterns.append(rf"\b(?:{'|'.join(english_patterns)})\b")
    return re.compile("|".join(patterns), re.ASCII)  # With re.ASCII, a word also ends where Chinese text begins.


def _remove_repeated_marks(parent: Element, seen: set[str], allows_marks: bool = True) -> None:
    """Unmark each term (an <abbr>) that was already marked since the last heading, or that is in a heading or link.

    `seen` has the meanings that are already marked in the current section.
    """
    for child in parent:
        if child.tag in HEADINGS:
            seen.clear()
        if child.tag == "abbr":
            # An English term and its Chinese one share the explanation after the colon.
            meaning = child.get("title", "").split(COLON, 1)[-1]
            if allows_marks and meaning not in seen:
                seen.add(meaning)
            else:
                child.tag = "span"
                child.attrib = {}
        else:
            # The reader may never open a folded block, so its marks must not count for the text after it.
            seen_inside = set(seen) if child.tag == "details" else seen
            is_unmarked = child.tag in (*HEADINGS, "a", "summary", "th")
            _remove_repeated_marks(child, seen_inside, allows_marks and not is_unmarked)


def makeExtension(**settings: Any) -> Terms:  # noqa: N802 - Markdown looks for this name
    """What Markdown calls when a configuration names this module."""
    return Terms(**settings)
