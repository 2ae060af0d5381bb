"""The time that a fault takes is not held against the sessions, so that a test has the same result on a busy machine.

A restart that usually takes a second can take half a minute there. Meanwhile a client on the test's event loop sends no
pings, and kazoo doubles its pause after each vain attempt to connect, so it sleeps on long after the servers are back.
The call cannot wait for the clients, because some can only return when it has ended. The servers wait instead
(`inside/own_orders.py`). Time that the test itself lets pass between two faults earns nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from math import inf
from pathlib import Path

from consensus_lab.zookeeper.serve.faults.child import Child
from consensus_lab.zookeeper.serve.faults.control import BACKOFF, LONGEST_PAUSE, Control
from consensus_lab.zookeeper.testing import real_clock

LONGEST_GRACE = 1.5 * LONGEST_PAUSE  # seconds; kazoo lengthens a pause at random, by up to 40%


class SparingControl(Control):
    """Spares the sessions of connected clients during each change to the servers, and for a while after it."""

    def __init__(self, children: Mapping[int, Child], folder: Path) -> None:
        super().__init__(children, folder)
        self._spent: dict[int, float] = {}  # by session: the seconds that faults have taken since its client was seen

    def clear(self) -> None:
        super().clear()
        self._spent.clear()

    @contextmanager
    def _changing(self) -> Iterator[None]:
        with self._lock:
            began = real_clock()
            spent = {id: seconds for id, seconds in self._spent.items() if seconds < LONGEST_GRACE}
            for connected, alive, dropped in self._ask_all("connections", paused=True).values():
                spent = dict.fromkeys([*connected, *dropped], 0.0) | spent | dict.fromkeys(alive, 0.0)
            self._spare(dict.fromkeys(spent, inf))
            try:
                with super()._changing():
                    yield
            finally:
                taken = real_clock() - began
                self._spent = {id: seconds + taken for id, seconds in spent.items()}
                self._spare({id: min(BACKOFF * seconds, LONGEST_GRACE) for id, seconds in self._spent.items()})

    def _spare(self, seconds: Mapping[int, float]) -> None:
        for child in self.children.values():
            child.tell("spare", list(seconds.items()))
