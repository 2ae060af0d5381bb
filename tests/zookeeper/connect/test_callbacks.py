"""Functions that the client calls: watchers, listeners, DataWatch and ChildrenWatch, and those that `retry` repeats."""

import asyncio
import logging
from typing import Any

import kazoo.client
import kazoo.exceptions
import kazoo.retry
import kazoo.security
import pytest

from consensus_lab.zookeeper.client import (
    ConnectionClosedError,
    KazooState,
    NoAuthError,
    NoNodeError,
    SessionExpiredError,
    again,
    make_digest_acl,
)
from consensus_lab.zookeeper.connect import (
    Client,
    ForceRetryError,
    KazooClient,
    KazooRetry,
    PatientChildrenWatch,
    RetryFailedError,
    connect,
)
from consensus_lab.zookeeper.connect.calls import CallbackQueue
from tests.zookeeper.connect.stories import Stage


def test_async_watchers_run_in_order_and_their_errors_are_logged(
    stage: Stage, caplog: pytest.LogCaptureFixture
) -> None:
    steps = asyncio.Queue[str]()

    async def story(zk: Client) -> None:
        async def watcher(event: Any) -> None:
            steps.put_nowait(f"begin {event.path}")
            await zk.get(event.path)
            steps.put_nowait(f"end {event.path}")
            raise ValueError("my own mistake")

        await zk.exists("/a", watch=watcher)
        await zk.exists("/b", watch=watcher)
        await zk.transaction().create("/a").create("/b").commit()
        assert [await steps.get() for _ in range(4)] == ["begin /a", "end /a", "begin /b", "end /b"]

    stage.play(story, logger=logging.getLogger("mine"))
    assert [(each.name, each.message) for each in caplog.records] == [("mine", "a watcher failed")] * 2
    assert "my own mistake" in caplog.text


def test_listeners_are_called_until_they_are_removed_or_return_true(stage: Stage) -> None:
    always, once, never = [], [], []

    async def story(zk: Client) -> None:
        @zk.add_listener
        async def slow(state: KazooState) -> None:
            await asyncio.sleep(0)
            always.append(state)

        async def first_only(state: KazooState) -> bool:
            once.append(state)
            return True

        for listener in (slow, first_only, never.append, lambda state: once.append(state) or True):
            zk.add_listener(listener)
        zk.remove_listener(never.append)
        zk.cnxn.host.hang_up()
        await again(zk.exists, "/")

    stage.play(story)
    assert (always, once, never) == (["SUSPENDED", "CONNECTED", "LOST"], ["SUSPENDED"] * 2, [])


