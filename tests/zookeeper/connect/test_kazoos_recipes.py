"""`zk.Lock(...)` and the like behave as kazoo's recipes, but for the differences that the client's page lists."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
from kazoo.exceptions import CancelledError, LockTimeout

from consensus_lab.zookeeper.client import NoChildrenForEphemeralsError, SessionExpiredError, Watcher
from consensus_lab.zookeeper.connect import Client, KazooClient
from consensus_lab.zookeeper.recipes import queues
from tests.patience import PATIENCE
from tests.zookeeper.connect.stories import Stage
from tests.zookeeper.serve.apache import reserved_port

LINES = {"Lock": "/p", "Semaphore": "/p-__lock__"}
"""Where the clients of a recipe on /p wait."""
both = pytest.mark.parametrize("kind", LINES)


async def until_children(zk: Client, path: str, count: int) -> list[str]:
    while len(names := await zk.get_children(path, changed := Watcher())) != count:
        await changed
    return names


async def behind_another(stage: Stage, kind: str, waiter: Any) -> tuple[Any, asyncio.Task[bool]]:
    """The other client's recipe, which it holds, and the task of this one when that stands in line."""
    holder = getattr(stage.other, kind)("/p")
    await holder.acquire()
    waiting = asyncio.create_task(waiter.acquire())
    await until_children(stage.other, LINES[kind], 2 if kind == "Lock" else 1)
    return holder, waiting


def test_the_leaders_function_gets_only_its_own_arguments(stage: Stage) -> None:
    led = []

    async def lead(name: str, port: int = 80) -> None:
        led.append((name, port))

    async def story(zk: Client) -> None:
        election = zk.Election("/p", "a")
        await election.run(lead, "web")
        await election.run(func=lambda: led.append((election.lock.is_acquired, asyncio.current_task())))
        assert led == [("web", 80), (True, asyncio.current_task())]
        with pytest.raises(ValueError, match="leader's function"):
            await election.run("lead")

    stage.play(story)


