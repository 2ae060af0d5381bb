"""What a server measures of itself: the names of Apache's server, and what moves there moves here."""

import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics, Summary
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import (
    AuthPacket,
    ConnectRequest,
    CreateRequest,
    DeleteRequest,
    ExistsRequest,
    GetChildrenRequest,
    GetDataRequest,
    SetDataRequest,
)
from tests.patience import until
from tests.zookeeper.serve.apache import apache
from tests.zookeeper.serve.serving import serving
from tests.zookeeper.serve.wire import OPEN, Closed, Wire, four_letters

LINES = ("tickTime=200", "preAllocSize=64")
DURATIONS = ("_time", "_ms", "time", "latency", "prep_processor_queue_size")
"""Of what is measured in ms, and may well take none; of a queue that there is not here."""
BY_CHANCE = {"zk_sessionless_connections_expired"}
"""Apache ends a silent client's connection from two threads, and counts it here if the one for connections is first."""


def told(port: int) -> dict[str, float]:
    """Every number that ``mntr`` tells, but how large the version is."""
    pairs = (line.split("\t") for line in four_letters(port, "mntr").splitlines())
    return {name: float(value) for name, value in pairs if name not in ("zk_version", "zk_server_state")}


def live_through_everything(port: int) -> dict[str, float]:
    """What a server of one node can meet with, and what it says of itself afterwards."""
    with connected(port) as client, connected(port, timeout=1000) as silent:
        silent.call(OpCode.create, CreateRequest("/e", b"x", OPEN, 1))
        for number in range(10):
            work(client, number)
        be_watched(client)
        be_refused(port)
        come_back(port)
        while client.call(OpCode.exists, ExistsRequest("/e", False))[0].err != Code.NONODE:
            pass  # until the silent one's session is over
        return told(port)


@contextmanager
def connected(port: int, timeout: int = 30_000) -> Iterator[Wire]:
    with Wire(port) as client:
        client.connect(ConnectRequest(0, 0, timeout, 0, bytes(16), False))
        yield client


def work(client: Wire, number: int) -> None:
    client.call(OpCode.create, CreateRequest(f"/n{number}", b"x", OPEN, 0))
    sent = [client.send(OpCode.set_data, SetDataRequest(f"/n{number}", b"y", -1)) for _ in range(5)]
    sent.append(client.send(OpCode.get_data, GetDataRequest(f"/n{number}", False)))
    assert [client.reply()[0].xid for _ in sent] == sent


def be_watched(client: Wire) -> None:
    """Each kind of event once."""
    client.call(OpCode.exists, ExistsRequest("/w", True))
    client.call(OpCode.get_children, GetChildrenRequest("/", True))
    client.call(OpCode.create, CreateRequest("/w", b"x", OPEN, 0))
    for request in (SetDataRequest("/w", b"y", -1), DeleteRequest("/w", -1)):
        client.call(OpCode.get_data, GetDataRequest("/w", True))
        client.call(OpCode.set_data if isinstance(request, SetDataRequest) else OpCode.delete, request)


def be_refused(port: int) -> None:
    with connected(port) as client:
        client.call(OpCode.auth, AuthPacket(0, "nonsense", b"a:b"), xid=-4)
        client.read_all()
    with Wire(port) as client, suppress(Closed):
        client.send_frame(encode(ConnectRequest(0, 1 << 50, 10_000, 0, bytes(16), False)))
        client.read_frame()


def come_back(port: int) -> None:
    """Go away without a word, take the session up again, and end it."""
    with Wire(port) as client:
        session = client.connect()
    with Wire(port) as client:
        client.connect(ConnectRequest(0, 0, 10_000, session.session_id, session.passwd, False))
        client.call(OpCode.close_session)


@pytest.fixture(scope="module")
def both(tmp_path_factory: pytest.TempPathFactory) -> tuple[dict[str, float], dict[str, float]]:
    """What Apache's server tells after all that, and what ours does."""
    folder = tmp_path_factory.mktemp("metrics")
    with apache(folder, *LINES) as server:
        theirs = live_through_everything(server.port)
    with serving(folder / "ours", *LINES) as server:
        return theirs, live_through_everything(server.port)


@pytest.mark.long
def test_every_name_of_apache_is_there(both: tuple[dict[str, float], dict[str, float]]) -> None:
    theirs, ours = both
    per_namespace = {name for name in theirs if name.endswith("_per_namespace")}  # every read would have to pay for it
    assert not theirs.keys() - ours.keys() - per_namespace


@pytest.mark.long
def test_the_same_metrics_change_as_in_apaches_server(both: tuple[dict[str, float], dict[str, float]]) -> None:
    theirs, ours = both
    moved = {name for name in theirs.keys() & ours.keys() if theirs[name] and not is_duration(name)}
    assert len(moved) > 60
    assert not {name for name in moved - BY_CHANCE if not ours[name]}


