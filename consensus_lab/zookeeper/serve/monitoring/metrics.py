"""The metrics of a server under Apache's names: counters, summaries, and gauges that are read when they are shown.

All names of Apache's server exist here, so that every dashboard finds its metrics. Those of ensembles stay at 0 on a
standalone server. `four_letter.py` (``mntr``), `admin.py` and `prometheus.py` format them. (Apache: ServerMetrics.java,
ServerStats.java, metric/AvgMinMaxCounter.java, metric/AvgMinMaxPercentileCounter.java.)
"""

from collections import deque
from collections.abc import Callable, Iterator, Mapping
from decimal import ROUND_HALF_UP, Decimal

Number = int | float

COUNTERS = """
snapshot_error_count snapshot_rate_limited_count restore_error_count restore_rate_limited_count looking_count
diff_count snap_count commit_count connection_request_count connection_rejected bytes_received_count
unrecoverable_error_count add_dead_watcher_stall_time dead_watchers_queued dead_watchers_cleared
response_packet_cache_hits response_packet_cache_misses response_packet_get_children_cache_hits
response_packet_get_children_cache_misses ensemble_auth_success ensemble_auth_fail ensemble_auth_skip
prep_processor_request_queued outstanding_changes_queued outstanding_changes_removed revalidate_count
connection_drop_count connection_revalidate_count sessionless_connections_expired stale_sessions_expired
request_commit_queued throttled_ops learner_proposal_received_count learner_commit_received_count
sync_processor_request_queued proposal_count quit_leading_due_to_disloyal_voter stale_requests
stale_requests_dropped stale_replies request_throttle_wait_count large_requests_rejected digest_mismatches_count
unsuccessful_handshake insecure_admin_count tls_handshake_exceeded cnxn_closed_without_zk_server_running
skip_learner_request_to_next_processor_count requests_not_forwarded_to_commit_processor response_bytes
watch_bytes
"""
"""Counters, which only grow, with their names in ServerMetrics.java."""

SUMMARIES = """
fsynctime snapshottime restore_time dbinittime follower_sync_time observer_sync_time election_time
connection_token_deficit inflight_snap_count inflight_diff_count node_created_watch_count
node_deleted_watch_count node_changed_watch_count node_children_watch_count prep_processor_queue_size
prep_process_time proposal_process_time unavailable_time leader_unavailable_time requests_in_session_queue
pending_session_queue_size reads_after_write_in_session_queue reads_issued_from_session_queue
session_queues_drained time_waiting_empty_pool_in_commit_processor_read_ms write_batch_time_in_commit_processor
concurrent_request_processing_in_commit_processor read_commit_proc_req_queued write_commit_proc_req_queued
commit_commit_proc_req_queued read_commit_proc_issued write_commit_proc_issued commit_process_time
startup_txns_loaded startup_txns_load_time startup_snap_load_time sync_processor_queue_size sync_process_time
sync_processor_batch_size netty_queued_buffer_capacity learner_request_processor_queue_size socket_closing_time
"""
"""Metrics with an average, a minimum and a maximum (times in ms)."""

PERCENTILES = """
readlatency updatelatency propagation_latency dead_watchers_cleaner_latency prep_processor_queue_time_ms
close_session_prep_time read_commitproc_time_ms write_commitproc_time_ms local_write_committed_time_ms
server_write_committed_time_ms om_proposal_process_time_ms om_commit_process_time_ms read_final_proc_time_ms
write_final_proc_time_ms proposal_latency proposal_ack_creation_latency commit_propagation_latency
sync_processor_queue_and_flush_time_ms sync_processor_queue_time_ms sync_processor_queue_flush_time_ms
quorum_ack_latency request_throttle_queue_time_ms jvm_pause_time_ms
"""
"""Metrics that also have percentiles."""

RECENT = 1024  # the number of recent values that percentiles are computed from
QUANTILES = {"p50": 0.5, "p95": 0.95, "p99": 0.99, "p999": 0.999}


