"""The rows of the start page that lead into the course: where to continue, the path, and its side trips."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.grading.lessons import STEPS, Lesson, course
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.descriptor import OwnSystem
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.path import Destination, Stop, stops
from consensus_lab.steps.units import LessonStep, Unit, has_steps, unit_named
from consensus_lab.tui.steps import CONTINUE, ENTRANCE, PREFIX, SYSTEM
from consensus_lab.tui.steps.progress import (
    MARKS,
    Place,
    Progress,
    Status,
    has_rule,
    learners_units,
    legend,
    place_in_words,
)
from consensus_lab.tui.steps.walk import Walk
from consensus_lab.work.folders import for_learner
from consensus_lab.work.progress import Count


class StartRow(NamedTuple):
    """One row, and what the start page says below the list while that row is chosen."""

    title: str
    status: str
    about: list[Span]
    steps: tuple[tuple[str, str], ...] = ()  # for the search: a name for `place_named`, and a title


def entries(progress: Progress) -> dict[str, StartRow]:
    """The rows by their names. A unit whose steps cannot be read says why."""
    rows: dict[str, StartRow] = {}
    with suppress(BadInput):
        rows.update(_ways_in(progress))
    path = stops()
    work = _work_by_row()
    subject = ""
    for stop in path:
        name = row_name(stop)
        subject = stop.entrance or subject
        if stop.own_system is not None:
            rows[name] = _row_of_system(stop.own_system)
        elif name in work:
            row = _row_of(work[name], progress)
            title = tr("{lesson}: {step}", lesson=subject, step=row.title) if subject else row.title
            rows[name] = row._replace(title=tr("{title} (optional)", title=title) if stop.optional else title)
    side_trips = [row_name(trip) for stop in path for trip in stop.side_trips if row_name(trip) in work]
    for name in work:  # A teacher's lessons come before our side trips.
        if name not in rows and name not in side_trips:
            rows[name] = _row_of(work[name], progress)
    for name in side_trips:
        row = _row_of(work[name], progress)
        rows[name] = row._replace(title=tr("Side trip: {title}", title=row.title))
    return rows


def row_name(destination: Destination) -> str:
    """A row is named after its lesson if it has one, so that the search finds it by that lesson's number."""
    if isinstance(destination, Stop) and destination.system:
        return SYSTEM + (destination.program or destination.system)
    return PREFIX + (destination.lesson or destination.unit)


def _work_by_row() -> dict[str, Unit | Lesson]:
    """Every unit, and the path's lessons that have no steps."""
    remaining = {unit.name: unit for unit in learners_units()}
    known = {lesson.name: lesson for lesson in course()}
    work: dict[str, Unit | Lesson] = {}
    for stop in stops():
        for destination in (stop, *stop.side_trips):
            found = remaining.pop(destination.unit, None) or known.get(destination.lesson)
            if found is not None:
                work[row_name(destination)] = found
    return work | {PREFIX + name: unit for name, unit in remaining.items()}


def _entrance() -> Stop | None:
    return next((stop for stop in stops() if stop.entrance and stop.unit), None)


def _ways_in(progress: Progress) -> Iterator[tuple[str, StartRow]]:
    """Where to continue, and the second entrance until the learner has taken it. Raises BadInput."""
    place = progress.next_place()
    if place is None:
        return
    where = place_in_words(place)
    title = tr("Continue with {place}", place=where) if progress.last_place else tr("Begin with {place}", place=where)
    yield CONTINUE, StartRow(title, "", [_how_it_works(place.lesson)])
    entrance = _entrance()
    if entrance is None:
        return
    unit = unit_named(entrance.unit)
    if place.lesson not in unit.lessons and set(progress.statuses(unit.all)) == {"new"}:
        title = tr("Or begin with {subject}, which needs none of the protocols", subject=entrance.entrance)
        about = tr("You try it in a shell, write programs that use it, and then write the server's own rules.")
        yield ENTRANCE, StartRow(title, "", [Span(about)])


