"""Our client beside kazoo and Apache's Java client: the same calls say the same, on our server and on Apache's.

Then connections are cut and servers restarted under it: sessions, watches and identities live on.
"""

import asyncio
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import ZookeeperError as KazooError

from consensus_lab.zookeeper.client import AddWatchMode, EventType, Watcher, ZooKeeper, ZookeeperError, again
from consensus_lab.zookeeper.connect import connect
from tests.patience import PATIENCE
from tests.zookeeper.connect.test_login import JAAS, SCHEME, use_own_node
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.serve.apache import Listener, apache

pytestmark = pytest.mark.long

CALLS: tuple[tuple[str, tuple[Any, ...], dict[str, Any]], ...] = (
    ("create", ("/a", b"1"), {}),
    ("create", ("/a",), {}),
    ("create", ("/no/parent",), {}),
    ("create", ("/deep/er", b"x"), {"makepath": True}),
    ("create", ("/a/s-",), {"sequence": True}),
    ("create", ("/a/e",), {"ephemeral": True}),
    ("create", ("/a/e/below",), {}),
    ("create", ("/b", b"22"), {"include_data": True}),
    ("get", ("/a",), {}),
    ("get", ("/missing",), {}),
    ("exists", ("/a",), {}),
    ("exists", ("/missing",), {}),
    ("set", ("/a", b"2"), {"version": 0}),
    ("set", ("/a", b"3"), {"version": 0}),
    ("get_children", ("/a",), {}),
    ("get_children", ("/a",), {"include_data": True}),
    ("delete", ("/a",), {}),
    ("delete", ("/a/e",), {}),
    ("delete", ("/b",), {"version": 7}),
    ("ensure_path", ("/b/c/d",), {}),
    ("get_acls", ("/b",), {}),
    ("sync", ("/b",), {}),
)


def plain(value: Any) -> Any:
    """What both clients return, without times and numbers of writes, which differ between two runs."""
    if hasattr(value, "czxid"):
        return value.version, value.cversion, value.dataLength, value.numChildren, bool(value.ephemeralOwner)
    if hasattr(value, "perms"):
        return value.perms, value.id.scheme, value.id.id
    if isinstance(value, list):
        return sorted(map(plain, value))
    return tuple(map(plain, value)) if isinstance(value, tuple) else value


def by_kazoo(port: int) -> list[Any]:
    client = KazooClient(f"127.0.0.1:{port}")
    client.start(PATIENCE)
    heard = []
    try:
        for name, given, named in CALLS:
            try:
                heard.append(plain(getattr(client, name)(*given, **named)))
            except KazooError as error:
                heard.append(type(error).__name__)
        for path in ("/a", "/b", "/deep"):
            client.delete(path, recursive=True)
    finally:
        client.stop()
        client.close()
    return heard


async def by_ours(port: int) -> list[Any]:
    heard = []
    async with connect(f"127.0.0.1:{port}") as zk:
        for name, given, named in CALLS:
            try:
                heard.append(plain(await getattr(zk, name)(*given, **named)))
            except ZookeeperError as error:
                heard.append(type(error).__name__)
    return heard


@pytest.fixture(params=[server_process, apache], ids=["ours", "Apache's"])
def server(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Listener]:
    with request.param(tmp_path, "tickTime=500") as running:
        yield running


def test_each_call_returns_the_same_as_in_kazoo(server: Listener) -> None:
    expected = by_kazoo(server.port)
    heard = asyncio.run(by_ours(server.port))
    for (name, given, _), one, other in zip(CALLS, expected, heard, strict=True):
        assert (name, given, other) == (name, given, one)


def test_a_session_outlives_cut_connections(server: Listener) -> None:
    async def story() -> None:
        async with connect(f"127.0.0.1:{server.port}") as zk, connect(f"127.0.0.1:{server.port}") as other:
            await zk.create("/mine", ephemeral=True)
            session = zk.client_id
            for number in range(20):
                changed = Watcher()
                await again(zk.exists, "/mine", watch=changed)
                zk.cnxn.host.hang_up()
                await other.set("/mine", b"%d" % number)
                assert (await changed).type is EventType.CHANGED
            assert (await again(zk.get, "/mine"))[0] == b"19"
            assert zk.client_id == session

    asyncio.run(story())


@pytest.mark.parametrize("server_of", [server_process, apache], ids=["ours", "Apache's"])
def test_watches_and_sessions_outlive_a_restart_of_the_server(tmp_path: Path, server_of: Any) -> None:
    async def story(port: int, restart: Callable[[], None]) -> None:
        async with connect(f"127.0.0.1:{port}", timeout=30.0) as zk:
            await zk.create("/mine", ephemeral=True)
            paths: list[str | None] = []
            changed, created = Watcher(), Watcher()
            await zk.get("/mine", watch=changed)
            await zk.exists("/later", watch=created)
            await zk.add_watch("/", lambda event: paths.append(event.path), AddWatchMode.PERSISTENT_RECURSIVE)
            session = zk.client_id
            await asyncio.to_thread(restart)
            await again(zk.set, "/mine", b"new")
            await zk.create("/later")
            assert (await changed).path == "/mine"
            assert (await created).path == "/later"
            assert {"/mine", "/later"} <= set(paths)
            assert zk.client_id == session

    with server_of(tmp_path) as server:
        asyncio.run(story(server.port, server.restart))
        asyncio.run(_gone(server.port))


def test_apaches_server_knows_a_user_by_sasl(tmp_path: Path) -> None:
    jaas = tmp_path / "jaas.conf"
    jaas.write_text(JAAS)
    with apache(tmp_path, SCHEME, java=(f"-Djava.security.auth.login.config={jaas}",)) as server:
        asyncio.run(use_own_node(server.port))


async def _gone(port: int) -> None:
    async with connect(f"127.0.0.1:{port}") as zk:
        assert await _names(zk) == ["later", "zookeeper"]


async def _names(zk: ZooKeeper) -> list[str]:
    return sorted(await zk.get_children("/"))