class Counter:
    """A number that starts at 0 and only grows, until it is reset.

    A counter with a `source` also shows how much that source has grown. So code that counts something anyway need not
    call `add`.
    """

    def __init__(self, name: str, source: Callable[[], int] = lambda: 0) -> None:
        self.name = name
        self._source = source
        self.reset()

    def add(self, amount: int = 1) -> None:
        self.value += amount

    def reset(self) -> None:
        self.value = 0
        self._source_at_reset = self._source()

    def values(self) -> Iterator[tuple[str, Number]]:
        """Yield the counter's name and its value, which includes the growth of its source since the last reset."""
        growth_of_source = max(self._source() - self._source_at_reset, 0)
        yield self.name, self.value + growth_of_source


class Summary:
    """The average, the minimum and the maximum of the added values, and the recent values for quantiles.

    Apache's server keeps a random sample of all values instead of the recent ones.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self.has_percentiles = name in PERCENTILES.split()
        self.reset()

    def reset(self) -> None:
        self.count = 0
        self.total = 0
        self.minimum = 0
        self.maximum = 0
        self.recent = deque[int](maxlen=RECENT)

    def add(self, value: int, times: int = 1) -> None:
        """Add a value, once or several times. Each write adds to many summaries, so it avoids needless calls."""
        if not times:
            return
        if value < self.minimum or not self.count:
            self.minimum = value
        if value > self.maximum or not self.count:
            self.maximum = value
        self.count += times
        self.total += value * times
        if times == 1:
            self.recent.append(value)
        else:
            self.recent.extend([value] * min(times, RECENT))

    def quantile(self, fraction: float) -> int:
        """Return a quantile of the recent values, such as their median for 0.5, or 0 if there are none."""
        if not self.recent:
            return 0
        ordered = sorted(self.recent)
        rank = min(int(fraction * len(ordered)), len(ordered) - 1)
        return ordered[rank]

    @property
    def average(self) -> float:
        """The average, rounded half up to four decimals."""
        if not self.count:
            return 0.0
        exact = Decimal(self.total / self.count)
        return float(exact.quantize(Decimal("0.0001"), ROUND_HALF_UP))

    def values(self) -> Iterator[tuple[str, Number]]:
        """Yield the names and values that ``mntr`` lists for this summary, such as avg_fsynctime and max_fsynctime."""
        name = self.name
        yield f"avg_{name}", self.average
        yield f"min_{name}", self.minimum
        yield f"max_{name}", self.maximum
        yield f"cnt_{name}", self.count
        yield f"sum_{name}", self.total
        if self.has_percentiles:
            for label, fraction in QUANTILES.items():
                yield f"{label}_{name}", self.quantile(fraction)


class Metrics:
    """All metrics of a server, such as `counters["commit_count"]`. Gauges are functions that are called when shown."""

    def __init__(self, *, shown: bool = True) -> None:
        """If `shown` is False, the metrics are still counted, but not listed."""
        self._shown = shown
        self.counters = {name: Counter(name) for name in COUNTERS.split()}
        self.summaries = {name: Summary(name) for name in (SUMMARIES + PERCENTILES).split()}
        self.gauges: dict[str, Callable[[], Number]] = {}
        self.gauge_sets: dict[str, Callable[[], Mapping[str, Number]]] = {}  # gauges with a value for each key
        # For speed, the server counts some metrics only when they are needed. It sets this hook to catch up on them.
        self.settle: Callable[[], None] = lambda: None

    def derive(self, name: str, source: Callable[[], int]) -> None:
        """Make a counter follow a number that other code keeps."""
        self.counters[name] = Counter(name, source)

    def values(self) -> Iterator[tuple[str, Number]]:
        """Yield every name with its value, as ``mntr`` lists them."""
        if not self._shown:
            return
        self.settle()  # brings the lazily counted metrics up to date
        for name, read_gauge in self.gauges.items():
            yield name, read_gauge()
        for name, read_gauge_set in self.gauge_sets.items():
            for key, value in read_gauge_set().items():
                yield f"{key}_{name}", value
        for metric in (self.counters | self.summaries).values():
            yield from metric.values()

    def reset(self) -> None:
        """Set everything but the gauges to 0."""
        self.settle()
        for metric in (self.counters | self.summaries).values():
            metric.reset()
