"""The carrier of the message bus in an ensemble: it connects a `net.host.Host` to the others by Apache's protocol.

Votes go through the election port (`election_port`), and everything else through the quorum port, where a learner
connects to its leader. Opening and closing a TCP connection there stands for ZAB's messages Connect, Connected and
Closed.

A learner may reconnect before its leader's process has heard that the old connection is lost. Whatever the process
still sends is then meant for the old connection, and a learner that logged such a proposal would have a gap before it.
So a new connection carries nothing until the process has answered its Connect with Connected.

Every write passes through `QuorumBus.send` and `Connection`, so they are written for speed. For example, they compare
exact types instead of calling `isinstance`.
"""

import asyncio
import errno
import shutil
import time
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import aclosing, suppress
from functools import partial
from itertools import count
from math import inf
from pathlib import Path
from random import sample
from tempfile import SpooledTemporaryFile
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from consensus_lab.kernel import Address
from consensus_lab.net.host import Host
from consensus_lab.protocols.election.messages import Notification, State, address_of
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.application import Configuration
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Proposals
from consensus_lab.zookeeper.quorum.membership import Member
from consensus_lab.zookeeper.quorum.messages import LeaderRefuses, PeerError, Requests, StillComing, WriteSoFar
from consensus_lab.zookeeper.quorum.notifications import ReceivedVote, refuse_greeting
from consensus_lab.zookeeper.quorum.observer_master import OfObserver
from consensus_lab.zookeeper.quorum.packets import PacketReader, encode_newleader, encode_packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble.election_port import EarlyVotes, ElectionPort, sid_of
from consensus_lab.zookeeper.serve.ensemble.empty_start import EmptyStart
from consensus_lab.zookeeper.serve.ensemble.known import KnownMembers
from consensus_lab.zookeeper.serve.ensemble.links import Links
from consensus_lab.zookeeper.serve.ensemble.network import PeerStream, Unreachable, host_and_port
from consensus_lab.zookeeper.serve.ensemble.role_log import ElectionMonitor, RoleLog
from consensus_lab.zookeeper.serve.errors import DamagedError, DiskError
from consensus_lab.zookeeper.serve.log import LOG

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.ensemble.member import LiveHistory
    from consensus_lab.zookeeper.serve.ensemble.member import Member as RunningMember

CALL_AGAIN = 0.1  # seconds between two attempts to connect to the leader, which may not be listening yet
REFUSALS = 10  # after this many failed attempts, the leader counts as down
PATIENCE = 60.0  # the minimum of seconds that another server may go without reading what it was sent
INTRODUCE_WITHIN = 5.0  # seconds that a connecting server has to say who it is, or initLimit if that is longer
LEAD_WITHIN = 1.0  # seconds for a follower to hear that a reconfiguration has made it the leader

WITHOUT_OWN_PACKET = frozenset({m.Activated, m.Proposed})
"""Messages that are never sent as packets. The configuration in them travels inside votes and NEWLEADER instead."""
SYNCS = {m.DIFF: "diff_count", m.TRUNC: "diff_count", m.SNAP: "snap_count"}
"""The messages that begin a learner's synchronization, and the metric that counts each. TRUNC counts as a DIFF."""


class ConnectAttempt(NamedTuple):
    """A learner's attempt to connect to a leader."""

    number: int  # the connection number in the process's Connect message
    task: asyncio.Task[None]