def test_a_cancelled_election_returns_without_leading(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        election = zk.Election("/p", "second")
        async with stage.other.Lock("/p", "first"):
            running = asyncio.create_task(election.run(pytest.fail))
            await until_children(zk, "/p", 2)
            election.cancel()
            assert await running is None
            await until_children(zk, "/p", 1)
            assert await election.contenders() == ["first"]

    stage.play(story)


def test_queues_get_as_kazoos_and_those_of_the_course_as_before(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        assert await zk.Queue("/plain").get() is None
        queue, ours = zk.LockingQueue("/p"), queues.LockingQueue(zk, "/p")
        await queue.put_all([b"1", b"2", b"3", b"4"])
        assert [await queue.get(), await queue.get(), await ours.get(), await ours.get()] == [b"1", b"1", b"2", b"3"]
        assert await queue.consume()
        assert await queue.get() == b"4"

    stage.play(story)


def test_a_counter_is_read_in_both_ways_and_knows_its_last_change(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        counter = zk.Counter("/p", default=0.1)
        assert (await counter.value, counter.pre_value, counter.post_value) == (0.1, None, None)
        await counter.add(2)
        assert (await counter.value(), counter.pre_value, counter.post_value) == (2.1, 0.1, 2.1)

    stage.play(story)


@pytest.mark.parametrize("kind", ["Party", "ShallowParty"])
def test_a_party_counts_members_with_the_same_identifier(stage: Stage, kind: str) -> None:
    async def story(zk: Client) -> None:
        parties = [getattr(zk, kind)("/p", name) for name in ("a-1", "a-1", None)]
        for party in parties:
            await party.join()
        assert (sorted([each async for each in party]), party.participating) == (["", "a-1", "a-1"], True)
        assert (await party.leave(), party.participating, await party.size()) == (True, False, 2)

    stage.play(story)


@both
def test_tasks_that_share_an_object_take_turns(stage: Stage, kind: str) -> None:
    async def story(zk: Client) -> None:
        shared, steps = getattr(zk, kind)("/p"), []

        async def work() -> None:
            async with shared:
                steps.append("in")
                await zk.sync("/")
                steps.append("out")

        await asyncio.gather(work(), work(), work())
        assert steps == ["in", "out"] * 3
        assert await zk.get_children("/p") == []

    stage.play(story)


def test_a_second_acquire_ends_as_in_kazoo(stage: Stage, caplog: pytest.LogCaptureFixture) -> None:
    async def story(zk: Client) -> None:
        lock, semaphore = zk.Lock("/p"), zk.Semaphore("/s", "me")
        assert [await lock.acquire(), await lock.acquire(False), await lock.acquire(timeout=0.01)] == [1, 0, 0]
        releasing = asyncio.Task(lock.release())  # It must not begin until `acquire` waits, even on an eager loop.
        assert await lock.acquire()
        assert await releasing
        assert [await semaphore.acquire(), await semaphore.acquire(), await semaphore.lease_holders()] == [1, 1, ["me"]]
        assert [await semaphore.release(), await semaphore.release()] == [True, False]

    stage.play(story)
    assert "write `await lock.release()` before" in caplog.text


@both
def test_a_wait_that_is_cancelled_or_too_long_leaves_no_node(stage: Stage, kind: str) -> None:
    async def story(zk: Client) -> None:
        waiter = getattr(zk, kind)("/p")
        holder, waiting = await behind_another(stage, kind, waiter)
        waiter.cancel()
        with pytest.raises(CancelledError):
            await waiting
        for seconds in 0.01, 0:
            with pytest.raises(LockTimeout):
                await waiter.acquire(timeout=seconds)
        await holder.release()
        for path in "/p", LINES[kind]:
            await until_children(zk, path, 0)
        assert await waiter.acquire(blocking=False)

    stage.play(story)


def test_even_the_shortest_timeout_gets_what_is_free(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        await zk.LockingQueue("/q").put(b"")
        assert await zk.LockingQueue("/q").get(1e-9) == b""
        assert await zk.Barrier("/b").wait(1e-9)
        assert await zk.Lock("/l").acquire(timeout=1e-9)
        assert await zk.Semaphore("/s").acquire(timeout=1e-9)

    monkeypatch.setattr("consensus_lab.zookeeper.connect.kazoo_recipes.FIRST_TRY_TIMEOUT", PATIENCE)
    stage.play(story)


def test_a_timeout_also_ends_a_call_without_a_connection(stage: Stage, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(zk: Client) -> None:
        with reserved_port() as port:
            zk.set_hosts(f"127.0.0.1:{port}{zk.chroot}")
            zk.cnxn.host.hang_up()
            assert (await zk.LockingQueue("/q").get(0.01), await zk.Barrier("/b").wait(0.01)) == (None, False)
            with pytest.raises(LockTimeout):
                await zk.Lock("/l").acquire(timeout=0.01)
            await zk.close()

    monkeypatch.setattr("consensus_lab.zookeeper.connect.kazoo_recipes.FIRST_TRY_TIMEOUT", 0.02)
    stage.play(story)


@both
def test_on_a_kazoo_client_a_wait_outlasts_an_expiry(stage: Stage, kind: str) -> None:
    async def story(zk: Client) -> None:
        waiter = getattr(zk, kind)("/p")
        holder, waiting = await behind_another(stage, kind, waiter)
        stage.expire(zk)
        await holder.release()
        assert await waiting
        [name] = await zk.get_children("/p")
        assert (await zk.get(f"/p/{name}"))[1].ephemeralOwner == zk.client_id[0]
        stage.expire(zk)
        assert await waiter.release()

    stage.play(story, KazooClient)


@both
def test_on_a_client_of_connect_it_ends_and_says_what_to_write(stage: Stage, kind: str) -> None:
    async def story(zk: Client) -> None:
        waiter = getattr(zk, kind)("/p")
        holder, waiting = await behind_another(stage, kind, waiter)
        stage.expire(zk)
        with pytest.raises(SessionExpiredError, match=r"the wait for /p has ended: .* `await zk.restart\(\)`"):
            await waiting
        await holder.release()
        await zk.restart()
        assert await waiter.acquire()

    stage.play(story)


def test_an_element_is_no_longer_held_after_an_expiry(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        queue = zk.LockingQueue("/p")
        await queue.put(b"1")
        await queue.get()
        stage.expire(zk)
        assert [await queue.holds_lock(), await queue.consume(), await queue.get()] == [False, False, b"1"]

    stage.play(story, KazooClient)


def test_a_lock_whose_place_is_deleted_stands_in_line_again(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        holder, waiting = await behind_another(stage, "Lock", zk.Lock("/p"))
        [place] = set(await zk.get_children("/p")) - {holder.node}
        await zk.delete(f"/p/{place}")
        await holder.release()
        assert await waiting

    stage.play(story)


@pytest.mark.parametrize(
    "write",
    [
        lambda zk: zk.Counter("/p").add(1),
        lambda zk: zk.Queue("/p").put(b""),
        lambda zk: zk.Queue("/p").get(),
        lambda zk: zk.DoubleBarrier("/b", 2).enter(),
    ],
)
def test_what_must_not_be_done_twice_is_not_repeated_in_a_new_session(stage: Stage, write: Any) -> None:
    async def story(zk: Client) -> None:
        zk.cnxn.end(type(zk.client_state).EXPIRED_SESSION)
        with pytest.raises(SessionExpiredError):
            await write(zk)
        assert await zk.Queue("/p").size() == 0

    stage.play(story, KazooClient)


@pytest.mark.parametrize(
    ("call", "error", "sentence"),
    [
        (lambda zk: zk.Lock("/p").acquire(ephemeral=False), ValueError, "leave out `ephemeral`"),
        (lambda zk: zk.Lock("/p").acquire(timeout="1"), TypeError, "number of seconds.* not '1'"),
        (lambda zk: zk.Barrier("/p").wait("1"), TypeError, "number of seconds.* not '1'"),
        (lambda zk: zk.Counter("/p").add("1"), TypeError, r"write `int\('1'\)`"),
        (lambda zk: zk.Semaphore("/two", max_leases=3).acquire(), ValueError, "write `max_leases=2`"),
        (lambda zk: zk.Semaphore("/p", max_leases=0), ValueError, "such as 2, not 0"),
        (lambda zk: zk.ShallowParty("/p", "a/b"), ValueError, "use a Party"),
        (lambda zk: zk.DoubleBarrier("/two/p", 1).enter(), NoChildrenForEphemeralsError, "/two/p"),
    ],
)
def test_a_call_that_cannot_work_raises(stage: Stage, call: Any, error: type[Exception], sentence: str) -> None:
    async def story(zk: Client) -> None:
        await zk.create("/two", b"2", ephemeral=True)
        with pytest.raises(error, match=sentence):
            await call(zk)

    stage.play(story)


USES: list[Callable[[Any], object]] = [bool, list, "{}".format, lambda x: x == 0, lambda x: x > 0, lambda x: x + 1]


def test_a_result_that_was_not_awaited_cannot_be_used(stage: Stage) -> None:
    async def story(zk: Client) -> None:
        calls = [zk.Lock("/p").acquire(blocking=False), zk.Barrier("/b").wait(), zk.Queue("/q").get()]
        calls += [zk.Semaphore("/s").acquire(), zk.Party("/m").leave(), zk.retry(zk.get, "/")]
        for call in (*calls, zk.Counter("/c").value):
            for use in USES:
                with pytest.raises(TypeError, match="write `await"):
                    use(call)
            await call

    stage.play(story)


@pytest.mark.parametrize(
    ("mistake", "sentence"),
    [
        (lambda zk: len(zk.Party("/p")), r"await party.size\(\)"),
        (lambda zk: bool(zk.Queue("/p")), r"await queue.size\(\)"),
        (lambda zk: "a" in zk.Party("/p"), r"'a' in await party.members\(\)"),
        (lambda zk: [*zk.ShallowParty("/p")], "async for member in party"),
        (lambda zk: zk.Counter("/p") + 2, r"await counter.add\(2\)"),
    ],
)
def test_what_cannot_be_awaited_says_what_to_write(mistake: Any, sentence: str) -> None:
    with pytest.raises(TypeError, match=sentence):
        mistake(KazooClient("127.0.0.1:1"))
