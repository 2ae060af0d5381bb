"""Makes the parts that the cache lacks, in several worker processes, and the urgent ones first."""

import threading
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from functools import cache
from itertools import groupby
from typing import NamedTuple

from consensus_lab.check.engine.select_engine import available_cores
from consensus_lab.language.catalogue import translations
from consensus_lab.language.sentences import language, speak
from consensus_lab.site.cache.inputs import Inputs, current_stamp
from consensus_lab.site.cache.parts import Parts, make
from consensus_lab.site.cache.store import CacheKey, Made
from consensus_lab.site.cache.workers import Worker, WorkerClosed
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.sources import BuildFailed

MOST_WORKERS = 4
"""Each worker needs a few hundred megabytes, and repeats some of the others' work."""
BATCH_SIZE = 64
BATCH_SECONDS = 1.0
"""A worker hands back the rest of its batch after this time, so that an urgent part does not wait long for a worker."""
UNHURRIED = 4
"""Where no reader waits, a batch may take this many times as long. Each batch ends with a look at all input files."""

Progress = Callable[[int, int], object]
"""Is told how many parts are done, and how many there are in all."""


class Backlog(AbstractContextManager["Backlog"]):
    """The parts that are still to be made for one state of the inputs. Workers run only while there are any."""

    def __init__(self, contents: Contents, inputs: Inputs, progress: Progress, *, in_background: bool = False) -> None:
        self._contents = contents
        self._inputs = inputs
        self._progress = progress
        self._in_background = in_background
        self._changed = threading.Condition()  # guards all of the following
        self._waiting: dict[CacheKey, None] = {}  # an ordered set
        self._under_way: set[CacheKey] = set()
        self._done: set[CacheKey] = set()
        self._has_failed = False
        self._is_closed = False
        self._workers: dict[Worker, threading.Thread] = {}

    def add(self, parts: Iterable[CacheKey], *, urgent: bool = False) -> None:
        """Have these parts made, after all others or, if they are `urgent`, before them."""
        with self._changed:
            new = dict.fromkeys(part for part in _by_topic(parts) if not self._has_been_taken(part))
            self._waiting = new | self._waiting if urgent else self._waiting | new
            spare_cores = max(available_cores() - 1, 1)  # One core is left for the reader's browser.
            wanted_workers = min(spare_cores, MOST_WORKERS, len(self._waiting))
            while len(self._workers) < wanted_workers and not self._is_closed:
                worker = Worker(in_background=self._in_background)
                self._workers[worker] = threading.Thread(target=self._keep_busy, args=(worker,), daemon=True)
                self._workers[worker].start()

    def _has_been_taken(self, part: CacheKey) -> bool:
        return part in self._done or part in self._under_way

    def done(self) -> frozenset[CacheKey]:
        """Return the parts that the workers have finished with. If one of them is not in the cache, it has failed."""
        with self._changed:
            return frozenset(self._done)

    def is_empty(self) -> bool:
        """Return whether no part is left."""
        with self._changed:
            return not self._waiting and not self._under_way

    def wait(self, *, until_failure: bool = False) -> None:
        """Wait until no part is left, or, with `until_failure`, until one could not be made or stored."""
        with self._changed:
            while self._workers and not (until_failure and self._has_failed):
                self._changed.wait(0.5)  # On Windows, Ctrl-C cannot interrupt a wait without a timeout.

    def close(self) -> None:
        """Drop the remaining parts, and end the workers."""
        with self._changed:
            self._is_closed = True
            self._waiting.clear()
            workers = dict(self._workers)
        for worker, thread in workers.items():
            worker.close()
            thread.join()

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _keep_busy(self, worker: Worker) -> None:
        seconds = BATCH_SECONDS if self._in_background else UNHURRIED * BATCH_SECONDS
        with worker, suppress(WorkerClosed):
            while batch := self._next_batch(worker):
                try:
                    outcome = worker.call(make_batch, self._contents, self._inputs, batch, seconds)
                except BuildFailed:  # The package cannot be imported, or the process has died.
                    outcome = Outcome(len(batch), has_failed=True)
                self._finish_batch(batch, outcome)
        self._retire(worker)

    def _next_batch(self, worker: Worker) -> list[CacheKey]:
        """Take the first few topics. If there are none, retire the worker."""
        with self._changed:
            # When only a few parts are left, the other workers get their share.
            size = min(BATCH_SIZE, len(self._waiting) / len(self._workers))
            batch: list[CacheKey] = []
            for part in self._waiting:
                if len(batch) >= size and part.topic != batch[-1].topic:
                    break
                batch.append(part)
            for part in batch:
                del self._waiting[part]
            self._under_way.update(batch)
            if not batch:
                worker.close()
                self._retire(worker)  # This must happen under the same lock, or `add` might count on this worker.
            return batch

    def _retire(self, worker: Worker) -> None:
        with self._changed:
            self._workers.pop(worker, None)
            self._changed.notify_all()

    def _finish_batch(self, batch: list[CacheKey], outcome: Outcome) -> None:
        with self._changed:
            self._under_way.difference_update(batch)
            self._done.update(batch[: outcome.handled])
            self._has_failed |= outcome.has_failed
            if not self._is_closed:
                self._waiting = dict.fromkeys(batch[outcome.handled :]) | self._waiting
                self._progress(len(self._done), len(self._done) + len(self._under_way) + len(self._waiting))
            self._changed.notify_all()


