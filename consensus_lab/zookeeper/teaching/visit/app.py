"""The apps of the three visits. Each opens its first screen on top of the usual live board."""

from concurrent.futures import ThreadPoolExecutor

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.language.sentences import tr
from consensus_lab.tui.live.app import LiveApp
from consensus_lab.zookeeper.teaching.recordings.feed import Window
from consensus_lab.zookeeper.teaching.recordings.live_screen import recent_requests
from consensus_lab.zookeeper.teaching.visit.lock_contest import Contest
from consensus_lab.zookeeper.teaching.visit.screen import GuideScreen, LockScreen, OwnBoard, PartsScreen
from consensus_lab.zookeeper.teaching.visit.servers import Servers
from consensus_lab.zookeeper.teaching.visit.state import VisitState
from consensus_lab.zookeeper.teaching.visit.whole_screen import WholeVisitScreen


class VisitApp(LiveApp):
    """The live board of a learner's own servers.

    With a `contest`, the visit is about the learner's lock, and the app ends with it.
    """

    def __init__(
        self, servers: Servers, executor: ThreadPoolExecutor, preferences: Preferences, contest: Contest | None = None
    ) -> None:
        title = tr("Your ZooKeeper at {address}", address=servers.client_address(1))
        window = Window(servers.feed, title)
        requests = recent_requests(servers.ensemble.folder)
        warnings = servers.feed.followed.warnings
        super().__init__(window, requests, servers.show, warnings, view="board", preferences=preferences)
        self.state = VisitState(servers, executor)
        self.contest = contest

    def make_board(self) -> OwnBoard:
        return OwnBoard(self.live, self.state)

    def on_mount(self) -> None:
        # Textual calls the base classes' `on_mount` after this one, and the board must be pushed first.
        self.call_next(self.push_screen, self._first_screen())

    def _first_screen(self) -> GuideScreen:
        return LockScreen(self.state, self.contest) if self.contest else PartsScreen(self.state, calls=None)

    def look(self) -> None:
        if not any(isinstance(screen, GuideScreen) for screen in self.screen_stack):
            super().look()

    def action_prompt(self) -> None:
        """Leave the guide for the live board, at the present and with an empty prompt."""
        if self.contest or not (isinstance(self.screen, GuideScreen) and isinstance(self.board, OwnBoard)):
            return
        self.pop_screen()
        servers = self.state.servers
        said = servers.show.said
        while not said.empty():  # These are the ensemble's replies to the faults of the visit.
            said.get()
        self.change_to(Window(servers.feed, self.live.session.title))
        printed = self.live.printed
        if not printed:
            printed.append(tr("The picture lags behind the servers. Your first command also opens a session."))
            if servers.ensemble.is_temporary:
                printed.append(tr("The servers' data is temporary, and is deleted when you leave."))
        self.board.is_typing = True
        self.board.plays = True


class WholeApp(VisitApp):
    """`keep_command` runs the same servers without a screen."""

    contest: Contest

    def __init__(
        self, contest: Contest, executor: ThreadPoolExecutor, preferences: Preferences, keep_command: str
    ) -> None:
        super().__init__(contest.servers, executor, preferences, contest)
        self.keep_command = keep_command

    def _first_screen(self) -> GuideScreen:
        return WholeVisitScreen(self.state, self.contest, self.keep_command)
