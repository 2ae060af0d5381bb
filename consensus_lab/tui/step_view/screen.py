"""The step view's screen: the space-time diagram, the panes beside it for which there is room, and their keys."""

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING

from textual.app import ComposeResult
from textual.containers import Vertical

from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.claims import BadClaim
from consensus_lab.sim import Choice, World
from consensus_lab.tui.keys import GROUPS, bindings
from consensus_lab.tui.run_screen import RunScreen
from consensus_lab.tui.screens.dialog import ChooseDialog, SearchDialog
from consensus_lab.tui.screens.help import help_dialog
from consensus_lab.tui.screens.reports import SIGNS, coverage_dialog, invariants_dialog
from consensus_lab.tui.screens.settings import PartitionEditor, fields_dialog, hide_dialog, links
from consensus_lab.tui.step_view.layout import SHORT, TALL, Layout, arrange
from consensus_lab.tui.step_view.panes import all_panes
from consensus_lab.tui.step_view.playback import Playback
from consensus_lab.tui.step_view.questions import Question, answer, questions
from consensus_lab.tui.step_view.view_model import Hidden, ViewModel
from consensus_lab.tui.step_view.widgets.bar import Bar
from consensus_lab.tui.step_view.widgets.nodes import Display
from consensus_lab.tui.step_view.widgets.pane import Pane
from consensus_lab.tui.stops import Stop, offered_stops, read_stop

if TYPE_CHECKING:
    from consensus_lab.tui.comparison import Comparison


