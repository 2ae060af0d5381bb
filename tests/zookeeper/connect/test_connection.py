"""The client on real sockets, over a server of ours: calls, watches, lost connections and sessions that end."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path

import pytest

from consensus_lab.zookeeper.client import (
    ACL,
    AddWatchMode,
    BadVersionError,
    ConnectionLoss,
    EventType,
    Id,
    KazooState,
    KeeperState,
    NoAuthError,
    NodeExistsError,
    NoNodeError,
    NoWatcherError,
    Perms,
    RolledBackError,
    RuntimeInconsistency,
    SessionExpiredError,
    WatchedEvent,
    Watcher,
    ZooKeeper,
    again,
)
from consensus_lab.zookeeper.connect import NoServer, connect
from consensus_lab.zookeeper.serve.service import now
from consensus_lab.zookeeper.wire.framing import framed
from consensus_lab.zookeeper.wire.jute import encode
from consensus_lab.zookeeper.wire.records import ConnectResponse, ReplyHeader, WatcherEvent
from tests.patience import PATIENCE
from tests.zookeeper.serve.apache import reserved_port
from tests.zookeeper.serve.serving import Running, serving


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, kind_of_task: str) -> Iterator[Running]:
    with serving(tmp_path_factory.mktemp("client"), "tickTime=100", "maxSessionTimeout=60000") as running:
        yield running


def run(server: Running, story: Callable[[ZooKeeper], Awaitable[None]], chroot: str = "") -> None:
    """Play a story with one client."""

    async def play() -> None:
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{server.port}{chroot}") as zk:
            await story(zk)

    asyncio.run(play())


def cut(zk: ZooKeeper) -> None:
    """Lose the connection, as if the network did."""
    zk.cnxn.host.hang_up()


def test_calls_under_way_at_once_are_answered_in_order(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        calls = [zk.create("/many-", bytes([number]), sequence=True) for number in range(200)]
        paths = [await call for call in calls]
        assert paths == sorted(paths)
        assert [data for data, _ in [await zk.get(path) for path in paths]] == [bytes([n]) for n in range(200)]

    run(server, story)


def test_a_chroot_replaces_the_root(server: Running) -> None:
    async def make(zk: ZooKeeper) -> None:
        await zk.create("/app", makepath=True)

    async def story(app: ZooKeeper) -> None:
        changed = Watcher()
        assert await app.get_children("/", watch=changed) == []
        assert await app.create("/a/b-", makepath=True, sequence=True) == "/a/b-0000000000"
        assert (await changed).path == "/"
        made, _ = await app.create("/c", include_data=True)
        assert made == "/c"
        assert (await app.transaction().create("/d").commit()) == ["/d"]
        assert sorted(await app.get_children("/")) == ["a", "c", "d"]

    run(server, make)
    run(server, story, "/app")


def test_a_transaction_is_done_whole_or_not_at_all(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        refused = await zk.transaction().create("/half").check("/half", 7).delete("/half").commit()
        assert [type(result) for result in refused] == [RolledBackError, BadVersionError, RuntimeInconsistency]
        assert await zk.exists("/half") is None
        async with zk.transaction() as changes:
            changes.create("/whole", b"1").set_data("/whole", b"2").delete("/whole", 1)
        assert changes.results[0] == "/whole"
        assert changes.results[1].version == 1

    run(server, story)


def test_a_watcher_fires_once(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/w")
        changed = Watcher()
        await zk.get("/w", watch=changed)
        await zk.set("/w", b"1")
        await zk.set("/w", b"2")
        assert await changed == WatchedEvent(EventType.CHANGED, KeeperState.CONNECTED, "/w")
        with pytest.raises(RuntimeError, match="fires once"):
            await changed
        with pytest.raises(NoNodeError):
            await zk.get("/missing", watch=changed)
        with pytest.raises(RuntimeError, match="a refused read sets none"):
            await changed

    run(server, story)


def test_a_refused_read_does_not_end_the_watch_of_another_read(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/seen")
        changed = Watcher()
        await zk.get("/seen", watch=changed)
        with pytest.raises(NoNodeError):
            await zk.get("/unseen", watch=changed)
        await zk.set("/seen", b"1")
        assert (await changed).path == "/seen"

    run(server, story)


def test_a_watcher_can_be_awaited_again_after_a_time_limit(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/slow")
        changed = Watcher()
        await zk.get("/slow", watch=changed)
        for _ in range(2):
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0):
                    await changed
        await zk.set("/slow", b"1")
        assert (await changed).path == "/slow"

    run(server, story)


def test_a_watch_that_is_set_after_a_removal_stays(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/renewed")
        old, new = Watcher(), Watcher()
        await zk.get("/renewed", watch=old)
        removal = asyncio.create_task(zk.remove_all_watches("/renewed"))
        await zk.sleep(0)  # it leaves, and the next request before its answer
        reading = zk.get("/renewed", watch=new)
        await removal
        await reading
        await zk.set("/renewed", b"1")
        assert [(await watcher).type for watcher in (old, new)] == [EventType.DATA_WATCH_REMOVED, EventType.CHANGED]

    run(server, story)


def test_persistent_watches_get_every_event_until_they_are_removed(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/stay")
        here: list[WatchedEvent] = []
        below: list[WatchedEvent] = []
        await zk.add_watch("/stay", here.append, AddWatchMode.PERSISTENT)
        await zk.add_watch("/stay", below.append, AddWatchMode.PERSISTENT_RECURSIVE)
        await zk.create("/stay/a")
        await zk.set("/stay/a", b"1")
        await zk.set("/stay", b"1")
        assert [(event.type, event.path) for event in here] == [("CHILD", "/stay"), ("CHANGED", "/stay")]
        assert [event.path for event in below] == ["/stay/a", "/stay/a", "/stay"]
        await zk.remove_all_watches("/stay")
        await zk.set("/stay", b"2")
        assert [event.type for event in here[2:]] == [EventType.PERSISTENT_WATCH_REMOVED]
        with pytest.raises(NoWatcherError):
            await zk.remove_all_watches("/stay")

    run(server, story)


def test_a_request_may_be_done_although_its_connection_was_lost(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        session = zk.client_id
        sent = zk.create("/unsure", ephemeral=True)
        await zk.sleep(0)  # it leaves
        cut(zk)
        with pytest.raises(ConnectionLoss, match="/unsure"):
            await sent
        assert zk.state is KazooState.SUSPENDED
        waiting = zk.exists("/unsure")  # what was never sent waits for the next connection
        assert await waiting
        assert zk.client_id == session

    run(server, story)


def test_watches_are_set_again_and_get_missed_events(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/missed")
        data, children, created = Watcher(), Watcher(), Watcher()
        await zk.get("/missed", watch=data)
        await zk.get_children("/missed", watch=children)
        await zk.exists("/missed/child", watch=created)
        always: list[WatchedEvent] = []
        await zk.add_watch("/missed", always.append, AddWatchMode.PERSISTENT_RECURSIVE)
        async with connect(f"127.0.0.1:{server.port}") as other:
            cut(zk)
            await zk.state_change()
            await other.set("/missed", b"new")
            await other.create("/missed/child")
            assert (await data).type is EventType.CHANGED
            assert (await children).type is EventType.CHILD
            assert (await created).type is EventType.CREATED
            await other.set("/missed/child", b"x")
            await zk.sync("/")
        assert (always[-1].type, always[-1].path) == (EventType.CHANGED, "/missed/child")

    run(server, story)


def test_an_authentication_is_repeated_on_every_later_connection(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        assert await zk.add_auth("digest", "alice:secret")
        await zk.create("/hers", b"mine", acl=(ACL(Perms.ALL, Id("auth", "")),))
        cut(zk)
        assert (await again(zk.get, "/hers"))[0] == b"mine"
        async with connect(f"127.0.0.1:{server.port}") as other:
            with pytest.raises(NoAuthError):
                await other.get("/hers")

    run(server, story)


def test_all_waiting_calls_fail_when_the_session_ends(server: Running) -> None:
    async def story(zk: ZooKeeper) -> None:
        states: list[KazooState] = []
        zk.add_listener(states.append)
        await zk.create("/mine", ephemeral=True)
        before, never = zk.me, Watcher()
        await zk.exists("/never", watch=never)
        server.ask(expire(server, zk.cnxn.session.id))
        with pytest.raises(SessionExpiredError):
            await never
        with pytest.raises(SessionExpiredError):
            await zk.exists("/mine")
        await zk.restart()
        assert await zk.exists("/mine") is None
        assert zk.me != before
        assert states == [KazooState.SUSPENDED, KazooState.LOST, KazooState.SUSPENDED, KazooState.CONNECTED]

    run(server, story)


async def expire(server: Running, session: int) -> None:
    """End a session as if its client had been silent for too long."""
    server.server.service.core.expire(session, now())
    server.server.service.end_turn_soon()


def test_a_closed_session_leaves_no_ephemeral_nodes(server: Running) -> None:
    async def make(zk: ZooKeeper) -> None:
        await zk.create("/short", ephemeral=True)
        with pytest.raises(NodeExistsError):
            await zk.create("/short")

    async def look(zk: ZooKeeper) -> None:
        assert await zk.exists("/short") is None

    run(server, make)
    run(server, look)


def test_a_missing_server_is_reported_in_a_sentence() -> None:
    async def story(port: int) -> None:
        with pytest.raises(NoServer, match=f"no ZooKeeper server answers at 127.0.0.1:{port}"):
            async with connect(f"127.0.0.1:{port}", patience=0.1):
                pass

    with reserved_port() as port:
        asyncio.run(story(port))


GREETING = framed(encode(ConnectResponse(0, 10_000, 5, bytes(16), False)))


@pytest.mark.parametrize(
    "answer",
    [
        framed(encode(ReplyHeader(1, 7, 0)) + b"\0\0"),
        framed(encode(ReplyHeader(1, 7, 0)) + b"\0\0\0\1\0\0\0\1\xff"),
        framed(encode(ReplyHeader(2, 7, 0))),
        framed(encode(ReplyHeader(-1, 7, 0)) + encode(WatcherEvent(99, 3, "/"))),
        b"\xff\xff\xff\xfc" * 4,
        b"HTTP/1.1 200 OK\r\n\r\n",
    ],
    ids=["short", "no text", "another call's", "no event", "negative length", "HTTP"],
)
def test_an_unreadable_answer_costs_the_connection_and_its_calls(answer: bytes) -> None:
    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await reader.readexactly(48)
        writer.write(GREETING)
        await reader.readexactly(10)
        writer.write(answer)
        await reader.read()
        writer.close()

    async def story() -> None:
        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        port = server.sockets[0].getsockname()[1]
        async with server, asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{port}", timeout=1.0) as zk:
            with pytest.raises(ConnectionLoss):
                await zk.get_children("/")

    asyncio.run(story())


def test_mistakes_are_refused_before_anything_is_sent(server: Running, tmp_path: Path) -> None:
    async def story(zk: ZooKeeper) -> None:
        with pytest.raises(ValueError, match=r"'/a/\.\./b' cannot be a node's path"):
            zk.get("/a/../b")
        with pytest.raises(TypeError, match="data is bytes"):
            zk.set("/a", "text")  # type: ignore[arg-type]

    run(server, story)
