"""Gives the faulty rule with which a step's editor opens to a learner who works in another editor."""

from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.methods import editor_text, is_unwritten, starting_method, with_method
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr


def _step_with_attempt(lesson: Lesson, exercise: Exercise) -> CourseStep | None:
    return next((step for step in steps_of(lesson).all if step.exercise == exercise.name and step.start), None)


def can_take_attempt(book: Workbook, exercise: Exercise) -> bool:
    """Whether an exercise has a first attempt, and the learner has written nothing in its place."""
    try:
        return bool(_step_with_attempt(book.lesson, exercise)) and is_unwritten(book.text, book.lesson, exercise.name)
    except BadInput:  # An editor may just be replacing the file.
        return False


def give_attempt(book: Workbook, exercise: Exercise) -> list[str]:
    """Put the first attempt into a blank exercise, and return the lines to print. Raises BadInput.

    If the exercise is not blank, the file stays as it is, and the lines show the attempt.
    """
    step = _step_with_attempt(book.lesson, exercise)
    if step is None:
        return [tr("{name} has no first attempt, so write it from its task.", name=exercise.name)]
    is_authors_original = book.lesson.secrets and book.exercise.parent.resolve() == book.lesson.folder.resolve()
    is_protected = (is_authors_original or book.is_template) and not book.is_in_use
    if is_protected or not is_unwritten(book.text, book.lesson, exercise.name):
        notice = tr("Your version of {name} stays as it is. This is the faulty first attempt:", name=exercise.name)
        return [notice, "", *starting_method(book.lesson, step).splitlines()]
    if exercise in book.absent:
        book.add_absent()
    book.back_up(book.exercise)
    text = book.text
    book.write(with_method(text, book.lesson, exercise.name, editor_text(text, book.lesson, step)))
    return [tr("{name} in {file} now has a faulty first attempt. Repair it.", name=exercise.name, file=book.exercise)]
