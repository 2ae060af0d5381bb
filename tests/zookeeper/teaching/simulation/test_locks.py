"""Locks in every schedule, with one session that may end at any moment; and the mistakes that this finds."""

from typing import Any

import pytest

from consensus_lab.check import Falsified, explore
from consensus_lab.zookeeper.client import Watcher, ZooKeeper, again
from consensus_lab.zookeeper.recipes import locks
from consensus_lab.zookeeper.recipes.exactly_once import create_numbered, number
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock, WriteLock, use
from consensus_lab.zookeeper.teaching.simulation import cast

pytestmark = pytest.mark.long

NODES = ("/lock",)


class HastyLock(Lock):
    """Once the node before it is gone, it takes the lock to be its own; but that one may only have given up."""

    async def __aenter__(self) -> int:
        self.mine = await create_numbered(self.zk, self.path, self.zk.me + self.name)
        if before := await self.before():
            gone = Watcher()
            if await again(self.zk.exists, f"{self.path}/{before}", watch=gone):
                await gone
        return number(self.mine)


class BlindLock(Lock):
    """It waits for the node before it also if that has gone meanwhile."""

    async def __aenter__(self) -> int:
        self.mine = await create_numbered(self.zk, self.path, self.zk.me + self.name)
        while before := await self.before():
            gone = Watcher()
            await again(self.zk.exists, f"{self.path}/{before}", watch=gone)
            await gone
        return number(self.mine)


class NearReadLock(ReadLock):
    """It looks at the node just before it only: a reader's lets it in, wherever a writer stands."""

    async def before(self) -> str | None:
        names = await again(self.zk.get_children, self.path)
        last = max((name for name in names if number(name) < number(self.mine)), key=number, default=None)
        return last if last and self.must_wait_for(last) else None


async def hasty(zk: ZooKeeper) -> None:
    await use(HastyLock(zk, "/lock"))


async def blind(zk: ZooKeeper) -> None:
    await use(BlindLock(zk, "/lock"))


async def shared(zk: ZooKeeper) -> None:
    """c1 writes, all others read: only the writer must be alone, so that only it says where it is."""
    if zk.me == "c1":
        await use(WriteLock(zk, "/lock"))
    else:
        async with ReadLock(zk, "/lock"):
            await zk.sync("/")


def searched(recipe: Any, clients: int = 2, expiries: int = 1) -> str:
    return str(explore(cast(clients, recipe=recipe, expiries=expiries, bare=True)).always())


@pytest.mark.parametrize("recipe", [locks.exclusive, locks.with_herd, shared])
def test_one_client_at_a_time_holds_the_lock_and_all_get_it(recipe: Any) -> None:
    assert searched(recipe).startswith("proved")


def test_with_three_clients_while_their_sessions_live() -> None:
    assert "4,862 distinct states" in searched(locks.exclusive, 3, 0)


def test_a_lock_that_waits_only_once_lets_two_in() -> None:
    with pytest.raises(Falsified, match="c1 and c3 both hold /lock") as refuted:
        searched(hasty, 3)
    assert "c3 is rejected: NONODE: c3 enters a critical section" in str(refuted.value)


def test_a_lock_that_ignores_the_answer_of_exists_waits_for_ever() -> None:
    with pytest.raises(Falsified, match="DONE"):
        searched(blind, expiries=0)
