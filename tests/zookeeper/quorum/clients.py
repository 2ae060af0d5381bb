"""Clients of simulated servers: each writes, reads and watches one node, and remembers what it was told and when."""

from dataclasses import dataclass, field
from random import Random

from consensus_lab.sim import World
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears, Says
from consensus_lab.zookeeper.wire.framing import Frames, framed
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ConnectRequest,
    ConnectResponse,
    GetDataRequest,
    GetDataResponse,
    ReplyHeader,
    RequestHeader,
    SetDataRequest,
    Stat,
)

PATH = "/zookeeper/quota"
"""A node that every tree has and anybody may write, so nobody has to make one first."""

MOST_WAITING = 4
REST = 10  # steps after which a client tries another server
CONNECTIONS = 1000  # a client numbers its own from here on


@dataclass
class Write:
    """One write: when it was asked for and when it was answered, in steps of the world, and its place in the log."""

    xid: int
    value: bytes
    asked: int
    answered: int = 0
    zxid: int = 0


@dataclass
class Seen:
    """One read: as of which zxid, the change that it shows, and the value."""

    zxid: int
    mzxid: int
    value: bytes | None


@dataclass
class Client:
    """One session. It turns to another server whenever its own hangs up or fails."""

    number: int
    random: Random
    session: int = 0
    password: bytes = bytes(16)
    server: str | None = None
    connection: int = 0
    next_try: int = 0  # in steps of the world
    greeted: bool = False
    xid: int = 0
    last_zxid: int = 0
    watched: int | None = None  # the mzxid that it has seen and been promised to hear the end of
    waiting: list[int] = field(default_factory=list)  # xids, in order
    writes: dict[int, Write] = field(default_factory=dict)
    reads: list[Seen] = field(default_factory=list)
    events: int = 0

    def speak(self, world: World) -> tuple[str, Says] | None:
        """What it says next, and to whom; None while it waits, or nobody is there."""
        if self.server is not None and not world.machines[self.server].up:
            self.lose(world.steps)
        if self.server is None:
            if world.steps < self.next_try:
                return None
            up = [address for address, machine in world.machines.items() if machine.running]
            if not up:
                return None
            self.server, self.connection = self.random.choice(up), self.connection + 1
            self._frames = Frames(1 << 20)
            asked = ConnectRequest(0, self.last_zxid, 10_000, self.session, self.password, False)
            return self._say(encode(asked))
        if not self.greeted or len(self.waiting) >= MOST_WAITING or not world.machines[self.server].running:
            return None
        self.xid += 1
        self.waiting.append(self.xid)
        if self.random.random() < 0.5:
            value = b"%d of %d" % (self.xid, self.number)
            self.writes[self.xid] = Write(self.xid, value, world.steps)
            return self._say(encode(RequestHeader(self.xid, OpCode.set_data)) + encode(SetDataRequest(PATH, value, -1)))
        return self._say(encode(RequestHeader(self.xid, OpCode.get_data)) + encode(GetDataRequest(PATH, True)))

    def _say(self, payload: bytes) -> tuple[str, Says]:
        assert self.server is not None
        return self.server, Says(self.number * CONNECTIONS + self.connection, framed(payload))

    def lose(self, step: int) -> None:
        """The connection is gone, and what waits will never be answered."""
        self.next_try = step + REST
        self.server, self.greeted, self.watched = None, False, None
        self.waiting.clear()

    def hear(self, heard: Hears, step: int) -> None:
        """What a server says. Every promise that a single client can see is held here."""
        if heard.connection != self.number * CONNECTIONS + self.connection or self.server is None:
            return  # an earlier connection
        for frame in self._frames.feed(heard.data):
            if not self.greeted:
                response = decode(ConnectResponse, frame)
                self.session, self.password = response.session_id, response.passwd
                self.greeted = bool(self.session)
                continue
            self._hear_reply(frame, step)
        if heard.closed:
            self.lose(step)

    def _hear_reply(self, frame: bytes, step: int) -> None:
        header, body = decode(ReplyHeader, frame), frame[16:]
        if header.xid == -1:
            self.events, self.watched = self.events + 1, None
            return
        assert header.xid == self.waiting.pop(0), "requests are answered in their order"
        assert header.zxid >= self.last_zxid, "nobody is shown an older state than before"
        assert header.err == 0
        self.last_zxid = header.zxid
        if header.xid in self.writes:
            write = self.writes[header.xid]
            write.answered, write.zxid = step, header.zxid
            assert decode(Stat, body).mzxid == header.zxid
            return
        told = decode(GetDataResponse, body)
        assert self.watched in (None, told.stat.mzxid), "a watch fires before its client sees what it tells of"
        self.watched = told.stat.mzxid
        self.reads.append(Seen(header.zxid, told.stat.mzxid, told.data))
