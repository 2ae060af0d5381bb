"""The statistics of a running server, for the four-letter words, the admin server and the metrics.

(Apache: ServerStats.java, ZooKeeperServer.registerMetrics, DataTree.java.)
"""

import logging
import time
from collections import Counter, deque
from collections.abc import Callable, Mapping
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Any, cast

from consensus_lab.zookeeper.core.connection import Connection, Latency
from consensus_lab.zookeeper.core.quota import HARD_LIMITS, StatsTrack, limit_path, stat_path
from consensus_lab.zookeeper.core.sessions import Session
from consensus_lab.zookeeper.core.txn_log_format import zxid_of
from consensus_lab.zookeeper.core.txns import digest_within
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.monitoring.environment import max_open_files, open_files
from consensus_lab.zookeeper.serve.monitoring.metrics import Number
from consensus_lab.zookeeper.serve.security.tls import Handshakes
from consensus_lab.zookeeper.serve.service import ClientPort, now
from consensus_lab.zookeeper.serve.storage.data_dir import size_of

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.standalone import Standalone

DIGEST_INTERVAL = 128  # the tree's digest is kept for each zxid that is a multiple of this
DIGESTS_KEPT = 1024
TRACE_MASK = 0b100110010  # Apache's default for the kinds of requests that it traces; operators can read and set it
EXPIRY_BUCKET_MS = 10_000  # Apache groups its connections by expiry time, in buckets of this length


