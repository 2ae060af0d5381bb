"""A client loses its server while it waits for an answer, and connects to another one with its session."""

import pytest

from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.sim import Submit, World
from consensus_lab.sim.conditions import CALM
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Hears, Says, WholeServer, whole_ensemble
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import Frames, framed
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ConnectRequest,
    ConnectResponse,
    CreateRequest,
    ExistsRequest,
    ReplyHeader,
    RequestHeader,
)
from tests.protocols.zab.running import settle

FIRST, SECOND = 1, 2  # connections
NEW = ConnectResponse(0, 0, 0, bytes(16), False)  # a client without a session


def create(xid: int, path: str) -> bytes:
    return framed(encode(RequestHeader(xid, OpCode.create)) + encode(CreateRequest(path, b"", OPEN_ACL_UNSAFE, 0)))


def exists(xid: int, path: str) -> bytes:
    return framed(encode(RequestHeader(xid, OpCode.exists)) + encode(ExistsRequest(path, False)))


def connect(known: ConnectResponse) -> bytes:
    return framed(encode(ConnectRequest(0, 0, 10_000, known.session_id, known.passwd, False)))


def heard(world: World, connection: int) -> list[bytes]:
    """The frames that came on this connection."""
    words = [envelope.message for envelope in world.answers]
    data = b"".join(word.data for word in words if isinstance(word, Hears) and word.connection == connection)
    return list(Frames(1 << 20).feed(data))


def numbered(world: World) -> int:
    """The last zxid that the leader, n3, has given to a write."""
    leader = peers(world)["n3"]
    assert isinstance(leader, WholeServer)
    return leader.client_service.last_zxid


def session_at_n1(seed: int) -> tuple[World, ConnectResponse]:
    world = settle(World.of(whole_ensemble()), seed)
    world = settle(
        world.step(Submit("n1", Says(FIRST, connect(ConnectResponse(0, 0, 0, bytes(16), False))))).world, seed
    )
    return world, decode(ConnectResponse, heard(world, FIRST)[0])


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("server", ["n1", "n2", "n3"])
def test_it_finds_what_it_wrote_on_its_last_connection(server: str, seed: int) -> None:
    """Else a lock's recipe makes a second node, and waits for its own first one for ever."""
    world, session = session_at_n1(seed)
    before = numbered(world)
    world = world.step(Submit("n1", Says(FIRST, create(7, "/mine")))).world
    for step in steps_of(world, Seeded(seed, CALM), until=lambda world: numbered(world) > before):
        world = step.world
    world = world.step(Submit(server, Says(SECOND, connect(session) + exists(1, "/mine")))).world
    world = settle(world, seed)
    _, reply = heard(world, SECOND)
    assert decode(ReplyHeader, reply).err == 0


@pytest.mark.parametrize("server", ["n1", "n2"])
def test_it_is_not_told_the_answer_to_an_earlier_request(server: str) -> None:
    """Some clients number their requests anew on each connection, so two of them have one number."""
    world, session = session_at_n1(1)
    before = numbered(world)
    world = world.step(Submit("n1", Says(FIRST, create(1, "/first")))).world
    for step in steps_of(world, Seeded(1, CALM), until=lambda world: numbered(world) > before):
        world = step.world
    world = world.step(Submit(server, Says(SECOND, connect(session) + create(1, "/second")))).world
    _, reply = heard(settle(world, 1), SECOND)
    assert reply.endswith(b"/second")


@pytest.mark.parametrize("server", ["n2", "n3"])
def test_what_its_last_server_passes_on_too_late_is_refused(server: str) -> None:
    """The leader, n3, reads it when the client has moved already, and perhaps has asked for the same again."""
    world, session = session_at_n1(1)
    world = world.step(Submit("n1", Says(FIRST, create(7, "/late")))).world
    world = world.step(Submit(server, Says(SECOND, connect(session)))).world
    while not heard(world, SECOND):
        world = world.step(next(each for each in world.choices() if is_in_time(str(each)))).world
    world = world.step(Submit(server, Says(SECOND, create(1, "/again")))).world
    world = settle(world, 1)
    world = settle(world.step(Submit(server, Says(SECOND, exists(2, "/late")))).world, 1)
    _, created, missing = heard(world, SECOND)
    assert created.endswith(b"/again")
    assert decode(ReplyHeader, missing).err == Code.NONODE


def is_in_time(choice: str) -> bool:
    return choice.startswith(("deliver", "sync")) and "n1 -> n3" not in choice
