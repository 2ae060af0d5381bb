"""The screen that leads through the steps of a lesson. The editor is a screen of its own, which lies on this one."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from textual.app import SuspendNotSupported

from consensus_lab.board.terminal import Span, motion_seconds
from consensus_lab.grading.lessons import STEPS, find_lesson
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.time_limit import time_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.steps.methods import is_unwritten
from consensus_lab.steps.onward import lessons_after
from consensus_lab.steps.own_rules import board_for, own_board
from consensus_lab.steps.story_board import board_of_story, written_step
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import STAGE, Canvas, Sheet, SheetScreen
from consensus_lab.tui.opening import free_session
from consensus_lab.tui.screens import again
from consensus_lab.tui.screens.reports import help_dialog
from consensus_lab.tui.steps.folders import for_learner
from consensus_lab.tui.steps.keys import bindings_of, step_keys
from consensus_lab.tui.steps.pages import Choice, broken_page, contents_page, ending_page, step_page
from consensus_lab.tui.steps.progress import Status
from consensus_lab.tui.steps.walk import Part, Walk

if TYPE_CHECKING:
    from consensus_lab.tui.app import SteppingApp

LOADING_SECONDS = 5
"""The processor time that the learner's file may take to load."""
FAILURES = (BadInput, TimeLimit)
"""How a teacher's step, or a learner's file, can fail."""


