"""The parts of the home page: the opening tour, the ways through the course, and what its progress is measured by."""

import re
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from functools import cache
from html import escape
from pathlib import Path
from typing import Any

from consensus_lab.board.slide import Frame
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.board.svg.export import export_round
from consensus_lab.board.tour import Stop as TourStop
from consensus_lab.board.tour import tour_stops
from consensus_lab.board.tour_story import TOUR
from consensus_lab.course.steps.path import SideTrip, Stop, stops
from consensus_lab.course.steps.units import unit_named
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.site.chapters import (
    PATHS,
    address_of,
    chapters,
    title_of_stop,
    title_of_trip,
)
from consensus_lab.site.figures import FOLDER, poster_picture, rounds_script
from consensus_lab.site.page_frame import lessons_in_steps
from consensus_lab.site.sources import SOURCES, cache_by_language, read_page, read_yaml
from consensus_lab.site.workbench.escaping import json_attribute

TOUR_FILE = f"{FOLDER}/{TOUR}"
SHORT_PATH = re.compile(
    r'<div class="(?:map-note|course-path)[^>]* data-path="(?P<name>[\w-]+)"[^>]*>(?P<links>.*?)</div>', re.DOTALL
)
"""A note on the home page, whose links are the pages of a short path."""
CORE = "core"
"""The name of the course's path, as readers' browsers have stored it."""
USERS = "use"
"""The name of the short path through the menu's second tab, for readers who come without the protocols."""
MENU = ""
"""The name of the path that goes through all pages in the order of the menu."""


# -- the tour ----------------------------------------------------------------------------------------------------------


@cache_by_language
def _stops(name: str) -> list[TourStop]:
    """Play the tour once for each language. `name` is only the key of the cache.

    Until the visitor's first action no server has a log. Those rounds get a layout of their own, so they sit on a ring.
    """
    stops = tour_stops()
    opening_length = next(number for number, stop in enumerate(stops, 1) if stop.action)
    opening = Frame(tuple(stop.slide.scene for stop in stops[:opening_length]))
    on_ring = [TourStop(slide._replace(frame=opening), action) for slide, action in stops[:opening_length]]
    return [*on_ring, *stops[opening_length:]]


def tour_figure() -> str:
    """Return the HTML of the tour. Until `player/tour.js` has started, it is the first picture and all sentences."""
    stops = _stops(TOUR)
    first_slide = stops[0].slide
    sentences = "".join(f"<li>{escape(stop.slide.sentence)}</li>" for stop in stops[1:])
    return f"""<section class="tour" id="tour" data-rounds="{TOUR_FILE}" aria-labelledby="tour-title">
<h2 id="tour-title">{escape(first_slide.title)}</h2>
<div class="tour-picture">{poster_picture(first_slide, TOUR_FILE, alt=first_slide.sentence)}</div>
<p class="tour-sentence" aria-live="polite">{escape(first_slide.sentence)}</p>
<noscript><ol>{sentences}</ol></noscript>
</section>"""


def tour_files() -> dict[str, str]:
    """Return the files that the tour loads, by their paths relative to the page."""
    stops = _stops(TOUR)
    rounds = []
    for slide, action in stops:
        exported = export_round(slide, cursor=0)  # The tour has no diagram of steps, into which a cursor would point.
        if action is not None:
            # A click on the node that the step is about does the same as the button.
            exported["action"] = {"label": action.label, "node": action.choice.actor}
        rounds.append(exported)
    # The visitor may choose the value of the first action. That is a write, whose label ends with the usual value.
    first_action = next(exported["action"] for exported in rounds if "action" in exported)
    first_action["value"] = first_action["label"].split()[-1]
    first_slide = stops[0].slide
    files = {
        f"{TOUR_FILE}.svg": svg(first_slide, WIDE, standalone=True),
        f"{TOUR_FILE}.narrow.svg": svg(first_slide, NARROW, standalone=True),
    }
    # To keep the home page light, each size has its own file, which has that size's pictures under the key "wide".
    for size in ("wide", "narrow"):
        in_one_size = [exported | {"wide": exported[size]} for exported in rounds]
        for exported in in_one_size:
            del exported["narrow"]  # The page then uses the one picture for both sizes.
        files[f"{TOUR_FILE}.{size}.js"] = rounds_script(f"{TOUR} {size}", {"rounds": in_one_size})
    return files


