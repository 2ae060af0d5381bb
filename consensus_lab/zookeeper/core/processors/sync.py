"""The second processor: no write is applied or answered before it is on disk.

It provides the log records, and holds the writes back, in order, until their records
are durable. (Apache: SyncRequestProcessor.java, which also writes many records with one
fsync.)
"""

from collections import deque
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.processors.audit import AuditRequestProcessor
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.requests import Batch, Request
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.txns import encode_txn
from consensus_lab.zookeeper.wire.jute import OutputArchive

Apply = Callable[[Batch], None]
"""Applies a batch of writes after they are on disk."""

NO_BATCH = None, Batch(None, Now(0, 0), [])
"""Stands in for the last batch when no further writes may be added to that batch."""


class SyncRequestProcessor:
    """The writes that wait for the disk, in batches. One function applies all writes of
    a batch.
    """

    archive_class = OutputArchive  # encodes the transactions, and may be a student's

    def __init__(
        self, next_processor: FinalRequestProcessor | AuditRequestProcessor
    ) -> None:
        self._process = next_processor.process
        self._records: list[bytes] = []  # those that `take_records` has not returned
        # The waiting writes in order, each batch with the function that applies it.
        self._batches: deque[tuple[Apply, Batch]] = deque()
        # The last of those batches, as long as writes may be added to it.
        self._last: tuple[Apply | None, Batch] = NO_BATCH

    def __len__(self) -> int:
        """The number of writes that wait for the disk."""
        return sum(len(batch.writes) for _, batch in self._batches)

    def process(self, request: Request) -> None:
        """Encode a request's transaction, and hold it back until that is on disk."""
        record = encode_txn(
            request.session_id,
            request.xid,
            request.zxid,
            request.now.wall,
            request.txn_type,
            request.txn,
            request.digest,
            self.archive_class,
        )
        if recording.recorder:
            recording.recorder.transaction_made(request, record)
        self.hold([record], request.connection, request.now, self._process, [request])

    def hold(
        self,
        records: list[bytes],
        connection: Connection | None,
        now: Now,
        apply: Apply,
        writes: list[Any],
    ) -> None:
        """Hold back new writes until their `records` are on disk. Then call `apply`."""
        self._records += records
        # Writes that were read from a socket together share the same object `now`.
        last_apply, last_batch = self._last
        if (
            last_apply is apply
            and last_batch.connection is connection
            and last_batch.now is now
        ):
            # These writes arrived together with those of the last batch.
            last_batch.writes += writes
        elif writes:
            entry = (apply, Batch(connection, now, writes))
            self._batches.append(entry)
            self._last = entry
        if connection is not None:
            connection.written += len(writes)  # its later reads wait for these writes

    def hold_reads(self, connection: Connection, now: Now, release: Apply) -> None:
        """Make a connection's reads wait until all writes held back so far are applied.

        A client that reconnects may have sent one of those writes on its previous
        connection, perhaps through another server. If it did not find its own write, it
        might repeat it.
        """
        if self._batches:
            # An empty batch marks the place in the queue. It counts as one write of the
            # connection, so that reads wait for it.
            self._last = NO_BATCH
            self._batches.append((release, Batch(connection, now, [])))
            connection.written += 1

    def take_records(self) -> list[bytes]:
        """Remove and return the records for the next fsync, ordered by zxid."""
        records, self._records = self._records, []
        return records

    def durable(self, count: int) -> None:
        """Pass on the next `count` writes, which are now on disk."""
        while count:
            apply, batch = self.next_batch(count)
            count -= len(batch.writes)
            apply(batch)

    def next_batch(self, most: int) -> tuple[Apply, Batch]:
        """Remove and return the oldest batch, with the function that applies it.

        If the batch has more than `most` writes, the others stay in the queue. The
        empty batches of `hold_reads` are never returned. Instead, the function for the
        write before them also releases their reads.
        """
        self._last = NO_BATCH  # later writes must begin a new batch
        batches = self._batches
        apply, batch = batches.popleft()
        if len(batch.writes) > most:
            remainder = Batch(batch.connection, batch.now, batch.writes[most:])
            batches.appendleft((apply, remainder))
            return apply, Batch(batch.connection, batch.now, batch.writes[:most])

        marks = []
        while batches and not batches[0][1].writes:
            marks.append(batches.popleft())
        if marks:
            return partial(self._apply_before_reads, apply, marks), batch
        return apply, batch

    def _apply_before_reads(
        self, apply: Apply, marks: Iterable[tuple[Apply, Batch]], batch: Batch
    ) -> None:
        apply(batch)
        self.release_reads(marks)

    def release_reads(self, marks: Iterable[tuple[Apply, Batch]] = ()) -> None:
        """Answer the reads that wait for these empty batches of `hold_reads`."""
        for release, mark in marks:
            release(mark)

    next_row = next_batch  # Stored answers to lesson 15 call it by this name.
