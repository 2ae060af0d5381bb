"""The client port: frames in, frames out, whoever else behaves badly."""

import logging
import socket
import struct
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.errors import DiskError, ListenError
from consensus_lab.zookeeper.serve.standalone import Standalone
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import decode, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    ConnectRequest,
    CreateRequest,
    GetDataRequest,
    GetDataResponse,
    SetDataRequest,
)
from tests.own_network import in_own_network
from tests.patience import until
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import serving
from tests.zookeeper.serve.wire import NEW_SESSION, OPEN, Closed, Wire, four_letters

BRIEF = ConnectRequest(0, 0, 1000, 0, bytes(16), False)  # ms: long enough to say something, on a slow machine too


def create(path: str, data: bytes = b"") -> CreateRequest:
    return CreateRequest(path, data, OPEN, 0)


@pytest.mark.long
def test_a_write_is_answered_when_it_is_on_the_disk_and_read_after_a_restart(tmp_path: Path) -> None:
    with serving(tmp_path) as server, Wire(server.port) as client:
        client.connect()
        header, _ = client.call(OpCode.create, create("/a", b"data"))
        assert header.err == Code.OK
    with serving(tmp_path) as server, Wire(server.port) as client:
        client.connect()
        _, body = client.call(OpCode.get_data, GetDataRequest("/a", False))
        assert decode(GetDataResponse, body).data == b"data"


def test_requests_in_a_row_are_answered_in_their_order(tmp_path: Path) -> None:
    with serving(tmp_path) as server, Wire(server.port) as client:
        client.connect()
        sent = [client.send(OpCode.create, create("/a"))]
        for number in range(200):
            sent.append(client.send(OpCode.set_data, SetDataRequest("/a", b"%d" % number, number)))
            sent.append(client.send(OpCode.get_data, GetDataRequest("/a", False)))
        replies = [client.reply() for _ in sent]
        assert [header.xid for header, _ in replies] == sent
        assert all(header.err == Code.OK for header, _ in replies)
        assert decode(GetDataResponse, replies[-1][1]).data == b"199"


def test_a_stream_may_be_cut_anywhere(tmp_path: Path) -> None:
    with serving(tmp_path) as server, Wire(server.port) as client:
        hello = encode(NEW_SESSION)
        request = encode(GetDataRequest("/zookeeper", False))
        stream = struct.pack(">i", len(hello)) + hello + struct.pack(">iii", 8 + len(request), 7, 4) + request
        for byte in stream:
            client.socket.sendall(bytes([byte]))
        client.read_frame()
        assert client.reply()[0].xid == 7


@pytest.mark.parametrize("length", [-1, 0x100000, 0x7FFFFFFF])
def test_a_frame_of_an_impossible_length_closes_that_connection_only(tmp_path: Path, length: int) -> None:
    with serving(tmp_path) as server, Wire(server.port) as bad, Wire(server.port) as good:
        bad.connect()
        good.connect()
        bad.socket.sendall(struct.pack(">i", length))
        with pytest.raises(Closed):
            bad.read(1)
        assert good.call(OpCode.create, create("/a"))[0].err == Code.OK


def test_an_invalid_first_frame_closes_the_connection(tmp_path: Path) -> None:
    with serving(tmp_path) as server, Wire(server.port) as client:
        client.socket.sendall(b"GET / HTTP/1.1\r\n\r\n")
        assert client.read_all() == b""


def test_one_connection_more_than_an_address_may_have_is_closed_at_once(tmp_path: Path) -> None:
    with serving(tmp_path, "maxClientCnxns=2") as server, Wire(server.port) as one, Wire(server.port) as two:
        one.connect()
        two.connect()
        with Wire(server.port) as three:
            assert three.read_all() == b""
        assert one.call(OpCode.create, create("/a"))[0].err == Code.OK


@pytest.mark.long
def test_tcp_keepalive_can_be_switched_on(tmp_path: Path) -> None:
    for line, asked in (("clientTcpKeepAlive=true", 1), ("clientTcpKeepAlive=false", 0)):
        with serving(tmp_path, line) as server, Wire(server.port) as client:
            client.connect()
            (here,) = server.server.ports[0].clients.values()
            there = here._transport.get_extra_info("socket")
            assert there.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE) == asked


