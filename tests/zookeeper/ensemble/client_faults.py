"""Breaks a client's connection at one of its requests, while the ensemble is in a chosen state.

Every step waits for a packet, and never for time. The servers stay in that state for as long as the client can go on
without them: until it writes, syncs or sets a watch. So a client that concludes from a plain read that its write was
lost always gets the misleading answer, if the servers can give it.
"""

import asyncio
import itertools
import struct
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, closing, suppress
from enum import Enum

from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.connect import Client, connect
from consensus_lab.zookeeper.testing.relay import CONNECT_RESPONSE, LIBRARY_REQUESTS, REQUEST_HEADER, WRITES, Exchange
from consensus_lab.zookeeper.wire.framing import LENGTH
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.zookeeper.ensemble.quorum_links import (
    ACK,
    COMMIT,
    PROPOSAL,
    REQUEST,
    SYNC,
    Packet,
    RelayedEnsemble,
    run_until_one_ends,
)

CONNECT_REQUEST = struct.Struct(">iqiq")  # the protocol's version, the last zxid seen, the timeout and the session
REPLY_HEADER = struct.Struct(">iq")  # the xid and the zxid
MOST_STALE_READS = 20
"""A client that polls must see the truth eventually, too."""
UNDISTURBED = "/"
"""A scenario writes to this node to let a server catch up. No fault strikes such a write.

Nor does it strike an `exists` of the root, which kazoo sends only because each case has a root of its own.
"""
_case_numbers = itertools.count()


class Fault(Enum):
    LOST_REPLY = "the request is executed, and the client returns to its follower"
    DELAYED_COMMIT = "the write is proposed but not committed, and the client returns to its follower"
    LAGGING_FOLLOWER = "the request is executed, and the client moves to a follower that applies as little as it may"
    MOVE_BEFORE_COMMIT = "the write is proposed but not committed, and the client moves to the other follower"
    MOVE_BEFORE_PROPOSAL = "the write is on its way to the leader, and the client moves to the other follower"

    @property
    def needs_a_write(self) -> bool:
        return self not in (Fault.LOST_REPLY, Fault.LAGGING_FOLLOWER)

    @property
    def moves(self) -> bool:
        return self not in (Fault.LOST_REPLY, Fault.DELAYED_COMMIT)


