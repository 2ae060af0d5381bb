"""Master election: one client leads, and if it fails, the next one does.

The recipe shares a path with kazoo's Election, and with Curator's LeaderSelector or
LeaderLatch.

It does not guarantee that an old master learns in time that it has been replaced. So a
master stops as soon as its connection is lost. If it waited until it hears that its
session has expired, another master could already lead. A master that was paused cannot
stop in time, so a store must reject an old master's writes by their fencing token, as
with a lock. Nor does a master notice if somebody deletes its node while it leads.
"""

import inspect
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

from consensus_lab.kernel.introspection import signature_of
from consensus_lab.zookeeper.client import KazooState, Watcher, ZooKeeper, enter, leave
from consensus_lab.zookeeper.recipes.locks import Lock

NODES = ("/election",)
"""The nodes that are created before the simulator or `zk run` starts these recipes."""


class Election(Lock):
    """``await Election(zk, "/election").run(lead)`` calls `lead` when this client
    becomes the master.
    """

    async def run(
        self, lead: Callable[..., Awaitable[object]], *args: Any, **kwargs: Any
    ) -> None:
        """Wait to be elected, and then lead. The watcher passed to `lead` fires when
        the connection is lost.
        """
        _check_signature(lead, args, kwargs)
        async with self:
            with self.zk.state_change() as lost:
                if self.zk.state is KazooState.CONNECTED:
                    await _awaitable(lead(lost, *args, **kwargs))


HOW_TO_LEAD = (
    "the master's function must be like `async def lead(lost, ...):`. "
    "It gets a watcher that fires when the connection is lost, "
    "and then the further arguments of `run`"
)


def _check_signature(
    lead: Callable[..., object], args: tuple[Any, ...], kwargs: dict[str, Any]
) -> None:
    """Raise TypeError if `lead` cannot take a watcher and these arguments.

    Otherwise the mistake might show only days later, when this client is elected.
    """
    try:
        with suppress(ValueError):  # Some built-in functions have no signature.
            # None stands for the watcher.
            signature_of(lead).bind(None, *args, **kwargs)
    except TypeError:
        raise TypeError(HOW_TO_LEAD) from None


def _awaitable(result: object) -> Awaitable[object]:
    """Return the result of calling `lead`. Raise TypeError if it cannot be awaited."""
    if not inspect.isawaitable(result):
        raise TypeError(HOW_TO_LEAD)
    return result


class Master(Election):
    """A master that leads until its connection is lost."""

    async def lead(self, lost: Watcher) -> None:
        """This client is the master. `lost` fires when its connection is lost."""
        await enter(self.path)
        await lost
        await leave(self.path)

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Lead, when it is this client's turn."""
        master = cls(zk, "/election")
        await master.run(master.lead)


# -- to be run, stepped through and checked --------------------------------------------


async def lead_once(zk: ZooKeeper) -> None:
    """Each client is the master once."""

    async def lead(lost: Watcher) -> None:
        # `enter` and `leave` only tell the checks when this client is the master.
        await enter("/election")
        await leave("/election")

    await Election(zk, "/election").run(lead)
