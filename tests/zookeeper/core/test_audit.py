"""The audit: who did what, in the words of Apache's audit log."""

import pytest

from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE
from consensus_lab.zookeeper.core.processors.audit import Audit
from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import AuthPacket, CreateRequest, DeleteRequest, SetACLRequest, SetDataRequest
from tests.zookeeper.service import Client, Service, check


@pytest.fixture
def audit_log() -> list[str]:
    return []


@pytest.fixture
def client(audit_log: list[str]) -> Client:
    """Of a server that is audited. What is told of it begins with its session."""

    def tell(line: str, done: bool) -> None:
        assert done == line.endswith("result=success")
        audit_log.append(line.replace("\t", " "))

    service = Service(audit=Audit("server", tell))
    return service.client()


def take_lines(audit_log: list[str], client: Client) -> list[str]:
    """The lines since the last time, without what all of them begin with."""
    lines = [line.removeprefix(f"session=0x{client.session_id:x} ") for line in audit_log]
    audit_log.clear()
    return lines


def test_each_write_is_logged_with_its_client_and_result(client: Client, audit_log: list[str]) -> None:
    client.create("/a")
    client.create("/a")
    client.create("/a/", flags=CreateMode.EPHEMERAL_SEQUENTIAL)
    client.set_data("/a", b"x", 7)
    client.ask(OpCode.set_acl, SetACLRequest("/a", OPEN_ACL_UNSAFE, -1))
    client.delete("/a/0000000000")
    assert take_lines(audit_log, client) == [
        "user=10.1.2.3 ip=10.1.2.3 operation=create znode=/a znode_type=persistent result=success",
        "user=10.1.2.3 ip=10.1.2.3 operation=create znode=/a znode_type=persistent result=failure",
        "user=10.1.2.3 ip=10.1.2.3 operation=create znode=/a/0000000000 znode_type=ephemeral_sequential result=success",
        "user=10.1.2.3 ip=10.1.2.3 operation=setData znode=/a result=failure",
        "user=10.1.2.3 ip=10.1.2.3 operation=setAcl znode=/a acl=world:anyone:cdrwa result=success",
        "user=10.1.2.3 ip=10.1.2.3 operation=delete znode=/a/0000000000 result=success",
    ]


def test_a_multi_is_logged_by_operation_or_as_one_failure(client: Client, audit_log: list[str]) -> None:
    client.ask(OpCode.auth, AuthPacket(0, "digest", b"joe:x"), xid=-4)
    created = OpCode.create, CreateRequest("/a", b"", OPEN_ACL_UNSAFE, CreateMode.EPHEMERAL)
    client.multi(created, check("/a", 0), (OpCode.set_data, SetDataRequest("/a", b"", -1)))
    client.multi((OpCode.delete, DeleteRequest("/a", -1)), check("/a", 0))
    assert take_lines(audit_log, client) == [
        "user=10.1.2.3,joe ip=10.1.2.3 operation=create znode=/a znode_type=ephemeral result=success",
        "user=10.1.2.3,joe ip=10.1.2.3 operation=setData znode=/a result=success",
        "user=10.1.2.3,joe ip=10.1.2.3 operation=multiOperation result=failure",
    ]


def test_nodes_deleted_with_a_session_are_logged_for_the_server(client: Client, audit_log: list[str]) -> None:
    client.create("/e", flags=CreateMode.EPHEMERAL)
    client.ask(OpCode.close_session)
    assert take_lines(audit_log, client)[1:] == [
        "user=server operation=ephemeralZNodeDeletionOnSessionCloseOrExpire znode=/e result=success"
    ]


def test_reads_and_invalid_requests_are_not_logged(client: Client, audit_log: list[str]) -> None:
    client.get_data("/")
    client.ask(OpCode.delete, b"")
    assert audit_log == []
