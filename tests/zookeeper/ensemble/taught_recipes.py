"""A short use of each recipe that the lessons teach, with what must be true afterward.

Each scenario gets the recipe's class, the client under test, and the case, whose bystander plays everybody else.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from typing import Any

from consensus_lab.zookeeper.client import ConnectionLoss, Watcher, again
from consensus_lab.zookeeper.client.critical_section import OBSERVER
from consensus_lab.zookeeper.connect import Client
from consensus_lab.zookeeper.connect.recipe_run import Observer, RecipeRun
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.coordination import give_command
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock, WriteLock
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue
from consensus_lab.zookeeper.recipes.services import instances
from consensus_lab.zookeeper.teaching.simulation.messages import Write
from tests.zookeeper.ensemble.client_faults import UNDISTURBED, Case

Use = Callable[[Any, Client, Case], Awaitable[None]]


@asynccontextmanager
async def in_background(work: Coroutine[Any, Any, Any]) -> AsyncIterator[asyncio.Task[Any]]:
    task = asyncio.create_task(work)
    try:
        yield task
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def unless_it_ends(task: asyncio.Task[Any], wait: Coroutine[Any, Any, Any]) -> None:
    """Wait for something that must happen before the task ends."""
    async with in_background(wait) as waiting:
        await asyncio.wait([task, waiting], return_when=asyncio.FIRST_COMPLETED)
        assert not task.done(), f"it has ended too early, with {task.result()!r}"


async def until_it_waits(task: asyncio.Task[Any], case: Case) -> None:
    """Wait until the task has set a watch."""
    await unless_it_ends(task, case.until(lambda: case.watched))


async def prepare(zk: Client, case: Case, nodes: dict[str, bytes]) -> None:
    """Create these nodes, and let the client's server apply them."""
    for path, data in nodes.items():
        await case.bystander.create(path, data, makepath=True)
    await zk.set(UNDISTURBED, b"")


async def outcome(zk: Client, case: Case) -> Client:
    """Return the bystander, once it can see every write that the client has sent."""
    await again(zk.set, UNDISTURBED, b"")
    await case.bystander.set(UNDISTURBED, b"")
    return case.bystander


# -- lessons 07 to 11 --------------------------------------------------------------------------------------------------


