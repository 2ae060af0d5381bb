"""The rows of the start page that lead into the course: where to continue, the path, and its side trips."""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.grading.lessons import STEPS, Lesson, course
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.steps.files import steps_of
from consensus_lab.steps.own_rules import offer_of_name
from consensus_lab.steps.path import has_steps, stops
from consensus_lab.tui.steps import CONTINUE, PREFIX, SYSTEM
from consensus_lab.tui.steps.folders import for_learner
from consensus_lab.tui.steps.progress import MARKS, Place, Progress, legend, lessons_with_steps, place_in_words
from consensus_lab.tui.steps.walk import Walk


class StartRow(NamedTuple):
    """One row, and what the start page says below the list while that row is chosen."""

    title: str
    status: str
    about: list[Span]


def entries(progress: Progress) -> dict[str, StartRow]:
    """The rows by their names. A lesson whose steps cannot be read says why."""
    rows = {}
    known = {lesson.name: for_learner(lesson) for lesson in course()}
    path = stops()
    for stop in path:
        if stop.own_system is not None:
            about = tr("Real servers run the rules that you have written so far, and the library supplies the rest.")
            rows[SYSTEM + stop.system] = StartRow(offer_of_name(stop.own_system.name), "", [Span(about)])
        elif stop.lesson in known:
            row = _row_of(known[stop.lesson], progress)
            title = tr("{title} (optional)", title=row.title) if stop.optional else row.title
            rows[PREFIX + stop.lesson] = row._replace(title=title)
    side_trips = [name for stop in path for name in stop.side_lessons if name in known]
    for lesson in lessons_with_steps():  # A teacher's lessons come before our side trips.
        if PREFIX + lesson.name not in rows and lesson.name not in side_trips:
            rows[PREFIX + lesson.name] = _row_of(lesson, progress)
    for name in side_trips:
        row = _row_of(known[name], progress)
        rows[PREFIX + name] = row._replace(title=tr("Side trip: {title}", title=row.title))
    try:
        place = progress.next_place()
        if place is None:
            return rows
        where = place_in_words(place)
    except BadInput:
        return rows
    title = tr("Continue with {place}", place=where) if progress.last_place else tr("Begin with {place}", place=where)
    return {CONTINUE: StartRow(title, "", [_how_it_works(place.lesson)])} | rows


def _how_it_works(lesson: Lesson) -> Span:
    if has_steps(lesson):
        return Span(tr("In each step you see a protocol fail, take the place of one node, and write the missing rule."))
    return Span(tr("You write this lesson in your own editor, and this window grades it whenever you save."))


def _row_of(lesson: Lesson, progress: Progress) -> StartRow:
    try:
        return _row_with_steps(lesson, progress) if has_steps(lesson) else _row_without_steps(lesson, progress)
    except BadInput as error:
        return StartRow(lesson.name, "", [Span(str(error), "amber")])


def _row_without_steps(lesson: Lesson, progress: Progress) -> StartRow:
    passed = progress.passed(lesson)
    status = ""
    if passed:
        count = sum(exercise.name in passed for exercise in lesson.required)
        status = tr("{passed}/{exercises} passed", passed=count, exercises=len(lesson.required))
    return StartRow(lesson.title, status, [_how_it_works(lesson)])


def _row_with_steps(lesson: Lesson, progress: Progress) -> StartRow:
    steps = steps_of(lesson)
    about = []
    for step, status in zip(steps.all, progress.statuses(lesson, steps.all), strict=True):
        mark = MARKS[status]
        about.append(mark._replace(text=f"{mark.text} {translated(step.title)}"))
    # Like the heading of a step, the summary leaves out "Going further", so that the main way can be completed.
    summary = progress.summary(lesson, steps.main or steps.all)
    return StartRow(lesson.title, summary, [*about, Span(f"({legend()})", "grey")])


def place_named(name: str, progress: Progress) -> Place:
    """The place to which a row leads. Raises BadInput."""
    if name == CONTINUE:
        place = progress.next_place()
    else:
        place = next((Place(for_learner(lesson)) for lesson in course() if PREFIX + lesson.name == name), None)
    if place is None:
        raise BadInput(tr("no lesson here has steps"))
    return place


def walk_for(book: Workbook | None, progress: Progress) -> Walk | None:
    """Continue a workbook's lesson, or else wherever the learner has stopped. Raises BadInput.

    Returns None if the learner has stopped in a lesson without steps, which the start page then offers.
    """
    if book is None:
        place = place_named(CONTINUE, progress)
        return Walk(place, progress) if has_steps(place.lesson) else None
    lesson = for_learner(book.lesson)
    if not steps_of(lesson).all:
        sentence = "{name} has no steps in a file {file}; to work on it, run 'consensus-lab learn continue {typed}'"
        raise BadInput(tr(sentence, name=lesson.name, file=STEPS, typed=book.typed))
    progress.folders.choose(book)
    return Walk(progress.place_in(lesson), progress)
