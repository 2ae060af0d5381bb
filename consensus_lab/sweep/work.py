"""The work that is sent to a worker: the kind of check, the shared data, and a batch of items. It contains only names
and JSON. The worker imports its own installed package.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from dataclasses import asdict, dataclass, field
from typing import Any

from consensus_lab.kernel.context import TimeLimit
from consensus_lab.scenarios.time_limit import rule_limit

Item = Any
"""Plain JSON: a seed, a bound, a name, a submission."""


@dataclass(frozen=True)
class Work:
    """`kind` is a key of `kinds.KINDS`. `common` is the same for every item."""

    kind: str
    common: Row = field(default_factory=dict)


@dataclass(frozen=True)
class Batch:
    """Items that one worker does, one after another."""

    number: int
    items: tuple[Item, ...]


@dataclass(frozen=True)
class Done:
    """A batch with its results."""

    batch: Batch
    tally: Tally


@dataclass(frozen=True)
class Lost:
    """A batch that was given up because its workers died."""

    batch: Batch
    why: str


Outcome = Done | Lost


def perform(kind: str, common: Row, items: list[Item]) -> Row:
    """Do a batch in this process, and return its tally as JSON. An item that raises has failed; the others go on."""
    from consensus_lab.sweep.kinds import KINDS

    one: Callable[[Row, Item], Tally] = KINDS[kind].one
    whole = Tally()
    began = time.perf_counter()
    for item in items:
        try:
            with rule_limit():
                whole.add(one(common, item))
        except (Exception, TimeLimit) as error:
            whole.failures.append({"item": KINDS[kind].name_of(item), "what": f"{type(error).__name__}: {error}"})
    whole.done, whole.seconds = len(items), time.perf_counter() - began
    return whole.as_json()


# -- tally -------------------------------------------------------------------------------------------------------------
# The results that a worker sends back, and those of a whole sweep: counters, rows and failures, all plain JSON.

Row = dict[str, Any]


@dataclass
class Tally:
    """`done` items took `seconds`. `failures`: item and reason of each. `rows`: figures of single items, if any."""

    done: int = 0
    seconds: float = 0.0
    counters: Counter[str] = field(default_factory=Counter)
    failures: list[Row] = field(default_factory=list)
    rows: list[Row] = field(default_factory=list)

    def add(self, other: Tally) -> None:
        """Add the results of another tally to this one."""
        self.done += other.done
        self.seconds += other.seconds
        self.counters.update(other.counters)
        self.failures += other.failures
        self.rows += other.rows

    def as_json(self) -> Row:
        return asdict(self) | {"counters": dict(sorted(self.counters.items()))}

    @classmethod
    def of_json(cls, row: Row) -> Tally:
        return cls(**row | {"counters": Counter(row["counters"])})
