"""The terminal app, which leads from screen to screen. Each screen has its own keys, and draws itself.

Textual runs the method `action_NAME` for the action NAME of `keys.py`, and `KeysInOrder` calls `show` after it.
The app knows no protocol: its screens read worlds and take choices.

A screen that the first frame may not show is imported by the method that opens it. The start page shows no run, so this
includes the board and the step view. See also `preloading.py`.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import cached_property, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from rich.text import Text
from textual import events
from textual.app import SuspendNotSupported
from textual.theme import Theme

from consensus_lab.board.lectures import is_lecture
from consensus_lab.board.tour_story import TOUR
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_commands import runnable
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.tui.board.sheet import SheetScreen
from consensus_lab.tui.course import CONTINUE, PREFIX
from consensus_lab.tui.keys import BOARD_GROUPS, GROUPS, palette_binding
from consensus_lab.tui.preloading import Job, imports, read_tour
from consensus_lab.tui.screens.dialog import LeaveDialog, close_overlays
from consensus_lab.tui.shell import Shell
from consensus_lab.tui.textual_fixes import with_wide_characters

if TYPE_CHECKING:
    from consensus_lab.board import tour
    from consensus_lab.tui.board.lecture import Talk
    from consensus_lab.tui.board.screen import BoardScreen
    from consensus_lab.tui.course.walk import Walk
    from consensus_lab.tui.presenting.projector import Projector
    from consensus_lab.tui.run_screen import RunScreen
    from consensus_lab.tui.saved_story import StoryReloader
    from consensus_lab.tui.session import Session
    from consensus_lab.tui.step_view.screen import SteppingScreen

THEMES = ("textual-dark", "textual-light", "nord", "solarized-light", "gruvbox", "ansi-dark", "ansi-light")
"""The themes that one key cycles through. The command palette has all of them."""
STEPS_PER_SLICE = 100
"""The number of steps of a long trace that are read before the next key is handled."""
STEPS_PER_REDRAW = 5_000
"""While a long trace is read, the step view is drawn again after so many steps, so that its bar counts them."""
STEPS_PER_BOARD_REDRAW = 500
"""The same for the board. It is smaller, because keys must wait while the board sorts the new steps into rounds."""
LOOK_SECONDS = 0.25
"""How often the app looks for a saved file, and for a speaker's terminal."""


