"""Moves of a consumer that no story makes."""

from consensus_lab.zookeeper.recipes.exactly_once import delete_once
from consensus_lab.zookeeper.recipes.queues import Do, LockingQueue


class UnmarksFirst(LockingQueue):
    """Deletes its mark before the work, and the element after it."""

    async def work(self, do: Do) -> None:
        element = await self.get()
        path = self._entry_path(self.mine)
        await self.release()
        await do(element)
        await delete_once(self.zk, path)
