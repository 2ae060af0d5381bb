"""Collects a server's metrics without adding work to each request: it counts batches, and reads other parts' counts.

In Apache's server, requests go from thread to thread, and each queue between two threads is measured. This server has
only one queue, in front of the disk. For the others it reports a waiting time of 0 ms. (Apache: ServerMetrics.java, and
the places that add to its metrics: SyncRequestProcessor.java, ServerStats.java ...)
"""

import time
from collections import Counter, deque
from functools import partial

from consensus_lab.zookeeper.core.acl import EnsembleProvider
from consensus_lab.zookeeper.core.quota import Excess
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics
from consensus_lab.zookeeper.serve.service import Service
from consensus_lab.zookeeper.wire.opcodes import EventType

ALWAYS_ZERO = (
    "prep_process_time",
    "prep_processor_queue_size",
    "prep_processor_queue_time_ms",
    "proposal_process_time",
)
"""The summaries for queues of Apache's server that do not exist here. Every request adds a 0 to them."""

WAITS = ("updatelatency", "propagation_latency", "sync_processor_queue_and_flush_time_ms")
"""The summaries of the time from the arrival of a write until it is durable."""

MOST_UNSUMMARIZED = 128
"""The measurements of this many batches are added to the summaries together, unless the metrics are shown earlier.

A lone write adds to nine summaries, and that code runs several times as fast in a loop, from the processor's caches.
"""

WATCH_COUNTS = {
    EventType.NodeCreated: "node_created_watch_count",
    EventType.NodeDeleted: "node_deleted_watch_count",
    EventType.NodeDataChanged: "node_changed_watch_count",
    EventType.NodeChildrenChanged: "node_children_watch_count",
}


