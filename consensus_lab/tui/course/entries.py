"""What the start page shows of the course: the path, what hangs off its stops, and where the learner continues."""

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from consensus_lab.board.tour_story import TOUR, tour_file
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.path import Destination, Stop, last_project, stops
from consensus_lab.course.steps.units import LessonStep, Unit, has_steps, unit_named
from consensus_lab.course.work.folders import for_learner
from consensus_lab.course.work.progress import Count, in_words
from consensus_lab.grading.lessons import STEPS, Lesson, course
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.plugins.descriptor import OwnSystem
from consensus_lab.scenarios.reading_once import reading_once
from consensus_lab.tui.board.path_picture import BEGUN, DONE, NOT_BEGUN, TO_RUN, TO_WATCH, Box, PathMap, StartRow
from consensus_lab.tui.course import CONTINUE, ENTRANCE, PREFIX, SYSTEM
from consensus_lab.tui.course.progress import (
    Place,
    Progress,
    Status,
    learners_units,
    place_in_words,
)
from consensus_lab.tui.titles import about

if TYPE_CHECKING:
    from consensus_lab.tui.course.walk import Walk


def path_map(progress: Progress) -> PathMap:
    """A unit whose steps cannot be read says why."""
    with reading_once(), progress.folders.searching_once():
        return _path_map(progress)


def _path_map(progress: Progress) -> PathMap:
    path = stops()
    work = _work_by_row(path)
    course_map = PathMap(rows={name: _row_of(each, progress) for name, each in work.items()})
    rows = course_map.rows
    halves = [Box(tr("Build consensus"), [])]
    if tour_file():
        title, summary = map(translated, about(TOUR))
        rows[TOUR] = StartRow(title, summary, tr("Enter: take the tour"), TO_WATCH, label=title)
        if not path:
            halves[0].names.append(TOUR)
    subject = ""
    for stop in path:
        if stop.entrance and not subject:
            subject = stop.entrance
            halves.append(Box(tr("Use and build {subject}", subject=subject), []))
        halves[-1].names.extend(_add_stop(rows, stop, subject))
    halves = [half for half in halves if half.names]
    if len(halves) == 1:
        halves = [halves[0]._replace(title=tr("Start here"))]
    if any(stop.unit for stop in path):
        halves[-1] = halves[-1]._replace(foot=tr("The path ends here"))
        goal = last_project()
        course_map.goal = PREFIX + goal.name if goal else ""
    course_map.halves = halves
    on_path = {*course_map.numbered, *(name for row in rows.values() for name in row.branches)}
    course_map.others = [name for name in rows if name not in on_path]
    with suppress(BadInput):
        _add_way_in(course_map, work, progress)
    return course_map


def _add_stop(rows: dict[str, StartRow], stop: Stop, subject: str) -> list[str]:
    """Hang a stop's side trips and projects off its row. Return the names that it adds to its box."""
    name = row_name(stop) if stop.system or stop.lesson or stop.unit else TOUR
    if stop.own_system is not None:
        rows[name] = _row_of_system(stop.own_system)
    if name not in rows:
        return []
    trips = {row_name(trip): trip for trip in stop.side_trips if row_name(trip) in rows}
    for trip in trips:
        label = tr("Side trip: {title}", title=rows[trip].title)
        rows[trip] = rows[trip]._replace(label=label, note=tr("(side trip)"))
    projects = [PREFIX + project.lesson for project in stop.projects if PREFIX + project.lesson in rows]
    for project in projects:
        rows[project] = rows[project]._replace(label=rows[project].title, about=_how_a_project_works())
    row = rows[name]._replace(branches=(*trips, *projects))
    if subject and stop.unit:
        title = tr("{lesson}: {step}", lesson=subject, step=row.title)
        row = row._replace(label=tr("Lesson: {title}", title=title))
    if stop.optional:
        row = row._replace(note=tr("(optional)"))
    if stop.entrance and stop.unit and row.mark == NOT_BEGUN:
        sentence = (
            "You can begin here, without any of the protocols. You try {subject} in a shell, write programs that use "
            "it, and then write the server's own rules."
        )
        invitation = tr(sentence, subject=subject)
        row = row._replace(about=invitation, note=tr("(or begin here)"), button=tr("Enter: begin"), opens=ENTRANCE)
    rows[name] = row
    return [name, *(trip for trip in trips if trips[trip].featured)]


def _add_way_in(course_map: PathMap, work: dict[str, Unit | Lesson], progress: Progress) -> None:
    """Let the row in which the learner continues lead straight to the right step. Raises BadInput."""
    place = progress.next_place()
    if place is None:
        return
    in_progress = place.unit.name if has_steps(place.lesson) else place.lesson.name
    name = next((name for name, each in work.items() if each.name == in_progress), None)
    if name is None:  # It is a lesson of the user's in some other folder.
        name = CONTINUE
        course_map.rows[name] = _row_of(place.unit if has_steps(place.lesson) else place.lesson, progress)
        course_map.others.insert(0, name)
    row = course_map.rows[name]
    if row.opens == ENTRANCE:
        row = row._replace(note="")
    course_map.current = name
    course_map.is_begun = progress.last_place is not None or row.mark != NOT_BEGUN
    course_map.is_begun |= any(each.mark == DONE for each in course_map.rows.values())
    if not course_map.is_begun:
        row = row._replace(about=_how_it_works(place.lesson), button=tr("Enter: begin"))
    elif has_steps(place.lesson):
        row = row._replace(about=tr("Continue with {place}", place=place_in_words(place)), button=tr("Enter: continue"))
    else:
        row = row._replace(button=tr("Enter: continue"))
    course_map.rows[name] = row._replace(opens=CONTINUE)


