"""What the client of a follower is told, and what the audit logs say of it."""

from collections.abc import Sequence
from typing import Any

from consensus_lab.protocols.zab.messages import REQUEST
from consensus_lab.sim import Submit
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.processors.audit import Audit
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.quorum.batches import txn_of
from consensus_lab.zookeeper.quorum.leading_server import LeadingServer
from consensus_lab.zookeeper.quorum.learning_server import LearningServer
from consensus_lab.zookeeper.teaching.simulation.whole_servers import Says
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import (
    AuthPacket,
    CreateRequest,
    DeleteRequest,
    ReconfigRequest,
    ReplyHeader,
    RequestHeader,
    SetACLRequest,
    SetDataRequest,
    SyncRequest,
)
from tests.protocols.zab.running import settle
from tests.zookeeper.quorum.test_learning_server import NOW
from tests.zookeeper.quorum.test_moving_clients import FIRST, NEW, connect, create, heard, session_at_n1
from tests.zookeeper.service import Client, Service, check


def test_a_sync_between_two_writes_is_answered_between_them() -> None:
    """All three travel in one batch. A client that gets its answers in another order closes the connection."""
    world, _ = session_at_n1(1)
    sync = framed(encode(RequestHeader(2, OpCode.sync)) + encode(SyncRequest("/")))
    world = settle(world.step(Submit("n1", Says(FIRST, create(1, "/a") + sync + create(3, "/b")))).world)
    assert [decode(ReplyHeader, frame).xid for frame in heard(world, FIRST)[1:]] == [1, 2, 3]


def test_the_local_session_of_a_leader_is_not_valid_at_a_follower() -> None:
    leader = LeadingServer(Database(), Settings(local_sessions=True), NOW, 1, lambda request: True)
    connection = leader.connect("10.0.0.1", NOW)
    leader.receive(connection, connect(NEW), NOW)
    assert not leader.revalidate("n1", connection.session_id, 10_000, NOW)


# -- the audit log -----------------------------------------------------------------------------------------------------


def audit_into(lines: list[str]) -> Audit:
    """Keep each line without its session, whose number depends on the server."""
    return Audit("server", lambda line, done: lines.append(line.partition("\t")[2]))


class ThreeServers(Service):
    """A follower with clients, its leader, and another follower. Each has its own audit log."""

    def __init__(self) -> None:
        super().__init__()
        self.own, self.leaders, self.others = list[str](), list[str](), list[str]()
        facts = self.settings, self.now
        self.server = self.follower = LearningServer(Database(), *facts, audit=audit_into(self.own))
        self.other = LearningServer(Database(), *facts, audit=audit_into(self.others))
        self.leader = LeadingServer(Database(), *facts, 1, lambda request: True, audit_into(self.leaders))

    def receive(self, client: Client, data: bytes) -> None:
        self.follower.receive(client.connection, data, self.now)
        self.leader.take_forwarded_writes("n1", self.follower.take_batch(), self.now)
        records = self.leader.take_records()
        self.leader.durable(len(records), self.now)
        for learner in self.follower, self.other:
            learner.committed([txn_of(record) for record in records], self.now)


def write_in_all_ways(client: Client) -> None:
    client.ask(OpCode.auth, AuthPacket(0, "digest", b"joe:x"), xid=-4)
    client.create("/a")
    client.create("/a")
    client.create("/a/", flags=CreateMode.EPHEMERAL_SEQUENTIAL)
    client.set_data("/a", b"x")
    client.set_data("/a", b"x", 7)
    client.ask(OpCode.set_acl, SetACLRequest("/a", OPEN_ACL_UNSAFE, -1))
    client.delete("/missing")
    client.ask(OpCode.delete, b"")
    created = OpCode.create, CreateRequest("/b", b"", OPEN_ACL_UNSAFE, CreateMode.PERSISTENT)
    client.multi(created, check("/b", 0), (OpCode.set_data, SetDataRequest("/b", b"", -1)))
    client.multi((OpCode.delete, DeleteRequest("/b", -1)), check("/b", 0))
    client.delete("/b")
    client.ask(OpCode.reconfig, ReconfigRequest(None, "4", None, -1))
    client.ask(OpCode.close_session)


def test_a_follower_logs_its_clients_writes_as_a_single_server_does() -> None:
    """The other servers log only the ephemeral nodes that end with a session, as Apache's do."""
    expected: list[str] = []
    write_in_all_ways(Service(audit=audit_into(expected)).client())
    three = ThreeServers()
    write_in_all_ways(three.client())
    assert len(expected) == 13
    assert three.own == expected
    assert three.leaders == three.others == expected[-1:]
    assert "operation=ephemeralZNodeDeletionOnSessionCloseOrExpire" in expected[-1]


# -- the work for a batch ----------------------------------------------------------------------------------------------


class CountedWrites(Sequence[REQUEST]):
    """A batch that counts how many writes are taken from it, one by one or in slices."""

    def __init__(self, writes: Sequence[REQUEST]) -> None:
        self.writes = writes
        self.taken = 0

    def __len__(self) -> int:
        return len(self.writes)

    def __getitem__(self, index: Any) -> Any:
        found = self.writes[index]
        self.taken += len(found) if isinstance(index, slice) else 1
        return found


def writes_taken_from_a_batch(client_count: int) -> int:
    """The leader's work for a batch that has one write of each client."""
    three = ThreeServers()
    # Only a leader without an audit log takes the fast path, which packs the writes of each client together.
    three.leader = LeadingServer(Database(), three.settings, three.now, 1, lambda request: True)
    clients = [three.client() for _ in range(client_count)]
    for number, client in enumerate(clients):
        three.follower.receive(client.connection, create(1, f"/node-{number}"), three.now)
    batch = CountedWrites(three.follower.take_batch())
    three.leader.take_forwarded_writes("n1", batch, three.now)
    assert len(three.leader.take_records()) == len(batch) == client_count
    return batch.taken


def test_the_leaders_work_for_a_batch_grows_only_linearly_with_its_clients() -> None:
    assert writes_taken_from_a_batch(50) < 6 * writes_taken_from_a_batch(10)
