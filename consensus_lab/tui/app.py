"""The app of the board and the step view. Keys and clicks change a model, and then it is drawn again.

Textual runs the method `action_NAME` for the action NAME of `keys.py`, and `KeysInOrder` calls `show` after it.
The screen knows no protocol: it reads worlds and takes choices.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from rich.text import Text
from textual import events
from textual.app import SuspendNotSupported
from textual.binding import Binding
from textual.theme import Theme
from textual.timer import Timer
from textual.widgets import Static

from consensus_lab.board.lectures import is_lecture
from consensus_lab.language.command_lines import shell_word
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.scenarios.claims import BadClaim
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import Choice
from consensus_lab.tui.board.lecture import SlideScreen, Talk
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.screen import BoardScreen
from consensus_lab.tui.board.sheet import SheetScreen
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.colours import Colours, colours_of
from consensus_lab.tui.comparison import CompareBoards, CompareScreen, Partner, partners
from consensus_lab.tui.keys import GROUPS, bindings
from consensus_lab.tui.next_steps import NextStep
from consensus_lab.tui.opening import load_again, open_session
from consensus_lab.tui.palette import Command, Palette
from consensus_lab.tui.preferences import Preferences
from consensus_lab.tui.questions import Question, answer, questions
from consensus_lab.tui.quiz import VOTING_KEYS, Votes
from consensus_lab.tui.saving import how_to_open, rescue, save, save_as_test, save_as_text, unsaved, why_not_saved
from consensus_lab.tui.screens import again
from consensus_lab.tui.screens.catalogue import Catalogue
from consensus_lab.tui.screens.dialog import (
    AskNumber,
    ChooseDialog,
    Dialog,
    Entries,
    LeaveDialog,
    Overlay,
    SearchDialog,
    close_dialogs,
)
from consensus_lab.tui.screens.reports import SIGNS, coverage_dialog, help_dialog, invariants_dialog
from consensus_lab.tui.screens.settings import PartitionEditor, fields_dialog, hide_dialog, links
from consensus_lab.tui.screens.stepping import SteppingScreen
from consensus_lab.tui.session import Branch, LiveSession, Session
from consensus_lab.tui.stops import Stop, offered_stops, read_stop
from consensus_lab.tui.textual_fixes import KeysInOrder, with_wide_characters
from consensus_lab.tui.view_model import ViewModel
from consensus_lab.tui.widgets.branches import tree
from consensus_lab.tui.widgets.pane import Pane

THEMES = ("textual-dark", "textual-light", "nord", "solarized-light", "gruvbox", "ansi-dark", "ansi-light")
"""The themes that one key goes through. The command palette has all of them."""
SLICE = 100
"""The number of steps of a long trace that are read before the next key is handled."""
SHOWN_EVERY = 5_000
"""While a long trace is read, the bar counts its steps: it is drawn again after so many."""
SORTED_EVERY = 500
"""On the board it is sorted into rounds after so many steps, which keeps a key waiting."""


class SteppingApp(KeysInOrder):
    """Shows one session: in the step view, or on the board, which then lies on the step view."""

    CSS_PATH = "stepping.tcss"
    BINDINGS = bindings()
    board_class = BoardScreen

    def __init__(
        self,
        session: Session,
        *,
        view: str = "steps",
        preferences: Preferences | None = None,
        when_read: Callable[[], None] | None = None,
        talk: Talk | None = None,
    ) -> None:
        """`view` is where it opens: steps, board or start. `when_read` is called at the end of a script."""
        super().__init__()
        self.model = ViewModel(session)
        self.playback = Playback(self)
        self.stepping = SteppingScreen()
        self.board: BoardScreen | None = None
        self._rounds = BoardModel(session)
        self.earlier: list[Session] = []  # those that were left with unsaved branches
        self._start = session.start
        self.view, self.when_read, self.talk = view, when_read, talk
        self.preferences = preferences or Preferences()
        theme = self.preferences.get("theme")
        if isinstance(theme, str) and theme in self.available_themes:
            self.theme = theme

    @property
    def session(self) -> Session:
        return self.model.session

    @property
    def colours(self) -> Colours:
        return colours_of(self.current_theme.name)

    @property
    def in_sight(self) -> ViewModel | BoardModel:
        """The model of the view that is in front."""
        return self.model if self.board is None else self.rounds

    @property
    def rounds(self) -> BoardModel:
        """The session as rounds. It is kept while the step view is in front."""
        if self._rounds.session is not self.session:
            self._rounds = BoardModel(self.session)
        return self._rounds

    def get_default_screen(self) -> SteppingScreen:
        return self.stepping

    def show(self) -> None:
        """Draw the models as they are now. Before the screen is mounted there is nothing to draw on."""
        if self._start is not self.session.start:  # this branch has another cast
            self._look_at(self.session)
        if self.board is None and self.stepping.is_mounted:
            self.stepping.show(self.model, self.colours)
        for screen in self.screen_stack:
            if isinstance(screen, SheetScreen):
                screen.draw()

    def say(self, sentence: str) -> None:
        """Show a sentence in the "why" pane, or below the board, until the next key."""
        self.session.notice = sentence

    def ask(self, dialog: Overlay, then: Callable[[Any], object]) -> None:
        """Open a dialog, act on its answer unless it was just closed, and draw what has changed."""

        def answered(result: object) -> None:
            if result is not None:
                then(result)
            self.show()

        self.push_screen(dialog, answered)

    def action_model(self, method: str, *arguments: object) -> None:
        """For the keys that only call a method of the view model."""
        getattr(self.model, method)(*arguments)

    def on_mount(self) -> None:
        self.theme_changed_signal.subscribe(self, self._theme_changed)
        self.app_resume_signal.subscribe(self, lambda _: self.refresh(layout=True))  # the shell has used the terminal
        if self.view != "steps":
            self.action_change_view()
            self.session.notice = self.session.warning
        if self.view == "start":
            self.action_start_page(returns=False)
        elif self.talk:
            self._give(self.talk)
        else:
            self._remember_the_story()
        self.call_after_refresh(self._opened)

    def _opened(self) -> None:
        """Show the steps that are read so far, and read the rest after that has been drawn."""
        self.show()
        self.call_after_refresh(self.run_worker, partial(self._fill, self.session), group="fill", exclusive=True)

    async def _fill(self, session: Session) -> None:
        """Read the rest of the script in slices, so that keys are answered meanwhile."""
        count = SLICE
        while count == SLICE:
            count = session.load(SLICE)
            every = SHOWN_EVERY if self.board is None else SORTED_EVERY
            if count == SLICE and len(session.branches[0].steps) % every < SLICE:
                self.show()
            await asyncio.sleep(0)
        if session.failure and session.cursor == 0:
            session.end()  # a long trace that does not fit to its end: show where, and why
        if self.when_read is not None:
            self.when_read()
        self.show()

    def _theme_changed(self, theme: Theme) -> None:
        self.preferences.remember("theme", theme.name)
        for screen in self.screen_stack:
            screen.query("Canvas").refresh()
        self.show()

    def takes_text(self, event: events.Key | events.Paste) -> bool:
        if self.board is None or self.screen is not self.board:
            return False
        if isinstance(event, events.Paste):
            return self.board.takes_text("", " ".join(event.text.splitlines()))
        return self.board.takes_text(event.key, event.character or "")

    def get_css_variables(self) -> dict[str, str]:
        return super().get_css_variables() | self.colours.variables()

    def _handle_exception(self, error: Exception, *arguments: Any, **keywords: Any) -> None:
        """Textual calls this for an uncaught exception, and then ends the app with code 1.

        It has no public hook for that. If it renames this one, a crash shows Textual's report and saves no branch.
        """
        reported = error if self.is_headless else rescue(self.session, error)
        super()._handle_exception(reported, *arguments, **keywords)

    # -- open a story --------------------------------------------------------------------------------------------------

    def open(self, name: str) -> None:
        """Open another scenario, or a lecture, at its beginning."""
        if isinstance(self.screen, SlideScreen):
            self.pop_screen()
        try:
            if is_lecture(name):
                self._give(Talk(name))
                return
            session = open_session(name)
        except BadInput as error:
            self.say(str(error))
        else:
            self.change_to(session)
            self._remember_the_story()

    def _give(self, talk: Talk) -> None:
        self.talk, talk.app = talk, self
        if self.board is None:
            self.action_change_view()
        talk.show()

    def action_slide(self, by: int) -> None:
        if self.talk:
            self.talk.turn(by)

    def change_to(self, session: Session) -> None:
        """Show another session. The list of branches leads back to what is not saved."""
        self.earlier = [each for each in (*self.earlier, self.session) if each is not session and unsaved(each)]
        self._show_session(session)

    def _remember_the_story(self) -> None:
        """The next start page opens at it."""
        if self.session.name in scenario_files():
            self.preferences.remember("story", self.session.name)

    def _show_session(self, session: Session) -> None:
        self._look_at(session)
        self.playback.play(False)
        self._opened()

    def _look_at(self, session: Session) -> None:
        old, nodes, self._start = self.model, self._start.cast.addresses, session.start
        self.model = ViewModel(session, speed=old.speed)
        if set(self.model.nodes) == set(nodes):  # the same cast: keep the viewer's settings
            self.model.node, self.model.hidden, self.model.breakpoints = old.node, old.hidden, old.breakpoints
            self.model.fields = old.fields

    def action_reload(self, *, quietly: bool = False) -> None:
        if isinstance(self.session, LiveSession):
            return  # it is always as new as it can be
        try:
            session = load_again(self.session)
        except BadInput as error:
            self.say(tr("Not loaded again: {error}", error=error))
        else:
            if quietly and session.notice == tr("Loaded again."):
                session.notice = ""
            board = self.rounds.board
            if self.talk and self.talk.is_at_home:
                self.talk.sessions[self.talk.place] = [session]
            self._show_session(session)
            self.rounds.board = board

    def action_again(self, debugs: bool) -> None:
        session = self.session
        if not session.recorded:
            self.say(tr("Only a trace can be run again. W saves this branch as one."))
            return
        words = again.arguments(session, debugs=debugs)
        try:
            with self.suspend():
                again.in_terminal(words)
        except SuspendNotSupported:
            self.say(tr("This needs a terminal: consensus-lab {words}", words=" ".join(map(shell_word, words))))
        else:
            self.action_reload(quietly=True)  # or else the screen would go on showing what the old code did

    def action_start_page(self, returns: bool = True) -> None:
        current = self.session.name if returns else str(self.preferences.get("story"))
        self.ask(StartPage(self.talk.name if self.talk else current, returns=returns), self.open)

    def action_catalogue(self) -> None:
        self.ask(Catalogue(self.session.name), self.open)

    # -- move through time ---------------------------------------------------------------------------------------------

    def action_forward(self) -> None:
        self.playback.advance(self.model.forward)
        self.playback.play(self.model.playing)

    def action_travel(self, by: int) -> None:
        self.playback.advance(partial(self.session.goto, self.session.cursor + by))

    def action_end(self) -> None:
        self.playback.advance(self.session.end)

    def action_seek(self, direction: int) -> None:
        self.playback.advance(partial(self.session.seek, direction))

    def action_follow(self, direction: int) -> None:
        self.playback.advance(partial(self.session.follow, direction))
        self.playback.play(self.model.playing)

    def action_ask_step(self) -> None:
        known = len(self.session.steps)
        self.ask(AskNumber(tr("go to a step"), tr("Its number, from 0 to {known}:", known=known)), self.model.go_to)

    def action_play(self) -> None:
        self.playback.play(not self.model.playing)

    def on_stepping_screen_in_front(self) -> None:
        self.playback.play(self.model.playing)

    def action_faster(self, direction: int) -> None:
        self.model.faster(direction)
        self.playback.play(self.model.playing)

    # -- run until -----------------------------------------------------------------------------------------------------

    def action_run_until(self) -> None:
        self.ask(self._stops(tr("run until")), self._run_until)

    def _stops(self, title: str, known: Sequence[tuple[str, str]] = ()) -> SearchDialog:
        """Ask where to stop. The list shows what can be typed; of claims there are too many for all."""
        entries = [*known, *offered_stops(self.model.nodes, self.model.labels.names)]
        example = tr("a claim such as '{node} decided'", node=self.model.nodes[-1])
        return SearchDialog(title, entries, free=True, placeholder=example)

    def _run_until(self, text: str) -> None:
        if stop := self._read_stop(text):
            self.playback.play(False)
            self.playback.advance(partial(self.session.run_until, stop, *self.model.breakpoints))

    def _read_stop(self, text: str) -> Stop | None:
        try:
            return read_stop(text, self.model.labels.names, self.session.start)
        except BadClaim as error:
            self.say(str(error))
            return None

    def action_breakpoints(self) -> None:
        """Ask for one more place to stop. One that is there already is removed."""
        known = [(tr("◉ {text}  (⏎ removes it)", text=stop.text), stop.text) for stop in self.model.breakpoints]
        self.ask(self._stops(tr("breakpoints: play stops there"), known), self._toggle_breakpoint)

    def _toggle_breakpoint(self, text: str) -> None:
        if stop := self._read_stop(text):
            others = [known for known in self.model.breakpoints if known.text != stop.text]
            added = len(others) == len(self.model.breakpoints)
            self.model.breakpoints = [*others, stop] if added else others
            notice = "Play now stops at: {place}." if added else "Play no longer stops at: {place}."
            self.say(tr(notice, place=stop.text))

    # -- choose what happens; in the past, that starts a branch --------------------------------------------------------

    def on_pane_picked(self, event: Pane.Picked) -> None:
        """A click: go to a row, take a step, switch to a branch, choose a node."""
        if event.model is not self.model:
            return  # another story was opened while the click was on its way
        match event.what:
            case NextStep() as next_step:
                self.model.take(next_step.choice)
            case Branch() as branch:
                self.session.switch(branch)
            case tuple(fold):
                self.model.opened ^= {fold}
            case int(row):
                self.session.goto(row)
            case str(node):
                self.model.node = node
        self.show()

    def take(self, choice: Choice) -> None:
        self.in_sight.take(choice)

    def action_take(self) -> None:
        self.playback.advance(self.model.take)

    def action_choose_node(self, place: int) -> None:
        if place <= len(self.model.nodes):
            self.model.node = self.model.nodes[place - 1]

    # -- faults --------------------------------------------------------------------------------------------------------

    def action_cut(self) -> None:
        if not self.model.cut():
            self.ask(ChooseDialog(tr("cut or heal one direction"), [*links(self.model.world)]), self.take)

    def action_partition(self) -> None:
        self.ask(PartitionEditor(self.model.world, self.model.node), self.take)

    # -- branches ------------------------------------------------------------------------------------------------------

    def action_turn(self, direction: int) -> None:
        self.session.turn(direction)

    def action_branches(self) -> None:
        session = self.session
        entries: list[tuple[str, Branch | None]] = [*tree(session)]
        for each in reversed(self.earlier):
            entries += [(translated(each.title), None), *tree(each)]
        self.ask(ChooseDialog(tr("branches"), entries, session.branch), self._switch)

    def _switch(self, branch: Branch) -> None:
        if home := next((each for each in self.earlier if branch in each.branches), None):
            self.change_to(home)
        self.session.switch(branch)

    def action_compare(self) -> None:
        nothing = tr("There is nothing to compare this with yet. Step back and choose another step to create a branch.")
        self._search(tr("side by side with"), list(partners(self.session)), self._compare, nothing)

    def _search(self, title: str, entries: Entries, then: Callable[[Any], object], nothing: str) -> None:
        if entries:
            self.ask(SearchDialog(title, entries), then)
        else:
            self.say(nothing)

    def _compare(self, partner: Partner) -> None:
        comparison = partner()
        self.push_screen(CompareScreen(comparison) if self.board is None else CompareBoards(comparison, self.rounds))

    def action_save(self, form: str) -> None:
        try:
            path = {"trace": save, "text": save_as_text, "test": save_as_test}[form](self.session)
        except (OSError, BadInput) as error:
            self.say(why_not_saved(error))
        else:
            self.say(how_to_open(path))

    async def action_quit(self) -> None:
        count = sum(len(unsaved(session)) for session in (*self.earlier, self.session))
        if count and not isinstance(self.screen, LeaveDialog):
            self.ask(LeaveDialog(count), self._leave)
        else:
            self.exit()

    def _leave(self, saving: bool) -> None:
        sessions = (*self.earlier, self.session) if saving else ()
        try:
            paths = [save_as_text(session, branch) for session in sessions for branch in unsaved(session)]
        except (OSError, BadInput) as error:
            self._warn(why_not_saved(error))
        else:
            self.exit(message=Text("\n".join(map(how_to_open, paths))) if paths else None)

    # -- ask why -------------------------------------------------------------------------------------------------------

    def action_why(self) -> None:
        """The steps of an answer stay marked in the diagram until the key is pressed again."""
        if self.model.marked:
            self.model.marked = frozenset()
        else:
            entries = [(question.text, question) for question in questions(self.model)]
            self._search(tr("why?"), entries, self._answer, tr("Nothing has happened yet that could be explained."))

    def _answer(self, question: Question) -> None:
        causes = answer(question, self.session)
        self.model.marked = frozenset(number for _, number in causes)
        missing = [(sentence, None) for sentence in question.answer]
        title = tr("{text}, because", text=question.text) if causes else question.text
        dialog = ChooseDialog(title, [*missing, *causes], hint=tr("⏎ goes to the step · esc closes · y ends the marks"))
        self.ask(dialog, self.model.go_to)

    # -- change the view -----------------------------------------------------------------------------------------------

    def action_change_view(self) -> None:
        """From the step view to the board, or back. Both show the session's cursor."""
        self.playback.play(False)
        self.session.notice = ""
        if self.board is None:
            self.board = self.board_class()
            self.push_screen(self.board)
        elif self.screen is self.board:
            self.board = self.rounds.asking = None
            self.pop_screen()
            self.call_after_refresh(self.show)

    def action_view(self) -> None:
        if not self.stepping.next_view():
            self.say(tr("Every pane is shown at this size."))
        self.call_after_refresh(self.show)

    def action_zoom(self) -> None:
        if self.stepping.maximized is not None:
            self.stepping.minimize()
        elif self.stepping.focused is not None:
            self.stepping.maximize(self.stepping.focused)
        self.call_after_refresh(self.show)

    def action_hide(self) -> None:
        self.ask(hide_dialog(self.model), partial(setattr, self.model, "hidden"))

    def action_fields(self) -> None:
        self.ask(fields_dialog(self.model), self.model.fields.update)

    def action_ahead(self) -> None:
        self.model.ahead = not self.model.ahead

    def action_claims(self) -> None:
        self.push_screen(invariants_dialog(self.in_sight.world, self.colours))

    def action_coverage(self) -> None:
        self.push_screen(coverage_dialog(self.session))

    def action_next_theme(self) -> None:
        place = THEMES.index(self.theme) if self.theme in THEMES else -1
        self.theme = THEMES[(place + 1) % len(THEMES)]

    def export_screenshot(self, *, title: str | None = None, simplify: bool = False) -> str:
        return with_wide_characters(super().export_screenshot(title=title, simplify=simplify))

    def action_picture(self) -> None:
        try:
            self.say(tr("Saved {file}.", file=self.save_screenshot(path=".")))
        except OSError as error:
            self.say(tr("Cannot save a picture here: {reason}.", reason=error.strerror))

    def action_help(self) -> None:
        self.push_screen(help_dialog(GROUPS, SIGNS))

    def action_command_palette(self) -> None:
        if not isinstance(self.screen, Palette):
            self.ask(Palette(self), self._obey)

    def _obey(self, command: Command) -> None:
        if not command.is_a_look:
            close_dialogs(above=self.stepping)
        self.call_next(command.run)
        self.call_next(self.show)

    def action_help_quit(self) -> None:
        """Textual calls this for Ctrl-C."""
        self.say(tr("Press q to leave."))