class QuorumBus:
    """Carries the messages between this server's *process* and the other servers.

    The process is the state machine that runs the election and ZAB (`QuorumPeer`). It must already exist.
    """

    def __init__(self, server: RunningMember) -> None:
        ensemble = server.ensemble
        init_limit_seconds = ensemble.init_limit * server.settings.tick_time / 1000
        self.server = server
        self.known = server.known
        self.me = address_of(ensemble.sid)
        self.history = cast("LiveHistory", server.process.history)
        self.longest = server.own_settings().longest_packet  # the most bytes of data in one packet
        self.patience = max(PATIENCE, init_limit_seconds)  # Apache's learner reads nothing while it writes a snapshot
        self.is_open = False
        self._process = server.process
        self._was_serving = False  # whether this server was serving clients at the last `flush`
        self._links = Links(server.config, ensemble)  # opens and accepts the TCP connections
        self.masters = Masters(self.known, ensemble.sid, ensemble.observer_port)  # chooses whom a learner connects to
        self.roles = RoleLog(self.known, self._links.complaints, init_limit_seconds)  # logs who follows whom

        # The election port. A follower holds votes back for a moment, in case its leader turns out to be gone.
        self._votes = EarlyVotes(self.follows, self._deliver_vote, asyncio.get_running_loop().call_later)
        self._election = ElectionPort(ensemble.me, self.known, self._votes.hear, self._links)
        self.empty_start: EmptyStart | None = None  # guards the votes of a server that has started without data
        self._election_monitor: ElectionMonitor | None = None  # exists from `open` until `close`

        # The quorum port, and the port on which a follower accepts observers.
        time_limit = max(INTRODUCE_WITHIN, init_limit_seconds)
        # These two accept incoming connections, and close those that do not identify themselves in time.
        self.learners = self._links.callers("quorum", time_limit, partial(self._admit, of_observer=False))
        self.observers = self._links.callers("observerMasterPort", time_limit, partial(self._admit, of_observer=True))
        self.current: dict[Address, Connection] = {}  # the current connection to each server
        self.all_open: set[Connection] = set()  # also includes callers that have not said who they are
        self.numbers = count(1)  # numbers the incoming connections
        self._attempts: dict[Address, ConnectAttempt] = {}  # the latest attempt to connect to each leader

        # Outgoing messages.
        self._unflushed: dict[Connection, None] = {}  # an ordered set of the connections that have output
        self._last_message: object = None  # this and its packet are the cache of `_encode`
        self._last_packet = b""
        self._announced: Configuration | None = None  # the configuration for the next NEWLEADER; None means the latest

    def leads(self) -> bool:
        """Return whether this server has won the election."""
        return self._process.state is State.LEADING

    def follows(self) -> bool:
        """Return whether this server is a follower that serves clients. Only then may observers follow it."""
        return self._process.state is State.FOLLOWING and self._process.history.serving

    # -- the interface for a host --------------------------------------------------------------------------------------

    def is_node(self, address: Address) -> bool:
        """Return whether this address is a server. ZooKeeper's clients do not use this bus."""
        return address.startswith("n")

    def has_link(self, address: Address) -> bool:
        return self.is_node(address) and address != self.me

    async def open(self, host: Host) -> None:
        """Listen on both ports. Raises ListenError."""
        self._election_monitor = ElectionMonitor(
            self._process, self._election, self._links.complaints, self._why_it_waits
        )
        await self._listen(self._election.me)
        self.is_open = True

    async def move(self, me: Member) -> None:
        """Listen at this server's new addresses, and keep the open connections. Raises ListenError."""
        self._links.stop_listening()
        self._election.me = me
        await self._listen(me)
        LOG.info("ensemble: this server is now %s", me)

    async def _listen(self, me: Member) -> None:
        """Open the quorum port, the port for observers if there is one, and the election port."""
        quorum_addresses = [(place.host, place.quorum_port) for place in me.places]  # a server may have several
        await self._links.listen(f"server.{me.sid} (quorum)", quorum_addresses, self.learners)
        if self.masters.listens:  # observers may connect to this server instead of the leader
            observer_addresses = [(place.host, self.masters.port) for place in me.places]
            await self._links.listen("observerMasterPort", observer_addresses, self.observers)
        election_addresses = [(place.host, place.election_port) for place in me.places]
        await self._links.listen(f"server.{me.sid} (election)", election_addresses, self._election.callers)

    async def _admit(self, stream: PeerStream, *, of_observer: bool) -> None:
        """Check the password of an incoming connection, and wait for its first packet, which names the learner.

        A learner may connect before this server knows that it leads, so it is allowed to wait. But if this server has
        become a follower, the learner has acted on an outdated vote. It is then rejected with PeerError, so that it
        looks for the leader again. (Apache's servers listen only while they lead.) Also raises EOFError.
        """
        await self._links.check(stream)
        connection = Connection(self, of_observer=of_observer)
        stream.hand_over(connection)  # from here on, `connection` gets the stream's data
        try:
            while True:
                # `introduction` completes when the first packet is handled. Meanwhile, check this server's role from
                # time to time.
                introduced, _ = await asyncio.wait([connection.introduction], timeout=LEAD_WITHIN)
                if introduced:
                    break
                if self.follows() and not of_observer:
                    raise PeerError("this server does not lead")
            connection.introduction.result()  # raises PeerError if the caller's first packet was refused
        finally:
            connection.introduction.cancel()  # nobody waits for it any more

    async def close(self) -> None:
        """Send all outstanding messages, then close all connections."""
        self.flush()
        self._links.stop_listening()
        if self._election_monitor is not None:
            self._election_monitor.stop()
            self._election_monitor = None
        for attempt in self._attempts.values():
            attempt.task.cancel()
        for connection in list(self.all_open):
            connection.hang_up()
        await asyncio.gather(self.learners.close(), self.observers.close(), self._election.close())

    def abort(self) -> None:
        """Close all connections at once, without sending anything more."""
        for connection in list(self.all_open):
            connection.transport.abort()

    def told(self, peer: Address) -> None:
        """Do nothing. A host calls this for the message `Disconnected`, but this bus delivers `Closed` instead."""

    def send(self, sender: Address, to: Address, message: Any) -> None:
        """Send a message of the ZAB process to another server.

        Votes go through the election port. Connect and Closed are not sent, but open and close a TCP connection. Any
        other message is dropped unless the process has accepted the current connection to that server with Connected.
        """
        message_type = type(message)
        if message_type is Notification:
            self._election.send(sid_of(to), message)
        elif message_type is m.Connect:
            self._connect(to, message.connection)
        elif message_type is m.Closed:
            self._hang_up(to)
        elif message_type in WITHOUT_OWN_PACKET:
            if message_type is m.Proposed:  # a NEWLEADER for the same learner follows at once
                self._announced = message.configuration
        else:
            connection = self.current.get(to)
            if connection is None:
                return
            if message_type is m.Connected:
                # Compare the numbers, because the process may be accepting an older connection that was since replaced.
                connection.is_accepted = message.connection == connection.number
            elif connection.is_accepted:
                self._queue_packet(connection, message)

    def _queue_packet(self, connection: Connection, message: Any) -> None:
        """Queue a message for the next `flush`. Also log it if it begins or ends a learner's synchronization."""
        message_type = type(message)
        if message_type in SYNCS:
            self.server.metrics.counters[SYNCS[message_type]].add()
            self.server.progress.sends(connection.peer, message)
            peer_name = connection.transport.get_extra_info("peername")
            host = peer_name[0] if peer_name else "an unknown address"
            self.roles.joins(connection.peer, host, message_type)
        elif message_type is m.UPTODATE:
            self.roles.has_joined(connection.peer)
        connection.say(message, self._encode)
        # Remember that this connection has output for the next `flush`. The dict serves as an ordered set.
        self._unflushed[connection] = None

    def _hang_up(self, peer: Address) -> None:
        """Close the connection to a server, or stop trying to connect to it, because the process asks for that."""
        if peer in self._attempts:
            self._attempts.pop(peer).task.cancel()
        connection = self.current.pop(peer, None)
        if connection is None:
            return
        if not connection.is_learner_end:
            self.roles.drops(peer, self.server.host.reason)  # logs the reason that the process has given
        connection.hang_up()
        if not connection.is_accepted:
            # The process has not accepted this connection yet, so its Connect message may still be in the inbox.
            # Deliver Closed after it, or the process would take the connection for open.
            connection.deliver(m.Closed())

    def flush(self) -> None:
        """Write the queued packets to the sockets, and let the bus's parts react if this server's role has changed.

        The host calls this each time that the process has handled a batch of messages.
        """
        unflushed = self._unflushed
        self._unflushed = {}
        for connection in unflushed:
            connection.write()

        is_serving = self.history.serving
        has_same_role = self._was_serving and is_serving
        self._was_serving = is_serving
        if not has_same_role:
            self._react_to_role()

    def _react_to_role(self) -> None:
        self._votes.look()  # passes on the votes that were held back, if this server has lost its leader
        if self._election_monitor is not None:
            self._election_monitor.look()  # starts or stops the monitoring of an election
        leads = self.leads()
        for connection in list(self.all_open):
            connection.look(leads)  # accepts or drops a learner that waits for this server to lead

    def _encode(self, message: object) -> bytes:
        """Return the packet for a message. The last one is cached, because a broadcast sends a message many times."""
        if message is not self._last_message:
            if type(message) is m.NEWLEADER:
                # NEWLEADER also carries a configuration: the one that the process has named for it, if any.
                configuration = self._announced or self.known.latest
                self._last_packet = encode_newleader(message, str(configuration))
            else:
                self._last_packet = encode_packet(message)
            self._last_message = message
        return self._last_packet

    # -- the interface for connections ---------------------------------------------------------------------------------

    def deliver(self, sender: Address, message: object) -> None:
        """Pass a message to the process."""
        self.server.host.deliver(sender, message)

    def adopt(self, peer: Address, connection: Connection) -> None:
        """Make this the current connection to a server, and close the previous one."""
        older = self.current.get(peer)
        self.current[peer] = connection
        if older is not None:
            older.hang_up()

    def connection_to(self, peer: Address) -> Connection | None:
        """Return the current connection to a server."""
        return self.current.get(peer)

    def lost(self, connection: Connection) -> None:
        """Forget a closed connection. If it was the current one to its server, tell the process."""
        self.all_open.discard(connection)
        self._unflushed.pop(connection, None)
        if self.current.get(connection.peer) is connection:
            del self.current[connection.peer]
            connection.deliver(m.Closed())
            learner_has_left = not connection.is_learner_end and not connection.is_refused
            is_shutting_down = self._election_monitor is None
            if learner_has_left and not is_shutting_down:
                self.roles.has_left(connection.peer)

    def _deliver_vote(self, sender: Address, vote: ReceivedVote) -> None:
        """Pass a vote to the process. If it comes with a newer configuration, pass that on first."""
        newer_configuration = self.known.later(vote.config)
        if newer_configuration is not None:
            self.deliver(sender, m.Activated(newer_configuration))
        if self.empty_start is None or self._process.current_epoch > 0:
            self.deliver(sender, vote.notification)
            return
        membership = newer_configuration or self.known.active
        for voter, notification in self.empty_start.hear(sender, vote.notification, membership):
            self.deliver(voter, notification)

    def _why_it_waits(self) -> str:
        """Explain whom this server waits for because it has started without data, or return "" if it doesn't."""
        if self.empty_start is None or self._process.current_epoch > 0:
            return ""
        return self.empty_start.why_it_waits(self.known.active, running=self._election.heard)

    # -- connecting to a leader ----------------------------------------------------------------------------------------

    def _connect(self, leader: Address, number: int) -> None:
        """Start to connect to a leader, and cancel any earlier attempt. `number` identifies the attempt.

        A busy process may ask twice with the same number, before it has heard that the attempt has succeeded. The
        second request is ignored. Otherwise the process would send FOLLOWERINFO on the first connection, and then wait
        in vain for the answer on the second.
        """
        current = self.current.get(leader)
        if current is not None and current.is_learner_end and current.number == number:
            return
        earlier = self._attempts.get(leader)
        if earlier is not None and not earlier.task.done():
            if earlier.number == number:
                return
            earlier.task.cancel()
        task = asyncio.create_task(self._reach(leader, number))
        self._attempts[leader] = ConnectAttempt(number, task)

    async def _reach(self, leader: Address, number: int) -> None:
        """Connect to a leader, with up to REFUSALS tries. If all fail, deliver LeaderRefuses to the process.

        Each try calls all addresses of the server at once. An observer may be sent to a follower instead (see
        `Masters`).
        """
        await self.roles.wait_to_call(leader)  # backs off if earlier attempts to join this leader have failed
        for _ in range(REFUSALS):
            # The "master" is the server that we connect to. It is the leader, or for an observer perhaps a follower.
            addresses = self.masters.places_of(sid_of(leader))
            description = self.masters.describe(sid_of(leader))
            try:
                stream, address = await self._links.call(addresses)
                self.roles.master = f"{description} at {host_and_port(address)}"
                stream.hand_over(Connection(self, leader, number))
            except Unreachable as error:
                self.roles.complain(f"cannot reach {description} at {error}")
            except EOFError:
                self.roles.hung_up()
            else:
                return
            await asyncio.sleep(CALL_AGAIN)
        self.deliver(leader, LeaderRefuses(number))


