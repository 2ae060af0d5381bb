"""The visible state of a simulated client, and its reaction to a message."""

from __future__ import annotations

from typing import Any, NamedTuple

from consensus_lab.kernel.cast import SHIPPED
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.simulation.messages import Slept, Turn, Write


class Outcome(NamedTuple):
    """The reaction of a client to a message."""

    sent: tuple[Any, ...]  # to the server, in order
    answers: tuple[Any, ...]  # answers to commands from the screen or a story
    sleeps: tuple[tuple[Slept, float], ...]
    aside: tuple[Turn | Write, ...]  # to itself, and to the store
    xid: int = 0  # of its last request so far


class RecipeLine(NamedTuple):
    """Where one frame of a recipe stands."""

    file: str
    number: int
    module: str


class ClientView(NamedTuple):
    """The state of a client that a screen and a claim can see."""

    state: KeeperState = KeeperState.CONNECTING
    session: int = 0
    holds: tuple[str, ...] = ()
    outgoing: tuple[str, ...] = ()
    pending: tuple[str, ...] = ()
    watches: tuple[str, ...] = ()
    lines: tuple[RecipeLine, ...] = ()  # where the recipe stands, the outermost frame first
    ended: str = ""  # the end of the recipe
    answer: Any = None  # the last one to a command from outside
    watchers: int = 0  # of all its watches together

    @property
    def place(self) -> str:
        """``line 25``: where the recipe stands in the user's own file, else in which module of this package."""
        own = [line for line in self.lines if not line.module.startswith(SHIPPED)]
        if own:
            return f"line {own[-1].number}"
        return f"{self.lines[-1].module.rpartition('.')[2]}.py, line {self.lines[-1].number}" if self.lines else ""
