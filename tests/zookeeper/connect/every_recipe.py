"""For each recipe, a use that returns at once and a call that has to wait. `zk.Lock` is the kind like kazoo's."""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any

from consensus_lab.zookeeper.connect import Client, PatientChildrenWatch
from consensus_lab.zookeeper.recipes import barriers, locks, membership, naming, queues, services
from consensus_lab.zookeeper.recipes.configuration import Configuration, Follower
from consensus_lab.zookeeper.recipes.coordination import Worker, give_command
from consensus_lab.zookeeper.recipes.election import Election
from consensus_lab.zookeeper.recipes.reading import Reader
from consensus_lab.zookeeper.recipes.semaphore import Semaphore

PATH = "/app/recipe"
USES: dict[str, Callable[..., Any]] = {}
"""`USES[name](zk, path)` makes one object, and returns a function that uses it once."""
WAITS: dict[str, Callable[..., Any]] = {}
"""`await WAITS[name](zk, other, path)` puts the other client in the way, and returns the method that waits."""
LOCKS = (locks.Lock, locks.ReadLock, locks.WriteLock, locks.HerdLock)
NUMBERED = {
    kind.__name__
    for kind in (*LOCKS, Semaphore, Election, queues.Queue, queues.LockingQueue, Configuration, naming.Numbers, Worker)
}


async def nothing(*given: object) -> None:
    pass


async def settled(zk: Client) -> None:
    """Wait until the client has its answers, and sends no more requests."""
    sent = -2
    while zk.requests_sent > sent + 1 or zk.cnxn.outgoing_queue:
        sent = zk.requests_sent
        await zk.exists("/")
        for _ in range(4):  # from an answer to the next request, through tasks in the background
            await zk.sleep(0)


async def waiting(zk: Client, call: Any) -> asyncio.Task[Any]:
    task = asyncio.create_task(call)
    await settled(zk)
    assert not task.done(), task
    return task


def add(kind: Any, use: Any, wait: Any = None, given: Callable[[str], tuple[Any, ...]] = lambda path: ()) -> None:
    for name, make in (kind.__name__, kind), (f"zk.{kind.__name__}", getattr(Client, kind.__name__, None)):
        if make and use:
            USES[name] = lambda zk, path=PATH, make=make: partial(use, make(zk, path, *given(path)))
        if make and wait:
            WAITS[name] = lambda zk, other, path, make=make: wait(make(zk, path, *given(path)), other)


def method(name: str, *given: Any, after: Any = nothing) -> Any:
    async def prepare(recipe: Any, other: Client) -> Any:
        await after(other, getattr(recipe, "path", ""))
        return partial(getattr(recipe, name), *given)

    return prepare


def locked(zk: Client, path: str) -> Any:
    return zk.WriteLock(path).acquire()


async def hold(recipe: Any) -> None:
    async with recipe:
        pass


async def pass_on(queue: Any) -> None:
    await queue.put(b"a")
    assert await queue.get() == b"a"
    assert not hasattr(queue, "consume") or await queue.consume()


async def pass_barrier(barrier: Any) -> None:
    await barrier.create()
    assert await barrier.remove()
    assert await barrier.wait()


async def visit(party: Any) -> None:
    async with party:
        assert await party.changes(frozenset()) == ({party.identifier}, set())


async def publish(configuration: Configuration) -> None:
    await configuration.publish({"a": b"1"})
    assert await configuration.read() == {"a": b"1"}


async def read(recipe: Any) -> None:
    await recipe.zk.ensure_path(recipe.path)
    assert await (recipe.newer(b"old") if isinstance(recipe, Follower) else recipe.certain()) == b""


async def obey(worker: Worker) -> None:
    await give_command(worker.zk, worker.commands, b"")
    await worker.do_next(lambda number, _: worker.zk.delete(f"{worker.commands}/command-{number:010d}"))


async def register(instance: services.Instance) -> None:
    await instance.register()
    assert len(await services.instances(instance.zk, instance.path, "web")) == 1


async def balance(balancer: services.LoadBalancer) -> None:
    await balancer.zk.ensure_path(f"{balancer.path}/a")
    assert await balancer.take() == "a"


async def watch_once(kind: str, zk: Client, path: str) -> None:
    await zk.ensure_path(path)
    assert (await getattr(zk, kind)(path, lambda *_: False)).stopped


for lock in LOCKS:
    add(lock, hold, method("acquire", after=locked))
add(Semaphore, hold, method("acquire", after=lambda zk, path: zk.Semaphore(path).acquire()))
add(Election, lambda election: election.run(nothing), method("run", nothing, after=locked))
add(queues.Queue, pass_on, method("get"))
del WAITS["zk.Queue"]  # its `get` does not wait
add(queues.LockingQueue, pass_on, method("get"))
add(barriers.Barrier, pass_barrier, method("wait", after=Client.ensure_path))
add(barriers.DoubleBarrier, hold, given=lambda path: (1,))
add(barriers.DoubleBarrier, None, method("enter"), lambda path: (2,))
add(membership.Party, visit, method("changes", frozenset()))
add(membership.ShallowParty, visit)
add(Configuration, publish)
add(Follower, read, method("newer", b""))
add(Reader, read)
add(naming.Numbers, naming.Numbers.next)
add(naming.Counter, lambda counter: counter.add(1))
add(Worker, obey, method("do_next", nothing), lambda path: (f"{path}-progress", "w"))
add(services.Instance, register, method("stay_registered"), lambda path: ("web", "a", 80))
add(services.LoadBalancer, balance)
add(PatientChildrenWatch, None, method("start", after=Client.ensure_path))
for watch in ("DataWatch", "ChildrenWatch"):
    USES[f"zk.{watch}"] = lambda zk, path=PATH, watch=watch: partial(watch_once, watch, zk, path)