def test_a_watcher_that_waits_delays_no_listener_and_not_the_end(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("consensus_lab.zookeeper.connect.connection.CLEANUP_TIMEOUT", 0)
    ended = []

    async def story(zk: Client) -> None:
        states = asyncio.Queue[KazooState]()

        async def watcher(event: object) -> None:
            try:
                zk.cnxn.host.hang_up()
                await asyncio.Event().wait()
            finally:
                ended.append(zk.state)

        zk.add_listener(states.put)
        await zk.exists("/a", watch=watcher)
        await stage.other.create("/a")
        assert await states.get() == "SUSPENDED"
        await zk.stop()
        assert ended == ["LOST"]

    stage.play(story)


@pytest.mark.parametrize("make", [connect, KazooClient])
def test_watches_outlive_connections_and_sessions(stage: Stage, make: Any) -> None:
    async def story(zk: Client) -> None:
        values, names, other = asyncio.Queue[Any](), asyncio.Queue[Any](), stage.other

        @zk.DataWatch("/a")
        async def changed(data: bytes, stat: object, event: Any) -> None:
            await values.put((data, event and event.type))

        await zk.ChildrenWatch("/", lambda children: names.put_nowait(sorted(children)))
        assert (await values.get(), names.get_nowait()) == ((None, None), [])
        await other.create("/a", b"1")
        assert (await values.get(), await names.get()) == ((b"1", "CREATED"), ["a"])
        zk.cnxn.host.hang_up()
        await other.set("/a", b"2")
        assert (await values.get())[0] == b"2"
        stage.expire(zk)
        await other.create("/b")
        assert await names.get() == ["a", "b"]
        await other.delete("/a")
        assert (await values.get())[0] is None  # and no call in between, when nothing was new
        assert await names.get() == ["b"]

    stage.play(story, make)


def test_a_watch_stops_when_it_is_told_to(stage: Stage, caplog: pytest.LogCaptureFixture) -> None:
    async def story(zk: Client) -> None:
        calls: list[str] = []
        await zk.create("/a")
        refusing = await zk.DataWatch("/a", lambda data, stat: calls.append("refusing") or False)
        stopped = await zk.DataWatch("/a", lambda data, stat: calls.append("stopped"))
        missing = await zk.ChildrenWatch("/missing", calls.append)
        mortal = await zk.ChildrenWatch("/a", lambda _: calls.append("mortal"), allow_session_lost=False)
        stopped.stop()
        await zk.set("/a", b"1")
        await zk.sync("/")
        stage.expire(zk)
        with pytest.raises(SessionExpiredError):
            await again(zk.exists, "/")
        await zk.restart()
        await zk.create("/a/b")
        await zk.sync("/")
        assert calls == ["refusing", "stopped", "mortal"]
        assert all(watch.stopped for watch in (refusing, stopped, missing, mortal))

    stage.play(story)
    assert "call ensure_path before" in caplog.text


def test_a_watch_goes_on_after_an_error_but_not_without_the_right(
    stage: Stage, caplog: pytest.LogCaptureFixture
) -> None:
    async def story(zk: Client) -> None:
        values = asyncio.Queue[bytes]()
        await zk.create("/secret", acl=[make_digest_acl("alice", "secret", all=True)])
        with pytest.raises(NoAuthError):
            await zk.DataWatch("/secret", print)
        zk.DataWatch("/secret", print)  # nobody awaits this one, so its error is logged

        @zk.DataWatch("/a")
        def changed(data: bytes, stat: object) -> None:
            values.put_nowait(data)
            raise TypeError("my own mistake")

        assert values.empty()  # the first call comes later than in kazoo
        assert await values.get() is None
        await zk.create("/a", b"1")
        assert await values.get() == b"1"

    stage.play(story)
    assert "the DataWatch of /secret has stopped" in caplog.text
    assert "TypeError: my own mistake" in caplog.text


def test_a_patient_watch_returns_the_children_and_their_next_change(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        settling = PatientChildrenWatch(zk, "/", 0).start()
        children, changed = await settling
        assert (children, changed.ready()) == ([], False)
        await zk.create("/a")
        await changed

    stage.play(story)


def test_retry_goes_on_after_a_lost_connection_and_an_expiry(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        zk.cnxn.host.hang_up()
        assert await zk.retry(zk.exists, path="/")
        stage.expire(zk)
        assert await zk.retry(zk.exists, "/")
        with pytest.raises(NoNodeError):
            await zk.retry(zk.get, "/missing")
        await zk.close()
        with pytest.raises(ConnectionClosedError):
            await zk.retry(zk.exists, "/")

    stage.play(story, command_retry={"max_tries": -1, "delay": 0})


def test_retry_can_leave_an_expiry_to_its_caller(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        stage.expire(zk)
        with pytest.raises(SessionExpiredError):
            await zk.retry(zk.exists, "/")
        await stage.other.sync("/")
        assert zk.state is KazooState.LOST

    stage.play(story, command_retry=kazoo.retry.KazooRetry(max_tries=-1, delay=0, ignore_expire=False))


@pytest.mark.parametrize(
    ("settings", "pauses"),
    [
        ({"max_tries": 5, "delay": 10, "max_delay": 30}, [10, 20, 30, 30]),
        ({"max_tries": None, "delay": 1000, "max_delay": 9999, "deadline": 3999}, [1000, 2000]),
        ({"max_tries": None, "interrupt": lambda: True}, [0.1]),
    ],
)
def test_the_pauses_of_a_retry_grow_until_it_gives_up(settings: dict[str, Any], pauses: list[float]) -> None:
    slept: list[float] = []

    async def failing() -> None:
        raise ForceRetryError

    with pytest.raises(RetryFailedError):
        asyncio.run(KazooRetry(**settings, max_jitter=0, sleep_func=slept.append)(failing))
    assert slept == pauses


def test_a_callback_begins_only_after_the_code_that_has_caused_it(kind_of_task: str) -> None:
    queue = CallbackQueue("a listener", logging.getLogger(__name__))
    steps = []

    async def second() -> None:
        steps.append("second")

    async def first() -> None:
        queue.add(second())
        steps.append("first")

    async def story() -> None:
        has_factory = asyncio.get_running_loop().get_task_factory() is not None
        assert has_factory == (kind_of_task == "eager"), "the fixture task_factory has no effect"
        queue.add(first())
        steps.append("queued")
        await queue.task

    asyncio.run(story())
    assert steps == ["queued", "first", "second"]
