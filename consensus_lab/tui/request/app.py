"""The apps of `zk follow` and `zk inside`, which have one screen each."""

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.presentation.journey import Journeys
from consensus_lab.tui.board.sheet import SheetOverlay
from consensus_lab.tui.request.figure import Figure, FigureScreen
from consensus_lab.tui.request.screen import RequestScreen
from consensus_lab.tui.textual_fixes import KeysInOrder


class OneScreenApp(KeysInOrder):
    """An app that shows one screen in the user's theme, and ends with it."""

    ENABLE_COMMAND_PALETTE = False

    def __init__(self, only_screen: SheetOverlay) -> None:
        super().__init__()
        self._only_screen = only_screen
        theme = Preferences.of_user().get("theme")
        if isinstance(theme, str) and theme in self.available_themes:
            self.theme = theme

    def on_mount(self) -> None:
        self.push_screen(self._only_screen, lambda _: self.exit())

    def show(self) -> None:
        self._only_screen.draw()


class FollowApp(OneScreenApp):
    """The app of `zk follow`, which has only a `RequestScreen`."""

    def __init__(self, journeys: Journeys) -> None:
        requests = RequestScreen(journeys)
        super().__init__(requests)
        self.requests = requests


class FigureApp(OneScreenApp):
    """The app of `zk inside`."""

    def __init__(self, figure: Figure) -> None:
        super().__init__(FigureScreen(figure))
