"""Turns the argument of a command into workbooks. It is a lesson's name, or a path that `reader` can read."""

import hashlib
import os
from collections.abc import Callable, Collection, Iterable
from pathlib import Path
from typing import TYPE_CHECKING

from consensus_lab.course.steps.units import listed_units
from consensus_lab.course.work.answers import Answers, Work
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.packs import ANSWERS
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.written import is_untouched, opened_for_work
from consensus_lab.grading.lessons import Lesson, course, find_lesson, lesson_in, lesson_of, recognized
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.workbook import PRIVATE, Workbook, local_copy, writing
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr

if TYPE_CHECKING:
    from consensus_lab.course.work.assignments import Assignment

Tell = Callable[[str], None]
"""Gets a sentence on which file was taken, wherever that could be a surprise."""
ONLY_A_COPY = "Using a copy of {path} in {folder}. Changes to that copy are not part of your work."
ONLY_A_UNIT = "there is no lesson {name}. To name units of the course, use --unit {name}"
CHOOSE_FROM_ARCHIVE = (
    "grade them with --path or --unit, or name an exercise by its class. To continue your own work, run: "
    "consensus-lab learn steps {typed}"
)
SEVERAL_STUDENTS = "{path} has the packs of several students ({students}). Name one pack"
FOR_A_CLASS = "If this is the work of a class, grade it with: {command}"
NEVER_WRITTEN = (
    "{path} is an archive, and no command changes one. To unpack it into your lessons' folders, run: consensus-lab "
    "learn steps {typed}"
)


def _silent(sentence: str) -> None:
    """For callers that have nobody to tell."""


def open_workbook(
    name: str, tell: Tell = _silent, *, to_change: bool = False, only_own: bool = False, exercise: str = ""
) -> Workbook:
    """The one workbook that an argument names. The options are those of `open_workbooks`. Raises BadInput.

    Among several lessons, the name of an `exercise` may choose one.
    """
    books = open_workbooks(name, tell, to_change=to_change, only_own=only_own)
    fitting = [book for book in books if exercise.lower() in [each.name.lower() for each in book.lesson.exercises]]
    if len(books) == 1 or len(fitting) == 1:
        return (fitting or books)[0]
    lessons = tr(", ").join(book.lesson.name for book in books)
    if all(PRIVATE in book.exercise.parts for book in books):
        advice = tr(CHOOSE_FROM_ARCHIVE, typed=shell_word(name))
    else:
        advice = tr("name the lesson's folder instead: {folders}", folders=tr(", ").join(book.typed for book in books))
    raise BadInput(tr("{path} has several lessons ({lessons}); {advice}", path=name, lessons=lessons, advice=advice))


def open_workbooks(
    name: str, tell: Tell = _silent, *, to_change: bool = False, only_own: bool = False
) -> list[Workbook]:
    """The workbook of the lesson that an argument names, or those of all lessons in its path. Raises BadInput.

    With `only_own`, a lesson's name never leads to a copy that is known only because it was graded. `to_change` implies
    that, and also refuses an archive.
    """
    books = _workbooks_in(name, tell, to_change=to_change, only_own=only_own or to_change)
    return [opened_for_work(book) for book in books] if to_change else books


def _workbooks_in(name: str, tell: Tell, *, to_change: bool, only_own: bool) -> list[Workbook]:
    if not names_a_path(name):
        return [workbook_of(lesson_named(name), tell, only_own=only_own)]
    in_lesson_folder = Path(name, ANSWERS)
    if os.path.isfile(in_lesson_folder) and recognized(in_lesson_folder):
        book = Workbook(lesson_of(in_lesson_folder), in_lesson_folder)
        if name == book.lesson.name and not to_change:
            return [_in_usual_folder(book, tell, only_own=only_own)]
        choice = Folders.of_user().notice_of_choice(book) if book.is_template else ""
        if choice:
            tell(choice)
        return [book]
    with opened(Path(name)) as work:
        chosen = chosen_answers(work, work.main_lessons, tell)
        written = [answers for answers in chosen if not (answers.archive and answers.is_untouched)]
        for archive in dict.fromkeys(_archive_of(answers) for answers in chosen if answers.archive):
            if to_change:
                raise BadInput(tr(NEVER_WRITTEN, path=archive, typed=shell_word(archive)))
            tell(tr(ONLY_A_COPY, path=archive, folder=PRIVATE))
        return [_lasting(answers, name, tell) for answers in written or chosen]


