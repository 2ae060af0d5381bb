"""Says how far a student is with each unit.

**A student sees one count: the exercises in a unit's main steps, including its predictions, and their points.** These
are what a teacher assigns (`assignments.tasks_of`). Everything else is a further exercise, and never looks like missing
work. Wherever a whole lesson is graded, its total says so.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress

from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.steps.path import units_with
from consensus_lab.steps.units import Unit
from consensus_lab.work.assignments import Task, name_of, tasks_of
from consensus_lab.work.progress import in_words
from consensus_lab.work.written import answered_in

WHOLE_LESSON = "This total is for the whole lesson. 'grade --unit {names}' counts only the main steps."


def units_of(lesson: Lesson) -> list[Unit]:
    """The units that have an exercise of this lesson in their main steps."""
    with suppress(BadInput):  # Whoever opens the steps reports their mistake.
        return [unit for unit in units_with(lesson) if any(task.lesson == lesson.name for task in tasks_of(unit))]
    return []


def progress_lines(books: Mapping[str, Workbook]) -> Iterator[str]:
    """A line for each unit that is begun in these workbooks, and one for each lesson or project without such a unit."""
    verdicts: dict[Task, str] = {}
    for name, book in books.items():
        stored = book.verdicts
        for exercise in answered_in(book):
            verdicts[Task(name, exercise)] = stored[exercise]

    words: dict[str, str] = {}
    for name, book in books.items():
        its_units = units_of(book.lesson)
        begun = [unit for unit in its_units if any(task in verdicts for task in tasks_of(unit))]
        words |= {name_of(unit): _count_of(unit, verdicts) for unit in begun}
        if not begun:
            words[name] = tr("only further exercises") if its_units else in_words(book)
    for name, count in words.items():
        yield tr("{name}: {title}", name=name, title=count)


def _count_of(unit: Unit, verdicts: Mapping[Task, str]) -> str:
    counts = Counter(verdicts.get(task) for task in tasks_of(unit))
    sentence = "{passed} of {total} exercises in the main steps have passed"
    words = tr(sentence, passed=counts["passed"], total=counts.total())
    if counts["untested"]:
        return tr("{count} ({untested} written, but not tested)", count=words, untested=counts["untested"])
    return words


def whole_lesson_notes(lesson: Lesson) -> list[str]:
    """What to say below the points of a whole lesson, if a student has seen other points at the end of its unit."""
    names = ",".join(map(name_of, units_of(lesson)))
    return [tr(WHOLE_LESSON, names=names)] if names else []
