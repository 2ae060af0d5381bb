"""Names the work on this computer that a pack does not have."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from pathlib import Path

from consensus_lab.grading.lessons import Lesson, course
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import tr
from consensus_lab.work.folders import Folders

HAND_IN_INSTEAD = 'To hand in that file instead: consensus-lab learn pack {folder} "Your Name"'
GONE = (
    "The work in {file} is no longer there. If it is yours and you have moved it, grade it in its new place, and pack "
    "again."
)
REPLACED = (
    "Answers that had earned points in {file} are no longer in it. If you have moved them, grade them in their new "
    "place, and pack again."
)
ONLY_ONE_LESSON = (
    "Such a pack has only one lesson. To get those answers into this pack, copy them into your file for their lesson, "
    "and pack again."
)
NOT_INSTALLED = (
    "{file} has earned points, but is not in the pack, because its lesson is not installed. To hand it in: "
    'consensus-lab learn pack {folder} "Your Name"'
)


def left_out_of_course(packed: Mapping[str, Workbook], folders: Folders) -> Iterator[str]:
    """Yield the sentences on all lessons. `packed` has the files that were packed, by the names of their lessons."""
    lessons = {lesson.name: lesson for lesson in course()} | {name: book.lesson for name, book in packed.items()}
    other_answers: list[str] = []
    for name, lesson in lessons.items():
        other_answers += _on_other_answers(lesson, packed.get(name), folders)
    yield from other_answers
    if other_answers:
        yield tr(ONLY_ONE_LESSON)
    for lesson in lessons.values():
        yield from _on_missing_files(lesson, folders)
    # A teacher's own lesson is known only in or beside its folder.
    for file, entry in folders.known.entries.items():
        if entry.results and entry.lesson not in lessons:
            shown = relative_to_cwd(file)
            sentence = NOT_INSTALLED if os.path.isfile(file) else GONE
            yield tr(sentence, file=shown, folder=_typed(shown))


def left_out_of_lesson(packed: Workbook, folders: Folders) -> list[str]:
    """The same for a pack of one lesson."""
    return [*_on_other_answers(packed.lesson, packed, folders), *_on_missing_files(packed.lesson, folders)]


def _on_other_answers(lesson: Lesson, packed: Workbook | None, folders: Folders) -> Iterator[str]:
    for file, names in folders.answers_elsewhere(lesson, packed):
        yield tr("{file} has answers that are not in the pack: {names}.", file=file, names=tr(", ").join(names))
        yield tr(HAND_IN_INSTEAD, folder=_typed(file))


def _on_missing_files(lesson: Lesson, folders: Folders) -> Iterator[str]:
    for file in folders.missing(lesson):
        yield tr(REPLACED if os.path.isfile(file) else GONE, file=relative_to_cwd(file))


def _typed(file: Path) -> str:
    return shell_word(file.parent if file.name == "exercise.py" else file)
