"""The wrong moves in the turns on locks and masters, other than those that a story shows."""

from consensus_lab.zookeeper.client import ConnectionLoss, Watcher, again, enter, leave
from consensus_lab.zookeeper.recipes.basics import children_of
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.teaching.simulation.messages import Write
from consensus_lab.zookeeper.teaching.simulation.store_process import Store


class WatchesTheLine(Lock):
    """Watches the list of the lock's children."""

    async def wait_until_gone(self, name: str) -> None:
        changed = Watcher()
        if name in await self.line(watch=changed):
            await changed


class WaitsOnce(Lock):
    """Takes the lock when the node ahead is gone, without listing the line again."""

    async def wait_for_turn(self) -> None:
        predecessor = await self.before()
        if predecessor:
            await self.wait_until_gone(predecessor)


class TakesTheNewest(Lock):
    """Takes the last node in line for its own after a lost reply."""

    async def stand_in_line(self) -> str:
        prefix = f"{self.path}/{self.zk.new_name()}{self.name}"
        while True:
            try:
                path = await self.zk.create(prefix, ephemeral=True, sequence=True)
                return path.rpartition("/")[2]
            except ConnectionLoss:
                names = await children_of(self.zk, self.path)
                if names:
                    return max(names, key=number)


class AcceptsAll(Store):
    """Accepts a write with any token."""

    def takes(self, write: Write) -> bool:
        return True


class WantsAHigherToken(Store):
    """Accepts each token only once."""

    def takes(self, write: Write) -> bool:
        return write.token > self.newest


class AsksFirst(Master):
    """Asks whether its node still exists after it has lost its connection, and leads until the reply says no."""

    async def lead(self, lost: Watcher) -> None:
        await enter(self.path)
        try:
            await lost
            while await again(self.zk.exists, f"{self.path}/{self.mine}"):
                await self.zk.state_change()
        finally:
            await leave(self.path)
