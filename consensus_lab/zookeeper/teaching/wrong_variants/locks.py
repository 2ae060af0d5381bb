"""Two locks and a master, each with one mistake."""

from consensus_lab.zookeeper.client import KazooState, Watcher, again, enter, leave
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.locks import Lock


class WatchesTheHolder(Lock):
    """Waits for the first node in line, as all other waiting clients do."""

    async def before(self) -> str | None:
        holder = min(await self.line(), key=number)
        return None if holder == self.mine else holder


class Twice(Lock):
    """Creates a second node after a lost reply."""

    async def stand_in_line(self) -> str:
        prefix = f"{self.path}/{self.zk.new_name()}{self.name}"
        path: str = await again(self.zk.create, prefix, ephemeral=True, sequence=True)
        return path.rpartition("/")[2]


class UntilItExpires(Master):
    """Leads until it is told that its session has expired."""

    async def lead(self, lost: Watcher) -> None:
        await enter(self.path)
        try:
            while self.zk.state is not KazooState.LOST:
                await self.zk.state_change()
        finally:
            await leave(self.path)
