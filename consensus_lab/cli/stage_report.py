"""What ``grade`` and ``learn`` say about the stages of a project: where the student stands, and what to do next."""

from __future__ import annotations

from collections.abc import Iterator

import click

from consensus_lab.cli.terminal_lines import paragraphs
from consensus_lab.grading.lessons import Exercise
from consensus_lab.grading.reports import Report
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr

TRY_AGAIN = (
    "Some tests could not be judged. What has passed before still counts. Try again: consensus-lab grade {typed}"
)


def progress_bar(book: Workbook, present: Exercise) -> str:
    """``✓1 ✓2 [3 Crashes] ·4 +5``: passed, present, still to do, and extra."""
    words = []
    for stage in book.lesson.exercises:
        has_passed = stage.name in book.passed
        sign = "✓" if has_passed else "+" if stage.extra else "·"
        word = f"[{sign} {stage.number} {stage.name}]" if stage == present else f"{sign} {stage.number}"
        words.append(click.style(word, fg="green" if has_passed else None, bold=stage == present))
    return "   ".join(words)


def after_a_stage(book: Workbook, report: Report | None, pending: Exercise | None) -> Iterator[str]:
    """In ``learn``, when the present stage has passed."""
    following = book.lesson.following
    if pending is not None:
        yield tr("Passed. Press n for stage {number}: {question}", number=pending.number, question=pending.question)
        return
    if any(not stage.extra for stage in book.stale):
        yield tr("Passed. Your code has changed since the other stages passed. Press n to grade them all once more.")
        return
    yield from _finished(book, report)
    if following:
        yield tr("Passed. You have finished this project. Press n for the next one: {title}.", title=following.title)
    else:
        yield tr("Passed. You have finished the whole course.")
    for stage in _open_extras(book):
        yield tr("Press {number} for an extra stage: {question}", number=stage.number, question=stage.question)


def stage_advice(book: Workbook, report: Report) -> Iterator[str]:
    """Below the report of ``grade``."""
    typed, required, following = book.typed, book.lesson.required, book.lesson.following
    failed = [stage for stage in required if stage.name in report.exercises and stage.name not in report.passed]
    left = failed or [stage for stage in required if stage.name not in {*book.passed, *report.passed}]
    if report.status == "unjudged":
        yield tr(TRY_AGAIN, typed=typed)
    elif left and not report.errors:
        number = left[0].number
        if list(report.exercises) != [left[0].name]:
            sentence = "Next is stage {number}. Only this one: consensus-lab grade {typed} {number}"
            yield tr(sentence, number=number, typed=typed)
        yield tr("A hint: consensus-lab learn hint {typed} {number}", number=number, typed=typed)
    elif not left and any(stage.name not in report.passed and not stage.extra for stage in book.stale):
        yield tr("Your code has changed since the other stages passed. All: consensus-lab grade {typed}", typed=typed)
    elif not left and book.started and not report.errors:
        yield from _finished(book, report)
        for stage in _open_extras(book):
            if stage.name not in report.passed:
                yield tr("Stage {number} is an extra: its points come on top.", number=stage.number)
        if following:
            yield tr("The project is done. The next one: consensus-lab learn start {name}", name=following.name)
        else:
            yield tr("The project is done.")


def _finished(book: Workbook, report: Report | None) -> Iterator[str]:
    if survived := book.survived(report):
        yield click.style(survived, fg="green")


def _open_extras(book: Workbook) -> list[Exercise]:
    return [stage for stage in book.lesson.exercises if stage.extra and stage.name not in book.passed]


def whole_solution(book: Workbook) -> Iterator[str]:
    """For the key s. One file solves all stages, so it would give the later ones away, and it fits no screen."""
    if not book.is_finished:
        yield tr("You can see our solution when all stages have passed. Press h for a hint.")
        return
    yield from paragraphs(book.lesson.solution(book.next).reasons)
    yield from ("", tr("The whole file: consensus-lab learn solution {typed}", typed=book.typed))
