"""The dialogue of ``consensus-lab learn``: one exercise at a time, graded whenever its file is saved.

`run_dialogue` is the main loop. It draws a `LearnSession`, waits for a key or for a change of the file, and lets the
session react. An exercise that asks for predictions is shown as a `PredictionQuiz`, which is answered by keys.
"""

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import click

from consensus_lab.cli import grade_report, in_rows, paragraphs, terminal_width
from consensus_lab.cli.grade_report import INDENT, rows_of, short_failure, with_blank_line
from consensus_lab.cli.learn_quiz import PredictionQuiz
from consensus_lab.cli.learn_reading import Reading, live_offer, part_for_hints, reading_keys, where_to_write
from consensus_lab.course.steps.earlier_work import fill_in, filled_in, filler_of
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.first_attempts import can_take_attempt, give_attempt
from consensus_lab.course.steps.first_stages import opens_with_first_stage
from consensus_lab.course.steps.own_rules import board_for, live_command, own_boards
from consensus_lab.course.steps.path import (
    is_optional,
    lesson_after,
    offered_projects,
    side_lessons,
    stops_after_project,
    system_for,
)
from consensus_lab.course.steps.searchable import can_search
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.unit_progress import main_exercises
from consensus_lab.grading.grade import GraderFailed, grade
from consensus_lab.grading.lessons import Exercise, Lesson, lessons
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.installation import python_command
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word, words_of
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.tui.course.child_commands import run_own_system, workbooks_beside
from consensus_lab.tui.screens import again
from consensus_lab.tui.screens.again import in_terminal
from consensus_lab.tui.screens.single_keys import ReadKey, single_keys

PAUSE = 0.1
"""The seconds between two checks whether the file has changed."""
SECONDS_PER_ROUND = 1.2
"""How long each round is shown while a story plays."""

# An event of the dialogue is the text of a key, or one of these two.
SAVED = ""  # the student has saved the file
NEXT_ROUND = "next round"  # a story is playing, and its next round is due


