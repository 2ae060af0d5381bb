"""Answers for test_recipe_adversary.py, in a file that a trace can name. The last two are right."""

from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionLoss,
    KazooState,
    NoNodeError,
    SessionExpiredError,
    Watcher,
    again,
)
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.recipes.locks import Lock
from consensus_lab.zookeeper.recipes.naming import Counter, Numbers
from consensus_lab.zookeeper.recipes.queues import LockingQueue, Queue, entries
from consensus_lab.zookeeper.recipes.services import Instance


class TrustsTheLength(Queue):
    async def get(self):
        while True:
            listed = entries(await self.zk.get_children(self.path))
            for name in listed[:1]:
                try:
                    value, _ = await self.zk.get(f"{self.path}/{name}")
                    await self.zk.delete(f"{self.path}/{name}")
                    return value
                except NoNodeError:
                    continue
            now = entries(await self.zk.get_children(self.path, watch=(changed := Watcher())))
            if not now or len(now) == len(listed) > 1:
                await changed


async def tries_to_add(counter, amount):
    data, stat = await again(counter.zk.get, counter.path)
    total = int(data or b"0") + amount
    try:
        await again(counter.zk.set, counter.path, b"%d" % total, stat.version)
    except BadVersionError:
        return None
    return total


class WritesAgain(Counter):
    async def add(self, amount):
        while (total := await tries_to_add(self, amount)) is None:
            pass
        return total


class TriesFiftyTimes(Counter):
    async def add(self, amount):
        for _ in range(50):
            if (total := await tries_to_add(self, amount)) is not None:
                return total
        return 0


class Overwrites(Counter):
    async def add(self, amount):
        data, _ = await self.zk.get(self.path)
        total = int(data or b"0") + amount
        await self.zk.set(self.path, b"%d" % total)
        return total


class Subtracts(Counter):
    async def add(self, amount):
        return await tries_to_add(self, -amount)


class Spins(Counter):
    async def add(self, amount):
        while True:
            pass


class WatchesLater(Follower):
    async def newer(self, known):
        while (data := (await again(self.zk.get, self.path))[0]) == known:
            changed = Watcher()
            await again(self.zk.exists, self.path, watch=changed)
            await changed
        return data


class Polls(Follower):
    async def newer(self, known):
        while (data := (await again(self.zk.get, self.path))[0]) == known:
            await self.zk.sleep(1)
        return data


class ReadsOnce(Follower):
    async def newer(self, known):
        changed = Watcher()
        while (data := (await self.zk.get(self.path, watch=changed))[0]) == known:
            await changed
        return data


class RegistersOutside(Instance):
    async def stay_registered(self):
        while True:
            await self.register()
            try:
                await self.zk.state_change()
            except SessionExpiredError:
                await self.zk.restart()


class KeepsItsMark(LockingQueue):
    async def work(self, do):
        await do(await self.get())
        await self.consume()


class TrustsTheOrder(Lock):
    async def before(self):
        return next(filter(self.must_wait_for, reversed(await again(self.zk.get_children, self.path))), None)


class FiveDigits(Numbers):
    async def next(self):
        return int((await again(self.zk.create, f"{self.path}/n-", sequence=True))[-5:])


class LooksFirst(Lock):
    async def stand_in_line(self):
        prefix = self.zk.me + self.name
        while True:
            for name in await again(self.zk.get_children, self.path):
                if name.startswith(prefix):
                    return name
            try:
                await self.zk.create(f"{self.path}/{prefix}", ephemeral=True, sequence=True)
            except ConnectionLoss:
                continue


class NapsWithoutRequests(Instance):
    async def stay_registered(self):
        while True:
            try:
                await self.register()
                while self.zk.state is not KazooState.LOST:
                    await self.zk.sleep(1)
            except SessionExpiredError:
                pass
            await self.zk.restart()


class RaisesACopy(LockingQueue):
    async def work(self, do):
        async def copying(element):
            try:
                await do(element)
            except Exception as error:
                raise type(error)(*error.args) from error

        await super().work(copying)


class RemembersInItsClass(Counter):
    async def add(self, amount):
        type(self).first_path = getattr(self, "first_path", self.path)
        self.path = self.first_path
        return await super().add(amount)
