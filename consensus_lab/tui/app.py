"""The app of the board and the step view. Keys and clicks change a model, and then it is drawn again.

Textual runs the method `action_NAME` for the action NAME of `keys.py`, and `KeysInOrder` calls `show` after it.
The screen knows no protocol: it reads worlds and takes choices.

A screen that the first frame may not show is imported by the method that opens it. The start page shows no run, so this
includes the board and the step view. See also `preloading.py`.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cached_property, partial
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
from consensus_lab.language.sentences import tr, translated
from consensus_lab.language.typed_commands import runnable
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.plugins.descriptor import OwnSystem
from consensus_lab.tui.board.sheet import SheetScreen
from consensus_lab.tui.colours import Colours, colours_of
from consensus_lab.tui.course import CONTINUE, PREFIX
from consensus_lab.tui.keys import GROUPS, bindings
from consensus_lab.tui.preloading import Preloader
from consensus_lab.tui.screens.dialog import (
    AskNumber,
    ChooseDialog,
    LeaveDialog,
    Overlay,
    SearchDialog,
    close_dialogs,
)
from consensus_lab.tui.screens.help import help_dialog
from consensus_lab.tui.step_view.playback import Playback
from consensus_lab.tui.step_view.screen import SteppingScreen
from consensus_lab.tui.textual_fixes import KeysInOrder, with_wide_characters

if TYPE_CHECKING:
    from consensus_lab.board import tour
    from consensus_lab.grading.lessons import Lesson
    from consensus_lab.sim import Choice
    from consensus_lab.tui.board.lecture import Talk
    from consensus_lab.tui.board.model import BoardModel
    from consensus_lab.tui.board.screen import BoardScreen
    from consensus_lab.tui.comparison import Partner
    from consensus_lab.tui.course.draft import Draft
    from consensus_lab.tui.course.progress import Place, Progress
    from consensus_lab.tui.course.walk import Walk
    from consensus_lab.tui.presenting.projector import Projector
    from consensus_lab.tui.saved_story import StoryReloader
    from consensus_lab.tui.screens.palette import Command
    from consensus_lab.tui.session import Branch, Session
    from consensus_lab.tui.step_view.questions import Question
    from consensus_lab.tui.step_view.view_model import Hidden, ViewModel
    from consensus_lab.tui.step_view.widgets.pane import Pane
    from consensus_lab.tui.stops import Stop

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


class SteppingApp(KeysInOrder):
    """The terminal app. It shows one `Session`, which is a run together with the branches that the viewer has made.

    There are two views. The step view has a space-time diagram with one row for each step. The board has one picture
    for each round of steps. The step view is always the bottom screen of Textual's stack, and the board is pushed on
    top of it.
    """

    CSS_PATH = "stepping.tcss"
    BINDINGS = bindings()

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
        super().__init__()
        if session is not None:
            self._make_model(session)
        self._has_only_start_page = session is None  # whether there is no board below it yet
        self.playback = Playback(self)
        self.stepping = SteppingScreen(is_covered=view != "steps")
        self.preloader = Preloader(self)
        self.board: BoardScreen | None = None  # None while the step view is in front
        self._rounds: BoardModel | None = None
        self.earlier_sessions: list[Session] = []  # those that the viewer has left with unsaved branches
        self.view = view
        self.when_shown = when_shown
        self.when_read = when_read
        self.talk = talk  # the lecture that is being given, if any
        self.projector: Projector | None = None  # what runs beside that lecture, from the first look on
        # The steps of a lesson: before the app starts, those to open with. Later, those that the learner has left for
        # the board with their own protocol.
        self.walk: Walk | None = None
        self.drafts: list[Draft] = []  # the rule that was opened last, and earlier ones that could not be saved
        self._is_learning = False  # whether any steps have been open since the program started
        self.preferences = preferences or Preferences()
        theme = self.preferences.get("theme")
        if isinstance(theme, str) and theme in self.available_themes:
            self.theme = theme

    @cached_property
    def model(self) -> ViewModel:
        """The step view's model. An app that has started without a session opens the first story when it needs one."""
        from consensus_lab.tui.opening import open_session

        return self._make_model(open_session())

    def _make_model(self, session: Session) -> ViewModel:
        from consensus_lab.tui.step_view.view_model import ViewModel

        self._start_of_model = session.start  # the first world of the branch for which `model` was made
        self.model = ViewModel(session)
        return self.model

    @cached_property
    def board_class(self) -> type[BoardScreen]:
        """A subclass may assign another."""
        from consensus_lab.tui.board.screen import BoardScreen

        return BoardScreen

    @property
    def session(self) -> Session:
        return self.model.session

    @cached_property
    def progress(self) -> Progress:
        """The learner's progress through the steps of the lessons."""
        from consensus_lab.tui.course.progress import Progress  # Playing a story needs no lessons.

        return Progress(self.preferences)

    @cached_property
    def tour_stops(self) -> list[tour.Stop]:
        """The opening tour, which the preloader plays before it is opened. Raises BadInput if there is none."""
        from consensus_lab.board.tour import tour_stops

        return tour_stops()

    @property
    def colours(self) -> Colours:
        return colours_of(self.current_theme.name)

    @property
    def wants_motion(self) -> bool:
        """The viewer's setting."""
        return self.preferences.get("motion") is not False

    @property
    def is_watched(self) -> bool:
        """Without a terminal nobody watches, and a program that saves a picture of the screen wants the still."""
        return not self.is_headless

    @property
    def has_motion(self) -> bool:
        """Whether pictures move. TEXTUAL_ANIMATIONS sets the `animation_level`."""
        return self.wants_motion and self.animation_level != "none" and self.is_watched

    async def on_event(self, event: events.Event) -> None:
        """A key or a click ends any motion before it acts, so that nobody has to wait."""
        if isinstance(event, events.Key | events.MouseDown) and not event.is_forwarded:
            self._report_shown()  # A key that is typed ahead may close the first screen before it is drawn.
            self.preloader.give_way()
            for screen in self.screen_stack:
                if isinstance(screen, SheetScreen):
                    screen.motion.finish()
        await super().on_event(event)

    @property
    def in_sight(self) -> ViewModel | BoardModel:
        """The model of the view that is in front."""
        return self.model if self.board is None else self.rounds

    @property
    def rounds(self) -> BoardModel:
        """The board's model, which has the session as rounds. It is kept while the step view is in front."""
        from consensus_lab.tui.board.model import BoardModel

        if self._rounds is None or self._rounds.session is not self.session:
            self._rounds = BoardModel(self.session)
        return self._rounds

    def get_default_screen(self) -> SteppingScreen:
        return self.stepping

    def show(self) -> None:
        """Draw the models as they are now. Before the screen is mounted there is nothing to draw on."""
        if not self._has_only_start_page:
            self._show_step_view()
        for screen in self.screen_stack:
            if isinstance(screen, SheetScreen):  # a screen that we draw ourselves, such as the board
                screen.draw()
        if self.projector is not None:
            self.projector.forget_cues()

    def _show_step_view(self) -> None:
        if self._start_of_model is not self.session.start:
            # The viewer has switched to a branch with another initial world, which may have other nodes.
            self._replace_model(self.session)
        if self.board is None and self.stepping.is_mounted:
            self.stepping.show(self.model, self.colours)

    def say(self, sentence: str) -> None:
        """Show a sentence in the "why" pane, or below the board, until the next key."""
        self.session.notice = runnable(sentence)

    def ask(self, dialog: Overlay, then: Callable[[Any], object]) -> None:
        """Open a dialog, call `then` with its answer unless it is closed without one, and draw what has changed."""

        def answered(result: object) -> None:
            if result is not None:
                then(result)
            self.show()

        self.push_screen(dialog, answered)

    def action_model(self, method: str, *arguments: object) -> None:
        """Call the view model's method of this name. Many keys in `keys.py` need no more than that."""
        getattr(self.model, method)(*arguments)

    def on_mount(self) -> None:
        self.theme_changed_signal.subscribe(self, self._theme_changed)
        # After Ctrl-Z and `fg`, redraw everything, because the shell has written over the screen.
        self.app_resume_signal.subscribe(self, lambda _: self.refresh(layout=True))
        if self.view != "steps" and not self._has_only_start_page:
            self._open_board()
            # Opening the board has cleared the notice, but a warning about the story's file must still be shown.
            self.session.notice = self.session.warning
        if self.view == "start":
            self.action_start_page(returns=False)
        elif self.view == TOUR:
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
        self.preloader.start()
        if self.is_watched:
            # `call_later` lets the key that is being handled finish first.
            self.set_interval(LOOK_SECONDS, partial(self.call_later, self.look_at_files))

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

    def on_unmount(self) -> None:
        self._end_lecture()

    def _show_and_keep_loading(self) -> None:
        """Draw the steps that are loaded so far, and then start loading the rest of the run in the background."""
        self.show()
        read_rest = partial(self._load_rest_of_script, self.session)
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

    def _theme_changed(self, theme: Theme) -> None:
        self.preferences.remember("theme", theme.name)
        for screen in self.screen_stack:
            screen.query("Canvas").refresh()
        self.show()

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

    def get_css_variables(self) -> dict[str, str]:
        return super().get_css_variables() | self.colours.variables()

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

    # -- open a story --------------------------------------------------------------------------------------------------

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

    def _keep_way_to_steps(self) -> None:
        """For a learner, a story is a detour. Escape leads back, and the next start page still offers to continue."""
        from consensus_lab.tui.course.entries import walk_for

        with suppress(BadInput):
            self.walk = walk_for(None, self.progress)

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
        """Open the lesson or the real system to which a row of the start page leads."""
        from consensus_lab.tui.course.entries import place_named, system_named

        try:
            system = system_named(name)
            place = self.run_own_system(system) if system else place_named(name, self.progress)
            walk = self.enter_lesson(place) if place else None
        except BadInput as error:
            self._show_start_page(name, returns=False, notice=str(error))
            return
        if walk is None:
            self._show_start_page(name, returns=False)
            return
        if system:
            walk.return_to(system, origin=None)
        self.show_steps(walk)

    def enter_lesson(self, place: Place) -> Walk | None:
        """Return the walk that begins at a place. A lesson without steps runs in `learn` instead. Raises BadInput."""
        from consensus_lab.course.steps.units import has_steps
        from consensus_lab.tui.course.walk import Walk

        if has_steps(place.lesson):
            return Walk(place, self.progress)
        self.progress.visit(place)
        self.preferences.remember("story", CONTINUE)
        self.run_learn(place.lesson)
        return None

    def run_learn(self, lesson: Lesson) -> None:
        """Raises BadInput."""
        from consensus_lab.tui.course.child_commands import run_learn

        folders = self.progress.folders
        book = folders.find(lesson)
        if book is None or not book.is_template:  # `learn` itself says so if a template's answers move.
            book = folders.open(lesson)
        self._lend_terminal(partial(run_learn, book, folders), ["learn", "continue", lesson.name])

    def run_own_system(self, system: OwnSystem) -> Place | None:
        """Return the place of the lesson that the learner has picked there, if any. Raises BadInput."""
        from consensus_lab.tui.course.child_commands import run_own_system

        # The system's own command would have to name each of the learner's files, which the start page finds itself.
        return self._lend_terminal(partial(run_own_system, system, self.progress.folders), ["play"])

    def _lend_terminal(self, run: Callable[[], Place | None], words: Sequence[str]) -> Place | None:
        """Call `run` while the screen is suspended. Raises BadInput, with the command `words` if it has no terminal."""
        picked = None
        trouble = ""
        try:
            with self.suspend():
                try:
                    picked = run()
                except (BadInput, OSError) as error:  # Textual would not resume after an exception.
                    trouble = str(error)
        except SuspendNotSupported:
            trouble = tr("This needs a terminal: consensus-lab {words}", words=" ".join(words))
        if trouble:
            raise BadInput(trouble)
        return picked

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
        if self.board is None:
            self._open_board()
        self.change_to(session)
        self.walk = walk
        if session.start.requests:
            self.say(tr("Press → for each round. The clients' requests arrive by themselves, and c crashes a node."))
        elif requests(self.rounds).entries:
            self.say(tr("Press s to submit a request, and then → for each round. c crashes a node."))
        else:
            self.say(tr("Press → for each round. c crashes a node."))

    def _give_lecture(self, talk: Talk) -> None:
        """Start presenting a lecture. Its slides are shown on the board, so switch to that view if necessary."""
        from consensus_lab.tui.presenting.bookmark import recall_place

        self._end_lecture()
        self.talk = talk
        talk.app = self
        talk.left_at = recall_place(self.preferences, talk)
        if self.board is None:
            self._open_board()
        talk.show()

    def _end_lecture(self) -> None:
        if self.projector is not None:
            self.projector.close()
            self.projector = None

    def action_slide(self, by: int) -> None:
        """In a lecture, go this many slides forward, or back if `by` is negative."""
        if self.talk:
            self.talk.turn(by)

    def change_to(self, session: Session) -> None:
        """Show another session. Old sessions with unsaved branches stay reachable through the list of branches."""
        others = [other for other in (*self.earlier_sessions, self.session) if other is not session]
        self.earlier_sessions = [other for other in others if other.unsaved_branches]
        self._show_session(session)

    def _remember_the_story(self) -> None:
        """Note which story is open, so that the start page highlights it when the program is next started."""
        if self.session.name in scenario_files():
            self.preferences.remember("story", self.session.name)

    def _show_session(self, session: Session) -> None:
        self._replace_model(session)
        self.playback.play(False)
        self._show_and_keep_loading()

    def _replace_model(self, session: Session) -> None:
        """Make a view model for this session. If it has the same nodes as the old one, keep the viewer's settings."""
        old_model = self.model
        old_nodes = self._start_of_model.cast.addresses
        self._make_model(session)
        self.model.speed = old_model.speed
        if set(self.model.nodes) == set(old_nodes):
            self.model.node = old_model.node
            self.model.hidden = old_model.hidden
            self.model.breakpoints = old_model.breakpoints
            self.model.fields = old_model.fields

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

    # -- move through time ---------------------------------------------------------------------------------------------

    def action_forward(self) -> None:
        self.playback.advance(self.model.forward)
        self.playback.restart_timer()

    def action_travel(self, by: int) -> None:
        """Go this many steps forward, or back if `by` is negative."""
        self.playback.advance(partial(self.session.goto, self.session.cursor + by))

    def action_end(self) -> None:
        self.playback.advance(self.session.end)

    def action_seek(self, direction: int) -> None:
        """Go to the next (1) or the previous (-1) notable step, such as a fault or a decision."""
        self.playback.advance(partial(self.session.seek, direction))

    def action_follow(self, direction: int) -> None:
        """Go to the next (1) or the previous (-1) step that the story narrates."""
        self.playback.advance(partial(self.session.follow, direction))
        self.playback.restart_timer()

    def action_ask_step(self) -> None:
        question = tr("Step number, from 0 to {known}:", known=len(self.session.steps))
        self.ask(AskNumber(tr("go to a step"), question), self.model.go_to)

    def action_play(self) -> None:
        self.playback.play(not self.model.playing)

    def on_stepping_screen_in_front(self) -> None:
        """Resume automatic playing, which has waited while a dialog was open. Textual calls this when it closes."""
        if not self._has_only_start_page:
            self.playback.restart_timer()

    def action_faster(self, direction: int) -> None:
        self.model.faster(direction)
        self.playback.restart_timer()

    # -- run until -----------------------------------------------------------------------------------------------------

    def action_run_until(self) -> None:
        self.ask(self._stop_dialog(tr("run until")), self._run_until)

    def _stop_dialog(self, title: str, first_entries: Sequence[tuple[str, str]] = ()) -> SearchDialog:
        """Return a dialog that asks for a condition at which to stop, such as "a fault" or "p1 decided".

        It lists the usual conditions, and the viewer may also type another.
        """
        from consensus_lab.tui.stops import offered_stops

        entries = [*first_entries, *offered_stops(self.model.nodes, self.model.labels.names)]
        example = tr("a claim such as '{node} decided'", node=self.model.nodes[-1])
        return SearchDialog(title, entries, free=True, placeholder=example)

    def _run_until(self, text: str) -> None:
        stop = self._read_stop(text)
        if stop is not None:
            self.playback.play(False)
            self.playback.advance(partial(self.session.run_until, stop, *self.model.breakpoints))

    def _read_stop(self, text: str) -> Stop | None:
        """Parse a condition at which to stop. If the text is not one, tell the viewer why and return None."""
        from consensus_lab.scenarios.claims import BadClaim
        from consensus_lab.tui.stops import read_stop

        try:
            return read_stop(text, self.model.labels.names, self.session.start)
        except BadClaim as error:
            self.say(str(error))
            return None

    def action_breakpoints(self) -> None:
        """Ask for another breakpoint. Choosing one that is already set removes it."""
        entries = [(tr("◉ {text}  (⏎ removes it)", text=stop.text), stop.text) for stop in self.model.breakpoints]
        self.ask(self._stop_dialog(tr("breakpoints: where playback stops"), entries), self._toggle_breakpoint)

    def _toggle_breakpoint(self, text: str) -> None:
        stop = self._read_stop(text)
        if stop is None:
            return
        breakpoints = self.model.breakpoints
        if any(other.text == stop.text for other in breakpoints):
            self.model.breakpoints = [other for other in breakpoints if other.text != stop.text]
            self.say(tr("Playback no longer stops at: {place}.", place=stop.text))
        else:
            self.model.breakpoints = [*breakpoints, stop]
            self.say(tr("Playback now stops at: {place}.", place=stop.text))

    # -- choose what happens; in the past, that starts a branch --------------------------------------------------------

    def on_pane_picked(self, event: Pane.Picked) -> None:
        """Handle a click on a line of a pane. `event.what` is the value that the line stands for, such as a branch."""
        if event.model is not self.model:
            return  # Another story was opened while the click was on its way.
        self.model.pick(event.what)
        self.show()

    def take(self, choice: Choice) -> None:
        """Take a step in the view that is in front: the step view or the board."""
        self.in_sight.take(choice)

    def action_take(self) -> None:
        self.playback.advance(self.model.take)

    def action_choose_node(self, number: int) -> None:
        """Choose the node with this number, counted from 1."""
        if number <= len(self.model.nodes):
            self.model.node = self.model.nodes[number - 1]

    # -- faults --------------------------------------------------------------------------------------------------------

    def action_cut(self) -> None:
        """Cut the link of the chosen message. If no message is chosen, ask for a link."""
        from consensus_lab.tui.screens.settings import links

        has_chosen_link = self.model.cut()
        if not has_chosen_link:
            entries = list(links(self.model.world))
            self.ask(ChooseDialog(tr("cut or heal one direction"), entries), self.take)

    def action_partition(self) -> None:
        from consensus_lab.tui.screens.settings import PartitionEditor

        self.ask(PartitionEditor(self.model.world, self.model.node), self.take)

    # -- branches ------------------------------------------------------------------------------------------------------

    def action_turn(self, direction: int) -> None:
        """Switch to the next (1) or the previous (-1) branch."""
        self.session.turn(direction)

    def action_branches(self) -> None:
        """List the branches of this session, and below them those of each earlier one, under its title."""
        from consensus_lab.tui.step_view.widgets.branches import tree

        entries: list[tuple[str, Branch | None]] = list(tree(self.session))
        for earlier in reversed(self.earlier_sessions):
            entries.append((translated(earlier.title), None))
            entries.extend(tree(earlier))
        self.ask(ChooseDialog(tr("branches"), entries, self.session.branch), self._switch_branch)

    def _switch_branch(self, branch: Branch) -> None:
        """Go to a branch, which may belong to an earlier session."""
        for earlier in self.earlier_sessions:
            if branch in earlier.branches:
                self.change_to(earlier)
                break
        self.session.switch(branch)

    def action_compare(self) -> None:
        """Ask which other run to show side by side with the current branch."""
        from consensus_lab.tui.comparison import partners

        entries = list(partners(self.session))  # for each other run, a label and a function that makes the comparison
        if entries:
            self.ask(SearchDialog(tr("side by side with"), entries), self._compare)
        else:
            advice = "There is nothing to compare this with yet. Step back and choose another step to create a branch."
            self.say(tr(advice))

    def _compare(self, make_comparison: Partner) -> None:
        from consensus_lab.tui.comparison import CompareBoards, CompareScreen

        comparison = make_comparison()
        if self.board is None:  # The step view is in front.
            self.push_screen(CompareScreen(comparison))
        else:
            self.push_screen(CompareBoards(comparison, self.rounds))

    def action_save(self, form: str) -> None:
        """Save the current branch as a "trace", as a scenario in "text", or as a "test"."""
        from consensus_lab.tui.saving import how_to_open, save, save_as_test, save_as_text, why_not_saved

        try:
            if form == "trace":
                path = save(self.session)
            elif form == "text":
                path = save_as_text(self.session)
            else:
                path = save_as_test(self.session)
        except (OSError, BadInput) as error:
            self.say(why_not_saved(error))
        else:
            self.say(how_to_open(path))

    @property
    def drafts_at_risk(self) -> list[Draft]:
        """The rules whose text the disk has refused. They are printed when the program ends."""
        return [draft for draft in self.drafts if draft.is_at_risk]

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

    # -- ask why -------------------------------------------------------------------------------------------------------

    def action_why(self) -> None:
        """Let the viewer ask why something is so in the current state, for example why a node has decided.

        The diagram then marks the steps that caused it. If such marks are showing, this key only removes them.
        """
        from consensus_lab.tui.step_view.questions import questions

        if self.model.marked:
            self.model.marked = frozenset()
            return
        entries = [(question.text, question) for question in questions(self.model)]
        if entries:
            self.ask(SearchDialog(tr("why?"), entries), self._answer)
        else:
            self.say(tr("Nothing has happened yet that could be explained."))

    def _answer(self, question: Question) -> None:
        """Answer one of the viewer's "why?" questions: list the steps that caused it, and mark them in the diagram."""
        from consensus_lab.tui.step_view.questions import answer

        causes = answer(question, self.session)
        self.model.marked = frozenset(step_number for _, step_number in causes)
        # Each entry of the dialog is a text and the step to go to. An entry with None cannot be chosen.
        explanations = [(sentence, None) for sentence in question.answer]
        title = tr("{text}, because", text=question.text) if causes else question.text
        hint = tr("⏎ goes to the step · esc closes · y ends the marks")
        self.ask(ChooseDialog(title, [*explanations, *causes], hint=hint), self.model.go_to)

    # -- change the view -----------------------------------------------------------------------------------------------

    def _open_board(self) -> None:
        """Put the board on top of the step view."""
        self.playback.play(False)
        self.session.notice = ""
        if self.board is None:
            self.board = self.board_class()
        self.push_screen(self.board)

    def _ensure_board(self) -> None:
        """Open the board if the app has started without it. Call this when the start page has closed."""
        if self._has_only_start_page:
            self._open_board()
            self._has_only_start_page = False
            # Until now the step view had to stay empty, because it is in front between the start page and the board.
            self.preloader.add(self.stepping.build)
            self._show_and_keep_loading()

    async def action_change_view(self) -> None:
        """Switch from the step view to the board, or back. Both show the state at the session's cursor."""
        if self.board is None:
            self._open_board()
        elif self.screen is self.board:
            await self.stepping.build()
            self.session.notice = ""
            self.board = None
            self.rounds.asking = None  # Close the poll that the board may be showing.
            self.pop_screen()
            self.call_after_refresh(self.show)

    def action_view(self) -> None:
        """Show the next pane, in a window that is too small to show all panes at once."""
        if not self.stepping.next_view():
            self.say(tr("Every pane is shown at this size."))
        self.call_after_refresh(self.show)

    def action_zoom(self) -> None:
        """Let the focused pane fill the window, or undo that."""
        if self.stepping.maximized is not None:
            self.stepping.minimize()
        elif self.stepping.focused is not None:
            self.stepping.maximize(self.stepping.focused)
        self.call_after_refresh(self.show)

    def action_hide(self) -> None:
        """Ask which nodes and kinds of events the diagram should hide."""
        from consensus_lab.tui.screens.settings import hide_dialog

        model = self.model

        def hide(hidden: Hidden) -> None:
            model.hidden = hidden

        self.ask(hide_dialog(model), hide)

    def action_fields(self) -> None:
        """Ask which fields of the nodes to show."""
        from consensus_lab.tui.screens.settings import fields_dialog

        self.ask(fields_dialog(self.model), self.model.fields.update)

    def action_ahead(self) -> None:
        """Show or hide the recorded steps that the viewer has not reached yet."""
        self.model.ahead = not self.model.ahead

    def action_claims(self) -> None:
        from consensus_lab.tui.screens.reports import invariants_dialog

        failures = self.session.failures if self.board is None else self.rounds.deck.failures(self.rounds.at)
        self.push_screen(invariants_dialog(self.in_sight.world, failures, self.colours))

    def action_coverage(self) -> None:
        from consensus_lab.tui.screens.reports import coverage_dialog

        self.push_screen(coverage_dialog(self.session))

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

    def action_help(self) -> None:
        from consensus_lab.tui.screens.reports import SIGNS

        self.push_screen(help_dialog(GROUPS, SIGNS))

    def action_command_palette(self) -> None:
        from consensus_lab.tui.screens.palette import Palette

        if self._has_only_start_page and self.board is None:
            self.board = self.board_class()  # The palette offers its keys.
        if not isinstance(self.screen, Palette):
            self.ask(Palette(self), self._run_palette_command)

    def _run_palette_command(self, command: Command) -> None:
        if not command.keeps_dialogs_open:
            close_dialogs(above=self.stepping)
            self._ensure_board()
        self.call_next(command.run)
        self.call_next(self.show)

    def action_help_quit(self) -> None:
        """Textual calls this for Ctrl-C."""
        self.say(tr("Press q to leave."))
