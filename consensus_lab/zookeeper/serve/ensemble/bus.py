"""Connects a `net.host.Host` to the other servers of its ensemble, through two ports.

Votes go through the election port, and everything else through the quorum port, where a learner connects to its leader.
Opening and closing a TCP connection there stands for ZAB's messages Connect, Connected and Closed.

A learner may connect again before its leader's process has heard that the last connection is lost. What the process
still sends then belongs to the last one. So a new connection carries nothing until the process has answered its Connect
with Connected: a learner that logged a proposal there would have a gap before it.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from random import sample
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.net.host import Host
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import Notification, address_of
from consensus_lab.protocols.zab.application import Configuration
from consensus_lab.protocols.zab.messages import (
    DIFF,
    NEWLEADER,
    SNAP,
    TRUNC,
    UPTODATE,
    Activated,
    Closed,
    Connect,
    Connected,
    Proposed,
)
from consensus_lab.zookeeper.quorum.membership import Member
from consensus_lab.zookeeper.quorum.messages import PeerError, Refused
from consensus_lab.zookeeper.quorum.notifications import ReceivedVote
from consensus_lab.zookeeper.quorum.packets import encode_newleader, encode_packet
from consensus_lab.zookeeper.serve.ensemble.election_port import EarlyVotes, ElectionPort, sid_of
from consensus_lab.zookeeper.serve.ensemble.host import QuorumHost
from consensus_lab.zookeeper.serve.ensemble.known import Known
from consensus_lab.zookeeper.serve.ensemble.links import Links
from consensus_lab.zookeeper.serve.ensemble.network import Entrance, Listener, Listening, Unreachable, written
from consensus_lab.zookeeper.serve.ensemble.quorum_port import Connection, Readable
from consensus_lab.zookeeper.serve.ensemble.role_log import Roles, Search
from consensus_lab.zookeeper.serve.ensemble.snapshots import Received
from consensus_lab.zookeeper.serve.errors import DiskError
from consensus_lab.zookeeper.serve.log import LOG

CALL_AGAIN = 0.1  # seconds between attempts, because the leader may not listen yet
REFUSALS = 10  # attempts until the leader counts as down
PATIENCE = 60.0  # seconds that another server has at least to read some of what waits for it
INTRODUCE_WITHIN = 5.0  # seconds that a caller has at least to say who it is, if initLimit is shorter
LEAD_WITHIN = 1.0  # seconds for a follower to hear that a change of the ensemble has made it the leader

IN_OTHERS = frozenset({Activated, Proposed})
"""Messages that Apache's servers send as a part of others: a configuration is in each notification and NEWLEADER."""
SYNCS = {DIFF: "diff_count", TRUNC: "diff_count", SNAP: "snap_count"}
"""The messages that begin a learner's synchronisation, and the counter for each."""