def names_a_path(name: str) -> bool:
    """Whether an argument stands for a file or a folder. One without any lesson's work gives way to a lesson's name."""
    if not os.path.isdir(name) and not os.path.isfile(name):  # Unlike `Path.is_dir`, these accept a very long name.
        return False
    has_separator = "/" in name or os.sep in name
    if has_separator or os.path.isfile(Path(name, ANSWERS)):
        return True
    try:
        find_lesson(name)
    except BadInput:
        return True
    try:
        with opened(Path(name)) as work:
            return any(work.lessons)  # The empty name stands for files of no lesson.
    except BadInput:
        return False


def _in_usual_folder(book: Workbook, tell: Tell, *, only_own: bool) -> Workbook:
    """The usual folder has the name of its lesson, so that name must find the work even if the folder is untouched."""
    folders = Folders.of_user()
    if not book.lesson.own and not is_untouched(book):
        folders.choose(book)
    return workbook_of(book.lesson, tell, folders, only_own=only_own)


def _archive_of(answers: Answers) -> Path:
    """The file on the user's disk from which these answers were extracted."""
    return next(path for path in (answers.shown, *answers.shown.parents) if os.path.isfile(path))


def lesson_named(name: str) -> Lesson:
    """Like `find_lesson`, but a unit's name gets the advice to use the option for units. Raises BadInput."""
    try:
        return find_lesson(name)
    except BadInput:
        if name.lower() in [unit.name for unit in listed_units()] or ("," in name and "." not in name):
            raise BadInput(tr(ONLY_A_UNIT, name=name.lower())) from None
        raise


def workbook_of(
    lesson: Lesson, tell: Tell = _silent, folders: Folders | None = None, *, only_own: bool = False
) -> Workbook:
    """The student's copy of a lesson, wherever it is, or else the lesson as it is shipped.

    With `only_own`, it is never a copy that is known only because it was graded.
    """
    if lesson.own:  # Its author means the lesson itself, and a student has no other copy.
        return local_copy(lesson) or Workbook(lesson, lesson.folder / ANSWERS)
    folders = folders or Folders.of_user()
    book = folders.find(lesson) if only_own else folders.find_to_grade(lesson)
    if book is None:
        if only_own and (other_copies := folders.other_copies_notice(lesson)):
            tell(other_copies)
        return Workbook.as_installed(lesson)
    notice = "" if tell is _silent else folders.notice_of(book)  # It compares the answers of several files.
    if notice and book.started:
        tell(notice)
    return book


def how_to_start(lesson: Lesson) -> str:
    return tr("{name} has not been started here: run 'consensus-lab learn start {name}'", name=lesson.name)


