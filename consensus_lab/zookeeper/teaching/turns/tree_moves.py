"""The moves of the turns about a counter and a master."""

from consensus_lab.zookeeper.client import BadVersionError, ConnectionLoss, again
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.teaching.simulation.harms.tree import Candidate


class ReadsTwice(Counter):
    """Checks with a second read that nothing has changed, and then writes without a version."""

    async def add(self, amount: int) -> int:
        while True:
            data, first = await self.zk.get(self.path)
            _, second = await self.zk.get(self.path)
            if second.version == first.version:
                total = int(data or b"0") + amount
                await self.zk.set(self.path, str(total).encode())
                return total


class KeepsItsTotal(Counter):
    """After a rejection, sends the same total with the next version."""

    async def add(self, amount: int) -> int:
        data, stat = await self.zk.get(self.path)
        total = int(data or b"0") + amount
        version = stat.version
        while True:
            try:
                await self.zk.set(self.path, str(total).encode(), version)
                return total
            except BadVersionError:
                version += 1


class TrustsTheTotal(Counter):
    """After a lost connection, takes its own total in the node as proof that its write was executed."""

    async def add(self, amount: int) -> int:
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            try:
                await self.zk.set(self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                continue
            except ConnectionLoss:
                stored, _ = await again(self.zk.get, self.path)
                if stored == str(total).encode():
                    return total


class LooksAgain(Candidate):
    """Reads the node a second time before it writes."""

    async def claim(self, version: int) -> bool:
        name, _ = await self.zk.get(self.path)
        if name:
            return False
        await self.zk.set(self.path, self.zk.me.encode())
        return True


class ReadsBack(Candidate):
    """Writes its name, and then checks that it is still there."""

    async def claim(self, version: int) -> bool:
        await self.zk.set(self.path, self.zk.me.encode())
        name, _ = await self.zk.get(self.path)
        return bool(name == self.zk.me.encode())