# -- the server that a learner connects to -----------------------------------------------------------------------------
# A learner's "master" is usually the leader. But if observerMasterPort is set, an observer connects to any follower
# instead, which takes load off the leader. (Apache: QuorumPeer.findLearnerMaster.)


class Masters:
    """Chooses the server that this learner connects to. `port` is observerMasterPort, or 0 if that is not set."""

    def __init__(self, known: KnownMembers, sid: int, port: int) -> None:
        self.port = port
        self.chosen = -1  # the server that this one tried to follow last
        self._known = known
        self._sid = sid
        self._untried: list[int] = []  # the voters to try next, in random order, so that observers are spread evenly

    @property
    def _follows_a_follower(self) -> bool:
        """Whether this server is an observer that should connect to a follower rather than to the leader."""
        me = self._known.active.members.get(self._sid)
        return self.port > 0 and me is not None and me.observer

    @property
    def listens(self) -> bool:
        """Whether observers may connect to this server."""
        return self.port > 0 and not self._follows_a_follower

    def describe(self, leader: int) -> str:
        """Return the log's words for the server that was chosen last, such as "the leader, server 3,"."""
        role = "the leader" if self.chosen == leader else "the observer master"
        return f"{role}, server {self.chosen},"

    def places_of(self, leader: int) -> list[tuple[str, int]]:
        """Choose the server to connect to next, and return its addresses as pairs of host and port.

        That is the leader, except for an observer with observerMasterPort, which tries the followers in random order.
        """
        if not self._follows_a_follower:
            self.chosen = leader
            return [(place.host, place.quorum_port) for place in self._known.places(leader)]

        followers = [sid for sid in self._known.active.voters if sid != leader]
        self._untried = [sid for sid in self._untried if sid in followers]
        if not self._untried:
            self._untried = sample(followers, len(followers))
        self.chosen = self._untried.pop() if self._untried else leader
        return [(place.host, self.port) for place in self._known.places(self.chosen)]


