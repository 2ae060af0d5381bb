"""Calls as asyncio's tools take them, a queue that tasks share, and a transaction in a block."""

import asyncio
import gc
import threading
from typing import Any

import pytest

from consensus_lab.zookeeper.client import KeeperState, NoNodeError, SessionExpiredError
from consensus_lab.zookeeper.connect import Client, connect, kazoo_recipes
from consensus_lab.zookeeper.recipes import locks, queues
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.zookeeper.connect.stories import Stage, without_server


def test_a_call_serves_as_a_coroutine_and_as_a_future(stage: Stage) -> None:
    async def story(zk: Any) -> None:
        async with asyncio.TaskGroup() as group:
            made = group.create_task(zk.create("/a", b"1"))
            group.create_task(zk.transaction().create("/b").commit())
        assert made.result() == "/a"
        assert (await asyncio.create_task(zk.get("/a")))[0] == b"1"
        with pytest.raises(NoNodeError):
            await asyncio.create_task(zk.get_async("/none"))
        task = asyncio.create_task(call := zk.get("/a"))
        task.cancel()
        done, _ = await asyncio.wait([task, call, zk.exists("/a"), zk.ensure_path_async("/c")])
        assert sorted(each.cancelled() for each in done) == [False, False, True, True]

    stage.play(story)


def test_a_plain_callback_that_returns_a_call_is_not_taken_for_an_async_one(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.exists("/a", watch=lambda _: zk.exists("/a"))
        zk.add_listener(lambda _: zk.exists("/a"))
        await zk.create("/a")
        async with without_server(zk):
            assert (zk.connection.watchers.task, zk.connection.listeners.task) == (None, None)

    stage.play(story)


def test_the_call_of_another_thread_is_sent_by_the_event_loop(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Any) -> None:
        loop, wake, senders = asyncio.get_running_loop(), zk.connection.wake, set()
        monkeypatch.setattr(zk.connection, "wake", lambda: (senders.add(threading.current_thread()), wake()))
        assert await asyncio.to_thread(lambda: asyncio.run_coroutine_threadsafe(zk.create("/a"), loop).result()) == "/a"
        await asyncio.to_thread(zk.delete, "/a")  # it is sent although nobody awaits it
        while await zk.exists("/a"):
            pass
        assert senders == {threading.current_thread()}

    stage.play(story)


def test_a_block_does_not_commit_again_what_was_committed_in_it(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        async with zk.transaction() as changes:
            assert not changes.create("/job-", sequence=True).committed
            results = await changes.commit()
        assert await zk.get_children("/") == ["job-0000000000"]
        assert (changes.committed, changes.results) == (True, results)
        with pytest.raises(ValueError, match="after `commit`"):  # noqa: PT012
            async with zk.transaction() as changes:
                sent = changes.create("/a").commit()
                changes.create("/late")
        assert (await sent, await zk.exists("/late")) == (["/a"], None)

    stage.play(story)


def test_tasks_that_share_a_locking_queue_each_consume_their_own_element(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        queue, both = zk.LockingQueue("/q"), asyncio.Barrier(2)

        async def worker() -> None:
            element = await asyncio.create_task(queue.get())  # as `wait_for` does
            await both.wait()
            assert await asyncio.create_task(queue.consume() if element == b"a" else queue.release())
            assert not await queue.release()

        await queue.put_all([b"a", b"b"])
        await asyncio.gather(worker(), worker())
        assert (await queue.size(), await zk.get_ephemerals()) == (1, ())
        await queue.put(b"c")
        assert await asyncio.gather(queue.get(), queue.get()) == [b"b", b"b"]

    stage.play(story)


def test_another_task_can_consume_an_element_if_it_is_clear_which(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        queue = zk.LockingQueue("/q")

        async def call(name: str) -> Any:
            return await getattr(queue, name)()

        await queue.put_all([b"a", b"b", b"c"])
        assert [await asyncio.create_task(call(name)) for name in ("get", "get", "consume")] == [b"a", b"a", True]
        assert sorted(await asyncio.gather(call("get"), call("get"))) == [b"b", b"c"]
        with pytest.raises(RuntimeError, match="task that has called `get`"):
            await queue.consume()

    stage.play(story)


def test_the_locking_queue_of_the_course_refuses_a_second_task(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        queue = queues.LockingQueue(zk, "/q")

        async def meanwhile(element: bytes) -> None:
            with pytest.raises(RuntimeError, match="a LockingQueue of its own"):
                await asyncio.create_task(queue.work(zk.sync))

        await queue.put_all([b"a", b"b"])
        await queue.work(meanwhile)
        first, second = await asyncio.gather(queue.get(0), queue.get(0), return_exceptions=True)
        assert (first, type(second)) == (b"b", RuntimeError)

    stage.play(story)


def test_an_expiry_during_a_write_names_the_recipe_and_the_doubt(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        adding = asyncio.create_task(zk.Counter("/n").add(1))
        while not any(packet.type == OpCode.multi for packet in zk.cnxn.pending_queue):
            await zk.sleep(0)
        zk.cnxn.end(KeeperState.EXPIRED_SESSION)
        with pytest.raises(SessionExpiredError, match=r"^/n: the write may have been done, or not"):
            await adding

    stage.play(story)


def test_a_lock_that_times_out_without_a_server_says_so(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        assert zk.read_only is False
        async with without_server(zk):
            for lock in zk.Lock("/p"), locks.Lock(zk, "/p"):
                with pytest.raises(locks.LockTimeout, match="no server is connected"):
                    await lock.acquire(timeout=0.01)

    monkeypatch.setattr(kazoo_recipes, "FIRST_TRY_TIMEOUT", 0.01)
    stage.play(story)


@pytest.mark.long
def test_closing_a_client_does_not_hide_the_error_that_ended_its_task(monkeypatch: pytest.MonkeyPatch) -> None:
    """asyncio logs an error that nobody has retrieved, unless somebody has called `cancel` on the failed task."""
    logged: list[str] = []

    async def open_and_close() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda _, context: logged.append(str(context["exception"])))
        has_failed = asyncio.Event()

        async def fail(*_: object) -> None:
            has_failed.set()
            raise RuntimeError("a bug in the client")

        connection = connect("127.0.0.1:1").connection  # nothing is sent, because `fail` replaces all that would
        monkeypatch.setattr(type(connection), "_run", fail)
        connection.begin()
        await has_failed.wait()
        await connection.stop(asyncio.current_task())

    asyncio.run(open_and_close())
    gc.collect()  # asyncio logs the error when the task is freed
    assert logged == ["a bug in the client"]
