"""Finds services by name, and distributes load over their servers.

The nodes have the layout of Curator's service discovery. Each instance is an ephemeral
node ``/services/NAME/ID`` that holds JSON. When its server crashes, the node is deleted
with the session. The recipe does not guarantee that a listed instance answers, because
it may have crashed a moment ago.
"""

import json
from typing import Any

from consensus_lab.zookeeper.client import (
    BadVersionError,
    ConnectionClosedError,
    NoNodeError,
    SessionExpiredError,
    ZnodeStat,
    ZooKeeper,
    again,
    enter,
)
from consensus_lab.zookeeper.recipes.basics import (
    Recipe,
    children_of,
    outlasts,
    set_if_unchanged,
    texts_of,
    tidy,
)
from consensus_lab.zookeeper.recipes.exactly_once import (
    commit_once,
    create_once,
    delete_once,
    own_name,
)

NODES = ("/services", "/services/web", "/loads")
"""The nodes that the recipes of this file need."""
PAUSE = 1.0
"""The seconds to wait before an instance whose node was deleted registers again.

Without this pause, somebody's recursive delete might never end.
"""


class Instance:
    """One server of a service: ``await Instance(zk, "/services", "web", "10.0.0.1",
    80).register()``.
    """

    def __init__(
        self, zk: ZooKeeper, path: str, name: str, address: str, port: int
    ) -> None:
        self.zk = zk
        self.path = tidy(path)
        self.name = name
        self.address = address
        self.port = port
        self.id = zk.new_name()
        self._registered_node = ""  # The path from the last successful `register`.

    async def register(self) -> None:
        """Register the instance for as long as this session lasts. Any missing parent
        nodes are created.
        """
        # After a restart take a new id, because the old session's node may remain.
        self.id = own_name(self.zk, self.id)
        entry = {
            "name": self.name,
            "id": self.id,
            "address": self.address,
            "port": self.port,
            "serviceType": "DYNAMIC",
        }
        node = f"{self.path}/{self.name}/{self.id}"
        try:
            data = json.dumps(entry).encode()
            await create_once(self.zk, node, data, ephemeral=True, makepath=True)
        except BaseException:
            # The node may have been created all the same, for example after a timeout.
            # Delete it, unless an earlier call has registered it.
            if node != self._registered_node:
                self.zk.in_background(delete_once(self.zk, node))
                self.id = self.zk.new_name()
            raise
        self._registered_node = node

    async def stay_registered(self) -> None:
        """Register, and register again with a new session whenever the session
        expires, until the client is closed.
        """
        while True:
            try:
                await self.register()
                await self._while_listed()
            except ConnectionClosedError:  # closed by the program, so don't reconnect
                return
            except SessionExpiredError:
                await self.zk.restart()

    async def _while_listed(self) -> None:
        """Wait until somebody deletes this instance's node, and then pause.

        If the session ends first, this raises SessionExpiredError.
        """
        while True:
            with self.zk.state_change() as changed:
                node = self._registered_node or self.path
                # This waits for a change of the connection, and returns False if the
                # node is deleted first.
                if not await outlasts(self.zk, node, changed):
                    break
        await self.zk.sleep(PAUSE)

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Register, and keep running."""
        await cls(zk, "/services", "web", zk.me, 80).stay_registered()


async def instances(zk: ZooKeeper, path: str, name: str) -> list[dict[str, Any]]:
    """Return the currently registered instances of a service, sorted by id. Empty if
    there is no such service.
    """
    service = tidy(f"{path}/{name}")
    ids = sorted(await children_of(zk, service))
    texts = await texts_of(zk, service, ids)
    return [json.loads(text) for text in texts]


def _load_of(node: tuple[bytes, ZnodeStat]) -> int:
    """Return a server's load, given the result of a `get` on its node."""
    data, _ = node
    return int(data or b"0")


class LoadBalancer(Recipe):
    """``await LoadBalancer(zk, "/loads").take()``. Each server has a node below the
    path, with its load as text.
    """

    async def take(self) -> str:
        """Choose the server with the lowest load, and add one to its load. The number
        is written only if no other client has changed it, because otherwise two clients
        could choose the same server and only one would be counted.
        """
        while True:
            names = sorted(await children_of(self.zk, self.path))
            if not names:
                raise NoNodeError(f"{self.path}: no server is listed below this node")
            try:
                loads = {
                    name: await again(self.zk.get, f"{self.path}/{name}")
                    for name in names
                }
                name = min(names, key=lambda server: _load_of(loads[server]))
                data, stat = loads[name]
                new_data = str(int(data or b"0") + 1).encode()
                path = f"{self.path}/{name}"
                change = set_if_unchanged(self.zk, path, new_data, stat.version)
                await commit_once(self.zk, change, beside=self.path)
            except BadVersionError, NoNodeError:
                # another client was faster, or a server is gone
                continue
            return name

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Each client lists a server, waits until there are two, and takes one.

        No two clients may get the same server.
        """
        await create_once(zk, f"/loads/{zk.me}", b"0")
        # `again` repeats a call whose connection is lost.
        while len(await again(zk.get_children, "/loads")) < 2:
            await zk.sleep(0.1)
        server = await cls(zk, "/loads").take()
        # The simulator reports it if two clients enter under the same name.
        await enter(server)
