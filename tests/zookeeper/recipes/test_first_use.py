"""What a user of kazoo tries first: a new path, few rights, kazoo's arguments. What cannot work fails, and says why."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from typing import Any
from unittest.mock import patch

import pytest

from consensus_lab.zookeeper.client import (
    ACL,
    READ_ACL_UNSAFE,
    ConnectionLoss,
    Id,
    NoAuthError,
    NoNodeError,
    Perms,
    Watcher,
    ZooKeeper,
    ZookeeperError,
)
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.configuration import Configuration, Follower
from consensus_lab.zookeeper.recipes.coordination import Worker, give_command
from consensus_lab.zookeeper.recipes.election import Election
from consensus_lab.zookeeper.recipes.locks import HerdLock, Lock, LockTimeout, ReadLock, WriteLock
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.recipes.naming import Counter, Numbers
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.recipes.reading import Reader
from consensus_lab.zookeeper.recipes.services import LoadBalancer
from consensus_lab.zookeeper.wire.opcodes import OpCode
from tests.patience import PATIENCE
from tests.zookeeper.recipes.taught import solution
from tests.zookeeper.serve.serving import serving

Story = Callable[[ZooKeeper], Awaitable[None]]
MOMENT = 0.001
"""A timeout for something that never comes."""


@pytest.fixture(scope="module")
def play(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[Story], None]]:
    """Runs a story with a client below a node of its own."""

    async def run(story: Story) -> None:
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{server.port}") as root:
            folder = await root.create("/test-", sequence=True)
            async with connect(f"127.0.0.1:{server.port}{folder}") as zk:
                await story(zk)

    with serving(tmp_path_factory.mktemp("first-use")) as server:
        yield lambda story: asyncio.run(run(story))


async def use_each(zk: ZooKeeper, at: Callable[[str], str]) -> None:
    """Use the recipes that kazoo has, too. `at` gives each its path."""
    for kind in (Lock, ReadLock, WriteLock, HerdLock, Election):
        async with kind(zk, at("lock"), "me") as token:
            assert token >= 0
    async with DoubleBarrier(zk, at("double"), num_clients=1, identifier="me"), Party(zk, at("party"), "me") as party:
        assert await party.members() == {"me"}
    for queue in (Queue(zk, at("queue")), LockingQueue(zk, at("work"))):
        await queue.put(b"1")
        assert (await queue.size(), await queue.get()) == (1, b"1")
    assert await queue.consume()
    assert await Counter(zk, at("counter"), default=10).add(1) == 11


@pytest.mark.parametrize("spelling", ["/new/{}", "new/{}/"])
def test_recipes_work_on_a_path_that_does_not_exist(play: Any, spelling: str) -> None:
    async def story(zk: ZooKeeper) -> None:
        await use_each(zk, spelling.format)
        barrier = Barrier(zk, spelling.format("a/barrier"))
        await barrier.create()
        assert [await barrier.remove(), await barrier.remove(), await barrier.wait()] == [True, False, True]
        assert await Numbers(zk, spelling.format("ids")).next() == 0
        assert await Reader(zk, spelling.format("none")).certain() == b""
        assert await Counter(zk, spelling.format("none"), 3).value() == 3

    play(story)


def test_those_who_wait_at_a_missing_path_hear_of_the_first_write(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        changed = Watcher()
        assert await Configuration(zk, "/a/config").read(watch=changed) == {}
        waiting = asyncio.gather(
            *(Queue(zk, "/b/queue").get(), LockingQueue(zk, "/c/work").get(), Follower(zk, "/d").newer(b"")),
            *(Party(zk, "/e/party").changes(frozenset()), Worker(zk, "/f/commands", "/g", "w").next_command()),
        )
        for _ in range(6):
            await zk.sync("/")
        assert await zk.get_children("/") == []  # to wait, a client needs no right to write
        await Configuration(zk, "/a/config").publish({"a": b"1"})
        await Queue(zk, "/b/queue").put(b"1")
        await LockingQueue(zk, "/c/work").put(b"2")
        await zk.create("/d", b"3")
        await Party(zk, "/e/party", "me").join()
        await give_command(zk, "/f/commands", b"copy")
        await changed
        assert await waiting == [b"1", b"2", b"3", ({"me"}, set()), "command-0000000000"]

    play(story)


def only(perms: int) -> list[ACL]:
    return [ACL(perms, Id("world", "anyone"))]


def test_recipes_need_no_rights_outside_their_own_nodes(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        for name in ("lock", "double", "party", "queue", "work/entries", "work/taken"):
            await zk.ensure_path(f"/{name}")
            await zk.set_acls(f"/{name}", only(Perms.READ | Perms.CREATE | Perms.DELETE))
        await zk.create("/counter", acl=only(Perms.READ | Perms.WRITE))
        for path in ("/work", "/"):
            await zk.set_acls(path, READ_ACL_UNSAFE)
        await use_each(zk, "/{}".format)
        for refused in (Lock(zk, "/other").acquire(), Queue(zk, "/work").put(b"1"), Counter(zk, "/work").add(1)):
            with pytest.raises(NoAuthError):
                await refused

    play(story)


def test_the_lessons_counter_says_why_its_receipt_was_refused(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        await zk.create("/counter")
        await zk.set_acls("/", READ_ACL_UNSAFE)
        with pytest.raises(NoAuthError):
            await solution("07_znodes", "Increment")(zk, "/counter").add(1)

    play(story)


async def with_lost_answer(zk: ZooKeeper, call: Awaitable[Any], transactions: int) -> Any:
    """Lose the answer to this transaction of the call, counted from 1."""
    submit, sent = zk._submit, []

    async def lost(packet: Any) -> None:
        await submit(packet)
        raise ConnectionLoss

    def losing(packet: Any) -> Any:
        if packet.type == OpCode.multi:
            sent.append(packet)
            if len(sent) == transactions:
                return lost(packet)
        return submit(packet)

    with patch.object(zk, "_submit", losing):
        result = await call
    assert len(sent) >= transactions
    return result


def test_a_receipt_goes_where_it_may_and_is_never_taken_for_an_element(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        for name in ("queue", "counter"):
            await zk.create(f"/{name}")
        await zk.set_acls("/", READ_ACL_UNSAFE)
        assert await with_lost_answer(zk, Counter(zk, "/counter").add(1), 2) == 1
        assert await Counter(zk, "/counter").value() == 1
        with pytest.raises(ConnectionLoss, match=r"may have been done, or not.*the right to create a receipt"):
            await with_lost_answer(zk, Queue(zk, "/queue").put(b"1"), 2)
        _, stat = await zk.get("/queue")
        assert (stat.numChildren, stat.cversion) == (1, 1)  # no other child has come and gone

    play(story)


@pytest.mark.long
def test_an_element_that_is_too_large_is_refused(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        queue = Queue(zk, "/queue")
        with pytest.raises(ZookeeperError, match=r"jute\.maxbuffer"):
            await queue.put(bytes(1_100_000))
        await queue.put(b"1")
        assert [await queue.poll(), await queue.poll()] == [b"1", None]

    play(story)


def test_a_recipe_says_so_if_its_nodes_are_deleted(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        await Configuration(zk, "/config").publish({"a": b"1"})
        await zk.delete("/config/version-0000000000", recursive=True)
        with pytest.raises(NoNodeError, match="deleted the current version"):
            await Configuration(zk, "/config").read()
        with pytest.raises(NoNodeError, match="no server is listed"):
            await LoadBalancer(zk, "/loads").take()
        holder, waiter = Lock(zk, "/lock"), Lock(zk, "/lock")
        await holder.acquire()
        waiting = asyncio.create_task(waiter.acquire())
        while not waiter.mine:
            await zk.sync("/")
        await zk.transaction().delete(f"/lock/{holder.mine}").delete(f"/lock/{waiter.mine}").delete("/lock").commit()
        with pytest.raises(NoNodeError, match="deleted this client's place in line"):
            await waiting

    play(story)


def test_a_lock_takes_kazoos_arguments(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        holder, other = Lock(zk, "/lock", "holder"), Lock(zk, "/lock", identifier="other")
        assert (await holder.acquire(timeout=PATIENCE), holder.is_acquired) == (True, True)
        assert not await other.acquire(blocking=False)
        for timeout in (0, MOMENT):
            with pytest.raises(LockTimeout, match="/lock was not free"):
                await other.acquire(timeout=timeout)
        while await other.contenders() != ["holder"]:  # a cancelled `create` is cleaned up in the background
            pass
        assert [await other.release(), await holder.release(), await holder.release()] == [False, True, False]
        await zk.create("/lock/x-mine-", sequence=True)
        assert not await Lock(zk, "/lock", extra_lock_patterns=["-mine-"]).acquire(blocking=False)
        assert await other.acquire(blocking=False)

    play(story)


def test_waiting_ends_after_a_timeout(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        barrier, queue = Barrier(zk, "/barrier"), LockingQueue(zk, "/work")
        await barrier.create()
        assert [await barrier.wait(MOMENT), await queue.get(MOMENT), await queue.get(timeout=0)] == [False, None, None]
        await queue.put_all([b"1", b"2"])
        assert (await queue.get(timeout=0), await queue.holds_lock()) == (b"1", True)
        assert await queue.get() == b"2"
        assert [await queue.release(), await queue.release(), await queue.consume()] == [True, False, False]

    play(story)


def test_a_consumer_with_a_new_session_leaves_its_old_element_to_the_others(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        old, new = LockingQueue(zk, "/work"), LockingQueue(zk, "/work")
        await old.put(b"1")
        await old.get()
        await zk.restart()
        assert await new.get() == b"1"
        assert [await old.release(), await new.holds_lock()] == [False, True]

    play(story)


def test_numbers_leave_no_nodes(play: Any) -> None:
    async def story(zk: ZooKeeper) -> None:
        assert [await Numbers(zk, "/ids").next() for _ in range(3)] == [0, 1, 2]
        while await zk.get_children("/ids"):
            pass

    play(story)


@pytest.mark.parametrize(
    ("mistake", "says"),
    [
        (lambda zk: Lock(zk, "/a").__enter__(), "write `async with`"),
        (lambda zk: Lock(zk, "/a").acquire(ephemeral=False), "leave out `ephemeral`"),
        (lambda zk: Lock(zk, "/a").cancel(), "task.cancel"),
        (lambda zk: Lock(zk, None), "path is text"),
        (lambda zk: Election(zk, "/a").run(lambda: None), "async def lead"),
        (lambda zk: Election(zk, "/a").run(lambda lost: None), "async def lead"),
        (lambda zk: DoubleBarrier(zk, "/a"), "how many clients"),
        (lambda zk: Counter(zk, "/a") - 2, r"await counter.add\(-2\)"),
        (lambda zk: Counter(zk, "/a").add(0.5), "default=0.0"),
        (lambda zk: Queue(zk, "/a").put("text"), "an element is bytes"),
        (lambda zk: Queue(zk, "/a").put(b"", priority=1000), "from 0 to 999"),
        (lambda zk: len(Queue(zk, "/a")), r"await queue.size\(\)"),
        (lambda zk: list(Party(zk, "/a")), "await party.members"),
    ],
)
def test_what_cannot_work_says_what_to_write(play: Any, mistake: Callable[[ZooKeeper], Any], says: str) -> None:
    async def story(zk: ZooKeeper) -> None:
        with pytest.raises((TypeError, ValueError), match=says):
            await mistake(zk)

    play(story)
