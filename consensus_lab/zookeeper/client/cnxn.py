"""The client's connection to ZooKeeper: its state, its session and its queues.

A call becomes a `Packet`. It waits in the outgoing queue until the send thread has
written it, and then in the pending queue until its reply arrives. Replies arrive in the
order of the requests. When the connection is lost, every pending call fails with
ConnectionLoss, because the client cannot know whether the server has carried it out.
Calls that were never sent wait for the next connection.

`ClientCnxn` has no sockets, clocks or random numbers: a `Host` provides them. So the
same class runs on asyncio (`consensus_lab.zookeeper.connect`) and in the simulated
world (`consensus_lab.zookeeper.teaching.simulation`). (Apache: ClientCnxn.java.)
"""

import logging
from collections import deque
from collections.abc import Callable, Coroutine, Iterable
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from consensus_lab.zookeeper.client.errors import (
    AuthFailedError,
    ConnectionClosedError,
    ConnectionLoss,
    SessionExpiredError,
    ZookeeperError,
)
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet, Reply
from consensus_lab.zookeeper.client.states import EventType, KeeperState, WatchedEvent
from consensus_lab.zookeeper.client.watch_manager import ClientWatchManager, Watching
from consensus_lab.zookeeper.core.sessions import NO_PASSWORD
from consensus_lab.zookeeper.wire.digest_md5 import DigestMd5Client
from consensus_lab.zookeeper.wire.paths import ROOT


class Host(Protocol):
    """The functions that a connection needs from its environment."""

    def future(self) -> Reply:
        """Create the future on which a caller will wait for its reply."""

    def wake(self) -> None:
        """Call `SendThread.take_frames` soon, because there is something to send."""

    def hang_up(self) -> None:
        """Close the socket, if one is open.

        Then connect to the next server, unless the session is over.
        """


@dataclass(frozen=True, slots=True)
class ClientSession:
    """The id and password with which a client continues its session at any server.

    `timeout` is in milliseconds. It is the requested timeout at first, and later the
    one that the server has granted.
    """

    timeout: int
    id: int = 0
    password: bytes = NO_PASSWORD


@dataclass(slots=True)
class AuthInfo:
    """A credential of the client, which it sends again on every new connection.

    `reply` is the future of the `add_auth` call. The first server's reply completes it.
    """

    scheme: str
    credential: bytes
    reply: Reply


ENDED: dict[KeeperState, type[ZookeeperError]] = {
    KeeperState.CLOSED: ConnectionClosedError,
    KeeperState.EXPIRED_SESSION: SessionExpiredError,
    KeeperState.AUTH_FAILED: AuthFailedError,
}
"""The states in which the session is over, and the error of every call in each."""

SERVING = frozenset({KeeperState.CONNECTED, KeeperState.CONNECTED_RO})
"""The states in which a server takes the client's requests."""


class WrongReply(Exception):
    """The server has sent something unexpected, so the connection must be dropped."""


