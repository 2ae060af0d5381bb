"""Group commit: one thread writes and fsyncs a batch of transactions, while the event loop collects the next batch.

The longer an fsync takes, the more transactions share the next one. The loop is notified about durable transactions in
their order. After the first failure the thread writes nothing more: it is unknown what is on the disk, so nothing may
be acknowledged.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from contextlib import suppress
from queue import SimpleQueue

from consensus_lab.zookeeper.serve.errors import DiskError
from consensus_lab.zookeeper.serve.storage.txn_log_file import LogFile

ROLL = object()
STOP = object()


class GroupCommit:
    """The thread that writes the log. It calls `durable(count, bytes)` and `failed(error)` on the event loop."""

    def __init__(
        self, log: LogFile, durable: Callable[[int, int], None], failed: Callable[[DiskError], None], most: int = 1000
    ) -> None:
        self._log = log
        self._durable = durable
        self._failed = failed
        self._most = most or 1 << 30  # transactions in one batch; 0: no limit
        self._queue: SimpleQueue[object] = SimpleQueue()
        self._loop = asyncio.get_running_loop()
        self._thread = threading.Thread(target=self._run, name="SyncThread", daemon=True)
        self._thread.start()

    def submit(self, bodies: list[bytes]) -> None:
        """Write these transactions with the next batch."""
        self._queue.put(bodies)

    def roll(self) -> None:
        """Write all later transactions into a new file."""
        self._queue.put(ROLL)

    def stop(self) -> None:
        """Write the submitted transactions and end the thread. Returns when it has ended."""
        self._queue.put(STOP)
        self._thread.join()
        self._log.close()

    # -- the thread ------------------------------------------------------------------------------------------------

    def _run(self) -> None:
        order: object = None
        while order is not STOP:
            batch: list[bytes] = []
            order = self._gather(batch)
            if batch and not self._write(batch):
                return
            if order is ROLL:
                self._log.roll()

    def _gather(self, batch: list[bytes]) -> object:
        """Wait for at least one item, and take all that are there.

        Returns the order (ROLL or STOP) that ended the batch, or None.
        """
        taken = self._queue.get()
        while isinstance(taken, list):
            batch += taken
            if len(batch) >= self._most or self._queue.empty():
                return None
            taken = self._queue.get()
        return taken

    def _write(self, batch: list[bytes]) -> bool:
        try:
            written = self._log.append(batch)
        except Exception as error:  # after any error the batch is not durable, and no other code would notice
            self._tell(self._failed, error if isinstance(error, DiskError) else DiskError(f"the log: {error!r}"))
            return False
        self._tell(self._durable, len(batch), written)
        return True

    def _tell(self, whom: Callable[..., None], *what: object) -> None:
        with suppress(RuntimeError):  # the loop has ended, so nobody needs the result
            self._loop.call_soon_threadsafe(whom, *what)
