"""The transaction log on disk: appends batches, preallocates zeros, rolls to new files, and truncates the log.

A single thread writes it (`GroupCommit`). A failed fsync is never tried again: the kernel may have dropped the pages,
and would then report success (Rebello et al., 2020). This module does not depend on the meaning of the transactions.
"""

import asyncio
import os
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from queue import SimpleQueue
from time import monotonic

from consensus_lab.net.platforms.disk import datasync, delete, fsync, open_file, resize, write_all
from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.txn_log_format import HEADER, Entry, end_of, entry, padded_size, read_entries, zxid_of
from consensus_lab.zookeeper.serve.errors import DiskError
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir, make_durable


class LogFile:
    """The log that is being written. Each file is created for its first transaction, and named after its zxid."""

    def __init__(self, folder: DataDir, *, block: int = 65_536 * 1024, limit: int = -1, sync: bool = True) -> None:
        self._folder = folder
        self._block = block  # how many bytes of zeros are preallocated at a time
        self._limit = limit  # a new file begins after this many bytes; 0 or less means no limit
        self._sync = sync  # False skips the fsync, as forceSync=no asks
        self._file = -1  # the descriptor of the current file, or -1 if none is open
        self._path = ""  # of the current file
        self._position = 0  # where the next transaction goes
        self._size = 0  # how far the file has been preallocated
        self.last_sync_ms = 0.0

    def append(self, bodies: Sequence[bytes]) -> int:
        """Make these transactions durable with one write and one fsync. Returns the bytes written; raises DiskError."""
        try:
            if self._file < 0:  # no file is open
                self._begin(zxid_of(bodies[0]))
            data = entry(*bodies)  # encodes each transaction with its checksum and length
            self._preallocate()
            self._write(data)
            self._make_durable()
        except OSError as error:
            raise DiskError(f"{self._folder.log_dir}: cannot write the log: {error.strerror}") from error
        if recording.recorder:
            offset = self._position - len(data)
            sync_ms = self.last_sync_ms if self._sync else None
            recording.recorder.log_written(self._path, offset, bodies, sync_ms, by=LogFile.append)
        has_size_limit = self._limit > 0
        if has_size_limit and self._position > self._limit:
            self.roll()
        return len(data)

    def roll(self) -> None:
        """Close the file. The next transaction begins a new one."""
        if self._file >= 0:
            os.close(self._file)
            self._file = -1

    close = roll

    def _begin(self, zxid: int) -> None:
        """Create a file with only a header.

        An old file with this name is overwritten: its transactions were never acknowledged.
        """
        path = self._folder.log_named(zxid)
        self._path = str(path)
        self._file = open_file(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
        self._position = 0
        self._size = 0
        self._write(HEADER)
        self._size = self._position  # nothing is preallocated yet, so the file ends after its header
        make_durable(self._folder.log_dir)  # or a power failure could lose the file's name, and so the whole file

    def _preallocate(self) -> None:
        """Extend the file with zeros ahead of time, because an fsync is faster if the file's size does not change.

        The zeros may be sparse, as with Apache.
        """
        size = padded_size(self._position, self._size, self._block)
        if size != self._size:
            resize(self._file, size)
            self._size = size

    def _write(self, data: bytes) -> None:
        write_all(self._file, data)
        self._position += len(data)

    def _make_durable(self) -> None:
        began = monotonic()
        if self._sync:
            datasync(self._file)
        self.last_sync_ms = (monotonic() - began) * 1000


def entries_of(path: Path, after: int = 0) -> Iterator[Entry]:
    """Yield the entries of a file after a zxid, reading it piece by piece. Raises LogError or OSError.

    This avoids mmap, because on a full tmpfs, reading a hole in the file would kill the server with SIGBUS.
    """
    with path.open("rb") as file:

        def read(offset: int, count: int) -> bytes:
            file.seek(offset)
            return file.read(count)

        yield from read_entries(read, after)


def truncate(folder: DataDir, zxid: int) -> None:
    """Delete all transactions after `zxid`. A leader asks for this (TRUNC) if they were never committed.

    The newest file is deleted first. So if a crash interrupts this, the log is shorter, but it has no gap.
    """
    log_to_shorten, *newer_logs = folder.logs_after(zxid)
    for log in reversed(newer_logs):
        delete(log.path)
        make_durable(folder.log_dir)
    new_size = end_of(entries_of(log_to_shorten.path), zxid)  # the offset at which the entries up to `zxid` end
    with open(log_to_shorten.path, "r+b") as file:
        file.truncate(new_size)
        fsync(file.fileno())


# -- group commit ------------------------------------------------------------------------------------------------------
# One thread writes and fsyncs a batch of transactions, while the event loop collects the next batch.
#
# The longer an fsync takes, the more transactions share the next one. The loop is notified about durable transactions
# in their order. After the first failure the thread writes nothing more: it is unknown what is on the disk, so nothing
# may be acknowledged.

# Besides lists of transactions, the thread's queue carries these two commands.
ROLL = object()
STOP = object()

UNLIMITED = 1 << 30  # more transactions than any batch will have


class GroupCommit:
    """The thread that writes the log. It calls `durable(count, bytes)` and `failed(error)` on the event loop."""

    def __init__(
        self,
        log: LogFile,
        durable: Callable[[int, int], None],
        failed: Callable[[DiskError], None],
        max_batch_size: int = 1000,
    ) -> None:
        self._log = log
        self._durable = durable
        self._failed = failed
        self._max_batch_size = max_batch_size or UNLIMITED  # in transactions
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
        """Collect transactions into a batch, and write it when it is full, the queue is empty, or a command comes."""
        batch: list[bytes] = []
        item: object = None
        while item is not STOP:
            item = self._queue.get()
            if isinstance(item, list):  # transactions, and not one of the commands ROLL and STOP
                batch += item
                if len(batch) < self._max_batch_size and not self._queue.empty():
                    continue
            try:
                if batch:
                    bytes_written = self._log.append(batch)
                    self._call_on_loop(self._durable, len(batch), bytes_written)  # reports the durable batch
            except Exception as error:  # after any error the batch is not durable, and no other code would notice
                disk_error = error if isinstance(error, DiskError) else DiskError(f"the log: {error!r}")
                self._call_on_loop(self._failed, disk_error)  # reports the error
                return
            batch = []
            if item is ROLL:
                self._log.roll()

    def _call_on_loop(self, callback: Callable[..., None], *arguments: object) -> None:
        with suppress(RuntimeError):  # the loop has ended, so nobody needs the result
            self._loop.call_soon_threadsafe(callback, *arguments)
