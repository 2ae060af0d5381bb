"""What stands beside a step's editor: the texts that help with the rule, and the board that plays a run."""

import re
from dataclasses import dataclass

from consensus_lab.board.terminal import Span, draw_picture
from consensus_lab.grading.exercise_text import Flaw, Solution, solution_in
from consensus_lab.grading.lessons import SOLUTIONS, Exercise, Lesson
from consensus_lab.grading.tasks import available_calls, task_of
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.python_errors import explained
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.sheet import MARGIN, Sheet
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.course.layout import LOWEST_PICTURE, TALLEST_PICTURE, heading, most_rows, words_of
from consensus_lab.tui.course.prose import prose, verbatim
from consensus_lab.tui.course.replayer import IMPORT_SECONDS, Film
from consensus_lab.tui.course.turn import choices_sheet
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.time_limit import time_limit


class Handout:
    """The texts of one exercise, as Markdown in the reader's language. Raises BadInput."""

    def __init__(self, lesson: Lesson, exercise: Exercise) -> None:
        has_readme = (lesson.folder / "README.md").is_file()
        readme = lesson.read(lesson.in_my_language("README.md")) if has_readme else ""
        self.task = with_early_requirement(task_of(exercise, readme).strip()) or exercise.question
        self.hints = lesson.hints(exercise) if (lesson.folder / "hints.md").is_file() else ()
        self.solution = _published_solution(lesson, exercise)
        try:
            # In a lesson that is not installed, this loads the learner's own file.
            with unnoticed(), time_limit(IMPORT_SECONDS):
                self.calls = available_calls(lesson, exercise, readme)
        except BadInput, TimeLimit, KeyError:
            self.calls = ""


def with_early_requirement(task: str) -> str:
    """Move a task's requirement above its list of calls, so that a small window shows it without scrolling."""
    opening, *rest = task.split("\n\n")
    requirement = next((part for part in rest if part.startswith(("**Requirement.**", "**保证**"))), None)
    if requirement is None or not rest[0].startswith("- ") or requirement.endswith((":", "：")):
        return task
    rest.remove(requirement)
    if not opening.endswith((":", "：")):
        return "\n\n".join([opening, requirement, *rest])
    # The last sentence introduces the list, so it stays with it.
    sentences = re.fullmatch(r"(.*(?:\.\s|。))(.+)", opening, re.DOTALL)
    return "\n\n".join([sentences[1].strip(), requirement, sentences[2].strip(), *rest]) if sentences else task


def _published_solution(lesson: Lesson, exercise: Exercise) -> Solution | None:
    """The answer in solution.py. `Lesson.solution` would show the library's method for one that a teacher withholds."""
    if not (lesson.folder / SOLUTIONS).is_file():
        return None
    lesson.parsed(SOLUTIONS)  # This reports a syntax error as BadInput.
    return solution_in(lesson.read(SOLUTIONS), exercise.name, exercise.rules)


def hints_sheet(hints: tuple[str, ...], count: int, width: int) -> Sheet:
    """The first `count` hints, with the newest one on top, so that it is in sight."""
    if count < len(hints):
        note = tr("Hint {number} of {hints}. For the next one, press h again.", number=count, hints=len(hints))
    else:
        note = tr("This is the last hint.")
    newest_first = "\n\n".join(f"### {hint}" for hint in reversed(hints[:count]))
    return Sheet().say(note, width, "grey").add(prose(newest_first, width))


def solution_sheet(solution: Solution, width: int) -> Sheet:
    sheet = verbatim(solution.rule, width)
    return sheet.to(len(sheet.lines) + 1).add(prose(solution.reasons, width))


def flaw_sheet(flaw: Flaw, is_in_editor: bool, advice: str, width: int) -> Sheet:
    """Why Python cannot load the rule. Any `advice` takes the place of the usual explanation."""
    sentence = tr("Line {line}: {error}", line=flaw.line, error=flaw.message)
    if advice:
        return Sheet().say(advice, width, bold=True).say(sentence, width, "grey")
    is_syntax_error = isinstance(flaw.error, SyntaxError)
    sheet = Sheet().say(explained(sentence, flaw.error) if is_syntax_error else sentence, width, bold=True)
    sheet.add(verbatim(flaw.code, width - 2).indented(2))
    if not is_in_editor:
        sheet.say(tr("That line is in another part of the file. Correct it in its own step, or in your editor."), width)
    elif not is_syntax_error and not flaw.code.startswith(("def ", "async def ", "@")):
        sheet.say(tr("If this line belongs to your rule, indent it."), width)
    return sheet


def versions_sheet(versions: list[str], index: int, width: int) -> Sheet:
    if not versions:
        return Sheet().say(tr("This rule has no earlier version yet."), width)
    title = tr("Earlier version {number} of {count}, newest first", number=index + 1, count=len(versions))
    return Sheet().say(title, width, bold=True).add(verbatim(versions[index].expandtabs(4), width))


def conflict_sheet(draft: Draft, width: int) -> Sheet:
    question = tr("The rule in the file is not the one that you typed. Which version do you want? Both are kept.")
    versions = {tr("The one that I typed here"): draft.text, tr("The one in the file"): draft.in_file or ""}
    sheet = choices_sheet(question, list(versions), width)
    for title, text in versions.items():
        sheet = sheet.to(len(sheet.lines) + 1).say(title, width, bold=True).add(verbatim(text.expandtabs(4), width))
    return sheet


@dataclass
class Projector:
    """A run on the board beside the editor."""

    title: str
    film: Film
    at: int = 0
    is_playing: bool = False  # whether it goes to the next round by itself

    def go(self, by: int) -> None:
        last = max(len(self.film.slides) - 1, 0)
        self.at = max(0, min(self.at + by, last))
        if self.at == last:
            self.is_playing = False

    def sheet(self, width: int, height: int, progress: float) -> Sheet:
        slides = self.film.slides
        count = tr("← → picture {number}/{rounds}", number=self.at + 1, rounds=len(slides)) if len(slides) > 1 else ""
        head = heading(self.title, count, width, "amber")
        if not slides:
            return head.say(self.film.ending, width)
        slide = slides[self.at]
        words = words_of(slide, width)
        if self.at == len(slides) - 1:
            words.say(self.film.ending, width, slide.frame.failure, bold=True)
        free_rows = height - len(head.lines) - most_rows(slides, width)
        rows = max(min(free_rows, TALLEST_PICTURE), LOWEST_PICTURE)
        rows_left = max(height - len(head.lines) - len(words.lines), LOWEST_PICTURE)
        picture = draw_picture(slide, width, rows, progress=progress, lent_rows=max(rows - rows_left, 0))
        return head.add(Sheet(list(picture.lines))).add(words)


def scrolled_part(sheet: Sheet, first: int, rows: int, advice: str) -> Sheet:
    """So many rows of a sheet, from the line `first` on. If some lines are hidden, the last row says so."""
    total = sheet.written()
    if total <= rows:
        return sheet.to(rows)
    room = max(rows - 1, 0)
    places = [spot._replace(y=spot.y - first) for spot in sheet.places if first <= spot.y < first + room]
    part = Sheet(sheet.lines[first : first + room], places).to(room)
    below = total - first - room
    sign = tr("↓ more lines: {count}", count=below) if below > 0 else tr("↑ more lines: {count}", count=first)
    part.lines.append([Span(" " * MARGIN), Span(f"{sign}  ({advice})", "amber")])
    return part
