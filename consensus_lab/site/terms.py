"""An extension of Markdown that marks the terms of the glossary with their meanings, once in each section.

The extension `abbr` finds whole words only, and Chinese has no spaces between words. So here a Chinese term is found
wherever its letters stand. The glossary has it before the colon: `*[ballot]: 提案编号：...` marks both words.
"""

from __future__ import annotations

import re
from typing import Any
from xml.etree.ElementTree import Element

from markdown import Markdown
from markdown.extensions.abbr import AbbrExtension, AbbrTreeprocessor

COLON = "："
HEADINGS = ("h1", "h2", "h3", "h4", "h5", "h6")


class Terms(AbbrExtension):
    """Reads the glossary as `abbr` does, and marks more."""

    def extendMarkdown(self, md: Markdown) -> None:  # noqa: N802 - Markdown calls it so
        super().extendMarkdown(md)
        md.treeprocessors.register(Marker(md, self.abbrs), "abbr", 7)  # in place of its own


class Marker(AbbrTreeprocessor):
    """Marks English and Chinese terms in the text of a page."""

    def run(self, root: Element) -> None:
        for english, meaning in list(self.abbrs.items()):
            chinese, colon, explained = meaning.partition(COLON)
            if colon:  # of a singular and its plural, the singular comes first
                self.abbrs.setdefault(chinese, f"{english}{COLON}{explained}")
        if self.abbrs:
            terms = sorted(self.abbrs, key=len, reverse=True)  # the longer of two that begin alike
            words = (rf"\b{re.escape(term)}\b" if term.isascii() else re.escape(term) for term in terms)
            self.RE = re.compile("|".join(words), re.ASCII)  # so a word ends where Chinese begins
            self.iter_element(root)
            _thin_out(root, set())


def _thin_out(parent: Element, seen: set[str], plain: bool = False) -> None:
    """Keep only the first mark of each meaning after a heading. Headings and links are `plain`: they keep none.

    A mark inside a folded block does not count for the text after it, because the reader may never have seen it.
    """
    for child in parent:
        if child.tag in HEADINGS:
            seen.clear()
        if child.tag != "abbr":
            inside = set(seen) if child.tag == "details" else seen
            _thin_out(child, inside, plain or child.tag in (*HEADINGS, "a", "summary", "th"))
        elif plain or (meaning := child.get("title", "").split(COLON, 1)[-1]) in seen:
            child.tag, child.attrib = "span", {}
        else:
            seen.add(meaning)


def makeExtension(**settings: Any) -> Terms:  # noqa: N802 - Markdown looks for this name
    """What Markdown calls when a configuration names this module."""
    return Terms(**settings)
