"""Each requirement on a lock's node rejects the flaw that it names, and accepts correct locks of several designs."""

import uuid

import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.promises.judge import keeps_in_each
from consensus_lab.zookeeper.client import ConnectionLoss, again
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.locks import Lock, WriteLock
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands
from consensus_lab.zookeeper.teaching.exercises.recipes.lock_tickets import (
    finds_its_node_at_a_lagging_server,
    leaves_another_task_its_node,
    takes_no_lock_without_a_node,
)
from consensus_lab.zookeeper.teaching.exercises.recipes.locks import StandsInLineOnce

CASES = {
    takes_no_lock_without_a_node: {"ahead": (1, 2)},
    finds_its_node_at_a_lagging_server: {"lost_creates": (0, 1), "loses_sync": (False, True)},
    leaves_another_task_its_node: {"is_created": (False, True)},
}


class Looks(Lock):
    """A correct lock that finds its node through `line`. Each subclass changes one of its methods."""

    def prefix(self) -> str:
        return self.zk.new_name()

    async def catch_up(self) -> None:
        await again(self.zk.sync, self.path)

    async def stand_in_line(self) -> str:
        prefix = f"{self.prefix()}__lock__"
        while True:
            try:
                path = await self.zk.create(f"{self.path}/{prefix}", ephemeral=True, sequence=True)
                return path.rpartition("/")[2]
            except ConnectionLoss:
                await self.catch_up()
                for name in await self.line():
                    if name.startswith(prefix):
                        return name


class NamedLikeKazoo(Looks):
    def prefix(self) -> str:
        return uuid.uuid4().hex


class CatchesUpByWriting(Looks):
    async def catch_up(self) -> None:
        await again(self.zk.set, self.path, b"")


class NamedAfterItsClient(Looks):
    def prefix(self) -> str:
        return self.zk.me


class OneUuidForAll(Looks):
    def prefix(self) -> str:
        return str(uuid.UUID(int=1))


class SleepsInstead(Looks):
    async def catch_up(self) -> None:
        await self.zk.sleep(1)


class IgnoresALostSync(Looks):
    async def catch_up(self) -> None:
        try:
            await self.zk.sync(self.path)
        except ConnectionLoss:
            return


class SyncsOnlyOnce(Looks):
    has_synced = False

    async def catch_up(self) -> None:
        if not self.has_synced:
            await super().catch_up()
        self.has_synced = True


class TrustsTheList(WriteLock):
    async def names(self) -> list[str]:
        return list(await again(self.zk.get_children, self.path))

    async def before(self) -> str | None:
        ahead = [name for name in await self.names() if number(name) < number(self.mine)]
        return max(ahead, key=number, default=None)


class GetsInLineAgain(TrustsTheList):
    async def names(self) -> list[str]:
        while self.mine not in await super().names():
            self.mine = await self.stand_in_line()
        return await super().names()


class LooksUpItsPlace(TrustsTheList):
    """It raises ValueError if its node is missing."""

    async def before(self) -> str | None:
        names = sorted(await self.names(), key=number)
        place = names.index(self.mine)
        return names[place - 1] if place else None


@pytest.mark.parametrize(
    ("kind", "flaws"),
    [
        (Lock, []),  # It calls `sync` only if its node is missing.
        (Looks, []),
        (NamedLikeKazoo, []),
        (CatchesUpByWriting, []),
        (GetsInLineAgain, []),
        (LooksUpItsPlace, []),
        (NamedAfterItsClient, [leaves_another_task_its_node]),
        (SleepsInstead, [finds_its_node_at_a_lagging_server]),
        (IgnoresALostSync, [finds_its_node_at_a_lagging_server]),
        (SyncsOnlyOnce, [finds_its_node_at_a_lagging_server]),
        (TrustsTheList, [takes_no_lock_without_a_node]),
    ],
)
def test_a_lock_fails_only_the_requirement_that_names_its_flaw(kind, flaws) -> None:
    failed = []
    for requirement, values in CASES.items():
        try:
            keeps_in_each(kind, requirement, **values)
        except Refuted:
            failed.append(requirement)
    assert failed == flaws


def test_a_node_may_be_named_by_a_uuid_that_no_other_client_has() -> None:
    withstands(NamedLikeKazoo, StandsInLineOnce, runs=5)
    with pytest.raises(Refuted, match="another client's node"):
        withstands(OneUuidForAll, StandsInLineOnce, runs=5)
