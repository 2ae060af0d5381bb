"""Histories: the calls of clients, with their times and answers."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from decimal import Decimal
from enum import Enum
from typing import Any

from consensus_lab.kernel.notation import render


class Unknown(Enum):
    """The value for an unknown answer."""

    UNKNOWN = "?"

    def __repr__(self) -> str:
        return self.value


UNKNOWN = Unknown.UNKNOWN
Moment = int | Decimal
"""A time in any unit. Moments are only compared, and that must be exact: as floats, two times of day with nanoseconds
can be equal, and two operations that followed each other would count as concurrent."""


@dataclass(frozen=True, slots=True)
class Operation:
    """One call of one client. `called` and `returned` are moments on one clock.

    An operation that never returned may have taken effect at any moment after its call, or never; its answer is
    UNKNOWN. The answer of an operation that returned can be UNKNOWN, too, if it was not recorded.
    Raises ValueError if it returned before it was called.
    """

    client: str
    verb: str
    arguments: tuple[Any, ...]
    called: Moment
    returned: Moment | None = None
    answer: Any = UNKNOWN

    def __post_init__(self) -> None:
        if self.returned is not None and self.returned < self.called:
            raise ValueError(f"{self.call} returned at {self.returned}, before it was called at {self.called}")
        if self.returned is None and self.answer is not UNKNOWN:
            raise ValueError(f"{self.call} has an answer, {render(self.answer)}, but never returned")

    @property
    def call(self) -> str:
        """``write(7)``."""
        return f"{self.verb}({', '.join(map(render, self.arguments))})"

    def __str__(self) -> str:
        """``write(7)``, ``read() -> 7``; with a question mark if the answer is unknown."""
        if self.answer is None:
            return self.call
        return f"{self.call} -> {'?' if self.answer is UNKNOWN else render(self.answer)}"

    def unanswered(self) -> Operation:
        """The same operation as if it had never returned."""
        return replace(self, returned=None, answer=UNKNOWN)


History = tuple[Operation, ...]


# -- recording ---------------------------------------------------------------------------------------------------------
# Records the calls of real clients and their answers as a history.


class Recorder:
    """Records a history. `clock` returns whole numbers that never decrease, such as `time.monotonic_ns`.

    Each client has at most one open call.
    """

    def __init__(self, clock: Callable[[], int]) -> None:
        self._clock = clock
        self._ended: list[Operation] = []
        self._open: dict[str, Operation] = {}

    def called(self, client: str, verb: str, *arguments: Any) -> None:
        """A client calls now. Its previous call, if it got no answer, may still take effect."""
        if client in self._open:
            self._ended.append(self._open.pop(client))
        self._open[client] = Operation(client, verb, arguments, self._clock())

    def returned(self, client: str, answer: Any = None) -> None:
        """The answer has arrived now; UNKNOWN if the client only knows that the call has ended."""
        call = self._open.pop(client)
        self._ended.append(Operation(client, call.verb, call.arguments, call.called, self._clock(), answer))

    def withdrawn(self, client: str) -> None:
        """The call is known to have had no effect, for example because it was refused.

        It does not belong to the history.
        """
        del self._open[client]

    @property
    def history(self) -> History:
        """All operations so far, in the order of their calls. Open calls have not returned."""
        return tuple(sorted([*self._ended, *self._open.values()], key=lambda operation: operation.called))
