"""Tells written work from an untouched copy."""

import re
from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.methods import is_as_given, is_unwritten, method_in
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.lessons import SOLUTIONS, Lesson
from consensus_lab.grading.originals import is_only_reworded
from consensus_lab.grading.projects.used_files import own_modules
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text


def is_untouched(book: Workbook) -> bool:
    """Whether a file has no answer of the student's. Raises BadInput."""
    lesson = book.lesson
    if book.is_template and not book.is_edited_template:
        return True
    if book.is_template and lesson.lacks_original:
        return False  # It has a written rule, and no blank to compare it with.
    if _is_only_copy(lesson):
        return False
    text = read_text(book.exercise)
    return not has_work(text, lesson, steps_or_none(lesson)) and not _answered_outside_of_classes(book, text)


def _is_only_copy(lesson: Lesson) -> bool:
    """Whether the student's file is all that we have of a lesson, so that there is no blank to compare it with."""
    return lesson.own and not (lesson.folder / SOLUTIONS).is_file()


def is_blank(book: Workbook) -> bool:
    """Like `is_untouched`, but an unreadable file may hold work. Whoever opens it says why it cannot be read."""
    try:
        return is_untouched(book)
    except BadInput:
        return False


def opened_for_work(book: Workbook) -> Workbook:
    """The same file. If it is a template in which the student has answered, we may now write into it, too."""
    is_in_repository = book.is_template and not book.is_inside_package
    if is_in_repository and not book.lesson.lacks_original and not is_blank(book):
        return replace(book, is_in_use=True)
    return book


def steps_or_none(lesson: Lesson) -> Sequence[CourseStep]:
    try:
        return steps_of(lesson).all
    except BadInput:
        return ()  # Whoever opens the steps reports their mistake.


def has_work(text: str, lesson: Lesson, steps: Sequence[CourseStep]) -> bool:
    if not lesson.lacks_original and any(text.strip() == blank.strip() for blank in lesson.blanks):
        return False
    # An answer may also stand under another name, or come from a module beside the file.
    has_no_class = not any(class_block(text, exercise.name) for exercise in lesson.exercises)
    return lesson.is_project or has_no_class or bool(answered(text, lesson, steps))


def answered(text: str, lesson: Lesson, steps: Sequence[CourseStep]) -> list[str]:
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


def answered_in(book: Workbook) -> list[str]:
    """The exercises that a file answers with more than comments. For a project, these are all of its stages or none."""
    try:
        if book.is_template and not book.is_edited_template:
            return []
        names = _answered_with_code(book, read_text(book.exercise))
        return [exercise.name for exercise in book.lesson.exercises if exercise.name in names]
    except BadInput:
        return []  # Whoever opens the file says why it cannot be read.


def _answered_with_code(book: Workbook, text: str) -> set[str]:
    lesson = book.lesson
    has_blank = not (lesson.lacks_original or _is_only_copy(lesson))
    if has_blank and any(is_only_reworded(text, blank) for blank in lesson.blanks):
        return set()
    all_names = {exercise.name for exercise in lesson.exercises}
    if lesson.is_project:
        return all_names
    if not has_blank:
        return {name for name in all_names if not is_unwritten(text, lesson, name)}
    names = set(_answered_outside_of_classes(book, text))
    for name in answered(text, lesson, steps_or_none(lesson)):
        method = method_in(text, name) or ""
        if not any(is_only_reworded(method, method_in(blank, name) or "") for blank in lesson.blanks):
            names.add(name)
    return names


def _answered_outside_of_classes(book: Workbook, text: str) -> list[str]:
    """The exercises whose class comes from a module of the student's, or gets its name or its rule by an assignment."""
    if book.lesson.is_project or text in book.lesson.blanks:
        return []
    modules = [read_text(file) for file in own_modules(book.lesson, book.exercise)]
    names = []
    for exercise in book.lesson.exercises:
        is_assigned = re.search(rf"^{exercise.name}(\.\w+)? *=|\bas {exercise.name}\b *[,)\n]", text, re.MULTILINE)
        if is_assigned or any(class_block(module, exercise.name) for module in modules):
            names.append(exercise.name)
    return names


def answers_only_in(book: Workbook, other: Workbook | None) -> list[str]:
    """The answers of one file that another lacks, or has in a different form. Raises BadInput.

    A project is a single answer, which goes by the project's name.
    """
    text = read_text(book.exercise)
    other_text = read_text(other.exercise) if other else ""
    if other and text == other_text and _module_texts(book).items() <= _module_texts(other).items():
        return []
    answers = answered_in(book)
    if book.lesson.is_project:
        return [book.lesson.name] if answers else []
    if other is None:
        return answers
    # The checksums cover the helpers of an answer, but can't tell half-written answers apart.
    versions = book.versions
    other_versions = other.versions
    other_answers = answered_in(other)
    names = []
    for name in answers:
        has_same_code = name in other_answers and method_in(text, name) == method_in(other_text, name)
        # One of the files may be a copy from an earlier release, with other import lines.
        has_same_version = (
            versions.get(name) == other_versions.get(name)
            or versions.get(name) in other.former_versions(name)
            or other_versions.get(name) in book.former_versions(name)
        )
        if not (has_same_code and has_same_version):
            names.append(name)
    return names


def _module_texts(book: Workbook) -> dict[str, str]:
    return {file.name: read_text(file) for file in own_modules(book.lesson, book.exercise)}


def rule_names(lesson: Lesson, classes: Sequence[str]) -> str:
    """Name exercises by their rules, because a step's editor shows no class. Any other name stays as it is."""
    all_rules = [exercise.rule for exercise in lesson.exercises]
    names = {}
    for exercise in lesson.exercises:
        is_unique = exercise.rule and all_rules.count(exercise.rule) == 1
        names[exercise.name] = exercise.rule if is_unique else exercise.asked
    return tr(", ").join(names.get(name, name) for name in classes)
