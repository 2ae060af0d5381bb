"""The path through the course, which the file path.toml beside the built-in lessons states, and its side trips.

The steps follow it from unit to unit. `learn` grades whole lessons, so it follows the path from lesson to lesson.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace

from consensus_lab.course.steps.units import Unit, has_steps, listed_units, units
from consensus_lab.grading.lessons import PATH, Lesson, course, lessons
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import translated
from consensus_lab.plugins.descriptor import OwnSystem, descriptor, from_toml
from consensus_lab.scenarios.reading_once import once_per_reading


@dataclass(frozen=True)
class Destination:
    """A page, and what there is to do on it."""

    page: str  # the name of a page of the site, without .md
    anchor: str = ""  # if it is only a part of that page; a page's later units begin at their first step by default
    lesson: str = ""  # the name of a lesson's folder; the path names each lesson once
    unit: str = ""  # by default `lesson`, if that is a unit of its own

    def address(self, suffix: str = ".html") -> str:
        return f"{self.page}{suffix}#{self.anchor}" if self.anchor else f"{self.page}{suffix}"


@dataclass(frozen=True)
class SideTrip(Destination):
    """It is off the path. The terminal offers it only if it has a unit or a lesson."""

    title: str = ""  # if it is only a section of its page; show it through `translated`
    featured: bool = False  # whether so many people come for it that the start page always shows it


@dataclass(frozen=True)
class Project:
    """A project that hangs off a stop. It is no part of the order in which `learn` follows the path."""

    lesson: str  # the name of its folder
    offer: str = ""  # if the stop's ending invites the learner to its first stage; show it through `translated`
    leads_to: str = ""  # the project that builds on it; without one, an offered project leads back to the path


@dataclass(frozen=True)
class Stop(Destination):
    """A unit, or a real system on the learner's rules. The tour is the stop that is neither."""

    system: str = ""  # the name of a subject whose descriptor has the table `own_system`
    program: str = ""  # a key of that descriptor's `own_programs`, if the stop runs such a program on the system
    optional: bool = False  # whether it may be skipped
    entrance: str = ""  # the title of the subject that begins here, if one may begin here without the earlier stops
    side_trips: tuple[SideTrip, ...] = ()
    projects: tuple[Project, ...] = ()

    @property
    def own_system(self) -> OwnSystem | None:
        if not self.system:
            return None
        subject = descriptor(self.system)
        return subject.own_programs.get(self.program) if self.program else subject.own_system

    @property
    def side_lessons(self) -> list[str]:
        return [trip.lesson for trip in self.side_trips if trip.lesson]

    @property
    def side_units(self) -> list[str]:
        return [trip.unit for trip in self.side_trips if trip.unit]


@dataclass(frozen=True)
class _PathFile:
    stop: tuple[Stop, ...] = ()


class _Installation:
    """Fits the destinations, one after the other, to the lessons that are installed."""

    def __init__(self) -> None:
        self._lessons = {lesson.name for lesson in lessons()}
        self._units = _built_in_units()
        self._pages_with_units: set[str] = set()

    def has(self, project: Project) -> bool:
        return project.lesson in self._lessons

    def fit[Located: Destination](self, destination: Located) -> Located | None:
        """None if there is nothing left to do there."""
        if not destination.lesson and not destination.unit:
            return destination
        lesson = destination.lesson if destination.lesson in self._lessons else ""
        unit = self._units.get(destination.unit or lesson)
        if unit is None:
            return replace(destination, unit="") if lesson else None
        anchor = destination.anchor
        if not anchor and unit.file and destination.page in self._pages_with_units:
            first_step = unit.file.steps[0].partition("/")[2]
            anchor = f"step-{first_step}"
        self._pages_with_units.add(destination.page)
        return replace(destination, lesson=lesson, unit=unit.name, anchor=anchor)


