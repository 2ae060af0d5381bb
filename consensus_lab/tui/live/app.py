"""The app for a run of real servers. It fetches their new steps and their output several times a second."""

import asyncio
import signal
from collections.abc import Sequence
from typing import Any

from rich.text import Text
from textual import events
from textual.binding import Binding

from consensus_lab.language.escaping import escaped
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.journey import Journeys
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.board.garbage import Collector
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.board.screen import BoardScreen
from consensus_lab.tui.keys import bindings, palette_binding
from consensus_lab.tui.live.board import LiveBoard, printed_rows, rows_of
from consensus_lab.tui.live.run import LiveRun, Servers
from consensus_lab.tui.screens.dialog import TextDialog, close_overlays
from consensus_lab.tui.session import LiveSession, Session
from consensus_lab.tui.step_view.screen import SteppingScreen

NEWS_EVERY = 0.25
"""The seconds between two checks for new output and new steps of the servers."""


class Printed(TextDialog):
    """A box with an answer that is too long for the lines above the prompt."""

    BINDINGS = [("enter", "dismiss(None)")]


class LiveStepView(SteppingScreen):
    """The step view for a run of real servers. It has all the usual keys, but its footer lists two fewer."""

    BINDINGS = bindings(unlisted=("take", "model('crash')"))


class LiveApp(SteppingApp, inherit_bindings=False):
    """The app for a session that follows real servers."""

    BINDINGS = [palette_binding(), Binding("ctrl+c", "help_quit", show=False, priority=True)]

    def __init__(
        self,
        session: LiveSession,
        journeys: Journeys | None = None,
        real: Servers | None = None,
        warnings: Sequence[str] = (),
        **options: Any,
    ) -> None:
        """If `real` is given, the keys control these servers, and the screen opens at round 0.

        The caller may append to the list of `warnings` later.
        """
        super().__init__(session, **options)
        self.live = LiveRun(session, journeys, real, warnings)
        if real is not None:
            session.goto(0)

    def make_board(self) -> BoardScreen:
        return LiveBoard(self.live)

    def make_step_view(self) -> SteppingScreen:
        return LiveStepView()

    def on_mount(self) -> None:
        self.set_interval(NEWS_EVERY, self.look)
        if self.is_headless:
            return
        self.call_after_refresh(self._start_collecting_garbage)
        if self.live.real is None:
            return
        loop = asyncio.get_running_loop()

        def end_in_order(*_: object) -> None:
            if not loop.is_closed():
                loop.call_soon_threadsafe(self.exit)

        # By default SIGTERM ends the process at once, and then our caller could not stop the servers.
        signal.signal(signal.SIGTERM, end_in_order)

    def _start_collecting_garbage(self) -> None:
        collector = Collector()
        collector.take_over()
        self.set_interval(NEWS_EVERY, collector.collect)

    async def on_event(self, event: events.Event) -> None:
        if isinstance(event, events.Key | events.Paste | events.MouseDown):
            self._claim_right_of_way()
        await super().on_event(event)

    def _claim_right_of_way(self) -> None:
        """Stop the threads that read the recordings until the next picture is on the screen."""
        self.live.session.hold_readers()
        self.call_after_refresh(self.live.session.release_readers)

    def change_to(self, session: Session) -> None:
        """Show another session. The list of branches always leads back to the ensemble."""
        if isinstance(session, LiveSession):  # It may be an earlier part of the run, with the viewer's branches.
            self.live.session = session
        super().change_to(session)
        if session is not self.live.session and self.live.session not in self.earlier_sessions:
            self.earlier_sessions.append(self.live.session)

    def _show_and_keep_loading(self) -> None:
        """A live session has no script to load. A worker would keep it in memory until a full garbage collection."""
        if isinstance(self.session, LiveSession):
            self.session.load()
            self.show()
        else:
            super()._show_and_keep_loading()

    def look(self) -> None:
        """Fetch the servers' new output and steps. A key that comes meanwhile must wait, so this draws only once."""
        self._claim_right_of_way()
        real = self.live.real
        while real is not None and not real.said.empty():  # `said` is the queue of their output.
            answer = escaped(real.said.get())
            self._show_answer(answer.splitlines())
        has_new_window = self._move_window()
        if not has_new_window:
            self._show_new_steps()

    def _show_new_steps(self) -> None:
        """The step view jumps to the newest step, whereas the board animates the steps."""
        session = self.live.session
        old_sign = session.sign
        has_new_steps = session.grow(jumps=self.board is None)  # There is no board in the step view.
        if isinstance(self.board, LiveBoard):
            self.board.play(NEWS_EVERY)
        elif has_new_steps or session.lag or session.sign != old_sign:  # A run may end without a new step.
            self.show()

    def _move_window(self) -> bool:
        """If the session is full, change to one with the latest steps, unless that would disturb the viewer.

        Return whether the session has changed.
        """
        session = self.live.session
        board = self.board
        if self.session is not session or session.branch is not session.branches[0]:
            return False
        if isinstance(board, LiveBoard):
            follows_servers = board.plays and board.is_active and board.menu is None
        else:
            follows_servers = session.cursor == len(session.steps) and self.screen is self.stepping
        successor = session.successor() if follows_servers else None
        if successor is None:
            return False
        successor_model = BoardModel(successor)
        successor_model.board = self.rounds.board
        successor_model.details = self.rounds.details
        if board is not None:
            notice = successor.notice
            successor_model.show(successor_model.at)  # The cursor may have landed in the middle of a round.
            successor.notice = notice
        self._rounds = successor_model
        self.change_to(successor)
        return True

    def _show_answer(self, lines: list[str]) -> None:
        """Show an answer above the prompt. A long one opens in a box, and leaves only its first line there."""
        width = self.size.width - 2
        needed_rows = sum(len(rows_of(line, width)) for line in lines)
        if needed_rows <= printed_rows(self.size.height):
            self.live.printed.extend(lines)
            return
        if self.screen is self.board:
            box = Printed(tr("the answer"), Text("\n".join(lines)), hint=tr("↑↓ scrolls · esc closes"))
            self.push_screen(box)
        first_row = rows_of(lines[0], width - len(" …"))[0]
        self.live.printed.append(f"{first_row} …")

    def takes_text(self, event: events.Key | events.Paste) -> bool:
        """Offer a key to the prompt, and return whether it was used.

        If a box with a long answer covers the prompt, typing closes that box first, so that no typed character is lost.
        """
        board = self.board
        if isinstance(self.screen, Printed) and isinstance(board, LiveBoard) and board.is_typing:
            sends_line = isinstance(event, events.Key) and event.key == "enter" and self.live.prompt.typed
            if isinstance(event, events.Paste) or event.is_printable or sends_line:
                close_overlays(self)
        return super().takes_text(event)

    def action_help_quit(self) -> None:
        """Handle Ctrl-C. Where the keys control real servers, it ends the program, as in a shell."""
        if self.live.real is None:
            super().action_help_quit()
        else:
            self.exit()
