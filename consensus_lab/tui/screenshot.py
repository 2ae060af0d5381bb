"""A picture of the screen as SVG, in which Chinese text has its true width."""

from __future__ import annotations

import re
from html import unescape

from consensus_lab.language.line_breaks import columns, is_wide

WORDS_IN_SVG = re.compile(r'textLength="([\d.]+)"([^>]*>)([^<]+)<')


def with_wide_characters(picture: str) -> str:
    """Rich gives each character one column in an SVG, so wide ones are given their room here."""
    return WORDS_IN_SVG.sub(_with_room, picture) if is_wide(picture) else picture


def _with_room(found: re.Match[str]) -> str:
    """Words in a picture, as wide as the columns that they take."""
    length, rest, words = found.groups()
    text = unescape(words)
    return f'textLength="{float(length) / len(text) * columns(text):g}"{rest}{words}<'