# -- one connection on the quorum port ---------------------------------------------------------------------------------
# A `Connection` carries the packets between a learner and its leader, and both ends use the same class. Packets that
# arrive together become as few messages as possible, and all messages of one turn leave in one write. While a leader
# sends a tree, or the other server reads too slowly, later packets wait in order in a `Backlog`.

MOST_UNSENT = 4 * 1024 * 1024  # if the send buffer holds more bytes than this, further packets go to the backlog
MOST_UNWRITTEN = 8 * 1024 * 1024  # bytes that a learner reads before it waits for its disk
MOST_READ = 32 * 1024  # bytes that a learner processes in one turn, while it is brought up to date
MOST_EARLY = 4096  # bytes that a caller may send before it is accepted; its first packet only says who it is
MOST_GUESTS = 64  # learners that are not in the configuration, such as servers that want to join
TELL_EVERY = 1.0  # seconds between two StillComing messages to the process, while a learner is brought up to date
LAST_EPOCH = (1 << 31) - 1  # the highest epoch that fits into a zxid
LENGTH_FIELD = slice(12, 16)  # a packet begins with its type (4 bytes), its zxid (8), and the length of its data (4)

SENT_BY_LEARNERS = frozenset({m.ACKEPOCH, m.ACK, Acks, m.REQUEST, Requests, m.PING, m.REVALIDATE})
"""What a learner sends after it has said who it is."""

SENT_BY_LEADERS = frozenset({
    m.LEADERINFO, m.DIFF, m.TRUNC, m.SNAP, Missed, m.Proposed, m.NEWLEADER, m.UPTODATE, m.PROPOSAL, Proposals, m.COMMIT,
    Commits, m.INFORM, Informs, m.COMMITANDACTIVATE, m.INFORMANDACTIVATE, m.PING, m.REVALIDATE, m.SYNC,
})  # fmt: skip
"""What a leader sends to a learner."""