def _row_of_system(system: OwnSystem) -> StartRow:
    usual = tr("Real servers run the rules that you have written so far, and the library supplies the rest.")
    return StartRow(translated(system.offer), "", [Span(translated(system.about) or usual)])


def _how_it_works(lesson: Lesson) -> Span:
    if has_steps(lesson):
        sentence = "In a typical step, you see a run fail, take the place of one node, and write the missing rule."
        return Span(tr(sentence))
    return Span(tr("You write this lesson in your own editor, and this window grades it whenever you save."))


def _row_of(work: Unit | Lesson, progress: Progress) -> StartRow:
    try:
        return _row_with_steps(work, progress) if isinstance(work, Unit) else _row_without_steps(work, progress)
    except BadInput as error:
        return StartRow(work.name, "", [Span(str(error), "amber")])


def _row_without_steps(lesson: Lesson, progress: Progress) -> StartRow:
    book = progress.folders.find(lesson)
    status = Count.of(book).short if book and book.passed else ""
    return StartRow(lesson.title, status, [_how_it_works(lesson)])


def _row_with_steps(unit: Unit, progress: Progress) -> StartRow:
    statuses = progress.statuses(unit.all)
    about = []
    for (_, step), status in zip(unit.all, statuses, strict=True):
        mark = MARKS[status]
        about.append(mark._replace(text=f"{mark.text} {translated(step.title)}"))
    # Like the heading of a step, the summary leaves out "Going further", so that the main way can be completed.
    counted = unit.main or unit.all
    summary = _summary(counted, statuses[: len(counted)])
    steps = tuple((PREFIX + each.key, translated(each.step.title)) for each in unit.all)
    return StartRow(unit.title, summary, [*about, Span(f"({legend()})", "grey")], steps)


def _summary(steps: Sequence[LessonStep], statuses: list[Status]) -> str:
    read = len(steps) - statuses.count("new")
    rules = [status for (lesson, step), status in zip(steps, statuses, strict=True) if has_rule(step, lesson)]
    if not rules:
        return tr("steps read: {read} of {steps}", read=read, steps=len(steps))
    sentence = "steps read: {read} of {steps}, rules written: {written} of {rules}"
    return tr(sentence, read=read, steps=len(steps), written=rules.count("written"), rules=len(rules))


def system_named(name: str) -> OwnSystem | None:
    """The real system that a row runs, if it runs one."""
    return next((stop.own_system for stop in stops() if row_name(stop) == name), None)


def place_named(name: str, progress: Progress) -> Place:
    """The place to which a row, or a step in the search, leads. Raises BadInput."""
    entrance = _entrance()
    if name == ENTRANCE and entrance:
        return progress.place_in(unit_named(entrance.unit))
    lesson_name, _, step = name.removeprefix(PREFIX).partition("/")
    for lesson in course():
        if step and lesson.name == lesson_name:
            return Place(for_learner(lesson), step)
    work = _work_by_row().get(name)
    if work is not None:
        return Place.of_unit(work) if isinstance(work, Unit) else Place(work)
    place = progress.next_place() if name == CONTINUE else None
    if place is None:
        raise BadInput(tr("no lesson here has steps"))
    return place


def walk_for(book: Workbook | Unit | None, progress: Progress) -> Walk | None:
    """Continue a unit or a workbook's lesson, or else wherever the learner has stopped. Raises BadInput.

    Returns None if the learner has stopped in a lesson without steps, which the start page then offers.
    """
    if book is None:
        place = place_named(CONTINUE, progress)
        return Walk(place, progress) if has_steps(place.lesson) else None
    if isinstance(book, Unit):
        return Walk(progress.place_in(book), progress)
    lesson = for_learner(book.lesson)
    if not steps_of(lesson).all:
        sentence = "{name} has no steps in a file {file}; to work on it, run 'consensus-lab learn continue {typed}'"
        raise BadInput(tr(sentence, name=lesson.name, file=STEPS, typed=book.typed))
    progress.folders.choose(book)
    return Walk(progress.place_in_lesson(lesson), progress)
