"""Publish and subscribe: a configuration that all clients follow.

A configuration may have many parts. Each version is written to its own folder, and then
one write makes it the current one. So no client reads half of one version and half of
another. The recipe does not guarantee that every client sees every version: a slow
client sees only the latest one.

    /config                              holds the name "version-0000000001"
    /config/version-0000000001/host      holds one part
    /config/version-0000000001/port      holds another part
"""

from collections.abc import Mapping
from contextlib import suppress

from consensus_lab.zookeeper.client import (
    NodeExistsError,
    NoNodeError,
    Transaction,
    Watcher,
    ZooKeeper,
    again,
)
from consensus_lab.zookeeper.recipes.basics import Recipe, data_of, refuse_if_used_up
from consensus_lab.zookeeper.recipes.exactly_once import check_numbers, commit_once

NODES = ("/config",)
"""The nodes that the recipes of this file need."""

Parts = Mapping[str, bytes]


class Configuration(Recipe):
    """``await Configuration(zk, "/config").publish({"host": b"10.0.0.1", "port":
    b"80"})``.
    """

    async def publish(self, parts: Parts) -> None:
        """Write a new version and make it current. The previous version is kept,
        because clients may still be reading it, and the version before that is deleted.
        """
        zk = self.zk
        path = self.path
        prefix = f"{path}/version-"
        while True:
            try:
                # `again` repeats a request whose reply is lost. That may leave an empty
                # folder behind, which does no harm.
                folder = await again(zk.create, prefix, sequence=True, makepath=True)
            except NodeExistsError:
                # A name repeats if the parent has used up its sequence numbers.
                await refuse_if_used_up(zk, path)
                raise
            await check_numbers(zk, prefix, folder)  # raises if they are used up
            changes = self._fill_and_make_current(folder, parts)
            try:
                # This also creates a node beside `path`. After a lost reply, that node
                # shows whether the transaction was done.
                await commit_once(zk, changes, beside=path)
                break
            except NoNodeError:
                if await again(zk.exists, folder):
                    raise
                # A later version was faster, and its client has deleted this folder as
                # an old one. Begin again with a new folder.
        versions = sorted(await again(zk.get_children, path))
        if len(versions) > 2:
            await self._delete_old_versions(versions)

    def _fill_and_make_current(self, folder: str, parts: Parts) -> Transaction:
        """Return the transaction that fills a folder and makes it the current one."""
        changes = self.zk.transaction()
        for name, value in parts.items():
            changes.create(f"{folder}/{name}", value)
        if not parts:
            # Another client may have deleted the folder. Without a part to create, no
            # write would notice that.
            changes.check(folder, -1)  # -1 accepts any version
        folder_name = folder.rpartition("/")[2]
        return changes.set_data(self.path, folder_name.encode())

    async def _delete_old_versions(self, versions: list[str]) -> None:
        """Delete all versions that are older than the one before the current one.

        Another client may make one of them the current version at this very moment. So
        the transaction checks that the current one has not changed. If it has, that
        other client deletes the old versions.
        """
        current, stat = await again(self.zk.get, self.path)
        changes = self.zk.transaction().check(self.path, stat.version)
        for version in _outdated(versions, current.decode()):
            folder = f"{self.path}/{version}"
            with suppress(NoNodeError):  # another client may have deleted it already
                for name in await again(self.zk.get_children, folder):
                    changes.delete(f"{folder}/{name}")
                changes.delete(folder)
        await again(changes.commit)

    async def read(self, watch: Watcher | None = None) -> dict[str, bytes]:
        """Return the parts of the current version, which are empty until a version
        exists. The watch fires when the next version appears.
        """
        while name := await data_of(self.zk, self.path, watch):
            folder = f"{self.path}/{name.decode()}"
            try:
                names: list[str] = await again(self.zk.get_children, folder)
                return {
                    part: (await again(self.zk.get, f"{folder}/{part}"))[0]
                    for part in sorted(names)
                }
            except NoNodeError:  # two newer versions appeared during the read
                if await data_of(self.zk, self.path) == name:
                    raise NoNodeError(
                        f"{folder}: somebody has deleted the current version; "
                        "publish one"
                    ) from None
        return {}

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 publishes two parts. The others wait for them, and must see both."""
        configuration = cls(zk, "/config")
        if zk.me.startswith("c1"):  # after a crash, c1 is called c1-2
            await configuration.publish({"host": b"new", "port": b"new"})
            return
        while True:
            changed = Watcher()
            parts = await configuration.read(watch=changed)
            if parts:
                assert list(parts.values()) == [b"new", b"new"], (
                    f"{zk.me} read a part of the configuration: {parts}"
                )
                return
            await changed


def _outdated(versions: list[str], current: str) -> list[str]:
    """Return those of the sorted `versions` that may be deleted."""
    older = [version for version in versions if version < current]
    return older[:-1]  # Clients may still be reading the newest of these.


class Follower(Recipe):
    """Tracks the data of one node."""

    async def newer(self, known: bytes) -> bytes:
        """Wait until the node's data differs from the given data, and return it.

        A node that does not exist counts as empty.
        """
        while True:
            with Watcher() as changed:
                data = await data_of(self.zk, self.path, watch=changed)
                if data != known:
                    return data
                await changed

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """c1 writes 1 and then 2. All others follow until they have read 2."""
        if zk.me.startswith("c1"):
            for data in (b"1", b"2"):
                await again(zk.set, "/config", data)
            return
        data = b""
        while data != b"2":
            data = await cls(zk, "/config").newer(data)