class QuorumBus:
    """The bus of a server in an ensemble.

    `leads` returns whether this server leads now. `receive_snapshot` prepares a file and a tree for an incoming
    snapshot.
    """

    def __init__(
        self,
        sid: int,
        known: Known,
        longest: int,
        leads: Callable[[], bool],
        receive_snapshot: Callable[[], Received],
        listening: Listening,
        links: Links,
        *,
        observer_port: int = 0,
        follows: Callable[[], bool] = lambda: False,
        synchronised: Callable[[Address, Any], None] = lambda learner, first: None,
        history: Readable | None = None,
        patience: float = 0.0,
    ) -> None:
        self.me = address_of(sid)
        self.known = known
        self.longest = longest  # the maximum size of a packet's data, in bytes
        self.leads = leads
        self.follows = follows  # returns whether observers may follow this server now
        self._synchronised = synchronised  # called with a learner, and the message that begins its synchronisation
        self.masters = Masters(known, sid, observer_port)
        self.history = history  # the log files are read for learners; None: the process reads them itself
        self.patience = max(PATIENCE, patience)  # Apache's learner reads nothing while it writes a snapshot
        self.is_open = False
        self.roles = Roles(known, links.complaints, patience)
        self._listening = listening
        self._links = links
        self.receive_snapshot = receive_snapshot
        self._own: Member = known.active.members[sid]
        self._election = ElectionPort(self._own, known, self._hear_vote, links)
        self._votes = EarlyVotes(
            follows, self._deliver_vote, lambda wait, do: asyncio.get_running_loop().call_later(wait, do)
        )
        within = max(INTRODUCE_WITHIN, patience)
        self.learners = links.callers("quorum", within, partial(self._admit, of_observer=False))
        self.observers = links.callers("observerMasterPort", within, partial(self._admit, of_observer=True))
        self._connections: dict[Address, Connection] = {}  # the current connection to each server
        self._open: set[Connection] = set()
        self._refused: set[Connection] = set()  # open ones that this server is closing because of a fault
        self._calling: dict[Address, tuple[int, asyncio.Task[None]]] = {}
        self._unflushed: dict[Connection, None] = {}
        self._last: tuple[Any, bytes] = None, b""
        self._announced: Configuration | None = None  # the configuration in the next NEWLEADER; None: the latest one
        self._count = 0
        self._search: Search | None = None
        self._servers: list[Listener] = []

    # -- the interface for a host --------------------------------------------------------------------------------------

    def is_node(self, address: Address) -> bool:
        """Return whether this address is a server. ZooKeeper's clients do not use this bus."""
        return address.startswith("n")

    def has_link(self, address: Address) -> bool:
        return self.is_node(address) and address != self.me

    async def open(self, host: Host) -> None:
        """Listen on both ports. Raises ListenError."""
        assert isinstance(host, QuorumHost)
        assert isinstance(host.node.process, Elector)
        self._host = host
        self._search = Search(host.node.process, self._election.call, self._election.heard, self._links.complaints)
        await self._listen()
        self.is_open = True

    async def move(self, own: Member, listening: Listening) -> None:
        """Listen at other addresses, and keep the open connections. Raises ListenError."""
        for server in self._servers:
            server.close()
        self._servers.clear()
        self._own, self._listening = own, listening
        self._election.leave(own)
        await self._listen()
        LOG.info("ensemble: this server is now %s", own)

    async def _listen(self) -> None:
        await self._listening.open(
            f"server.{self._own.sid} (quorum)",
            lambda place: place.quorum_port,
            partial(self._links.listen, self.learners),
            self._servers,
        )
        if self.masters.listens:
            await self._listening.open(
                "observerMasterPort",
                lambda place: self.masters.port,
                partial(self._links.listen, self.observers),
                self._servers,
            )
        await self._election.open(self._listening)

    async def _admit(self, entrance: Entrance, *, of_observer: bool) -> None:
        """Check a caller's password, and wait until it has said who it is. Raises PeerError or EOFError.

        A learner may call before this server knows that it leads. But if this one follows, the caller has counted an
        old vote, and is sent away to look again. Apache's servers listen only while they lead, to the same effect.
        """
        await self._links.check(entrance)
        connection = Connection(self, of_observer=of_observer)
        entrance.hand_over(connection)
        try:
            while not (await asyncio.wait([connection.introduction], timeout=LEAD_WITHIN))[0]:
                if self.follows() and not of_observer:
                    raise PeerError("this server does not lead")
            connection.introduction.result()
        finally:
            connection.introduction.cancel()  # nobody waits for it any more

    async def close(self) -> None:
        """Send all outstanding messages, then close all connections."""
        self.flush()
        for server in self._servers:
            server.close()
        if self._search is not None:
            self._search.stop()
            self._search = None
        for _, call in self._calling.values():
            call.cancel()
        for connection in list(self._open):
            connection.hang_up()
        await asyncio.gather(self.learners.close(), self.observers.close(), self._election.close())

    def abort(self) -> None:
        """Close all connections at once, without sending anything more."""
        for connection in list(self._open):
            if connection.transport is not None:
                connection.transport.abort()

    def told(self, peer: Address) -> None:
        """Do nothing: this bus reports a lost connection with `Closed`."""

    def send(self, sender: Address, to: Address, message: Any) -> None:
        kind = type(message)
        if kind is Notification:
            self._election.send(sid_of(to), message)
        elif kind is Connect:
            self._call(to, message.connection)
        elif kind is Closed:
            self._hang_up(to)
        elif kind in IN_OTHERS:
            if kind is Proposed:  # a NEWLEADER for the same learner follows at once
                self._announced = message.configuration
        elif (connection := self._connections.get(to)) is not None:
            if kind is Connected:
                connection.is_accepted = message.connection == connection.number
            elif connection.is_accepted:
                self._say(connection, message)

    def _say(self, connection: Connection, message: Any) -> None:
        if type(message) in SYNCS:
            assert connection.peer is not None
            assert connection.transport is not None
            self._synchronised(connection.peer, message)
            caller = connection.transport.get_extra_info("peername")
            self.roles.joins(connection.peer, caller[0] if caller else "an unknown address", type(message))
        elif type(message) is UPTODATE and connection.peer is not None:
            self.roles.has_joined(connection.peer)
        connection.say(message, self._encode)
        self._unflushed[connection] = None

    def _hang_up(self, peer: Address) -> None:
        """Close the connection to a server, or stop calling it.

        The process may mean an earlier connection, and hear of this one only now. Then it also hears that it is closed.
        """
        if peer in self._calling:
            self._calling.pop(peer)[1].cancel()
        connection = self._connections.pop(peer, None)
        if connection is not None:
            if not connection.learns:
                self.roles.drops(peer, self._host.reason)
            connection.hang_up()
            if not connection.is_accepted:
                connection.tell(Closed())

    def flush(self) -> None:
        unflushed, self._unflushed = self._unflushed, {}
        for connection in unflushed:
            connection.write()
        self._votes.look()
        if self._search is not None:
            self._search.look()
        if self._open:
            leads = self.leads()
            for connection in list(self._open):
                if leads:
                    connection.go_on()
                else:
                    connection.stop_waiting()

    def _encode(self, word: Any) -> bytes:
        """Return the bytes of a message. The last result is kept, because a broadcast sends one message many times."""
        if word is not self._last[0]:
            if type(word) is NEWLEADER:
                self._last = word, encode_newleader(word, str(self._announced or self.known.latest))
            else:
                self._last = word, encode_packet(word)
        return self._last[1]

    # -- the interface for connections ---------------------------------------------------------------------------------

    def deliver(self, sender: Address, word: Any) -> None:
        """Pass a message to the process."""
        self._host.deliver(sender, word)

    def when_written(self, then: Callable[[], None]) -> None:
        """Call `then` when the process has handled all messages so far, and the disk has what they brought."""
        self._host.when_written(then)

    def next_number(self) -> int:
        """Return a number for a new connection from a learner."""
        self._count += 1
        return self._count

    def opened(self, connection: Connection) -> None:
        """Register a new connection, even before the other server has said who it is."""
        self._open.add(connection)

    def adopt(self, peer: Address, connection: Connection) -> None:
        """Make this the current connection to a server, and close the previous one."""
        older = self._connections.get(peer)
        self._connections[peer] = connection
        if older is not None:
            older.hang_up()

    def guests(self) -> set[Address]:
        """Return the connected servers that are not in the configuration."""
        return {peer for peer in self._connections if sid_of(peer) not in self.known.members}

    def connection_to(self, peer: Address) -> Connection | None:
        """Return the current connection to a server."""
        return self._connections.get(peer)

    def is_current(self, connection: Connection) -> bool:
        """Return whether this is the current connection to its server."""
        return connection.peer is not None and self._connections.get(connection.peer) is connection

    def lost(self, connection: Connection) -> None:
        """Forget a closed connection. If it was the current one to its server, tell the process."""
        self._open.discard(connection)
        self._unflushed.pop(connection, None)
        if connection.peer is not None and self.is_current(connection):
            del self._connections[connection.peer]
            connection.tell(Closed())
            if not connection.learns and connection not in self._refused and self._search is not None:
                self.roles.has_left(connection.peer)
        self._refused.discard(connection)

    def refuse(self, connection: Connection, fault: PeerError) -> None:
        """Log why the connection to a known server is about to be closed."""
        assert connection.peer is not None
        self._refused.add(connection)
        if connection.learns:
            self.roles.refuse_leader(str(fault))
        else:
            self.roles.drops(connection.peer, str(fault))

    def failed(self, error: OSError) -> None:
        """Stop this server: its disk refuses a snapshot from the leader."""
        self._host.fail(f"a snapshot cannot be written: {error}", DiskError(str(error)))

    def _hear_vote(self, sender: Address, heard: ReceivedVote) -> None:
        self._votes.hear(sender, heard)

    def _deliver_vote(self, sender: Address, heard: ReceivedVote) -> None:
        later = self.known.later(heard.config)
        if later is not None:
            self.deliver(sender, Activated(later))
        self.deliver(sender, heard.notification)

    # -- calling a leader ----------------------------------------------------------------------------------------------

    def _call(self, leader: Address, number: int) -> None:
        """Start to call a leader, unless this attempt is already running. Cancel an earlier attempt.

        A busy process may ask again before it has heard that the attempt has succeeded. It would then introduce itself
        on the first connection, and wait for initLimit on the second.
        """
        current = self._connections.get(leader)
        if current is not None and current.learns and current.number == number:
            return
        known = self._calling.get(leader)
        if known is not None and not known[1].done():
            if known[0] == number:
                return
            known[1].cancel()
        self._calling[leader] = number, asyncio.create_task(self._reach(leader, number))

    async def _reach(self, leader: Address, number: int) -> None:
        """Try all addresses of a leader at once, and repeat that until one accepts or the attempts are used up."""
        await self.roles.wait_to_call(leader)
        for _ in range(REFUSALS):
            places = self.masters.places_of(sid_of(leader))
            whom = self.masters.describe(sid_of(leader))
            try:
                entrance, place = await self._links.call(places)
                self.roles.reached(f"{whom} at {written(place)}")
                entrance.hand_over(Connection(self, leader, number))
            except Unreachable as error:
                self.roles.complain(f"cannot reach {whom} at {error}")
            except EOFError:
                self.roles.hung_up()
            else:
                return
            await asyncio.sleep(CALL_AGAIN)
        self.deliver(leader, Refused(number))


