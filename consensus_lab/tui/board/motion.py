"""Plays the motion from one round to the next. The renderer needs only a number, which grows from 0 to 1.

Nothing waits for a motion. The model is already at the new round when it begins, and any key or click ends it.
"""

from collections.abc import Callable

from textual.message_pump import MessagePump
from textual.timer import Timer

FRAME_SECONDS = 1 / 20


class Motion:
    """The progress of one screen's picture. It is 1 whenever nothing moves."""

    def __init__(self, screen: MessagePump, redraw: Callable[[], None]) -> None:
        self.progress = 1.0
        self._screen = screen
        self._redraw = redraw
        self._seconds = 0.0
        self._timer: Timer | None = None
        self._run: object = None
        self._round = 0

    def follow(self, run: object, round_number: int, seconds: Callable[[], float]) -> None:
        """Note which round of which run is in sight. A step to the next round starts a motion of so many seconds.

        Any other move, such as going back, shows the still at once.
        """
        if run is self._run and round_number == self._round:
            return
        is_next = run is self._run and round_number == self._round + 1
        self._run, self._round = run, round_number
        self._stop()
        self._seconds = seconds() if is_next else 0
        if self._seconds > 0:
            self.progress = 0.0
            self._timer = self._screen.set_interval(FRAME_SECONDS, self.advance)

    def advance(self, seconds: float = FRAME_SECONDS) -> None:
        """Let this time pass, and draw the next frame."""
        if self.progress >= 1:
            return
        self.progress += seconds / self._seconds
        if self.progress >= 1:
            self._stop()
        self._redraw()

    def finish(self) -> None:
        """Show the still at once."""
        self.advance(self._seconds)

    def _stop(self) -> None:
        self.progress = 1.0
        if self._timer is not None:
            self._timer.stop()
            self._timer = None