class SteppingApp(Shell):
    """The terminal app. It opens the screens, and loads the runs that they show.

    A run has two views. The step view has a space-time diagram with one row for each step, and the board has one
    picture for each round of steps. They take turns in the same place of Textual's stack. The start page, the course
    and a lecture's slides are pushed above that place, so closing them returns to the run.
    """

    # Textual would look for a relative path beside each subclass's module.
    CSS_PATH = Path(__file__).with_name("stepping.tcss")
    BINDINGS = [palette_binding()]
    talk: Talk | None

    def __init__(
        self,
        session: Session | None,
        *,
        view: str = "steps",
        preferences: Preferences | None = None,
        when_read: Callable[[], None] | None = None,
        talk: Talk | None = None,
        when_shown: Callable[[], None] | None = None,
    ) -> None:
        """`view` is "steps", "board", "start" (the start page) or "tour". Only the start page needs no session.

        `when_shown` is called after the first frame, and `when_read` when all steps of a run are loaded.
        """
        super().__init__(session, preferences)
        self._first_view = view
        self._has_only_start_page = session is None  # whether no view of a run has been opened yet
        self.board: BoardScreen | None = None  # None unless the board is the view of the run
        self.when_shown = when_shown
        self.when_read = when_read
        self.talk = talk
        self.projector: Projector | None = None  # what runs beside a lecture, from the first look on
        self._is_learning = False  # whether any steps have been open since the program started

    # -- start ---------------------------------------------------------------------------------------------------------

    def on_mount(self) -> None:
        self.theme_changed_signal.subscribe(self, self._theme_changed)
        # After Ctrl-Z and `fg`, redraw everything, because the shell has written over the screen.
        self.app_resume_signal.subscribe(self, lambda _: self.refresh(layout=True))
        if self._first_view == "steps":
            self.push_screen(self.stepping)
        elif not self._has_only_start_page:
            self._open_board()
            # Opening the board has cleared the notice, but a warning about the story's file must still be shown.
            self.session.notice = self.session.warning
        if self._first_view == "start":
            self.action_start_page(returns=False)
        elif self._first_view == TOUR:
            self._start_tour()
        elif self.walk:
            self.show_steps(self.walk)
        elif self.talk:
            self._give_lecture(self.talk)
        else:
            from consensus_lab.tui.screens.failure import failure_screen

            self._remember_the_story()
            failure = failure_screen(self.session.source)
            if failure:
                self.push_screen(failure)
        self.call_after_refresh(self._after_first_frame)

    def _report_shown(self) -> None:
        if self.when_shown is not None:
            self.when_shown()
            self.when_shown = None

    def _after_first_frame(self) -> None:
        self._report_shown()
        if self._has_only_start_page:
            self.show()
        else:
            self._show_and_keep_loading()
        self.preloader.start(self._preloading_jobs())
        if self.is_watched:
            # `call_later` lets the key that is being handled finish first.
            self.set_interval(LOOK_SECONDS, partial(self.call_later, self.look_at_files))

    def _preloading_jobs(self) -> list[Job]:
        """The screens that the user will most likely open are loaded first."""
        jobs: list[Job] = []
        if self._first_view == "start":
            # Whatever the user opens needs a board. Importing its parts from the bottom up keeps each job short.
            jobs += imports("sim", "narrator.rounds", "board.scenes", "board.deck", "board.terminal")
            jobs += [*imports("tui.board.screen"), lambda: self.rounds]
            # A new user's Enter opens the tour. Reading its story imports its protocol, and then it can be played.
            jobs += [*imports("tui.board.tour"), read_tour, lambda: self.tour_stops]
        if self._first_view in ("start", TOUR):
            jobs += imports("tui.course.walk", "tui.course.screen")
        jobs += imports("tui.step_view.panes", "tui.step_view.screen")
        if self.board is not None:
            jobs.append(self._mount_step_view)
        jobs += imports("board.terminal.growing", "tui.board.start", "tui.screens.catalogue")
        return jobs + imports("tui.screens.palette", "tui.comparison", "tui.board.lecture")

    # -- pass keys on, and draw ----------------------------------------------------------------------------------------

    async def on_event(self, event: events.Event) -> None:
        """A key or a click ends any motion before it acts, so that nobody has to wait."""
        if isinstance(event, events.Key | events.MouseDown) and not event.is_forwarded:
            self._report_shown()  # A key that is typed ahead may close the first screen before it is drawn.
            self.preloader.give_way()
            for screen in self.screen_stack:
                if isinstance(screen, SheetScreen):
                    screen.motion.finish()
        await super().on_event(event)

    def is_ready_for_key(self) -> bool:
        """The step view is slow to paint, so keys that are typed ahead there must not wait for a frame each."""
        return self.board is None and not self._has_only_start_page and self.screen is self.stepping

    def takes_text(self, event: events.Key | events.Paste) -> bool:
        """Offer a key or a pasted text to the board, where the viewer may be typing. Return whether it was used."""
        if self.board is None or self.screen is not self.board:
            return False
        if isinstance(event, events.Paste):
            one_line = " ".join(event.text.splitlines())
            return self.board.takes_text(key="", text=one_line)
        return self.board.takes_text(key=event.key, text=event.character or "")

    async def edits_text(self, event: events.Key | events.Paste) -> bool:
        return isinstance(self.screen, SheetScreen) and await self.screen.take_key(event)

    def show(self) -> None:
        """Let the open screens draw their models as they are now."""
        if self.board is None and not self._has_only_start_page:
            self.stepping.draw()
        for screen in self.screen_stack:
            if isinstance(screen, SheetScreen):  # a screen that we draw ourselves, such as the board
                screen.draw()
        if self.projector is not None:
            self.projector.forget_cues()

    # -- the board and the step view -----------------------------------------------------------------------------------

    @property
    def view(self) -> RunScreen:
        """The screen that shows the run."""
        return self.stepping if self.board is None else self.board

    def make_board(self) -> BoardScreen:
        from consensus_lab.tui.board.screen import BoardScreen

        return BoardScreen()

    def make_step_view(self) -> SteppingScreen:
        from consensus_lab.tui.step_view.screen import SteppingScreen

        return SteppingScreen()

    @cached_property
    def stepping(self) -> SteppingScreen:
        """The step view. It is installed, so Textual keeps it with the viewer's settings while the board is shown."""
        screen = self.make_step_view()
        self.install_screen(screen, "steps")
        return screen

    async def _mount_step_view(self) -> None:
        await self.mount_unseen(self.stepping)

    def _open_board(self) -> None:
        """Make the board the view of the run, unless it already is."""
        if self.board is not None:
            return
        close_overlays(self)
        self.session.notice = ""
        self.board = self.make_board()
        if len(self.screen_stack) == 1:  # There is only Textual's empty default screen.
            self.push_screen(self.board)
        else:
            self.stepping.playback.play(False)
            self.switch_screen(self.board)

    def _ensure_board(self) -> None:
        """Open the board if the app has started without it. Call this when the start page has closed."""
        if self._has_only_start_page:
            self._open_board()
            self._has_only_start_page = False
            self.preloader.add(self._mount_step_view)
            self._show_and_keep_loading()

    async def action_change_view(self) -> None:
        """Switch from the step view to the board, or back. Both show the state at the session's cursor."""
        if self.board is None:
            self._open_board()
        elif self.screen is self.board:
            await self._mount_step_view()
            self.session.notice = ""
            self.board = None
            self.rounds.asking = None  # Close the poll that the board may be showing.
            self.switch_screen(self.stepping)
            self.call_after_refresh(self.show)

    # -- the start page, the tour, the course and lectures -------------------------------------------------------------

    def open(self, name: str) -> None:
        """Open another scenario, a lecture or the tour at its beginning, or the steps of a lesson."""
        from consensus_lab.tui.opening import open_session

        self._ensure_board()
        self.walk = None
        if self.talk:
            self.talk.close_slide()
        try:
            if name == TOUR:
                self._start_tour()
                return
            if name.startswith(PREFIX):
                self._open_steps(name)
                return
            if is_lecture(name):
                from consensus_lab.tui.board.lecture import Talk

                self._give_lecture(Talk(name))
                return
            session = open_session(name)
        except BadInput as error:
            self.say(str(error))
        else:
            self.change_to(session)
            if self._is_learning:
                self._keep_way_to_steps()
            else:
                self._remember_the_story()

    def action_start_page(self, returns: bool = True) -> None:
        """Open the start page. `returns` is false when the program starts, and there is no story to go back to."""
        if self.talk:
            highlighted = self.talk.name
        elif returns:
            highlighted = self.session.name
        else:
            highlighted = str(self.preferences.get("story"))
        self._show_start_page(highlighted, returns)

    def _show_start_page(self, highlighted: str, returns: bool, notice: str = "") -> None:
        from consensus_lab.tui.board.start import StartPage
        from consensus_lab.tui.course.entries import path_map

        self.ask(StartPage(highlighted, returns=returns, path=path_map(self.progress), notice=notice), self.open)

    def action_catalogue(self) -> None:
        from consensus_lab.tui.screens.catalogue import Catalogue

        self.ask(Catalogue(self.session.name), self.open)

    def _remember_the_story(self) -> None:
        """Note which story is open, so that the start page highlights it when the program is next started."""
        if self.session.name in scenario_files():
            self.preferences.remember("story", self.session.name)

    @cached_property
    def tour_stops(self) -> list[tour.Stop]:
        """The opening tour, which the preloader plays before it is opened. Raises BadInput if there is none."""
        from consensus_lab.board.tour import tour_stops

        return tour_stops()

    def _start_tour(self) -> None:
        """Show the opening tour, and afterwards the steps, or the start page at the first story of another path."""
        from consensus_lab.tui.board.tour import TourScreen

        def go_on(choice: str) -> None:
            if choice == CONTINUE:
                self.open(choice)
            else:
                self._show_start_page(choice, returns=True)

        self.ask(TourScreen(self.tour_stops), go_on)

    def _open_steps(self, name: str) -> None:
        """Follow a row of the start page into the course. If no steps come of it, return to that row."""
        from consensus_lab.tui.course.entering import enter_row

        try:
            walk = enter_row(self, name)
        except BadInput as error:
            self._show_start_page(name, returns=False, notice=str(error))
            return
        if walk is None:
            self._show_start_page(name, returns=False)
        else:
            self.show_steps(walk)

    def show_steps(self, walk: Walk) -> None:
        from consensus_lab.tui.course.screen import StepsScreen

        self.walk = None
        self._is_learning = True
        self.preferences.remember("story", CONTINUE)  # The next start page highlights where to continue.
        self.ask(StepsScreen(walk), lambda _: self._show_start_page(CONTINUE, returns=False))

    def leave_steps_for(self, session: Session, walk: Walk) -> None:
        """Show a free board, from which Escape returns to these steps."""
        from consensus_lab.tui.board.menus import requests

        self._end_lecture()
        self.talk = None
        self._open_board()
        self.change_to(session)
        self.walk = walk
        if session.start.requests:
            self.say(tr("Press → for each round. The clients' requests arrive by themselves, and c crashes a node."))
        elif requests(self.rounds).entries:
            self.say(tr("Press s to submit a request, and then → for each round. c crashes a node."))
        else:
            self.say(tr("Press → for each round. c crashes a node."))

    def _keep_way_to_steps(self) -> None:
        """For a learner, a story is a detour. Escape leads back, and the next start page still offers to continue."""
        from consensus_lab.tui.course.entries import walk_for

        with suppress(BadInput):
            self.walk = walk_for(None, self.progress)

    def _give_lecture(self, talk: Talk) -> None:
        """Start presenting a lecture. Its slides are shown on the board, so switch to that view if necessary."""
        from consensus_lab.tui.presenting.bookmark import recall_place

        self._end_lecture()
        self.talk = talk
        talk.app = self
        talk.left_at = recall_place(self.preferences, talk)
        self._open_board()
        talk.show()

    def _end_lecture(self) -> None:
        if self.projector is not None:
            self.projector.close()
            self.projector = None

    # -- load and reload runs ------------------------------------------------------------------------------------------

    def change_to(self, session: Session) -> None:
        """Show another session. Old sessions with unsaved branches stay reachable through the list of branches."""
        others = [other for other in (*self.earlier_sessions, self.session) if other is not session]
        self.earlier_sessions = [other for other in others if other.unsaved_branches]
        self._show_session(session)

    def _show_session(self, session: Session) -> None:
        self.session = session
        self._show_and_keep_loading()

    def _show_and_keep_loading(self) -> None:
        """Draw the steps that are loaded so far, and then start loading the rest of the run in the background."""
        self.show()
        session = self.session

        async def read_rest() -> None:
            await self._load_rest_of_script(session)

        # An exclusive worker cancels the one that may still be reading the previous session.
        self.call_after_refresh(self.run_worker, read_rest, group="fill", exclusive=True)

    async def _load_rest_of_script(self, session: Session) -> None:
        """Load the remaining steps of the story or trace in slices, so that keys are handled between the slices."""
        may_have_more = True
        while may_have_more:
            loaded_count = session.load(STEPS_PER_SLICE)
            may_have_more = loaded_count == STEPS_PER_SLICE
            interval = STEPS_PER_REDRAW if self.board is None else STEPS_PER_BOARD_REDRAW
            total_count = len(session.branches[0].steps)
            has_passed_interval = total_count % interval < STEPS_PER_SLICE  # This slice reached a multiple of it.
            if may_have_more and has_passed_interval:
                self.show()
            await asyncio.sleep(0)
        if session.failure and session.cursor == 0:
            # The trace could not be followed to its end. Go to where it stops, which shows the reason.
            session.end()
        if self.when_read is not None:
            self.when_read()
        self.show()

    def look_at_files(self) -> None:
        """Reload what has been saved, and serve a lecture. Without a terminal no timer calls this, but a test may."""
        if self.talk is not None:
            from consensus_lab.tui.presenting.projector import Projector

            self.projector = self.projector or Projector(self.talk)
            self.projector.look()
        if not self._has_only_start_page and self.session.stamps:
            self._story_reloader.look()

    @cached_property
    def _story_reloader(self) -> StoryReloader:
        from consensus_lab.tui.saved_story import StoryReloader

        return StoryReloader(self)

    def action_reload(self, *, quietly: bool = False) -> None:
        """Load the session's files again, and return to the same step. With `quietly`, report only a changed run."""
        from consensus_lab.tui.opening import load_again
        from consensus_lab.tui.session import LiveSession

        if isinstance(self.session, LiveSession):
            return  # It follows real servers, so it is always up to date.
        try:
            session = load_again(self.session)
        except BadInput as error:
            self.say(tr("Could not reload: {error}", error=error))
            return
        if quietly and session.notice == tr("Reloaded."):
            session.notice = ""
        chosen_board = self.rounds.board
        if self.talk and self.talk.is_at_home:
            # A lecture is running, and the reloaded session is that of its current slide. Give the slide the new
            # session, or it would show the old run when the lecture returns to it.
            self.talk.sessions[self.talk.place] = [session]
        self._show_session(session)
        self.rounds.board = chosen_board

    def action_again(self, debugs: bool) -> None:
        """Leave the screen for a moment, to run the open trace again with the current code, or to debug it."""
        from consensus_lab.tui.screens import again

        is_trace = bool(self.session.recorded)
        if not is_trace:
            self.say(tr("Only a trace can be run again. W saves this branch as one."))
            return
        arguments = again.arguments(self.session, debugs=debugs)  # those of the command that repeats the trace
        try:
            with self.suspend():
                again.in_terminal(arguments)
        except SuspendNotSupported:
            command = " ".join(map(shell_word, arguments))
            self.say(tr("This needs a terminal: consensus-lab {words}", words=command))
        else:
            # The user may have edited the code, so reload it. Otherwise the screen would show what the old code did.
            self.action_reload(quietly=True)

    # -- themes, screenshots and the palette ---------------------------------------------------------------------------

    def _theme_changed(self, theme: Theme) -> None:
        self.preferences.remember("theme", theme.name)
        for screen in self.screen_stack:
            screen.query("Canvas").refresh()
        self.show()

    def action_next_theme(self) -> None:
        next_index = THEMES.index(self.theme) + 1 if self.theme in THEMES else 0
        self.theme = THEMES[next_index % len(THEMES)]

    def export_screenshot(self, *, title: str | None = None, simplify: bool = False) -> str:
        return with_wide_characters(super().export_screenshot(title=title, simplify=simplify))

    def action_picture(self) -> None:
        """Save a screenshot in the current folder."""
        try:
            file = self.save_screenshot(path=".")
            self.say(tr("Saved {file}.", file=file))
        except OSError as error:
            self.say(tr("Cannot save a picture here: {reason}.", reason=error.strerror))

    def action_command_palette(self) -> None:
        """Offer the commands of the run's view. The start page offers those of the board, to which it leads."""
        from consensus_lab.tui.screens.palette import Command, Palette

        def run(command: Command) -> None:
            if not command.keeps_dialogs_open:
                close_overlays(self)
                self._ensure_board()
            self.call_next(command.run)
            self.call_next(self.show)

        async def press(action: str) -> None:
            await self.run_action(action, None if self._has_only_start_page else self.view)

        if isinstance(self.screen, Palette):
            return
        is_board = self.board is not None or self._has_only_start_page
        groups = BOARD_GROUPS if is_board else GROUPS
        world = self.rounds.world if is_board else self.session.world
        self.ask(Palette(self, groups, press, world.choices(), lambda choice: self.view.take(choice)), run)

    # -- leave ---------------------------------------------------------------------------------------------------------

    def action_help_quit(self) -> None:
        """Textual calls this for Ctrl-C."""
        self.say(tr("Press q to leave."))

    async def action_quit(self) -> None:
        """End the program. If a rule still cannot be saved, ask first."""
        for draft in self.drafts_at_risk:
            draft.save()
        if not self.drafts_at_risk:
            self._quit()
            return
        from consensus_lab.tui.course.unsaved import UnsavedDialog

        def quit_if_confirmed(is_confirmed: bool) -> None:
            if is_confirmed:
                self._quit()

        if not isinstance(self.screen, UnsavedDialog | LeaveDialog):
            self.ask(UnsavedDialog(self.drafts_at_risk, ends_program=True), quit_if_confirmed)

    def _quit(self) -> None:
        """End the program. If branches are unsaved, ask first, unless that question is already open."""
        sessions = [] if self._has_only_start_page else [*self.earlier_sessions, self.session]
        unsaved_count = sum(len(session.unsaved_branches) for session in sessions)
        if unsaved_count and not isinstance(self.screen, LeaveDialog):
            self.ask(LeaveDialog(unsaved_count), self._leave)
        else:
            farewell = self.screen.farewell() if isinstance(self.screen, SheetScreen) else ""
            self.exit(message=Text(runnable(farewell)) if farewell else None)

    def _leave(self, should_save: bool) -> None:
        """End the program, and tell how to open the saved branches. If one cannot be saved, stay."""
        from consensus_lab.tui.saving import how_to_open, save_as_text, why_not_saved

        instructions = []
        if should_save:
            try:
                for session in (*self.earlier_sessions, self.session):
                    for branch in session.unsaved_branches:
                        path = save_as_text(session, branch)
                        instructions.append(runnable(how_to_open(path)))
            except (OSError, BadInput) as error:
                self._warn(why_not_saved(error))
                return
        self.exit(message=Text("\n".join(instructions)) if instructions else None)

    def on_unmount(self) -> None:
        self._end_lecture()

    def _handle_exception(self, error: Exception, *arguments: Any, **keywords: Any) -> None:
        """Save the viewer's branches after an uncaught exception. Textual calls this, and then exits with code 1.

        This overrides a private method, because Textual has no public hook. If Textual ever renames it, a crash will
        show Textual's own report and save no branch.
        """
        from consensus_lab.tui.saving import rescue

        # `rescue` saves the branches, and returns an error that names their files. A headless app runs in a test, which
        # needs the original error.
        reported = error if self.is_headless else rescue(self.session, error)
        super()._handle_exception(reported, *arguments, **keywords)