def test_connections_in_all_are_bounded_too(tmp_path: Path) -> None:
    with serving(tmp_path, "maxCnxns=1") as server, Wire(server.port) as one:
        one.connect()
        with Wire(server.port) as two:
            assert two.read_all() == b""


@pytest.mark.parametrize("said", [b"", b"\0\0", b"\0\0\0\x2d", b"\0\0\0\x2d\0\0\0"])
def test_a_connection_without_a_connect_request_is_closed(tmp_path: Path, said: bytes) -> None:
    with serving(tmp_path, "nio.sessionlessCnxnTimeout=1", "tickTime=50") as server, Wire(server.port) as silent:
        silent.socket.sendall(said)
        assert silent.read_all() == b""


def test_too_many_requests_delay_their_sender_and_none_is_lost(tmp_path: Path) -> None:
    with serving(tmp_path, "globalOutstandingLimit=1") as server, Wire(server.port) as client:
        client.connect()
        sent = [client.send(OpCode.create, create(f"/n{number}")) for number in range(100)]
        assert [client.reply()[0].xid for _ in sent] == sent


@pytest.mark.parametrize("before", [[], [(OpCode.set_data, SetDataRequest("/", b"", -1))]])
def test_a_client_that_reads_gets_large_answers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, before: list[tuple[OpCode, SetDataRequest]]
) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.serve.service.MOST_UNSENT", 1 << 20)
    with serving(tmp_path) as server, Wire(server.port) as client:
        client.connect()
        client.call(OpCode.create, create("/a", bytes(50_000)))
        sent = [client.send(op, request) for op, request in before]
        sent += [client.send(OpCode.get_data, GetDataRequest("/a", False)) for _ in range(1000)]
        assert [client.reply()[0].xid for _ in sent] == sent