class SteppingScreen(RunScreen):
    """Shows the app's run step by step. The keys are the screen's, so they work whichever pane has the focus."""

    BINDINGS = bindings()
    # From each of these heights on, Textual gives the screen this CSS class.
    VERTICAL_BREAKPOINTS = [(0, "-tiny"), (SHORT, "-short"), (TALL, "-tall")]
    AUTO_FOCUS = "SpaceTimeView"
    ALLOW_IN_MAXIMIZED_VIEW = "#bar, #why, Footer"  # if a key can do nothing, the reason is shown there

    view = ""
    """If several panes must share one place in a small window, the id of the one that is shown there."""
    lanes = 1
    """The number of nodes for which the panes are arranged."""
    offered: tuple[str, ...] = ()
    """The ids of the extra panes that the protocol's processes provide, such as a program listing."""

    def __init__(self) -> None:
        super().__init__()
        self.playback = Playback(self, lambda: self.model)
        self._model: ViewModel | None = None
        self._start_of_model: World | None = None  # the first world of the branch for which the model was made

    @property
    def model(self) -> ViewModel:
        """The model of the app's session. A branch with another first world gets its own, as its nodes may differ."""
        session = self.session
        if self._model is None or self._model.session is not session or self._start_of_model is not session.start:
            self._model = self._new_model()
            self._start_of_model = session.start
        return self._model

    def _new_model(self) -> ViewModel:
        """If the run has the same nodes as the one before, keep the viewer's settings."""
        model = ViewModel(self.session)
        old_model = self._model
        if old_model is None or self._start_of_model is None:
            return model
        model.speed = old_model.speed
        if set(model.nodes) == set(self._start_of_model.cast.addresses):
            model.node = old_model.node
            model.hidden = old_model.hidden
            model.breakpoints = old_model.breakpoints
            model.fields = old_model.fields
        return model

    def compose(self) -> ComposeResult:
        yield from all_panes()

    def on_mount(self) -> None:
        self.make_room()

    def on_resize(self) -> None:
        self.make_room()

    def on_screen_resume(self) -> None:
        """Resume automatic playing, which has waited while a dialog was open."""
        self.playback.restart_timer()

    def draw(self) -> None:
        """Show the model in every pane that is visible. Before the screen is mounted there is nothing to draw on."""
        if not self.is_mounted:
            return
        model = self.model
        # A process may offer extra panes (displays), such as a program listing. If those or the number of nodes have
        # changed, the panes must be arranged anew.
        offered = tuple(f"display-{index}" for index in range(len(model.displays)))
        if self.lanes != len(model.nodes) or self.offered != offered:
            self.lanes = len(model.nodes)
            self.offered = offered
            new_panes = [Display(index) for index, pane_id in enumerate(offered) if not self.query(f"#{pane_id}")]
            self.second.mount_all(new_panes)
            self.make_room()
        for pane in self.query(Pane):
            pane.show(model, self.app.colours)

    # -- arrange the panes ---------------------------------------------------------------------------------------------

    @property
    def second(self) -> Vertical:
        """The container of all panes beside the diagram, except that of the nodes."""
        return self.query_one("#second", Vertical)

    @property
    def arrangement(self) -> Layout:
        """The panes that fit into the window."""
        width, height = self.app.size
        return arrange(width, height, self.lanes, self.offered)

    def action_view(self) -> None:
        """Show the next pane, in a window that is too small to show all panes at once."""
        turns = self.arrangement.turns  # the ids of the panes that take turns; `self.view` is the one in sight
        index = turns.index(self.view) if self.view in turns else 0
        self.view = turns[(index + 1) % len(turns)]
        self.make_room()
        if len(turns) == 1:
            self.app.say(tr("Every pane is shown at this size."))
        self.app.call_after_refresh(self.draw)

    def make_room(self) -> None:
        """Show the panes that fit into the window, and give them their sizes."""
        layout = self.arrangement
        shown = layout.shown(self.view)
        is_narrow = layout.columns == 0  # `columns` counts the columns of panes beside the diagram.
        is_wide = layout.columns == 2
        for pane in self.query("#diagram, #side Pane"):
            pane.display = pane.id in shown
        for container in self.query("#first, #second"):
            container.display = any(child.display for child in container.children)
        self.query_one("#hint").display = "queue" not in shown  # The hint takes the place of a hidden queue.

        # In a narrow window, a side pane takes the place of the diagram. Textual's unit "fr" is a share of the room.
        side = self.query_one("#side")
        side.display = not is_narrow or "diagram" not in shown
        side.styles.width = "1fr" if is_narrow else self.app.size.width - layout.diagram
        # With one column, the containers #first and #second are stacked. #second holds all visible panes except the
        # diagram and the nodes, and gets one share of the height for each.
        shares = 1 if is_wide else max(len(shown) - 2, 1)
        self.second.styles.height = f"{shares}fr"

        bar = self.query_one(Bar)
        bar.on_resize()  # In a low window, the bar also has a summary of the status lines.
        self.set_class(is_narrow, "-narrow")
        self.set_class(is_wide, "-wide")
        is_laid_out = bar.is_on_screen  # Before the first layout, no pane is on the screen.
        if is_laid_out and self.focused is not None and not self.focused.is_on_screen:
            self.focus_next()

    # -- move through time ---------------------------------------------------------------------------------------------

    def action_model(self, method: str, *arguments: object) -> None:
        """Call the view model's method of this name. Many keys in `keys.py` need no more than that."""
        getattr(self.model, method)(*arguments)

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

    def action_play(self) -> None:
        self.playback.play(not self.model.playing)

    def action_faster(self, direction: int) -> None:
        self.model.faster(direction)
        self.playback.restart_timer()

    # -- run until -----------------------------------------------------------------------------------------------------

    def action_run_until(self) -> None:
        self.app.ask(self._stop_dialog(tr("run until")), self._run_until)

    def _stop_dialog(self, title: str, first_entries: Sequence[tuple[str, str]] = ()) -> SearchDialog:
        """Return a dialog that asks for a condition at which to stop, such as "a fault" or "p1 decided".

        It lists the usual conditions, and the viewer may also type another.
        """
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
        try:
            return read_stop(text, self.model.labels.names, self.session.start)
        except BadClaim as error:
            self.app.say(str(error))
            return None

    def action_breakpoints(self) -> None:
        """Ask for another breakpoint. Choosing one that is already set removes it."""
        entries = [(tr("◉ {text}  (⏎ removes it)", text=stop.text), stop.text) for stop in self.model.breakpoints]
        self.app.ask(self._stop_dialog(tr("breakpoints: where playback stops"), entries), self._toggle_breakpoint)

    def _toggle_breakpoint(self, text: str) -> None:
        stop = self._read_stop(text)
        if stop is None:
            return
        breakpoints = self.model.breakpoints
        if any(other.text == stop.text for other in breakpoints):
            self.model.breakpoints = [other for other in breakpoints if other.text != stop.text]
            self.app.say(tr("Playback no longer stops at: {place}.", place=stop.text))
        else:
            self.model.breakpoints = [*breakpoints, stop]
            self.app.say(tr("Playback now stops at: {place}.", place=stop.text))

    # -- choose what happens; in the past, that starts a branch --------------------------------------------------------

    def on_pane_picked(self, event: Pane.Picked) -> None:
        """Handle a click on a line of a pane. `event.what` is the value that the line stands for, such as a branch."""
        if event.model is not self.model:
            return  # Another story was opened while the click was on its way.
        self.model.pick(event.what)
        self.app.show()

    def take(self, choice: Choice) -> None:
        self.model.take(choice)

    def action_take(self) -> None:
        self.playback.advance(self.model.take)

    def action_choose_node(self, number: int) -> None:
        """Choose the node with this number, counted from 1."""
        if number <= len(self.model.nodes):
            self.model.node = self.model.nodes[number - 1]

    def action_cut(self) -> None:
        """Cut the link of the chosen message. If no message is chosen, ask for a link."""
        has_chosen_link = self.model.cut()
        if not has_chosen_link:
            entries = list(links(self.model.world))
            self.app.ask(ChooseDialog(tr("cut or heal one direction"), entries), self.take)

    def action_partition(self) -> None:
        self.app.ask(PartitionEditor(self.model.world, self.model.node), self.take)

    # -- ask why -------------------------------------------------------------------------------------------------------

    def action_why(self) -> None:
        """Let the viewer ask why something is so in the current state, for example why a node has decided.

        The diagram then marks the steps that caused it. If such marks are showing, this key only removes them.
        """
        if self.model.marked:
            self.model.marked = frozenset()
            return
        entries = [(question.text, question) for question in questions(self.model)]
        if entries:
            self.app.ask(SearchDialog(tr("why?"), entries), self._answer)
        else:
            self.app.say(tr("Nothing has happened yet that could be explained."))

    def _answer(self, question: Question) -> None:
        """Answer one of the viewer's "why?" questions: list the steps that caused it, and mark them in the diagram."""
        causes = answer(question, self.session)
        self.model.marked = frozenset(step_number for _, step_number in causes)
        # Each entry of the dialog is a text and the step to go to. An entry with None cannot be chosen.
        explanations = [(sentence, None) for sentence in question.answer]
        title = tr("{text}, because", text=question.text) if causes else question.text
        hint = tr("⏎ goes to the step · esc closes · y ends the marks")
        self.app.ask(ChooseDialog(title, [*explanations, *causes], hint=hint), self.session.jump_to)

    # -- look ----------------------------------------------------------------------------------------------------------

    def action_zoom(self) -> None:
        """Let the focused pane fill the window, or undo that."""
        if self.maximized is not None:
            self.minimize()
        elif self.focused is not None:
            self.maximize(self.focused)
        self.app.call_after_refresh(self.draw)

    def action_hide(self) -> None:
        """Ask which nodes and kinds of events the diagram should hide."""
        model = self.model

        def hide(hidden: Hidden) -> None:
            model.hidden = hidden

        self.app.ask(hide_dialog(model), hide)

    def action_fields(self) -> None:
        """Ask which fields of the nodes to show."""
        self.app.ask(fields_dialog(self.model), self.model.fields.update)

    def action_ahead(self) -> None:
        """Show or hide the recorded steps that the viewer has not reached yet."""
        self.model.ahead = not self.model.ahead

    def action_claims(self) -> None:
        self.app.push_screen(invariants_dialog(self.model.world, self.session.failures, self.app.colours))

    def action_coverage(self) -> None:
        self.app.push_screen(coverage_dialog(self.session))

    def action_help(self) -> None:
        self.app.push_screen(help_dialog(GROUPS, SIGNS))

    def show_comparison(self, comparison: Comparison) -> None:
        from consensus_lab.tui.comparison import CompareScreen

        self.app.push_screen(CompareScreen(comparison))
