"""A server of an ensemble that keeps its writes in any replicated log. It is a `Standalone` server with another core.

clients ── ports ── service ── LogServer              the tree, the sessions and the watches
                            Submit │ ▲ Deliver
                              Host(the log)           a user's rules
                                │           │
                             LogBus      Journal      the sockets and the file of `net`

A server packs its clients' writes into a command, and submits that to the log. It has one command in flight at a time.
`submissions` says when a command is repeated.

Only the log's journal is on disk. After a start the log installs its snapshot, if it has one, and delivers the later
entries again, which rebuilds the tree. The server serves clients once the log has delivered one of its own commands,
because by then it has everything that was committed before its start.

A log that has a rule for `Compact` is offered the server's state from time to time. If it also has a method
`compacted_journal`, its journal is then replaced by the records which that method returns.
"""

import asyncio
import os
import random
import sys
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from consensus_lab.kernel import Address, Decide, Links, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import describe_failure
from consensus_lab.kernel.notation import vocabulary
from consensus_lab.language.sentences import tr
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import NetError, NodeFailedError, TooLongError
from consensus_lab.net.events import Connected, ConnectionRejected, Decided, Event, Noted, Report, sentence
from consensus_lab.net.host import Host, Job
from consensus_lab.net.journal import LONGEST as LONGEST_BATCH
from consensus_lab.net.journal import Journal
from consensus_lab.net.long_messages import LONGEST_MESSAGE
from consensus_lab.net.platforms.disk import delete
from consensus_lab.net.tcp_bus import TcpBus, TcpNetwork
from consensus_lab.protocols.replicated_log import Compact, Deliver, Install, Submit, messages
from consensus_lab.zookeeper.core import recording as points
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.on_log.commands import BrokenLog
from consensus_lab.zookeeper.on_log.server import LogServer
from consensus_lab.zookeeper.on_log.snapshots import SnapshotSchedule, unpack_state
from consensus_lab.zookeeper.serve.configuration.config import Config
from consensus_lab.zookeeper.serve.configuration.core_settings import core_settings
from consensus_lab.zookeeper.serve.errors import BrokenError, DamagedError
from consensus_lab.zookeeper.serve.faults.reports import Switches
from consensus_lab.zookeeper.serve.log import LOG
from consensus_lab.zookeeper.serve.on_log.ensemble import FIRST_START, JOURNAL
from consensus_lab.zookeeper.serve.on_log.reporter import BEGINS, Reporter, address_of
from consensus_lab.zookeeper.serve.on_log.submissions import Submissions
from consensus_lab.zookeeper.serve.service import now
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.serve.storage.recovery import Recovered
from consensus_lab.zookeeper.wire.records import ConnectRequest

POLL_INTERVAL = 0.05  # seconds between two checks of whether a command is due
BEAT = 0.25
"""Seconds after which an idle server submits an empty command.

Sessions expire by the time that the commands carry, so that clock must advance even without writes.
"""
IDLE_BEAT = 1.0
"""Seconds between two empty commands while there is no session. Then they only show whether there is a quorum."""
PATIENCE = 2.0
"""Seconds that a server waits for the delivery of its command before it closes its clients' connections.

The server answers its clients' pings itself, so they would feel safe while the other servers let their sessions expire.
A client pings after a third of its timeout. So BEAT and PATIENCE together must stay below two thirds of the shortest
timeout, which is 4 s.
"""
LARGEST_STATE = LONGEST_BATCH // 2
"""The bytes of the largest state that is offered to a log.

In a journal, bytes take a third more room, and the same batch may have entries besides.
"""

LogClass = Callable[[Address, tuple[Address, ...]], Process]


class Roles:
    """Decides which role to report for a server. The replicated log reveals only whether the server leads.

    A leader that has stepped down follows nobody yet, so it counts as "looking". It becomes a "follower" when the log
    next delivers one of its own commands.
    """

    def __init__(self) -> None:
        self._has_led = False  # whether the server has led since the log last delivered one of its commands

    def of(self, *, leads: bool) -> str:
        """Return the server's role, given whether it leads now."""
        if leads:
            self._has_led = True
            return "leader"
        return "looking" if self._has_led else "follower"

    def log_works(self) -> None:
        """Note that the log has delivered a command of this server, so a former leader counts as a follower again."""
        self._has_led = False


