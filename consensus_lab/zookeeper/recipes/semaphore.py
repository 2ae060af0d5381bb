"""A semaphore: only a fixed number of clients can hold a lease at once.

It can share a path with kazoo's Semaphore.

Each lease is an ephemeral child of the path. Counting the children and adding one are
two requests, so two clients could both take the last lease. Therefore a client does
both under a lock. The lock also lines up the waiting clients: only the first one
watches the leases, so a release wakes nobody else.

As with a lock, a holder learns late that its session has expired. A lease has no
fencing token, because several clients hold one at the same time.
"""

from consensus_lab.zookeeper.client import NoNodeError, Watcher, ZooKeeper, again
from consensus_lab.zookeeper.client.arguments import AsyncOnly, shown
from consensus_lab.zookeeper.recipes.basics import (
    Recipe,
    children_of,
    data_of,
    let_go,
    texts_of,
    warn,
)
from consensus_lab.zookeeper.recipes.exactly_once import create_once, delete_once
from consensus_lab.zookeeper.recipes.locks import (
    DELETED,
    IN_USE,
    Lock,
    PlaceDeleted,
    in_time,
)


class Semaphore(Recipe, AsyncOnly):
    """A distributed semaphore: ``async with Semaphore(zk, "/printers",
    max_leases=2):``. Each task needs its own Semaphore. The first client writes
    `max_leases` into the node at that path, and a client that gives a different number
    gets a ValueError.
    """

    def __init__(
        self,
        zk: ZooKeeper,
        path: str,
        identifier: str | None = None,
        max_leases: int = 1,
    ) -> None:
        super().__init__(zk, path)
        if not isinstance(max_leases, int) or max_leases < 1:
            raise ValueError(
                f"max_leases is how many may hold a lease at once, such as 2, "
                f"not {shown(max_leases)}"
            )
        self.identifier = str(identifier or "")
        self.max_leases = max_leases
        self.mine = ""  # The name of this client's lease.
        self.in_use = False  # Whether the client waits for a lease or holds one.
        self.is_acquired = False

    async def __aenter__(self) -> None:
        await self.acquire()

    async def __aexit__(self, *error: object) -> None:
        await self.release()

    async def take_lease(self, *, waits: bool) -> bool:
        """Count the leases, and add this client's when there is room.

        Without `waits`, return False if there is no room. The lease has a unique name,
        so it is safe to create it again after a lost reply.
        """
        data = self.identifier.encode()
        while True:
            with Watcher() as changed:
                watch = changed if waits else None
                if len(await children_of(self.zk, self.path, watch)) < self.max_leases:
                    lease = f"{self.path}/{self.mine}"
                    try:
                        await create_once(self.zk, lease, data, ephemeral=True)
                        return True
                    except NoNodeError:
                        # Somebody has deleted the path, which held `max_leases`.
                        await self._agree_on_number()
                        continue
                if not waits:
                    return False
                await changed

    async def take_lease_in_turn(self, *, waits: bool) -> bool:
        """Take a lease under the lock, so that no other client counts meanwhile."""
        # The lock is next to the path, because each child counts as a lease.
        lock = Lock(self.zk, f"{self.path}-__lock__", self.identifier)
        if not await lock.acquire(blocking=waits):
            return False
        try:
            has_lease = await self.take_lease(waits=waits)
        except BaseException:
            self.zk.in_background(lock.release())
            raise
        await lock.release()
        if has_lease and lock.was_deleted:
            # The lock did not hold, so another client may have taken the last lease.
            raise PlaceDeleted(
                f"{lock.path}: somebody has deleted this client's place in line"
            )
        return has_lease

    async def acquire(
        self,
        blocking: bool = True,
        timeout: float | None = None,  # noqa: ASYNC109
    ) -> bool:
        """Wait for a lease, and return True. With `blocking=False`, return False if
        none is free, or another client is asking for one. Raises LockTimeout after
        `timeout` seconds.
        """
        if self.in_use:
            raise RuntimeError(IN_USE.format(kind="Semaphore"))
        attempt = self._acquire(waits=blocking and timeout != 0)
        refusal = f"no lease of {self.path} was free"
        return await in_time(self.zk, attempt, blocking, timeout, refusal)

    async def _acquire(self, *, waits: bool) -> bool:
        self.mine = self.zk.new_name()
        self.in_use = True
        try:
            await self._agree_on_number()
            self.is_acquired = await self.take_lease_in_turn(waits=waits)
        except BaseException:
            # The lease may have been created all the same, for example after a timeout.
            # Nobody would use it.
            self.zk.in_background(delete_once(self.zk, f"{self.path}/{self.mine}"))
            raise
        finally:
            self.in_use = self.is_acquired
        return self.is_acquired

    async def _agree_on_number(self) -> None:
        """Create the path with `max_leases` as its data, or check the number in it."""
        try:
            data, _ = await again(self.zk.get, self.path)
        except NoNodeError:
            own_number = str(self.max_leases).encode()
            await create_once(self.zk, self.path, own_number, makepath=True)
            # Another client may have been faster, with another number.
            data = await data_of(self.zk, self.path)
        if not data or not data.isdigit():
            return  # Data that is not a number belongs to somebody else.
        stored_number = int(data)
        if stored_number != self.max_leases:
            raise ValueError(
                f"{self.path} has {stored_number} leases, not {self.max_leases}: "
                f"write `max_leases={stored_number}`, "
                "or delete the node while nobody uses it"
            )

    async def release(self) -> bool:
        """Release the lease. Returns False if this Semaphore does not hold one."""
        if not self.is_acquired:
            return False
        self.in_use = False
        self.is_acquired = False
        lease = f"{self.path}/{self.mine}"
        existed = await let_go(self.zk, delete_once(self.zk, lease))
        # If the client has begun a new session, the lease has gone with the old one.
        # A lease's name begins with `zk.me`, which changes with each session.
        is_same_session = self.mine.startswith(self.zk.me)
        # `existed` is None if the delete is still in flight. False means that the lease
        # was gone already.
        if existed is False and is_same_session:
            warn(self.zk, DELETED.format(path=self.path))
        return True

    async def lease_holders(self) -> list[str]:
        """Return the identifiers of the lease holders, in no particular order."""
        names = await children_of(self.zk, self.path)
        return await texts_of(self.zk, self.path, names)
