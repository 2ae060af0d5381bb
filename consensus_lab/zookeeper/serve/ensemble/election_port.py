"""The election port: each pair of servers exchanges votes on one connection.

The server with the larger number opens it. If the other one calls, its connection is closed and it is called back, so
two servers that call each other at once end up with one connection. A server that wants to join is in nobody's
configuration yet, so its greeting says where to call. While there is no connection, only the newest vote is kept. On a
new connection the last vote is sent again. (Apache: QuorumCnxManager.java.)

A guest is a server that is not in the configuration. It may claim any number, so only a limited number of guests are
kept at a time.
"""

import asyncio
import socket
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import Notification, State, address_of
from consensus_lab.zookeeper.quorum.membership import Member
from consensus_lab.zookeeper.quorum.messages import PeerError
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    Greeting,
    ReceivedVote,
    decode_greeting,
    decode_notification,
    encode_greeting,
    encode_notification,
    greeting_length,
    notification_length,
)
from consensus_lab.zookeeper.serve.configuration.settings import listening_host
from consensus_lab.zookeeper.serve.ensemble.known import KnownMembers
from consensus_lab.zookeeper.serve.ensemble.links import PROVE_WITHIN, Links
from consensus_lab.zookeeper.serve.ensemble.network import Destination, PeerStream, Unreachable, host_and_port

MOST_GUESTS = 32  # guests that are connected or being called; a new one replaces the oldest
MOST_ADDRESSES = 4  # how many of the addresses in a greeting are called back
MOST_UNSENT = 256 * 1024  # bytes of votes that a server may leave unread
VOTE_WITHIN = 10.0  # seconds for a vote to arrive after its first bytes, and for TCP to acknowledge one
ANSWER_WITHIN = 5.0  # seconds until the log warns of a server that accepts connections but sends no vote
LENGTH_SIZE = 4  # the size in bytes of the length field that precedes a notification


