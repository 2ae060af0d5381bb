"""No exchange between idle servers needs a timer, and a lone write is not passed from turn to turn of the event loop.

The servers here run with stopped clocks. If one of them left some work to its next tick, the client would wait forever.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.zookeeper.serve import background
from consensus_lab.zookeeper.serve.background import BackgroundServer, serving
from consensus_lab.zookeeper.serve.layout import create_home, member_line
from consensus_lab.zookeeper.serve.service import now
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed, framed_request
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from tests.patience import until
from tests.ports import free_ports
from tests.zookeeper.serve.wire import NEW_SESSION, OPEN, Closed, Wire

pytestmark = pytest.mark.long

ROLES = ("leader", "follower", "observer")
OBSERVER = 4
SET_ROOT = r.SetDataRequest("/", b"", -1)
PATHS = (f"/node{number}" for number in count())


class StoppableLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock can be stopped. It counts the calls that are left to a later turn."""

    stopped_at: float | None = None

    def __init__(self) -> None:
        super().__init__()
        self.calls: Counter[str] = Counter()

    def time(self) -> float:
        return super().time() if self.stopped_at is None else self.stopped_at

    def call_soon(self, *arguments: Any, **keywords: Any) -> asyncio.Handle:
        self.calls["postponed"] += 1
        return super().call_soon(*arguments, **keywords)

    def call_soon_threadsafe(self, *arguments: Any, **keywords: Any) -> asyncio.Handle:
        self.calls["from the disk"] += 1
        return super().call_soon_threadsafe(*arguments, **keywords)


def stop_clocks(servers: list[BackgroundServer], stack: ExitStack) -> None:
    """Stop the clock of each server until the stack is closed."""
    for server in servers:
        server._loop.stopped_at = server._loop.time()
        stack.callback(setattr, server._loop, "stopped_at", None)


def start(folder: Path, stack: ExitStack, *lines: str) -> BackgroundServer:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(background, "fastest_loop", StoppableLoop)
        return stack.enter_context(serving(folder, *lines))


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, BackgroundServer]]:
    """An idle ensemble of three voters and an observer, with one server for each role."""
    folder = tmp_path_factory.mktemp("ensemble")
    sids = range(1, OBSERVER + 1)
    members = [member_line(sid, *free_ports(2), observes=sid == OBSERVER) for sid in sids]
    with ExitStack() as stack:
        started = []
        for sid in sids:
            create_home(folder / str(sid), sid)
            started.append(start(folder / str(sid), stack, "initLimit=30", "syncLimit=30", *members))
        until(lambda: all(each.server.mode in ROLES for each in started))
        stop_clocks(started, stack)
        yield {each.server.mode: each for each in started}


def in_loop(server: BackgroundServer, work: Callable[[], object]) -> None:
    async def run() -> None:
        work()

    server.ask(run())


def resumption(session: r.ConnectResponse) -> r.ConnectRequest:
    return r.ConnectRequest(0, 0, session.timeout, session.session_id, session.passwd, False)


def new_session(server: BackgroundServer) -> r.ConnectResponse:
    with Wire(server.port) as wire:
        return wire.connect()


def create(wire: Wire, path: str, mode: CreateMode = CreateMode.PERSISTENT) -> int:
    header, _ = wire.call(OpCode.create, r.CreateRequest(path, b"", OPEN, mode))
    return header.err


@pytest.mark.parametrize("role", ROLES)
def test_a_session_begins_writes_syncs_is_refused_and_ends(servers: dict[str, BackgroundServer], role: str) -> None:
    path = next(PATHS)
    with Wire(servers[role].port) as wire:
        assert wire.connect().timeout > 0
        assert create(wire, path) == Code.OK
        assert create(wire, path) == Code.NODEEXISTS
        assert wire.call(OpCode.sync, r.SyncRequest("/"))[0].err == Code.OK
        assert wire.call(OpCode.close_session)[0].err == Code.OK
        assert wire.read_all() == b""


