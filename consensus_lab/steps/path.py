"""The path through the course, which the file path.toml beside the built-in lessons states, and its side trips."""

from dataclasses import dataclass, replace

from consensus_lab.grading.lessons import PATH, STEPS, Exercise, Lesson, course, lessons
from consensus_lab.scenarios.descriptor import OwnSystem, descriptor, from_toml
from consensus_lab.steps.files import steps_of


@dataclass(frozen=True)
class SideTrip:
    """A page that is off the path. The terminal offers it only if it has a lesson."""

    page: str
    lesson: str = ""


@dataclass(frozen=True)
class Stop:
    """A chapter with its lesson, or a real system on the learner's rules. The tour is the stop that has neither."""

    page: str  # the name of a page of the site, without .md
    anchor: str = ""  # if the stop is only a part of that page
    lesson: str = ""  # the name of a lesson's folder
    system: str = ""  # the name of a subject whose descriptor has the table `own_system`
    optional: bool = False  # whether it may be skipped
    side_trips: tuple[SideTrip, ...] = ()

    def address(self, suffix: str = ".html") -> str:
        return f"{self.page}{suffix}#{self.anchor}" if self.anchor else f"{self.page}{suffix}"

    @property
    def own_system(self) -> OwnSystem | None:
        return descriptor(self.system).own_system if self.system else None

    @property
    def side_lessons(self) -> list[str]:
        return [trip.lesson for trip in self.side_trips if trip.lesson]


@dataclass(frozen=True)
class _PathFile:
    stop: tuple[Stop, ...] = ()


def stops() -> tuple[Stop, ...]:
    """The stops in their order. A teacher's kit may have only some of the lessons, and then the others are left out."""
    built_in = lessons()
    if not built_in or not built_in[0].folder.with_name(PATH).is_file():
        return ()
    installed = {lesson.name for lesson in built_in}
    kept = []
    is_available = True
    for stop in from_toml(_PathFile, built_in[0].folder.with_name(PATH)).stop:
        if stop.lesson:
            is_available = stop.lesson in installed
        elif stop.system:  # It needs the lesson that leads to it.
            is_available = is_available and stop.own_system is not None
        if is_available:
            trips = tuple(trip for trip in stop.side_trips if not trip.lesson or trip.lesson in installed)
            kept.append(replace(stop, side_trips=trips))
    return tuple(kept)


def path_lessons() -> list[Lesson]:
    """The lessons of the path, in its order."""
    return _named([stop.lesson for stop in stops()])


def has_steps(lesson: Lesson) -> bool:
    return (lesson.folder / STEPS).is_file()


def stop_of(lesson: Lesson) -> Stop | None:
    """None for a lesson that is off the path."""
    return next((stop for stop in stops() if stop.lesson == lesson.name and not lesson.own), None)


def is_optional(lesson: Lesson) -> bool:
    stop = stop_of(lesson)
    return stop is not None and stop.optional


def stops_after(lesson: Lesson) -> tuple[Stop, ...]:
    """The rest of the path. A side trip returns to it after the stop that has offered it."""
    path = stops()
    for index, stop in enumerate(path):
        if lesson.name in (stop.lesson, *stop.side_lessons) and not lesson.own:
            return path[index + 1 :]
    return ()


def lesson_after(lesson: Lesson) -> Lesson | None:
    """The next lesson of the path. After its end come the last stop's side trips, and then all remaining lessons."""
    on_path = _named([stop.lesson for stop in stops_after(lesson)])
    if on_path:
        return on_path[0]
    path = stops()
    mentioned = _named([name for stop in path for name in (stop.lesson, *stop.side_lessons)])
    ending = _named([path[-1].lesson, *path[-1].side_lessons]) if path else []
    order = [*ending, *(other for other in course() if other not in mentioned)]
    if lesson in order:
        order = order[order.index(lesson) + 1 :]
    elif lesson not in mentioned:  # It is a user's lesson in some other folder.
        return None
    return order[0] if order else None


def side_lessons(lesson: Lesson) -> list[Lesson]:
    """The lessons that are offered as side trips at the end of this one."""
    stop = stop_of(lesson)
    return _named(stop.side_lessons) if stop else []


def system_for(lesson: Lesson) -> OwnSystem | None:
    """The real system that a lesson offers to run: the one to which it leads, or one that came before it."""
    path = stops()
    for index, stop in enumerate(path):
        if stop.system:
            names = [name for later in path[index - 1 :] for name in (later.lesson, *later.side_lessons)]
            if lesson in _named(names):
                return stop.own_system
    return None


def exercises_beyond_steps(lesson: Lesson) -> list[Exercise]:
    """The graded exercises that no step before a lesson's ending asks for. Raises BadInput."""
    in_steps = {step.exercise for step in steps_of(lesson).main}
    return [exercise for exercise in lesson.required if exercise.name not in in_steps]


def _named(names: list[str]) -> list[Lesson]:
    """The built-in lessons with these names, without any that another package's lesson has displaced."""
    known = course()
    by_name = {lesson.name: lesson for lesson in lessons() if lesson in known}
    return [by_name[name] for name in names if name in by_name]
