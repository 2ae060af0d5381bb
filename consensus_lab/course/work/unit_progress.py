"""Says how far a student is with each unit.

**A student sees one count: the exercises in a unit's main steps, including its predictions, and their points.** These
are what a teacher assigns (`assignments.tasks_of`). Everything else is a further exercise, and never looks like missing
work. Wherever a whole lesson is graded, its total says so.

The exception is a teacher's exercise that has no step in an older steps.toml. No unit counts it, but she may well grade
the whole lesson, so it is named wherever the count is shown.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress

from consensus_lab.course.steps.files import exercises_without_step, steps_of
from consensus_lab.course.steps.methods import method_in
from consensus_lab.course.steps.path import units_with
from consensus_lab.course.steps.units import Unit
from consensus_lab.course.work.assignments import Task, name_of, tasks_of
from consensus_lab.course.work.progress import in_words
from consensus_lab.course.work.written import answered_in, steps_or_none
from consensus_lab.grading.course_solutions import COURSE_SOLUTIONS
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

WHOLE_LESSON = "This total is for the whole lesson. 'grade --unit {names}' counts only the main steps."
WITHOUT_STEP = (
    "{passed} of {total} exercises without a step have passed ({names}), which count if the whole lesson is graded"
)
SOME_UNITS = "This lesson serves several units. Its main steps have passed for {finished}, but not for {unfinished}."


def units_of(lesson: Lesson) -> list[Unit]:
    """The units that have an exercise of this lesson in their main steps."""
    with suppress(BadInput):  # Whoever opens the steps reports their mistake.
        return [unit for unit in units_with(lesson) if any(task.lesson == lesson.name for task in tasks_of(unit))]
    return []


def main_exercises(lesson: Lesson) -> frozenset[str]:
    """The names of a lesson's exercises in the main steps of any unit. Empty for a project, or without steps."""
    return frozenset(name for unit in units_of(lesson) for name in _exercises_for(unit, lesson))


def _exercises_for(unit: Unit, lesson: Lesson) -> list[str]:
    return [task.exercise for task in tasks_of(unit) if task.lesson == lesson.name]


def is_further(exercise_name: str, main: Collection[str]) -> bool:
    """If a lesson has no `main` exercises, it is only ever assigned as a whole, and so it has no further ones."""
    return bool(main) and exercise_name not in main


def uncounted_exercises(lesson: Lesson) -> list[str]:
    """A teacher's exercises that no unit of their lesson counts, although she has not marked them as further."""
    main = main_exercises(lesson)
    if not main:
        return []
    steps = steps_of(lesson)
    # A file in lessons/units/ may leave out a main step, too.
    in_main_steps = [step.exercise for step in steps.main if step.exercise]
    without_step = [exercise.name for exercise in exercises_without_step(lesson, steps)]
    of_the_course = () if lesson.own else COURSE_SOLUTIONS.get(lesson.name, ())
    return [name for name in (*in_main_steps, *without_step) if name not in main and name not in of_the_course]


def untouched_further(book: Workbook) -> frozenset[str]:
    """The further exercises that still have their blank or their starting code. A deleted one is not among them.

    A teacher may mean an exercise to count although it has no step, so hers is further only if a step says so.
    """
    lesson = book.lesson
    main = main_exercises(lesson)
    if not main:
        return frozenset()
    of_the_course = () if lesson.own else COURSE_SOLUTIONS.get(lesson.name, ())
    marked = [step.exercise for step in steps_or_none(lesson) if step.further and step.exercise]
    candidates = {*of_the_course, *marked} - main - set(answered_in(book))
    text = read_text(book.exercise, "replace")
    return frozenset(name for name in candidates if method_in(text, name))


def in_order_of_steps(book: Workbook) -> list[Exercise]:
    """The exercises of the main steps, then the further ones, and at last those that only earn extra points."""
    main = main_exercises(book.lesson)
    in_main_steps = [exercise for exercise in book.in_order if exercise.name in main]
    others = [exercise for exercise in book.in_order if exercise.name not in main]
    return [*in_main_steps, *sorted(others, key=lambda exercise: exercise.extra)]


def finished_unit_notes(lesson: Lesson, passed: Collection[str]) -> list[str]:
    """If a lesson serves several units, and has all that some of them need, a sentence that names them."""
    finished = []
    unfinished = []
    for unit in units_of(lesson):
        if all(name in passed for name in _exercises_for(unit, lesson)):
            finished.append(name_of(unit))
        else:
            unfinished.append(name_of(unit))
    if not finished or not unfinished:
        return []
    return [tr(SOME_UNITS, finished=tr(", ").join(finished), unfinished=tr(", ").join(unfinished))]


def progress_lines(books: Mapping[str, Workbook]) -> Iterator[str]:
    """A line for each unit that is begun in these workbooks, and one for each lesson or project without such a unit."""
    verdicts: dict[Task, str] = {}
    for book in books.values():
        stored = book.verdicts
        for exercise in answered_in(book):
            verdicts[Task(book.lesson.name, exercise)] = stored[exercise]

    words: dict[str, str] = {}
    for name, book in books.items():
        its_units = units_of(book.lesson)
        begun = [unit for unit in its_units if any(task in verdicts for task in tasks_of(unit))]
        if not any(task.lesson == name for task in verdicts):
            begun = its_units  # The file has no answers, so it has no further ones either.
        words |= {name_of(unit): _count_of(unit, verdicts) for unit in begun}
        if uncounted := uncounted_exercises(book.lesson):
            passed = book.passed.intersection(uncounted)
            words[name] = tr(WITHOUT_STEP, passed=len(passed), total=len(uncounted), names=tr(", ").join(uncounted))
        elif not begun:
            words[name] = tr("only further exercises") if its_units else _count_of_lesson(book)
    for name, count in words.items():
        yield tr("{name}: {title}", name=name, title=count)


def _count_of_lesson(book: Workbook) -> str:
    """One file answers all stages of a project, so it may earn points in those that its author has never run."""
    words = in_words(book)
    if not book.lesson.is_project:
        return words
    verdicts = book.verdicts
    untested = [stage for stage in book.lesson.required if verdicts[stage.name] == "untested"]
    return tr("{count} ({untested} not tested)", count=words, untested=len(untested)) if untested else words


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
