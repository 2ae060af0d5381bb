"""A server of an ensemble: a `Standalone` server whose log is replicated.

clients ── ports ── service ── LeadingServer or LearningServer        a new one for each role
                                      │
                               Host(QuorumPeer)                       the rules of the election and of ZAB
                                 │           │
                             QuorumBus   QuorumFiles                  sockets and files in Apache's formats
"""

import asyncio
import gc
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import ceil
from pathlib import Path
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.net.errors import NetError
from consensus_lab.net.events import Report, silent
from consensus_lab.protocols.election.messages import UNTRUSTED, address_of
from consensus_lab.protocols.zab.learner import CONNECT_WITHIN
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import SNAP, ZERO, Snapshot, Txn, Zxid
from consensus_lab.protocols.zab.server import Settings as ZabSettings
from consensus_lab.zookeeper.core import recording as points
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.replay import replay_all
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.own_parts import NO_PARTS, OwnParts
from consensus_lab.zookeeper.quorum.batches import Prepared, txn_of
from consensus_lab.zookeeper.quorum.handshake import STEP_OF
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.quorum.membership import Member as MemberLine
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.notifications import long_of, zxid_of
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.quorum.read_only_server import ReadOnlyServer
from consensus_lab.zookeeper.quorum.reconfig import Reconfigurator
from consensus_lab.zookeeper.quorum.replica import ClientService, Replica, ServerHistory
from consensus_lab.zookeeper.quorum.snapshots import SnapshotLimit
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.configuration.core_settings import core_settings
from consensus_lab.zookeeper.serve.configuration.listening import Hosts, hosts_for_clients, is_wildcard
from consensus_lab.zookeeper.serve.ensemble.bus import QuorumBus
from consensus_lab.zookeeper.serve.ensemble.config_files import ConfigFiles
from consensus_lab.zookeeper.serve.ensemble.empty_start import EmptyStart
from consensus_lab.zookeeper.serve.ensemble.files import (
    QuorumFiles,
    last_logged,
    load_as_of,
    note_lost_data,
    oldest_state,
    read_epochs,
    refuse_gap,
    unbroken_since,
)
from consensus_lab.zookeeper.serve.ensemble.host import QuorumHost
from consensus_lab.zookeeper.serve.ensemble.known import KnownMembers
from consensus_lab.zookeeper.serve.ensemble.measures import Measures
from consensus_lab.zookeeper.serve.ensemble.role_log import SyncProgress, listed
from consensus_lab.zookeeper.serve.ensemble.snapshots import Received, Sent
from consensus_lab.zookeeper.serve.errors import BrokenError, DamagedError, ServeError
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.monitoring.observation import WAITS
from consensus_lab.zookeeper.serve.security.audit_log import audit_log
from consensus_lab.zookeeper.serve.security.sasl import read_sections
from consensus_lab.zookeeper.serve.service import ClientPort, now
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.serve.storage.recovery import Recovered
from consensus_lab.zookeeper.wire.paths import CONFIG
from consensus_lab.zookeeper.wire.records import ConnectRequest

COMMIT_LOG_COUNT = 500  # how many recent transactions are kept in memory, to be sent to learners


