"""Lesson 24_workers: a program that has only what the handout asks for up to the stage `REACHED`."""

from contextlib import suppress

from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NodeExistsError,
    NoNodeError,
    SessionExpiredError,
    Watcher,
    again,
)
from consensus_lab.zookeeper.recipes.exactly_once import create_once
from consensus_lab.zookeeper.recipes.locks import Lock

REACHED = 7
HAS_SEVERAL_WORKERS = REACHED >= 2
HAS_RETRIES = REACHED >= 3
WORKERS_FAIL = REACHED >= 4
MASTERS_FAIL = REACHED >= 5
AVOIDS_HERDS = REACHED >= 6  # Stage 7 needs no further code.

ANY_VERSION = -1
WORKER_IS_GONE = (NoNodeError,) if WORKERS_FAIL else ()


async def send(request, *arguments, **options):
    if HAS_RETRIES:
        return await again(request, *arguments, **options)
    return await request(*arguments, **options)


class Program:
    def __init__(self, zk):
        self.zk = zk

    async def watch(self, read, path, watchers):
        watchers.append(Watcher())
        return await send(read, path, watch=watchers[-1])

    # The master

    async def master(self, choose):
        if not MASTERS_FAIL:
            await self.lead(choose)
        while True:
            try:
                await self.lead_when_elected(choose)
            except SessionExpiredError:
                await self.zk.restart()  # and wait for the next turn

    async def lead_when_elected(self, choose):
        if AVOIDS_HERDS:
            await send(self.zk.ensure_path, "/masters")
            async with Lock(self.zk, "/masters"):
                await self.lead(choose)
        else:
            await self.win_election()
            await self.lead(choose)

    async def win_election(self):
        """All standby masters watch the same node."""
        while True:
            with suppress(NodeExistsError):
                await send(self.zk.create, "/master", self.zk.me.encode(), ephemeral=True)
            with suppress(NoNodeError):
                gone = Watcher()
                winner, _ = await send(self.zk.get, "/master", watch=gone)
                if winner.decode() == self.zk.me:
                    return
                await gone

    async def lead(self, choose):
        await send(self.zk.ensure_path, "/workers")  # The master may start first.
        while True:
            watchers = []
            free, taken = await self.read_workers(watchers)
            tasks = await self.watch(self.zk.get_children, "/tasks", watchers)
            waiting = sorted(set(tasks) - taken)
            if free and waiting:
                worker = choose(waiting[0], list(free))
                await self.assign(waiting[0], worker, free[worker])
            else:
                await self.zk.first(*watchers)

    async def read_workers(self, watchers):
        free = {}
        taken = set()
        for worker in await self.watch(self.zk.get_children, "/workers", watchers):
            with suppress(*WORKER_IS_GONE):
                task, stat = await self.watch(self.zk.get, f"/workers/{worker}", watchers)
                if not task:
                    free[worker] = stat.version if HAS_RETRIES else ANY_VERSION
                elif HAS_SEVERAL_WORKERS:
                    taken.add(task.decode())
        return free, taken

    async def assign(self, task, worker, version):
        with suppress(BadVersionError, *WORKER_IS_GONE):
            await send(self.zk.set, f"/workers/{worker}", task.encode(), version)

    # A worker

    async def worker(self, do):
        if not WORKERS_FAIL:
            await self.work(do)
        while True:
            try:
                await self.work(do)
            except SessionExpiredError:
                await self.zk.restart()  # and join again

    async def work(self, do):
        await send(self.zk.ensure_path, "/workers")  # A worker may start first.
        self.mine = f"/workers/{self.zk.me}"
        if HAS_RETRIES:
            await create_once(self.zk, self.mine, ephemeral=WORKERS_FAIL)
        else:
            await self.zk.create(self.mine)
        finish = self.finish_at_once if HAS_RETRIES else self.finish_in_steps
        while True:
            task = await self.next_task()
            data, _ = await send(self.zk.get, f"/tasks/{task}")
            result = await do(task, data)
            await finish(task, result)

    async def next_task(self):
        while True:
            changed = Watcher()
            task, _ = await send(self.zk.get, self.mine, watch=changed)
            if task:
                return task.decode()
            await changed

    async def finish_in_steps(self, task, result):
        await self.zk.create(f"/results/{task}", result)
        await self.count()
        await self.zk.delete(f"/tasks/{task}")
        await self.zk.set(self.mine, b"")

    async def count(self):
        while True:
            count, stat = await self.zk.get("/count")
            version = stat.version if HAS_SEVERAL_WORKERS else ANY_VERSION
            with suppress(BadVersionError):
                await self.zk.set("/count", b"%d" % (int(count) + 1), version)
                return

    async def finish_at_once(self, task, result):
        while not await send(self.zk.exists, f"/results/{task}"):
            count, stat = await send(self.zk.get, "/count")
            writes = self.zk.transaction()
            writes.create(f"/results/{task}", result)
            writes.set_data("/count", b"%d" % (int(count) + 1), stat.version)
            writes.delete(f"/tasks/{task}")
            writes.set_data(self.mine, b"")
            with suppress(ConnectionLoss):
                await writes.commit()