def _recorder(file: Path) -> Reporter:
    # Imported here, because a server that records nothing loads no teaching code.
    from consensus_lab.zookeeper.teaching.recordings.log_recording import Recorder

    return Recorder(file)


class LogMember(Standalone):
    """A ZooKeeper server whose writes go through any replicated log, such as Raft.

    `log` is the class of that log. `recording` is the file to which the server writes its events and warnings.
    """

    def __init__(self, config: Config, log: LogClass, recording: Path, *, only_warnings: bool = False) -> None:
        super().__init__(config)
        assert config.ensemble is not None
        self.mode = "looking"
        self.server_id = config.ensemble.sid
        members = sorted(config.ensemble.membership.members.items())
        # The port on which each server listens to the others. The inherited `ports` are those for clients.
        self._ports = {address_of(sid): member.places[0].quorum_port for sid, member in members}
        self._me = address_of(self.server_id)
        self._process = log(self._me, tuple(self._ports))
        self._recorder = Reporter(recording) if only_warnings else _recorder(recording)
        self._delivered: list[Deliver | Install] = []  # what the log has delivered, and what is not applied yet
        # A snapshot stops a server for a moment. The random factor keeps all servers from stopping at the same index.
        log_size_limit = self.settings.snap_size_limit_kb * 1024
        self._schedule = SnapshotSchedule(int(log_size_limit * random.uniform(0.5, 1)))
        self._takes_snapshots = log_size_limit > 0 and self._process.hears(Compact)
        self._command_made_at = 0.0  # when the last command was made, in loop time
        self._submissions = Submissions(self._is_delivered)
        self._newly_connected: set[Address] = set()  # the servers that may lack this server's command in flight
        self._slowdown = 1.0  # the factor by which an injected fault has stretched this server's timeouts
        self._roles = Roles()

    # -- starting and stopping -----------------------------------------------------------------------------------------

    def _load_data(self) -> Recovered:
        """Begin with an empty tree. The log will deliver its snapshot and its entries again."""
        return Recovered(Database(self._new_tree()))

    def _open_log(self) -> None:
        """Do nothing: a write is answered when the replicated log delivers it."""

    def _new_core(self, admit: Callable[[ConnectRequest], bool]) -> Server:
        """Return the object that processes requests. It packs writes into commands for the replicated log."""
        # Each command of this server carries this number, so that the server recognizes it when the log delivers it.
        # The 7 random bytes tell its commands apart from those that it made before a restart.
        origin = (self.server_id << 56) | int.from_bytes(os.urandom(7))
        self._core = LogServer(self.database, core_settings(self.config), origin, admit)
        return self._core

    async def _start_processors(self, recovered: Recovered) -> None:
        """Start the process of the replicated log, with its journal and its connections to the other servers."""
        log_class = type(self._process)
        codec = _codec_for(log_class)
        journal = self._open_journal(codec)
        network = TcpNetwork(log_class.__name__, Links.FIFO, codec, self._ports)
        self._bus = LogBus(self._me, network, self._on_event, self._warn, self._submissions)
        # The host runs the log's rules. It reports only two classes of events: delivered entries, and notes.
        self._host = LogHost(self._me, self._process, self._bus, journal, self._on_event, Decided, Noted)
        if points.rule_recorder:
            self._host.node = points.rule_recorder.recorded_node(self._host.node)

        self._loop = asyncio.get_running_loop()
        self._recorder.write(BEGINS, self._me, tuple(self._ports))  # the first event of the recording
        self._host_task = asyncio.create_task(self._run())
        self._poll_timer = self._loop.call_later(POLL_INTERVAL, self._poll)
        self._endings.push_async_callback(self._end_log)  # runs when the server stops
        LOG.info("log: %s as %s, with %d records in its journal", log_class.__name__, self._me, len(journal.records))

    def _open_journal(self, codec: Codec) -> Journal:
        """Open the log's journal. Raises DamagedError.

        The log gets `Start` only at the first start in a new ensemble. Otherwise it gets `Recovered`, even if its
        journal is gone, because it may have made promises.
        """
        folder = self.settings.log_dir.parent
        is_first_start = (folder / FIRST_START).exists()
        delete(folder / FIRST_START)  # opening the journal syncs the folder, before the log can promise anything
        try:
            journal = Journal(folder / JOURNAL, codec)
        except NetError as error:
            raise DamagedError(str(error)) from error
        journal.existed = journal.existed or not is_first_start
        return journal

    def _serve(self) -> None:
        """Start the service, but admit no clients until the log has delivered one of this server's own commands."""
        self.service.start(admitting=False)
        LOG.info("waiting until the log delivers a command of this server")

    async def _run(self) -> None:
        try:
            await self._host.run()
        except NetError as error:
            self.fail(BrokenError(str(error)))

    async def _end_log(self) -> None:
        self.service.abandon()
        self._poll_timer.cancel()
        # End the process as a crash would. A log must survive that anyway, and may be in no state to write anything.
        self._host_task.cancel()
        await asyncio.wait([self._host_task])
        self._recorder.write("down")

    # -- injected faults -----------------------------------------------------------------------------------------------

    def switch(self, switches: Switches) -> None:
        """Apply the injected faults: cut or heal the links to other servers, and slow this server's timers down."""
        self._bus.cut(map(address_of, switches.unreachable))
        self._host.clock.slowed = switches.slowed
        self._slowdown = switches.slowed

    # -- to the log ----------------------------------------------------------------------------------------------------

    def _submit(self, batch: list[Any]) -> None:
        """Queue a batch of writes for the next command, and send that command now unless another is in flight."""
        self.observation.submitted(len(batch))  # for the metrics
        self._core.queue(batch)
        has_command_in_flight = self._core.under_way is not None
        if not has_command_in_flight and self.service.running:
            self._send(self._next_command())

    def _next_command(self) -> bytes:
        """Pack the queued writes and the current time into a command for the log. Without writes, it is a heartbeat."""
        self._command_made_at = self._loop.time()
        return self._core.next_command(now().wall)

    def _send(self, command: bytes) -> None:
        """Submit a command to this server's log, and to every connected server, because any of them may be the leader.

        Servers without a connection are skipped. That is harmless, because each gets the command when it connects.
        """
        submit = Submit(command)
        self._submissions.note(self._me, submit)
        # The keys of `_ports` are the addresses of all servers.
        receivers = [peer for peer in self._ports if peer != self._me and self._bus.is_connected(peer)]
        self._send_to(receivers, submit)
        self._host.deliver(self._me, submit)

    def _send_to(self, receivers: list[Address], submit: Submit) -> None:
        if points.rule_recorder:
            points.rule_recorder.command_sent(submit.command, receivers, by=self._send)
        for peer in receivers:
            self._bus.send(self._me, peer, submit)
        self._bus.flush()

    def _poll(self) -> None:
        """Do what is due. A timer calls this regularly.

        Repeat the commands that may have been lost. If no command of this server is in flight, submit an empty one as a
        heartbeat. If one has been in flight for too long, disconnect the clients.
        """
        self._poll_timer = self._loop.call_later(POLL_INTERVAL, self._poll)
        core = self._core
        serving = self.service.serving
        current_time = self._loop.time()
        seconds_since_made = current_time - self._command_made_at
        heartbeat_interval = BEAT if core.sessions.sessions else IDLE_BEAT

        self._repeat_commands(current_time)
        if core.under_way is None:  # no command is in flight
            if not serving or seconds_since_made >= heartbeat_interval:
                self._send(self._next_command())
        elif serving and seconds_since_made >= PATIENCE * self._slowdown:
            LOG.info("the log has not delivered this server's command in time: clients must go elsewhere")
            self._send_clients_away()
        self._note_mode()
        self._recorder.show(self.mode, core)

    def _repeat_commands(self, current_time: float) -> None:
        """Send the command in flight over each new connection, and repeat overdue commands to this server's log."""
        receivers = sorted(filter(self._bus.is_connected, self._newly_connected))
        self._newly_connected.difference_update(receivers)
        if receivers and self._core.under_way is not None:
            self._send_to(receivers, Submit(self._core.under_way))
        for sender, submit in self._submissions.due(current_time, leads=self._process.leads, slowdown=self._slowdown):
            self._host.deliver_first(sender, submit)

    def _is_delivered(self, command: bytes) -> bool:
        """Whether the log has delivered this command, even if that news still waits for the disk or for `_apply`."""
        if self._core.log.has_taken(command):
            return True
        held = [effect.value for _, effect in self._host.node.held if type(effect) is Decide]
        return any(type(entry) is Deliver and entry.command == command for entry in [*self._delivered, *held])

    def _send_clients_away(self) -> None:
        """Close all connections, and admit no client until the log delivers a command of this server."""
        self.service.serving = False
        for port in self.ports:
            port.hang_up()

    def _note_mode(self) -> None:
        """Update the role that this server reports, and log it if it has changed."""
        mode = self._roles.of(leads=self._process.leads) if self.service.serving else "looking"
        if mode != self.mode:
            self.mode = mode
            LOG.info("%s, at index %d and zxid %#x", mode, self._core.log.index, self.zxid)

    # -- from the log --------------------------------------------------------------------------------------------------

    def _on_event(self, event: Event) -> None:
        """Handle an event that the log's host or its bus reports."""
        if type(event) is Decided and type(event.value) in (Deliver, Install):
            # Entries that are delivered in the same turn of the event loop are applied together.
            if not self._delivered:
                self._loop.call_soon(self._apply)
            self._delivered.append(event.value)
        elif type(event) is Connected and event.peer in self._ports:
            self._newly_connected.add(event.peer)
        elif type(event) is Noted:
            LOG.info("%s %s", self._me, sentence(event))
        elif type(event) is ConnectionRejected:
            self._warn(f"{self._me} {sentence(event)}")

    def _warn(self, warning: str) -> None:
        if self._recorder.warn(warning):  # False for a repeated warning, or if there have been too many
            LOG.warning("%s", warning)

    def _apply(self) -> None:
        """Apply the delivered entries, answer the clients, and submit the writes that have queued up meanwhile."""
        entries = self._delivered
        self._delivered = []
        if not self.running:
            return

        core_before = self._core
        had_command_in_flight = core_before.under_way is not None
        try:
            answered_count = self._apply_each(entries)
        except BrokenLog as broken:
            self.service.abandon()
            self.fail(BrokenError(tr("{server} stops: {reason}", server=self._me, reason=broken)))
            return

        core = self._core  # a snapshot brings a new core, which has no command in flight
        if had_command_in_flight and core is core_before and core.under_way is None:
            # This server's own command has come back. Start serving clients, unless that took too long.
            if not self.service.serving:
                round_trip = self._loop.time() - self._command_made_at
                time_allowed = PATIENCE * self._slowdown  # an injected fault may stretch all timeouts
                self.service.serving = round_trip < time_allowed
            self._roles.log_works()
            self._note_mode()
        if core.under_way is None and core.waiting:  # no command is in flight, and writes have queued up
            self._send(self._next_command())
        self.observation.durable(answered_count)  # for the metrics
        self.service.answered(answered_count)
        self.service.end_turn_soon()  # a client that has just got its session may have sent writes already
        if self._takes_snapshots and self._schedule.is_due:
            self._offer_state()

    def _apply_each(self, entries: list[Deliver | Install]) -> int:
        """Apply entries and snapshots, and return how many requests of this server were in them. Raises BrokenLog."""
        current_time = now()
        answered_count = 0
        for entry in entries:
            if isinstance(entry, Install):
                self._install(entry)
            else:
                answered_count += self._core.deliver(entry, current_time)
                self._schedule.note_entry(entry.command)
        return answered_count

    # -- snapshots -----------------------------------------------------------------------------------------------------

    def _offer_state(self) -> None:
        """Give the log this server's state, which it may keep in place of the entries so far."""
        state = self._core.state()
        self._schedule.note_snapshot(state)
        if len(state) > LARGEST_STATE:
            warning = tr(
                "{server} takes no snapshot, so its journal grows: the tree has more than {most} MB",
                server=self._me,
                most=LARGEST_STATE >> 20,  # from bytes to MB
            )
            self._warn(warning)
            return
        LOG.info("snapshot: %d bytes at index %d", len(state), self._core.log.index)
        self._host.deliver(self._me, Compact(self._core.log.index, state))
        self._host.shorten_journal()

    def _install(self, install: Install) -> None:
        """Replace the core by one with the state of a snapshot. Raises BrokenLog.

        The clients are disconnected, as by a restart: their watches have missed the writes in the snapshot, and nobody
        can tell whether their own writes are among these.
        """
        database, progress = unpack_state(install, self._new_tree())
        old_core = self._core
        if install.index < old_core.log.index:
            problem = tr(
                "the log installs a state at index {index}, after it has delivered index {last}",
                index=install.index,
                last=old_core.log.index,
            )
            raise BrokenLog(problem)
        self._send_clients_away()
        old_core.take_batch()  # the service has not counted these requests yet
        self.service.answered(old_core.outstanding)
        self.observation.durable(old_core.outstanding)
        self.observation.settle()  # updates the metrics from the old core before that is replaced

        self.database = database
        self.service.core = self._new_core(self.service.admits)
        self._core.resume(progress)
        self._core.on_timeout = old_core.on_timeout
        self.observation.watch(self._core)
        self._schedule.note_snapshot(install.state)
        if old_core.log.index:  # otherwise the server has just started, and its journal is short already
            self._host.shorten_journal()
        LOG.info("snapshot: installed at index %d and zxid %#x", install.index, self.zxid)


