"""The real ZooKeeper client and the real server, which hand each other their bytes without a socket or a clock."""

from collections.abc import Coroutine
from typing import Any

from consensus_lab.zookeeper.client.api import ZooKeeper
from consensus_lab.zookeeper.client.cnxn import ENDED, ClientCnxn
from consensus_lab.zookeeper.client.connect_string import ConnectStringParser
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.teaching.simulation.live_client import PendingAnswer

NOW = Now(wall=1_700_000_000_000, elapsed=86_400_000)
"""The time at which the server starts. Its machine has been up for one day by then."""


def ring() -> HostProvider:
    """A client's circular list of three servers. A real client shuffles them, but here the order is B, C, A."""
    return HostProvider(ConnectStringParser("B,C,A").servers)


class InMemory:
    """A server and one client. Bytes move only when a method carries them, so a widget can stop anywhere.

    Several of these objects may share a `server`. `timeout` is the session timeout that the client asks for, in ms.
    The client's clock always shows 0, so the client neither pings nor gives up a connection by itself.
    """

    def __init__(self, server: Server | None = None, timeout: int = 10_000) -> None:
        self.server = server or Server(Database(), Settings(tick_time=2000), NOW)
        self.timeout = timeout
        self.logged: list[bytes] = []  # the transactions that `serve` has taken from the server, in order
        self._new_client()

    def _new_client(self) -> None:
        """Make the parts of a client, and its connection to the server. It has no session yet."""
        # The client expects its `Surroundings` to provide several methods. We have only the three that it uses here
        # (`future`, `wake` and `hang_up`), so the type must be `Any`.
        surroundings: Any = self
        self.cnxn = ClientCnxn(ring(), surroundings, self.timeout)  # `ring` lists the servers that it may try
        self.client = SendThread(self.cnxn)
        self.zk = ZooKeeper(self.cnxn, self.client, surroundings)
        self.connection = self.server.connect("127.0.0.1", self.server.now)

    # -- what the client needs from its surroundings -------------------------------------------------------------------

    def future(self) -> PendingAnswer:
        """Make the object on which a call waits for its reply."""
        return PendingAnswer()

    def wake(self) -> None:
        """Do nothing. The client has something to send, but that waits for the next call of `carry`."""

    def hang_up(self) -> None:
        """Tell the server that the client has closed the connection."""
        self.server.closed(self.connection)

    # -- moving bytes --------------------------------------------------------------------------------------------------

    def serve(self, data: bytes) -> bytes:
        """Give these bytes to the server, and return all that it then has to send on this connection."""
        self.server.receive(self.connection, data, self.server.now)
        # The server holds its replies back until their transactions are on disk. Our disk is a list, and is never slow.
        records = self.server.take_records()
        self.logged += records
        self.server.durable(len(records), self.server.now)

        self.server.take_spoken()  # empties the server's list of connections with output; we read only our own
        reply = b"".join(self.connection.out)
        self.connection.out.clear()
        return reply

    def greet(self) -> tuple[bytes, bytes]:
        """Open a session, or continue the client's session. Returns the bytes from the client and from the server."""
        return self._exchange(self.client.greet(now=0))

    def reconnect(self) -> None:
        """Make a new client, with a new session."""
        self._new_client()
        self.greet()

    def call(self, packet: Packet) -> tuple[bytes, bytes]:
        """Make one call. Returns the bytes from the client and from the server."""
        self.cnxn.queue_packet(packet)
        return self.carry()

    def carry(self) -> tuple[bytes, bytes]:
        """Send the client's queued requests, and deliver the server's output. Returns both sequences of bytes."""
        return self._exchange(self.client.take_frames(now=0))

    def _exchange(self, request: bytes) -> tuple[bytes, bytes]:
        reply = self.serve(request)
        self.client.receive(reply, now=0)
        return request, reply

    def finish(self, coroutine: Coroutine[Any, Any, object]) -> None:
        """Run a coroutine that calls `zk` to its end, without an event loop. Raises what the coroutine raises."""
        while True:
            try:
                awaited_answer = coroutine.send(None)  # it runs until it awaits a `PendingAnswer`
            except StopIteration:
                return
            self.carry()
            if not awaited_answer.done():
                # The server has hung up, as it does after a request that it cannot read.
                self.cnxn.disconnected()
                self.reconnect()

    def wait(self, seconds: int) -> None:
        """Let time pass at the server. The client keeps its session alive with one request in each second."""
        for _ in range(seconds):
            if self.cnxn.state not in ENDED:
                self.zk.exists("/")  # this only queues the request, which `carry` sends below
            now = self.server.now
            one_second_later = Now(now.wall + 1000, now.elapsed + 1000)
            self.server.tick(one_second_later)
            self.carry()
