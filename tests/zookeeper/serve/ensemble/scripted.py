"""A member of an ensemble in this process, and other servers that a test plays on loopback sockets."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from pathlib import Path
from typing import Any

from consensus_lab.protocols.election.messages import Notification, State, Vote
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.zookeeper.quorum.batches import Missed, Proposals
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    Greeting,
    decode_notification,
    encode_greeting,
    encode_notification,
    greeting_length,
    notification_length,
)
from consensus_lab.zookeeper.quorum.packets import encode_newleader, encode_packet
from consensus_lab.zookeeper.serve.background import config_in
from consensus_lab.zookeeper.serve.ensemble.member import Member
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest
from tests.patience import PATIENCE
from tests.ports import free_ports
from tests.zookeeper.quorum.packet_stream import PacketStream
from tests.zookeeper.serve.wire import OPEN, Wire

LOOPBACK = "127.0.0.1"
NOTHING_NEW = m.DIFF(Zxid(0, 0))


class HungUp(Exception):
    """The server has closed the connection."""


async def reach(port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Connect to our server, which may not listen yet."""
    while True:
        with suppress(ConnectionRefusedError):
            return await asyncio.open_connection(LOOPBACK, port)


class PeerConnection:
    """One connection on the quorum port, with a test at the other end. `heard` keeps all messages."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.heard: list[Any] = []
        self.answers_pings = False
        self._reader, self._writer = reader, writer
        self._packets = PacketStream()
        self._next: deque[Any] = deque()

    def say(self, *words: Any) -> None:
        """Send messages, or any bytes."""
        self._writer.write(b"".join(each if isinstance(each, bytes) else encode_packet(each) for each in words))

    async def hear[Word](self, *kinds: type[Word]) -> Word:
        """Wait for a message of these kinds, and skip others. Raises HungUp."""
        while True:
            while self._next:
                word = self._next.popleft()
                self.heard.append(word)
                if isinstance(word, m.PING) and self.answers_pings:
                    self.say(word)
                if isinstance(word, kinds):
                    return word
            try:
                data = await self._reader.read(65536)
            except ConnectionError:
                data = b""
            if not data:
                raise HungUp
            self._next += self._packets.feed(data)

    async def end(self) -> None:
        """Wait until the server hangs up."""
        with suppress(HungUp):
            while True:
                await self.hear(object)

    async def log(self) -> None:
        """Acknowledge every proposal, as a follower does, until the server hangs up."""
        with suppress(HungUp):
            while True:
                proposed = await self.hear(m.PROPOSAL, Proposals, Missed)
                txns = [proposed.txn] if isinstance(proposed, m.PROPOSAL) else proposed.txns
                self.say(*(m.ACK(txn.zxid) for txn in txns))

    def close(self) -> None:
        self._writer.close()


class ScriptedEnsemble:
    """Three voters and the observer 4. Server `ours` is real, and the test plays the others."""

    def __init__(self, folder: Path, ours: int, *lines: str) -> None:
        ports = free_ports(8)
        self.quorum, self.election = dict(enumerate(ports[:4], 1)), dict(enumerate(ports[4:], 1))
        self.ours = ours
        self.ending = AsyncExitStack()
        (folder / "data").mkdir(exist_ok=True)
        (folder / "data" / "myid").write_text(f"{ours}\n")
        servers = [
            f"server.{sid}={LOOPBACK}:{self.quorum[sid]}:{self.election[sid]}{':observer' * (sid == 4)}"
            for sid in self.quorum
        ]
        self.member = Member(config_in(folder, "initLimit=10", "syncLimit=5", *servers, *lines))

    def stop_at_end(self, task: asyncio.Task[None]) -> None:
        """Cancel a task when the story ends."""
        self.ending.callback(task.cancel)

    # -- votes ---------------------------------------------------------------------------------------------------------

    async def vote(self, voter: int, candidate: int) -> None:
        """Let another server vote for this candidate, whenever ours looks for a leader."""

        async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            try:
                while True:
                    length = notification_length(await reader.readexactly(4))
                    said = decode_notification(await reader.readexactly(length)).notification
                    if said.state is State.LOOKING:
                        vote = Vote(said.vote.peer_epoch, said.vote.zxid, candidate)
                        writer.write(encode_notification(Notification(State.LOOKING, vote, said.election_epoch), ""))
            except EOFError, ConnectionError:
                writer.close()

        async def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self.ending.callback(writer.close)
            await reader.readexactly(greeting_length(await reader.readexactly(GREETING.size)))
            await answer(reader, writer)

        if voter < self.ours:  # the server with the larger number calls
            server = await asyncio.start_server(take, LOOPBACK, self.election[voter])
            self.ending.callback(server.close)
        else:
            reader, writer = await reach(self.election[self.ours])
            self.ending.callback(writer.close)
            writer.write(encode_greeting(Greeting(voter, ((LOOPBACK, self.election[voter]),))))
            answering = asyncio.create_task(answer(reader, writer))
            self.stop_at_end(answering)

    # -- learners ------------------------------------------------------------------------------------------------------

    async def call(self) -> PeerConnection:
        """Connect to the quorum port of our server."""
        line = PeerConnection(*await reach(self.quorum[self.ours]))
        self.ending.callback(line.close)
        return line

    async def follow(
        self, sid: int, info: type[m.FOLLOWERINFO] | type[m.OBSERVERINFO] = m.FOLLOWERINFO, last: Zxid = m.ZERO
    ) -> PeerConnection:
        """Follow our server as a correct learner does whose last transaction is this one."""
        line = await self.call()
        line.say(info(Zxid(last.epoch, 0), sid, 0))
        epoch = (await line.hear(m.LEADERINFO)).zxid
        line.say(m.ACKEPOCH(last, last.epoch))
        await line.hear(m.NEWLEADER)
        line.say(m.ACK(epoch))
        await line.hear(m.UPTODATE)
        line.say(m.ACK(epoch))
        line.answers_pings = True
        return line

    # -- a leader ------------------------------------------------------------------------------------------------------

    async def elect(self, leader: int) -> asyncio.Queue[PeerConnection]:
        """Play this leader, and let it vote for itself. Every connection of our server comes into the queue."""
        learners = await self.learners(leader)
        await self.vote(leader, leader)
        return learners

    async def learners(self, leader: int) -> asyncio.Queue[PeerConnection]:
        """Listen as this leader. Every connection of our server comes into the queue."""
        lines: asyncio.Queue[PeerConnection] = asyncio.Queue()

        def take(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            line = PeerConnection(reader, writer)
            self.ending.callback(line.close)
            lines.put_nowait(line)

        server = await asyncio.start_server(take, LOOPBACK, self.quorum[leader])
        self.ending.callback(server.close)
        return lines

    # -- its clients ---------------------------------------------------------------------------------------------------

    async def create(self, path: str) -> int:
        """Let a client of our server create a node. Returns the error code."""

        def ask() -> int:
            with Wire(self.member.client_port) as wire:
                wire.connect()
                error = wire.call(OpCode.create, CreateRequest(path, b"", OPEN, 0))[0].err
                wire.call(OpCode.close_session)
                return error

        return await asyncio.to_thread(ask)


async def lead(line: PeerConnection, epoch: int, sync: m.DIFF | m.TRUNC | bytes = NOTHING_NEW) -> None:
    """Lead our server into an epoch, as a correct leader without any transactions does."""
    await lead_until_it_serves(line, epoch, sync)
    await line.hear(m.ACK)


async def lead_until_it_serves(line: PeerConnection, epoch: int, sync: m.DIFF | m.TRUNC | bytes) -> None:
    """The same, but do not wait until our server has applied everything."""
    await line.hear(m.FOLLOWERINFO, m.OBSERVERINFO)
    line.say(m.LEADERINFO(Zxid(epoch, 0)))
    await line.hear(m.ACKEPOCH)
    line.say(sync, encode_newleader(m.NEWLEADER(Zxid(epoch, 0)), ""))
    await line.hear(m.ACK)
    line.say(m.UPTODATE())


@asynccontextmanager
async def playing(folder: Path, ours: int, *lines: str) -> AsyncIterator[ScriptedEnsemble]:
    """Start our server, and end it afterwards. It must not fail meanwhile."""
    ensemble = ScriptedEnsemble(folder, ours, *lines)
    async with asyncio.timeout(PATIENCE):
        try:
            await ensemble.member.start()
            yield ensemble
            assert ensemble.member.failure is None
        finally:
            await ensemble.member.stop()
            await ensemble.ending.aclose()
