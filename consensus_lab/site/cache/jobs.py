"""Long pieces of work that run beside the local server."""

import threading
from collections.abc import Callable
from concurrent.futures import Future

from consensus_lab.site.cache.workers import Worker, WorkerClosed


class Jobs:
    """Long pieces of work, each of which runs only once, in a thread with a worker of its own."""

    def __init__(self) -> None:
        self.closed = threading.Event()
        self._jobs: dict[object, Future[object]] = {}
        self._workers: list[Worker] = []
        self._threads: list[threading.Thread] = []
        self._lock = threading.Lock()

    def start[Result](
        self, name: object, work: Callable[[Worker], Result], *, in_background: bool = False
    ) -> Future[Result]:
        """Start some work in a thread with a worker of its own, unless a job of this name has been started before."""
        with self._lock:
            if self.closed.is_set():
                raise WorkerClosed
            if name not in self._jobs:
                self._jobs[name] = Future()
                worker = Worker(in_background=in_background)
                thread = threading.Thread(target=_run_job, args=(self._jobs[name], work, worker), daemon=True)
                self._workers.append(worker)
                self._threads.append(thread)
                thread.start()
            return self._jobs[name]  # type: ignore[return-value]

    def close(self) -> None:
        """End all jobs. Whoever is waiting for one of them gets WorkerClosed."""
        with self._lock:
            self.closed.set()
        for worker in self._workers:
            worker.close()
        for thread in self._threads:
            thread.join()


def _run_job[Result](result: Future[Result], work: Callable[[Worker], Result], worker: Worker) -> None:
    try:
        with worker:
            result.set_result(work(worker))
    except Exception as error:
        result.set_exception(error)
