"""An ensemble of real servers n1, n2 ... with simulated clients, which try the next server when they lose theirs."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar

from consensus_lab.kernel import CLIENT, Address, Cast, Context, Disconnected, Start, upon
from consensus_lab.protocols.zab.messages import Tick
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.core.settings import Now
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.client_process import LateClient
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientOutcome
from consensus_lab.zookeeper.teaching.simulation.whole_servers import START, Hears, Says, WholeServer, whole_ensemble
from consensus_lab.zookeeper.teaching.simulation.wire import ConnectionCodec, frames_in
from consensus_lab.zookeeper.wire.opcodes import OpCode

RETRY_SECONDS = 1.0
"""The time after which a client that is not connected tries the next server."""


def connection_number(client: Address) -> int:
    """The number by which a server knows the connection of a client. It is 3 for c3."""
    return int(client[1:])


@dataclass
class Member(WholeServer):
    """A server of the ensemble. It turns a client's messages into the bytes of a connection, and the answers back."""

    drawn_by: ClassVar[str] = "consensus_lab.zookeeper.teaching.board.ensemble"
    # For each connection's number, the codec that converts between its messages and its bytes.
    lines: dict[int, ConnectionCodec] = field(default_factory=dict, init=False)

    def time_at(self, message: Any, ctx: Context) -> Now:
        """The time that the real server is given when it handles this message.

        A saved run stores no times, but its replay must make the same transactions. So we derive both clocks from the
        run itself, and not from the simulator's clock:

        - The wall clock, from which session ids are made, is computed from the last zxid in the log.
        - The elapsed time, by which sessions expire, grows by half a tick with each of ZAB's `Tick` timers.
        """
        last_zxid = self.history.last_logged
        wall_clock = START + last_zxid.epoch * 1_000_000 + last_zxid.counter
        elapsed = self.clients.now.elapsed
        if isinstance(message, Tick):
            half_tick_in_ms = round(self.settings.tick_time * 500)  # ZAB's `tick_time` is in seconds
            elapsed += half_tick_in_ms
        return Now(wall_clock, elapsed)

    def look_around(self, tick: Tick, ctx: Context) -> None:
        """Only the leader ends silent sessions."""
        super().look_around(tick, ctx)  # ZAB's own rule for each tick
        # `self.clients` is the service for clients, and its `server` is the real ZooKeeper server.
        if isinstance(self.clients.server, LeadingServer):
            self.clients.server.tick(self.clients.now)

    @upon(m.Connect)
    def greet(self, connect: m.Connect, ctx: Context) -> None:
        """Open or continue a session. A server without a leader serves nobody."""
        number = connection_number(ctx.sender)
        self._close_connection(number)  # the client's earlier connection, if there is one
        if self.clients.server is None:
            return  # this peer neither leads nor follows, so it runs no server for clients
        codec = ConnectionCodec(number=connect.connection, unanswered=[])
        self.lines[number] = codec  # `lines` has the codec of each connection
        greeting = codec.encode_greeting(connect.session, connect.seen)
        self.hear_client(Says(number, greeting), ctx)  # passes the bytes to the real server

    @upon((*m.REQUESTS, m.SetWatches, m.Ping))
    def serve(self, request: Any, ctx: Context) -> None:
        """Handle a client's request."""
        number = connection_number(ctx.sender)
        if number in self.clients.connections:
            frame = self.lines[number].encode_request(request)
            self.hear_client(Says(number, frame), ctx)
        elif self.clients.server and isinstance(request, m.Ping):
            # A client without a connection is asking whether this server would accept one; see `MovingClient`.
            ctx.send(ctx.sender, m.Pong(), eager=True)

    def receive(self, message: Any, ctx: Context) -> bool:
        """Handle the end of a client's connection here, because ZAB's rules would take the client for a server."""
        if isinstance(message, Disconnected) and message.peer.startswith("c"):  # clients are c1, c2 ...
            self._close_connection(connection_number(message.peer))
            return True
        return super().receive(message, ctx)

    def _close_connection(self, number: int) -> None:
        server = self.clients.server
        if server is not None and number in self.clients.connections:
            server.closed(self.clients.connections.pop(number))

    def send_to_client(self, hears: Hears, ctx: Context) -> None:
        """Turn the bytes that the real server has written into messages, and send those to the client."""
        codec = self.lines[hears.connection]  # `hears` has the bytes, and the number of their connection
        replies: list[m.Described] = []
        for frame in frames_in(hears.data):
            answers_a_ping = codec.next_answer_is_for(OpCode.ping)
            # A single simulated server renumbers its sessions 1, 2 ... Here the lambda keeps their real ids.
            reply = codec.decode_answer(frame, lambda session_id: session_id, exact=True)
            if reply is not None:
                replies.append(reply)
            elif answers_a_ping:
                replies.append(m.Pong())
        if hears.closed:
            replies.append(m.HungUp())
        for reply in replies:
            ctx.send(f"c{hears.connection}", reply, eager=True)


