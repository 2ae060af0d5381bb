"""What a user of kazoo writes works, or gets a sentence that says what to write."""

import asyncio
import inspect
import subprocess
import sys
from typing import Any

import kazoo.client
import kazoo.exceptions
import kazoo.retry
import kazoo.security
import pytest
from kazoo.handlers.threading import SequentialThreadingHandler

from consensus_lab.zookeeper.client import (
    CREATOR_ALL_ACL,
    OPEN_ACL_UNSAFE,
    BadArgumentsError,
    ConnectionClosedError,
    ConnectionLoss,
    KazooState,
    KeeperState,
    NoAuthError,
    NoNodeError,
    RolledBackError,
    SessionExpiredError,
    Watcher,
    again,
    make_acl,
    make_digest_acl,
)
from consensus_lab.zookeeper.client.errors import EXCEPTIONS
from consensus_lab.zookeeper.connect import (
    Client,
    ConfigurationError,
    KazooClient,
    KazooRetry,
    connect,
)
from consensus_lab.zookeeper.recipes.locks import LockTimeout
from consensus_lab.zookeeper.teaching.in_memory import InMemory
from tests.patience import PATIENCE
from tests.zookeeper.connect.stories import Stage

ALICE = [("digest", "alice:secret")]


def test_kazoos_acls_are_taken_and_equal_those_that_are_read(stage: Stage) -> None:
    theirs = kazoo.security.make_digest_acl("alice", "secret", read=True, admin=True)

    async def story(zk: Client) -> None:
        await zk.create("/a", acl=[theirs])
        await zk.transaction().create("/b", acl=[theirs]).commit()
        await zk.create("/c", acl=[])
        assert (await zk.get_acls("/c"))[0] == kazoo.security.OPEN_ACL_UNSAFE
        assert (await zk.get_acls("/c"))[0] == list(OPEN_ACL_UNSAFE)
        await zk.set_acls("/c", [theirs])
        for path in ("/a", "/b", "/c"):
            [found], _ = await zk.get_acls(path)
            assert theirs == found == make_digest_acl("alice", "secret", read=True, admin=True)
            assert found != make_digest_acl("alice", "secret", all=True)
            assert (found.acl_list, hash(found)) == (theirs.acl_list, hash(theirs))
            with pytest.raises(NoAuthError):
                await stage.other.get(path)

    stage.play(story, auth_data=ALICE)