class Connection(asyncio.Protocol):
    """One end of a connection between a learner and its leader.

    At the learner's end, pass the address of the `leader` and the `number` of the attempt. At the leader's end, both
    are filled in when the caller's first packet arrives. `of_observer` is True for a connection that an observer has
    opened to this follower, which then plays the part of the leader.
    """

    transport: asyncio.Transport

    def __init__(self, bus: QuorumBus, leader: Address = "", number: int = 0, *, of_observer: bool = False) -> None:
        self.peer = leader  # the other server; if that has connected to us, this is empty until it says who it is
        self.is_learner_end = bool(leader)  # whether this server is the learner
        self.number = number  # tells this connection from earlier ones to the same server
        self.since = time.time()  # when it was opened
        self.is_accepted = self.is_learner_end  # whether the ZAB process may send on this connection
        self.is_refused = False  # whether this server is closing it because the other one broke the protocol
        self._bus = bus
        self._of_observer = of_observer  # whether an observer has connected to this follower
        self._loop = asyncio.get_running_loop()
        self.introduction = self._loop.create_future()  # completes when a caller has said who it is, or is refused
        self._init_receiving()
        self._init_sending()

    def _init_receiving(self) -> None:
        self._reader = PacketReader(self._bus.longest)  # refuses longer packets
        self._has_first_packet = False

        # These are used at the leader's end.
        self._early_data = b""  # a caller's data, until its first packet is whole and this server knows that it leads
        self._waits_to_lead = False  # whether that data is waiting for this server to win the election
        self._read_ahead_task: asyncio.Task[None] | None = None  # reads from the log files what the learner lacks

        # These are used at the learner's end.
        self._has_newleader = False  # whether NEWLEADER has arrived
        self._is_up_to_date = False  # whether UPTODATE has arrived
        self._deferred_data = b""  # received data that is left for a later turn of the event loop
        self._bytes_since_disk_wait = 0  # what this learner has read since it last waited for its disk
        self._incoming_snap: m.SNAP | None = None  # a SNAP whose tree is still arriving
        self._last_still_coming = self._loop.time()  # when the process was last told that data is still arriving

    def _init_sending(self) -> None:
        self._out: list[bytes] = []  # the packets of this turn
        self._backlog = Backlog(self._bus.server.folder.snapshot_dir)
        self._bytes_given = 0  # the total number of bytes that were given to the transport
        self._sending: asyncio.Task[None] | None = None  # sends a tree, a long history or the backlog in pieces
        self._writable = asyncio.Event()  # is set while the send buffer has room
        self._writable.set()
        self._stall_timer: asyncio.TimerHandle | None = None

    # -- called by asyncio ---------------------------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._bus.all_open.add(self)
        if self.is_learner_end:
            self._bus.adopt(self.peer, self)
            self._bus.deliver(self.peer, m.Connected(self.number))

    def data_received(self, data: bytes) -> None:
        """Process incoming data. A learner defers some of it if it arrives faster than it can be handled."""
        if self.transport.is_closing():
            return  # TLS may still deliver what arrived before
        if self._deferred_data:
            self._deferred_data += data  # it must not overtake the deferred data
            return
        if data and self._bytes_since_disk_wait > MOST_UNWRITTEN:
            self._defer_until_written(data)
            return
        if self.is_learner_end:
            if not self._is_up_to_date and len(data) > MOST_READ:
                # A leader may send 20,000 transactions at once. Take only some per turn, to keep the server responsive.
                self.transport.pause_reading()
                self._deferred_data = data[MOST_READ:]
                self._loop.call_soon(self._resume_reading)
                data = data[:MOST_READ]
            self._bytes_since_disk_wait += len(data)
        self._process_data(data)

    def _defer_until_written(self, data: bytes) -> None:
        """Stop reading until the disk has all that this learner has received. Otherwise it would pile up in memory."""
        self.transport.pause_reading()
        self._deferred_data = data
        self._bytes_since_disk_wait = 0
        if not self._is_up_to_date:
            # During its synchronization, the process keeps transactions in memory unless it is told to write them.
            self.deliver(WriteSoFar(in_epoch=self._has_newleader))
        self._bus.server.host.when_written(self._resume_reading)

    def _resume_reading(self) -> None:
        """Process the deferred data, and read from the socket again."""
        data = self._deferred_data
        self._deferred_data = b""
        if not self.transport.is_closing():
            self.transport.resume_reading()
            self.data_received(data)

    def _process_data(self, data: bytes) -> None:
        """Turn data into messages for the process. Close the connection if the other server breaks the protocol."""
        is_synchronizing = self.is_learner_end and not self._is_up_to_date
        if is_synchronizing and self._loop.time() - self._last_still_coming > TELL_EVERY:
            # A long history may take minutes to arrive. So tell the ZAB process every second that data is still
            # coming, or it would think that its leader is silent.
            self._last_still_coming = self._loop.time()
            self._bus.deliver(self._bus.me, StillComing())
        try:
            if not self.peer:  # the other end has not yet said which server it is
                data = self._collect_first_packet(data)
            while data:
                data = self._consume(data)
        except PeerError as error:
            self._refuse(error)
        except OSError as error:
            self._bus.server.host.fail(f"a snapshot cannot be written: {error}", DiskError(str(error)))

    def _refuse(self, error: PeerError) -> None:
        """Log how the other server has broken the protocol, and close the connection."""
        self.is_refused = True
        if self.is_learner_end:
            self._bus.roles.refuse_leader(str(error))  # `roles` writes the log lines about who follows whom
        elif self.peer:  # the other end is a learner that has identified itself
            self._bus.roles.drops(self.peer, str(error))
        elif not self.introduction.done():  # `QuorumBus._admit` still waits for the other end to identify itself
            self.introduction.set_exception(error)  # the port logs it, with the rate limit for unknown callers
        self.hang_up()

    def _collect_first_packet(self, data: bytes) -> bytes:
        """Buffer the data of an incoming connection, until its first packet, which names the learner, can be handled.

        Return all buffered data once that packet is whole and this server can accept a learner. Until then return b"".
        Raises PeerError.
        """
        if self._of_observer and not self._bus.follows():
            self.hang_up()  # the observer can try another follower
            return b""
        self._early_data += data
        # A learner may finish the election before its leader does. If it were refused, it would start another election.
        self._waits_to_lead = not self._of_observer and not self._bus.leads()

        beginning = self._early_data[:MOST_EARLY]
        refuse_greeting(beginning)  # a caller may have mistaken this port for the election port
        if len(beginning) >= LENGTH_FIELD.stop:
            length = int.from_bytes(beginning[LENGTH_FIELD], signed=True)
            if length > MOST_EARLY:
                raise PeerError(f"it announces a packet of {length} bytes; {MOST_EARLY} are allowed for the first one")

        if not self._waits_to_lead and _has_whole_packet(beginning):
            early_data = self._early_data
            self._early_data = b""
            return early_data
        if len(self._early_data) > MOST_EARLY:
            raise PeerError(f"it sends more than {MOST_EARLY} bytes before it has been accepted as a learner")
        return b""

    def look(self, leads: bool) -> None:
        """React to this server's role. The bus calls this whenever that role may have changed.

        If this server has just become the leader, handle the first packet of a learner that came early. If it does not
        lead, close the connection of a learner that the process has not accepted.
        """
        if leads:
            if self._waits_to_lead:
                self._waits_to_lead = False
                self.data_received(b"")  # process what arrived before this server knew that it leads
        elif self.peer and not self.is_accepted:
            # This learner came just as this server's role ended, so the process will never accept it.
            can_still_serve_it = self._of_observer and self._bus.follows()
            if not can_still_serve_it:
                self.hang_up()

    def connection_lost(self, error: Exception | None) -> None:
        for task in (self._sending, self._read_ahead_task):
            if task is not None:
                task.cancel()
        # Drop the references, because even a canceled task keeps alive the tree that it was going to send.
        self._sending = None
        self._read_ahead_task = None
        if self._incoming_snap is not None:
            self._incoming_snap.state.drop()  # discards the half-received tree
        self._backlog.close()
        self.resume_writing()  # this cancels the stall timer
        self._end_introduction()
        self._bus.lost(self)

    def _end_introduction(self) -> None:
        """Wake up `QuorumBus._admit`, which waits until the other end has identified itself or is gone."""
        if not self.introduction.done():
            self.introduction.set_result(None)

    def pause_writing(self) -> None:
        """Stop sending pieces, and begin to watch for a stall. asyncio calls this when the send buffer is full."""
        self._writable.clear()
        self._abort_if_stalled()

    def resume_writing(self) -> None:
        self._writable.set()
        if self._stall_timer is not None:
            self._stall_timer.cancel()

    def _abort_if_stalled(self, sent_at_last_check: float = -inf) -> None:
        """Abort the connection if no byte has left since the last check. Otherwise check again later.

        If the other server was stopped or cut off, the connection may stay open, and everything sent on it would fill
        this server's memory. A server that is merely slow keeps its connection, however far it lags behind.
        """
        sent = self._bytes_given - self.transport.get_write_buffer_size()
        if sent > sent_at_last_check:
            self._stall_timer = self._loop.call_later(self._bus.patience, self._abort_if_stalled, sent)
        else:
            self.transport.abort()

    # -- receiving -----------------------------------------------------------------------------------------------------

    def _consume(self, data: bytes) -> bytes:
        """Process either packets or a piece of a tree, and return the data that is left. Raises PeerError.

        The tree follows a SNAP packet as raw bytes, and then the packets continue:

            ... | LEADERINFO | SNAP | the tree ... | PROPOSAL | NEWLEADER | ...

        This method stops wherever the stream switches between the two.
        """
        if self._incoming_snap is not None:
            after_tree: bytes | None = self._incoming_snap.state.feed(data)
            if after_tree is None:  # the tree is not complete yet
                return b""
            self._bus.deliver(self.peer, self._incoming_snap)
            self._incoming_snap = None
            return after_tree

        allowed_types = SENT_BY_LEADERS if self.is_learner_end else SENT_BY_LEARNERS
        for message in self._reader.feed(data):
            message_type = type(message)
            if not self.peer:  # this is a learner's first packet, which says who it is
                self._identify_caller(message)
            elif self.is_learner_end and not self._has_first_packet and message_type is not m.LEADERINFO:
                raise PeerError(f"it begins with {message_type.__name__}, and must name its epoch first")
            elif message_type not in allowed_types:
                role = "leader" if self.is_learner_end else "learner"
                raise PeerError(f"it sends {message_type.__name__}, which is unexpected from a {role}")

            self._has_first_packet = True
            if message_type is m.NEWLEADER:
                self._has_newleader = True
            elif message_type is m.UPTODATE:
                self._is_up_to_date = True

            if message_type is m.SNAP:
                # The process gets this message only when its tree is complete.
                self._incoming_snap = m.SNAP(message.zxid, self._bus.history.receive_tree())
            else:
                self.deliver(message)
        return self._take_start_of_tree() if self._reader.in_snapshot else b""

    def _take_start_of_tree(self) -> bytes:
        """Return the bytes that followed a SNAP packet, and prepare the reader for the packets after the tree."""
        start_of_tree = self._reader.rest
        self._reader.go_on(b"")  # the reader expects packets again, and has no bytes of them yet
        return start_of_tree

    def deliver(self, message: Any) -> None:
        """Pass a message from the other server to the ZAB process.

        A learner's ACKEPOCH is delayed if the transactions that it lacks must first be read from the log files.
        """
        if self._of_observer:
            self._bus.deliver(self.peer, OfObserver(message))
        elif type(message) is m.ACKEPOCH and self._bus.history.needs_files(message.zxid):
            self._read_ahead_task = asyncio.create_task(self._read_ahead_and_deliver(message))
        else:
            self._bus.deliver(self.peer, message)

    async def _read_ahead_and_deliver(self, ack: m.ACKEPOCH) -> None:
        """Read what a learner lacks from the log files, and only then deliver its ACKEPOCH.

        The learner may lack up to 20,000 transactions that are no longer in the leader's memory. Reading them takes a
        good part of a second, and a rule that did so would block the whole server. So a thread reads them first, and
        the history keeps them until the process has handled this message.
        """
        history = self._bus.history
        try:
            first_in_memory = history.log[0].zxid
            txns = await self._loop.run_in_executor(None, history.read_files, first_in_memory, ack.zxid)
            history.ahead[ack.zxid] = txns  # the rule for ACKEPOCH finds them there
        except (DamagedError, OSError) as error:
            LOG.warning("the log cannot be read for a learner: %s", error)
        try:
            if self._bus.connection_to(self.peer) is self:
                self._bus.deliver(self.peer, ack)
                await asyncio.sleep(0)  # the process handles the message before this task continues
        finally:
            history.ahead.pop(ack.zxid, None)

    def _identify_caller(self, first_message: object) -> None:
        """Make this the connection to the server that the first message names. Raises PeerError if that is invalid."""
        if not isinstance(first_message, m.FOLLOWERINFO | m.OBSERVERINFO):
            raise PeerError(f"it begins with {type(first_message).__name__}, and must say who it is first")
        sid = first_message.sid
        if sid < 0 or address_of(sid) == self._bus.me:
            raise PeerError(f"it says that it is server {sid}")
        accepted_epoch = first_message.zxid.epoch
        if not -1 <= accepted_epoch < LAST_EPOCH:  # -1 means that it has lost its data
            raise PeerError(f"it says that it has accepted epoch {accepted_epoch}")
        members = self._bus.known.members
        if sid not in members:
            # A guest is a server outside the configuration, such as one that wants to join. Limit their number.
            connected = {sid_of(address) for address in self._bus.current}
            other_guests = connected - {sid, *members}
            if len(other_guests) >= MOST_GUESTS:
                raise PeerError(f"it is not in the configuration, and {MOST_GUESTS} such servers are already connected")

        self.peer = address_of(sid)
        self.number = next(self._bus.numbers)
        self._end_introduction()
        self._bus.adopt(self.peer, self)  # this connection replaces any older one to that server
        self.deliver(m.Connect(self.number))

    # -- sending -------------------------------------------------------------------------------------------------------

    def say(self, message: Any, encode: Callable[[Any], bytes] = encode_packet) -> None:
        """Queue a message for the other server. It is sent after all earlier ones, at the next `write`.

        The two large messages, a whole tree (SNAP) and the transactions that a learner lacks (Missed), are sent in
        pieces by a background task instead.
        """
        if type(message) is Missed and self._sending is None:
            # These are all the transactions that a learner lacks, which may be too many to encode in one turn.
            self._start_sending_pieces(in_pieces(message.txns))
            return
        self._out.append(encode(message))
        if type(message) is m.SNAP:
            self._start_sending_pieces(message.state.pieces(), SIGNATURE)  # the tree, and then the mark of its end

    def _start_sending_pieces(self, pieces: AsyncGenerator[bytes], trailer: bytes = b"") -> None:
        """Send the queued packets, and then start a task that sends a tree or a long history in pieces.

        The event loop can serve clients between the pieces. `trailer` is sent after the last one.
        """
        packets = self._out
        self._out = []
        self._give_to_transport(b"".join(packets))
        self._sending = asyncio.create_task(self._send_pieces(pieces, trailer))

    def write(self) -> None:
        """Send the queued packets.

        They must not overtake anything, so they go into the backlog if a task is still sending pieces. They also go
        there if the send buffer is full.
        """
        packets = self._out
        self._out = []
        if not packets or self.transport.is_closing():
            return
        if self._sending is None and self.transport.get_write_buffer_size() <= MOST_UNSENT:
            self._give_to_transport(b"".join(packets))
            return
        try:
            self._backlog.add(packets)
        except OSError as error:
            self._fail_to_send(error)
        if self._sending is None:
            self._start_sending_backlog()

    def _start_sending_backlog(self) -> None:
        self._sending = asyncio.create_task(self._send_pieces(self._backlog.pieces(), trailer=b""))

    def _fail_to_send(self, error: OSError) -> None:
        LOG.warning("quorum: the tree or the packets for %s could not be written: %s", self.peer, error)
        self.transport.close()

    def _give_to_transport(self, data: bytes) -> None:
        if not self.transport.is_closing():
            self._bytes_given += len(data)
            self.transport.write(data)

    async def _send_pieces(self, pieces: AsyncGenerator[bytes], trailer: bytes) -> None:
        """Send these pieces as fast as the other server reads them, then the trailer, and then any backlog."""
        self.transport.set_write_buffer_limits(MOST_UNSENT)  # above this, asyncio pauses us through `_writable`
        try:
            async with aclosing(pieces):  # closing the generator ends the child process that writes a tree
                async for piece in pieces:
                    await self._writable.wait()
                    if self.transport.is_closing():
                        return
                    self._give_to_transport(piece)
        except OSError as error:
            self._fail_to_send(error)
            return
        self._give_to_transport(trailer)
        if self._backlog:  # more packets have been queued in the meantime
            self._start_sending_backlog()
        else:
            self._sending = None

    def hang_up(self) -> None:
        """Send the output, then close the connection."""
        self.write()
        self.transport.close()


