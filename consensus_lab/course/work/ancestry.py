"""Records which earlier copies of a lesson a copy was continued from, so that a merge can tell a continuation.

A copy gains an *ancestor* whenever it is packed or exported, and whenever it takes all of an imported copy. The stored
progress lists them, with the oldest first. `site/pages/player/lesson/ancestry.js` does the same in the browser.
"""

import zlib
from collections.abc import Iterable, Mapping

from consensus_lab.grading.exercise_text import with_plain_line_ends

MOST_ANCESTORS = 100
"""A copy that is more trips behind than this is merged like any other."""

Fingerprint = dict[str, int]
"""The checksum of each file of a copy, by the file's name."""


def fingerprint(files: Mapping[str, str]) -> Fingerprint:
    """This uses CRC-32, because a page must be able to export its work without Python, and without https."""
    return {name: zlib.crc32(with_plain_line_ends(text).encode(errors="replace")) for name, text in files.items()}


def with_ancestors(known: Iterable[Fingerprint], *more: Fingerprint) -> list[Fingerprint]:
    """The latest of all these ancestors, without repeats."""
    unique = {frozenset(each.items()): each for each in (*known, *more)}
    return list(unique.values())[-MOST_ANCESTORS:]


def ancestor_with(files: Mapping[str, str], ancestors: Iterable[Fingerprint]) -> Fingerprint | None:
    """The first ancestor that had these very files. It may have had more, since not every module is carried along."""
    wanted = fingerprint(files).items()
    return next((each for each in ancestors if wanted <= each.items()), None)
