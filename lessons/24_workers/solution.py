"""Lesson 24_workers: a master and workers, where each worker's own node holds its
assignment.

Each worker has one ephemeral node under /workers. The node is empty while the worker is
free, and the master assigns a task by writing the task's name into it. An assignment
therefore ends with the worker's session, and nobody has to clean up. A task stays in
/tasks until it is done, and it counts as waiting if no worker's node names it.

A worker finishes a task with a single transaction that creates the result, increments
the count, deletes the task and empties the worker's node. Because a result can be
created only once, this transaction succeeds only once, no matter how often it is sent.

The master keeps nothing in memory. It reads the tree again after each event, so a new
master has nothing to recover. The masters take turns by waiting for a lock. There is no
need for a fencing token, because an old master writes only to ZooKeeper, which rejects
requests from an expired session.

As the task says, each process has its own client and runs one role forever. So `zk.me`
identifies a worker. The program also assumes that nobody else deletes its nodes.
"""

from contextlib import suppress

from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    NoNodeError,
    SessionExpiredError,
    Watcher,
    ZooKeeper,
    again,
)
from consensus_lab.zookeeper.recipes.exactly_once import create_once
from consensus_lab.zookeeper.recipes.locks import Lock


class Program:
    def __init__(self, zk: ZooKeeper) -> None:
        self.zk = zk

    async def in_each_session(self, role, callback) -> None:
        """Run a role, and start it again from its first line in each new session.

        Everything that a role knows belongs to one session, so nothing may be carried
        over.
        """
        while True:
            try:
                await create_once(self.zk, "/workers")
                await role(callback)
            except SessionExpiredError:
                await self.zk.restart()

    # -- the master --------------------------------------------------------------------

    async def master(self, choose) -> None:
        await self.in_each_session(self.run_for_office, choose)

    async def run_for_office(self, choose) -> None:
        await create_once(self.zk, "/masters")
        async with Lock(self.zk, "/masters"):
            await self.lead(choose)

    async def lead(self, choose) -> None:
        while True:
            watchers: list[Watcher] = []
            free, waiting = await self.look(watchers)
            if free and waiting:
                worker = choose(waiting[0], list(free))
                await self.assign(waiting[0], worker, free[worker])
            else:
                await self.zk.first(*watchers)

    async def look(self, watchers):
        """Return the free workers, and the tasks that are waiting for a worker.

        The workers are read first. In the opposite order, a task that is finished
        between the two reads would appear to be waiting.
        """
        free, taken = await self.workers(watchers)
        tasks = await self.watch(self.zk.get_children, "/tasks", watchers)
        return free, sorted(set(tasks) - taken)

    async def workers(self, watchers):
        """Return each free worker with its node's version, and the assigned tasks."""
        free, taken = {}, set()
        for worker in await self.watch(self.zk.get_children, "/workers", watchers):
            with suppress(NoNodeError):  # the worker's session has just ended
                task, stat = await self.watch(
                    self.zk.get, f"/workers/{worker}", watchers
                )
                if task:
                    taken.add(task.decode())
                else:
                    free[worker] = stat.version
        return free, taken

    async def watch(self, read, path, watchers):
        """Read a path with a new watcher, and add that watcher to `watchers`."""
        watchers.append(Watcher())
        return await again(read, path, watch=watchers[-1])

    async def assign(self, task, worker, version) -> None:
        """Write the task into the worker's node, if the node still has this version.

        The version check ensures that a retry after a lost reply is rejected, even if
        the worker has finished in the meantime.
        """
        with suppress(BadVersionError, NoNodeError):
            await again(self.zk.set, f"/workers/{worker}", task.encode(), version)

    # -- a worker ----------------------------------------------------------------------

    @property
    def mine(self) -> str:
        return f"/workers/{self.zk.me}"

    async def worker(self, do) -> None:
        await self.in_each_session(self.work, do)

    async def work(self, do) -> None:
        await self.join()
        while True:
            task = await self.next_task()
            data, _ = await again(self.zk.get, f"/tasks/{task}")
            await self.finish(task, await do(task, data))

    async def join(self) -> None:
        await create_once(self.zk, self.mine, ephemeral=True)

    async def next_task(self) -> str:
        while True:
            changed = Watcher()
            task, _ = await again(self.zk.get, self.mine, watch=changed)
            if task:
                return task.decode()
            await changed

    async def finish(self, task, result) -> None:
        """Store the result and count it, in one transaction.

        Keep trying until the result exists, because the reply may be lost, and another
        worker may change the count first.
        """
        while not await again(self.zk.exists, f"/results/{task}"):
            count, stat = await again(self.zk.get, "/count")
            writes = self.zk.transaction()
            writes.create(f"/results/{task}", result)
            writes.set_data("/count", b"%d" % (int(count) + 1), stat.version)
            writes.delete(f"/tasks/{task}")
            writes.set_data(self.mine, b"")
            with suppress(ConnectionLoss):
                await writes.commit()