@dataclass
class LearnSession:
    """The state of the dialogue: the lesson, the current exercise, and its last grade."""

    book: Workbook  # the student's folder for this lesson, with the stored progress
    exercise: Exercise  # the current one; in a project, an exercise is called a stage
    report: Report | None = None  # of the last grading
    below: list[str] = field(default_factory=list)  # lines below the result, such as the hint that a key asked for
    graded_text: bytes = b""  # the contents of the student's files when they were last graded
    news: list[str] = field(default_factory=list)  # lines about what the last key has changed in the folder
    questions: PredictionQuiz | None = None  # the multiple-choice quiz, if the exercise is shown as one
    start: Start = started  # how the process for the tests is started
    is_judged: bool = True  # false if the grader or the machine was at fault in the last grading
    presses_of_v: int = 0  # in a row; each gives the whole screen to the next page of the failure's picture
    grades_all_next: bool = False  # whether the next grading covers all stages of a project
    returns: bool = False  # whether the steps or the start page have opened it, so that q leads back to them
    reading: Reading | None = None  # the part of a project's handout that has the screen until the next grading
    opens_part: bool = False  # whether the next grading only looks for the failure that opens a part's text
    opening: Reading | None = None  # the text with that failure, which stays within reach until the next grading

    @classmethod
    def of(cls, book: Workbook) -> LearnSession:
        """Begin with the first exercise that has not passed."""
        return cls(book, book.next)

    # -- grading -----------------------------------------------------------------------------------------------------

    def grade(self, *, asking: bool = True) -> None:
        """Grade the current exercise.

        Some exercises ask the student to predict how a run ends. With `asking`, these are shown as a multiple-choice
        quiz.
        """
        self.graded_text = self._read_files()
        self.below = []  # the lines below the result, such as a hint
        self.report = None
        self.reading = None
        self.opening = None
        self.presses_of_v = 0
        if asking and not self.book.lesson.is_project:
            self.questions = PredictionQuiz.of(self.book, self.exercise, self.questions)
        else:
            self.questions = None

        if not self.book.exercise.is_file():  # `book.exercise` is the student's file
            sentence = "There is no file {exercise}. Save it again, or press r to restore the original."
            self.below = [tr(sentence, exercise=self.book.exercise)]
            return
        if self.is_absent:  # the file is older than this exercise, so there is nothing to grade
            return
        has_open_questions = self.questions is not None and self.questions.open_indexes
        if has_open_questions and self.exercise.name not in self.book.once_passed:
            return  # The exercise cannot pass yet, and the quiz already shows a verdict on each choice.
        self._run_grader()

    def _run_grader(self) -> None:
        """Grade the current exercise or all stages, and store the result."""
        grades_all = self.grades_all_next
        self.grades_all_next = False
        opens_part = self.opens_part
        self.opens_part = False
        only = "" if grades_all else self.exercise.name
        try:
            # `own_work` removes the points for exercises that the library has solved, and not the student.
            self.report = grade(self.book, only=only, briefly=opens_part, start=self.start).own_work()
        except GraderFailed as error:
            self.below = [str(error)]
            self.is_judged = False
            return
        # "unjudged" means that the machine or the grader kept a test from finishing.
        self.is_judged = self.report.status != "unjudged"
        if opens_part and not self.has_passed:
            # This grading has stopped at its first failure, so its points are neither shown nor stored.
            self.book.remember(reached=self.book.reached(self.report))
            self.opening = self._task_text
            self.reading = self.opening
            self.report = None
            return

        if self.questions is not None and not self.questions.open_indexes and not self.has_passed:
            # All answers in the quiz are right, but the exercise still fails. Hide the quiz to show that failure.
            self.questions = None
        name = self.exercise.name
        has_advanced = self.book.reached(self.report).get(name, 0) > self.book.reached().get(name, 0)
        storage_error = Folders.of_user().remember_grading(self.book, self.report)
        if grades_all and not self.book.is_finished:
            self.exercise = self.book.next  # Go to the first stage that no longer passes.
        if storage_error:
            self.below = [tr("Your progress was not saved: {not_stored}", not_stored=storage_error)]
        elif has_advanced and not self.has_passed and not grades_all:
            # The next part is not written yet, so its text gets the screen, and its failure only a line.
            task = self._task_text
            self.reading = task if task and task.ticks else None

    @property
    def _task_text(self) -> Reading | None:
        return self.opening or Reading.of_task(self.book, self.exercise, self.report)

    @property
    def is_absent(self) -> bool:
        """Whether the student's file is too old to have the current exercise. Then we offer to add it."""
        return self.exercise in self.book.absent

    @property
    def is_saved(self) -> bool:
        """Whether the student has saved a change since the last grading."""
        return self._read_files() != self.graded_text

    @property
    def has_passed(self) -> bool:
        """Whether the current exercise has passed in the last grading."""
        return self.report is not None and self.exercise.name in self.report.passed

    @property
    def _failure(self) -> Result | None:
        """The failed test that the screen shows, if there is one."""
        if self.report is None:
            return None
        results = self.report.exercises.get(self.exercise.name, ())
        return grade_report.first_failure(self.book, results) if grade_report.not_passed(results) else None

    def _read_files(self) -> bytes:
        """Return the joined contents of the student's file and of the other files that are graded with it."""
        try:
            other_files = companions(self.book.lesson, self.book.exercise).values()
            return b"".join(file.read_bytes() for file in (self.book.exercise, *other_files))
        except OSError:  # An editor may just be replacing a file, so this counts as no change.
            return self.graded_text

    # -- keys that change the session --------------------------------------------------------------------------------

    def press(self, key: str, ask: Callable[[str], bool]) -> bool:
        """Handle a key, and return whether the exercise must be graded. `ask` asks the student for yes or no."""
        # Clear the lines that the previous key has produced.
        self.below = []
        self.news = []
        self.presses_of_v = self.presses_of_v + 1 if key == "v" else 0
        if self.reading is not None and self.reading.press(key):
            return False
        if key == "b" and self._watch(self.opening or self.reading):
            return False
        self.reading = None
        if key in ("t", "w"):
            self.reading = self._task_text if key == "t" else Reading.of_handout(self.book.lesson)
            return False
        if self.questions is not None and self.questions.press(key):
            # The quiz writes each choice into the student's file. If the file has changed, it must be graded again.
            return self.is_saved
        if key.isdecimal() and 1 <= int(key) <= len(self.book.lesson.exercises):
            self._go_to(self.book.lesson.exercise(int(key)))
            return True
        changes = {
            "n": self._go_to_next_exercise,
            "r": lambda: self._reset(ask),
            "a": self._add_absent_exercises,
            "f": self._fill_in,
            "z": self._run_own_system,
            "y": self._go_to_offered_project,
        }
        if key in changes:
            return changes[key]()
        if key in ("\n", "\r"):
            return True  # Enter only grades again.

        # The other keys only show some lines below the result, so nothing must be graded.
        actions = {
            "h": self._hints,
            "l": self._exercise_list,
            "s": self._solution,
            "o": self._open_failing_run,
            "d": self._debug,
            "b": self._open_harm,
            "m": self._open_own_board,
        }
        if key in actions:
            self.below = list(actions[key]())
        return False

    def _watch(self, text: Reading | None) -> bool:
        """Play the run that opens a part's text, and return whether there is one. Then the screen is as before."""
        if text is None or text.run is None:
            return False
        self.below = open_screen(f"play {shell_word(text.run.trace)} --step 0")
        if self.below:
            self.reading = None  # The text would hide the error.
        return True

    def _go_to(self, exercise: Exercise) -> None:
        self.exercise = exercise
        self.report = None
        self.opening = None
        self.questions = None

    def open_reading(self, reading: Reading | None) -> bool:
        """Show a text, if there is one, until the file is saved. Return whether the stage must be graded.

        A part needs a grading, too, because its text opens with the failure of the code so far.
        """
        self.reading = reading
        self.graded_text = self._read_files()
        self.opens_part = reading is not None and bool(reading.ticks)
        return reading is None or self.opens_part

    def _go_to_lesson(self, lesson: Lesson) -> bool:
        self.book = self._workbook_beside(lesson)
        self._go_to(self.book.next)
        return self.open_reading(Reading.to_begin(self.book))

    def _go_to_offered_project(self) -> bool:
        offers = offered_projects(self.book.lesson)
        return self._go_to_lesson(offers[0][1]) if offers and self._next_open_exercise() is None else False

    def _next_open_exercise(self) -> Exercise | None:
        """Return the next required exercise that has not passed. The search wraps around at the end."""
        names_to_skip = set(self.book.done)
        if self.is_absent:
            # The student is moving on without adding this new exercise to the file. So skip the other new ones, too.
            names_to_skip |= {exercise.name for exercise in self.book.absent}
        if not self.book.lesson.is_project:
            # An exercise is stale if its code has changed since it passed. Visit it again. In a project, the stale
            # stages are instead graded all together at the end.
            names_to_skip -= {exercise.name for exercise in self.book.stale}

        exercises = self.book.in_order
        next_index = exercises.index(self.exercise) + 1
        required = self.book.required
        for exercise in [*exercises[next_index:], *exercises[:next_index]]:
            if exercise.name not in names_to_skip and exercise in required:
                return exercise
        return None

    def _go_to_next_exercise(self) -> bool:
        """Go to the next open exercise, or else to the next lesson. Return whether there is something to grade."""
        self.book.skip(self.exercise)  # A warm-up exercise now counts as done. Others are unaffected.
        next_exercise = self._next_open_exercise()
        if next_exercise is not None:
            self._go_to(next_exercise)
            return self.open_reading(self._task_text)
        if self._has_stale_stages():
            self.grades_all_next = True
            self.report = None
            return True

        next_lesson = lesson_after(self.book.lesson)
        if next_lesson is None:
            note = "That was the last lesson. 'consensus-lab scenarios' lists all stories that you can step through."
            self.below = [tr(note)]
            return False
        return self._go_to_lesson(next_lesson)

    def _folders(self) -> Folders:
        """Return where the student's lessons are: beside this one, or else where the steps have saved them."""
        folders = Folders.of_user()
        for book in workbooks_beside(self.book):
            folders.suggest(book)
        folders.choose(self.book)
        return folders

    def all_work(self) -> list[Workbook]:
        """Return the student's copies of the built-in lessons."""
        return [book for book in map(self._folders().find, lessons()) if book is not None]

    def _can_be_filled_in(self) -> bool:
        """Return whether the current exercise has a blank that repeats the student's earlier work."""
        if filler_of(self.book.lesson) is None:
            return False
        try:
            rules = filled_in(self.book, self.all_work()).rules
        except BadInput:  # An editor may just be replacing the file.
            return False
        return any(rule.startswith(f"{self.exercise.name}.") for rule in rules)

    def _fill_in(self) -> bool:
        """Fill in earlier work, or else the exercise's first attempt. Return whether the file has changed."""
        has_attempt = can_take_attempt(self.book, self.exercise)
        if self._can_be_filled_in() or (filler_of(self.book.lesson) and not has_attempt):
            self.news = [fill_in(self.book, self.all_work())]
        elif has_attempt:
            self.news = give_attempt(self.book, self.exercise)
        else:
            self.below = give_attempt(self.book, self.exercise)
        return self.is_saved

    def _workbook_beside(self, lesson: Lesson) -> Workbook:
        """Return the student's copy of a lesson. If there is none, start it beside this one. Raises BadInput."""
        folders = self._folders()
        book = None if lesson.own else folders.find(lesson)
        if book is not None and not book.is_template:
            return book
        if book is not None or self.book.is_template:  # A copy never goes into lessons/.
            return folders.open(lesson)
        folder = Path(os.path.normpath(self.book.exercise.parent / os.pardir / lesson.name))
        if (folder / "exercise.py").is_file():
            return Workbook(lesson, folder / "exercise.py")
        book = start(lesson, folder)
        Folders.of_user().remember(book)
        return book

    def _run_own_system(self) -> bool:
        """Run real servers on all of the student's lessons. Return whether the student has picked a lesson there."""
        if self.book.lesson.live_command:
            again.open_screen(live_command(self.book))
            return False
        system = system_for(self.book.lesson)
        place = run_own_system(system, self._folders()) if system else None
        if place is None:
            return False
        self.book = self._workbook_beside(place.lesson)
        exercises = {step.name: step.exercise_in(place.lesson) for step in steps_of(place.lesson).all}
        self._go_to(exercises.get(place.step) or self.book.next)
        return True

    def _has_stale_stages(self) -> bool:
        """Return whether the code has changed since a required stage of the project passed, so that it may fail now."""
        return any(not stage.extra for stage in self.book.stale)  # An extra stage is optional.

    def _reset(self, ask: Callable[[str], bool]) -> bool:
        """Put the current exercise back as it was shipped, if the student agrees. Return whether that happened."""
        is_project = self.book.lesson.is_project  # All stages of a project share one file, which is reset whole.
        file_name = self.book.exercise.name
        name = file_name if is_project else self.exercise.name
        if not ask(tr("Restore {name} to its original state?", name=name)):
            return False
        self.book.reset(self.exercise)
        if is_project:
            self._go_to(self.book.next)
        return True

    def _add_absent_exercises(self) -> bool:
        """Add the exercises that the student's file lacks, and go to one of them. Return whether there were any."""
        added = self.book.add_absent()
        if not added:
            return False
        self.news = list(grade_report.added_lines(self.book, added))
        self._go_to(self.exercise if self.exercise in added else added[0])
        return True

    # -- the screen --------------------------------------------------------------------------------------------------

    def lines(self, *, has_keys: bool = True) -> Iterator[str]:
        """Yield the whole screen: a title, the exercise with its result or its quiz, and a footer with the keys.

        A failure is shortened to fit the terminal, because a key can show the rest. If there is no terminal to press
        keys in, pass `has_keys=False`, and the failure is shown in full.
        """
        width, height = shutil.get_terminal_size()
        if self.reading is not None and (has_keys or self.report is None):
            yield from self.reading.lines(self.book, self.exercise, self._quit_label, width, height)
            return
        title = self._title()
        yield title
        footer = self._footer()
        free_rows = height - len(rows_of([title, *footer], width)) - 1  # The last row is for the cursor.
        failure_with_picture = self._failure_with_picture(width, free_rows) if has_keys else []
        if failure_with_picture:
            yield from failure_with_picture
        elif self.questions is None:
            task = list(self._task())
            rows_for_result = free_rows - len(rows_of(task, width)) if has_keys else None
            body = [*task, *self._result(width, rows_for_result)]
            if has_keys and self.has_passed and not self.below and len(rows_of(body, width)) > free_rows:
                body = grade_report.shortened_pass([*body[len(task) :], *self.news], width, free_rows)
            yield from body
        elif not self.below:  # No key has asked for a hint or a solution.
            yield from self._quiz(self.questions, width, free_rows)
        else:  # A hint or a solution is shown in the footer, which leaves no room for the quiz.
            yield from ("", self.exercise.question, tr("Press the space bar to see the story again."), "")
        yield from footer

    def _quiz(self, questions: PredictionQuiz, width: int, free_rows: int) -> list[str]:
        """Return the quiz. If it opens a lesson without steps, the handout is named above it, if there is room."""
        if not self.book.once_passed and not self.book.lesson_has_steps:
            advice = rows_of([how_to_begin(self.book)], width)
            lines = [*advice, *questions.lines(width, free_rows - len(advice))]
            if len(advice) == 1 and len(rows_of(lines, width)) <= free_rows:
                return lines
        return list(questions.lines(width, free_rows))

    @property
    def _picture(self) -> Comparison | None:
        """The picture of the failure that the screen shows, if it has one."""
        failure = self._failure
        return failure.picture if failure and self.questions is None else None

    def _failure_with_picture(self, width: int, free_rows: int) -> list[str]:
        """Return the fullest account of the failure that has its picture and fits, or the page that `v` has opened.

        The picture takes the place of the message's details. If room is short, the path goes, then the task, then the
        speech, and then all that has not changed. The notes, which say why points were lost, go last.
        """
        failure = self._failure
        if self.report is None or failure is None or self._picture is None:
            return []
        results = self.report.exercises[self.exercise.name]
        verdict = grade_report.verdict_line(self.exercise.number, results, main_exercises(self.book.lesson))
        headline = INDENT + click.style(failure.shown.headline, bold=True)
        cause = [f"{INDENT}{failure.number} {failure.name}", headline]
        notes = list(grade_report.indented([*self.report.errors, *self.report.notes]))
        if self._picture.sections:  # A project's report is too long to abridge, so it has pages.
            above = [*self._place_in_project(), verdict, *cause]
            pages = grade_report.report_pages(failure, above, width, free_rows, below=notes)
            return pages[self.presses_of_v % len(pages)]
        parts = grade_report.PictureParts(self._picture, width)
        more = INDENT + tr("Press v for the whole picture.")
        with_all_panels = (
            [*self._task(), verdict, *cause, "", *parts.panels, *parts.path, "", *notes, ""],
            [*self._task(), verdict, *cause, "", *parts.panels, *parts.way_to_path, "", *notes, ""],
            [verdict, *cause, *parts.panels, *parts.way_to_path, *notes],
            [verdict, headline, *parts.without_speech, *parts.way_to_path, *notes],
            [headline, *parts.without_speech, *parts.way_to_path, *notes],
            [headline, *parts.without_speech, *notes],
        )
        abridged = [headline, *parts.only_changes, more]
        accounts = (*with_all_panels, [*abridged, *notes], abridged)
        account = next((lines for lines in accounts if len(rows_of(lines, width)) <= free_rows), [])
        if failure.shown.printed:  # A student who prints wants to read that first.
            account = []
        views = [account, *parts.pages(free_rows, has_seen_panels=account in with_all_panels)]
        return views[self.presses_of_v % len(views)]

    def _title(self) -> str:
        lesson = self.book.lesson
        values = {"number": self.exercise.number, "exercises": len(lesson.exercises), "exercise": self.book.exercise}
        if lesson.is_project:
            position = tr("stage {number} of {exercises}   {exercise}", **values)
        else:
            position = tr("exercise {number} of {exercises}   {exercise}", **values)
        return click.style(f"{lesson.title}   ", bold=True) + click.style(position, dim=True)

    def _footer(self) -> list[str]:
        """Return what to do after a pass, what the last key has asked for, and the keys that can be pressed."""
        footer = []
        if self.has_passed:
            footer += with_blank_line(self._after_a_pass())
        footer += with_blank_line(self.below)
        for row in in_rows(self._keys(), terminal_width()):
            footer.append(click.style(row, dim=True))
        return footer

    def _task(self) -> Iterator[str]:
        """Yield what the student is asked to do."""
        lesson = self.book.lesson
        yield ""
        if not self.book.once_passed:  # The student has passed nothing yet.
            yield from (*how_to_begin(self.book).splitlines(), "")
        if lesson.is_project:
            yield from (*self._place_in_project(), "")
        # Once a stage of a project is graded, its verdict line repeats the question. Omit it here to save room.
        if not lesson.is_project or self.report is None:
            # `asked` names what to write, as in "Acceptor.promise".
            yield from (f"{self.exercise.asked}: {self.exercise.question}", "")
        if self._can_be_filled_in():
            yield from (tr("You don't have to type this. Press f to fill it in."), "")
        elif self.exercise.warm_up and not self.has_passed:
            yield from (tr("This is a warm-up. Press n to skip it; you can come back for its points."), "")
        if self.is_absent or not self.book.absent:
            yield from with_blank_line(grade_report.offer_absent_exercises(self.book))
        yield from with_blank_line(self.news)

    def _place_in_project(self) -> Iterator[str]:
        """Yield the line with the stages, and below it the line with the current stage's parts, if it has any."""
        yield self._stages_line()
        task = self._task_text
        if task is not None and task.ticks:
            yield task.ticks

    def _stages_line(self) -> str:
        """Return a line such as ``✓ 1   ✓ 2   [· 3 Crashes]   · 4   + 5``: passed, current, still to do, and extra."""
        labels = []
        verdicts = self.book.verdicts
        for stage in self.book.lesson.exercises:
            has_passed = verdicts[stage.name] == "passed"
            is_current = stage == self.exercise
            if has_passed:
                sign = "✓"
            elif stage.name in self.book.once_passed:
                sign = "?"  # The code has changed since it passed.
            elif stage.extra:
                sign = "+"
            else:
                sign = "·"
            label = f"[{sign} {stage.number} {stage.name}]" if is_current else f"{sign} {stage.number}"
            labels.append(click.style(label, fg="green" if has_passed else None, bold=is_current))
        if any(verdicts[name] != "passed" for name in self.book.once_passed if name in verdicts):
            labels.append(click.style(tr("? passed earlier"), dim=True))
        return "   ".join(labels)

    def _result(self, width: int, free_rows: int | None) -> Iterator[str]:
        """Yield the last grade of the current exercise. Unless `free_rows` is None, its failure is cut to fit."""
        if self.report is None:
            return
        results = self.report.exercises.get(self.exercise.name, ())
        failure = self._failure
        notes = [*grade_report.indented([*self.report.errors, *self.report.notes]), ""]
        # Only a failed test is shortened. The verdicts "error" and "absent" are always shown in full.
        if free_rows is not None and failure and grade_report.verdict(results) not in ("error", "absent"):
            verdict_line = grade_report.verdict_line(self.exercise.number, results, main_exercises(self.book.lesson))
            yield verdict_line
            more = [INDENT + tr("Press v for the whole picture.")] if failure.picture else []
            rows_for_failure = free_rows - len(rows_of([verdict_line, *more, *notes], width))
            yield from short_failure(failure, width, rows_for_failure)
            yield from more
        elif results:
            yield from grade_report.exercise_lines(self.book, results, show_all=False, at_length=True)
            if failure:
                # Tell the student which command shows this failure.
                yield from grade_report.way_to_see(self.report, failure)
        yield from notes

    def _after_a_pass(self) -> Iterator[str]:
        """Tell the student what to do next."""
        next_exercise = self._next_open_exercise()
        is_project = self.book.lesson.is_project
        if next_exercise and is_project:
            sentence = "Passed. Press n for stage {number}: {question}"
            yield tr(sentence, number=next_exercise.number, question=next_exercise.question)
        elif next_exercise:
            sentence = "Passed. Press s to compare it with our solution, and n for exercise {number}."
            yield tr(sentence, number=next_exercise.number)
        elif is_project and self._has_stale_stages():
            sentence = (
                "Passed. Your code has changed since the other stages passed. Press n to grade them all once more."
            )
            yield tr(sentence)
        else:
            yield from self._after_the_last_pass()
        yield from live_offer(self.book.lesson, self.exercise, terminal_width())

    def _after_the_last_pass(self) -> Iterator[str]:
        """Say that the lesson is finished, and offer the next one and any extra stages."""
        yield from grade_report.survived_lines(self.book, self.report)
        yield from self._own_board_lines()
        yield from grade_report.check_lines(self.book)
        for offer, _ in offered_projects(self.book.lesson)[:1]:
            yield click.style(tr("{offer}: press y.", offer=offer), bold=True)
        next_lesson = lesson_after(self.book.lesson)
        is_project = self.book.lesson.is_project
        if not next_lesson:
            yield tr("Passed. That was the last lesson of the course.")
        elif stops_after_project(self.book.lesson):
            sentence = "Passed. You have finished this project. Press n to return to the path: {title}."
            yield tr(sentence, title=next_lesson.title)
        elif is_project:
            sentence = "Passed. You have finished this project. Press n for the next one: {title}."
            yield tr(sentence, title=next_lesson.title)
        else:
            sentence = "Passed. You have finished this lesson. Press n for the next one: {title}."
            yield tr(sentence, title=next_lesson.title)
        yield tr('To hand in: consensus-lab learn pack --all "Your Name"')
        after_next = lesson_after(next_lesson) if next_lesson and is_optional(next_lesson) else None
        if after_next is not None:
            yield tr("You may skip it: consensus-lab learn continue {name}", name=after_next.short)
        side_trips = [lesson.short for lesson in side_lessons(self.book.lesson) if lesson != next_lesson]
        if side_trips:
            yield tr("Side trips, for 'consensus-lab learn continue': {names}", names=tr(", ").join(side_trips))
        yield from self._offers_of_extras()

    def _offers_of_extras(self) -> Iterator[str]:
        for extra in grade_report.open_extras(self.book):
            values = {"number": extra.number, "question": extra.question}
            if self.book.lesson.is_project:
                yield tr("Press {number} for an extra stage: {question}", **values)
            elif extra.name in main_exercises(self.book.lesson):
                yield tr("Press {number} for an exercise that the main steps still need: {question}", **values)
            else:
                yield tr("Press {number} for an extra exercise: {question}", **values)

    def _own_board_lines(self) -> Iterator[str]:
        """Offer the free board on which the current exercise runs, and say how to reach the lesson's other boards."""
        system = system_for(self.book.lesson)
        if system is not None:
            yield click.style(tr("{offer}: press z.", offer=translated(system.offer)), bold=True)
        current = board_for(self.book.lesson, self.exercise)
        if current is None:
            return
        yield click.style(tr("{offer}: press m.", offer=current.offer), bold=True)
        for board in own_boards(self.book.lesson):
            if board != current:
                yield tr("{offer}: press {number}, and then m.", offer=board.offer, number=board.number)

    def _keys(self) -> Iterator[str]:
        """Yield a label for each key that makes sense now."""
        if self.questions is not None:
            yield from (tr("←→ rounds"), tr("p previous"))
        elif self.is_absent:
            yield tr("a add it to your file")
        else:
            yield tr("save the file: grade")
        yield tr("n next")
        yield tr("h hint")
        yield from reading_keys(self.book.lesson, self.exercise)
        if can_take_attempt(self.book, self.exercise) and not self._can_be_filled_in():
            yield tr("f first attempt")
        yield from self._keys_for_a_failure()
        if self.has_passed and (self.book.is_finished or not self.book.lesson.is_project):
            yield tr("s solution")
        system = system_for(self.book.lesson)
        if system is not None:
            offer = translated(system.offer)
            yield f"z {offer[0].lower()}{offer[1:]}"
        if self.book.lesson.live_command and self.book.once_passed:
            yield tr("z real servers")
        yield from (tr("l list"), tr("r reset"), self._quit_label)

    @property
    def _quit_label(self) -> str:
        return tr("q go back") if self.returns else tr("q quit")

    @property
    def _may_find_harm(self) -> bool:
        has_raised = self._failure is not None and self._failure.shown.has_raised  # It would end each run too early.
        return not has_raised and can_search(self.book.lesson, self.exercise)

    def _keys_for_a_failure(self) -> Iterator[str]:
        if self._play_command():
            yield tr("o open the screen where it fails")
        if self._picture and not self._picture.sections:  # A report with several pages names this key itself.
            yield tr("v picture")
        has_opening_run = self.opening is not None and self.opening.run is not None
        if has_opening_run or (self._picture and self._picture.is_whole_run):
            yield tr("b watch this whole run")
        elif self._picture and self._may_find_harm:
            yield tr("b run it until it breaks")
        written_rule_fails = self._failure and self._failure.written  # An unwritten rule has nothing to debug.
        if written_rule_fails and self.questions is None:
            yield tr("d debug")

    # -- keys that show something ------------------------------------------------------------------------------------

    def _hints(self) -> Iterator[str]:
        """Show the hints so far and one more. After the last one, show where the rule differs from our solution."""
        part = part_for_hints(self.book, self.exercise, self.report)
        hints = self.book.hint(self.exercise, part)
        yield from paragraphs("\n\n".join(hints))
        hints_left = len(self.book.lesson.hints(self.exercise, part)) - len(hints)
        if hints_left:
            yield tr("({left} more: press h again)", left=hints_left)
        elif part:
            yield tr("(That was the last hint for part {part}.)", part=part)
        else:
            yield tr("(That was the last hint.)")
            yield from self.book.difference(self.exercise)

    def _exercise_list(self) -> Iterator[str]:
        """List the exercises of the lesson, and mark the current one and those that have passed."""
        signs = dict.fromkeys(self.book.once_passed, "?") | dict.fromkeys(self.book.passed, "✓")
        for exercise in self.book.lesson.exercises:
            pointer = ">" if exercise == self.exercise else " "
            sign = signs.get(exercise.name, "·")
            name = tr("{name} (warm-up)", name=exercise.name) if exercise.warm_up else exercise.name
            label = f"{pointer} {exercise.number} {sign} "
            first, *rest = rows_of([f"{name}: {exercise.question}"], terminal_width() - len(label))
            yield label + first
            yield from (" " * len(label) + row.lstrip() for row in rest)
        is_project = self.book.lesson.is_project
        yield tr("Press a number to go to that stage." if is_project else "Press a number to go to that exercise.")

    def _solution(self) -> Iterator[str]:
        """Show our solution, once the student has earned it.

        One file solves all stages of a project. It would give the later stages away, so it needs them all to have
        passed. It is also too long for the screen, so we name the command that prints it.
        """
        book = self.book
        if book.lesson.is_project and not book.is_finished:
            yield tr("You can see our solution when all stages have passed. Press h for a hint.")
        elif not book.lesson.is_project and not self.has_passed:
            yield tr("You can see the solution when your answer has passed. Press h for a hint.")
        else:
            try:
                solution = book.lesson.solution(self.exercise)
            except BadInput as error:
                yield str(error)
                return
            yield from (*paragraphs(solution.reasons), "")
            if book.lesson.is_project:
                yield tr("The whole file: consensus-lab learn solution {typed}", typed=book.typed)
            else:
                yield from solution.rule.splitlines()

    def _play_command(self, *, from_start: bool = False) -> str:
        """Return the arguments of the command that opens the failing run, or an empty text if there is no such run."""
        run = self._failure.shown.run if self._failure else None
        return f"play {shell_word(run.trace)} --step {0 if from_start else run.step}" if run else ""

    def _debug(self) -> list[str]:
        """Repeat the failing case in the debugger. Return the lines to show afterwards."""
        if self._failure is None:
            return [tr("There is no failure to show.")]
        click.clear()
        in_terminal(["grade", str(self.book.exercise), str(self.exercise.number), "--debug"])
        return []

    def _open_harm(self) -> list[str]:
        """Search for a whole run in which the student's rule does harm, and open it. Return the lines to show then."""
        from consensus_lab.course.steps.harm import search_for_harm  # It loads the model checker.

        if self._picture and self._picture.is_whole_run and self._play_command():
            return open_screen(self._play_command(from_start=True))  # The failure's own run shows the harm.
        click.echo(tr("Searching for a run in which your rule does harm …"))
        harm = search_for_harm(self.book, self.exercise)
        if harm.trace is None:
            return [harm.sentence]
        return [harm.sentence, *open_screen(f"play {shell_word(str(harm.trace))}")]

    def _open_own_board(self) -> list[str]:
        """Open the free board on the student's own rules, once they have all passed."""
        if not self.book.is_finished:
            return [tr("You can run your own rules when all exercises have passed.")]
        return open_screen(f"learn run {shell_word(str(self.book.exercise))} {self.exercise.number}")

    def _open_failing_run(self) -> Iterator[str]:
        """Open the failing run on the stepping screen, or say why there is none."""
        command = self._play_command()
        if command:
            yield from open_screen(command)
        elif self.questions is not None:
            yield tr("A prediction's only run is its story. Use the arrow keys to step through it.")
        elif self._failure:
            yield tr("This failure has no run to open. The message above names the case that was tried.")
        else:
            yield tr("There is no failure to show.")