# -- short paths -------------------------------------------------------------------------------------------------------


@reading_once()
def path_neighbors(home: str, page: str, titles: Mapping[str, str], skipped: set[str]) -> str:
    """Return what the paths add to the end of a page. `home` is the text of the home page.

    Each path that has this page adds a hidden element, which names the pages before and after it. `player/paths.js`
    uses that of the reader's path for the links at the foot of the page. A short path begins and ends at the home page.
    All paths leave out the `skipped` pages.
    """
    # The home page has the map instead of a box of side trips, and the last page has them in its finale.
    is_last_page = page == stops()[-1].page
    added = "" if page == "index" or is_last_page else _side_trips_after(page)
    paths = {CORE: _route_through(page), USERS: _pages_in_tab(PATHS[-1]), **short_paths(home)}
    for name, pages in paths.items():
        if page in pages:
            neighbors = _neighbors(page, ["index", *pages, "index"], skipped)
            if name == CORE and any(stop.entrance and stop.page == page for stop in stops()):
                neighbors["prev"] = "index"  # The reader may have begun here.
            added += _neighbors_element(name, neighbors, titles, ends_path=is_last_page)
    menu = _menu()
    if page in menu[1:-1]:
        # The theme's own links follow the menu, so only those that lead to a skipped page need to be replaced.
        usual = _neighbors(page, menu, skipped=())
        wanted = _neighbors(page, menu, skipped)
        changed = {direction: neighbor for direction, neighbor in wanted.items() if neighbor != usual[direction]}
        if changed:
            added += _neighbors_element(MENU, changed, titles)
    return added


def short_paths(home: str) -> dict[str, list[str]]:
    """Return the pages of each short path on the home page, by the path's name."""
    paths: dict[str, list[str]] = {}
    for row in SHORT_PATH.finditer(home):
        paths.setdefault(row["name"], []).extend(re.findall(r"\]\(([\w-]+)\.md\)", row["links"]))
    return paths


@reading_once()
def pages_of_lessons_in_steps() -> set[str]:
    """Return the pages of the lessons whose steps are in a chapter. This reads every chapter."""
    pages = set()
    for chapter in chapters():
        text = read_page(SOURCES / "pages" / f"{chapter.page}.md")
        pages |= {f"lesson-{name}" for name in lessons_in_steps(text)}
    return pages


@cache
def _menu() -> list[str]:
    return _pages_in_menu(read_yaml(SOURCES / "mkdocs.yml")["nav"])


@cache
def _pages_in_tab(title: str) -> list[str]:
    return _pages_in_menu([tab for tab in read_yaml(SOURCES / "mkdocs.yml")["nav"] if title in tab])


def _pages_in_menu(entry: str | list[Any] | dict[str, Any]) -> list[str]:
    """Return the pages below an entry of mkdocs.yml's menu, in which "LESSON name" stands for a lesson's page."""
    if isinstance(entry, str):
        return [entry.removesuffix(".md").replace("LESSON ", "lesson-")]
    children = entry.values() if isinstance(entry, dict) else entry
    return [page for child in children for page in _pages_in_menu(child)]


def _neighbors(page: str, pages: Sequence[str], skipped: Collection[str]) -> dict[str, str]:
    """Return the nearest pages before and after `page` that are not skipped, under the theme's names for them."""
    visited = [other for other in pages if other == page or other not in skipped]
    position = visited.index(page)
    return {"prev": visited[position - 1], "next": visited[position + 1]}


def _neighbors_element(
    path: str, neighbors: Mapping[str, str], titles: Mapping[str, str], ends_path: bool = False
) -> str:
    attributes = f'data-on-path="{path}"'
    if ends_path:
        attributes += " data-ends-path"
    for direction, neighbor in neighbors.items():
        title = tr("Home") if neighbor == "index" else titles[neighbor]
        if neighbor.startswith("lesson-"):  # Its number alone would confuse, since the path has another order.
            lesson = find_lesson(neighbor.removeprefix("lesson-"))
            title = lesson.title if lesson.is_project else tr("Lesson: {title}", title=lesson.title)
        attributes += f' data-{direction}="{neighbor}.html" data-{direction}-title="{escape(title)}"'
    return f"\n\n<div hidden {attributes}></div>\n"


