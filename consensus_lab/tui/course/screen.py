"""The screen that leads through the steps of a unit. The editor is a screen of its own, which lies on this one."""

import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from functools import partial
from typing import TYPE_CHECKING

from rich.text import Text
from textual import events

from consensus_lab.board.legend import explained
from consensus_lab.board.terminal import motion_seconds
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.own_rules import own_board
from consensus_lab.course.steps.story_board import board_of_story, written_step
from consensus_lab.course.steps.units import unit_named
from consensus_lab.course.work.folders import for_learner
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.loading import loadable
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import OwnSystem
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import STAGE, Canvas, Sheet, SheetOverlay, tone_style
from consensus_lab.tui.course.ending import LOADING_SECONDS, Ending
from consensus_lab.tui.course.entering import enter_learn, enter_lesson, visit_own_system
from consensus_lab.tui.course.keys import bindings_of, step_keys
from consensus_lab.tui.course.pages import broken_page, contents_page, diagram_page, ending_page, step_page
from consensus_lab.tui.course.progress import Place, Status
from consensus_lab.tui.course.walk import StepPhase, Walk
from consensus_lab.tui.opening import free_session
from consensus_lab.tui.screens.help import help_dialog
from consensus_lab.tui.shell import Shell
from consensus_lab.user_code.time_limit import time_limit

if TYPE_CHECKING:
    from consensus_lab.grading.workbook import Workbook
    from consensus_lab.tui.course.examiner import Examiner, ExerciseResult

FAILURES = (BadInput, TimeLimit)
"""How a teacher's step, or a learner's file, can fail."""