def how_to_begin(book: Workbook) -> str:
    """Return a sentence that names the handout to read and the file to edit."""
    if opens_with_first_stage(book.lesson):
        return where_to_write(book)
    readme = book.exercise.with_name(book.lesson.in_my_language("README.md"))
    advice = tr("Read {folder}, and write your answers in {exercise}.", folder=readme, exercise=book.exercise)
    if not book.lesson_has_steps:
        return advice
    return advice + "\n" + tr("Or learn it in steps: consensus-lab learn steps {typed}", typed=book.typed)


def open_screen(command: str) -> list[str]:
    """Run a command that opens the stepping screen, and wait until it is closed. Return a line if it has failed."""
    child = python_command("-m", "consensus_lab", *words_of(command), with_working_folder=True)
    process = subprocess.run(child, check=False)
    if process.returncode == 0:
        return []
    return [f"consensus-lab {command} ended with exit code {process.returncode}"]


# -- the main loop -----------------------------------------------------------------------------------------------------


def run_dialogue(session: LearnSession) -> None:
    """Show the session, and react to keys and to each save of the file, until q is pressed."""
    # Keep a "warm" process that has already imported pytest and our library, so that each grading starts at once.
    with ExitStack() as warm_process:
        warm_lesson: Lesson | None = None
        needs_grading = session.open_reading(Reading.to_begin(session.book))
        while True:
            if session.book.lesson != warm_lesson:
                warm_process.close()
                warm_lesson = session.book.lesson
                tests_file = warm_lesson.folder / "test_exercise.py"
                # Each grading calls `session.start` to start its tests. One process is enough for one student.
                session.start = warm_process.enter_context(warm_start(tests_file, count=1))
            if needs_grading:
                draw(session, grading=True)
                session.grade()
            draw(session)
            with single_keys() as read_key:
                event = wait_for_event(session, read_key)
            if event == "q":
                return
            needs_grading = react(session, event)


