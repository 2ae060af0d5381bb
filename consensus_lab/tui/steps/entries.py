"""The rows of the start page that lead into the steps: where to continue, and each lesson that has steps."""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.grading.lessons import STEPS, Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.steps.files import steps_of
from consensus_lab.tui.steps import CONTINUE, PREFIX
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
    for lesson in lessons_with_steps():
        try:
            rows[PREFIX + lesson.name] = _entry_of(lesson, progress)
        except BadInput as error:
            rows[PREFIX + lesson.name] = StartRow(lesson.name, "", [Span(str(error), "amber")])
    try:
        place = progress.next_place()
        if place is None:
            return rows
        where = place_in_words(place)
    except BadInput:
        return rows
    title = tr("Continue with {place}", place=where) if progress.last_place else tr("Begin with {place}", place=where)
    about = tr("In each step you see a protocol fail, take the place of one node, and write the missing rule.")
    return {CONTINUE: StartRow(title, "", [Span(about)])} | rows


def _entry_of(lesson: Lesson, progress: Progress) -> StartRow:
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
        place = next((Place(lesson) for lesson in lessons_with_steps() if PREFIX + lesson.name == name), None)
    if place is None:
        raise BadInput(tr("no lesson here has steps"))
    return place


def walk_for(book: Workbook | None, progress: Progress) -> Walk:
    """Continue a workbook's lesson, or else wherever the learner has stopped. Raises BadInput."""
    if book is None:
        return Walk(place_named(CONTINUE, progress), progress)
    lesson = for_learner(book.lesson)
    if not steps_of(lesson).all:
        sentence = "{name} has no steps in a file {file}; to work on it, run 'consensus-lab learn continue {typed}'"
        raise BadInput(tr(sentence, name=lesson.name, file=STEPS, typed=book.typed))
    progress.folders.choose(book)
    return Walk(progress.place_in(lesson), progress)
