"""The engines that do a sweep's work: in this process, or in a pool of processes. `cluster` adds a Dask cluster.

An engine takes batches as long as it has room for them, and returns their results in any order. If a worker dies, the
unfinished batches are repeated one at a time, to find the batch that killed it. A batch that kills its worker three
times is given up and reported.
"""

import multiprocessing
import os
import signal
from collections import Counter
from collections.abc import Generator, Iterable, Iterator
from concurrent.futures import FIRST_COMPLETED, BrokenExecutor, Future, ProcessPoolExecutor, wait
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import chain, islice
from typing import Protocol

from consensus_lab.check.engine.select_engine import available_cores
from consensus_lab.course.sweep.kinds import perform
from consensus_lab.course.sweep.work import Batch, BatchResult, Done, Lost, Row, Tally, Work
from consensus_lab.language.escaping import guard_streams
from consensus_lab.net.platforms.processes import ctrl_c_held_back

TRIES = 3
"""A batch is given up when it has killed its worker this many times."""
BATCHES_PER_WORKER = 2
"""This many batches are running or queued for each worker, so that no worker has to wait for its next one."""


class Engine(Protocol):
    """Something that checks batches. `str(engine)` names it for the user."""

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        """Yield the result of each batch, in any order. Take the next one from `batches` only when there is room."""


@dataclass(frozen=True)
class Serial:
    """Checks the batches in this process, one after another."""

    def __str__(self) -> str:
        return "this process"

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        for batch in batches:
            result = perform(work.kind, work.common, list(batch.items))
            yield Done(batch, Tally.of_json(result))


@dataclass
class Pool:
    """Checks the batches in several processes on this machine, by default one for each core."""

    workers: int = field(default_factory=available_cores)

    def __str__(self) -> str:
        return "1 process" if self.workers == 1 else f"{self.workers} processes"

    def map_batches(self, work: Work, batches: Iterable[Batch]) -> Iterator[BatchResult]:
        """Yield the result of each batch. If a worker dies, find the batch that killed it, and then continue."""
        waiting = iter(batches)
        max_in_flight = BATCHES_PER_WORKER * self.workers
        while True:
            unfinished = yield from self._run_until_a_worker_dies(work, waiting, max_in_flight)
            if not unfinished:
                return
            yield from self._retry_one_at_a_time(work, unfinished)

    def _retry_one_at_a_time(self, work: Work, suspects: list[Batch]) -> Iterator[BatchResult]:
        """Repeat the batches that were unfinished when a worker died, one at a time, to find the one that kills it."""
        waiting: Iterator[Batch] = iter(suspects)
        deaths: Counter[int] = Counter()  # by the number of the batch
        while True:
            unfinished = yield from self._run_until_a_worker_dies(work, waiting, max_in_flight=1)
            if not unfinished:
                return
            culprit = unfinished[0]
            deaths[culprit.number] += 1
            if deaths[culprit.number] < TRIES:
                waiting = chain(unfinished, waiting)  # Try the same batch again next.
            else:
                yield Lost(culprit, f"it killed its worker {TRIES} times")

    def _run_until_a_worker_dies(
        self, work: Work, waiting: Iterator[Batch], max_in_flight: int
    ) -> Generator[Done, None, list[Batch]]:
        """Check batches in a new pool of processes and yield their results, until none is left or a worker dies.

        When a worker dies, Python breaks the whole pool. The generator then returns the batches that were unfinished.
        """
        in_flight: dict[Future[Row], Batch] = {}
        unfinished: list[Batch] = []
        with safe_import_path(), _process_pool(self.workers) as pool:
            while True:
                is_pool_broken = bool(unfinished)
                room = 0 if is_pool_broken else max_in_flight - len(in_flight)
                for batch in islice(waiting, room):
                    try:
                        # This may start a worker, which cannot ignore Ctrl-C until its Python code runs.
                        with ctrl_c_held_back():
                            future = pool.submit(perform, work.kind, work.common, list(batch.items))
                            in_flight[future] = batch
                    except BrokenExecutor:
                        unfinished.append(batch)
                if not in_flight:
                    return unfinished

                for future in wait(in_flight, return_when=FIRST_COMPLETED).done:
                    batch = in_flight.pop(future)
                    try:
                        yield Done(batch, Tally.of_json(future.result()))
                    except BrokenExecutor:
                        unfinished.append(batch)


@contextmanager
def safe_import_path() -> Iterator[None]:
    """Give the option -P to the workers that start in this block, as `python_command` does for other children.

    `multiprocessing` builds a worker's command itself. The worker imports some standard modules before it gets our
    import path, and would take a student's socket.py or random.py from the working folder.
    """
    if os.environ.get("PYTHONSAFEPATH"):
        yield
        return
    os.environ["PYTHONSAFEPATH"] = "1"
    try:
        yield
    finally:
        os.environ.pop("PYTHONSAFEPATH", None)


@contextmanager
def _process_pool(worker_count: int) -> Iterator[ProcessPoolExecutor]:
    """Provide a pool of workers. If the block ends with an exception such as Ctrl-C, they are terminated at once."""
    unrelated_children = set(multiprocessing.active_children())
    pool = ProcessPoolExecutor(worker_count, multiprocessing.get_context("spawn"), initializer=_prepare_worker)
    try:
        yield pool
    except BaseException:
        # `shutdown` would wait for the running batches, and after `terminate_workers` it would not wait at all.
        workers = set(multiprocessing.active_children()) - unrelated_children
        for worker in workers:
            worker.terminate()
        raise
    finally:
        pool.shutdown(cancel_futures=True)


def _prepare_worker() -> None:
    """Set up a new worker. It ignores Ctrl-C, because the process that started the sweep handles that and ends it."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    guard_streams()  # a user's rules may print control characters
