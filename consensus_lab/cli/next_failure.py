"""Chooses the one failure that plain pytest shows, and says what to do next, with the words of `grade`."""

import re
import sys
from collections.abc import Iterable
from dataclasses import dataclass

import click

from consensus_lab.cli import is_terminal
from consensus_lab.cli.fitted_failure import fitted_failure, whole_failure
from consensus_lab.cli.grade_report import (
    INDENT,
    advice,
    announce_next,
    end_of_lesson,
    extra_lines,
    first_failure,
    has_passed_main_steps,
    main_steps_lines,
    number_of,
    passed_now,
    pending_exercises,
    rows_of,
    survived_lines,
    way_to_see,
)
from consensus_lab.course.steps.path import path_lessons
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.unit_progress import is_further, main_exercises
from consensus_lab.course.work.written import answers_only_in, is_blank
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.pytest_plugin.plain_run import TestedLesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.workbook import Workbook, relative_to_cwd
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

SEE_MORE = "To see more: consensus-lab grade {typed}"
FURTHER_ONES_FAIL = "The tests that pytest counts as failed all belong to further exercises."


@dataclass(frozen=True)
class ShownFailure:
    """A failed test, with the lines that describe it and say what to do about it."""

    book: Workbook
    report: Report
    result: Result
    whole_exercises: Report  # the report without the exercises of which only some tests were selected
    is_answered_elsewhere: bool  # Then its message names the copy that has the answer.

    @property
    def _number(self) -> int:
        return number_of(self.book, self.result.exercise)

    @property
    def is_further(self) -> bool:
        return is_further(self.result.exercise, main_exercises(self.book.lesson))

    @property
    def _follows_main_steps(self) -> bool:
        return self.is_further and has_passed_main_steps(self.book, self.whole_exercises)

    @property
    def is_only_an_offer(self) -> bool:
        """Whether the student has done the main steps and not begun this exercise. Then there is no failure to show."""
        return self._follows_main_steps and not (self.result.written or self.is_answered_elsewhere)

    # -- the last lines ------------------------------------------------------------------------------------------------

    def progress_lines(self) -> list[str]:
        """Say if the student has reached a goal in spite of this failure."""
        if self.book.lesson.is_project:
            return self._lines_on_previous_stage()
        if self._follows_main_steps:
            lines = main_steps_lines(self.book, self.whole_exercises)
            if not self.is_only_an_offer:
                return lines
            done, *onward = lines
            on_failures = [] if self.result.extra else [tr(FURTHER_ONES_FAIL)]  # pytest skips an extra exercise.
            return [done, *on_failures, *onward, _way_to_hand_in(self.book)]
        if self.result.written or has_passed_main_steps(self.book, self.whole_exercises):
            return []
        return main_steps_lines(self.book, self.whole_exercises)

    def _lines_on_previous_stage(self) -> list[str]:
        """Passing a stage brings up a failure of the next one at once, which would look like a setback."""
        if self._number < 2:
            return []
        previous = self.book.lesson.exercise(self._number - 1)
        if previous.name not in self.whole_exercises.passed:
            return []
        sentence = "Stage {previous} has passed. This failure belongs to stage {number}."
        return [click.style(tr(sentence, previous=previous.number, number=self._number), fg="green")]

    def way_to_see(self) -> list[str]:
        return [line.strip() for line in way_to_see(self.report, self.result)] if self.result.written else []

    def advice(self, *, is_abridged: bool) -> list[str]:
        """What to do next. `grade` is offered only if the failure `is_abridged`, because then it shows more."""
        lines = self.progress_lines()
        if self.is_only_an_offer:
            lines += self._next_rule()
        if self._number and self.result.status == "fail" and not self.is_answered_elsewhere:
            hint = "For a hint: consensus-lab learn hint {typed} {number}"
            lines.append(tr(hint, typed=self.book.typed, number=self._number))
        if is_abridged:
            lines.append(tr(SEE_MORE, typed=self._arguments_of_grade()))
        return [*lines, *self.way_to_see()]

    def _arguments_of_grade(self) -> str:
        typed = f"{self.book.typed} {self._number}" if self._number else self.book.typed
        if self.result.exercise in self.whole_exercises.exercises:
            return typed
        return f"{typed} --all"  # A test that was not selected may fail first.

    # -- the failure itself --------------------------------------------------------------------------------------------

    def heading(self, width: int, *, names_lesson: bool) -> list[str]:
        """The name of the test, or else the rule to write next, and the first sentence. These are never cut."""
        result = self.result
        if self.is_answered_elsewhere:
            lines = []
        elif not result.written:
            lines = self._next_rule()
        else:
            lines = self._place_lines(names_lesson=names_lesson)
            if result.status != "error":  # If the code did not load, the test's name would say nothing about it.
                lines.append(f"{result.number} {result.name}")
        lines.append(INDENT + click.style(result.shown.headline, bold=True))
        # As with `grade`, a pipe gets the sentence in one line, where a search finds it.
        return rows_of(lines, width) if is_terminal(sys.stdout) else lines

    def details(self, width: int, height: int) -> list[str]:
        return fitted_failure(self.result, width, height) if self.result.written else []

    def fits(self, width: int, height: int) -> bool:
        """Whether these rows have room for all that `grade` would show of this failure."""
        return not self.result.written or self.details(width, height) == whole_failure(self.result, width)

    def _place_lines(self, *, names_lesson: bool) -> list[str]:
        """Where the rule is, unless the picture has its lines. Among several lessons, the file is always named."""
        picture = self.result.picture
        has_lines = picture is not None and bool(picture.path.lines)
        rules = self.book.lesson.exercise(self._number).rules if self._number else ()
        if rules and not has_lines and self.result.status == "fail":
            method = rules[0] if len(rules) == 1 else ""  # We cannot tell which of several rules is at fault.
            return [_place_of(self.book, self.result.exercise, method)]
        return [str(self.book.exercise)] if names_lesson else []

    def _next_rule(self) -> list[str]:
        """Name the exercise to work on, and the place of the rule that its test has missed."""
        lines = [announce_next(self.book, self.book.lesson.exercise(self._number))] if self._number else []
        class_name, _, method = self.result.failure.unwritten_rule.rpartition(".")
        return [*lines, INDENT + _place_of(self.book, class_name, method)]


