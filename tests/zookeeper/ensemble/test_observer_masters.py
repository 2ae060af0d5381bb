"""Observers that follow a follower: the leader does not know them, and their clients notice no difference."""

from pathlib import Path

import pytest

from consensus_lab.zookeeper.wire.opcodes import CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import ConnectRequest, CreateRequest
from tests.patience import until
from tests.ports import free_ports
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import Ensemble, ensemble
from tests.zookeeper.serve.wire import OPEN, Wire, four_letters

pytestmark = pytest.mark.long

OBSERVER = 4


def observers_of(servers: Ensemble, sid: int) -> int:
    told = dict(line.split("\t") for line in four_letters(servers.clients[sid], "mntr").splitlines() if "\t" in line)
    return int(float(told.get("zk_synced_observers", 0)))


def outlive(port: int, timeout: int) -> None:
    """Wait until a session has expired that began now and never said anything more."""
    with Wire(port) as silent:
        silent.connect(ConnectRequest(0, 0, timeout, 0, bytes(16), False))
        silent.call(OpCode.create, CreateRequest("/silent", b"", OPEN, CreateMode.EPHEMERAL))
    with client(port) as other:
        until(lambda: other.exists("/silent") is None)


@pytest.mark.soak(in_ci=["aaoO"], covering="our observer among Apache's servers")
@pytest.mark.parametrize("kinds", ["oooO", "oooA", "aaoO"])
def test_an_observer_follows_a_follower(tmp_path: Path, kinds: str) -> None:
    need(kinds)
    (port,) = free_ports(1)
    with ensemble(tmp_path, kinds, f"observerMasterPort={port}", host="127.0.0.{sid}") as servers:
        leader = next(sid for sid in servers.clients if servers.mode(sid) == "leader")
        followers = [sid for sid in servers.clients if sid not in (leader, OBSERVER)]
        until(lambda: sum(observers_of(servers, sid) for sid in followers) == 1)
        assert observers_of(servers, leader) == 0
        with client(servers.clients[OBSERVER], timeout=4.0) as far, client(servers.clients[leader]) as near:
            far.create("/far", b"1", ephemeral=True)
            near.create("/near", b"2")
            far.sync("/")
            assert far.get("/near")[0] == b"2"
            outlive(servers.clients[leader], 4000)
            assert near.get("/far")[0] == b"1", "the session lives, though only the follower hears of it"
        master = next(sid for sid in followers if observers_of(servers, sid))
        servers.restart(master)
        servers.settle()
        with client(servers.clients[OBSERVER]) as far:
            assert far.create("/again") == "/again"
