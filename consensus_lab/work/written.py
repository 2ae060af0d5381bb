"""Tells written work from an untouched copy."""

from __future__ import annotations

from collections.abc import Sequence

from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.steps.files import Step, steps_of
from consensus_lab.steps.methods import is_as_given, is_unwritten, method_in


def is_untouched(book: Workbook) -> bool:
    """Whether a file has no answer of the student's. Raises BadInput."""
    lesson = book.lesson
    if book.is_template and not book.is_edited_template:
        return True
    if book.is_template and lesson.lacks_original:
        return False  # It has a written rule, and no blank to compare it with.
    if lesson.own and not (lesson.folder / SOLUTIONS).is_file():
        return False  # The student's file is the only copy of this lesson, so there is no blank to compare it with.
    return not has_work(read_text(book.exercise), lesson, steps_or_none(lesson))


def is_blank(book: Workbook) -> bool:
    """Like `is_untouched`, but an unreadable file may hold work. Whoever opens it says why it cannot be read."""
    try:
        return is_untouched(book)
    except BadInput:
        return False


def steps_or_none(lesson: Lesson) -> Sequence[Step]:
    try:
        return steps_of(lesson).all
    except BadInput:
        return ()  # Whoever opens the steps reports their mistake.


def has_work(text: str, lesson: Lesson, steps: Sequence[Step]) -> bool:
    if not lesson.lacks_original and any(text.strip() == blank.strip() for blank in lesson.blanks):
        return False
    # An answer may also stand under another name, or come from a module beside the file.
    has_no_class = not any(class_block(text, exercise.name) for exercise in lesson.exercises)
    return lesson.is_project or has_no_class or bool(answered(text, lesson, steps))


def answered(text: str, lesson: Lesson, steps: Sequence[Step]) -> list[str]:
    """The exercises that have something other than their blank, or the faulty rule with which their step begins."""
    blanks = () if lesson.lacks_original else lesson.blanks  # Without an original, the template may have answers.
    names = []
    for exercise in lesson.exercises:
        name = exercise.name
        is_as_shipped = any(method_in(text, name) == method_in(blank, name) for blank in blanks)
        is_blank = is_as_shipped or is_unwritten(text, lesson, name)
        if not is_blank and not any(is_as_given(text, lesson, step) for step in steps if step.exercise == name):
            names.append(name)
    return names


def answers_only_in(book: Workbook, other: Workbook) -> list[str]:
    """The answers of one file that another lacks, or has in a different form. Raises BadInput.

    A project is a single answer, which goes by the project's name.
    """
    lesson = book.lesson
    steps = steps_or_none(lesson)
    text = read_text(book.exercise)
    other_text = read_text(other.exercise)
    if text == other_text:
        return []
    if lesson.is_project:
        return [lesson.name] if has_work(text, lesson, steps) else []
    # The checksums cover the helpers of an answer, but can't tell half-written answers apart.
    versions = book.versions
    other_versions = other.versions
    names = []
    for name in answered(text, lesson, steps):
        if method_in(text, name) != method_in(other_text, name) or versions.get(name) != other_versions.get(name):
            names.append(name)
    return names


def rule_names(lesson: Lesson, classes: Sequence[str]) -> str:
    """Name exercises by their rules, because a step's editor shows no class. Any other name stays as it is."""
    all_rules = [exercise.rule for exercise in lesson.exercises]
    names = {}
    for exercise in lesson.exercises:
        is_unique = exercise.rule and all_rules.count(exercise.rule) == 1
        names[exercise.name] = exercise.rule if is_unique else exercise.asked
    return tr(", ").join(names.get(name, name) for name in classes)
