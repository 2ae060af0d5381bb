"""Names the work on this computer that a pack does not have."""

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.known_files import Results
from consensus_lab.course.work.packs import former_name_of
from consensus_lab.course.work.rivals import lost_work, results_now
from consensus_lab.grading.lessons import Lesson, course
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import tr

MOST_IN_FULL = 6
"""A longer list of files is cut to half of this, and the rest is only counted."""
GONE = (
    "The work in {file} is no longer there. If it is yours and you have moved it, grade it in its new place, and pack "
    "again."
)
REPLACED = (
    "Answers that had earned points in {file} are no longer in it. If you have moved them, grade them in their new "
    "place, and pack again."
)
ONE_FILE = (
    "A pack has one file for each lesson. To pack another one instead, add --take FILE. To combine them, add it once "
    "for each file."
)
RENAMED = "{file} is not in the pack. Give its folder the name {lesson} again, and pack once more."
NOT_INSTALLED = (
    "{file} has earned points, but is not in the pack, because its lesson is not installed. To hand it in: "
    'consensus-lab learn pack {folder} "Your Name"'
)


def left_out_of_course(
    books: Mapping[str, Workbook], packed: Mapping[str, Workbook], folders: Folders
) -> Iterator[str]:
    """Yield the sentences on all lessons. `books` are the files that were taken, and `packed` their copies."""
    lessons = {lesson.name: lesson for lesson in course()} | {name: book.lesson for name, book in books.items()}
    yield from _left_out_of(list(lessons.values()), books, packed, folders)
    # A teacher's own lesson is known only in or beside its folder.
    not_installed = {}
    for file, entry in folders.known.entries.items():
        if entry.results and entry.lesson not in lessons:
            shown = relative_to_cwd(file)
            sentence = NOT_INSTALLED if os.path.isfile(file) else GONE
            not_installed[file] = tr(sentence, file=shown, folder=_typed(shown))
    yield from _shortened(not_installed)
    yield from _on_renamed_lessons(list(lessons.values()))


def _on_renamed_lessons(lessons: Sequence[Lesson]) -> Iterator[str]:
    """After `make`, a lesson is no longer installed if its folder in lessons/ has got a name without a number."""
    installed = {lesson.folder for lesson in lessons if not lesson.own}
    for home in {folder.parent for folder in installed}:
        for file in sorted(home.glob("*/exercise.py")):
            with suppress(BadInput):
                name = "" if file.parent in installed else former_name_of(file)
                if name:
                    yield tr(RENAMED, file=relative_to_cwd(file), lesson=name)


def left_out_of_lesson(book: Workbook, packed: Workbook, folders: Folders) -> list[str]:
    """The same for a pack of one lesson."""
    name = book.lesson.name
    return list(_left_out_of([book.lesson], {name: book}, {name: packed}, folders))


def _left_out_of(
    lessons: Sequence[Lesson], books: Mapping[str, Workbook], packed: Mapping[str, Workbook], folders: Folders
) -> Iterator[str]:
    other_answers: list[str] = []
    missing: list[str] = []
    for lesson in lessons:
        book = books.get(lesson.name)
        other_answers += _on_other_answers(lesson, book, folders)
        results = results_now(book, folders, packed[lesson.name]) if book else None
        missing += on_lost_work(lesson, results, folders)
    yield from other_answers
    if other_answers:
        yield tr(ONE_FILE)
    yield from missing


def on_lost_work(lesson: Lesson, results: Results | None, folders: Folders) -> list[str]:
    """The sentences on the files that are gone, and whose work a pack with these `results` would lack."""
    sentences = {}
    for file in lost_work(lesson, results, folders):
        sentences[file] = tr(REPLACED if os.path.isfile(file) else GONE, file=relative_to_cwd(file))
    return _shortened(sentences)


def _on_other_answers(lesson: Lesson, book: Workbook | None, folders: Folders) -> Iterator[str]:
    for file, names in folders.answers_elsewhere(lesson, book):
        yield tr("{file} has answers that are not in the pack: {names}.", file=file, names=tr(", ").join(names))
    unread = [file for file in folders.search(lesson).unread if book is None or file != book.exercise]
    if unread:
        sentence = "Further files for {lesson} that are not in the pack: {count}, in {folder}"
        yield tr(sentence, lesson=lesson.name, count=len(unread), folder=place_of(unread))


def _shortened(sentences: Mapping[Path, str]) -> list[str]:
    """The sentences on a few files, or else those on the first ones and a count of the others."""
    if len(sentences) <= MOST_IN_FULL:
        return list(sentences.values())
    files = list(sentences)
    named = files[: MOST_IN_FULL // 2]
    rest = files[MOST_IN_FULL // 2 :]
    summary = tr("The same goes for {count} more files in {folder}.", count=len(rest), folder=place_of(rest))
    return [*(sentences[file] for file in named), summary]


def place_of(files: Sequence[Path]) -> str:
    """The folder that has all of these files."""
    with suppress(ValueError):  # On Windows, they may be on different drives.
        return os.path.commonpath([file.absolute().parent for file in files])
    return tr(", ").join(sorted({file.absolute().anchor for file in files}))


def _typed(file: Path) -> str:
    return shell_word(file.parent if file.name == "exercise.py" else file)