def row_name(destination: Destination) -> str:
    """A row is named after its lesson if it has one, so that the search finds it by that lesson's number."""
    if isinstance(destination, Stop) and destination.system:
        return SYSTEM + (destination.program or destination.system)
    return PREFIX + (destination.lesson or destination.unit)


def _work_by_row(path: Sequence[Stop]) -> dict[str, Unit | Lesson]:
    """Every unit, and the lessons that have no steps."""
    remaining = {unit.name: unit for unit in learners_units()}
    known = {lesson.name: for_learner(lesson) for lesson in course()}
    work: dict[str, Unit | Lesson] = {}
    for stop in path:
        for destination in (stop, *stop.side_trips):
            found = remaining.pop(destination.unit, None) or known.get(destination.lesson)
            if found is not None:
                work[row_name(destination)] = found
    work |= {PREFIX + name: unit for name, unit in remaining.items()}
    return work | {PREFIX + name: lesson for name, lesson in known.items() if not has_steps(lesson)}


def _row_of_system(system: OwnSystem) -> StartRow:
    usual = tr("Real servers run the rules that you have written so far, and the library supplies the rest.")
    title = translated(system.offer)
    return StartRow(title, translated(system.about) or usual, tr("Enter: start the servers"), TO_RUN, label=title)


def _how_it_works(lesson: Lesson) -> str:
    if has_steps(lesson):
        return tr("In a typical step, you see a run fail, take the place of one node, and write the missing rule.")
    return tr("You write this lesson in your own editor, and this window grades it whenever you save.")


def _how_a_project_works() -> str:
    return tr("You write a whole program in your own editor, one stage at a time. This window grades it as you save.")


def _row_of(work: Unit | Lesson, progress: Progress) -> StartRow:
    try:
        return _row_with_steps(work, progress) if isinstance(work, Unit) else _row_without_steps(work, progress)
    except BadInput as error:
        return StartRow(work.name, str(error), tr("Enter: open"), label=work.name)


def _row_without_steps(lesson: Lesson, progress: Progress) -> StartRow:
    title = lesson.title
    row = StartRow(title, _how_it_works(lesson), tr("Enter: open"), label=tr("Lesson: {title}", title=title))
    book = progress.folders.find(lesson)
    if book is None or not book.passed:
        return row
    count = Count.of(book)
    return row._replace(mark=DONE if count.passed == count.required else BEGUN, status=in_words(book))


def _row_with_steps(unit: Unit, progress: Progress) -> StartRow:
    # Like the heading of a step, the row leaves out "Going further", so that the main way can be completed.
    main = unit.main or unit.all
    statuses = progress.statuses(main)
    open_steps = [step for _, step in progress.open_steps(main)]
    if set(statuses) <= {"new"}:
        mark, status = NOT_BEGUN, counted(len(main), "step")
    else:
        mark, status = BEGUN if open_steps else DONE, _summary(main, statuses)
    sentence = "First step: {title}" if mark == NOT_BEGUN else "Next step: {title}"
    next_step = tr(sentence, title=translated(open_steps[0].title)) if open_steps else ""
    steps = tuple((PREFIX + each.key, translated(each.step.title)) for each in unit.all)
    title = unit.title
    label = tr("Lesson: {title}", title=title)
    return StartRow(title, next_step, tr("Enter: list the steps"), mark, status, label=label, steps=steps)


def _summary(steps: Sequence[LessonStep], statuses: list[Status]) -> str:
    read = len(steps) - statuses.count("new")
    exercises = [status for (_, step), status in zip(steps, statuses, strict=True) if step.exercise]
    if not exercises:
        return tr("steps read: {read} of {steps}", read=read, steps=len(steps))
    sentence = "steps read: {read} of {steps}, exercises passed: {passed} of {total}"
    return tr(sentence, read=read, steps=len(steps), passed=exercises.count("written"), total=len(exercises))


def system_named(name: str) -> OwnSystem | None:
    """The real system that a row runs, if it runs one."""
    return next((stop.own_system for stop in stops() if row_name(stop) == name), None)


def place_named(name: str, progress: Progress) -> Place:
    """The place to which a row, or a step in the search, leads. Raises BadInput."""
    path = stops()
    entrance = next((stop for stop in path if stop.entrance and stop.unit), None)
    if name == ENTRANCE and entrance:
        return progress.place_in(unit_named(entrance.unit))
    lesson_name, _, step = name.removeprefix(PREFIX).partition("/")
    for lesson in course():
        if step and lesson.name == lesson_name:
            return Place(for_learner(lesson), step)
    work = _work_by_row(path).get(name)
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
    from consensus_lab.tui.course.walk import Walk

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
