"""Shows a project's handout in ``consensus-lab learn``, page by page: one stage's section, or the whole text."""

import re
from dataclasses import dataclass

import click

from consensus_lab.cli import in_rows
from consensus_lab.cli.grade_report import not_passed, rows_of, styled_line
from consensus_lab.course.steps.first_stages import opens_with_first_stage
from consensus_lab.course.work.written import is_untouched
from consensus_lab.grading.failure import SavedRun
from consensus_lab.grading.lessons import Exercise, Lesson, part_of_hint
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.tasks import StagePart, experiment_after, parts_of, task_of
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr

# These keys turn pages, and step through the rounds of a story. A terminal has two escape sequences for an arrow key.
BACK = ("\x1b[D", "\x1bOD", ",")
FORWARD = ("\x1b[C", "\x1bOC", ".")
ANCHOR = re.compile(r" \{#[\w-]+\}$", re.MULTILINE)
"""Matches the anchor at the end of a heading."""
MIN_PAGE_HEIGHT = 3


@dataclass
class Reading:
    """A text in Markdown that has the whole screen, and the page that is open."""

    text: str
    is_whole_handout: bool = False
    page: int = 0
    ticks: str = ""  # the line that names this part of a stage among the others
    failure: Result | None = None  # how the learner's code fails this part, unless it already fails an earlier one

    @classmethod
    def of_handout(cls, lesson: Lesson) -> Reading | None:
        """Return a project's whole README, or None if there is none."""
        name = lesson.in_my_language("README.md")
        if not lesson.is_project or not (lesson.folder / name).is_file():
            return None
        return cls(lesson.read(name), is_whole_handout=True)

    @classmethod
    def of_stage(cls, lesson: Lesson, stage: Exercise) -> Reading | None:
        """Return the handout's section about a project's stage, or None if there is none."""
        handout = cls.of_handout(lesson)
        section = task_of(stage, handout.text).strip() if handout else ""
        return cls(section) if section else None

    @classmethod
    def of_task(cls, book: Workbook, stage: Exercise, report: Report | None = None) -> Reading | None:
        """Return the text of a stage's first open part, or its whole section if it has no parts."""
        parts = parts_of(stage, _handout(book.lesson))
        if not parts:
            return cls.of_stage(book.lesson, stage)
        results = report.exercises.get(stage.name, ()) if report else ()
        passed = {result.number for result in results if result.status == "pass"}
        part = _open_part(book, stage, report) or parts[-1]
        failures = not_passed(results)
        fails_here = bool(failures) and failures[0].number == part.number and failures[0].status == "fail"
        return cls(part.text, ticks=_ticks(parts, part, passed), failure=failures[0] if fails_here else None)

    @classmethod
    def to_begin(cls, book: Workbook) -> Reading | None:
        """Return the section of the next stage, if the project opens with one and the learner has not tried it yet."""
        if not opens_with_first_stage(book.lesson):
            return None
        try:
            is_later_stage = book.next != book.lesson.exercises[0]
            is_new = book.verdicts[book.next.name] == "untested" if is_later_stage else is_untouched(book)
        except BadInput:
            return None  # The grading will report what is wrong with the file.
        return cls.of_task(book, book.next) if is_new else None

    @property
    def run(self) -> SavedRun | None:
        """The run of the `failure`, if it was saved."""
        return self.failure.shown.run if self.failure else None

    def press(self, key: str) -> bool:
        """Turn the page, and return whether the key was meant for that."""
        if key in (*FORWARD, " "):
            self.page += 1  # Only `lines` knows the last page, because that depends on the terminal's size.
        elif key in BACK:
            self.page = max(self.page - 1, 0)
        else:
            return False
        return True

    def lines(self, book: Workbook, stage: Exercise, quit_label: str, width: int, height: int) -> list[str]:
        """Return the whole screen. The text loses its empty lines if it then fits on one page."""
        heading = []
        keys = [tr("Enter: grade"), tr("h hint"), quit_label]
        if not self.is_whole_handout:
            place = tr("Stage {number} of {count}", number=stage.number, count=len(book.lesson.exercises))
            title = click.style(f"{book.lesson.title}   ", bold=True) + click.style(place, dim=True)
            heading = [title, self.ticks or where_to_write(book)]
            if self.failure is not None:
                heading.append(_failure_line(self.failure))
            keys.insert(1, tr("w whole handout"))
        elif Reading.of_stage(book.lesson, stage):
            keys.insert(1, tr("t task"))

        free_rows = height - len(rows_of(heading, width)) - 1  # The last row is for the cursor.
        footer = _footer(keys, width)
        spacious = ["", *self._rows(width), ""]
        tight = [row for row in spacious if row]
        for rows in (spacious, ["", *tight, ""], tight):
            if len(rows) + len(footer) <= free_rows:
                return [*heading, *rows, *footer]

        longest_footer = _footer([_page_label(99, 99), *keys], width)
        page_height = max(free_rows - len(longest_footer), MIN_PAGE_HEIGHT)
        pages = [spacious[top : top + page_height] for top in range(0, len(spacious) - 1, page_height)]
        self.page = min(self.page, len(pages) - 1)
        return [*heading, *pages[self.page], *_footer([_page_label(self.page + 1, len(pages)), *keys], width)]

    def _rows(self, width: int) -> list[str]:
        return _styled_rows(ANCHOR.sub("", self.text), width)


