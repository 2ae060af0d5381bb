"""Fills in the exercises that repeat a learner's earlier work, with a function that a subject's descriptor names."""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import built_in


class EarlierFile(NamedTuple):
    """A learner's exercise.py from another lesson."""

    folder: str  # its folder, as seen from the folder of the lesson that is filled in
    text: str


class Filled(NamedTuple):
    """A file after some of its blanks were filled in. What the learner has written in it is unchanged."""

    text: str
    rules: tuple[str, ...]  # those blanks, each as Class.method
    report: str  # what the learner is told about it


Filler = Callable[[Lesson, str, Mapping[str, EarlierFile]], Filled]
"""Gets a lesson, the text of the learner's file, and the files of other lessons by the names of those."""


def report_on(
    filled: Sequence[str], begun: Sequence[str], remedies: Sequence[str] = (), *, uses_earlier_work: bool = True
) -> str:
    """Say which rules were filled in, which ones the learner has begun, and what blocks the others."""
    sentences = []
    if filled and uses_earlier_work:
        sentences.append(tr("Filled in from your earlier work: {rules}.", rules=", ".join(filled)))
    elif filled:
        sentence = "Filled in from this lesson alone, because none of your earlier work could be used: {rules}."
        sentences.append(tr(sentence, rules=", ".join(filled)))
    if begun:
        sentence = "These rules were left as they are, because you have begun to write in them: {rules}."
        sentences.append(tr(sentence, rules=", ".join(begun)))
    sentences += remedies
    return " ".join(sentences) or tr("Nothing in this lesson can be filled in from your earlier work.")


def filler_of(lesson: Lesson) -> Filler | None:
    for subject in built_in().values():
        if subject.own_system and lesson.name in subject.own_system.fill_in and not lesson.own:
            filler: Filler = subject.function(subject.own_system.fill_in[lesson.name])
            return filler
    return None


def filled_in(book: Workbook, others: Iterable[Workbook]) -> Filled:
    """What the learner's file would become. Nothing is written. Raises BadInput."""
    filler = filler_of(book.lesson)
    if filler is None:
        return Filled(book.text, (), report_on([], []))
    earlier = {}
    for other in others:
        folder = other.exercise.absolute().parent
        with suppress(ValueError):  # On Windows, no relative path leads to another drive.
            folder = Path(os.path.relpath(folder, book.exercise.absolute().parent))
        with suppress(BadInput):
            earlier[other.lesson.name] = EarlierFile(folder.as_posix(), other.text)
    return filler(book.lesson, book.text, earlier)


def fill_in(book: Workbook, others: Iterable[Workbook]) -> str:
    """Fill in the learner's file, after making a backup. Returns a report on what was done. Raises BadInput."""
    filled = filled_in(book, others)
    if filled.rules:
        book.back_up(book.exercise)
        book.write(filled.text)
    return filled.report
