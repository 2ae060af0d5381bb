"""Queues, numbers, groups and configurations in repeated use, and for each a mistake that the search must find."""

from collections import Counter as Bag
from contextlib import suppress
from typing import Any

from consensus_lab.zookeeper.client import BadVersionError, Watcher, ZooKeeper, again, enter, leave
from consensus_lab.zookeeper.recipes import configuration, coordination, membership, naming, queues, reading, services
from consensus_lab.zookeeper.recipes.basics import children_of, data_of
from consensus_lab.zookeeper.recipes.exactly_once import create_once, delete_once
from tests.zookeeper.recipes.searching import EXPIRED, Seen, Trial, note, who


def are_different(values: list[Any]) -> bool:
    return len(set(values)) == len(values)


class RepeatsItsPut(queues.Queue):
    async def put(self, value: bytes, priority: int = 100) -> None:
        await again(self.zk.create, "/p/entry-100-", value, sequence=True, makepath=True)


class Queue(Trial):
    """c1 adds two elements and takes one. The others only take."""

    kind = queues.Queue
    wrong = ((RepeatsItsPut, "PROMISE|RESULT"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        for letter in "ab" if who(zk) == "c1" else "":
            await recipe.put(value := f"{zk.me} {turn}{letter}".encode())
            note(zk, "put", value)
        note(zk, "got", await recipe.get())

    def always(self, seen: Seen) -> bool:
        return are_different(seen.notes("got"))

    def at_last(self, seen: Seen) -> bool:
        """An expiry may lose the element that is being taken, or hide that one was added."""
        put, there = Bag(seen.notes("put")), Bag([*seen.notes("got"), *seen.below("/p/").values()])
        return (put - there).total() + (there - put).total() <= seen.expiries and not seen.below("/p.")


class RepeatsItsRelease(queues.LockingQueue):
    async def _unmark(self, mark: str, me: bytes) -> None:
        await delete_once(self.zk, mark)


class LockingQueue(Trial):
    """c1 adds two elements, and each client works on one. At first, c1 takes one and gives it back."""

    kind = queues.LockingQueue
    wrong = ((RepeatsItsRelease, "ALONE"),)
    nodes = ("/p", "/p/entries", "/p/taken")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        async def do(element: bytes) -> None:
            await enter(element.decode())
            await leave(element.decode())
            note(zk, "done", element)

        if who(zk) == "c1":
            await recipe.put_all(values := [f"{zk.me} {turn}{letter}".encode() for letter in "ab"])
            for value in values:
                note(zk, "put", value)
        if who(zk) == "c1" and turn == 0:
            await recipe.get()
            await recipe.release()
        await recipe.work(do)

    def always(self, seen: Seen) -> bool:
        return Bag(seen.notes("done")).total() - len(set(seen.notes("done"))) <= seen.expiries

    def at_last(self, seen: Seen) -> bool:
        kept = {*seen.notes("done"), *seen.below("/p/entries/").values()}
        return set(seen.notes("put")) <= kept and not seen.below("/p/taken/") and not seen.below("/p.")


class LockingQueueWithOneElement(LockingQueue):
    """Much smaller: the element is there. Each client takes it and gives it back, in each round."""

    nodes = (*LockingQueue.nodes, "/p/entries/entry-100-0")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await recipe.get()
        await enter("the element")
        await leave("the element")
        await recipe.release()


class RepeatsItsWrite(naming.Counter):
    async def add(self, amount: float) -> Any:
        await again(self.zk.ensure_path, self.path)
        while True:
            data, stat = await again(self.zk.get, self.path)
            with suppress(BadVersionError):
                await again(self.zk.set, self.path, b"%d" % (total := int(data or 0) + amount), stat.version)
                return total


class Counter(Trial):
    kind = naming.Counter
    wrong = ((RepeatsItsWrite, "RESULT"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        note(zk, "total", await recipe.add(1))

    def always(self, seen: Seen) -> bool:
        return are_different(seen.notes("total"))

    def at_last(self, seen: Seen) -> bool:
        unknown = int(seen.below("/p").get("/p") or 0) - len(seen.notes("total"))
        return 0 <= unknown <= seen.expiries and super().at_last(seen)


class CountsTheChildren(naming.Numbers):
    async def next(self) -> int:
        await super().next()
        return len(await children_of(self.zk, self.path))


class Numbers(Trial):
    kind = naming.Numbers
    wrong = ((CountsTheChildren, "PROMISE"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        note(zk, "number", await recipe.next())

    def always(self, seen: Seen) -> bool:
        rows = [seen.notes("number", client) for client in seen.clients]
        return are_different(seen.notes("number")) and all(row == sorted(row) for row in rows)

    def at_last(self, seen: Seen) -> bool:
        """Its nodes are deleted in the background, which a simulated client does not have."""
        return True


class WritesWithoutAVersion(services.LoadBalancer):
    async def take(self) -> str:
        load, name = min([(int(await data_of(self.zk, f"/p/{name}") or 0), name) for name in "ab"])
        await again(self.zk.set, f"/p/{name}", b"%d" % (load + 1))
        return name


class LoadBalancer(Trial):
    kind = services.LoadBalancer
    wrong = ((WritesWithoutAVersion, "RESULT"),)
    nodes = ("/p", "/p/a", "/p/b")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        note(zk, "took", await recipe.take())

    def at_last(self, seen: Seen) -> bool:
        a, b = (int(load or 0) for load in seen.below("/p/").values())
        return abs(a - b) <= 1 and 0 <= a + b - len(seen.notes("took")) <= seen.expiries and super().at_last(seen)


class Following(Trial):
    """c1 changes something in each round. The others follow for ever, and must know the last state."""

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        if who(zk) == "c1":
            return await self.change(zk, recipe, turn)
        known = self.nothing
        while True:
            zk.cnxn.host.answer = (("knows", known),)  # type: ignore[attr-defined]
            known = await self.follow(recipe, known)

    def may_wait(self, seen: Seen) -> bool:
        return "c1" not in seen.waiting

    def at_last(self, seen: Seen) -> bool:
        return all(seen.notes("knows", client) == [self.truth(seen)] for client in seen.waiting)


class WatchesAfterItHasRead(membership.Party):
    async def members(self, watch: Watcher | None = None) -> frozenset[str]:
        found = await super().members()
        await children_of(self.zk, self.path, watch)
        return found


class Party(Following):
    kind = membership.Party
    wrong = ((WatchesAfterItHasRead, "RESULT"),)
    nothing: frozenset[str] = frozenset()

    async def change(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await recipe.leave()
        await recipe.join()
        assert recipe.identifier in await recipe.members(), "it has joined, and is no member"

    async def follow(self, recipe: Any, known: frozenset[str]) -> frozenset[str]:
        joined, left = await recipe.changes(known)
        return (known | joined) - left

    def truth(self, seen: Seen) -> frozenset[str]:
        return frozenset(data.decode() for data in seen.below("/p/").values())


class ShallowParty(Party):
    kind = membership.ShallowParty
    wrong = ((type("WatchesAfterItHasRead", (WatchesAfterItHasRead, membership.ShallowParty), {}), "RESULT"),)

    def truth(self, seen: Seen) -> frozenset[str]:
        return frozenset(path.partition("-")[2] for path in seen.below("/p/"))


class OutlivesItsSession(membership.Member):
    async def join(self) -> None:
        await again(self.zk.create, f"/p/{self.identifier}-", sequence=True)


class Member(Trial):
    """Each client joins under the same identifier in every session, and never leaves. It may name its node freely."""

    kind = membership.Member
    wrong = ((OutlivesItsSession, "RESULT"),)

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/p", who(zk))

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await recipe.join()
        note(zk, "joined")

    def at_last(self, seen: Seen) -> bool:
        members = [client for client in seen.with_a_session if seen.last_note(client) == "joined"]
        return len(seen.below("/p/")) == len(members)


class ReadsAndThenWatches(configuration.Follower):
    async def newer(self, known: bytes) -> bytes:
        while (data := await data_of(self.zk, self.path)) == known:
            await again(self.zk.exists, self.path, watch=(changed := Watcher()))
            await changed
        return data


class Follower(Following):
    kind = configuration.Follower
    wrong = ((ReadsAndThenWatches, "RESULT"),)
    nothing = b""

    async def change(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await again(zk.ensure_path, "/p")
        await again(zk.set, "/p", b"%d" % turn)

    async def follow(self, recipe: Any, known: bytes) -> bytes:
        return bytes(await recipe.newer(known))

    def truth(self, seen: Seen) -> bytes:
        return seen.below("/p")["/p"]


class WritesInPlace(configuration.Configuration):
    async def publish(self, parts: configuration.Parts) -> None:
        for name, value in parts.items():
            await create_once(self.zk, f"/p/only/{name}", makepath=True)
            await again(self.zk.set, f"/p/only/{name}", value)
        await again(self.zk.set, "/p", b"only")


class Configuration(Trial):
    """c1 publishes, c2 reads, and c3 publishes, too."""

    kind = configuration.Configuration
    wrong = ((WritesInPlace, "NO-ERROR"),)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        if who(zk) != "c2":
            await recipe.publish(dict.fromkeys("ab", f"{who(zk)} {turn}".encode()))
        elif parts := await recipe.read():
            assert parts == dict.fromkeys("ab", parts.get("a")), f"it read parts of two versions: {parts}"

    def at_last(self, seen: Seen) -> bool:
        """The current version is whole."""
        return len(seen.below(f"/p/{seen.below('/p')['/p'].decode()}/")) == 2 and not seen.below("/p.")


class RegistersUnderANewName(services.Instance):
    async def register(self) -> None:
        await again(self.zk.create, "/p/web/id", b"{}", ephemeral=True, sequence=True, makepath=True)


class Instance(Trial):
    """Each client registers twice, and then stays registered."""

    kind = services.Instance
    wrong = ((RegistersUnderANewName, "RESULT"),)

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/p", "web", who(zk), 80)

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        if turn == 0:
            await recipe.register()
            assert await services.instances(zk, "/p", "web"), "it has registered, and is not listed"
        else:
            await recipe.stay_registered()

    def may_wait(self, seen: Seen) -> bool:
        return True

    def at_last(self, seen: Seen) -> bool:
        return len(seen.below("/p/web/")) == len(seen.clients)


class NotesNothing(coordination.Worker):
    async def note(self, done: int) -> None:
        await create_once(self.zk, self.mine, b"%d" % done, makepath=True)


class Worker(Trial):
    """c1 gives a command in each round. The others do all of them, in order."""

    kind = coordination.Worker
    wrong = ((NotesNothing, "PROMISE"),)
    nodes = ("/p", "/progress")

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/p", "/progress", who(zk))

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        async def do(number: int, text: bytes) -> None:
            note(zk, "did", number)

        if who(zk) == "c1":
            await coordination.give_command(zk, "/p", b"copy")
            return note(zk, "gave")
        while True:
            await recipe.do_next(do)

    def always(self, seen: Seen) -> bool:
        rows = [(seen.notes("did", client), len(seen.notes(EXPIRED, client))) for client in seen.clients]
        return all(row == sorted(row) and len(row) - len(set(row)) <= expiries for row, expiries in rows)

    def may_wait(self, seen: Seen) -> bool:
        return "c1" not in seen.waiting

    def at_last(self, seen: Seen) -> bool:
        commands = len(seen.below("/p/"))
        all_done = all(set(seen.notes("did", client)) == set(range(commands)) for client in seen.waiting)
        return all_done and 0 <= commands - len(seen.notes("gave")) <= seen.expiries


class NotesBlindly(coordination.Worker):
    async def note(self, done: int) -> None:
        await create_once(self.zk, self.mine, b"%d" % done, makepath=True)
        await again(self.zk.set, self.mine, b"%d" % done)


class ReplacedWorker(Trial):
    """All clients are the same worker. Its progress never goes back."""

    kind = coordination.Worker
    wrong = ((NotesBlindly, "PROMISE"),)

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, "/commands", "/p", "worker")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await recipe.note(turn)
        note(zk, "noted", turn)

    def always(self, seen: Seen) -> bool:
        return int(seen.below("/p/").get("/p/worker", -1)) >= max(seen.notes("noted"), default=-1)

    def at_last(self, seen: Seen) -> bool:
        return list(seen.below("/p/")) == ["/p/worker"]


class RemembersItsAnswer(reading.Reader):
    known = b""

    async def recent(self) -> bytes:
        self.known = self.known or await super().recent()
        return self.known


class Reader(Trial):
    """Each client writes to a node of its own, and reads it. There is one server here, so none is behind."""

    kind = reading.Reader
    wrong = ((RemembersItsAnswer, "NO-ERROR"),)
    nodes = ("/p", "/p/c1", "/p/c2")

    def make(self, zk: ZooKeeper) -> Any:
        return self.kind(zk, f"/p/{who(zk)}")

    async def round(self, zk: ZooKeeper, recipe: Any, turn: int) -> None:
        await again(zk.set, recipe.path, data := b"%d" % turn)
        assert [await recipe.recent(), await recipe.certain()] == [data, data], "it read old data"