def test_the_default_acl_holds_for_every_way_to_create(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/a/b", makepath=True)
        await zk.ensure_path("/c")
        await zk.transaction().create("/d").commit()
        for path in ("/a", "/a/b", "/c", "/d"):
            assert (await zk.get_acls(path))[0] == [make_digest_acl("alice", "secret", all=True)]

    stage.play(story, auth_data=ALICE, default_acl=CREATOR_ALL_ACL)


def test_paths_are_read_as_kazoo_reads_them(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        assert await zk.create("a//b/", makepath=True) == "/a/b"
        assert await zk.ensure_path("a/c/") == "/a/c"
        assert await zk.create("a//", sequence=True) == "/a/0000000002"
        assert await zk.create("/", sequence=True) == "/0000000001"  # inside the chroot
        assert sorted(await zk.get_children("")) == ["0000000001", "a"]
        await zk.delete("a/", recursive=True)
        assert await zk.exists("a") is None
        for kind, path in (ValueError, "a/../b"), (kazoo.exceptions.BadArgumentsError, "/b\0"):
            with pytest.raises(kind, match="cannot be a node's path"):
                zk.get(path)

    stage.play(story)


def test_making_a_path_needs_no_right_above_the_missing_nodes(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/app", acl=[make_acl("world", "anyone", create=True)])
        await zk.create("/open")
        await zk.set_acls("/", [make_acl("world", "anyone")])
        await zk.ensure_path("/open")
        await zk.ensure_path("/app/x/y")
        await zk.create("/app/z/w", makepath=True)
        assert await zk.exists("/app/x/y")
        with pytest.raises(NoAuthError):
            await zk.ensure_path("/new/x")

    stage.play(story)


def test_a_missing_chroot_is_made_but_nothing_above_it(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        async with connect(f"{stage.hosts}/new") as inside, connect(f"{stage.hosts}/far/away") as far:
            await inside.create("/a", makepath=True)
            with pytest.raises(NoNodeError):
                await far.create("/a", makepath=True)
        with pytest.warns(UserWarning, match="ensure_path"):
            await (await KazooClient(f"{stage.hosts}/far")).stop()
        assert await zk.get_children("/") == ["new"]
        zk.chroot += "/new/"
        assert await zk.get_children("/") == ["a"]

    stage.play(story)


def test_kazoos_except_clauses_catch_every_error(stage: Stage) -> None:
    for kind in (*EXCEPTIONS.values(), ConnectionClosedError, LockTimeout):
        assert issubclass(kind, getattr(kazoo.exceptions, kind.__name__, kazoo.exceptions.ZookeeperError))

    async def story(zk: Client) -> None:
        with pytest.raises(kazoo.exceptions.NoNodeError):
            await zk.get("/missing")

    stage.play(story)


@pytest.mark.long
def test_the_pure_client_does_not_import_kazoo() -> None:
    program = "import sys, consensus_lab.zookeeper.client; sys.exit('kazoo' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", program], check=False).returncode == 0


@pytest.mark.parametrize(
    ("mistake", "sentence"),
    [
        (lambda zk: zk.create("/a", acl=OPEN_ACL_UNSAFE[0]), "acl is a list"),
        (lambda zk: zk.set_acls("/a", kazoo.security.OPEN_ACL_UNSAFE[0]), "acl is a list"),
        (lambda zk: zk.create("/a", ephemeral="no"), "ephemeral is True or False"),
        (lambda zk: zk.delete("/a", recursive="no"), "recursive is True or False"),
        (lambda zk: zk.set("/a", b"", "1"), "a version is a number"),
        (lambda zk: zk.transaction().set_data("/a", "text"), "data is bytes"),
        (lambda zk: zk.get("/a", watch=True), "a function of one event"),
        (lambda zk: zk.add_auth("digest", ("alice", "secret")), "alice:secret"),
        (lambda zk: zk.DataWatch("/a", lambda data: None), r"changed\(data, stat\)"),
        (lambda zk: zk.ChildrenWatch("/a", lambda children: None, send_event=True), r"changed\(children, event\)"),
        (lambda zk: [*zk.get_children("/")], "write `await` before it"),
        (lambda zk: zk.get("/")[0], "write `await` before it"),
        (lambda zk: "a" in zk.get_children("/"), "write `await` before it"),
        (lambda zk: zk.exists("/").version, "write `await` before it"),
        (lambda zk: zk.get_async("/").get(), "write `await result`"),
        (lambda zk: zk.__enter__(), "write `async with`"),
        (lambda zk: zk.transaction().__enter__(), "write `async with`"),
        (lambda zk: zk.Lock("/a").__enter__(), "`async with"),
        (lambda zk: zk.handler, "asyncio.Event"),
        (lambda zk: zk.NonBlockingLease, r"write zk.Lock\(path\)"),
        (lambda zk: zk.TreeCache, "PERSISTENT_RECURSIVE"),
        (lambda zk: kazoo.client.Lock(zk, "/a"), r"write zk.Lock\(path\)"),
        (lambda zk: zk.add_listener(5), "a listener is a function of one state, not 5$"),
        (lambda zk: zk.create("/a", "s"), "not 's'$"),
        (lambda zk: zk.set("/a", b"", None), "not None$"),
    ],
)
def test_a_mistake_gets_a_sentence_that_says_what_to_write(stage: Stage, mistake: Any, sentence: str) -> None:
    async def story(zk: Client) -> None:
        with pytest.raises((TypeError, AttributeError), match=sentence):
            mistake(zk)

    stage.play(story)


def test_a_call_in_a_condition_is_warned_of(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        with pytest.warns(RuntimeWarning, match="if await zk.exists"):
            bool(zk.exists("/missing"))

    stage.play(story)


def test_a_client_outside_asyncio_says_what_to_write() -> None:
    zk = KazooClient(hosts="127.0.0.1:1")
    assert (zk.state, zk.connected, zk.client_id) == (KazooState.LOST, False, None)
    with pytest.warns(RuntimeWarning, match="start.* was never awaited"):
        zk.start()
    with pytest.raises(ConnectionClosedError, match=r"not started.*`await zk.start\(\)`.*kazoo's own"):
        zk.get("/")


@pytest.mark.parametrize(
    ("options", "sentence"),
    [
        ({"auth": ALICE}, "no argument 'auth'; did you mean auth_data"),
        ({"auth_data": ALICE[0]}, "list of pairs"),
        ({"hosts": [("a", 1)]}, "write servers as"),
        ({"timeout": "10"}, "number of seconds"),
        ({"client_id": 5}, "client_id=old.client_id"),
        ({"handler": object()}, "leave out `handler`"),
        ({"command_retry": {"tries": 3}}, "max_tries"),
        ({"use_ssl": True, "ca": "missing.pem"}, "ca must be a PEM file"),
        ({"auth_data": [("sasl", "a:b")], "sasl_options": {"username": "a", "password": "b"}}, "several logins"),
    ],
)
def test_an_argument_that_cannot_be_used_is_named(options: dict[str, Any], sentence: str) -> None:
    with pytest.raises((TypeError, kazoo.exceptions.ConfigurationError), match=sentence):
        connect(**options)


def test_every_argument_of_kazoos_client_is_taken_in_its_order() -> None:
    theirs = inspect.signature(kazoo.client.KazooClient).parameters.values()
    defaults = {each.name: each.default for each in theirs if each.default is not each.empty}
    assert KazooClient(*defaults.values()).options == connect(**defaults).options
    zk = connect(hosts=["b:2", "a:1", "/app/"], randomize_hosts=False, max_retries=4)
    assert (zk.hosts, zk.chroot, zk.options.repeating.max_tries) == ([("b", 2), ("a", 1)], "/app", 4)
    with pytest.raises(ConfigurationError, match="must stay /app"):
        zk.set_hosts("c:3")
    zk.set_hosts("c:3/app")
    assert zk.hosts == [("c", 3)]


def test_a_client_can_be_started_again_in_another_event_loop(stage: Stage) -> None:
    zk, states, seen = KazooClient(stage.address, handler=SequentialThreadingHandler()), [], []
    zk.add_listener(states.append)
    zk.DataWatch("/started", lambda data, stat: seen.append(data))

    async def once() -> None:
        await zk.start(PATIENCE)
        await zk.start()
        assert await zk.command() == "imok"
        assert await zk.server_version() >= (3, 8)
        await zk.stop()
        await zk.close()

    asyncio.run(once())
    asyncio.run(once())
    assert (states, seen) == (["CONNECTED", "LOST"] * 2, [None])


def test_client_id_goes_on_with_a_session_unless_it_has_expired(stage: Stage, caplog: pytest.LogCaptureFixture) -> None:
    async def story(zk: Client) -> None:
        old = zk.client_id
        await zk.create("/mine", ephemeral=True)
        zk.cnxn.end(KeeperState.CLOSED)  # as a crash does: the server is not told
        async with connect(stage.hosts, client_id=old) as heir:
            assert heir.client_id == old
            assert await heir.exists("/mine")
        async with connect(stage.hosts, client_id=old) as late:
            assert late.client_id != old
            assert await late.exists("/mine") is None

    stage.play(story)
    assert "the session of client_id has expired" in caplog.text


def test_calls_that_end_in_async_begin_at_once(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        created, results = Watcher(), asyncio.Queue[Any]()
        await zk.exists("/a/b", watch=created)
        zk.create_async("/a/b", b"1", makepath=True).rawlink(lambda result: results.put_nowait(result.get()))
        await created
        assert await results.get() == "/a/b"
        assert (await zk.get_async("/a/b"))[0] == b"1"
        assert await zk.transaction().delete("/a/b").commit_async() == [True]

    stage.play(story)


@pytest.mark.parametrize("name", ["Lock", "ReadLock", "WriteLock"])
def test_a_lock_of_the_client_makes_its_path(stage: Stage, name: str) -> None:
    async def story(zk: Client) -> None:
        async with getattr(zk, name)("locks/stock/", "me"):
            assert len(await zk.get_children("/locks/stock")) == 1

    stage.play(story)


def test_each_recipe_of_kazoos_client_is_there_or_says_what_to_write() -> None:
    theirs, zk = kazoo.client.KazooClient(), connect()
    for name in (name for name in dir(theirs) if name[0].isupper()):
        try:
            made = getattr(zk, name)("a/", *([2] if name == "DoubleBarrier" else []))
        except AttributeError as error:
            assert f"this client has no {name}: " in str(error)  # noqa: PT017
        else:
            assert (type(made).__name__, made.path) == (name, "/a")


# -- the differences that the page on the client's API lists ---------------------------------------------------------


@pytest.mark.parametrize(("make", "null"), [(connect, b""), (KazooClient, None)])
def test_none_is_written_as_null_and_only_a_kazoo_client_reads_it_so(stage: Stage, make: Any, null: Any) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/null", None)
        await zk.transaction().create("/set", b"1").set_data("/set", None).create("/empty").commit()
        assert [(await zk.get(path))[0] for path in ("/null", "/set", "/empty")] == [null, null, b""]

    stage.play(story, make)


def test_only_a_kazoo_client_begins_a_new_session_by_itself(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        states = asyncio.Queue[KazooState]()
        zk.add_listener(states.put_nowait)
        stage.expire(stage.other)
        with pytest.raises(SessionExpiredError):
            await again(stage.other.exists, "/")
        stage.expire(zk)
        assert [await states.get() for _ in range(3)] == ["SUSPENDED", "LOST", "CONNECTED"]
        assert await zk.exists("/")
        assert stage.other.client_state is KeeperState.EXPIRED_SESSION

    stage.play(story, KazooClient)


def test_a_transaction_can_be_committed_again_and_its_errors_are_subclasses(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        changes = zk.transaction().create("/a").delete("/b")
        first, _ = await changes.commit()
        assert type(first) is RolledBackError
        assert isinstance(first, kazoo.exceptions.RolledBackError)
        await zk.create("/b")
        assert await changes.commit() == ["/a", True]

    stage.play(story)


def test_close_ends_the_client_even_if_its_connection_breaks(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        asyncio.get_running_loop().call_soon(zk.cnxn.host.hang_up)
        await zk.close()
        with pytest.raises(ConnectionClosedError):
            await zk.exists("/")

    stage.play(story)


def test_the_root_is_never_deleted_and_close_ends_a_running_session(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        assert await zk.ensure_path("/a") == await zk.ensure_path("/a") == "/a"
        with pytest.raises(ValueError, match="write '/' if you mean that"):
            zk.delete("", recursive=True)
        await zk.delete("//", recursive=True)
        with pytest.raises(BadArgumentsError):
            await zk.delete("//")
        await zk.create("/mine", ephemeral=True)
        await zk.close()
        assert await stage.other.get_children("/") == []

    stage.play(story)


def test_kazoos_own_retry_cannot_repeat_a_call_that_is_awaited(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        zk.cnxn.host.hang_up()
        with pytest.raises(ConnectionLoss):
            await kazoo.retry.KazooRetry(max_tries=-1)(zk.exists, "/")
        zk.cnxn.host.hang_up()
        assert await KazooRetry(max_tries=-1, delay=0)(zk.exists, "/")

    stage.play(story)


def test_a_simulated_client_stays_strict() -> None:
    async def watcher(event: object) -> None: ...

    zk = InMemory().zk
    with pytest.raises(ValueError, match="one is written /lock"):
        zk.get("lock")
    with pytest.raises(TypeError, match="await a Watcher"):
        zk.get("/lock", watch=watcher)
    assert not hasattr(zk, "DataWatch")