class Member(Standalone):
    """One server of an ensemble.

    `peer` is the class with the rules for election and broadcast. `recording` is the file for --trace, if any.
    """

    def __init__(
        self,
        config: Config,
        peer: type[QuorumPeer] = QuorumPeer,
        recording: Path | None = None,
        parts: OwnParts = NO_PARTS,
    ) -> None:
        super().__init__(config, parts)
        assert config.ensemble is not None
        self.ensemble = config.ensemble
        self.mode = "looking"
        self.server_id = self.ensemble.sid
        self.known = KnownMembers(self.ensemble.membership)  # the active and the latest proposed configuration
        self.facts: Measures = Measures(self)  # the metrics, and what the admin server says about the ensemble
        self._peer_class = peer
        self._recording = recording

    # -- starting ------------------------------------------------------------------------------------------------------

    def _read_users(self) -> Mapping[str, str] | None:
        """Return the clients' passwords, or None if the jaas file is only for SASL between the servers."""
        jaas_file = self.settings.jaas_file
        if jaas_file and self.ensemble.sasl and self.settings.jaas_section not in read_sections(jaas_file):
            return None
        return super()._read_users()

    def _load_data(self) -> Recovered:
        """Load the data, or start with an empty tree if the disk was lost, because a leader can supply the data."""
        self._lacks_data = note_lost_data(self.folder, autocreate=self.settings.may_start_empty)
        self._is_declared_new = self.folder.mark_of_the_new.exists()  # loading the data deletes that file
        if not self._lacks_data:
            return super()._load_data()
        # The base class's method also creates the object that writes snapshots, so it must be called. Its result is not
        # used: the disk has no data, or only a part of what a leader has sent.
        with suppress(DamagedError):
            super()._load_data()
        LOG.warning(
            f"data: {self.folder.snapshot_dir} has no data, and db.autocreate is false: this server does not vote, and "
            "gets the data as soon as a quorum of the others has a leader; only if the whole ensemble is new, create "
            f"an empty file {self.folder.mark_of_the_new} and start it again"
        )
        return Recovered(Database(self._new_tree()))

    def _open_log(self) -> None:
        """Prepare the files that the ZAB process writes.

        A standalone server writes its log itself. Here the process does that, because a write is safe only when a
        quorum has it.
        """
        self._client_service = LiveClientService(self)
        assert self.config.path is not None
        config_files = ConfigFiles(self.config.path, self.server_id)
        self._fsyncs: deque[tuple[int, int, float]] = deque()  # the arguments of `_note_written`, for each fsync
        self._files = QuorumFiles(self.folder, self._log, self._queue_fsync, config_files)

    def _new_core(self, admit: Callable[[ConnectRequest], bool]) -> Server:
        """Return a placeholder for the *core*, the object that processes requests, until this server has a role.

        With it, the four-letter words and the admin server already work during the first election.
        """
        return self.learning_server(self.database, admit)

    def _client_hosts(self, named: str | None, port: int) -> Hosts:
        return self.client_hosts(self.ensemble.me, named, port)

    def client_hosts(self, me: MemberLine, named: str | None, port: int) -> Hosts:
        """Return the addresses for a client port in the active configuration. `me` is this server's line."""
        lines = (me, *self.known.active.members.values())
        all_hosts = [host for line in lines for host in line.hosts]
        return hosts_for_clients(named, port, me.hosts, all_hosts)

    async def _start_processors(self, recovered: Recovered) -> None:
        """Create the process that runs the election and ZAB, connect it to the network and the disk, and start it."""
        history = self._read_history(recovered)
        accepted_epoch, current_epoch = read_epochs(self.folder, long_of(history.last_processed))
        self.process: QuorumPeer = self._new_process(history, accepted_epoch, current_epoch)
        if self.settings.reconfig_enabled:
            self.process.use(active=self.ensemble.membership, proposed=self.ensemble.proposed)
            self.known.process = self.process
        self.facts.look()  # lets the metrics see the process's first state

        self.progress = SyncProgress(self.process)
        self.bus = QuorumBus(self)
        is_empty = current_epoch == 0 and history.last_processed == ZERO
        if is_empty and self.settings.autocreate_database is None and not self._is_declared_new:
            self.bus.empty_start = EmptyStart(self.bus.me, self.folder.mark_of_the_new)
        self.host: QuorumHost = QuorumHost(self.bus.me, self.process, self.bus, self._files, self._report())
        if points.rule_recorder:
            self.host.node = points.rule_recorder.recorded_node(self.host.node)
        own_addresses = OwnAddresses(self)
        # Each `look` inspects the process when its role, its phase or its configuration may have changed. They log the
        # change, update the metrics, move this server to its new addresses, and report on a synchronization.
        self.host.after_change = (
            partial(self.bus.roles.look, self.process),
            self.facts.look,
            own_addresses.look,
            self.progress.look,
        )
        # Any message from another server may leave work for the service: a reply, a watch event, a connection to close
        # or a request to pass on. So each turn of the process ends with one of the service.
        self.host.after_turn = (self.service.end_turn_now,)
        self.host.after_write = (self._note_fsyncs,)

        # `_endings` collects the cleanups that `stop` runs in reverse order.
        self._endings.callback(self.progress.stop)
        self._endings.push_async_callback(own_addresses.stop)
        self._host_task = asyncio.create_task(self._run())
        self._endings.push_async_callback(self._end_membership)
        self._log_identity(current_epoch)

    def _new_process(self, history: LiveHistory, accepted_epoch: int, current_epoch: int) -> QuorumPeer:
        """Create the state machine for the election and ZAB, from the settings and the state on the disk."""
        ensemble = self.ensemble
        tick_seconds = self.settings.tick_time / 1000
        connect_ticks = ensemble.connect_limit if ensemble.connect_limit > 0 else ensemble.init_limit
        zab_settings = ZabSettings(
            tick_time=tick_seconds,
            init_limit=ensemble.init_limit,
            sync_limit=ensemble.sync_limit,
            commit_log_count=COMMIT_LOG_COUNT,
            from_disk=FROM_DISK,  # the most transactions that a learner may be sent from the log files
            connect_tries=ceil(connect_ticks * tick_seconds / CONNECT_WITHIN),
        )
        return self._peer_class(
            ensemble.sid,
            ensemble.membership.quorum,
            ensemble.membership.weightless,  # the voters of weight 0, which can never lead
            settings=zab_settings,
            history=history,
            current_epoch=current_epoch,
            accepted_epoch=accepted_epoch,
            # The seconds without a leader after which the server serves reads anyway. 0 means never.
            read_only_after=max(tick_seconds, 2) if self.settings.read_only_mode else 0,
            takes_observers=ensemble.observer_port > 0,
            snapshot_limit=SnapshotLimit(self.settings.concurrent_snapshots),
        )

    def _log_identity(self, epoch: int) -> None:
        """Log this server's number, ports, epoch and members, so that an operator can compare them across servers."""
        ensemble = self.ensemble
        ports = "; ".join(
            f"{place.host}, quorum port {place.quorum_port}, election port {place.election_port}"
            for place in ensemble.me.places
        )
        if ensemble.listen_everywhere:
            ports += "; these ports listen on every address"
        members = listed(sorted(ensemble.membership.members))
        data = f"epoch {epoch}" if epoch >= 0 else "no data yet"
        LOG.info("ensemble: this is server %d (%s), with %s. The members: %s", ensemble.sid, ports, data, members)
        if ensemble.sasl:
            LOG.info("ensemble: SASL between members, %s", ensemble.sasl_round)

    def _read_history(self, recovered: Recovered) -> LiveHistory:
        """Return the history that the files hold, with its most recent transactions in memory. Raises DamagedError."""
        replica = LiveReplica(self, self.database, self._client_service)
        base = Snapshot(unbroken_since(self.folder), state=None)  # the log cannot be truncated further back than this
        if self._lacks_data:
            # An empty history whose last zxid is UNTRUSTED keeps this server from voting.
            return LiveHistory(replica, base, (), UNTRUSTED, COMMIT_LOG_COUNT)

        refuse_gap(self.folder, recovered.snapshot)
        last_zxid = self.database.tree.last_processed_zxid
        # Read one transaction more, because the first one only marks where the log in memory begins.
        max_count = COMMIT_LOG_COUNT + 1
        before = last_zxid + 1  # so that the last transaction is included
        recent = last_logged(self.folder, before, max_count)
        if recent and long_of(recent[-1].zxid) != last_zxid:
            recent = ()  # the tree comes from a snapshot that is ahead of the log, so the log does not lead to it
        return LiveHistory(replica, base, recent, zxid_of(last_zxid), COMMIT_LOG_COUNT)

    def _report(self) -> Report:
        """Return the function that records the process's events with --trace. Without it they are not reported."""
        if self._recording is None:
            return silent
        # Imported here, because a server that records nothing loads no teaching code.
        from consensus_lab.zookeeper.teaching.recordings.recording import Recorder

        membership = self.ensemble.membership
        voters = [address_of(sid) for sid in membership.voters]
        non_voters = [address_of(sid) for sid in sorted(membership.members) if sid not in membership.voters]
        return Recorder(self._recording, address_of(self.ensemble.sid), self.process, voters, non_voters)

    def _serve(self) -> None:
        """Only log the start. Clients are served later, when a leader is found and `begin` is called."""
        LOG.info("looking for a leader")
        self._audit_start()

    async def _run(self) -> None:
        """Run the process until it stops, and report its failure."""
        try:
            await self.host.run()
        except NetError as error:
            self.fail(BrokenError(str(error)))
        except ServeError as error:
            self.fail(error)

    async def _end_membership(self) -> None:
        """Stop the process. Its connections are closed, so that the others elect a new leader at once if needed."""
        self.process.history.stop_serving()
        self.process.history.stop_reading()
        if self.bus.is_open:
            self.host.stop()
        else:
            self._host_task.cancel()  # it has hardly begun, or still waits for a port
        await asyncio.wait([self._host_task])

    # -- roles ---------------------------------------------------------------------------------------------------------

    def own_settings(self) -> Settings:
        """Return the settings for processing requests, including those that only a member of an ensemble has."""
        return replace(
            core_settings(self.config),
            server_id=self.ensemble.sid,
            local_sessions=self.ensemble.local_sessions,
            local_sessions_upgrading=self.ensemble.local_sessions_upgrading,
        )

    def leading_server(self, database: Database, epoch: int) -> LeadingServer:
        """Return a new core, the object that processes requests, for this server as the leader of this epoch."""
        known = self.known
        reconfigurator = Reconfigurator(
            active=lambda: known.active,
            synced=self._synced,
            latest=known.latest,
            # With standaloneEnabled=false, a single server counts as an ensemble, so the ensemble may shrink to one.
            may_be_one=not self.ensemble.may_stand_alone,
            on_no_quorum=self.bus.roles.refuses,
        )
        audit = audit_log(self.settings)
        core = LeadingServer(database, self.own_settings(), now(), epoch, self.service.admits, audit)
        core.judge_changes(reconfigurator)  # it decides whether a requested reconfiguration is allowed
        return core

    def _synced(self) -> set[Address]:
        """Return this leader and the followers that have its whole history."""
        synced = {self.host.me}
        for learner, handler in self.process.handlers.items():
            if handler.participant and handler.stage is Stage.SYNCED:
                synced.add(learner)
        return synced

    def learning_server(self, database: Database, admit: Callable[[ConnectRequest], bool]) -> LearningServer:
        """Return a new core, the object that processes requests, for this server as a follower or an observer."""
        return LearningServer(database, self.own_settings(), now(), admit, audit_log(self.settings))

    def begin(self, role: str, database: Database, core: Server) -> None:
        """Start to serve clients with this core. The role is "leader", "follower", "observer" or "read-only"."""
        self.end()
        self.mode = role
        if database is not self.database:  # the tree was received from a leader, or loaded from the disk again
            gc.freeze()  # the garbage collector need not scan the new tree
            self._discarding = asyncio.create_task(discard(self.database.tree))
            self.database = database

        # Clients read the members of the ensemble from the znode /zookeeper/config.
        active = self.known.active
        # The znode always has the version -1. The configuration's own version is a zxid, and becomes the znode's mzxid.
        znode_version = -1
        database.tree.set_data(CONFIG, str(active).encode(), znode_version, active.version, now().wall)

        is_leader = role == "leader"
        self.own_parts.put_into_server(core)
        self.service.core = core
        self.observation.watch(core)
        # These metrics record how long each write waits. Only a leader also waits for a quorum's acknowledgments.
        self.observation.waits = (*WAITS, "quorum_ack_latency") if is_leader else WAITS
        self.service.start(admitting=not is_leader or self.settings.leader_serves)
        if not self.read_only:
            self._snapshots.begin(database, self._last_before_epoch())
        LOG.info("serving as %s, from zxid %#x on", role, database.tree.last_processed_zxid)

    def _last_before_epoch(self) -> int | None:
        """Return the zxid of the last transaction if this server has just begun to lead an epoch, and None otherwise.

        A new leader's tree has a zxid such as 0x200000000, which no transaction has. A snapshot with that name would
        look like a gap in the log after a restart, and this server would then send its whole tree to every follower. So
        its first snapshot is named after the last real transaction.
        """
        history = self.process.history
        has_processed_whole_log = history.next_pending is None
        is_new_leader = self.mode == "leader" and has_processed_whole_log
        return long_of(history.last_logged) if is_new_leader else None

    def end(self) -> None:
        """Stop serving, and disconnect all clients. They reconnect, perhaps to another server."""
        self.mode = "looking"
        self.service.abandon()
        self.observation.abandon()
        for port in self.ports:
            port.hang_up()

    async def restore(self, snapshot: bytes) -> int:
        """Always raise ServeError, because after a restore this server's data would differ from the other servers'."""
        raise ServeError(
            "the other servers of the ensemble would keep their data; to restore all, stop them, leave only this "
            "snapshot in the data folders of each, with the name that it was written with (snapshot. and its last "
            "zxid in hexadecimal), and start them again"
        )

    @property
    def membership(self) -> str:
        return f"membership: \n{self.known.active}"

    def configuration_of_ensemble(self) -> Iterable[tuple[str, object]]:
        """Yield the settings in the format of Apache's servers (QuorumPeer, ZooKeeperServer.dumpConf)."""
        me = self.known.active.members.get(self.server_id, self.ensemble.me)
        place = me.places[0]  # a server may have several addresses, and the first is shown
        yield "initLimit", self.ensemble.init_limit
        yield "syncLimit", self.ensemble.sync_limit
        yield "electionAlg", 3  # Apache's number for fast leader election
        yield "electionPort", place.election_port
        yield "quorumPort", place.quorum_port
        yield "peerType", int(me.observer)

    # -- the log -------------------------------------------------------------------------------------------------------

    def _submit(self, batch: list[Any]) -> None:
        """Pass a batch of clients' writes to the ZAB process, which proposes them or forwards them to the leader."""
        self.observation.submitted(len(batch))
        self._client_service.submit(batch)

    def _roll_log(self) -> None:
        self._files.roll()

    def _queue_fsync(self, count: int, size: int, fsync_ms: float) -> None:
        """Keep the figures of an fsync for the event loop. The disk's thread calls this.

        That thread wakes the loop anyway when its batch is written, and waking it twice would delay every write.
        """
        self._fsyncs.append((count, size, fsync_ms))

    def _note_fsyncs(self) -> None:
        while self._fsyncs:
            self._note_written(*self._fsyncs.popleft())

    def _note_written(self, count: int, size: int, fsync_ms: float) -> None:
        """Note that `count` transactions of `size` bytes in total were synced, and take a snapshot if one is due."""
        self.facts.logged(count)  # `facts` keeps the ensemble's metrics
        self._note_fsync(count, fsync_ms)
        if self._snapshot_rule.is_due(count, size) and self.mode != "looking":
            self._roll_and_snapshot()