class Case:
    """One run with one fault, which strikes the request with the number `target`, of those that it can strike.

    The clients under test connect to `hosts`, a relay. `bystander` is a client at the leader, which no fault strikes.
    All of them have the same root, which is new in each case.
    """

    hosts: str
    bystander: Client

    def __init__(self, servers: RelayedEnsemble, fault: Fault | None, target: int = 0) -> None:
        self.servers = servers
        self.fault = fault
        self.target = target
        self.struck: Exchange | None = None  # its `client` is the session
        self.has_broken = False  # whether the connection broke in the state that the fault describes
        self.has_returned = False  # whether the client came back while the servers were still in that state
        self.watched: list[str] = []  # the paths of the watches that the clients have set
        self.has_restored_watches = False  # if so, the client may wait for an event after any read
        self.is_reachable = True
        self.connections: set[Connection] = set()
        self._lanes = [lane for each in (servers.home, servers.other) for lane in (each.link.up, each.link.down)]
        self.root = f"/case-{next(_case_numbers)}"
        self._candidates = 0
        self._stale_reads = 0
        self._is_released = False
        self._seen_zxid = 0  # the highest in any reply to a client that may have to move
        self._proposed: dict[tuple[int, ...], int] = {}  # the zxid for each session and xid
        self._changed = asyncio.Event()

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        # Our client pauses when it loses its only server, so the relay has two ports.
        relays = [await asyncio.start_server(self._serve, HOST, 0) for _ in range(2)]
        self.hosts = ",".join(f"{HOST}:{relay.sockets[0].getsockname()[1]}" for relay in relays) + self.root
        for lane in self._lanes:
            lane.observe = self._observe
        try:
            async with connect(self.servers.leader + self.root, timeout=600) as self.bystander:
                await self.bystander.ensure_path("/")
                try:
                    yield
                finally:
                    self.release()
        finally:
            for relay in relays:
                relay.close()
            self.hang_up()

    def disarm(self) -> None:
        """Strike no later request."""
        self.target = 0

    def hang_up(self) -> None:
        for connection in self.connections:
            connection.client.close()

    async def until(self, has_happened: Callable[[], object]) -> None:
        """Wait for something that only a packet can bring about."""
        while not has_happened():
            self._changed.clear()
            await self._changed.wait()

    def release(self) -> None:
        """Let the servers catch up."""
        self._is_released = True
        for lane in self._lanes:
            lane.release()
        self._changed.set()

    # -- what the relay reports ----------------------------------------------------------------------------------------

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        connection = Connection(self, writer)
        self.connections.add(connection)
        with closing(writer), suppress(OSError, EOFError, asyncio.CancelledError):
            if self.is_reachable:
                await connection.run(reader)

    def _is_victim(self, session: int) -> bool:
        return self.struck is not None and session == self.struck.client

    def port_for(self, session: int) -> int:
        """Choose the server for a client that connects. A new client has the session 0."""
        if self.fault and self._is_victim(session):
            self.has_returned |= not self._is_released
            if self.fault.moves:
                return self.servers.other.port
        return self.servers.home.port

    def note_session(self) -> None:
        if self.fault is Fault.LAGGING_FOLLOWER and not self._is_released:
            self.servers.other.link.down.holds = self._is_unapplied

    def should_strike(self, request: Exchange) -> bool:
        if self.has_broken:
            # These requests might wait behind what is held. A follower makes a session's reads wait for its writes.
            if self._is_victim(request.client):
                if self.fault is Fault.DELAYED_COMMIT:
                    self.release()
            elif self.fault is not Fault.LAGGING_FOLLOWER:
                self.release()
        if self.fault is None or self.struck or request.type == OpCode.close_session:
            return False
        if request.type in (OpCode.set_data, OpCode.exists) and request.paths == (self.root,):
            return False
        if self.fault.needs_a_write and request.type not in WRITES:
            return False
        self._candidates += 1
        return self._candidates == self.target

    def note_reply(self, session: int, zxid: int, request: Exchange | None) -> None:
        if self.struck is None or self._is_victim(session):
            self._seen_zxid = max(self._seen_zxid, zxid)
        # Curator also watches the ensemble's configuration, outside the root, but no program waits for that.
        if request and request.paths[0].startswith(self.root):
            self._note_read(request)
        # A server refuses a client that has seen more than it has applied.
        if not self.has_returned:
            self.servers.other.link.down.reconsider()
        self._changed.set()

    def _note_read(self, request: Exchange) -> None:
        is_watch = getattr(request.record, "watch", False)
        if is_watch:
            self.watched.append(request.paths[0].removeprefix(self.root))
        if self.has_broken and self._is_victim(request.client):
            self._stale_reads += 1
            if is_watch or self.has_restored_watches or self._stale_reads == MOST_STALE_READS:
                self.release()

    def _observe(self, packet: Packet) -> None:
        if packet.type == PROPOSAL:
            self._proposed[packet.origin] = packet.zxid
        # Our servers send a sync in the name of a client that returns, which also counts.
        if packet.type == REQUEST and self.has_broken and self._is_victim(packet.origin[0]):
            self.release()
        self._changed.set()

    # -- the faults ----------------------------------------------------------------------------------------------------

    def _is_unapplied(self, packet: Packet) -> bool:
        """Holding commits, and the answers to syncs behind them, imitates a follower that is slow to apply writes."""
        if packet.type == COMMIT and packet.zxid > self._seen_zxid:
            return True
        return packet.type in (COMMIT, SYNC) and bool(self.servers.other.link.down.held)

    async def strike(self, connection: Connection, xid: int, request: Exchange, send: Callable[[], None]) -> None:
        """Send the request, and return when the servers are in the state that the fault describes."""
        self.struck = request
        await self.until(lambda: not connection.unanswered)
        connection.is_muted = True
        connection.unanswered[xid] = request
        origin = (request.client, xid)
        if self.fault is Fault.MOVE_BEFORE_PROPOSAL:
            await self._delay_request(origin, send)
        elif self.fault in (Fault.DELAYED_COMMIT, Fault.MOVE_BEFORE_COMMIT):
            await self._delay_commit(origin, send)
        else:
            send()
            await self.until(lambda: request.answer)
        if self.fault is Fault.LAGGING_FOLLOWER:
            await self._confirm_lag(origin, request)
        self.has_broken = not self._is_released

    async def _delay_request(self, origin: tuple[int, int], send: Callable[[], None]) -> None:
        lane = self.servers.home.link.up
        lane.holds = lambda packet: packet.type == REQUEST
        send()
        await self.until(lambda: any(packet.origin == origin for packet in lane.held))

    async def _delay_commit(self, origin: tuple[int, int], send: Callable[[], None]) -> None:
        """Holding the acknowledgments imitates two followers with slow disks."""
        lanes = (self.servers.home.link.up, self.servers.other.link.up)
        for lane in lanes:
            lane.holds = lambda packet: packet.type == ACK and packet.zxid >= self._proposed.get(origin, 1 << 63)
        send()
        await self.until(lambda: all(lane.held for lane in lanes))

    async def _confirm_lag(self, origin: tuple[int, int], request: Exchange) -> None:
        if request.type in WRITES:
            await self.until(lambda: origin in self._proposed)
            zxid = self._proposed[origin]
        else:  # Give the follower something to miss.
            zxid = (await self.bystander.set(UNDISTURBED, b"")).mzxid
        await self.until(lambda: any(packet.zxid >= zxid for packet in self.servers.other.link.down.held))

    def notify(self) -> None:
        self._changed.set()


