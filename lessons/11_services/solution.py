"""Lesson 11_services: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers, which earn full points.
"""

from collections.abc import Mapping

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import BadVersionError, SessionExpiredError, again
from consensus_lab.zookeeper.recipes.configuration import Configuration
from consensus_lab.zookeeper.recipes.exactly_once import commit_once, number
from consensus_lab.zookeeper.recipes.naming import Numbers
from consensus_lab.zookeeper.recipes.reading import Reader
from consensus_lab.zookeeper.recipes.services import Instance, LoadBalancer


class Forecast(Prediction):
    """The parent counts every child that has ever been created under it, whether
    sequential or not.

    A rejected request doesn't create a child, but a request whose reply is lost does.
    Because the count is stored in the parent, it is lost when the parent is deleted. If
    your numbers have to stay unique, never delete their parent.
    """

    def foretell(self, story: Story) -> str:
        numbers = {
            "c1 has taken two numbers, and its session has ended": 2,
            "c1 has taken one number, and created a node without a number": 2,
            "c1 has taken one number, and the answer was lost": 1,
            "c1 has created a node, and failed to create it again": 1,
            "c1 has taken one number, deleted everything, and created /ids again": 0,
        }
        return f"c2.answer = '/ids/id{numbers[story.name]:010d}'"


class OrderNumbers(Numbers):
    """Create a sequential node and return its number.

    The server assigns the numbers in transaction order, so one request is enough, and
    two clients never get the same number. If a reply is lost, simply ask again. One
    number then goes unused, which does no harm.
    """

    async def next(self) -> int:
        path = await again(
            self.zk.create, f"{self.path}/id-", ephemeral=True, sequence=True
        )
        return number(path)


class LastingInstance(Instance):
    """Wait until the session expires, and then start a new session and register again.

    You don't need to register again after a lost connection, because the node still
    exists. When the session expires, however, the node is deleted and the old session
    can't create another, so call `restart` to start a new session. The session can also
    expire while `register` is waiting for its reply, which means that this call needs
    the same error handling.

    Closing the client raises that error, too. The program is then shutting down, so a
    new session would list a server that no longer answers.
    """

    async def stay_registered(self) -> None:
        while True:
            try:
                await self.register()
                while True:
                    await self.zk.state_change()
            except SessionExpiredError:
                if self.zk.client_state == "CLOSED":
                    return
                await self.zk.restart()


class WholeConfiguration(Configuration):
    """Write the new version to a new folder, and then update the name in `self.path`
    that readers follow.

    Readers find the old version before this last write and the new version after it,
    and both versions are complete. Databases and file systems use the same technique.

    A lost reply may leave behind an empty folder, but no reader will ever find it. The
    last write, on the other hand, must be executed only once. If you resent it, it
    could replace a newer version that another client had published in the meantime.
    """

    async def publish(self, parts: Mapping[str, bytes]) -> None:
        folder = await again(self.zk.create, f"{self.path}/version-", sequence=True)
        writes = self.zk.transaction()
        for name, value in parts.items():
            writes.create(f"{folder}/{name}", value)
        writes.set_data(self.path, folder.rpartition("/")[2].encode())
        await commit_once(self.zk, writes, beside=self.path)


class FairBalancer(LoadBalancer):
    """Write the new load only if no other client has written since you read it.

    If two clients choose the same server at the same time, one of their writes is
    rejected. That client reads the loads again and may find that another server now has
    a lower load. Without the version check, both clients would write the same number,
    and one of them would go uncounted.

    Don't retry the write with `again`. After a lost reply, the retry would be rejected
    because of your own first write, and you would then count yourself a second time.
    """

    async def take(self) -> str:
        while True:
            loads = {}
            for name in await again(self.zk.get_children, self.path):
                data, stat = await again(self.zk.get, f"{self.path}/{name}")
                loads[name] = (int(data or b"0"), stat.version)
            name = min(loads, key=lambda name: loads[name][0])
            load, version = loads[name]
            write = self.zk.transaction().set_data(
                f"{self.path}/{name}", str(load + 1).encode(), version
            )
            try:
                await commit_once(self.zk, write, beside=self.path)
                return name
            except BadVersionError:
                continue


class CarefulReader(Reader):
    """Send `sync` before the read. If the read absolutely must be current, send a write
    before it instead.

    The reply to `sync` is queued behind all of the writes that the leader has, so your
    server applies those writes first. However, the leader doesn't consult any other
    server. If it has been replaced, it is missing the latest writes itself, but it
    replies anyway.

    A write is answered only when a majority has logged it, and a leader that has been
    replaced no longer has a majority. A transaction that contains only a check counts
    as a write even though it changes nothing. Retry both kinds of requests until you
    get a reply, because a request that was lost has not made any server catch up.
    """

    async def recent(self) -> bytes:
        await again(self.zk.sync, self.path)
        data, _ = await again(self.zk.get, self.path)
        return data

    async def certain(self) -> bytes:
        await again(self.zk.transaction().check(self.path, -1).commit)
        data, _ = await again(self.zk.get, self.path)
        return data
