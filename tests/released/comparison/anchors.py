"""A teacher's links into the site."""

from collections import Counter
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.released.comparison.release import Release
from tests.released.comparison.runs import Json, Meanings
from tests.released.comparison.versions import Version

PAGES = {
    "some-pages": ("contrast", "two-phase-commit", "commands", "lesson-ping", "lecture-paxos-1"),
    "whole-site": (),
}


@cache
def _site_of(version: Version, case: str) -> Json:
    with TemporaryDirectory() as folder:
        return version.call(Path(folder), "anchors.of_site", "site", PAGES[case])


def _anchors_offered(old: Version, case: str, folder: Path) -> dict[str, list[str]]:
    return {name: page["offered"] for name, page in _site_of(old, case).items()}


def compare_anchors(old: Release, today: Version, case: str, folder: Path) -> Meanings:
    """A teacher's slides link to every page, heading and figure of the site."""
    then, now = {}, {}
    pages_then = old.answer(_anchors_offered, case, folder)
    pages_now = _site_of(today, case)
    for name, offered in pages_then.items():
        ids = Counter(pages_now[name]["ids"] if name in pages_now else ())
        then[name], now[name] = True, name in pages_now
        for anchor in offered:
            then[f"{name}#{anchor}"], now[f"{name}#{anchor}"] = "one place", _places(ids[anchor])
    assert len(then) > len(pages_then) > 0
    return then, now


def _places(count: int) -> str:
    return {0: "nowhere", 1: "one place"}.get(count, "several places")