def _codec_for(log_class: type[Process]) -> Codec:
    """Return a codec for the messages and records in the modules of a log's class and of its base classes."""
    modules = [sys.modules[base.__module__] for base in reversed(log_class.__mro__) if issubclass(base, Process)]
    log_modules = modules[1:]  # the first one is the module of `Process` itself
    return Codec(vocabulary(*log_modules, messages))


class LogHost(Host):
    """A host that can replace its journal by the records which the log's method `compacted_journal` returns."""

    journal: Journal
    _should_shorten = False

    def _boot(self) -> None:
        super()._boot()
        self.journal.records = ()  # they are replayed, and would keep an old snapshot in memory for ever

    def deliver_first(self, sender: Address, submit: Submit) -> None:
        """Repeat a command ahead of the messages in the inbox, because one of them may commit its first copy."""
        others = self._inbox
        self._inbox = []
        self.deliver(sender, submit)
        self._inbox += others

    def shorten_journal(self) -> None:
        """Replace the journal at the next write. A log without the method `compacted_journal` keeps its journal."""
        self._should_shorten = hasattr(self.node.process, "compacted_journal")

    def _job_for(self, batch: Sequence[Any]) -> Job:
        # The inbox may still hold the `Compact` that makes the new journal short.
        if not self._should_shorten or self._inbox:
            job = super()._job_for(batch)
            if points.rule_recorder:
                return points.rule_recorder.recorded_write(job, str(self.journal.path), batch, by=Journal.commit)
            return job
        self._should_shorten = False
        log: Any = self.node.process
        try:
            # The log's state already includes this batch, so the batch itself need not be written.
            records = tuple(log.compacted_journal())
        except (Exception, TimeLimit) as error:
            return partial(_fail, describe_failure(log, "compacted_journal", "a snapshot", error))
        return partial(self.journal.replace, records)


