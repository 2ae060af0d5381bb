"""Two runs side by side. Both take a step at each key, and the first difference is marked."""

from __future__ import annotations

from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Horizontal, Vertical
from textual.widgets import Footer, Static

from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.progress import as_blocked, blocked
from consensus_lab.sim.step_sentences import sentence
from consensus_lab.tui.colours import Colours
from consensus_lab.tui.comparison import Comparison
from consensus_lab.tui.screens.dialog import Dialog
from consensus_lab.tui.session import Session
from consensus_lab.tui.view_model import ViewModel
from consensus_lab.tui.widgets.pane import Pane
from consensus_lab.tui.widgets.space_time import LaneHeads, SpaceTimeView


class CompareScreen(Dialog[None]):
    """Fills the window. It shows the runs as they are recorded, and changes neither."""

    DEFAULT_CLASSES = "compare"
    BINDINGS = [
        Binding("escape,q,m", "dismiss(None)", tr("close"), key_display="esc"),
        Binding("right,space,pagedown", "travel(1)", tr("step"), key_display="→"),
        Binding("left,pageup", "travel(-1)", tr("back"), key_display="←"),
        Binding("right_square_bracket", "difference", tr("first difference"), key_display="]"),
        Binding("shift+right", "travel(10)", tr("ten steps on"), show=False),
        Binding("shift+left", "travel(-10)", tr("ten steps back"), show=False),
        Binding("home", "travel(-1000000000)", tr("beginning"), show=False),
        Binding("end", "travel(1000000000)", tr("end"), show=False),
    ]

    def __init__(self, comparison: Comparison, colours: Colours) -> None:
        super().__init__("")
        self.comparison = comparison
        self.colours = colours
        self.cursor = 0
        self.models = [ViewModel(side) for side in (comparison.left, comparison.right)]

    def compose(self) -> ComposeResult:
        if self.comparison.fault:
            yield Static(self.comparison.fault, markup=False)
        with Horizontal():
            for side in ("left", "right"):
                with Vertical(id=side):
                    yield Static(classes="title")
                    yield LaneHeads("heads")
                    yield SpaceTimeView()
                    yield Static(classes="last-step")
        yield Footer()

    def on_mount(self) -> None:
        self.call_after_refresh(self.draw)

    def on_resize(self) -> None:
        self.call_after_refresh(self.draw)

    def draw(self) -> None:
        """Show both sides at the cursor."""
        for side, model in zip(self.query("#left, #right"), self.models, strict=True):
            model.session.goto(self.cursor)
            side.query_one(".title", Static).update(self._title(model.session))
            side.query_one(".last-step", Static).update(self._last_step(model))
            for pane in side.query(Pane):
                pane.show(model, self.colours)

    def _title(self, session: Session) -> Text:
        place = tr("step {cursor}/{known}", cursor=session.cursor, known=len(session.steps))
        return Text(f" {translated(session.title)}   {place}", self.colours["strong"])

    def _last_step(self, model: ViewModel) -> Text:
        session, first = model.session, self.comparison.first_difference
        text = Text()
        if first is not None and session.cursor == first:
            text.append(f"≠ {tr('the first difference')}  ", self.colours["changed"])
        stuck = blocked(model.world)
        if stuck:
            text.append(f"{as_blocked(model.world, stuck)}  ", self.colours["fault"])
        return text.append(sentence(session.step, message_text) if session.step else "", self.colours["text"])

    def action_travel(self, by: int) -> None:
        most = max(len(model.session.steps) for model in self.models)
        self.cursor = max(0, min(self.cursor + by, most))
        self.draw()

    def action_difference(self) -> None:
        if self.comparison.first_difference is not None:
            self.cursor = self.comparison.first_difference
        self.draw()
