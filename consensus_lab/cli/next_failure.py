"""Chooses the one failure that plain pytest shows, and fits it into a few rows with the words of `grade`."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass

import click

from consensus_lab.cli import is_terminal
from consensus_lab.cli.grade_report import (
    INDENT,
    PictureParts,
    advice,
    announce_next,
    end_of_lesson,
    indented,
    not_passed,
    number_of,
    picture_lines,
    rows_of,
    shortened_details,
    survived_lines,
    way_to_see,
)
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.pictures.failures import details_beside
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.pytest_plugin.plain_run import TestedLesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.scenarios.user_files import read_text
from consensus_lab.work.folders import Folders
from consensus_lab.work.written import answers_only_in, is_blank

SEE_MORE = "To see more, add -v, or run: consensus-lab grade {typed}"


@dataclass(frozen=True)
class ShownFailure:
    """A failed test, with the lines that describe it and say what to do about it."""

    book: Workbook
    report: Report
    result: Result

    @property
    def _typed(self) -> str:
        """The arguments with which a command names this exercise."""
        number = number_of(self.book, self.result.exercise)
        return f"{self.book.typed} {number}" if number else self.book.typed

    def way_to_see(self) -> list[str]:
        return [line.strip() for line in way_to_see(self.report, self.result)] if self.result.written else []

    def advice(self) -> list[str]:
        lines = []
        number = number_of(self.book, self.result.exercise)
        if number and self.result.status == "fail":
            hint = "For a hint: consensus-lab learn hint {typed} {number}"
            lines.append(tr(hint, typed=self.book.typed, number=number))
        return [*lines, tr(SEE_MORE, typed=self._typed), *self.way_to_see()]

    def rows(self, width: int, height: int, *, names_lesson: bool) -> list[str]:
        """Describe the failure in `height` rows. Its heading and its first sentence are always whole."""
        result = self.result
        if not result.written:
            heading = self._next_rule()
        else:
            heading = [str(self.book.exercise)] if names_lesson else []
            if result.status != "error":  # If the code did not load, the test's name would say nothing about it.
                heading.append(f"{result.number} {result.name}")
        rows = [*heading, INDENT + click.style(result.shown.headline, bold=True)]
        room = height - len(rows_of(rows, width))
        if is_terminal(sys.stdout):  # As with `grade`, a pipe gets the sentence in one line, where a search finds it.
            rows = rows_of(rows, width)
        if not result.written:
            return rows
        picture = result.picture if _can_draw() else None
        details = details_beside(result.shown.beside_board(), picture)
        detail_rows = rows_of(list(indented(details)), width)
        if len(detail_rows) > room:
            return rows + shortened_details(details, width, max(room, 1))
        if picture is None or len(detail_rows) == room:
            return rows + detail_rows
        return rows + detail_rows + _picture_rows(picture, width, room - len(detail_rows))

    def _next_rule(self) -> list[str]:
        """Name the exercise to work on, and the place of the rule that its test has missed."""
        number = number_of(self.book, self.result.exercise)
        lines = [announce_next(self.book, self.book.lesson.exercise(number))] if number else []
        return [*lines, INDENT + _place_of(self.result.failure.unwritten_rule, self.book)]


def failure_to_show(lessons: Iterable[TestedLesson]) -> ShownFailure | None:
    """The first failure of a rule that is written. Otherwise the first rule to write, in a begun lesson if possible."""
    failures = [failed for tested in lessons for failed in _failures_in(tested)]
    of_written_rules = [failed for failed in failures if failed.result.written]
    in_begun_lessons = [failed for failed in failures if not is_blank(failed.book)]
    candidates = of_written_rules or in_begun_lessons or failures
    return candidates[0] if candidates else None


def _failures_in(tested: TestedLesson) -> list[ShownFailure]:
    """One failure for each exercise that has any, with the optional exercises last."""
    if tested.book is None or tested.report is None:
        return []
    reported = {test for test, outcome in tested.outcomes.items() if outcome.failed}
    failures = []
    for results in tested.report.exercises.values():
        candidates = [result for result in not_passed(results) if result.id in reported]
        # Later parts of a project's stage build on the earlier ones, so there the order alone decides.
        written = [] if tested.book.lesson.is_project else [result for result in candidates if result.written]
        if candidates:
            failures.append(ShownFailure(tested.book, tested.report, (written or candidates)[0]))
    failures.sort(key=lambda failed: failed.result.extra)
    # All stages test the same file, so a later one also fails for whatever the student has not begun.
    return failures[:1] if tested.book.lesson.is_project else failures


def _place_of(rule: str, book: Workbook) -> str:
    """The file and the line of a rule such as "Voter.vote", in the form that editors turn into a link."""
    class_name, _, method = rule.rpartition(".")
    definition = re.compile(rf"\bdef +{re.escape(method)}\(")
    for file in (book.exercise, *companions(book.lesson, book.exercise).values()):
        text = read_text(file, "replace")
        block = class_block(text, class_name) if class_name else (0, len(text))
        found = definition.search(text, *block) if block else None
        if found:
            line = text.count("\n", 0, found.start()) + 1
            return f"{relative_to_cwd(file)}:{line}"
    return str(book.exercise)


def _picture_rows(picture: Comparison, width: int, height: int) -> list[str]:
    """The largest form of a picture that fits. The lines of the student's code explain most, so they stay longest."""
    omission = click.style(INDENT + tr("... 'consensus-lab grade' shows the rest."), dim=True)
    if picture.sections:  # A project's report begins with what matters most, so it loses its end.
        rows = picture_lines(picture, width)
        return rows if len(rows) <= height else [*rows[: height - 1], omission]
    parts = PictureParts(picture, width)
    for panels in (parts.panels, parts.without_speech, parts.only_changes, []):
        if len(panels) + len(parts.path) <= height:
            return [*panels, *parts.path]
    return [omission]


def _can_draw() -> bool:
    """A pipe on Windows may have an encoding without the lines of a picture, which pytest would print as escapes."""
    try:
        "│╌▶".encode(getattr(sys.stdout, "encoding", None) or "utf-8")
    except UnicodeEncodeError:
        return False
    return True


def lines_after_a_pass(book: Workbook, report: Report) -> list[str]:
    """Lead on to the next exercise, or from a finished lesson to the next one and to handing in."""
    if not book.is_finished or book.stale:
        return [line.strip() for line in advice(book, report)]
    hand_in = tr('To hand in: consensus-lab learn pack --all "Your Name"')
    packed = Folders.of_user().find_to_grade(book.lesson)
    if packed is not None and answers_only_in(book, packed):  # With --all, the pack would get another file.
        hand_in = tr('To hand in this file: consensus-lab learn pack {typed} "Your Name"', typed=book.typed)
    return [*survived_lines(book, report), *end_of_lesson(book, report), hand_in]
