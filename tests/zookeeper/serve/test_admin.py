"""The admin server and the page of metrics: what an operator's tools ask over HTTP."""

import json
import re
import socket
import ssl
import sys
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from consensus_lab.zookeeper.serve.errors import MissingError
from consensus_lab.zookeeper.serve.monitoring.admin import COMMANDS, NAMES
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest, GetDataRequest
from tests.patience import PATIENCE
from tests.zookeeper.serve.apache import Apache, apache, reserved_port
from tests.zookeeper.serve.serving import Running, serving
from tests.zookeeper.serve.stores import make_store
from tests.zookeeper.serve.wire import OPEN, Wire
from tests.zookeeper.snapshots import read_snapshot

SUPER = "DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU="  # of super:test
RATE = "admin.rateLimiterIntervalInMS=600000000"  # for a snapshot, these are microseconds: ten minutes
LINES = ("admin.enableServer=true", "admin.serverAddress=127.0.0.1", "admin.serverPort=0", SUPER, RATE)
PROMETHEUS = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Running]:
    with serving(tmp_path, *LINES) as running:
        yield running


def fetch(
    port: int, target: str, *headers: str, method: str = "GET", body: bytes = b""
) -> tuple[int, dict[str, str], bytes]:
    """Status, headers and body."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as connection:
        connection.sendall("\r\n".join((f"{method} {target} HTTP/1.1", *headers, "", "")).encode() + body)
        data = b""
        while more := connection.recv(65536):
            data += more
    head, _, body = data.partition(b"\r\n\r\n")
    first, *lines = head.decode().split("\r\n")
    return int(first.split()[1]), dict(line.split(": ", 1) for line in lines), body


def told(server: Running, command: str) -> dict[str, Any]:
    status, headers, body = fetch(server.server.admin_port, f"/commands/{command}")
    assert (status, headers["Content-Type"]) == (200, "application/json")
    facts: dict[str, Any] = json.loads(body)
    return facts


def test_every_command_answers_by_each_of_its_names(server: Running) -> None:
    for name, command in (each for each in NAMES.items() if each[1] in COMMANDS):
        facts = told(server, name)
        assert facts["command"] == command
        assert (facts["error"] is None) == (command not in ("leader", "set_trace_mask"))


def test_the_index_links_every_command(server: Running) -> None:
    _, _, body = fetch(server.server.admin_port, "/commands")
    assert re.findall(r'href="/commands/(\w+)"', body.decode()) == sorted([*COMMANDS, "snapshot", "restore"])


def test_connections_sessions_and_watches_are_listed(server: Running) -> None:
    with Wire(server.port) as client:
        session = client.connect().session_id
        client.call(OpCode.create, CreateRequest("/e", b"", OPEN, 1))
        client.call(OpCode.get_data, GetDataRequest("/e", True))
        (connection,) = told(server, "cons")["connections"]
        assert (connection["session_id"], connection["packets_received"]) == (session, 3)
        assert connection["last_operation"] == "GETD"
        assert told(server, "dump")["session_id_to_ephemeral_paths"] == {str(session): ["/e"]}
        assert told(server, "wchc")["session_id_to_watched_paths"] == {str(session): ["/e"]}
        assert told(server, "wchp")["path_to_session_ids"] == {"/e": [session]}
        assert told(server, "wchs")["num_total_watches"] == 1
        assert told(server, "srvr")["node_count"] == 6
        assert told(server, "mntr")["ephemerals_count"] == 1


UNLIKE = ("environment", "hash", "monitor", "system_properties")
"""What one JVM and one Python tell of themselves, and what other tests compare."""


def layout(port: int, command: str) -> list[str]:
    """The lines of an answer without its values, sorted: Java tells the fields of an object in no order of its own.

    The length of a list does not count: while Apache's server starts, it may take a probe's connection and forget it.
    Nor does an expiry time without sessions, which Apache's server keeps if a session has just moved on to the next.
    """
    _, _, body = fetch(port, f"/commands/{command}", "Host: localhost", "Connection: close")
    text = re.sub(r'(?<= : )"[^"]*"|(?<=")/[^"]+(?=")|-?[0-9.]+', "X", body.decode())
    lines = {line.rstrip(",") for line in text.splitlines()}
    return sorted(line for line in lines if line.strip() not in ("}, {", '"X" : [ ]'))


@pytest.mark.long
def test_every_answer_is_laid_out_as_by_apache(tmp_path: Path) -> None:
    names = sorted(COMMANDS.keys() - set(UNLIKE))

    def told(server: Running | Apache, port: int) -> dict[str, list[str]]:
        with Wire(server.port) as client:
            client.connect()
            client.call(OpCode.create, CreateRequest("/e", b"", OPEN, 1))
            client.call(OpCode.get_data, GetDataRequest("/e", True))
            return {name: layout(port, name) for name in names}

    with serving(tmp_path / "ours", *LINES) as server:
        ours = told(server, server.server.admin_port)
    with (
        reserved_port() as port,
        apache(tmp_path, *LINES, f"admin.serverPort={port}") as server,
        socket.create_connection(("127.0.0.1", server.port)),  # as a probe that Apache took and forgot
    ):
        assert told(server, port) == ours


def test_a_head_request_gets_only_the_head(server: Running) -> None:
    status, headers, body = fetch(server.server.admin_port, "/commands/ruok", method="HEAD")
    _, whole, answer = fetch(server.server.admin_port, "/commands/ruok")
    assert (status, headers, body) == (200, whole, b"")
    assert headers["Content-Length"] == str(len(answer))


def test_an_unknown_command_gets_an_error(server: Running) -> None:
    assert told(server, "nosuch") == {"command": "nosuch", "error": "Unknown command: nosuch"}
    assert fetch(server.server.admin_port, "/elsewhere")[0] == 404


@pytest.mark.parametrize(
    ("headers", "status", "error"),
    [
        ((), 401, "Auth info is missing for the command"),
        (("Authorization: nosuch x",), 401, "Not authenticated"),
        (("Authorization: digest anybody:anything",), 403, "Not authorized: this command is only for the superuser"),
        (("Authorization: ip",), 403, "Not authorized: this command is only for the superuser"),
    ],
)
def test_snapshots_are_only_for_the_superuser(
    server: Running, headers: tuple[str, ...], status: int, error: str
) -> None:
    for method, command in ("GET", "snapshot"), ("POST", "restore"):
        found, _, body = fetch(server.server.admin_port, f"/commands/{command}", *headers, method=method)
        assert (found, json.loads(body)["error"]) == (status, error)


def test_a_snapshot_is_streamed_once_in_a_while(server: Running) -> None:
    newest = told(server, "lsnp")
    assert (newest["zxid"], newest["timestamp"] > 0) == ("0", True)  # the one that a new server begins with
    with Wire(server.port) as client:
        client.connect()
        client.call(OpCode.create, CreateRequest("/a", b"", OPEN, 0))
    who = "Authorization: digest super:test"
    status, headers, body = fetch(server.server.admin_port, "/commands/snapshot", who)
    assert (status, headers["last_zxid"], int(headers["snapshot_size"])) == (200, "0x2", len(body))
    assert "/a" in [node.path for node in read_snapshot(body).nodes]
    assert told(server, "lsnp")["zxid"] == "2"
    assert fetch(server.server.admin_port, "/commands/snap", who)[0] == 429
    assert told(server, "mntr")["snapshot_rate_limited_count"] == 1


def post(server: Running, body: bytes) -> tuple[int, dict[str, Any]]:
    """Restore this."""
    headers = ("Authorization: digest super:test", f"Content-Length: {len(body)}")
    status, _, answer = fetch(server.server.admin_port, "/commands/restore", *headers, method="POST", body=body)
    return status, json.loads(answer)


@pytest.mark.long
def test_a_snapshot_that_is_restored_is_served_from_then_on(tmp_path: Path) -> None:
    with serving(tmp_path, *LINES) as server, Wire(server.port) as client:
        client.connect()
        client.call(OpCode.create, CreateRequest("/kept", b"", OPEN, 0))
        _, _, snapshot = fetch(server.server.admin_port, "/commands/snapshot", "Authorization: digest super:test")
        client.call(OpCode.create, CreateRequest("/lost", b"", OPEN, 0))
        assert post(server, snapshot) == (200, {"last_zxid": 3, "command": "restore", "error": None})
        assert client.read_all() == b""
        with Wire(server.port) as again:
            again.connect()
            assert again.call(OpCode.create, CreateRequest("/new", b"", OPEN, 0))[0].zxid == 5
    with serving(tmp_path) as server:
        assert {"/kept", "/new"} == {path for path in server.server.tree.nodes if path[1:4] in ("kep", "los", "new")}


@pytest.mark.parametrize(
    ("command", "seconds_later", "is_refused"),
    [("snapshot", 0.2, True), ("snapshot", 0.4, False), ("restore", 299, True), ("restore", 301, False)],
)
def test_the_default_rate_limits_are_those_of_apache(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, command: str, seconds_later: float, is_refused: bool
) -> None:
    clock = Mock()
    monkeypatch.setattr("consensus_lab.zookeeper.serve.monitoring.admin.time", clock)
    headers = ("Authorization: digest super:test", "Content-Length: 0")
    method = "POST" if command == "restore" else "GET"
    refusals = []
    with serving(tmp_path, *(line for line in LINES if line != RATE)) as server:
        for now in (1000, 1000 + seconds_later):
            clock.monotonic.return_value = now
            status, _, _ = fetch(server.server.admin_port, f"/commands/{command}", *headers, method=method)
            refusals.append(status == 429)
    assert refusals == [False, is_refused]


def test_an_invalid_snapshot_is_not_restored(server: Running) -> None:
    with Wire(server.port) as client:
        client.connect()
        status, answer = post(server, b"ZKSN")
        assert (status, answer["error"]) == (500, "4 bytes are needed, but 0 follow")
        assert client.call(OpCode.create, CreateRequest("/a", b"", OPEN, 0))[0].err == 0


@pytest.mark.long
@pytest.mark.parametrize("setting", ["forceHttps", "portUnification"])
def test_the_admin_server_can_use_tls(tmp_path: Path, setting: str) -> None:
    """Its stores are those for the other servers of an ensemble."""
    store = make_store(tmp_path)
    lines = (
        f"admin.{setting}=true",
        f"ssl.quorum.keyStore.location={store}",
        f"ssl.quorum.trustStore.location={store}",
    )
    with serving(tmp_path, *LINES, *lines, "admin.needClientAuth=true") as server:
        port = server.server.admin_port
        context = ssl.create_default_context(cafile=store)
        context.load_cert_chain(store)
        with closing(HTTPSConnection("127.0.0.1", port, context=context, timeout=PATIENCE)) as asked:
            asked.request("GET", "/commands/ruok")
            assert json.loads(asked.getresponse().read())["command"] == "ruok"
        stranger = HTTPSConnection("127.0.0.1", port, context=ssl.create_default_context(cafile=store))
        stranger.request("GET", "/commands/ruok")
        with closing(stranger), pytest.raises((ssl.SSLError, ConnectionError)):
            stranger.getresponse()
        if setting == "portUnification":
            assert told(server, "ruok")["command"] == "ruok"
        else:
            with pytest.raises((OSError, IndexError)):
                fetch(port, "/commands/ruok")


def test_passwords_are_never_shown(tmp_path: Path) -> None:
    with serving(tmp_path, *LINES, "ssl.keyStore.password=secret", "snapCount=9") as server:
        facts = told(server, "sysp")
        assert (facts["zookeeper.ssl.keyStore.password"], facts["zookeeper.snapCount"]) == ("***", "9")
        assert facts["zookeeper.DigestAuthenticationProvider.superDigest"] == "***"
        assert "ssl.keyStore.password=***\nsnapCount=9\n" in told(server, "icfg")["initial_configuration"]


@pytest.mark.parametrize("head", ["", "GET", "GET / SMTP", "POST /commands/restore HTTP/1.1\r\nContent-Length: x"])
def test_an_invalid_http_request_gets_no_answer(server: Running, head: str) -> None:
    with socket.create_connection(("127.0.0.1", server.server.admin_port), PATIENCE) as connection:
        connection.sendall(f"{head}\r\n\r\n".encode())
        connection.shutdown(socket.SHUT_WR)
        assert connection.recv(100) == b""


def test_prometheus_finds_the_names_that_apache_gives(tmp_path: Path) -> None:
    where = ("metricsProvider.httpHost=127.0.0.1", "metricsProvider.httpPort=0")
    with serving(tmp_path, f"metricsProvider.className={PROMETHEUS}", *where) as server, Wire(server.port) as client:
        client.connect()
        client.call(OpCode.create, CreateRequest("/a", b"", OPEN, 0))
        status, headers, body = fetch(server.server.metrics_port, "/metrics")
        assert (status, headers["Content-Type"]) == (200, "text/plain; version=0.0.4; charset=utf-8")
        page = body.decode()
        assert "znode_count 6.0\n" in page
        assert "connection_request_count 1.0\n" in page
        assert re.search(r"^fsynctime_count 2\.0$", page, re.MULTILINE)
        assert 'readlatency{quantile="0.99"}' in page
        metrics = server.server.metrics
        names = (*metrics.gauges, *metrics.counters, *metrics.summaries)
        assert not [name for name in names if f"# TYPE {name} " not in page]
        assert 'fsynctime{quantile="0.5"}' in page
        shown_on_dashboards = (
            'jvm_memory_bytes_used{area="heap"}',
            'jvm_memory_pool_bytes_used{pool="python"}',
            "jvm_threads_current",
            'jvm_gc_collection_seconds_count{gc="generation 0"}',
            "jvm_classes_loaded",
            *(["process_open_fds"] if sys.platform == "linux" else []),  # prometheus_client reads it from /proc
        )
        for name in shown_on_dashboards:
            value = re.search(rf"^{re.escape(name)} (\S+)$", page, re.MULTILINE)
            assert value, name
            assert float(value[1]) > 0 or "gc" in name, name
        assert fetch(server.server.metrics_port, "/")[0] == 404


def test_metrics_of_the_process_can_be_switched_off(tmp_path: Path) -> None:
    where = ("metricsProvider.httpHost=127.0.0.1", "metricsProvider.httpPort=0", "metricsProvider.exportJvmInfo=false")
    with serving(tmp_path, f"metricsProvider.className={PROMETHEUS}", *where) as server:
        page = fetch(server.server.metrics_port, "/metrics")[2]
        assert b"\nprocess_open_fds " not in page
        assert b"\njvm_threads_current " not in page


def test_without_the_prometheus_package_the_message_names_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "prometheus_client", None)
    monkeypatch.delitem(sys.modules, "consensus_lab.zookeeper.serve.monitoring.prometheus", raising=False)
    needs = r"needs the package prometheus-client: .* -m pip install .prometheus-client"
    with pytest.raises(MissingError, match=needs), serving(tmp_path, f"metricsProvider.className={PROMETHEUS}"):
        pass
