"""Barriers: no client continues before all have arrived.

The nodes are the same as kazoo's and Curator's. A barrier does not guarantee that all
its clients are still running: a client may crash just after it has arrived, and the
others continue.
"""

from typing import Any

from consensus_lab.zookeeper.client import (
    ConnectionLoss,
    EventType,
    NoNodeError,
    WatchedEvent,
    Watcher,
    ZooKeeper,
    again,
    enter,
    leave,
)
from consensus_lab.zookeeper.client.arguments import AsyncOnly
from consensus_lab.zookeeper.recipes.basics import (
    Recipe,
    children_of,
    is_real,
    let_go,
    outlasts,
    within,
)
from consensus_lab.zookeeper.recipes.exactly_once import (
    DIGITS,
    create_once,
    delete_once,
)
from consensus_lab.zookeeper.recipes.locks import PlaceDeleted

NODES = ("/barrier",)
"""The nodes that are created before the simulator or `zk run` starts these recipes."""

READY = "ready"
"""The node that the last client to arrive at a double barrier creates."""


class Barrier(Recipe):
    """A node that blocks clients until it is deleted."""

    async def create(self) -> None:
        """Create the barrier."""
        await again(self.zk.ensure_path, self.path)

    async def remove(self) -> bool:
        """Remove the barrier so that everyone can pass. Returns False if there was no
        barrier.
        """
        # A canceled task waits only briefly in `let_go`, and then gets None.
        was_up = await let_go(self.zk, delete_once(self.zk, self.path))
        return was_up is not False  # None means that the delete is still in flight.

    async def wait(self, timeout: float | None = None) -> bool:  # noqa: ASYNC109
        """Wait until the node is deleted, and return True. Returns False if it still
        exists after `timeout` seconds.
        """
        if timeout == 0:
            return not await again(self.zk.exists, self.path)
        try:
            await within(self.zk, timeout, self._until_deleted())
        except TimeoutError:
            return False
        return True

    async def _until_deleted(self) -> None:
        while True:
            with Watcher() as changed:
                if not await again(self.zk.exists, self.path, watch=changed):
                    return
                await changed

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 takes the barrier away, and the others wait for that."""
        barrier = cls(zk, "/barrier")
        if zk.me.split("-")[0] == "c1":  # After a crash its name is c1-2.
            await barrier.remove()
        else:
            await barrier.wait()


class _ReadyWatcher(Watcher):
    """Watches for `ready`, and notes whether it was created before this client's node.

    Events and replies arrive in the order of the writes. So `ready` came first if its
    event arrives before the reply to the client's `create`.
    """

    create_reply: Any = None  # The future of that `create`, once it has been sent.
    came_first = False

    def fire(self, event: WatchedEvent) -> None:
        has_reply = self.create_reply is not None and self.create_reply.done()
        self.came_first = self.came_first or not has_reply
        super().fire(event)


class DoubleBarrier(Recipe, AsyncOnly):
    """Lets a group of clients start together and finish together: ``async with
    DoubleBarrier(zk, "/barrier", 3):``.

    Exactly that number of clients use the path, for any number of rounds. A fast client
    may be back for the next round while a slow one is still leaving, so two rules keep
    the rounds apart. First, a client that finds `ready` when it arrives knows that this
    node belongs to an earlier round, and waits until it is gone. Second, a client that
    leaves waits only for the nodes of its own round, and each round has new names.

    kazoo's clients follow neither rule. They still get through the rounds if one of our
    clients leaves last, and deletes `ready` together with its node. So on a real server
    our names begin with zeros, and sort before theirs.
    """

    def __init__(
        self,
        zk: ZooKeeper,
        path: str,
        clients: int = 0,
        identifier: str | None = None,
        *,
        num_clients: int = 0,
    ) -> None:
        super().__init__(zk, path)
        self.clients = clients or num_clients  # The second is kazoo's name for it.
        if not isinstance(self.clients, int) or self.clients < 1:
            raise ValueError(
                "say how many clients meet at the barrier, "
                f"such as DoubleBarrier(zk, {path!r}, 3)"
            )
        self.identifier = str(identifier or "")
        self.mine = zk.new_name()  # The name of this client's node.
        self.rounds = 0  # How many names this client has taken for its node.
        self.participating = False  # Whether it has entered, and not left yet.

    def _path_of(self, name: str) -> str:
        return f"{self.path}/{name}"

    async def __aenter__(self) -> None:
        await self.enter()

    async def __aexit__(self, *error: object) -> None:
        await self.leave()

    async def enter(self) -> None:
        """Enter, and wait until everyone has entered. If the call is canceled, this
        client no longer counts.
        """
        try:
            await self._come_in()
        except BaseException:
            self.zk.in_background(delete_once(self.zk, self._path_of(self.mine)))
            raise
        self.participating = True

    async def _come_in(self) -> None:
        """The watch is set before this client can be counted, so it cannot miss the
        creation of `ready`.
        """
        self._take_new_name()
        while True:
            with _ReadyWatcher() as ready:
                if await again(self.zk.exists, self._path_of(READY), watch=ready):
                    await self._wait_for_last_round()
                elif await self._arrives_in_time(ready):
                    present = await again(self.zk.get_children, self.path)
                    present = [name for name in present if name != READY]
                    if len(present) >= self.clients:
                        await create_once(self.zk, self._path_of(READY))
                    elif not await outlasts(self.zk, self._path_of(self.mine), ready):
                        raise PlaceDeleted(
                            f"{self.path}: somebody has deleted this client's node; "
                            "enter again"
                        )
                    return
                else:
                    await delete_once(self.zk, self._path_of(self.mine))
                    self._take_new_name()

    def _take_new_name(self) -> None:
        """Choose a name for this client's node that it has not used before.

        The node of an earlier round or of a canceled call may still exist.
        """
        self.mine = self.zk.new_name()
        if is_real(self.zk):
            zeros = "0" * DIGITS  # They make the name sort before those of kazoo.
            self.mine = f"{zeros}-{self.mine}"
        elif self.rounds:
            # In the simulator, `new_name` returns the same name each time.
            self.mine += f"-round{self.rounds + 1}"
        self.rounds += 1

    async def _arrives_in_time(self, ready: _ReadyWatcher) -> bool:
        """Create this client's node. Return False if `ready` was created before it.

        That happens to a client that replaces a crashed one. The others have counted
        the old node, and have begun or even ended the round without the new client.
        """
        node = self._path_of(self.mine)
        ready_node = self._path_of(READY)
        data = self.identifier.encode()
        while True:
            try:
                ready.create_reply = self.zk.create(node, data, ephemeral=True)
                await ready.create_reply
                return not ready.came_first
            except NoNodeError:
                ready.create_reply = None
                await again(self.zk.ensure_path, self.path)
            except ConnectionLoss:
                # The order of the event and the reply is lost with the connection.
                # Compare the zxids at which the two nodes were created instead.
                await create_once(self.zk, node, data, ephemeral=True, makepath=True)
                node_stat = (await again(self.zk.get, node))[1]
                ready_stat = await again(self.zk.exists, ready_node, watch=ready)
                if not ready_stat:
                    return True
                # `ready` exists already, so the watcher must not wait for its creation.
                state = self.zk.client_state
                ready.fire(WatchedEvent(EventType.CREATED, state, ready_node))
                # The client was in time if its node is not younger than `ready`.
                return bool(ready_stat.czxid >= node_stat.czxid)

    async def _wait_for_last_round(self) -> None:
        """Wait until something changes among the nodes of the previous round."""
        with Watcher() as changed:
            names = await children_of(self.zk, self.path, changed)
            if names == [READY]:
                # All clients of that round have crashed, so nobody else will delete it.
                await delete_once(self.zk, self._path_of(READY))
            elif READY in names:
                await changed

    async def leave(self) -> None:
        """Leave, and wait until everyone has left. The client whose name sorts first
        leaves last, so that all the other clients can watch a single node. If the call
        is canceled, this client still leaves, because the others would otherwise wait
        for it.
        """
        self.participating = False
        await let_go(self.zk, self._leave(self.mine))

    async def _leave(self, mine: str) -> None:
        """Leave. If the call fails or is canceled, continue in the background."""
        # Maps each node of this round to the zxid at which this client last saw it.
        members: dict[str, int] = {}
        try:
            await self._go_out(mine, members)
        except BaseException:
            self.zk.in_background(self._go_out(mine, members))
            raise

    async def _go_out(self, mine: str, members: dict[str, int]) -> None:
        """While this client's node exists, nobody can be in the next round, so its
        sibling nodes are the `members`.
        """
        while children := await children_of(self.zk, self.path):
            if not members and mine not in children and READY not in children:
                return  # this client lost its node, and the round ended without it
            if mine in children or not members:
                self._note_members(children, members)
            names = sorted(members.keys() & children)
            if names in ([], [mine]):
                # []: the client that was to leave last is gone, and may have crashed
                last_nodes = [name for name in (mine, READY) if name in children]
                await self._delete_together(last_nodes)
                return
            if names[0] == mine:
                await self._wait_until_gone(names[-1], members)
            else:
                if mine in names:
                    await delete_once(self.zk, self._path_of(mine))
                await self._wait_until_gone(names[0], members)

    def _note_members(self, children: list[str], members: dict[str, int]) -> None:
        """Add the clients' nodes to `members`, with the zxid at which they are seen."""
        for name in sorted(children):
            if name != READY:
                members[name] = self.zk.cnxn.last_zxid

    async def _delete_together(self, names: list[str]) -> None:
        """Delete this client's node and `ready` in one transaction.

        If the client's node went first, a client of another library could come back,
        and find `ready` still there. If `ready` went first, a new client could come in,
        and count the old node.
        """
        if len(names) > 1:
            changes = self.zk.transaction()
            for name in names:
                changes.delete(self._path_of(name))
            if _all_succeeded(await again(changes.commit)):
                return
        # Only one of the nodes is there, or the reply to the first attempt was lost.
        for name in names:
            await delete_once(self.zk, self._path_of(name))

    async def _wait_until_gone(self, name: str, members: dict[str, int]) -> None:
        """Wait until the node of a member of this round is deleted.

        `members` maps each node of the round to the zxid at which it was last seen.
        """
        with Watcher() as changed:
            stat = await again(self.zk.exists, self._path_of(name), watch=changed)
            if stat and stat.czxid > members[name]:
                # kazoo uses the same name in each round. This node was created after
                # the member was seen, so it belongs to the next round.
                del members[name]
            elif stat:
                await changed

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Two clients do something at the same time."""
        async with cls(zk, "/barrier", 2):
            # `enter` and `leave` only tell the checks when this client is working.
            await enter(f"{zk.me} works")
            await again(zk.sync, "/barrier")
            await leave(f"{zk.me} works")


def _all_succeeded(results: list[object]) -> bool:
    """Return whether a transaction with these results was carried out."""
    return not any(isinstance(result, Exception) for result in results)


async def opened_late(zk: ZooKeeper) -> None:
    """c1 takes the barrier away after two seconds, so the others have to wait."""
    if zk.me == "c1":
        await zk.sleep(2)
    await Barrier.play(zk)
