"""Faults on a single server, as kazoo's client meets them."""

import socket
import threading
from collections.abc import Iterator

import pytest
from kazoo.exceptions import ConnectionLoss

from consensus_lab.zookeeper.serve.faults.control import Control, FaultError
from consensus_lab.zookeeper.wire.framing import Frames, framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import (
    ACL,
    ConnectRequest,
    CreateRequest,
    CreateTTLRequest,
    ExistsRequest,
    Id,
    RequestHeader,
)
from tests.patience import PATIENCE
from tests.zookeeper.serve.faults.controlled import TIMEOUT, cleared, client, controlled

pytestmark = pytest.mark.long

OPEN = (ACL(31, Id("world", "anyone")),)


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Control]:
    with controlled(tmp_path_factory.mktemp("faults"), 1) as control:
        yield control


@pytest.fixture
def control(running: Control) -> Iterator[Control]:
    with cleared(running):
        yield running


def in_one_piece(control: Control, *requests: tuple[OpCode, object]) -> list[int]:
    """Send a greeting, these requests and a close, bytewise at first. Returns the xids of the answers."""
    frames = [encode(ConnectRequest(0, 0, 1000 * TIMEOUT, 0, bytes(16), False))]
    frames += [encode(RequestHeader(xid, type)) + encode(record) for xid, (type, record) in enumerate(requests)]
    data = b"".join(map(framed, [*frames, encode(RequestHeader(99, OpCode.close_session))]))
    with socket.create_connection(("127.0.0.1", control.states()[1].port), PATIENCE) as connection:
        for piece in (data[:1], data[1:7], data[7:]):
            connection.sendall(piece)
            control.states()
        with connection.makefile("rb") as answers:
            return [int.from_bytes(frame[:4]) for frame in Frames().feed(answers.read())][1:]


def test_an_expiry_deletes_ephemerals_tells_watchers_and_reaches_the_client(control: Control) -> None:
    with client(control) as owner, client(control) as other:
        owner.create("/mine", ephemeral=True)
        fired = threading.Event()
        other.exists("/mine", lambda event: fired.set())
        id = owner.client_id[0]
        assert control.expire_session(owner.client_id) == (id, TIMEOUT, 1, ("/mine",))
        assert other.exists("/mine") is None
        assert fired.wait(PATIENCE)
        owner.hears("SUSPENDED", "LOST")
        assert not other.heard
        with pytest.raises(FaultError, match=f"there is no session {id:#x}.*{other.client_id[0]:#x}"):
            control.expire_session(id)


def test_a_dropped_client_keeps_its_session_also_if_time_moves_on_at_once(control: Control) -> None:
    with client(control) as zk, client(control) as other:
        zk.create("/kept", ephemeral=True)
        assert control.drop_connections(zk.client_id) == 1
        assert control.advance_time(10 * TIMEOUT).sessions == []
        zk.hears("SUSPENDED", "CONNECTED")
        assert zk.exists("/kept")
        assert not other.heard
        assert control.drop_connections() == 2


def test_only_the_chosen_answer_is_lost_and_its_write_is_done(control: Control) -> None:
    with client(control) as zk:
        zk.create("/counter")
        control.lose_next_answer("/counter", "setData")
        zk.get("/counter")
        zk.create("/other")
        multi = zk.transaction()
        multi.check("/other", 0)
        multi.set_data("/counter", b"1")
        with pytest.raises(ConnectionLoss):
            multi.commit()
        zk.hears("SUSPENDED", "CONNECTED")
        assert zk.set("/counter", b"2").version == 2
        assert control.lost_answers() == [(zk.client_id[0], "multi", "/other")]


def test_requests_before_a_lost_answer_are_answered_and_those_behind_it_never_arrive(control: Control) -> None:
    creates = [(OpCode.create, CreateRequest(path, b"", OPEN, 0)) for path in ("/first", "/second", "/third")]
    control.lose_next_answer("/second")
    assert in_one_piece(control, *creates) == [0]
    control.lose_next_answer()
    assert in_one_piece(control) == [99]  # neither the greeting counts nor the close
    assert in_one_piece(control, (OpCode.exists, ExistsRequest("/", False))) == []
    with client(control) as zk:
        assert [bool(zk.exists(record.path)) for _, record in creates] == [True, True, False]


def test_a_client_that_is_cut_off_expires_after_its_timeout_and_no_other(control: Control) -> None:
    with client(control) as away, client(control) as other:
        away.create("/away", ephemeral=True)
        id = away.client_id[0]
        control.cut_off(id)
        assert control.advance_time(TIMEOUT / 2).sessions == []
        assert other.exists("/away")
        assert control.advance_time(TIMEOUT / 2).sessions == [id]
        assert other.exists("/away") is None
        away.hears("SUSPENDED")
        control.heal()
        away.hears("SUSPENDED", "LOST")
        assert not other.heard


def test_ttl_nodes_go_in_time_and_then_the_containers_that_they_leave_empty(control: Control) -> None:
    containers = [CreateRequest(path, b"", OPEN, CreateMode.CONTAINER) for path in ("/a", "/a/b")]
    lasting = CreateTTLRequest("/a/b/c", b"", OPEN, CreateMode.PERSISTENT_WITH_TTL, 3_600_000)
    in_one_piece(control, *((OpCode.create_container, each) for each in containers), (OpCode.create_ttl, lasting))
    assert control.advance_time(1800).nodes == []
    assert control.advance_time(1801).nodes == ["/a/b/c", "/a/b", "/a"]
    with client(control) as zk:
        assert zk.exists("/a") is None
