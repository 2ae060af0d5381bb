"""The requests that recipes of kazoo and Curator send, so that the checker can run them beside ours.

`tests/zookeeper/interop` runs the libraries themselves, but can try only a few schedules.
"""

from contextlib import suppress

from consensus_lab.zookeeper.client import NoNodeError, Watcher, again
from consensus_lab.zookeeper.recipes.basics import Recipe
from consensus_lab.zookeeper.recipes.exactly_once import create_numbered, create_once, delete_once
from consensus_lab.zookeeper.recipes.locks import Lock


class CuratorsMutex(Recipe):
    """It sorts all children as text, by what follows `lock-`, and waits for the one before its own."""

    async def __aenter__(self) -> None:
        self.mine = await create_numbered(self.zk, self.path, f"_c_{self.zk.me}-lock-")
        while True:
            names = sorted(await again(self.zk.get_children, self.path), key=lambda name: name.rpartition("lock-")[2])
            if not (place := names.index(self.mine)):
                return
            with suppress(NoNodeError):
                await again(self.zk.get, f"{self.path}/{names[place - 1]}", watch=(gone := Watcher()))
                await gone

    async def __aexit__(self, *error: object) -> None:
        await delete_once(self.zk, f"{self.path}/{self.mine}")


class KazoosSemaphore(Recipe):
    """It has one name for all its leases, and asks whether its lease exists after it has created it."""

    async def __aenter__(self) -> None:
        async with Lock(self.zk, f"{self.path}-__lock__"):
            while not await again(self.zk.exists, f"{self.path}/kazoo"):
                if await again(self.zk.get_children, self.path, watch=(changed := Watcher())):
                    await changed
                else:
                    await create_once(self.zk, f"{self.path}/kazoo", ephemeral=True)

    async def __aexit__(self, *error: object) -> None:
        await delete_once(self.zk, f"{self.path}/kazoo")


class KazoosDoubleBarrier(Recipe):
    """It has one name for all rounds, counts `ready` as a client, and deletes it as soon as it begins to leave."""

    clients = 2

    async def enter(self) -> None:
        await create_once(self.zk, f"{self.path}/kazoo", ephemeral=True, makepath=True)
        await self.zk.exists(f"{self.path}/ready", watch=(ready := Watcher()))
        if len(await self.zk.get_children(self.path)) < self.clients:
            await ready
        else:
            await create_once(self.zk, f"{self.path}/ready")

    async def leave(self) -> None:
        await delete_once(self.zk, f"{self.path}/ready")
        with suppress(NoNodeError):  # so it leaves if it comes to delete its node for the second time
            while names := sorted(await self.zk.get_children(self.path)):
                is_first = names[0] == "kazoo"
                if not is_first or len(names) == 1:
                    await self.zk.delete(f"{self.path}/kazoo")
                if names == ["kazoo"]:
                    return
                if await self.zk.exists(f"{self.path}/{names[-is_first]}", watch=(gone := Watcher())):
                    await gone
