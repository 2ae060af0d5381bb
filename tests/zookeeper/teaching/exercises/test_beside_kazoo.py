"""A recipe that does not fit kazoo's is refuted on a real server, and the library's own recipes are not."""

import pytest

from consensus_lab.grading.findings import Refuted
from consensus_lab.zookeeper.client import SessionExpiredError, Watcher, again, enter, leave
from consensus_lab.zookeeper.client.cnxn import ClientCnxn
from consensus_lab.zookeeper.recipes.election import Master
from consensus_lab.zookeeper.recipes.locks import HerdLock, Lock
from consensus_lab.zookeeper.recipes.queues import Queue
from consensus_lab.zookeeper.recipes.services import Instance
from consensus_lab.zookeeper.teaching.exercises.servers.beside_kazoo import (
    shares_election,
    shares_lock,
    shares_queue,
    shares_root,
    shares_services,
)


class Hasty(Lock):
    async def before(self) -> str | None:
        return None


class Polling(Lock):
    async def wait_until_gone(self, name: str) -> None:
        while await again(self.zk.exists, f"{self.path}/{name}"):
            pass


class Deaf(Lock):
    async def wait_until_gone(self, name: str) -> None:
        await self.zk.state_change()


class Hidden(Lock):
    name = "__mine__"


class UntilItExpires(Master):
    async def lead(self, lost: Watcher) -> None:
        await enter(self.path)
        try:
            while True:
                await self.zk.state_change()
        except SessionExpiredError:
            await leave(self.path)


class Shy(Master):
    async def lead(self, lost: Watcher) -> None:
        await lost


class Reading(Queue):
    async def get(self) -> bytes:
        names = sorted(await self.zk.get_children(self.path))
        return (await self.zk.get(f"{self.path}/{names[0]}"))[0] if names else b""


class Long(ClientCnxn):
    def unchroot(self, path: str) -> str:
        return path


class Once(Instance):
    async def stay_registered(self) -> None:
        await self.register()
        while True:
            await self.zk.state_change()


class OnceMore(Instance):
    async def stay_registered(self) -> None:
        try:
            await Once.stay_registered(self)
        except SessionExpiredError:
            await self.zk.restart()


@pytest.mark.parametrize("kind", [Lock, HerdLock])
def test_the_librarys_locks_pass(kind: type[Lock]) -> None:
    shares_lock(kind)


def test_the_librarys_master_passes() -> None:
    shares_election(Master)


@pytest.mark.parametrize(
    ("kind", "sentence"),
    [
        (Hasty, "Hasty.before fails when used together with kazoo: you get the lock while kazoo's client holds it"),
        (Polling, "keeps sending requests"),
        (Deaf, "has released the lock, but you are still waiting"),
        (Hidden, "kazoo's client gets the lock while you hold it"),
    ],
)
def test_a_wrong_lock_is_refuted(kind: type[Lock], sentence: str) -> None:
    with pytest.raises(Refuted, match=sentence):
        shares_lock(kind)


@pytest.mark.parametrize(
    ("kind", "sentence"),
    [(UntilItExpires, "was lost, but you still act as the leader"), (Shy, "has stopped, but you do not take over")],
)
def test_a_wrong_master_is_refuted(kind: type[Master], sentence: str) -> None:
    with pytest.raises(Refuted, match=sentence):
        shares_election(kind)


def test_the_librarys_queue_passes_and_a_wrong_one_is_refuted() -> None:
    shares_queue(Queue)
    with pytest.raises(Refuted, match="kazoo's client gets the wrong one"):
        shares_queue(Reading)


def test_the_librarys_client_names_nodes_as_kazoo_does_and_a_wrong_one_is_refuted() -> None:
    shares_root(ClientCnxn)
    with pytest.raises(Refuted, match="you call a node /app/node-0000000000, but kazoo's client calls it /node-"):
        shares_root(Long)


def test_the_librarys_service_is_found_again_and_a_wrong_one_is_refuted() -> None:
    shares_services(Instance)
    with pytest.raises(Refuted, match="you do not start a new one"):
        shares_services(Once)
    with pytest.raises(Refuted, match="kazoo's client can no longer find you"):
        shares_services(OnceMore)