class Statistics:
    """Counts the events of a server from now on, and reads numbers from its other parts."""

    def __init__(self, server: Standalone) -> None:
        self._server = server
        self.trace_mask = TRACE_MASK
        self.slow_syncs = 0  # how many fsyncs took longer than fsync.warningthresholdms
        self.digests: deque[tuple[int, int]] = deque(maxlen=DIGESTS_KEPT)  # pairs of a zxid and its digest
        self.handshakes = Handshakes()
        began = time.monotonic()
        # Each gauge looks up the server's parts anew, because they don't exist yet, and some are replaced later.
        self._gauges: dict[str, Callable[[], Number]] = {
            "avg_latency": lambda: round(server.service.core.latency.average, 4),
            "max_latency": lambda: server.service.core.latency.max,
            "min_latency": lambda: server.service.core.latency.min,
            # `received_by_gone` and `sent_to_gone` are the totals of the connections that have closed.
            "packets_received": lambda: server.service.received_by_gone + self._received_on_open_connections(),
            "packets_sent": lambda: server.service.sent_to_gone + self._sent_on_open_connections(),
            "num_alive_connections": lambda: len(server.service.clients),
            "outstanding_requests": lambda: server.service.core.outstanding,
            "uptime": lambda: int((time.monotonic() - began) * 1000),
            "znode_count": lambda: server.tree.node_count,
            "watch_count": lambda: len(server.tree.data_watches) + len(server.tree.child_watches),
            "ephemerals_count": lambda: sum(len(paths) for paths in server.tree.ephemerals.values()),
            "approximate_data_size": lambda: server.tree.data_size,
            "global_sessions": lambda: len(server.database.sessions),
            "local_sessions": self._count_local_sessions,
            "open_file_descriptor_count": open_files,
            "max_file_descriptor_count": max_open_files,
            "connection_drop_probability": lambda: server.service.connection_throttle.drop,
            "last_client_response_size": lambda: self._if_any_response(server.service.response_sizes.last),
            "max_client_response_size": lambda: self._if_any_response(server.service.response_sizes.max),
            "min_client_response_size": lambda: self._if_any_response(server.service.response_sizes.min),
            "outstanding_tls_handshake": lambda: len(self.handshakes.under_way),
            "auth_failed_count": lambda: self.handshakes.failed,
            # Apache's server has these two gauges, so tools may expect them. We do not count such connections.
            "non_mtls_remote_conn_count": lambda: 0,
            "non_mtls_local_conn_count": lambda: 0,
        }

    def __getitem__(self, gauge: str) -> Number:
        """Return the current value of a gauge, by its name in ``mntr``. Times are in ms."""
        return self._gauges[gauge]()

    # -- the server ------------------------------------------------------------------------------------------------

    @property
    def data_dir_size(self) -> int:
        return size_of(self._server.folder.snapshot_dir)

    @property
    def log_dir_size(self) -> int:
        return size_of(self._server.folder.log_dir)

    def note_pause(self, seconds: float) -> None:
        """Record how late the timer of jvm.pause.monitor has fired (JvmPauseMonitor.java).

        Without a JVM, the cause is a long step in the event loop or a busy machine.
        """
        settings = self._server.settings
        pause_ms = int(seconds * 1000)
        self._server.metrics.summaries["jvm_pause_time_ms"].add(pause_ms)
        if pause_ms > settings.pause_logged:
            level = logging.WARNING if pause_ms > settings.pause_warned else logging.INFO
            LOG.log(level, "the server was paused for %d ms", pause_ms)

    def sessions_by_expiry(self) -> Mapping[int, Mapping[Session, None]]:
        """Return the sessions, grouped by their expiry time on the monotonic clock."""
        return self._server.service.core.sessions.expiry.buckets()

    def _count_local_sessions(self) -> int:
        tracker = self._server.service.core.sessions
        return sum(session.local for session in tracker.sessions.values())

    # -- connections -----------------------------------------------------------------------------------------------

    def _received_on_open_connections(self) -> int:
        return sum(connection.received for connection in self._server.service.clients)

    def _sent_on_open_connections(self) -> int:
        return sum(connection.sent for connection in self._server.service.clients)

    def _if_any_response(self, size: int) -> int:
        """Return this size of a response, or -1 if the server has not sent any response yet (BufferStats.java)."""
        return size if self._server.service.response_sizes.count else -1

    def wall_time(self, elapsed: int) -> int:
        """Convert a time on the monotonic clock to ms since the epoch."""
        present = now()
        return elapsed + present.wall - present.elapsed

    def connections_by_expiry(self, port: ClientPort) -> dict[int, list[str]]:
        """Describe the connections of a port, grouped by the time at which they would expire if they fell silent."""
        buckets: dict[int, list[str]] = {}
        for client in port.clients.values():
            connection = client.connection
            if connection is None:
                continue
            timeout = connection.timeout or self._server.settings.sessionless_timeout
            deadline = int(time.monotonic() * 1000) + timeout
            bucket_end = (deadline // EXPIRY_BUCKET_MS + 1) * EXPIRY_BUCKET_MS
            description = f"ip: {client.address} sessionId: 0x{connection.session_id:x}"
            buckets.setdefault(bucket_end, []).append(description)
        return buckets

    def reset_connections(self) -> None:
        """Reset the statistics of each connection. Its counts stay in the totals of the server."""
        for connection in self._server.service.clients:
            self._server.service.absorb(connection)  # adds its counts to the totals
            connection.count_anew()

    def reset(self) -> None:
        """Reset the statistics of the server, but not those of its connections."""
        service = self._server.service
        # Each total is the sum of the closed connections' count and the open connections' counts. The open ones must
        # keep theirs, so set the first part to the negative of the second, which makes the total 0.
        service.received_by_gone = -self._received_on_open_connections()
        service.sent_to_gone = -self._sent_on_open_connections()
        latency = service.core.latency
        latency.count = 0
        latency.total = 0
        latency.last = 0
        latency.min = 0
        latency.max = 0
        service.response_sizes = Latency()
        self._server.facts.reset()  # what a member of an ensemble has measured
        self._server.metrics.reset()

    # -- watches ---------------------------------------------------------------------------------------------------
    # On a real server, every watcher is a client's connection.

    def watches_by_session(self) -> list[tuple[int, list[str]]]:
        """Return the id of each session that has data watches, with the paths that it watches."""
        watches = []
        for watcher, paths in self._server.tree.data_watches.by_watcher():
            watches.append((cast(Connection, watcher).session_id, list(paths)))
        return watches

    def watches_by_path(self) -> list[tuple[str, list[int]]]:
        """Return each path that has data watches, with the ids of the sessions that watch it."""
        watches = []
        for path, watchers in self._server.tree.data_watches.by_path.items():
            session_ids = [cast(Connection, watcher).session_id for watcher in watchers]
            watches.append((path, session_ids))
        return watches

    # -- digests and gauges ------------------------------------------------------------------------------------------

    def note_digests(self, records: list[bytes]) -> None:
        """Keep the tree's digest (a checksum) after every 128th transaction, for the four-letter word ``hash``."""
        if not self._server.settings.digest_enabled:
            return
        # This runs for every batch, so it is written for speed. The records have consecutive zxids, and a slice can
        # pick the right ones: if the first zxid is 126, they are at the indexes 2, 130, 258 and so on.
        first_index = -zxid_of(records[0]) % DIGEST_INTERVAL
        for record in records[first_index::DIGEST_INTERVAL]:
            digest = digest_within(record)
            if digest is not None:
                self.digests.append((zxid_of(record), digest))

    def register_gauges(self) -> None:
        """Add the gauges, which are read when the metrics are shown (ZooKeeperServer.registerMetrics)."""
        metrics = self._server.metrics
        metrics.gauges |= self._gauges
        metrics.derive("unsuccessful_handshake", lambda: self.handshakes.failed)  # a counter that follows this number
        for resource in HARD_LIMITS:  # the number of nodes, and their bytes
            # A `StatsTrack` is the parsed data of a quota's node. These two functions take one number from it.
            read_limit = partial(StatsTrack.limit, name=resource)
            read_usage = itemgetter(resource)
            limits = partial(self._sum_quotas, limit_path, read_limit)
            usage = partial(self._sum_quotas, stat_path, read_usage)
            metrics.gauge_sets[f"quota_{resource}_limit_per_namespace"] = limits
            metrics.gauge_sets[f"quota_{resource}_usage_per_namespace"] = usage

    def _sum_quotas(self, node_path_of: Callable[[str], str], read: Callable[[StatsTrack], int]) -> Mapping[str, int]:
        """Sum a number over the quotas of each namespace, which is a child of the root (QuotaMetricsUtils.java).

        Each quota has one node for its limits and one for its usage. `node_path_of` chooses between them, and `read`
        takes the number from that node's data.
        """
        totals: Counter[str] = Counter()
        for quota_path in self._server.tree.quotas:
            node = self._server.tree.nodes.get(node_path_of(quota_path))
            if node is not None:
                namespace = quota_path.split("/")[1]
                totals[namespace] += read(StatsTrack(node.data))
        return totals


# -- what operators are told about the ensemble ------------------------------------------------------------------------
# These are the facts of a server without an ensemble. `ensemble.measures` has those of a member.

Facts = dict[str, Any]
"""The fields of a JSON object that the admin server returns."""


class EnsembleFacts:
    """What the admin server says about the ensemble, if the server is standalone (Commands.java).

    A member of an ensemble uses the subclass `Measures`, which has real answers.
    """

    @property
    def peer_state(self) -> str:
        """The state of the election and of ZAB, for the word ``mntr``."""
        return ""

    @property
    def proposal_sizes(self) -> tuple[int, int, int] | None:
        """The bytes of the last, smallest and largest proposal of a leader. None for other servers."""
        return None

    def register(self) -> None:
        """Add the gauges of an ensemble."""

    def reset(self) -> None:
        """Forget the sizes of proposals."""

    # The admin server's answers to the commands on the ensemble. A standalone server has nothing to report.

    def leader(self) -> Facts:
        return {"error": "server is not initialized"}

    def voting_view(self) -> Facts:
        return {"current_config": {}}

    def observers(self) -> Facts:
        return {"synced_observers": 0, "observers": []}

    def zab_state(self) -> Facts:
        """How far this server has come with its leader."""
        return {"voting": False, "zabstate": ""}
