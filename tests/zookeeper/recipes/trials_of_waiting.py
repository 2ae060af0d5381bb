"""Locks, the election and barriers in repeated use, and for each of them mistakes that the search must find."""

from pathlib import Path
from typing import Any

from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.client import Watcher, ZooKeeper, again, enter, leave
from consensus_lab.zookeeper.recipes import barriers, election, locks, semaphore
from consensus_lab.zookeeper.recipes.basics import children_of
from consensus_lab.zookeeper.recipes.exactly_once import create_once, delete_once
from tests.zookeeper.recipes.others import CuratorsMutex, KazoosDoubleBarrier, KazoosSemaphore
from tests.zookeeper.recipes.searching import Seen, Trial, note, who

SOLUTION = load_module(Path(__file__).parents[3] / "lessons/14_queues_and_barriers/solution.py")


class RepeatsItsCreate(locks.Lock):
    async def stand_in_line(self) -> str:
        made = await again(self.zk.create, f"/p/{self.zk.me}{self.name}", ephemeral=True, sequence=True, makepath=True)
        return str(made.rpartition("/")[2])


class Lock(Trial):
    kind = locks.Lock
    wrong = ((RepeatsItsCreate, "DONE"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await locks.use(recipe)


class HerdLock(Lock):
    kind = locks.HerdLock
    wrong = ((type("RepeatsItsCreate", (RepeatsItsCreate, locks.HerdLock), {}), "DONE"),)


class SharedLock(Trial):
    """c1 writes, and the others read."""

    kind = locks.WriteLock
    wrong = ((locks.Lock, "ALONE"),)  # which does not wait for readers

    def make(self, zk: ZooKeeper) -> Any:
        return (self.kind if who(zk) == "c1" else locks.ReadLock)(zk, "/p")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        rooms = ("c2", "c3") if who(zk) == "c1" else (who(zk),)
        async with recipe:
            for room in rooms:
                await enter(room)
            for room in rooms:
                await leave(room)


class AsOnARealServer(locks.Lock):
    def __init__(self, zk: ZooKeeper, path: str) -> None:
        super().__init__(zk, path)
        self.beside_curator = True


class KeepsItsFirstPlace(AsOnARealServer):
    async def line(self, watch: Watcher | None = None) -> list[str]:
        return await children_of(self.zk, self.path, watch)


class LockBesideCurator(Lock):
    """c2 is Curator's."""

    kind = AsOnARealServer
    wrong = ((locks.Lock, "ALONE"), (KeepsItsFirstPlace, "DONE"))

    def make(self, zk: ZooKeeper) -> Any:
        return (CuratorsMutex if who(zk) == "c2" else self.kind)(zk, "/p")


class CountsWithoutTheLock(semaphore.Semaphore):
    async def take_lease_in_turn(self, *, waits: bool) -> bool:
        return await self.take_lease(waits=waits)


class CountsAgainAfterALostAnswer(semaphore.Semaphore):
    """Then it waits for its own lease."""

    async def take_lease(self, *, waits: bool) -> bool:
        async def attempt() -> None:
            while len(await children_of(self.zk, "/p", changed := Watcher())) >= self.max_leases:
                await changed
            await self.zk.create(f"/p/{self.mine}", ephemeral=True)

        await again(attempt)
        return True


class Semaphore(Trial):
    kind = semaphore.Semaphore
    wrong = ((CountsWithoutTheLock, "PROMISE"), (CountsAgainAfterALostAnswer, "DONE"))
    nodes = ("/p", "/p-__lock__")
    leases = 1

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/p", max_leases=self.leases)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        async with recipe:
            note(zk, "holds")
            await enter(who(zk))
            note(zk, "gives back")
            await leave(who(zk))

    def always(self, seen: Seen) -> bool:
        holders = sum(seen.last_note(client) == "holds" for client in seen.with_a_session)
        return holders <= len(seen.below("/p/")) <= self.leases


class SemaphoreOfTwo(Semaphore):
    leases = 2


class SemaphoreBesideKazoo(Semaphore):
    """c2 is kazoo's."""

    def make(self, zk: ZooKeeper) -> Any:
        return KazoosSemaphore(zk, "/p") if who(zk) == "c2" else super().make(zk)


class LeadsAtOnceTheSecondTime(election.Election):
    has_led = False

    async def wait_for_turn(self) -> None:
        if not self.has_led:
            await super().wait_for_turn()
        self.has_led = True


class Election(Trial):
    kind = election.Election
    wrong = ((LeadsAtOnceTheSecondTime, "ALONE"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        async def lead(lost: Watcher) -> None:
            await enter("/p")
            await leave("/p")

        await recipe.run(lead)


class ReturnsWhileItLeads(election.Master):
    async def lead(self, lost: Watcher) -> None:
        await enter(self.path)
        await lost


class Master(Trial):
    """Each client leads until its connection is lost, so the bound needs a reset."""

    kind = election.Master
    wrong = ((ReturnsWhileItLeads, "ALONE"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await recipe.run(recipe.lead)

    def may_wait(self, seen: Seen) -> bool:
        return True

    def at_last(self, seen: Seen) -> bool:
        return len(seen.below("/p/")) == len(seen.waiting)


class PassesAtAnyEvent(barriers.Barrier):
    async def wait(self, timeout: float | None = None) -> bool:  # noqa: ASYNC109
        if await again(self.zk.exists, self.path, watch=(changed := Watcher())):
            await changed
        return True


class Barrier(Trial):
    """c1 writes to the barrier and removes it, and in each further round puts it up first. The others wait."""

    kind = barriers.Barrier
    wrong = ((PassesAtAnyEvent, "PROMISE"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        if who(zk) == "c1":
            await recipe.create()
            await again(zk.set, "/p", b"soon")
            note(zk, "removes")
            await recipe.remove()
        else:
            await recipe.wait()
            note(zk, "passed")

    def always(self, seen: Seen) -> bool:
        return not seen.notes("passed") or bool(seen.notes("removes"))


class NeverComesLate(barriers.DoubleBarrier):
    """It takes any `ready` that is created after its first look for that of its own round."""

    async def _arrives_in_time(self, ready: Any) -> bool:
        await super()._arrives_in_time(ready)
        return True


class WaitsForAllNodes(barriers.DoubleBarrier):
    """The recipe as it is usually told: it also waits for the nodes of the next round."""

    async def leave(self) -> None:
        await delete_once(self.zk, f"/p/{self.mine}")
        while set(await children_of(self.zk, "/p", changed := Watcher())) - {"ready"}:
            await changed
        await delete_once(self.zk, "/p/ready")


class DoubleBarrier(Trial):
    kind = barriers.DoubleBarrier
    wrong = ((WaitsForAllNodes, "DONE"),)
    clients = 2

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/p", self.clients)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        note(zk, "comes")
        await recipe.enter()
        note(zk, "works")
        await enter(who(zk))
        await leave(who(zk))
        note(zk, "is done")
        await recipe.leave()
        note(zk, "has left")

    def always(self, seen: Seen) -> bool:
        """Nobody begins a round before all have come to it, or leaves it before all are done.

        After an expiry the counts of rounds differ. Then nobody may have left for good while another one works.
        """

        def count(kind: str) -> list[int]:
            return [len(seen.notes(kind, client)) for client in seen.clients]

        if max(count("works")) > min(count("comes")):
            return False
        if not seen.expiries:
            return max(count("has left")) <= min(count("is done"))
        return not {"works", "has left"} <= {seen.last_note(client) for client in seen.with_a_session}

    def may_wait(self, seen: Seen) -> bool:
        """An expiry can put the clients out of step. Then one may wait for a partner that has finished all rounds."""
        enters = all(seen.last_note(client) == "comes" for client in seen.waiting)
        return bool(seen.expiries) and enters and len(seen.waiting) < len(seen.clients)

    def at_last(self, seen: Seen) -> bool:
        return bool(seen.expiries) or not seen.below("/p/")


class DoubleBarrierOfThree(DoubleBarrier):
    clients = 3


class TrustsReady(barriers.DoubleBarrier):
    async def _come_in(self) -> None:
        if await again(self.zk.exists, "/p/ready"):
            await create_once(self.zk, f"/p/{self.mine}", ephemeral=True)
        else:
            await super()._come_in()


class DoubleBarrierAfterACrash(DoubleBarrier):
    """All clients of a round have crashed, and only `ready` is left."""

    nodes = ("/p", "/p/ready")
    wrong = ((TrustsReady, "PROMISE"),)


class DeletesReadyAfterwards(barriers.DoubleBarrier):
    async def _delete_together(self, names: list[str]) -> None:
        for name in names:
            await delete_once(self.zk, f"/p/{name}")


class DoubleBarrierBesideKazoo(DoubleBarrier):
    """c2 is kazoo's."""

    wrong = ((DeletesReadyAfterwards, "PROMISE"),)

    def make(self, zk: ZooKeeper) -> Any:
        return KazoosDoubleBarrier(zk, "/p") if who(zk) == "c2" else super().make(zk)


class DoubleBarrierOfTheLesson(DoubleBarrierAfterACrash):
    kind = SOLUTION.MeetingPoint
    wrong = ((type("WaitsForAllNodes", (SOLUTION.MeetingPoint,), {"leave": WaitsForAllNodes.leave}), "DONE"),)