def _has_whole_packet(data: bytes) -> bool:
    """Return whether a caller's first bytes include a whole packet. Raises PeerError if that packet is malformed."""
    messages = PacketReader(MOST_EARLY).feed(data)
    return next(messages, None) is not None


# -- packets that wait for a slow learner ------------------------------------------------------------------------------
# Packets wait for a learner that reads slowly, or that is still being sent a tree.
#
# A leader commits as fast as its quickest followers write, so a slow one may fall behind by hundreds of megabytes
# before it times out. Apache's leader keeps them in memory. Dropping the learner would save that memory, but then a
# large tree could never be sent while clients write a lot. So all but the first few megabytes wait in an anonymous
# file, which disappears when it is closed or the server is killed.
#
# An observer that is always too slow, but answers each ping when it gets to it, is never dropped for silence. Its file
# would fill the disk, and a leader that cannot write its log or its snapshots stops. So the file has a limit.

IN_MEMORY = 8 * 1024 * 1024  # a backlog with more bytes than this moves to a file
PIECE = 256 * 1024  # bytes that are sent at a time
AT_ONCE = 500  # the most transactions that are encoded for a learner in one turn of the event loop


async def in_pieces(txns: Sequence[m.Txn]) -> AsyncGenerator[bytes]:
    """Yield the packets of these committed transactions in pieces, and let the event loop run between the pieces."""
    start = 0
    piece_bytes = 0
    for end, txn in enumerate(txns, 1):  # the current piece is txns[start:end]
        piece_bytes += len(txn.body)
        piece_is_full = end - start == AT_ONCE or piece_bytes >= PIECE
        if piece_is_full or end == len(txns):
            yield encode_packet(Missed(tuple(txns[start:end])))  # a PROPOSAL and a COMMIT for each of them
            start = end
            piece_bytes = 0
            await asyncio.sleep(0)


