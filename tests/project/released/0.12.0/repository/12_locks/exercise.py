"""Lesson 12_locks: write four rules of a distributed lock, protect a store, and make a
prediction.

The first three classes are complete locks from the library with one or two rules
missing. A lock is a recipe, which means that it runs in the clients. The README
explains what each rule must do and what you can use.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import ConnectionLoss, Watcher, again
from consensus_lab.zookeeper.recipes.exactly_once import number
from consensus_lab.zookeeper.recipes.locks import Lock, ReadLock, WriteLock
from consensus_lab.zookeeper.simulation.messages import Write
from consensus_lab.zookeeper.simulation.store_process import Store


class ExclusiveLock(WriteLock):
    """Wait for the node with the highest number below yours.

    Compare numbers rather than names, because each name begins with the name of its
    client. It would also be safe to watch any other lower node, since you read the list
    again after each event. In that case, however, a single release would wake up
    several clients, only one of which could proceed.

    Read the list with `self.line()`, which raises an error if your own node is missing.
    Nobody waits for a node that has been deleted, so its owner must not take the lock.

    Check whether the node exists and set the watch in the same request, and wait only
    if the node exists. `exists` sets a watch even if there is no such node, and that
    watch fires when the node is created. Since a node with this name will never be
    created again, you would wait forever.
    """

    async def before(self) -> str | None:
        names = await self.line()
        return max(
            (name for name in names if number(name) < number(self.mine)),
            key=number,
            default=None,
        )

    async def wait_until_gone(self, name: str) -> None:
        gone = Watcher()
        if await again(self.zk.exists, f"{self.path}/{name}", watch=gone):
            await gone


class SharedLock(ReadLock):
    """Wait for every writer that is ahead of you, but not for readers.

    It is not enough to look at the node immediately ahead of yours. That node may
    belong to a reader that is waiting for a writer, in which case you have to wait for
    the same writer.
    """

    def must_wait_for(self, name: str) -> bool:
        return "__lock__" in name and number(name) < number(self.mine)


class SturdyLock(Lock):
    """After a lost reply, look for a node with your own name before you create another.

    If you lose track of a node, it continues to exist until your session ends, and
    every client behind it has to wait, including you. You can recognize your node
    because `zk.new_name()` gives each attempt a name of its own. The client's name is
    not enough, since two tasks may share a client.

    Call `sync` before you look. You may have reconnected to a server that has not
    applied your `create` yet, and `sync` makes that server catch up.
    """

    async def stand_in_line(self) -> str:
        prefix = f"{self.zk.new_name()}{self.name}"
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


class FencedStore(Store):
    """Reject any token that is lower than the highest token that the store has
    accepted.

    A later lock holder always has a higher token. The same token may appear again,
    because a holder may write more than once.
    """

    def takes(self, write: Write) -> bool:
        return write.token >= self.newest


class Forecast(Prediction):
    """c2 acquires the lock when c1's node is deleted, which happens when c1 closes its
    session or when that session expires.

    The server cannot distinguish a crashed client from a slow one, so it waits for the
    full session timeout, which is ten seconds here. A server that was down couldn't
    hear from any client, so it gives every session a full timeout again when it
    restarts.
    """

    def foretell(self, story: Story) -> str:
        free = story.name in (
            "c1 was paused a minute ago",
            "c1 closed its session a second ago",
        )
        return "c2.recipe_ended = done" if free else "not c2.recipe_ended = done"