async def add_once(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/counter": b"10"})
    total = await kind(zk, "/counter").add(5)
    other = await outcome(zk, case)
    stored, _ = await other.get("/counter")
    assert (total, stored) == (15, b"15"), "the counter or its result is wrong"
    assert await other.get_children("/") == ["counter"]


async def add_at_most_once(kind: Any, zk: Client, case: Case) -> None:
    """This task says nothing about lost replies, so the recipe may pass the error on."""
    await prepare(zk, case, {"/counter": b"10"})
    allowed = [b"10", b"15"]
    with suppress(ConnectionLoss):
        assert await kind(zk, "/counter").add(5) == 15
        allowed = [b"15"]
    other = await outcome(zk, case)
    assert (await other.get("/counter"))[0] in allowed


async def follow_a_change(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/config": b"old"})
    async with in_background(kind(zk, "/config").newer(b"old")) as following:
        await until_it_waits(following, case)
        await case.bystander.set("/config", b"new")
        assert await following == b"new"


async def join_at_most_once(kind: Any, zk: Client, case: Case) -> None:
    """This task says nothing about lost replies, so the recipe may pass the error on."""
    await prepare(zk, case, {"/workers": b""})
    allowed = [0, 1]
    with suppress(ConnectionLoss):
        await kind(zk, "/workers", "w1").join()
        allowed = [1]
    other = await outcome(zk, case)
    assert len(await other.get_children("/workers")) in allowed


async def take_numbers(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/ids": b""})
    first, second, third = [await kind(client, "/ids").next() for client in (zk, case.bystander, zk)]
    assert first < second < third


async def stay_listed(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/services/web": b""})
    registered = asyncio.Event()

    class Reporting(kind):
        async def register(self) -> None:
            await super().register()
            registered.set()

    async with in_background(Reporting(zk, "/services", "web", "host", 80).stay_registered()) as staying:
        await unless_it_ends(staying, registered.wait())
        other = await outcome(zk, case)
        assert [entry["address"] for entry in await instances(other, "/services", "web")] == ["host"]


async def publish_once(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/config": b""})
    parts = {"host": b"a", "port": b"1"}
    await kind(zk, "/config").publish(parts)
    other = await outcome(zk, case)
    assert await Configuration(other, "/config").read() == parts
    assert (await other.exists("/config")).version == 1


async def count_one_load(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/loads/a": b"1", "/loads/b": b"0"})
    assert await kind(zk, "/loads").take() == "b"
    other = await outcome(zk, case)
    assert [(await other.get(f"/loads/{name}"))[0] for name in "ab"] == [b"1", b"1"]


async def read_the_latest(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/value": b""})
    reader = kind(zk, "/value")
    for data, read in ((b"1", reader.recent), (b"2", reader.certain)):
        await case.bystander.set("/value", data)
        assert await read() == data


# -- lesson 12 ---------------------------------------------------------------------------------------------------------


async def take_turns(kind: Any, zk: Client, case: Case) -> list[int]:
    """The client waits for a holder, and later keeps another client out. Returns the tokens of all three."""
    await prepare(zk, case, {"/lock": b""})
    other = case.bystander
    lock = kind(zk, "/lock")
    first = WriteLock(other, "/lock")
    tokens = [await first.__aenter__()]
    async with in_background(lock.__aenter__()) as acquiring:
        await until_it_waits(acquiring, case)
        await outcome(zk, case)
        assert len(await other.get_children("/lock")) == 2, "the client stands in line twice"
        assert not acquiring.done()
        await first.release()
        tokens.append(await acquiring)
    assert not await WriteLock(other, "/lock").acquire(blocking=False)
    if isinstance(lock, ReadLock):
        async with ReadLock(other, "/lock"):
            pass
    await lock.release()
    await outcome(zk, case)
    assert await other.get_children("/lock") == []
    async with Lock(other, "/lock") as token:
        return [*tokens, token]


async def wait_in_line(kind: Any, zk: Client, case: Case) -> None:
    before, own, after = await take_turns(kind, zk, case)
    assert before < own < after


async def fence_off_old_holders(kinds: Any, zk: Client, case: Case) -> None:
    lock_kind, store_kind = kinds
    tokens = await take_turns(lock_kind, zk, case)
    for turn, token in enumerate(tokens):
        store = store_kind(fenced=True, newest=token)
        accepted = [each for each in tokens if store.takes(Write("text", each))]
        assert accepted == tokens[turn:]


# -- lesson 13 ---------------------------------------------------------------------------------------------------------


async def notice_members(kind: Any, zk: Client, case: Case) -> None:
    member = Party(case.bystander, "/party", "a")
    await prepare(zk, case, {"/party": b""})
    await member.join()
    roster = kind(zk, "/party")
    assert await roster.changes(frozenset()) == ({"a"}, set())
    await member.leave()
    assert await roster.changes(frozenset("a")) == (set(), {"a"})


async def obey_each_command_once(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/commands": b"", "/progress": b""})
    worker = kind(zk, "/commands", "/progress", "w")
    done = []

    async def do(number: int, text: bytes) -> None:
        done.append((number, text))

    for text in (b"copy", b"delete"):
        await give_command(case.bystander, "/commands", text)
        await worker.do_next(do)
    assert done == [(0, b"copy"), (1, b"delete")]
    other = await outcome(zk, case)
    assert (await other.get("/progress/w"))[0] == b"1"


async def never_note_less(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/commands": b"", "/progress": b""})
    worker = kind(zk, "/commands", "/progress", "w")
    for done, noted in ((1, b"1"), (3, b"3"), (2, b"3")):
        await worker.note(done)
        other = await outcome(zk, case)
        assert (await other.get("/progress/w"))[0] == noted


async def lead_until_disconnected(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/election": b""})
    reported = asyncio.Event()
    run = RecipeRun(show=lambda line: reported.set())
    OBSERVER.set(Observer(run, "master"))
    master = kind(zk, "/election")
    async with in_background(master.run(master.lead)) as leading:
        await unless_it_ends(leading, reported.wait())
        other = await outcome(zk, case)
        assert len(await other.get_children("/election")) == 1
        assert run.inside == {"/election": ["master"]}
        case.disarm()
        case.hang_up()
        await leading
    assert run.inside == {"/election": []}
    await outcome(zk, case)
    assert await other.get_children("/election") == []


# -- lesson 14 ---------------------------------------------------------------------------------------------------------


async def take_each_element_once(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/queue": b""})
    for element in (b"1", b"2", b"3"):
        await Queue(case.bystander, "/queue").put(element)
    assert await kind(zk, "/queue").get() == b"1"
    other = await outcome(zk, case)
    assert len(await other.get_children("/queue")) == 2


async def work_until_it_succeeds(kind: Any, zk: Client, case: Case) -> None:
    await LockingQueue(case.bystander, "/queue").put_all([b"1", b"2"])
    await prepare(zk, case, {})
    attempts = []

    async def do(element: bytes) -> None:
        attempts.append(element)
        if len(attempts) == 1:
            raise ArithmeticError

    queue = kind(zk, "/queue")
    with suppress(ArithmeticError):
        await queue.work(do)
    await queue.work(do)
    assert attempts == [b"1", b"1"]
    rest = LockingQueue(await outcome(zk, case), "/queue")
    assert (await rest.size(), await rest.get(timeout=0)) == (1, b"2")


async def wait_for_the_start(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/barrier": b""})
    async with in_background(kind(zk, "/barrier").wait()) as waiting:
        await until_it_waits(waiting, case)
        await outcome(zk, case)
        assert not waiting.done()
        await case.bystander.delete("/barrier")
        await waiting


async def meet_twice(kind: Any, zk: Client, case: Case) -> None:
    """The client is the first to arrive in one round, and the last in the other."""
    await prepare(zk, case, {"/barrier": b""})
    for early, late in ((zk, case.bystander), (case.bystander, zk)):
        first, second = (kind(client, "/barrier", 2) for client in (early, late))
        async with in_background(first.enter()) as entering:
            await unless_it_ends(entering, until_children(case, "/barrier", lambda names: len(names) == 1))
            await second.enter()
            await entering
        async with in_background(first.leave()) as leaving:
            await unless_it_ends(leaving, until_children(case, "/barrier", lambda names: len(names) == 2))
            await second.leave()
            await leaving
        other = await outcome(zk, case)
        assert await other.get_children("/barrier") == []


async def until_children(case: Case, path: str, are_right: Callable[[list[str]], bool]) -> None:
    while True:
        changed = Watcher()
        if are_right(await case.bystander.get_children(path, watch=changed)):
            return
        await changed


# -- project 24 --------------------------------------------------------------------------------------------------------


async def do_each_task_once(kind: Any, case: Case, *, master: Client, worker: Client) -> None:
    other = case.bystander
    done = []

    async def do(task: str, data: bytes) -> bytes:
        done.append(task)
        return data.upper()

    async def until_counted(count: bytes) -> None:
        changed = Watcher()
        while (await other.get("/count", watch=changed))[0] != count:
            await changed
            changed = Watcher()

    leading = kind(master).master(lambda task, workers: workers[0])
    async with in_background(leading) as leads, in_background(kind(worker).worker(do)) as works:
        for count, task in ((b"1", "a"), (b"2", "b")):
            await other.create(f"/tasks/{task}", task.encode())
            await unless_it_ends(leads, unless_it_ends(works, until_counted(count)))
        case.disarm()
        for client in (master, worker):
            await outcome(client, case)
        assert done == ["a", "b"]
        assert [(await other.get(path))[0] for path in ("/results/a", "/results/b", "/count")] == [b"A", b"B", b"2"]


async def be_the_master(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/tasks": b"", "/results": b"", "/count": b"0"})
    await do_each_task_once(kind, case, master=zk, worker=case.bystander)


async def be_the_worker(kind: Any, zk: Client, case: Case) -> None:
    await prepare(zk, case, {"/tasks": b"", "/results": b"", "/count": b"0"})
    await do_each_task_once(kind, case, master=case.bystander, worker=zk)