# -- the half that serves clients --------------------------------------------------------------------------------------
# A server serves clients while it has a role, and none while it has no role.
#
# The service and its ports stay open. Each new role gets a new `LeadingServer` or `LearningServer`. All clients are
# disconnected when the role changes. They reconnect with their sessions, perhaps to another server.


class LiveClientService(ClientService):
    """Connects the process to the `Service` of a running server: it passes on writes, commits and changes of role."""

    def __init__(self, member: Member) -> None:
        self._member = member

    def time(self) -> Now:
        return now()

    # -- roles ---------------------------------------------------------------------------------------------------------

    def lead(self, database: Database, epoch: int) -> None:
        self.server = self._member.leading_server(database, epoch)
        self._member.begin("leader", database, self.server)

    def learn(self, database: Database, *, observing: bool) -> None:
        self.server = self._member.learning_server(database, self._member.service.admits)
        self._member.begin("observer" if observing else "follower", database, self.server)

    def read_only(self, database: Database) -> None:
        core = ReadOnlyServer(database, self._member.own_settings(), now(), self._member.service.admits)
        self._member.begin("read-only", database, core)

    def leave(self) -> None:
        LOG.info("no longer %s: clients are not served until a leader is found", self._member.mode)
        self._member.end()
        super().leave()

    # -- writes --------------------------------------------------------------------------------------------------------

    def submit(self, batch: Sequence[Any]) -> None:
        """Give a batch to the process: log records to propose on a leader, or writes to forward on a learner."""
        host = self._member.host
        if isinstance(self.server, LeadingServer):
            self._member.facts.proposed(batch)  # `facts` keeps the ensemble's metrics
            txns = tuple(map(txn_of, batch))
            host.deliver_now(Prepared(txns))
        elif self.server is not None:
            host.deliver_now(Requests(tuple(batch)))

    def committed(self, txns: Sequence[Txn]) -> None:
        """Apply these committed transactions, and answer the clients of this server that asked for them."""
        self._member.facts.committed(len(txns))
        if isinstance(self.server, LearningServer):
            own_writes = self.server.committed(txns, now())  # how many of them this learner had forwarded
            self._answered(own_writes)
        else:
            self._member.service.durable(len(txns))
            self._member.observation.durable(len(txns))

    def synced(self) -> int:
        """Answer the oldest `sync` request, which the leader has confirmed. Return the number of answered requests."""
        return self._answered(super().synced())

    def revalidated(self, session: int, valid: bool) -> int:
        """Answer a client that has reconnected, now that the leader has said whether its session is still valid."""
        return self._answered(super().revalidated(session, valid))

    def _answered(self, count: int) -> int:
        """Send the replies to `count` requests that have come back from the leader, and return that count."""
        if count:
            self._member.service.answered(count)
            self._member.observation.durable(count)
        return count


