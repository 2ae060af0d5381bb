"""Where the ending of a unit leads: to one next place, and to the side trips and projects of its stop.

`player/step/onward.js` shows this below an ending, and below the card of a real system.
"""

from typing import TypedDict

from consensus_lab.course.steps.path import (
    Stop,
    destination_of,
    last_project,
    offered_projects,
    path_units,
    stop_of,
    stops,
    stops_after,
    unit_after,
)
from consensus_lab.course.steps.units import Unit
from consensus_lab.grading.lessons import Lesson
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.site.chapters import address_of, title_of_stop, title_of_trip


class Link(TypedDict):
    address: str
    label: str


class WayOnward(TypedDict, total=False):
    next: Link
    skip: Link  # to the stop after the next one, if that may be skipped
    trips: list[Link]
    projects: list[Link]  # to their first stages
    basis: Link  # if `next` is a project, the chapter that prepares for it
    lastProject: Link
    endsPath: bool
    isBelow: bool  # whether `next` is the card that follows on the same page


@reading_once()
def way_onward(unit: Unit) -> WayOnward:
    """Return nothing for a teacher's own lesson, which is off the path."""
    if destination_of(unit) is None:
        return {}
    # The card of a real system stands in the ending before it, so the way leads on from there.
    ahead = list(stops_after(unit))
    system_stops = [ahead.pop(0)] if ahead and ahead[0].system else []
    way = _along_the_path(ahead) if ahead else _beyond_the_path(unit)
    stop = stop_of(unit)
    if stop is None:
        return way

    trips = [trip for each in (stop, *system_stops) for trip in each.side_trips]
    way["trips"] = [Link(address=address_of(trip), label=title_of_trip(trip)) for trip in trips]
    way["endsPath"] = not ahead
    if offers := offered_projects(unit):
        way["projects"] = [Link(address=_first_stage(project), label=offer) for offer, project in offers]
        way |= _where_the_projects_end()
    return way


def way_to_card(stop: Stop) -> WayOnward:
    """An ending leads to the real system below it, whose card then has the whole `way_onward`."""
    return {"next": _next(f"#{stop.anchor}", title_of_stop(stop)), "isBelow": True}


def _next(address: str, title: str) -> Link:
    return Link(address=address, label=tr("Next: {title}", title=title))


def _along_the_path(ahead: list[Stop]) -> WayOnward:
    way: WayOnward = {"next": _next(address_of(ahead[0]), title_of_stop(ahead[0]))}
    if ahead[0].optional and len(ahead) > 1:
        way["skip"] = Link(address=address_of(ahead[1]), label=tr("Skip to {title}", title=title_of_stop(ahead[1])))
    return way


def _beyond_the_path(unit: Unit) -> WayOnward:
    """The last stop leads to a whole protocol. So do its side trips, after they have followed each other."""
    following = None if stop_of(unit) else unit_after(unit)
    for trip in stops()[-1].side_trips:
        if following and trip.unit == following.name:
            return {"next": _next(address_of(trip), title_of_trip(trip))}

    for earlier in reversed(path_units()):
        offers = offered_projects(earlier)
        stop = stop_of(earlier)
        if offers and stop:
            offer, project = offers[0]
            basis = Link(address=address_of(stop), label=title_of_stop(stop))
            return {"next": _next(_first_stage(project), offer), "basis": basis, **_where_the_projects_end()}
    return {}


def _first_stage(project: Lesson) -> str:
    return f"lesson-{project.short}.html#stage-1"


def _where_the_projects_end() -> WayOnward:
    lesson = last_project()
    if lesson is None:
        return {}
    label = tr("project {number}", number=int(lesson.name[:2]))
    return {"lastProject": Link(address=f"lesson-{lesson.short}.html", label=label)}
