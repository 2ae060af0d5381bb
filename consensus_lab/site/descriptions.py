"""The description of a page, which search engines show below its title."""

from __future__ import annotations

import re

from consensus_lab.site.sources import body_of, with_entry

LONGEST = 160
"""Search engines cut what is longer."""


def described(text: str) -> str:
    """The page with a description in its front matter: its own, or else its first sentences."""
    return with_entry(text, "description", first_sentences(body_of(text)))


def first_sentences(text: str) -> str:
    """As many sentences of the first paragraph as fit, without their Markdown.

    The theme puts them into an attribute as they are, so they may hold no double quote.
    """
    paragraphs = re.split(r"\n\s*\n", re.sub(r"^# .*", "", text, count=1, flags=re.MULTILINE))
    prose = next((part for part in paragraphs if re.match(r"[^\W\d_]|[*`\[]", part)), "")
    words = re.sub(r"\[([^\]]*)\]\([^)]*\)|[*`]", lambda found: found[1] or "", " ".join(prose.split())).replace(
        '"', "'"
    )
    ends = [found.end() for found in re.finditer(r"[.?!](?= |$)|[。？！]", words) if found.end() <= LONGEST]
    if ends:
        return words[: ends[-1]]
    return words if len(words) <= LONGEST else words[: LONGEST - 1].rsplit(" ", 1)[0].rstrip(" ,;:") + "…"