def react(session: LearnSession, event: str) -> bool:
    """Handle a key, `SAVED` or `NEXT_ROUND`. Return whether the exercise must be graded."""
    if event == SAVED:
        return True
    try:
        if event == NEXT_ROUND and session.questions is not None:
            session.questions.play_on()
            return False
        return session.press(event, click.confirm)
    except BadInput as error:
        session.below = [str(error)]
        return False


def wait_for_event(session: LearnSession, read_key: ReadKey) -> str:
    """Wait for a key, a save of the file, or the time for a story's next round. Return the key, or that event."""
    next_round_time = time.monotonic() + SECONDS_PER_ROUND
    while not session.is_saved:  # until the file differs from the one that was last graded
        key = read_key(PAUSE)  # waits at most this long, so that we can look at the file again
        if key:
            return key
        is_playing = session.questions is not None and session.questions.to_play
        if is_playing and time.monotonic() >= next_round_time:
            return NEXT_ROUND
    return SAVED


def draw(session: LearnSession, *, grading: bool = False) -> None:
    """Replace the contents of the terminal by the session's screen."""
    lines = list(session.lines())  # This comes before the terminal is cleared, or it would flicker.
    click.clear()
    grade_report.print_lines(*lines)
    if grading and session.questions is None:
        grade_report.print_lines(tr("Grading ..."))
