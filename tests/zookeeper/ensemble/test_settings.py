"""Settings of an ensemble do what they do in Apache's servers: the same is asked of ours and of Apache's."""

import socket
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.layout import create_home, member_line, write_zoo_cfg
from tests.own_network import in_own_network
from tests.patience import PATIENCE, until
from tests.ports import free_ports
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import LINES, ensemble
from tests.zookeeper.serve.wire import four_letters

pytestmark = pytest.mark.long

LED_BY_OURS, LED_BY_APACHE = "aoo", "oaa"
"""Of equals, the server with the largest number is elected: the third, or the second where the third starts late."""


@pytest.mark.soak(in_ci=[LED_BY_OURS], covering="our server as the leader")
@pytest.mark.parametrize("kinds", [LED_BY_OURS, LED_BY_APACHE])
def test_a_leader_may_leave_its_clients_to_the_others(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds, "leaderServes=no", settled=False) as servers:
        until(lambda: sorted(map(servers.mode, servers.clients)) == ["", "follower", "follower"])
        leader = next(sid for sid in (3, 2) if not servers.mode(sid))
        assert "not currently serving requests" in four_letters(servers.clients[leader], "srvr")
        with socket.create_connection(("127.0.0.1", servers.clients[leader]), PATIENCE) as refused:
            refused.sendall((44).to_bytes(4, "big") + bytes(44))
            assert refused.recv(100) == b""
        with client(servers.clients[1]) as writer:
            assert writer.create("/here", b"") == "/here"


def test_a_server_may_have_several_addresses(tmp_path: Path) -> None:
    need(LED_BY_OURS)
    quorum, election = free_ports(2)
    places = f"127.0.2.{{sid}}:{quorum}:{election}|127.0.1.{{sid}}"
    with ensemble(tmp_path, LED_BY_OURS, "", "-Dzookeeper.multiAddress.enabled=true", host=places) as servers:
        with client(servers.clients[1]) as writer:
            assert writer.create("/here", b"") == "/here"
        with socket.create_connection(("127.0.2.3", quorum), PATIENCE):
            pass


def alone(folder: Path, *lines: str) -> tuple[Path, int, int, int]:
    """The configuration of an ensemble of one, and its ports for clients, followers and votes."""
    port, quorum, election = free_ports(3)
    create_home(folder, 1)
    lines = (*LINES, "standaloneEnabled=false", member_line(1, quorum, election), *lines)
    return write_zoo_cfg(folder, port, lines), port, quorum, election


def serve(config: Path) -> subprocess.Popen[bytes]:
    command = [sys.executable, "-m", "consensus_lab", "zk", "serve", str(config)]
    with (config.parent / "log").open("wb") as log:
        return subprocess.Popen(command, stdout=log, stderr=log)


def test_a_server_waits_for_its_election_port(tmp_path: Path) -> None:
    config, port, _, election = alone(tmp_path, "electionPortBindRetry=0")
    with socket.create_server(("127.0.0.1", election)), serve(config) as server:
        until(lambda: "trying again" in (tmp_path / "log").read_text())
        server.terminate()
        assert server.wait(PATIENCE) == 0, "it can be stopped while it waits"
    with socket.create_server(("127.0.0.1", election)) as other, serve(config) as server:
        until(lambda: "trying again" in (tmp_path / "log").read_text())
        other.close()
        until(lambda: "Mode: leader" in told(port))
        server.terminate()


def test_a_server_gives_its_election_port_up_in_the_end(tmp_path: Path) -> None:
    config, _, _, election = alone(tmp_path, "electionPortBindRetry=2")
    with socket.create_server(("127.0.0.1", election)), serve(config) as server:
        assert server.wait(PATIENCE) == 1
    log = (tmp_path / "log").read_text()
    assert log.count("trying again") == 1
    assert f"server.1 (election): cannot listen on port {election} of 127.0.0.1: Address already in use" in log


@pytest.mark.parametrize(("setting", "reached"), [("true", True), ("false", False)])
@in_own_network
def test_the_ports_of_an_ensemble_may_listen_on_all_addresses(tmp_path: Path, setting: str, reached: bool) -> None:
    config, port, quorum, election = alone(tmp_path, f"quorumListenOnAllIPs={setting}")
    with serve(config) as server:
        until(lambda: "Mode: leader" in told(port))
        try:
            for each in (quorum, election):
                with socket.socket() as caller:
                    assert (caller.connect_ex(("127.0.0.2", each)) == 0) is reached
        finally:
            server.terminate()


def told(port: int) -> str:
    try:
        return four_letters(port, "srvr", patience=1.0)
    except OSError:
        return ""