class StepsScreen(SheetOverlay):
    """Answers with True to go to the start page, or with None to show the board below it."""

    BINDINGS = bindings_of(step_keys())
    app: Shell

    def __init__(self, walk: Walk) -> None:
        super().__init__()
        self.walk = walk
        self.trouble = ""  # why the part in sight cannot be shown
        self._typed_number = 0  # with which the learner has chosen a step in the list
        self._statuses: list[Status] = []  # of the steps, for the list of them
        self._ending: Ending | None = None
        self._examiners: list[Examiner] = []  # one for each lesson, and only while the ending tests the learner's rules

    def on_mount(self) -> None:
        self._go(lambda: None)

    def _go(self, move: Callable[[], object]) -> None:
        """Move through the steps, and prepare the page that comes into sight."""
        self._end_tests()
        self.trouble = ""
        self._typed_number = 0
        self.canvas.scrolled = 0
        try:
            move()
            walk = self.walk
            if walk.part is StepPhase.WRITING:
                from consensus_lab.tui.course.predicting import exercise_screen  # Only the editor needs the grader.

                self.app.ask(exercise_screen(walk), self._after_writing)
            elif walk.part is StepPhase.CONTENTS:
                self._statuses = walk.progress.statuses(walk.unit.all)
            elif walk.part is StepPhase.ENDING:
                self._ending = Ending(walk)
        except FAILURES as error:
            self.trouble = str(error)
        self.draw()

    def _after_writing(self, way: str) -> None:
        if way == "start page":
            self.action_start_page()
        elif way == "next" and self.walk.repair is not None:
            self._go(partial(self._visit, *self.walk.repair))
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
        if walk.part is StepPhase.ENDING and self._ending:
            notice = tr("Testing your rules …") if self._examiners else self.trouble
            return ending_page(walk, self._ending, notice, width, height)
        if self.trouble:
            return broken_page(walk, self.trouble, width, height)
        if walk.part is StepPhase.CONTENTS and self._statuses:
            return contents_page(walk, self._statuses, width, height)
        if walk.part in (StepPhase.CONTENTS, StepPhase.WRITING, StepPhase.ENDING):
            return Sheet()  # The page is not prepared yet, or the editor covers it.
        try:
            if walk.part is StepPhase.DIAGRAM:
                return diagram_page(walk, width, height)
            return step_page(walk, width, height, self.motion.progress)
        except FAILURES as error:
            return broken_page(walk, str(error), width, height)

    # -- keys ----------------------------------------------------------------------------------------------------------

    async def take_key(self, event: events.Key | events.Paste) -> bool:
        shell = self.walk.shell
        if shell is None or not self.walk.is_typing:
            return False
        if isinstance(event, events.Paste):
            shell.paste(event.text)
        elif event.key in ("enter", "ctrl+q"):
            return False
        elif event.key == "escape" or (event.key in ("ctrl+c", "ctrl+d") and not shell.line):
            self.action_typing(False)
        elif event.is_printable and event.character:
            shell.type(event.character)
        else:
            shell.press(event.key)
        self.draw()
        return True

    def action_typing(self, is_typing: bool) -> None:
        self.walk.is_typing = is_typing

    async def action_forward(self) -> None:
        if self.walk.part is StepPhase.ENDING and self._ending:
            await self.run_action(self._ending.default.action)
        else:
            self._go(self.walk.forward)

    def action_back(self) -> None:
        self._go(self.walk.back)

    def action_skip(self) -> None:
        self._go(self.walk.begin_ending if self.walk.part is StepPhase.CONTENTS else self.walk.skip)

    async def action_choose(self, number: int) -> None:
        if self.walk.part is StepPhase.CONTENTS:
            self._point_at(number)
        elif number == 0:
            return
        elif self.walk.part is not StepPhase.ENDING:
            self._go(partial(self.walk.choose, number - 1))
        elif self._ending and number <= len(self._ending.choices):
            await self.run_action(self._ending.choices[number - 1].action)

    def _point_at(self, digit: int) -> None:
        """Choose a step in the list by its number. A digit continues the one before it, if there are so many steps."""
        numbers = (10 * self._typed_number + digit, digit)
        self._typed_number = next((number for number in numbers if 0 < number <= len(self.walk.order)), 0)
        if self._typed_number:
            self.action_scroll(self._typed_number - 1 - self.walk.index)

    def action_scroll(self, by: int) -> None:
        if self.walk.part is StepPhase.CONTENTS:
            self.walk.index = max(0, min(self.walk.index + by, len(self.walk.order) - 1))
            self.canvas.scrolled = self.walk.index - self.size.height // 2  # The chosen step stays in sight.
        elif self.walk.shell is not None:
            self.walk.shell.scroll(by)
        else:
            super().action_scroll(by)

    def on_mouse_scroll_down(self) -> None:
        self.action_scroll(1)
        self.draw()

    def on_mouse_scroll_up(self) -> None:
        self.action_scroll(-1)
        self.draw()

    def action_contents(self) -> None:
        if self.walk.part is StepPhase.CONTENTS:
            self.action_start_page()
        else:
            self._go(self.walk.open_contents)

    def action_start_page(self) -> None:
        self.dismiss(True)

    def action_help(self) -> None:
        page = self.walk.page
        signs = []
        for mark in explained(page.slide.frame) if page else ():
            style = tone_style(self.app.colours, mark.tone, bold=True, filled=False)
            signs.append((Text(mark.sign, style), mark.meaning))
        self.app.push_screen(help_dialog(step_keys(), signs))

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        if isinstance(event.what, Pressed):
            self.app.call_next(self.app.run_action, event.what.action, self)

    # -- the ending ----------------------------------------------------------------------------------------------------

    def action_step(self, index: int) -> None:
        self._go(partial(self.walk.open_step, index))

    def action_repair(self, index: int) -> None:
        lesson, step = self.walk.unit.all[index]
        self._go(partial(self._enter, Place(lesson, step.name, is_writing=True)))

    def action_unit(self, name: str) -> None:
        self._go(lambda: self._enter(self.walk.progress.place_in(unit_named(name))))

    def action_lesson(self, name: str) -> None:
        self._go(lambda: self._enter(self.walk.progress.place_in_lesson(for_learner(find_lesson(name)))))

    def _enter(self, place: Place) -> None:
        walk = enter_lesson(self.app, place)
        if walk is not None:
            self.walk = walk
        elif not place.lesson.is_project:  # After a project, the ending that has offered it is still of use.
            self.action_start_page()  # The learner has been in `learn`, and may be several lessons further by now.

    def action_learn(self) -> None:
        self._go(partial(enter_learn, self.app, self.walk.lesson))

    def action_unfold(self) -> None:
        if self._ending is not None:
            self._ending.is_unfolded = True

    def action_run_own_system(self) -> None:
        assert self._ending is not None
        assert self._ending.system is not None
        self._go(partial(self._visit, self._ending.system, self.walk))

    def _visit(self, system: OwnSystem, origin: Walk | None) -> None:
        """Run real servers. Then open what the learner has picked there, or else return to the visit's `origin`."""
        picked = visit_own_system(self.app, system)
        if origin is not None:
            origin.has_run_own_protocol = True
            origin.open_ending()
            self.walk = origin
        walk = enter_lesson(self.app, picked) if picked else None
        if walk is not None:
            walk.return_to(system, origin)
            self.walk = walk
        elif origin is None:
            self.walk.open_contents()  # Otherwise the editor would open again.
            self.action_start_page()

    def action_test_rules(self) -> None:
        """Test the rules that have not passed. The keys keep working meanwhile, and leaving the page ends the tests."""
        from consensus_lab.tui.course.examiner import Examiner

        if self._examiners or self._ending is None:
            return
        books = self._ending.books
        steps = self._ending.steps_with("untested", "failed")
        try:
            runnable = {lesson: books[lesson].runnable() for lesson, _ in steps}
        except BadInput as error:
            self.trouble = str(error)
            return
        by_lesson = {lesson: Examiner(lesson) for lesson in runnable}
        examiners = list(by_lesson.values())
        self._examiners = examiners

        def judge() -> None:
            verdicts = []
            for lesson, step in steps:
                verdicts.append((books[lesson], by_lesson[lesson].judge(runnable[lesson], step.exercise)))
            with suppress(RuntimeError):  # The program has ended meanwhile.
                self.call_later(lambda: self._take_verdicts(examiners, verdicts))

        threading.Thread(target=copy_context().run, args=(judge,), daemon=True).start()

    def _take_verdicts(self, examiners: list[Examiner], verdicts: list[tuple[Workbook, ExerciseResult]]) -> None:
        if examiners is not self._examiners:
            return
        folders = self.walk.progress.folders
        troubles = [verdict.store_in(book, folders) or verdict.trouble for book, verdict in verdicts]
        self._go(lambda: None)
        self.trouble = next(filter(None, troubles), "")
        self.draw()

    def _end_tests(self) -> None:
        for examiner in self._examiners:
            examiner.close()
        self._examiners = []

    def on_unmount(self) -> None:
        self._end_tests()

    def action_run_own_protocol(self, uses_story: bool) -> None:
        """Open the free board. `uses_story` is for a lesson that brings its own protocol."""
        walk = self.walk
        if self._ending and self._ending.system is None:  # Otherwise Enter goes on offering the real servers.
            walk.has_run_own_protocol = True
        try:
            book = loadable(walk.progress.folders.open(walk.lesson))
            step = written_step(book, steps_of(walk.lesson)) if uses_story else None
            with time_limit(LOADING_SECONDS):
                board = board_of_story(book, step) if step else own_board(book, may_be_unwritten=True)
                session = free_session(board)
        except FAILURES as error:
            self.trouble = tr("Your protocol cannot run: {reason}", reason=error)
            return
        self.dismiss(None)
        self.app.leave_steps_for(session, walk)
