"""Sessions belong to the ensemble: they move between servers with what they own, and end when their client is gone."""

from pathlib import Path

import pytest
from kazoo.client import KazooClient

from consensus_lab.zookeeper.wire.jute import decode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, EventType, OpCode
from consensus_lab.zookeeper.wire.records import (
    ConnectRequest,
    ConnectResponse,
    CreateRequest,
    ExistsRequest,
    GetDataRequest,
    SetWatches,
    Stat,
    WatcherEvent,
)
from tests.patience import until
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import Ensemble, ensemble
from tests.zookeeper.serve.wire import OPEN, Wire

pytestmark = pytest.mark.long

MIXES = ["ooo", "oao"]
SHORT = 4000  # ms: the shortest session that the servers allow


def own(wire: Wire, path: str) -> None:
    """Create an ephemeral node."""
    header, _ = wire.call(OpCode.create, CreateRequest(path, b"", OPEN, CreateMode.EPHEMERAL))
    assert header.err == 0


@pytest.mark.soak(in_ci=["ooo"], covering="a move away from each of our servers")
@pytest.mark.parametrize("kinds", MIXES)
def test_a_session_moves_with_its_ephemeral_nodes_and_its_watches(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds) as servers, client(servers.hosts) as other:
        other.create("/seen", b"0")
        for sid in servers.clients:
            move(servers, sid, other)


def move(servers: Ensemble, sid: int, other: KazooClient) -> None:
    """A client watches a node at this server, which is killed. Then the node changes, and the client comes back."""
    with Wire(servers.clients[sid]) as wire:
        session = wire.connect()
        own(wire, f"/mine{sid}")
        header, _ = wire.call(OpCode.get_data, GetDataRequest("/seen", True))
        servers.kill(sid)
    servers.settle()
    until(lambda: other.connected)
    other.retry(other.set, "/seen", b"%d" % sid)
    with Wire(servers.clients[sid % len(servers.clients) + 1]) as wire:
        again = wire.connect(ConnectRequest(0, header.zxid, 30_000, session.session_id, session.passwd, False))
        assert again.session_id == session.session_id
        wire.call(OpCode.set_watches, SetWatches(header.zxid, ("/seen",), (), ()))
        (event,) = wire.events
        told = decode(WatcherEvent, event, 16)
        assert (told.type, told.path) == (EventType.NodeDataChanged, "/seen")
        _, stat = wire.call(OpCode.exists, ExistsRequest(f"/mine{sid}", False))
        assert decode(Stat, stat).ephemeral_owner == session.session_id
        wire.call(OpCode.close_session)


@pytest.mark.soak_only(ci_runs="test_a_session_moves_with_its_ephemeral_nodes_and_its_watches", cases=["ooo"])
@pytest.mark.parametrize("kinds", MIXES)
def test_a_new_leader_ends_the_sessions_of_clients_that_are_gone(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds) as servers:
        for sid, port in servers.clients.items():
            with Wire(port) as wire:  # it says nothing when it goes
                assert isinstance(wire.connect(ConnectRequest(0, 0, SHORT, 0, bytes(16), False)), ConnectResponse)
                own(wire, f"/mine{sid}")
        servers.kill(next(sid for sid, mode in servers.settle().items() if mode == "leader"))
        servers.settle()
        with client(servers.hosts) as other:
            until(lambda: other.retry(other.get_children, "/") == ["zookeeper"])
