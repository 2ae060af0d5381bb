"""Servers on a replicated log answer as a single server does, whatever the log repeats, and notice a broken log."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.protocols.replicated_log import Deliver
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.sessions import first_id
from consensus_lab.zookeeper.on_log.commands import BrokenLog
from consensus_lab.zookeeper.on_log.server import FULL, LogServer
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import PING_XID, CreateMode, OpCode, Perms
from consensus_lab.zookeeper.wire.records import (
    ACL,
    AuthPacket,
    ConnectRequest,
    ExistsRequest,
    Id,
    SetDataRequest,
    SyncRequest,
)
from tests.zookeeper.quorum.test_commit_processor import ASKED
from tests.zookeeper.service import Client, Service


class OnLog(Service):
    """One of several servers that share a log. `sync` puts its next command there, and each server gets it twice."""

    server: LogServer

    def __init__(self, servers: list[OnLog], entries: list[bytes | None]) -> None:
        super().__init__()
        self.server = LogServer(Database(), self.settings, len(servers) + 1)
        self.servers, self.entries, self.lags = servers, entries, False
        servers.append(self)

    def write(self) -> None:
        self.server.queue(self.server.take_batch())

    def command(self) -> bytes:
        self.write()
        return self.server.under_way or self.server.next_command(self.now.wall)

    def sync(self, count: int | None = None) -> None:
        while True:
            self.entries += [self.command(), None, self.command()]
            for each in self.servers:
                each.catch_up()
            self.write()
            if not self.server.waiting:
                return

    def catch_up(self) -> None:
        while not self.lags and (index := self.server.log.index) < len(self.entries):
            self.server.deliver(Deliver(index + 1, self.entries[index]), self.now)


def three() -> list[OnLog]:
    servers, entries = list[OnLog](), list[bytes | None]()
    return [OnLog(servers, entries) for _ in range(3)]


@pytest.mark.long
@given(st.lists(st.tuples(st.integers(0, 1), st.lists(ASKED, max_size=8)), max_size=6))
def test_clients_of_two_servers_hear_what_those_of_a_single_server_hear(turns):
    alone, servers = Service(), three()
    alone.server.sessions.first_id = lambda *began: first_id(1, alone.now.wall)
    heard = []
    for services in ([alone, alone], servers[:2]):
        clients = [service.client() for service in services]
        for number, asked in turns:
            clients[number].send_all(*asked)
        heard.append([client.frames() for client in clients])
    assert heard[0] == heard[1]
    assert len({each.tree.digest for each in servers}) == 1
    assert [(each.server.outstanding, each.server.database.mismatches) for each in servers] == [(0, 0)] * 3


def test_a_server_that_starts_late_rebuilds_the_same_tree_and_sessions() -> None:
    one, *_ = three()
    client = one.client()
    client.create("/mine", flags=CreateMode.EPHEMERAL)
    late = OnLog(one.servers, one.entries)
    late.catch_up()
    assert (late.tree.digest, list(late.server.sessions.sessions)) == (one.tree.digest, [client.session_id])


def test_a_write_from_before_a_move_is_skipped_when_it_comes_after_it() -> None:
    one, two, _ = three()
    old = one.client()
    old.create("/a", b"first")
    one.slow = True
    old.send(OpCode.set_data, SetDataRequest("/a", b"late", -1))
    one.command()
    new = Client(two)
    new.greet(session_id=old.session_id, password=old.password)
    assert new.set_data("/a", b"new").error == Code.OK
    one.sync()
    assert new.data("/a") == b"new"
    assert (old.replies(), old.connection.closing) == ([], True)


def test_a_wrong_password_does_not_move_a_session() -> None:
    one, two, _ = three()
    owner, thief = one.client(), Client(two)
    thief.greet(session_id=owner.session_id)
    assert (thief.session_id, thief.connection.closing, owner.connection.closing) == (0, True, False)


def test_a_silent_session_expires_on_all_servers_and_one_that_pings_does_not() -> None:
    one, two, other = three()
    silent, pinging = one.client(), two.client()
    told = []
    other.server.on_timeout = told.append
    silent.create("/silent", flags=CreateMode.EPHEMERAL)
    pinging.create("/pinging", flags=CreateMode.EPHEMERAL)
    for _ in range(30):
        two.elapsed += 500
        pinging.ask(OpCode.ping, xid=PING_XID)
    assert [sorted(each.tree.nodes["/"].children) for each in (one, two, other)] == [["/pinging", "/zookeeper"]] * 3
    assert silent.connection.closing
    assert [session.id for session in told] == [silent.connection.session_id]


def test_an_outage_of_the_log_ends_no_session() -> None:
    one, *_ = three()
    client = one.client()
    one.wait(3_600_000)
    assert client.create("/still").error == Code.OK


def test_a_read_after_a_sync_finds_what_another_server_has_acknowledged() -> None:
    one, two, _ = three()
    writer, reader = one.client(), two.client()
    two.lags = two.slow = True
    writer.create("/a")
    assert reader.exists("/a").error == Code.NONODE
    reader.send_all((OpCode.sync, SyncRequest("/")), (OpCode.exists, ExistsRequest("/a", False)))
    assert reader.replies() == []
    two.lags = False
    two.sync()
    assert [reply.error for reply in reader.replies()] == [Code.OK, Code.OK]


def test_requests_that_come_with_the_greeting_wait_for_the_session() -> None:
    one, *_ = three()
    client = Client(one)
    greeting = framed(encode(ConnectRequest(0, 0, 10_000, 0, bytes(16), False)))
    one.receive(client, greeting + client.frame(OpCode.set_data, SetDataRequest("/", b"x", -1)))
    assert (len(client.frames()), one.tree.nodes["/"].data) == (2, b"x")


def test_every_server_checks_a_write_with_the_ids_of_its_client() -> None:
    servers = three()
    owner, other = servers[0].client(), servers[1].client()
    owner.ask(OpCode.auth, AuthPacket(0, "digest", b"a:secret"), xid=-4)
    owner.create("/secret", acl=(ACL(Perms.ALL, Id("auth", "")),))
    assert (other.set_data("/secret", b"b").error, owner.set_data("/secret", b"a").error) == (Code.NOAUTH, Code.OK)
    assert [each.tree.nodes["/secret"].data for each in servers] == [b"a"] * 3


def test_many_writes_go_in_several_commands_and_keep_their_order() -> None:
    one, *_ = three()
    client = one.client()
    client.send_all(*[(OpCode.set_data, SetDataRequest("/", bytes(1000), version)) for version in range(200)])
    assert [reply.error for reply in client.replies()] == [Code.OK] * 200
    assert max(len(entry or b"") for entry in one.entries) < FULL + 2000


@pytest.mark.parametrize(
    ("entry", "problem"),
    [(Deliver(2, None), "index 1 is next"), (Deliver(1, b"own"), "nobody has submitted"), (Deliver(1, 7), "nobody")],
)
def test_a_gap_and_an_invented_command_are_noticed(entry: Deliver, problem: str) -> None:
    one, *_ = three()
    with pytest.raises(BrokenLog, match=problem):
        one.server.deliver(entry, one.now)


def test_a_server_notices_that_another_one_was_given_another_log() -> None:
    one, two, _ = three()
    one.server.deliver(Deliver(1, one.command()), one.now)
    two.server.deliver(Deliver(1, two.command()), two.now)
    with pytest.raises(BrokenLog, match="different commands at one index, at or before index 1"):
        one.server.deliver(Deliver(2, two.command()), one.now)
