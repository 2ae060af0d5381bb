"""Says how far a student's file is. It all follows from `Workbook.verdicts`, which looks at the present file."""

from typing import NamedTuple

from consensus_lab.course.steps.methods import rule_at
from consensus_lab.grading.exercise_text import Remainder, set_aside_broken
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.escaping import shortened
from consensus_lab.language.sentences import tr

COST_OF_HALF_WRITTEN = "An exercise that needs such code earns no points, and the others keep theirs."


class Count(NamedTuple):
    """How many exercises have passed. An extra one never counts in place of a required one."""

    passed: int
    required: int  # without those that are newer than the student's copy
    extra: int  # the extra ones that have passed

    @classmethod
    def of(cls, book: Workbook) -> Count:
        required = {exercise.name for exercise in book.lesson.required} - {exercise.name for exercise in book.absent}
        passed = book.passed
        return cls(len(passed & required), len(required), len(passed - required))

    @property
    def short(self) -> str:
        """Such as "3/5 passed"."""
        text = tr("{passed}/{exercises} passed", passed=self.passed, exercises=self.required)
        return f"{text} +{self.extra}" if self.extra else text


def in_words(book: Workbook) -> str:
    """Such as "3 of 5 exercises have passed"."""
    count = Count.of(book)
    if book.lesson.is_project:
        words = tr("{passed} of {exercises} stages have passed", passed=count.passed, exercises=count.required)
    else:
        words = tr("{passed} of {exercises} exercises have passed", passed=count.passed, exercises=count.required)
    return tr("{points}, and {extra:g} extra", points=words, extra=count.extra) if count.extra else words


def half_written_notes(lesson: str, text: str, remainder: Remainder | None = None) -> list[str]:
    """A sentence on each part of a file that Python cannot run. Without a `remainder`, only the text is examined."""
    notes = []
    for flaw in (remainder or set_aside_broken(text)).flaws:
        place = {"lesson": lesson, "name": rule_at(text, flaw) or flaw.name, "line": flaw.line}
        code = shortened(flaw.code)
        if flaw.sentence:
            notes.append(flaw.sentence)
        elif flaw.name:
            notes.append(tr("In {lesson}, {name} is half-written: Python cannot run “{code}”.", code=code, **place))
        else:
            notes.append(tr("In {lesson}, Python cannot run line {line}.", **place))
    return notes


def cost_of_half_written() -> str:
    return tr(COST_OF_HALF_WRITTEN)
