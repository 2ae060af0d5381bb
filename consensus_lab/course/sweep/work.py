"""What a sweep sends to a worker, and the tally that comes back.

A worker gets the name of a kind of check, the data that all items share, and a batch of items. It returns a tally with
counters, failures and rows of details. All of that is plain JSON and no code, because a worker may run on another
machine, where it imports its own installation of this package.
"""

from collections import Counter
from dataclasses import asdict, dataclass, field
from typing import Any

Row = dict[str, Any]
"""A JSON object."""
Item = Any
"""One thing to check, as plain JSON: a seed, a bound, the name of a wrong variant, or a submission."""


@dataclass(frozen=True)
class Work:
    """What to do with each item of a sweep."""

    kind: str  # a key of `kinds.KINDS`
    common: Row = field(default_factory=dict)  # the data that all items share, such as the protocol to run


@dataclass(frozen=True)
class Batch:
    """Items that one worker checks, one after another."""

    number: int
    items: tuple[Item, ...]


@dataclass(frozen=True)
class Done:
    """A batch that was checked, with its results."""

    batch: Batch
    tally: Tally


@dataclass(frozen=True)
class Lost:
    """A batch that was given up, because the workers that tried it died."""

    batch: Batch
    why: str


BatchResult = Done | Lost
"""What has become of a batch."""


@dataclass
class Tally:
    """The results of one item, of a batch, or of a whole sweep."""

    done: int = 0  # the number of items that were checked
    seconds: float = 0.0  # the time that the workers spent on them
    counters: Counter[str] = field(default_factory=Counter)
    failures: list[Row] = field(default_factory=list)  # each has the item's name in "item" and the reason in "what"
    rows: list[Row] = field(default_factory=list)  # details of single items, if the kind of check has any

    def add(self, other: Tally) -> None:
        """Add the results of other items."""
        self.done += other.done
        self.seconds += other.seconds
        self.counters.update(other.counters)
        self.failures += other.failures
        self.rows += other.rows

    def as_json(self) -> Row:
        """Return the fields as plain values that JSON can store."""
        fields = asdict(self)
        fields["counters"] = dict(sorted(self.counters.items()))
        return fields

    @classmethod
    def of_json(cls, row: Row) -> Tally:
        """Restore a tally from the result of `as_json`."""
        fields = dict(row)
        fields["counters"] = Counter(row["counters"])
        return cls(**fields)
