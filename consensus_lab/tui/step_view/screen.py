"""The stepping screen: the space-time diagram, the panes beside it for which there is room, and the bars."""

from typing import TYPE_CHECKING, cast

from textual.app import ComposeResult
from textual.containers import Vertical
from textual.message import Message
from textual.screen import Screen

from consensus_lab.tui.colours import Colours
from consensus_lab.tui.step_view.layout import SHORT, TALL, Layout, arrange

if TYPE_CHECKING:
    from consensus_lab.tui.step_view.view_model import ViewModel
    from consensus_lab.tui.step_view.widgets.bar import Bar


class SteppingScreen(Screen[None]):
    """Shows a view model. The app handles the keys; a click on a line reaches it as a message."""

    class InFront(Message):
        """The stepping screen is in front: no dialog is open."""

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

    def __init__(self, *, is_covered: bool = False) -> None:
        """A screen that starts out covered by another stays empty until `build` is called."""
        super().__init__()
        self._wants_panes = not is_covered
        self._has_panes = not is_covered

    async def build(self) -> None:
        """Add the panes, unless they are there."""
        if not self._wants_panes:
            self._wants_panes = True
            await self.recompose()
            self._has_panes = True  # not earlier, because the window may be resized while they are being mounted
            self.make_room()

    def compose(self) -> ComposeResult:
        if not self._wants_panes:
            return
        from consensus_lab.tui.step_view.panes import all_panes

        yield from all_panes()

    def on_screen_resume(self) -> None:
        self.post_message(self.InFront())

    def on_resize(self) -> None:
        if self._has_panes:
            self.make_room()

    def show(self, model: ViewModel, colours: Colours) -> None:
        """Show this model in every pane that is visible."""
        from consensus_lab.tui.step_view.widgets.nodes import Display
        from consensus_lab.tui.step_view.widgets.pane import Pane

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
            pane.show(model, colours)

    @property
    def second(self) -> Vertical:
        """The container of all panes beside the diagram, except that of the nodes."""
        return self.query_one("#second", Vertical)

    @property
    def arrangement(self) -> Layout:
        """The panes that fit into the window."""
        width, height = self.app.size
        return arrange(width, height, self.lanes, self.offered)

    def next_view(self) -> bool:
        """Show the next of the panes that share one place. Return False if there is only one."""
        turns = self.arrangement.turns  # the ids of the panes that take turns; `self.view` is the one in sight
        index = turns.index(self.view) if self.view in turns else 0
        self.view = turns[(index + 1) % len(turns)]
        self.make_room()
        return len(turns) > 1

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

        bar = cast("Bar", self.query_one("#bar"))
        bar.on_resize()  # In a low window, the bar also has a summary of the status lines.
        self.set_class(is_narrow, "-narrow")
        self.set_class(is_wide, "-wide")
        if self.focused is not None and not self.focused.is_on_screen:
            self.focus_next()
