"""Delays requests while too many are in process. They wait in order until there are fewer.

Only active if request_throttle_max_requests is set. The queue holds parts of streams, not requests: everything that a
client sends together is processed together. Apache's stall time has no effect here, because no thread sleeps: waiting
parts continue as soon as they may. (Apache: RequestThrottler.java, Request.isStale.)
"""

from __future__ import annotations

from collections import deque
from typing import NamedTuple

from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics


class Part(NamedTuple):
    """A part of a client's stream, and its arrival time (ms on the monotonic clock)."""

    connection: Connection
    data: bytes
    came: int


class RequestThrottle:
    """The waiting parts. Callers pass the current number of requests in process."""

    def __init__(self, settings: Settings, metrics: Metrics) -> None:
        self.drops_stale = settings.request_throttle_drop_stale
        self._most = settings.request_throttle_most
        self._checks_connection = settings.stale_connection_check
        self._checks_latency = settings.stale_latency_check
        self._patience = settings.throttled_op_wait
        self._metrics = metrics
        self._waiting: deque[Part] = deque()

    def __len__(self) -> int:
        """The number of waiting parts."""
        return len(self._waiting)

    def stalls(self, in_process: int) -> bool:
        """Return whether new data must wait. It also waits if older data is waiting."""
        return 0 < self._most <= in_process or bool(self._waiting)

    def hold(self, connection: Connection, data: bytes, now: int) -> None:
        """Add a part to the queue."""
        self._metrics.counters["request_throttle_wait_count"].add()
        self._waiting.append(Part(connection, data, now))

    def free(self, in_process: int) -> Part | None:
        """Remove and return the next part that may continue, or None."""
        return self._waiting.popleft() if self._waiting and in_process < self._most else None

    def forget(self, connection: Connection) -> list[bytes]:
        """Remove the parts of a client that has disconnected.

        Returns them in order, or nothing if they are dropped as stale.
        """
        parts = [part.data for part in self._waiting if part.connection is connection]
        self._waiting = deque(part for part in self._waiting if part.connection is not connection)
        return [] if self._counts_as_dropped(self._checks_connection, len(parts)) else parts

    def is_stale(self, part: Part, now: int) -> bool:
        """Return whether a part waited longer than its session's timeout and is dropped.

        Its client must then be disconnected.
        """
        self._metrics.summaries["request_throttle_queue_time_ms"].add(now - part.came)
        return self._counts_as_dropped(self._checks_latency and now - part.came > part.connection.timeout, 1)

    def _counts_as_dropped(self, stale: bool, parts: int) -> bool:
        """Count these parts if they are stale. Returns whether to drop them."""
        name = "stale_requests_dropped" if self.drops_stale else "stale_requests"
        self._metrics.counters[name].add(parts * stale)
        return stale and self.drops_stale

    def is_late(self, part: Part, now: int) -> bool:
        """Return whether a part waited so long that its requests must be refused (throttled_op_wait_time)."""
        return 0 < self._patience < now - part.came
