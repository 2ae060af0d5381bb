"""Every recipe in the states that long use brings: no numbers left, an expired session, a path that was deleted."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from typing import Any

import pytest

from consensus_lab.zookeeper.client import ConnectionLoss, NoNodeError, Transaction, ZookeeperError
from consensus_lab.zookeeper.connect import Client, KazooClient, connect
from consensus_lab.zookeeper.recipes import barriers, coordination, locks, naming, queues, reading, semaphore, services
from consensus_lab.zookeeper.wire.numbers import MAX_INT
from tests.zookeeper.connect.every_recipe import NUMBERED, PATH, USES, WAITS, nothing, settled, waiting
from tests.zookeeper.connect.stories import Stage


def used_up() -> Any:
    return pytest.raises(ZookeeperError, match="sequence numbers are used up")


async def set_counters(stage: Stage, zk: Client, number: int, field: str = "cversion") -> None:
    async def change() -> None:
        changes = stage.server.server.service.core._chain.prep.changes
        for path, node in changes.tree.nodes.items():
            if path.startswith(f"{zk.chroot}/app"):
                setattr(node, field, number)
                node.digest = changes.newest.pop(path, node).digest  # the server keeps a copy of a written node
        # The tree's digest is a running sum. If it lost track of a node, it could drift below 0 and stop the server.
        digests = (changes.newest.get(path, node).digest for path, node in changes.tree.nodes.items() if path)
        assert changes.foreseen == sum(digests)

    await zk.sleep(0)
    await zk.sync("/")
    stage.server.ask(change())


async def new_session(stage: Stage, zk: Client) -> None:
    old = zk.client_id
    stage.expire(zk)
    while zk.client_id in (old, None):
        await zk.retry(zk.sync, "/")


async def clean_away(stage: Stage, top: str = "/app") -> None:
    """Delete a node and all below it at one moment."""
    paths, changes = [top], stage.other.transaction()
    for path in paths:
        paths += [f"{path}/{name}" for name in await stage.other.get_children(path)]
    for path in reversed(paths):
        changes.delete(path)
    assert set(await changes.commit()) == {True}


@pytest.fixture
def play(stage: Stage) -> Callable[[Callable[[Client], Awaitable[None]]], None]:
    return lambda story: stage.play(story, connect, command_retry={"max_tries": None, "delay": 0})


# -- the end of the sequence numbers ---------------------------------------------------------------------------------


@pytest.mark.parametrize("name", USES)
def test_a_recipe_uses_the_last_number_and_refuses_those_after_it(stage: Stage, name: str) -> None:
    async def story(zk: Client) -> None:
        use = USES[name](zk)
        await use()
        await set_counters(stage, zk, MAX_INT - 1)
        await use()
        for number in (MAX_INT, MAX_INT, -MAX_INT + 5):  # Apache's server gives negative ones to a burst of requests
            await set_counters(stage, zk, number)
            nodes = await zk.get_all_children_number("/")
            with used_up() if name.removeprefix("zk.") in NUMBERED else nullcontext():
                await use()
            await settled(zk)
            assert await zk.get_all_children_number("/") == nodes

    stage.play(story)


@pytest.mark.parametrize(
    ("name", "prefix"), [("Queue", "entry-100-"), ("Numbers", "id-"), ("Configuration", "version-")]
)
def test_a_node_that_has_the_repeated_number_is_explained(stage: Stage, name: str, prefix: str) -> None:
    async def story(zk: Client) -> None:
        await zk.create(f"{PATH}/{prefix}{MAX_INT}", makepath=True)
        await set_counters(stage, zk, MAX_INT)
        with used_up():
            await USES[name](zk)()

    stage.play(story)


@pytest.mark.parametrize(("name", "owner", "call"), [("Lock", Client, "create"), ("Queue", Transaction, "commit")])
def test_a_lost_answer_does_not_hide_the_end(
    stage: Stage, monkeypatch: pytest.MonkeyPatch, name: str, owner: type, call: str
) -> None:
    async def lose(*given: Any, **named: Any) -> None:
        monkeypatch.undo()
        await getattr(owner, call)(*given, **named)
        raise ConnectionLoss

    async def story(zk: Client) -> None:
        await zk.ensure_path(PATH)
        await set_counters(stage, zk, MAX_INT)
        monkeypatch.setattr(owner, call, lose)
        with used_up():
            await USES[name](zk)()

    stage.play(story)


def test_a_sighting_counts_across_the_overflow_of_cversion(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        await zk.ensure_path(PATH)
        await set_counters(stage, zk, 2**30 - 1)
        seen = reading.Sighting(await zk.exists(PATH))
        await zk.delete(await zk.create(f"{PATH}/a"))
        assert seen.changes_until(await zk.exists(PATH)) == (0, 1, 1)
        await set_counters(stage, zk, MAX_INT)
        with used_up():
            seen.changes_until(await zk.exists(PATH))

    stage.play(story)


@pytest.mark.parametrize(("name", "node"), [("Counter", PATH), ("LoadBalancer", f"{PATH}/a")])
def test_no_update_is_lost_when_the_version_has_wrapped_to_any(stage: Stage, name: str, node: str) -> None:
    async def story(zk: Client) -> None:
        await zk.ensure_path(node)
        await set_counters(stage, zk, -1, "version")
        await asyncio.gather(*(USES[name](zk)() for _ in range(3)))
        assert (await zk.get(node))[0] == b"3"

    stage.play(story)


# -- an expired session ----------------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("make", [connect, KazooClient])
def test_every_recipe_works_again_in_the_next_session(stage: Stage, make: Any) -> None:
    async def story(zk: Client) -> None:
        uses = [each(zk, f"/app/{name}") for name, each in USES.items()]
        await asyncio.gather(*(use() for use in uses))
        await new_session(stage, zk)
        await asyncio.gather(*(use() for use in uses))

    stage.play(story, make)


@pytest.mark.long
def test_every_wait_ends_with_its_session_and_can_begin_again(stage: Stage, play: Any) -> None:
    async def story(zk: Client) -> None:
        names = [name for name in WAITS if name not in ("Instance", "PatientChildrenWatch")]  # these go on
        waits = [await WAITS[name](zk, stage.other, f"/app/{name}") for name in names]
        for _ in range(2):
            tasks = [await waiting(zk, wait()) for wait in waits]
            await new_session(stage, zk)
            errors = await asyncio.gather(*tasks, return_exceptions=True)
            assert {type(error).__name__ for error in errors} == {"SessionExpiredError"}

    play(story)


@pytest.mark.parametrize("kind", ["Lock", "ReadLock", "WriteLock", "Semaphore"])
def test_what_was_held_in_an_expired_session_is_acquired_anew(stage: Stage, play: Any, kind: str) -> None:
    async def story(zk: Client) -> None:
        mine, theirs = getattr(zk, kind)(PATH), getattr(stage.other, kind.replace("Read", "Write"))(PATH)
        await mine.acquire()
        await new_session(stage, zk)
        async with theirs:
            assert not await mine.acquire(blocking=False)
        assert await mine.acquire(blocking=False)
        assert not await theirs.acquire(blocking=False)

    play(story)


def test_a_task_keeps_its_turn_at_a_shared_lock_object_after_an_expiry(stage: Stage, play: Any) -> None:
    async def story(zk: Client) -> None:
        async def intrude() -> bool:
            return await lock.acquire(blocking=False)

        await asyncio.create_task((lock := zk.Lock(PATH)).acquire())
        await new_session(stage, zk)
        assert not await asyncio.create_task(intrude())

    play(story)


@pytest.mark.parametrize("kind", [locks.Lock, semaphore.Semaphore])
def test_a_lock_of_the_course_asks_for_its_release_after_an_expiry(stage: Stage, play: Any, kind: Any) -> None:
    async def story(zk: Client) -> None:
        await (lock := kind(zk, PATH)).acquire()
        await new_session(stage, zk)
        with pytest.raises(RuntimeError, match="`release` first"):
            await lock.acquire(blocking=False)
        await lock.release()
        assert await lock.acquire(blocking=False)

    play(story)


def test_a_client_that_has_lost_its_round_does_not_wait_for_the_next_to_leave(stage: Stage, play: Any) -> None:
    async def story(zk: Client) -> None:
        mine, theirs = zk.DoubleBarrier(PATH, 2), stage.other.DoubleBarrier(PATH, 2)
        await asyncio.gather(mine.enter(), theirs.enter())
        await new_session(stage, zk)
        await theirs.leave()
        back = await waiting(stage.other, theirs.enter())
        await mine.leave()
        await asyncio.gather(mine.enter(), back)

    play(story)


# -- a path that somebody has deleted --------------------------------------------------------------------------------


@pytest.mark.parametrize("name", USES)
def test_a_recipe_makes_its_path_again(stage: Stage, name: str) -> None:
    async def story(zk: Client) -> None:
        use = USES[name](zk)
        await use()
        await stage.other.delete("/app", recursive=True)
        with pytest.raises(NoNodeError, match="begun again") if name == "Numbers" else nullcontext():
            await use()

    stage.play(story)


GOES_ON = {
    "Queue": lambda zk: zk.Queue(PATH).put(b""),
    "LockingQueue": lambda zk: zk.LockingQueue(PATH).put(b""),
    "Party": lambda zk: zk.Party(PATH).join(),
    "Follower": lambda zk: zk.create(PATH, b"new", makepath=True),
    "Worker": lambda zk: coordination.give_command(zk, PATH, b""),
}


@pytest.mark.parametrize("name", [name for name in WAITS if name not in ("Instance", "PatientChildrenWatch")])
def test_no_wait_hangs_when_its_path_is_deleted(stage: Stage, name: str) -> None:
    async def story(zk: Client) -> None:
        await zk.ensure_path(PATH)
        task = await waiting(zk, (await WAITS[name](zk, stage.other, PATH))())
        await clean_away(stage)
        await GOES_ON.get(name.removeprefix("zk."), nothing)(stage.other)
        has_a_place = "DoubleBarrier" in name or (name in NUMBERED and name not in GOES_ON)
        with pytest.raises(locks.PlaceDeleted) if has_a_place else nullcontext():
            await task

    stage.play(story)


@pytest.mark.parametrize("kind", ["Lock", "Semaphore"])
def test_a_holder_is_told_that_its_node_was_deleted(stage: Stage, caplog: pytest.LogCaptureFixture, kind: str) -> None:
    async def story(zk: Client) -> None:
        async with (lock := getattr(zk, kind)(PATH)):
            await clean_away(stage)
        assert "while this client held it" in caplog.text
        async with lock:
            assert ("fencing" in caplog.text) == (kind == "Lock")

    stage.play(story)


def test_a_waiting_semaphore_writes_its_number_of_leases_again(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        task = await waiting(zk, (await WAITS["Semaphore"](zk, stage.other, PATH))())
        await clean_away(stage, PATH)
        assert await task
        assert (await zk.get(PATH))[0] == b"1"

    stage.play(story)


@pytest.mark.parametrize("kind", [queues.LockingQueue, Client.LockingQueue])
@pytest.mark.parametrize(("top", "end"), [(PATH, "consume"), (PATH, "release"), (f"{PATH}/entries", "consume")])
def test_a_consumer_leaves_a_new_element_of_the_same_name_alone(stage: Stage, kind: Any, top: str, end: str) -> None:
    async def story(zk: Client) -> None:
        mine, theirs = kind(zk, PATH), stage.other.LockingQueue(PATH)
        await mine.put(b"old")
        await mine.get()
        await clean_away(stage, top)
        await theirs.put(b"new")
        taken = await theirs.get(0)
        assert not await getattr(mine, end)()
        assert await theirs.holds_lock() == bool(taken)
        assert (await theirs.size(), await theirs.get(0)) == (1, b"new")

    stage.play(story)


@pytest.mark.parametrize("commands", [1, 3])
def test_a_worker_skips_no_commands_whose_numbers_have_begun_again(stage: Stage, commands: int) -> None:
    async def story(zk: Client) -> None:
        await USES["Worker"](zk)()
        await clean_away(stage, PATH)
        for _ in range(commands):
            await coordination.give_command(zk, PATH, b"")
        worker = coordination.Worker(zk, PATH, f"{PATH}-progress", "w")
        with pytest.raises(NoNodeError, match=f"delete {worker.mine}"):
            await worker.do_next(nothing)
        await zk.delete(worker.mine)
        assert await worker.next_command() == "command-0000000000"

    stage.play(story)


def test_an_instance_stays_registered(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        monkeypatch.setattr(services, "PAUSE", 0)
        task = await waiting(zk, services.Instance(zk, PATH, "web", "a", 80).stay_registered())
        await clean_away(stage)
        while not await services.instances(stage.other, PATH, "web"):
            assert not task.done()
        await zk.close()
        await task

    stage.play(story)


def test_tasks_may_share_numbers(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        numbers = naming.Numbers(zk, PATH)
        assert sorted(await asyncio.gather(*(numbers.next() for _ in range(5)))) == [*range(5)]

    stage.play(story)


def test_a_double_barrier_is_left_when_its_path_is_deleted(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        mine, theirs = barriers.DoubleBarrier(zk, PATH, 2), stage.other.DoubleBarrier(PATH, 2)
        await asyncio.gather(mine.enter(), theirs.enter())
        leaving = await waiting(zk, mine.leave())
        await clean_away(stage)
        await asyncio.gather(leaving, theirs.leave())

    stage.play(story)
