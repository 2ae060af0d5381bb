"""Faulty recipes for configurations, numbers, groups and workers."""

from collections.abc import Mapping

from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.coordination import Do, Worker
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.membership import Roster
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.recipes.services import Instance


class PointsFirst(Configuration):
    """Moves the pointer to a folder that is still empty."""

    async def publish(self, parts: Mapping[str, bytes]) -> None:
        prefix = f"{self.path}/version-"
        folder = await again(self.zk.create, prefix, sequence=True)
        folder_name = folder.rpartition("/")[2]
        await self.zk.set(self.path, folder_name.encode())
        for name, value in parts.items():
            await self.zk.create(f"{folder}/{name}", value)


class ReadsAndWrites(Numbers):
    """Keeps the last number in the node's data, and replaces it unconditionally."""

    async def next(self) -> int:
        data, _ = await again(self.zk.get, self.path)
        mine = int(data or b"0") + 1
        await again(self.zk.set, self.path, str(mine).encode())
        return mine


class TrustsTheList(Roster):
    """Assumes that every node on the list still exists."""

    async def changes(self, known: frozenset[str]) -> tuple[frozenset[str], frozenset[str]]:
        while True:
            changed = Watcher()
            names = await again(self.zk.get_children, self.path, watch=changed)
            members = set()
            for name in names:
                data, _ = await again(self.zk.get, f"{self.path}/{name}")
                members.add(data.decode())
            if members != known:
                return frozenset(members - known), known - members
            await changed


class OnlyOnce(Instance):
    """Registers only in its first session."""

    async def stay_registered(self) -> None:
        await self.register()
        while True:
            await self.zk.state_change()


class NotesFirst(Worker):
    """Records a command as done before it has executed it."""

    async def do_next(self, do: Do) -> None:
        name = await self.next_command()
        text, _ = await again(self.zk.get, f"{self.commands}/{name}")
        await self.note(number(name))
        await do(number(name), text)
