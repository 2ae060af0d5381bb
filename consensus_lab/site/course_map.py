"""The map on the home page. The path is its line, and side trips and projects hang off their stops."""

from html import escape

from consensus_lab.course.steps.path import Destination, Stop, stops
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.language.sentences import tr
from consensus_lab.site.chapters import (
    PATHS,
    address_of,
    chapters,
    emblem,
    is_later_unit,
    question_of,
    title_of_stop,
    title_of_trip,
)


def half_of_map(*words: str) -> str:
    """Return the HTML of one half of the path. `player/progress.js` fills in what is done.

    The page's marker passes the half's name word by word, as in ("Build", "consensus").
    """
    path = stops()
    items = [_stop_html(stop, is_last=stop == path[-1]) for stop in path if _half_of(stop) == " ".join(words)]
    return f'<ol class="course-path map-line" data-search-exclude>{"".join(items)}</ol>'


def _half_of(stop: Stop) -> str:
    """The tour is in no chapter, and begins the first half."""
    return next((chapter.path for chapter in chapters() if chapter.page == stop.page), PATHS[0])


def name_on_map(place: Destination) -> str:
    """Return the key of a place's emblem and question in `site/map.yml`."""
    return place.unit if is_later_unit(place) else place.anchor or place.page


def _stop_html(stop: Stop, *, is_last: bool) -> str:
    name = name_on_map(stop)
    title = tr("{title} (optional)", title=title_of_stop(stop)) if stop.optional else title_of_stop(stop)
    link = (
        f'<a class="map-stop" href="{address_of(stop)}">{emblem(name)}<b class="entry"></b>'
        f"<strong>{escape(title)}</strong> <small>{escape(question_of(name))}</small></a>"
    )
    branches = "".join(_branches_of(stop))
    if branches:
        branches = f'<ul class="map-branches">{branches}</ul>'
    end = f'<span class="map-end">{tr("Finish line")}</span>' if is_last else ""
    opening_tag = '<li class="map-system">' if stop.system else "<li>"
    return f"{opening_tag}{link}{branches}{end}</li>"


def _branches_of(stop: Stop) -> list[str]:
    """A lesson with steps is done in its chapter, so only the other lessons get links of their own."""
    branches = []
    for trip in stop.side_trips:
        question = question_of(name_on_map(trip))
        tooltip = f' title="{escape(question)}"' if question else ""
        opening_tag = '<li class="map-featured">' if trip.featured else "<li>"
        branches.append(f'{opening_tag}<a href="{address_of(trip)}"{tooltip}>{escape(title_of_trip(trip))}</a></li>')
        if trip.lesson and not trip.unit:
            branches.append(_lesson_html(trip.lesson))
    return branches + [_lesson_html(project.lesson) for project in stop.projects]


def _lesson_html(name: str) -> str:
    lesson = find_lesson(name)
    title = lesson.title if lesson.is_project else tr("Lesson: {title}", title=lesson.title)
    kind = "map-project" if lesson.is_project else "map-lesson"
    return f'<li class="{kind}"><a href="lesson-{lesson.short}.html">{escape(title)}</a></li>'