# -- the tree and the log, with their older parts in files -------------------------------------------------------------

FROM_DISK = 20_000  # transactions that a learner may be sent from the log files; if it lacks more, it gets a snapshot
AT_ONCE = 500  # transactions that are applied, or old nodes that are freed, in one turn of the event loop
MOST_RECENT = 16 * 1024 * 1024  # bytes of processed transactions in memory; beyond that, they are trimmed to half
# A tree up to this size stays in memory while a leader sends its replacement. A larger one is freed first.
SPARE_NODES = 50_000
SPARE_BYTES = 32 * 1024 * 1024


async def discard(tree: DataTree) -> None:
    """Free the nodes of a tree that another one has replaced, in small portions so that the server stays responsive.

    Otherwise the tree would never be freed. Objects of this server's earlier roles still refer to it in reference
    cycles, and the server has turned off the garbage collection of old objects (see `tune_interpreter`).
    """
    while tree.nodes:
        for _ in range(min(len(tree.nodes), AT_ONCE)):
            tree.nodes.popitem()
        await asyncio.sleep(0)
    tree.clear()


def lacks_too_many(known: Zxid, first: Zxid) -> bool:
    """Return whether a learner whose last zxid is `known` is so far behind `first` that it needs a snapshot.

    The distance between two zxids is known only within one epoch, so the answer is False for different epochs.
    """
    return known.epoch == first.epoch and first.counter - known.counter > FROM_DISK