def _fail(sentence: str) -> None:
    """A job for the disk's thread that stops the node, as a failed write does."""
    raise NodeFailedError(sentence)


class LogBus(TcpBus):
    """A bus whose links can be cut. It survives a message that is too long, and reports that to `warn`.

    It notes each `Submit` that arrives in `submissions`.
    """

    def __init__(
        self, me: Address, network: TcpNetwork, report: Report, warn: Callable[[str], None], submissions: Submissions
    ) -> None:
        super().__init__(me, network, report=report)
        self._submissions = submissions
        self._unreachable: set[Address] = set()
        self._warn = warn

    def cut(self, unreachable: Iterable[Address]) -> None:
        """Cut the links to these servers, and heal all others.

        A cut is silent, like a pulled cable: nothing passes, and nobody is told. When it heals, the connections are
        closed and opened again, because a FIFO link must not continue after a gap.
        """
        was_unreachable = self._unreachable
        self._unreachable = set(unreachable)
        healed = was_unreachable - self._unreachable
        for peer in sorted(healed):
            self._lose(self.links[peer])

    def is_connected(self, peer: Address) -> bool:
        """Return whether there is an open connection to this server, whose link takes messages."""
        link = self.links[peer]
        return link.connection is not None and not link.unreported_losses

    def received(self, peer: Address, messages: Iterable[Any]) -> None:
        if peer in self._unreachable:
            return
        note = self._submissions.note
        super().received(peer, [message for message in messages if type(message) is not Submit or note(peer, message)])

    def send(self, sender: Address, to: Address, message: Any) -> None:
        """Put a message on its link. One that is too long is lost with its connection, as any message may be."""
        if to in self._unreachable:
            return
        try:
            super().send(sender, to, message)
        except TooLongError:
            warning = tr(
                "{server} cannot send {message} to {peer}: a message may have at most {most} MB. It is lost with its "
                "connection. Send a long log in parts.",
                server=self.me,
                message=type(message).__name__,
                peer=to,
                most=LONGEST_MESSAGE >> 20,  # from bytes to MB
            )
            self._warn(warning)
            self._lose(self.links[to])
