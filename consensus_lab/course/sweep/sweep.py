"""Runs a sweep: cuts the items into batches, gives them to an engine, and adds up the results."""

import time
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import count, islice

from consensus_lab.check.verdict import Ruling
from consensus_lab.course.sweep.engines import Engine
from consensus_lab.course.sweep.kinds import KINDS
from consensus_lab.course.sweep.work import Batch, BatchResult, Done, Item, Lost, Row, Tally, Work

MIN_BATCH_SECONDS = 0.05
"""A batch with less work than this is too small, because a cluster needs about 2 ms to send one."""
TARGET_BATCH_SECONDS = 2 * MIN_BATCH_SECONDS
MAX_BATCH_ITEMS = 10_000


@dataclass
class Sweep:
    """Many independent checks, such as one for each seed or student, together with their results so far."""

    work: Work  # what to do with each item
    engine: Engine  # where the checks run
    tally: Tally = field(default_factory=Tally)  # the sum of the results
    lost: list[Row] = field(default_factory=list)  # the batches that no worker survived
    batches: int = 0  # the number of batches that are done or lost
    seconds: float = 0.0  # wall-clock time; the tally has the time that the workers spent
    interrupted: bool = False
    missing: list[Row] | None = None  # if there is a class list, its students who have no submission

    def run(
        self, items: Iterable[Item], *, batch: int | None = None, tell: Callable[[Sweep], None] | None = None
    ) -> Sweep:
        """Check every item, and call `tell` after each batch. After Ctrl-C the sweep keeps its results so far.

        `batch` fixes the number of items in a batch. Without it, the first batch has one item, and the time that each
        batch takes determines the size of the next.
        """
        start_time = time.monotonic()
        remaining_items = iter(items)
        next_size = batch or 1  # `batch` is a fixed number of items for each batch, or None to adapt that number

        def batches() -> Iterator[Batch]:
            """Cut each batch only when the engine asks for it, so that it gets the latest `next_size`."""
            for number in count(1):
                batch_items = tuple(islice(remaining_items, next_size))
                if not batch_items:
                    return
                yield Batch(number, batch_items)

        try:
            for result in self.engine.map_batches(self.work, batches()):
                self._add_result(result)
                # If this batch has checked any items, its speed gives the size of the next one.
                if not batch and isinstance(result, Done) and result.tally.done:
                    next_size = batch_size(result.tally)
                self.seconds = time.monotonic() - start_time
                if tell:  # the caller's callback for showing the progress
                    tell(self)
        except KeyboardInterrupt:
            self.interrupted = True
        self.seconds = time.monotonic() - start_time
        return self

    def _add_result(self, result: BatchResult) -> None:
        self.batches += 1
        if isinstance(result, Lost):  # no worker has survived this batch
            item_names = [KINDS[self.work.kind].name_of(item) for item in result.batch.items]
            self.lost.append({"batch": result.batch.number, "items": item_names, "why": result.why})
        else:
            self.tally.add(result.tally)

    @property
    def complete(self) -> bool:
        """Whether every item was checked."""
        return not self.lost and not self.interrupted

    @property
    def refuted(self) -> bool:
        """Whether any check has really failed. The tally's failures also list the checks that were inconclusive."""
        inconclusive_counters = (Ruling.UNDECIDED.value, Ruling.NOT_JUDGED.value, "unjudged")
        inconclusive = sum(self.tally.counters[name] for name in inconclusive_counters)
        return len(self.tally.failures) > inconclusive


def batch_size(last: Tally) -> int:
    """Choose the number of items that will take about TARGET_BATCH_SECONDS, judging by the last batch."""
    if not last.seconds:
        return MAX_BATCH_ITEMS
    size = round(TARGET_BATCH_SECONDS * last.done / last.seconds)
    return max(1, min(size, MAX_BATCH_ITEMS))
