"""Our recipes and kazoo's on one path of one server: the middle column of the table in "In practice"."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager

import pytest
from kazoo.client import KazooClient

from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.election import Election
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock, WriteLock
from consensus_lab.zookeeper.recipes.membership import Party, ShallowParty
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.recipes.semaphore import Semaphore
from tests.patience import PATIENCE
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.serve.apache import Listener, apache

pytestmark = pytest.mark.long

TURNS = 20


@pytest.fixture(params=[server_process, apache], ids=["ours", "Apache's"], scope="module")
def server(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Listener]:
    with request.param(tmp_path_factory.mktemp("recipes")) as running:
        yield running


@contextmanager
def kazoo(server: Listener) -> Iterator[KazooClient]:
    client = KazooClient(f"127.0.0.1:{server.port}")
    client.start(PATIENCE)
    try:
        yield client
    finally:
        client.stop()
        client.close()


def both(server: Listener, theirs: Callable[[KazooClient], None], ours: Callable[[ZooKeeper], Awaitable[None]]) -> None:
    """Run what kazoo does in a thread, and what ours does beside it."""

    async def play() -> None:
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{server.port}") as zk:
            await asyncio.gather(asyncio.to_thread(theirs, client), ours(zk))

    with kazoo(server) as client:
        asyncio.run(play())


@pytest.mark.parametrize(
    ("ours", "theirs"),
    [
        (Lock, "Lock"),
        (Election, "Election"),
        (WriteLock, "WriteLock"),
        (WriteLock, "ReadLock"),
        (ReadLock, "WriteLock"),
    ],
)
def test_a_lock_held_by_one_library_blocks_the_other(server: Listener, ours: type[Lock], theirs: str) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        path = f"/{ours.__name__}-{theirs}"
        our, their = ours(zk, path, "ours"), getattr(client, theirs)(path, "kazoo")
        their = getattr(their, "lock", their)  # of an election
        async with our:
            assert not await asyncio.to_thread(their.acquire, blocking=False)
            waiting = asyncio.create_task(asyncio.to_thread(their.acquire))
            while len(await zk.get_children(path)) < 2:
                pass
            assert await asyncio.to_thread(their.contenders) == ["ours", "kazoo"]
        assert await waiting
        assert not await our.acquire(blocking=False)
        await asyncio.gather(our.acquire(), asyncio.to_thread(their.release))

    together(server, story)


def test_two_clients_meet_round_after_round(server: Listener) -> None:
    begun = {"ours": 0, "kazoo": 0}
    ahead = []

    def works(who: str) -> None:
        begun[who] += 1
        ahead.append(abs(begun["ours"] - begun["kazoo"]))

    def theirs(client: KazooClient) -> None:
        barrier = client.DoubleBarrier("/rounds", 2)
        for _ in range(TURNS):
            barrier.enter()
            works("kazoo")
            barrier.leave()

    async def ours(zk: ZooKeeper) -> None:
        barrier = DoubleBarrier(zk, "/rounds", 2)
        for _ in range(TURNS):
            async with barrier:
                works("ours")

    both(server, theirs, ours)
    assert begun == {"ours": TURNS, "kazoo": TURNS}
    assert max(ahead) <= 1


def test_a_reader_waits_for_the_other_writer_only(server: Listener) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        await zk.ensure_path("/shared")
        writing = client.WriteLock("/shared")
        async with ReadLock(zk, "/shared"):
            with client.ReadLock("/shared"):
                assert not await asyncio.to_thread(writing.acquire, blocking=False)
        assert await asyncio.to_thread(writing.acquire)
        waiting = asyncio.create_task(ReadLock(zk, "/shared").__aenter__())
        while len(await zk.get_children("/shared")) < 2:
            await zk.sync("/")
        assert not waiting.done()
        await asyncio.to_thread(writing.release)
        await waiting

    together(server, story)


def together(server: Listener, story: Callable[[ZooKeeper, KazooClient], Awaitable[None]]) -> None:
    """One story with a client of each."""

    async def play() -> None:
        async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{server.port}") as zk:
            await story(zk, client)

    with kazoo(server) as client:
        asyncio.run(play())


def test_each_library_takes_elements_that_the_other_has_added(server: Listener) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        theirs, ours = client.Queue("/queue"), Queue(zk, "/queue")
        await asyncio.to_thread(theirs.put, b"first")
        await ours.put(b"second")
        await ours.put(b"urgent", priority=1)
        assert await asyncio.to_thread(theirs.get) == b"urgent"
        assert await ours.get() == b"first"
        assert await asyncio.to_thread(theirs.get) == b"second"

    together(server, story)


def test_neither_library_takes_an_element_that_the_other_is_processing(server: Listener) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        theirs, ours = client.LockingQueue("/work"), LockingQueue(zk, "/work")
        await asyncio.to_thread(theirs.put_all, [b"1", b"2", b"3"])
        assert await ours.get() == b"1"
        assert await asyncio.to_thread(theirs.get) == b"2"
        await ours.consume()
        assert await ours.get() == b"3"
        assert await asyncio.to_thread(theirs.consume)
        assert await zk.get_children("/work/entries") == ["entry-100-0000000002"]

    together(server, story)


def test_both_libraries_count_the_same_leases_and_shallow_members(server: Listener) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        theirs, third = (client.Semaphore("/leases", name, max_leases=2) for name in ("kazoo", "third"))
        async with Semaphore(zk, "/leases", "ours", max_leases=2):
            assert await asyncio.to_thread(theirs.acquire)
            assert not await asyncio.to_thread(third.acquire, blocking=False)
            assert sorted(await asyncio.to_thread(theirs.lease_holders)) == ["kazoo", "ours"]
        assert await asyncio.to_thread(third.acquire)
        ours = Semaphore(zk, "/leases", max_leases=2)
        assert not await ours.acquire(blocking=False)
        await asyncio.gather(ours.acquire(), asyncio.to_thread(third.release))
        assert sorted(await ours.lease_holders()) == ["", "kazoo"]
        assert [name for name in await zk.get_children("/") if name.startswith("leases-")] == ["leases-__lock__"]
        with pytest.raises(ValueError, match="Inconsistent"):
            await asyncio.to_thread(client.Semaphore("/leases", max_leases=3).acquire)

        member = client.ShallowParty("/shallow", "host-1")
        await asyncio.to_thread(member.join)
        async with ShallowParty(zk, "/shallow", "host-2") as party:
            assert await party.members() == set(await asyncio.to_thread(set, member)) == {"host-1", "host-2"}

    together(server, story)


def test_both_libraries_read_the_same_members_and_numbers(server: Listener) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        theirs = client.Party("/party", "kazoo")
        await asyncio.to_thread(theirs.join)
        async with Party(zk, "/party", "ours") as party:
            assert await party.members() == {"kazoo", "ours"}
            assert set(await asyncio.to_thread(list, theirs)) == {"kazoo", "ours"}
        counter = client.Counter("/total")
        assert await Counter(zk, "/total").add(2) == 2
        await asyncio.to_thread(counter.__add__, 5)
        assert await Counter(zk, "/total").value() == 7

    together(server, story)


def test_barriers_hold_back_both(server: Listener) -> None:
    async def story(zk: ZooKeeper, client: KazooClient) -> None:
        await asyncio.to_thread(client.Barrier("/barrier").create)
        waiting = asyncio.create_task(Barrier(zk, "/barrier").wait())
        await zk.sync("/")
        assert not waiting.done()
        await asyncio.to_thread(client.Barrier("/barrier").remove)
        await waiting
        theirs = client.DoubleBarrier("/double", 2)
        entering = asyncio.create_task(asyncio.to_thread(theirs.enter))
        await zk.ensure_path("/double")
        ours = DoubleBarrier(zk, "/double", 2)
        await ours.__aenter__()
        await entering
        await asyncio.gather(asyncio.to_thread(theirs.leave), ours.__aexit__())

    together(server, story)