class LiveReplica(Replica):
    """The tree of a running server."""

    def __init__(self, member: Member, database: Database, client_service: LiveClientService) -> None:
        super().__init__(database, client_service)
        self._member = member

    def snapshot(self) -> Sent:
        """Return the tree in the form in which a leader sends it to a learner."""
        return Sent(self.database, self._member.folder)

    def restore(self, state: Received) -> None:
        """Use the tree that a leader has sent."""
        self.database = state.database

    def reload(self, base: Snapshot, log: Sequence[Txn], zxid: Zxid) -> None:
        """Load the tree as of `zxid` from the disk again. The process is paused until that is done.

        The files have all that is needed, so `base` and `log` are not used.
        """
        folder = self._member.folder
        empty_tree = self._member._new_tree()
        self._member.host.hold_for(lambda: load_as_of(folder, long_of(zxid), empty_tree), self._reloaded)

    def _reloaded(self, database: Database) -> None:
        LOG.info("data: read again, as of zxid %#x", database.tree.last_processed_zxid)
        self.database = database


class LiveHistory(ServerHistory):
    """The log of a running server. Only its end is in memory, and the older transactions are read from its files.

        only in the files     `log`, in memory
        ........... before  |  log[0] ... log[processed - 1]  |  log[processed] ...
                               committed and processed           not processed yet

    `before` is the zxid of the last transaction that is not in memory.
    """

    application: LiveReplica

    def __init__(self, application: LiveReplica, base: Snapshot, recent: Sequence[Txn], last: Zxid, most: int) -> None:
        super().__init__(application, base, recent, last, most)
        # In the arguments, `recent` are the transactions to keep in memory, `most` limits their number, and `last` is
        # the last logged zxid.
        self.received = self.base.zxid  # the zxid of the last snapshot from a leader
        # What a `Connection` has read from the files in advance for a learner, by that learner's last zxid.
        self.ahead: dict[Zxid, Sequence[Txn]] = {}
        # An upper bound on the size of the processed transactions in `log`.
        self._recent_bytes = sum(len(txn.body) for txn in self.log)
        self._discarding: asyncio.Task[None] | None = None  # the task that frees the tree to make room for a leader's

    @property
    def _member(self) -> Member:
        return self.application._member

    def _process(self, upto: int) -> None:
        """Process the transactions in `log` up to the index `upto`, and limit the bytes that stay in memory.

        The base class limits only their number, but a thousand large transactions may take a gigabyte.
        """
        self._recent_bytes += sum([len(txn.body) for txn in self.log[self.processed : upto]])
        super()._process(upto)
        if self._recent_bytes > MOST_RECENT and self.processed:  # MOST_RECENT is that limit, in bytes
            self._trim_to_half_the_limit()

    def _trim_to_half_the_limit(self) -> None:
        """Keep only the newest processed transactions that fit into half of MOST_RECENT, but at least the last one."""
        first_kept = self.processed - 1
        kept_bytes = len(self.log[first_kept].body)
        while first_kept > 0:
            previous_size = len(self.log[first_kept - 1].body)
            if kept_bytes + previous_size > MOST_RECENT // 2:
                break
            first_kept -= 1
            kept_bytes += previous_size
        self._recent_bytes = kept_bytes
        if first_kept > 0:
            self._forget(first_kept)

    def append(self, txn: Txn) -> None:
        self.refuse_gap(txn.zxid)
        super().append(txn)

    def extend(self, txns: Sequence[Txn]) -> None:
        self.refuse_gap(txns[0].zxid)
        super().extend(txns)

    def refuse_gap(self, zxid: Zxid) -> None:
        """Raise DamagedError unless this zxid directly follows the last one in the log.

        A log must never have a gap, because an acknowledgment of one zxid also acknowledges all earlier ones.
        """
        last = self.last_logged
        if zxid == (last.epoch, last.counter + 1):
            return
        begins_later_epoch = zxid.epoch > last.epoch and zxid.counter == 1
        if not begins_later_epoch:
            raise DamagedError(f"the transaction {zxid} does not follow {last}, which is the last one in the log")

    def logged_before(self, first: Zxid, known: Zxid = ZERO) -> Sequence[Txn]:
        """Return the transactions before `first` that a learner with the last zxid `known` needs.

        They come from memory and from the log files. Return nothing if the learner should get a snapshot instead. That
        is quicker for an empty server, and for one that lacks too many transactions or too many bytes.
        """
        in_memory = super().logged_before(first)
        if in_memory and in_memory[0].zxid <= known:
            return in_memory
        if not self.log or known == ZERO or lacks_too_many(known, first):
            return ()
        try:
            from_files = self._from_files(known)
        except (DamagedError, OSError) as error:
            LOG.warning("a learner is sent a snapshot, because the log cannot be read: %s", error)
            return ()
        # A committed transaction may not be in the files yet, because a quorum of other servers was quicker. Then the
        # files end before the transactions in memory begin, and cannot be used.
        if not from_files or from_files[-1].zxid != self.before:
            return ()
        return (*from_files, *in_memory)

    def _from_files(self, known: Zxid) -> Sequence[Txn]:
        """Return the transactions from the zxid `known` on that are only in the files, and no longer in memory.

        A thread may have read them in advance and left them in `ahead`. `self.before` is the zxid of the last one
        needed.
        """
        first_in_memory = self.log[0].zxid
        read_ahead = self.ahead.get(known)
        if read_ahead is None:
            return self.read_files(first_in_memory, known)
        if not read_ahead or read_ahead[-1].zxid == self.before:
            return read_ahead

        # More transactions have left the memory since then. Read those, too, with an overlap of one.
        last_read = read_ahead[-1]
        rest = self.read_files(first_in_memory, last_read.zxid)
        if not rest or rest[0] != last_read:
            return ()
        return (*read_ahead, *rest[1:])

    def needs_files(self, known: Zxid) -> bool:
        """Return whether a learner with the last zxid `known` should be sent transactions from the log files.

        That is so if it lacks some that are no longer in memory, but not so many that a snapshot would be quicker.
        """
        first_in_memory = self.log[0].zxid if self.log else ZERO
        return self.serving and ZERO < known < first_in_memory and not lacks_too_many(known, first_in_memory)

    def read_files(self, before: Zxid, known: Zxid) -> Sequence[Txn]:
        """Return the transactions in the files from `known` on, up to `before`. Raises DamagedError or OSError."""
        # The result includes `known` itself, which shows that the learner's log matches this one.
        after = long_of(known) - 1
        max_count = FROM_DISK + 1
        return last_logged(self._member.folder, long_of(before), max_count, after)

    def serve(self, *, leading: bool, observing: bool) -> None:
        """Start to serve clients in this server's new role, once the tree has all transactions in `unapplied`.

        If those are many, they are applied in parts while the ZAB process is paused, so that the server stays
        responsive.
        """
        start_serving = partial(super().serve, leading=leading, observing=observing)
        if len(self.unapplied) > AT_ONCE:  # more than one turn of the event loop should apply
            self._member.host.hold_through(self._apply_in_parts(), start_serving)
        else:
            start_serving()

    def settle_soon(self) -> None:
        """Apply the transactions in `unapplied` to the tree, in parts, while the ZAB process is paused."""
        self._member.host.hold_through(self._apply_in_parts(), lambda: None)

    def _apply_in_parts(self) -> Iterator[None]:
        """Apply the waiting transactions, AT_ONCE of them each time that the generator is advanced."""
        while self.unapplied:
            part = self.unapplied[:AT_ONCE]
            self.unapplied = self.unapplied[AT_ONCE:]
            replay_all(self.application.database, [txn.body for txn in part])
            yield

    def receive_tree(self) -> Received:
        """Prepare for the tree that the leader has begun to send.

        A large old tree is freed, so that the server does not need memory for both. If the leader is then lost before
        its tree is installed, `fast_forward` loads the old one from the disk, as Apache's server does.
        """
        member = self._member
        old_tree = self.application.database.tree
        connection_number = member.process.connection

        def free_old_tree() -> None:
            # Free it only if the process still expects this leader's tree, and the disk has all of the old one.
            process = member.process
            is_same_connection = process.connection == connection_number
            awaits_tree = is_same_connection and process.handshake.step == STEP_OF[SNAP]  # SNAP carries the tree
            if awaits_tree and member.host.is_idle:
                self.unapplied = []
                self._discarding = asyncio.create_task(discard(old_tree))

        # A small tree may stay in memory beside the new one. A large one is freed, once the disk has caught up.
        if len(old_tree.nodes) > SPARE_NODES or old_tree.data_size > SPARE_BYTES:
            member.host.when_written(free_old_tree)
        # `Received` builds the leader's tree as its pieces arrive. `bus.longest` is the most bytes in one packet.
        received = Received(member.folder, member._new_tree(), member.bus.longest)
        # This lets the log report how much of the tree has arrived.
        member.progress.incoming = received.transfer
        return received

    def install(self, snapshot: Snapshot) -> None:
        """Use the leader's tree, which has arrived in full."""
        super().install(snapshot)
        self.received = snapshot.zxid
        self._discarding = None  # So `fast_forward` need not load the old tree again, even if it was freed.

    def fast_forward(self) -> None:
        """Process all logged transactions, committed or not, and update `base`."""
        super().fast_forward()
        # `base` is the oldest state to which the log can be truncated. It moves when old snapshots are deleted. It is
        # never before a snapshot from a leader, because the log lacks the transactions in that snapshot.
        oldest_zxid = max(self.received, oldest_state(self._member.folder))
        self.base = Snapshot(oldest_zxid, state=None)  # the state itself stays in the files
        if self._discarding is not None:
            # The tree was freed for a leader's tree that never arrived in full.
            self.unapplied = []
            self._discarding = None
            self.application.reload(self.base, self.log, self.last_processed)


