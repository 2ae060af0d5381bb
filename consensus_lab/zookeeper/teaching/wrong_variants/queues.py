"""Faulty queues, and a faulty double barrier."""

from consensus_lab.zookeeper.client import NoNodeError, Watcher, again
from consensus_lab.zookeeper.recipes.barriers import DoubleBarrier
from consensus_lab.zookeeper.recipes.exactly_once import create_once, delete_once
from consensus_lab.zookeeper.recipes.queues import Do, LockingQueue, Queue, entries


class KeepsWhatItRead(Queue):
    """Takes the element that it has read, even if another consumer has deleted it."""

    async def get(self) -> bytes:
        while True:
            changed = Watcher()
            names = await again(self.zk.get_children, self.path, watch=changed)
            if not entries(names):
                await changed
                continue
            first = f"{self.path}/{entries(names)[0]}"
            try:
                data, _ = await again(self.zk.get, first)
            except NoNodeError:
                continue
            await delete_once(self.zk, first)
            return bytes(data)


class DeletesFirst(LockingQueue):
    """Deletes its element before it does the work."""

    async def work(self, do: Do) -> None:
        element = await self.get()
        await self.consume()
        await do(element)


class OnlyCounts(DoubleBarrier):
    """Starts when it counts enough nodes, and leaves no lasting sign that everyone has arrived."""

    async def enter(self) -> None:
        await create_once(self.zk, f"{self.path}/{self.mine}", ephemeral=True)
        while True:
            changed = Watcher()
            names = await again(self.zk.get_children, self.path, watch=changed)
            if len(names) >= self.clients:
                return
            await changed

    async def leave(self) -> None:
        await delete_once(self.zk, f"{self.path}/{self.mine}")
        while True:
            changed = Watcher()
            names = await again(self.zk.get_children, self.path, watch=changed)
            if set(names) <= {"ready"}:
                await delete_once(self.zk, f"{self.path}/ready")
                return
            await changed
