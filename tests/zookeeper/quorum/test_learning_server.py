"""What a follower answers itself, and what it sends to its leader."""

import pytest

from consensus_lab.protocols.zab.messages import REQUEST
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.sessions import password
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, CreateRequest, RequestHeader, SyncRequest

NOW = Now(1_700_000_000_000, 500)


def follower(**settings: bool) -> tuple[LearningServer, Connection]:
    """A follower, and a client with a local session."""
    server = LearningServer(Database(DataTree()), Settings(local_sessions=True, **settings), NOW, lambda request: True)
    connection = server.connect("10.0.0.1", NOW)
    server.receive(connection, framed(encode(ConnectRequest(0, 0, 10_000, 0, bytes(16), False))), NOW)
    connection.out.clear()
    return server, connection


def asked(server: LearningServer, connection: Connection, type: OpCode, record: object) -> list[REQUEST]:
    """What the leader is asked when a client says this."""
    server.receive(connection, framed(encode(RequestHeader(1, type)) + encode(record)), NOW)
    return server.take_batch()


def test_a_sync_is_for_the_leader() -> None:
    server, connection = follower()
    (request,) = asked(server, connection, OpCode.sync, SyncRequest("/"))
    assert (request.type, request.session) == (OpCode.sync, connection.session_id)
    assert not connection.out, "there is no answer before the leader's"


def create(server: LearningServer, connection: Connection, flags: CreateMode) -> list[REQUEST]:
    return asked(server, connection, OpCode.create, CreateRequest("/a", b"", OPEN_ACL_UNSAFE, flags))


def test_a_local_session_becomes_global_with_its_first_ephemeral_node() -> None:
    server, connection = follower(local_sessions_upgrading=True)
    assert [request.type for request in create(server, connection, CreateMode.PERSISTENT)] == [OpCode.create]
    types = [request.type for request in create(server, connection, CreateMode.EPHEMERAL)]
    assert types == [OpCode.create_session, OpCode.create]
    assert [request.type for request in create(server, connection, CreateMode.EPHEMERAL)] == [OpCode.create]
    server.tick(Now(NOW.wall + 60_000, NOW.elapsed + 60_000))
    assert not server.take_batch(), "from now on the leader says when it expires"


def test_a_local_session_that_may_not_become_global_gets_no_ephemeral_node() -> None:
    server, connection = follower()
    assert not create(server, connection, CreateMode.EPHEMERAL)
    assert b"".join(connection.out)[16:20] == int(Code.EPHEMERALONLOCALSESSION).to_bytes(4, "big", signed=True)


def test_a_client_takes_up_its_local_session_again_and_nobody_else_is_asked() -> None:
    server, connection = follower()
    again = server.connect("10.0.0.1", NOW)
    id = connection.session_id
    server.receive(again, framed(encode(ConnectRequest(0, 0, 10_000, id, password(id), False))), NOW)
    assert again.session_id == id
    assert not server.take_batch()


SESSION = 7


def call_again(server: LearningServer) -> Connection:
    """A new connection on which the client of SESSION has sent its greeting."""
    connection = server.connect("10.0.0.1", NOW)
    server.receive(connection, framed(encode(ConnectRequest(0, 0, 10_000, SESSION, password(SESSION), False))), NOW)
    return connection


def answer_as_leader(server: LearningServer) -> None:
    """Answer what the follower has asked so far, in order. The session is open."""
    for asked in server.take_batch():
        if isinstance(asked, REQUEST):
            server.synced(NOW)
        else:
            server.revalidated(SESSION, True, NOW)


@pytest.mark.parametrize("answers_before", [0, 1, 2], ids=["during the check", "during the sync", "after both"])
def test_a_second_call_of_a_session_closes_the_first(answers_before: int) -> None:
    server = LearningServer(Database(DataTree(), {SESSION: 10_000}), Settings(), NOW, lambda request: True)
    first = call_again(server)
    for _ in range(answers_before):
        answer_as_leader(server)
    second = call_again(server)
    assert first.closing
    for _ in range(2):
        answer_as_leader(server)
    assert (second.closing, second.session_id, second.waiting) == (False, SESSION, 0)
    assert server.connections == {SESSION: second}
    assert server.outstanding == 0


def test_a_session_that_is_resumed_before_its_start_is_logged_has_one_connection() -> None:
    server = Server(Database(DataTree()), Settings(), NOW)
    first, second = server.connect("10.0.0.1", NOW), server.connect("10.0.0.1", NOW)
    server.receive(first, framed(encode(ConnectRequest(0, 0, 10_000, 0, bytes(16), False))), NOW)
    id = first.session_id
    server.receive(second, framed(encode(ConnectRequest(0, 0, 10_000, id, password(id), False))), NOW)
    server.durable(len(server.take_records()), NOW)
    assert [first.closing, second.closing].count(False) == 1