def test_a_client_that_does_not_read_is_disconnected_and_delays_no_other(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.serve.service.MOST_UNSENT", 1 << 20)
    with serving(tmp_path) as server, Wire(server.port) as deaf, Wire(server.port) as client:
        deaf.connect()
        client.connect()
        client.call(OpCode.create, create("/a", bytes(500_000)))
        deaf.socket.settimeout(0.2)
        try:
            for _ in range(500):  # 250 MB to be told; what the sockets hold of that is a few
                deaf.send(OpCode.get_data, GetDataRequest("/a", False))
        except OSError:
            pass  # it is not read from any more, or cut off
        assert client.call(OpCode.get_data, GetDataRequest("/a", False))[0].err == Code.OK


@pytest.mark.long
def test_a_client_that_does_not_read_is_not_waited_for_when_its_session_is_over(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.serve.service.LINGER", 0.05)
    with serving(tmp_path, "tickTime=50") as server, Wire(server.port) as deaf:
        deaf.connect(BRIEF)
        deaf.call(OpCode.create, create("/a", bytes(900_000)))
        for _ in range(30):  # 27 MB, which no socket's buffers hold
            deaf.send(OpCode.get_data, GetDataRequest("/a", False))
        until(lambda: "Connections: 1\n" in four_letters(server.port, "srvr"))


@pytest.mark.long
def test_a_slow_disk_is_logged_with_apaches_message(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    for threshold, told in ((0, True), (60_000, False)):
        caplog.clear()
        with serving(tmp_path, f"fsync.warningthresholdms={threshold}") as server, Wire(server.port) as client:
            client.connect()
        assert any("fsync-ing the write ahead log took" in line for line in caplog.messages) == told


def test_the_audit_log_contains_the_server_and_its_clients_writes(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "consensus_lab.audit")
    with serving(tmp_path, "audit.enable=true") as server, Wire(server.port) as client:
        client.connect()
        client.call(OpCode.create, create("/a"))
    told = [record.getMessage().split("\t", 1)[1] for record in caplog.records if record.name == "consensus_lab.audit"]
    assert told[0] == "operation=serverStart\tresult=success"
    assert told[1].endswith("ip=127.0.0.1\toperation=create\tznode=/a\tznode_type=persistent\tresult=success")
    assert told[2] == "operation=serverStop\tresult=invoked"


def test_a_client_that_knows_of_a_later_transaction_is_closed(tmp_path: Path) -> None:
    with serving(tmp_path) as server, Wire(server.port) as client, pytest.raises(Closed):
        client.connect(ConnectRequest(0, 99, 30_000, 0, bytes(16), False))


@pytest.mark.long
def test_a_session_continues_after_a_restart(tmp_path: Path) -> None:
    with serving(tmp_path) as server, Wire(server.port) as client:
        session = client.connect()
        client.call(OpCode.create, CreateRequest("/e", b"", OPEN, 1))
    again = ConnectRequest(0, 0, 30_000, session.session_id, session.passwd, False)
    with serving(tmp_path) as server, Wire(server.port) as client:
        assert client.connect(again).session_id == session.session_id
        assert client.call(OpCode.get_data, GetDataRequest("/e", False))[0].err == Code.OK


def test_a_silent_session_expires_with_its_ephemeral_nodes(tmp_path: Path) -> None:
    with serving(tmp_path, "tickTime=50") as server, Wire(server.port) as silent, Wire(server.port) as client:
        silent.connect(BRIEF)
        silent.call(OpCode.create, CreateRequest("/e", b"", OPEN, 1))
        assert silent.read_all() == b""
        client.connect()
        assert client.call(OpCode.get_data, GetDataRequest("/e", False))[0].err == Code.NONODE


def test_a_disk_that_fails_stops_the_server_and_nothing_is_acknowledged(tmp_path: Path) -> None:
    def break_disk(server: Standalone) -> None:
        def refuse(*_: object) -> None:
            raise DiskError("no space left on device")

        server._log.append = refuse  # type: ignore[method-assign,assignment]

    with serving(tmp_path, prepare=break_disk) as server, Wire(server.port) as client:
        with pytest.raises(Closed):
            client.connect()
        server.wait()
        assert str(server.failure) == "no space left on device"
    with serving(tmp_path) as server:
        assert "Zxid: 0x0" in four_letters(server.port, "srvr")


@in_own_network
def test_every_address_means_those_of_ipv6_too_as_to_a_jvm(tmp_path: Path) -> None:
    """Also of the admin server, which nobody tells so: there are clusters in which nothing else is spoken."""
    try:
        socket.create_server(("::1", 0), family=socket.AF_INET6).close()
    except OSError:
        pytest.skip("needs IPv6 on loopback, which this machine has not")
    with reserved_port() as port, reserved_port() as admin:
        lines = (
            f"clientPort={port}",
            "clientPortAddress=0.0.0.0",
            "admin.enableServer=true",
            f"admin.serverPort={admin}",
        )
        with serving(tmp_path, *lines):
            for host in ("127.0.0.1", "::1"):
                with Wire(port, host) as client:
                    assert client.connect().session_id
                with Wire(admin, host) as operator:
                    operator.socket.sendall(b"GET /commands/ruok HTTP/1.0\r\n\r\n")
                    assert b"200 OK" in operator.read_all()


@pytest.mark.parametrize("key", ["clientPort", "admin.serverPort"])
def test_a_used_port_is_reported_with_its_setting(tmp_path: Path, key: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        sentence = f"{key}: cannot listen on port {port} of 127.0.0.1: Address already in use"
        with (
            pytest.raises(ListenError, match=f"^{sentence}$"),
            serving(tmp_path, "admin.enableServer=true", "admin.serverAddress=127.0.0.1", f"{key}={port}"),
        ):
            pass


def test_a_starting_server_refuses_clients_but_answers_four_letter_words(tmp_path: Path) -> None:
    with serving(tmp_path, prepare=lambda server: server.service.stop()) as server, Wire(server.port) as client:
        with pytest.raises(Closed):
            client.connect()
        assert four_letters(server.port, "ruok") == "imok"
        assert four_letters(server.port, "isro") == "null"
        assert four_letters(server.port, "srvr") == "This ZooKeeper instance is not currently serving requests\n"


def test_a_mistake_of_its_own_stops_the_server_rather_than_half_a_change(tmp_path: Path) -> None:
    def break_core(server: Standalone) -> None:
        def raise_it(*_: object) -> None:
            raise ZeroDivisionError("oh")

        server.service.core.durable = raise_it  # type: ignore[method-assign,assignment]

    with serving(tmp_path, prepare=break_core) as server, Wire(server.port) as client:
        with pytest.raises(Closed):
            client.connect()
        server.wait()
        assert str(server.failure) == "internal error: ZeroDivisionError: oh"