# -- playing -----------------------------------------------------------------------------------------------------------

READING = 0.3
"""Seconds to read a word, at the usual speed of playing."""


class Playback:
    """Moves the step view, by a key or a timer. Every move goes through `advance`, so that no key skips a question."""

    def __init__(self, app: SteppingApp) -> None:
        self.app = app
        self._timer: Timer | None = None

    def play(self, playing: bool) -> None:
        """Start or stop taking steps. Each waits until the narration that stands here can have been read.

        While a dialog is open, no step is taken.
        """
        self.app.model.playing = playing
        if self._timer is not None:
            self._timer.stop()
        self._timer = self.app.set_timer(self._pause(), self._tick) if playing else None

    def _pause(self) -> float:
        words = sum(len(sentence.split()) for sentence in self.app.session.narration())
        return max(1, 2 * READING * words) / self.app.model.speed

    def _tick(self) -> None:
        """Take one step. Stop where nothing can happen, at a breakpoint, and where an invariant is violated.

        When playing is fast, this call may already be on its way while a key ends playing or opens a dialog.
        """
        if not (self.app.model.playing and self.app.stepping.is_active):
            return
        model, session = self.app.model, self.app.session
        violated, before = len(session.violations), session.cursor
        going = self.advance(model.forward) and session.cursor > before and len(session.violations) <= violated
        self.play(going and model.reached_breakpoint() is None)
        self.app.show()

    def advance(self, move: Callable[[], object], answered: int = -1) -> bool:
        """Make a move. If it passes a question, stop there instead, ask, and make it again afterwards: then False.

        Where a move ends is known only when it has been made, so it is made and taken back. The diagram draws all
        steps that were seen, so these must not count as seen. `answered` is the question that was just asked.
        """
        session = self.app.session
        branch, before, seen = session.branch, session.cursor, session.branch.seen
        move()
        due = next((at for at in session.open_questions if max(before, answered + 1) <= at < session.cursor), None)
        if due is None or session.branch is not branch:
            self._reveal(before)
            return True
        branch.seen = seen
        session.goto(due)
        self._reveal(before)
        self.app.model.playing = False
        votes = Votes(session.polls[due])

        def go_on(_: bool) -> None:
            session.take_votes(due, votes)
            self.advance(move, due)

        self.app.ask(PollDialog(votes), go_on)
        return False

    def _reveal(self, before: int) -> None:
        """Show the answers that the steps since then have proved."""
        session = self.app.session
        for steps, votes in session.proofs:
            if before < steps <= session.cursor:
                votes.revealed = True
                session.notice = f"{session.notice} {votes.verdict}".lstrip()


class PollDialog(Dialog):
    """A question to the audience, below the diagram. Answers with True to go on, and with None to stay before it."""

    BINDINGS = [
        *(Binding(key, f"vote('{key}')", "vote") for key in VOTING_KEYS.split(",")),
        Binding("right,pagedown,full_stop,right_square_bracket,end", "dismiss(True)", "go on"),
        Binding("left,pageup", "dismiss(None)", "back"),
    ]

    def __init__(self, votes: Votes) -> None:
        self.votes, self.text = votes, Static()
        super().__init__(tr("what happens next?"), self.text)
        self._draw()

    def _draw(self) -> None:
        answers = "\n".join(self.votes.answers(self.app.size.width - 4))
        self.text.update(Text.assemble((translated(self.votes.poll.question), "bold"), f"\n{answers}"))
        self.box.border_subtitle = Text(self.votes.hint)

    def action_vote(self, key: str) -> None:
        if self.votes.press(key):
            self._draw()
        elif key != "comma":
            self.dismiss(None if key == "escape" else True)