class ClientCnxn:
    """One client's connection, which moves from server to server.

    `timeout` is the session timeout to ask for, in milliseconds. If the client logs in
    with SASL, `sasl` is a function that begins the exchange with a server.
    """

    def __init__(
        self,
        hosts: HostProvider,
        host: Host,
        timeout: int = 10_000,
        *,
        chroot: str = "",
        read_only: bool = False,
        sasl: Callable[[], DigestMd5Client] | None = None,
    ) -> None:
        self.hosts = hosts  # The addresses of the servers, which it tries in turn.
        self.host = host  # Not a server: the environment that has sockets and futures.
        self.chroot = chroot  # The client puts this before every path that it sends.
        self.read_only = read_only  # Whether the client accepts a read-only server.
        self.sasl = sasl
        # Why the login has failed or the client has given up, for error messages.
        self.refusal = ""
        # Whether this session has ever been connected to a server that can write.
        self.has_found_writer = False
        self.state = KeeperState.CONNECTING
        self.wished_timeout = timeout  # The server may grant another one.
        self.session = ClientSession(timeout)
        self.last_zxid = 0  # The newest state of the tree that this client has seen.
        self.outgoing_queue: deque[Packet] = deque()
        self.pending_queue: deque[Packet] = deque()
        self.auth_infos: list[AuthInfo] = []
        self.watch_manager = ClientWatchManager()
        self.event_thread = EventThread()

    def queue_packet(self, packet: Packet) -> Reply:
        """Put a call into the outgoing queue, and return the future of its reply."""
        reply = self.host.future()
        packet.reply = reply
        if self.state in ENDED:
            packet.fail(self.ended(self.state, packet.path))
            return reply
        self.outgoing_queue.append(packet)
        # If the queue was not empty, its first packet has woken the host already.
        if len(self.outgoing_queue) == 1:
            self.host.wake()
        return reply

    def ended(self, state: KeeperState, subject: str) -> ZookeeperError:
        """Return the error for a call in a session that has ended in this state.

        `subject` is what the call was about, usually a path.
        """
        error_class = ENDED[state]
        error = error_class(subject)
        error.cause = self.refusal
        return error

    def answered(self, xid: int) -> Packet:
        """Remove and return the pending packet to which a reply belongs.

        That must be the oldest one. Raises WrongReply if it has another xid.
        """
        if not self.pending_queue or self.pending_queue[0].xid != xid:
            raise WrongReply(
                f"the server answered request {xid}, which was not the next"
            )
        return self.pending_queue.popleft()

    def unchroot(self, path: str) -> str:
        """Convert a path of the server to the path that this client uses."""
        return path.removeprefix(self.chroot) or ROOT

    def connected(self, session: ClientSession, *, read_only: bool) -> None:
        """Note that a server has accepted the session."""
        self.session = session
        self.hosts.connected()
        self.change(KeeperState.CONNECTED_RO if read_only else KeeperState.CONNECTED)

    def disconnected(self) -> None:
        """Handle a lost connection by failing every pending call.

        The server may or may not have carried out these requests.
        """
        if self.state in ENDED:
            return
        lost = list(self.pending_queue)
        self.pending_queue.clear()
        self.change(KeeperState.CONNECTING)
        for packet in lost:
            packet.fail(ConnectionLoss(packet.path))

    def end(self, state: KeeperState) -> None:
        """End the session, because it was closed, it has expired, or a login failed.

        Every watcher gets an event, and every unanswered call fails.
        """
        # Clear everything first, because the watchers that `change` calls may use the
        # client.
        packets = [*self.pending_queue, *self.outgoing_queue]
        unanswered_auths = [info for info in self.auth_infos if not info.reply.done()]
        self.auth_infos = [info for info in self.auth_infos if info.reply.done()]
        self.pending_queue.clear()
        self.outgoing_queue.clear()
        watchers = self.watch_manager.everybody()
        self.watch_manager.clear()

        self.change(state, *watchers)
        for packet in packets:
            packet.fail(self.ended(state, packet.path))
        for info in unanswered_auths:
            info.reply.set_exception(self.ended(state, info.scheme))
        self.host.hang_up()

    def begin_again(self) -> None:
        """Prepare to ask for a new session after the old one has ended.

        The new session has no ephemeral nodes and no watches.
        """
        self.session = ClientSession(self.wished_timeout)
        self.has_found_writer = False
        self.last_zxid = 0
        self.change(KeeperState.CONNECTING)

    def change(self, state: KeeperState, *watchers: Watching) -> None:
        """Change the state, and send an event to `watchers` and to the default ones."""
        if state is self.state:
            return
        self.state = state
        event = WatchedEvent(EventType.NONE, state, None)
        # The keys of a dict keep their order, and no watcher is among them twice.
        recipients = self.event_thread.default_watchers | dict.fromkeys(watchers)
        self.event_thread.queue_event(event, recipients)
        self.event_thread.run()


# -- the event thread ------------------------------------------------------------------


class WatcherSetEvent(NamedTuple):
    """An event, and the watchers that must get it."""

    watchers: tuple[Watching, ...]
    event: WatchedEvent


class EventThread:
    """Keeps events in a queue, and calls their watchers in order.

    Apache runs this in its own thread, so that a slow watcher does not delay replies.
    Here there is no thread: whoever queues an event calls `run` afterwards. (Apache:
    ClientCnxn.EventThread.)
    """

    def __init__(self) -> None:
        self.waiting_events: deque[WatcherSetEvent] = deque()
        # These watchers get an event for every change of the connection. The dict
        # serves as an ordered set.
        self.default_watchers: dict[Watching, None] = {}
        # A watcher that is an `async def` returns a coroutine, which this function
        # schedules. It is None if there is no event loop, as in the simulator.
        self.run_later: Callable[[Coroutine[Any, Any, object]], None] | None = None
        self.logger = logging.getLogger(__name__)

    def queue_event(self, event: WatchedEvent, watchers: Iterable[Watching]) -> None:
        """Add an event to the end of the queue."""
        self.waiting_events.append(WatcherSetEvent(tuple(watchers), event))

    def run(self) -> None:
        """Deliver all queued events. If a watcher raises an error, it is logged and the
        others still get theirs.
        """
        while self.waiting_events:
            watchers, event = self.waiting_events.popleft()
            for watcher in watchers:
                try:
                    result = watcher(event)
                    if result is None or self.run_later is None:
                        continue
                    if isinstance(result, Coroutine):
                        self.run_later(result)
                except Exception:
                    self.logger.exception("a watcher failed for the event %s", event)
