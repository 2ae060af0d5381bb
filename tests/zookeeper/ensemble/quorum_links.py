"""An ensemble whose followers reach their leader through relays, which can hold back single packets.

Apache's servers and ours send the same packets, so the relays work for both.
"""

import asyncio
import socket
import struct
from collections.abc import Awaitable, Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.net.ports import HOST
from tests.conftest import missing, needs
from tests.patience import PATIENCE
from tests.zookeeper.ensemble.servers import APACHE, ensemble
from tests.zookeeper.serve.apache import JAR

# The types of packets, from Apache's Leader.java.
REQUEST, PROPOSAL, ACK, COMMIT, PING, REVALIDATE, SYNC = range(1, 8)
UPTODATE = struct.pack(">iqii", 12, -1, -1, -1)
"""The packet with which a leader ends a follower's synchronization. What comes before it may include a snapshot."""

HEADER = struct.Struct(">iq")  # a packet's type and zxid
ORIGIN = struct.Struct(">qi")  # the session and the xid with which the data of a request or a proposal begins
COUNT = struct.Struct(">i")
NO_TIMEOUTS = "syncLimit=300\nminSessionTimeout=600000\nmaxSessionTimeout=600000\nforceSync=no\npreAllocSize=1024"
"""No session expires and no follower is given up, however slow the machine is."""
NEW_SESSION = struct.pack(">iiqiqi16s", 44, 0, 0, 600_000, 0, 16, b"")  # a ConnectRequest, with its length
CLIENT_PING = struct.pack(">iii", 8, -2, 11)  # the length, the xid and the opcode
WAKE_EVERY = 1.0
CALLS, CALL_EVERY = 50, 0.1  # A follower may call before its leader listens. Apache's also tries for five seconds.


@dataclass(frozen=True)
class Packet:
    type: int
    zxid: int
    data: bytes
    raw: bytes

    @property
    def origin(self) -> tuple[int, ...]:
        """For a request or a proposal, the session that it comes from, and its xid there."""
        return ORIGIN.unpack_from(self.data)


async def read_packet(reader: asyncio.StreamReader) -> Packet:
    raw = bytearray()

    async def read(size: int) -> bytes:
        piece = await reader.readexactly(max(size, 0))  # a null has the size -1
        raw.extend(piece)
        return piece

    async def read_count() -> int:
        return COUNT.unpack(await read(COUNT.size))[0]

    kind, zxid = HEADER.unpack(await read(HEADER.size))
    data = await read(await read_count())
    identities = await read_count()
    for _ in range(2 * identities):  # each has a scheme and an id
        await read(await read_count())
    return Packet(kind, zxid, data, bytes(raw))


async def run_until_one_ends(*directions: Awaitable[None]) -> None:
    """Relay both directions of a connection, until either side hangs up."""
    tasks = [asyncio.ensure_future(direction) for direction in directions]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        with suppress(OSError, EOFError):
            done.pop().result()
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


class Lane:
    """One direction of a link. It keeps back the packets for which `holds` is true, and shows all to `observe`."""

    def __init__(self, writer: asyncio.StreamWriter) -> None:
        self.writer = writer
        self.held: list[Packet] = []
        self.holds: Callable[[Packet], bool] = lambda packet: False
        self.observe: Callable[[Packet], None] = lambda packet: None

    async def carry(self, reader: asyncio.StreamReader) -> None:
        while True:
            packet = await read_packet(reader)
            self._offer(packet)
            self.observe(packet)

    def _offer(self, packet: Packet) -> None:
        if self.holds(packet):
            self.held.append(packet)
        else:
            self.writer.write(packet.raw)

    def reconsider(self) -> None:
        """Pass on the packets for which `holds` is no longer true."""
        waiting, self.held = self.held, []
        for packet in waiting:
            self._offer(packet)

    def release(self) -> None:
        self.holds = lambda packet: False
        self.reconsider()


