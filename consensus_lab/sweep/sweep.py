"""Runs a sweep: cuts items into batches, gives them to an engine, and adds up the results."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from consensus_lab.check.verdict import Ruling
from consensus_lab.sweep.engines import Engine
from consensus_lab.sweep.kinds import KINDS
from consensus_lab.sweep.sizing import Sizer
from consensus_lab.sweep.tally import Row, Tally
from consensus_lab.sweep.work import Done, Item, Lost, Work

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
