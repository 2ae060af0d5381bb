"""The results that a worker sends back, and those of a whole sweep: counters, rows and failures, all plain JSON."""

from __future__ import annotations

from collections import Counter
from dataclasses import asdict, dataclass, field
from typing import Any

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