class Link:
    """The relay through which one server calls the quorum port of another."""

    up: Lane  # to the leader
    down: Lane  # to the follower

    def __init__(self, quorum_port: int) -> None:
        self.quorum_port = quorum_port
        self.listener = socket.create_server((HOST, 0))
        self.is_synchronized = asyncio.Event()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(OSError, asyncio.CancelledError):
            leader_reader, leader_writer = await self._call_leader()
            with closing(leader_writer):
                # asyncio does this only for sockets that name their protocol, which an accepted one doesn't.
                writer.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.up = Lane(leader_writer)
                self.down = Lane(writer)
                await run_until_one_ends(self.up.carry(reader), self._carry_down(leader_reader, self.down))
                self.is_synchronized.clear()

    async def _call_leader(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        for _ in range(CALLS):
            with suppress(ConnectionRefusedError):
                return await asyncio.open_connection(HOST, self.quorum_port)
            await asyncio.sleep(CALL_EVERY)
        raise ConnectionRefusedError

    async def _carry_down(self, reader: asyncio.StreamReader, lane: Lane) -> None:
        passed = b""
        while not passed.endswith(UPTODATE):
            byte = await reader.readexactly(1)
            lane.writer.write(byte)
            passed += byte
        self.is_synchronized.set()
        await lane.carry(reader)


@dataclass(frozen=True)
class Follower:
    port: int  # for clients
    link: Link


@dataclass(frozen=True)
class RelayedEnsemble:
    """A leader and two followers. The relays work only during `run`."""

    kind: str
    runner: asyncio.Runner
    leader: str  # its address for clients
    home: Follower  # where a client begins
    other: Follower

    def run(self, work: Awaitable[None]) -> None:
        self.runner.run(asyncio.wait_for(work, PATIENCE))


async def start_waking(port: int) -> asyncio.Task[None]:
    """Open a session at one of Apache's servers, and return a task that keeps pinging it.

    Apache 3.8.0 can overlook a commit until its next request arrives (ZOOKEEPER-4537). Usually a client's ping soon
    ends that wait, but sessions that never expire also hardly ever ping. A ping causes no packet between the servers.
    """
    while True:  # The commit of this very session may be overlooked, and then the next attempt wakes the server.
        reader, writer = await asyncio.open_connection(HOST, port)
        writer.write(NEW_SESSION)
        with suppress(TimeoutError):
            assert await asyncio.wait_for(reader.read(1), 10 * WAKE_EVERY), "the server has refused the session"
            break
        writer.close()

    async def keep_pinging() -> None:
        with closing(writer), suppress(OSError):
            while await reader.read(4096):
                await asyncio.sleep(WAKE_EVERY)
                writer.write(CLIENT_PING)

    return asyncio.create_task(keep_pinging())


@contextmanager
def relayed_ensemble(folder: Path, kind: str) -> Iterator[RelayedEnsemble]:
    """Three servers of one kind."""
    if kind == APACHE:
        needs("java")
        if not JAR.exists():
            missing("needs Apache ZooKeeper: apt install zookeeper")
    links: dict[tuple[int, int], Link] = {}
    with asyncio.Runner() as runner, ExitStack() as endings:

        def route(caller: int, callee: int, quorum_port: int) -> int:
            link = Link(quorum_port)
            links[caller, callee] = link
            relay = runner.run(asyncio.start_server(link.serve, sock=link.listener))
            endings.callback(relay.close)
            return link.listener.getsockname()[1]

        with ensemble(folder, 3 * kind, NO_TIMEOUTS, "-Xmx96m", settled=False, route=route) as servers:
            modes = runner.run(asyncio.to_thread(servers.settle))
            (leader,) = (sid for sid, mode in modes.items() if mode == "leader")
            followers = [Follower(servers.clients[sid], links[sid, leader]) for sid in modes if sid != leader]
            relayed = RelayedEnsemble(kind, runner, f"{HOST}:{servers.clients[leader]}", *followers)
            for follower in followers:
                relayed.run(follower.link.is_synchronized.wait())
            if kind == APACHE:
                for port in servers.clients.values():
                    waker = runner.run(asyncio.wait_for(start_waking(port), PATIENCE))
                    endings.callback(waker.cancel)
            yield relayed