@once_per_reading
def stops() -> tuple[Stop, ...]:
    """The stops in their order. A teacher's kit may have only some of the lessons, and then the others are left out."""
    built_in = lessons()
    if not built_in or not built_in[0].folder.with_name(PATH).is_file():
        return ()
    installation = _Installation()
    kept = []
    is_previous_kept = True
    for stated in from_toml(_PathFile, built_in[0].folder.with_name(PATH)).stop:
        stop = installation.fit(stated)
        if stated.system and not (is_previous_kept and stated.own_system):  # It needs the unit that leads to it.
            stop = None
        is_previous_kept = stop is not None
        if stop is not None:
            trips = [installation.fit(trip) for trip in stop.side_trips]
            projects = tuple(filter(installation.has, stop.projects))
            kept.append(replace(stop, side_trips=tuple(filter(None, trips)), projects=projects))
    return tuple(kept)


def _is_at(work: Unit | Lesson, destination: Destination) -> bool:
    """A user's lesson is never on the path, whatever its name is."""
    if isinstance(work, Unit):
        return destination.unit == work.name and not work.lessons[0].own
    return destination.lesson == work.name and not work.own


def destination_of(work: Unit | Lesson) -> Destination | None:
    """The stop or the side trip that has this unit or lesson."""
    destinations = [each for stop in stops() for each in (stop, *stop.side_trips)]
    return next((each for each in destinations if _is_at(work, each)), None)


def stop_of(work: Unit | Lesson) -> Stop | None:
    """None for what is off the path."""
    return next((stop for stop in stops() if _is_at(work, stop)), None)


def is_optional(work: Unit | Lesson) -> bool:
    stop = stop_of(work)
    return stop is not None and stop.optional


def _position(work: Unit | Lesson, path: tuple[Stop, ...]) -> int | None:
    """The index of the stop that has this unit or lesson, or offers it as a side trip."""
    for index, stop in enumerate(path):
        if any(_is_at(work, each) for each in (stop, *stop.side_trips)):
            return index
    return None


def stops_after(work: Unit | Lesson) -> tuple[Stop, ...]:
    """The rest of the path. A side trip returns to it after the stop that has offered it."""
    path = stops()
    index = _position(work, path)
    return () if index is None else path[index + 1 :]


def stops_after_project(project: Lesson) -> tuple[Stop, ...]:
    """The rest of the path, if this project leads back to it."""
    return _detours(stops()).get(project.name, ())


def _detours(path: tuple[Stop, ...]) -> dict[str, tuple[Stop, ...]]:
    """The projects that lead back to the path, each with the stops that are still ahead."""
    detours = {}
    for index, stop in enumerate(path):
        ahead = path[index + 1 :]
        for project in stop.projects:
            if project.offer and not project.leads_to and any(later.lesson for later in ahead):
                detours[project.lesson] = ahead
    return detours


# -- from unit to unit -------------------------------------------------------------------------------------------------


def _built_in_units() -> Mapping[str, Unit]:
    built_in = set(lessons())
    return {unit.name: unit for unit in units() if unit.lessons[0] in built_in}


def _units_named(names: list[str]) -> list[Unit]:
    by_name = _built_in_units()
    return [by_name[name] for name in names if name in by_name]


def path_units() -> list[Unit]:
    """The units of the path, in its order."""
    return _units_named([stop.unit for stop in stops()])


def units_with(lesson: Lesson) -> list[Unit]:
    """The units that have a lesson's steps: first those of the path in its order, and then the side trips."""
    listed = [unit for unit in listed_units() if lesson in unit.lessons]
    if not listed:
        return [Unit(lesson.name, (lesson,))] if has_steps(lesson) else []
    path = stops()
    order = [stop.unit for stop in path] + [name for stop in path for name in stop.side_units]
    order += [unit.name for unit in listed]
    return sorted(listed, key=lambda unit: order.index(unit.name))


def unit_after(unit: Unit) -> Unit | None:
    """The next unit of the path. After its end, the last stop's side trips follow each other."""
    ahead = [stop.unit for stop in stops_after(unit) if stop.unit]
    if not ahead and destination_of(unit):
        ahead = stops()[-1].side_units
        if unit.name in ahead:
            ahead = ahead[ahead.index(unit.name) + 1 :]
    return next(iter(_units_named(ahead)), None)


def side_units(unit: Unit) -> list[Unit]:
    """The units that are offered as side trips at the end of this one, with those of a real system that follows."""
    stop = stop_of(unit)
    if stop is None:
        return []
    systems = [following for following in stops_after(unit)[:1] if following.system]
    return _units_named([name for each in (stop, *systems) for name in each.side_units])


