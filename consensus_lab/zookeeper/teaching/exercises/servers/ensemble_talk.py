"""Talks to a simulated ensemble of whole ZooKeeper servers, as its clients do."""

from collections.abc import Sequence

from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import ZabState
from consensus_lab.sim import Crash, Submit, World
from consensus_lab.sim.conditions import CALM
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears, Says, whole_ensemble
from consensus_lab.zookeeper.teaching.simulation.wire import frames_in
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode

MOST_STEPS = 20_000
TIMEOUT = 10_000  # ms


class Talk:
    """A conversation with three servers, n1 to n3, of which n3 leads. All of them run the student's `rules`."""

    def __init__(self, rules: type[QuorumPeer]) -> None:
        self.world = World.of(whole_ensemble(rules=rules))
        self.connections = 0  # the number of the latest connection, which all requests use
        self.settle()

    def settle(self) -> None:
        """Run the simulation until nothing is left to do, and all running servers serve clients."""
        # CALM means that no fault happens.
        for step in steps_of(self.world, Seeded(1, CALM), steps=MOST_STEPS, until=_is_serving):
            self.world = step.world

    def connect(self, server: str, session: int = 0, password: bytes = bytes(16)) -> r.ConnectResponse:
        """Open a connection, and ask for a new session or continue the given one.

        The session id in the response is 0 if the session is over, or if the server has not answered.
        """
        self.connections += 1  # Connections are numbered, and later requests use the latest one.
        request = r.ConnectRequest(
            protocol_version=0, last_zxid_seen=0, timeout=TIMEOUT, session_id=session, passwd=password, read_only=False
        )
        received = self._exchange(server, encode(request))
        if not received:
            return r.ConnectResponse(protocol_version=0, timeout=0, session_id=0, passwd=bytes(16), read_only=False)
        return decode(r.ConnectResponse, received, 4)  # The first four bytes are the length of the frame.

    def create(self, server: str, path: str, crashed: str = "", *, parents: Sequence[str] = ()) -> Code | None:
        """Create a node through the latest connection. Returns the result code, or None if an answer is missing.

        The server named by `crashed` crashes before any other server hears of the request. The `parents` are created
        first, by requests in the same packet.
        """
        requests = []
        for xid, node in enumerate([*parents, path], 1):
            header = r.RequestHeader(xid, OpCode.create)
            body = r.CreateRequest(node, b"", OPEN_ACL_UNSAFE, flags=0)
            requests.append(encode(header) + encode(body))
        received = self._exchange(server, *requests, crashed=crashed)
        replies = [decode(r.ReplyHeader, frame) for frame in frames_in(received)]
        if len(replies) != len(requests):
            return None
        return Code(replies[-1].err)

    def close(self, server: str) -> None:
        """End the session of the latest connection."""
        self._exchange(server, encode(r.RequestHeader(1, OpCode.close_session)))

    def crash(self, server: str) -> None:
        """Crash a server, and let the others recover."""
        self.world = self.world.step(Crash(server)).world
        self.settle()

    def _exchange(self, server: str, *payloads: bytes, crashed: str = "") -> bytes:
        """Send these payloads in one packet, run the ensemble until it is idle, and return the bytes that came back.

        The server `crashed`, if one is named, crashes right after the packet has arrived.
        """
        earlier_answer_count = len(self.world.answers)
        packet = b"".join(map(framed, payloads))
        # `Says` carries bytes from a client to a server, and `Hears` carries bytes back. Both name their connection.
        self.world = self.world.step(Submit(server, Says(self.connections, packet))).world
        if crashed:
            self.world = self.world.step(Crash(crashed)).world
        self.settle()

        received = b""
        for envelope in list(self.world.answers)[earlier_answer_count:]:
            answer = envelope.message
            if isinstance(answer, Hears) and answer.connection == self.connections:
                received += answer.data
        return received


def _is_serving(world: World) -> bool:
    return world.at_rest and all(peer.zab_state is ZabState.BROADCAST for peer in peers(world).values())
