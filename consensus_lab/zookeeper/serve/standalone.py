"""A standalone server from start to end: its parts, and the order in which they start and stop.

The order is that of the course: configuration, purge task, statistics, data, network, session tracker, processor chain,
metrics; then it serves. Each step logs one line. (Apache: ZooKeeperServerMain.java, ZooKeeperServer.startup.)
"""

import asyncio
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from typing import Any

from consensus_lab.language.escaping import shortened
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.own_parts import NO_PARTS, OwnParts
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.configuration.core_settings import core_settings, unknown_providers
from consensus_lab.zookeeper.serve.configuration.listening import Hosts, hosts_for, hosts_for_clients, reach
from consensus_lab.zookeeper.serve.configuration.settings import NO_METRICS, PROMETHEUS, Settings
from consensus_lab.zookeeper.serve.errors import BrokenError, DataDirError, KerberosError, MissingError, ServeError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.monitoring import four_letter
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics
from consensus_lab.zookeeper.serve.monitoring.observation import Observation
from consensus_lab.zookeeper.serve.monitoring.statistics import EnsembleFacts, Statistics
from consensus_lab.zookeeper.serve.security.audit_log import audit_log, audit_server_event
from consensus_lab.zookeeper.serve.security.sasl import read_users
from consensus_lab.zookeeper.serve.security.tls import admin_tls_settings, new_context, server_context
from consensus_lab.zookeeper.serve.service import ClientPort, Service, now
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from consensus_lab.zookeeper.serve.storage.housekeeping import MIN_SNAPSHOTS_KEPT, SnapshotRule, Snapshots, purge
from consensus_lab.zookeeper.serve.storage.recovery import Recovered, recover, since
from consensus_lab.zookeeper.serve.storage.snapshot_file import restore
from consensus_lab.zookeeper.serve.storage.txn_log_file import GroupCommit, LogFile
from consensus_lab.zookeeper.wire.records import ConnectRequest

LARGEST_RESTORE = 1 << 30  # bytes; the largest snapshot that the admin server accepts
LOCK_TRIES = 40  # attempts to lock the data folders
LOCK_AGAIN = 0.05  # seconds between those attempts
MS_PER_HOUR = 3_600_000


