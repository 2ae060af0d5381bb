"""Runs a sweep: cuts items into batches, gives them to an engine, and adds up the results."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import count, islice

from consensus_lab.check.verdict import Ruling
from consensus_lab.sweep.engines import Engine
from consensus_lab.sweep.kinds import KINDS
from consensus_lab.sweep.work import Batch, Done, Item, Lost, Row, Tally, Work

Tell = Callable[["Sweep"], None]


@dataclass
class Sweep:
    """A sweep with its results so far."""

    work: Work
    engine: Engine
    tally: Tally = field(default_factory=Tally)
    lost: list[Row] = field(default_factory=list)  # batches that no worker survived
    batches: int = 0
    seconds: float = 0.0  # wall time; the tally has the time of the workers
    interrupted: bool = False
    missing: list[Row] | None = None  # with a class list: its students who have no submission

    def run(self, items: Iterable[Item], *, batch: int | None = None, tell: Tell | None = None) -> Sweep:
        """Do every item, `batch` at a time or as `Sizer` chooses. After Ctrl-C it has the results until then."""
        began = time.monotonic()
        sizer = Sizer(items, batch)
        try:
            for outcome in self.engine.map_batches(self.work, sizer.batches()):
                self._take(outcome, sizer)
                self.seconds = time.monotonic() - began
                if tell:
                    tell(self)
        except KeyboardInterrupt:
            self.interrupted = True
        self.seconds = time.monotonic() - began
        return self

    def _take(self, outcome: Done | Lost, sizer: Sizer) -> None:
        self.batches += 1
        if isinstance(outcome, Lost):
            names = [KINDS[self.work.kind].name_of(item) for item in outcome.batch.items]
            self.lost.append({"batch": outcome.batch.number, "items": names, "why": outcome.why})
        else:
            self.tally.add(outcome.tally)
            sizer.learn(outcome.tally)

    @property
    def complete(self) -> bool:
        """Whether every item was done."""
        return not (self.lost or self.interrupted)

    @property
    def refuted(self) -> bool:
        """Whether any check failed. What has reached a limit, or was not judged, has not failed."""
        open_ended = (
            self.tally.counters[name] for name in (Ruling.UNDECIDED.value, Ruling.NOT_JUDGED.value, "unjudged")
        )
        return len(self.tally.failures) > sum(open_ended)


# -- the size of a batch -----------------------------------------------------------------------------------------------
# It is chosen so that sending a batch takes little time compared with doing it.

LEAST = 0.05
"""A batch with less work, in seconds, is too small: a cluster needs about 2 ms to send one."""
AIM = 2 * LEAST
MOST = 10_000
"""The most items in a batch."""


class Sizer:
    """Cuts items into batches. The first has one item; the time of each batch decides the size of the next."""

    def __init__(self, items: Iterable[Item], fixed: int | None = None) -> None:
        self._items = iter(items)
        self._fixed = fixed
        self.size = fixed or 1

    def batches(self) -> Iterator[Batch]:
        """Yield batches until no item is left, each of the size that is right at that moment."""
        for number in count(1):
            items = tuple(islice(self._items, self.size))
            if not items:
                return
            yield Batch(number, items)

    def learn(self, tally: Tally) -> None:
        """Adjust the size to the time that a batch took."""
        if self._fixed is None and tally.done:
            each = tally.seconds / tally.done
            self.size = max(1, min(MOST, round(AIM / each) if each else MOST))