@dataclass(kw_only=True)
class MovingClient(LateClient):
    """A client that pings the servers in turn until one answers, and then sends its greeting (`Connect`) to that one.

    The ping stands for TCP's handshake. Without it, a greeting could wait at a cut link. When the link heals, it would
    move the session to a server that the client has long given up on.
    """

    servers: tuple[Address, ...]
    is_late: bool  # it starts only at the command `Connect`
    server: Address = ""  # the one that it is connected to, or is trying at present
    greeting: m.Connect | None = None  # it is held back until the ping is answered

    def start(self, start: Start, ctx: Context) -> None:
        if not self.is_late:
            self.join(m.Connect(), ctx)

    def receive(self, message: Any, ctx: Context) -> bool:
        """Handle a timer, a command or a message from the present server. Return False if there is no rule for it."""
        if ctx.sender not in (ctx.me, CLIENT, self.server, self.store):
            return True  # the client has no connection with that node, so it ignores the message
        if isinstance(message, m.Pong) and self.greeting:  # the server is reachable, so we can connect to it
            ctx.send(self.server, self.greeting)
            self.greeting = None
        had_a_rule = super().receive(message, ctx)
        if self.has_started and self.state is KeeperState.CONNECTING:
            ctx.set_timer(m.Tick(), RETRY_SECONDS)
        return had_a_rule

    def _carry_out(self, outcome: ClientOutcome, ctx: Context) -> None:
        """When the real client wants a new connection, hold back its greeting and ping the next server instead."""
        last_sent = outcome.sent[-1] if outcome.sent else None
        if isinstance(last_sent, m.Connect):
            self.greeting = last_sent
            next_index = (self.servers.index(self.server) + 1) % len(self.servers)
            self.server = self.servers[next_index]
            outcome = outcome._replace(sent=[m.Ping()])
        super()._carry_out(outcome, ctx)


def ensemble(servers: int, clients: Sequence[Address], early: Sequence[Address]) -> Cast:
    """The cast of an ensemble with these `clients`, of which the `early` ones start at once.

    c1 tries n1 first, c2 tries n2 first, and so on.
    """
    cast_of_servers = whole_ensemble(servers, rules=Member)
    addresses = cast_of_servers.addresses
    processes = dict(cast_of_servers.processes)
    for index, name in enumerate(clients):
        # A client switches to the next server before each attempt, even its first. So we give it the server before
        # the one that it should try first.
        previous_server = addresses[(index - 1) % servers]
        processes[name] = MovingClient(
            servers=addresses,
            server=previous_server,
            is_late=name not in early,
            store="",  # there is no store outside ZooKeeper
            recipe=None,  # the client runs no program, and waits for commands
            opened=0,  # it has no session yet
            bare=False,  # it has timers, and its connections can break
        )
    return replace(cast_of_servers, processes=processes)