class ElectionPort:
    """Sends and receives notifications. `hear` is called with the sender and the content of each one received."""

    def __init__(
        self, me: Member, known: KnownMembers, hear: Callable[[Address, ReceivedVote], None], links: Links
    ) -> None:
        # This handles incoming connections. It passes each to `_admit`, and closes it if that takes too many seconds.
        self.callers = links.callers("election", PROVE_WITHIN, self._admit)
        self.me = me  # a reconfiguration may give this server other addresses
        self._known = known
        self._hear = hear
        self._links = links
        self._tasks: set[asyncio.Task[None]] = set()
        self._is_closed = False

        # The key of each of these dictionaries is the other server's number.
        self.heard: dict[int, Notification] = {}  # the last notification received on each open connection
        self._connections: dict[int, PeerStream] = {}
        self._last_sent: dict[int, bytes] = {}  # the last notification for each server, to repeat on a new connection
        self._calling: dict[int, asyncio.Task[None]] = {}  # the latest attempt to connect
        self._silent_since: dict[int, float] = {}  # since when a server has accepted connections without voting
        self._announced: dict[int, Sequence[Destination]] = {}  # the addresses in a greeting, until they are called
        self._unlisted_address: dict[int, Destination] = {}  # where a member listens, if the configuration disagrees
        self._guests: dict[int, None] = {}  # the non-members that have called, as an ordered set, the oldest first

    async def close(self) -> None:
        self._is_closed = True
        await self.callers.close()
        for connection in self._connections.values():
            connection.close()
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    def send(self, sid: int, notification: Notification) -> None:
        """Send a notification now, or once there is a connection. A newer notification replaces a waiting one."""
        if sid not in self._connections and sid not in self._guests and sid not in self._known.members:
            return  # this is a non-member that was forgotten to make room for another
        self._last_sent[sid] = encode_notification(notification, str(self._known.active))

        connection = self._connections.get(sid)
        # A server that does not read its votes would let them pile up in our memory.
        if connection is not None and connection.is_open and connection.transport.get_write_buffer_size() > MOST_UNSENT:
            self._complain(sid, f"closing the connection to server {sid}: it does not read its votes")
            connection.abort()
        if connection is not None and connection.is_open:
            connection.write(self._last_sent[sid])
        else:
            self.call(sid)

    # -- outgoing connections ------------------------------------------------------------------------------------------

    def call(self, sid: int) -> None:
        """Start to connect to a server, unless there already is a connection or an attempt in progress."""
        is_connected = sid in self._connections and self._connections[sid].is_open
        is_connecting = sid in self._calling and not self._calling[sid].done()
        if is_connected or is_connecting or self._is_closed:
            return
        has_address = sid in self._announced or sid in self._known.members
        if has_address:
            self._calling[sid] = self._spawn(self._call(sid))

    async def _call(self, sid: int) -> None:
        """Connect to a server, and send it a greeting that names this server.

        Of two servers, the one with the larger number must open the lasting connection. So if the other one has the
        larger number, close this connection again: the greeting makes it call back.
        """
        try:
            connection, place = await self._reach(sid)
        except Unreachable as error:
            self._silent_since.pop(sid, None)
            if sid not in self._connections:  # otherwise it has connected to this server meanwhile
                self._complain(sid, f"cannot reach server {sid} at {error}")
            return

        self._unlisted_address.pop(sid, None)
        if sid in self._known.members and place not in self._configured_addresses(sid):
            self._unlisted_address[sid] = place
            self._warn_of_unlisted_address(sid)

        if sid > self.me.sid:
            connection.close()  # the greeting makes it call back
        else:
            self._use(sid, connection)
        if sid not in self.heard:  # no vote has arrived from it
            self._warn_if_long_silent(sid, place)

    async def _reach(self, sid: int) -> tuple[PeerStream, Destination]:
        """Connect to a server at its configured addresses, or else at those in its greeting. Raises Unreachable.

        The greeting is the first message on a connection, in which a server names its number and addresses. Apache's
        server calls back only at the addresses in the greeting. We try the configured ones first, because a member may
        know itself by an address that others cannot reach.
        """
        own_addresses = tuple((place.host, place.election_port) for place in self.me.places)
        greeting = encode_greeting(Greeting(self.me.sid, own_addresses))
        configured = self._configured_addresses(sid)
        try:
            return await self._links.call(configured, greeting)
        except Unreachable as first_error:
            announced = self._announced.pop(sid, ())
            untried = [place for place in announced if place not in configured]
            if not untried:
                raise
            try:
                return await self._links.call(untried, greeting)
            except Unreachable as second_error:
                reasons = f"{first_error}; at {second_error}" if configured else str(second_error)
                raise Unreachable(reasons) from None

    def _configured_addresses(self, sid: int) -> list[Destination]:
        """Return the addresses of a server's election port, according to this server's configuration."""
        return [(place.host, place.election_port) for place in self._known.places(sid)]

    # -- warnings for the operator -------------------------------------------------------------------------------------

    def _warn_of_unlisted_address(self, sid: int) -> None:
        """Warn that a member listens at another address than this server's configuration says."""
        actual = host_and_port(self._unlisted_address[sid])
        configured = " and ".join(map(host_and_port, self._configured_addresses(sid)))
        self._complain(
            sid,
            f"server {sid} listens at {actual}, but the line server.{sid} here says {configured}; "
            "votes get through for now, but make the lines equal",
        )

    def _settle_complaints(self, sid: int) -> None:
        """After a server's vote has arrived, log that an earlier problem with reaching it is over.

        If the server listens at another address than the configured one, warn of that instead.
        """
        subject = (self, sid)  # the key under which the warnings about this server are rate-limited
        if sid not in self._unlisted_address:
            news = "is reached again" if sid < self.me.sid else "has called, and its votes arrive"
            self._links.complaints.settle(subject, f"election: server {sid} {news}")
        elif self._links.complaints.has(subject):
            self._warn_of_unlisted_address(sid)

    def _warn_if_long_silent(self, sid: int, place: Destination) -> None:
        """Warn of a server that keeps accepting connections but sends no vote. Only its own log can say why."""
        now = asyncio.get_running_loop().time()
        silent_since = self._silent_since.setdefault(sid, now)
        if now - silent_since > ANSWER_WITHIN:
            fault = "does not call back" if sid > self.me.sid else "sends no vote"
            self._complain(
                sid,
                f"server {sid} at {host_and_port(place)} takes calls, but {fault}; see its log, and compare the lines "
                "server.N and the settings for TLS and SASL",
            )

    def _complain(self, sid: int, sentence: str) -> None:
        """Log a rate-limited warning about a server. Each member has its own limit, but all non-members share one."""
        subject = (self, sid) if sid in self._known.members else self
        self._links.complaints.complain(subject, f"election: {sentence}")

    # -- incoming connections ------------------------------------------------------------------------------------------

    async def _admit(self, connection: PeerStream) -> None:
        """Handle an incoming connection: read the greeting that names the caller, and check its password.

        Then keep the connection, or close it and call back. Raises PeerError.
        """
        head = await connection.read_exactly(GREETING.size)
        rest = await connection.read_exactly(greeting_length(head))
        sid, addresses = decode_greeting(head, rest)
        # If passwords are optional, a caller that offers none may have nothing more to send.
        await self._links.check(connection, may_be_silent=True)
        if sid == self.me.sid:
            raise PeerError(f"another server also claims to be server {sid}; is myid unique?")
        if sid < 0:
            raise PeerError(f"it says that it is server {sid}")
        if sid not in self._known.members:
            self._add_guest(sid)

        # The server with the larger number must be the one that opens the connection.
        if sid > self.me.sid:
            self._compare_with_configuration(sid, addresses)
            self._use(sid, connection)
        else:
            connection.close()
            self._call_back(sid, addresses)

    def _compare_with_configuration(self, sid: int, announced: Sequence[Destination]) -> None:
        """Remember it if a server announces other ports than the configured ones, so that the log can warn of that.

        Hosts are not compared, because one host can have many names.
        """
        self._unlisted_address.pop(sid, None)
        configured_ports = {port for _, port in self._configured_addresses(sid)}
        announced_ports = {port for _, port in announced}
        if configured_ports and announced_ports and configured_ports.isdisjoint(announced_ports):
            self._unlisted_address[sid] = announced[0]

    def _call_back(self, sid: int, announced: Sequence[Destination]) -> None:
        """Open a new connection to a server that has asked for one with its greeting. Raises PeerError."""
        self._hang_up(sid)
        # A wildcard such as 0.0.0.0 does not say where the server is.
        usable = [(host, port) for host, port in announced if listening_host(host) is not None]
        if not usable and sid not in self._known.members:
            raise PeerError(f"server {sid} is not in the configuration, and names no address to call back")
        self._announced[sid] = usable[:MOST_ADDRESSES]
        self.call(sid)

    def _add_guest(self, guest: int) -> None:
        """Remember a *guest*, which is a caller that is not in the configuration, such as a server that wants to join.

        A caller can claim any number, so only MOST_GUESTS are kept. If there are too many, the oldest one is forgotten.
        """
        # `_guests` is a dict that serves as an ordered set, the oldest first. Remove those that have become members,
        # and also this guest, which is added again below as the newest.
        self._guests = {sid: None for sid in self._guests if sid != guest and sid not in self._known.members}
        if len(self._guests) >= MOST_GUESTS:
            oldest = next(iter(self._guests))
            self._hang_up(oldest)
            if oldest in self._calling:
                self._calling.pop(oldest).cancel()
            del self._guests[oldest]
            self._last_sent.pop(oldest, None)
            self._silent_since.pop(oldest, None)
            self._announced.pop(oldest, None)
        self._guests[guest] = None

    # -- open connections ----------------------------------------------------------------------------------------------

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Start a task that `close` cancels if it is still running."""
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def _hang_up(self, sid: int) -> None:
        """Close the connection to a server, if there is one."""
        self.heard.pop(sid, None)  # the last vote that came on this connection
        if sid in self._connections:
            self._connections.pop(sid).abort()

    def _use(self, sid: int, connection: PeerStream) -> None:
        """Make this the connection to a server, in place of an earlier one, and repeat the last vote on it."""
        self._hang_up(sid)
        self._announced.pop(sid, None)
        self._connections[sid] = connection
        if connection.is_open:
            set_loss_timeout(connection.transport, keep_alive=self._links.keep_alive)
        connection.write(self._last_sent.get(sid, b""))
        self._spawn(self._receive_votes(sid, connection))

    async def _receive_votes(self, sid: int, connection: PeerStream) -> None:
        """Receive notifications from a server until the connection ends or is replaced."""
        try:
            while True:
                vote = await next_vote(connection)
                if self._connections.get(sid) is not connection:
                    return
                self.heard[sid] = vote.notification
                self._silent_since.pop(sid, None)
                self._settle_complaints(sid)
                self._hear(address_of(sid), vote)
                await asyncio.sleep(0)  # handle one vote per turn, so that a flood of them does not stop the clients
        except PeerError as error:
            self._complain(sid, f"closing the connection to server {sid} at {connection.address}: {error}")
        except EOFError:
            pass
        finally:
            if self._connections.get(sid) is connection:
                self._hang_up(sid)


async def next_vote(connection: PeerStream) -> ReceivedVote:
    """Wait for a notification. Raises PeerError, or EOFError at the end of the connection."""
    await connection.wait()  # the time limit begins only with the first byte
    try:
        async with asyncio.timeout(VOTE_WITHIN):
            length_field = await connection.read_exactly(LENGTH_SIZE)
            body = await connection.read_exactly(notification_length(length_field))
            return decode_notification(body)
    except TimeoutError:
        raise PeerError(f"it does not finish a notification within {VOTE_WITHIN:g} s") from None


def set_loss_timeout(transport: asyncio.Transport, *, keep_alive: bool) -> None:
    """Tell the kernel to end this connection if a vote stays unacknowledged for VOTE_WITHIN. Only Linux can do that.

    Otherwise TCP retransmits for a quarter of an hour. Meanwhile this server would try neither the other addresses of
    its peer, nor a new address that the peer's name resolves to.
    """
    connected = transport.get_extra_info("socket")
    with suppress(OSError):  # the other end has hung up already
        connected.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, int(keep_alive))
        if hasattr(socket, "TCP_USER_TIMEOUT"):
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, int(VOTE_WITHIN * 1000))


def sid_of(address: Address) -> int:
    """Return the number of a server from its address: 3 for n3."""
    return int(address[1:])


# -- votes that reach a follower too early -----------------------------------------------------------------------------
# A follower holds back, for a moment, the votes of servers that are looking for a leader.
#
# When a leader dies, its followers notice that some milliseconds apart. A follower that has not noticed yet would
# answer the first vote with the name of the old leader, and forget that vote. The other server repeats it only after
# 0.4 s, which would delay the election by as much. After the short wait, the follower is looking for a leader, too.
#
# The configuration that comes with a vote is held back as well. A follower would ignore it, and would then count the
# vote by an outdated configuration.

EARLY_VOTE_DELAY = 0.03  # seconds


@dataclass(eq=False)
class EarlyVotes:
    """Delays the votes that reach a follower, in case it is about to notice that its leader is gone.

    The votes go to `deliver` in their order. `follows` returns whether this server is a follower now.
    """

    follows: Callable[[], bool]
    deliver: Callable[[Address, ReceivedVote], None]
    call_later: Callable[[float, Callable[[], None]], object]
    _held: list[tuple[Address, ReceivedVote]] = field(default_factory=list)

    def hear(self, sender: Address, vote: ReceivedVote) -> None:
        """Pass on a vote, but delay it briefly if its sender is looking for a leader while this server follows one."""
        if self._held:  # it must not overtake the votes that are already waiting
            self._held.append((sender, vote))
        elif vote.notification.state is State.LOOKING and self.follows():
            self._held.append((sender, vote))
            self.call_later(EARLY_VOTE_DELAY, self.release)
        else:
            self.deliver(sender, vote)

    def look(self) -> None:
        """Look at this server's state after it has changed, and pass on the votes at once if it has lost its leader."""
        if self._held and not self.follows():
            self.release()

    def release(self) -> None:
        """Pass on all votes that were held back."""
        held = self._held
        self._held = []
        for sender, vote in held:
            self.deliver(sender, vote)