def all_workbooks(
    name: str, tell: Tell = _silent, assignment: Assignment | None = None, *, without: Collection[str] = ()
) -> dict[str, Workbook]:
    """The workbooks in a path by their lessons. Without a path, they are the student's own copies. Raises BadInput.

    In a path, the lessons in `without` are passed over, however many files they have there.
    """
    wanted = list(course() if assignment is None else assignment.lessons)
    if not name:
        folders = Folders.of_user()
        books = [workbook_of(lesson, tell, folders) for lesson in wanted]
        return {book.lesson.name: book for book in books if book.started}
    if not os.path.exists(name):
        raise BadInput(tr("there is no file or folder {path}. Separate several units with commas", path=name))
    with opened(Path(name)) as work:
        for unknown in work.versions(""):
            tell(tr("{file} belongs to no lesson, so it was left out.", file=unknown.shown))
        names = [lesson.name for lesson in wanted]
        if assignment is None:
            # A teacher's lesson need not be installed, since its folder has its tests.
            names += sorted({each.lesson for each in work.answers if _is_in_own_lesson(each)}.difference(names))
        chosen = chosen_answers(work, [each for each in names if each not in without], tell, assignment)
        for about in {answers.pack.shown: answers.pack.about for answers in chosen if answers.pack}.values():
            tell(one_line(tr("Packed by {student} at {time}.", student=about.student, time=about.packed)))
        books_by_lesson = {answers.lesson: _lasting(answers, name, tell) for answers in chosen}
    for lesson in assignment.lessons if assignment else ():
        # A copy of a teacher's lesson is assigned by the name of its folder, but its file may have the original's name.
        if lesson.own and lesson.folder.samefile(name):
            books_by_lesson.setdefault(lesson.name, Workbook(lesson, Path(name, ANSWERS)))
    return books_by_lesson


def _is_in_own_lesson(answers: Answers) -> bool:
    return bool(answers.lesson) and answers.archive is None and lesson_in(answers.file.parent) is not None


def chosen_answers(
    work: Work, lessons: Iterable[str], tell: Tell, assignment: Assignment | None = None
) -> list[Answers]:
    """The file that counts for each of these lessons that has one. Raises BadInput if a choice is not clear."""
    advice = [_how_to_grade_class(work, assignment)] if work.may_be_of_a_class else []
    try:
        chosen = _of_one_student(work, lessons)
    except BadInput as error:
        raise BadInput("\n".join([str(error), *advice])) from None
    for trouble in work.troubles:
        tell(trouble)
    for answers in chosen:
        for note in work.notes_on(answers):
            tell(note)
    for sentence in advice:
        tell(sentence)
    return chosen


def _of_one_student(work: Work, lessons: Iterable[str]) -> list[Answers]:
    chosen = [answers for answers in map(work.chosen, lessons) if answers is not None]
    students = sorted({answers.pack.about.student for answers in chosen if answers.pack})
    if len(students) > 1:
        raise BadInput(tr(SEVERAL_STUDENTS, path=work.source, students=tr(", ").join(students)))
    return chosen


def _how_to_grade_class(work: Work, assignment: Assignment | None) -> str:
    arguments = [shell_word(work.source), *(assignment.options if assignment else ())]
    command = f"consensus-lab sweep submissions {' '.join(arguments)} --csv grades.csv --feedback feedback"
    return tr(FOR_A_CLASS, command=command)


def _lasting(answers: Answers, name: str, tell: Tell) -> Workbook:
    """The workbook of these answers. Raises BadInput.

    Those from an archive are copied to a hidden folder, because the commands that show a failure need them later.
    """
    book = answers.book
    if answers.archive is None:
        is_as_expected = answers.file == Path(name) or answers.file == Path(name, book.lesson.name, ANSWERS)
        if not is_as_expected:
            tell(tr("Using {file}.", file=answers.shown))
        return book
    files = companions(book.lesson, book.exercise) | {ANSWERS: book.exercise}
    contents = {file_name: file.read_bytes() for file_name, file in sorted(files.items())}
    content_hash = hashlib.sha256(repr(contents).encode()).hexdigest()[:8]
    copy = Workbook(book.lesson, Path(PRIVATE, content_hash, book.lesson.name, ANSWERS))
    with writing(copy.exercise.parent):
        copy.exercise.parent.mkdir(parents=True, exist_ok=True)
        for file_name, data in contents.items():
            file = copy.exercise.with_name(file_name)
            if file.exists() and file.read_bytes() != data:  # Somebody has edited the copy from an earlier grading.
                copy.back_up(file)
            file.write_bytes(data)
    if book.progress and not copy.progress:
        copy.remember(**book.progress)
    return copy
