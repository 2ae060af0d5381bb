"""The path of one request through real servers.

The screen, a lecture and the site show a request through these interfaces, so they need to know nothing of the servers.
"""

from collections.abc import Hashable, Sequence
from typing import NamedTuple, Protocol

from consensus_lab.presentation.picture import Board, Chip


class StepDescription(NamedTuple):
    """The description of one step: its time since the first step, what happens, and which code does it."""

    time: str
    sentence: str
    code: str


class RequestRow(NamedTuple):
    """A request as a row of a list. `cells` are its time, server, session, name and reply, and its write's number."""

    cells: tuple[str, ...]
    has_failed: bool


class Journey(Protocol):
    """A request and its steps. The parameter `at` is the index of a step.

    Any text may contain what a user has typed, such as a node's path, so it must not be read as markup.
    """

    @property
    def steps(self) -> Sequence[Hashable]:
        """A key for each step, by which the step is found again after more has been recorded."""

    @property
    def key(self) -> Hashable:
        """A key by which the request is found again after more has been recorded."""

    @property
    def is_write(self) -> bool:
        """Whether the request has become a transaction."""

    def listed(self) -> RequestRow:
        """The request's row in the list of all requests."""

    def heading(self) -> str:
        """The title above the request's steps."""

    def summary(self) -> Sequence[str]:
        """A few lines about the request as a whole."""

    def told(self, at: int) -> StepDescription:
        """The description of a step."""

    def picture(self, at: int) -> Board:
        """The picture for a step, as a table that suits any request."""

    def diagram(self, at: int) -> Board | None:
        """A step in the servers' chains of processors, or None if the request has not taken the usual way."""

    def packet(self, at: int) -> Board | None:
        """A picture of the bytes of a step, or None if the step has no bytes."""

    def source(self, at: int) -> Sequence[tuple[str, str]]:
        """The location and the source code of each function that was running in a step."""

    @property
    def has_record(self) -> bool:
        """Whether the request was written to a disk."""

    def record(self, at: int) -> Sequence[Chip]:
        """Paragraphs on what a disk now holds of the request: the disk of this step, or else of the nearest one."""


class Journeys(Protocol):
    """The requests that servers have recorded so far, the newest last. `problem` says what could not be read."""

    problem: str

    @property
    def all(self) -> Sequence[Journey]: ...

    def read(self) -> bool:
        """Read what was recorded since the last call, and return whether anything has changed. Any thread may call."""
