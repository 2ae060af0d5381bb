"""A member of an ensemble, in this process: what it says in its log, and that it may have no clients."""

from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.background import BackgroundServer, serving_together
from consensus_lab.zookeeper.serve.configuration.config import read_config
from consensus_lab.zookeeper.serve.errors import ServeError, StoreError
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics
from consensus_lab.zookeeper.serve.security.tls import new_context
from tests.patience import until
from tests.ports import free_ports
from tests.zookeeper.ensemble.clients import client
from tests.zookeeper.serve.test_tls import PEM


def test_the_log_tells_the_state_in_apaches_words(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO")
    with serving_together(tmp_path, 1, "standaloneEnabled=false"):
        pass
    told = [record.getMessage() for record in caplog.records]
    assert any(line.startswith("LEADING - LEADER ELECTION TOOK - ") and line.endswith(" MS") for line in told)
    states = [line.removeprefix("Peer state changed: ") for line in told if line.startswith("Peer state changed: ")]
    assert (states[0], "leading - broadcast" in states) == ("looking", True)


def test_the_metrics_tell_of_writes_and_of_the_disk(tmp_path: Path) -> None:
    with serving_together(tmp_path, 1, "standaloneEnabled=false") as (member,):
        with client(member.port) as zk:
            for name in "abc":
                zk.create(f"/{name}", b"")
        told = member.server.metrics

        def values() -> dict[str, float]:
            return member.ask(collected(told))

        until(lambda: values()["outstanding_changes_removed"] == values()["proposal_count"])
        found = values()
    assert found["outstanding_changes_queued"] == found["request_commit_queued"] == found["proposal_count"] >= 3
    assert found["sync_processor_request_queued"] >= 3
    assert found["cnt_fsynctime"] > 0
    assert found["cnt_quorum_ack_latency"] == found["proposal_count"]


def test_a_member_alone_does_not_go_back_to_a_snapshot(tmp_path: Path) -> None:
    with serving_together(tmp_path, 1, "standaloneEnabled=false") as (member,), client(member.port) as zk:
        with pytest.raises(ServeError, match="the other servers of the ensemble would keep their data"):
            member.ask(member.server.restore(b""))
        assert zk.create("/still", b"") == "/still"


async def collected(metrics: Metrics) -> dict[str, float]:
    """All metrics, read on the server's own loop."""
    return dict(metrics.values())


def alone(folder: Path, *lines: str) -> Path:
    """The configuration of an ensemble of one, without a port for clients."""
    quorum, election = free_ports(2)
    (folder / "myid").write_text("1")
    given = (f"dataDir={folder}", "initLimit=5", "syncLimit=2", "standaloneEnabled=false", "admin.enableServer=false")
    (folder / "zoo.cfg").write_text("\n".join((*given, f"server.1=127.0.0.1:{quorum}:{election}", *lines)))
    return folder / "zoo.cfg"


@pytest.mark.long
def test_a_member_without_a_port_for_clients_votes(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    running = BackgroundServer(read_config(alone(tmp_path)))
    try:
        until(lambda: running.server.mode == "leader")
    finally:
        running.stop()
    assert "neither clientPort nor secureClientPort is set, so no client can connect" in caplog.text


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("ssl.quorum.crl=true", "ssl.quorum.crl is true, but ssl.quorum.trustStore.location has no revocation list"),
        ("ssl.quorum.ocsp=true", "ssl.quorum.ocsp is not supported"),
        ("ssl.quorum.context.supplier.class=A", "ssl.quorum.context.supplier.class is not supported"),
    ],
)
def test_members_leave_out_no_check_in_silence(tmp_path: Path, line: str, sentence: str) -> None:
    config = read_config(
        alone(tmp_path, f"ssl.quorum.keyStore.location={PEM}\nssl.quorum.trustStore.location={PEM}", line)
    )
    for calling in (False, True):
        with pytest.raises(StoreError, match=sentence):
            new_context(config, config.settings.quorum_tls, calling=calling)