def _styled_rows(markdown: str, width: int) -> list[str]:
    from consensus_lab.tui.course.prose import prose  # It loads Textual.

    return [styled_line(spans) for spans in prose(markdown, width).lines]


def _handout(lesson: Lesson) -> str:
    whole = Reading.of_handout(lesson)
    return whole.text if whole else ""


def _open_part(book: Workbook, stage: Exercise, report: Report | None) -> StagePart | None:
    """Return the first part that has never passed, or else the first that fails now. There may be neither."""
    parts = parts_of(stage, _handout(book.lesson))
    reached = book.reached(report).get(stage.name, 0)
    results = report.exercises.get(stage.name, ()) if report else ()
    failing = {result.number for result in not_passed(results)}
    open_parts = parts[reached:] or [part for part in parts if part.number in failing]
    return open_parts[0] if open_parts else None


def part_for_hints(book: Workbook, stage: Exercise, report: Report | None = None) -> str:
    """Return the number of the open part, or "" if the hints of the whole exercise are to be shown."""
    has_hints_by_part = any(part_of_hint(hint) for hint in book.lesson.hints(stage))
    part = _open_part(book, stage, report) if has_hints_by_part else None
    return part.number if part else ""


def _failure_line(failure: Result) -> str:
    """Return the line that says what goes wrong in the learner's run, with the key that plays it."""
    line = click.style("✗ " + tr("Your code: {failure}", failure=failure.shown.summary), fg="red")
    return f"{line}   {click.style(tr('b watch it'), bold=True)}" if failure.shown.run else line


def _ticks(parts: list[StagePart], current: StagePart, passed: set[str]) -> str:
    """Return a line such as ``✓ 2.1   [· 2.2 A majority continues]   · 2.3``."""
    labels = []
    for part in parts:
        has_passed = part.number in passed
        label = f"{'✓' if has_passed else '·'} {part.number}"
        if part == current:
            label = f"[{label} {part.title}]"
        labels.append(click.style(label, fg="green" if has_passed else None, bold=part == current))
    return "   ".join(labels)


def live_offer(lesson: Lesson, stage: Exercise, width: int) -> list[str]:
    """Return the offer to run real servers after this stage, with what to try there. Most projects have none."""
    if not lesson.live_command:
        return []
    offer = click.style(tr("Run real servers on your code: press z."), bold=True)
    return [offer, *_styled_rows(experiment_after(stage, _handout(lesson)), width)]


def where_to_write(book: Workbook) -> str:
    return tr("Edit {exercise} in your editor. Each save is graded.", exercise=book.exercise)


def reading_keys(lesson: Lesson, stage: Exercise) -> list[str]:
    """Return the labels of the keys that open the stage's section and the whole handout, as far as those exist."""
    if Reading.of_stage(lesson, stage):
        return [tr("t task"), tr("w whole handout")]
    return [tr("w whole handout")] if Reading.of_handout(lesson) else []


def _page_label(number: int, count: int) -> str:
    return tr("←→ page {number} of {count}", number=number, count=count)


def _footer(keys: list[str], width: int) -> list[str]:
    return [click.style(row, dim=True) for row in in_rows(keys, width)]