class Connection:
    """One connection of a client, through the relay to a follower."""

    def __init__(self, case: Case, client: asyncio.StreamWriter) -> None:
        self.case = case
        self.client = client
        self.session = 0
        self.password = b""
        self.has_sent_requests = False
        self.unanswered: dict[int, Exchange] = {}  # by xid
        self.is_muted = False  # if so, nothing reaches the client anymore

    async def run(self, reader: asyncio.StreamReader) -> None:
        greeting = await read_frame(reader)
        *_, session = CONNECT_REQUEST.unpack_from(greeting)
        server_reader, server = await asyncio.open_connection(HOST, self.case.port_for(session))
        with closing(server):
            write_frame(server, greeting)
            welcome = await read_frame(server_reader)
            *_, self.session = CONNECT_RESPONSE.unpack_from(welcome)
            self.password = welcome[CONNECT_RESPONSE.size + LENGTH.size :][:16]
            self.case.note_session()
            write_frame(self.client, welcome)
            await run_until_one_ends(self._carry_requests(reader, server), self._carry_replies(server_reader))

    async def _carry_requests(self, reader: asyncio.StreamReader, server: asyncio.StreamWriter) -> None:
        while True:
            frame = await read_frame(reader)
            xid, opcode = REQUEST_HEADER.unpack_from(frame)
            if opcode in (OpCode.set_watches, OpCode.set_watches2):
                self.case.has_restored_watches |= self.case.root.encode() in frame
            elif opcode not in LIBRARY_REQUESTS:
                request = Exchange(self.session, opcode, frame[REQUEST_HEADER.size :], candidate=True)
                self.has_sent_requests = True
                if self.case.should_strike(request):
                    break
                self.unanswered[xid] = request
            write_frame(server, frame)
        await self.case.strike(self, xid, request, lambda: write_frame(server, frame))

    async def _carry_replies(self, reader: asyncio.StreamReader) -> None:
        while True:
            frame = await read_frame(reader)
            xid, zxid = REPLY_HEADER.unpack_from(frame)
            request = self.unanswered.pop(xid, None)
            if request:
                request.answer = frame
            if self.is_muted:
                self.case.notify()
            else:
                write_frame(self.client, frame)
                self.case.note_reply(self.session, zxid, request)


async def read_frame(reader: asyncio.StreamReader) -> bytes:
    (length,) = LENGTH.unpack(await reader.readexactly(LENGTH.size))
    return await reader.readexactly(length)


def write_frame(writer: asyncio.StreamWriter, frame: bytes) -> None:
    writer.write(LENGTH.pack(len(frame)) + frame)


Scenario = Callable[[Case], Awaitable[None]]


def play(case: Case, scenario: Scenario) -> None:
    async def work() -> None:
        async with case.running():
            await scenario(case)

    try:
        case.servers.run(work())
    except Exception as error:
        if case.fault and case.struck:
            error.add_note(f"At the request {OpCode(case.struck.type).name} {case.struck.paths}, {case.fault.value}.")
        raise


def strike_each_request(servers: RelayedEnsemble, fault: Fault, scenario: Scenario) -> list[Case]:
    """Play the scenario once for each request that the fault can strike, and return these cases.

    The last run has too few requests, so it shows that the scenario also works without a lost reply.
    """
    cases: list[Case] = []
    while True:
        case = Case(servers, fault, target=len(cases) + 1)
        play(case, scenario)
        if case.struck is None:
            return cases
        assert case.has_broken, f"the fault did not happen: {fault.value}"
        cases.append(case)
