"""What the live board knows of real servers: their recorded steps, their output, and how to send them a line."""

from collections import deque
from collections.abc import Sequence
from queue import SimpleQueue
from typing import Protocol

from consensus_lab.presentation.journey import Journeys
from consensus_lab.tui.board.what_if import Line
from consensus_lab.tui.session import LiveSession

EXAMPLES = ("create /pizza hot", "set /pizza cold", "get -w /pizza", "kill leader", "help")
"""The lines with which the prompt's history begins."""


class Servers(Protocol):
    """Real servers that take typed lines."""

    said: SimpleQueue[str]  # what they have printed, and the screen has not shown yet
    waiting: str  # a line that has no answer yet; empty if there is none

    @property
    def failure(self) -> str:
        """Why one of them has stopped by itself. Empty if none has."""

    def enter(self, line: str) -> None:
        """Send them a request or a fault."""

    def roles(self, letter: str) -> str:
        """Describe the current role of each server. On the board, the servers' names begin with `letter`."""

    def states(self) -> list[tuple[bool, bool]]:
        """For each server, whether it runs and whether it is paused."""

    def is_split(self) -> bool:
        """Whether the network between them is partitioned."""


class LiveRun:
    """A run of real servers, with the prompt. It outlasts the board, which is made anew after each change of view."""

    def __init__(
        self, session: LiveSession, journeys: Journeys | None, real: Servers | None, warnings: Sequence[str]
    ) -> None:
        self.session = session  # It holds a limited number of steps, so the app replaces it as the servers go on.
        self.journeys = journeys  # the client requests that the servers have recorded
        self.real = real  # None if the viewer only watches
        self.warnings = warnings  # They stay below the picture in every round.
        # `Line` only edits the text and keeps its history. `LiveBoard.takes_text` sends it, so `read` does nothing.
        self.prompt = Line(title="", entries=[], read=lambda text, _: None, examples=EXAMPLES)
        self.printed: deque[str] = deque(maxlen=4)  # the last lines above the prompt
