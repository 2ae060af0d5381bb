"""Our recipes and Curator's on one path: the last column of the table in the chapter "In practice"."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.connect import connect
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.election import Election
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock, WriteLock
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.recipes.queues import Queue
from consensus_lab.zookeeper.recipes.services import Instance, instances
from tests.conftest import missing, needs
from tests.patience import PATIENCE
from tests.zookeeper.interop.commands import dialogue
from tests.zookeeper.interop.server import server_process
from tests.zookeeper.serve.apache import JARS, QUICK
from tests.zookeeper.teaching.own_server.learner import ON_ALL_SOLUTIONS

pytestmark = pytest.mark.long

PROGRAM = Path(__file__).with_name("CuratorRecipes.java")
CURATOR = [Path("/usr/share/java/curator-recipes.jar"), Path("/usr/share/java/curator-x-discovery.jar")]
Ask = Callable[[str], Awaitable[str]]
Play = Callable[[Callable[[ZooKeeper, Ask], Awaitable[None]]], None]


@pytest.fixture(scope="module", params=[(), ON_ALL_SOLUTIONS], ids=["library", "solutions"])
def play(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Play]:
    """Runs a story with a client of ours, and a function that gives a line to Curator. All stories share one JVM."""
    if not all(jar.exists() for jar in CURATOR):
        missing("needs Curator: apt install libcurator-recipes-java libcurator-discovery-java")
    needs("javac")
    java = (needs("java"), "-Xmx128m", *QUICK)
    jars = ":".join(map(str, (*CURATOR, JARS)))
    with (
        server_process(tmp_path_factory.mktemp("curator"), options=request.param) as server,
        dialogue(*java, "-cp", jars, str(PROGRAM), f"127.0.0.1:{server.port}") as curator,
    ):

        async def ask(line: str) -> str:
            curator.say(line)
            return (await asyncio.to_thread(curator.wait_for, ">>")).rpartition("<<")[2].removesuffix(">>")

        async def run(story: Callable[[ZooKeeper, Ask], Awaitable[None]]) -> None:
            # this name contains Curator's markers, and must not confuse it
            async with asyncio.timeout(PATIENCE), connect(f"127.0.0.1:{server.port}", name="lock-latch-__WRIT__") as zk:
                await story(zk, ask)

        yield lambda story: asyncio.run(run(story))


async def until_in_line(zk: ZooKeeper, path: str, count: int) -> None:
    while len(await zk.get_children(path)) != count:
        pass


@pytest.mark.parametrize(
    ("ours", "theirs"),
    [
        *((Lock, "mutex"), (Election, "selector"), (Election, "latch")),
        *((WriteLock, "write"), (WriteLock, "read"), (ReadLock, "write")),
    ],
)
def test_each_waits_for_the_other_in_the_order_of_arrival(play: Play, ours: type[Lock], theirs: str) -> None:
    path = f"/{ours.__name__}-{theirs}"

    async def story(zk: ZooKeeper, ask: Ask) -> None:
        first, third = ours(zk, path), ours(zk, path)
        assert await ask(f"is-free {path} {theirs}") == "true"
        await first.acquire()
        assert await ask(f"is-free {path} {theirs}") == "false"
        await ask(f"begin {path} {theirs}")
        await until_in_line(zk, path, 2)
        waiting = asyncio.create_task(third.acquire())
        await until_in_line(zk, path, 3)
        await first.release()
        await ask("await-inside -")
        assert not await first.acquire(blocking=False)
        assert not waiting.done()
        await ask("let-leave -")
        await waiting
        assert await ask(f"is-free {path} {theirs}") == "false"
        await third.release()
        await until_in_line(zk, path, 0)

    play(story)


def test_readers_of_both_read_together(play: Play) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        async with ReadLock(zk, "/readers"):
            await ask("begin /readers read")
            await ask("await-inside -")
        async with ReadLock(zk, "/readers"):
            await ask("let-leave -")

    play(story)


@pytest.mark.parametrize(("theirs", "option"), [("shared", True), ("integer", True), ("long", "long")])
def test_both_add_to_one_counter(play: Play, theirs: str, option: Any) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        counter = Counter(zk, f"/{theirs}", support_curator=option)
        assert await counter.add(-7) == -7
        assert await ask(f"add /{theirs} {theirs}") == "-2"
        assert await counter.value() == -2
        with pytest.raises(ValueError, match="support_curator"):
            await Counter(zk, f"/{theirs}").add(1)

    play(story)


def test_a_barrier_of_one_holds_back_the_other(play: Play) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        barrier = Barrier(zk, "/barrier")
        await barrier.create()
        assert await ask("passes /barrier") == "false"
        await barrier.remove()
        assert await ask("passes /barrier") == "true"
        await ask("set-barrier /barrier")
        assert not await barrier.wait(timeout=0)
        await asyncio.gather(barrier.wait(), ask("remove-barrier /barrier"))

    play(story)


def test_both_meet_at_a_double_barrier(play: Play) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        barrier = DoubleBarrier(zk, "/double", 2)
        entering = asyncio.create_task(barrier.enter())
        await ask("begin /double barrier")
        await asyncio.gather(entering, ask("await-inside -"))
        leaving = asyncio.create_task(barrier.leave())
        for _ in range(4):
            await zk.sync("/")
        assert not leaving.done()
        await ask("let-leave -")
        await asyncio.gather(leaving, ask("await-left -"))
        assert await zk.get_children("/double") == []

    play(story)


def test_a_queue_is_shared_if_it_is_told_to(play: Play) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        queue = Queue(zk, "/queue", support_curator=True)
        await ask("offer /queue first")
        await queue.put(b"second")
        assert await Queue(zk, "/queue").poll() is None
        assert await queue.get() == b"first"
        assert await ask("poll /queue") == "second"

    play(story)


def test_a_party_and_a_group_list_each_other(play: Play) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        async with Party(zk, "/group", "ours") as party:
            assert await ask("group /group theirs") == "[ours, theirs]"
            assert await party.members() == {"ours", "theirs"}

    play(story)


def test_both_find_each_others_servers(play: Play) -> None:
    async def story(zk: ZooKeeper, ask: Ask) -> None:
        await Instance(zk, "/services", "web", "10.0.0.1", 80).register()
        assert await ask("discover /services") == "[10.0.0.1 80 DYNAMIC true, 10.0.0.2 81 DYNAMIC true]"
        found = await instances(zk, "/services", "web")
        assert [(each["address"], each["port"]) for each in found] == [("10.0.0.1", 80), ("10.0.0.2", 81)]

    play(story)