def system_stop_for(unit: Unit) -> Stop | None:
    """The real system that a unit's ending offers to run.

    That is the next stop, if it is one. A unit in which the learner writes a part of a server offers an earlier system
    again. Raises BadInput.
    """
    path = stops()
    index = _position(unit, path)
    if index is None:
        return None
    if _is_at(unit, path[index]) and index + 1 < len(path) and path[index + 1].system:
        return path[index + 1]
    if any(step.side == "server" and step.exercise for _, step in unit.main):
        return next((stop for stop in path[:index] if stop.system and not stop.program), None)
    return None


# -- from lesson to lesson ---------------------------------------------------------------------------------------------


def path_lessons() -> list[Lesson]:
    """The lessons of the path, in its order."""
    return _lessons_named([stop.lesson for stop in stops()])


def lesson_after(lesson: Lesson) -> Lesson | None:
    """The next lesson of the path. After the last one come the remaining side trips, and then all other lessons."""
    path = stops()
    sequels = [project.leads_to for stop in path for project in stop.projects if project.lesson == lesson.name]
    ahead = stops_after(lesson) or stops_after_project(lesson)
    following = _lessons_named([*sequels, *(stop.lesson for stop in ahead)])
    if following:
        return following[0]
    last = max((index for index, stop in enumerate(path) if stop.lesson), default=0)
    # A project that leads back to the path must not follow its end, or the course would go in a circle.
    mentioned = [*_lessons_at(path), *(other for other in course() if other.name in _detours(path))]
    order = [*_lessons_at(path[last:]), *(other for other in course() if other not in mentioned)]
    projects = {project.lesson for stop in path for project in stop.projects}
    if lesson not in mentioned and lesson.name not in projects:  # A teacher's lesson prepares for none of our projects.
        order = [other for other in order if other.name not in projects]
    if lesson in order:
        order = order[order.index(lesson) + 1 :]
    elif lesson not in mentioned:  # It is a user's lesson in some other folder.
        return None
    return order[0] if order else None


def side_lessons(lesson: Lesson) -> list[Lesson]:
    """The lessons that are offered as side trips at the end of this one."""
    stop = stop_of(lesson)
    return _lessons_named(stop.side_lessons) if stop else []


def system_for(lesson: Lesson) -> OwnSystem | None:
    """The real system that a lesson offers to run: the one to which it leads, or one that came before it."""
    path = stops()
    index = _position(lesson, path)
    if index is None:
        return None
    if _is_at(lesson, path[index]) and index + 1 < len(path) and path[index + 1].system:
        return path[index + 1].own_system
    return next((stop.own_system for stop in path[: index + 1] if stop.system and not stop.program), None)


def offered_projects(work: Unit | Lesson) -> list[tuple[str, Lesson]]:
    """The projects whose first stage is offered at the end of this unit or lesson, each after the offer's words."""
    stop = stop_of(work)
    offers = {project.lesson: project.offer for project in stop.projects if project.offer} if stop else {}
    return [(translated(offers[lesson.name]), lesson) for lesson in _lessons_named(list(offers))]


def last_project() -> Lesson | None:
    """The project in which the others end, which hangs off the last stop. None in a kit that stops before it."""
    names = [project.lesson for stop in stops()[-1:] for project in stop.projects if not project.offer]
    return next(iter(_lessons_named(names)), None)


def next_project(find: Callable[[Lesson], Workbook | None]) -> Lesson | None:
    """Where the path's end leads: to the last project, or first to an unfinished one on which that builds.

    `find` returns the learner's copy of a lesson.
    """
    goal = last_project()
    if goal is None:
        return None
    for earlier in course():
        if earlier.is_project and earlier.name in goal.uses:
            book = find(earlier)
            if book is None or not book.is_finished:
                return earlier
    return goal


def _lessons_at(path: tuple[Stop, ...]) -> list[Lesson]:
    return _lessons_named([name for stop in path for name in (stop.lesson, *stop.side_lessons)])


def _lessons_named(names: list[str]) -> list[Lesson]:
    """The built-in lessons with these names, without any that another package's lesson has displaced."""
    known = set(course())
    by_name = {lesson.name: lesson for lesson in lessons() if lesson in known}
    return [by_name[name] for name in names if name in by_name]
