"""The chapters of the course. Their order, and so their numbers, come from the menu in `site/mkdocs.yml`."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from consensus_lab.site.sources import SOURCES

PATHS = ("Build consensus", "Use ZooKeeper")


@dataclass(frozen=True)
class Chapter:
    """`page` is its file without .md. Title, path and part are the menu's English words, which `tr` translates."""

    number: int
    page: str
    title: str
    path: str
    part: str


@cache
def chapters() -> tuple[Chapter, ...]:
    """The pages in the parts of both paths, numbered from 1. Lessons and a path's overview are not chapters."""
    import yaml  # mkdocs brings it: without the extra `site`, the build says what to install

    menu = yaml.safe_load((SOURCES / "mkdocs.yml").read_text(encoding="utf-8"))["nav"]
    parts = [(path, *part.popitem()) for tab in menu for path in PATHS for part in tab.get(path, ())]
    pages = [(*line.popitem(), path, part) for path, part, lines in parts for line in lines if isinstance(line, dict)]
    return tuple(
        Chapter(number, file.removesuffix(".md"), title, path, part)
        for number, (title, file, path, part) in enumerate(pages, 1)
    )
