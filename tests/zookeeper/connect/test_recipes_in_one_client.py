"""Recipes in a program with several tasks: many run in one client at once, and some are cancelled."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import Any
from unittest.mock import patch

import pytest

from consensus_lab.zookeeper.client import EventType, KeeperState, NoNodeError, Watcher, ZooKeeper
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.barriers import DoubleBarrier
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.locks import HerdLock, Lock
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.recipes.services import Instance, instances
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.patience import PATIENCE
from tests.zookeeper.connect.cancelling import cancel_during
from tests.zookeeper.serve.serving import Running, serving


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, kind_of_task: str) -> Iterator[Running]:
    with serving(tmp_path_factory.mktemp("tasks")) as running:
        yield running


@pytest.fixture
def play(server: Running, request: pytest.FixtureRequest) -> Callable[..., None]:
    """Runs a story with two clients below a node of its own."""

    def run(story: Callable[[ZooKeeper, ZooKeeper], Awaitable[None]]) -> None:
        async def both() -> None:
            async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{server.port}") as root:
                folder = await root.create("/test-", sequence=True)
                for name in ("lock", "queue/entries", "queue/taken", "party", "barrier", "config"):
                    await root.ensure_path(f"{folder}/{name}")
                here = f"127.0.0.1:{server.port}{folder}"
                async with connect(here) as zk, connect(here) as other:
                    await story(zk, other)

        asyncio.run(both())

    return run


async def has_children(zk: ZooKeeper, path: str, number: int) -> None:
    while len(await zk.get_children(path)) != number:
        pass


def test_elements_that_are_added_at_once_are_all_added(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        queue = Queue(zk, "/queue")
        await asyncio.gather(*(queue.put(bytes([number])) for number in range(10)))
        assert sorted([await queue.get() for _ in range(10)]) == [bytes([number]) for number in range(10)]

    play(story)


def test_two_consumers_of_one_client_do_not_take_the_same_element(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        queues = [LockingQueue(zk, "/queue") for _ in range(2)]
        for element in (b"1", b"2"):
            await queues[0].put(element)
        assert sorted(await asyncio.gather(*(queue.get() for queue in queues))) == [b"1", b"2"]

    play(story)


def test_a_cancelled_task_leaves_its_watcher_to_the_others(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        async def wait() -> EventType:
            return (await changed).type

        changed = Watcher()
        await zk.exists("/lock", watch=changed)
        impatient, patient = (asyncio.create_task(wait()) for _ in range(2))
        await zk.sync("/")  # now both wait
        impatient.cancel()
        await other.set("/lock", b"1")
        assert await patient is EventType.CHANGED

    play(story)


def test_one_client_can_have_several_members_and_services(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        members = [Party(zk, "/party", name) for name in ("a", "b")]
        for member in members:
            await member.join()
        assert await members[0].members() == {"a", "b"}
        await members[0].leave()
        assert await members[0].members() == {"b"}
        for port in (80, 81):
            await Instance(zk, "/services", "web", "10.0.0.1", port).register()
        assert {each["port"] for each in await instances(other, "/services", "web")} == {80, 81}

    play(story)


def test_a_member_that_joins_again_in_a_new_session_has_a_node_of_that_session(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        party = Party(zk, "/party", "a")
        await party.join()
        before = party.mine
        await zk.restart()
        await party.join()
        assert party.mine != before
        stat = await zk.exists(party.mine)
        assert stat is not None
        assert zk.client_id is not None
        assert stat.owner_session_id == zk.client_id[0]

    play(story)


@pytest.mark.parametrize("kind", [Lock, HerdLock])
def test_a_cancelled_client_does_not_keep_its_place_in_line(play: Callable[..., None], kind: type[Lock]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        async with kind(other, "/lock"):
            waiting = asyncio.create_task(kind(zk, "/lock").__aenter__())
            await has_children(other, "/lock", 2)
            waiting.cancel()
            await has_children(other, "/lock", 1)
            await cancel_during(zk, kind(zk, "/lock").__aenter__(), OpCode.create)
            await zk.sync("/")
        async with kind(other, "/lock"):
            pass

    play(story)


@pytest.mark.parametrize("kind", [Lock, HerdLock])
def test_a_client_whose_place_in_line_is_deleted_does_not_get_the_lock(
    play: Callable[..., None], kind: type[Lock]
) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        waits = kind(zk, "/lock")
        async with kind(other, "/lock"):
            waiting = asyncio.create_task(waits.__aenter__())
            await has_children(other, "/lock", 2)
            await zk.sync("/")  # its answer is here, and `mine` is known
            await other.delete(f"/lock/{waits.mine}")
        with pytest.raises(NoNodeError):
            await waiting

    play(story)


def test_tasks_that_share_one_lock_object_are_told_to_use_their_own(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        lock = Lock(zk, "/lock")
        async with lock:
            with pytest.raises(RuntimeError, match=r"`release` first\. Give each other task a Lock of its own"):
                await asyncio.create_task(lock.__aenter__())
        async with lock:  # one after the other is fine
            pass

    play(story)


def test_a_service_is_not_listed_again_after_its_client_is_closed(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        staying = asyncio.create_task(Instance(zk, "/services", "web", "10.0.0.1", 80).stay_registered())
        while not await instances(other, "/services", "web"):
            pass
        await zk.close()
        await staying
        assert await instances(other, "/services", "web") == []

    play(story)


def test_all_services_of_a_client_are_listed_again_after_its_session_has_expired(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        async def owners() -> list[int]:
            names = await other.get_children("/services/web")
            stats = [await other.exists(f"/services/web/{name}") for name in names]
            return [stat.owner_session_id for stat in stats if stat is not None]

        services = [Instance(zk, "/services", "web", "10.0.0.1", port) for port in (80, 81)]
        staying = [asyncio.create_task(service.stay_registered()) for service in services]
        while len(await instances(other, "/services", "web")) != 2:
            pass
        zk.cnxn.end(KeeperState.EXPIRED_SESSION)
        while zk.client_id is None or (await owners()).count(zk.client_id[0]) != 2:
            await zk.sleep(0)
        await zk.close()
        await asyncio.gather(*staying)

    play(story)


def test_an_element_is_put_back_before_its_client_is_closed(play: Callable[..., None], server: Running) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        await Queue(other, "/queue").put(b"1")
        async with connect(f"127.0.0.1:{server.port}{zk.cnxn.chroot}") as consumer:
            await cancel_during(consumer, Queue(consumer, "/queue").get(), OpCode.multi)
        assert await Queue(other, "/queue").get() == b"1"

    play(story)


def test_an_element_is_not_lost_with_a_cancelled_consumer(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        await Queue(zk, "/queue").put(b"1")
        await cancel_during(zk, Queue(zk, "/queue").get(), OpCode.multi)
        assert await Queue(other, "/queue").get() == b"1"
        await Queue(zk, "/queue").put(b"2")
        await cancel_during(zk, Queue(zk, "/queue").get(), OpCode.delete)
        assert await Queue(other, "/queue").get() == b"2"
        await LockingQueue(zk, "/queue").put(b"3")
        await cancel_during(zk, LockingQueue(zk, "/queue").get(), OpCode.create)
        assert await LockingQueue(other, "/queue").get() == b"3"

    play(story)


def test_another_consumer_gets_the_element_if_the_work_fails(play: Callable[..., None]) -> None:
    async def fail(element: bytes) -> None:
        raise ValueError(element)

    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        await LockingQueue(zk, "/queue").put(b"1")
        with pytest.raises(ValueError, match="1"):
            await LockingQueue(zk, "/queue").work(fail)
        assert await LockingQueue(other, "/queue").get() == b"1"

    play(story)


def test_a_barrier_can_be_used_again_after_the_last_client_has_crashed(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        last, first = sorted((DoubleBarrier(each, "/barrier", 2) for each in (zk, other)), key=lambda each: each.mine)
        await asyncio.gather(last.enter(), first.enter())
        leaving = asyncio.create_task(first.leave())
        await has_children(first.zk, "/barrier", 2)  # the last client, and `ready`
        await last.zk.close()
        await leaving
        assert await first.zk.get_children("/barrier") == []

    play(story)


def test_clients_that_publish_at_once_keep_the_current_configuration(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        publishing = asyncio.create_task(Configuration(zk, "/config").publish({"a": b"1"}))
        while not any(packet.type == OpCode.multi for packet in zk.cnxn.pending_queue):
            await zk.sleep(0)
        begun = [other.create("/config/version-", sequence=True) for _ in range(2)]  # others begin to publish
        await publishing
        for each in begun:
            await each
        assert await Configuration(other, "/config").read() == {"a": b"1"}
        for version in (b"2", b"3", b"4"):
            await Configuration(zk, "/config").publish({"a": version})
        assert await Configuration(other, "/config").read() == {"a": b"4"}
        assert len(await zk.get_children("/config")) == 2

    play(story)


@pytest.mark.parametrize("parts", [{}, {"a": b"slow"}], ids=["empty", "one part"])
def test_a_slow_publisher_begins_again_if_its_version_is_deleted(
    play: Callable[..., None], parts: dict[str, bytes]
) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        create, overtaking = zk.create, [b"1", b"2"]

        async def create_and_be_overtaken(path: str, **options: Any) -> str:
            folder = await create(path, **options)
            while overtaking:
                await Configuration(other, "/config").publish({"a": overtaking.pop(0)})
            return folder

        with patch.object(zk, "create", create_and_be_overtaken):
            await Configuration(zk, "/config").publish(parts)
        assert not await zk.exists("/config/version-0000000000")
        assert await Configuration(other, "/config").read() == parts

    play(story)


def test_a_client_can_try_again_to_enter_a_barrier(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        barriers = [DoubleBarrier(each, "/barrier", 2) for each in (zk, other)]
        await cancel_during(zk, barriers[0].enter(), OpCode.get_children)
        again = asyncio.create_task(barriers[0].enter())
        for _ in range(3):  # it looks for `ready`, creates its node, and counts
            await zk.sync("/")
        assert len(await other.get_children("/barrier")) == 1
        await asyncio.gather(again, barriers[1].enter())

    play(story)


def test_a_client_that_gives_up_at_a_barrier_does_not_count(play: Callable[..., None]) -> None:
    async def story(zk: ZooKeeper, other: ZooKeeper) -> None:
        waiting = asyncio.create_task(DoubleBarrier(zk, "/barrier", 2).enter())
        await has_children(other, "/barrier", 1)
        waiting.cancel()
        await has_children(other, "/barrier", 0)
        barriers = [DoubleBarrier(each, "/barrier", 2) for each in (zk, other)]
        await asyncio.gather(*(barrier.enter() for barrier in barriers))
        leaving = asyncio.create_task(min(barriers, key=lambda each: each.mine).leave())
        await zk.sync("/")
        leaving.cancel()
        await max(barriers, key=lambda each: each.mine).leave()
        await has_children(other, "/barrier", 0)

    play(story)
