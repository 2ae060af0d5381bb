"""Wrong answers that the tests of this lesson must refute.
`consensus-lab lesson check` tries them.

Others are made from solution.py by one small change.
"""

from consensus_lab.zookeeper.client import ConnectionLoss, Watcher, again
from consensus_lab.zookeeper.recipes.exactly_once import number
from solution import ExclusiveLock, FencedStore, SharedLock, SturdyLock


class ByName(ExclusiveLock):
    """compares whole names instead of numbers"""

    async def before(self):
        names = await self.line()
        return max((name for name in names if name < self.mine), default=None)


class OnlyTheNext(ExclusiveLock):
    """lets only the second client wait, and the others take the lock"""

    async def before(self):
        names = sorted(await self.line(), key=number)
        return names[0] if names.index(self.mine) == 1 else None


class Blind(ExclusiveLock):
    """waits even if the node was deleted already"""

    async def wait_until_gone(self, name):
        gone = Watcher()
        await again(self.zk.exists, f"{self.path}/{name}", watch=gone)
        await gone


class Polls(ExclusiveLock):
    """asks again and again instead of setting a watch"""

    async def wait_until_gone(self, name):
        while await again(self.zk.exists, f"{self.path}/{name}"):
            pass


class WatchesParent(ExclusiveLock):
    """watches the parent, so each release wakes all clients"""

    async def wait_until_gone(self, name):
        changed = Watcher()
        if name in await again(self.zk.get_children, self.path, watch=changed):
            await changed


class NumberBefore(ExclusiveLock):
    """looks only for the number directly below its own, which may be gone"""

    async def before(self):
        for name in await self.line():
            if number(name) == number(self.mine) - 1:
                return name
        return None


class Nearest(SharedLock):
    """waits for readers, too"""

    def must_wait_for(self, name):
        return number(name) < number(self.mine)


class Twice(SturdyLock):
    """creates a second node after a lost answer"""

    async def stand_in_line(self):
        prefix = f"{self.path}/{self.zk.new_name()}{self.name}"
        path = await again(self.zk.create, prefix, ephemeral=True, sequence=True)
        return path.rpartition("/")[2]


class FormerLife(SturdyLock):
    """takes the node that it created before a crash"""

    async def stand_in_line(self):
        prefix = self.zk.me.partition("-")[0] + self.name
        while True:
            try:
                path = await self.zk.create(
                    f"{self.path}/{prefix}", ephemeral=True, sequence=True
                )
                return path.rpartition("/")[2]
            except ConnectionLoss:
                await again(self.zk.sync, self.path)
                for name in await again(self.zk.get_children, self.path):
                    if name.startswith(prefix):
                        return name


class LooksOnce(SturdyLock):
    """expects only one lost answer"""

    async def stand_in_line(self):
        prefix = f"{self.zk.new_name()}{self.name}"
        try:
            path = await self.zk.create(
                f"{self.path}/{prefix}", ephemeral=True, sequence=True
            )
        except ConnectionLoss:
            await again(self.zk.sync, self.path)
            for name in await again(self.zk.get_children, self.path):
                if name.startswith(prefix):
                    return name
            path = await again(
                self.zk.create, f"{self.path}/{prefix}", ephemeral=True, sequence=True
            )
        return path.rpartition("/")[2]


class RenamesItself(SturdyLock):
    """looks for a new name instead of the one that it has given its node"""

    async def stand_in_line(self):
        while True:
            prefix = f"{self.path}/{self.zk.new_name()}{self.name}"
            try:
                path = await self.zk.create(prefix, ephemeral=True, sequence=True)
                return path.rpartition("/")[2]
            except ConnectionLoss:
                await again(self.zk.sync, self.path)
                for name in await again(self.zk.get_children, self.path):
                    if name.startswith(self.zk.new_name()):
                        return name


class ComparesTexts(FencedStore):
    """compares the numbers as texts, so 9 is newer than 10"""

    def takes(self, write):
        return str(write.token) >= str(self.newest)


class IgnoresReaders(ExclusiveLock):
    """waits only for writers, so it takes the lock while a reader holds it"""

    async def before(self):
        names = await self.line()
        writers = [name for name in names if "__lock__" in name]
        earlier = [name for name in writers if number(name) < number(self.mine)]
        return max(earlier, key=number, default=None)


class SplitsTheName(SturdyLock):
    """cuts a node's name at its first underscore, so the client web_1
    does not find its node
    """

    async def stand_in_line(self):
        prefix = f"{self.path}/{self.zk.me}{self.name}"
        while True:
            try:
                path = await self.zk.create(prefix, ephemeral=True, sequence=True)
                return path.rpartition("/")[2]
            except ConnectionLoss:
                await again(self.zk.sync, self.path)
                for name in await again(self.zk.get_children, self.path):
                    if name.split("_")[0] == self.zk.me:
                        return name
