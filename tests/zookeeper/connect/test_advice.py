"""An error of the client names its cause and the way out, once and in the right place."""

import asyncio
from typing import Any

import kazoo.protocol.states
import pytest

from consensus_lab.zookeeper.client import (
    CREATOR_ALL_ACL,
    AuthFailedError,
    ConnectionClosedError,
    EventType,
    InvalidACLError,
    KeeperState,
    NoAuthError,
    SessionExpiredError,
    make_acl,
    make_digest_acl,
)
from consensus_lab.zookeeper.connect import Client, KazooClient
from tests.zookeeper.connect.stories import Stage
from tests.zookeeper.serve.apache import reserved_port

ALICES = [make_digest_acl("alice", "secret", all=True)]


def test_the_commonest_errors_say_what_to_do(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/s", acl=ALICES)
        with pytest.raises(NoAuthError, match=r"/s: the ACL .* wrong password") as refused:
            await zk.get("/s")
        assert refused.value.args == (f"{zk.chroot}/s",)
        with pytest.raises(InvalidACLError, match="add_auth"):
            await zk.create("/c", acl=CREATOR_ALL_ACL)
        for call in zk.add_auth("digets", "a:b"), zk.get("/s"):
            with pytest.raises(AuthFailedError, match=r"refused login .* add_auth\('digest'"):
                await call
        await zk.restart()
        zk.cnxn.end(KeeperState.EXPIRED_SESSION)
        with pytest.raises(SessionExpiredError, match=r"await zk.restart\(\)"):
            await zk.get("/")
        await zk.restart()
        await zk.stop()
        with pytest.raises(ConnectionClosedError, match=r"await zk.start\(\)"):
            await zk.get("/")

    stage.play(story)


def test_a_password_that_is_not_hashed_is_warned_of() -> None:
    with pytest.warns(UserWarning, match="write make_digest_acl"):
        make_acl("digest", "alice:secret", all=True)


def test_a_failed_listener_is_logged_as_one_and_an_awaited_watch_only_raises(
    stage: Stage, caplog: pytest.LogCaptureFixture
) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/s", acl=ALICES)
        with pytest.raises(NoAuthError):
            await zk.DataWatch("/s", print)
        zk.add_listener(lambda state: zk.handler)

    stage.play(story)
    assert caplog.messages == ["a listener failed for the state LOST"]


def test_retry_is_done_without_await_and_also_as_a_task(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        done, never = asyncio.Event(), asyncio.Event()
        zk.retry(done.set)  # as in a plain listener
        await done.wait()
        assert await asyncio.create_task(zk.retry(zk.create, "/once")) == "/once"
        assert await (await asyncio.to_thread(zk.retry, zk.exists, "/once"))
        cancelled = asyncio.create_task(zk.retry(never.wait))
        cancelled.cancel()
        await asyncio.wait([cancelled])
        await zk.sync("/")
        assert not [task for task in asyncio.all_tasks() if "retry" in repr(task.get_coro())]

    stage.play(story)


def test_a_time_limit_ends_a_try_that_waits_for_a_server_and_the_deadline_does_not(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        with reserved_port() as port:
            zk.set_hosts(f"127.0.0.1:{port}{zk.chroot}")
            lost = zk.state_change()
            zk.cnxn.host.hang_up()
            await lost
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.05):
                    await zk.retry(zk.get, "/")

    stage.play(story, command_retry={"max_tries": -1, "deadline": 0.001})


def test_a_change_that_is_found_in_a_new_session_comes_with_the_event_none(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        events: asyncio.Queue[Any] = asyncio.Queue()
        await zk.create("/me", ephemeral=True)
        zk.DataWatch("/me", lambda data, stat, event: events.put_nowait(event))
        assert await events.get() is None
        zk.cnxn.end(KeeperState.EXPIRED_SESSION)
        stage.expire(zk)  # before the client asks for its next session
        assert (await events.get()).type is EventType.NONE
        assert zk.state == kazoo.protocol.states.KazooState.CONNECTED
        assert zk.state is not kazoo.protocol.states.KazooState.CONNECTED

    stage.play(story, KazooClient)
