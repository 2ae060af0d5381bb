"""Limits the size of the data directory: takes snapshots when the log has grown, and purges old files.

A snapshot is due after more than half of snapCount transactions, plus a random part of the other half, so that the
servers of an ensemble do not all write their snapshots at once. The same holds for the size of the log. (Apache:
SyncRequestProcessor.java, DatadirCleanupManager.java, PurgeTxnLog.java.)
"""

import asyncio
import random
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.errors import ServeError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics
from consensus_lab.zookeeper.serve.storage import snappy
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir, zxid_of
from consensus_lab.zookeeper.serve.storage.snapshot_file import Style, looks_complete, write_in_background

MIN_SNAPSHOTS_KEPT = 3  # purging always keeps at least this many snapshots, even if the setting is lower
MIN_SNAP_COUNT = 2  # a lower snapCount is raised to this

COUNTER_MASK = 0xFFFFFFFF  # the lower half of a zxid, which counts the transactions of its epoch


class SnapshotRule:
    """Counts logged transactions, and decides when a snapshot is due."""

    def __init__(self, snap_count: int, size_limit: int, draw: Callable[[], float] = random.random) -> None:
        """`size_limit` is in bytes, where 0 or less means no limit. `draw` returns a random number from 0 to 1."""
        self._snap_count = max(snap_count, MIN_SNAP_COUNT)
        self._size_limit = size_limit
        self._draw = draw
        self.begin()

    def begin(self) -> None:
        """Start counting from zero, towards a new random limit."""
        self._logged_txns = 0
        self._logged_bytes = 0
        half_count = self._snap_count // 2
        half_size = self._size_limit // 2
        # `_draw` returns a random number from 0 to 1, so each limit lies in the upper half of its setting.
        self._txn_limit = half_count + int(self._draw() * half_count)
        self._byte_limit = half_size + int(self._draw() * half_size)

    def is_due(self, txns: int, written: int) -> bool:
        """Count newly logged transactions and their bytes. Return whether a snapshot is due."""
        self._logged_txns += txns
        self._logged_bytes += written
        if self._logged_txns > self._txn_limit:
            return True
        return self._size_limit > 0 and self._logged_bytes > self._byte_limit


class Snapshots:
    """Writes snapshots while the server runs, one at a time."""

    def __init__(self, folder: DataDir, settings: Settings, metrics: Metrics) -> None:
        self.last = (-1, -1)  # the zxid of the newest snapshot, and its time in seconds since 1970
        self._folder = folder
        compression = settings.snapshot_compression
        if compression == "snappy":
            snappy.require()  # fails at the start if that library is not installed
        suffix = f".{compression}" if compression else ""
        self.style = Style(suffix, digest=settings.digest_enabled, last_zxid=settings.serialize_last_zxid)
        self._metrics = metrics
        self._thread = ThreadPoolExecutor(1, thread_name_prefix="Snapshot Thread")
        self._running: asyncio.Task[tuple[Path, int]] | None = None

    def begin(self, database: Database, last: int | None = None) -> None:
        """Start a snapshot as `take` does, unless one is being written. A failure is only logged."""
        if self._running is not None and not self._running.done():
            LOG.info("snapshot: skipped, because the last one is still being written")
            return
        self._running = asyncio.create_task(self.take(database, last))
        self._running.add_done_callback(self._report_failure)

    async def take(self, database: Database, last: int | None = None) -> tuple[Path, int]:
        """Take a snapshot, and return its path and its zxid. Raises OSError or ServeError.

        A snapshot is named after the tree's zxid. But when a leader begins an epoch, that zxid gets the counter 0, and
        belongs to no transaction. The name then comes from the argument `last`, the zxid of the last real one.
        """
        zxid = database.tree.last_processed_zxid
        if last is not None and zxid & COUNTER_MASK == 0:
            zxid = last
        began = time.monotonic()
        path = await write_in_background(self._folder, database, zxid, self.style, self._thread)
        duration_ms = int((time.monotonic() - began) * 1000)
        self._metrics.summaries["snapshottime"].add(duration_ms)
        self.note(path)
        LOG.info("snapshot: %s written in %d ms", path, duration_ms)
        return path, zxid

    def note(self, path: Path) -> None:
        """Remember this snapshot, which was just written or read, as the newest."""
        self.last = (zxid_of(path), int(path.stat().st_mtime))

    async def settle(self) -> None:
        """Wait until no snapshot is being written."""
        if self._running is not None:
            await asyncio.wait([self._running])

    async def stop(self) -> None:
        """Abort a snapshot that is being written. The next start replays a longer log instead."""
        if self._running is not None:
            self._running.cancel()
        await self.settle()
        self._thread.shutdown()

    def _report_failure(self, task: asyncio.Task[tuple[Path, int]]) -> None:
        """Log why a background snapshot failed, if it did. The server can go on, because the log has every write."""
        if task.cancelled():
            return
        error = task.exception()
        if isinstance(error, OSError | ServeError):
            self._metrics.counters["snapshot_error_count"].add()
            LOG.info("snapshot: not written: %s", error)
        elif error is not None:
            raise error  # anything else is a bug, for which the event loop's handler stops the server


def purge(folder: DataDir, keep: int) -> list[Path]:
    """Keep the newest `keep` complete snapshots and the logs that they need, and delete all older files.

    Returns the deleted paths.
    """
    complete_snapshots = [file for file in folder.snapshots() if looks_complete(file.path)]
    kept = complete_snapshots[:keep]
    if not kept:
        return []
    oldest_kept = kept[-1]
    return folder.purge(oldest_kept.zxid)