class Backlog:
    """A queue of bytes that spills into a file in `folder`. The system's temporary folder might be in memory."""

    def __init__(self, folder: Path) -> None:
        self._folder = str(folder)
        self._file: SpooledTemporaryFile[bytes] | None = None

    def __bool__(self) -> bool:
        """Return whether there are bytes that no call of `pieces` has taken yet."""
        return self._file is not None

    def add(self, packets: list[bytes]) -> None:
        """Append these packets. Raises OSError, also if the file has grown larger than the disk's free space."""
        if self._file is None:
            self._file = SpooledTemporaryFile(IN_MEMORY, dir=self._folder)  # noqa: SIM115
        old_size = self._file.tell()
        for packet in packets:
            self._file.write(packet)
        size = self._file.tell()
        # Asking for the free space takes a system call, so do it only once every IN_MEMORY bytes.
        is_time_to_check = size // IN_MEMORY > old_size // IN_MEMORY
        if is_time_to_check and size >= shutil.disk_usage(self._folder).free:
            raise OSError(errno.ENOSPC, f"it reads too slowly: {size:,} bytes wait, more than is free on the disk")

    async def pieces(self) -> AsyncGenerator[bytes]:
        """Take out the bytes that are waiting now, and yield them in pieces. Raises OSError.

        Bytes that are added meanwhile go into a new file, so the disk never holds much that has already been sent.
        """
        file = self._file
        self._file = None
        if file is not None:
            with file:
                file.seek(0)
                while piece := file.read(PIECE):
                    yield piece
                    await asyncio.sleep(0)

    def close(self) -> None:
        """Discard the bytes that are waiting."""
        file = self._file
        self._file = None
        if file is not None:
            with suppress(OSError):  # closing writes the last bytes, which nobody needs
                file.close()
