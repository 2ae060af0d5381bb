"""The second processor: no write is applied or answered before it is on disk.

It provides the log records, and holds the writes back, in order, until their records are durable. (Apache:
SyncRequestProcessor.java, which also writes a batch with one fsync.)
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any

from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.processors.audit import Applier
from consensus_lab.zookeeper.core.requests import Request, Row
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.core.txns import encode_txn

Apply = Callable[[Row], None]
"""Applies a row of writes after they are on disk."""


class SyncRequestProcessor:
    """The writes that wait for the disk, in rows. The writes of a row are applied by the same function."""

    def __init__(self, next_processor: Applier) -> None:
        self._process = next_processor.process
        self._records: list[bytes] = []
        self._rows: deque[tuple[Apply, Row]] = deque()
        self._last: tuple[Apply | None, Row] = NO_ROW  # the last row, which may still grow

    def __len__(self) -> int:
        """The number of writes that wait for the disk."""
        return sum(len(row.writes) for _, row in self._rows)

    def process(self, request: Request) -> None:
        record = encode_txn(
            request.session_id,
            request.xid,
            request.zxid,
            request.now.wall,
            request.txn_type,
            request.txn,
            request.digest,
        )
        self.hold([record], request.connection, request.now, self._process, [request])

    def hold(
        self, records: list[bytes], connection: Connection | None, now: Now, apply: Apply, writes: list[Any]
    ) -> None:
        """Hold back writes that just arrived on this connection. `apply` gets them when their records are on disk."""
        self._records += records
        last, row = self._last
        if last is apply and row.connection is connection and row.now is now:
            row.writes += writes
        elif writes:
            self._last = opened = apply, Row(connection, now, writes)
            self._rows.append(opened)
        if connection is not None:
            connection.written += len(writes)

    def hold_reads(self, connection: Connection, now: Now, release: Apply) -> None:
        """Have the reads of this connection wait until all writes that are held back now are applied.

        A client that reconnects may have requested one of them on its previous connection, perhaps from another server.
        If it did not find its own write, it might repeat it. An empty row marks the place in the line.
        """
        if self._rows:
            self._last = NO_ROW
            self._rows.append((release, Row(connection, now, [])))
            connection.written += 1

    def take_records(self) -> list[bytes]:
        """Remove and return the records for the next fsync, in the order of their zxids."""
        records, self._records = self._records, []
        return records

    def durable(self, count: int) -> None:
        """Pass on the next `count` writes, which are now on disk."""
        while count:
            apply, row = self.next_row(count)
            count -= len(row.writes)
            apply(row)

    def release_reads(self) -> None:
        """Answer the reads that waited for the last of these writes, if there is no write behind them."""
        while self._rows and not self._rows[0][1].writes:
            apply, row = self._rows.popleft()
            apply(row)

    def next_row(self, most: int) -> tuple[Apply, Row]:
        """Take out the next writes that are applied by the same function, but not more than `most`."""
        self._last = NO_ROW
        apply, row = self._rows.popleft()
        if len(row.writes) > most:
            self._rows.appendleft((apply, Row(row.connection, row.now, row.writes[most:])))
            row = Row(row.connection, row.now, row.writes[:most])
        return apply, row


NO_ROW = None, Row(None, Now(0, 0), [])
