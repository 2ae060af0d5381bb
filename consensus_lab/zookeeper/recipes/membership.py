"""Cluster management: the list of members, and its changes.

The nodes are the same as in kazoo's Party. A member's node is ephemeral, so it works as
a heartbeat: the client library sends pings, and when they stop, the node is deleted.
The recipe does not report every single change. Two changes may cause only one event, so
a client reads the whole list again.
"""

from typing import NoReturn

from consensus_lab.zookeeper.client import Watcher, ZooKeeper, again
from consensus_lab.zookeeper.client.arguments import AsyncOnly
from consensus_lab.zookeeper.recipes.basics import Recipe, children_of, let_go, texts_of
from consensus_lab.zookeeper.recipes.exactly_once import (
    create_once,
    delete_once,
    own_name,
)

NODES = ("/party",)
"""The nodes that the recipes of this file need."""


class Party(Recipe, AsyncOnly):
    """``async with Party(zk, "/party", "host-1"):`` joins a group until the block or
    the session ends.
    """

    def __init__(self, zk: ZooKeeper, path: str, identifier: str | None = "") -> None:
        super().__init__(zk, path)
        self.identifier = str(identifier or zk.me)
        self.participating = False
        self._name = zk.new_name()
        # After a `leave` or a failed `join`, a delete of the node may still be running
        # in the background. It must not hit the node of the next `join`.
        self._needs_new_name = False

    @property
    def mine(self) -> str:
        """The path of this member's node. It has the same suffix as in kazoo."""
        return f"{self.path}/{self._name}__party__"

    async def join(self) -> None:
        """Join the group for as long as this session lasts."""
        if self._needs_new_name:
            self._name = self.zk.new_name()
        else:
            # Keep the name, unless it comes from an earlier session.
            self._name = own_name(self.zk, self._name)
        self._needs_new_name = False
        try:
            data = self.identifier.encode()
            await create_once(self.zk, self.mine, data, ephemeral=True, makepath=True)
        except BaseException:
            # The node may have been created all the same, for example after a timeout.
            if not self.participating:
                self._needs_new_name = True
                self.zk.in_background(delete_once(self.zk, self.mine))
            raise
        self.participating = True

    async def leave(self) -> bool:
        """Leave the group."""
        self.participating = False
        self._needs_new_name = True
        was_member = await let_go(self.zk, delete_once(self.zk, self.mine))
        return was_member is not False  # None means that the delete is still in flight.

    async def __aenter__(self) -> Party:
        await self.join()
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.leave()

    async def members(self, watch: Watcher | None = None) -> frozenset[str]:
        """Return the identifiers of all members. The watch fires when a member joins or
        leaves.
        """
        return frozenset(await self.identifiers(watch))

    async def identifiers(self, watch: Watcher | None = None) -> list[str]:
        """Like `members`, but as a list. Several members may have one identifier."""
        names = await children_of(self.zk, self.path, watch)
        return await texts_of(self.zk, self.path, names)

    def __iter__(self) -> NoReturn:
        raise TypeError(
            "a loop cannot wait for ZooKeeper: "
            "write `for member in await party.members():`"
        )

    async def changes(
        self, known: frozenset[str]
    ) -> tuple[frozenset[str], frozenset[str]]:
        """Wait until the list differs from this one. Returns the members that joined
        and those that left.
        """
        while True:
            with Watcher() as changed:
                current = await self.members(watch=changed)
                if current != known:
                    return current - known, known - current
                await changed

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Join, read the list of members, and leave. All members get events for this,
        including this one.
        """
        # In a simulated run of this recipe, each client runs this method.
        party = cls(zk, "/party")
        changed = Watcher()
        await party.join()
        assert zk.me in await party.members(watch=changed), (
            f"{zk.me} is a member, and was not found"
        )
        await party.leave()
        await changed


class ShallowParty(Party):
    """A Party that stores the identifiers in the node names, so that a single request
    lists all members. An identifier cannot contain a slash. It can share a path with
    kazoo's ShallowParty, but not with a Party.
    """

    def __init__(self, zk: ZooKeeper, path: str, identifier: str | None = "") -> None:
        super().__init__(zk, path, identifier)
        if "/" in self.identifier:
            raise ValueError(
                f"{self.identifier!r} cannot be part of a node's name: "
                "leave out the /, or use a Party"
            )

    @property
    def mine(self) -> str:
        """The path of this member's node. The identifier follows the first hyphen."""
        unique_part = self._name.replace("-", "_")
        return f"{self.path}/{unique_part}-{self.identifier}"

    async def identifiers(self, watch: Watcher | None = None) -> list[str]:
        names = await children_of(self.zk, self.path, watch)
        return [name.split("-", 1)[-1] for name in names]


class Roster(Party):
    """A Party whose clients follow the changes of the list of members."""

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 joins as `early`, leaves, and joins again as `late`. The others follow
        this until they see `late`.
        """
        if zk.me.startswith("c1"):
            async with cls(zk, "/party", "early"):
                pass
            await cls(zk, "/party", "late").join()
            return
        roster = cls(zk, "/party")
        known: frozenset[str] = frozenset()
        while "late" not in known:  # c1 joins under this identifier in the end.
            joined, left = await roster.changes(known)
            assert joined or left, "nothing has changed"
            assert joined.isdisjoint(known), (
                f"{', '.join(joined & known)} has joined twice"
            )
            assert left <= known, (
                f"{', '.join(left - known)} has left, and was not there"
            )
            known = (known | joined) - left


class Member(Party):
    """A Party whose clients only join, so their nodes may have any name and data."""

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Join, and look for a node of this session in the list."""
        await cls(zk, "/party").join()
        for name in await children_of(zk, "/party"):
            stat = await again(zk.exists, f"/party/{name}")
            if stat and stat.ephemeralOwner == zk.cnxn.session.id:
                return
        raise AssertionError(f"{zk.me} is a member, and was not found")


# -- to be run, stepped through and checked --------------------------------------------


async def until_two_are_there(zk: ZooKeeper) -> None:
    """Every client joins, and waits until there is another member.

    It never leaves, so it is a member until its session ends.
    """
    party = Party(zk, "/party")
    await party.join()
    await party.changes(frozenset({zk.me}))