def is_duration(name: str) -> bool:
    """Whether it is a time; how often it was measured is none."""
    kind, _, measured = name.removeprefix("zk_").partition("_")
    return kind not in ("cnt", "") and measured.endswith(DURATIONS)


@pytest.mark.long
def test_equal_requests_give_equal_counts(both: tuple[dict[str, float], dict[str, float]]) -> None:
    theirs, ours = both
    exact = {
        *("zk_znode_count", "zk_watch_count", "zk_ephemerals_count", "zk_approximate_data_size"),
        *("zk_stale_sessions_expired", "zk_connection_revalidate_count", "zk_watch_bytes"),
        *(f"zk_{of}_node_{event}_watch_count" for of in ("cnt", "max") for event in ("created", "deleted", "changed")),
        "zk_last_client_response_size",
    }
    assert {name: ours[name] for name in exact} == {name: theirs[name] for name in exact}


def test_a_reset_also_resets_counters_of_other_modules() -> None:
    metrics, counted = Metrics(), [3]
    metrics.derive("response_bytes", lambda: counted[0])
    metrics.summaries["fsynctime"].add(4, 2)
    counted[0] = 5
    assert dict(metrics.values())["response_bytes"] == 2
    metrics.reset()
    counted[0] = 8
    values = dict(metrics.values())
    assert (values["response_bytes"], values["cnt_fsynctime"]) == (3, 0)


@pytest.mark.parametrize("name", ["fsynctime", "readlatency"])
@pytest.mark.parametrize("before", [[], [(5, 2)]])
def test_a_number_added_many_times_counts_as_if_added_one_by_one(name: str, before: Any) -> None:
    more = [(value % 7 + 1, value % 3 * 400 + 1) for value in range(9)]
    one_by_one, at_once = Summary(name), Summary(name)
    for value, times in before + more:
        at_once.add(value, times)
        for _ in range(times):
            one_by_one.add(value)
    assert vars(at_once) == vars(one_by_one)
    assert at_once.total == sum(value * times for value, times in before + more)


def test_quota_metrics_are_named_by_the_first_part_of_the_path(tmp_path: Path) -> None:
    limits = b"count=5,bytes=100=;byteHardLimit=60"
    with serving(tmp_path) as server, connected(server.port) as client:
        for path in ("/a", "/a/b", "/a/c"):
            client.call(OpCode.create, CreateRequest(path, b"data", OPEN, 0))
            client.call(OpCode.create, CreateRequest(f"/zookeeper/quota{path}", b"", OPEN, 0))
        for path in ("/a/b", "/a/c"):
            client.call(OpCode.create, CreateRequest(f"/zookeeper/quota{path}/zookeeper_limits", limits, OPEN, 0))
            client.call(OpCode.create, CreateRequest(f"/zookeeper/quota{path}/zookeeper_stats", b"", OPEN, 0))
        numbers = told(server.port)
    assert {name: value for name, value in numbers.items() if "quota" in name} == {
        "zk_a_quota_count_limit_per_namespace": 10,
        "zk_a_quota_bytes_limit_per_namespace": 120,
        "zk_a_quota_count_usage_per_namespace": 2,
        "zk_a_quota_bytes_usage_per_namespace": 8,
    }


def test_an_exceeded_quota_is_logged_and_a_hard_one_is_counted(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    with serving(tmp_path, "enforceQuota=true") as server, connected(server.port) as client:
        for path, text in (
            ("/a", b""),
            ("/zookeeper/quota/a", b""),
            ("/zookeeper/quota/a/zookeeper_limits", b"count=-1,bytes=-1=;countHardLimit=1"),
            ("/zookeeper/quota/a/zookeeper_stats", b""),
        ):
            assert client.call(OpCode.create, CreateRequest(path, text, OPEN, 0))[0].err == Code.OK
        assert client.call(OpCode.create, CreateRequest("/a/b", b"", OPEN, 0))[0].err == Code.QUOTAEXCEEDED
        assert told(server.port)["zk_a_quota_exceeded_error_per_namespace"] == 1
    assert "quota exceeded: /a [count 2, hard limit 1]" in caplog.text


def test_the_length_of_a_pause_is_measured(tmp_path: Path) -> None:
    with serving(tmp_path, "jvm.pause.monitor=true", "jvm.pause.sleep.time.ms=1") as server:

        async def stand_still() -> None:
            resumed = time.monotonic() + 0.02
            while time.monotonic() < resumed:
                pass

        server.ask(stand_still())
        until(lambda: told(server.port)["zk_max_jvm_pause_time_ms"] >= 10)


def test_metrics_can_be_switched_off(tmp_path: Path) -> None:
    line = "metricsProvider.className=org.apache.zookeeper.metrics.impl.NullMetricsProvider"
    with serving(tmp_path, line) as server:
        assert told(server.port) == {}
