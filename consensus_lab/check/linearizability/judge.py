"""Judges a history part by part, within a budget.

A history is linearizable, with an order that shows it; or not linearizable; or unknown, because the budget was spent
(the problem is NP-complete: Gibbons and Korach, 1997).
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Sequence
from dataclasses import dataclass
from enum import Enum

from consensus_lab.check.linearizability.history import History, Moment, Operation
from consensus_lab.check.linearizability.models import EVERYTHING, Model, refuse_changing
from consensus_lab.check.linearizability.search import BudgetSpent, Linearization, Meter

STEPS = 5_000_000
"""The default limit for the number of steps in the search of one part."""


class HistoryRuling(Enum):
    """The result for a history, or for a part of it."""

    LINEARIZABLE = "linearizable"
    VIOLATED = "not linearizable"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class PartVerdict:
    """The result for one independent part.

    `order` explains it if it is linearizable. `until`: the moment after which it could not be explained any more.
    """

    key: Hashable
    operations: History
    ruling: HistoryRuling
    order: History = ()
    until: Moment | None = None
    spent: str = ""  # the budget that was spent


@dataclass(frozen=True)
class HistoryVerdict:
    """The result for a whole history.

    `parts` are those that were judged; the one that is not linearizable is the last.
    """

    model: Model
    parts: tuple[PartVerdict, ...]
    operations: int
    steps: int

    @property
    def ruling(self) -> HistoryRuling:
        rulings = {part.ruling for part in self.parts}
        worst = (HistoryRuling.VIOLATED, HistoryRuling.UNKNOWN, HistoryRuling.LINEARIZABLE)
        return next((ruling for ruling in worst if ruling in rulings), HistoryRuling.LINEARIZABLE)

    @property
    def offending(self) -> PartVerdict | None:
        """The part that is not linearizable."""
        return next((part for part in self.parts if part.ruling is HistoryRuling.VIOLATED), None)

    def __str__(self) -> str:
        """One sentence."""
        judged = f"{self.operations:,} operations on a {self.model.name}, {self.steps:,} steps"
        unsettled = [part for part in self.parts if part.ruling is HistoryRuling.UNKNOWN]
        if self.ruling is HistoryRuling.UNKNOWN:
            names = ", ".join(self.model.name_of(part.key) for part in unsettled)
            return f"unknown: {names} not settled within {unsettled[0].spent} ({judged})"
        where = f": {self.model.name_of(self.offending.key)}" if self.offending else ""
        return f"{self.ruling.value}{where} ({judged})"


def judge(
    history: Sequence[Operation],
    model: Model,
    *,
    steps: int | None = STEPS,
    seconds: float | None = None,
    clock: Callable[[], float] | None = None,
) -> HistoryVerdict:
    """Whether this history is linearizable. Each part may take `steps`, and all together `seconds` on `clock`.

    Raises ValueError for an operation that the model does not have, and for seconds without a clock.
    """
    refuse_changing(model.initial, "the initial state")
    for operation in history:
        model.refuse_unknown(operation)
    whole = Meter(None, seconds, clock)
    judged: list[PartVerdict] = []
    for key, operations in sorted(parts_of(history, model).items(), key=lambda part: len(part[1])):
        with whole.part(steps) as meter:
            judged.append(judge_part(key, operations, model, meter))
        if judged[-1].ruling is HistoryRuling.VIOLATED:
            break
    return HistoryVerdict(model, tuple(judged), len(history), whole.spent)


def parts_of(history: Sequence[Operation], model: Model) -> dict[Hashable, History]:
    """The independent parts, the operations of each in the order of their calls.

    One part if an operation touches all.
    """
    parts: dict[Hashable, list[Operation]] = {}
    for operation in sorted(history, key=lambda operation: operation.called):
        parts.setdefault(model.part(operation), []).append(operation)
    if EVERYTHING in parts:
        return {EVERYTHING: tuple(sorted(history, key=lambda operation: operation.called))}
    return {key: tuple(operations) for key, operations in parts.items()}


def judge_part(key: Hashable, operations: History, model: Model, meter: Meter) -> PartVerdict:
    """Judge one part."""
    search = Linearization(operations, model, meter)
    try:
        found = search.run()
    except BudgetSpent as error:
        return PartVerdict(key, operations, HistoryRuling.UNKNOWN, spent=str(error))
    if not found:
        return PartVerdict(key, operations, HistoryRuling.VIOLATED, until=search.last_explained)
    return PartVerdict(key, operations, HistoryRuling.LINEARIZABLE, tuple(operations[index] for index in search.order))