class StepsScreen(SheetScreen):
    """Answers with True to go to the start page, or with None to show the board below it."""

    BINDINGS = bindings_of(step_keys())
    app: SteppingApp

    def __init__(self, walk: Walk) -> None:
        super().__init__()
        self.walk = walk
        self.trouble = ""  # why the part in sight cannot be shown
        self._typed_number = 0  # with which the learner has chosen a step in the list
        self._statuses: list[Status] = []  # of the steps, for the list of them
        self._rules: list[Span] = []  # for the ending, and so are the choices
        self._choices: list[Choice] = []

    def on_mount(self) -> None:
        self._go(lambda: None)

    def _go(self, move: Callable[[], object]) -> None:
        """Move through the steps, and prepare the page that comes into sight."""
        self.trouble = ""
        self._typed_number = 0
        self.canvas.scrolled = 0
        try:
            move()
            walk = self.walk
            if walk.part is Part.WRITING:
                from consensus_lab.tui.steps.writing import WritingScreen  # Only the editor needs the grader.

                self.app.ask(WritingScreen(walk), self._after_writing)
            elif walk.part in (Part.CONTENTS, Part.ENDING):
                self._statuses = walk.progress.statuses(walk.lesson, tuple(each.step for each in walk.order))
                if walk.part is Part.ENDING:
                    self._prepare_ending()
        except FAILURES as error:
            self.trouble = str(error)
        self.draw()

    def _after_writing(self, way: str) -> None:
        if way == "start page":
            self.action_start_page()
        else:
            self._go({"next": self.walk.skip, "back": self.walk.back, "contents": self.walk.open_contents}[way])

    # -- drawing -------------------------------------------------------------------------------------------------------

    def draw(self) -> None:
        self.motion.follow(self.walk.pages, self.walk.at, self._seconds_of_motion)
        super().draw()

    def _seconds_of_motion(self) -> float:
        page = self.walk.page
        return motion_seconds(page.slide) if self.app.has_motion and page and page.words == "round" else 0

    def largest_stage(self) -> tuple[int, int] | None:
        return STAGE

    def sheet(self, width: int, height: int) -> Sheet:
        walk = self.walk
        if walk.part is Part.ENDING and self._choices:
            rules = [*self._rules, Span(self.trouble, "amber")]
            return ending_page(walk, rules, self._choices, self._default_choice, width, height)
        if self.trouble:
            return broken_page(walk, self.trouble, width, height)
        if walk.part is Part.CONTENTS and self._statuses:
            return contents_page(walk, self._statuses, width, height)
        if walk.part in (Part.CONTENTS, Part.WRITING, Part.ENDING):
            return Sheet()  # The page is not prepared yet, or the editor covers it.
        try:
            return step_page(walk, width, height, self.motion.progress)
        except FAILURES as error:
            return broken_page(walk, str(error), width, height)

    # -- keys ----------------------------------------------------------------------------------------------------------

    async def action_forward(self) -> None:
        if self.walk.part is Part.ENDING:
            await self.action_choose(self._default_choice + 1)
        else:
            self._go(self.walk.forward)

    def action_back(self) -> None:
        self._go(self.walk.back)

    def action_skip(self) -> None:
        self._go(self.walk.open_ending if self.walk.part is Part.CONTENTS else self.walk.skip)

    async def action_choose(self, number: int) -> None:
        if self.walk.part is Part.CONTENTS:
            self._point_at(number)
        elif number == 0:
            return
        elif self.walk.part is not Part.ENDING:
            self._go(partial(self.walk.choose, number - 1))
        elif number <= len(self._choices):
            await self.run_action(self._choices[number - 1].action)

    def _point_at(self, digit: int) -> None:
        """Choose a step in the list by its number. A digit continues the one before it, if there are so many steps."""
        numbers = (10 * self._typed_number + digit, digit)
        self._typed_number = next((number for number in numbers if 0 < number <= len(self.walk.order)), 0)
        if self._typed_number:
            self.action_scroll(self._typed_number - 1 - self.walk.index)

    def action_scroll(self, by: int) -> None:
        if self.walk.part is Part.CONTENTS:
            self.walk.index = max(0, min(self.walk.index + by, len(self.walk.order) - 1))
            self.canvas.scrolled = self.walk.index - self.size.height // 2  # The chosen step stays in sight.
        else:
            super().action_scroll(by)

    def on_mouse_scroll_down(self) -> None:
        self.action_scroll(1)
        self.draw()

    def on_mouse_scroll_up(self) -> None:
        self.action_scroll(-1)
        self.draw()

    def action_contents(self) -> None:
        if self.walk.part is Part.CONTENTS:
            self.action_start_page()
        else:
            self._go(self.walk.open_contents)

    def action_start_page(self) -> None:
        self.dismiss(True)

    def action_help(self) -> None:
        self.app.push_screen(help_dialog(step_keys()))

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        if isinstance(event.what, Pressed):
            self.app.call_next(self.app.run_action, event.what.action, self)

    # -- the ending ----------------------------------------------------------------------------------------------------

    def _prepare_ending(self) -> None:
        walk = self.walk
        self._choices = [Choice(tr("Go to the start page"), "start_page")]
        self._rules = self._rule_lines()
        choices = []
        for lesson in lessons_after(walk.lesson):
            if (lesson.folder / STEPS).is_file():
                choices.append(Choice(tr("Go on to “{title}”", title=lesson.title), f"lesson({lesson.name!r})"))
            else:
                sentence = "Go on to “{title}”, in your own editor"
                choices.append(Choice(tr(sentence, title=lesson.title), f"learn({lesson.name!r})"))
        further = len(walk.steps.main)  # the index of the first step under "Going further"
        if further < len(walk.order):
            title = translated(walk.order[further].step.title)
            choices.append(Choice(tr("Going further: {title}", title=title), f"step({further})"))
        self._choices = choices + self._choices
        with time_limit(LOADING_SECONDS):
            board = board_for(walk.lesson, None)
        if board is not None and board.cast is not None:
            self._choices.insert(0, Choice(board.offer, "run_own_protocol(False)"))
            return
        book = walk.progress.folders.find(walk.lesson)
        step = written_step(book, walk.steps) if book else None
        if step is not None:
            offer = tr("Run my {protocol}", protocol=step.exercise)
            self._choices.insert(0, Choice(offer, "run_own_protocol(True)"))

    def _rule_lines(self) -> list[Span]:
        """Say which rules are the learner's. The lesson's ending cannot know what was skipped."""
        walk = self.walk
        book = walk.progress.folders.find(walk.lesson)
        passing, failing, skipped = [], [], []
        for each, status in zip(walk.order, self._statuses, strict=True):
            exercise = each.step.exercise_in(walk.lesson)
            if exercise is None:
                continue
            if status == "written":
                passing.append(exercise.rule)
            elif book is not None and not is_unwritten(book.text, walk.lesson, exercise.name):
                failing.append(exercise.rule)
            elif not each.step.further:
                skipped.append(exercise.rule)
        lines = []
        if passing:
            lines.append(Span(tr("✓ Your rules that pass their tests: {rules}", rules=_listed(passing)), "green"))
        if failing:
            lines.append(Span(tr("✗ Your rules that have not passed yet: {rules}", rules=_listed(failing)), "amber"))
        if skipped:
            sentence = "· Not written, so the library's version will run: {rules}"
            lines.append(Span(tr(sentence, rules=_listed(skipped)), "amber"))
        return lines

    @property
    def _default_choice(self) -> int:
        return min(1, len(self._choices) - 1) if self.walk.has_run_own_protocol else 0

    def action_step(self, index: int) -> None:
        self._go(partial(self.walk.open_step, index))

    def action_lesson(self, name: str) -> None:
        def open_lesson() -> None:
            progress = self.walk.progress
            self.walk = Walk(progress.place_in(for_learner(find_lesson(name))), progress)

        self._go(open_lesson)

    def action_learn(self, name: str) -> None:
        """A lesson without steps is graded by `learn`, which gets the terminal until the learner leaves it."""
        try:
            with self.app.suspend():
                again.in_terminal(["learn", "continue", name])
        except SuspendNotSupported:
            self.trouble = tr("This needs a terminal: consensus-lab {words}", words=f"learn continue {name}")

    def action_run_own_protocol(self, uses_story: bool) -> None:
        """Open the free board. `uses_story` is for a lesson that brings its own protocol."""
        walk = self.walk
        walk.has_run_own_protocol = True
        try:
            book = walk.progress.folders.open(walk.lesson)
            step = written_step(book, walk.steps) if uses_story else None
            with time_limit(LOADING_SECONDS):
                board = board_of_story(book, step) if step else own_board(book, may_be_unwritten=True)
                session = free_session(board)
        except FAILURES as error:
            self.trouble = tr("Your protocol cannot run: {reason}", reason=error)
            self.canvas.scrolled = self.size.height  # as far as it goes, because this line comes last
            return
        self.dismiss(None)
        self.app.leave_steps_for(session, walk)


def _listed(rules: list[str]) -> str:
    return tr(", ").join(dict.fromkeys(rules))
