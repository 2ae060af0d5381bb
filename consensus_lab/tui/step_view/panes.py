"""The widgets of the step view, and how they are nested."""

from textual.app import ComposeResult
from textual.containers import Horizontal, Vertical
from textual.widgets import Footer

from consensus_lab.language.sentences import tr
from consensus_lab.tui.step_view.widgets.bar import Bar, Status
from consensus_lab.tui.step_view.widgets.branches import Branches
from consensus_lab.tui.step_view.widgets.nodes import Nodes
from consensus_lab.tui.step_view.widgets.queue import Hint, Queue
from consensus_lab.tui.step_view.widgets.space_time import LaneHeads, SpaceTimeView
from consensus_lab.tui.step_view.widgets.why import Rule, Why


class Diagram(Vertical):
    """The space-time diagram below the names of its lanes. They are shown and hidden together."""

    ALLOW_MAXIMIZE = True


class FixedFooter(Footer):
    """A footer that is built only once. All panes have the same keys, so it need not change with the focus."""

    async def recompose(self) -> None:
        if not self.children:
            await super().recompose()


def all_panes() -> ComposeResult:
    yield Bar("bar")
    yield Status("status")
    with Horizontal(id="main"):
        with Diagram(id="diagram") as diagram:
            diagram.border_title = tr("space-time")
            yield LaneHeads("heads")
            yield SpaceTimeView()
        # Beside the diagram are two containers of panes. They are stacked, unless the window is wide.
        with Vertical(id="side"):
            with Vertical(id="first"):
                yield Nodes("nodes", tr("nodes"))
            with Vertical(id="second"):
                yield Queue("queue", tr("what may happen"))
                yield Rule("rule", tr("rule"))
                yield Branches("branches", tr("branches"))
    yield Why("why", tr("why"))
    yield Hint("hint")
    yield FixedFooter(show_command_palette=True)
