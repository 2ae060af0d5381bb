"""Histories: the calls of clients, with their times and answers."""

from __future__ import annotations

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
