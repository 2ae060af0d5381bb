"""The procedures of the page "Operating an ensemble", step by step on real servers."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.layout import create_home
from tests.patience import PATIENCE, until
from tests.ports import free_ports
from tests.site.chapters.printed_examples import says
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.rounds import tree_of
from tests.zookeeper.ensemble.servers import APACHE, LINES, OURS, Ensemble, ensemble

pytestmark = pytest.mark.long

SUPER_USER = "DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4="  # the password is "secret"


def lose_disk(servers: Ensemble, sid: int) -> None:
    """Stop a member, and give it an empty data folder and db.autocreate=false."""
    servers.end(sid)
    data = servers.folder / str(sid) / "data"
    shutil.rmtree(data)
    data.mkdir()
    (data / "myid").write_text(f"{sid}\n")
    with (data.parent / "zoo.cfg").open("a") as config:
        config.write("db.autocreate=false\n")


@pytest.mark.soak(in_ci=["ooo"], covering="our server as the sender and as the receiver")
@pytest.mark.parametrize("kinds", ["ooo", "aoo", "oaa"])
def test_a_member_with_a_new_disk_gets_the_tree_from_the_leader(tmp_path: Path, kinds: str) -> None:
    """Also Apache's under our leader, and ours under Apache's. Afterwards it counts for the quorum."""
    if APACHE in kinds:
        need(APACHE)
    with ensemble(tmp_path, kinds) as servers:
        with client(servers.hosts) as zk:
            zk.create("/before", b"1")
        lose_disk(servers, 1)
        until(lambda: {servers.mode(2), servers.mode(3)} == {"leader", "follower"})
        with client(servers.clients[2]) as zk:
            zk.create("/meanwhile", b"2")
        servers.start(1)
        modes = servers.settle()
        assert modes[1] == "follower"
        assert set(tree_of(servers.clients[1])) == {"/before", "/meanwhile"}
        if kinds[0] == OURS:
            warning = "db.autocreate is false: this server does not vote"
            assert warning in (tmp_path / "1" / "log").read_text()
            assert says("operating", warning)
        servers.end(2 if modes[2] == "follower" else 3)
        with client(servers.clients[1]) as zk:
            zk.create("/with-its-vote")


@pytest.mark.soak_only(ci_runs="test_a_member_with_a_new_disk_gets_the_tree_from_the_leader")
def test_a_member_whose_epoch_is_ahead_waits_and_joins_when_the_leader_restarts(tmp_path: Path) -> None:
    with ensemble(tmp_path, "ooo") as servers:
        servers.end(1)
        until(lambda: {servers.mode(2), servers.mode(3)} == {"leader", "follower"})
        (tmp_path / "1" / "data" / "version-2" / "acceptedEpoch").write_text("70")
        servers.start(1)
        words = "the leader's epoch is over", "restart the leader"
        until(lambda: all(each in servers.end_of_log(1) for each in words))
        assert says("operating", *words)
        leader = 2 if servers.mode(2) == "leader" else 3
        servers.end(leader)
        until(lambda: servers.mode(1))
        assert (tmp_path / "1" / "log").read_text().count(words[0]) == 1


def start(servers: Ensemble, sid: int, *lines: str) -> None:
    """Start a server with these lines in its zoo.cfg, on the data that it has."""
    home = servers.folder / str(sid)
    create_home(home, sid)
    own = (f"dataDir={home / 'data'}", "admin.enableServer=false")  # the page names the client port in other ways
    (home / "zoo.cfg").write_text("\n".join((*LINES, *own, *lines, "")))
    servers.start(sid)


def add(servers: Ensemble, line: str) -> None:
    """Type the two commands of the page."""
    shell = [sys.executable, "-m", "consensus_lab", "zk", "shell", f"127.0.0.1:{servers.clients[1]}"]
    typed = ["-c", "addauth digest super:secret", "-c", f"reconfig -add {line}"]
    done = subprocess.run([*shell, *typed], capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.soak_only(ci_runs="test_a_member_with_a_new_disk_gets_the_tree_from_the_leader")
def test_one_server_grows_to_three_and_can_then_be_lost(tmp_path: Path) -> None:
    dynamic = ("standaloneEnabled=false", "reconfigEnabled=true", SUPER_USER)
    assert says("operating", *dynamic)
    with ensemble(tmp_path, "", settled=False) as servers:
        ports, lines = iter(free_ports(9)), []
        servers.kinds, servers.clients[1] = 3 * OURS, next(ports)
        start(servers, 1, f"clientPort={servers.clients[1]}", "clientPortAddress=127.0.0.1")
        until(lambda: servers.mode(1) == "standalone")
        with client(servers.clients[1]) as zk:
            zk.create("/alone", b"kept")
        servers.end(1)

        for sid in 1, 2, 3:
            port = servers.clients[sid] = servers.clients.get(sid) or next(ports)
            lines.append(f"server.{sid}=127.0.0.1:{next(ports)}:{next(ports)};127.0.0.1:{port}")
            start(servers, sid, *dynamic, *lines)
            until(lambda sid=sid: servers.mode(sid) == ("leader" if sid == 1 else "follower"))
            if sid > 1:
                add(servers, lines[-1])

        servers.end(1)
        until(lambda: {servers.mode(2), servers.mode(3)} == {"leader", "follower"})
        with client(servers.clients[3]) as zk:
            assert zk.get("/alone")[0] == b"kept"
            assert zk.get("/zookeeper/config")[0].count(b":participant") == 3
            zk.create("/without-the-first")