# -- masters -----------------------------------------------------------------------------------------------------------
# Chooses the server that a learner connects to.
#
# This is the leader, or for an observer any follower if observerMasterPort is set. (Apache:
# QuorumPeer.findLearnerMaster.)


class Masters:
    """Knows where a learner can connect. All servers have the same `port` for observers."""

    def __init__(self, known: Known, sid: int, port: int) -> None:
        self.port = port
        self._known, self._sid = known, sid
        self.chosen = -1  # the server that this one tried to follow last
        self._next: list[int] = []  # voters to try next, in random order, so that observers are spread evenly

    @property
    def _observes(self) -> bool:
        own = self._known.active.members.get(self._sid)
        return self.port > 0 and own is not None and own.observer

    @property
    def listens(self) -> bool:
        """Whether observers may connect to this server."""
        return self.port > 0 and not self._observes

    def describe(self, leader: int) -> str:
        """Return what the log calls the server that this one tried to follow last."""
        return f"{'the leader' if self.chosen == leader else 'the observer master'}, server {self.chosen},"

    def places_of(self, leader: int) -> list[tuple[str, int]]:
        """Return the addresses to try next."""
        self.chosen = leader
        if not self._observes:
            return [(place.host, place.quorum_port) for place in self._known.places(leader)]
        voters = [sid for sid in self._known.active.voters if sid != leader]
        self._next = [sid for sid in self._next if sid in voters] or sample(voters, len(voters)) or [leader]
        self.chosen = self._next.pop()
        return [(place.host, self.port) for place in self._known.places(self.chosen)]
