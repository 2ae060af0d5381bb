"""The chapters of the course. Their order comes from the menu in `site/mkdocs.yml`."""

from functools import cache
from typing import NamedTuple

from consensus_lab.course.steps.path import Destination, SideTrip, Stop, stops
from consensus_lab.course.steps.units import unit_named
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.sentences import language, tr, translated
from consensus_lab.site.sources import SOURCES, read_yaml

PATHS = ("Build consensus", "Use ZooKeeper")
"""The two halves of the course. Each is a tab of the menu, which is divided into parts that list the chapters."""


class Chapter(NamedTuple):
    """One chapter. Its title, path and part are the menu's English words, which `tr` translates."""

    number: int  # Only the book shows it, because the path and the lessons have other orders.
    page: str  # the name of its file, without .md
    title: str
    path: str  # one of PATHS
    part: str  # the heading of its group of chapters within that path


@cache
def chapters() -> tuple[Chapter, ...]:
    """Return the chapters of both halves, numbered from 1 in the order of the menu."""
    numbered_chapters: list[Chapter] = []
    for tab in read_yaml(SOURCES / "mkdocs.yml")["nav"]:
        for path in PATHS:
            for part_entry in tab.get(path, ()):
                # Each entry of the menu is a dict with one item, which maps a title to a file or to further entries.
                part, entries = part_entry.popitem()
                for entry in entries:
                    # Only a chapter is a dict, and we skip all strings. These are the placeholders for lessons.
                    if isinstance(entry, dict):
                        title, file = entry.popitem()
                        numbered_chapters.append(
                            Chapter(len(numbered_chapters) + 1, file.removesuffix(".md"), title, path, part)
                        )
    return tuple(numbered_chapters)


def title_of_stop(stop: Stop) -> str:
    """Return what the site calls a stop of the course's path, in the current language."""
    if stop.own_system is not None:
        name = translated(stop.own_system.name)
        title = tr("Your {system}", system=name)
        return title if name.isascii() else title.replace(f" {name}", name)  # Chinese spaces only a Latin name.
    if stop.unit and stop.unit != stop.lesson:  # Such a unit may be only a part of its chapter.
        return unit_named(stop.unit).title
    titles = {chapter.page: tr(chapter.title) for chapter in chapters()}
    return titles[stop.page] if stop.lesson else tr("The tour")


def title_of_trip(trip: SideTrip) -> str:
    """Return what the site calls a side trip, in the current language."""
    if trip.title:
        return translated(trip.title)
    if is_later_unit(trip):
        return unit_named(trip.unit).title
    titles = {chapter.page: tr(chapter.title) for chapter in chapters()}
    return titles.get(trip.page) or find_lesson(trip.lesson).title


def is_later_unit(destination: Destination) -> bool:
    """Return whether this unit begins in the middle of its page, below another unit."""
    return bool(destination.unit and destination.anchor)


def anchor_of_unit(name: str) -> str:
    return f"unit-{name}"


def address_of(destination: Destination) -> str:
    """Return the link to a stop or a side trip. A later unit begins at the heading that introduces its first step."""
    if is_later_unit(destination):
        return f"{destination.page}.html#{anchor_of_unit(destination.unit)}"
    return destination.address()


@cache
def map_entries() -> dict[str, dict[str, str]]:
    """Return what the map of the course has for each chapter and stop: an emblem, and a question in each language."""
    return dict(read_yaml(SOURCES / "map.yml"))


def question_of(page: str) -> str:
    """Return the question that the map of the course asks about a chapter, in the current language."""
    return map_entries().get(page, {}).get(language(), "")


def emblem(page: str) -> str:
    """Return the small SVG picture that stands for a chapter."""
    shapes = map_entries().get(page, {}).get("emblem", "")
    return f'<svg class="emblem" viewBox="0 0 88 56" aria-hidden="true">{shapes}</svg>'


def above_title(page: str) -> str:
    """Return the line with a chapter's role, part and emblem. For a page that is not a chapter, return ""."""
    for chapter in chapters():
        if chapter.page == page:
            label = tr("On the path") if any(stop.page == page for stop in stops()) else tr("A side trip")
            return (
                f'\n<p class="chapter-number" data-search-exclude><b>{label}</b> '
                f"<span>{tr(chapter.part)}</span>{emblem(page)}</p>\n\n"
            )
    return ""
