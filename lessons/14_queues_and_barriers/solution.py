"""Lesson 14_queues_and_barriers: how each exercise can be solved, and why.

`consensus-lab learn solution` shows these answers. They earn all points.
"""

from consensus_lab.grading.predictions import Prediction, Story
from consensus_lab.zookeeper.client import NoNodeError, Watcher, again
from consensus_lab.zookeeper.recipes.barriers import Barrier, DoubleBarrier
from consensus_lab.zookeeper.recipes.exactly_once import commit_once, create_once, delete_once
from consensus_lab.zookeeper.recipes.queues import Do, LockingQueue, Queue, entries


class Forecast(Prediction):
    """A barrier counts nodes. The node of a crashed client exists until its session expires.

    So c2 may get through although its partner has just crashed. If the partner crashed long ago, its node is deleted,
    and c2 must wait. A barrier does not guarantee that all clients that have arrived are still running.
    """

    def foretell(self, story: Story) -> str:
        waits = story.name == "c1 was switched off thirty seconds ago"
        return "not c2.recipe_ended = done" if waits else "c2.recipe_ended = done"


class FairQueue(Queue):
    """The client whose `delete` succeeds gets the element.

    Several clients may read the same element. But a node can be deleted only once, and the other clients get
    `NoNodeError`. Then they try the next element. Set the watch when you read the list. If you set it later, you can
    miss a new element.

    Do not repeat the `delete` with `again`. After a lost answer you would get `NoNodeError` because of your own first
    request, and go on to the next element. Nobody would ever get the one that you have deleted.
    """

    async def get(self) -> bytes:
        while True:
            changed = Watcher()
            for name in entries(await again(self.zk.get_children, self.path, watch=changed)):
                try:
                    value, _ = await again(self.zk.get, f"{self.path}/{name}")
                    await commit_once(self.zk, self.zk.transaction().delete(f"{self.path}/{name}"), beside=self.path)
                    return value
                except NoNodeError:
                    continue
            await changed


class SafeQueue(LockingQueue):
    """Delete the element only when the work is done.

    Until then it is only marked as taken, with an ephemeral node. If the client crashes, the mark is deleted with its
    session, and another client takes the element. The disadvantage is that some work may be done twice.

    If the work raises an error, the client does not crash, and its session goes on. So it must delete the mark itself,
    or no other client could take the element.
    """

    async def work(self, do: Do) -> None:
        element = await self.get()
        try:
            await do(element)
        except Exception:
            await self.release()
            raise
        await self.consume()


class StartLine(Barrier):
    """Ask whether the node exists and set a watch in the same request. Wait only if it exists.

    Ask again after each event, because you also get an event when a client writes to the node.
    """

    async def wait(self) -> None:
        while True:
            changed = Watcher()
            if not await again(self.zk.exists, self.path, watch=changed):
                return
            await changed


class MeetingPoint(DoubleBarrier):
    """Create your own node. Then look for `ready` and set a watch. Count the clients after that.

    Each client creates its node before it counts, so the last one finds all others. A client that counts too few has
    already set its watch, so it gets an event when `ready` is created. Two clients may both find that all have arrived.
    Then both create `ready`, which does no harm.

    To leave, delete your own node, and wait until no other client's node is left. Only then delete `ready`. If a fast
    client deleted it earlier, a slow client that looks for it would not find it, and would wait for ever.

    Two more rules make the barrier fit for a loop. The exercise does not ask for them. A client that leaves also stops
    waiting when `ready` is gone: then its round is over, and the nodes that it sees are of the next one. And a client
    that comes first waits for the end of the round before. If all its clients have crashed, it deletes their `ready`.
    A client that replaces a crashed one can still slip into a round that is ending. The library's `DoubleBarrier` has a
    third rule for that.
    """

    async def enter(self) -> None:
        await self.wait_for_end_of_round()
        await create_once(self.zk, f"{self.path}/{self.mine}", ephemeral=True)
        ready = Watcher()
        if await again(self.zk.exists, f"{self.path}/ready", watch=ready):
            return
        if len(await again(self.zk.get_children, self.path)) >= self.clients:
            await create_once(self.zk, f"{self.path}/ready")
        else:
            await ready

    async def leave(self) -> None:
        await delete_once(self.zk, f"{self.path}/{self.mine}")
        await self.wait_for_end_of_round()

    async def wait_for_end_of_round(self) -> None:
        while True:
            changed = Watcher()
            names = await again(self.zk.get_children, self.path, watch=changed)
            if "ready" not in names:
                return
            if names == ["ready"]:
                await delete_once(self.zk, f"{self.path}/ready")
                return
            await changed
