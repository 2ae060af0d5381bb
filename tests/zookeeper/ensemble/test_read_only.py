"""A server that is cut off from the others: clients that accept this can read, and find one that writes later."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest
from kazoo.client import KeeperState
from kazoo.exceptions import NotReadOnlyCallError

from consensus_lab.zookeeper.client import KeeperState as State
from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.client.errors import NotReadOnlyCallError as CannotWrite
from consensus_lab.zookeeper.connect import connect
from tests.patience import PATIENCE, until
from tests.ports import free_ports
from tests.zookeeper.ensemble.clients import client, need
from tests.zookeeper.ensemble.servers import Ensemble, ensemble
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import serving
from tests.zookeeper.serve.wire import Closed, Wire, four_letters

pytestmark = pytest.mark.long

SETTINGS = "readonlymode.enabled=true\nlocalSessionsEnabled=true\nlocalSessionsUpgradingEnabled=true"


@pytest.fixture(params=["ooo", "aoo"])
def cut_off(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Ensemble]:
    """Server 1, of ours or of Apache's, has lost the others."""
    need(request.param)
    with ensemble(tmp_path, request.param, SETTINGS, "-Dreadonlymode.enabled=true") as servers:
        with client(servers.hosts) as writer:
            writer.create("/known", b"before")
        assert four_letters(servers.clients[1], "isro") == "rw"
        lose_quorum(servers)
        yield servers


@pytest.mark.soak(in_ci=["ooo"], covering="our server as the one that is cut off")
def test_reads_go_on_and_writes_wait_for_a_quorum(cut_off: Ensemble) -> None:
    assert four_letters(cut_off.clients[1], "isro") == "ro"
    for word in ("srvr", "stat"):
        told = four_letters(cut_off.clients[1], word).splitlines()
        assert told[1] == "READ-ONLY mode; serving only read-only clients"
    assert_refuses_a_client_that_wants_to_write(cut_off.clients[1])
    with client(cut_off.hosts, read_only=True) as reader:
        assert reader.client_state == KeeperState.CONNECTED_RO
        assert reader.get("/known")[0] == b"before"
        assert sorted(reader.get_children("/")) == ["known", "zookeeper"]
        for wish in (lambda: reader.create("/new"), lambda: reader.set("/known", b""), lambda: reader.sync("/")):
            with pytest.raises(NotReadOnlyCallError):
                wish()
        cut_off.start(2)
        until(lambda: reader.client_state == KeeperState.CONNECTED)
        reader.retry(reader.create, "/new")


def assert_refuses_a_client_that_wants_to_write(port: int) -> None:
    with Wire(port) as strict, pytest.raises(Closed):
        strict.connect()


def test_a_client_reads_in_a_new_session_until_there_is_a_quorum(tmp_path: Path) -> None:
    """As with Apache's servers, nobody can confirm its old session now."""

    async def story(servers: Ensemble) -> None:
        own = f"127.0.0.1:{servers.clients[1]}"
        async with asyncio.timeout(PATIENCE), connect(own, read_only=True, timeout=40.0) as zk:
            await zk.create("/mine", ephemeral=True)
            before, lost = zk.client_id, zk.state_change()
            await asyncio.to_thread(lose_quorum, servers)
            await lost
            assert not zk.connected
            await zk.restart()
            assert zk.client_state is State.CONNECTED_RO
            assert zk.client_id != before
            assert await zk.exists("/mine")

    with ensemble(tmp_path, "ooo", "readonlymode.enabled=true") as servers:
        asyncio.run(story(servers))


def lose_quorum(servers: Ensemble) -> None:
    servers.end(2)
    servers.end(3)
    until(lambda: servers.mode(1) == "read-only")


def test_our_client_moves_to_a_server_that_can_write(tmp_path: Path) -> None:
    """The first server of the list never finds the others of its ensemble. The second one is started later."""

    async def story(reader: int, writer: int) -> None:
        hosts = f"127.0.0.1:{reader},127.0.0.1:{writer}"
        async with asyncio.timeout(PATIENCE), connect(hosts, read_only=True) as zk:
            assert zk.client_state is State.CONNECTED_RO
            session, created = zk.client_id, Watcher()
            assert await zk.exists("/new", watch=created) is None
            with pytest.raises(CannotWrite):
                await zk.create("/new")
            moved = zk.state_change()
            with serving(tmp_path / "writer", f"clientPort={writer}"):
                await moved
                await again(zk.exists, "/")
                assert zk.client_state is State.CONNECTED
                assert zk.client_id != session
                await zk.create("/new", ephemeral=True)
                assert (await created).path == "/new"
                await zk.close()

    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "myid").write_text("1")
    ports = iter(free_ports(6))
    members = [f"server.{sid}=127.0.0.1:{next(ports)}:{next(ports)}" for sid in (1, 2, 3)]
    lines = ("tickTime=500", "initLimit=5", "syncLimit=5", "readonlymode.enabled=true", *members)
    with reserved_port() as writer, server_process(tmp_path, *lines) as reader:
        asyncio.run(story(reader.port, writer))
