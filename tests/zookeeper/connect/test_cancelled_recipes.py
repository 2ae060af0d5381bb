"""Every recipe, cancelled while it begins and while it is held: the task ends without a server, and no node stays."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from itertools import count
from typing import Any

import pytest

from consensus_lab.zookeeper.client import KeeperState
from consensus_lab.zookeeper.connect import Client, KazooClient, connect, connection
from consensus_lab.zookeeper.recipes import barriers, election, locks, membership, queues, semaphore, services
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.zookeeper.connect.cancelling import cancel_during
from tests.zookeeper.connect.stories import Stage, without_server

Work = Callable[[], Awaitable[object]]


async def block(recipe: AbstractAsyncContextManager[Any], work: Work) -> None:
    async with recipe:
        await work()


@asynccontextmanager
async def by_hand(begin: Work, end: Work) -> AsyncIterator[None]:
    await begin()
    try:
        yield
    finally:
        await end()


def lock_by_hand(zk: Client, work: Work) -> Awaitable[None]:
    lock = zk.Lock("/p")
    return block(by_hand(lock.acquire, lock.release), work)


async def element_by_hand(zk: Client, work: Work, end: str) -> None:
    queue = zk.LockingQueue("/p")
    await queue.put(b"")
    await block(by_hand(queue.get, getattr(queue, end)), work)


async def element(zk: Client, work: Work) -> None:
    queue = queues.LockingQueue(zk, "/p")
    await queue.put(b"")
    await queue.work(lambda _: work())


USES: dict[str, Callable[[Client, Work], Any]] = {
    "Lock": lambda zk, work: block(locks.Lock(zk, "/p"), work),
    "Semaphore": lambda zk, work: block(semaphore.Semaphore(zk, "/p"), work),
    "Election": lambda zk, work: election.Election(zk, "/p").run(lambda _: work()),
    "Party": lambda zk, work: block(membership.Party(zk, "/p"), work),
    "DoubleBarrier": lambda zk, work: block(barriers.DoubleBarrier(zk, "/p", 1), work),
    "Barrier": lambda zk, work: block(by_hand(zk.Barrier("/p").create, zk.Barrier("/p").remove), work),
    "LockingQueue.work": element,
    "zk.ReadLock": lambda zk, work: block(zk.ReadLock("/p"), work),
    "zk.Semaphore": lambda zk, work: block(zk.Semaphore("/p"), work),
    "zk.Election": lambda zk, work: zk.Election("/p").run(work),
    "zk.ShallowParty": lambda zk, work: block(zk.ShallowParty("/p"), work),
    "finally release": lock_by_hand,
    "finally give back": partial(element_by_hand, end="release"),
    "finally consume": partial(element_by_hand, end="consume"),
}
every_use = pytest.mark.parametrize("use", USES.values(), ids=USES)


async def left_behind(zk: Client) -> list[str]:
    """The ephemeral nodes of this client, when it has nothing more to do in the background."""
    while rest := set(zk.connection._background):
        await asyncio.wait(rest)
    return list(await zk.get_ephemerals())


async def holding(zk: Client, use: Callable[[Client, Work], Any]) -> asyncio.Task[None]:
    inside = asyncio.Event()

    async def work() -> None:
        inside.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(use(zk, work))
    await inside.wait()
    return task


async def cancel(task: asyncio.Task[Any]) -> None:
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled()


@every_use
def test_no_node_stays_whichever_request_is_cancelled(stage: Stage, use: Callable[[Client, Work], Any]) -> None:
    async def story(zk: Client) -> None:
        for requests in count(1):
            last, task = zk.requests_sent + requests, asyncio.create_task(use(zk, partial(zk.sleep, 0)))
            while zk.requests_sent < last and not task.done():
                await zk.sleep(0)
            if task.done():
                return task.result()
            await cancel(task)
            assert await left_behind(zk) == [], f"at request {requests}"
            await zk.delete("/", recursive=True)
        return None

    stage.play(story)


@every_use
def test_a_cancelled_holder_does_not_wait_for_a_server(stage: Stage, use: Callable[[Client, Work], Any]) -> None:
    async def story(zk: Client) -> None:
        task = await holding(zk, use)
        async with without_server(zk):
            await cancel(task)
        assert await left_behind(zk) == []

    stage.play(story)


def test_nor_for_a_silent_one(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        task, socket = await holding(zk, USES["Lock"]), zk.connection._socket
        assert socket is not None
        socket.transport.pause_reading()
        await cancel(task)
        assert zk.connected
        socket.transport.resume_reading()
        assert await left_behind(zk) == []

    monkeypatch.setattr(connection, "RELEASE_TIMEOUT", 0.01)
    stage.play(story)


@pytest.mark.parametrize("make", [connect, KazooClient])
def test_an_expiry_does_not_hide_that_a_holder_was_cancelled(stage: Stage, make: Any) -> None:
    async def story(zk: Client) -> None:
        task = await holding(zk, USES["zk.ReadLock"])
        zk.cnxn.end(KeeperState.EXPIRED_SESSION)
        await cancel(task)

    stage.play(story, make)


def test_a_member_can_join_again_at_once_after_a_cancelled_call(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        party = zk.Party("/", "a")
        for call, request in (party.join, OpCode.create), (party.leave, OpCode.delete):
            await cancel_during(zk, call(), request)
            assert not party.participating
            await party.join()
            assert len(await left_behind(zk)) == 1
        await cancel_during(zk, party.join(), OpCode.create)  # it was a member before, and stays one
        assert len(await left_behind(zk)) == 1

    stage.play(story)


def test_a_service_is_not_listed_by_a_cancelled_call(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/web")
        instance = services.Instance(zk, "/", "web", "10.0.0.1", 80)
        await cancel_during(zk, instance.register(), OpCode.create)
        assert await left_behind(zk) == []
        await cancel_during(zk, instance.register(), OpCode.create)
        await instance.register()
        await cancel_during(zk, instance.register(), OpCode.create)  # it was listed before, and stays so
        assert len(await left_behind(zk)) == 1

    stage.play(story)