def failure_to_show(lessons: Iterable[TestedLesson]) -> ShownFailure | None:
    """The failure to work on next. Among several lessons, that is the first one of the most urgent kind."""
    failures = [failed for failed in map(_next_failure_in, lessons) if failed is not None]
    if len(failures) < 2:
        return failures[0] if failures else None
    of_written_rules = [failed for failed in failures if failed.result.written]
    in_main_steps = [failed for failed in failures if not failed.is_further]
    in_begun_lessons = [failed for failed in in_main_steps if not is_blank(failed.book)]
    on_the_path = [failed for lesson in path_lessons() for failed in in_main_steps if failed.book.lesson == lesson]
    return (of_written_rules or in_begun_lessons or on_the_path or failures)[0]


def _next_failure_in(tested: TestedLesson) -> ShownFailure | None:
    book = tested.book
    report = tested.report
    whole_exercises = tested.on_whole_exercises()
    if book is None or report is None or whole_exercises is None:
        return None
    for name in pending_exercises(book, report):
        results = report.exercises[name]
        failed = tuple(result for result in results if _counts_as_failed(result, tested))
        if failed:
            failure = first_failure(book, failed)
            return ShownFailure(book, report, failure, whole_exercises, _is_answered_elsewhere(failure, tested))
        # An extra exercise does not make pytest fail. It is still shown if it is written, or if its unit needs it.
        # Nobody can tell whether a project's extra stage is written, because all stages test the same file.
        extra = first_failure(book, results)
        is_open_extra = extra.extra and extra.status == "fail"
        if is_open_extra and not book.lesson.is_project and (extra.written or name in main_exercises(book.lesson)):
            return ShownFailure(book, report, extra, whole_exercises, _is_answered_elsewhere(extra, tested))
    return None


def _is_answered_elsewhere(result: Result, tested: TestedLesson) -> bool:
    return not result.written and bool(tested.instead_of_unwritten(result.exercise))


def _counts_as_failed(result: Result, tested: TestedLesson) -> bool:
    """After a stop by -x, pytest is not told of the later tests, although the grader has judged them."""
    if result.id in tested.outcomes:
        return tested.outcomes[result.id].failed
    return result.status in ("fail", "error") and not result.is_optional


def _place_of(book: Workbook, class_name: str, method: str) -> str:
    """The file and the line of a method, or else of its class, in the form that editors turn into a link."""
    pattern = rf"\bdef +{re.escape(method)}\(" if method else rf"\bclass +{re.escape(class_name)}[(:]"
    definition = re.compile(pattern)
    for file in (book.exercise, *companions(book.lesson, book.exercise).values()):
        text = read_text(file, "replace")
        block = class_block(text, class_name) if class_name else (0, len(text))
        found = definition.search(text, *block) if block else None
        if found:
            line = text.count("\n", 0, found.start()) + 1
            return f"{relative_to_cwd(file)}:{line}"
    return str(book.exercise)


def lines_after_a_pass(book: Workbook, report: Report) -> list[str]:
    """Lead on to the next exercise, or from a finished lesson to the next one and to handing in."""
    open_main_steps = main_exercises(book.lesson) - passed_now(book, report) - {each.name for each in book.absent}
    if not book.is_finished or book.stale or open_main_steps:
        lines = [line.strip() for line in advice(book, report)]
        return [*lines, _way_to_hand_in(book)] if has_passed_main_steps(book, report) else lines
    summary = [*survived_lines(book, report), *extra_lines(book, report)]
    return [*summary, *end_of_lesson(book, report), _way_to_hand_in(book)]


def _way_to_hand_in(book: Workbook) -> str:
    packed = Folders.of_user().find_to_grade(book.lesson)
    if packed is not None and answers_only_in(book, packed):  # With --all, the pack would get another file.
        return tr('To hand in this file: consensus-lab learn pack {typed} "Your Name"', typed=book.typed)
    return tr('To hand in: consensus-lab learn pack --all "Your Name"')