def _side_trips_after(page: str) -> str:
    """Return a box with the side trips of the stops on this page, if they have any."""
    trips = [trip for stop in stops() if stop.page == page for trip in stop.side_trips]
    if not trips:
        return ""
    elsewhere = [trip for trip in trips if trip.page != page]
    links = "\n".join(f'<a href="{address_of(trip)}">{escape(title_of_trip(trip))}</a>' for trip in elsewhere)
    words = tr("**Side trips.** These pages fit here, but nothing on the path depends on them.")
    row = f'<div class="course-path side-trips" markdown>\n\n{links}\n\n</div>'
    return f'\n\n<div class="path-invitation screen" data-search-exclude markdown>\n\n{words}\n\n{row}\n\n</div>\n'


def _route_through(page: str) -> list[str]:
    """Return the pages of the course's path. If `page` is on a side trip, the route includes that trip."""
    route = []
    path = stops()
    for stop in path:
        route += _pages_of(stop)
        for trip in stop.side_trips:
            is_after_the_end = stop == path[-1]  # These trips follow each other, as they do in `learn`.
            if page in _pages_of(trip) or is_after_the_end:
                route += _pages_of(trip)
    return [other for other in dict.fromkeys(route) if other != "index"]


def _pages_of(place: Stop | SideTrip) -> list[str]:
    return [place.page, _page_of_lesson(place.lesson)] if place.lesson else [place.page]


def _page_of_lesson(name: str) -> str:
    return f"lesson-{Lesson(Path(name)).short}"


# -- progress ----------------------------------------------------------------------------------------------------------


@reading_once()
def course_outline() -> str:
    """Return a hidden element that tells `player/progress.js` what there is to do at each place on the map.

    It also lists the pages that are chapters, which get a mark in the menu.
    """
    units = []
    for stop in stops():
        kind = "optional" if stop.optional else "stop"
        units.append(_outline_of(stop, title_of_stop(stop), "entrance" if stop.entrance else kind))
        for trip in stop.side_trips:
            if trip.lesson or trip.unit:
                units.append(_outline_of(trip, title_of_trip(trip), "side trip"))
        units += [_outline_of_project(find_lesson(project.lesson)) for project in stop.projects]
    pages = " ".join(chapter.page for chapter in chapters())
    return f'\n\n<div hidden data-outline={json_attribute(units)} data-chapters="{pages}"></div>\n'


def _outline_of(place: Stop | SideTrip, title: str, kind: str) -> dict[str, object]:
    """Every page has the whole outline, so a task is only a list of its lesson, its step and its exercise."""
    outline: dict[str, object] = {"address": address_of(place), "title": title, "kind": kind, "tasks": []}
    with suppress(BadInput):  # The lesson's own pages report the mistake.
        if place.lesson:
            outline |= {"lesson": place.lesson, "tasks": _exercises_as_tasks(find_lesson(place.lesson))}
        if place.unit:
            outline["name"] = place.unit
            outline["tasks"] = [(lesson.name, step.name, step.exercise) for lesson, step in unit_named(place.unit).main]
    return outline


def _outline_of_project(project: Lesson) -> dict[str, object]:
    return {
        "address": f"lesson-{project.short}.html",
        "title": re.sub(r"^\w+(?:: |：)", "", project.title),  # The button says "project" itself.
        "kind": "project",
        "lesson": project.name,
        "tasks": _exercises_as_tasks(project),
    }


def _exercises_as_tasks(lesson: Lesson) -> list[tuple[str, str, str]]:
    with suppress(BadInput):  # The lesson's own page reports the mistake.
        return [(lesson.name, "", exercise.name) for exercise in lesson.required]
    return []


# -- a teacher's lessons -----------------------------------------------------------------------------------------------


def with_own_lessons(home: str, own: Sequence[Lesson]) -> str:
    """Return the home page with a teacher's lessons below the map, so that their points are shown there."""
    if not own:
        return home
    links = "".join(f'<li><a href="lesson-{lesson.short}.html">{escape(lesson.title)}</a></li>' for lesson in own)
    section = f'### {tr("From your teacher")} {{#own-lessons}}\n\n<ul class="course-path">{links}</ul>\n\n'
    return home.replace("<!-- own lessons -->", section)