class Standalone:
    """A standalone server. `failure` says why it had to stop, if it did.

    The other kinds of server, such as a member of an ensemble, derive from it and override single steps of `start`.
    """

    mode: str = "standalone"
    server_id = 0
    facts: EnsembleFacts = EnsembleFacts()  # what the admin server and the metrics say about the ensemble, if any
    _commit: GroupCommit | None = None  # only a server that writes its log itself has one

    def __init__(self, config: Config, parts: OwnParts = NO_PARTS) -> None:
        self.own_parts = parts  # the user's classes, which each new tree and core gets
        self.config: Config = config
        self.settings = config.settings
        self.folder = DataDir(self.settings.snapshot_dir, self.settings.log_dir, parts.class_for(LogNames))
        self.metrics = Metrics(shown=self.settings.metrics_class != NO_METRICS)
        self.ports: list[ClientPort] = []
        self.failure: ServeError | None = None
        self.ended = asyncio.Event()  # whoever runs the server waits for this, and then calls `stop`
        self._endings = AsyncExitStack()  # each step of the start adds its cleanup, and `stop` runs them in reverse

    # -- starting --------------------------------------------------------------------------------------------------

    async def start(self) -> None:
        """Perform all startup steps. Raises ServeError. Call `stop` afterwards, even if this fails."""
        asyncio.get_running_loop().set_exception_handler(self._on_unhandled_exception)
        self._read_configuration()
        await self._take_folders()
        self._start_purging()
        self._start_statistics()
        recovered = self._load_data()
        self._make_service(recovered)
        await self._open_network()
        self._start_sessions()
        await self._start_processors(recovered)
        await self._start_metrics()
        self._serve()

    def _read_configuration(self) -> None:
        """Log the configuration and any warnings about it, and read the users and the allowed four-letter words."""
        settings = self.settings
        # The files lie in a subfolder `version-2` of the folders that zoo.cfg names.
        data_folder = str(settings.snapshot_dir.parent.absolute())
        log_folder = str(settings.log_dir.parent.absolute())
        folders = data_folder if data_folder == log_folder else f"{data_folder} and {log_folder}"
        LOG.info("configuration: %s; data in %s", self.config.path or "the embedded default", folders)
        if self.config.strangers:  # the keys in zoo.cfg that this server does not use
            LOG.warning("configuration: these keys have no effect: %s", shortened(", ".join(self.config.strangers)))
        for remark in (*self.config.remarks, *unknown_providers(self.config)):
            LOG.warning("configuration: %s", shortened(remark))
        self.users = self._read_users()
        self.words = four_letter.allowed_words(settings.four_letter_words, read_only_mode=settings.read_only_mode)

    async def _take_folders(self) -> None:
        """Open and lock the data folders. Raises DataDirError if another server keeps them locked.

        This retries for a while, because the lock may outlive a killed server by a moment: the kernel frees a process's
        memory before it closes its files, and a child that was forked for a snapshot may have copies of them. The old
        server's listening sockets close at the same time as its files, so this wait also frees the ports.
        """
        created_folders = self.folder.open(autocreate=self.settings.autocreate_data_dir)
        for folder in created_folders:
            # A misspelled or garbled path would otherwise look like a server that has lost its data.
            LOG.info("configuration: created the empty data folder %s, which did not exist", folder.absolute())
        for attempt in range(1, LOCK_TRIES + 1):
            try:
                self._endings.enter_context(self.folder.locked(warn=LOG.warning))
                break
            except DataDirError:
                if attempt == LOCK_TRIES:
                    raise
                await asyncio.sleep(LOCK_AGAIN)
        self.folder.sweep()  # deletes the snapshots that a crash has left unfinished

    def _read_users(self) -> Mapping[str, str] | None:
        """Return the password of each user, or None if clients cannot authenticate by SASL."""
        settings = self.settings
        if not settings.jaas_file:
            return None
        try:
            return read_users(settings.jaas_file, settings.jaas_section, settings.sasl_super_password)
        except KerberosError as error:
            # Nobody can log in, but clients that don't use SASL are still served.
            LOG.warning("configuration: %s", error)
            return {}

    def _start_purging(self) -> None:
        """If autopurge.purgeInterval is set, delete old snapshots and logs now, and then at that interval."""
        interval_ms = self.settings.purge_interval
        if interval_ms > 0:
            self._purge()  # Apache's server also purges once at the start
            self._repeat(interval_ms / 1000, lambda lateness: self._purge())
        hours = interval_ms / MS_PER_HOUR
        LOG.info("purge task: %s", f"every {hours:g} h" if hours else "none, as autopurge.purgeInterval is 0")

    def _purge(self) -> None:
        """Delete old snapshots, and the logs that only they need."""
        snapshots_to_keep = max(self.settings.purge_retain, MIN_SNAPSHOTS_KEPT)
        try:
            deleted = purge(self.folder, snapshots_to_keep)
            LOG.info("purge: %d files deleted, %d snapshots kept", len(deleted), snapshots_to_keep)
        except OSError as error:
            LOG.info("purge: %s", error)

    def _repeat(self, seconds: float, work: Callable[[float], None]) -> None:
        """Call `work` at this interval until the server ends. It is told how many seconds late the call is."""
        loop = asyncio.get_running_loop()
        timer: asyncio.TimerHandle

        def wake(due: float) -> None:
            nonlocal timer
            lateness = max(loop.time() - due, 0)
            work(lateness)
            timer = loop.call_later(seconds, wake, loop.time() + seconds)

        timer = loop.call_later(seconds, wake, loop.time() + seconds)
        self._endings.callback(lambda: timer.cancel())  # a lambda, because `wake` keeps replacing the timer

    def _start_statistics(self) -> None:
        self.stats: Statistics = Statistics(self)
        if self.settings.pause_monitor:
            self._repeat(self.settings.pause_interval / 1000, self.stats.note_pause)
        LOG.info("statistics: counted from now on")

    def _load_data(self) -> Recovered:
        """Rebuild the database from the newest usable snapshot and the transactions after it."""
        began = time.monotonic()
        self._snapshots = Snapshots(self.folder, self.settings, self.metrics)
        self._endings.push_async_callback(self._snapshots.stop)
        recovered = recover(
            self.folder,
            self._new_tree(),
            warn=LOG.warning,
            trust_empty=self.settings.trust_empty_snapshot,
            autocreate=self.settings.may_start_empty,
            style=self._snapshots.style,
        )
        measurements = {"dbinittime": since(began), **recovered.measured}
        for name, value in measurements.items():
            self.metrics.summaries[name].add(value)
        self.metrics.counters["digest_mismatches_count"].add(recovered.database.mismatches)
        if recovered.snapshot is not None:
            self._snapshots.note(recovered.snapshot)

        tree = recovered.database.tree
        LOG.info(
            "data: %d nodes at zxid %#x, from %s and %d transactions",
            tree.node_count,
            tree.last_processed_zxid,
            recovered.snapshot.name if recovered.snapshot else "no snapshot",
            recovered.replayed,
        )
        return recovered

    def _new_tree(self) -> DataTree:
        tree = DataTree(digests=self.settings.digest_enabled, extended=self.settings.extended_types)
        self.own_parts.put_into([tree])  # Replaying the log already runs the tree's rules.
        return tree

    def _make_service(self, recovered: Recovered) -> None:
        """Open the transaction log, and create the service that handles the clients' requests."""
        settings = self.settings
        self._log = LogFile(
            self.folder,
            block=settings.prealloc_kb * 1024,
            limit=settings.log_size_limit_kb * 1024,
            sync=settings.force_sync,
        )
        self._open_log()
        self._snapshot_rule = SnapshotRule(settings.snap_count, settings.snap_size_limit_kb * 1024)
        self.database = recovered.database
        self.service = Service(self._new_core, self.settings, self.metrics, self._submit, self.users)
        self.service.word = partial(four_letter.answer, self)  # answers commands such as `ruok`
        self.observation = Observation(self.metrics, self.service)  # collects the metrics of requests
        self.observation.watch(self.service.core)
        self._endings.push_async_callback(self._end_requests)

    def _open_log(self) -> None:
        """Create the part that makes writes durable. A standalone server needs only its own disk for that."""
        self._commit = GroupCommit(self._log, self._durable, self.fail, self.settings.max_batch_size)

    def _roll_log(self) -> None:
        """Write all later transactions into a new file."""
        if self._commit is not None:
            self._commit.roll()

    def _new_core(self, admit: Callable[[ConnectRequest], bool]) -> Server:
        """Return the core that decides what each request does. It asks `admit` before it gives a client a session."""
        core = Server(self.database, core_settings(self.config), now(), admit, audit_log(self.settings))
        self.own_parts.put_into_server(core)
        return core

    async def _open_network(self) -> None:
        """Listen on clientPort and on secureClientPort, if they are set."""
        settings = self.settings
        for key, address, port in settings.client_ports:
            if port is None:
                continue
            secure = key == "secureClientPort"
            tls = server_context(self.config) if secure or settings.port_unification else None
            if tls is not None:
                self.stats.handshakes.watch(tls)
            client_port = ClientPort(self.service, key, settings, tls)
            me = self.config.own_line
            if not secure and me is not None and me.client == (address, port):
                client_port.address_key = f"server.{me.sid}"
            await client_port.move(self._client_hosts(address, port), port)
            self.ports.append(client_port)
            client_port.log_address()
        if not self.ports:
            LOG.warning("network: neither clientPort nor secureClientPort is set, so no client can connect")

    def _client_hosts(self, named: str | None, port: int) -> Hosts:
        """Return the addresses for a client port at the start. `named` is the one that the user has named, if any."""
        hosts = self.config.own_line.hosts if self.config.own_line else ()
        return hosts_for_clients(named, port, own_hosts=hosts, all_hosts=hosts)

    def _start_sessions(self) -> None:
        """Only log this step of the start. The sessions were loaded with the data, and the service expires them."""
        LOG.info("session tracker: %d sessions, a tick of %d ms", len(self.database.sessions), self.settings.tick_time)

    async def _start_processors(self, recovered: Recovered) -> None:
        """Log the chain of request processors, and begin a snapshot unless the last one is up to date."""
        LOG.info("processors: PrepRequestProcessor, SyncRequestProcessor, FinalRequestProcessor")
        if recovered.replayed or recovered.snapshot is None:
            self._snapshots.begin(self.database)
        if recovered.replayed > self.settings.snap_count:
            # So many transactions were replayed that no snapshot can have been finished for a long time. Wait for this
            # one before serving clients.
            await self._snapshots.settle()

    async def _start_metrics(self) -> None:
        self.stats.register_gauges()
        self.facts.register()  # adds the gauges of an ensemble, if this server is a member of one
        if self.settings.admin:
            await self._start_admin_server(self.settings)
        if self.settings.metrics_class == PROMETHEUS:
            await self._start_metrics_page(self.settings)
        else:
            LOG.info("metrics: available from the word mntr and the admin server, if these are enabled")

    async def _start_metrics_page(self, settings: Settings) -> None:
        """Serve the metrics over HTTP for Prometheus. Raises MissingError if its package is not installed."""
        from consensus_lab.zookeeper.serve.monitoring.http import serve_http

        try:
            from consensus_lab.zookeeper.serve.monitoring.prometheus import MetricsPage
        except ImportError as error:
            raise MissingError("PrometheusMetricsProvider", "prometheus-client", "metrics") from error
        page = MetricsPage(self.metrics, of_process=settings.metrics_of_process)
        self._endings.callback(page.stop)
        hosts = hosts_for(settings.metrics_address, settings.metrics_port)
        http_server = serve_http("metricsProvider.httpPort", page.handle, (hosts, settings.metrics_port))
        self.metrics_port = await self._endings.enter_async_context(http_server)
        where = reach(hosts, "metricsProvider.httpHost")
        LOG.info("metrics: http://%s:%d/metrics on %s", hosts[0], self.metrics_port, where)

    async def _start_admin_server(self, settings: Settings) -> None:
        """Serve the admin commands over HTTP, HTTPS or both, as the settings say."""
        # Imported here, so that a server without an admin server starts sooner.
        from consensus_lab.zookeeper.serve.monitoring.admin import AdminServer
        from consensus_lab.zookeeper.serve.monitoring.http import serve_http

        allows_https = settings.admin_https or settings.admin_port_unification
        allows_http = not settings.admin_https
        tls = new_context(self.config, admin_tls_settings(settings)) if allows_https else None
        hosts = hosts_for(settings.admin_address, settings.admin_port)
        address = (hosts, settings.admin_port)
        admin = AdminServer(self)
        http_server = serve_http(
            "admin.serverPort", admin.handle, address, tls, plain=allows_http, max_body_size=LARGEST_RESTORE
        )
        self.admin_port = await self._endings.enter_async_context(http_server)
        scheme = "http" if allows_http else "https"
        url = f"{scheme}://{hosts[0]}:{self.admin_port}{settings.admin_url}"
        LOG.info("admin server: %s on %s", url, reach(hosts, "admin.serverAddress"))

    def _serve(self) -> None:
        self.service.start()
        LOG.info("serving")
        self._audit_start()

    def _audit_start(self) -> None:
        """If the audit log is on, record the server's start in it, and arrange for the stop to be recorded."""
        if self.settings.audit:
            audit_server_event("serverStart", "success")
            self._endings.callback(audit_server_event, "serverStop", "invoked")

    @property
    def membership(self) -> str:
        """The members of the ensemble, as the four-letter word ``conf`` lists them. A standalone server has none."""
        return ""

    def configuration_of_ensemble(self) -> Iterable[tuple[str, object]]:
        """Return the settings that the four-letter word ``conf`` shows only for a member of an ensemble."""
        return ()

    # -- serving ---------------------------------------------------------------------------------------------------

    @property
    def tree(self) -> DataTree:
        return self.database.tree

    @property
    def zxid(self) -> int:
        """The zxid of the last applied transaction."""
        return self.tree.last_processed_zxid

    @property
    def client_port(self) -> int:
        """The port for clients without TLS, or -1."""
        for listener in self.ports:
            if not listener.secure:
                return listener.port
        return -1

    @property
    def secure_port(self) -> int:
        """The port for clients with TLS, or -1."""
        for listener in self.ports:
            if listener.secure:
                return listener.port
        return -1

    @property
    def last_snapshot(self) -> tuple[int, int]:
        """The zxid of the newest snapshot, and its time in seconds since the epoch."""
        return self._snapshots.last

    async def take_snapshot(self) -> tuple[Path, int]:
        """Take a snapshot now. Returns its path and zxid."""
        return await self._snapshots.take(self.database)

    @property
    def serving(self) -> bool:
        """Whether the server serves clients now."""
        return self.service.serving and self.failure is None

    @property
    def read_only(self) -> bool:
        """Whether the server can only serve reads now, because its ensemble has no quorum."""
        return self.mode == "read-only"

    @property
    def running(self) -> bool:
        """Whether the server handles requests now. Unlike `serving`, this includes a leader that takes no clients."""
        return self.service.running and self.failure is None

    def _submit(self, records: list[bytes]) -> None:
        """Submit transactions to the log. If the log has grown enough, begin a new file and a snapshot."""
        assert self._commit is not None
        self._commit.submit(records)
        self.observation.submitted(len(records))
        self.stats.note_digests(records)
        total_bytes = sum(map(len, records))
        if self._snapshot_rule.is_due(len(records), total_bytes):
            self._roll_and_snapshot()

    def _roll_and_snapshot(self) -> None:
        """Begin a new log file and a snapshot, and restart the count toward the next snapshot."""
        self._snapshot_rule.begin()
        self._roll_log()
        self._snapshots.begin(self.database)

    def _durable(self, count: int, written: int) -> None:
        """Apply and answer `count` more transactions. The group commit calls this after each fsync."""
        if self.failure is None:
            fsync_ms = self._log.last_sync_ms
            self.service.durable(count)  # the replies come first, because no client should wait for the metrics
            self._note_fsync(count, fsync_ms)
            self.observation.durable(count, fsync_ms)

    def _note_fsync(self, count: int, fsync_ms: float) -> None:
        """Add an fsync of `count` transactions to the metrics, and warn if it was slow."""
        self.observation.fsynced(count, fsync_ms)
        if fsync_ms > self.settings.fsync_warning:
            self.stats.slow_syncs += 1
            LOG.warning("fsync-ing the write ahead log took %d ms, for which every write waits", fsync_ms)

    def _on_unhandled_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        """Handle an exception that reached the event loop. Network errors are harmless, but a bug stops the server."""
        error = context.get("exception")
        if error is None or isinstance(error, OSError):
            LOG.debug("%s", context["message"])
        elif self.failure is None:
            LOG.error("%s", context["message"], exc_info=error)
            cause = "error in a server with your rules" if self.own_parts.classes else "internal error"
            self.fail(BrokenError(f"{cause}: {type(error).__name__}: {error}"))

    def fail(self, error: ServeError) -> None:
        """Stop serving at once. Nothing more is acknowledged."""
        LOG.error("stopping: %s", error)
        self.metrics.counters["unrecoverable_error_count"].add()
        self.failure = error
        self.ended.set()

    async def restore(self, snapshot: bytes) -> int:
        """Replace the database by a snapshot. Returns the last zxid; new zxids continue after it. Raises SnapshotError.

        Judging by its source code, Apache's server loses the restored state at a restart. Here the snapshot is on disk
        before any client is served.
        """
        began = time.monotonic()
        database = restore(snapshot, zxid=0, tree=self._new_tree())  # the zxid is in a file's name, which we lack

        # Finish the writes to the old database, and disconnect its clients.
        await self.service.settle()  # waits until all accepted writes are durable and answered
        for port in self.ports:
            port.hang_up()

        # Make the new database durable. Its zxid must not go back, or a restart would prefer the old files.
        snapshot_zxid = database.digest_from_zxid  # the zxid that is stored with the snapshot's digest
        database.tree.last_processed_zxid = max(self.zxid, snapshot_zxid)
        self._roll_log()
        await self._snapshots.take(database)
        self._snapshot_rule.begin()

        # Serve clients from the new database.
        self.database = database
        self.observation.settle()  # updates the metrics from the old core before that is replaced
        self.service.core = self._new_core(self.service.admits)  # the core is the object that processes requests
        self.observation.watch(self.service.core)
        self.service.start()
        self.metrics.summaries["restore_time"].add(since(began))
        LOG.info("restored: %d nodes at zxid %#x", self.tree.node_count, self.zxid)
        return self.zxid

    # -- stopping --------------------------------------------------------------------------------------------------

    async def stop(self) -> None:
        """Stop all parts that were started, the last one first."""
        await self._endings.aclose()  # runs the cleanup that each step of the start has registered
        LOG.info("ended%s", f": {self.failure}" if self.failure else "")

    async def _end_requests(self) -> None:
        """Accept no more requests, write the log, send the replies and close the connections."""
        self.service.stop()
        if self._commit is not None:
            self._commit.stop()  # the group commit, which writes the log
        await asyncio.sleep(0)  # let the loop handle the durable transactions and send their replies
        for port in self.ports:
            await port.stop()
        LOG.info("network and log: closed")