# -- changes of the server's own addresses -----------------------------------------------------------------------------
# A running server moves to its addresses in the active configuration whenever those change.
#
# A server that votes from now on also opens observerMasterPort. The secure port for clients is not a part of the
# configuration, so it keeps its number, as with Apache. A client port whose address nobody has named leaves loopback or
# returns to it when the members' hosts change. Open connections stay. If the new address for clients is not available,
# the server logs an error, and keeps its followers and its vote. (Apache: QuorumPeer.processReconfig,
# NIOServerCnxnFactory.reconfigure.)


class OwnAddresses:
    """Makes the server listen at its new addresses after a reconfiguration, which `look` checks for."""

    def __init__(self, member: Member) -> None:
        self._member = member
        self._configuration = member.known.active  # the configuration that `look` saw last
        self._line = member.ensemble.me  # this server's server.N line, as of the latest move
        self._moving: asyncio.Task[None] | None = None
        named = member.settings.client_port_address
        self._named_host = named  # for the plain client port, as of the latest move
        self._users_wildcard = named if named is not None and is_wildcard(named) else None

    def look(self) -> None:
        """Start to move if the active configuration has new addresses for this server."""
        active = self._member.known.active
        if active is self._configuration:
            return
        self._configuration = active
        old_line = self._line
        self._line = active.members.get(self._member.server_id, old_line)
        self._moving = asyncio.create_task(self._move(old_line, self._line, self._moving))

    async def _move(self, old: MemberLine, new: MemberLine, earlier_move: asyncio.Task[None] | None) -> None:
        """Listen at the new addresses, once an earlier move is finished."""
        if earlier_move is not None:
            await earlier_move
        for client_port in self._member.ports:
            await self._move_clients(client_port, new)

        # Only voters listen on observerMasterPort, so a change of role opens or closes that port.
        observer_port_changes = self._member.ensemble.observer_port > 0 and new.observer != old.observer
        if new.places != old.places or observer_port_changes:  # `places` are its hosts with quorum and election ports
            try:
                await self._member.bus.move(new)
            except ServeError as error:
                self._member.fail(error)

    async def _move_clients(self, client_port: ClientPort, me: MemberLine) -> None:
        """Move a port for clients to where it belongs in the active configuration, unless it is there already."""
        named, port = self._named_address(client_port, me)
        hosts = self._member.client_hosts(me, named, port)
        if (hosts, port) == client_port.address:
            return
        try:
            await client_port.move(hosts, port)
            client_port.log_address()
        except ServeError as error:
            LOG.error("network: %s", error)

    def _named_address(self, client_port: ClientPort, me: MemberLine) -> tuple[str | None, int]:
        """Return the host that the user has named for a client port, if any, and the number that the port must have."""
        settings = self._member.settings
        _, current_port = client_port.address
        if client_port.secure:
            return settings.secure_client_port_address, current_port
        if me.client is not None:
            host, port = me.client
            # A wildcard in the line counts only if the user has written one into this server's own files.
            self._named_host = self._users_wildcard if is_wildcard(host) else host
            return self._named_host, port
        return self._named_host, current_port

    async def stop(self) -> None:
        """Wait until a move in progress is finished."""
        if self._moving is not None:
            await asyncio.wait([self._moving])