class Observation:
    """Collects the metrics of one server.

    Some are not updated for each request, but only in bulk by `settle`, which is called before the metrics are shown.
    """

    def __init__(self, metrics: Metrics, service: Service) -> None:
        self._metrics = metrics
        self._service = service
        self.waits: tuple[str, ...] = WAITS  # the names of the summaries that get each write's waiting time
        # The batches of writes that are not durable yet, the oldest first: each one's size, and when it was submitted.
        self._pending_batches: deque[tuple[int, float]] = deque()
        self._writes_since_settle = 0
        # The measurements that are not in the summaries yet.
        self._fsyncs: list[tuple[int, float]] = []  # the arguments of `fsynced`
        self._waited: list[tuple[int, float, float]] = []  # a number of writes, their wait in seconds, and fsync_ms
        # The core's own counts, as of the last `settle`.
        self._settled_requests = 0
        self._settled_closes = 0
        self._quota_rejections: Counter[str] = Counter()  # writes over a hard quota, by the first name in their path
        self._next_quota_warning = 0.0  # no warning is logged before this time on the monotonic clock
        metrics.settle = self.settle
        metrics.gauge_sets["quota_exceeded_error_per_namespace"] = lambda: self._quota_rejections
        self._derive_counters()

    def _derive_counters(self) -> None:
        """Connect the counters to the numbers that other parts of the server keep anyway."""
        service = self._service
        derive = self._metrics.derive
        derive("prep_processor_request_queued", lambda: service.core.received)
        derive("outstanding_changes_queued", lambda: service.core.last_zxid)  # all changes of a write count as one
        derive("outstanding_changes_removed", lambda: service.core.database.tree.last_processed_zxid)
        derive("stale_sessions_expired", lambda: service.core.expired_sessions)
        derive("large_requests_rejected", lambda: service.core.large.rejected)
        derive("throttled_ops", lambda: service.core.throttled)
        derive("stale_replies", lambda: service.core.unheard)  # writes whose clients left before the reply
        for verdict in ("success", "fail", "skip"):
            derive(f"ensemble_auth_{verdict}", partial(self._count_ensemble_checks, verdict))
        derive("response_packet_cache_misses", lambda: service.core.remade_replies)  # getData with no cached answer
        derive("response_bytes", lambda: service.delivered - service.event_bytes)
        derive("watch_bytes", lambda: service.event_bytes)

    # -- events ------------------------------------------------------------------------------------------------------

    def watch(self, core: Server) -> None:
        """Collect the metrics of this core, the object that processes requests, from now on.

        Call `settle` before replacing the previous core.
        """
        self._settled_requests = core.received
        self._settled_closes = core.closed_sessions
        # Set the hooks that the core calls when watches fire (`heard`), and when a write exceeds a quota (`exceeded`).
        for watches in (core.database.tree.data_watches, core.database.tree.child_watches):
            watches.heard = self._on_watches_triggered
        core.authority.exceeded = self._on_quota_exceeded

    def _on_quota_exceeded(self, path: str, excess: Excess) -> None:
        """Count a write over a quota. Log it at most once a second, because a client may try again and again."""
        if excess.hard:
            namespace = path.split("/")[1]
            self._quota_rejections[namespace] += 1
        if time.monotonic() >= self._next_quota_warning:
            self._next_quota_warning = time.monotonic() + 1
            limit_kind = "hard" if excess.hard else "soft"
            LOG.warning(
                "quota exceeded: %s [%s %d, %s limit %d]", path, excess.kind, excess.value, limit_kind, excess.limit
            )

    def _on_watches_triggered(self, event: EventType, watchers: int) -> None:
        self._metrics.summaries[WATCH_COUNTS[event]].add(watchers)

    def submitted(self, count: int) -> None:
        """Record that `count` more writes are waiting for the disk."""
        self._pending_batches.append((count, time.monotonic()))

    def fsynced(self, count: int, fsync_ms: float) -> None:
        """Record an fsync of `count` transactions."""
        self._fsyncs.append((count, fsync_ms))
        if len(self._fsyncs) >= MOST_UNSUMMARIZED:
            self._summarize_fsyncs()

    def durable(self, count: int, fsync_ms: float = 0) -> None:
        """Record that the oldest `count` pending writes are durable, and how long each of them has waited.

        In an ensemble, writes are durable when a quorum has them. Then `fsync_ms` is 0, and all of their time counts as
        time in the queue.
        """
        now = time.monotonic()
        pending = self._pending_batches
        self._writes_since_settle += count
        # The writes may span several submitted batches, and may end in the middle of one.
        while count:
            batch_size, submitted_at = pending.popleft()
            finished = min(batch_size, count)
            count -= finished
            if finished < batch_size:
                pending.appendleft((batch_size - finished, submitted_at))
            self._waited.append((finished, now - submitted_at, fsync_ms))
        if len(self._waited) >= MOST_UNSUMMARIZED:
            self._summarize_waits()

    def abandon(self) -> None:
        """Forget the pending writes: this server has lost its leader, so they will not become durable here."""
        self._pending_batches.clear()
        self._summarize_waits()  # its next role may have other `waits`

    # -- metrics -------------------------------------------------------------------------------------------------------

    def _summarize_fsyncs(self) -> None:
        summaries = self._metrics.summaries
        for count, fsync_ms in self._fsyncs:
            summaries["sync_processor_batch_size"].add(count)
            summaries["sync_processor_queue_flush_time_ms"].add(int(fsync_ms))
            summaries["fsynctime"].add(int(fsync_ms))
            self._metrics.counters["sync_processor_request_queued"].add(count)
        self._fsyncs.clear()

    def _summarize_waits(self) -> None:
        summaries = self._metrics.summaries
        for count, seconds, fsync_ms in self._waited:
            waited_ms = int(seconds * 1000)
            for name in self.waits:
                summaries[name].add(waited_ms, count)
            queued_ms = max(waited_ms - int(fsync_ms), 0)
            summaries["sync_processor_queue_time_ms"].add(queued_ms, count)
            summaries["sync_processor_queue_size"].add(count)
        self._waited.clear()

    def settle(self) -> None:
        """Update the summaries for the requests that have arrived since the last call.

        Apache's server measures how long each request waits in queues that this server does not have. So that
        dashboards still show the right counts, this adds a waiting time of 0 for each request.
        """
        self._summarize_fsyncs()
        self._summarize_waits()
        core = self._service.core
        new_writes = self._writes_since_settle
        new_requests = core.received - self._settled_requests
        new_closes = core.closed_sessions - self._settled_closes
        new_reads = max(new_requests - new_writes, 0)
        self._writes_since_settle = 0
        self._settled_requests = core.received
        self._settled_closes = core.closed_sessions

        summaries = self._metrics.summaries
        # Apache's server measures waits that do not exist here. Add a 0 for each request, so that the counts are right.
        for name in ALWAYS_ZERO:
            summaries[name].add(0, times=new_requests)
        if not self._service.throttles:
            summaries["request_throttle_queue_time_ms"].add(0, times=new_requests)
        summaries["readlatency"].add(0, times=new_reads)
        summaries["sync_process_time"].add(0, times=new_writes)
        summaries["close_session_prep_time"].add(0, times=new_closes)

    def _count_ensemble_checks(self, verdict: str) -> int:
        """Return how often the check of a client's ensemble name has had this result."""
        provider = self._service.core.settings.providers.get("ensemble")
        return provider.verdicts[verdict] if isinstance(provider, EnsembleProvider) else 0