@pytest.mark.parametrize("role", ROLES)
def test_a_session_moves_with_a_write_behind_its_greeting(servers: dict[str, BackgroundServer], role: str) -> None:
    session = new_session(servers["leader"])
    with Wire(servers[role].port) as wire:
        write = framed_request(1, OpCode.set_data, encode(SET_ROOT))
        wire.socket.sendall(framed(encode(resumption(session))) + write)
        assert decode(r.ConnectResponse, wire.read_frame()).session_id == session.session_id
        assert wire.reply()[0].err == Code.OK


@pytest.mark.parametrize("role", ROLES)
def test_a_client_hears_that_its_session_is_over(servers: dict[str, BackgroundServer], role: str) -> None:
    with Wire(servers["leader"].port) as wire:
        session = wire.connect()
        wire.call(OpCode.close_session)
    with Wire(servers[role].port) as wire:
        assert wire.connect(resumption(session)).timeout == 0


@pytest.mark.parametrize("writes_at", ROLES)
@pytest.mark.parametrize("role", ROLES)
def test_a_watch_fires_for_a_write_elsewhere(servers: dict[str, BackgroundServer], role: str, writes_at: str) -> None:
    path = next(PATHS)
    with Wire(servers[role].port) as watcher, Wire(servers[writes_at].port) as writer:
        watcher.connect()
        writer.connect()
        watcher.call(OpCode.exists, r.ExistsRequest(path, True))
        create(writer, path)
        assert watcher.read_frame().endswith(path.encode())


@pytest.mark.parametrize("role", ROLES)
def test_the_client_of_an_expired_session_is_disconnected(servers: dict[str, BackgroundServer], role: str) -> None:
    service = servers["leader"].server.service
    with Wire(servers[role].port) as wire:
        session = wire.connect()
        in_loop(servers["leader"], lambda: service.core.expire(session.session_id, now()))
        in_loop(servers["leader"], service.end_turn_soon)
        with pytest.raises(Closed):
            wire.read_frame()


@pytest.mark.parametrize("role", ROLES)
def test_of_two_calls_for_one_session_only_one_stays(servers: dict[str, BackgroundServer], role: str) -> None:
    session = new_session(servers["leader"])
    with Wire(servers[role].port) as first, Wire(servers[role].port) as second:
        for wire in (first, second):
            wire.send_frame(encode(resumption(session)))
        assert sorted(map(can_write, (first, second))) == [False, True]


def can_write(wire: Wire) -> bool:
    """Whether a connection that has sent its greeting is accepted, and is still served after a sync."""
    try:
        wire.read_frame()
        wire.call(OpCode.sync, r.SyncRequest("/"))
        return wire.call(OpCode.set_data, SET_ROOT)[0].err == Code.OK
    except Closed, ConnectionError:
        return False


# -- a lone write ------------------------------------------------------------------------------------------------------

WRITES = 50


def calls_for_each_write(port: int, servers: list[BackgroundServer]) -> list[dict[str, int]]:
    """Send writes one at a time, and count what each server leaves to later turns of its event loop."""
    with Wire(port) as wire:
        wire.connect(NEW_SESSION)
        wire.call(OpCode.set_data, SET_ROOT)
        before = [server._loop.calls.copy() for server in servers]
        for _ in range(WRITES):
            wire.call(OpCode.set_data, SET_ROOT)
        added = [server._loop.calls - earlier for server, earlier in zip(servers, before, strict=True)]
    return [{kind: round(total / WRITES) for kind, total in calls.items()} for calls in added]


def test_a_single_server_takes_one_turn_and_one_call_from_its_disk(tmp_path: Path) -> None:
    with ExitStack() as stack:
        server = start(tmp_path, stack)
        stop_clocks([server], stack)
        assert calls_for_each_write(server.port, [server]) == [{"postponed": 1, "from the disk": 1}]


def test_a_member_takes_one_turn_for_each_packet(servers: dict[str, BackgroundServer]) -> None:
    """The follower gets the request, PROPOSAL and COMMIT. The leader gets REQUEST and two ACKs."""
    follower, leader = servers["follower"], servers["leader"]
    for calls in calls_for_each_write(follower.port, [follower, leader]):
        assert calls["postponed"] <= 3
        assert calls["from the disk"] <= 1
