"""Servers leave, join and change their roles in ensembles of ours and Apache's servers, while clients write."""

from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.retry import KazooRetry

from tests.patience import until
from tests.ports import free_ports
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import Ensemble, ensemble

pytestmark = pytest.mark.long

SETTINGS = "reconfigEnabled=true\nskipACL=yes"
SKIP_ACL = "-Dzookeeper.skipACL=yes"


def line_of(servers: Ensemble, sid: int, role: str) -> str:
    """What a client says about a server that joins: the ports of its file, and where clients connect."""
    lines = (servers.folder / str(sid) / "zoo.cfg.bak").read_text().splitlines()
    own = next(line for line in lines if line.startswith(f"server.{sid}=")).rpartition(":")[0]
    return f"{own}:{role};127.0.0.1:{servers.clients[sid]}"


def change(zk: KazooClient, asked: dict[str, Any], members: list[int]) -> None:
    """Ask for a change until it has happened. The answer is lost if the server changes its leader meanwhile."""

    def has_happened() -> bool:
        found = zk.retry(zk.get, "/zookeeper/config")[0].decode()
        if [int(line[7]) for line in found.splitlines() if line.startswith("server.")] == members:
            return True
        with suppress(KazooException):
            zk.reconfig(**{"joining": None, "leaving": None, "new_members": None, **asked})
        return False

    until(has_happened)


def test_a_server_moves_to_other_ports(tmp_path: Path) -> None:
    """The leader does so, too: it names its successor, and follows it."""
    with ensemble(tmp_path, "ooo", SETTINGS) as servers:
        leader = next(sid for sid, mode in servers.settle().items() if mode == "leader")
        quorum, election, port = free_ports(3)
        with client(servers.clients[leader % 3 + 1], connection_retry=KazooRetry(-1, max_delay=0.5)) as zk:
            zk.retry = KazooRetry(-1, delay=0.1, max_delay=0.5)
            zk.reconfig(f"server.{leader}=127.0.0.1:{quorum}:{election};127.0.0.1:{port}", None, None)
            zk.retry(zk.create, "/moved", b"")
        servers.clients[leader] = port
        until(lambda: servers.mode(leader) == "follower")
        servers.restart(leader)
        servers.settle()


@pytest.mark.soak_only(ci_runs="test_a_server_moves_to_other_ports", cases=["oaoa"])
@pytest.mark.parametrize("kinds", ["oooo", "aooo", "oaoa", "aaao"])
def test_the_leader_leaves_and_comes_back(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    with ensemble(tmp_path, kinds, SETTINGS, SKIP_ACL) as servers:
        modes = servers.settle()
        leader = next(sid for sid, mode in modes.items() if mode == "leader")
        others = [sid for sid in modes if sid != leader]
        with client(servers.clients[others[0]], connection_retry=KazooRetry(-1, max_delay=0.5)) as zk:
            zk.retry = KazooRetry(-1, delay=0.1, max_delay=0.5)
            change(zk, {"leaving": str(leader)}, others)
            zk.retry(zk.create, "/without", b"")
            until(lambda: servers.mode(leader) == "follower" and "leader" in map(servers.mode, others))
            change(zk, {"joining": line_of(servers, leader, "observer")}, sorted(modes))
            until(lambda: servers.mode(leader) == "observer")
            zk.retry(zk.reconfig, line_of(servers, leader, "participant"), None, None)
            until(lambda: servers.mode(leader) == "follower")
        servers.restart(leader)
        servers.settle()
        with client(servers.clients[leader]) as zk:
            zk.sync("/")
            assert zk.exists("/without")
            assert f"server.{leader}=" in zk.get("/zookeeper/config")[0].decode()