def _by_topic(parts: Iterable[CacheKey]) -> list[CacheKey]:
    """Move each part up to the first one with the same topic, so that one worker makes them one after the other."""
    parts_by_topic: dict[tuple[str, ...], list[CacheKey]] = {}
    for part in parts:
        parts_by_topic.setdefault(part.topic, []).append(part)
    return [part for related_parts in parts_by_topic.values() for part in related_parts]


# -- inside a worker ---------------------------------------------------------------------------------------------------


class Outcome(NamedTuple):
    """What a worker has done with a batch."""

    handled: int  # how many parts, from the beginning of the batch
    has_failed: bool


def make_batch(contents: Contents, inputs: Inputs, batch: Sequence[CacheKey], seconds: float) -> Outcome:
    """Make and store the first topics of a batch, until these `seconds` are over."""
    parts = Parts(inputs)
    deadline = time.monotonic() + seconds
    made_parts: dict[CacheKey, Made] = {}
    handled = 0
    has_failed = False
    for _topic, related_parts in groupby(batch, key=lambda part: part.topic):
        for part in related_parts:
            handled += 1
            try:
                switch_to(part.language)
                if parts.is_missing(part):
                    made_parts[part] = make(part)
            except Exception:  # Whoever needs this part makes it again, and can then name the page with the mistake.
                has_failed = True
        if time.monotonic() > deadline:
            break
    is_stored = store_if_current(contents, parts, made_parts)
    return Outcome(handled, has_failed or not is_stored)


def store_if_current(contents: Contents, parts: Parts, made_parts: Mapping[CacheKey, Made]) -> bool:
    """Store parts that this worker has made, and return whether that was possible.

    The keys come from inputs that were read before this process started. If a file has been saved since then, we cannot
    tell which of its versions the process has seen, so nothing is stored.
    """
    if not made_parts:
        return True
    keys = {part: parts.key_of(part) for part in made_parts}
    if current_stamp(contents) != parts.inputs.stamp:
        return False
    try:
        for part, made in made_parts.items():
            parts.store.put(part, keys[part], made)
    except OSError:  # Without a cache, the site is only slower.
        return False
    return True


def switch_to(code: str) -> None:
    """Speak this language from now on."""
    if language() != code:
        speak(_translations_of(code), code)


@cache
def _translations_of(code: str) -> dict[str, str]:
    """A worker switches for every figure. It is replaced when a translation is edited, so it reads them only once."""
    return translations(code)
